/*-------------------------------------------------------------------------
 *
 * process.c
 *	  Starts, polls and stops the postmaster of "pgraftctl run", and tells systemd about it.
 *
 * A server that runs already is taken over.  This happens after "pgraftctl init" and "join", after a manual
 * "pg_ctl restart", and after a supervisor was killed.  Such a server is not a child of this process, so the
 * supervisor watches its process id.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/supervise/process.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "supervise/supervise.h"

#define STOP_POLL_MS 50

static PgraftServerExit classify_exit(const CtlSupervisor *supervisor, int status);
static bool restart_is_over(const char *data_directory);
static void read_clone_request(CtlPolicyHost *host);
static void publish_status(CtlSupervisor *supervisor);
static void restore_pid_file(const char *data_directory, CtlSupervised *server);

bool
ctl_start_supervised(CtlSupervisor *supervisor)
{
	const char *directory = supervisor->host.directory;
	CtlSupervised *server = &supervisor->server;

	server->pid = ctl_server_pid(directory);
	server->had_started = ctl_has_started(directory);
	server->restores = ctl_is_restoring(directory) ||
		pgraft_member_file_exists(supervisor->host.consensus_directory, PGRAFT_FILE_RESTORED);
	server->is_taken_over = ctl_is_server(server->pid, directory);
	if (server->is_taken_over)
	{
		pg_log_info("taking over the server in \"%s\", process %d", directory, (int) server->pid);
		return true;
	}
	if (ctl_is_restoring(directory) && ctl_read_target(directory) != NULL &&
		!pgraft_member_file_exists(supervisor->host.consensus_directory, PGRAFT_FILE_RESTORED))
		ctl_report_restored(directory);
	pg_log_info("starting the server in \"%s\"", directory);
	server->pid = ctl_spawn_member(directory);
	ctl_begin_removing_old_tables(directory);
	return server->pid != 0;
}

/* A postmaster that is only starting can miss a signal, so that is repeated. */
void
ctl_stop_supervised(CtlSupervisor *supervisor)
{
	CtlWait		wait = ctl_begin_wait("the server to stop", CTL_NO_LIMIT, STOP_POLL_MS);
	bool		has_notified = false;

	wait.ignores_signals = true;
	while (supervisor->server.pid != 0)
	{
		if (ctl_end_requested && !has_notified)
		{
			ctl_notify_systemd(supervisor, "STOPPING=1");
			has_notified = true;
		}
		(void) kill(supervisor->server.pid, SIGINT);
		(void) ctl_keep_waiting(&wait);
		ctl_collect_children(supervisor);
	}
	supervisor->host.input.server.exit = PGRAFT_EXIT_OTHER;
}

/* The first process of a container also inherits the children of others. */
void
ctl_collect_children(CtlSupervisor *supervisor)
{
	CtlSupervised *server = &supervisor->server;
	PgraftServerExit how = PGRAFT_EXIT_NONE;
	pid_t		child;
	int			status;

	while ((child = waitpid(-1, &status, WNOHANG)) > 0)
	{
		if (child == server->pid)
			how = classify_exit(supervisor, status);
		else
			ctl_note_exit(&supervisor->copier, child, status);
	}
	if (server->pid != 0 && how == PGRAFT_EXIT_NONE &&
		(server->is_taken_over ? !ctl_is_server(server->pid, supervisor->host.directory) : child < 0))
		how = classify_exit(supervisor, 0);
	if (how == PGRAFT_EXIT_NONE)
		return;
	server->pid = 0;
	supervisor->host.input.server.exit = how;
}

/*
 * Returns how the server has exited.  Only its parent learns the status.  Of any other server, an immediate
 * shutdown looks like a crash.
 */
