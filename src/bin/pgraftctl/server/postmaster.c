/*-------------------------------------------------------------------------
 *
 * postmaster.c
 *	  Reads a server's lock file, postmaster.pid, and starts its postmaster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/postmaster.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "utils/pidfile.h"

#include "datadir/datadir.h"
#include "server/server.h"

static char *excuse_old_lock(const char *data_directory);

char *
ctl_lock_file_line(const char *data_directory, int number)
{
	char	   *contents = ctl_read_optional(ctl_paths(data_directory)->pid_file);
	const char *line;

	if (contents == NULL)
		return pg_strdup("");
	for (line = contents; number > 1 && *line != '\0'; number--)
	{
		line += strcspn(line, "\n");
		line += *line == '\n';
	}
	return pnstrdup(line, strcspn(line, "\n"));
}

pid_t
ctl_server_pid(const char *data_directory)
{
	return (pid_t) strtol(ctl_lock_file_line(data_directory, LOCK_FILE_LINE_PID), NULL, 10);
}

bool
ctl_server_is_running(const char *data_directory)
{
	const char *lock;

	return !ctl_read_if_present(ctl_paths(data_directory)->pid_file, &lock) ||
		ctl_is_server((pid_t) strtol(lock, NULL, 10), data_directory);
}

/*
 * A lock file that was left behind may name another process by now, or one that has
 * ended and was not waited for.  A postmaster works in its data directory.
 */
bool
ctl_is_server(pid_t pid, const char *data_directory)
{
	struct stat own;
	struct stat its;

	/* one of another user (EPERM) could not open the directory */
	if (pid <= 0 || kill(pid, 0) != 0)
		return false;
	if (stat(data_directory, &own) != 0)
		return true;
	if (stat(psprintf("/proc/%d/cwd", (int) pid), &its) != 0)
		return errno != ENOENT || access("/proc/self/cwd", F_OK) != 0;
	return own.st_dev == its.st_dev && own.st_ino == its.st_ino;
}

bool
ctl_is_ready(const char *data_directory)
{
	return strcmp(ctl_lock_file_line(data_directory, LOCK_FILE_LINE_PM_STATUS), PM_STATUS_READY) == 0;
}

bool
ctl_has_started(const char *data_directory)
{
	return ctl_is_ready(data_directory) ||
		strcmp(ctl_lock_file_line(data_directory, LOCK_FILE_LINE_PM_STATUS), PM_STATUS_STANDBY) == 0;
}

pid_t
ctl_spawn_postmaster(CtlChild *child, char *const *argv, const char *data_directory)
{
	ctl_clear_leftovers(data_directory);
	ctl_pass_server_environment(child, data_directory);
	ctl_pass_variable(child, "PG_GRANDPARENT_PID", excuse_old_lock(data_directory));
	child->limit = CTL_LONG_WORK;
	ctl_spawn(child, argv);
	return child->pid;
}

/*
 * PostgreSQL takes any process of the number in an old lock file for a server, and does not
 * start: as after the restart of a container, where the same numbers come again.  Only its
 * parents it knows better.  So the one that is not a server is called a grandparent.  The lock
 * file stays: it leads to shared memory that processes of the old server may still use.
 */
static char *
excuse_old_lock(const char *data_directory)
{
	pid_t		pid = ctl_server_pid(data_directory);

	if (pid <= 0 || ctl_is_server(pid, data_directory))
		pid = getppid();
	return psprintf("%d", (int) pid);
}

/* A pipe leads to processes that end with the server. */
char *
ctl_open_log(const char *data_directory)
{
	char	   *log = ctl_read_link(psprintf("/proc/%d/fd/2", (int) ctl_server_pid(data_directory)));
	struct stat status;

	return log != NULL && stat(log, &status) == 0 && S_ISREG(status.st_mode) ? log : NULL;
}

bool
ctl_await_server(const char *data_directory, bool (*condition) (const char *data_directory),
				 const char *what, int64 ms)
{
	CtlWait		wait = ctl_begin_wait(what, ms, CTL_FAST_POLL_MS);

	while (!condition(data_directory))
		if (!ctl_keep_waiting(&wait))
			return false;
	return true;
}
