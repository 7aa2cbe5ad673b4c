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
 *	  src/bin/pgraftctl/restore/replay.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/wal_text.h"

#include "cluster/cluster.h"
#include "cluster/release.h"
#include "dump/dump.h"
#include "restore/restore.h"
#include "server/server.h"

/* In the data directory */
#define HBA_FILE "pgsql_tmp.hba"
#define FETCHED_LIST "pgsql_tmp.fetched"

static bool prepare_directory(const CtlReplay *replay);
static bool recover(CtlReplay *replay);
static bool run_recovery(CtlReplay *replay);
static const char *fetched_files(const CtlReplay *replay);
static bool check_end(CtlReplay *replay);
static bool check_repetition(CtlReplay *replay);
static uint32 new_timeline(const CtlReplay *replay);

bool
ctl_plan_replay(CtlReplay *replay, const CtlTarget *target)
{
	CtlStanza  *stanza = pg_malloc(sizeof(CtlStanza));
	CtlTarget	checked = *target;

	*stanza = ctl_read_stanza(NULL);
	replay->stanza = stanza;

	/* a replacement locks the old members out before its recovery */
	checked.checks_all_wal |= replay->replaces_source;
	if (ctl_plan_recovery(&replay->recovery, stanza, &checked, replay->allows_loss))
		return true;
	replay->is_refused = !replay->recovery.is_unreadable;
	return false;
}

