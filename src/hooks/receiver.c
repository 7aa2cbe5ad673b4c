/*-------------------------------------------------------------------------
 *
 * receiver.c
 *	  The seal: a standby receives and acknowledges WAL only for the epoch that
 *	  is open, and from the server that was named with it.
 *
 * The walreceiver calls libpq through a table of functions.  In the postmaster, this file
 * replaces them with wrappers that first check shared memory
 * (pgraft_ha_shared->open_epoch).  So no configuration file has to be written and reloaded
 * before a standby streams from another server, and none can let an acknowledgement
 * through.  Only the physical walreceiver is affected; logical replication uses the same
 * table, and passes.  So does a server that has no membership (outside_replica.c).
 *
 * A position that is read after sealing is final, for this reason: the walreceiver flushes,
 * publishes its position, checks that the epoch is still open, and only then acknowledges.
 * Whoever sets open_epoch to 0 and reads afterwards sees at least what has been
 * acknowledged.
 *
 * The end of the local WAL is then found by reading it (wal_end.c), without help from the
 * startup process.
 *
 * The server at that address may have become another epoch's primary, or its standby,
 * before this server's consensus worker hears of it.  Its WAL must not be taken for the
 * open epoch's, and acknowledged.  So the walreceiver requests no timeline newer than that
 * of the open epoch, and waits instead.
 *
 * A relay passes on whatever WAL it has.  Until it has replayed the open epoch's promotion,
 * that may be WAL from behind the fork, which the primary lacks.  So the walreceiver accepts
 * a relay only on that epoch's timeline.
 *
 * A standby connects to the next primary while that is being promoted, and waits before its
 * first command until the epoch is open: TLS and authentication take longer than anything
 * else that comes after a promotion.
 *
 * The walreceiver also counts how often the primary answers that it has removed the WAL
 * that this server needs.  One refusal may be transient, but a segment that is refused on
 * every request will not come back.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/receiver.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>
#include <signal.h>
#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "replication/walreceiver.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/proc.h"

#include "pgraft/client_variables.h"
#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/slot_sync.h"
#include "pgraft/source_address.h"
#include "pgraft/walreceiver.h"

#define WAIT_MS 5				/* between two polls of upstream_epoch */
#define WAIT_CONNECTED_MS 1		/* and of open_epoch, which is about to be set */
#define SLOT_MS 50				/* between two attempts to use a newcomer's
								 * slot */
#define SLOT_TRIES 20
#define STATUS_BYTES 34			/* of a standby status update */
#define STATUS_TIME 25			/* offset of what follows its positions */
#define STATUS_FLUSH 9			/* offset of its flush position */
#define STATUS_SECONDS 10		/* PostgreSQL's default */

static WalReceiverConn *connect_to_upstream(PGRAFT_WALRCV_CONNECT_PARAMETERS);
static char *source_conninfo(const char *login, const char *host, uint32 port);
static char *get_conninfo(WalReceiverConn *connection);
static char *identify_system(PGRAFT_IDENTIFY_SYSTEM_PARAMETERS);
static bool start_streaming(WalReceiverConn *connection, const WalRcvStreamOptions *options);
static void end_streaming(WalReceiverConn *connection, TimeLineID *next_timeline);
static void read_promotion(PgraftHaWal *promotion);
static void wait_for_newer_epoch(TimeLineID timeline) pg_attribute_noreturn();
static bool find_end(TimeLineID timeline, TimeLineID newest, XLogRecPtr *end);
static bool is_ahead_of(TimeLineID newest);
static bool has_whole_timeline(TimeLineID timeline, TimeLineID newest);
static bool start_with_slot(WalReceiverConn *connection, const WalRcvStreamOptions *options,
							char *slot, bool is_new);
static bool try_slot(WalReceiverConn *connection, const WalRcvStreamOptions *options,
					 char *slot, bool *streams);
static int	receive(WalReceiverConn *connection, char **buffer, pgsocket *wait_fd);
static void record_refusal(void);
static bool says_removed(const char *message, uint64 segment);
static void send_bytes(WalReceiverConn *connection, const char *buffer, int nbytes);
static uint64 wait_for_upstream(void);
static void check_relay(TimeLineID timeline);
static void wait_until_open(void);
static void wait_a_moment(long milliseconds);
static void check_open(void);
static void stop_waiting(int code, Datum arg);

/* The table is changed in place: this server's may be longer than a copy would be. */
static WalReceiverFunctionsType replaced;
static const WalReceiverFunctionsType *const original = &replaced;

