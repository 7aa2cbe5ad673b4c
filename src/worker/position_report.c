/*-------------------------------------------------------------------------
 *
 * position_report.c
 *	  A standby at another site tells the primary where its WAL ends.
 *
 * The primary has no replication connection to a member that streams from a relay, and learns
 * nothing from one that is catching up.  So these members report once a second, and at once when
 * their stream begins or ends.  Reports bypass the Raft log, and are not answered.  A cluster with
 * one site sends none.
 *
 * A report has these bytes, with integers as in fields.h:
 *
 *	8	wal_epoch		8	flushed_lsn		8	replayed_lsn
 *	4	relay			1	streams			1	replay_paused
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/position_report.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"

#include "pgraft/fields.h"
#include "pgraft/ha.h"
#include "pgraft/question.h"
#include "pgraft/state_machine.h"
#include "pgraft/walreceiver.h"

#include "internal.h"

#define REPORT_BYTES 30

static bool owes_reports(const PgraftNode *node, const PgraftHaDocument *document);
static void observe(const PgraftHaDocument *document, PgraftPositionReport *report);

static raft_time next_report = 0;	/* 0 = this member sends none */

void
pgraft_report_position(PgraftNode *node)
{
	static PgraftPositionReport last;
	const PgraftHaDocument *document = pgraft_ha_state_document();
	PgraftPositionReport report;
	unsigned char bytes[REPORT_BYTES];
	unsigned char *out;

	if (!owes_reports(node, document))
	{
		next_report = 0;
		return;
	}
	observe(document, &report);
	if (node->now < next_report && report.streams == last.streams && report.wal_epoch == last.wal_epoch)
		return;
	last = report;
	next_report = node->now + PGRAFT_POSITION_REPORT_MS;
	out = put_u64(put_u64(put_u64(bytes, report.wal_epoch), report.flushed_lsn), report.replayed_lsn);
	(void) put_u8(put_u8(put_u32(out, report.relay), report.streams), report.replay_paused);
	(void) pgraft_send_request(node, document->primary, PGRAFT_REQUEST_POSITION_REPORT, PGRAFT_NO_QUESTION,
							   bytes, sizeof(bytes));
}

raft_time
pgraft_position_report_deadline(raft_time latest)
{
	return next_report != 0 ? Min(next_report, latest) : latest;
}

/* Returns whether this server is a standby at another site than the primary. */
static bool
owes_reports(const PgraftNode *node, const PgraftHaDocument *document)
{
	const PgraftHaMember *me = pgraft_ha_known_member(document, node->identity.node_id);
	const PgraftHaMember *primary = pgraft_ha_known_member(document, document->primary);

	return pgraft_ha_shared != NULL && me != NULL && primary != NULL &&
		pgraft_ha_are_at_different_sites(me, primary) &&
		RecoveryInProgress();
}

/* Fills *report with the state of this server. */
static void
observe(const PgraftHaDocument *document, PgraftPositionReport *report)
{
	PgraftHaShared *shared = pgraft_ha_shared;
	PgraftHaLocal local;
	PgraftReceiver receiver;

	pgraft_ha_read_local(&local);
	report->wal_epoch = local.wal_epoch;
	report->replayed_lsn = GetXLogReplayRecPtr(NULL);
	report->replay_paused = GetRecoveryPauseState() != RECOVERY_NOT_PAUSED;
	receiver = pgraft_read_receiver();
	report->flushed_lsn = Max(receiver.flushed, report->replayed_lsn);
	report->streams = receiver.is_streaming;
	if (pg_atomic_read_u64(&shared->open_epoch) != document->epoch)
		report->streams = false;
	SpinLockAcquire(&shared->upstream_lock);
	report->relay = shared->upstream_relay;
	SpinLockRelease(&shared->upstream_lock);
}

void
pgraft_receive_position_report(PgraftNode *node, raft_id from, const PgraftWireRequest *request)
{
	Reader		reader = begin_reading(request->data, request->length);
	PgraftPositionReport report;

	report.arrived_at = node->now;
	report.wal_epoch = take_u64(&reader);
	report.flushed_lsn = take_u64(&reader);
	report.replayed_lsn = take_u64(&reader);
	report.relay = take_u32(&reader);
	report.streams = take_u8(&reader, 1) != 0;
	report.replay_paused = take_u8(&reader, 1) != 0;
	if (pgraft_ha_shared == NULL || !reader.good)
		return;
	pgraft_ha_publish_position_report(from, &report);
	pgraft_site_lag_measure(node, from, &report);
}
