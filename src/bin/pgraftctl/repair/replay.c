/*-------------------------------------------------------------------------
 *
 * replay.c
 *	  Restores a backup of pgBackRest, and recovers it in a temporary server.
 *
 * That server is no member, archives nothing, and has no background workers, so no subscription or scheduled
 * job runs.  It trusts each client, so its only socket is in its data directory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/replay.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "repair/repair.h"
#include "repair/replay.h"
#include "server/server.h"

#define PORT "5499"				/* only names the socket */
#define CHECKSUM_ERROR 26		/* an exit code of pgBackRest */

/* In the data directory */
#define HBA_FILE "pgsql_tmp.hba"
#define FETCHED_LIST "pgsql_tmp.fetched"

static bool refuses_damaged_pages(void);
static bool chooses_timeline(void);
static bool prepare_directory(const CtlReplay *replay);
static bool set_timeline(const char *directory, const CtlArchiveEnd *end, PQExpBuffer later_restores);
static bool recover(CtlReplay *replay);
static bool check_end(CtlReplay *replay, const char *last_segment);
static bool check_repetition(CtlReplay *replay, const char *later_restores);
static uint32 new_timeline(const CtlReplay *replay);

bool
ctl_fetch_backup(CtlReplay *replay)
{
	const char *directory = replay->directory;
	CtlChild	child = {.limit = CTL_LONG_WORK, .lifetime = CTL_TREE_DIES_WITH_US};
	char	   *argv[] = {"pgbackrest", "restore", "--log-level-console=info", NULL};
	int			major;

	replay->is_refused = !ctl_check_target_time();
	if (replay->is_refused || !prepare_directory(replay))
		return false;
	(void) setenv("PGBACKREST_PG1_PATH", directory, 1);
	(void) setenv("PGBACKREST_SPOOL_PATH", replay->spool, 1);
	ctl_pass_variable(&child, "PGBACKREST_DELTA", ctl_directory_is_empty(directory) ? "n" : "y");

	/* pgBackRest may refuse a backup that the latest timeline lacks */
	if (chooses_timeline())
		ctl_pass_variable(&child, "PGBACKREST_TARGET_TIMELINE", "current");
	if (replay->allows_loss && refuses_damaged_pages())
		ctl_pass_variable(&child, "PGBACKREST_CHECKSUM_PAGE_ERROR", "n");
	if (ctl_run_child(&child, argv) != 0)
	{
		pg_log_error("could not restore the backup");
		if (child.code == CHECKSUM_ERROR && !replay->allows_loss && refuses_damaged_pages())
			pg_log_error_hint("Choose an older backup.  To restore pages with invalid checksums as they are, add --allow-data-loss.");
		return false;
	}
	major = ctl_number_of(ctl_read_or_empty(ctl_paths(directory)->version_file));
	replay->is_refused = major != PG_MAJORVERSION_NUM;
	return !replay->is_refused ||
		ctl_fail("the backup needs PostgreSQL %d, but this pgraftctl belongs to PostgreSQL " PG_MAJORVERSION, major);
}

/* Returns whether this version of pgBackRest refuses a backup in which it has found invalid pages. */
static bool
refuses_damaged_pages(void)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .limit = CTL_STEP};

	return ctl_run_child(&child, CTL_WORDS("pgbackrest", "help", "restore", "checksum-page-error")) == 0;
}

/* Returns whether the timeline follows from the target time. */
static bool
chooses_timeline(void)
{
	return ctl_target_time() != 0 && getenv("PGBACKREST_TARGET_TIMELINE") == NULL;
}

/* Stops the server of an interrupted call, and keeps its files only if a delta restore accepts them. */
static bool
prepare_directory(const CtlReplay *replay)
{
	const char *directory = replay->directory;

	if (ctl_server_is_running(directory) && ctl_stop_server(directory) != CTL_OK)
		return false;
	(void) ctl_end_orphans(directory);
	(void) unlink(ctl_paths(directory)->pid_file);
	(void) ctl_remove_tree(replay->spool);
	if (!ctl_exists(directory, "PG_VERSION") && !ctl_exists(directory, "backup.manifest"))
		(void) ctl_remove_tree(directory);
	return ctl_make_directory(directory, 0700);
}

