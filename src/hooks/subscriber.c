/*-------------------------------------------------------------------------
 *
 * subscriber.c
 *	  What a subscription of this cluster confirms to its publisher.
 *
 * A publisher forgets what its subscriber has confirmed.  PostgreSQL's apply worker
 * confirms what its own server has flushed, and after a failover that server's last
 * rows are gone from both.  So the confirmation waits as a client's commit does: the
 * flush and the apply position go out only as far as the members that commits wait for
 * have this server's WAL (commit_wait.c).
 *
 * The worker sends its positions through WalReceiverFunctions, where they are replaced.
 * Each flush position of the publisher is remembered with the local one that was reached
 * by then.  As a rule members confirm that within a millisecond or so, which is waited for
 * unless there is more to apply.  Otherwise the last confirmed position goes out instead,
 * and another message brings the rest as soon as the worker looks for data again, at the
 * latest each second.  Positions only grow.
 *
 * A worker takes for flushed where it begins, but the last commits of the one before it,
 * which are asynchronous, may be in memory alone.  So what it says first counts once all
 * WAL is confirmed that was inserted by then.
 *
 * The first copy of a table works in steps, and the publisher has a slot for it.  A worker
 * that finds the step before the slot was made would make it once more, and fail each time.
 * So a worker that copies asks the publisher for something only when the members have its
 * last commit.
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

#define CONFIRM_MS 50			/* how long members are waited for */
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

/* of this worker's only stream */
static char status[STATUS_SIZE];	/* as the worker has sent it last */
static Position positions[MAX_POSITIONS];	/* not confirmed yet, the oldest
											 * first */
static int	n_positions = 0;
static XLogRecPtr confirmed = InvalidXLogRecPtr;	/* position of the
													 * publisher */
static pgsocket data_socket = PGINVALID_SOCKET;

/* After the seal, whose functions are called from here. */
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

/* Among the workers, only those that copy tables send queries.  Their commits are asynchronous. */
static WalRcvExecResult *
execute(WalReceiverConn *connection, const char *query, const int n_types, const Oid *types)
{
	if (IsLogicalWorker() && pgraft_ha_shared != NULL && XactLastCommitEnd != InvalidXLogRecPtr)
	{
		XLogFlush(XactLastCommitEnd);
		(void) pgraft_ha_wait_confirmed(XactLastCommitEnd, SYNC_REP_WAIT_FLUSH);
		CHECK_FOR_INTERRUPTS();
	}
	return (original->walrcv_exec) (connection, query, n_types, types);
}

static int
receive(WalReceiverConn *connection, char **buffer, pgsocket *wait_fd)
{
	int			length = (original->walrcv_receive) (connection, buffer, wait_fd);

	data_socket = length == 0 ? *wait_fd : PGINVALID_SOCKET;
	if (length >= 0 && n_positions > 0 && take_confirmed())
		send_status(connection);
	return length;
}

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
	status[STATUS_REPLY] = 0;	/* a later message of ours asks for nothing */
}

/* If there are too many, the newest two become one. */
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

/* True when members have confirmed more than before. */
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

/* Ends early when data arrives or a signal comes: both go first. */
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

static uint64
get_number(const char *at)
{
	uint64		value;

	memcpy(&value, at, sizeof(value));
	return pg_ntoh64(value);
}

static void
set_number(char *at, uint64 value)
{
	value = pg_hton64(value);
	memcpy(at, &value, sizeof(value));
}
