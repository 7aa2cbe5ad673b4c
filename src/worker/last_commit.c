/*-------------------------------------------------------------------------
 *
 * last_commit.c
 *	  A standby queries the primary for where its last acknowledged commit ends (src/sql/replay_wait.c).
 *
 * The question names the standby's open epoch.  The primary answers only for that epoch, and only
 * while it has a lease.  So no other server has acknowledged a commit before the question was sent.
 * The answer 0 means that the position is not known; the session retries.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/last_commit.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha.h"

#include "internal.h"

/* argument: the epoch; argument2: milliseconds to wait for the answer. */
void
pgraft_last_commit_step(PgraftNode *node, PgraftOperation *op)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();
	uint64		epoch = op->argument;

	if (op->phase == PGRAFT_PHASE_QUERIED)
	{
		if (node->now < op->retry_at)
			return;
	}
	else if (document->epoch == epoch && document->primary != node->identity.node_id &&
			 pgraft_query_member(node, op, document->primary, epoch, (raft_time) op->argument2))
		return;
	pgraft_last_commit_answered(node, op, NULL);
}

void
pgraft_last_commit_answered(PgraftNode *node, PgraftOperation *op, const PgraftWireReply *reply)
{
	op->index = reply != NULL && reply->result == PGRAFT_RESULT_OK ? reply->index : 0;
	pgraft_operation_answer(node, op, PGRAFT_RESULT_OK, NULL);
}

void
pgraft_last_commit_requested(PgraftNode *node, raft_id from, const PgraftWireRequest *request)
{
	PgraftHaShared *shared = pgraft_ha_shared;
	XLogRecPtr	lsn = InvalidXLogRecPtr;

	if (shared != NULL && request->argument != 0 &&
		pg_atomic_read_u64(&shared->serving_epoch) == request->argument && !pgraft_ha_fenced())
	{
		XLogRecPtr	replicated;

		pg_read_barrier();
		replicated = pg_atomic_read_u64(&shared->acknowledged);
		lsn = pg_atomic_read_u64(&shared->acknowledged_locally);
		lsn = Max(lsn, replicated);
	}
	pgraft_send_reply(node, from, request->request, PGRAFT_RESULT_OK, lsn, NULL);
}
