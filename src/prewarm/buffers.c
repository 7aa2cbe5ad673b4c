/*-------------------------------------------------------------------------
 *
 * buffers.c
 *	  Finds out which pages are in this server's shared buffers.
 *
 * Like pg_buffercache_summary(), it reads the buffer headers without their locks, so no session waits for it.
 * The result is a hash table of bitmaps, which is much smaller and faster to sort than an array of tags.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/prewarm/buffers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "port/pg_bitutils.h"
#include "storage/buf_internals.h"
#include "storage/bufmgr.h"

#include "pgraft/compat.h"

#include "internal.h"

#define EXTENT_PAGES 64
#define BUFFERS_PER_STEP 4096

StaticAssertDecl(EXTENT_PAGES % PGRAFT_PREWARM_BATCH == 0, "a run must lie within one extent");

typedef struct ExtentKey
{
	PgraftRelationFork fork;
	uint32		number;			/* of its first block, divided by EXTENT_PAGES */
} ExtentKey;

typedef struct Extent
{
	ExtentKey	key;
	char		status;			/* for simplehash */
	uint64		pages;
} Extent;

#define SH_PREFIX extents
#define SH_ELEMENT_TYPE Extent
#define SH_KEY_TYPE ExtentKey
#define SH_KEY key
#define SH_HASH_KEY(table, key) hash_bytes((const unsigned char *) &(key), sizeof(ExtentKey))
#define SH_EQUAL(table, a, b) (memcmp(&(a), &(b), sizeof(ExtentKey)) == 0)
#define SH_SCOPE static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

static void add_page(const BufferTag *tag);
static int	compare_extents(const void *a, const void *b);

static extents_hash * extents = NULL;

uint32
pgraft_scan_buffers(uint32 min_usage)
{
	uint32		n_free = 0;

	if (extents == NULL)
		extents = extents_create(TopMemoryContext, (uint32) NBuffers / EXTENT_PAGES, NULL);
	extents_reset(extents);
	for (int i = 0; i < NBuffers; i++)
	{
		BufferDesc *header = GetBufferDescriptor(i);
		uint64		state = pgraft_buffer_state(header);

		if (i % BUFFERS_PER_STEP == 0)
			pgraft_prewarm_throttle(0);
		if ((state & BM_TAG_VALID) == 0)
			n_free++;
		else if ((state & BM_VALID) != 0 && (state & BM_PERMANENT) != 0 &&
				 BUF_STATE_GET_USAGECOUNT(state) >= min_usage)
			add_page(&header->tag);
	}
	return n_free;
}

/* Sets the bit of a page. */
static void
add_page(const BufferTag *tag)
{
	BlockNumber block = tag->blockNum;
	ExtentKey	key = {{PGRAFT_FORK_OF_TAG(tag)}, block / EXTENT_PAGES};
	Extent	   *extent;
	bool		found;

	if (block == InvalidBlockNumber || key.fork.number >= INIT_FORKNUM)
		return;
	extent = extents_insert(extents, key, &found);
	extent->pages = (found ? extent->pages : 0) | UINT64CONST(1) << block % EXTENT_PAGES;
}

uint64
pgraft_buffered_pages(const PgraftPageRun *run)
{
	ExtentKey	key = {run->fork, run->first / EXTENT_PAGES};
	const Extent *extent = extents_lookup(extents, key);

	return extent != NULL ? (extent->pages >> run->first % EXTENT_PAGES) & PGRAFT_ALL_PAGES(run->count) : 0;
}

uint32
pgraft_list_buffers(PgraftPageWriter *writer)
{
	Extent	  **sorted = palloc_extended((extents->members + 1) * sizeof(Extent *), MCXT_ALLOC_HUGE);
	extents_iterator iterator;
	uint32		n_pages = 0;
	size_t		n = 0;

	extents_start_iterate(extents, &iterator);
	while ((sorted[n] = extents_iterate(extents, &iterator)) != NULL)
		n++;
	qsort(sorted, n, sizeof(Extent *), compare_extents);
	for (size_t i = 0; i < n; i++)
		for (uint64 rest = sorted[i]->pages; rest != 0; rest &= rest - 1, n_pages++)
			pgraft_page_list_add(writer, &sorted[i]->key.fork,
								 sorted[i]->key.number * EXTENT_PAGES + pg_rightmost_one_pos64(rest));
	pfree(sorted);
	return n_pages;
}

/* Compares two pointers to extents in file order.  Also records progress, since a sort can take seconds. */
static int
compare_extents(const void *a, const void *b)
{
	static uint32 calls = 0;
	const ExtentKey *one = &(*(Extent *const *) a)->key;
	const ExtentKey *other = &(*(Extent *const *) b)->key;
	int			order = pgraft_compare_forks(&one->fork, &other->fork);

	if (++calls % BUFFERS_PER_STEP == 0)
		pgraft_prewarm_throttle(0);
	return order != 0 ? order : (one->number > other->number) - (one->number < other->number);
}
