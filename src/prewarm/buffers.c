/*-------------------------------------------------------------------------
 *
 * buffers.c
 *	  Finds out which pages are in this server's shared buffers, and chooses those that are evicted next.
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
	uint64		used;			/* those with a usage count above zero */
	uint64		kept;			/* those that are not to be evicted */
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

static void add_page(const BufferTag *tag, bool is_used);
static Extent *find_extent(const PgraftRelationFork *fork, BlockNumber block);
static void set_usage_count(int id, uint32 count);
static uint32 list_extent(PgraftPageWriter *writer, const Extent *extent, uint64 pages);
static int	compare_extents(const void *a, const void *b);

static extents_hash * extents = NULL;

uint32
pgraft_scan_buffers(void)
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
		else if ((state & BM_VALID) != 0 && (state & BM_PERMANENT) != 0)
			add_page(&header->tag, BUF_STATE_GET_USAGECOUNT(state) > 0);
	}
	return n_free;
}

/* Sets the bits of a page.  A loader needs only those of its database. */
static void
add_page(const BufferTag *tag, bool is_used)
{
	BlockNumber block = tag->blockNum;
	ExtentKey	key = {{PGRAFT_FORK_OF_TAG(tag)}, block / EXTENT_PAGES};
	uint64		bit = UINT64CONST(1) << block % EXTENT_PAGES;
	Extent	   *extent;
	bool		found;

	if (block == InvalidBlockNumber || key.fork.number >= INIT_FORKNUM ||
		(OidIsValid(pgraft_prewarm_task.database) && key.fork.database != pgraft_prewarm_task.database))
		return;
	extent = extents_insert(extents, key, &found);
	if (!found)
		extent->pages = extent->used = extent->kept = 0;
	extent->pages |= bit;
	extent->used |= is_used ? bit : 0;
}

/* Returns the extent that a page belongs to, or NULL if the last scan has found none of its pages. */
static Extent *
find_extent(const PgraftRelationFork *fork, BlockNumber block)
{
	ExtentKey	key = {*fork, block / EXTENT_PAGES};

	return extents_lookup(extents, key);
}

uint64
pgraft_buffered_pages(const PgraftPageRun *run)
{
	const Extent *extent = find_extent(&run->fork, run->first);

	return extent != NULL ? (extent->pages >> run->first % EXTENT_PAGES) & PGRAFT_ALL_PAGES(run->count) : 0;
}

void
pgraft_keep_pages(const PgraftPageRun *run)
{
	Extent	   *extent = find_extent(&run->fork, run->first);

	if (extent != NULL)
		extent->kept |= PGRAFT_ALL_PAGES(run->count) << run->first % EXTENT_PAGES;
}

void
pgraft_expire_other_pages(void)
{
	for (int i = 0; i < NBuffers; i++)
	{
		BufferTag	tag = GetBufferDescriptor(i)->tag;
		PgraftRelationFork fork = {PGRAFT_FORK_OF_TAG(&tag)};
		const Extent *extent = find_extent(&fork, tag.blockNum);
		bool		is_kept = extent != NULL && (extent->kept >> tag.blockNum % EXTENT_PAGES & 1) != 0;

		if (i % BUFFERS_PER_STEP == 0)
			pgraft_prewarm_throttle(0);
		set_usage_count(i, is_kept ? BM_MAX_USAGE_COUNT : 0);
	}
}

void
pgraft_keep_buffer(Buffer buffer)
{
	set_usage_count(buffer - 1, BM_MAX_USAGE_COUNT);
}

/*
 * Sets the usage count of a valid buffer as PinBuffer() does: by compare-and-swap, and never while the
 * header is locked.  Does nothing if another process gets in between, or if the headers are not laid out
 * as in this build.
 */
static void
set_usage_count(int id, uint32 count)
{
	BufferDesc *header = GetBufferDescriptor(id);
	PgraftBufferState state = pgraft_buffer_state(header);
	PgraftBufferState wanted = (state & ~BUF_USAGECOUNT_MASK) | count * BUF_USAGECOUNT_ONE;

	if (header->buf_id == id && (state & (BM_VALID | BM_LOCKED)) == BM_VALID && wanted != state)
		(void) pgraft_swap_buffer_state(header, &state, wanted);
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
		n_pages += list_extent(writer, sorted[i], sorted[i]->used);
	for (size_t i = 0; i < n; i++)
		n_pages += list_extent(writer, sorted[i], sorted[i]->pages & ~sorted[i]->used);
	pfree(sorted);
	return n_pages;
}

/* Appends those pages of an extent to a list, and returns their number. */
static uint32
list_extent(PgraftPageWriter *writer, const Extent *extent, uint64 pages)
{
	for (uint64 rest = pages; rest != 0; rest &= rest - 1)
		pgraft_page_list_add(writer, &extent->key.fork,
							 extent->key.number * EXTENT_PAGES + pg_rightmost_one_pos64(rest));
	return pg_popcount64(pages);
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
