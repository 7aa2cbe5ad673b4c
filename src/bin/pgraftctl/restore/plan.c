/*-------------------------------------------------------------------------
 *
 * plan.c
 *	  Chooses the backup and the timeline for a target, checks the archive, and restores the files.
 *
 * pgBackRest would take the newest backup before the target, and PostgreSQL the latest timeline.  After an
 * earlier restore either can be wrong: the backup may lie on an abandoned timeline, and so may the target.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/plan.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "access/xlog_internal.h"
#include "datatype/timestamp.h"

#include "restore/restore.h"
#include "server/server.h"

#define CHECKSUM_ERROR 26		/* an exit code of pgBackRest */

/* The state of one choice. */
typedef struct Planner
{
	CtlRecovery *recovery;
	const CtlStanza *stanza;
	const CtlTarget *target;
	const CtlBackup *newest;	/* that ended before the target */
	CtlWalArchive archive;
	CtlHistory	history;
} Planner;

static bool has_read(const Planner *planner, bool succeeded);
static bool check_target(const CtlTarget *target);
static bool check_repositories(const CtlStanza *stanza, bool one_suffices);
static bool find_newest(Planner *planner);
static bool precedes_target(const CtlTarget *target, const CtlBackup *backup);
static bool check_database(const Planner *planner);
static bool choose_timeline(Planner *planner);
static bool find_timeline_in_use(Planner *planner);
static bool inspect_fork(Planner *planner, const char *text, bool *abandons);
static bool is_after_target(const Planner *planner, const CtlArchivedFile *history);
static bool choose_backup(Planner *planner, bool allows_loss);
static const CtlBackup *find_in_history(const Planner *planner, int repository);
static bool inspect_wal(Planner *planner, const CtlBackup *backup, bool *falls_short);
static int	find_segment_size(const Planner *planner);
static const char *format_time(time_t seconds);
static bool refuses_damaged_pages(void);

bool
ctl_plan_recovery(CtlRecovery *recovery, const CtlStanza *stanza, const CtlTarget *target, bool allows_loss)
{
	Planner		planner = {.recovery = recovery, .stanza = stanza, .target = target};

	*recovery = (CtlRecovery) {.target = *target, .later_restores = "", .last_segment = ""};
	if (!check_target(target))
		return false;
	recovery->is_unreadable = !check_repositories(stanza, target->time != NULL || allows_loss);
	if (recovery->is_unreadable)
		return false;
	if (target->other_type != NULL)
		return true;
	return find_newest(&planner) && check_database(&planner) &&
		has_read(&planner, ctl_open_wal_archive(&planner.archive, stanza,
												ctl_database_of(stanza, planner.newest), 0) &&
				 choose_timeline(&planner)) && choose_backup(&planner, allows_loss);
}

/* Records whether a read of the repository has succeeded, and returns that. */
static bool
has_read(const Planner *planner, bool succeeded)
{
	planner->recovery->is_unreadable = !succeeded;
	return succeeded;
}

/* Checks that the target has passed. */
static bool
check_target(const CtlTarget *target)
{
	if (target->time != NULL && target->seconds > time(NULL))
	{
		pg_log_error("the target %s is in the future", target->time);
		pg_log_error_hint("Check its time zone.");
		return false;
	}
	return true;
}

/* Checks that there are backups.  A repository that cannot be read may have newer ones, or more WAL. */
static bool
check_repositories(const CtlStanza *stanza, bool one_suffices)
{
	if (stanza->n_backups == 0)
	{
		pg_log_error("found no backup to restore: %s", stanza->error != NULL ? stanza->error : "the repository has none");
		pg_log_error_hint("Check that the repository is mounted, and what \"pgbackrest info\" shows of stanza \"%s\".",
						  ctl_stanza_name(NULL));
		return false;
	}
	if (stanza->error != NULL)
		ctl_log(one_suffices ? PG_LOG_WARNING : PG_LOG_ERROR, PG_LOG_PRIMARY, "could not read one of the repositories: %s", stanza->error);
	if (stanza->error != NULL && !one_suffices)
		pg_log_error_hint("It may have newer data.  To do without it, give a target time, or add --allow-data-loss.");
	return stanza->error == NULL || one_suffices;
}