/* in the walreceiver: the epoch for which it connected, and the position that it requested */
static uint64 connected_epoch = 0;
static XLogRecPtr requested_lsn = InvalidXLogRecPtr;
static TimeLineID requested_timeline = 0;

/* the timeline that it requested, until the first WAL arrives */
static TimeLineID awaited_timeline = 0;

/* the member to which it connected; 0 = the primary, or PGRAFT_FROM_SOURCE */
static uint32 connected_relay = 0;

/* its last status update, changed to request a reply; empty before the first */
static char reply_request[STATUS_BYTES];

void
pgraft_ha_install_seal(void)
{
	load_file("libpqwalreceiver", false);
	replaced = *WalReceiverFunctions;
	WalReceiverFunctions->walrcv_connect = connect_to_upstream;
	WalReceiverFunctions->walrcv_get_conninfo = get_conninfo;
	WalReceiverFunctions->walrcv_identify_system = identify_system;
	WalReceiverFunctions->walrcv_startstreaming = start_streaming;
	WalReceiverFunctions->walrcv_endstreaming = end_streaming;
	WalReceiverFunctions->walrcv_receive = receive;
	WalReceiverFunctions->walrcv_send = send_bytes;
}

/* ----------------------------------------------------------------
 * In the walreceiver
 * ----------------------------------------------------------------
 */

/*
 * Wraps walrcv_connect: connects to the server that "pgraft ha" has named.  The walreceiver
 * first waits until there is one.  Subscriptions pass unchanged.
 */
static WalReceiverConn *
connect_to_upstream(PGRAFT_WALRCV_CONNECT_PARAMETERS)
{
	char		name[RAFT_NAME_SIZE];
	char		host[PGRAFT_HA_HOST_SIZE];
	char	   *full;
	uint32		port;

	/*
	 * the worker that synchronises logical slots queries the same server, but
	 * receives no WAL
	 */
	if (pgraft_ha_shared == NULL || (!pgraft_am_walreceiver() && conninfo != PrimaryConnInfo))
		return (original->walrcv_connect) (PGRAFT_WALRCV_CONNECT_ARGUMENTS(conninfo));
	if (pgraft_am_walreceiver())
	{
		full = pgraft_ha_begin_outside_stream(original, conninfo, appname);
		if (full != NULL)
			return (original->walrcv_connect) (PGRAFT_WALRCV_CONNECT_ARGUMENTS(full));
		pgraft_ha_refuse_half_record();
		connected_epoch = wait_for_upstream();
	}
	SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
	strlcpy(host, pgraft_ha_shared->upstream_host, sizeof(host));
	port = pgraft_ha_shared->upstream_port;
	connected_relay = pgraft_ha_shared->upstream_relay;
	SpinLockRelease(&pgraft_ha_shared->upstream_lock);

	if (connected_relay == PGRAFT_FROM_SOURCE && !pgraft_am_walreceiver())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("a standby cluster does not synchronize the replication slots of its source")));
	if (!pgraft_am_walreceiver() && pgraft_has_recorded_slots() && strcmp(appname, PGRAFT_SLOT_REQUEST) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("pgraft already synchronizes the replication slots of this server"),
				 errhint("\"SHOW pgraft.ready_slots\" lists the copies that are ready.")));
	pgraft_forget_client_variables();
	pgraft_own_name(name);
	full = connected_relay == PGRAFT_FROM_SOURCE ? source_conninfo(conninfo, host, port) :
		pgraft_ha_complete_conninfo(conninfo, host, pgraft_ha_choose_upstream_address(host), port,
									pgraft_am_walreceiver() ? name : NULL);
	if (pgraft_am_walreceiver())
		pg_atomic_write_u64(&pgraft_ha_shared->wal_asked_at, pgraft_monotonic_ms());
	return (original->walrcv_connect) (PGRAFT_WALRCV_CONNECT_ARGUMENTS(full));
}

/* Returns the string that connects to a host of the source.  It lacks the members' secret. */
static char *
source_conninfo(const char *login, const char *host, uint32 port)
{
	PgraftHaDocument *document = palloc(sizeof(*document));

	pgraft_ha_read_document(document);
	return pgraft_source_conninfo(document->source, host, port, login, pgraft_cluster_id);
}

/* Wraps walrcv_get_conninfo: returns the connection string with the secret masked. */
static char *
get_conninfo(WalReceiverConn *connection)
{
	char	   *conninfo = (original->walrcv_get_conninfo) (connection);

	if (conninfo != NULL)
		pgraft_ha_hide_secret(conninfo);
	return conninfo;
}

