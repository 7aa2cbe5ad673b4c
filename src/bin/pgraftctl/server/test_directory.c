/*-------------------------------------------------------------------------
 *
 * test_directory.c
 *	  Creates, locks and removes the directory of a restore test.
 *
 * A running test holds a lock on its directory, so one without a lock is what a killed test has left.  A test
 * that works elsewhere puts a link in the usual place, by which the member finds such a directory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/test_directory.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/server.h"

/* Beside the data directory, and in a directory that the user has chosen */
#define ENDING "restore-test"
#define NAME "pgraft-" ENDING

#define REMOVAL_MS 30000

static int	lock_directory(const char *path);

char *
ctl_test_directory(const char *data_directory, const char *chosen)
{
	return chosen != NULL ? psprintf("%s/" NAME, chosen) : pgraft_own_path(data_directory, ENDING);
}

int
ctl_open_test_directory(const char *path, const char *data_directory)
{
	const char *usual = data_directory != NULL ? ctl_test_directory(data_directory, NULL) : path;
	int			lock;

	if (mkdir(path, 0700) != 0 && errno != EEXIST)
		return -1;
	if ((lock = lock_directory(path)) < 0)
		return -1;
	if (strcmp(usual, path) != 0 && symlink(path, usual) != 0)
		pg_log_warning("could not create symbolic link \"%s\": %m", usual);
	(void) ctl_empty_test_directory(path);
	return lock;
}

void
ctl_close_test_directory(const char *path, int lock)
{
	if (!ctl_empty_test_directory(path) || rmdir(path) != 0)
		pg_log_warning("could not remove directory \"%s\"", path);
	close(lock);
}

bool
ctl_clear_abandoned_test(const char *data_directory)
{
	const char *usual = ctl_test_directory(data_directory, NULL);
	const char *link = ctl_read_link(usual);
	const char *path = link != NULL ? link : usual;
	const char *name = strrchr(path, '/');
	int			lock;

	if (link != NULL && (name == NULL || strcmp(name + 1, NAME) != 0))
		return true;
	lock = lock_directory(path);
	if (lock < 0 && errno != ENOENT)
		return errno != EWOULDBLOCK;
	if (lock >= 0)
	{
		pg_log_info("removing what a restore test has left in \"%s\"", path);
		ctl_close_test_directory(path, lock);
	}
	if (link != NULL)
		(void) unlink(usual);
	return true;
}

void
ctl_await_test_end(const char *data_directory)
{
	CtlWait		wait = ctl_begin_wait("a restore test to give up", REMOVAL_MS, CTL_SLOW_POLL_MS);

	while (!ctl_clear_abandoned_test(data_directory) && ctl_keep_waiting(&wait))
		;
}

/* Locks a directory that only this user can enter.  Returns its descriptor, or -1 with errno. */
static int
lock_directory(const char *path)
{
	int			lock = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct stat status;
	int			error = 0;

	if (lock < 0)
		return -1;
	if (fstat(lock, &status) != 0 || status.st_uid != geteuid())
		error = EPERM;
	else if (flock(lock, LOCK_EX | LOCK_NB) != 0 || fchmod(lock, 0700) != 0)
		error = errno;
	if (error == 0)
		return lock;
	close(lock);
	errno = error;
	return -1;
}

/* Dying processes may still create files. */
bool
ctl_empty_test_directory(const char *path)
{
	const char *data = psprintf("%s/" CTL_TEST_DATA, path);
	CtlWait		wait = ctl_begin_wait("the scratch server to exit", REMOVAL_MS, CTL_FAST_POLL_MS);
	pid_t		postmaster = ctl_server_pid(data);

	wait.ignores_signals = true;
	while (ctl_is_server(postmaster, data) && kill(postmaster, SIGQUIT) == 0 && ctl_keep_waiting(&wait))
		;
	ctl_renew_wait(&wait);
	do
	{
		(void) ctl_end_orphans(data);
		ctl_empty_directory(path, NULL);
	} while (!ctl_directory_is_empty(path) && ctl_keep_waiting(&wait));
	return ctl_directory_is_empty(path);
}
