/*-------------------------------------------------------------------------
 *
 * barriers.c
 *	  Decides when the barrier of a group of linearizable reads begins, and has the engine
 *	  confirm it on the leader.
 *
 * Event loop only.  src/shared/read_groups.c has the side of the sessions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/barriers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/question.h"

#include "internal.h"

#define RETRY_MS 20				/* after the engine has refused a read */
#define GATHER_MS 5				/* the longest wait for the previous barrier */

/* the newest barrier of this member's backends */
static struct
{
	uint64		token;
	uint64		turn;
	raft_time	began;
}			last_barrier;

/* The limit on the wait keeps distant members from costing a second round trip. */
bool
pgraft_begin_read_group(PgraftNode *node, PgraftOperation *op)
{
	const PgraftOperation *previous = pgraft_operation_of_token(last_barrier.token);
	bool		is_in_flight = previous != NULL &&
		(previous->phase == PGRAFT_PHASE_READING || previous->phase == PGRAFT_PHASE_FORWARDED);

	/* the barriers of one turn share a round of heartbeats anyway */
	if (is_in_flight && last_barrier.turn != node->status.loop_turns &&
		node->now < pgraft_read_group_deadline())
		return false;
	op->read_group = pgraft_close_read_group(&op->n_other_reads);
	last_barrier.token = pgraft_operation_token(op);
	last_barrier.turn = node->status.loop_turns;
	last_barrier.began = node->now;
	return true;
}

raft_time
pgraft_read_group_deadline(void)
{
	return last_barrier.began + GATHER_MS;
}

void
pgraft_barrier_step(PgraftNode *node, PgraftOperation *op)
{
	int			result = raft_read(node->raft, pgraft_operation_token(op));

	if (result == RAFT_OK)
	{
		op->phase = PGRAFT_PHASE_READING;
		node->status.reads_linearizable++;
	}
	else
		pgraft_operation_wait(node, op, RETRY_MS);
}

void
pgraft_service_read_ready(PgraftNode *node, const struct raft_read_result *read)
{
	PgraftOperation *op = pgraft_operation_of_token(read->token);

	if (pgraft_question_token(read->token))
		pgraft_ha_catch_up_answered(node->identity.node_id, read->token,
									read->error == RAFT_OK, read->index);
	if (op == NULL || op->phase != PGRAFT_PHASE_READING)
		return;
	if (read->error != RAFT_OK)
	{
		pgraft_operation_wait(node, op, 0);
		return;
	}
	op->index = read->index;
	if (op->slot < 0)
		pgraft_operation_answer(node, op, PGRAFT_RESULT_OK, NULL);
	else
		op->phase = PGRAFT_PHASE_APPLYING;
}
