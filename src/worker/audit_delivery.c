/*-------------------------------------------------------------------------
 *
 * audit_delivery.c
 *	  Brings the records of the outbox into the log.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/audit_delivery.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/question.h"
#include "pgraft/state_machine.h"
#include "pgraft/version.h"

#include "internal.h"

/* Nobody waits for the result, because the outbox keeps a record until it is applied. */
void
pgraft_deliver_records(PgraftNode *node)
{
	raft_id		leader = pgraft_current_leader(node);
	PgraftCommand command;
	size_t		position = 0;

	if (node->raft == NULL ||
		!pgraft_outbox_step(node, leader != 0 && node->state == PGRAFT_WORKER_RUNNING && !node->installing &&
							pgraft_state_format_version() >= PGRAFT_SINCE_AUDIT_TRAIL))
		return;
	while (pgraft_outbox_next(&position, &command))
	{
		struct raft_proposal proposal;
		StringInfoData buffer;
		raft_index	index;
		raft_term	term;

		initStringInfo(&buffer);
		pgraft_command_encode(&buffer, &command);
		proposal.data = (const unsigned char *) buffer.data;
		proposal.length = (size_t) buffer.len;
		if (leader != node->identity.node_id)
			(void) pgraft_send_request(node, leader, PGRAFT_REQUEST_PROPOSE, PGRAFT_NO_QUESTION,
									   proposal.data, proposal.length);
		else if (pgraft_node_admit_command(node) == PGRAFT_RESULT_OK)
			(void) raft_propose(node->raft, &proposal, 1, &index, &term);
	}
}
