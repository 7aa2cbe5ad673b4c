/*-------------------------------------------------------------------------
 *
 * supervisor.c
 *	  pgraftctl run: supervises one server automatically.
 *
 * This process is the parent of the postmaster, in a container (also as its first process) or in a systemd
 * unit of Type=notify.  src/policy/supervisor_run.c decides what it does.  SIGTERM and SIGINT end the server
 * (fast shutdown) and the supervisor.  SIGHUP is passed on to the server.
 *
 * With --node-id it first fills an empty data directory, as soon as there is a primary to copy
 * (provision/empty_directory.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/supervise/supervisor.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cli/cli.h"
#include "provision/provision.h"
#include "supervise/supervise.h"
#include "upgrade/upgrade.h"

#define SETTINGS_POLL_MS 1000

static int	run_supervisor(CtlOptions *options);
static int	check(const CtlOptions *options);
static int	supervise(CtlSupervisor *supervisor);
static void observe(CtlSupervisor *supervisor);
static bool resumes_polling(const CtlSupervisor *supervisor);
static void report_stopped(const CtlPolicyHost *host);
static PgraftActionResult act(CtlSupervisor *supervisor);
static PgraftActionResult prepare(CtlSupervisor *supervisor);
static bool await_settings(const char *directory, CtlLocalMember *member);
static char *task_file(const CtlPolicyHost *host);
static bool take_task(CtlSupervisor *supervisor);
static void end_task(CtlSupervisor *supervisor);
static void install_handlers(void);
static void take_signal(int signal_number);

const CtlCommand ctl_cmd_run = {
	.name = "run",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "supervise a server: start, restart and repair it",
	.details = "Starts the server in `DIR`, restarts it after it has exited, and rewinds or clones it "
	"when it cannot stream from the primary.  Such a repair waits if the cluster needs the server's vote or "
	"its data.  The command is meant for systemd or a container.  "
	"SIGTERM stops the server and this command.  It does not replace data that was restored "
	"to a point in time.  Under systemd or with `--cluster`, it exits if another program shuts the server down.\n"
	"With `--node-id` and `--from`, it also fills an empty `DIR`: it waits until one of the "
	"hosts in `--from` is a primary, and then does what `join` does.  It never creates a "
	"cluster.  So a new member needs no other command, and a member whose disk was lost "
	"rejoins automatically.  The options that describe the member have no effect on a directory that has data.\n"
	"With `--with`, it restores a backup instead of cloning the primary, and clones only if that fails.",
	.example = "run -D /srv/pg/data",
	.see = "[servers under supervision](../operate/supervision.md), "
	"[repair from a backup](../operate/backups.md#repair-from-a-backup), "
	"[restore to a point in time](../operate/restore.md#restore-to-a-point-in-time)",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_username, &ctl_opt_password_file,
		CTL_OPTS_MEMBER, &ctl_opt_pg_port, &ctl_opt_socket_directory, &ctl_opt_role, &ctl_opt_site,
		CTL_OPTS_REPAIR, &ctl_opt_timeout
	},
	.server = CTL_FINDS_SERVER,
	.run = run_supervisor
};

static volatile sig_atomic_t reload_requested = 0;

static int
run_supervisor(CtlOptions *options)
{
	CtlSupervisor supervisor = {0};
	int			code;

	if (options->node_id != 0 && options->from == NULL)
		return ctl_wrong_usage("option --node-id needs --from");
	if (!ctl_check_repair_options(options) || (options->node_id != 0 && !ctl_check_not_root()))
		return CTL_USAGE;
	code = check(options);
	if (code != CTL_OK)
		return code;

	/* a server that notifies, too, waits for whoever reads there too slowly */
	if (getenv("NOTIFY_SOCKET") != NULL)
		supervisor.notify_socket = pg_strdup(getenv("NOTIFY_SOCKET"));
	unsetenv("NOTIFY_SOCKET");
	ctl_share_environment();
	install_handlers();
	if (options->node_id != 0)
	{
		ctl_notify_systemd(&supervisor, "STATUS=looking for a primary, if there is no data");
		ctl_unlock_supervisor();
		if (!ctl_wait_for_member(options))
			return ctl_end_requested ? CTL_OK : CTL_FAILED;
	}
	ctl_init_host(&supervisor.host, options, PGRAFT_MODE_RUN);
	supervisor.host.input.is_service = supervisor.notify_socket != NULL || options->packaged != NULL;
	return supervise(&supervisor);
}

