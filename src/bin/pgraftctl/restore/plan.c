/*-------------------------------------------------------------------------
 *
 * plan.c
 *	  Chooses the backup for a target, checks the archive, and restores the files.
 *
 * pgBackRest would take the newest backup before the target.  After an earlier restore, that may lie on an
 * abandoned timeline.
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
	CtlArchivedWal *wal;		/* that of the recovery */
} Planner;

/* The kinds of backup, the best first */
typedef enum Rank
{
	RANK_GOOD,
	RANK_DAMAGED,
	RANK_COLD,
	N_RANKS
} Rank;

static bool has_read(const Planner *planner, bool succeeded);
static bool check_target(const CtlTarget *target);
static bool check_repositories(const CtlStanza *stanza, bool one_suffices);
static const char *readable_repositories(const CtlStanza *stanza);
static bool find_newest(Planner *planner);
static bool fits_target(const Planner *planner, const CtlBackup *backup);
static bool is_of_database(const Planner *planner, const CtlBackup *backup);
static bool check_database(const Planner *planner);
static bool search_target(const Planner *planner);
static bool choose_backup(Planner *planner, bool allows_loss);
static const CtlBackup *find_in_history(const Planner *planner, int repository, Rank rank);
static bool inspect_wal(Planner *planner, const CtlBackup *backup, bool *falls_short);
static int	find_segment_size(const Planner *planner);
static bool refuses_damaged_pages(void);

bool
ctl_plan_recovery(CtlRecovery *recovery, const CtlStanza *stanza, const CtlTarget *target, bool allows_loss)
{
	Planner		planner = {.recovery = recovery, .stanza = stanza, .target = target,
	.wal = &recovery->wal};
	bool		is_searched = ctl_has_target(target) && target->time == NULL;

	*recovery = (CtlRecovery) {.target = *target, .later_restores = "", .last_segment = ""};
	if (!check_target(target) ||
		!has_read(&planner, check_repositories(stanza, ctl_has_target(target) || allows_loss)))
		return false;
	recovery->repositories = readable_repositories(stanza);
	if (target->other_type != NULL && !is_searched)
		return true;
	if (!find_newest(&planner) || !check_database(&planner))
		return false;
	recovery->wal.archive = pg_malloc(sizeof(CtlWalArchive));
	recovery->wal.segment_size = find_segment_size(&planner);
	recovery->wal.names_repository = recovery->repositories != NULL;
	if (is_searched && (recovery->wal.segment_size == 0 || planner.newest->stop_lsn == 0))
		return target->other_type != NULL ||
			ctl_fail("backup %s does not record its position in the WAL, so its target must be a time", planner.newest->label);
	recovery->database = ctl_database_of(stanza, planner.newest);
	return has_read(&planner, ctl_open_wal_archive(recovery->wal.archive, stanza, recovery->database, 0) &&
					ctl_choose_timeline(recovery, planner.newest)) &&
		(!is_searched || search_target(&planner)) && choose_backup(&planner, allows_loss);
}

/* Records whether a read of the repository has succeeded, and returns that. */
static bool
has_read(const Planner *planner, bool succeeded)
{
	planner->recovery->is_unreadable = !succeeded;
	return succeeded;
}

/* Checks that the target is possible, and has passed. */
static bool
check_target(const CtlTarget *target)
{
	if (target->time != NULL && target->seconds > time(NULL))
	{
		pg_log_error("the target %s is in the future", target->time);
		pg_log_error_hint("Check its time zone, and this machine's clock.");
		return false;
	}
	return !target->is_inclusive || target->xid != 0 || target->lsn != 0 ||
		ctl_fail("option --target-inclusive needs --target-xid or --target-lsn");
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
		pg_log_error_hint("It may have newer data.  To do without it, give a target, or add --allow-data-loss.");
	return stanza->error == NULL || one_suffices;
}