/*
 * Waits until a server is named, and returns its epoch.  An error for each attempt would
 * fill the log while there is no primary.
 */
static uint64
wait_for_upstream(void)
{
	static bool registered = false;
	uint64		epoch;

	if (!registered)
		on_shmem_exit(stop_waiting, (Datum) 0);
	registered = true;
	pg_atomic_write_u32(&pgraft_ha_shared->waiting_receiver, (uint32) MyProcPid);
	pgraft_ha_wake_executor();
	while ((epoch = pg_atomic_read_u64(&pgraft_ha_shared->upstream_epoch)) == 0)
		wait_a_moment(WAIT_MS);
	pg_read_barrier();
	return epoch;
}

/*
 * Wraps walrcv_identify_system: first waits until the epoch is open.  PostgreSQL calls this
 * before each timeline, and the primary must be on its new one by then.
 */
static char *
identify_system(PGRAFT_IDENTIFY_SYSTEM_PARAMETERS)
{
	char	   *system_identifier;

	if (!pgraft_am_walreceiver() || pgraft_ha_shared == NULL)
		return (original->walrcv_identify_system) (PGRAFT_IDENTIFY_SYSTEM_ARGUMENTS);
	pgraft_ha_refuse_half_record();
	wait_until_open();
	system_identifier = (original->walrcv_identify_system) (PGRAFT_IDENTIFY_SYSTEM_ARGUMENTS);
	if (connected_relay != 0)
		check_relay(*timeline);
	return system_identifier;
}

/*
 * Ends the stream.  Raises FATAL if the relay continues on a timeline that the cluster lacks, as after a
 * manual promotion.  The walreceiver would fetch that history file next, and recovery never returns from a
 * newer target timeline.
 */
static void
end_streaming(WalReceiverConn *connection, TimeLineID *next_timeline)
{
	PgraftHaWal promotion;

	(original->walrcv_endstreaming) (connection, next_timeline);
	if (connected_relay == 0 || connected_relay == PGRAFT_FROM_SOURCE)
		return;
	read_promotion(&promotion);
	if (*next_timeline > promotion.timeline)
		check_relay(*next_timeline);
}

/* Raises FATAL unless the timeline that the relay replays is the open epoch's. */
static void
check_relay(TimeLineID timeline)
{
	PgraftHaWal promotion;

	read_promotion(&promotion);
	if (timeline != promotion.timeline && connected_relay == PGRAFT_FROM_SOURCE)
		ereport(FATAL,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("walreceiver ends: the source is on timeline %u, but the cluster follows timeline %u",
						timeline, promotion.timeline)));
	if (timeline != promotion.timeline)
		ereport(FATAL,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("walreceiver ends: the relay, member %u, is on timeline %u, but the primary on timeline %u",
						connected_relay, timeline, promotion.timeline)));
}

/* Waits until the epoch of this connection is open.  Exits if it is superseded first. */
static void
wait_until_open(void)
{
	while (pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) != connected_epoch)
	{
		if (pg_atomic_read_u64(&pgraft_ha_shared->upstream_epoch) != connected_epoch)
			proc_exit(1);		/* another server is named, or none */
		wait_a_moment(WAIT_CONNECTED_MS);
	}

	/*
	 * from now on a seal sees that no receiver waits, or check_open() sees
	 * the seal
	 */
	pg_atomic_write_u32(&pgraft_ha_shared->waiting_receiver, 0);
	pg_memory_barrier();
}

/* Sleeps on the latch, and exits if a shutdown is requested. */
static void
wait_a_moment(long milliseconds)
{
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, milliseconds,
					 pgraft_wait_event());
	ResetLatch(MyLatch);
	if (ShutdownRequestPending)
		proc_exit(1);
	CHECK_FOR_INTERRUPTS();
}

/* Clears waiting_receiver at process exit, if it names this process. */
static void
stop_waiting(int code, Datum arg)
{
	uint32		me = (uint32) MyProcPid;

	(void) code;
	(void) arg;
	(void) pg_atomic_compare_exchange_u32(&pgraft_ha_shared->waiting_receiver, &me, 0);
}

/* Raises FATAL in the walreceiver if the epoch of its connection is no longer open. */
static void
check_open(void)
{
	if (!pgraft_am_walreceiver() || pgraft_ha_shared == NULL || pgraft_ha_disabled("seal") ||
		pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == connected_epoch)
		return;
	ereport(FATAL,
			(errcode(ERRCODE_ADMIN_SHUTDOWN),
			 errmsg("walreceiver ends: epoch %llu is over",
					(unsigned long long) connected_epoch)));
}

