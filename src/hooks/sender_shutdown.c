/*-------------------------------------------------------------------------
 *
 * sender_shutdown.c
 *	  Disconnects replication clients from outside the cluster that hold up a shutdown,
 *	  and saves the positions of their slots.
 *
 * PostgreSQL waits until each client has confirmed all that it was sent.  For one that
 * answers and confirms nothing, that is forever.  The shutdown waits twice: before its
 * checkpoint for logical clients and for those that do not read, and after it for physical
 * clients.  So a client has FIRST_WAIT_MS in total, and at least SECOND_WAIT_MS for the
 * checkpoint's record.
 *
 * pgraft's workers have ended by then, and a walsender may be blocked in any write.  So each
 * walsender watches the time itself, in a signal handler.  The time counts from the end of
 * "pgraft ha", because a smart shutdown first waits for sessions, which may still write.
 *
 * Runs in walsenders, on the primary and on standbys.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/sender_shutdown.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include <signal.h>
#include <sys/socket.h>

#include "libpq/auth.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "replication/walsender.h"
#include "storage/ipc.h"
#include "utils/guc.h"
#include "utils/timeout.h"
#include "utils/timestamp.h"

#include "pgraft/hooks.h"
#include "pgraft/request.h"

#define POLL_MS 200
#define FIRST_WAIT_MS (PGRAFT_HA_CLIENTS_STOP_MS - 2 * POLL_MS)
#define UPGRADE_WAIT_MS 2000	/* instead, while all other clients are held */
#define SECOND_WAIT_MS 1000

static void install_in_walsender(Port *port, int status);
static int	put_message(char type, const char *data, size_t length);
static void record_checkpoint(int signal_number, siginfo_t *info, void *context);
static void check_shutdown(void);
static void report_disconnection(int code, Datum arg);
static void mark_slots_dirty(int code, Datum arg);

static ClientAuthentication_hook_type previous_authentication = NULL;
static const PQcommMethods *original = NULL;
static PQcommMethods wrapped;
static TimeoutId timer;
static struct sigaction previous_action;
static volatile sig_atomic_t checkpoint_is_written = false;
static volatile sig_atomic_t has_disconnected = false;

void
pgraft_ha_install_sender_shutdown(void)
{
	previous_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = install_in_walsender;
}

/*
 * Sets up the timer, the signal handler and the output wrapper in a walsender whose client
 * is not a member.
 */
static void
install_in_walsender(Port *port, int status)
{
	struct sigaction action;

	if (previous_authentication)
		previous_authentication(port, status);
	if (status != STATUS_OK || !am_walsender || pgraft_ha_proved_member(port->cmdline_options) != 0)
		return;
	timer = RegisterTimeout(USER_TIMEOUT, check_shutdown);
	on_shmem_exit(report_disconnection, (Datum) 0);
	if (am_db_walsender)
		before_shmem_exit(mark_slots_dirty, (Datum) 0);
	(void) sigaction(SIGUSR2, NULL, &previous_action);
	action = previous_action;
	action.sa_sigaction = record_checkpoint;
	action.sa_flags |= SA_SIGINFO;
	(void) sigaction(SIGUSR2, &action, NULL);
	original = PqCommMethods;
	wrapped = *original;
	wrapped.putmessage = put_message;
	PqCommMethods = &wrapped;
}

/*
 * Sends a message, and first starts the timer if it is not running, because an error stops
 * all timers.
 */
static int
put_message(char type, const char *data, size_t length)
{
	if (!get_timeout_active(timer))
		enable_timeout_every(timer, TimestampTzPlusMilliseconds(GetCurrentTimestamp(), POLL_MS), POLL_MS);
	return original->putmessage(type, data, length);
}

/* Handles SIGUSR2, by which the postmaster says that the shutdown checkpoint is written. */
static void
record_checkpoint(int signal_number, siginfo_t *info, void *context)
{
	checkpoint_is_written = true;

	/* the handler of PostgreSQL 19 reads who has sent the signal */
	if ((previous_action.sa_flags & SA_SIGINFO) != 0)
		previous_action.sa_sigaction(signal_number, info, context);
	else
		previous_action.sa_handler(signal_number);
}

/* Ends this walsender when its time is up.  Runs in a signal handler. */
static void
check_shutdown(void)
{
	static raft_time deadline = 0;
	raft_time	now = pgraft_monotonic_ms();
	PgraftWalsender sender;

	if (pgraft_ha_shared->ha_latch != NULL || !pgraft_is_stopping())
	{
		deadline = 0;
		return;
	}
	if (deadline == 0)
		deadline = now + (pg_atomic_read_u64(&pgraft_ha_shared->hold_requested) != 0 ? UPGRADE_WAIT_MS :
						  FIRST_WAIT_MS);
	if (!checkpoint_is_written && pgraft_read_own_walsender(&sender) && sender.is_stopping)
		deadline = Max(deadline, now + SECOND_WAIT_MS);
	if (now < deadline || has_disconnected)
		return;

	/* the message about the end must not wait for the client either */
	has_disconnected = true;
	(void) shutdown(MyProcPort->sock, SHUT_RDWR);
	(void) kill(MyProcPid, SIGTERM);
}

/* Logs at process exit that the client was disconnected, which the signal handler could not do. */
static void
report_disconnection(int code, Datum arg)
{
	(void) code;
	(void) arg;
	if (has_disconnected)
		ereport(LOG,
				(errmsg("pgraft disconnected replication client \"%s\" because it delayed the shutdown",
						application_name),
				 errdetail("The client had not confirmed all data in time.")));
}

/*
 * Makes the next checkpoint save each logical slot.  Before version 17 even a shutdown may leave out what
 * a consumer has confirmed last, and a major upgrade would take those changes for undelivered.
 *
 * The shutdown checkpoint waits for this walsender, which may have released its own slot already.
 */
static void
mark_slots_dirty(int code, Datum arg)
{
	(void) code;
	(void) arg;
	for (int i = 0; i < max_replication_slots; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

		SpinLockAcquire(&slot->mutex);
		if (slot->in_use && SlotIsLogical(slot))
			slot->dirty = slot->just_dirtied = true;
		SpinLockRelease(&slot->mutex);
	}
}
