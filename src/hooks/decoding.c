/*-------------------------------------------------------------------------
 *
 * decoding.c
 *	  Logical replication clients get only the commits that the sync set has.
 *
 * PostgreSQL decodes a commit as soon as it is flushed on this server, and a failover can still
 * lose it then.  So decoding waits at each record that hands a transaction or a message to the
 * output plugin.  The wait is in the resource managers' decoding functions, which every plugin
 * passes, in a walsender and in the SQL functions alike.  A standby asks the primary
 * (src/worker/standby_decoding.c).
 *
 * The changes of a transaction in progress may be streamed earlier.  A client discards them if
 * the commit does not follow.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/decoding.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port is laid out alike without the headers of Kerberos, which may be missing */
#undef ENABLE_GSS

#include "access/xact.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "replication/decode.h"
#include "replication/walsender.h"
#include "storage/latch.h"

#include "pgraft/hooks.h"
#include "pgraft/shmem.h"

typedef void (*Decode) (LogicalDecodingContext *context, XLogRecordBuffer *record);

static void decode_transaction(LogicalDecodingContext *context, XLogRecordBuffer *record);
static void decode_message(LogicalDecodingContext *context, XLogRecordBuffer *record);
static void await_record(LogicalDecodingContext *context, const XLogRecordBuffer *record);
static bool ask_primary(XLogRecPtr lsn, int *looks);
static void serve_client(LogicalDecodingContext *context);

static Decode next_decode_transaction = NULL;
static Decode next_decode_message = NULL;

void
pgraft_ha_install_decoding(void)
{
	if (pgraft_ha_disabled("guard"))
		return;
	next_decode_transaction = RmgrTable[RM_XACT_ID].rm_decode;
	RmgrTable[RM_XACT_ID].rm_decode = decode_transaction;
	next_decode_message = RmgrTable[RM_LOGICALMSG_ID].rm_decode;
	RmgrTable[RM_LOGICALMSG_ID].rm_decode = decode_message;
}

static void
decode_transaction(LogicalDecodingContext *context, XLogRecordBuffer *record)
{
	int			kind = XLogRecGetInfo(record->record) & XLOG_XACT_OPMASK;

	if (kind == XLOG_XACT_COMMIT || kind == XLOG_XACT_PREPARE ||
		kind == XLOG_XACT_COMMIT_PREPARED || kind == XLOG_XACT_ABORT_PREPARED)
		await_record(context, record);
	next_decode_transaction(context, record);
}

/* A message that is not transactional goes out without a commit. */
static void
decode_message(LogicalDecodingContext *context, XLogRecordBuffer *record)
{
	await_record(context, record);
	next_decode_message(context, record);
}

/* A slot that is only advanced gives nothing out. */
static void
await_record(LogicalDecodingContext *context, const XLogRecordBuffer *record)
{
	int			looks = 0;

	if (context->fast_forward)
		return;
	while (!(RecoveryInProgress() ? ask_primary(record->endptr, &looks) :
			 pgraft_ha_look_at_standbys(record->endptr, &looks)))
		if (am_walsender)
			serve_client(context);
}

/*
 * Returns whether the primary has confirmed the WAL before lsn, and pauses for a moment if not.
 * A primary of an older release cannot answer.  A shutdown ends the consensus worker, and then
 * waits for the walsenders.
 */
static bool
ask_primary(XLogRecPtr lsn, int *looks)
{
	if (pg_atomic_read_u64(&pgraft_ha_shared->decoding_may) >= lsn)
		return true;
	if (pgraft_cluster_level() > 0 && pgraft_cluster_level() < PGRAFT_SINCE_PATIENCE)
		return true;
	pg_atomic_write_u64(&pgraft_ha_shared->decoding_wants, GetXLogReplayRecPtr(NULL));
	if (!pgraft_wake_worker())
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("logical decoding on this standby cannot continue because the consensus worker is not running"),
				 pgraft_ha_hint_primary()));
	pgraft_ha_pause_between_looks(looks);
	return false;
}

/*
 * A walsender exchanges keepalive messages as it does within a long transaction.  It releases
 * its slot if the client has gone.
 */
static void
serve_client(LogicalDecodingContext *context)
{
	context->end_xact = false;
	OutputPluginUpdateProgress(context, false);
	if (WaitEventSetCanReportClosed() && !pq_check_connection())
	{
		ClientConnectionLost = true;
		InterruptPending = true;
	}
}
