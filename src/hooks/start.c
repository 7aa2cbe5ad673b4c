/*-------------------------------------------------------------------------
 *
 * start.c
 *	  Makes every start of the server the start of a standby.
 *
 * Runs in the postmaster, in shmem_startup_hook: at each start and at each crash
 * reinitialization, before the startup process looks for its signal files, and not in
 * "postgres -C" or single-user runs.
 *
 * The main exception (see promote.c): between a promotion and the end of the first
 * checkpoint after it, pages on disk may be newer than where recovery as a standby would
 * consider the data consistent.  A server that crashed in between recovers as a primary
 * again; its shared memory is zero, so it is fenced, and "pgraft ha" demotes it after a
 * checkpoint.  The first start after "pgraftctl adopt" works the same way if the server
 * last ran with wal_level = minimal, after which PostgreSQL refuses to be a standby.
 *
 * A promotion that PostgreSQL did not finish is undone (promotion_undo.c), and the recovery of such a
 * restore is repeated (restore_end.c).
 *
 * A standby that ended while it received the first segment of a new timeline has a part of
 * that segment only.  The startup process prefers it to the complete one of the timeline
 * before, reaches its end before the fork, and exits, which stops the server.  Such a
 * segment holds nothing that an ancestor's lacks, and is set aside under the name
 * ".partial".
 *
 * A timeline that left this server's history before its last checkpoint, as after a long
 * partition, must not be seen when recovery looks for the newest one: PostgreSQL would
 * exit, and 18 would hang.  If recovery sees it later, it only logs that; the server is
 * then up, read-only, and can learn that it must be rewound.  So such a history file in
 * pg_wal is set aside under the name ".forked", and a server that has been a member before
 * starts without its archive (replay.c), which may have one, too.
 *
 * What survives a crash: standby.signal and the marker are on disk before the
 * function returns.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/start.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "common/string.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "utils/guc.h"

#include "pgraft/archive_files.h"
#include "pgraft/claim.h"
#include "pgraft/compat.h"
#include "pgraft/control_file.h"
#include "pgraft/copy.h"
#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"
#include "pgraft/restored.h"
#include "pgraft/setting_entries.h"
#include "pgraft/settings.h"

#define STANDBY_SIGNAL "standby.signal"
#define RECOVERY_SIGNAL "recovery.signal"
#define PROMOTE_SIGNAL "promote"
#define TARGET_PREFIX "recovery_target"

static void enter_standby_mode(void);
static bool is_adopted_with_minimal_wal(void);
static bool decide_on_target(void);
static void pin_target(void);
static bool standby_signal_wins(void);
static void set_foreign_timelines_aside(void);
static void forget_foreign_timelines(void);
static void decide_on_archive(void);
static bool came_from_primary(void);
static bool continues_own_wal(TimeLineID timeline, const ControlFileData *control);
static bool keep_first_segment(List *history, int index);
static bool ends_before_ancestor(const char *path, XLogSegNo segment, List *history, int first);
static bool ends_before(const char *path, const char *other, XLogRecPtr fork);
static bool is_page(const char *page, XLogRecPtr at);
static bool has_only_zeros(const char *page, const char *other, size_t bytes);

bool		pgraft_ha_after_minimal_wal = false;
XLogRecPtr	pgraft_ha_replay_owes = PG_UINT64_MAX;

void
pgraft_ha_force_standby(void)
{
	bool		as_standby;

	/* new shared memory means fenced and sealed */
	Assert(!IsUnderPostmaster);
	Assert(pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == 0);
	Assert(pg_atomic_read_u64(&pgraft_ha_shared->fence_epoch) == 0);

	pgraft_ha_after_minimal_wal = false;
	pgraft_ha_load_position();
	enter_standby_mode();
	as_standby = access(STANDBY_SIGNAL, F_OK) == 0;
	pgraft_ha_replay_owes = as_standby ? PG_UINT64_MAX : pgraft_ha_recorded_position();
	pgraft_ha_remove_future_prepared();
	pgraft_ha_hide_stray_segments();
	pgraft_ha_keep_unlogged(as_standby);
	pgraft_ha_init_recovery_shmem(as_standby || access(RECOVERY_SIGNAL, F_OK) == 0);
	pgraft_ha_release_data();
}

