/*-------------------------------------------------------------------------
 *
 * test_task.c
 *	  The line that says what a server was asked to do (pgraft/task.h).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <unistd.h>

#include "pgraft/task.h"

#include "tap.h"

#define ASKED_AT INT64CONST(1790000000000000)

static void
test_line(void)
{
	PgraftTask	task = {(uint64) ASKED_AT, PGRAFT_TASK_REINIT, PGRAFT_TASK_FAILED, 17, "no space, see \"x\""};
	PgraftTask	again;
	char		line[PGRAFT_TASK_LINE_SIZE];

	pgraft_task_format(&task, line);
	ok(strcmp(line, "pgraft-task 1 id 1790000000000000 kind reinit state failed pid 17 reason no space, see \"x\"\n") == 0,
	   "a task is written as one line");
	ok(pgraft_task_parse(&again, line) && again.id == task.id && again.kind == task.kind &&
	   again.state == task.state && again.pid == task.pid && strcmp(again.reason, task.reason) == 0,
	   "the line gives the same task");
	memset(task.reason, 'x', sizeof(task.reason) - 1);
	task.reason[10] = '\n';
	pgraft_task_format(&task, line);
	ok(strlen(line) < sizeof(line) && strchr(line, '\n') == line + strlen(line) - 1,
	   "a reason with a line break does not make two lines");
	task.reason[10] = 'x';
	task.id = PG_UINT64_MAX;
	task.pid = PG_INT32_MAX;
	pgraft_task_format(&task, line);
	ok(line[strlen(line) - 1] == '\n' && pgraft_task_parse(&again, line) && again.id == PG_UINT64_MAX,
	   "the longest task fits into a line");
}

static void
test_faults(void)
{
	static const char *const faults[] = {
		"", "\n", "pgraft-task 1 id 5 kind restart state asked pid 0\n",
		"pgraft-task 2 id 5 kind restart state asked pid 0 reason \n",
		"pgraft-task 1 id 5 kind explode state asked pid 0 reason \n",
		"pgraft-task 1 id 5 kind restart state tired pid 0 reason \n",
		"pgraft-task 1 id 5 kind none state asked pid 0 reason \n"
	};
	PgraftTask	task;
	size_t		i;

	for (i = 0; i < lengthof(faults); i++)
		ok(!pgraft_task_parse(&task, faults[i]) && task.id == 0, "no task: %s", faults[i]);
}

static void
test_open(void)
{
	PgraftTask	task = {(uint64) ASKED_AT, PGRAFT_TASK_RESTART, PGRAFT_TASK_REQUESTED, 0, ""};

	ok(pgraft_task_is_open(&task, ASKED_AT + 1), "a task that was asked for a moment ago may be begun");
	ok(!pgraft_task_is_open(&task, ASKED_AT + PGRAFT_TASK_BEGIN_US), "an old task is not begun any more");
	task.state = PGRAFT_TASK_BEGUN;
	task.pid = (int) getpid();
	ok(pgraft_task_is_open(&task, ASKED_AT + 10 * PGRAFT_TASK_BEGIN_US), "a task continues as long as its process lives");
	task.pid = PG_INT32_MAX;
	ok(!pgraft_task_is_open(&task, ASKED_AT + 1), "a task ends with its process");
	task.state = PGRAFT_TASK_DONE;
	ok(!pgraft_task_is_open(&task, ASKED_AT + 1), "a task that is done is over");
}

int
main(void)
{
	test_line();
	test_faults();
	test_open();
	return tap_done();
}