/* Finds the backup that was named, or else the newest one before the target.  That decides the database. */
static bool
find_newest(Planner *planner)
{
	const CtlStanza *stanza = planner->stanza;
	const CtlTarget *target = planner->target;
	time_t		earliest = stanza->backups[0].stop_time;

	for (int i = 0; i < stanza->n_backups; i++)
	{
		const CtlBackup *backup = &stanza->backups[i];

		earliest = Min(earliest, backup->stop_time);
		if ((target->backup != NULL ? strcmp(backup->label, target->backup) == 0 :
			 precedes_target(target, backup)) &&
			(planner->newest == NULL || backup->stop_time > planner->newest->stop_time))
			planner->newest = backup;
	}
	if (planner->newest != NULL && (target->time == NULL || planner->newest->stop_time <= target->seconds))
		return true;
	if (planner->newest != NULL)
		return ctl_fail("backup %s ended at %s, after the target", target->backup, format_time(planner->newest->stop_time));
	if (target->backup != NULL)
		pg_log_error("the repository has no backup \"%s\"", target->backup);
	else
		pg_log_error("no backup ended before the target: the earliest target is %s", format_time(earliest + 1));
	pg_log_error_hint("\"pgbackrest info\" lists the backups.");
	return false;
}

/* The end of a backup is rounded down to seconds. */
static bool
precedes_target(const CtlTarget *target, const CtlBackup *backup)
{
	return target->time == NULL || backup->stop_time < target->seconds;
}

/* Checks that this program can recover that database, and that no newer one is meant. */
static bool
check_database(const Planner *planner)
{
	const CtlStanza *stanza = planner->stanza;
	const CtlStanzaDatabase *database = ctl_database_of(stanza, planner->newest);

	for (int i = 0; i < stanza->n_databases && planner->target->time == NULL &&
		 planner->target->backup == NULL; i++)
		if (stanza->databases[i].repository == database->repository && stanza->databases[i].id > database->id)
		{
			pg_log_error("the newest backup is from before an upgrade or a replacement of the database");
			pg_log_error_hint("To restore it nevertheless, name it: its label is %s.", planner->newest->label);
			return false;
		}
	if (database->version == PG_MAJORVERSION_NUM)
		return true;
	if (planner->target->command_line != NULL)
		ctl_exec_program_of(psprintf("%d", database->version), NULL, planner->target->command_line);
	pg_log_error("the backup needs PostgreSQL %d, but this pgraftctl belongs to PostgreSQL " PG_MAJORVERSION, database->version);
	pg_log_error_hint("Install pgraft for PostgreSQL %d, and use its pgraftctl.", database->version);
	return false;
}

/* Sets the timeline to follow, and reads its history. */
static bool
choose_timeline(Planner *planner)
{
	int			given = planner->target->timeline;
	const CtlArchivedFile *file;

	planner->history.timeline = given > 0 ? (uint32) given : ctl_timeline_of(planner->newest->last_segment);
	if ((given == 0 || given == CTL_LATEST_TIMELINE) && !find_timeline_in_use(planner))
		return false;
	planner->recovery->timeline = planner->history.timeline;
	file = ctl_find_history(&planner->archive, planner->history.timeline);
	planner->history.text = file != NULL ? ctl_read_history(file) : "";
	return planner->history.text != NULL;
}