/*
 * Cleans up after an earlier run, and creates standby.signal unless the server must restore
 * to a target or recover as a primary.
 */
static void
enter_standby_mode(void)
{
	char	   *marker = pgraft_ha_path(PGRAFT_FILE_PROMOTION);
	struct stat status;
	bool		promoted_recently = lstat(marker, &status) == 0 && !pgraft_ha_undo_promotion(marker);

	pfree(marker);

	pgraft_ha_refuse_half_rewind();

	/* a request that was left behind would promote this server by itself */
	if (unlink(PROMOTE_SIGNAL) == 0)
		ereport(LOG,
				(errmsg("removed a promotion request that was left behind")));
	else if (errno != ENOENT)
		ereport(FATAL,
				(errcode_for_file_access(),
				 errmsg("could not remove file \"%s\": %m", PROMOTE_SIGNAL)));

	pgraft_ha_resume_restore();
	if (decide_on_target())
	{
		pgraft_ha_open_archive();
		forget_foreign_timelines();
		return;
	}
	decide_on_archive();
	pgraft_ha_cut_wal();
	set_foreign_timelines_aside();
	pgraft_ha_set_segments_aside(InvalidXLogRecPtr);
	if (promoted_recently)
	{
		ereport(LOG,
				(errmsg("pgraft starts this server as a fenced primary: it ended before the first checkpoint after its promotion")));
		return;
	}
	if (pgraft_ha_disabled("standby") || stat(STANDBY_SIGNAL, &status) == 0)
		return;
	pgraft_ha_after_minimal_wal = is_adopted_with_minimal_wal();
	if (pgraft_ha_after_minimal_wal)
	{
		ereport(LOG,
				(errmsg("pgraft starts this server as a fenced primary: it last ran with \"wal_level\" = \"minimal\"")));
		return;
	}
	if (!pgraft_ha_try_create_file(STANDBY_SIGNAL, ""))
		ereport(FATAL,
				(errcode(ERRCODE_IO_ERROR),
				 errmsg("could not create file \"%s\"", STANDBY_SIGNAL),
				 errhint("In HA mode a server must be able to start as a standby.")));
	ereport(LOG,
			(errmsg("pgraft starts this server as a standby")));
}

/* Returns whether the data was just adopted, and last ran with wal_level = minimal. */
static bool
is_adopted_with_minimal_wal(void)
{
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);
	bool		minimal = good && control->wal_level == WAL_LEVEL_MINIMAL;

	pfree(control);
	return minimal && pgraft_data_are_marked(PGRAFT_FOUNDS_LINE, NULL);
}

/*
 * Returns true if the server is to recover to a target, or for "pgraftctl restore" to the
 * end of the archive.  Otherwise clears the recovery target.
 *
 * A primary ignores a recovery target, so tools leave it in the settings after a restore,
 * but a standby would stop there.  Whoever wants that creates recovery.signal.  The server
 * then ends its recovery at the target and is fenced, and "pgraft ha" makes it a readable
 * standby with that data.
 */
