/*-------------------------------------------------------------------------
 *
 * task.c
 *	  Carries out the tasks that other members request of this server: a restart, a new copy
 *	  of the primary's data, or a change of its maintenance state.
 *
 * Runs in "pgraft ha".  The consensus worker has accepted the task (src/worker/task.c).
 * PostgreSQL cannot restart itself, so this file writes the task to a file (task.h), starts
 * "pgraftctl perform", and polls its progress.  "pgraftctl perform" leaves the task to
 * "pgraftctl run" if that supervises the server.
 *
 * The program outlives the server.  It has a session of its own, no shared memory and no
 * descriptor of the server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/task.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "miscadmin.h"

#include "pgraft/compat.h"
#include "pgraft/descriptors.h"
#include "pgraft/ha.h"
#include "pgraft/pooler_settings.h"
#include "pgraft/settings.h"

#include "internal.h"

/* The wait for proxies is part of PGRAFT_TASK_BEGIN_US. */
#define PROXIES_MS 3000

static uint64 take_wanted_task(void);
static void try_carry_out(PgraftTask *task);
static void carry_out(PgraftTask *task);
static void record_obstacle(const PgraftTask *task);
static bool start_program(const char *file, char *reason);
static void run_program(const char *program, const char *file) pg_attribute_noreturn();
static char *path_of(PgraftMemberFile file);
static bool read_task(PgraftTask *task);

bool
pgraft_ha_watch_task(PgraftHaLocal *local)
{
	static bool known = false;
	bool		maintenance = local->maintenance;
	uint64		wanted = take_wanted_task();
	PgraftTask	task = local->task;

	if (wanted != 0)
	{
		memset(&task, 0, sizeof(task));
		task.id = wanted >> 8;
		task.kind = (int) (wanted & PGRAFT_WANTED_KIND);
		ereport(LOG,
				(errmsg("this server received a task: %s", pgraft_task_kind_name(task.kind))));
		try_carry_out(&task);
	}
	else if (!known || task.state == PGRAFT_TASK_REQUESTED || task.state == PGRAFT_TASK_BEGUN)
	{
		if (!read_task(&task))
			memset(&task, 0, sizeof(task));

		/* an older supervisor would take a cancelled task without asking */
		else if (task.state == PGRAFT_TASK_REQUESTED &&
				 pgraft_read_stop_decision().answer == PGRAFT_STOP_CANCELLED)
			try_carry_out(&task);

		/* the program may have finished between the two checks */
		else if (task.state < PGRAFT_TASK_DONE && !pgraft_task_is_open(&task, pgraft_unix_us()) &&
				 read_task(&task) && task.state < PGRAFT_TASK_DONE)
		{
			strlcpy(task.reason, task.state == PGRAFT_TASK_REQUESTED ?
					"no program has begun the task in time, or the clock was set forward" :
					"the program that carried out the task was killed", sizeof(task.reason));
			task.state = PGRAFT_TASK_FAILED;
		}
	}
	if (task.id == 0 || task.state >= PGRAFT_TASK_DONE)
		pg_atomic_write_u64(&pgraft_ha_shared->begun_task, 0);
	record_obstacle(&task);
	if (!known || wanted != 0)
		maintenance = pgraft_ha_file_exists(PGRAFT_FILE_MAINTENANCE);
	known = true;
	if (memcmp(&task, &local->task, sizeof(task)) == 0 && maintenance == local->maintenance)
		return false;
	local->task = task;
	local->maintenance = maintenance;
	return true;
}

/*
 * Keeps a file with the decision while an open task must not stop the server, because pgraftctl may get no
 * session in which to ask.  A write that fails is not repeated, or it would abort every turn.
 */
static void
record_obstacle(const PgraftTask *task)
{
	static int	recorded = -1;
	PgraftStopDecision decision = pgraft_read_stop_decision();

	if (task->id == 0 || task->state >= PGRAFT_TASK_DONE)
		decision.answer = PGRAFT_STOP_GRANTED;
	if (recorded == (int) decision.answer)
		return;
	recorded = (int) decision.answer;
	if (decision.answer != PGRAFT_STOP_GRANTED)
		pgraft_ha_create_file(path_of(PGRAFT_FILE_TASK_OBSTACLE), pgraft_format_task_obstacle(decision));
	else if (pgraft_ha_file_exists(PGRAFT_FILE_TASK_OBSTACLE))
		pgraft_ha_remove_file(path_of(PGRAFT_FILE_TASK_OBSTACLE));
}

/*
 * Takes the pending task from shared memory and returns it, or 0 if there is none.  A task
 * that stops the server stays pending until it is cancelled, or has its turn and the proxies have
 * released the server.
 */
