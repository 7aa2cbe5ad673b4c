/*-------------------------------------------------------------------------
 *
 * receiver.c
 *	  The seal: a standby receives and acknowledges WAL only for the epoch that
 *	  is open, and from the server that was named with it.
 *
 * The walreceiver calls libpq through a table of functions, which this file
 * replaces in the postmaster by ones that ask shared memory first
 * (pgraft_ha_shared->open_epoch).  So no configuration file has to be written
 * and read again before a standby follows another server, and none can let an
 * acknowledgement through.  Only the physical walreceiver is concerned; logical
 * replication uses the same table and passes.
 *
 * Why a position that was read after sealing is final: the receiver flushes,
 * publishes its position, asks whether it is still open, and then acknowledges.
 * Whoever sets open_epoch to 0 and reads afterwards sees at least what has been
 * acknowledged.
 *
 * Where the local WAL ends is then found by reading it (wal_end.c), without a word from
 * the startup process.
 *
 * The server at that address may be another epoch's primary by now, or follow it,
 * while this server's consensus worker has not heard of it.  WAL that would be
 * taken for the open epoch's, and acknowledged, must not come in: the receiver asks
 * for no timeline newer than that of the open epoch, and waits.
 *
 * A standby connects to the next primary while that is being promoted, and waits
 * before its first question until the epoch is open: TLS and authentication take
 * longer than anything else that comes after a promotion.
 *
 * The receiver also hears when the primary has removed the WAL that this server
 * needs, and counts it: one refusal may be an accident of a moment, but a segment
 * that is refused whenever it is asked for does not come back.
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

#define WAIT_MS 5				/* between two looks at whom to follow */
#define WAIT_CONNECTED_MS 1		/* and at open_epoch, which is about to come */
#define SLOT_MS 50				/* between two questions for a newcomer's slot */
#define SLOT_TRIES 20
#define STATUS_BYTES 34			/* of a standby status update */
#define STATUS_SECONDS 10		/* PostgreSQL's default */

static WalReceiverConn *connect_to_upstream(PGRAFT_WALRCV_CONNECT_PARAMETERS);
static char *get_conninfo(WalReceiverConn *connection);
static char *identify_system(PGRAFT_IDENTIFY_SYSTEM_PARAMETERS);
static bool start_streaming(WalReceiverConn *connection, const WalRcvStreamOptions *options);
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
static void wait_until_open(void);
static void wait_a_moment(long milliseconds);
static void check_open(void);
static void record_epoch(const PgraftHaWal *promotion);
static void stop_waiting(int code, Datum arg);

/* The table is changed in place: this server's may be longer than a copy would be. */
static WalReceiverFunctionsType replaced;
static const WalReceiverFunctionsType *const original = &replaced;

/* in the walreceiver: for which epoch it connected, and from where on it asked for WAL */
static uint64 connected_epoch = 0;
static XLogRecPtr asked_from = InvalidXLogRecPtr;

/* its last status update, which asks for an answer; all zeros before the first */
static char question[STATUS_BYTES];

void
pgraft_ha_install_seal(void)
{
	load_file("libpqwalreceiver", false);
	replaced = *WalReceiverFunctions;
	WalReceiverFunctions->walrcv_connect = connect_to_upstream;
	WalReceiverFunctions->walrcv_get_conninfo = get_conninfo;
	WalReceiverFunctions->walrcv_identify_system = identify_system;
	WalReceiverFunctions->walrcv_startstreaming = start_streaming;
	WalReceiverFunctions->walrcv_receive = receive;
	WalReceiverFunctions->walrcv_send = send_bytes;
}

/* ----------------------------------------------------------------
 * In the walreceiver
 * ----------------------------------------------------------------
 */