/* Advances the timeline to the last one before a restore that came after the target. */
static bool
find_timeline_in_use(Planner *planner)
{
	CtlRecovery *recovery = planner->recovery;
	uint32		last = 0;

	for (int i = 0; i < planner->archive.n_histories; i++)
		last = Max(last, ctl_timeline_of(planner->archive.histories[i].name));
	for (uint32 next = planner->history.timeline + 1; next <= last; next++)
	{
		const CtlArchivedFile *file = ctl_find_history(&planner->archive, next);
		const char *text = file != NULL ? ctl_read_history(file) : "";
		bool		abandons = false;

		if (text == NULL ||
			(ctl_number_of(text) != 0 && is_after_target(planner, file) &&
			 !inspect_fork(planner, text, &abandons)))
			return false;
		if (abandons)
		{
			recovery->later_restores = psprintf("%s%s", recovery->later_restores, text);
			recovery->next_timeline = recovery->next_timeline != 0 ? recovery->next_timeline : next;
		}

		/* the file of a skipped timeline has no parent */
		if (recovery->next_timeline == 0 && ctl_number_of(text) != 0)
			planner->history.timeline = next;
	}
	return true;
}

/*
 * Sets *abandons if the timeline with this history leaves out WAL of the one in use.  Not only a recovery
 * target does so, but also a recovery that has ended at a gap, or a forced promotion.
 */
static bool
inspect_fork(Planner *planner, const char *text, bool *abandons)
{
	CtlHistory	in_use = {planner->history.timeline, ""};
	int			size = find_segment_size(planner);
	CtlWalRun	run = {0};

	if (!ctl_ends_at_target(text) && size != 0 &&
		!ctl_follow_wal(&planner->archive, in_use, size, ctl_last_fork(text) / size + 1, &run))
		return false;
	*abandons = ctl_ends_at_target(text) || run.last != NULL || run.later != NULL;
	return true;
}

/*
 * Returns whether a timeline began after the target time.  If its cluster has not said so, the age of the
 * history file decides, which is archived a little later.  The abandoned timeline has no commit from that
 * interval, so a wrong answer fails the recovery instead of returning other data.
 */
static bool
is_after_target(const Planner *planner, const CtlArchivedFile *history)
{
	const CtlTarget *target = planner->target;

	if (target->timeline == CTL_LATEST_TIMELINE)
		return false;
	if (target->system_id != NULL && strcmp(target->system_id, history->database->system_id) == 0)
		return ctl_timeline_of(history->name) > target->last_timeline;
	return target->time != NULL && history->time >= target->seconds;
}

/* Takes the first repository whose newest backup in that history leads to the target. */
static bool
choose_backup(Planner *planner, bool allows_loss)
{
	CtlRecovery *recovery = planner->recovery;
	bool		falls_short = true;

	for (int i = 0; i < planner->stanza->n_repositories && falls_short; i++)
	{
		const CtlBackup *backup = find_in_history(planner, planner->stanza->repositories[i].key);

		if (backup != NULL && (recovery->backup == NULL || backup->stop_time > recovery->backup->stop_time) &&
			!has_read(planner, inspect_wal(planner, backup, &falls_short)))
			return false;
	}
	if (recovery->backup == NULL)
	{
		pg_log_error("%s in the history of timeline %u", planner->target->backup != NULL ? "that backup is not" :
					 "no backup before the target is", recovery->timeline);
		pg_log_error_hint("Backup %s lies on timeline %u.  Choose that timeline, or another backup or target.",
						  planner->newest->label, ctl_timeline_of(planner->newest->last_segment));
		return false;
	}
	if (!falls_short || (planner->target->time != NULL && allows_loss))
		return true;
	if (planner->target->time != NULL)
	{
		ctl_explain_missed_target(recovery, true);
		pg_log_error_hint("If the times of the repository's files are wrong, let the recovery decide with --allow-data-loss.");
	}
	else if (allows_loss)
		pg_log_warning("%s", recovery->gap);
	else
	{
		pg_log_error("%s", recovery->gap);
		pg_log_error_hint("Put the missing WAL into the repository, and retry the command.  To lose what follows the gap, add --allow-data-loss.");
	}
	return planner->target->time == NULL && allows_loss;
}

