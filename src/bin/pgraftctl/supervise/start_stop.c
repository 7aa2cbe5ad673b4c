/*-------------------------------------------------------------------------
 *
 * start_stop.c
 *	  pgraftctl start and stop: start and stop the server on this machine through whoever manages it.
 *
 * A server that is stopped behind the back of "pgraftctl run" or systemd may start again, and one
 * that is started there is out of their control.  So the request goes to the outermost
 * manager: the service, else the supervisor, else the postmaster.
 *
 * A member accepts connections before it has done anything that can fail.  Only then does a standby
 * get and replay the WAL that it has missed, and a primary get promoted.  So the watch lasts until
 * that is done.  A member that finds no primary is watched only briefly: the operator may be about
 * to start the others.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/supervise/start_stop.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/options.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "repair/repair.h"
#include "server/gate.h"
#include "supervise/supervise.h"
#include "util/spawn.h"

#define IDLE_MS 1000			/* for a server that gets no WAL */
#define LONGEST_MS 5000
#define MEGABYTE (1024 * 1024)
#define LEAST_FREE_BYTES (16 * MEGABYTE)	/* a WAL segment of the usual size */

static int	run_start(CtlOptions *options);
static int	await_start(const CtlOptions *options, bool managed, bool disk_is_full);
static bool start_unmanaged(const CtlOptions *options);
static bool is_disabled(const char *directory);
static int	run_stop(CtlOptions *options);
static int	stop_unmanaged(const CtlOptions *options);
static int	await_stop(const CtlOptions *options);
static int	report_timeout(const CtlOptions *options, const char *state);
static bool is_up(const char *directory);
static bool is_down(const char *directory);
static bool is_settled(const char *directory);
static bool warn_of_full_disk(const char *data_directory);
static bool survives_start(const char *data_directory, bool disk_is_full);
static bool works(const char *data_directory, PGconn **connection, char **goal);

const CtlCommand ctl_cmd_start = {
	.name = "start",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "start a server",
	.details = "Starts the server in `DIR` in the background, and waits until it has started.  Then it "
	"watches the server until it works as the primary or has caught up as a standby, for a few seconds at "
	"most, and fails if the server stops meanwhile.  A server that is already running is not an error.\n"
	"If an enabled systemd service runs this directory, the command starts that service with `sudo`.  "
	"If `pgraftctl run` supervises the directory, it waits until the supervisor has started the server."
	"  It does not start a supervisor, or a Debian cluster that is `disabled` in "
	"`start.conf`.",
	.example = "start --cluster 15/main",
	.options = {CTL_OPTS_SERVER, &ctl_opt_timeout},
	.server = CTL_OWNS_SERVER,
	.run = run_start
};

const CtlCommand ctl_cmd_stop = {
	.name = "stop",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "stop a server, and its supervisor",
	.details = "Stops the server in `DIR` with a checkpoint and a fast shutdown, and waits until it has stopped.  A server "
	"that is already stopped is not an error.  If the server is the primary, another member takes over, "
	"unless the cluster is paused.  Under pgraft's systemd units that is a switchover, and otherwise a failover.\n"
	"If a systemd service runs the server, the command stops that service with `sudo`.  If "
	"`pgraftctl run` supervises the server, it stops that, too, so that the server stays "
	"stopped.",
	.example = "stop -D /srv/pg/data",
	.options = {CTL_OPTS_SERVER, &ctl_opt_timeout},
	.server = CTL_OWNS_SERVER,
	.run = run_stop
};

/* Starts the server, and waits until it has started.  A server that runs is not an error. */
static int
run_start(CtlOptions *options)
{
	const char *directory = options->data_directory;
	char	   *unit;
	int			code;
	bool		disk_is_full;

	if (is_up(directory))
	{
		printf("The server in \"%s\" is already running.\n", directory);
		return CTL_OK;
	}
	disk_is_full = warn_of_full_disk(directory);

	/* a supervisor without a server either starts one, or is about to exit */
	if (!ctl_await_server(directory, is_settled,
						  "the server to start or to stop", CTL_SECONDS(options->timeout_seconds)))
		return report_timeout(options, "running");
	if (!is_down(directory))
		return await_start(options, true, disk_is_full);
	unit = ctl_unit_of(options->data_directory, options->packaged, CTL_ANY_UNIT);
	if (unit == NULL || ctl_runs_in_unit(unit))
		return start_unmanaged(options) ? await_start(options, false, disk_is_full) : CTL_FAILED;
	if (!ctl_queue_start(directory, options->packaged, unit))
		return CTL_FAILED;
	code = await_start(options, true, disk_is_full);
	if (code == CTL_OK)
		(void) ctl_wait_for_job(unit, options->timeout_seconds);
	return code;
}

