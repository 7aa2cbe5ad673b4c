/*-------------------------------------------------------------------------
 *
 * command.c
 *	  Commands: the contents of RAFT_ENTRY_NORMAL entries.
 *
 * A backend encodes a command, the worker of the same server adds session and
 * sequence, and every member decodes the command when it applies the entry.  These
 * functions use no shared memory and no lock.  The
 * log keeps the bytes permanently, and members of different versions exchange them.  So
 * the format never changes: a new meaning gets a new kind or a new format number, and a
 * format version (version.h).  A member that meets an unknown one stops if the cluster has a format version,
 * and skips the entry if it has none.
 *
 * Format 1.  Integers are little-endian, whatever the machine.
 *
 *	offset	size
 *	0		1		format, 1
 *	1		1		kind, enum PgraftCommandKind
 *	2		2		zero
 *	4		4		key length K, in bytes
 *	8		8		session, 0 = none
 *	16		8		sequence within the session
 *	24		8		revision (KV_CAS: expected, KV_RAISE: new) or the format version,
 *					else zero
 *	32		4		value length V, in bytes
 *	36		4		record length R, in bytes
 *	40		K		key (or prefix)
 *	40+K	V		value
 *	40+K+V	R		who has requested the command (src/common/audit_record.c)
 *
 * The length of the whole is exactly 40 + K + V + R.  What each kind has:
 *
 *	LOG					K = 0					V any
 *	KV_PUT, KV_CAS		K = 1..PGRAFT_KEY_MAX	V any
 *	KV_DELETE,
 *	KV_DELETE_PREFIX	K = 1..PGRAFT_KEY_MAX	V = 0
 *	KV_RESET			K = 0					V = 0
 *	HA					K = 0					V = 1.. (codec.c)
 *	STORE				K = 0					V = 1.. (src/store/codec.c)
 *	KV_RAISE, FORMAT_VERSION		K = 0					V = 0
 *	AUDIT				K = 0					V = 0
 *
 * AUDIT has a record, and HA and KV_CAS may have one.
 *
 * A key has no zero byte.  A command has no checksum, because the log's records and
 * the network's frames have their own.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/command.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/command.h"
#include "pgraft/bytes.h"
#include "pgraft/version.h"

#define COMMAND_FORMAT 1

#define OFFSET_FORMAT 0
#define OFFSET_KIND 1
#define OFFSET_ZERO 2
#define OFFSET_KEY_LENGTH 4
#define OFFSET_SESSION 8
#define OFFSET_SEQUENCE 16
#define OFFSET_EXPECTED 24
#define OFFSET_VALUE_LENGTH 32
#define OFFSET_RECORD_LENGTH 36

static bool command_is_valid(const PgraftCommand *command);

/*
 * The caller has checked the limits (key length, size of the whole) and
 * reported violations in its own words; here they are programming errors.
 */
void
pgraft_command_encode(StringInfo buffer, const PgraftCommand *command)
{
	unsigned char header[PGRAFT_COMMAND_HEADER_BYTES];

	Assert(command_is_valid(command));

	memset(header, 0, sizeof(header));
	header[OFFSET_FORMAT] = COMMAND_FORMAT;
	header[OFFSET_KIND] = (unsigned char) command->kind;
	pgraft_put_u32(header + OFFSET_KEY_LENGTH, command->key_length);
	pgraft_put_u64(header + OFFSET_SESSION, command->session);
	pgraft_put_u64(header + OFFSET_SEQUENCE, command->sequence);
	pgraft_put_u64(header + OFFSET_EXPECTED, command->expected);
	pgraft_put_u32(header + OFFSET_VALUE_LENGTH, command->value_length);
	pgraft_put_u32(header + OFFSET_RECORD_LENGTH, command->record_length);

	appendBinaryStringInfo(buffer, (char *) header, sizeof(header));
	if (command->key_length > 0)
		appendBinaryStringInfo(buffer, command->key, (int) command->key_length);
	if (command->value_length > 0)
		appendBinaryStringInfo(buffer, command->value, (int) command->value_length);
	if (command->record_length > 0)
		appendBinaryStringInfo(buffer, (const char *) command->record, (int) command->record_length);
}

