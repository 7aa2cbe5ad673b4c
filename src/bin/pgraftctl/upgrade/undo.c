/*-------------------------------------------------------------------------
 *
 * undo.c
 *	  Stops the old server so that it can come back, and brings it back after a failure.
 *
 * The old and the new database share their files of tables.  A new primary changes none of them before its
 * promotion, because it starts as a standby and has no WAL to replay.  So the upgrade can be undone until
 * then.
 *
 * A command that is killed cannot undo anything.  So it starts a watchdog: a shell in a session of its
 * own, which waits for a line on a pipe.  If the pipe ends without one, the watchdog undoes the upgrade,
 * or else finishes it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/undo.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/note.h"
#include "utils/pidfile.h"

#include "pgraft/restored.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/gate.h"
#include "upgrade/upgrade.h"

#define WATCHDOG "read -r line <\"$0\" && exit; exec >\"$1\" 2>&1; shift; \"$@\" --undo || exec \"$@\""
#define WATCHDOG_LOG "%s.upgrade.log"
#define FIRST_CHECKPOINT "%s/first-checkpoint"	/* in the work directory */

static void handle_interrupt(int signal_number);
static void end_shutdown(const char *data_directory, int seconds);
static bool has_stopped(const char *data_directory);
static char *new_checkpoint(const CtlUpgrade *upgrade);
static bool has_a_role(const char *data_directory);
static bool roll_back(CtlUpgrade *upgrade, int seconds);
static void undo_if_abandoned(CtlUpgrade *upgrade, int seconds);
static void supervise_new_server(const CtlOptions *options, const CtlUpgrade *upgrade,
								 const char *notify_socket);

static int	watchdog = -1;		/* the pipe to it */
static const char *farewell;

/* ----------------------------------------------------------------
 * The beginning
 * ----------------------------------------------------------------
 */

void
ctl_lock_upgrade(const char *data_directory, int seconds)
{
	int			fd = open(data_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	CtlWait		wait = ctl_begin_wait("an interrupted upgrade to be undone", 0, CTL_POLL_MS);

	/* a supervisor tests the lock, and a watchdog is worth waiting for */
	while (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) != 0)
	{
		wait.limit_ms = CTL_SECONDS(access(psprintf(WATCHDOG_LOG, data_directory), F_OK) == 0 ? seconds : 1);
		if (!ctl_keep_waiting(&wait))
			pg_fatal("another \"pgraftctl upgrade\" is working on \"%s\"", data_directory);
	}
}

bool
ctl_begin_upgrade(const CtlOptions *options, CtlUpgrade *upgrade)
{
	CtlChild	child = {.output = CTL_OUTPUT_LOGGED, .log_file = "/dev/null", .lifetime = CTL_DETACHED, .environment = CTL_ORIGINAL_ENVIRONMENT};
	int			ends[2];
	char	   *argv[] = {
		"sh", "-c", WATCHDOG, NULL, psprintf(WATCHDOG_LOG, upgrade->directory), ctl_program_of(upgrade->old_bindir, "pgraftctl"),
		"upgrade", "-D", upgrade->directory, "-t", psprintf("%d", options->timeout_seconds),
		options->user != NULL ? "-U" : NULL, unconstify(char *, options->user), NULL
	};

	if (pipe(ends) != 0 || fcntl(ends[1], F_SETFD, FD_CLOEXEC) != 0)
		return ctl_fail("could not create pipe: %m");
	argv[3] = psprintf("/dev/fd/%d", ends[0]);
	(void) unlink(argv[4]);
	ctl_spawn(&child, argv);

	/* the other end stays open, so that the line raises no SIGPIPE */
	(void) fcntl(ends[0], F_SETFD, FD_CLOEXEC);
	watchdog = ends[1];
	farewell = psprintf("\nThe upgrade is being undone or finished in the background.  See \"%s\".\n", argv[4]);
	(void) signal(SIGINT, handle_interrupt);
	return ctl_record_upgrade(upgrade, CTL_UPGRADE_BEGUN);
}

