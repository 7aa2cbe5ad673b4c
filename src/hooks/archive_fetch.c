/*-------------------------------------------------------------------------
 *
 * archive_fetch.c
 *	  Runs restore_command outside of recovery, to see what the archive has.
 *
 * Called by the archiver and by "pgraft ha".  Neither may hang with the archive, so the
 * command runs in the background, with a deadline.  It stays in the caller's process group,
 * which the postmaster signals at a shutdown.  Its output is not logged: most requested
 * files do not exist.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/archive_fetch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/file_perm.h"

#include "pgraft/archive_files.h"
#include "pgraft/fetch_details.h"
#include "pgraft/shmem.h"

extern char **environ;

static pid_t spawn_shell(char *command, const char *output);

void
pgraft_ha_begin_fetch(PgraftFetch *fetch, const char *name)
{
	pgraft_ha_begin_fetch_with_output(fetch, name, DEVNULL);
}

void
pgraft_ha_begin_fetch_with_output(PgraftFetch *fetch, const char *name, const char *output)
{
	const char *setting = pgraft_ha_restore_command();
	char	   *command = NULL;

	if (setting[0] != '\0')
		command = pgraft_expand_archive_command(setting, name, fetch->path);
	(void) unlink(fetch->path);
	fetch->begun_at = pgraft_monotonic_ms();
	fetch->pid = command != NULL ? spawn_shell(command, output) : 0;
	free(command);
}

PgraftFetchState
pgraft_ha_poll_fetch(PgraftFetch *fetch)
{
	int			status;

	return pgraft_ha_poll_fetch_with_status(fetch, &status);
}

PgraftFetchState
pgraft_ha_poll_fetch_with_status(PgraftFetch *fetch, int *status)
{
	pid_t		ended;

	*status = 0;
	if (fetch->pid == 0)
		return PGRAFT_FETCH_FAILED;
	ended = waitpid(fetch->pid, status, WNOHANG);
	if (ended == 0)
	{
		if (pgraft_monotonic_ms() - fetch->begun_at >= fetch->timeout)
			pgraft_ha_kill_command(fetch->pid);
		return PGRAFT_FETCH_RUNNING;
	}
	fetch->pid = 0;
	if (ended < 0 || *status != 0 || access(fetch->path, F_OK) != 0)
		return PGRAFT_FETCH_FAILED;
	return PGRAFT_FETCH_DONE;
}

/* Starts a shell command, and returns its pid.  Returns 0 if that fails. */
static pid_t
spawn_shell(char *command, const char *output)
{
	char		shell[] = "sh";
	char		option[] = "-c";
	char	   *argv[] = {shell, option, command, NULL};
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attributes;
	sigset_t	signals;
	pid_t		pid = 0;

	if (posix_spawn_file_actions_init(&files) != 0)
		return 0;
	if (posix_spawnattr_init(&attributes) == 0)
	{
		sigemptyset(&signals);
		(void) posix_spawnattr_setsigmask(&attributes, &signals);
		sigfillset(&signals);
		(void) posix_spawnattr_setsigdefault(&attributes, &signals);
		(void) posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
		if (posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, output,
											 O_WRONLY | O_CREAT | O_TRUNC, pg_file_create_mode) != 0 ||
			posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO) != 0 ||
			posix_spawn(&pid, "/bin/sh", &files, &attributes, argv, environ) != 0)
			pid = 0;
		(void) posix_spawnattr_destroy(&attributes);
	}
	(void) posix_spawn_file_actions_destroy(&files);
	return pid;
}
