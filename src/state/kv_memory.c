/*-------------------------------------------------------------------------
 *
 * kv_memory.c
 *	  The memory of the key-value store: blocks of one size.
 *
 * An entry is a chain of blocks.  So any free block can be used for any entry, no space
 * is lost between entries, and a block count shows whether an entry fits.  That is why
 * the leader can refuse a put before any member has to apply it.
 *
 * The first blocks are in the main shared memory segment, whose size is fixed when the
 * server starts.  Further ones are in the overflow (kv_overflow.c).  The operating system
 * provides a page when it is first used.  So neither /dev/shm nor its limit can keep a member
 * from applying an entry.
 *
 * Deleted trees are kept until their blocks are needed, so deleting a million keys costs
 * no more than deleting one.
 *
 * Only the consensus worker calls functions that change the memory, and it holds the
 * store's lock.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_memory.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/bytes.h"

#include "kv_internal.h"

/* Where the next byte of an entry goes. */
typedef struct Writer
{
	char	   *to;
	size_t		space;
	KvRef	   *next;			/* of the block that is being written */
} Writer;

static void discard_tree(KvRef tree, uint32 image);
static void reclaim_node(void);
static void write_bytes(Writer *writer, const char *data, size_t length);

void
pgraft_kv_memory_reset(void)
{
	pgraft_kv_root->tree = 0;
	pgraft_kv_root->free_blocks = 0;
	pgraft_kv_root->discarded = 0;
	pgraft_kv_root->fresh = 1;
	pgraft_kv_root->resets++;
}

/* Used blocks first: the store takes no more pages than it once needed. */
KvRef
pgraft_kv_take_block(void)
{
	KvRoot	   *root = pgraft_kv_root;
	KvRef		ref;

	if (root->free_blocks == 0 && root->discarded != 0)
		reclaim_node();
	ref = root->free_blocks;
	if (ref != 0)
		root->free_blocks = pgraft_kv_block(ref)->more.next;
	else
	{
		ref = root->fresh++;

		/* the sums are wrong: a crash is better than somebody else's memory */
		if (ref > root->n_blocks + root->n_overflow)
			abort();
	}
	pgraft_kv_block(ref)->more.next = 0;
	return ref;
}

void
pgraft_kv_give_blocks(KvRef first)
{
	KvMore	   *last;

	if (first == 0)
		return;
	last = &pgraft_kv_block(first)->more;
	while (last->next != 0)
		last = &pgraft_kv_block(last->next)->more;
	last->next = pgraft_kv_root->free_blocks;
	pgraft_kv_root->free_blocks = first;
}

void
pgraft_kv_discard(KvRef tree)
{
	discard_tree(tree, pgraft_kv_image_number());
}

static void
discard_tree(KvRef tree, uint32 image)
{
	KvNode	   *node;

	if (tree == 0)
		return;
	node = pgraft_kv_node(tree);
	node->priority = image;
	node->parent = pgraft_kv_root->discarded;
	pgraft_kv_root->discarded = tree;
}

static void
reclaim_node(void)
{
	KvRef		ref = pgraft_kv_root->discarded;
	KvNode	   *node = pgraft_kv_node(ref);

	pgraft_kv_root->discarded = node->parent;
	discard_tree(node->left, node->priority);
	discard_tree(node->right, node->priority);
	if (node->priority != 0 && node->priority == pgraft_kv_image_number())
		pgraft_kv_image_changing(node);
	pgraft_kv_give_blocks(ref);
}

/* After its walk through the tree, an image visits the trees that were discarded since it began. */
bool
pgraft_kv_image_next(void)
{
	KvRef		ref = pgraft_kv_root->discarded;

	if (pgraft_kv_image_walk())
		return true;
	if (ref != 0 && pgraft_kv_node(ref)->priority == pgraft_kv_image_number())
	{
		reclaim_node();
		return true;
	}
	pgraft_kv_image_end();
	return false;
}

/* ----------------------------------------------------------------
 * The bytes of an entry
 * ----------------------------------------------------------------
 */

void
pgraft_kv_write(KvNode *node, const PgraftKvRecord *record)
{
	Writer		writer;
	KvRef		rest;

	writer.to = node->bytes;
	writer.space = KV_NODE_BYTES;
	writer.next = &node->next;
	write_bytes(&writer, record->key, record->key_length);
	write_bytes(&writer, record->value, record->value_length);
	if (record->lease != 0)
	{
		unsigned char lease[PGRAFT_KV_LEASE_BYTES];

		pgraft_put_u64(lease, record->lease);
		write_bytes(&writer, (const char *) lease, sizeof(lease));
	}
	node->key_length = (uint16) record->key_length;
	node->has_lease = record->lease != 0;
	node->has_deadline = false;
	node->value_length = record->value_length;
	node->create_revision = record->create_revision;
	node->mod_revision = record->mod_revision;
	node->version = record->version;

	rest = *writer.next;
	*writer.next = 0;
	pgraft_kv_give_blocks(rest);
}

static void
write_bytes(Writer *writer, const char *data, size_t length)
{
	while (length > 0)
	{
		size_t		n;

		if (writer->space == 0)
		{
			KvMore	   *more;

			if (*writer->next == 0)
				*writer->next = pgraft_kv_take_block();
			more = &pgraft_kv_block(*writer->next)->more;
			writer->to = more->bytes;
			writer->space = KV_MORE_BYTES;
			writer->next = &more->next;
		}
		n = Min(length, writer->space);
		memcpy(writer->to, data, n);
		writer->to += n;
		writer->space -= n;
		data += n;
		length -= n;
	}
}
