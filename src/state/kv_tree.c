/*-------------------------------------------------------------------------
 *
 * kv_tree.c
 *	  The order of the keys in the key-value store.
 *
 * The keys are in a treap: a search tree ordered by the bytes of the keys, which is at
 * the same time a heap ordered by random priorities.  So the tree stays flat for any
 * choice of keys, and a whole range can be cut out in the time that one key takes.  Each
 * node has the sums of everything below it, so the size and the digest of a range are
 * known without a walk.
 *
 * A search from the root mostly waits for memory, and a command looks for each of its keys several
 * times.  So the worker remembers where its recent searches have ended, and continues from there.
 *
 * The shape of the tree differs between members, but its contents and sums are equal.
 *
 * Readers hold the store's lock in shared mode.  The consensus worker, which is the only
 * writer, holds it in exclusive mode.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_tree.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "common/pg_prng.h"
#include "port/pg_bswap.h"

#include "pgraft/bytes.h"

#include "kv_internal.h"

#define N_PLACES 1024			/* many times the keys of a prefetch */

/* Where a search has ended: at its key, or at a neighbor.  It is only a hint. */
typedef struct Place
{
	uint32		hash;			/* of the key */
	KvRef		ref;
	uint64		generation;
} Place;

static inline int compare_key(const KvNode *node, const char *key, uint32 key_length, bool as_prefix);
static int	compare_pieces(const KvNode *node, const char *key, uint32 key_length, bool as_prefix);
static KvRef search(const char *key, uint32 key_length, int *order);
static KvRef descend(KvRef ref, const char *key, uint32 key_length, int *order);
static KvRef climb(KvRef ref, const char *key, uint32 key_length);
static void remember_place(uint32 hash, KvRef ref);
static pg_attribute_always_inline void prefetch_block(KvRef ref);
static KvRef step_aside(KvRef ref, bool forward);
static void rotate_up(KvRef ref);
static KvRef *link_to(KvRef ref);
static void add_sums(KvSums *sums, KvSums more);
static void subtract_sums(KvSums *sums, KvSums less);
static KvSums sums_before(const char *key, uint32 key_length, bool as_prefix);
static void unlink_child(KvNode *node, KvRef *link);
static void link_child(KvRef ref, KvRef *link, KvRef child);
static void split_tree(KvRef ref, const char *key, uint32 key_length, bool as_prefix,
					   KvRef *low, KvRef *high);
static KvRef merge_trees(KvRef low, KvRef high);
static KvRef as_root(KvRef ref);

/* Each removal of nodes begins a generation of places.  Only the worker has any. */
static Place places[N_PLACES];
static uint64 generation = 0;
static uint64 searches = 0;		/* from the root */

/* ----------------------------------------------------------------
 * Searching
 * ----------------------------------------------------------------
 */

/* With as_prefix, keys that begin with the given one count as equal to it. */
static inline int
compare_key(const KvNode *node, const char *key, uint32 key_length, bool as_prefix)
{
	uint32		common = Min(node->key_length, key_length);
	uint32		i;

	/* most keys differ early, and a call of memcmp() costs more than that */
	for (i = 0; i + 8 <= Min(common, KV_NODE_BYTES); i += 8)
	{
		uint64		own;
		uint64		other;

		memcpy(&own, node->bytes + i, 8);
		memcpy(&other, key + i, 8);
		if (own != other)
			return pg_ntoh64(own) < pg_ntoh64(other) ? -1 : 1;
	}
	for (; i < Min(common, KV_NODE_BYTES); i++)
		if (node->bytes[i] != key[i])
			return (unsigned char) node->bytes[i] - (unsigned char) key[i];
	return compare_pieces(node, key, key_length, as_prefix);
}

static int
compare_pieces(const KvNode *node, const char *key, uint32 key_length, bool as_prefix)
{
	KvPiece		piece = pgraft_kv_first_piece(node);
	uint32		common = Min(node->key_length, key_length);
	uint32		done = 0;

	while (done < common)
	{
		uint32		n = Min(piece.length, common - done);
		int			order = memcmp(piece.bytes, key + done, n);

		if (order != 0)
			return order;
		done += n;
		if (done < common && !pgraft_kv_next_piece(&piece))
			break;
	}
	if (as_prefix && node->key_length >= key_length)
		return 0;
	return (node->key_length > key_length) - (node->key_length < key_length);
}

KvRef
pgraft_kv_find(const char *key, uint32 key_length)
{
	int			order;
	KvRef		ref = search(key, key_length, &order);

	return order == 0 ? ref : 0;
}

/*
 * Returns the node with the key, or else the one of which it would become a child, and how that node
 * compares to the key.  Returns 0 if the tree is empty.
 */