/* Handles SIGINT: says that the watchdog takes over, and ends this process. */
static void
handle_interrupt(int signal_number)
{
	ssize_t		written = write(STDERR_FILENO, farewell, strlen(farewell));

	(void) written;
	(void) signal(signal_number, SIG_DFL);
	(void) raise(signal_number);
}

void
ctl_dismiss_watchdog(void)
{
	if (watchdog >= 0 && write(watchdog, "\n", 1) != 1)
		pg_log_warning("could not dismiss the watchdog of the upgrade: %m");
	watchdog = -1;
	(void) signal(SIGINT, SIG_DFL);
}

/*
 * The hold ends with the session, also if this process is killed.  An extension that was not updated lacks
 * it.
 */
PGconn *
ctl_hold_clients(const CtlOptions *options)
{
	PGconn	   *connection = ctl_connect_string(ctl_with_option(ctl_running_conninfo(options), "application_name",
																PGRAFT_UPGRADE_SESSION));
	PGresult   *result = ctl_try_query(connection, "SELECT pgraft_hold_clients()", 0, NULL, CTL_LONG_SECONDS);

	if (PQresultStatus(result) != PGRES_TUPLES_OK && !ctl_is_witness(options->data_directory))
		pg_log_warning("could not pause the clients of proxies and poolers: %s", ctl_reason(connection));
	PQclear(result);
	return connection;
}

bool
ctl_stop_old_server(const CtlOptions *options, PGconn *hold)
{
	bool		stopped = ctl_stop_server(options->data_directory) == CTL_OK;

	PQfinish(hold);
	if (!stopped)
		end_shutdown(options->data_directory, 0);
	return stopped;
}

/* Waits for a shutdown that is under way, and then makes it an immediate one. */
static void
end_shutdown(const char *data_directory, int seconds)
{
	pid_t		postmaster = ctl_server_pid(data_directory);

	if (strcmp(ctl_lock_file_line(data_directory, LOCK_FILE_LINE_PM_STATUS), PM_STATUS_STOPPING) != 0 ||
		ctl_await_server(data_directory, has_stopped,
						 "the server to stop", CTL_SECONDS(seconds)))
		return;
	pg_log_warning("the shutdown of the server in \"%s\" hangs, making it an immediate one", data_directory);
	(void) kill(postmaster, SIGQUIT);
	(void) ctl_await_server(data_directory, has_stopped,
							"the server to stop", CTL_SECONDS(CTL_LONG_SECONDS));
}

/* Returns whether the server does not run. */
static bool
has_stopped(const char *data_directory)
{
	return !ctl_server_is_running(data_directory);
}

/* ----------------------------------------------------------------
 * Undoing
 * ----------------------------------------------------------------
 */

bool
ctl_record_first_checkpoint(const CtlUpgrade *upgrade)
{
	char	   *checkpoint = new_checkpoint(upgrade);

	return checkpoint != NULL ? ctl_write_file(psprintf(FIRST_CHECKPOINT, upgrade->work), checkpoint, 0600) :
		ctl_fail("could not read the control file of \"%s\"", upgrade->new_directory);
}

/* Returns the position of the new database's last checkpoint, or NULL. */
static char *
new_checkpoint(const CtlUpgrade *upgrade)
{
	return ctl_control_value(upgrade->bindir, upgrade->new_directory, "Latest checkpoint location:");
}

/* A promotion has its marker until its checkpoint is complete (src/ha/promote.c), so the order matters. */
bool
ctl_can_undo(const CtlUpgrade *upgrade)
{
	char	   *first = ctl_read_optional(psprintf(FIRST_CHECKPOINT, upgrade->work));
	char	   *last;

	if (first == NULL)
		return upgrade->state < CTL_UPGRADE_STARTED &&
			access(psprintf(FIRST_CHECKPOINT, upgrade->work), F_OK) != 0;
	return !pgraft_member_file_exists(upgrade->new_consensus, PGRAFT_FILE_PROMOTION) &&
		(last = new_checkpoint(upgrade)) != NULL && strcmp(last, first) == 0;
}