/*
 * Wraps walrcv_startstreaming: checks the requested timeline against the open epoch,
 * records that epoch, and starts to stream with this member's slot.  Returns false if the
 * timeline has no more WAL.
 */
static bool
start_streaming(WalReceiverConn *connection, const WalRcvStreamOptions *options)
{
	TimeLineID	timeline = options->proto.physical.startpointTLI;
	PgraftHaWal promotion;
	char		own_slot[NAMEDATALEN];
	bool		streams = false;
	bool		is_new;

	if (!pgraft_am_walreceiver() || pgraft_ha_shared == NULL || options->logical)
		return (original->walrcv_startstreaming) (connection, options);
	is_new = pg_atomic_read_u64(&pgraft_ha_shared->received_epoch) == 0;
	read_promotion(&promotion);
	check_open();
	if (timeline > promotion.timeline)
		wait_for_newer_epoch(timeline);
	if (is_ahead_of(promotion.timeline))
	{
		uint64		epoch = connected_epoch;

		/*
		 * "pgraft ha" checks again, and finds that this server must be
		 * rewound
		 */
		(void) pg_atomic_compare_exchange_u64(&pgraft_ha_shared->open_epoch, &epoch, 0);
		pgraft_ha_wake_executor();
		proc_exit(1);
	}
	if (has_whole_timeline(timeline, promotion.timeline))
		return false;
	requested_lsn = options->startpoint;
	awaited_timeline = requested_timeline = timeline;
	memset(reply_request, 0, STATUS_BYTES);
	pgraft_ha_record_stream_epoch(&promotion, timeline);
	Assert(timeline != promotion.timeline ||
		   pg_atomic_read_u64(&pgraft_ha_shared->received_epoch) == connected_epoch);
	pgraft_ha_record_stream_start();
	pgraft_ha_expect_floor(connected_relay == 0 && timeline == promotion.timeline ? connected_epoch : 0);

	/* "pgraft source" maintains the slot there */
	if (connected_relay == PGRAFT_FROM_SOURCE)
	{
		WalRcvStreamOptions plain = *options;

		plain.slotname = NULL;
		return (original->walrcv_startstreaming) (connection, &plain);
	}

	/*
	 * an administrator's slot is tried first, but the name may be left over
	 * from a restore
	 */
	pgraft_ha_slot_name((uint32) pgraft_node_id, own_slot);
	if (options->slotname != NULL && strcmp(options->slotname, own_slot) != 0 &&
		try_slot(connection, options, options->slotname, &streams))
		return streams;
	return start_with_slot(connection, options, own_slot, is_new);
}

/*
 * Gets the epoch, the timeline and the tag of the open epoch's promotion.  They do not come
 * from the document, which a restarted consensus worker does not have yet.
 */
static void
read_promotion(PgraftHaWal *promotion)
{
	promotion->epoch = connected_epoch;
	SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
	promotion->timeline = pgraft_ha_shared->open_timeline;
	promotion->tag = pgraft_ha_shared->open_tag;
	SpinLockRelease(&pgraft_ha_shared->upstream_lock);
}

/*
 * Waits until the open epoch ends, and exits.  All WAL before the requested timeline has
 * been replayed, as it has whenever a walreceiver waits.
 */
static void
wait_for_newer_epoch(TimeLineID timeline)
{
	ereport(LOG,
			(errmsg("walreceiver waits: timeline %u does not belong to epoch %llu", timeline,
					(unsigned long long) connected_epoch)));
	pg_atomic_write_u32(&pgraft_ha_shared->waiting_receiver, (uint32) MyProcPid);
	pgraft_ha_wake_executor();
	while (pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == connected_epoch)
		wait_a_moment(WAIT_MS);
	proc_exit(1);
}

/*
 * Sets *end to the position where the history of `newest` leaves an older timeline, or to
 * Invalid if that timeline is not part of the history.  Returns false if `timeline` is not
 * older, or the history is unknown.
 */
static bool
find_end(TimeLineID timeline, TimeLineID newest, XLogRecPtr *end)
{
	List	   *history;

	if (timeline >= newest || !existsTimeLineHistory(newest))
		return false;
	history = readTimeLineHistory(newest);
	*end = tliInHistory(timeline, history) ? tliSwitchPoint(timeline, history, NULL) :
		InvalidXLogRecPtr;
	list_free_deep(history);
	return true;
}

