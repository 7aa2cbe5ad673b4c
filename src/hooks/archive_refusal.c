/*-------------------------------------------------------------------------
 *
 * archive_refusal.c
 *	  Handles files that the archive refuses, so that they neither count as archived nor
 *	  block later files.
 *
 * Runs in the archiver.  Many archive commands refuse to overwrite a file.  The archive may have
 * the whole file from the previous primary, a part that a killed command has left, or another
 * server's file of that name.  PostgreSQL would retry it forever, before all others.
 *
 * A failure can also mean that the archive is down.  Then PostgreSQL must retry, and keep the WAL.
 * So a failure is examined:
 *
 * - restore_command returns other contents: the file is refused.
 * - Otherwise the archive is offered a later segment, which an idle primary completes for this.  If it
 *   fails on that too, it is down.  If it accepts that one, and then fails on the file again, the file is
 *   archived if restore_command returns the same contents, and otherwise refused.
 *
 * The same contents alone prove nothing: a command with two destinations fails if only one has got the file.
 * They suffice for the files that directly follow one which the command refused to overwrite, and on a
 * standby, which may share its archive with the primary.
 *
 * A copy of a refused file is kept (archive_copies.c), and PostgreSQL continues with the
 * next.  The copies are offered again at growing intervals, in case the failures were
 * transient.
 *
 * All state but the copies is in memory.  After a restart of the archiver, a later segment that
 * was accepted is offered again, and is examined like any other.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/archive_refusal.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "common/file_perm.h"
#include "postmaster/pgarch.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "pgraft/archive_files.h"
#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"
#include "pgraft/shmem.h"

#define STATUS_DIRECTORY XLOGDIR "/archive_status"
#define FETCHED_FILE XLOGDIR "/xlogtemp.pgraft_compared"
#define OFFER_DIRECTORY "pgsql_tmp.archiver"	/* backups leave it out */

#define FETCH_MS 10000
#define SEGMENT_MS 2000			/* to wait for a requested segment */
#define POLL_US 10000
#define MAX_REQUESTS 3			/* of segments, for one file */
#define FIRST_PAUSE_MS 1000
#define LONGEST_PAUSE_MS (10 * 60 * 1000)

typedef enum Comparison
{
	COMPARISON_UNKNOWN,
	COMPARISON_EQUAL,
	COMPARISON_DIFFERENT
} Comparison;

typedef struct Backoff
{
	raft_time	due;
	raft_time	pause;
} Backoff;

/* The file on which archiving fails. */
typedef struct Failure
{
	char		name[MAX_XFN_CHARS + 1];
	char		later[MAXFNAMELEN]; /* the segment offered last; "" = none */
	Backoff		next_later;
	int			requests;
} Failure;

static bool archive_alone(const char *name, const char *path, PgraftArchiveFile archive);
static bool examine_failure(const char *name, const char *path, PgraftArchiveFile archive);
static bool is_duplicate(const char *name, Comparison comparison);
static Comparison compare(const char *name, const char *path);
static bool keep(const char *name, const char *path, Comparison comparison);
static bool accepts_later_segment(const char *name, PgraftArchiveFile archive);
static void choose_later_segment(void);
static bool find_later_segment(void);
static ListCell *find_accepted(const char *name);
static void retry_copies(PgraftArchiveFile archive);
static bool retry_copy(const char *name, PgraftArchiveFile archive);
static void postpone(Backoff *backoff);

static Failure failure;
static Backoff next_retry;
static bool follows_duplicate = false;

/* The names of later segments that the archive has accepted, and that PostgreSQL has yet to request. */
static List *accepted = NIL;

bool
pgraft_ha_archive_or_keep(const char *name, const char *path, PgraftArchiveFile archive)
{
	ListCell   *early = find_accepted(name);

	if (early != NULL)
	{
		pfree(lfirst(early));
		accepted = list_delete_cell(accepted, early);
		return true;
	}

	/* a placeholder must not overwrite the history of a real timeline */
	if (pgraft_is_placeholder(path) && compare(name, path) == COMPARISON_EQUAL)
		return true;

	follows_duplicate = follows_duplicate && is_duplicate(name, compare(name, path));
	if (follows_duplicate)
		return true;

	/* PostgreSQL asks for a segment only when no history file is ready */
	if (!(IsXLogFileName(name) ? archive(name, path) : archive_alone(name, path, archive)))
		return !pgraft_is_stopping() && examine_failure(name, path, archive);
	(void) unlink(pgraft_ha_refused_path(name));
	retry_copies(archive);
	return true;
}