void
pgraft_command_stamp(unsigned char *encoded, uint64 session, uint64 sequence)
{
	pgraft_put_u64(encoded + OFFSET_SESSION, session);
	pgraft_put_u64(encoded + OFFSET_SEQUENCE, sequence);
}

bool
pgraft_command_decode(const unsigned char *data, size_t length, PgraftCommand *command)
{
	if (data == NULL || length < PGRAFT_COMMAND_HEADER_BYTES)
		return false;
	if (data[OFFSET_FORMAT] != COMMAND_FORMAT ||
		data[OFFSET_ZERO] != 0 || data[OFFSET_ZERO + 1] != 0)
		return false;

	memset(command, 0, sizeof(*command));
	command->kind = data[OFFSET_KIND];
	command->session = pgraft_get_u64(data + OFFSET_SESSION);
	command->sequence = pgraft_get_u64(data + OFFSET_SEQUENCE);
	command->expected = pgraft_get_u64(data + OFFSET_EXPECTED);
	command->key_length = pgraft_get_u32(data + OFFSET_KEY_LENGTH);
	command->value_length = pgraft_get_u32(data + OFFSET_VALUE_LENGTH);
	command->record_length = pgraft_get_u32(data + OFFSET_RECORD_LENGTH);
	if ((uint64) command->key_length + command->value_length + command->record_length !=
		length - PGRAFT_COMMAND_HEADER_BYTES)
		return false;

	command->key = (const char *) data + PGRAFT_COMMAND_HEADER_BYTES;
	command->value = command->key + command->key_length;
	command->record = (const unsigned char *) command->value + command->value_length;
	return command_is_valid(command);
}

PgraftCommand
pgraft_command_of_store(const PgraftStoreCommand *change)
{
	size_t		size = pgraft_store_encoded_size(change);
	unsigned char *value = palloc(size);
	PgraftCommand command = {.kind = PGRAFT_COMMAND_STORE};

	pgraft_store_encode(change, value);
	command.value = (const char *) value;
	command.value_length = (uint32) size;
	return command;
}

bool
pgraft_command_for_store(const PgraftCommand *command, PgraftStoreCommand *change)
{
	static PgraftItem items[PGRAFT_WRITE_MAX_ITEMS];

	/* three kinds are in the log only in their older form */
	if (command->kind == PGRAFT_COMMAND_STORE)
		return pgraft_store_decode((const unsigned char *) command->value, command->value_length,
								   change, items) &&
			(change->kind < PGRAFT_STORE_DELETE_PREFIX || change->kind > PGRAFT_STORE_RAISE);
	memset(change, 0, sizeof(*change));
	memset(items, 0, sizeof(items[0]));
	change->kind = PGRAFT_STORE_WRITE;
	change->items = items;
	change->n_items = command->key_length > 0 ? 1 : 0;
	items->key = pgraft_text(command->key, command->key_length);
	items->value = pgraft_text(command->value, command->value_length);
	switch (command->kind)
	{
		case PGRAFT_COMMAND_KV_PUT:
			items->flags = PGRAFT_ITEM_PUT;
			return true;
		case PGRAFT_COMMAND_KV_CAS:
			items->flags = PGRAFT_ITEM_PUT | PGRAFT_ITEM_IF_REVISION;
			items->if_revision = command->expected;
			return true;
		case PGRAFT_COMMAND_KV_DELETE:
			items->flags = PGRAFT_ITEM_DELETE;
			return true;
		case PGRAFT_COMMAND_KV_DELETE_PREFIX:
			change->kind = PGRAFT_STORE_DELETE_PREFIX;
			items->flags = PGRAFT_ITEM_DELETE;
			return true;
		case PGRAFT_COMMAND_KV_RESET:
			change->kind = PGRAFT_STORE_RESET;
			return true;
		case PGRAFT_COMMAND_KV_RAISE:
			change->kind = PGRAFT_STORE_RAISE;
			change->number = command->expected;
			return true;
	}
	return false;
}