static WalReceiverConn *
connect_to_upstream(PGRAFT_WALRCV_CONNECT_PARAMETERS)
{
	char		name[RAFT_NAME_SIZE];
	char		host[PGRAFT_HA_HOST_SIZE];
	char	   *full;
	uint32		port;

	/*
	 * the worker that synchronises logical slots asks the same server, but
	 * receives no WAL
	 */
	if (pgraft_ha_shared == NULL || (!pgraft_am_walreceiver() && conninfo != PrimaryConnInfo))
		return (original->walrcv_connect) (PGRAFT_WALRCV_CONNECT_ARGUMENTS(conninfo));
	if (pgraft_am_walreceiver())
	{
		pgraft_ha_refuse_half_record();
		connected_epoch = wait_for_upstream();
	}
	SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
	strlcpy(host, pgraft_ha_shared->upstream_host, sizeof(host));
	port = pgraft_ha_shared->upstream_port;
	SpinLockRelease(&pgraft_ha_shared->upstream_lock);

	pgraft_forget_client_variables();
	pgraft_own_name(name);
	full = pgraft_ha_complete_conninfo(conninfo, host, port,
									   pgraft_am_walreceiver() ? name : NULL);
	return (original->walrcv_connect) (PGRAFT_WALRCV_CONNECT_ARGUMENTS(full));
}

static char *
get_conninfo(WalReceiverConn *connection)
{
	char	   *conninfo = (original->walrcv_get_conninfo) (connection);

	if (conninfo != NULL)
		pgraft_ha_hide_secret(conninfo);
	return conninfo;
}

/* Waits, because an error for each attempt would fill the log while there is no primary. */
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

/* PostgreSQL asks before each timeline.  The primary must have its new one by then. */
static char *
identify_system(PGRAFT_IDENTIFY_SYSTEM_PARAMETERS)
{
	if (pgraft_am_walreceiver() && pgraft_ha_shared != NULL)
	{
		pgraft_ha_refuse_half_record();
		wait_until_open();
	}
	return (original->walrcv_identify_system) (PGRAFT_IDENTIFY_SYSTEM_ARGUMENTS);
}

static void
wait_until_open(void)
{
	while (pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) != connected_epoch)
	{
		if (pg_atomic_read_u64(&pgraft_ha_shared->upstream_epoch) != connected_epoch)
			proc_exit(1);		/* another server is to be followed, or none
								 * yet */
		wait_a_moment(WAIT_CONNECTED_MS);
	}

	/*
	 * from now on a seal sees that no receiver waits, or check_open() sees
	 * the seal
	 */
	pg_atomic_write_u32(&pgraft_ha_shared->waiting_receiver, 0);
	pg_memory_barrier();
}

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

static void
stop_waiting(int code, Datum arg)
{
	uint32		me = (uint32) MyProcPid;

	(void) code;
	(void) arg;
	(void) pg_atomic_compare_exchange_u32(&pgraft_ha_shared->waiting_receiver, &me, 0);
}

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

		/* "pgraft ha" looks once more, and finds that it must be rewound */
		(void) pg_atomic_compare_exchange_u64(&pgraft_ha_shared->open_epoch, &epoch, 0);
		pgraft_ha_wake_executor();
		proc_exit(1);
	}
	if (has_whole_timeline(timeline, promotion.timeline))
		return false;
	asked_from = options->startpoint;
	question[0] = '\0';
	if (timeline == promotion.timeline)
		record_epoch(&promotion);

	/*
	 * an administrator's own slot has its reasons, or is a name that a
	 * restore has left
	 */
	pgraft_ha_slot_name((uint32) pgraft_node_id, own_slot);
	if (options->slotname != NULL && strcmp(options->slotname, own_slot) != 0 &&
		try_slot(connection, options, options->slotname, &streams))
		return streams;
	return start_with_slot(connection, options, own_slot, is_new);
}

/* The promotion of the open epoch.  A new consensus worker does not have the document yet. */
static void
read_promotion(PgraftHaWal *promotion)
{
	promotion->epoch = connected_epoch;
	SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
	promotion->timeline = pgraft_ha_shared->open_timeline;
	promotion->tag = pgraft_ha_shared->open_tag;
	SpinLockRelease(&pgraft_ha_shared->upstream_lock);
}