/* Archives exactly this file, even if the tool is configured to take all that are ready. */
static bool
archive_alone(const char *name, const char *path, PgraftArchiveFile archive)
{
	const char *present = getenv(PGRAFT_ARCHIVE_ASYNC);
	char	   *saved = present != NULL ? pstrdup(present) : NULL;
	bool		archived = setenv(PGRAFT_ARCHIVE_ASYNC, "n", 1) == 0 && archive(name, path);

	(void) (saved != NULL ? setenv(PGRAFT_ARCHIVE_ASYNC, saved, 1) : unsetenv(PGRAFT_ARCHIVE_ASYNC));
	return archived;
}

/*
 * Finds out why the archive has failed on a file.  Returns true if the archive has it after
 * all or a copy is kept, so that PostgreSQL may continue with the next file.
 */
static bool
examine_failure(const char *name, const char *path, PgraftArchiveFile archive)
{
	raft_time	begun_at = pgraft_monotonic_ms();
	Comparison	comparison = compare(name, path);
	bool		answers = pgraft_monotonic_ms() - begun_at < FETCH_MS;

	if (comparison == COMPARISON_UNKNOWN || (comparison == COMPARISON_EQUAL && !RecoveryInProgress()))
	{
		if (!accepts_later_segment(name, archive))
			return false;
		if (archive_alone(name, path, archive))
			return true;

		/* the archive may have been down a moment ago */
		if (answers)
			comparison = compare(name, path);
	}
	follows_duplicate = is_duplicate(name, comparison);
	return follows_duplicate || keep(name, path, comparison);
}

/* Returns whether the archive has the same file, and logs that. */
static bool
is_duplicate(const char *name, Comparison comparison)
{
	if (comparison == COMPARISON_EQUAL)
		ereport(LOG,
				(errmsg("pgraft: \"restore_command\" shows that the archive already has \"%s\"", name)));
	return comparison == COMPARISON_EQUAL;
}

/* Compares a file with the archive's file of that name, through restore_command. */
static Comparison
compare(const char *name, const char *path)
{
	PgraftFetch fetch = {.path = FETCHED_FILE, .timeout = FETCH_MS};
	Comparison	comparison = COMPARISON_UNKNOWN;
	PgraftFetchState state;

	pgraft_ha_begin_fetch(&fetch, name);
	while ((state = pgraft_ha_poll_fetch(&fetch)) == PGRAFT_FETCH_RUNNING)
	{
		if (pgraft_is_stopping())
			fetch.timeout = Min(fetch.timeout, FIRST_PAUSE_MS);
		pg_usleep(POLL_US);
	}
	if (state == PGRAFT_FETCH_DONE)
		comparison = pgraft_is_archived_as(path, FETCHED_FILE) ? COMPARISON_EQUAL : COMPARISON_DIFFERENT;
	(void) unlink(FETCHED_FILE);
	return comparison;
}

/* Keeps a copy of a refused file, and logs that.  Returns false if there is no copy. */
static bool
keep(const char *name, const char *path, Comparison comparison)
{
	if (!pgraft_ha_keep_refused(name, path))
		return false;
	ereport(WARNING,
			(errmsg("the archive refuses \"%s\", so pgraft keeps a copy and continues with later files", name),
			 comparison == COMPARISON_DIFFERENT ?
			 errdetail("The archive has a different file of this name.") :
			 errdetail("The file could not be compared through \"restore_command\"."),
			 errhint("Run \"pgraftctl archive retry -D %s\".", pgraft_ha_data_argument())));
	next_retry.pause = 0;
	postpone(&next_retry);
	return true;
}

/* ----------------------------------------------------------------
 * Testing whether the archive works
 * ----------------------------------------------------------------
 */

/*
 * Offers a later segment out of turn, and returns whether the archive has accepted it.  A command
 * that fails can leave a part of each file that it is given.  So the same segment is offered
 * again, and another one only after a pause.
 */
static bool
accepts_later_segment(const char *name, PgraftArchiveFile archive)
{
	MemoryContext context;

	if (strcmp(failure.name, name) != 0)
	{
		memset(&failure, 0, sizeof(failure));
		strlcpy(failure.name, name, sizeof(failure.name));
	}
	if (pgraft_monotonic_ms() >= failure.next_later.due)
		choose_later_segment();
	if (failure.later[0] == '\0' || find_accepted(failure.later) != NULL ||
		!archive_alone(failure.later, psprintf(XLOGDIR "/%s", failure.later), archive))
		return false;
	context = MemoryContextSwitchTo(TopMemoryContext);
	accepted = lappend(accepted, pstrdup(failure.later));
	MemoryContextSwitchTo(context);
	return true;
}