/*
 * Waits until the server has started, and has survived its first moments.  Returns the exit code.
 * `managed` is false if this process has started it.  A supervisor also stops a server in order to
 * repair it, so its next start counts.
 */
static int
await_start(const CtlOptions *options, bool managed, bool disk_is_full)
{
	const char *directory = options->data_directory;
	CtlWait		wait = ctl_begin_wait("the server to keep running",
									  CTL_SECONDS(options->timeout_seconds), 0);

	do
	{
		if (managed && !ctl_await_server(directory, is_up,
										 "the server to start", ctl_wait_left_ms(&wait)))
			return report_timeout(options, "running");
		if (survives_start(directory, disk_is_full))
		{
			printf("The server in \"%s\" is running.\n", directory);
			return CTL_OK;
		}
	} while (managed && ctl_supervisor_pid(directory) != 0 && ctl_keep_waiting(&wait));
	pg_log_error("the server in \"%s\" has started, but stopped again", directory);
	ctl_explain_failed_start(directory);
	return CTL_FAILED;
}

/* Starts the server from this process.  Returns false after an error message. */
static bool
start_unmanaged(const CtlOptions *options)
{
	const char *directory = options->data_directory;

	/* the gate refuses a directory without data, which gets no lock file */
	return !is_disabled(directory) && (!ctl_has_data(directory) || ctl_lock_supervisor(directory)) &&
		ctl_start_member(directory, PGRAFT_FOR_START, NULL, options->timeout_seconds);
}

/* Returns true after an error message if Debian's start.conf forbids the start, or cannot be read. */
static bool
is_disabled(const char *directory)
{
	char	   *path = psprintf("%s/start.conf", ctl_parent(ctl_main_file(directory)));
	const char *text;
	char	   *rest;
	char	   *line;

	if (!ctl_read_if_present(path, &text))
		return true;
	rest = pg_strdup(text);
	while ((line = strsep(&rest, "\n")) != NULL)
		if (strncmp(line + strspn(line, " \t"), "disabled", 8) == 0)
		{
			pg_log_error("the cluster is disabled in \"%s\"", path);
			pg_log_error_hint("Write \"auto\" or \"manual\" into that file.");
			return true;
		}
	return false;
}

/* Stops the server and its supervisor, and waits for both.  A stopped server is not an error. */
static int
run_stop(CtlOptions *options)
{
	const char *directory = options->data_directory;
	pid_t		supervisor = ctl_supervisor_pid(directory);
	pid_t		leader = supervisor == 0 && ctl_server_is_running(directory) ?
		ctl_server_pid(directory) : supervisor;
	CtlManager	manager = ctl_find_manager(directory, leader);
	const char *lock;

	if (leader == 0)
		return ctl_read_if_present(ctl_paths(directory)->pid_file, &lock) ?
			stop_unmanaged(options) : CTL_FAILED;
	if (leader == 1)
	{
		pg_log_error("the server in \"%s\" is the main process of a container", directory);
		pg_log_error_hint("Stop the container.");
		return CTL_FAILED;
	}
	ctl_warn_of_slots_at_stop(directory);
	ctl_checkpoint_before_stop(directory, options->timeout_seconds / 2);
	if (manager.ends_with_process && !ctl_runs_in_unit(manager.unit))
	{
		if (ctl_queue_stop(&manager))
			return await_stop(options);

		/* Debian's service does not start the server again */
		if (strncmp(manager.unit, "postgresql@", 11) != 0)
		{
			pg_log_error("could not stop service %s, which runs this server", manager.unit);
			pg_log_error_hint("Run \"%s\".", ctl_manager_command(&manager, directory, "stop"));
			return CTL_FAILED;
		}
	}
	supervisor = ctl_supervisor_pid(directory);
	if (supervisor == 0)
		return stop_unmanaged(options);
	if (kill(supervisor, SIGTERM) != 0 && errno != ESRCH)
		pg_fatal("could not signal \"pgraftctl run\", process %d: %m", (int) supervisor);
	printf("Stopping \"pgraftctl run\", process %d, with its server ...\n", (int) supervisor);
	return await_stop(options);
}

/* The lock keeps this from disturbing a repair, which would also start the server again. */
static int
stop_unmanaged(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlLocalMember member;

	ctl_inspect_without_settings(directory, &member);
	ctl_exit_unless(ctl_check_member(&member, PGRAFT_FOR_STOP));
	if (member.facts.has[PGRAFT_HAS_FINISHED_UPGRADE] && ctl_server_is_running(member.upgrade.new_directory))
		pg_log_warning("this member was upgraded, and keeps running in \"%s\"", member.upgrade.new_directory);
	ctl_exit_unless(ctl_lock_supervisor(directory));
	if (ctl_server_is_running(directory) &&
		ctl_stop_server_within(directory, options->timeout_seconds) != CTL_OK)
		return CTL_FAILED;
	return await_stop(options);
}