/* Exit code.  With data in the directory this process has the supervisor's lock afterwards. */
static int
check(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlLocalMember member;
	PgraftCondition lack;

	ctl_inspect_without_settings(directory, &member);
	lack = member.facts.has[PGRAFT_HAS_PARTIAL_BACKUP] ? PGRAFT_HAS_PARTIAL_BACKUP : PGRAFT_HAS_NO_DATA;
	if (!member.facts.has[lack])
		return ctl_lock_supervisor(directory) ? CTL_OK : CTL_FAILED;
	if (options->node_id != 0)
		return CTL_OK;
	ctl_report_condition(&member, PGRAFT_FOR_RUN, lack);
	return CTL_FAILED;
}

/* Hosts the policy until a signal requests the end, or the server can never start.  Returns the exit code. */
static int
supervise(CtlSupervisor *supervisor)
{
	CtlPolicyHost *host = &supervisor->host;
	const PgraftSupervisorAction *action = &host->action;

	do
	{
		observe(supervisor);
		ctl_decide(host);
		ctl_report_repair(supervisor);
		report_stopped(host);
		if (!action->keeps_copy)
			ctl_cancel_copy(supervisor);
		if (reload_requested && supervisor->server.pid != 0)
		{
			reload_requested = 0;
			(void) kill(supervisor->server.pid, SIGHUP);
		}
		host->input.result = act(supervisor);

		/* between jobs, no pointer is needed after a wait */
		if (action->kind == PGRAFT_DO_WAIT && !action->keeps_source)
			ctl_reset_memory();
	} while (action->kind != PGRAFT_DO_EXIT);
	if (!action->succeeded)
		return CTL_FAILED;
	pg_log_info("the supervisor and the server in \"%s\" have ended", host->directory);
	return CTL_OK;
}

/* Fills in the policy's input. */
static void
observe(CtlSupervisor *supervisor)
{
	CtlPolicyHost *host = &supervisor->host;
	PgraftSupervisorInput *input = &host->input;

	ctl_collect_children(supervisor);
	if (resumes_polling(supervisor))
	{
		input->now = (raft_time) ctl_now_ms();
		return;
	}
	ctl_observe(host);
	input->copy = ctl_copy_state(supervisor);

	/* a recovery to a target leaves no history until it has succeeded */
	if (input->server.exit == PGRAFT_EXIT_FAILED && supervisor->server.restores)
		input->data.is_restored = true;
	input->task = supervisor->task.kind;
	if (input->task == PGRAFT_TASK_NONE && supervisor->server.pid != 0)
		input->task = ctl_requested_task(task_file(host));
}

/* Returns whether the pause between two polls of a working server has ended.  A poll needs no files. */
static bool
resumes_polling(const CtlSupervisor *supervisor)
{
	const CtlPolicyHost *host = &supervisor->host;

	return host->action.kind == PGRAFT_DO_WAIT && host->input.task == PGRAFT_TASK_NONE &&
		supervisor->server.pid != 0 && !ctl_end_requested && (host->own.is_primary || host->own.follows);
}

/* Prints the policy's notices about a server that has exited. */
static void
report_stopped(const CtlPolicyHost *host)
{
	if (host->action.notices[PGRAFT_NOTICE_STAYS_STOPPED])
		pg_log_info("the server in \"%s\" was shut down by another program, and stays stopped", host->directory);
	if (!host->action.notices[PGRAFT_NOTICE_RETRY])
		return;
	pg_log_warning("the server in \"%s\" is not running, trying again in %.1f s",
				   host->directory, host->action.ms / 1000.0);
	if (host->input.server.exit == PGRAFT_EXIT_SHUT_DOWN)
		pg_log_warning_hint("To keep the server stopped, run: %s stop -D %s", ctl_program(),
							ctl_shell_word(host->directory));
}

/* Performs the policy's action. */
static PgraftActionResult
act(CtlSupervisor *supervisor)
{
	CtlPolicyHost *host = &supervisor->host;

	switch (host->action.kind)
	{
		case PGRAFT_DO_PREPARE:
			return prepare(supervisor);
		case PGRAFT_DO_START:
			return ctl_result_of(ctl_start_supervised(supervisor));
		case PGRAFT_DO_POLL:
			ctl_poll_supervised(supervisor);
			break;
		case PGRAFT_DO_STOP:
			ctl_stop_supervised(supervisor);
			break;
		case PGRAFT_DO_KILL:
			pg_log_warning("the server in \"%s\" does not answer and was replaced as the primary, killing it",
						   host->directory);
			ctl_end_frozen(supervisor->server.pid);
			break;
		case PGRAFT_DO_AWAIT_RESTART:
			return ctl_result_of(ctl_await_restart(host->directory, host->options->timeout_seconds));
		case PGRAFT_DO_AWAIT_SERVER:
			(void) ctl_await_server(host->directory, ctl_server_is_running, "the server to start",
									host->action.ms);
			break;
		case PGRAFT_DO_FETCH_SETTINGS:
			return ctl_result_of(ctl_fetch_shared_settings(host->options));
		case PGRAFT_DO_TAKE_TASK:
			return ctl_result_of(take_task(supervisor));
		case PGRAFT_DO_END_TASK:
			end_task(supervisor);
			break;
		default:
			return ctl_perform_repair_action(supervisor);
	}
	return PGRAFT_ACTION_DONE;
}

