/*-------------------------------------------------------------------------
 *
 * pgraft_kill.c
 *	  Kills a program at a chosen step, for tests of what an interruption leaves.
 *
 * Loaded with LD_PRELOAD.  Programs here change a file by writing another one and renaming
 * it.  So the renames are the steps, and a kill before the Nth one leaves the first N - 1.
 * Without the environment variable it does nothing at all:
 *
 *		PGRAFT_KILL_AT		N, from 1; only for the first program, not for those that it runs
 *		PGRAFT_KILL_TO		or the path that a file is about to get
 *		PGRAFT_KILL_FILE	a file with the end of a name: the process that removes such a
 *							file, or renames one to it, is killed right afterwards, and
 *							this file is gone.  Of servers, any process.
 *		PGRAFT_WAIT_FILE	the same, but the process appends a line to this file, and waits until
 *							it is gone.  Others that come meanwhile pass.
 *		PGRAFT_HOLD_WHEN	a path: once it exists, the first program waits for its kill
 *							before its next rename or connection
 *		PGRAFT_STEP_FILE	a file that begins with N in 8 digits.  Any process appends a
 *							byte after each rename or mkdir, and stops after the Nth one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static void set_up(void) __attribute__((constructor));

static bool is_named(const char *order, const char *path);
static void act_if_named(const char *path);
static void hold_if_due(void);
static void count_step(void);

static long steps = 0;			/* 0 = never */
static char *last_path = NULL;
static char *hold_path = NULL;
static int	(*real_rename) (const char *, const char *) = NULL;
static int	(*real_unlink) (const char *) = NULL;
static int	(*real_connect) (int, __CONST_SOCKADDR_ARG, socklen_t) = NULL;

static void
set_up(void)
{
	const char *at = getenv("PGRAFT_KILL_AT");

	/* a pointer to a function does not fit into one to an object in ISO C */
	*(void **) &real_rename = dlsym(RTLD_NEXT, "rename");
	*(void **) &real_unlink = dlsym(RTLD_NEXT, "unlink");
	*(void **) &real_connect = dlsym(RTLD_NEXT, "connect");
	if (getenv("PGRAFT_HOLD_WHEN") != NULL)
		hold_path = strdup(getenv("PGRAFT_HOLD_WHEN"));
	if (getenv("PGRAFT_KILL_TO") != NULL)
		last_path = strdup(getenv("PGRAFT_KILL_TO"));
	if (at != NULL)
		steps = strtol(at, NULL, 10);
	if (at == NULL && last_path == NULL && hold_path == NULL)
		return;
	unsetenv("PGRAFT_KILL_AT");
	unsetenv("PGRAFT_KILL_TO");
	unsetenv("PGRAFT_HOLD_WHEN");
	unsetenv("LD_PRELOAD");
}

/* Returns whether the file `order` exists, and has nothing but the end of that path. */
static bool
is_named(const char *order, const char *path)
{
	FILE	   *file = order != NULL ? fopen(order, "r") : NULL;
	char		end[64] = "";

	if (file == NULL)
		return false;
	if (fgets(end, sizeof(end), file) == NULL)
		end[0] = '\0';
	fclose(file);
	return end[0] != '\0' && strlen(path) >= strlen(end) &&
		strcmp(path + strlen(path) - strlen(end), end) == 0;
}

static void
act_if_named(const char *path)
{
	const char *kill_order = getenv("PGRAFT_KILL_FILE");
	const char *wait_order = getenv("PGRAFT_WAIT_FILE");
	int			fd;

	if (is_named(kill_order, path))
	{
		(void) real_unlink(kill_order);
		kill(getpid(), SIGKILL);
	}
	if (!is_named(wait_order, path) || (fd = open(wait_order, O_WRONLY | O_APPEND | O_CLOEXEC)) < 0)
		return;
	dprintf(fd, "\n%d\n", (int) getpid());
	close(fd);
	while (access(wait_order, F_OK) == 0)
		usleep(10000);
}

static void
hold_if_due(void)
{
	if (hold_path != NULL && access(hold_path, F_OK) == 0)
		kill(getpid(), SIGSTOP);
}

static void
count_step(void)
{
	const char *path = getenv("PGRAFT_STEP_FILE");
	int			saved_errno = errno;
	int			fd = path != NULL ? open(path, O_RDWR | O_APPEND | O_CLOEXEC) : -1;
	char		last[9] = "";

	if (fd >= 0 && pread(fd, last, 8, 0) == 8 && write(fd, ".", 1) == 1 &&
		lseek(fd, 0, SEEK_CUR) - 8 == strtol(last, NULL, 10))
		kill(getpid(), SIGSTOP);
	if (fd >= 0)
		close(fd);
	errno = saved_errno;
}

int
mkdir(const char *path, mode_t mode)
{
	int			result = mkdirat(AT_FDCWD, path, mode);

	if (result == 0)
		count_step();
	return result;
}

int
connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t length)
{
	hold_if_due();
	return real_connect(fd, address, length);
}

int
rename(const char *from, const char *to)
{
	int			result;

	hold_if_due();
	if ((steps > 0 && --steps == 0) || (last_path != NULL && strcmp(to, last_path) == 0))
		kill(getpid(), SIGKILL);
	result = real_rename(from, to);
	if (result == 0)
	{
		act_if_named(to);
		count_step();
	}
	return result;
}

int
unlink(const char *path)
{
	int			result = real_unlink(path);

	if (result == 0)
		act_if_named(path);
	return result;
}
