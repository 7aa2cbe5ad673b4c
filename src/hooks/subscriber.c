/*-------------------------------------------------------------------------
 *
 * subscriber.c
 *	  Makes a subscription of this cluster confirm to its publisher only what the sync set
 *	  has.
 *
 * A publisher forgets what its subscriber has confirmed.  PostgreSQL's apply worker
 * confirms what its own server has flushed, and after a failover that server's last
 * rows are gone from both.  So the confirmation waits as a client's commit does: the
 * flush and the apply position go out only as far as the members that commits wait for
 * have this server's WAL (commit_wait.c).
 *
 * The worker sends its positions through WalReceiverFunctions, where they are replaced.
 * Each flush position of the publisher is remembered with the local one that was reached by
 * then.  Members usually confirm that within about a millisecond, and the worker waits for
 * it unless there is more to apply.  Otherwise the last confirmed position goes out
 * instead, and another message brings the rest as soon as the worker looks for data again,
 * at the latest each second.  Positions only grow.
 *
 * A worker considers its starting position flushed, but the last commits of its predecessor
 * are asynchronous, and may exist only in memory.  So its first position counts only once
 * all WAL that was inserted by then is confirmed.
 *
 * The initial copy of a table works in steps, and has a slot on the publisher.  A worker
 * that finds the step from before the slot was created would try to create it again, and
 * fail each time.  So a copying worker sends a query to the publisher only when the sync
 * set has its last commit.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/subscriber.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "port/pg_bswap.h"
#include "replication/logicalworker.h"
#include "replication/syncrep.h"
#include "replication/walreceiver.h"
#include "storage/latch.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"

#define CONFIRM_MS 50			/* how long to wait for the sync set */
#define POLL_MS 1

/* The standby status update of the replication protocol. */
#define STATUS_TYPE 'r'
#define STATUS_SIZE 34
#define STATUS_FLUSH 9
#define STATUS_APPLY 17
#define STATUS_TIME 25
#define STATUS_REPLY 33

#define MAX_POSITIONS 64

/* Everything before remote is in the local WAL before local. */
typedef struct Position
{
	XLogRecPtr	remote;			/* flush position of the publisher */
	XLogRecPtr	local;
} Position;

static WalRcvExecResult *execute(WalReceiverConn *connection, const char *query,
								 const int n_types, const Oid *types);
static int	receive(WalReceiverConn *connection, char **buffer, pgsocket *wait_fd);
static void send_bytes(WalReceiverConn *connection, const char *buffer, int nbytes);
static void remember_position(XLogRecPtr remote);
static bool take_confirmed(void);
static void wait_for_members(void);
static void send_status(WalReceiverConn *connection);
static uint64 get_number(const char *at);
static void set_number(char *at, uint64 value);

/* The table is changed in place: this server's may be longer than a copy would be. */
static WalReceiverFunctionsType replaced;
static const WalReceiverFunctionsType *const original = &replaced;

/* state of this worker's only stream */
static char status[STATUS_SIZE];	/* as the worker has sent it last */
static Position positions[MAX_POSITIONS];	/* not confirmed yet, the oldest
											 * first */
static int	n_positions = 0;
static XLogRecPtr confirmed = InvalidXLogRecPtr;	/* position of the
													 * publisher */
static pgsocket data_socket = PGINVALID_SOCKET;

void
pgraft_ha_install_subscriber(void)
{
	if (pgraft_ha_disabled("guard"))
		return;
	replaced = *WalReceiverFunctions;
	WalReceiverFunctions->walrcv_exec = execute;
	WalReceiverFunctions->walrcv_receive = receive;
	WalReceiverFunctions->walrcv_send = send_bytes;
}

/*
 * Wraps walrcv_exec: first waits until the sync set has the worker's last commit.  Only the
 * workers that copy tables send queries, and their commits are asynchronous.
 */
static WalRcvExecResult *
execute(WalReceiverConn *connection, const char *query, const int n_types, const Oid *types)
{
	if (IsLogicalWorker() && pgraft_ha_shared != NULL && XactLastCommitEnd != InvalidXLogRecPtr)
	{
		(void) pgraft_ha_await_record(XactLastCommitEnd, SYNC_REP_WAIT_FLUSH);
		CHECK_FOR_INTERRUPTS();
	}
	return (original->walrcv_exec) (connection, query, n_types, types);
}

