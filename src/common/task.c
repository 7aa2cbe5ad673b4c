/*-------------------------------------------------------------------------
 *
 * task.c
 *	  The file that records the task requested of this server, and its progress.
 *
 * Text in and out of a struct; task.h describes the line.  No file is opened here: the
 * server and pgraftctl do that in their own ways.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/task.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/task.h"

#include <signal.h>

static int	find_name(const char *const *names, int n, const char *name);

static const char *const kind_names[] = {"none", "restart", "reinit", "maintenance-on", "maintenance-off"};
static const char *const state_names[] = {"asked", "begun", "done", "failed"};

const char *
pgraft_task_kind_name(int kind)
{
	return kind > 0 && kind < (int) lengthof(kind_names) ? kind_names[kind] : kind_names[0];
}

const char *
pgraft_task_state_name(int state)
{
	return state_names[state >= 0 && state < (int) lengthof(state_names) ? state : PGRAFT_TASK_FAILED];
}

void
pgraft_task_format(const PgraftTask *task, char *line)
{
	char	   *end;

	snprintf(line, PGRAFT_TASK_LINE_SIZE, "pgraft-task 1 id %llu kind %s state %s pid %d reason %s",
			 (unsigned long long) task->id, pgraft_task_kind_name(task->kind),
			 pgraft_task_state_name(task->state), task->pid, task->reason);
	end = line + Min(strcspn(line, "\n"), PGRAFT_TASK_LINE_SIZE - 2);
	memcpy(end, "\n", 2);
}

bool
pgraft_task_parse(PgraftTask *task, const char *line)
{
	unsigned long long id;
	char		kind[16];
	char		state[16];
	int			begin = 0;

	memset(task, 0, sizeof(*task));
	if (sscanf(line, "pgraft-task 1 id %llu kind %15s state %15s pid %d reason%n",
			   &id, kind, state, &task->pid, &begin) != 4 || begin == 0 || line[begin] != ' ')
		return false;
	task->id = id;
	task->kind = find_name(kind_names, lengthof(kind_names), kind);
	task->state = find_name(state_names, lengthof(state_names), state);
	line += begin + 1;
	snprintf(task->reason, sizeof(task->reason), "%.*s", (int) strcspn(line, "\n"), line);
	if (task->kind > PGRAFT_TASK_NONE && task->state >= 0)
		return true;
	memset(task, 0, sizeof(*task));
	return false;
}

/* -1 = none of them */
static int
find_name(const char *const *names, int n, const char *name)
{
	while (--n >= 0 && strcmp(names[n], name) != 0)
		;
	return n;
}

bool
pgraft_task_is_open(const PgraftTask *task, int64 now)
{
	if (task->id == 0)
		return false;
	if (task->state == PGRAFT_TASK_REQUESTED)
		return now - (int64) task->id < PGRAFT_TASK_BEGIN_US;
	return task->state == PGRAFT_TASK_BEGUN && task->pid > 0 && kill(task->pid, 0) == 0;
}
