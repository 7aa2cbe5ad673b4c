/*-------------------------------------------------------------------------
 *
 * test_kv.c
 *	  The memory and the order of the key-value store: random changes against a
 *	  list that is kept beside it, sums, ranges, and images that are read while
 *	  the store changes.
 *
 * These files belong to the worker; they are included here so that they can be
 * tested without a server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "../../src/state/kv_entry.c"
#include "../../src/state/kv_memory.c"
#include "../../src/state/kv_tree.c"
#include "../../src/state/kv_image.c"

#include "tap.h"

#define N_BLOCKS 4000
#define N_KEYS 600
#define VALUE_MAX 1000

static KvBlock blocks[N_BLOCKS / 4];
static KvBlock overflow[N_BLOCKS - N_BLOCKS / 4];
static KvRoot root;

/* What the store should have: one value per number, 0 = no such key. */
typedef struct Model
{
	uint32		length[N_KEYS];
	char		fill[N_KEYS];
} Model;

static Model model;
static Model imaged;			/* as it was when the image began */
static int	wrong_images = 0;
static int	visited = 0;
static int	expected_visits = 0;
static char image_bytes[VALUE_MAX + 300];
static uint32 image_used;
static PgraftKvRecord image_record;

/* Some are longer than a block, some begin like others. */
static uint32
key_of(int number, char *key)
{
	int			length = snprintf(key, 300, "%d/%d", number % 7, number);

	if (number % 5 == 0)
	{
		memset(key + length, 'k', 150);
		length += 150;
	}
	return (uint32) length;
}

static uint32
blocks_of(uint32 bytes)
{
	return bytes <= KV_NODE_BYTES ? 1 :
		1 + (uint32) ((bytes - KV_NODE_BYTES + KV_MORE_BYTES - 1) / KV_MORE_BYTES);
}

static void
put(int number, uint32 length, char fill)
{
	char		key[300];
	char		value[VALUE_MAX];
	PgraftKvRecord record;
	KvSums		sums;
	KvRef		ref;

	memset(&record, 0, sizeof(record));
	record.key = key;
	record.key_length = key_of(number, key);
	record.value = value;
	record.value_length = length;
	memset(value, fill, sizeof(value));
	sums.keys = 1;
	sums.bytes = record.key_length + length;
	sums.blocks = blocks_of((uint32) sums.bytes);
	sums.digest = (uint64) number * 1000003 + length + (uint64) fill;

	ref = pgraft_kv_find(key, record.key_length);
	if (ref == 0)
	{
		ref = pgraft_kv_take_block();
		memset(pgraft_kv_node(ref), 0, offsetof(KvNode, bytes));
		pgraft_kv_image_add(pgraft_kv_node(ref));
		pgraft_kv_node(ref)->sums = sums;
		pgraft_kv_insert(ref, key, record.key_length);
	}
	else
		pgraft_kv_image_changing(pgraft_kv_node(ref));
	pgraft_kv_set_sums(ref, sums);
	pgraft_kv_write(pgraft_kv_node(ref), &record);
	model.length[number] = length + 1;
	model.fill[number] = fill;
}

static void
delete(int number)
{
	char		key[300];
	KvRef		ref = pgraft_kv_find(key, key_of(number, key));

	if (ref == 0)
		return;
	pgraft_kv_image_leave(ref);
	pgraft_kv_remove(ref);
	pgraft_kv_discard(ref);
	model.length[number] = 0;
}

static uint32
delete_prefix(const char *prefix)
{
	uint32		length = (uint32) strlen(prefix);
	KvRef		cut = pgraft_kv_cut(prefix, length);
	uint32		keys = cut != 0 ? pgraft_kv_node(cut)->sums.keys : 0;
	char		key[300];
	int			i;

	pgraft_kv_image_leave_prefix(prefix, length);
	pgraft_kv_discard(cut);
	for (i = 0; i < N_KEYS; i++)
	{
		if (key_of(i, key) >= length && memcmp(key, prefix, length) == 0)
			model.length[i] = 0;
	}
	return keys;
}

