/*-------------------------------------------------------------------------
 *
 * wal_gate.c
 *	  Physical replication clients from outside the cluster get only WAL that the sync set has.
 *
 * A client such as pg_receivewal that has WAL after the fork of the next timeline can never
 * continue.  PostgreSQL has no hook for what a walsender sends, so its messages are held on
 * their way to the socket.  The walsender takes a held message for output that is pending.
 * It then reads no more WAL, but still serves replies, keepalive messages and timeouts.
 *
 * Such a client continues after its last complete segment.  So the end of a segment is held until
 * the sync set has all of the record that crosses it: a promotion drops half a record.
 *
 * The client may then request a timeline exactly at its end.  PostgreSQL answers that without a
 * stream, which pg_receivewal takes for an error at each attempt.  So it gets an empty stream.
 *
 * Two kinds of clients get all WAL, because the sync set may consist of servers that they are to
 * restore: the walreceivers of members, also of one that joins, and the WAL stream of a base backup.
 * That stream is held like any other once its backup waits for the sync set (backup_end.c).
 *
 * A keepalive message to a logical client names only such WAL, too.  The client
 * would confirm a later position to the next primary, whose slot would then skip commits.
 *
 * Runs in walsenders, on the primary and on standbys.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/wal_gate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "access/xact.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "libpq/auth.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "replication/walsender.h"
#include "storage/latch.h"
#include "utils/memutils.h"

#include "pgraft/hooks.h"
#include "pgraft/request.h"

#define SERVE_CLIENT_MS 100		/* a wait returns to the walsender's loop
								 * after this */
#define KEEPALIVE_BYTES 18

/* Types of messages. */
#define ROW_DESCRIPTION 'T'
#define COPY_BOTH 'W'
#define COPY_DATA 'd'
#define COPY_DONE 'c'
#define READY_FOR_QUERY 'Z'

typedef struct Held
{
	StringInfoData message;		/* the part that was sent is overwritten */
	char	   *data;			/* the WAL from `start` on */
	XLogRecPtr	start;			/* equal to `end` if nothing is held */
	XLogRecPtr	end;
	XLogRecPtr	segment_end;	/* within the message; Invalid = none */
	XLogRecPtr	record_end;		/* of the record that crosses segment_end */
	int			polls;
} Held;

static void install_in_walsender(Port *port, int status);
static int	put_message(char type, const char *data, size_t length);
static bool names_next_timeline(const char *description, size_t length);
static void put_empty_stream(void);
static void put_stream_message(char type, const char *data, size_t length);
static void put_keepalive(const char *data, XLogRecPtr position);
static void await_named_position(void);
static bool is_send_pending(void);
static int	flush_if_writable(void);
static bool is_holding(void);
static void hold(const char *message, size_t length);
static void send_durable_part(void);

static ClientAuthentication_hook_type previous_authentication = NULL;
static const PQcommMethods *original = NULL;
static PQcommMethods wrapped;
static bool has_streamed = false;	/* in the current command */
static bool is_physical = false;	/* the current stream */
static bool is_gated = false;	/* the current stream, from some message on */
static Held held;
static bool caps_keepalives = false;	/* of the current stream, a logical
										 * one */
static XLogRecPtr safe_position;	/* the last one that a keepalive may name */
static XLogRecPtr wanted_position;	/* that the last keepalive should have
									 * named */

void
pgraft_ha_install_wal_gate(void)
{
	if (pgraft_ha_disabled("guard"))
		return;
	previous_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = install_in_walsender;
}

/*
 * Wraps the output functions of a walsender whose client does not claim to be a member.
 * That includes a connection to a database, which can also start physical replication.
 */
