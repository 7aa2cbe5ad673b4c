/*-------------------------------------------------------------------------
 *
 * test_command.c
 *	  Commands and client sessions: round trips, every truncation, every
 *	  header byte damaged; duplicates, eviction, digests.
 *
 * command.c and session.c belong to the worker; they are included here so that
 * they can be tested without a server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "../../src/state/command.c"
#include "../../src/state/session.c"

#include "tap.h"

static void
fill(PgraftCommand *command, int kind, const char *key, const char *value)
{
	memset(command, 0, sizeof(*command));
	command->kind = kind;
	command->key = key;
	command->key_length = (uint32) strlen(key);
	command->value = value;
	command->value_length = (uint32) strlen(value);
}

static bool
round_trip(const PgraftCommand *command)
{
	StringInfoData buffer;
	PgraftCommand decoded;
	bool		same;

	initStringInfo(&buffer);
	pgraft_command_encode(&buffer, command);
	pgraft_command_stamp((unsigned char *) buffer.data, 77, 78);
	same = pgraft_command_decode((unsigned char *) buffer.data, (size_t) buffer.len, &decoded) &&
		decoded.kind == command->kind && decoded.session == 77 && decoded.sequence == 78 &&
		decoded.expected == command->expected &&
		decoded.key_length == command->key_length &&
		decoded.value_length == command->value_length &&
		memcmp(decoded.key, command->key, command->key_length) == 0 &&
		memcmp(decoded.value, command->value, command->value_length) == 0;
	pfree(buffer.data);
	return same;
}

static void
test_round_trips(void)
{
	PgraftCommand command;
	char		longest[PGRAFT_KEY_MAX + 1];

	fill(&command, PGRAFT_COMMAND_LOG, "", "some data");
	ok(round_trip(&command), "a log command survives encoding and decoding");
	fill(&command, PGRAFT_COMMAND_LOG, "", "");
	ok(round_trip(&command), "empty log command survives");
	fill(&command, PGRAFT_COMMAND_KV_PUT, "key", "value");
	ok(round_trip(&command), "an empty log command survives");
	fill(&command, PGRAFT_COMMAND_KV_PUT, "key", "");
	ok(round_trip(&command), "put of an empty value survives");
	fill(&command, PGRAFT_COMMAND_KV_CAS, "key", "value");
	command.expected = PG_UINT64_MAX;
	ok(round_trip(&command), "a compare-and-set survives encoding and decoding");
	fill(&command, PGRAFT_COMMAND_KV_DELETE, "key", "");
	ok(round_trip(&command), "a delete command survives");
	fill(&command, PGRAFT_COMMAND_KV_DELETE_PREFIX, "pre", "");
	ok(round_trip(&command), "delete of a prefix survives");
	fill(&command, PGRAFT_COMMAND_KV_RESET, "", "");
	ok(round_trip(&command), "a reset survives encoding and decoding");
	fill(&command, PGRAFT_COMMAND_FORMAT_VERSION, "", "");
	command.expected = 1;
	ok(round_trip(&command), "a new level survives");

	memset(longest, 'k', PGRAFT_KEY_MAX);
	longest[PGRAFT_KEY_MAX] = '\0';
	fill(&command, PGRAFT_COMMAND_KV_PUT, longest, "v");
	ok(round_trip(&command), "the longest key survives");
}

/*
 * Cuts at every length and flips every bit of the header.  A flip may give
 * another valid command (session, sequence, another kind of the same shape);
 * it must never give one that points outside the input.
 */