static KvRef
search(const char *key, uint32 key_length, int *order)
{
	KvRef		ref = pgraft_kv_root->tree;
	uint32		hash;
	const Place *place;

	*order = 0;
	if (ref == 0)
		return 0;
	if (generation == 0)
		return descend(ref, key, key_length, order);
	hash = (uint32) pgraft_digest_bytes(0, key, key_length);
	place = &places[hash % N_PLACES];
	if (place->generation == generation && place->hash == hash)
		ref = climb(place->ref, key, key_length);
	else
		searches++;
	ref = descend(ref, key, key_length, order);
	remember_place(hash, ref);
	return ref;
}

static KvRef
descend(KvRef ref, const char *key, uint32 key_length, int *order)
{
	for (;;)
	{
		const KvNode *node = pgraft_kv_node(ref);
		KvRef		child;

		*order = compare_key(node, key, key_length, false);
		child = *order < 0 ? node->right : node->left;
		if (*order == 0 || child == 0)
			return ref;
		ref = child;
	}
}

/* Returns this node or an ancestor, so that the key belongs into its subtree. */
static KvRef
climb(KvRef ref, const char *key, uint32 key_length)
{
	int			order = compare_key(pgraft_kv_node(ref), key, key_length, false);
	bool		forward = order < 0;

	while (order != 0)
	{
		KvRef		bound = step_aside(ref, forward);

		if (bound == 0)
			break;
		order = compare_key(pgraft_kv_node(bound), key, key_length, false);
		if (order != 0 && (order < 0) != forward)
			break;
		ref = bound;
	}
	return ref;
}

static void
remember_place(uint32 hash, KvRef ref)
{
	Place	   *place = &places[hash % N_PLACES];

	place->hash = hash;
	place->ref = ref;
	place->generation = generation;
}

void
pgraft_kv_forget_places(void)
{
	generation++;
}

uint64
pgraft_kv_store_searches(void)
{
	return searches;
}

/*
 * A search in a large tree mostly waits for memory, and cannot know its next node earlier.
 * Several searches that take turns wait at the same time.
 */
void
pgraft_kv_store_prefetch(const PgraftText *keys, int n)
{
	KvRef		at[PGRAFT_KV_PREFETCH_KEYS];
	int			searching = pgraft_kv_root->tree != 0 ? n : 0;
	int			i;

	Assert(n <= PGRAFT_KV_PREFETCH_KEYS);
	searches += n;
	for (i = 0; i < n; i++)
		at[i] = pgraft_kv_root->tree;
	for (i = 0; searching > 0; i = i + 1 < n ? i + 1 : 0)
	{
		KvRef		ref = at[i];
		const KvNode *node;
		int			order;

		if (ref == 0)
			continue;
		node = pgraft_kv_node(ref);
		order = compare_key(node, keys[i].data, keys[i].length, false);

		/* a change of the node needs its value, and both children's sums */
		if (order >= 0)
			prefetch_block(node->left);
		if (order <= 0)
			prefetch_block(node->right);
		if (order == 0)
			prefetch_block(node->next);
		at[i] = order == 0 ? 0 : order < 0 ? node->right : node->left;
		if (at[i] != 0)
			continue;
		remember_place((uint32) pgraft_digest_bytes(0, keys[i].data, keys[i].length), ref);
		searching--;
	}
}

/* Inline, or GCC drops the calls of a function that seems to do nothing. */
static pg_attribute_always_inline void
prefetch_block(KvRef ref)
{
	if (ref == 0)
		return;
	__builtin_prefetch(pgraft_kv_node(ref));
	__builtin_prefetch(pgraft_kv_node(ref)->bytes);
}

KvRef
pgraft_kv_seek(const char *key, uint32 key_length, bool after)
{
	KvRef		ref = pgraft_kv_root->tree;
	KvRef		found = 0;

	searches++;
	while (ref != 0)
	{
		const KvNode *node = pgraft_kv_node(ref);
		int			order = compare_key(node, key, key_length, false);

		if (order < 0 || (order == 0 && after))
			ref = node->right;
		else
		{
			found = ref;
			ref = node->left;
		}
	}
	return found;
}

KvRef
pgraft_kv_seek_before(const char *key, uint32 key_length)
{
	int			order;
	KvRef		ref = search(key, key_length, &order);

	return ref == 0 || order < 0 ? ref : pgraft_kv_previous(ref);
}

KvRef
pgraft_kv_next(KvRef ref)
{
	KvRef		below = pgraft_kv_node(ref)->right;

	if (below == 0)
		return step_aside(ref, true);
	while (pgraft_kv_node(below)->left != 0)
		below = pgraft_kv_node(below)->left;
	return below;
}

