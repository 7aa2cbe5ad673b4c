/*-------------------------------------------------------------------------
 *
 * repository_verify.c
 *	  Starts the command that verifies the owner of the backup repository.
 *
 * The archiver and backup sessions wait for the command (src/hooks/archive_gate.c).  The consensus worker
 * polls for its exit (src/worker/owner_check.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/repository_verify.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <spawn.h>
#include <unistd.h>

#include "miscadmin.h"

#include "pgraft/ha.h"

pid_t
pgraft_ha_spawn_repository_verify(char *option, bool is_quiet)
{
	char		program[MAXPGPATH];
	char	   *argv[] = {program, pstrdup("repository"), pstrdup("verify"), pstrdup("-D"), DataDir, option, NULL};
	posix_spawn_file_actions_t actions;
	pid_t		child;
	int			error;

	strlcpy(program, my_exec_path, sizeof(program));
	get_parent_directory(program);
	strlcat(program, "/pgraftctl", sizeof(program));
	(void) posix_spawn_file_actions_init(&actions);
	if (is_quiet)
		(void) posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, DEVNULL, O_WRONLY, 0);
	error = posix_spawn(&child, program, &actions, NULL, argv, environ);
	(void) posix_spawn_file_actions_destroy(&actions);
	if ((errno = error) == 0)
		return child;
	ereport(LOG, (errmsg("could not execute \"%s\": %m", program)));
	return 0;
}
