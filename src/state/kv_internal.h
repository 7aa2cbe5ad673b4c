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

/* Returns the address of a block, in the main segment or in the overflow. */
static inline KvBlock *
pgraft_kv_block(KvRef ref)
{
	const KvRoot *root = pgraft_kv_root;

	Assert(ref >= 1 && ref <= root->n_blocks + root->n_overflow);
	return ref <= root->n_blocks ? &root->blocks[ref - 1] : &pgraft_kv_overflow[ref - 1 - root->n_blocks];
}

/* Returns the tree node in a block. */
static inline KvNode *
pgraft_kv_node(KvRef ref)
{
	return &pgraft_kv_block(ref)->node;
}

/*
 * Returns the first piece of an entry's bytes.  It is inline because a search needs it at each level
 * of the tree.
 */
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

/* Takes the store's lock in shared mode.  Hold it for a few milliseconds at most. */
extern void pgraft_kv_read_lock(void);

/* Releases that lock. */
extern void pgraft_kv_read_unlock(void);

/* Copies the published counters consistently, without a lock. */
extern void pgraft_kv_read_stats(PgraftKvStats *stats);

/* ---- kv_history.c ---- */

/* Appends a change to the history, and marks its watchers.  The worker holds the store's lock. */
extern void pgraft_kv_history_add(const PgraftChange *change);

/* Marks the sessions that wait for such a change, for pgraft_kv_wake_watchers(). */
extern void pgraft_kv_history_notify(const PgraftChange *change);

/* ---- kv_memory.c ---- */

/* Empties the tree, and makes all blocks free. */
extern void pgraft_kv_memory_reset(void);

/* Returns a block without successor; there is one as long as the sums say so. */
extern KvRef pgraft_kv_take_block(void);

/* Returns a chain of blocks to the free list. */
extern void pgraft_kv_give_blocks(KvRef first);

/* Gives the blocks of a tree back little by little, as they are needed. */
extern void pgraft_kv_discard(KvRef tree);

/* Stores the record in the node, with as many blocks as it needs. */
extern void pgraft_kv_write(KvNode *node, const PgraftKvRecord *record);

/* ---- kv_entry.c ---- */

/* Advances to the entry's next piece.  Returns false after the last one. */
extern bool pgraft_kv_next_piece(KvPiece *piece);

/* Copies `length` bytes of an entry's key and value, starting at `offset`. */
extern void pgraft_kv_copy(const KvNode *node, uint32 offset, char *to, uint32 length);

/* Fills all but key and value. */
extern void pgraft_kv_describe(const KvNode *node, PgraftKvRecord *record);

/* ---- kv_overflow.c ---- */

/* Creates the overflow file, or empties it.  The postmaster calls it whenever it creates shared memory. */
extern void pgraft_kv_overflow_create(void);

/* Returns whether the overflow file could be created. */
extern bool pgraft_kv_overflow_exists(void);

/* Maps the overflow into this process, or raises an error.  The caller holds the store's lock. */
extern void pgraft_kv_overflow_attach(void);

/* Extends the overflow to at least n_blocks, or raises an error.  The caller holds the store's lock. */
extern void pgraft_kv_overflow_grow(uint32 n_blocks);

/* Releases all memory of the overflow to the system. */
extern void pgraft_kv_overflow_empty(void);

/* ---- kv_tree.c ---- */

/* Returns the node with this key, or 0. */
extern KvRef pgraft_kv_find(const char *key, uint32 key_length);

/*
 * Returns the first node whose key is at least the given one, or greater if `after` is set.  Returns 0
 * if there is none.
 */
extern KvRef pgraft_kv_seek(const char *key, uint32 key_length, bool after);

/* Returns the last node whose key is less than the given one, or 0. */
extern KvRef pgraft_kv_seek_before(const char *key, uint32 key_length);

/* Returns the next node in key order, or 0. */
extern KvRef pgraft_kv_next(KvRef ref);

/* Returns the previous node in key order, or 0. */
extern KvRef pgraft_kv_previous(KvRef ref);

/* Compares the node's key with the given one, like memcmp(). */
extern int	pgraft_kv_compare(const KvNode *node, PgraftText key);

/* Makes searches begin at the root again, because nodes were removed.  Only the worker may call it. */
extern void pgraft_kv_forget_places(void);

/* Returns whether the node's key begins with the prefix. */
extern bool pgraft_kv_begins_with(const KvNode *node, const char *prefix, uint32 prefix_length);

/* Returns the sums of a node without those of its subtrees. */
extern KvSums pgraft_kv_own_sums(const KvNode *node);

/* Returns the sums of all keys that begin with the prefix. */
extern KvSums pgraft_kv_prefix_sums(const char *prefix, uint32 prefix_length);

/* Returns the sums of all keys in the span. */
extern KvSums pgraft_kv_span_sums(PgraftKvSpan span);

/* Replaces a node's own sums, and updates its ancestors. */
extern void pgraft_kv_set_sums(KvRef ref, KvSums sums);

/* Inserts a new node, whose own sums are set.  The key must not be in the tree. */
extern void pgraft_kv_insert(KvRef ref, const char *key, uint32 key_length);

/* Unlinks a node from the tree without freeing it. */
extern void pgraft_kv_remove(KvRef ref);

/* Cuts all keys with the prefix out of the tree, and returns them as a tree of their own. */
extern KvRef pgraft_kv_cut(const char *prefix, uint32 prefix_length);

/* ---- kv_image.c ---- */

/* Returns the number of the image that is being read, or 0. */
extern uint32 pgraft_kv_image_number(void);

/* Marks a new node as not part of the current image. */
extern void pgraft_kv_image_add(KvNode *node);

/* Visits a node that is about to be changed or freed, if the current image still needs it. */
extern void pgraft_kv_image_changing(KvNode *node);

/* Moves the image's cursor past a node that is about to be removed. */
extern void pgraft_kv_image_leave(KvRef ref);

/* Moves the cursor past keys that were cut out.  Call it before they are discarded. */
extern void pgraft_kv_image_leave_prefix(const char *prefix, uint32 prefix_length);

/* Advances the walk through the tree by one step.  Returns false if it had nothing left to visit. */
extern bool pgraft_kv_image_walk(void);

#endif							/* PGRAFT_KV_INTERNAL_H */
