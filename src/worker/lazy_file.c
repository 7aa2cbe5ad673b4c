/*-------------------------------------------------------------------------
 *
 * lazy_file.c
 *	  Overwrites a small file in place, in a thread, because the disk may hang.
 *
 * Such a file can be old or torn after a crash.  Event loop only, except for write_file().
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/lazy_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "common/file_perm.h"

#include "pgraft/plain_messages.h"
#include "pgraft/thread.h"

#include "internal.h"

static void *write_file(void *arg);

size_t
pgraft_lazy_file_open(PgraftLazyFile *file, void *data, size_t size)
{
	char	   *path = pgraft_ha_path(file->name);
	ssize_t		length = -1;

	file->fd = open(path, O_CREAT | O_RDWR | O_CLOEXEC, pg_file_create_mode);
	if (file->fd >= 0)
		length = read(file->fd, data, size);
	if (length < 0)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not read file \"%s\": %m", path)));
	pfree(path);
	return (size_t) Max(length, 0);
}

bool
pgraft_lazy_file_finish(PgraftLazyFile *file, int seconds)
{
	struct timespec until;

	if (!file->is_writing)
		return true;
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += seconds;
	if (pthread_timedjoin_np(file->thread, NULL, &until) != 0)
		return false;
	file->is_writing = false;
	errno = file->error;
	if (file->error != 0 && file->error != file->logged_error)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", pgraft_member_files[file->name].name)));
	file->logged_error = file->error;
	return true;
}

/* The thread has a descriptor of its own, because it may outlast the open log. */
bool
pgraft_lazy_file_write(PgraftLazyFile *file, size_t size)
{
	file->size = size;
	file->thread_fd = fcntl(file->fd, F_DUPFD_CLOEXEC, 0);
	if (file->thread_fd < 0)
		return false;
	file->is_writing = pgraft_thread_start(&file->thread, write_file, file) == 0;
	if (!file->is_writing)
		close(file->thread_fd);
	return file->is_writing;
}

/* Writes and flushes the file.  Runs in the thread, and calls nothing of PostgreSQL. */
static void *
write_file(void *arg)
{
	PgraftLazyFile *file = arg;

	errno = ENOSPC;				/* for a short write */
	file->error = pwrite(file->thread_fd, file->contents, file->size, 0) == (ssize_t) file->size &&
		(file->skips_flush || fdatasync(file->thread_fd) == 0) ? 0 : errno;
	close(file->thread_fd);
	return arg;
}

void
pgraft_lazy_file_close(PgraftLazyFile *file)
{
	close(file->fd);
	file->fd = -1;
}
