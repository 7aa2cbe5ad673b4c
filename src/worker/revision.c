/*-------------------------------------------------------------------------
 *
 * revision.c
 *	  The first revision of a new cluster.
 *
 * Revisions are fencing numbers, and tables keep them.  A backup or a dump has those tables, but not the
 * store.  So each member leaves a line in its data directory, from where it gets into every physical copy:
 *
 *		pgraft-revision 1 <a revision, 20 digits>
 *
 * It is rewritten only when the revision has grown by PGRAFT_REVISIONS_SKIPPED, which takes a restore, a
 * recovery or a raise.  It need not be durable, because the next start writes it again.
 *
 * The former cluster may have continued after the copy.  Writes are slower than a clock in microseconds, and
 * "pgraftctl kv restore" continues just above that clock.  So a new cluster begins at the clock.  On a
 * member's data it begins above both the line and the clock, by a margin that covers a thousand recoveries,
 * or a clock that is eleven days late.  The numbers stay below 2^53, which JSON and JavaScript represent
 * exactly.
 *
 * Event loop only; the worker's working directory is the data directory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/revision.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "common/file_perm.h"

#include "pgraft/claim.h"
#include "pgraft/copy.h"
#include "pgraft/kv_store.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/version.h"

#include "internal.h"

#define REVISION_FILE "pgraft.revision"
#define LINE_BEGIN "pgraft-revision 1 "
#define MAX_LINE 64
#define MARGIN (UINT64CONST(1000) * PGRAFT_REVISIONS_SKIPPED)

/* Older releases let a revision be raised to where it overflows.  No cluster can continue above that. */
#define GREATEST_USABLE UINT64CONST(9200000000000000000)

static bool read_revision(uint64 *revision);
static void write_revision(uint64 revision);

void
pgraft_revision_step(const PgraftNode *node)
{
	static uint64 due = 0;
	uint64		revision = pgraft_kv_store.revision;
	uint64		recorded;

	if (node->raft == NULL || revision < due)
		return;
	if (!read_revision(&recorded) || revision >= recorded + PGRAFT_REVISIONS_SKIPPED)
	{
		write_revision(revision);
		recorded = revision;
	}
	due = recorded + PGRAFT_REVISIONS_SKIPPED;
}

uint64
pgraft_first_revision(void)
{
	uint64		clock = (uint64) Max(pgraft_unix_us(), 0);
	uint64		recorded;

	if (pgraft_small_revisions)
		return 0;
	if (read_revision(&recorded))
		return Max(recorded, clock) + MARGIN;
	if (access(REVISION_FILE, F_OK) == 0 || access(PGRAFT_DATA_EPOCH, F_OK) == 0 ||
		pgraft_data_are_marked(PGRAFT_MEMBER_LINE, NULL))
		return clock + MARGIN;
	return clock;
}

/* Returns false if the file is missing, or has no revision that can be used. */
static bool
read_revision(uint64 *revision)
{
	char		line[MAX_LINE] = "";
	int			fd = open(REVISION_FILE, O_RDONLY | O_CLOEXEC);
	ssize_t		length;
	char	   *end;

	if (fd < 0)
		return false;
	length = read(fd, line, sizeof(line) - 1);
	close(fd);
	if (length <= 0 || strncmp(line, LINE_BEGIN, strlen(LINE_BEGIN)) != 0)
		return false;
	*revision = strtoull(line + strlen(LINE_BEGIN), &end, 10);
	return *end == '\n' && *revision <= GREATEST_USABLE;
}

/* Overwrites the line in place.  So a backup never finds the file empty, and the disk may be full. */
static void
write_revision(uint64 revision)
{
	char		line[MAX_LINE];
	int			length = snprintf(line, sizeof(line), LINE_BEGIN "%020llu\n", (unsigned long long) revision);
	int			fd = open(REVISION_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, pg_file_create_mode);

	if (fd < 0 || write(fd, line, (size_t) length) != length)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", REVISION_FILE)));
	if (fd >= 0)
		close(fd);
}
