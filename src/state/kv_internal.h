/*-------------------------------------------------------------------------
 *
 * kv_internal.h
 *	  Internal declarations of the key-value store's shared memory, for kv_memory.c
 *	  (blocks), kv_overflow.c (more blocks), kv_entry.c (reading an entry),
 *	  kv_tree.c (order of keys), kv.c (single entries),
 *	  kv_scan.c (lists), kv_image.c (snapshots), kv_host.c (leases) and kv_history.c (changes).
 *	  No other file includes this header.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_KV_INTERNAL_H
#define PGRAFT_KV_INTERNAL_H

#include "pgraft/kv_size.h"
#include "pgraft/kv_store.h"

#define KV_BLOCK_BYTES PGRAFT_KV_BLOCK_BYTES
#define KV_BLOCKS_PER_MB (1024 * 1024 / KV_BLOCK_BYTES)

/* The number of a block; 0 = none. */
typedef uint32 KvRef;

/* What is known of a node and all nodes below it without looking at them. */
typedef struct KvSums
{
	uint64		digest;			/* of all that is replicated */
	uint64		bytes;			/* keys and values */
	uint32		keys;
	uint32		blocks;
} KvSums;

/* The first block of an entry.  The bytes of key, value and lease follow. */
typedef struct KvNode
{
	KvRef		next;			/* block with more bytes */
	KvRef		left;
	KvRef		right;
	KvRef		parent;			/* of a discarded tree: the next such tree */
	uint32		priority;		/* of a discarded tree: the image that needs
								 * it */
	uint16		key_length;
	bool		has_lease;
	bool		has_deadline;
	uint32		value_length;
	uint32		image;			/* kv_image.c: needs no visit for that one */
	uint64		create_revision;
	union
	{
		uint64		mod_revision;
		uint64		deadline;	/* of a lease, whose mod_revision is 0; this
								 * member's own */
	};
	uint64		version;
	KvSums		sums;
	char		bytes[FLEXIBLE_ARRAY_MEMBER];
} KvNode;

#define KV_NODE_BYTES (KV_BLOCK_BYTES - offsetof(KvNode, bytes))
#define KV_MORE_BYTES (KV_BLOCK_BYTES - sizeof(KvRef))

StaticAssertDecl(KV_NODE_BYTES == PGRAFT_KV_FIRST_BYTES && KV_MORE_BYTES == PGRAFT_KV_MORE_BYTES,
				 "kv_size.h must describe these blocks");

typedef struct KvMore
{
	KvRef		next;
	char		bytes[KV_MORE_BYTES];
} KvMore;

typedef union KvBlock
{
	KvNode		node;
	KvMore		more;
	char		size[KV_BLOCK_BYTES];
} KvBlock;

/* A stretch of an entry's bytes that lies in one block. */
typedef struct KvPiece
{
	const char *bytes;
	uint32		length;
	KvRef		next;
} KvPiece;

typedef struct KvRoot
{
	KvRef		tree;
	KvRef		free_blocks;	/* chained by next */
	KvRef		discarded;		/* trees whose blocks are not yet free */
	uint32		fresh;			/* blocks from here on were never used */
	uint32		n_blocks;		/* in the main segment */
	uint32		n_overflow;		/* the blocks after those */
	uint32		resets;			/* how often all blocks were freed at once */
	KvBlock    *blocks;			/* block 1 is the first; the same address in
								 * all processes */
} KvRoot;

/* In shared memory, at the same address in all processes. */
extern KvRoot *pgraft_kv_root;

/* Where this process has mapped the overflow; NULL = nowhere yet. */
extern KvBlock *pgraft_kv_overflow;

static inline KvBlock *
pgraft_kv_block(KvRef ref)
{
	const KvRoot *root = pgraft_kv_root;

	Assert(ref >= 1 && ref <= root->n_blocks + root->n_overflow);
	return ref <= root->n_blocks ? &root->blocks[ref - 1] : &pgraft_kv_overflow[ref - 1 - root->n_blocks];
}

static inline KvNode *
pgraft_kv_node(KvRef ref)
{
	return &pgraft_kv_block(ref)->node;
}