static bool
decide_on_target(void)
{
	bool		set = recoveryTarget != RECOVERY_TARGET_UNSET;
	bool		wanted = set || pgraft_ha_file_exists(PGRAFT_FILE_RESTORED);

	pin_target();
	if (wanted && access(RECOVERY_SIGNAL, F_OK) == 0 && !standby_signal_wins())
	{
		ereport(LOG,
				(errmsg("pgraft lets this server recover to the configured target, because \"%s\" exists",
						RECOVERY_SIGNAL)));
		return true;
	}
	if (set || recoveryTargetTimeLineGoal == RECOVERY_TARGET_TIMELINE_NUMERIC)
		ereport(LOG,
				(errmsg("pgraft ignores the recovery target in this server's settings"),
				 errhint("Remove the settings whose names begin with \"recovery_target\".  A restore may have left them.")));
	recoveryTarget = RECOVERY_TARGET_UNSET;
	recoveryTargetTimeLineGoal = RECOVERY_TARGET_TIMELINE_LATEST;
	return false;
}

/*
 * Marks the recovery target settings as overridden.  Otherwise each reload would complain
 * once they are removed from the files, because they need a restart.  SetConfigOption()
 * cannot be used: it would take an empty value for a second target.
 */
static void
pin_target(void)
{
	int			n;
	PgraftSettingEntry **settings = pgraft_all_settings(&n);

	for (int i = 0; i < n; i++)
	{
		PgraftSetting setting = pgraft_read_entry(settings[i]);

		if (setting.reset_source == PGC_S_FILE &&
			strncmp(setting.name, TARGET_PREFIX, strlen(TARGET_PREFIX)) == 0)
			pgraft_set_reset_source(settings[i], PGC_S_OVERRIDE);
	}
}

/*
 * Returns whether standby.signal takes precedence over recovery.signal.  Removes the former
 * if it came with a backup that was taken from a standby.
 */
static bool
standby_signal_wins(void)
{
	if (access(STANDBY_SIGNAL, F_OK) != 0)
		return false;
	if (access(PGRAFT_CLAIM_FILE, F_OK) != 0 || pgraft_ha_data_is_claimed() || came_from_primary())
		return true;
	if (unlink(STANDBY_SIGNAL) != 0)
		ereport(FATAL,
				(errcode_for_file_access(),
				 errmsg("could not remove file \"%s\": %m", STANDBY_SIGNAL)));
	return false;
}

/* ----------------------------------------------------------------
 * Timelines that forked before the last checkpoint
 * ----------------------------------------------------------------
 */

/*
 * Renames the history files of newer timelines that recovery could not reach, and removes
 * trailing placeholders.
 */
static void
set_foreign_timelines_aside(void)
{
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);
	TimeLineID	own = Max(control->checkPointCopy.ThisTimeLineID, control->minRecoveryPointTLI);
	TimeLineID	newest;

	if (!good)
		return;					/* the startup process will say so */
	while ((newest = findNewestTimeLine(own)) > own && !continues_own_wal(newest, control))
	{
		char		path[MAXPGPATH];
		char		forked_path[MAXPGPATH + sizeof(PGRAFT_HA_FORKED)];

		TLHistoryFilePath(path, newest);
		if (pgraft_is_placeholder(path))
		{
			(void) durable_unlink(path, FATAL);
			continue;
		}
		snprintf(forked_path, sizeof(forked_path), "%s" PGRAFT_HA_FORKED, path);
		(void) durable_rename(path, forked_path, FATAL);
		ereport(LOG,
				(errmsg("set timeline history file \"%s\" aside", path),
				 errdetail("Timeline %u forked before the last checkpoint of this server.",
						   newest)));
	}
	pfree(control);
}

/*
 * Removes the history files that were set aside.  A restore begins at an earlier
 * checkpoint, and must see every timeline of the archive.  Also removes the placeholders of a recovery that
 * was interrupted at its end, because the last one would pass for the latest timeline.
 */
static void
forget_foreign_timelines(void)
{
	DIR		   *directory = AllocateDir(XLOGDIR);
	struct dirent *entry;

	while ((entry = ReadDir(directory, XLOGDIR)) != NULL)
		if (pg_str_endswith(entry->d_name, ".history" PGRAFT_HA_FORKED) ||
			(IsTLHistoryFileName(entry->d_name) && pgraft_is_placeholder(psprintf(XLOGDIR "/%s", entry->d_name))))
			(void) durable_unlink(psprintf(XLOGDIR "/%s", entry->d_name), FATAL);
	FreeDir(directory);
}

