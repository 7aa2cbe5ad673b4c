/*-------------------------------------------------------------------------
 *
 * task.c
 *	  The file with what the cluster asked of this server (pgraft/task.h).
 *
 * "pgraft ha" of the server writes a new task there.  "pgraftctl run" or "pgraftctl
 * perform" takes the task and notes how it ended.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/task.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "datadir/task.h"

static bool read_task(const char *path, PgraftTask *task);

static bool
read_task(const char *path, PgraftTask *task)
{
	char	   *line;
	bool		good;

	memset(task, 0, sizeof(*task));
	if (access(path, F_OK) != 0 || !ctl_read_file(path, &line))
		return false;
	good = pgraft_task_parse(task, line);
	pg_free(line);
	return good;
}

bool
ctl_task_waits(const char *path)
{
	PgraftTask	task;

	return read_task(path, &task) && task.state == PGRAFT_TASK_REQUESTED &&
		pgraft_task_is_open(&task, ctl_unix_us());
}

bool
ctl_take_task(const char *path, PgraftTask *task)
{
	if (!ctl_task_waits(path) || !read_task(path, task))
		return false;
	task->pid = getpid();
	ctl_note_task(path, task, PGRAFT_TASK_BEGUN, "");
	return true;
}

void
ctl_note_task(const char *path, PgraftTask *task, PgraftTaskState state, const char *reason)
{
	char		line[PGRAFT_TASK_LINE_SIZE];

	task->state = state;
	strlcpy(task->reason, reason, sizeof(task->reason));
	pgraft_task_format(task, line);
	(void) ctl_write_file(path, line, 0600);
	if (state == PGRAFT_TASK_FAILED)
		pg_log_warning("could not perform the task \"%s\": %s", pgraft_task_kind_name(task->kind), reason);
}