/*
 * Returns whether this server has replayed WAL that the timeline `newest` does not have.
 * "pgraft ha" has already checked that, but an archive may since have delivered what a
 * deposed primary wrote after the fork.
 */
static bool
is_ahead_of(TimeLineID newest)
{
	TimeLineID	own;
	XLogRecPtr	lsn = GetXLogReplayRecPtr(&own);
	XLogRecPtr	end;

	return find_end(own, newest, &end) && lsn > end;
}

/*
 * Returns whether this server has replayed the whole timeline.  The primary would send its
 * last segment again from the beginning, only to say that the timeline ends.
 */
static bool
has_whole_timeline(TimeLineID timeline, TimeLineID newest)
{
	XLogRecPtr	end;

	return find_end(timeline, newest, &end) && end != InvalidXLogRecPtr &&
		GetXLogReplayRecPtr(NULL) >= end;
}

/*
 * Starts to stream with the member's slot, or without a slot if that is refused (slots.c).
 * Returns like walrcv_startstreaming.
 *
 * The slot may not exist yet, or a broken connection that the primary has not noticed may
 * hold it.  Neither may lock a member out.  A newcomer waits a moment for its slot, since
 * no commit waits for it yet, and the primary creates the slot as soon as it hears of the
 * member.
 */
static bool
start_with_slot(WalReceiverConn *connection, const WalRcvStreamOptions *options, char *slot,
				bool is_new)
{
	WalRcvStreamOptions without = *options;
	int			tries = is_new ? SLOT_TRIES : 1;
	bool		streams = false;

	for (;;)
	{
		if (try_slot(connection, options, slot, &streams))
			return streams;
		if (--tries == 0)
			break;
		wait_a_moment(SLOT_MS);
		check_open();
	}
	ereport(DEBUG1,
			(errmsg_internal("pgraft: member %d streams without its replication slot", pgraft_node_id)));
	without.slotname = NULL;
	return (original->walrcv_startstreaming) (connection, &without);
}

/*
 * Tries to start streaming with a slot, and stores the result in *streams.  Returns false
 * if the primary refuses the command.  If the cause is not the slot, the error recurs
 * without one.
 */
static bool
try_slot(WalReceiverConn *connection, const WalRcvStreamOptions *options, char *slot,
		 bool *streams)
{
	MemoryContext context = CurrentMemoryContext;
	WalRcvStreamOptions own = *options;
	volatile bool refused = false;

	own.slotname = slot;
	PG_TRY();
	{
		*streams = (original->walrcv_startstreaming) (connection, &own);
	}
	PG_CATCH();
	{
		if (geterrcode() != ERRCODE_PROTOCOL_VIOLATION)
			PG_RE_THROW();
		MemoryContextSwitchTo(context);
		FlushErrorState();
		refused = true;
	}
	PG_END_TRY();
	return !refused;
}

/*
 * Wraps walrcv_receive: checks the seal, and records when the primary was heard, where
 * records end, and whether it has refused the WAL.  Also requests a keepalive message if
 * the policy wants one.
 */
static int
receive(WalReceiverConn *connection, char **buffer, pgsocket *wait_fd)
{
	MemoryContext context = CurrentMemoryContext;
	volatile int length = 0;

	check_open();
	if (requested_lsn == InvalidXLogRecPtr)
		return (original->walrcv_receive) (connection, buffer, wait_fd);

	/* 0 keeps this server from confirming anything, and commits wait for it */
	if (wal_receiver_status_interval == 0)
		wal_receiver_status_interval = STATUS_SECONDS;
	if (pg_atomic_read_u32(&pgraft_ha_shared->requests_keepalive) != 0 && reply_request[0] != '\0')
	{
		pg_atomic_write_u32(&pgraft_ha_shared->requests_keepalive, 0);
		pg_atomic_write_u64(&pgraft_ha_shared->wal_asked_at, pgraft_monotonic_ms());
		(original->walrcv_send) (connection, reply_request, STATUS_BYTES);
	}
	PG_TRY();
	{
		length = (original->walrcv_receive) (connection, buffer, wait_fd);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		record_refusal();
		PG_RE_THROW();
	}
	PG_END_TRY();

	/* a relay also answers when the primary is lost */
	if (length > 0 && connected_relay == 0)
		pg_atomic_write_u64(&pgraft_ha_shared->primary_heard, pgraft_monotonic_ms());

	pgraft_ha_check_resent_wal(requested_timeline, *buffer, length);
	pgraft_ha_record_received(*buffer, length);

	/* the rest is for WAL, not for a keepalive */
	if (length <= 0 || (*buffer)[0] != 'w')
		return length;
	if (awaited_timeline != 0)
		pgraft_ha_recycle_first_segment(awaited_timeline, requested_lsn);
	awaited_timeline = 0;
	if (pg_atomic_read_u32(&pgraft_ha_shared->removed_times) != 0)
		pg_atomic_write_u32(&pgraft_ha_shared->removed_times, 0);
	return length;
}