/* Returns a repository's newest backup that fits the target, the database and the history, or NULL. */
static const CtlBackup *
find_in_history(const Planner *planner, int repository)
{
	const CtlStanza *stanza = planner->stanza;
	const CtlTarget *target = planner->target;

	for (int i = stanza->n_backups - 1; i >= 0; i--)
	{
		const CtlBackup *backup = &stanza->backups[i];

		if (backup->repository == repository &&
			(target->backup != NULL ? strcmp(backup->label, target->backup) == 0 :
			 precedes_target(target, backup)) &&
			ctl_is_same_database(ctl_database_of(stanza, backup), ctl_database_of(stanza, planner->newest)) &&
			ctl_backup_is_in_history(backup, planner->history))
			return backup;
	}
	return NULL;
}

/*
 * Plans with this backup, and sets *falls_short if its WAL certainly ends too early.  A segment that was
 * archived before the target has no later commit.  A copied repository has later times, or meaningless
 * ones.
 */
static bool
inspect_wal(Planner *planner, const CtlBackup *backup, bool *falls_short)
{
	CtlRecovery *recovery = planner->recovery;
	int			size = find_segment_size(planner);
	CtlWalRun	run;

	recovery->backup = backup;
	recovery->database = ctl_database_of(planner->stanza, backup);
	recovery->last_segment = "";
	recovery->gap = NULL;
	*falls_short = false;
	if (size == 0)
	{
		pg_log_warning("the size of the WAL segments is unknown, so a gap in the archive cannot be detected");
		return true;
	}
	if (!ctl_follow_wal(&planner->archive, planner->history, size,
						ctl_segment_number(backup->first_segment, size), &run))
		return false;
	if (run.last != NULL)
		recovery->last_segment = pg_strdup(run.last->name);
	if (run.later != NULL || run.last == NULL)
		recovery->gap = psprintf("recovery ends at a gap: the archive lacks %s%s",
								 ctl_segment_in(planner->history, run.end, size),
								 run.later != NULL ? psprintf(", but has %s", run.later->name) : "");
	else if (planner->target->time == NULL &&
			 (planner->target->timeline == 0 || planner->target->timeline == CTL_LATEST_TIMELINE) &&
			 planner->archive.last_timeline > recovery->timeline)
		recovery->gap = psprintf("recovery ends at a gap: the archive has WAL of timeline %u, but lacks its history file",
								 planner->archive.last_timeline);
	*falls_short = planner->target->time == NULL || run.last == NULL ? recovery->gap != NULL :
		run.last->time < planner->target->seconds && run.last->time >= backup->stop_time - SECS_PER_HOUR;
	return true;
}

/*
 * Returns the size that turns the positions of the database's backups into their segments, or 0.  The first
 * segment after each 4 GB fits several sizes.
 */
static int
find_segment_size(const Planner *planner)
{
	const CtlStanza *stanza = planner->stanza;

	for (int i = 0; i < 2 * stanza->n_backups; i++)
	{
		const CtlBackup *backup = &stanza->backups[i / 2];
		const char *name = i % 2 == 0 ? backup->first_segment : backup->last_segment;
		uint64		lsn = i % 2 == 0 ? backup->start_lsn : backup->stop_lsn - 1;

		if (backup->stop_lsn == 0 || strcmp(name + CTL_SEGMENT_LENGTH - 8, "00000000") == 0 ||
			!ctl_is_same_database(ctl_database_of(stanza, backup), ctl_database_of(stanza, planner->newest)))
			continue;
		for (int64 size = WalSegMinSize; size <= WalSegMaxSize; size *= 2)
			if (ctl_segment_number(name, (int) size) == lsn / size)
				return (int) size;
	}
	return 0;
}