static void
test_damage(void)
{
	StringInfoData buffer;
	PgraftCommand command;
	int			length;
	int			bit;
	int			accepted = 0;
	int			outside = 0;

	fill(&command, PGRAFT_COMMAND_KV_PUT, "key", "value");
	initStringInfo(&buffer);
	pgraft_command_encode(&buffer, &command);

	for (length = 0; length < buffer.len; length++)
	{
		if (pgraft_command_decode((unsigned char *) buffer.data, (size_t) length, &command))
			accepted++;
	}
	is_u64(accepted, 0, "no truncated command is accepted");

	appendStringInfoChar(&buffer, 'x');
	ok(!pgraft_command_decode((unsigned char *) buffer.data, (size_t) buffer.len, &command),
	   "a command with trailing bytes is refused");
	buffer.len--;

	for (bit = 0; bit < PGRAFT_COMMAND_HEADER_BYTES * 8; bit++)
	{
		buffer.data[bit / 8] ^= (char) (1 << (bit % 8));
		if (pgraft_command_decode((unsigned char *) buffer.data, (size_t) buffer.len, &command))
		{
			if (command.key < buffer.data ||
				command.value + command.value_length != buffer.data + buffer.len)
				outside++;
			if (bit / 8 < 1 || (bit / 8 >= 2 && bit / 8 < 8) || bit / 8 >= 24)
				accepted++;
		}
		buffer.data[bit / 8] ^= (char) (1 << (bit % 8));
	}
	is_u64(outside, 0, "no decoded command reaches outside its bytes");
	is_u64(accepted, 0, "damaged format, lengths, zeros and expected revision are refused");

	buffer.data[PGRAFT_COMMAND_HEADER_BYTES + 1] = '\0';
	ok(!pgraft_command_decode((unsigned char *) buffer.data, (size_t) buffer.len, &command),
	   "a command with a zero byte in its key is refused");
	buffer.data[PGRAFT_COMMAND_HEADER_BYTES + 1] = 'e';

	buffer.data[OFFSET_KIND] = (char) (PGRAFT_COMMAND_KV_RESET + 1);
	ok(!pgraft_command_decode((unsigned char *) buffer.data, (size_t) buffer.len, &command),
	   "a command of an unknown kind is refused");
	buffer.data[OFFSET_KIND] = (char) PGRAFT_COMMAND_LOG;
	ok(!pgraft_command_decode((unsigned char *) buffer.data, (size_t) buffer.len, &command),
	   "a log command with a key is refused");
	ok(!pgraft_command_decode(NULL, 0, &command), "an undamaged command is accepted");
	pfree(buffer.data);
}

static void
test_store_commands(void)
{
	PgraftItem	item = {.flags = PGRAFT_ITEM_PUT, .key = {"job", 3}, .value = {"me", 2}};
	PgraftStoreCommand lock = {PGRAFT_STORE_LOCK, 0, 0, 15000, {"app", 3}, 1, &item};
	PgraftCommand command = pgraft_command_of_store(&lock);
	PgraftStoreCommand change;

	command.key = "";
	ok(command.kind == PGRAFT_COMMAND_STORE && round_trip(&command), "a command of the store survives");
	ok(strcmp(pgraft_command_name(&command), "lock") == 0,
	   "a decoded command of the store has the name of its kind");
	ok(pgraft_command_for_store(&command, &change) && change.kind == PGRAFT_STORE_LOCK &&
	   change.ttl == 15000 && change.n_items == 1 && memcmp(change.items->value.data, "me", 2) == 0,
	   "a decoded command of the store means what was encoded");
	command.value_length--;
	ok(!pgraft_command_for_store(&command, &change), "a truncated one means nothing");
	pfree((void *) command.value);

	fill(&command, PGRAFT_COMMAND_STORE, "", "");
	ok(!command_is_valid(&command), "a command of the store needs a value");
	fill(&command, PGRAFT_COMMAND_STORE, "key", "\001");
	ok(!command_is_valid(&command), "a command of the store has no key of its own");
	fill(&command, PGRAFT_COMMAND_STORE, "", "\177");
	ok(pgraft_command_name(&command) == NULL, "an unknown kind of the store has no name");
	fill(&command, PGRAFT_COMMAND_LOG, "", "data");
	ok(!pgraft_command_for_store(&command, &change), "a log command means nothing to the store");
}