bool
ctl_replay_archive(CtlReplay *replay)
{
	bool		has_target = !ctl_is_unset_or("PGBACKREST_TYPE", "default") ||
		!ctl_is_unset_or("PGBACKREST_TARGET_TIMELINE", "latest");
	CtlArchiveEnd end = {0};
	PQExpBuffer later_restores = createPQExpBuffer();
	const char *last_commit;

	/* the source may still be archiving, so its end is read first */
	if (((!has_target || chooses_timeline()) && !ctl_read_archive_end(&end)) ||
		(chooses_timeline() && !set_timeline(replay->directory, &end, later_restores)) || !recover(replay))
		return false;

	/* the directory's own path can be too long for a socket */
	replay->connection = ctl_connect_string(psprintf("host=/proc/%d/cwd port=" PORT " dbname=postgres"
													 " options='-c default_transaction_read_only=off -c log_statement=none"
													 " -c log_min_duration_statement=-1'", (int) replay->postmaster.pid));
	if (replay->connection == NULL ||
		!(has_target ? check_repetition(replay, later_restores->data) : check_end(replay, end.segment)))
	{
		(void) ctl_end_child(&replay->postmaster, SIGINT);
		return false;
	}
	if (!has_target || chooses_timeline())
		ctl_fetch_newer_dump(replay->directory, end.database,
							 ctl_read_or_empty(psprintf("%s/" FETCHED_LIST, replay->directory)));
	last_commit = ctl_value(ctl_try_query(replay->connection, "SELECT pg_last_xact_replay_timestamp()", 0, NULL, CTL_USER_TIMEOUT));
	if (last_commit != NULL)
		ctl_progress("The last restored transaction ended at %s.\n", last_commit);
	return true;
}

/* Sets recovery_target_timeline for the target time. */
static bool
set_timeline(const char *directory, const CtlArchiveEnd *end, PQExpBuffer later_restores)
{
	static const char field[] = "\nSTART TIMELINE: ";
	const char *line = strstr(ctl_read_or_empty(psprintf("%s/backup_label", directory)), field);
	const char *timeline = line != NULL ?
		ctl_choose_target_timeline(end, ctl_number_of(line + strlen(field)), later_restores) : "latest";

	return timeline != NULL &&
		ctl_add_settings(ctl_paths(directory)->auto_conf, ctl_conf_entry("recovery_target_timeline", timeline));
}

/* Starts the server, and waits without a limit.  Without hot standby, it is ready only after recovery. */
static bool
recover(CtlReplay *replay)
{
	const char *directory = replay->directory;
	const char *fetch = ctl_read_setting(directory, "restore_command");
	const char *hba_file = psprintf("%s/" HBA_FILE, directory);
	const char *argv[] = {
		ctl_find_program("postgres"), "-D", directory, "-p", PORT, "--listen_addresses=", "--ssl=off",
		"--unix_socket_directories=.", "--unix_socket_permissions=0700", psprintf("--hba_file=%s", hba_file),
		psprintf("--data_directory=%s", directory), "--logging_collector=off", "--log_destination=stderr",
		"--pgraft.node_id=0", "--pgraft.mode=consensus", "--pgraft.http_port=0", "--max_worker_processes=0",
		"--max_logical_replication_workers=0", "--synchronous_standby_names=", "--hot_standby=off",
		"--recovery_target_action=promote", "--recovery_min_apply_delay=0", "--recovery_end_command=",
		psprintf("--restore_command=%s && echo %%f >>" FETCHED_LIST, fetch != NULL ? fetch : "false"),
		replay->replaces_source ? "--archive_mode=on" : "--archive_mode=off",
		"--archive_command=", "--archive_library=", "--archive_cleanup_command=", NULL
	};

	if (!ctl_write_file(hba_file, "local all all trust\n", 0600))
		return false;
	ctl_progress("Replaying the archive ...\n");
	replay->postmaster = (CtlChild) {.output = CTL_OUTPUT_LOGGED, .lifetime = CTL_STOPS_WITH_US};
	(void) ctl_spawn_postmaster(&replay->postmaster, (char *const *) argv, directory);
	while (!ctl_await_child(&replay->postmaster, CTL_POLL_MS))
		if (ctl_is_ready(directory) && !ctl_exists(directory, "recovery.signal"))
			return true;
	replay->is_refused = true;
	pg_log_error("the recovery has failed");
	pg_log_error_hint("See the server's messages above.  A target must lie after the end of a backup, and before the last archived commit or a gap.");
	pg_log_error_hint("If the backup is damaged, choose an older one from \"pgbackrest info\".");
	return false;
}