KvRef
pgraft_kv_previous(KvRef ref)
{
	KvRef		below = pgraft_kv_node(ref)->left;

	if (below == 0)
		return step_aside(ref, false);
	while (pgraft_kv_node(below)->right != 0)
		below = pgraft_kv_node(below)->right;
	return below;
}

/* Returns the nearest ancestor that comes after the node, or before it, or 0. */
static KvRef
step_aside(KvRef ref, bool forward)
{
	KvRef		parent = pgraft_kv_node(ref)->parent;

	while (parent != 0 && (pgraft_kv_node(parent)->right == ref) == forward)
	{
		ref = parent;
		parent = pgraft_kv_node(ref)->parent;
	}
	return parent;
}

int
pgraft_kv_compare(const KvNode *node, PgraftText key)
{
	return compare_key(node, key.data, key.length, false);
}

bool
pgraft_kv_begins_with(const KvNode *node, const char *prefix, uint32 prefix_length)
{
	return compare_key(node, prefix, prefix_length, true) == 0;
}

/* ----------------------------------------------------------------
 * Sums
 *
 * Digests wrap around, which undoes itself.
 * ----------------------------------------------------------------
 */

static void
add_sums(KvSums *sums, KvSums more)
{
	sums->digest += more.digest;
	sums->bytes += more.bytes;
	sums->keys += more.keys;
	sums->blocks += more.blocks;
}

static void
subtract_sums(KvSums *sums, KvSums less)
{
	sums->digest -= less.digest;
	sums->bytes -= less.bytes;
	sums->keys -= less.keys;
	sums->blocks -= less.blocks;
}

KvSums
pgraft_kv_own_sums(const KvNode *node)
{
	KvSums		sums = node->sums;

	if (node->left != 0)
		subtract_sums(&sums, pgraft_kv_node(node->left)->sums);
	if (node->right != 0)
		subtract_sums(&sums, pgraft_kv_node(node->right)->sums);
	return sums;
}

/* Of the keys before the given one.  With as_prefix, those that begin with it count, too. */
static KvSums
sums_before(const char *key, uint32 key_length, bool as_prefix)
{
	KvSums		sums = {0, 0, 0, 0};
	KvRef		ref = pgraft_kv_root->tree;

	while (ref != 0)
	{
		const KvNode *node = pgraft_kv_node(ref);
		int			order = compare_key(node, key, key_length, as_prefix);

		if (order > 0 || (order == 0 && !as_prefix))
		{
			ref = node->left;
			continue;
		}
		add_sums(&sums, node->sums);
		ref = node->right;
		if (ref != 0)
			subtract_sums(&sums, pgraft_kv_node(ref)->sums);
	}
	return sums;
}

KvSums
pgraft_kv_prefix_sums(const char *prefix, uint32 prefix_length)
{
	KvSums		sums = sums_before(prefix, prefix_length, true);

	subtract_sums(&sums, sums_before(prefix, prefix_length, false));
	return sums;
}

KvSums
pgraft_kv_span_sums(PgraftKvSpan span)
{
	KvSums		sums = sums_before(span.to.data, span.to.length, false);

	subtract_sums(&sums, sums_before(span.from.data, span.from.length, false));
	return sums;
}

void
pgraft_kv_set_sums(KvRef ref, KvSums sums)
{
	KvSums		before = pgraft_kv_own_sums(pgraft_kv_node(ref));

	while (ref != 0)
	{
		KvNode	   *node = pgraft_kv_node(ref);

		subtract_sums(&node->sums, before);
		add_sums(&node->sums, sums);
		ref = node->parent;
	}
}

/* ----------------------------------------------------------------
 * Changing
 * ----------------------------------------------------------------
 */

/* A new node, which has its own sums; its key is not in the tree. */
void
pgraft_kv_insert(KvRef ref, const char *key, uint32 key_length)
{
	KvNode	   *node = pgraft_kv_node(ref);
	int			order;
	KvRef		above = search(key, key_length, &order);

	node->priority = pg_prng_uint32(&pg_global_prng_state);
	node->parent = above;
	if (above == 0)
		pgraft_kv_root->tree = ref;
	else if (order < 0)
		pgraft_kv_node(above)->right = ref;
	else
		pgraft_kv_node(above)->left = ref;
	for (; above != 0; above = pgraft_kv_node(above)->parent)
		add_sums(&pgraft_kv_node(above)->sums, node->sums);
	while (node->parent != 0 && pgraft_kv_node(node->parent)->priority < node->priority)
		rotate_up(ref);
}