/* The commands of earlier releases are in logs, and must keep their meaning. */
static void
test_older_commands(void)
{
	static const struct
	{
		int			kind;
		const char *key;
		const char *value;
		uint64		expected;
		int			means;
		uint32		flags;
	}			cases[] = {
		{PGRAFT_COMMAND_KV_CAS, "k", "v", 7, PGRAFT_STORE_WRITE, PGRAFT_ITEM_PUT | PGRAFT_ITEM_IF_REVISION},
		{PGRAFT_COMMAND_KV_PUT, "k", "v", 0, PGRAFT_STORE_WRITE, PGRAFT_ITEM_PUT},
		{PGRAFT_COMMAND_KV_DELETE, "k", "", 0, PGRAFT_STORE_WRITE, PGRAFT_ITEM_DELETE},
		{PGRAFT_COMMAND_KV_DELETE_PREFIX, "k", "", 0, PGRAFT_STORE_DELETE_PREFIX, PGRAFT_ITEM_DELETE},
		{PGRAFT_COMMAND_KV_RESET, "", "", 0, PGRAFT_STORE_RESET, 0},
		{PGRAFT_COMMAND_KV_RAISE, "", "", 7, PGRAFT_STORE_RAISE, 0}
	};
	size_t		i;

	for (i = 0; i < lengthof(cases); i++)
	{
		bool		has_item = cases[i].flags != 0;
		PgraftStoreCommand change;
		PgraftCommand command;

		fill(&command, cases[i].kind, cases[i].key, cases[i].value);
		command.expected = cases[i].expected;
		ok(pgraft_command_for_store(&command, &change) && change.kind == cases[i].means &&
		   change.n_items == (has_item ? 1 : 0) && change.number == (has_item ? 0 : command.expected) &&
		   (!has_item || (change.items->flags == cases[i].flags && change.items->lease == 0 &&
						  change.items->if_revision == command.expected &&
						  change.items->key.data == command.key &&
						  change.items->value.length == command.value_length)),
		   "%s keeps its meaning", pgraft_command_name(&command));
	}
}

static void
record(uint64 session, uint64 sequence, uint64 index)
{
	PgraftApplyResult result;

	memset(&result, 0, sizeof(result));
	result.index = index;
	result.value = index * 3;
	result.flag = 1;
	pgraft_session_record(session, sequence, &result);
}

static void
test_sessions(void)
{
	PgraftApplyResult result;
	uint64		empty;
	uint64		before;

	pgraft_session_reset();
	empty = pgraft_session_digest();
	ok(pgraft_session_check(5, 1, &result) == PGRAFT_SESSION_NEW, "an unseen session is new");
	record(5, 1, 10);
	ok(pgraft_session_check(5, 1, &result) == PGRAFT_SESSION_DUPLICATE,
	   "a repeated command is a duplicate");
	ok(result.duplicate && result.index == 10 && result.value == 30 && result.flag == 1,
	   "a duplicate gets the first answer");
	ok(pgraft_session_check(5, 2, &result) == PGRAFT_SESSION_NEW,
	   "the next command of a session is new");
	record(5, 2, 11);
	ok(pgraft_session_check(5, 1, &result) == PGRAFT_SESSION_STALE,
	   "a command from before the last one is stale");
	is_u64(pgraft_session_count(), 1, "one session has one place in the table");
	before = pgraft_session_digest();
	record(0, 9, 12);
	is_u64(pgraft_session_count(), 1, "a command without a session is not recorded");
	ok(pgraft_session_check(0, 9, &result) == PGRAFT_SESSION_NEW,
	   "a command without a session is always new");
	ok(pgraft_session_digest() == before && before != empty,
	   "the digest follows the table of sessions");
	pgraft_session_reset();
	ok(pgraft_session_digest() == empty, "an emptied table has the digest of an empty one");
}

