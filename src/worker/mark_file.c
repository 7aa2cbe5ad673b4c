/*-------------------------------------------------------------------------
 *
 * mark_file.c
 *	  Keeps the other members' marks in the file "marks".
 *
 * The file is overwritten in place and flushed by a thread, at most once a second, because the disk may hang.
 * A record that is old or lost does no harm: it only notices fewer rollbacks.
 *
 * Event loop only, except for write_file().
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/mark_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "common/file_perm.h"

#include "pgraft/thread.h"

#include "internal.h"

#define INTERVAL_MS 1000
#define STOP_TIMEOUT_SECONDS 1	/* for a write that is under way */

static bool finish_write(int seconds);
static void begin_write(PgraftNode *node);
static void *write_file(void *arg);

/* The thread uses these while is_writing is set. */
static unsigned char contents[PGRAFT_MARK_FILE_BYTES];
static int	thread_fd = -1;
static int	thread_errno = 0;

static pthread_t thread;
static bool is_writing = false;
static raft_time written_at = 0;
static int	fd = -1;

void
pgraft_mark_file_open(PgraftNode *node)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_MARKS);
	unsigned char data[PGRAFT_MARK_FILE_BYTES];
	ssize_t		length = -1;

	fd = open(path, O_CREAT | O_RDWR | O_CLOEXEC, pg_file_create_mode);
	if (fd >= 0)
		length = read(fd, data, sizeof(data));
	if (length < 0)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not read file \"%s\": %m", path)));
	pgraft_mark_records_decode(&node->marks, node->identity.cluster_uid, data, (size_t) Max(length, 0));
	written_at = 0;
	pfree(path);
}

void
pgraft_mark_file_step(PgraftNode *node)
{
	if (node->now >= written_at + INTERVAL_MS && finish_write(0) &&
		(node->marks.has_new_records || thread_errno != 0))
		begin_write(node);
}

void
pgraft_mark_file_close(PgraftNode *node)
{
	if (fd < 0)
		return;
	if (finish_write(node->disk_stalled ? 0 : STOP_TIMEOUT_SECONDS) && node->marks.has_new_records)
	{
		begin_write(node);
		(void) finish_write(STOP_TIMEOUT_SECONDS);
	}
	close(fd);
	fd = -1;
}

/* Waits so long for the thread, and logs the first of its failures.  Returns whether it has ended. */
static bool
finish_write(int seconds)
{
	static int	logged_errno = 0;
	struct timespec until;

	if (!is_writing)
		return true;
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += seconds;
	if (pthread_timedjoin_np(thread, NULL, &until) != 0)
		return false;
	is_writing = false;
	errno = thread_errno;
	if (thread_errno != 0 && thread_errno != logged_errno)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", pgraft_member_files[PGRAFT_FILE_MARKS].name)));
	logged_errno = thread_errno;
	return true;
}

/* Starts the thread.  It has a descriptor of its own, because it may outlast the open log. */
static void
begin_write(PgraftNode *node)
{
	written_at = node->now;
	thread_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	if (thread_fd < 0)
		return;
	pgraft_mark_records_encode(&node->marks, node->identity.cluster_uid, contents);
	is_writing = pgraft_thread_start(&thread, write_file, NULL) == 0;
	node->marks.has_new_records = !is_writing;
	if (!is_writing)
		close(thread_fd);
}

/* Writes and flushes the file.  Runs in the thread, and calls nothing of PostgreSQL. */
static void *
write_file(void *arg)
{
	errno = ENOSPC;				/* for a short write */
	thread_errno = pwrite(thread_fd, contents, sizeof(contents), 0) == sizeof(contents) &&
		fdatasync(thread_fd) == 0 ? 0 : errno;
	close(thread_fd);
	return arg;
}