/* Returns whether recovery could reach the timeline from this server's last checkpoint. */
static bool
continues_own_wal(TimeLineID timeline, const ControlFileData *control)
{
	List	   *history = readTimeLineHistory(timeline);
	bool		continues;

	continues = tliOfPointInHistory(pgraft_checkpoint_location(control), history) ==
		control->checkPointCopy.ThisTimeLineID &&
		(control->minRecoveryPoint == InvalidXLogRecPtr ||
		 tliOfPointInHistory(control->minRecoveryPoint - 1, history) == control->minRecoveryPointTLI);
	list_free_deep(history);
	return continues;
}

/*
 * Closes the archive for this start, unless the data is a restored backup that was never a
 * member's, which may need it.  A copy, a rewind or an upgrade has the primary's WAL, and anything else
 * in the archive may belong to a timeline that somebody began manually.
 */
static void
decide_on_archive(void)
{
	char	   *known = pgraft_ha_path(PGRAFT_FILE_WAL_STATE);
	struct stat status;

	if (stat(known, &status) == 0 || came_from_primary() || stat(PGRAFT_UPGRADE_KIT, &status) == 0)
		(void) pgraft_ha_close_archive();
	else
		pgraft_ha_open_archive();
	pfree(known);
}

/* Returns whether the backup label was written by pg_rewind, or by pg_basebackup for pgraftctl. */
static bool
came_from_primary(void)
{
	FILE	   *file = fopen(PGRAFT_CLAIM_FILE, "r");
	char		line[MAXPGPATH];
	bool		came = false;

	if (file == NULL)
		return false;
	while (!came && fgets(line, sizeof(line), file) != NULL)
		came = strcmp(line, "BACKUP METHOD: pg_rewind\n") == 0 ||
			strcmp(line, "LABEL: " PGRAFT_COPY_LABEL "\n") == 0;
	fclose(file);
	return came;
}

bool
pgraft_ha_recovery_has_begun(void)
{
	return !RecoveryInProgress() || GetXLogReplayRecPtr(NULL) != InvalidXLogRecPtr;
}

/* ----------------------------------------------------------------
 * First segments of timelines
 * ----------------------------------------------------------------
 */

/*
 * Checks the newest timeline first.  If several timelines begin in one segment, recovery
 * reads the newest that has it, so the others do not matter when that one is good.
 */
void
pgraft_ha_set_segments_aside(XLogRecPtr from)
{
	XLogSegNo	first_segment = from / wal_segment_size;
	XLogSegNo	good_segment = 0;
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);
	List	   *history;
	int			i;

	Assert(pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == 0);
	if (!good)
		return;					/* the startup process will say so */
	history = readTimeLineHistory(pgraft_ha_newest_timeline(control->checkPointCopy.ThisTimeLineID));
	for (i = 0; i + 1 < list_length(history); i++)
	{
		const TimeLineHistoryEntry *parent = list_nth(history, i + 1);
		XLogSegNo	segment = parent->end / wal_segment_size;

		if (segment < first_segment)
			break;
		if (segment != good_segment && keep_first_segment(history, i))
			good_segment = segment;
	}
	list_free_deep(history);
	pfree(control);
}

/*
 * Sets the first segment of a timeline of the history aside if it ends before the fork.
 * Returns whether the segment is there and stays.
 *
 * That segment is received from its start on, and flushed before any of it is acknowledged.
 * So one that ends before the fork holds nothing acknowledged after the fork.
 */
