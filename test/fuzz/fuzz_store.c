/*-------------------------------------------------------------------------
 *
 * fuzz_store.c
 *	  Fuzz target: the decoder of the store's commands, and the rules that apply them (src/store).
 *
 * An input is a series of commands, each behind two bytes with its length.  What is decoded must be
 * encoded to the same bytes.  Each command must keep the invariants of array_store.c, and take no
 * more room than it says.  A second store loads a snapshot now and then, and must give the same answers.
 * A watcher keeps a copy of the keys from the changes alone, which must be equal to the store.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "array_store.h"
#include "input.h"

#define HISTORY_PAGES 4			/* hold the changes of any input */
#define MAX_BYTES 2048
#define SNAPSHOT_BIT 0x8000		/* in a length */

#define TEXT(text) {text, sizeof(text) - 1}

typedef struct World
{
	ArrayStore *member;
	ArrayStore *restarted;
	ArrayStore *watcher;
} World;

/* Only a faulty member would write over the entries of leases, or use up the revisions. */
static bool
is_sane(const PgraftStoreCommand *command)
{
	for (uint32 i = 0; i < command->n_items; i++)
	{
		PgraftText	key = command->items[i].key;

		if (pgraft_is_own_key(key) && (key.length == 1 || strchr("KLM", key.data[1]) != NULL))
			return false;
	}
	return !array_store_skips(command) || command->number <= PG_INT64_MAX;
}

static void
follow_changes(World *world, uint64 after)
{
	const PgraftStore *copy = &world->watcher->store;
	PgraftFeedReader reader;
	PgraftChange change;
	PgraftKey	key;
	char		value[MAX_BYTES];

	demand(pgraft_feed_open(&world->member->feed, world->member->store.revision, pgraft_text("", 0), after, 1,
							&reader), "the changes of a command are lost");
	while (pgraft_feed_step(&world->member->feed, &reader, &change, &key) == PGRAFT_FEED_FOUND)
	{
		PgraftKvRecord record = {key.data, key.length, value, change.value.length, 0, change.revision, 0, 0};

		pgraft_feed_value(&world->member->feed, &reader, &change, value);
		if (change.kind == PGRAFT_CHANGE_PUT)
			copy->host->set(copy->arg, &record);
		else if (change.kind == PGRAFT_CHANGE_DELETE_PREFIX)
			(void) copy->host->remove_prefix(copy->arg, change.key);
		else
		{
			demand(copy->host->find(copy->arg, change.key, &record, NULL, 0), "an absent key is removed");
			copy->host->remove(copy->arg, change.key);
		}
	}
}

static void
compare_watcher(const World *world)
{
	const ArrayStore *member = world->member;
	uint64		own = member->store.host->count(member->store.arg, pgraft_text(PGRAFT_OWN_KEYS, 1));
	uint32		n = world->watcher->n_entries;

	demand(n + own == member->n_entries, "the watcher has another number of keys");
	for (uint32 i = 0; i < n; i++)
	{
		const PgraftKvRecord *a = &member->entries[i];
		const PgraftKvRecord *b = &world->watcher->entries[i];

		demand(a->key_length == b->key_length && a->value_length == b->value_length &&
			   a->mod_revision == b->mod_revision && memcmp(a->key, b->key, a->key_length) == 0 &&
			   memcmp(a->value, b->value, a->value_length) == 0, "the watcher has another key");
	}
}

static void
restart(World *world)
{
	unsigned char *image = fuzz_allocate(array_store_save(world->member, NULL));

	(void) array_store_save(world->member, image);
	(void) array_store_load(world->restarted, image);
	free(image);
}

static void
apply(World *world, const PgraftStoreCommand *command)
{
	uint64		before = world->member->store.revision;
	PgraftStoreResult result;
	PgraftStoreResult other;
	const char *broken = array_store_apply(world->member, command, &result);

	demand(broken == NULL, broken);
	broken = array_store_apply(world->restarted, command, &other);
	demand(broken == NULL, broken);
	demand(result.status == other.status && result.number == other.number &&
		   array_store_digest(world->member, true) == array_store_digest(world->restarted, true),
		   "two members differ");
	if (!array_store_skips(command))
		follow_changes(world, before);
	compare_watcher(world);
}