static uint64
take_wanted_task(void)
{
	uint64		wanted = pg_atomic_read_u64(&pgraft_ha_shared->wanted_task);
	PgraftStopAnswer answer = pgraft_read_stop_decision().answer;

	if (wanted == 0)
		return 0;
	if (pgraft_task_stops_server(wanted & PGRAFT_WANTED_KIND) && answer != PGRAFT_STOP_CANCELLED &&
		pgraft_unix_us() - (int64) (wanted >> 8) < PGRAFT_TASK_BEGIN_US)
	{
		if (answer == PGRAFT_STOP_WAIT || !pgraft_ha_leave_proxies(Min(pgraft_pooler_timeout, PROXIES_MS)))
			return 0;
		pgraft_ha_log_busy_proxies();
	}
	pg_atomic_write_u64(&pgraft_ha_shared->begun_task, wanted);
	return pg_atomic_exchange_u64(&pgraft_ha_shared->wanted_task, 0);
}

bool
pgraft_ha_task_stops_server(void)
{
	return pgraft_read_stop_decision().answer != PGRAFT_STOP_CANCELLED;
}

/* Runs carry_out().  An error marks the task as failed, and does not abort the turn. */
static void
try_carry_out(PgraftTask *task)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		carry_out(task);
	}
	PG_CATCH();
	{
		ErrorData  *error;

		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		strlcpy(task->reason, error->message, sizeof(task->reason));
		task->state = PGRAFT_TASK_FAILED;
	}
	PG_END_TRY();
	if (task->state == PGRAFT_TASK_FAILED)
		ereport(LOG,
				(errmsg("task %s failed: %s", pgraft_task_kind_name(task->kind), task->reason)));
}

/*
 * Writes the task file.  A change of maintenance is done at once, and a task without its turn fails.
 * Any other task is left to a program that outlives the server.
 */
static void
carry_out(PgraftTask *task)
{
	char	   *file = path_of(PGRAFT_FILE_TASK);
	char		line[PGRAFT_TASK_LINE_SIZE];
	PgraftStopDecision decision = pgraft_read_stop_decision();

	if (task->kind == PGRAFT_TASK_MAINTENANCE_ON)
		pgraft_ha_create_file(path_of(PGRAFT_FILE_MAINTENANCE), "");
	else if (task->kind == PGRAFT_TASK_MAINTENANCE_OFF)
		pgraft_ha_remove_file(path_of(PGRAFT_FILE_MAINTENANCE));
	if (task->kind >= PGRAFT_TASK_MAINTENANCE_ON)
		task->state = PGRAFT_TASK_DONE;
	else if (decision.answer != PGRAFT_STOP_GRANTED)
	{
		task->state = PGRAFT_TASK_FAILED;
		strlcpy(task->reason, pgraft_stop_obstacle_text(decision.obstacle), sizeof(task->reason));
	}
	pgraft_task_format(task, line);
	pgraft_ha_create_file(file, line);
	if (task->state == PGRAFT_TASK_REQUESTED && !start_program(file, task->reason))
		task->state = PGRAFT_TASK_FAILED;
}

/*
 * Starts "pgraftctl perform" from the directory of the server's executable.  Returns false
 * and fills `reason` on failure.
 */
static bool
start_program(const char *file, char *reason)
{
	char		program[MAXPGPATH];
	sigset_t	all;
	sigset_t	before;
	pid_t		child;

	strlcpy(program, my_exec_path, sizeof(program));
	get_parent_directory(program);
	strlcat(program, "/pgraftctl", sizeof(program));
	if (access(program, X_OK) != 0)
	{
		snprintf(reason, PGRAFT_TASK_REASON_SIZE, "could not execute \"%s\": %m", program);
		return false;
	}

	/* a handler of ours must not run in the child */
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &before);
	child = fork();
	if (child == 0)
		run_program(program, file);
	sigprocmask(SIG_SETMASK, &before, NULL);
	if (child < 0)
	{
		snprintf(reason, PGRAFT_TASK_REASON_SIZE, "could not fork: %m");
		return false;
	}

	/* the child forks again and exits, so that the program is detached */
	while (waitpid(child, NULL, 0) < 0 && errno == EINTR)
		;
	return true;
}

/*
 * Detaches from the server, and executes the program.  It keeps the server's environment,
 * because the program starts the server again.
 */
static void
run_program(const char *program, const char *file)
{
	int			nothing;
	int			i;
	sigset_t	none;

	(void) setsid();
	for (i = 1; i < NSIG; i++)
		(void) signal(i, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	if (fork() != 0)
		_exit(0);
	nothing = open("/dev/null", O_RDWR);
	for (i = STDIN_FILENO; i <= STDERR_FILENO; i++)
		(void) dup2(nothing, i);
	pgraft_close_descriptors(STDERR_FILENO + 1);

	/* the data directory may be replaced */
	if (chdir("/") == 0)
		execl(program, program, "perform", "-D", DataDir, file, (char *) NULL);
	_exit(127);
}

/*
 * Returns the absolute path of a file in the consensus directory, because the program has
 * another working directory.
 */
static char *
path_of(PgraftMemberFile file)
{
	char	   *path = pgraft_ha_path(file);

	return is_absolute_path(path) ? path : psprintf("%s/%s", DataDir, path);
}

/* Reads the task file.  Returns false if it is missing or invalid. */
static bool
read_task(PgraftTask *task)
{
	const char *line = pgraft_ha_read_file(path_of(PGRAFT_FILE_TASK));

	return pgraft_parse_task_file(line, task) == PGRAFT_STATE_FILE_GOOD;
}
