/*-------------------------------------------------------------------------
 *
 * new_server.c
 *	  Starts a member's new server, and finishes its upgrade.
 *
 * The new primary requests that the cluster continue with its data (src/ha/restored.c).  It holds its clients
 * while this command has locked that request (src/ha/upgrade.c).  All steps can be repeated.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/new_server.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "pgraft/restored.h"

#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/gate.h"
#include "upgrade/upgrade.h"

static int	finish_primary(const CtlOptions *options, const CtlOptions *there, CtlUpgrade *upgrade);
static void await_standby(const CtlOptions *there, CtlWait *wait);
static bool record_success(CtlUpgrade *upgrade, const char *role);
static bool start_server(const CtlOptions *there, const CtlUpgrade *upgrade);
static bool run_rejoin(const CtlOptions *there, char *option);
static bool follows(const char *data_directory);
static int	ask_for_retry(void);

int
ctl_finish_upgrade(const CtlOptions *options, CtlUpgrade *upgrade)
{
	CtlOptions	there = *options;
	CtlUpgrade	reverse = ctl_reverse_upgrade(upgrade);

	/* of an undo that came too late, or of an earlier way back */
	if (!ctl_forget_upgrade(&reverse))
		return ask_for_retry();
	there.data_directory = upgrade->new_directory;
	if (!upgrade->follows)
		return finish_primary(options, &there, upgrade);
	if (!ctl_start_standby(options, upgrade) ||
		!record_success(upgrade, ctl_is_witness(upgrade->new_directory) ? "is a witness" : "streams from the primary"))
		return ask_for_retry();
	(void) ctl_remove_work(upgrade);
	return CTL_OK;
}

/* Lets the new server become the primary, and the clients return.  Returns the exit code. */
static int
finish_primary(const CtlOptions *options, const CtlOptions *there, CtlUpgrade *upgrade)
{
	int			hold = open(pgraft_member_file_path(upgrade->new_consensus,
													PGRAFT_FILE_RESTORED), O_RDONLY | O_CLOEXEC);
	CtlWait		wait;
	bool		is_primary;
	bool		has_statistics = false;
	bool		updated;

	/* the journal lets a supervisor start the server */
	is_primary = (hold < 0 || flock(hold, LOCK_EX) == 0) &&
		ctl_record_upgrade(upgrade, CTL_UPGRADE_STARTED) &&
		start_server(there, upgrade) && ctl_wait_until_primary(there);
	wait = ctl_begin_wait("planner statistics", CTL_SECONDS(PGRAFT_UPGRADE_HOLD_SECONDS), CTL_TIGHT_POLL_MS);
	if (is_primary && upgrade->stopped_at != 0)
		has_statistics = ctl_analyze_quickly(upgrade, &wait);
	if (is_primary && upgrade->has_standbys)
		await_standby(there, &wait);
	if (hold >= 0)
		close(hold);
	if (!is_primary)
		return ctl_can_undo(upgrade) ? ctl_abort_upgrade(options, upgrade, false) : ask_for_retry();
	if (upgrade->stopped_at != 0)
		ctl_progress("Clients can write again, after %.1f s.\n", (double) (ctl_now_ms() - upgrade->stopped_at) / 1000);
	if (upgrade->paused && !ctl_resume_cluster(there))
		return ask_for_retry();
	updated = ctl_update_extensions(upgrade);
	if (!record_success(upgrade, "is the primary"))
		return ask_for_retry();
	if (options->keep != NULL)
		printf("On member %s, \"pgraftctl upgrade --finish\" completes the upgrade, and \"pgraftctl upgrade --back\" rolls it back.\n", options->keep);
	ctl_analyze(upgrade, has_statistics);
	(void) ctl_remove_work(upgrade);
	if (updated)
		return CTL_OK;

	/*
	 * an extension's old SQL may not work with its new library, so a script
	 * must not continue unaware
	 */
	pg_log_error("the server was upgraded and accepts writes, but not all extensions could be updated");
	pg_log_error_hint("Update them as the messages above say.  Then run \"pgraftctl upgrade\" on the other members.");
	return CTL_FAILED;
}

