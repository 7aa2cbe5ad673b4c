/*-------------------------------------------------------------------------
 *
 * pgraft_slow_reads.c
 *	  Limits a server's reads of data files to those of a basic cloud disk: 3,000 and 125 MB a second.
 *
 * Only reads that miss the kernel's page cache count.  All processes of a server share the limit.  Readahead
 * is turned off, because it would bypass the limit, and a prefetch counts but does not wait.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/preload/pgraft_slow_reads.c
 *
 *-------------------------------------------------------------------------
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#undef _FORTIFY_SOURCE
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_SECOND 1000000000L
#define NS_PER_READ (NS_PER_SECOND / 3000)
#define NS_PER_BYTE 8
#define OS_PAGE 4096
#define FILE_BYTES (1L << 30)
#define MAX_FILES 4096

static atomic_long * busy_until;
static char *mappings[MAX_FILES];	/* of data files, for mincore() */

__attribute__((constructor))
static void
create_disk(void)
{
	busy_until = mmap(NULL, sizeof(*busy_until), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (busy_until == MAP_FAILED)
		abort();
}

/* Queues a read if it misses the page cache, and optionally waits until the disk has served it. */
static void
queue_read(int fd, off_t offset, size_t length, bool waits)
{
	unsigned char resident[1024];
	struct timespec at;
	long		cost = 0;
	long		now;
	long		queued = *busy_until;
	long		done;

	if (fd < 0 || fd >= MAX_FILES || mappings[fd] == NULL || length > sizeof(resident) * OS_PAGE ||
		mincore(mappings[fd] + offset, length, resident) != 0)
		return;
	for (size_t i = 0; i < length / OS_PAGE; i++)
		cost += (resident[i] & 1) == 0 ? OS_PAGE * NS_PER_BYTE : 0;
	if (cost == 0)
		return;
	clock_gettime(CLOCK_MONOTONIC, &at);
	now = at.tv_sec * NS_PER_SECOND + at.tv_nsec;
	do
		done = (queued > now ? queued : now) + (cost > NS_PER_READ ? cost : NS_PER_READ);
	while (!atomic_compare_exchange_weak(busy_until, &queued, done));
	at.tv_sec = done / NS_PER_SECOND;
	at.tv_nsec = done % NS_PER_SECOND;
	while (waits && clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &at, NULL) != 0)
		;
}

int
open(const char *path, int flags,...)
{
	va_list		arguments;
	int			fd;

	va_start(arguments, flags);
	fd = openat(AT_FDCWD, path, flags, (flags & O_CREAT) != 0 ? va_arg(arguments, int) : 0);
	va_end(arguments);
	if (fd >= 0 && fd < MAX_FILES && strncmp(path, "base/", 5) == 0)
	{
		char	   *mapping = mmap(NULL, FILE_BYTES, PROT_NONE, MAP_SHARED, fd, 0);

		mappings[fd] = mapping != MAP_FAILED ? mapping : NULL;
		(void) posix_fadvise64(fd, 0, 0, POSIX_FADV_RANDOM);
	}
	return fd;
}

int
close(int fd)
{
	if (fd >= 0 && fd < MAX_FILES && mappings[fd] != NULL)
	{
		(void) munmap(mappings[fd], FILE_BYTES);
		mappings[fd] = NULL;
	}
	return (int) syscall(SYS_close, fd);
}

ssize_t
pread(int fd, void *buffer, size_t length, off_t offset)
{
	queue_read(fd, offset, length, true);
	return pread64(fd, buffer, length, offset);
}

ssize_t
preadv(int fd, const struct iovec *parts, int n, off_t offset)
{
	size_t		length = 0;

	for (int i = 0; i < n; i++)
		length += parts[i].iov_len;
	queue_read(fd, offset, length, true);
	return preadv64(fd, parts, n, offset);
}

int
posix_fadvise(int fd, off_t offset, off_t length, int advice)
{
	if (advice == POSIX_FADV_WILLNEED)
		queue_read(fd, offset, (size_t) length, false);
	return posix_fadvise64(fd, offset, length, advice);
}