/* All WAL before that timeline is replayed, as it is whenever a walreceiver waits. */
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
 * Where the history of the timeline `newest` leaves an older timeline; Invalid = the
 * older one is not part of that history.  False when the history is not known.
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
 * Whether this server has replayed WAL that the timeline `newest` does not have.  "pgraft ha"
 * has looked before, but an archive may have brought what a deposed primary wrote behind the
 * fork.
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
 * Whether this server has replayed the whole timeline.  The primary would send its last
 * segment from the beginning once more, only to say that the timeline ends.
 */
static bool
has_whole_timeline(TimeLineID timeline, TimeLineID newest)
{
	XLogRecPtr	end;

	return find_end(timeline, newest, &end) && end != InvalidXLogRecPtr &&
		GetXLogReplayRecPtr(NULL) >= end;
}

/*
 * The slot may not be there yet, or a connection may hold it that broke unseen by the
 * primary.  Neither may lock a member out, so it streams without its slot then (slots.c).  A
 * newcomer waits for its slot, since no commit waits for the newcomer yet: the primary makes
 * the slot as soon as it hears of the member.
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

/* False when the slot was refused.  Other errors show themselves without a slot, too. */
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
 * Streaming begins on the timeline of the open epoch, so all WAL before its fork
 * is here: from now on what this server has is that epoch's.  On disk before the
 * first of it is acknowledged, or after a crash the member would pass for one
 * that has less.
 */
static void
record_epoch(const PgraftHaWal *promotion)
{
	if (pg_atomic_read_u64(&pgraft_ha_shared->received_epoch) == promotion->epoch)
		return;
	pgraft_ha_write_wal(promotion);
	pg_atomic_write_u64(&pgraft_ha_shared->received_epoch, promotion->epoch);
}

static int
receive(WalReceiverConn *connection, char **buffer, pgsocket *wait_fd)
{
	MemoryContext context = CurrentMemoryContext;
	volatile int length = 0;

	check_open();
	if (asked_from == InvalidXLogRecPtr)
		return (original->walrcv_receive) (connection, buffer, wait_fd);

	/* 0 keeps this server from confirming anything, and commits wait for it */
	if (wal_receiver_status_interval == 0)
		wal_receiver_status_interval = STATUS_SECONDS;
	if (pg_atomic_read_u32(&pgraft_ha_shared->requests_keepalive) != 0 && question[0] != '\0')
	{
		pg_atomic_write_u32(&pgraft_ha_shared->requests_keepalive, 0);
		(original->walrcv_send) (connection, question, STATUS_BYTES);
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

	if (length > 0)
		pg_atomic_write_u64(&pgraft_ha_shared->primary_heard, pgraft_monotonic_ms());

	pgraft_ha_record_received(*buffer, length);

	/* WAL, and no keepalive */
	if (length > 0 && (*buffer)[0] == 'w' &&
		pg_atomic_read_u32(&pgraft_ha_shared->removed_times) != 0)
		pg_atomic_write_u32(&pgraft_ha_shared->removed_times, 0);
	return length;
}

static void
record_refusal(void)
{
	ErrorData  *error = CopyErrorData();
	uint64		segment = asked_from / wal_segment_size;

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
 * libpqwalreceiver passes on the primary's message without its SQLSTATE, and the primary may
 * speak another language.  But in all of them, only this message names a segment, no path,
 * and no other number.  The timeline may be the next one.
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
 * A standby does not know its lag before the primary's first message, and an idle primary may
 * have nothing to send.  So until then each status update asks for an answer, by its last byte.
 */
static void
send_bytes(WalReceiverConn *connection, const char *buffer, int nbytes)
{
	bool		is_status = pgraft_am_walreceiver() && nbytes == STATUS_BYTES && buffer[0] == 'r';

	check_open();
	if (is_status)
	{
		memcpy(question, buffer, STATUS_BYTES);
		question[STATUS_BYTES - 1] = 1;
		if (WalRcv->latestWalEnd == InvalidXLogRecPtr)
			buffer = question;
	}
	(original->walrcv_send) (connection, buffer, nbytes);
	if (is_status && pgraft_ha_shared != NULL)
		pgraft_ha_record_confirmed(buffer);
}
