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

#include <spawn.h>
#include <unistd.h>

#include "miscadmin.h"

#include "pgraft/ha.h"

pid_t
pgraft_ha_spawn_repository_verify(char *option)
{
	char		program[MAXPGPATH];
	char	   *argv[] = {program, pstrdup("repository"), pstrdup("verify"), pstrdup("-D"), DataDir, option, NULL};
	pid_t		child;

	strlcpy(program, my_exec_path, sizeof(program));
	get_parent_directory(program);
	strlcat(program, "/pgraftctl", sizeof(program));
	errno = posix_spawn(&child, program, NULL, NULL, argv, environ);
	if (errno == 0)
		return child;
	ereport(LOG, (errmsg("could not execute \"%s\": %m", program)));
	return 0;
}