/* Returns the numbers of the repositories that could be read, or NULL if all could. */
static const char *
readable_repositories(const CtlStanza *stanza)
{
	PQExpBuffer keys = createPQExpBuffer();
	int			n = 0;

	for (int i = 0; i < stanza->n_repositories; i++)
		if (stanza->repositories[i].error == NULL)
			appendPQExpBuffer(keys, n++ > 0 ? " %d" : "%d", stanza->repositories[i].key);
	return n < stanza->n_repositories ? ctl_finish_buffer(keys) : NULL;
}

/*
 * Finds the backup that was named, or else the newest one before the target.  That decides the database.  A
 * cold backup counts only if its database has no other.
 */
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
		if (fits_target(planner, backup) &&
			(planner->newest == NULL || backup->stop_time > planner->newest->stop_time))
			planner->newest = backup;
	}
	for (int i = stanza->n_backups - 1; i >= 0 && planner->newest != NULL &&
		 ctl_is_cold(planner->newest); i--)
		if (fits_target(planner, &stanza->backups[i]) && is_of_database(planner, &stanza->backups[i]))
			planner->newest = ctl_is_cold(&stanza->backups[i]) ? planner->newest : &stanza->backups[i];
	if (planner->newest != NULL && (target->time == NULL || planner->newest->stop_time <= target->seconds))
		return true;
	if (planner->newest != NULL)
		return ctl_fail("backup %s ended at %s, after the target", target->backup,
						ctl_format_target_time(planner->newest->stop_time * USECS_PER_SEC));
	if (target->backup != NULL)
		pg_log_error("the repository has no backup \"%s\"", target->backup);
	else
		pg_log_error("no backup ended before the target: the earliest target is %s", ctl_format_target_time((earliest + 1) * USECS_PER_SEC));
	pg_log_error_hint("\"pgbackrest info\" lists the backups.");
	return false;
}

/* Returns whether a backup was named, or else ends before the target.  Its time is rounded down. */
static bool
fits_target(const Planner *planner, const CtlBackup *backup)
{
	const CtlTarget *target = planner->target;
	uint64		stop = planner->recovery->stop.lsn;

	if (stop != 0 && (backup->stop_lsn == 0 || backup->stop_lsn > stop))
		return false;
	return target->backup != NULL ? strcmp(backup->label, target->backup) == 0 :
		target->time == NULL || backup->stop_time < target->seconds;
}

