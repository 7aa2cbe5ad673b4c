/*-------------------------------------------------------------------------
 *
 * test_store_codec.c
 *	  The bytes of the store's commands: frozen examples, round trips, and each refusal.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/store.h"

#include "tap.h"

#define TEXT(text) {text, sizeof(text) - 1}

static PgraftItem decoded_items[PGRAFT_WRITE_MAX_ITEMS];
static PgraftStoreCommand decoded;

/* What sample() makes, and a test then spoils */
static PgraftItem items[PGRAFT_WRITE_MAX_ITEMS + 1];
static PgraftStoreCommand command;

static unsigned char bytes[64 * 1024];
static char long_text[PGRAFT_KEY_MAX + 1];

static void
sample(int kind)
{
	bool		makes_lease = kind == PGRAFT_STORE_LEASE || kind == PGRAFT_STORE_LOCK;
	bool		deletes = kind == PGRAFT_STORE_DELETE_PREFIX;

	command = (PgraftStoreCommand) {.kind = kind, .items = items};
	command.n_items = kind == PGRAFT_STORE_WRITE || makes_lease || deletes;
	command.number = makes_lease || deletes || kind == PGRAFT_STORE_RESET ? 0 : PG_UINT64_MAX - 1;
	command.renewal = kind == PGRAFT_STORE_EXPIRE ? PG_UINT64_MAX - 2 : 0;
	command.ttl = makes_lease ? 1 : 0;
	command.role = pgraft_text("app", makes_lease ? 3 : 0);
	for (size_t i = 0; i < lengthof(items); i++)
		items[i] = (PgraftItem) {.flags = deletes ? PGRAFT_ITEM_DELETE : PGRAFT_ITEM_PUT, .key = TEXT("key")};
}

static size_t
encode(void)
{
	pgraft_store_encode(&command, bytes);
	return pgraft_store_encoded_size(&command);
}

static bool
same_text(PgraftText a, PgraftText b)
{
	return a.length == b.length && pgraft_text_begins_with(a, b);
}

static bool
is_decoded(size_t length)
{
	return pgraft_store_decode(bytes, length, &decoded, decoded_items);
}

static bool
survives(void)
{
	if (!is_decoded(encode()) || decoded.kind != command.kind || decoded.number != command.number ||
		decoded.renewal != command.renewal || decoded.ttl != command.ttl ||
		!same_text(decoded.role, command.role) || decoded.n_items != command.n_items)
		return false;
	for (uint32 i = 0; i < command.n_items; i++)
	{
		const PgraftItem *a = &decoded.items[i];
		const PgraftItem *b = &items[i];

		if (a->flags != b->flags || a->if_revision != b->if_revision || a->lease != b->lease ||
			!same_text(a->key, b->key) || !same_text(a->value, b->value) ||
			!same_text(a->if_value, b->if_value))
			return false;
	}
	return true;
}

static void
is_frozen(const char *wanted)
{
	size_t		length = encode();
	char		hex[400] = "";
	int			accepted = 0;

	for (size_t i = 0; i < length; i++)
		snprintf(hex + 2 * i, 3, "%02x", bytes[i]);
	if (!ok(strcmp(hex, wanted) == 0 && survives(), "%s has its bytes", pgraft_store_kind_name(command.kind)))
		printf("#   got %s\n", hex);
	for (size_t i = 0; i <= length + 1; i++)
		accepted += is_decoded(i);
	is_u64(accepted, 1, "shorter and longer bytes are refused");
}

/* Logs have these bytes.  If this test fails, fix the code. */
static void
test_frozen(void)
{
	sample(PGRAFT_STORE_WRITE);
	command.number = 0x0102030405060708;
	command.n_items = 2;
	items[0] = (PgraftItem) {PGRAFT_ITEM_PUT | PGRAFT_ITEM_IF_REVISION | PGRAFT_ITEM_IF_VALUE,
							 TEXT("k"), TEXT("vv"), TEXT("old"), 0x1112, 0x2122};
	items[1].flags = PGRAFT_ITEM_DELETE;
	is_frozen("01000200" "00000000" "0807060504030201" "0000000000000000"
			  "0d000100" "02000000" "03000000" "1211000000000000" "2221000000000000" "6b" "7676" "6f6c64"
			  "02000300" "00000000" "00000000" "0000000000000000" "0000000000000000" "6b6579");
	sample(PGRAFT_STORE_LOCK);
	command.ttl = 15000;
	items[0].value = pgraft_text("me", 2);
	is_frozen("03030100" "983a0000" "0000000000000000" "0000000000000000" "617070"
			  "01000300" "02000000" "00000000" "0000000000000000" "0000000000000000" "6b6579" "6d65");
	sample(PGRAFT_STORE_EXPIRE);
	is_frozen("06000000" "00000000" "feffffffffffffff" "fdffffffffffffff");
}