static PgraftServerExit
classify_exit(const CtlSupervisor *supervisor, int status)
{
	const CtlSupervised *server = &supervisor->server;
	ControlFileData control;

	if (WIFEXITED(status) && WEXITSTATUS(status) == CTL_NOT_EXECUTED)
		return PGRAFT_EXIT_NOT_EXECUTED;
	if (status != 0)
		return PGRAFT_EXIT_FAILED;
	if (!server->is_taken_over)
		return PGRAFT_EXIT_SHUT_DOWN;

	/* a start that fails early leaves the state of the last shutdown */
	if ((server->had_started || server->is_ready) &&
		ctl_read_control(supervisor->host.directory, &control) == CTL_CONTROL_GOOD &&
		(control.state == DB_SHUTDOWNED || control.state == DB_SHUTDOWNED_IN_RECOVERY))
		return PGRAFT_EXIT_SHUT_DOWN;
	return PGRAFT_EXIT_OTHER;
}

/* There is no fixed delay, because systemd would drop a request to start a service that is still active. */
bool
ctl_await_restart(const char *data_directory, int seconds)
{
	CtlUpgrade	upgrade;

	/* an upgrade that is already rolled back also waits for us to start it */
	if (!ctl_read_upgrade(data_directory, &upgrade, NULL) || upgrade.exists)
		return true;
	return !ctl_await_server(data_directory, restart_is_over, "another program to restart the server",
							 CTL_SECONDS(seconds)) ||
		ctl_server_is_running(data_directory);
}

/* Returns false while a "pg_ctl restart" or "pg_ctlcluster restart" may still start the server. */
static bool
restart_is_over(const char *data_directory)
{
	pid_t	   *pids = ctl_all_processes();
	bool		found = false;

	for (int i = 0; pids[i] != 0 && !found; i++)
		found = (ctl_is_program(pids[i], "pg_ctl") || ctl_is_program(pids[i], "pg_ctlcluster")) &&
			ctl_has_argument(pids[i], "restart");
	pg_free(pids);
	return !found || ctl_server_is_running(data_directory);
}

/* The server is ready for systemd when it accepts connections, even if not ours: clients can work then. */
void
ctl_poll_supervised(CtlSupervisor *supervisor)
{
	CtlPolicyHost *host = &supervisor->host;
	CtlSupervised *server = &supervisor->server;

	host->input.server = (PgraftServerFacts) {0};
	if (ctl_server_pid(host->directory) != server->pid)
		return;
	ctl_poll_server(host);
	if (host->input.server.role == PGRAFT_POLLED_STARTING)
		read_clone_request(host);
	if (ctl_end_requested || host->input.server.role == PGRAFT_POLLED_STARTING)
		return;
	if (host->own.answers && !server->is_ready)
		ctl_notify_systemd(supervisor, "READY=1");
	server->is_ready = server->is_ready || host->own.answers;
	if (server->is_ready)
		restore_pid_file(host->directory, server);
	publish_status(supervisor);
	if (!server->has_worked && (host->own.follows || host->own.is_primary))
	{
		CtlCopies	copies = ctl_read_copies(host->consensus_directory);

		server->has_worked = true;
		if (copies.in_vain)
			ctl_write_copies(host->consensus_directory, (CtlCopies) {copies.n, false});
	}
	if (server->restores && host->own.is_primary && ctl_renew_login(host->directory))
	{
		ctl_forget_target(host->directory);
		server->restores = false;
	}
	host->input.server.is_frozen = host->own.silent && ctl_is_replaced(host->directory);
}

/*
 * Takes the role from a request for a clone, because a server that has lost WAL may never accept a
 * connection.  A request from before the last start, whose time postmaster.opts has, may be outdated.
 */
static void
read_clone_request(CtlPolicyHost *host)
{
	struct stat recorded;
	struct stat started;
	PgraftRepairRequest request;

	if (stat(pgraft_member_file_path(host->consensus_directory, PGRAFT_FILE_REPAIR), &recorded) != 0 ||
		stat(ctl_paths(host->directory)->start_options, &started) != 0 ||
		(recorded.st_mtime != started.st_mtime ? recorded.st_mtime < started.st_mtime :
		 recorded.st_mtim.tv_nsec <= started.st_mtim.tv_nsec))
		return;
	request = ctl_read_repair_request(host->consensus_directory);
	if (request.kind != PGRAFT_REPAIR_FILE_RECLONE)
		return;
	host->own = (CtlOwn) {.role = "reclone", .needs_repair = true, .timeline = request.timeline};
	host->input.server.role = PGRAFT_POLLED_NEEDS_REPAIR;
}

