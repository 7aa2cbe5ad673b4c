/*-------------------------------------------------------------------------
 *
 * timeline_skip.c
 *	  Makes a promotion or a restore skip timeline numbers that are taken.
 *
 * PostgreSQL gives a new timeline the first number that has no history file.  Standbys and
 * restores look for the newest timeline in the same way, and stop at the first gap.  A standby
 * also requests from its primary the history file of every number up to the primary's.
 *
 * So each skipped number gets a placeholder: a history file whose timeline descends from
 * timeline 0, which no server has.  No server can switch to it.  It has an entry because
 * Barman rejects a history file without one.  Placeholders reach standbys like other
 * history files.  They reach the archive unless it has a file of their name
 * (archive_refusal.c).
 *
 * A placeholder is not flushed.  Its name becomes durable with the history file of the
 * promotion, and it works as well if it is empty.  A start removes those that no real
 * timeline follows (start.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/timeline_skip.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "access/xlogrecovery.h"
#include "common/file_perm.h"

#include "pgraft/archive_files.h"
#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"
#include "pgraft/restore_policy.h"

static void end_redo(void);
static TimeLineID skip_for_restore(void);
static TimeLineID last_known_timeline(void);
static bool is_skipped(TimeLineID timeline);
static bool write_placeholder(TimeLineID timeline, const char *text);

static void (*next_rm_cleanup) (void) = NULL;

void
pgraft_ha_install_timeline_skip(void)
{
	next_rm_cleanup = RmgrTable[RM_XLOG_ID].rm_cleanup;
	RmgrTable[RM_XLOG_ID].rm_cleanup = end_redo;
}

/* Prepares the end of a recovery that is no standby's, just before PostgreSQL chooses its timeline. */
static void
end_redo(void)
{
	if (next_rm_cleanup != NULL)
		next_rm_cleanup();
	if (ArchiveRecoveryRequested && !StandbyMode && pgraft_ha_shared != NULL)
		pgraft_ha_mark_restore_end(skip_for_restore());
}

/*
 * Skips timelines for a restore, and returns the one that PostgreSQL will choose.  The archive may lack the
 * cluster's newest timelines, and the cluster can have further promotions until it continues with this data.
 */
static TimeLineID
skip_for_restore(void)
{
	TimeLineID	known = last_known_timeline();
	TimeLineID	archived = findNewestTimeLine(recoveryTargetTLI);
	TimeLineID	last = known != 0 ? Max(known, archived) + PGRAFT_RESTORE_MARGIN : archived;

	for (TimeLineID timeline = archived + 1; timeline <= last; timeline++)
	{
		char		name[MAXFNAMELEN];

		TLHistoryFileName(name, timeline);
		if (write_placeholder(timeline, PGRAFT_PLACEHOLDER) && XLogArchivingActive())
			XLogArchiveNotify(name);
	}
	return findNewestTimeLine(last) + 1;
}

/* Returns the last timeline that this member knows of, or 0.  Its document may not be loaded yet. */
static TimeLineID
last_known_timeline(void)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	PgraftHaWal wal;
	TimeLineID	known;

	pgraft_ha_read_document(document);
	known = pgraft_ha_taken_timeline(document) + pgraft_ha_unrecorded_timelines(document);
	pfree(document);
	return pgraft_ha_read_wal(&wal) ? Max(known, Max(wal.timeline, 1)) : known;
}

/*
 * Also writes placeholders for the numbers that earlier promotions have skipped, because a
 * clone lacks those.
 */
void
pgraft_ha_skip_timelines(TimeLineID own, TimeLineID taken, const char *placeholder)
{
	List	   *history = readTimeLineHistory(own);
	TimeLineID	oldest = ((TimeLineHistoryEntry *) llast(history))->tli;

	for (TimeLineID timeline = oldest + 1; timeline <= Max(own, taken); timeline++)
	{
		char		name[MAXFNAMELEN];

		if (tliInHistory(timeline, history) || existsTimeLineHistory(timeline) ||
			!write_placeholder(timeline, placeholder) || !XLogArchivingActive())
			continue;
		TLHistoryFileName(name, timeline);
		if (timeline > own)
			XLogArchiveNotify(name);
		else
			XLogArchiveForceDone(name);
	}
	list_free_deep(history);
}

TimeLineID
pgraft_ha_newest_timeline(TimeLineID own)
{
	TimeLineID	newest = findNewestTimeLine(own);

	while (newest > own && is_skipped(newest))
		newest--;
	return newest;
}

bool
pgraft_ha_replace_skipped_timelines(TimeLineID own, TimeLineID followed)
{
	List	   *history;
	bool		replaced = false;

	if (followed <= own + 1 || !existsTimeLineHistory(followed))
		return false;
	history = readTimeLineHistory(followed);
	for (TimeLineID timeline = own + 1; timeline < followed; timeline++)
		if (!tliInHistory(timeline, history) && existsTimeLineHistory(timeline) && !is_skipped(timeline))
			replaced |= write_placeholder(timeline, PGRAFT_PLACEHOLDER);
	list_free_deep(history);
	return replaced;
}

/* Returns whether the timeline's history file is a placeholder. */
static bool
is_skipped(TimeLineID timeline)
{
	char		path[MAXPGPATH];

	TLHistoryFilePath(path, timeline);
	return pgraft_is_placeholder(path);
}

/*
 * Writes a placeholder history file.  Returns false if it cannot be created.  That is only
 * logged, because it must not prevent a failover.
 */
static bool
write_placeholder(TimeLineID timeline, const char *text)
{
	char		path[MAXPGPATH];
	int			fd;

	TLHistoryFilePath(path, timeline);
	fd = open(path, O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, pg_file_create_mode);
	if (fd < 0 || write(fd, text, strlen(text)) < 0)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", path)));
	if (fd >= 0)
		close(fd);
	return fd >= 0;
}
