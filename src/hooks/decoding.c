/*-------------------------------------------------------------------------
 *
 * decoding.c
 *	  Logical replication clients get only the commits that the sync set has.
 *
 * PostgreSQL decodes a commit as soon as it is flushed on this server, and a failover can
 * still lose it then.  So decoding waits at each record that hands a transaction or a
 * message to the output plugin.  The wait is in the resource managers' decoding functions,
 * which every plugin passes, in a walsender and in the SQL functions.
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

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "access/xact.h"
#include "access/xlog_internal.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "replication/decode.h"
#include "replication/message.h"
#include "replication/walsender.h"

#include "pgraft/hooks.h"

typedef void (*Decode) (LogicalDecodingContext *context, XLogRecordBuffer *record);

static void decode_transaction(LogicalDecodingContext *context, XLogRecordBuffer *record);
static void decode_message(LogicalDecodingContext *context, XLogRecordBuffer *record);
static void await_record(LogicalDecodingContext *context, const XLogRecordBuffer *record);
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

/*
 * Decodes a transaction record.  It first waits for the sync set if the record commits or
 * prepares a transaction, or aborts a prepared one.
 */
static void
decode_transaction(LogicalDecodingContext *context, XLogRecordBuffer *record)
{
	int			kind = XLogRecGetInfo(record->record) & XLOG_XACT_OPMASK;

	if (kind == XLOG_XACT_COMMIT || kind == XLOG_XACT_PREPARE ||
		kind == XLOG_XACT_COMMIT_PREPARED || kind == XLOG_XACT_ABORT_PREPARED)
		await_record(context, record);
	next_decode_transaction(context, record);
}

/*
 * Waits for the sync set, and decodes a logical message.  A message that is not
 * transactional goes out without a commit.  One without a database goes to no client.
 */
static void
decode_message(LogicalDecodingContext *context, XLogRecordBuffer *record)
{
	if (OidIsValid(((xl_logical_message *) XLogRecGetData(record->record))->dbId))
		await_record(context, record);
	next_decode_message(context, record);
}

/*
 * Waits until the sync set has the record.  A slot that is only being advanced sends
 * nothing, and does not wait.
 */
static void
await_record(LogicalDecodingContext *context, const XLogRecordBuffer *record)
{
	int			polls = 0;

	if (context->fast_forward)
		return;
	while (!pgraft_ha_rely_on_wal(record->endptr))
	{
		pgraft_ha_await_durable_wal(&polls);
		if (am_walsender)
			serve_client(context);
	}
}

/*
 * Exchanges keepalive messages during a wait, as a walsender does within a long
 * transaction.  Ends the walsender if its client has gone, so that the slot is released.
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
