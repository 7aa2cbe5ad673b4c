/*-------------------------------------------------------------------------
 *
 * standby_decoding.c
 *	  A standby queries the primary for how much of its WAL the sync set has.
 *
 * A standby can serve replication clients from outside the cluster (src/hooks/durable_wal.c).
 * It may have WAL that the next primary lacks, and only the primary knows which.  A question
 * goes out only while such a client waits, and its process repeats it.  A cluster without such
 * clients sends none.
 *
 * Question and answer have the same bytes, with integers as in fields.h:
 *
 *	8	epoch		8	position in the WAL of that epoch
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/standby_decoding.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "replication/syncrep.h"

#include "pgraft/fields.h"
#include "pgraft/ha.h"
#include "pgraft/question.h"
#include "pgraft/state_machine.h"

#include "internal.h"

static void send_position(PgraftNode *node, raft_id to, int kind, uint64 epoch, XLogRecPtr lsn);

/* Only the WAL of a standby whose epoch is open is a part of the primary's. */
void
pgraft_query_confirmed(PgraftNode *node)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();
	XLogRecPtr	wanted;

	if (pgraft_ha_shared == NULL || pg_atomic_read_u64(&pgraft_ha_shared->decoding_wants) == 0)
		return;
	wanted = pg_atomic_exchange_u64(&pgraft_ha_shared->decoding_wants, 0);
	if (pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) != document->epoch)
		return;

	/* no member of a standby cluster can tell what its source will keep */
	if (document->phase == PGRAFT_HA_FOLLOWING)
		pg_atomic_write_u64(&pgraft_ha_shared->decoding_may, wanted);
	else if (document->primary != node->identity.node_id)
		send_position(node, document->primary, PGRAFT_REQUEST_QUERY_CONFIRMED, document->epoch, wanted);
}

/* The primary's answer is an acknowledgement like that of a commit. */
void
pgraft_receive_confirmed(PgraftNode *node, raft_id from, const PgraftWireRequest *request)
{
	PgraftHaShared *shared = pgraft_ha_shared;
	Reader		reader = begin_reading(request->data, request->length);
	uint64		epoch = take_u64(&reader);
	XLogRecPtr	lsn = take_u64(&reader);

	if (shared == NULL || !reader.good || epoch == 0)
		return;
	if (request->kind == PGRAFT_REQUEST_QUERY_CONFIRMED)
	{
		XLogRecPtr	confirmed = pg_atomic_read_u64(&shared->confirmed[SYNC_REP_WAIT_FLUSH]);
		XLogRecPtr	flushed;

		if (pg_atomic_read_u64(&shared->serving_epoch) != epoch || RecoveryInProgress())
			return;
		flushed = GetFlushRecPtr(NULL);
		lsn = Min(lsn, Min(confirmed, flushed));
		if (pgraft_ha_is_confirmed(lsn, SYNC_REP_WAIT_FLUSH))
			send_position(node, from, PGRAFT_REQUEST_CONFIRMED, epoch, lsn);
	}
	else if (from == pgraft_ha_state_document()->primary &&
			 pg_atomic_read_u64(&shared->open_epoch) == epoch &&
			 lsn > pg_atomic_read_u64(&shared->decoding_may))
		pg_atomic_write_u64(&shared->decoding_may, lsn);
}

static void
send_position(PgraftNode *node, raft_id to, int kind, uint64 epoch, XLogRecPtr lsn)
{
	unsigned char bytes[2 * sizeof(uint64)];

	(void) put_u64(put_u64(bytes, epoch), lsn);
	(void) pgraft_send_request(node, to, kind, PGRAFT_NO_QUESTION, bytes, sizeof(bytes));
}
