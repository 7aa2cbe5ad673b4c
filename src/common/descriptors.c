/*-------------------------------------------------------------------------
 *
 * descriptors.c
 *	  Closes the descriptors that a forked process has inherited, and copies those of another process.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/descriptors.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <sys/syscall.h>
#include <unistd.h>

#include "pgraft/descriptors.h"

void
pgraft_close_descriptors(int first)
{
	long		n = sysconf(_SC_OPEN_MAX);
	long		fd;

#ifdef CLOSE_RANGE_UNSHARE
	if (close_range((unsigned int) first, ~0U, 0) == 0)
		return;
#endif
	for (fd = first; fd < n; fd++)
		(void) close((int) fd);
}

int
pgraft_copy_descriptor(pid_t pid, int number)
{
#ifdef SYS_pidfd_getfd
	int			process = (int) syscall(SYS_pidfd_open, pid, 0);
	int			fd;

	if (process < 0)
		return -1;
	fd = (int) syscall(SYS_pidfd_getfd, process, number, 0);
	close(process);
	return fd;
#else
	(void) pid;
	(void) number;
	return -1;
#endif
}
