/*-------------------------------------------------------------------------
 *
 * task_options.c
 *	  Passes the options of "pgraftctl reinit" to the program that carries out its task.
 *
 * They go through a file in the consensus directory, and never through the cluster.  Otherwise the privilege
 * to request a task would allow running any command on a member's machine.
 *
 * The file has a line each for the writer's pid, --max-rate and --delta, and then the command of --with.  It
 * counts only while that process lives, so a request that was refused or killed leaves nothing for the next.
 *
 * With --with there is also an empty marker file, which a clone removes.  The task's result cannot report a
 * fallback, because a supervisor may find the backup useless only after the task is done.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/task_options.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "repair/repair.h"
#include "util/spawn.h"

static char *backup_marker(const char *data_directory);
static char *next_line(const char **text);

bool
ctl_leave_task_options(const CtlOptions *options)
{
	if (options->with != NULL && !ctl_write_file(backup_marker(options->data_directory), "", 0600))
		return false;
	return ctl_write_file(pgraft_member_file_path(ctl_consensus_directory(options->data_directory),
												  PGRAFT_FILE_TASK_OPTIONS),
						  psprintf("%d\n%s\n%s\n%s", (int) getpid(), options->max_rate != NULL ? options->max_rate : "",
								   options->delta ? "delta" : "", options->with != NULL ? options->with : ""), 0600);
}

const CtlCopyOptions *
ctl_copy_options(const CtlOptions *options)
{
	CtlCopyOptions *copy = pg_malloc(sizeof(*copy));

	copy->data_directory = options->data_directory;
	copy->max_rate = options->max_rate;
	copy->timeout_seconds = options->timeout_seconds;
	copy->with = options->with;
	copy->delta = options->delta;
	copy->falls_back = options->falls_back;
	copy->node_id = options->node_id;
	copy->cluster_id = options->cluster_id;
	return copy;
}

void
ctl_take_task_options(CtlCopyOptions *options)
{
	const char *path = pgraft_member_file_path(ctl_consensus_directory(options->data_directory),
											   PGRAFT_FILE_TASK_OPTIONS);
	const char *text = ctl_read_or_empty(path);
	const char *rate;

	options->falls_back = true;
	(void) unlink(path);
	if (!ctl_has_argument(ctl_number_of(next_line(&text)), "reinit"))
		return;
	rate = next_line(&text);
	if (rate[0] != '\0')
		options->max_rate = rate;
	options->delta = next_line(&text)[0] != '\0';
	options->with = text[0] != '\0' ? text : NULL;
}

bool
ctl_remove_backup_marker(const char *data_directory)
{
	return unlink(backup_marker(data_directory)) == 0;
}

static char *
backup_marker(const char *data_directory)
{
	return pgraft_member_file_path(ctl_consensus_directory(data_directory), PGRAFT_FILE_TASK_BACKUP);
}

/* Returns the first line of the text, and skips it. */
static char *
next_line(const char **text)
{
	char	   *line = pnstrdup(*text, strcspn(*text, "\n"));

	*text += strlen(line);
	*text += **text == '\n';
	return line;
}