/* Waits until the server has stopped, and says so.  Returns the exit code. */
static int
await_stop(const CtlOptions *options)
{
	if (!ctl_await_server(options->data_directory, is_down,
						  "the server to stop", CTL_SECONDS(options->timeout_seconds)))
		return report_timeout(options, "stopped");
	printf("The server in \"%s\" is stopped.\n", options->data_directory);
	return CTL_OK;
}

/* Reports that the server has not reached a state in time.  Returns the exit code. */
static int
report_timeout(const CtlOptions *options, const char *state)
{
	pg_log_error("the server in \"%s\" is not %s after %d s", options->data_directory, state, options->timeout_seconds);
	pg_log_error_detail("The outcome is unknown.  The request is not cancelled.");
	pg_log_error_hint("See the log of the server or of its supervisor, and use --timeout to wait longer.");
	return CTL_UNKNOWN;
}

static bool
is_up(const char *directory)
{
	return ctl_server_is_running(directory) && ctl_has_started(directory);
}

static bool
is_down(const char *directory)
{
	return ctl_supervisor_pid(directory) == 0 && !ctl_server_is_running(directory);
}

static bool
is_settled(const char *directory)
{
	return ctl_server_is_running(directory) || ctl_supervisor_pid(directory) == 0;
}

/* Warns if a disk of the server is nearly full.  Returns whether one is. */
static bool
warn_of_full_disk(const char *data_directory)
{
	const char *const paths[] = {data_directory, ctl_paths(data_directory)->wal};

	for (size_t i = 0; i < lengthof(paths); i++)
	{
		PgraftRoom	room;

		if (!pgraft_measure_room(paths[i], &room) || pgraft_room_takes(&room, LEAST_FREE_BYTES))
			continue;
		if (room.free_inodes == 0)
			pg_log_warning("the disk of \"%s\" has no free inodes", paths[i]);
		else
			pg_log_warning("the disk of \"%s\" has only %d MB of free space", paths[i],
						   (int) (room.free_bytes / MEGABYTE));
		pg_log_warning_hint("Free some disk space, or enlarge the disk.  A full disk stops the server.");
		return true;
	}
	return false;
}

/*
 * Watches a server that has just started, until it works or for a few seconds.  With `disk_is_full` it
 * watches for the whole time.  Returns false, without a message, if the server has stopped.
 */
static bool
survives_start(const char *data_directory, bool disk_is_full)
{
	pid_t		postmaster = ctl_server_pid(data_directory);
	CtlWait		wait = ctl_begin_wait(NULL, LONGEST_MS, CTL_TIGHT_POLL_MS);
	PGconn	   *connection = NULL;
	char	   *goal = NULL;
	bool		alive;

	for (;;)
	{
		bool		done = works(data_directory, &connection, &goal);

		/* a server that admits no session may be going down */
		wait.limit_ms = disk_is_full || connection == NULL || goal != NULL ? LONGEST_MS : IDLE_MS;
		wait.poll_ms = connection != NULL ? CTL_TIGHT_POLL_MS : CTL_SLOW_POLL_MS;
		alive = ctl_server_pid(data_directory) == postmaster && ctl_server_is_running(data_directory);
		if (!alive || (done && !disk_is_full) || !ctl_keep_waiting(&wait))
			break;
	}
	PQfinish(connection);
	return alive && ctl_has_started(data_directory);
}

/*
 * Returns whether the server has taken up its role.  Keeps the session in *connection.  *goal
 * becomes the position that the primary had when it first sent WAL.
 */
static bool
works(const char *data_directory, PGconn **connection, char **goal)
{
	CtlState	state;

	if (*connection == NULL)
		*connection = ctl_connect_to_own(data_directory);
	if (PQstatus(*connection) != CONNECTION_OK || !ctl_query_state(*connection, CTL_PROBE_SECONDS, &state))
	{
		/* a server outside HA mode has nothing left to do */
		if (PQstatus(*connection) == CONNECTION_OK && !ctl_is_silent(*connection))
			return true;
		PQfinish(*connection);
		*connection = NULL;
		return false;
	}
	if (state.writes || state.relay_of != 0 || strcmp(state.role, "witness") == 0)
		return true;
	if (state.follows && *goal == NULL)
		*goal = ctl_value(ctl_try_query(*connection, "SELECT latest_end_lsn FROM pg_catalog.pg_stat_wal_receiver", 0, NULL, CTL_PROBE_SECONDS));
	return *goal != NULL &&
		ctl_value(ctl_try_query(*connection, psprintf("SELECT 1 WHERE pg_catalog.pg_last_wal_replay_lsn() >= '%s'", *goal), 0, NULL,
								CTL_PROBE_SECONDS)) != NULL;
}
