/*-------------------------------------------------------------------------
 *
 * log_pipe.c
 *	  A thread that notices when nobody reads the server log any more.
 *
 * All processes of the server share one standard error: a pipe to the logging collector or to a container
 * runtime, or a socket of the journal.  When it is full, each process stops at its next message.
 *
 * A pipe that is only slow is full most of the time, too.  So it counts as blocked only if a wait for
 * space is never woken, and the number of bytes in it stays the same.  The thread writes nothing, and calls
 * no PostgreSQL code.
 *
 * The consensus worker has to report a blocked log, so it drops its own messages meanwhile.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/log_pipe.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/messages.h"
#include "pgraft/thread.h"

#include "internal.h"

#define POLL_MS 1000			/* between two polls of a pipe that is not
								 * full */
#define WAIT_MS 500				/* for space */

static void start_watching(void);
static void *run(void *arg);
static bool observe(void);
static bool stays_full(void);
static int	count_queued(void);
static long count_sleeps(void);
static void drop_if_blocked(ErrorData *error);

static pg_atomic_uint64 blocked_since;	/* written by both threads */
static bool is_socket = false;
static emit_log_hook_type previous_log_hook = NULL;
static uint64 dropped = 0;

raft_time
pgraft_watch_log_pipe(void)
{
	static bool started = false;
	raft_time	since;

	if (!started)
		start_watching();
	started = true;
	since = pg_atomic_read_u64(&blocked_since);
	if (since == 0 && dropped > 0)
	{
		uint64		n = dropped;

		dropped = 0;
		ereport(LOG,
				(errmsg("pgraft dropped %llu messages of its consensus worker while the server log was blocked",
						(unsigned long long) n)));
	}
	return since;
}

/* Starts the thread, unless the log is a file: that always has space, as far as poll() knows. */
static void
start_watching(void)
{
	struct stat status;
	pthread_t	thread;

	pg_atomic_init_u64(&blocked_since, 0);
	if (fstat(STDERR_FILENO, &status) != 0 || S_ISREG(status.st_mode))
		return;
	is_socket = S_ISSOCK(status.st_mode);
	if (pgraft_thread_start(&thread, run, NULL) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
				 errmsg("could not start the thread that watches the server log")));
	previous_log_hook = emit_log_hook;
	emit_log_hook = drop_if_blocked;
}

/* Ends with the process. */
static void *
run(void *arg)
{
	for (;;)
		if (!observe())
			(void) poll(NULL, 0, POLL_MS);
	return arg;
}

/* Updates blocked_since, and returns whether the log is blocked.  Waits only while the pipe is full. */
static bool
observe(void)
{
	raft_time	began = pgraft_monotonic_ms();
	bool		is_blocked = stays_full();

	if (!is_blocked)
		pg_atomic_write_u64(&blocked_since, 0);
	else if (pg_atomic_read_u64(&blocked_since) == 0)
		pg_atomic_write_u64(&blocked_since, began);
	return is_blocked;
}

/*
 * Waits for space, and returns true if nothing was read meanwhile.  Each read from a full pipe wakes this
 * thread.  If a writer takes the space first, poll() sleeps again without returning, but the kernel counts
 * that.
 */
static bool
stays_full(void)
{
	struct pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT};
	int			queued = count_queued();
	long		sleeps = count_sleeps();

	return poll(&output, 1, WAIT_MS) == 0 && count_sleeps() <= sleeps + 1 && count_queued() == queued;
}

/* Returns the bytes that wait for the reader; -1 = not known. */
static int
count_queued(void)
{
	int			bytes;

	return ioctl(STDERR_FILENO, is_socket ? TIOCOUTQ : FIONREAD, &bytes) == 0 ? bytes : -1;
}

static long
count_sleeps(void)
{
	struct rusage usage;

	return getrusage(RUSAGE_THREAD, &usage) == 0 ? usage.ru_nvcsw : 0;
}

/* Drops a message that would block the worker.  The pipe may have filled since the thread's last poll. */
static void
drop_if_blocked(ErrorData *error)
{
	if (pg_atomic_read_u64(&blocked_since) != 0 || observe())
	{
		pgraft_keep_message(error);
		error->output_to_server = false;
		dropped++;
	}
	else if (previous_log_hook != NULL)
		previous_log_hook(error);
}
