/*-------------------------------------------------------------------------
 *
 * perform.c
 *	  pgraftctl perform: restarts a server, or copies its data again, at the cluster's
 *	  request.
 *
 * "pgraft ha" starts this program (src/ha/task.c), which outlives the server.  If
 * "pgraftctl run" supervises the server, that takes the task within a second, and this
 * program ends.
 *
 * Some servers cannot be restarted from inside: systemd ends all processes of a unit when
 * its main process ends, and a container ends with its first process.  Such a task is
 * refused while the server still runs, and the reason says what to do.  If sudo allows it,
 * the restart is requested from systemd instead.  systemd starts the next server only after this
 * program has ended, so the task is recorded as done when the old server is gone.  No member
 * learns that too early: only the next server can report the result.
 *
 * The server is started again as it was: with the same arguments, which may name a
 * configuration file elsewhere, and the same log file.
 *
 * The output goes to a file beside that of the task.
 *
 * "pgraft ha" of the server writes a new task there.  "pgraftctl run" or "pgraftctl
 * perform" takes the task and records how it ended.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/supervise/perform.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/options.h"
#include "datadir/datadir.h"
#include "repair/repair.h"
#include "server/gate.h"
#include "supervise/supervise.h"
#include "util/spawn.h"

#define START_SECONDS 60		/* without any progress */
#define STOP_SECONDS 86400
#define ERROR_WORD " error: "

static int	run_perform(CtlOptions *options);
static int	perform_task(CtlOptions *options, const char *file);
static bool redirect_output(const char *path);
static bool lock_or_leave(const char *data_directory, const char *path, bool *locked);
static char *find_obstacle(const char *data_directory, const PgraftTask *task);
static bool begin_restart_of(const char *data_directory, const CtlManager *manager);
static PgraftActionResult act(CtlPolicyHost *host);
static bool stop_for_restart(CtlPolicyHost *host);
static char *first_error(const char *log);
static bool task_waits(const char *path);

const CtlCommand ctl_cmd_perform = {
	.name = "perform",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.arguments = "FILE",
	.summary = "carry out what `restart` or `reinit` asked of a server",
	.details = "The server itself starts this command after `pgraftctl restart` or `pgraftctl reinit`.  "
	"`FILE` says what to do.",
	.example = "perform -D /srv/pg/data /srv/pg/data.pgraft/task",
	.options = {&ctl_opt_pgdata},
	.run = run_perform
};

static int
run_perform(CtlOptions *options)
{
	if (options->data_directory == NULL)
		return ctl_wrong_usage("no data directory given");
	return perform_task(options, options->arguments[0]);
}

/* Restarts or clones the server as the file says, and records the result there.  Returns the exit code. */
static int
perform_task(CtlOptions *options, const char *file)
{
	const char *directory = options->data_directory;
	const char *log = pgraft_member_file_path(ctl_parent(file), PGRAFT_FILE_TASK_LOG);
	CtlLocalMember member;
	CtlPolicyHost host;
	PgraftTask	task;
	bool		locked;
	int			code = CTL_FAILED;

	if (!task_waits(file))
	{
		pg_log_error("no task was requested for the server in \"%s\"", directory);
		return CTL_FAILED;
	}
	if (!redirect_output(log))
		return CTL_FAILED;
	if (!lock_or_leave(directory, file, &locked))
		return CTL_OK;
	if (!ctl_take_task(file, &task))
		return CTL_FAILED;
	ctl_init_host(&host, options, PGRAFT_MODE_PERFORM);
	ctl_take_task_options(&host.copy);
	host.input.task = task.kind;
	host.obstacle = locked ? find_obstacle(directory, &task) :
		"another \"pgraftctl\" is working on that server, and does not perform this task";
	if (host.obstacle == NULL)
		ctl_remember_start(directory);
	if (host.obstacle == NULL && ctl_admit_command(directory, PGRAFT_FOR_TASK, &member))
	{
		/* if the stop timed out, nobody would start the server again */
		unsetenv("PGCTLTIMEOUT");
		ctl_set_child_limits(STOP_SECONDS);
		code = ctl_run_host(&host, act);
	}
	if (code == CTL_OK)
		ctl_record_task(file, &task, PGRAFT_TASK_DONE, "");
	else
		ctl_record_task(file, &task, PGRAFT_TASK_FAILED,
						host.obstacle != NULL ? host.obstacle : first_error(log));
	return code;
}

/* Performs the policy's action. */
static PgraftActionResult
act(CtlPolicyHost *host)
{
	if (host->action.kind == PGRAFT_DO_START)
		return ctl_result_of(ctl_start_member(host->directory, PGRAFT_FOR_TASK, NULL, START_SECONDS));
	if (host->action.kind == PGRAFT_DO_STOP && host->input.task == PGRAFT_TASK_RESTART)
		return ctl_result_of(stop_for_restart(host));
	return ctl_perform_action(host);
}