/* Inline, because a search needs it at each format version of the tree. */
static inline KvPiece
pgraft_kv_first_piece(const KvNode *node)
{
	KvPiece		piece;

	piece.bytes = node->bytes;
	piece.length = KV_NODE_BYTES;
	piece.next = node->next;
	return piece;
}

/* ---- kv.c ---- */

/* Around reading, in any process: not for longer than some milliseconds. */
extern void pgraft_kv_read_lock(void);
extern void pgraft_kv_read_unlock(void);

/* A consistent copy of the published counters, without a lock. */
extern void pgraft_kv_read_stats(PgraftKvStats *stats);

/* ---- kv_history.c ---- */

/* In the worker, with the store's lock. */
extern void pgraft_kv_history_add(const PgraftChange *change);

/* Marks the sessions that wait for such a change, for pgraft_kv_wake_watchers(). */
extern void pgraft_kv_history_notify(const PgraftChange *change);

/* ---- kv_memory.c ---- */

extern void pgraft_kv_memory_reset(void);

/* Returns a block without successor; there is one as long as the sums say so. */
extern KvRef pgraft_kv_take_block(void);
extern void pgraft_kv_give_blocks(KvRef first);

/* Gives the blocks of a tree back little by little, as they are needed. */
extern void pgraft_kv_discard(KvRef tree);

/* Makes the node that of the record, with as many blocks as that takes. */
extern void pgraft_kv_write(KvNode *node, const PgraftKvRecord *record);

/* ---- kv_entry.c ---- */
extern bool pgraft_kv_next_piece(KvPiece *piece);
extern void pgraft_kv_copy(const KvNode *node, uint32 offset, char *to, uint32 length);

/* Fills all but key and value. */
extern void pgraft_kv_describe(const KvNode *node, PgraftKvRecord *record);

/* ---- kv_overflow.c ---- */

/* In the postmaster, whenever it creates shared memory. */
extern void pgraft_kv_overflow_create(void);
extern bool pgraft_kv_overflow_exists(void);

/* With the store's lock.  Both raise an error if the system has no memory. */
extern void pgraft_kv_overflow_attach(void);
extern void pgraft_kv_overflow_grow(uint32 n_blocks);

/* Returns all of its memory to the system. */
extern void pgraft_kv_overflow_empty(void);

/* ---- kv_tree.c ---- */

extern KvRef pgraft_kv_find(const char *key, uint32 key_length);

/* The first key that is not before the given one; or, with after, behind it. */
extern KvRef pgraft_kv_seek(const char *key, uint32 key_length, bool after);
extern KvRef pgraft_kv_next(KvRef ref);
extern bool pgraft_kv_begins_with(const KvNode *node, const char *prefix, uint32 prefix_length);
extern KvSums pgraft_kv_own_sums(const KvNode *node);

/* Of all keys that begin with the prefix. */
extern KvSums pgraft_kv_prefix_sums(const char *prefix, uint32 prefix_length);

/* The node's own sums become these. */
extern void pgraft_kv_set_sums(KvRef ref, KvSums sums);
extern void pgraft_kv_insert(KvRef ref, const char *key, uint32 key_length);
extern void pgraft_kv_remove(KvRef ref);

/* Takes all keys that begin with prefix out, as a tree of their own. */
extern KvRef pgraft_kv_cut(const char *prefix, uint32 prefix_length);

/* ---- kv_image.c ---- */

/* The image that is being read, or 0. */
extern uint32 pgraft_kv_image_number(void);

/* A new node is not a part of it. */
extern void pgraft_kv_image_add(KvNode *node);

/* Before a node is changed, removed or given back. */
extern void pgraft_kv_image_changing(KvNode *node);

/* The walk continues after a node that is about to be removed... */
extern void pgraft_kv_image_leave(KvRef ref);

/* ...or behind keys that were cut out, and are not discarded yet. */
extern void pgraft_kv_image_leave_prefix(const char *prefix, uint32 prefix_length);

/* Advances the walk through the tree by one step.  Returns false if it had nothing left to visit. */
extern bool pgraft_kv_image_walk(void);

#endif							/* PGRAFT_KV_INTERNAL_H */