int
ctl_abort_upgrade(const CtlOptions *options, CtlUpgrade *upgrade, bool is_success)
{
	if (upgrade->exists)
		(void) ctl_undo_upgrade(options, upgrade);
	else
		(void) ctl_remove_work(upgrade);
	return is_success ? CTL_OK : CTL_FAILED;
}

int
ctl_undo_upgrade(const CtlOptions *options, CtlUpgrade *upgrade)
{
	const char *directory = upgrade->directory;

	ctl_progress("Undoing all changes ...\n");
	if (!roll_back(upgrade, options->timeout_seconds) ||
		(!ctl_server_is_running(directory) && !ctl_is_supervised(directory) &&
		 !ctl_restart_member(directory, PGRAFT_FOR_UPGRADE, upgrade->old_unit, options->timeout_seconds)) ||
		!(ctl_await_server(directory, upgrade->follows ? ctl_has_started : has_a_role,
						   "the old server to start", CTL_SECONDS(options->timeout_seconds)) ||
		  ctl_fail("the server in \"%s\" is not back in time", directory)) ||
		(upgrade->paused && !ctl_resume_cluster(options)) || !ctl_forget_upgrade(upgrade))
	{
		pg_log_error_hint(upgrade->state == CTL_UPGRADE_STARTED ? "To finish the upgrade, run \"%s upgrade -D %s\"." :
						  "To try again, run \"%s upgrade --undo -D %s\".", ctl_program(), ctl_shell_word(directory));
		return CTL_FAILED;
	}
	printf("The server in \"%s\" runs as before.\n", directory);
	return CTL_OK;
}

/* Returns whether the server is the primary again, or knows that an operator has chosen another one. */
static bool
has_a_role(const char *data_directory)
{
	CtlOwn		own;

	ctl_poll_own(data_directory, &own);
	return own.is_primary || own.follows || own.needs_repair;
}

/*
 * Puts the old database back, and lets a supervisor start it.  Returns false after an error message.  If
 * the new server has been promoted meanwhile, the state is STARTED then.
 */
static bool
roll_back(CtlUpgrade *upgrade, int seconds)
{
	char	   *first = psprintf(FIRST_CHECKPOINT, upgrade->work);

	if (access(first, F_OK) == 0)
	{
		if (ctl_can_undo(upgrade) &&
			!(ctl_record_upgrade(upgrade, CTL_UPGRADE_BEGUN) && ctl_leave_new_server(upgrade, seconds)))
			return false;
		if (!ctl_can_undo(upgrade))
			return ctl_record_upgrade(upgrade, CTL_UPGRADE_STARTED) && ctl_fail("the new server has become the primary meanwhile");
		if (!ctl_forget_wal(upgrade->new_consensus) || !ctl_remove_file(first))
			return false;
	}
	ctl_use_programs(upgrade->old_bindir);
	end_shutdown(upgrade->directory, seconds);
	return (upgrade->state != CTL_UPGRADE_BEGUN || ctl_switch_back(upgrade)) &&
		ctl_record_upgrade(upgrade, CTL_UPGRADE_NONE);
}

/* A journal in the opposite direction sends the supervisor back, as the real one has sent it here. */
bool
ctl_leave_new_server(const CtlUpgrade *upgrade, int seconds)
{
	CtlUpgrade	reverse = ctl_reverse_upgrade(upgrade);
	const char *directory = upgrade->new_directory;
	bool		was_supervised = ctl_is_supervised(directory);
	CtlWait		wait = ctl_begin_wait("the new server and its supervisor to stop",
									  CTL_SECONDS(seconds + CTL_LONG_SECONDS), CTL_POLL_MS);

	wait.ignores_signals = true;
	ctl_use_programs(upgrade->bindir);
	if (!ctl_record_upgrade(&reverse, CTL_UPGRADE_STARTED))
		return false;
	while (ctl_server_is_running(directory) || (was_supervised && !ctl_is_supervised(upgrade->directory)))
	{
		if (ctl_wait_is_over(&wait))
			return ctl_fail("the server in \"%s\" or its supervisor does not stop", directory);
		if (ctl_server_is_running(directory) && ctl_stop_server(directory) != CTL_OK)
			end_shutdown(directory, 0);
		(void) ctl_keep_waiting(&wait);
	}
	(void) unlink(ctl_paths(directory)->lock);
	return ctl_forget_upgrade(&reverse);
}