/* Counts the current error if it says that the requested segment was removed. */
static void
record_refusal(void)
{
	ErrorData  *error = CopyErrorData();
	uint64		segment = requested_lsn / wal_segment_size;

	if (says_removed(error->message, segment))
	{
		if (pg_atomic_read_u64(&pgraft_ha_shared->removed_epoch) != connected_epoch ||
			pg_atomic_read_u64(&pgraft_ha_shared->removed_segment) != segment)
			pg_atomic_write_u32(&pgraft_ha_shared->removed_times, 0);
		pg_atomic_write_u64(&pgraft_ha_shared->removed_epoch, connected_epoch);
		pg_atomic_write_u64(&pgraft_ha_shared->removed_segment, segment);
		pg_atomic_fetch_add_u32(&pgraft_ha_shared->removed_times, 1);
	}
	FreeErrorData(error);
}

/*
 * Returns whether an error message says that this segment was removed.  libpqwalreceiver
 * passes on the primary's message without its SQLSTATE, and it may be in any language.  But
 * in all languages, only this message names a segment, no path, and no other number.  The
 * timeline is ignored, since it may be the next one.
 */
static bool
says_removed(const char *message, uint64 segment)
{
	char		name[MAXFNAMELEN];
	const char *found;
	const char *p;

	XLogFileName(name, 1, segment, wal_segment_size);
	found = strstr(message, name + 8);
	if (found == NULL || found - message < 8)
		return false;
	found -= 8;
	if (found > message && found[-1] == '/')
		return false;
	for (p = message; *p != '\0'; p++)
		if (isdigit((unsigned char) *p) && (p < found || p >= found + XLOG_FNAME_LEN))
			return false;
	return true;
}

/*
 * Wraps walrcv_send: checks the seal before sending, and records what a status update has
 * confirmed.  While that record cannot be written, the update repeats the last positions.
 *
 * A standby does not know its lag before the primary's first message, and an idle primary
 * may have nothing to send.  So until then each status update requests a reply, by its last
 * byte.
 *
 * A standby cluster must not affect its source.  So the source gets no hot standby feedback, and no flush
 * position: without one, no "synchronous_standby_names" makes the relay a synchronous standby.
 */
static void
send_bytes(WalReceiverConn *connection, const char *buffer, int nbytes)
{
	bool		is_status = pgraft_am_walreceiver() && nbytes == STATUS_BYTES && buffer[0] == 'r';
	bool		is_to_source = pgraft_am_walreceiver() && connected_relay == PGRAFT_FROM_SOURCE;

	check_open();
	if (!is_status)
	{
		if (!is_to_source || buffer[0] != 'h')
			(original->walrcv_send) (connection, buffer, nbytes);
		return;
	}

	/* a position that is read after sealing covers all that was acknowledged */
	Assert(pgraft_read_lsn(buffer + STATUS_FLUSH) <=
		   Max(GetWalRcvFlushRecPtr(NULL, NULL), GetXLogReplayRecPtr(NULL)));
	if (pgraft_ha_shared != NULL && !pgraft_ha_stream_has_advanced())
		pgraft_ha_record_confirmed(buffer);
	if (pgraft_ha_shared == NULL || pgraft_ha_can_record_position())
		memcpy(reply_request, buffer, STATUS_TIME);
	reply_request[0] = buffer[0];
	memcpy(reply_request + STATUS_TIME, buffer + STATUS_TIME, STATUS_BYTES - STATUS_TIME);
	if (is_to_source)
		memset(reply_request + STATUS_FLUSH, 0, sizeof(XLogRecPtr));
	if (!pgraft_receiver_has_message())
		reply_request[STATUS_BYTES - 1] = 1;
	(original->walrcv_send) (connection, reply_request, STATUS_BYTES);
	reply_request[STATUS_BYTES - 1] = 1;
	if (pgraft_ha_shared != NULL)
		pgraft_ha_record_confirmed(buffer);
}
