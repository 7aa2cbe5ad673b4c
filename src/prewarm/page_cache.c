/*-------------------------------------------------------------------------
 *
 * page_cache.c
 *	  Looks into the operating system's page cache, and reads data files into it.
 *
 * What is read is thrown away.  So no lock is needed, and a file may vanish or shrink at any time.  A file is
 * mapped only for mincore(), and the mapping is never accessed.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/prewarm/page_cache.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/relpath.h"
#include "port/pg_bitutils.h"
#include "storage/fd.h"

#include "pgraft/compat.h"

#include "internal.h"

#define SEGMENT_BYTES ((size_t) RELSEG_SIZE * BLCKSZ)
#define MIN_OS_PAGE_BYTES 4096

static size_t open_segment(const PgraftPageRun *run);

static int	fd = -1;
static char *mapping = MAP_FAILED;

uint64
pgraft_cached_pages(const PgraftPageRun *run)
{
	unsigned char resident[PGRAFT_PREWARM_BATCH * BLCKSZ / MIN_OS_PAGE_BYTES + 1];
	size_t		offset = open_segment(run);
	size_t		os_page = (size_t) sysconf(_SC_PAGESIZE);
	size_t		lead = offset % os_page;
	uint64		pages = PGRAFT_ALL_PAGES(run->count);

	if (mapping == MAP_FAILED || mincore(mapping + offset - lead, lead + run->count * BLCKSZ, resident) != 0)
		return 0;
	for (size_t at = 0; at < run->count * BLCKSZ; at += Min(os_page, BLCKSZ))
		if ((resident[(lead + at) / os_page] & 1) == 0)
			pages &= ~(UINT64CONST(1) << at / BLCKSZ);
	return pages;
}

uint64
pgraft_cache_pages(const PgraftPageRun *run, uint64 pages)
{
	static char discarded[PGRAFT_PREWARM_BATCH * BLCKSZ];
	size_t		offset = open_segment(run);
	size_t		first = (size_t) pg_rightmost_one_pos64(pages);
	size_t		count = (size_t) pg_leftmost_one_pos64(pages) + 1 - first;
	ssize_t		bytes = fd < 0 ? 0 :
		pread(fd, discarded, count * BLCKSZ, (off_t) (offset + first * BLCKSZ));

	return PGRAFT_ALL_PAGES(Max(bytes, 0) / BLCKSZ) << first;
}

/* Opens and maps the file of a run, if it exists.  Returns the run's offset there. */
static size_t
open_segment(const PgraftPageRun *run)
{
	static PgraftPageRun opened;
	uint32		segment = run->first / RELSEG_SIZE;
	size_t		offset = (size_t) (run->first % RELSEG_SIZE) * BLCKSZ;
	char		path[MAXPGPATH];
	char	   *first_path;

	if (segment == opened.first / RELSEG_SIZE && pgraft_compare_forks(&run->fork, &opened.fork) == 0)
		return offset;
	opened = *run;
	if (mapping != MAP_FAILED)
		(void) munmap(mapping, SEGMENT_BYTES);
	if (fd >= 0)
		close(fd);
	first_path = pgraft_relation_path(run->fork.database, run->fork.tablespace, run->fork.file_number,
									  (ForkNumber) run->fork.number);
	snprintf(path, sizeof(path), "%s.%u", first_path, segment);
	fd = BasicOpenFile(segment > 0 ? path : first_path, O_RDONLY | PG_BINARY);
	pfree(first_path);
	mapping = fd >= 0 ? mmap(NULL, SEGMENT_BYTES, PROT_NONE, MAP_SHARED, fd, 0) : MAP_FAILED;

	/* readahead would fetch pages that nobody uses, beyond the rate limit */
	if (fd >= 0)
		(void) posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
	return offset;
}