bool
pgraft_command_to_apply(const PgraftCommand *command, int format_version, PgraftStoreCommand *change)
{
	static PgraftItem everything = {.flags = PGRAFT_ITEM_DELETE, .key = {"", 0}};
	bool		has_leases = format_version >= PGRAFT_SINCE_LEASES;

	if ((command->kind == PGRAFT_COMMAND_STORE && !has_leases) || !pgraft_command_for_store(command, change))
		return false;

	/* a reset in an older log deletes pgraft's own keys, too */
	if (change->kind == PGRAFT_STORE_RESET && !has_leases)
	{
		change->kind = PGRAFT_STORE_DELETE_PREFIX;
		change->items = &everything;
		change->n_items = 1;
	}
	return true;
}

bool
pgraft_skips_unknown_commands(int format_version)
{
	return format_version < PGRAFT_SINCE_FORMAT_VERSIONS;
}

const char *
pgraft_command_name(const PgraftCommand *command)
{
	switch (command->kind)
	{
		case PGRAFT_COMMAND_STORE:
			return pgraft_store_kind_name((unsigned char) command->value[0]);
		case PGRAFT_COMMAND_LOG:
			return "log";
		case PGRAFT_COMMAND_KV_PUT:
			return "kv_put";
		case PGRAFT_COMMAND_KV_DELETE:
			return "kv_delete";
		case PGRAFT_COMMAND_KV_DELETE_PREFIX:
			return "kv_delete_prefix";
		case PGRAFT_COMMAND_KV_CAS:
			return "kv_cas";
		case PGRAFT_COMMAND_KV_RESET:
			return "kv_reset";
		case PGRAFT_COMMAND_HA:
			return "ha";
		case PGRAFT_COMMAND_KV_RAISE:
			return "kv_raise";
		case PGRAFT_COMMAND_FORMAT_VERSION:
			return "level";
		case PGRAFT_COMMAND_AUDIT:
			return "audit";
	}
	return NULL;
}

/* The table of kinds in the header comment. */
static bool
command_is_valid(const PgraftCommand *command)
{
	bool		has_key = false;
	bool		may_have_value = false;

	switch (command->kind)
	{
		case PGRAFT_COMMAND_LOG:
			may_have_value = true;
			break;
		case PGRAFT_COMMAND_KV_PUT:
		case PGRAFT_COMMAND_KV_CAS:
			has_key = true;
			may_have_value = true;
			break;
		case PGRAFT_COMMAND_KV_DELETE:
		case PGRAFT_COMMAND_KV_DELETE_PREFIX:
			has_key = true;
			break;
		case PGRAFT_COMMAND_KV_RESET:
		case PGRAFT_COMMAND_KV_RAISE:
		case PGRAFT_COMMAND_FORMAT_VERSION:
		case PGRAFT_COMMAND_AUDIT:
			break;
		case PGRAFT_COMMAND_HA:
		case PGRAFT_COMMAND_STORE:
			if (command->value_length == 0)
				return false;
			may_have_value = true;
			break;
		default:
			return false;
	}

	if (has_key)
	{
		if (command->key_length < 1 || command->key_length > PGRAFT_KEY_MAX ||
			memchr(command->key, '\0', command->key_length) != NULL)
			return false;
	}
	else if (command->key_length != 0)
		return false;

	if (command->kind != PGRAFT_COMMAND_HA && command->kind != PGRAFT_COMMAND_KV_CAS &&
		(command->record_length > 0) != (command->kind == PGRAFT_COMMAND_AUDIT))
		return false;
	if (!may_have_value && command->value_length != 0)
		return false;
	if (command->kind != PGRAFT_COMMAND_KV_CAS && command->kind != PGRAFT_COMMAND_KV_RAISE &&
		command->kind != PGRAFT_COMMAND_FORMAT_VERSION && command->expected != 0)
		return false;
	return true;
}