/* The old output may be a pipe to a process of the server, which would wait for us. */
static bool
redirect_output(const char *path)
{
	int			fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND, 0600);

	if (fd < 0)
		return ctl_fail("could not open file \"%s\": %m", path);
	(void) dup2(fd, STDOUT_FILENO);
	(void) dup2(fd, STDERR_FILENO);
	if (fd > STDERR_FILENO)
		close(fd);
	return true;
}

/*
 * False when a supervisor has taken the task.  Without a lock in the end, whoever has it
 * does not know of tasks, as "pgraftctl rejoin" does not.
 */
static bool
lock_or_leave(const char *data_directory, const char *path, bool *locked)
{
	CtlWait		wait = ctl_begin_wait("the supervisor to take the task", PGRAFT_TASK_BEGIN_US / 1000 / 2,
									  CTL_TIGHT_POLL_MS);

	do
		*locked = ctl_try_lock_supervisor(data_directory);
	while (!*locked && task_waits(path) && ctl_keep_waiting(&wait));
	return *locked || task_waits(path);
}

/* Why the server must not be stopped from here; NULL = it may be. */
static char *
find_obstacle(const char *data_directory, const PgraftTask *task)
{
	pid_t		postmaster = ctl_server_pid(data_directory);
	CtlManager	manager;

	if (!ctl_is_server(postmaster, data_directory))
		return pg_strdup("the server is not running");
	if (postmaster == 1)
		return pg_strdup("the server is the first process of a container, which would end with it: restart the container");
	if (task->kind == PGRAFT_TASK_RESTART)
		return NULL;
	manager = ctl_find_manager(data_directory, postmaster);
	if (manager.ends_with_process)
		return psprintf("systemd would end the copy with %s: run \"pgraftctl rejoin --force\" there, or use \"pgraftctl run\" in the unit",
						manager.unit);
	return NULL;
}

/* systemd sends us SIGTERM after the server has ended, and waits until we have recorded the outcome. */
static bool
begin_restart_of(const char *data_directory, const CtlManager *manager)
{
	if (manager->is_users)
		return ctl_fail("the server runs as a user service: run \"systemctl --user restart %s\" there", manager->unit);
	(void) signal(SIGTERM, SIG_IGN);
	return ctl_queue_restart(data_directory, manager);
}

/* Stops the server, or lets systemd begin its restart.  Returns false after an error message. */
static bool
stop_for_restart(CtlPolicyHost *host)
{
	pid_t		postmaster = ctl_server_pid(host->directory);
	CtlManager	manager = ctl_find_manager(host->directory, postmaster);
	CtlWait		wait = ctl_begin_wait("the server to stop", CTL_NO_LIMIT, CTL_TIGHT_POLL_MS);

	if (!ctl_is_server(postmaster, host->directory))
		return ctl_fail("the server is not running");
	if (!manager.ends_with_process)
		(void) kill(postmaster, SIGINT);
	else if (!begin_restart_of(host->directory, &manager))
		return false;
	host->input.no_start = manager.ends_with_process;

	/* however long that takes: nobody else would start it */
	wait.ignores_signals = true;
	while (ctl_is_server(postmaster, host->directory))
		(void) ctl_keep_waiting(&wait);
	return true;
}

/* What went wrong, for the requester. */
static char *
first_error(const char *log)
{
	char	   *text;
	char	   *found;

	if (!ctl_read_file(log, &text) || (found = strstr(text, ERROR_WORD)) == NULL)
		return psprintf("see \"%s\" on that machine", log);
	found += strlen(ERROR_WORD);
	return pnstrdup(found, strcspn(found, "\n"));
}

PgraftTaskKind
ctl_requested_task(const char *path)
{
	PgraftTask	task;

	return ctl_read_task(path, &task) && task.state == PGRAFT_TASK_REQUESTED &&
		pgraft_task_is_open(&task, ctl_unix_us()) ? task.kind : PGRAFT_TASK_NONE;
}

static bool
task_waits(const char *path)
{
	return ctl_requested_task(path) != PGRAFT_TASK_NONE;
}

bool
ctl_take_task(const char *path, PgraftTask *task)
{
	if (!task_waits(path) || !ctl_read_task(path, task))
		return false;
	task->pid = getpid();
	ctl_record_task(path, task, PGRAFT_TASK_BEGUN, "");
	return true;
}

void
ctl_fail_abandoned_task(const char *path)
{
	PgraftTask	task;

	if (ctl_read_task(path, &task) && task.state == PGRAFT_TASK_BEGUN)
		ctl_record_task(path, &task, PGRAFT_TASK_FAILED, "the program that carried out the task was killed");
}

void
ctl_record_task(const char *path, PgraftTask *task, PgraftTaskState state, const char *reason)
{
	char		line[PGRAFT_TASK_LINE_SIZE];

	task->state = state;
	strlcpy(task->reason, reason, sizeof(task->reason));
	pgraft_task_format(task, line);
	(void) ctl_write_file(path, line, 0600);
	if (state == PGRAFT_TASK_FAILED)
		pg_log_warning("could not perform the task \"%s\": %s", pgraft_task_kind_name(task->kind), reason);
}
