/*-------------------------------------------------------------------------
 *
 * kv_image.c
 *	  Reads the store as it was at one moment, step by step, while the store changes.
 *
 * Only the consensus worker calls this file.  The worker is also the only writer of the
 * store, so it reads entries without locks.
 *
 * An image reads the keys in their order.  Each entry remembers the last image that
 * needs no further visit to it.  An entry is visited when the walk reaches it, or just
 * before it is changed or freed.  Entries that are created while the image is being read
 * are not part of it.  So every entry of the moment when the image began is visited
 * once, with its contents of that moment.  Entries that were deleted before the walk
 * reached them stay in the discarded trees (kv_memory.c).  They are visited at the end,
 * or earlier when their blocks are needed.
 *
 * Entries that are visited out of turn wait in memory for the disk.  Together they are
 * never larger than the store was when the image began.
 *
 * What survives a crash: nothing.  A new worker begins with an empty store.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_image.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "kv_internal.h"

/* One step passes by so many entries that need no visit. */
#define STEP_ENTRIES 64

static void visit_node(KvNode *node);

static const PgraftKvVisitor *visitor = NULL;	/* NULL = no image */
static uint32 image = 0;		/* number of the present or last one */
static KvRef cursor;			/* the next that the walk comes to */

void
pgraft_kv_image_begin(const PgraftKvVisitor *new_visitor)
{
	Assert(visitor == NULL);
	visitor = new_visitor;
	image++;
	cursor = pgraft_kv_seek("", 0, false);
}

bool
pgraft_kv_image_walk(void)
{
	int			i;

	Assert(visitor != NULL);
	for (i = 0; i < STEP_ENTRIES && cursor != 0; i++)
	{
		KvNode	   *node = pgraft_kv_node(cursor);

		cursor = pgraft_kv_next(cursor);
		if (node->image != image)
		{
			visit_node(node);
			return true;
		}
	}
	return cursor != 0;
}

void
pgraft_kv_image_end(void)
{
	visitor = NULL;
}

uint32
pgraft_kv_image_number(void)
{
	return visitor != NULL ? image : 0;
}

void
pgraft_kv_image_add(KvNode *node)
{
	node->image = image;
}

void
pgraft_kv_image_changing(KvNode *node)
{
	if (visitor != NULL && node->image != image)
		visit_node(node);
}

/* Before a node is removed from the tree. */
void
pgraft_kv_image_leave(KvRef ref)
{
	if (visitor != NULL && cursor == ref)
		cursor = pgraft_kv_next(ref);
}

/* After these keys were cut out of the tree, and before they are discarded. */
void
pgraft_kv_image_leave_prefix(const char *prefix, uint32 prefix_length)
{
	if (visitor != NULL && cursor != 0 &&
		pgraft_kv_begins_with(pgraft_kv_node(cursor), prefix, prefix_length))
		cursor = pgraft_kv_seek(prefix, prefix_length, false);
}

static void
visit_node(KvNode *node)
{
	PgraftKvRecord record;
	KvPiece		piece = pgraft_kv_first_piece(node);
	uint32		left = node->key_length + node->value_length;

	pgraft_kv_describe(node, &record);
	node->image = image;
	visitor->entry(&record);
	for (;;)
	{
		uint32		n = Min(left, piece.length);

		visitor->bytes(piece.bytes, n);
		left -= n;
		if (left == 0 || !pgraft_kv_next_piece(&piece))
			break;
	}
}