static bool
is_of_database(const Planner *planner, const CtlBackup *backup)
{
	return ctl_is_same_database(ctl_database_of(planner->stanza, backup),
								ctl_database_of(planner->stanza, planner->newest));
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

/* Finds a transaction, an LSN or a restore point, and follows its timeline. */
static bool
search_target(const Planner *planner)
{
	const CtlStanza *stanza = planner->stanza;
	CtlRecovery *recovery = planner->recovery;
	const CtlBackup **backups = pg_malloc0(sizeof(CtlBackup *) * (stanza->n_backups + 1));
	int			n = 0;

	for (int i = 0; i < stanza->n_backups; i++)
		if (fits_target(planner, &stanza->backups[i]) && is_of_database(planner, &stanza->backups[i]) &&
			stanza->backups[i].stop_lsn != 0)
			backups[n++] = &stanza->backups[i];
	if (!ctl_search_target(recovery, backups))
		return false;
	recovery->timeline = recovery->wal.history.timeline;
	recovery->target.seconds = (time_t) (recovery->stop.time / USECS_PER_SEC);
	return has_read(planner, ctl_find_later_restores(recovery));
}

/*
 * Takes the first repository whose newest backup in that history leads to the target, and checks that.  A
 * worse backup must be newer to be tried.
 */
static bool
choose_backup(Planner *planner, bool allows_loss)
{
	const CtlStanza *stanza = planner->stanza;
	CtlRecovery *recovery = planner->recovery;
	bool		falls_short = true;

	for (int i = 0; i < N_RANKS * stanza->n_repositories && falls_short; i++)
	{
		const CtlBackup *backup = find_in_history(planner,
												  stanza->repositories[i % stanza->n_repositories].key,
												  i / stanza->n_repositories);

		if (backup != NULL && (recovery->backup == NULL || backup->stop_time > recovery->backup->stop_time) &&
			!has_read(planner, inspect_wal(planner, backup, &falls_short)))
			return false;
	}
	if (recovery->backup == NULL && recovery->stop.lsn != 0)
		return ctl_fail("%s ended before the target, which is at %s on timeline %u",
						planner->target->backup != NULL ? "that backup has not" : "no backup",
						ctl_format_lsn(recovery->stop.lsn), recovery->timeline);
	if (recovery->backup == NULL)
	{
		pg_log_error("%s in the history of timeline %u", planner->target->backup != NULL ? "that backup is not" :
					 "no backup before the target is", recovery->timeline);
		pg_log_error_hint("Backup %s lies on timeline %u.  Choose that timeline, or another backup or target.",
						  planner->newest->label, ctl_timeline_of(planner->newest->last_segment));
		return false;
	}
	if (falls_short && recovery->stop.lsn != 0)
	{
		ctl_explain_missed_target(recovery, true);
		return false;
	}
	if (ctl_has_target(planner->target))
		return !ctl_knows_wal(recovery) || ctl_check_stop(recovery, allows_loss);
	if (falls_short)
		ctl_log(allows_loss ? PG_LOG_WARNING : PG_LOG_ERROR, PG_LOG_PRIMARY, "%s", recovery->gap);
	if (falls_short && !allows_loss)
		pg_log_error_hint("Put the missing WAL into the repository, and retry the command.  To lose what follows the gap, add --allow-data-loss.");
	return !falls_short || allows_loss;
}

/* Returns a repository's newest backup of a rank that fits the target and the history, or NULL. */
static const CtlBackup *
find_in_history(const Planner *planner, int repository, Rank rank)
{
	for (int i = planner->stanza->n_backups - 1; i >= 0; i--)
	{
		const CtlBackup *backup = &planner->stanza->backups[i];

		if (backup->repository == repository && fits_target(planner, backup) &&
			is_of_database(planner, backup) &&
			(ctl_is_cold(backup) ? rank == RANK_COLD && ctl_is_cold(planner->newest) :
			 rank == (backup->is_damaged ? RANK_DAMAGED : RANK_GOOD) &&
			 ctl_backup_is_in_history(backup, planner->wal->history)))
			return backup;
	}
	return NULL;
}

/*
 * Plans with this backup, and sets *falls_short if its WAL seems to end too early.  A segment that was
 * archived before the target has no later commit.  A copied repository has later times, or meaningless
 * ones.
 */
static bool
inspect_wal(Planner *planner, const CtlBackup *backup, bool *falls_short)
{
	CtlRecovery *recovery = planner->recovery;
	const CtlArchivedWal *wal = planner->wal;
	int			size = wal->segment_size;
	CtlWalRun	run;

	recovery->backup = backup;
	recovery->database = ctl_database_of(planner->stanza, backup);
	recovery->last_segment = "";
	recovery->gap = NULL;
	*falls_short = false;
	if (!ctl_knows_wal(recovery))
	{
		pg_log_warning("the position of backup %s in the WAL is unknown, so the archive cannot be checked", backup->label);
		return true;
	}
	if (!ctl_follow_wal(wal->archive, wal->history, size, ctl_segment_number(backup->first_segment, size),
						&run))
		return false;
	if (run.last != NULL)
		recovery->last_segment = pg_strdup(run.last->name);
	if (run.later != NULL || run.last == NULL)
		recovery->gap = psprintf("recovery ends at a gap: the archive lacks %s%s",
								 ctl_segment_in(wal->history, run.end, size),
								 run.later != NULL ? psprintf(", but has %s", run.later->name) : "");
	else if (!ctl_has_target(planner->target) &&
			 (planner->target->timeline == 0 || planner->target->timeline == CTL_LATEST_TIMELINE) &&
			 wal->archive->last_timeline > recovery->timeline)
		recovery->gap = psprintf("recovery ends at a gap: the archive has WAL of timeline %u, but lacks its history file",
								 wal->archive->last_timeline);
	if (recovery->stop.lsn != 0 && run.last != NULL)
		*falls_short = ctl_segment_number(run.last->name, size) < recovery->stop.lsn / size;
	else if (planner->target->time != NULL && run.last != NULL)
		*falls_short = run.last->time < planner->target->seconds &&
			run.last->time >= backup->stop_time - SECS_PER_HOUR;
	else
		*falls_short = recovery->gap != NULL;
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
			!is_of_database(planner, backup))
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
				 ctl_describe_target(&recovery->target), recovery->timeline,
				 recovery->next_timeline != 0 ? ", which a restore has abandoned since" : "");
	if (recovery->stop.time != 0)
		ctl_progress("That was at %s.\n", ctl_format_target_time(recovery->stop.time));
}