/* Waits until commits rely on a standby.  At the deadline, says what happens to them instead. */
static void
await_standby(const CtlOptions *there, CtlWait *wait)
{
	PGconn	   *connection = ctl_connect_string(ctl_running_conninfo(there));
	const char *mode = ctl_value_or_empty(ctl_try_query(connection, "SHOW pgraft.synchronous_mode", 0, NULL, CTL_ANSWER_SECONDS));

	wait->what = "a synchronous standby";
	while (ctl_value(ctl_try_query(connection, "SELECT 1 FROM pg_catalog.pg_stat_replication WHERE sync_state = 'quorum'",
								   0, NULL, CTL_ANSWER_SECONDS)) == NULL)
	{
		if (!ctl_keep_waiting(wait))
		{
			pg_log_warning("no standby has followed within %d s", PGRAFT_UPGRADE_HOLD_SECONDS);
			pg_log_warning_detail("\"pgraft.synchronous_mode\" is %s, so commits %s until one does.", mode,
								  strcmp(mode, "strict") == 0 ? "wait" : "have only one copy");
			break;
		}
	}
	PQfinish(connection);
}

/* Records and prints that the upgrade of this server is complete. */
static bool
record_success(CtlUpgrade *upgrade, const char *role)
{
	if (!ctl_record_upgrade(upgrade, CTL_UPGRADE_DONE))
		return false;
	ctl_dismiss_watchdog();
	ctl_remove_old_state_files(upgrade);
	printf("Done.  This server runs PostgreSQL %s, with its data in \"%s\", and %s.\n", upgrade->major, upgrade->new_directory, role);
	if (upgrade->old_unit[0] != '\0' && upgrade->unit[0] == '\0')
		printf("Change the service \"%s\": it must start PostgreSQL %s with this directory.\n", upgrade->old_unit, upgrade->major);
	ctl_progress("When you no longer need the old data, remove \"%s\".\n", upgrade->directory);
	return true;
}

bool
ctl_start_standby(const CtlOptions *options, const CtlUpgrade *upgrade)
{
	CtlOptions	there = *options;
	int64		ms = options->timeout_seconds * 1000L;
	bool		is_supervised = ctl_is_supervised(upgrade->directory) ||
		ctl_is_supervised(upgrade->new_directory);

	there.data_directory = upgrade->new_directory;
	if (start_server(&there, upgrade) && ctl_await_server(there.data_directory, follows,
														  "the server to stream from the primary", ms))
		return true;

	/* a supervisor repairs its server by itself */
	if (upgrade->is_converted && !is_supervised && run_rejoin(&there, NULL) &&
		ctl_await_server(there.data_directory, follows,
						 "the server to stream from the primary", ms))
		return true;
	return ctl_fail("the server in \"%s\" does not stream from the primary", there.data_directory);
}

/* Starts the new server unless it runs.  A supervisor of the old one does that itself (ctl_await_upgrade). */
static bool
start_server(const CtlOptions *there, const CtlUpgrade *upgrade)
{
	const char *directory = there->data_directory;

	ctl_use_programs(upgrade->bindir);
	if (ctl_server_is_running(directory))
		return true;
	if (ctl_is_supervised(upgrade->directory) || ctl_is_supervised(directory))
		return ctl_await_server(directory, ctl_server_is_running,
								"the server to start", CTL_SECONDS(there->timeout_seconds)) ||
			ctl_fail("the server in \"%s\" did not start in time", directory);
	if (upgrade->follows && ctl_repair_was_interrupted(directory) && !run_rejoin(there, "--no-start"))
		return false;
	ctl_progress("Starting PostgreSQL %s ...\n", upgrade->major);

	/* "pg_ctl restart" needs the options of a start before */
	return ctl_recorded_manager(directory, upgrade->unit).kind == CTL_BY_HAND ?
		ctl_start_member(directory, PGRAFT_FOR_UPGRADE, NULL, there->timeout_seconds) :
		ctl_restart_member(directory, PGRAFT_FOR_UPGRADE, upgrade->unit, there->timeout_seconds);
}

/* Runs "rejoin" of the new version, with one more option or NULL.  Returns whether it has succeeded. */
static bool
run_rejoin(const CtlOptions *there, char *option)
{
	char	   *argv[] = {
		ctl_find_program("pgraftctl"), "rejoin", "--yes", "-t", psprintf("%d", there->timeout_seconds),
		"-D", unconstify(char *, there->data_directory), option, NULL
	};

	return ctl_run(argv, CTL_LONG_WORK) == 0;
}

/* Returns whether the server streams, or is a witness. */
static bool
follows(const char *data_directory)
{
	CtlOwn		own;

	ctl_poll_own(data_directory, &own);
	return own.follows || (own.role != NULL && strcmp(own.role, "witness") == 0);
}

/* Adds the hint for an upgrade that cannot be undone.  Returns the exit code. */
static int
ask_for_retry(void)
{
	pg_log_error_hint("See the server log, and retry the command to finish the upgrade.");
	return CTL_FAILED;
}