/* Wraps walrcv_receive: also sends a status update if the sync set has confirmed more. */
static int
receive(WalReceiverConn *connection, char **buffer, pgsocket *wait_fd)
{
	int			length = (original->walrcv_receive) (connection, buffer, wait_fd);

	data_socket = length == 0 ? *wait_fd : PGINVALID_SOCKET;
	if (length >= 0 && n_positions > 0 && take_confirmed())
		send_status(connection);
	return length;
}

/*
 * Wraps walrcv_send: limits the positions in an apply worker's status update to what the
 * sync set has.
 */
static void
send_bytes(WalReceiverConn *connection, const char *buffer, int nbytes)
{
	if (!IsLogicalWorker() || pgraft_ha_shared == NULL || nbytes != STATUS_SIZE ||
		buffer[0] != STATUS_TYPE)
	{
		(original->walrcv_send) (connection, buffer, nbytes);
		return;
	}
	memcpy(status, buffer, STATUS_SIZE);
	remember_position(get_number(status + STATUS_FLUSH));
	(void) take_confirmed();
	if (n_positions > 0)
		wait_for_members();
	send_status(connection);
	status[STATUS_REPLY] = 0;	/* a repeated message requests no reply */
}

/*
 * Queues a flush position of the publisher together with the local position that covers it.
 * If the queue is full, it replaces the newest entry.
 */
static void
remember_position(XLogRecPtr remote)
{
	static XLogRecPtr begun = InvalidXLogRecPtr;
	XLogRecPtr	newest = n_positions > 0 ? positions[n_positions - 1].remote : confirmed;

	if (begun == InvalidXLogRecPtr)
		begun = GetXLogInsertRecPtr();
	if (remote <= newest)
		return;
	if (n_positions < MAX_POSITIONS)
		n_positions++;
	positions[n_positions - 1].remote = remote;
	positions[n_positions - 1].local = Max(begun, GetFlushRecPtr(NULL));
}

/* Removes from the queue the positions that the sync set has.  Returns true if there was one. */
static bool
take_confirmed(void)
{
	int			n = 0;

	while (n < n_positions &&
		   pgraft_ha_is_confirmed(positions[n].local, SYNC_REP_WAIT_FLUSH))
		confirmed = positions[n++].remote;
	n_positions -= n;
	memmove(positions, positions + n, (size_t) n_positions * sizeof(Position));
	return n > 0;
}

/*
 * Waits briefly until the queue is empty.  Ends early when data or a signal arrives,
 * because both take precedence.
 */
static void
wait_for_members(void)
{
	int			events = WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH;
	int			waited;

	if (data_socket == PGINVALID_SOCKET)
		return;
	for (waited = 0; waited < CONFIRM_MS && n_positions > 0; waited += POLL_MS)
	{
		if (WaitLatchOrSocket(MyLatch, events | WL_SOCKET_READABLE, data_socket, POLL_MS,
							  pgraft_wait_event()) != WL_TIMEOUT)
			break;
		(void) take_confirmed();
	}
}

/* Sends the worker's last status update, with the confirmed position and the current time. */
static void
send_status(WalReceiverConn *connection)
{
	char		message[STATUS_SIZE];

	memcpy(message, status, STATUS_SIZE);
	set_number(message + STATUS_FLUSH, confirmed);
	set_number(message + STATUS_APPLY, Min(get_number(status + STATUS_APPLY), confirmed));
	set_number(message + STATUS_TIME, (uint64) GetCurrentTimestamp());
	(original->walrcv_send) (connection, message, STATUS_SIZE);
}

/* Returns the 64-bit number that is stored at `at` in network byte order. */
static uint64
get_number(const char *at)
{
	uint64		value;

	memcpy(&value, at, sizeof(value));
	return pg_ntoh64(value);
}

/* Stores a 64-bit number at `at` in network byte order. */
static void
set_number(char *at, uint64 value)
{
	value = pg_hton64(value);
	memcpy(at, &value, sizeof(value));
}