bool
ctl_resume_cluster(const CtlOptions *options)
{
	PGconn	   *connection = ctl_connect_string(ctl_running_conninfo(options));
	bool		done = connection != NULL && ctl_succeeded(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_resume()"), 0, NULL, NULL));

	PQfinish(connection);
	return done;
}

/* ----------------------------------------------------------------
 * Supervisors
 * ----------------------------------------------------------------
 */

bool
ctl_is_supervised(const char *data_directory)
{
	int			fd = open(ctl_paths(data_directory)->lock, O_RDWR | O_CLOEXEC);
	bool		used = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;

	if (fd >= 0)
		close(fd);				/* and the lock is gone */
	return used;
}

bool
ctl_await_upgrade(const CtlOptions *options, const char *notify_socket)
{
	CtlWait		wait = ctl_begin_wait("the upgrade to end", CTL_NO_LIMIT, CTL_FAST_POLL_MS);
	CtlUpgrade	upgrade;

	while (ctl_read_upgrade(options->data_directory, &upgrade, NULL))
	{
		if (!upgrade.exists || upgrade.state == CTL_UPGRADE_NONE)
			return true;
		if (ctl_end_requested)
			return false;
		ctl_keep_all_memory();
		if (upgrade.state == CTL_UPGRADE_BEGUN)
			undo_if_abandoned(&upgrade, options->timeout_seconds);
		else if (upgrade.state != CTL_UPGRADE_RETURNING)
			supervise_new_server(options, &upgrade, notify_socket);
		(void) ctl_keep_waiting(&wait);
	}
	return false;
}

/* Rolls back an upgrade that no command works on, as after a reboot.  The cluster stays paused. */
static void
undo_if_abandoned(CtlUpgrade *upgrade, int seconds)
{
	int			fd = open(upgrade->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	/* the command may have changed the journal before it has ended */
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && ctl_read_upgrade(upgrade->directory, upgrade, NULL) &&
		upgrade->state == CTL_UPGRADE_BEGUN)
	{
		pg_log_warning("an upgrade of the server in \"%s\" was interrupted, undoing it", upgrade->directory);
		pg_log_warning_hint("If the cluster stays paused, run \"%s upgrade --undo -D %s\".", ctl_program(),
							ctl_shell_word(upgrade->directory));
		(void) roll_back(upgrade, seconds);
	}
	if (fd >= 0)
		close(fd);				/* and the lock is gone */
}

/* Executes the supervisor of the new server in this process, so that its service continues. */
static void
supervise_new_server(const CtlOptions *options, const CtlUpgrade *upgrade, const char *notify_socket)
{
	char	   *argv[] = {
		ctl_program_of(upgrade->bindir, "pgraftctl"), "run", "-D", upgrade->new_directory,
		"-t", psprintf("%d", options->timeout_seconds), NULL
	};

	pg_log_info("the server runs PostgreSQL %s now, and its data is in \"%s\"", upgrade->major, upgrade->new_directory);
	pg_log_info("change the service that runs this command to \"%s run -D %s\"", argv[0], ctl_shell_word(upgrade->new_directory));
	if (notify_socket != NULL)
		(void) setenv("NOTIFY_SOCKET", notify_socket, 1);
	ctl_exec(argv);
	pg_log_error("could not execute \"%s\": %m", argv[0]);
	(void) unsetenv("NOTIFY_SOCKET");
}