/* Sets failure.later to a segment that was not offered yet, if there is one or the primary completes one. */
static void
choose_later_segment(void)
{
	bool		found = find_later_segment();

	if (!found && !RecoveryInProgress() && failure.requests < MAX_REQUESTS)
	{
		raft_time	until = pgraft_monotonic_ms() + SEGMENT_MS;

		failure.requests++;
		pg_atomic_write_u32(&pgraft_ha_shared->segment_wanted, 1);
		pgraft_ha_wake_executor();
		while (!(found = find_later_segment()) && pgraft_monotonic_ms() < until)
			pg_usleep(POLL_US);
	}
	if (found)
		postpone(&failure.next_later);
}

/*
 * Advances failure.later to the newest segment that waits for the archive.  Returns false if there
 * is no newer one.  Those of earlier timelines do not count: the archive may have them, too.
 */
static bool
find_later_segment(void)
{
	DIR		   *directory = AllocateDir(STATUS_DIRECTORY);
	struct dirent *entry;
	char		first[MAXFNAMELEN];
	bool		found = false;

	XLogFileName(first, RecoveryInProgress() ? 1 : GetWALInsertionTimeLine(), 0, wal_segment_size);
	while ((entry = ReadDirExtended(directory, STATUS_DIRECTORY, LOG)) != NULL)
	{
		char		name[XLOG_FNAME_LEN + 1];

		strlcpy(name, entry->d_name, sizeof(name));
		if (!IsXLogFileName(name) || strcmp(entry->d_name + XLOG_FNAME_LEN, ".ready") != 0 ||
			strcmp(name, first) < 0 || strcmp(name, failure.later) <= 0 ||
			strcmp(name, failure.name) == 0 || find_accepted(name) != NULL)
			continue;
		strlcpy(failure.later, name, sizeof(failure.later));
		found = true;
	}
	FreeDir(directory);
	return found;
}

/* Returns the cell of `accepted` that has this name, or NULL. */
static ListCell *
find_accepted(const char *name)
{
	ListCell   *cell;

	foreach(cell, accepted)
	{
		if (strcmp(lfirst(cell), name) == 0)
			return cell;
	}
	return NULL;
}

/* ----------------------------------------------------------------
 * The copies
 * ----------------------------------------------------------------
 */

/*
 * Offers the copies in turn, if that is due, until one is refused.  The next call continues
 * after it.
 */
static void
retry_copies(PgraftArchiveFile archive)
{
	static char refused[MAX_XFN_CHARS + 1] = "";
	List	   *names;
	ListCell   *cell;

	if (pgraft_monotonic_ms() < next_retry.due || pgraft_is_stopping())
		return;
	names = pgraft_ha_list_refused();
	if (names != NIL && strcmp(llast(names), refused) <= 0)
		refused[0] = '\0';
	foreach(cell, names)
	{
		if (strcmp(lfirst(cell), refused) <= 0 || retry_copy(lfirst(cell), archive))
			continue;
		strlcpy(refused, lfirst(cell), sizeof(refused));
		break;
	}
	postpone(&next_retry);
}

/*
 * Removes a copy and returns true if the archive accepts it, or has it by now.  Commands seldom
 * quote %p, and the path of the consensus directory can have any character.  So they get another copy.
 */
static bool
retry_copy(const char *name, PgraftArchiveFile archive)
{
	char	   *copy = pgraft_ha_refused_path(name);
	char	   *offered = psprintf(OFFER_DIRECTORY "/%s", name);
	bool		archived = compare(name, copy) == COMPARISON_EQUAL;

	if (!archived)
	{
		(void) MakePGDirectory(OFFER_DIRECTORY);
		archived = pgraft_copy_file(copy, offered, pg_file_create_mode) &&
			archive_alone(name, offered, archive);
		(void) rmtree(OFFER_DIRECTORY, true);
	}
	if (archived && unlink(copy) == 0)
		ereport(LOG,
				(errmsg("pgraft: the archive now has \"%s\", which it had refused", name)));
	return archived;
}

/* Schedules the next attempt after twice the previous pause, within the limits. */
static void
postpone(Backoff *backoff)
{
	backoff->pause = Min(Max(2 * backoff->pause, FIRST_PAUSE_MS), LONGEST_PAUSE_MS);
	backoff->due = pgraft_monotonic_ms() + backoff->pause;
}
