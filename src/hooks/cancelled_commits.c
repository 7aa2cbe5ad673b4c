/*-------------------------------------------------------------------------
 *
 * cancelled_commits.c
 *	  Keeps a commit waiting for the sync set, and thus invisible, after a query cancel.
 *
 * At a cancel, PostgreSQL logs a warning and then leaves the queue of waiting commits.  This file
 * intercepts that warning, and does not return until the commit has been released or the process
 * must exit.  The client is disconnected at once, which tells it that the outcome is unknown.
 *
 * Runs in sessions and background workers, with interrupts held off.  No error may be raised.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/cancelled_commits.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include <poll.h>
#include <sys/socket.h>

#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/wait_event.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"

#define POLL_MS 100				/* for the shutdown, in a background worker */
#define NOT_LOWERED 0

static void intercept_warning(ErrorData *message);
static int	log_rank(int level);
static void continue_wait(void);
static void disconnect_client(void);
static bool await_release(void);

static emit_log_hook_type previous_emit_log = NULL;

/* the session's log_min_messages, while a commit has lowered it */
static int	own_log_level = NOT_LOWERED;

void
pgraft_ha_install_cancelled_commits(void)
{
	previous_emit_log = emit_log_hook;
	emit_log_hook = intercept_warning;
}

/* The hook sees only the messages that are meant for the log. */
void
pgraft_ha_watch_for_cancel(void)
{
	if (log_rank(pgraft_log_min_messages) <= log_rank(WARNING))
		return;
	own_log_level = pgraft_log_min_messages;
	pgraft_log_min_messages = WARNING;
}

void
pgraft_ha_stop_watching_for_cancel(void)
{
	if (own_log_level == NOT_LOWERED)
		return;
	pgraft_log_min_messages = own_log_level;
	own_log_level = NOT_LOWERED;
}

/*
 * Replaces the warning of a cancelled wait by the rest of that wait.  A commit in the queue logs
 * nothing else, except at its termination.  Also hides what the session's own log level would hide.
 */
static void
intercept_warning(ErrorData *message)
{
	static bool is_waiting = false;

	if (message->elevel == WARNING && !is_waiting && !ProcDiePending && pgraft_own_commit_waits())
	{
		is_waiting = true;
		continue_wait();
		is_waiting = false;
		message->output_to_server = message->output_to_client = false;
	}
	else if (own_log_level != NOT_LOWERED && log_rank(message->elevel) < log_rank(own_log_level))
		message->output_to_server = false;
	else if (previous_emit_log)
		previous_emit_log(message);
}

/* Returns the order of a level in log_min_messages, where LOG lies between ERROR and FATAL. */
static int
log_rank(int level)
{
	return level == LOG || level == LOG_SERVER_ONLY ? 2 * ERROR + 1 : 2 * level;
}

/*
 * Disconnects the client, and waits.  A background worker has no client, so it continues its work
 * once the commit is released.
 */
static void
continue_wait(void)
{
	bool		has_client = MyProcPort != NULL;

	if (has_client)
		disconnect_client();
	if (await_release() && !has_client)
		return;
	whereToSendOutput = DestNone;
	ProcDiePending = true;
	InterruptPending = true;
}

/* Sends no warning to a client that does not read, because nothing could interrupt that write. */
static void
disconnect_client(void)
{
	struct pollfd client = {.fd = MyProcPort->sock, .events = POLLOUT};

	if (poll(&client, 1, 0) != 1 || client.revents != POLLOUT)
		whereToSendOutput = DestNone;
	ereport(WARNING,
			(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
			 errmsg("closing the connection because the wait for synchronous standbys was canceled"),
			 errdetail("The commit keeps waiting.  It takes effect when the standbys have it, but a failover may lose it.")));
	whereToSendOutput = DestNone;
	(void) shutdown(MyProcPort->sock, SHUT_RDWR);
	pg_atomic_fetch_add_u64(&pgraft_ha_shared->guarded, 1);
}

/*
 * Waits until the commit is released, and ignores further cancels.  Returns false if the process must
 * exit first.  A background worker may handle SIGTERM itself, so it also looks for a shutdown.
 */
static bool
await_release(void)
{
	bool		is_worker = MyBackendType == B_BG_WORKER;
	int			events = WL_LATCH_SET | WL_POSTMASTER_DEATH | (is_worker ? WL_TIMEOUT : 0);

	for (;;)
	{
		ResetLatch(MyLatch);
		QueryCancelPending = false;
		if (!pgraft_own_commit_waits())
			return true;
		if (ProcDiePending || ShutdownRequestPending || (is_worker && pgraft_is_stopping()) ||
			(WaitLatch(MyLatch, events, POLL_MS, WAIT_EVENT_SYNC_REP) & WL_POSTMASTER_DEATH) != 0)
			return false;
	}
}