/* Copies the table through its iterator, like a snapshot does. */
static void
reload(void)
{
	static PgraftSession copy[PGRAFT_MAX_SESSIONS];
	const PgraftSession *session;
	uint64		cursor = 0;
	size_t		n = 0;
	size_t		i;

	while ((session = pgraft_session_next(&cursor)) != NULL)
		copy[n++] = *session;
	pgraft_session_reset();
	for (i = 0; i < n; i++)
		pgraft_session_record(copy[i].session, copy[i].sequence, &copy[i].result);
}

static void
test_eviction(void)
{
	PgraftApplyResult result;
	uint64		index = 0;
	uint64		i;
	uint64		digest;
	uint64		final_digest[2];
	int			missing = 0;
	int			pass;

	for (pass = 0; pass < 2; pass++)
	{
		pgraft_session_reset();
		index = 0;
		for (i = 1; i <= PGRAFT_MAX_SESSIONS; i++)
			record(i * 7, 1, ++index);
		record(7, 2, ++index);	/* the oldest becomes the newest */

		/* the second member starts from a snapshot here */
		digest = pgraft_session_digest();
		if (pass == 1)
		{
			reload();
			ok(pgraft_session_digest() == digest, "a reloaded table has the same digest");
		}
		for (i = 1; i <= 100; i++)
			record(UINT64CONST(1) << 40 | i, 1, ++index);
		final_digest[pass] = pgraft_session_digest();
	}
	is_u64(pgraft_session_count(), PGRAFT_MAX_SESSIONS, "the table is bounded");
	ok(final_digest[0] == final_digest[1], "eviction of sessions goes the same way after a reload");
	ok(pgraft_session_check(7, 2, &result) == PGRAFT_SESSION_DUPLICATE, "a session in use stays");
	for (i = 2; i <= PGRAFT_MAX_SESSIONS; i++)
	{
		bool		known = pgraft_session_check(i * 7, 1, &result) == PGRAFT_SESSION_DUPLICATE;

		if (known != (i > 101))
			missing++;
	}
	is_u64(missing, 0, "exactly the least recently applied sessions were evicted");
}

static void
test_digest(void)
{
	ok(pgraft_digest_bytes(pgraft_digest_bytes(0, "ab", 2), "c", 1) !=
	   pgraft_digest_bytes(pgraft_digest_bytes(0, "a", 1), "bc", 2),
	   "the digest knows where one field ends");
	ok(pgraft_digest_bytes(0, "12345678", 8) != pgraft_digest_bytes(0, "12345678\0", 9),
	   "the digest counts trailing zero bytes");
}

/* The numbers are those of released format versions, and must not follow a change of version.h. */
static void
test_format_versions(void)
{
	PgraftStoreCommand recovery = {.kind = PGRAFT_STORE_RECOVER, .number = 7};
	PgraftCommand command = pgraft_command_of_store(&recovery);
	PgraftStoreCommand change;

	ok(pgraft_skips_unknown_commands(0), "an unknown command in a log of format 0 is skipped");
	ok(!pgraft_skips_unknown_commands(1), "a member stops at an unknown command from format 1 on");
	ok(!pgraft_command_to_apply(&command, 3, &change), "a command of kind STORE is unknown in format 3");
	ok(pgraft_command_to_apply(&command, 4, &change) && change.kind == PGRAFT_STORE_RECOVER,
	   "a command of kind STORE is applied from format 4 on");
	pfree(unconstify(char *, command.value));

	fill(&command, PGRAFT_COMMAND_KV_RESET, "", "");
	ok(pgraft_command_to_apply(&command, 3, &change) && change.kind == PGRAFT_STORE_DELETE_PREFIX &&
	   change.n_items == 1 && change.items->key.length == 0, "a reset in format 3 deletes every key");
	ok(pgraft_command_to_apply(&command, 4, &change) && change.kind == PGRAFT_STORE_RESET,
	   "a reset spares pgraft's own keys from format 4 on");
}

int
main(void)
{
	test_round_trips();
	test_damage();
	test_store_commands();
	test_older_commands();
	test_format_versions();
	test_sessions();
	test_eviction();
	test_digest();
	return tap_done();
}
