/*-------------------------------------------------------------------------
 *
 * lock.c
 *	  The lock that lets one pgraftctl at a time supervise, fill or repair a data directory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/lock.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <glob.h>
#include <sys/file.h>
#include <unistd.h>

#include "datadir/datadir.h"

static pid_t find_holder(const char *data_directory, bool supervises);
static bool has_open(int pid, const char *file);
static bool is_supervisor(int pid);

static int	supervisor_lock = -1;

bool
ctl_lock_supervisor(const char *data_directory)
{
	CtlWait		wait = ctl_begin_wait(NULL, CTL_SECONDS(1), CTL_TIGHT_POLL_MS);

	/* a process that exits loses its command line before its lock */
	do
	{
		if (ctl_try_lock_supervisor(data_directory))
			return true;
	} while (ctl_supervisor_pid(data_directory) == 0 && ctl_keep_waiting(&wait));
	return ctl_fail("another \"pgraftctl run\" or \"pgraftctl rejoin\" is working on \"%s\"",
					data_directory);
}

bool
ctl_try_lock_supervisor(const char *data_directory)
{
	const char *path = ctl_paths(data_directory)->lock;

	supervisor_lock = open(path, O_CREAT | O_RDWR | O_CLOEXEC, 0600);
	if (supervisor_lock < 0)
		pg_fatal("could not open file \"%s\": %m", path);
	if (flock(supervisor_lock, LOCK_EX | LOCK_NB) == 0)
		return true;
	ctl_unlock_supervisor();
	return false;
}

void
ctl_unlock_supervisor(void)
{
	close(supervisor_lock);
	supervisor_lock = -1;
}

bool
ctl_has_supervisor_lock(void)
{
	return supervisor_lock >= 0;
}

bool
ctl_is_locked_by_command(const char *data_directory)
{
	return !ctl_has_supervisor_lock() && find_holder(data_directory, false) != 0;
}

pid_t
ctl_supervisor_pid(const char *data_directory)
{
	return find_holder(data_directory, true);
}

/*
 * Returns the supervisor, or else the other command, that has the lock; 0 = none.  On some file systems
 * /proc/locks has another device number than stat(), so the open files decide.
 */
static pid_t
find_holder(const char *data_directory, bool supervises)
{
	const char *lock = ctl_paths(data_directory)->lock;
	FILE	   *locks = access(lock, F_OK) == 0 ? fopen("/proc/locks", "r") : NULL;
	char		line[256];
	pid_t		found = 0;

	if (locks == NULL)
		return 0;
	while (found == 0 && fgets(line, sizeof(line), locks) != NULL)
	{
		int			pid;

		if (sscanf(line, "%*d: FLOCK ADVISORY WRITE %d", &pid) == 1 && is_supervisor(pid) == supervises &&
			has_open(pid, lock))
			found = pid;
	}
	fclose(locks);
	return found;
}

static bool
has_open(int pid, const char *file)
{
	glob_t		descriptors;
	bool		found = false;

	if (glob(psprintf("/proc/%d/fd/*", pid), 0, NULL, &descriptors) != 0)
		return false;
	for (size_t i = 0; i < descriptors.gl_pathc && !found; i++)
		found = ctl_is_same_file(descriptors.gl_pathv[i], file);
	globfree(&descriptors);
	return found;
}

/* The command is the first argument, and a zero byte ends each argument. */
static bool
is_supervisor(int pid)
{
	FILE	   *file = fopen(psprintf("/proc/%d/cmdline", pid), "r");
	char		words[MAXPGPATH + 8] = {0};

	if (file == NULL)
		return false;
	if (fread(words, 1, sizeof(words) - 2, file) == 0)
		words[0] = '\0';
	fclose(file);
	return strcmp(words + strlen(words) + 1, "run") == 0;
}