/* Every key once, in order, with its value; and the sums at the top. */
static bool
store_is(const Model *expected)
{
	KvSums		sums = {0, 0, 0, 0};
	char		last[300];
	uint32		last_length = 0;
	KvRef		ref;
	int			i;

	for (i = 0; i < N_KEYS; i++)
	{
		char		key[300];
		uint32		key_length = key_of(i, key);
		char		value[VALUE_MAX];
		KvNode	   *node;

		ref = pgraft_kv_find(key, key_length);
		if ((ref != 0) != (expected->length[i] != 0))
			return false;
		if (ref == 0)
			continue;
		node = pgraft_kv_node(ref);
		pgraft_kv_copy(node, key_length, value, node->value_length);
		if (node->value_length != expected->length[i] - 1 ||
			(node->value_length > 0 && (value[0] != expected->fill[i] ||
										value[node->value_length - 1] != expected->fill[i])))
			return false;
		add_sums(&sums, pgraft_kv_own_sums(node));
	}
	if (root.tree != 0 && memcmp(&sums, &pgraft_kv_node(root.tree)->sums, sizeof(sums)) != 0)
		return false;
	for (ref = pgraft_kv_seek("", 0, false); ref != 0; ref = pgraft_kv_next(ref))
	{
		if (compare_key(pgraft_kv_node(ref), last, last_length, false) <= 0)
			return false;
		last_length = pgraft_kv_node(ref)->key_length;
		pgraft_kv_copy(pgraft_kv_node(ref), 0, last, last_length);
		sums.keys--;
	}
	return sums.keys == 0;
}

/* ---- images ---- */

static void
check_visit(void)
{
	char		key[300];
	int			number;

	if (image_used == 0)
		return;
	image_bytes[image_used] = '\0';
	number = atoi(strchr(image_bytes, '/') + 1);
	if (image_used != image_record.key_length + image_record.value_length ||
		key_of(number, key) != image_record.key_length ||
		memcmp(key, image_bytes, image_record.key_length) != 0 ||
		imaged.length[number] != image_record.value_length + 1 ||
		(image_record.value_length > 0 && image_bytes[image_used - 1] != imaged.fill[number]))
		wrong_images++;
	imaged.length[number] = 0;	/* not a second time */
	visited++;
	image_used = 0;
}

static void
take_entry(const PgraftKvRecord *record)
{
	check_visit();
	image_record = *record;
}

static void
take_bytes(const void *data, size_t length)
{
	memcpy(image_bytes + image_used, data, length);
	image_used += (uint32) length;
}

static const PgraftKvVisitor image_visitor = {take_entry, take_bytes};

static void
begin_image(void)
{
	imaged = model;
	visited = 0;
	image_used = 0;
	expected_visits = root.tree != 0 ? (int) pgraft_kv_node(root.tree)->sums.keys : 0;
	pgraft_kv_image_begin(&image_visitor);
}

static void
random_change(void)
{
	int			number = rand() % N_KEYS;
	char		prefix[20];

	if (rand() % 300 == 0)
	{
		snprintf(prefix, sizeof(prefix), "%d/%d", rand() % 7, rand() % 10);
		(void) delete_prefix(prefix);
	}
	else if (rand() % 3 == 0)
		delete(number);
	else
		put(number, rand() % 4 == 0 ? (uint32) (rand() % VALUE_MAX) : (uint32) (rand() % 40),
			(char) ('a' + rand() % 26));
}

static void
test_changes(void)
{
	bool		same = true;
	bool		complete = true;
	bool		imaging = false;
	int			images = 0;
	int			i;

	for (i = 0; i < 60000; i++)
	{
		random_change();
		if (i % 500 == 0)
			same &= store_is(&model);
		if (!imaging && rand() % 400 == 0)
		{
			begin_image();
			imaging = true;
		}
		else if (imaging && rand() % 2 == 0 && !pgraft_kv_image_next())
		{
			check_visit();
			complete &= (visited == expected_visits);
			imaging = false;
			images++;
		}
	}
	ok(same, "the store has what was put, in order, and sums that are right");
	ok(images > 20, "images are read while the store changes");
	ok(wrong_images == 0, "each entry of an image is as it was when the image began");
	ok(complete, "each entry that an image must have is in it once");
	if (imaging)
		pgraft_kv_image_end();
}

static void
test_ranges(void)
{
	uint32		keys = 0;
	int			i;

	(void) delete_prefix("");
	ok(store_is(&model) && root.tree == 0, "the empty prefix deletes all");
	ok(delete_prefix("1/") == 0, "there is nothing to delete in an empty store");
	for (i = 0; i < N_KEYS; i++)
	{
		put(i, 5, 'v');
		keys += i % 7 == 3;
	}
	ok(delete_prefix("none") == 0 && store_is(&model), "a prefix of no key deletes none");
	ok(delete_prefix("3/") == keys && store_is(&model), "a prefix deletes its keys, and says how many");
}

