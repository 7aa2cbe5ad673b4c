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
#include <sys/file.h>
#include <unistd.h>

#include "datadir/lock.h"

static int	supervisor_lock = -1;

bool
ctl_lock_supervisor(const char *data_directory)
{
	if (ctl_try_lock_supervisor(data_directory))
		return true;
	pg_log_error("another \"pgraftctl run\" or \"pgraftctl rejoin\" is working on \"%s\"",
				 data_directory);
	return false;
}

bool
ctl_try_lock_supervisor(const char *data_directory)
{
	char	   *path = psprintf("%s.lock", data_directory);

	supervisor_lock = open(path, O_CREAT | O_RDWR | O_CLOEXEC, 0600);
	if (supervisor_lock < 0)
		pg_fatal("could not open file \"%s\": %m", path);
	pg_free(path);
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