/* Passes the start gate, and cleans up after a killed supervisor or command. */
static PgraftActionResult
prepare(CtlSupervisor *supervisor)
{
	CtlPolicyHost *host = &supervisor->host;
	const char *directory = host->directory;
	CtlLocalMember member;

	supervisor->server = (CtlSupervised) {0};
	host->input.server = (PgraftServerFacts) {0};
	host->own = (CtlOwn) {0};
	if (!ctl_await_upgrade(host->options, supervisor->notify_socket) || !await_settings(directory, &member))
		return PGRAFT_ACTION_FAILED;
	if (ctl_end_requested)
		return ctl_result_of(member.facts.is_running);
	strlcpy(host->consensus_directory, ctl_consensus_directory(directory), sizeof(host->consensus_directory));
	ctl_fail_abandoned_task(task_file(host));
	if (member.facts.is_running)
	{
		if (supervisor->copier.pid == 0 && !ctl_copy_is_complete(directory))
			ctl_discard_copy(directory, NULL);
		return PGRAFT_ACTION_DONE;
	}
	if (supervisor->copier.pid == 0 && !ctl_finish_copy(directory, host->consensus_directory))
		return PGRAFT_ACTION_LATER;
	return ctl_result_of(ctl_prepare_member(directory, PGRAFT_FOR_RUN, &member));
}

/* Inspects the member until its settings can be read or the end is requested.  False = the gate refuses. */
static bool
await_settings(const char *directory, CtlLocalMember *member)
{
	CtlWait		wait = ctl_begin_wait("a readable configuration", CTL_NO_LIMIT, SETTINGS_POLL_MS);

	for (bool is_first = true; ctl_admit_command(directory, PGRAFT_FOR_RUN, member); is_first = false)
	{
		if (!member->facts.has[PGRAFT_HAS_UNREADABLE_CONFIG])
			return true;
		if (is_first)
			ctl_report_condition(member, PGRAFT_FOR_RUN, PGRAFT_HAS_UNREADABLE_CONFIG);
		if (!ctl_keep_waiting(&wait))
			return true;
		ctl_reset_memory();
	}
	return false;
}

static char *
task_file(const CtlPolicyHost *host)
{
	return pgraft_member_file_path(host->consensus_directory, PGRAFT_FILE_TASK);
}

/* Begins the requested task.  Returns false if it has expired. */
static bool
take_task(CtlSupervisor *supervisor)
{
	CtlPolicyHost *host = &supervisor->host;

	if (!ctl_take_task(task_file(host), &supervisor->task))
		return false;
	pg_log_info("the cluster requested the task \"%s\" for the server in \"%s\"",
				pgraft_task_kind_name(supervisor->task.kind), host->directory);
	ctl_take_task_options(&host->copy);
	host->obstacle = NULL;
	host->summary = "the task failed";
	return true;
}

/* Records the task's outcome, and returns to the supervisor's own options. */
static void
end_task(CtlSupervisor *supervisor)
{
	CtlPolicyHost *host = &supervisor->host;
	const char *reason = host->obstacle;

	if (host->action.succeeded)
		reason = "";
	else if (reason == NULL && ctl_end_requested)
		reason = "the supervisor was stopped";
	else if (reason == NULL)
		reason = psprintf("%s: see the output of \"pgraftctl run\" on that machine", host->summary);
	ctl_record_task(task_file(host), &supervisor->task,
					host->action.succeeded ? PGRAFT_TASK_DONE : PGRAFT_TASK_FAILED, reason);
	supervisor->task = (PgraftTask) {0};
	host->copy = *ctl_copy_options(host->options);
}

static void
install_handlers(void)
{
	struct sigaction action;

	memset(&action, 0, sizeof(action));
	action.sa_handler = take_signal;
	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGHUP, &action, NULL);

	/* a child's end ends the pause between two polls, and nothing else */
	action.sa_flags = SA_RESTART;
	sigaction(SIGCHLD, &action, NULL);
}

static void
take_signal(int signal_number)
{
	if (signal_number == SIGHUP)
		reload_requested = 1;
	else if (signal_number != SIGCHLD)
		ctl_end_requested = 1;
}