static void
install_in_walsender(Port *port, int status)
{
	MemoryContext context;

	if (previous_authentication)
		previous_authentication(port, status);
	if (status != STATUS_OK || !am_walsender || pgraft_ha_claims_membership(port->cmdline_options))
		return;
	context = MemoryContextSwitchTo(TopMemoryContext);
	initStringInfo(&held.message);
	MemoryContextSwitchTo(context);
	original = PqCommMethods;
	wrapped = *original;
	wrapped.putmessage = put_message;
	wrapped.putmessage_noblock = put_stream_message;
	wrapped.is_send_pending = is_send_pending;
	wrapped.flush_if_writable = flush_if_writable;
	PqCommMethods = &wrapped;
}

/*
 * Notices the start of a base backup and of a stream, and delays the end of a backup.  Logical
 * streams wait in decoding.c.
 */
static int
put_message(char type, const char *data, size_t length)
{
	PgraftWalsender sender;

	if (type == ROW_DESCRIPTION && pgraft_read_own_walsender(&sender) && sender.sends_backup)
		pgraft_ha_record_base_backup(true);
	if (type == COPY_DONE && pgraft_read_own_walsender(&sender) && sender.sends_backup &&
		pgraft_ha_backup_must_wait())
	{
		pgraft_ha_record_base_backup(false);
		pgraft_ha_await_backup_wal();
	}
	if (type == ROW_DESCRIPTION && !has_streamed && names_next_timeline(data, length))
		put_empty_stream();
	if (type == READY_FOR_QUERY)
		has_streamed = false;
	if (type == COPY_BOTH)
	{
		has_streamed = true;
		is_physical = MyReplicationSlot == NULL || SlotIsPhysical(MyReplicationSlot);
		is_gated = false;
		caps_keepalives = !is_physical && !RecoveryInProgress();
		safe_position = is_physical ? InvalidXLogRecPtr : MyReplicationSlot->data.confirmed_flush;
		wanted_position = safe_position;
		held.start = held.end;
	}
	return original->putmessage(type, data, length);
}

/* Returns whether these are the columns with which START_REPLICATION ends, and not those of a query. */
static bool
names_next_timeline(const char *description, size_t length)
{
	static const char first[] = "\0\2next_tli"; /* the number of columns, and
												 * a name */

	return !IsTransactionState() && length > sizeof(first) && memcmp(description, first, sizeof(first)) == 0;
}

/*
 * Sends a stream that ends at once.  The client answers with its own CopyDone, which
 * PostgreSQL ignores between commands.
 */
static void
put_empty_stream(void)
{
	static const char no_columns[3] = {0};

	(void) original->putmessage(COPY_BOTH, no_columns, sizeof(no_columns));
	(void) original->putmessage(COPY_DONE, NULL, 0);
}

/*
 * Sends a message of a stream, but holds back WAL that the sync set does not have.  A
 * keepalive message passes, changed to name the end of what the client has received.
 */
static void
put_stream_message(char type, const char *data, size_t length)
{
	bool		is_keepalive = type == COPY_DATA && length == KEEPALIVE_BYTES && data[0] == 'k';

	/* a client that outlives the base backup has only had the same name */
	if (is_physical && !is_gated)
		is_gated = !pgraft_ha_belongs_to_base_backup();
	if (is_gated && type == COPY_DATA && length > PGRAFT_WAL_DATA && data[0] == 'w')
	{
		hold(data, length);
		send_durable_part();
	}
	else if (is_keepalive && is_holding())
		put_keepalive(data, held.start);
	else if (is_keepalive && caps_keepalives)
	{
		wanted_position = pgraft_read_lsn(data + 1);
		if (wanted_position <= safe_position || pgraft_ha_rely_on_wal(wanted_position))
			safe_position = wanted_position;
		put_keepalive(data, safe_position);
	}
	else
	{
		/* the client has ended the stream */
		if (type == COPY_DONE)
			held.start = held.end;
		original->putmessage_noblock(type, data, length);
	}
}

/* Sends a keepalive message with another position. */
static void
put_keepalive(const char *data, XLogRecPtr position)
{
	char		keepalive[KEEPALIVE_BYTES];

	memcpy(keepalive, data, sizeof(keepalive));
	pgraft_write_lsn(keepalive + 1, position);
	original->putmessage_noblock(COPY_DATA, keepalive, sizeof(keepalive));
}

