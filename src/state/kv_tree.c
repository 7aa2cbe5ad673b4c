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

#include "kv_internal.h"

static inline int compare_key(const KvNode *node, const char *key, uint32 key_length, bool as_prefix);
static int	compare_pieces(const KvNode *node, const char *key, uint32 key_length, bool as_prefix);
static pg_attribute_always_inline void prefetch_block(KvRef ref);
static void add_sums(KvSums *sums, KvSums more);
static void subtract_sums(KvSums *sums, KvSums less);
static KvSums sums_before(const char *key, uint32 key_length, bool as_prefix);
static void unlink_child(KvNode *node, KvRef *link);
static void link_child(KvRef ref, KvRef *link, KvRef child);
static void split_tree(KvRef ref, const char *key, uint32 key_length, bool as_prefix,
					   KvRef *low, KvRef *high);
static KvRef merge_trees(KvRef low, KvRef high);
static KvRef as_root(KvRef ref);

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
	KvRef		ref = pgraft_kv_root->tree;

	while (ref != 0)
	{
		const KvNode *node = pgraft_kv_node(ref);
		int			order = compare_key(node, key, key_length, false);

		if (order == 0)
			break;
		ref = order < 0 ? node->right : node->left;
	}
	return ref;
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
	for (i = 0; i < n; i++)
		at[i] = pgraft_kv_root->tree;
	for (i = 0; searching > 0; i = i + 1 < n ? i + 1 : 0)
	{
		const KvNode *node;
		int			order;

		if (at[i] == 0)
			continue;
		node = pgraft_kv_node(at[i]);
		order = compare_key(node, keys[i].data, keys[i].length, false);

		/* a change of the node needs its value, and both children's sums */
		if (order >= 0)
			prefetch_block(node->left);
		if (order <= 0)
			prefetch_block(node->right);
		if (order == 0)
			prefetch_block(node->next);
		at[i] = order == 0 ? 0 : order < 0 ? node->right : node->left;
		if (at[i] == 0)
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
pgraft_kv_next(KvRef ref)
{
	const KvNode *node = pgraft_kv_node(ref);

	if (node->right != 0)
	{
		ref = node->right;
		while (pgraft_kv_node(ref)->left != 0)
			ref = pgraft_kv_node(ref)->left;
		return ref;
	}
	while (node->parent != 0 && pgraft_kv_node(node->parent)->right == ref)
	{
		ref = node->parent;
		node = pgraft_kv_node(ref);
	}
	return node->parent;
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
	KvSums		sums = node->sums;
	KvRef	   *link = &pgraft_kv_root->tree;
	KvRef		parent = 0;
	KvRef		low;
	KvRef		high;

	node->priority = pg_prng_uint32(&pg_global_prng_state);
	while (*link != 0 && pgraft_kv_node(*link)->priority >= node->priority)
	{
		KvNode	   *above = pgraft_kv_node(*link);

		add_sums(&above->sums, sums);
		parent = *link;
		link = compare_key(above, key, key_length, false) < 0 ? &above->right : &above->left;
	}
	split_tree(*link, key, key_length, false, &low, &high);
	link_child(ref, &node->left, low);
	link_child(ref, &node->right, high);
	node->parent = parent;
	*link = ref;
}

void
pgraft_kv_remove(KvRef ref)
{
	KvNode	   *node = pgraft_kv_node(ref);
	KvSums		sums = pgraft_kv_own_sums(node);
	KvRef		parent = node->parent;
	KvRef		above;
	KvRef		rest = merge_trees(node->left, node->right);

	for (above = parent; above != 0; above = pgraft_kv_node(above)->parent)
		subtract_sums(&pgraft_kv_node(above)->sums, sums);
	if (rest != 0)
		pgraft_kv_node(rest)->parent = parent;
	if (parent == 0)
		pgraft_kv_root->tree = rest;
	else if (pgraft_kv_node(parent)->left == ref)
		pgraft_kv_node(parent)->left = rest;
	else
		pgraft_kv_node(parent)->right = rest;
	node->left = 0;
	node->right = 0;
}

KvRef
pgraft_kv_cut(const char *prefix, uint32 prefix_length)
{
	KvRef		low;
	KvRef		cut;
	KvRef		high;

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
 * which is some dozen format versions for any number of keys that fits into memory.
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