static void
test_kinds(void)
{
	static const char *const names[] = {"kv_write", "lease", "lock", "renew", "release", "expire",
	"kv_delete_prefix", "kv_reset", "kv_raise", "recover"};

	for (int kind = 1; kind <= (int) lengthof(names); kind++)
	{
		const char *name = names[kind - 1];

		sample(kind);
		ok(survives() && strcmp(pgraft_store_kind_name(kind), name) == 0, "kind %d is %s", kind, name);
		command.ttl = !command.ttl;
		ok(!is_decoded(encode()), "%s has a ttl only if it makes a lease", name);
		sample(kind);
		command.role.length = 3 - command.role.length;
		ok(!is_decoded(encode()), "%s has a role only if it makes a lease", name);
		sample(kind);
		command.renewal = 1;
		ok(is_decoded(encode()) == (kind == PGRAFT_STORE_EXPIRE), "%s and a renewal", name);
		sample(kind);
		command.n_items++;
		ok(is_decoded(encode()) == (kind == PGRAFT_STORE_WRITE), "%s and one more item", name);
		sample(kind);
		command.n_items = 0;
		ok(is_decoded(encode()) == (kind != PGRAFT_STORE_LOCK && kind != PGRAFT_STORE_DELETE_PREFIX),
		   "%s without an item", name);
		sample(kind);
		if (command.number++ == 0)
			ok(!is_decoded(encode()), "%s has no number", name);
	}
	ok(pgraft_store_kind_name(0) == NULL && pgraft_store_kind_name(lengthof(names) + 1) == NULL,
	   "other kinds have no name");
}

#define ACCEPTED(kind, change) (sample(PGRAFT_STORE_##kind), (change), ok(survives(), "%s", #change))
#define REFUSED(kind, change) \
	(sample(PGRAFT_STORE_##kind), (change), ok(!is_decoded(encode()), "%s refuses %s", #kind, #change))

static void
test_role_flags(void)
{
	memset(long_text, 'x', sizeof(long_text));
	ACCEPTED(WRITE, command.n_items = PGRAFT_WRITE_MAX_ITEMS);
	REFUSED(WRITE, command.n_items = PGRAFT_WRITE_MAX_ITEMS + 1);
	ACCEPTED(WRITE, items->key = pgraft_text(long_text, PGRAFT_KEY_MAX));
	REFUSED(WRITE, items->key = pgraft_text(long_text, PGRAFT_KEY_MAX + 1));
	ACCEPTED(LEASE, command.role = pgraft_text(long_text, PGRAFT_ROLE_MAX));
	REFUSED(LEASE, command.role = pgraft_text(long_text, PGRAFT_ROLE_MAX + 1));
	ACCEPTED(LEASE, command.ttl = PGRAFT_LEASE_MAX_TTL);
	REFUSED(LEASE, command.ttl = PGRAFT_LEASE_MAX_TTL + 1);
	REFUSED(RESET, command.kind = 0);
	REFUSED(RESET, command.kind = PGRAFT_STORE_RECOVER + 1);
	REFUSED(LEASE, command.role = pgraft_text("a\0b", 3));
}

static void
test_items(void)
{
	ACCEPTED(WRITE, items->value = pgraft_text("a\0b", 3));
	ACCEPTED(WRITE, items->flags = PGRAFT_ITEM_IF_VALUE);
	REFUSED(WRITE, items->key = pgraft_text("a\0b", 3));
	REFUSED(WRITE, items->key.length = 0);
	REFUSED(WRITE, items->flags = 0);
	REFUSED(WRITE, items->flags |= 16);
	REFUSED(WRITE, items->flags |= 0x8000);
	REFUSED(WRITE, items->flags |= PGRAFT_ITEM_DELETE);
	REFUSED(WRITE, (items->flags = PGRAFT_ITEM_DELETE, items->value = items->key));
	REFUSED(WRITE, (items->flags = PGRAFT_ITEM_DELETE, items->lease = 1));
	REFUSED(WRITE, items->if_revision = 1);
	REFUSED(WRITE, items->if_value = items->key);
	REFUSED(LOCK, items->lease = 1);
	REFUSED(LOCK, items->flags |= PGRAFT_ITEM_IF_REVISION);
	REFUSED(LEASE, items->flags = PGRAFT_ITEM_DELETE);
	REFUSED(DELETE_PREFIX, items->flags = PGRAFT_ITEM_PUT);
}

/* 2^32 - 1 bytes of value and one of if_value add up to none in 32 bits. */
static void
test_lengths_that_wrap(void)
{
	size_t		length;

	sample(PGRAFT_STORE_WRITE);
	items->flags |= PGRAFT_ITEM_IF_VALUE;
	length = encode();
	memcpy(bytes + 28, "\377\377\377\377\001", 5);
	ok(!is_decoded(length), "lengths whose sum wraps are refused");
}

int
main(void)
{
	test_frozen();
	test_kinds();
	test_role_flags();
	test_items();
	test_lengths_that_wrap();
	return tap_done();
}