/* The node takes the place of its parent, which gets the subtree that lies between them. */
static void
rotate_up(KvRef ref)
{
	KvNode	   *node = pgraft_kv_node(ref);
	KvRef		parent = node->parent;
	KvNode	   *above = pgraft_kv_node(parent);
	KvRef	   *down = above->left == ref ? &above->left : &above->right;
	KvRef	   *inner = above->left == ref ? &node->right : &node->left;
	KvSums		whole = above->sums;

	*link_to(parent) = ref;
	node->parent = above->parent;
	unlink_child(above, down);
	link_child(parent, down, *inner);
	*inner = parent;
	above->parent = ref;
	node->sums = whole;
}

/* Returns the field that refers to a node of the tree. */
static KvRef *
link_to(KvRef ref)
{
	KvRef		parent = pgraft_kv_node(ref)->parent;

	if (parent == 0)
		return &pgraft_kv_root->tree;
	if (pgraft_kv_node(parent)->left == ref)
		return &pgraft_kv_node(parent)->left;
	return &pgraft_kv_node(parent)->right;
}

void
pgraft_kv_remove(KvRef ref)
{
	KvNode	   *node = pgraft_kv_node(ref);
	KvSums		sums = pgraft_kv_own_sums(node);
	KvRef		parent = node->parent;
	KvRef		above;
	KvRef		rest = merge_trees(node->left, node->right);

	pgraft_kv_forget_places();
	searches++;					/* the way up takes as long */
	for (above = parent; above != 0; above = pgraft_kv_node(above)->parent)
		subtract_sums(&pgraft_kv_node(above)->sums, sums);
	if (rest != 0)
		pgraft_kv_node(rest)->parent = parent;
	*link_to(ref) = rest;
	node->left = 0;
	node->right = 0;
}

KvRef
pgraft_kv_cut(const char *prefix, uint32 prefix_length)
{
	KvRef		low;
	KvRef		cut;
	KvRef		high;

	pgraft_kv_forget_places();
	searches += 3;
	split_tree(pgraft_kv_root->tree, prefix, prefix_length, false, &low, &high);
	split_tree(high, prefix, prefix_length, true, &cut, &high);
	pgraft_kv_root->tree = as_root(merge_trees(low, high));
	return as_root(cut);
}

static KvRef
as_root(KvRef ref)
{
	if (ref != 0)
		pgraft_kv_node(ref)->parent = 0;
	return ref;
}

static void
unlink_child(KvNode *node, KvRef *link)
{
	if (*link != 0)
		subtract_sums(&node->sums, pgraft_kv_node(*link)->sums);
	*link = 0;
}

static void
link_child(KvRef ref, KvRef *link, KvRef child)
{
	*link = child;
	if (child == 0)
		return;
	pgraft_kv_node(child)->parent = ref;
	add_sums(&pgraft_kv_node(ref)->sums, pgraft_kv_node(child)->sums);
}

/*
 * Two trees out of one: keys before the given one, and the others.  With
 * as_prefix, keys that begin with it are in the first.  As deep as the tree,
 * which is some dozen levels for any number of keys that fits into memory.
 */
static void
split_tree(KvRef ref, const char *key, uint32 key_length, bool as_prefix,
		   KvRef *low, KvRef *high)
{
	KvNode	   *node;
	KvRef		rest;
	int			order;

	if (ref == 0)
	{
		*low = 0;
		*high = 0;
		return;
	}
	node = pgraft_kv_node(ref);
	order = compare_key(node, key, key_length, as_prefix);
	if (order < 0 || (order == 0 && as_prefix))
	{
		rest = node->right;
		unlink_child(node, &node->right);
		split_tree(rest, key, key_length, as_prefix, &rest, high);
		link_child(ref, &node->right, rest);
		*low = ref;
	}
	else
	{
		rest = node->left;
		unlink_child(node, &node->left);
		split_tree(rest, key, key_length, as_prefix, low, &rest);
		link_child(ref, &node->left, rest);
		*high = ref;
	}
}

/* All keys of the one are before all keys of the other. */
static KvRef
merge_trees(KvRef low, KvRef high)
{
	KvNode	   *node;
	KvRef		rest;

	if (low == 0)
		return high;
	if (high == 0)
		return low;
	if (pgraft_kv_node(low)->priority >= pgraft_kv_node(high)->priority)
	{
		node = pgraft_kv_node(low);
		rest = node->right;
		unlink_child(node, &node->right);
		link_child(low, &node->right, merge_trees(rest, high));
		return low;
	}
	node = pgraft_kv_node(high);
	rest = node->left;
	unlink_child(node, &node->left);
	link_child(high, &node->left, merge_trees(low, rest));
	return high;
}
