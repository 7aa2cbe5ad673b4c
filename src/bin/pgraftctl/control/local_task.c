/*-------------------------------------------------------------------------
 *
 * local_task.c
 *	  Lets a repeated restart or reinit with -D wait for the task of that server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/control/local_task.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <signal.h>
#include <unistd.h>

#include "pgraft/member_formats.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "control/control.h"
#include "datadir/datadir.h"
#include "server/server.h"

/* The task of the server of -D that this command has waited for, and that member. */
static char *local_task;
static char *local_member;

static bool names_member_of(const CtlOptions *options, const char *directory);
static bool is_busy_with_task(const char *directory, const char *path);

void
ctl_await_local_task(int kind, const CtlOptions *options)
{
	CtlWait		wait = ctl_begin_wait("this server's task", CTL_SECONDS(options->timeout_seconds), CTL_POLL_MS);
	const char *directory = options->data_directory;
	PgraftTask	task;
	char	   *path;

	if (!ctl_locate_server(&directory, options->packaged, options->command_line, false))
		exit(CTL_USAGE);
	if (access(directory, X_OK) != 0 || ctl_why_unreadable(directory) != NULL ||
		(ctl_is_ready(directory) && !names_member_of(options, directory)))
		return;
	path = pgraft_member_file_path(ctl_consensus_directory(directory), PGRAFT_FILE_TASK);
	if (!ctl_read_task(path, &task) || task.kind != kind || !pgraft_task_is_open(&task, ctl_unix_us()))
		return;
	while (is_busy_with_task(directory, path))
	{
		if (ctl_keep_waiting(&wait))
			continue;
		pg_log_error("an earlier %s of the server in \"%s\" has not finished", pgraft_task_kind_name(kind),
					 directory);
		pg_log_error_hint("That task continues.  Use --timeout to wait longer.");
		exit(CTL_UNKNOWN);
	}

	/* a later task may have replaced it */
	if (ctl_read_task(path, &task) && task.kind == kind)
		local_task = psprintf(UINT64_FORMAT, task.id);
}

/* Returns whether the first argument names the member in that directory.  Needs no connection. */
static bool
names_member_of(const CtlOptions *options, const char *directory)
{
	const char *id = ctl_read_member_id(directory);
	const char *name = ctl_read_setting(directory, "pgraft.name");

	return options->n_arguments > 0 && ((id != NULL && strcmp(options->arguments[0], id) == 0) ||
										(name != NULL && strcmp(options->arguments[0], name) == 0));
}

/*
 * Returns whether the task in this file may still stop or start the server.
 *
 *	task	server		result
 *	open	any			true
 *	ended	running		true until the server is ready
 *	done	stopped		true while its supervisor runs, which starts the server next
 *	failed	stopped		false
 */
static bool
is_busy_with_task(const char *directory, const char *path)
{
	PgraftTask	task;

	if (!ctl_read_task(path, &task))
		return false;
	if (pgraft_task_is_open(&task, ctl_unix_us()))
		return true;
	if (ctl_server_is_running(directory))
		return !ctl_is_ready(directory);
	return task.state == PGRAFT_TASK_DONE && task.pid > 0 && kill(task.pid, 0) == 0;
}

void
ctl_await_local_member(const CtlOptions *options)
{
	if (local_task == NULL)
		return;
	ctl_exit_unless(ctl_wait_until(ctl_connect_to_cluster(options), "SELECT loaded FROM pg_stat_pgraft_ha",
								   options->timeout_seconds, "the server to find its cluster"));
	local_member = ctl_read_member_id(options->data_directory);
}

char *
ctl_awaited_task(const char *id)
{
	return local_member != NULL && strcmp(id, local_member) == 0 ? local_task : NULL;
}