/* The command gets a block of its own, so that a sanitizer sees who reads on. */
static void
try_command(World *world, const uint8_t *bytes, size_t length)
{
	static PgraftItem items[PGRAFT_WRITE_MAX_ITEMS];
	unsigned char *block = memcpy(fuzz_allocate(length), bytes, length);
	unsigned char again[MAX_BYTES];
	PgraftStoreCommand command;

	if (pgraft_store_decode(block, length, &command, items))
	{
		demand(pgraft_store_encoded_size(&command) == length, "a command has another length");
		pgraft_store_encode(&command, again);
		demand(memcmp(again, bytes, length) == 0, "a command has other bytes");
		if (is_sane(&command))
			apply(world, &command);
	}
	free(block);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	Input		input = {data, Min(size, MAX_BYTES)};
	World		world = {array_store_new(HISTORY_PAGES), array_store_new(1), array_store_new(1)};

	while (input.left > 0)
	{
		raft_u64	header = input_draw(&input, 0x10000);
		const uint8_t *bytes;
		size_t		length = input_take(&input, header % SNAPSHOT_BIT, &bytes);

		if (header & SNAPSHOT_BIT)
			restart(&world);
		try_command(&world, bytes, length);
	}
	array_store_free(world.member);
	array_store_free(world.restarted);
	array_store_free(world.watcher);
	return 0;
}

/* Each seed makes a lease, a lock and a key with a ttl, and then tries one command twice. */
void
fuzz_write_seeds(const char *directory)
{
	PgraftItem	items[] = {
		{PGRAFT_ITEM_PUT, TEXT("l"), TEXT("me"), TEXT(""), 0, 0},
		{PGRAFT_ITEM_PUT, TEXT("t"), TEXT("1"), TEXT(""), 0, 0},
		{PGRAFT_ITEM_PUT | PGRAFT_ITEM_IF_REVISION, TEXT("a"), TEXT("1"), TEXT(""), 0, 1},
		{PGRAFT_ITEM_PUT, TEXT("b"), TEXT("a value that almost fills the first block"), TEXT(""), 0, 2},
		{PGRAFT_ITEM_DELETE, TEXT("a"), TEXT(""), TEXT(""), 0, 0},
		{PGRAFT_ITEM_DELETE | PGRAFT_ITEM_IF_VALUE, TEXT("l"), TEXT(""), TEXT("me"), 0, 0}
	};
	const PgraftStoreCommand commands[] = {
		{PGRAFT_STORE_LEASE, 0, 0, 9, TEXT("r"), 0, NULL},
		{PGRAFT_STORE_LOCK, 0, 0, 9, TEXT("r"), 1, items},
		{PGRAFT_STORE_LEASE, 0, 0, 9, TEXT("r"), 1, items + 1},
		{PGRAFT_STORE_WRITE, 0, 0, 0, TEXT(""), 2, items + 2},
		{PGRAFT_STORE_WRITE, 2, 0, 0, TEXT(""), 2, items},
		{PGRAFT_STORE_WRITE, 2, 0, 0, TEXT(""), 3, items + 3},
		{PGRAFT_STORE_RENEW, 1, 0, 0, TEXT(""), 0, NULL},
		{PGRAFT_STORE_RELEASE, 1, 0, 0, TEXT(""), 0, NULL},
		{PGRAFT_STORE_EXPIRE, 2, 1, 0, TEXT(""), 0, NULL},
		{PGRAFT_STORE_DELETE_PREFIX, 0, 0, 0, TEXT(""), 1, items + 4},
		{PGRAFT_STORE_RESET, 0, 0, 0, TEXT(""), 0, NULL},
		{PGRAFT_STORE_RAISE, 255, 0, 0, TEXT(""), 0, NULL},
		{PGRAFT_STORE_RECOVER, 255, 0, 0, TEXT(""), 0, NULL}
	};

	for (size_t i = 0; i < lengthof(commands); i++)
	{
		unsigned char seed[MAX_BYTES];
		size_t		used = 0;
		char		name[32];

		for (size_t k = 0; k < 6; k++)
		{
			const PgraftStoreCommand *command = &commands[k < 4 ? k : i];
			size_t		length = pgraft_store_encoded_size(command);

			seed[used++] = (unsigned char) length;
			seed[used++] = k == 4 ? SNAPSHOT_BIT >> 8 : 0;
			pgraft_store_encode(command, seed + used);
			used += length;
		}
		snprintf(name, sizeof(name), "command-%zu", i);
		seed_write(directory, name, seed, used);
	}
}