void
ctl_print_recovery(const CtlRecovery *recovery)
{
	if (recovery->backup == NULL)
		return;
	ctl_progress("Recovery leads from backup %s to %s, following timeline %u%s.\n", recovery->backup->label,
				 recovery->target.time != NULL ? recovery->target.time : "the end of the archive", recovery->timeline,
				 recovery->next_timeline != 0 ? ", which a restore has abandoned since" : "");
}

/* The backup's own timeline may have no history file in the archive. */
const char *
ctl_target_timeline(const CtlRecovery *recovery)
{
	return recovery->timeline == ctl_timeline_of(recovery->backup->first_segment) ? "current" :
		psprintf("%u", recovery->timeline);
}

void
ctl_explain_missed_target(const CtlRecovery *recovery, bool has_read_all)
{
	const char *reason = recovery->gap != NULL ? recovery->gap :
		psprintf("the archive has no commit after the target on timeline %u", recovery->timeline);

	if (has_read_all)
		pg_log_error("%s", reason);
	else
		pg_log_error_detail("Unless the server's log names another cause, %s.", reason);
	if (recovery->gap != NULL)
	{
		pg_log_error_hint("Put the missing WAL into the repository, or choose a target before the gap, or after a later backup.");
		return;
	}
	pg_log_error_hint("A target must lie before the last archived commit.  Choose an earlier one.");
	if (recovery->next_timeline != 0)
		pg_log_error_hint("A restore has abandoned timeline %u.  For the data after that restore, choose timeline %u or a later one.",
						  recovery->timeline, recovery->next_timeline);
}

static const char *
format_time(time_t seconds)
{
	char		text[64];
	struct tm	fields;

	(void) strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S+00", gmtime_r(&seconds, &fields));
	return pg_strdup(text);
}

bool
ctl_restore_files(const CtlRecovery *recovery, const char *directory, bool allows_loss, char *const *options)
{
	const CtlTarget *target = &recovery->target;
	const char *label = recovery->backup != NULL ? recovery->backup->label : target->backup;
	CtlChild	child = {.limit = CTL_LONG_WORK, .lifetime = CTL_TREE_DIES_WITH_US};

	ctl_pass_variable(&child, "PGBACKREST_PG1_PATH", directory);
	ctl_pass_variable(&child, "PGBACKREST_DELTA", ctl_directory_is_empty(directory) ? "n" : "y");
	ctl_pass_variable(&child, "PGBACKREST_TYPE",
					  target->time != NULL ? "time" : target->other_type != NULL ? target->other_type : "default");
	if (target->time != NULL)
		ctl_pass_variable(&child, "PGBACKREST_TARGET", target->time);
	if (label != NULL)
		ctl_pass_variable(&child, "PGBACKREST_SET", label);

	/* pgBackRest may refuse a backup that the latest timeline lacks */
	if (recovery->backup != NULL)
		ctl_pass_variable(&child, "PGBACKREST_TARGET_TIMELINE", "current");
	if (allows_loss && refuses_damaged_pages())
		ctl_pass_variable(&child, "PGBACKREST_CHECKSUM_PAGE_ERROR", "n");
	ctl_pass_process_limit(&child, "restore");
	fflush(stdout);
	if (ctl_run_child(&child, ctl_more_arguments(ctl_pgbackrest(0, CTL_WORDS("restore", "--log-level-console=info")), options)) == 0)
		return true;
	pg_log_error("could not restore the backup");
	if (child.code == CHECKSUM_ERROR && !allows_loss && refuses_damaged_pages())
		pg_log_error_hint("Choose an older backup.  To restore pages with invalid checksums as they are, add --allow-data-loss.");
	return false;
}

/* Returns whether this version of pgBackRest refuses a backup in which it has found invalid pages. */
static bool
refuses_damaged_pages(void)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .limit = CTL_STEP};

	return ctl_run_child(&child, CTL_WORDS("pgbackrest", "help", "restore", "checksum-page-error")) == 0;
}