static bool
keep_first_segment(List *history, int index)
{
	TimeLineID	timeline = ((TimeLineHistoryEntry *) list_nth(history, index))->tli;
	XLogRecPtr	fork = ((TimeLineHistoryEntry *) list_nth(history, index + 1))->end;
	char		path[MAXPGPATH];
	char		partial_path[MAXPGPATH + 8];
	struct stat status;
	XLogSegNo	segment;

	if (XLogSegmentOffset(fork, wal_segment_size) == 0)
		return false;
	XLByteToSeg(fork, segment, wal_segment_size);
	XLogFilePath(path, timeline, segment, wal_segment_size);
	if (stat(path, &status) != 0)
		return false;
	if (pgraft_ha_segment_has_wal(timeline, segment + 1) ||
		!ends_before_ancestor(path, segment, history, index + 1))
		return true;
	snprintf(partial_path, sizeof(partial_path), "%s.partial", path);
	(void) durable_rename(path, partial_path, FATAL);
	ereport(LOG,
			(errmsg("set WAL segment \"%s\" aside: it ends before its timeline begins", path),
			 errdetail("The first segment of timeline %u was only partly received.",
					   timeline)));
	return false;
}

/*
 * Returns whether the segment in path has less WAL than that of a timeline of the history,
 * from the entry `first` on.
 *
 * The parent alone is not enough.  A standby skips a timeline that is empty, and so has
 * none of its segment, or only a part.
 */
static bool
ends_before_ancestor(const char *path, XLogSegNo segment, List *history, int first)
{
	ListCell   *cell;

	for_each_from(cell, history, first)
	{
		const TimeLineHistoryEntry *ancestor = lfirst(cell);
		char		other[MAXPGPATH];

		if (!XLByteInSeg(ancestor->end, segment, wal_segment_size))
			break;
		XLogFilePath(other, ancestor->tli, segment, wal_segment_size);
		if (ends_before(path, other, ancestor->end))
			return true;
	}
	return false;
}

/*
 * Returns whether the WAL in path ends before `fork` while that in other continues.  Where the two
 * differ, it ends if it has no proper page there, or only zeros to the end of the page.
 */
static bool
ends_before(const char *path, const char *other, XLogRecPtr fork)
{
	PGAlignedXLogBlock page;
	PGAlignedXLogBlock other_page;
	XLogRecPtr	start = fork - XLogSegmentOffset(fork, wal_segment_size);
	XLogRecPtr	at;
	int			fd = open(path, O_RDONLY | O_CLOEXEC);
	int			other_fd = open(other, O_RDONLY | O_CLOEXEC);
	bool		ends = false;

	for (at = start; fd >= 0 && other_fd >= 0 && at < fork; at += XLOG_BLCKSZ)
	{
		size_t		part = (size_t) Min(fork - at, XLOG_BLCKSZ);

		if (pread(other_fd, other_page.data, part, (off_t) (at - start)) != (ssize_t) part ||
			!is_page(other_page.data, at))
			break;				/* nothing to compare with */
		if (pread(fd, page.data, part, (off_t) (at - start)) != (ssize_t) part)
			ends = true;
		else if (memcmp(page.data, other_page.data, part) != 0)
			ends = !is_page(page.data, at) || has_only_zeros(page.data, other_page.data, part);
		else
			continue;
		break;
	}
	if (fd >= 0)
		close(fd);
	if (other_fd >= 0)
		close(other_fd);
	return ends;
}

/* Returns whether the page has a valid header for this position. */
static bool
is_page(const char *page, XLogRecPtr at)
{
	const XLogPageHeaderData *header = (const XLogPageHeaderData *) page;

	return header->xlp_magic == XLOG_PAGE_MAGIC && header->xlp_pageaddr == at;
}

/* Returns whether the page has only zeros from the first byte in which it differs from `other`. */
static bool
has_only_zeros(const char *page, const char *other, size_t bytes)
{
	size_t		i = 0;

	while (i < bytes && page[i] == other[i])
		i++;
	while (i < bytes && page[i] == 0)
		i++;
	return i == bytes;
}