static bool
has_right_sums(const char *prefix, uint32 length)
{
	KvSums		sums = pgraft_kv_prefix_sums(prefix, length);
	KvSums		wanted = {0, 0, 0, 0};
	char		key[300];
	int			i;

	for (i = 0; i < N_KEYS; i++)
	{
		uint32		key_length = key_of(i, key);

		if (model.length[i] != 0 && key_length >= length && memcmp(key, prefix, length) == 0)
			add_sums(&wanted, pgraft_kv_own_sums(pgraft_kv_node(pgraft_kv_find(key, key_length))));
	}
	return memcmp(&sums, &wanted, sizeof(sums)) == 0;
}

/* The prefixes are empty, short, whole keys, longer than a block, and of deleted keys. */
static void
test_prefix_sums(void)
{
	bool		same = true;
	char		key[300];
	int			i;

	for (i = 0; i < 600; i++)
	{
		uint32		length = key_of(rand() % N_KEYS, key);

		random_change();
		same &= has_right_sums(key, i % 2 ? (uint32) (rand() % 4) : length - (uint32) (rand() % 2));
	}
	ok(same, "the sums of a prefix are those of its keys");
	ok(has_right_sums("!", 1) && has_right_sums("~", 1), "a prefix before or behind all keys has none");
}

/* The lease lies behind the value, so it may begin a block or be split between two. */
static void
test_leases(void)
{
	KvRef		ref = pgraft_kv_take_block();
	KvNode	   *node = pgraft_kv_node(ref);
	char		value[300];
	bool		same = true;
	bool		counted = true;
	uint32		i;

	memset(value, 'v', sizeof(value));
	for (i = 0; i < 2 * sizeof(value); i++)
	{
		PgraftKvRecord record = {"key", 3, value, i / 2, 1, 2, 3, i % 2 ? 0 : 0x0102030405060708 + i};
		PgraftKvRecord found;
		KvPiece		piece;
		char		copy[sizeof(value)];
		uint32		n_blocks = 1;

		pgraft_kv_write(node, &record);
		pgraft_kv_describe(node, &found);
		pgraft_kv_copy(node, 3, copy, found.value_length);
		same &= found.lease == record.lease && found.value_length == record.value_length &&
			found.mod_revision == 2 && memcmp(copy, value, record.value_length) == 0;
		for (piece = pgraft_kv_first_piece(node); pgraft_kv_next_piece(&piece);)
			n_blocks++;
		counted &= n_blocks == pgraft_kv_blocks(pgraft_kv_record_bytes(3, i / 2, record.lease != 0));
	}
	ok(same, "an entry keeps its lease beside a value of any length, and loses it again");
	ok(counted, "an entry takes the blocks that kv_size.h says");
	pgraft_kv_give_blocks(ref);
}

/* Whatever was there before, the last block can be used. */
static void
test_full(void)
{
	uint32		used;
	int			i;

	for (i = 0; i < N_KEYS; i++)
		put(i, 300, 'v');
	(void) delete_prefix("");
	for (used = 0; used < N_BLOCKS; used++)
		(void) pgraft_kv_take_block();
	ok(root.discarded == 0 && root.free_blocks == 0 && root.fresh == N_BLOCKS + 1,
	   "every block can be used again");
}

/* Words, single bytes and further blocks are compared in different ways. */
static void
test_byte_order(void)
{
	char		low[KV_NODE_BYTES + 16];
	char		high[sizeof(low)];
	PgraftKvRecord record = {.key = low, .value = ""};
	int			wrong = 0;
	uint32		at;

	for (record.key_length = 1; record.key_length <= sizeof(low); record.key_length++)
	{
		for (at = 0; at < record.key_length; at++)
		{
			KvNode	   *node;

			/* the bytes after the first difference say the opposite */
			memset(low, 0xff, sizeof(low));
			memset(high, 0, sizeof(high));
			memset(high, 0xff, at);
			low[at] = 0x7f;
			high[at] = (char) 0x80;
			pgraft_kv_memory_reset();
			node = pgraft_kv_node(pgraft_kv_take_block());
			pgraft_kv_write(node, &record);
			wrong += compare_key(node, high, record.key_length, false) >= 0;
			wrong += compare_key(node, low, record.key_length, false) != 0;
			wrong += compare_key(node, low, at, false) <= 0 || compare_key(node, low, at, true) != 0;
		}
	}
	is_u64(wrong, 0, "keys are ordered by their first different byte, which has no sign");
}

int
main(void)
{
	pgraft_kv_root = &root;
	pgraft_kv_overflow = overflow;
	root.blocks = blocks;
	root.n_blocks = lengthof(blocks);
	root.n_overflow = lengthof(overflow);
	pgraft_kv_memory_reset();
	srand(4711);
	pg_prng_seed(&pg_global_prng_state, 4711);
	test_changes();
	test_prefix_sums();
	test_leases();
	test_ranges();
	test_full();
	test_byte_order();
	return tap_done();
}