bool
ctl_fetch_backup(CtlReplay *replay)
{
	const char *directory = replay->directory;
	int			major;

	if (!prepare_directory(replay))
		return false;

	/* "restore_command" needs these too, and must not take a member's locks */
	(void) setenv("PGBACKREST_PG1_PATH", directory, 1);
	(void) setenv("PGBACKREST_SPOOL_PATH", replay->spool, 1);
	(void) setenv("PGBACKREST_LOCK_PATH", psprintf("%s/lock", replay->spool), 1);
	ctl_print_recovery(&replay->recovery);
	if (!ctl_restore_files(&replay->recovery, directory, replay->allows_loss, replay->tablespaces == NULL ?
						   CTL_WORDS(NULL) :
						   CTL_WORDS("--tablespace-map-all", replay->tablespaces, "--reset-tablespace-map", "--reset-link-map",
									 "--no-link-all", "--reset-recovery-option")))
		return false;
	major = ctl_number_of(ctl_read_or_empty(ctl_paths(directory)->version_file));
	replay->is_refused = major != PG_MAJORVERSION_NUM;
	if (replay->is_refused)
		return ctl_fail("the backup needs PostgreSQL %d, but this pgraftctl belongs to PostgreSQL " PG_MAJORVERSION, major);
	return ctl_raise_limits(&replay->limits, directory) || ctl_fail("could not read the control file of the backup");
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

CtlSettings
ctl_isolating_settings(const CtlReplay *replay)
{
	static const char *const fixed[][2] = {
		{"port", CTL_REPLAY_PORT}, {"listen_addresses", ""}, {"ssl", "off"}, {"unix_socket_permissions", "0700"},
		{"logging_collector", "off"}, {"log_destination", "stderr"}, {"synchronous_standby_names", ""},
		{"pgraft.node_id", "0"}, {"pgraft.mode", "consensus"}, {"pgraft.http_port", "0"},
		{"max_worker_processes", "0"}, {"max_logical_replication_workers", "0"},
		{"archive_command", ""}, {"archive_library", ""}, {"archive_cleanup_command", ""}, {"recovery_end_command", ""}
	};
	CtlSettings settings = {0};

	for (size_t i = 0; i < lengthof(fixed); i++)
		ctl_put_setting(&settings, fixed[i][0], fixed[i][1]);
	ctl_put_setting(&settings, "archive_mode", replay->replaces_source ? "on" : "off");
	ctl_put_limits(&settings, &replay->limits);
	return settings;
}

bool
ctl_replay_archive(CtlReplay *replay)
{
	const CtlRecovery *recovery = &replay->recovery;
	const char *last_commit;

	if (!recover(replay))
		return false;

	/* the directory's own path can be too long for a socket */
	replay->connection = ctl_connect_string(psprintf("host=/proc/%d/cwd port=" CTL_REPLAY_PORT " dbname=postgres"
													 " options='-c default_transaction_read_only=off -c log_statement=none"
													 " -c log_min_duration_statement=-1 -c role=none%s'", (int) replay->postmaster.pid,
													 PG_MAJORVERSION_NUM >= 17 ? " -c event_triggers=off" : ""));
	if (replay->connection == NULL ||
		!(ctl_has_target(&recovery->target) ? check_repetition(replay) : check_end(replay)))
	{
		(void) ctl_end_child(&replay->postmaster, SIGINT);
		return false;
	}
	if (recovery->backup != NULL)
		ctl_fetch_newer_dump(replay->directory, recovery->database, fetched_files(replay),
							 recovery->target.seconds);
	replay->required = ctl_required_settings(&replay->limits, replay->connection, replay->directory);
	last_commit = ctl_value(ctl_try_query(replay->connection, "SELECT pg_last_xact_replay_timestamp()", 0, NULL, CTL_USER_TIMEOUT));
	if (last_commit != NULL)
		ctl_progress("The last restored transaction ended at %s.\n", last_commit);
	return true;
}

/*
 * Runs the recovery, and continues it if it has failed after the source had raised a limit.  PostgreSQL
 * removes recovery.signal before the end, and a start without that file would pass the target.
 */
static bool
recover(CtlReplay *replay)
{
	const CtlRecovery *recovery = &replay->recovery;
	bool		had_signal = ctl_exists(replay->directory, "recovery.signal");

	if (!ctl_write_file(psprintf("%s/" HBA_FILE, replay->directory), "local all all trust\n", 0600))
		return false;
	ctl_progress("Replaying the archive ...\n");
	while (!run_recovery(replay))
	{
		if (had_signal && !ctl_exists(replay->directory, "recovery.signal"))
		{
			pg_log_error("the server has stopped at the end of its recovery");
			pg_log_error_hint("See its messages above, and retry the command.");
			return false;
		}
		if (!ctl_end_requested && ctl_raise_limits(&replay->limits, replay->directory))
		{
			ctl_progress("Continuing with the higher limits that the WAL has recorded ...\n");
			continue;
		}
		replay->is_refused = true;
		pg_log_error("the recovery has failed");
		pg_log_error_hint("See the server's messages above.  If the backup is damaged, choose an older one from \"pgbackrest info\".");
		if (recovery->target.time != NULL && !recovery->stop.is_reached &&
			ctl_has_line(fetched_files(replay), recovery->last_segment))
			ctl_explain_missed_target(recovery, true);
		return false;
	}
	return true;
}

/*
 * Starts the server, and waits without a limit.  Without hot standby, it is ready only after recovery.  It
 * must not restart itself after a crash, when recovery.signal may be gone.
 */
static bool
run_recovery(CtlReplay *replay)
{
	const char *directory = replay->directory;
	const char *fetch = ctl_read_setting(directory, "restore_command");
	CtlSettings settings = ctl_isolating_settings(replay);
	char	  **argv = ctl_more_arguments(CTL_WORDS(ctl_find_program("postgres"), "-D", directory),
										  CTL_WORDS("--unix_socket_directories=.", "--hot_standby=off",
													"--recovery_target_action=promote", "--recovery_min_apply_delay=0",
													"--restart_after_crash=off"));

	if (fetch != NULL && replay->recovery.repositories != NULL)
		fetch = ctl_restrict_command(fetch, replay->recovery.repositories);
	ctl_put_setting(&settings, "data_directory", directory);
	ctl_put_setting(&settings, "hba_file", psprintf("%s/" HBA_FILE, directory));
	ctl_put_setting(&settings, "restore_command", psprintf("%s && echo %%f >>" FETCHED_LIST, fetch != NULL ? fetch : "false"));
	if (replay->recovery.backup != NULL)
		ctl_put_target(&settings, &replay->recovery);
	for (int i = 0; i < settings.n; i++)
		argv = ctl_more_arguments(argv, CTL_WORDS(psprintf("--%s=%s", settings.names[i], settings.values[i])));
	replay->postmaster = (CtlChild) {.output = CTL_OUTPUT_LOGGED, .lifetime = CTL_STOPS_WITH_US};
	(void) ctl_spawn_postmaster(&replay->postmaster, argv, directory);
	while (!ctl_await_child(&replay->postmaster, CTL_POLL_MS))
		if (ctl_is_ready(directory) && !ctl_exists(directory, "recovery.signal"))
			return true;
	return false;
}

/* Returns the names of the files that recovery has read from the archive, one in each line. */
static const char *
fetched_files(const CtlReplay *replay)
{
	return ctl_read_or_empty(psprintf("%s/" FETCHED_LIST, replay->directory));
}

/*
 * Checks that recovery has reached the planned end.  PostgreSQL takes a damaged file for the end of the
 * archive.
 */
static bool
check_end(CtlReplay *replay)
{
	const char *last_segment = replay->recovery.last_segment;
	const char *gap;

	if (last_segment[0] == '\0' || ctl_has_line(fetched_files(replay), last_segment))
		return true;
	gap = psprintf("recovery has ended at a gap after %s, but the archive has %s",
				   ctl_value_or_empty(ctl_query(replay->connection, "SELECT pg_last_wal_replay_lsn()", 0, NULL, CTL_OR_EXIT)),
				   last_segment);
	if (replay->allows_loss)
	{
		pg_log_warning("%s", gap);
		return true;
	}
	replay->is_refused = true;
	pg_log_error("%s", gap);
	pg_log_error_hint("Replace the damaged WAL in the repository, and retry the command.  To lose what follows the gap, add --allow-data-loss.");
	return false;
}

/* Refuses to take a cluster back to the same point again, because the target may be left in a script. */
static bool
check_repetition(CtlReplay *replay)
{
	const char *history;
	const char *reason;

	if (!ctl_read_own_history(replay->directory, new_timeline(replay), &history))
		return false;

	/* the reason has the time or the position of the stop */
	reason = pgraft_last_switch_reason(history);
	if (!replay->replaces_source || replay->allows_loss || reason == NULL ||
		strstr(replay->recovery.later_restores, psprintf("\t%.*s\n", (int) strcspn(reason, "\n"), reason)) == NULL)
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

/* The update comes last, so that a copy is isolated before an event trigger can run. */
bool
ctl_end_replay(CtlReplay *replay)
{
	static const char *const of_recovery[] = {"restore_command", "recovery_target*", NULL};
	const CtlPaths *paths = ctl_paths(replay->directory);
	char	   *automatic;

	ctl_update_old_objects(replay->connection);
	PQfinish(replay->connection);
	if (ctl_end_child(&replay->postmaster, SIGINT) != 0)
		return ctl_fail("could not shut down the server in \"%s\"", replay->directory);
	(void) ctl_remove_tree(replay->spool);
	return ctl_extract_mirror(replay->directory, replay->allows_loss) &&
		ctl_remove_file(psprintf("%s/" HBA_FILE, replay->directory)) &&
		ctl_remove_file(psprintf("%s/" FETCHED_LIST, replay->directory)) &&
		ctl_remove_file(paths->start_options) && ctl_read_file(paths->auto_conf, &automatic) &&
		ctl_replace_file(paths->auto_conf, ctl_conf_remove(automatic, of_recovery)) &&
		(access(paths->cluster_conf, F_OK) != 0 || ctl_replace_file(paths->cluster_conf, ""));
}

bool
ctl_start_replayed(CtlReplay *replay, const char *log_file)
{
	const char *directory = replay->directory;

	replay->postmaster = (CtlChild) {.output = CTL_OUTPUT_LOGGED, .log_file = log_file,
									 .lifetime = CTL_DETACHED};
	(void) ctl_spawn_postmaster(&replay->postmaster, CTL_WORDS(ctl_find_program("postgres"), "-D", directory), directory);
	while (!ctl_await_child(&replay->postmaster, CTL_POLL_MS))
		if (ctl_is_ready(directory))
			return true;
	return ctl_fail("the server has not started; see \"%s\"", log_file);
}