/*
 * Checks that recovery has reached the archive's last segment.  PostgreSQL takes a missing or damaged file
 * for the end of the archive.
 */
static bool
check_end(CtlReplay *replay, const char *last_segment)
{
	const char *gap;
	char	   *missing;
	uint64		end;

	if (last_segment[0] == '\0' ||
		ctl_has_line(ctl_read_or_empty(psprintf("%s/" FETCHED_LIST, replay->directory)), last_segment))
		return true;
	gap = ctl_find_archive_gap(replay->directory, new_timeline(replay), &end, &missing) != NULL ?
		psprintf("recovery has ended at a gap: the archive lacks %s, but has %s", missing, last_segment) :
		psprintf("recovery has ended at a gap after %X/%X, but the archive has %s", LSN_FORMAT_ARGS(end), last_segment);
	if (replay->allows_loss)
	{
		pg_log_warning("%s", gap);
		return true;
	}
	replay->is_refused = true;
	pg_log_error("%s", gap);
	pg_log_error_hint("Put the missing WAL into the repository, and retry the command.  To lose what follows the gap, add --allow-data-loss.");
	return false;
}

/* Refuses to take a cluster back to the same point again, because the target may be left in a script. */
static bool
check_repetition(CtlReplay *replay, const char *later_restores)
{
	const char *history = ctl_read_or_empty(psprintf("%s/pg_wal/%08X.history", replay->directory, new_timeline(replay)));

	/* the last field has the time of the first commit that was left out */
	const char *reason = strrchr(history, '\t');

	if (!replay->replaces_source || replay->allows_loss || reason == NULL ||
		strstr(later_restores, reason) == NULL)
		return true;
	replay->is_refused = true;
	pg_log_error("the cluster was already restored to this point, and has run since");
	pg_log_error_hint("To get its newest data, leave out the target.  To go back again, add --allow-data-loss.");
	return false;
}

/* Returns the timeline that has begun at the end of recovery.  Exits if the query fails. */
static uint32
new_timeline(const CtlReplay *replay)
{
	PGresult   *result = ctl_query(replay->connection, "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)",
								   0, NULL, CTL_OR_EXIT);

	return (uint32) strtoul(ctl_value_or_empty(result), NULL, 16);
}

bool
ctl_end_replay(CtlReplay *replay)
{
	static const char *const of_recovery[] = {"restore_command", "recovery_target*", NULL};
	const CtlPaths *paths = ctl_paths(replay->directory);
	char	   *automatic;

	PQfinish(replay->connection);
	if (ctl_end_child(&replay->postmaster, SIGINT) != 0)
		return ctl_fail("could not shut down the server in \"%s\"", replay->directory);
	(void) ctl_remove_tree(replay->spool);
	return ctl_remove_file(psprintf("%s/" HBA_FILE, replay->directory)) &&
		ctl_remove_file(psprintf("%s/" FETCHED_LIST, replay->directory)) &&
		ctl_remove_file(paths->start_options) && ctl_read_file(paths->auto_conf, &automatic) &&
		ctl_replace_file(paths->auto_conf, ctl_conf_remove(automatic, of_recovery)) &&
		(access(paths->cluster_conf, F_OK) != 0 || ctl_replace_file(paths->cluster_conf, ""));
}