void
ctl_put_target(CtlSettings *settings, const CtlRecovery *recovery)
{
	const CtlStop *stop = &recovery->stop;
	const char *name = stop->lsn != 0 ? "recovery_target_lsn" : "recovery_target_time";
	const char *value = stop->lsn != 0 ? ctl_format_lsn(stop->lsn) : recovery->target.time;

	for (char *const *other = CTL_WORDS("recovery_target", "recovery_target_lsn", "recovery_target_name",
										"recovery_target_time", "recovery_target_xid"); *other != NULL; other++)
		if (strcmp(*other, name) != 0)
			ctl_put_setting(settings, *other, "");
	ctl_put_setting(settings, name, value != NULL ? value : "");
	ctl_put_setting(settings, "recovery_target_inclusive",
					(stop->lsn != 0 ? stop->is_inclusive : !recovery->target.excludes_time) ? "on" : "off");

	/* the backup's own timeline may have no history file in the archive */
	ctl_put_setting(settings, "recovery_target_timeline",
					recovery->timeline == ctl_timeline_of(recovery->backup->first_segment) ? "current" :
					psprintf("%u", recovery->timeline));
	ctl_put_setting(settings, "recovery_target_action", "promote");
}

bool
ctl_restore_files(const CtlRecovery *recovery, const char *directory, bool allows_loss, char *const *options)
{
	const CtlTarget *target = &recovery->target;
	const char *label = recovery->backup != NULL ? recovery->backup->label : target->backup;
	CtlChild	child = {.limit = CTL_LONG_WORK, .lifetime = CTL_TREE_DIES_WITH_US};

	ctl_pass_variable(&child, "PGBACKREST_PG1_PATH", directory);
	ctl_pass_variable(&child, "PGBACKREST_DELTA", ctl_directory_is_empty(directory) ? "n" : "y");
	ctl_pass_variable(&child, "PGBACKREST_TYPE", recovery->backup == NULL ? target->other_type : "default");
	if (label != NULL)
		ctl_pass_variable(&child, "PGBACKREST_SET", label);

	/* pgBackRest may refuse a backup that the latest timeline lacks */
	if (recovery->backup != NULL)
		ctl_pass_variable(&child, "PGBACKREST_TARGET_TIMELINE", "current");

	/* as an argument, it would also restrict the "restore_command" */
	if (recovery->backup != NULL)
		ctl_pass_variable(&child, "PGBACKREST_REPO", psprintf("%d", recovery->backup->repository));
	if (allows_loss && refuses_damaged_pages())
		ctl_pass_variable(&child, "PGBACKREST_CHECKSUM_PAGE_ERROR", "n");
	ctl_pass_process_limit(&child, "restore");
	fflush(stdout);
	if (ctl_run_child(&child, ctl_more_arguments(ctl_pgbackrest(0, CTL_WORDS("restore", "--log-level-console=info")), options)) == 0)
		return true;
	if (!ctl_end_requested)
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