/*
 * Waits briefly until the sync set has the position that the last keepalive message could not name.
 * The latch then makes the walsender send another one, which it would otherwise do only for new WAL.
 */
static void
await_named_position(void)
{
	raft_time	until = pgraft_monotonic_ms() + SERVE_CLIENT_MS;
	int			polls = 0;

	while (!pgraft_ha_rely_on_wal(wanted_position) && pgraft_monotonic_ms() < until)
		pgraft_ha_pause_between_polls(&polls);
	if (pgraft_ha_rely_on_wal(wanted_position))
		safe_position = wanted_position;
	wanted_position = safe_position;
	SetLatch(MyLatch);
}

/* Returns whether output is pending.  A held message counts as pending. */
static bool
is_send_pending(void)
{
	return original->is_send_pending() || is_holding();
}

/*
 * Sends the WAL that has been confirmed, and returns like pq_flush_if_writable().  The wait
 * for the sync set is here, because the walsender does not sleep while output is pending
 * and its socket is writable.
 */
static int
flush_if_writable(void)
{
	raft_time	until = pgraft_monotonic_ms() + SERVE_CLIENT_MS;
	bool		has_waited = false;
	int			result;

	for (;;)
	{
		if (is_holding())
			send_durable_part();
		result = original->flush_if_writable();
		if (result != 0 || !is_holding() || original->is_send_pending() || pgraft_monotonic_ms() >= until)
			break;
		pgraft_ha_await_durable_wal(&held.polls);
		has_waited = true;
	}

	/* the wait may have consumed a wakeup for new WAL */
	if (has_waited)
		SetLatch(MyLatch);
	if (result == 0 && wanted_position > safe_position)
		await_named_position();
	return result;
}

static bool
is_holding(void)
{
	return held.start < held.end;
}

/* Copies a WAL message into `held`, and finds the record that crosses the end of a segment in it. */
static void
hold(const char *message, size_t length)
{
	if (is_holding())
		elog(ERROR, "walsender has read WAL while its output is pending");
	resetStringInfo(&held.message);
	appendBinaryStringInfo(&held.message, message, (int) length);
	held.data = held.message.data + PGRAFT_WAL_DATA;
	held.start = pgraft_read_lsn(message + PGRAFT_WAL_START);
	held.end = held.start + (length - PGRAFT_WAL_DATA);
	held.segment_end = held.end - XLogSegmentOffset(held.end, wal_segment_size);
	held.polls = 0;
	if (held.segment_end > held.start)
		held.record_end = pgraft_split_record_end(held.data, held.start, held.segment_end);
	else
		held.segment_end = held.record_end = InvalidXLogRecPtr;
}

/* Sends the part of the held message that the sync set has, as a message of its own. */
static void
send_durable_part(void)
{
	XLogRecPtr	durable = pgraft_ha_durable_wal();
	XLogRecPtr	end = Min(durable, held.end);
	XLogRecPtr	relied;
	char	   *header = held.data - PGRAFT_WAL_DATA;

	/* only a position at the end of a page can lie within a record */
	if (end >= held.segment_end && durable < held.record_end && durable % XLOG_BLCKSZ == 0)
		end = pgraft_last_record_end(held.data, held.start, held.segment_end);
	if (end <= held.start)
		return;
	relied = pgraft_last_record_end(held.data, held.start, end);
	if (end >= held.segment_end)
		relied = Max(relied, Min(held.record_end, durable));
	if (!pgraft_ha_rely_on_wal(relied))
		return;
	pgraft_write_lsn(header + PGRAFT_WAL_START, held.start);
	original->putmessage_noblock(COPY_DATA, header, PGRAFT_WAL_DATA + (end - held.start));
	memmove(header + (end - held.start), header, PGRAFT_WAL_DATA);
	held.data += end - held.start;
	held.start = end;
	held.polls = 0;
}
