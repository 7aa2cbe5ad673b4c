/*-------------------------------------------------------------------------
 *
 * io_rings.c
 *	  Releases the postmaster's io_uring instances before it recreates shared memory.
 *
 * With io_method = io_uring, PostgreSQL creates a ring for each possible process together with shared
 * memory, and never releases one.  Each demotion is a crash restart, so the postmaster would soon
 * reach its limit of open files or of locked memory, and exit.
 *
 * A ring exists as long as a process has its descriptor or one of its mappings.  Both are found in
 * /proc, which needs no knowledge of PostgreSQL's or liburing's structures.  Those that appear while
 * shared memory is created are PostgreSQL's, and any others belong to a preloaded library.
 *
 * Runs in the postmaster, and once in the logger, which outlives a crash restart.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/io_rings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/string.h"
#include "lib/stringinfo.h"
#include "nodes/pg_list.h"
#include "postmaster/syslogger.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/crash_restart.h"

#define RING_NAME "anon_inode:[io_uring]"
#define DESCRIPTORS "/proc/self/fd"
#define MAPPINGS "/proc/self/maps"

/* A descriptor or a mapping of a ring. */
typedef struct RingPart
{
	int			fd;				/* -1 = a mapping */
	void	   *start;
	size_t		length;
} RingPart;

static bool uses_rings(void);
static void release_in_postmaster(int code, Datum arg);
static void note_fork(void);
static void release_in_logger(void);
static void release_rings(void);
static List *find_rings(void);
static List *add_descriptors(List *parts);
static List *add_mappings(List *parts);
static List *add_part(List *parts, RingPart part);

static List *foreign_parts = NIL;	/* before shared memory was created */
static List *own_parts = NIL;
static int	forks_with_log_pipe = 0;	/* counted up to 2 */

void
pgraft_find_foreign_rings(void)
{
	list_free_deep(foreign_parts);
	foreign_parts = NIL;
	if (uses_rings())
		foreign_parts = find_rings();
}

void
pgraft_track_rings(void)
{
	static bool watches_forks = false;

	if (!uses_rings())
		return;
	own_parts = find_rings();
	on_shmem_exit(release_in_postmaster, (Datum) 0);
	if (Logging_collector && !watches_forks)
		watches_forks = pthread_atfork(note_fork, NULL, release_in_logger) == 0;
}

static bool
uses_rings(void)
{
	const char *method = GetConfigOption("io_method", true, false);

	return method != NULL && strcmp(method, "io_uring") == 0;
}

/* Releases the rings before a crash restart.  All processes that have used them have exited. */
static void
release_in_postmaster(int code, Datum arg)
{
	(void) code;
	(void) arg;
	if (proc_exit_inprogress)
		return;
	release_rings();
	pgraft_find_foreign_rings();
}

static void
note_fork(void)
{
	if (syslogPipe[0] >= 0)
		forks_with_log_pipe = Min(forks_with_log_pipe + 1, 2);
}

/* Releases the rings in the logger, which is the first child after its pipe was created. */
static void
release_in_logger(void)
{
	if (forks_with_log_pipe == 1)
		release_rings();
}

static void
release_rings(void)
{
	ListCell   *cell;

	foreach(cell, own_parts)
	{
		const RingPart *part = lfirst(cell);

		if (part->fd >= 0)
			(void) close(part->fd);
		else
			(void) munmap(part->start, part->length);
	}
	list_free_deep(own_parts);
	own_parts = NIL;
}

/* Returns the descriptors and mappings of this process's rings, except the foreign ones. */
static List *
find_rings(void)
{
	MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);
	List	   *parts = add_mappings(add_descriptors(NIL));

	MemoryContextSwitchTo(context);
	return parts;
}

static List *
add_descriptors(List *parts)
{
	DIR		   *directory = AllocateDir(DESCRIPTORS);
	struct dirent *entry;

	while ((entry = ReadDirExtended(directory, DESCRIPTORS, LOG)) != NULL)
	{
		char		target[sizeof(RING_NAME) + 1] = "";

		if (readlinkat(dirfd(directory), entry->d_name, target, sizeof(target) - 1) > 0 &&
			strcmp(target, RING_NAME) == 0)
			parts = add_part(parts, (RingPart) {.fd = (int) strtol(entry->d_name, NULL, 10)});
	}
	FreeDir(directory);
	return parts;
}

/* Finds none if the kernel and liburing let PostgreSQL place the rings in its shared memory. */
static List *
add_mappings(List *parts)
{
	FILE	   *file = AllocateFile(MAPPINGS, "r");
	StringInfoData line;

	if (file == NULL)
	{
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not open file \"%s\": %m", MAPPINGS)));
		return parts;
	}
	initStringInfo(&line);
	while (pg_get_line_buf(file, &line))
	{
		char	   *start;
		char	   *end;

		if (pg_str_endswith(line.data, " " RING_NAME "\n") &&
			sscanf(line.data, "%p-%p", (void **) &start, (void **) &end) == 2)
			parts = add_part(parts, (RingPart) {.fd = -1, .start = start, .length = (size_t) (end - start)});
	}
	pfree(line.data);
	FreeFile(file);
	return parts;
}

/* Appends a copy of the part, unless it is foreign. */
static List *
add_part(List *parts, RingPart part)
{
	RingPart   *copy;
	ListCell   *cell;

	foreach(cell, foreign_parts)
	{
		const RingPart *foreign = lfirst(cell);

		if (foreign->fd == part.fd && foreign->start == part.start)
			return parts;
	}
	copy = palloc(sizeof(RingPart));
	*copy = part;
	return lappend(parts, copy);
}