/* Tells systemd and the log when the server's role has changed. */
static void
publish_status(CtlSupervisor *supervisor)
{
	const char *directory = supervisor->host.directory;
	const CtlOwn *own = &supervisor->host.own;
	CtlSupervised *server = &supervisor->server;
	const char *status = own->role != NULL ? own->role :
		psprintf("its role is not known: %.*s", (int) strcspn(own->reason, "\n"), own->reason);

	if (strncmp(server->status, status, sizeof(server->status) - 1) == 0)
		return;
	ctl_notify_systemd(supervisor, psprintf("STATUS=%s", status));
	if (own->needs_repair && ctl_was_restored(directory, own->timeline))
		ctl_report_restored(directory);
	else if (own->needs_repair && pgraft_member_is_held(supervisor->host.consensus_directory))
	{
		pg_log_warning("the server in \"%s\" may have commits from after a takeover, and is not repaired automatically",
					   directory);
		pg_log_warning_hint("To discard them and keep a copy, stop this supervisor and run: %s rejoin -D %s",
							ctl_program(), ctl_shell_word(directory));
	}
	else if (own->needs_repair)
		pg_log_info("the server in \"%s\" cannot stream from the primary, repairing it with the primary's data",
					directory);
	else if (own->role == NULL)
	{
		pg_log_warning("the server in \"%s\" can only be restarted, not repaired: %s", directory, status);
		pg_log_warning_hint("If the data of this standby is damaged, stop this supervisor and run: %s rejoin --force -D %s",
							ctl_program(), ctl_shell_word(directory));
	}
	else if (server->role_was_unknown)
		pg_log_info("the role of the server in \"%s\" is known now: %s", directory, status);
	server->role_was_unknown = own->role == NULL;
	strlcpy(server->status, status, sizeof(server->status));
}

/*
 * Writes external_pid_file again if it is missing.  systemd removes it when a start of Debian's own service
 * fails, and pg_dropcluster would then take the server for stopped.
 */
static void
restore_pid_file(const char *data_directory, CtlSupervised *server)
{
	char	   *version;
	char	   *name;

	if (!server->knows_pid_file && ctl_packaged_cluster(data_directory, &version, &name))
	{
		const char *path = ctl_peek_setting(data_directory, "external_pid_file");

		strlcpy(server->pid_file, path != NULL ? path : "", sizeof(server->pid_file));
	}
	server->knows_pid_file = true;
	if (!is_absolute_path(server->pid_file) || access(server->pid_file, F_OK) == 0 ||
		!ctl_has_started(data_directory))
		return;
	if (!ctl_write_file(server->pid_file, psprintf("%d\n", (int) server->pid), 0644))
		server->pid_file[0] = '\0'; /* one error message is enough */
}

/* sd_notify(3) without its library: one datagram. */
void
ctl_notify_systemd(const CtlSupervisor *supervisor, const char *state)
{
	const char *path = supervisor->notify_socket;
	struct sockaddr_un address;
	int			fd;

	if (path == NULL || strlen(path) >= sizeof(address.sun_path))
		return;
	memset(&address, 0, sizeof(address));
	address.sun_family = AF_UNIX;
	strlcpy(address.sun_path, path, sizeof(address.sun_path));
	if (path[0] == '@')
		address.sun_path[0] = '\0';
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	(void) sendto(fd, state, strlen(state), MSG_DONTWAIT, (struct sockaddr *) &address,
				  offsetof(struct sockaddr_un, sun_path) + strlen(path));
	close(fd);
}
