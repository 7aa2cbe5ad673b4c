/*-------------------------------------------------------------------------
 *
 * forward.c
 *	  The sender's side of requests between members: a follower forwards the requests of its
 *	  sessions to the leader.
 *
 * Event loop only.  dispatch.c has the receiver's side.
 *
 * A forwarded request that gets no answer within an election timeout is sent again with the
 * mark "again".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/forward.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/settings.h"

#include "internal.h"

#define RETRY_MS 20				/* refused for the moment: try again */

static void attach_record(PgraftWireRequest *request, const PgraftOperation *op);
static bool removes_us(const PgraftNode *node, const PgraftOperation *op);

bool
pgraft_forward(PgraftNode *node, PgraftOperation *op)
{
	PgraftSlot *slot = pgraft_operation_slot(op);
	PgraftWireRequest request;
	raft_id		leader = pgraft_current_leader(node);
	size_t		length;
	unsigned char *buffer;
	unsigned char *changes = NULL;

	if (leader == 0 || leader == node->identity.node_id || node->net == NULL)
		return false;
	memset(&request, 0, sizeof(request));
	request.request = pgraft_operation_token(op);
	request.kind = op->kind;
	request.argument = op->argument;
	if (op->kind == PGRAFT_REQUEST_ADD_MEMBER || op->kind == PGRAFT_REQUEST_CHANGE_MEMBERS)
		request.argument = op->timeout; /* the ids are in the data */

	/* the flags of the request */
	if (op->kind == PGRAFT_REQUEST_REMOVE_MEMBER || op->kind == PGRAFT_REQUEST_CHANGE_MEMBERS ||
		op->kind == PGRAFT_REQUEST_PROMOTE_MEMBER)
		request.argument |= op->argument2 << 32;
	if (op->kind == PGRAFT_REQUEST_PROPOSE)
	{
		request.length = slot->length;
		request.data = pgraft_slot_payload(slot);
	}
	else if (op->kind == PGRAFT_REQUEST_ADD_MEMBER || op->kind == PGRAFT_REQUEST_UPDATE_MEMBER)
	{
		static unsigned char payload[RAFT_CONFIG_MAX_BYTES];

		request.length = pgraft_member_encode(&op->member, payload);
		request.data = payload;
	}
	else if (op->kind == PGRAFT_REQUEST_CHANGE_MEMBERS)
	{
		request.length = pgraft_changes_bytes(op->changes, op->n_changes);
		changes = palloc(request.length);
		pgraft_changes_encode(op->changes, op->n_changes, changes);
		request.data = changes;
	}
	if (op->again)
		request.kind |= PGRAFT_FORWARD_AGAIN;
	if (op->record != NULL && op->kind != PGRAFT_REQUEST_PROPOSE)
		attach_record(&request, op);
	length = pgraft_wire_request_bytes(&request);
	buffer = pgraft_send_buffer(length);
	pgraft_wire_encode_request(buffer, &request);
	if (changes != NULL)
		pfree(changes);

	/*
	 * marked before it is sent: after that, nobody can say that it had no
	 * effect
	 */
	if (op->kind != PGRAFT_REQUEST_READ_BARRIER && !pgraft_operation_set_proposed(op))
		return false;			/* its backend has gone */
	if (!pgraft_marks_may_send(&node->marks, node->raft, leader, NULL) ||
		!pgraft_net_send_frame(node->net, leader, PGRAFT_FRAME_REQUEST, buffer, length))
	{
		if (op->attempts == 0 && slot != NULL)
			pgraft_slot_clear_proposed(slot);
		return false;
	}
	op->phase = PGRAFT_PHASE_FORWARDED;
	op->leader = leader;
	op->attempts++;
	op->retry_at = node->now + (raft_time) pgraft_election_timeout;
	node->status.proposals_forwarded++;
	return true;
}

/*
 * Appends the audit record to the data, until the end of the turn.  The leader delivers it too, because a
 * member that has removed itself cannot.
 */
static void
attach_record(PgraftWireRequest *request, const PgraftOperation *op)
{
	unsigned char *data = palloc(request->length + op->record_length);

	if (request->length > 0)
		memcpy(data, request->data, request->length);
	memcpy(data + request->length, op->record, op->record_length);
	request->data = data;
	request->length += op->record_length;
	request->kind |= (int) op->record_length << PGRAFT_FORWARD_RECORD_SHIFT;
}

bool
pgraft_query_member(PgraftNode *node, PgraftOperation *op, raft_id peer, uint64 argument, raft_time max_wait)
{
	PgraftWireRequest request = {.kind = op->kind, .argument = argument};

	request.request = pgraft_operation_token(op);
	if (!pgraft_send_wire_request(node, peer, &request))
		return false;
	op->phase = PGRAFT_PHASE_QUERIED;
	op->leader = peer;
	op->attempts++;
	op->retry_at = node->now + max_wait;
	return true;
}

void
pgraft_forward_answered(PgraftNode *node, PgraftOperation *op, const PgraftWireReply *reply,
						const char *detail)
{
	switch (reply->result)
	{
		case PGRAFT_RESULT_OK:
			op->index = reply->index;
			op->phase = PGRAFT_PHASE_APPLYING;

			/* a removed member may never hear of its removal by the log */
			if (removes_us(node, op))
				op->index = 0;
			break;
		case PGRAFT_RESULT_NOT_LEADER:
		case PGRAFT_RESULT_BUSY:

			/*
			 * with an index: that leader had begun it, and cannot say how it
			 * ends
			 */
			if (reply->index != 0)
				op->again = true;
			else if (op->orphan && !op->again)
			{
				/* nothing was begun, and nobody wants it any more */
				pgraft_operation_answer(node, op, PGRAFT_RESULT_NOT_LEADER, NULL);
				break;
			}
			else if (op->attempts <= 1 && !op->again)
				pgraft_slot_clear_proposed(pgraft_operation_slot(op));
			pgraft_operation_wait(node, op, RETRY_MS);
			break;
		case PGRAFT_RESULT_REMOVED:
			pgraft_operation_answer(node, op, pgraft_is_own_removal(node, op) ?
									PGRAFT_RESULT_OK : PGRAFT_RESULT_REMOVED, detail);
			break;
		default:
			op->phase = PGRAFT_PHASE_WAITING;	/* this attempt is answered */
			pgraft_operation_answer(node, op, (PgraftResult) reply->result, detail);
			break;
	}
}

bool
pgraft_is_own_removal(const PgraftNode *node, const PgraftOperation *op)
{
	return removes_us(node, op) &&
		(op->again || op->attempts > 0 || op->phase == PGRAFT_PHASE_COMMITTING);
}

static bool
removes_us(const PgraftNode *node, const PgraftOperation *op)
{
	if (op->kind == PGRAFT_REQUEST_CHANGE_MEMBERS)
		return pgraft_changes_include_removal(op, node->identity.node_id);
	return op->kind == PGRAFT_REQUEST_REMOVE_MEMBER &&
		op->argument == node->identity.node_id;
}

void
pgraft_service_leader_changed(PgraftNode *node)
{
	raft_id		leader = pgraft_current_leader(node);
	struct raft_status status;
	int			i;

	raft_status(node->raft, &status);
	for (i = 0; i < pgraft_operation_count(); i++)
	{
		PgraftOperation *op = pgraft_operation_active(i);
		bool		lost;

		lost = (op->phase == PGRAFT_PHASE_FORWARDED && op->leader != leader) ||
			(op->phase == PGRAFT_PHASE_PROPOSED &&
			 (status.state != RAFT_LEADER || status.term != op->term));
		if (lost)
			op->again = true;
		if (lost || (op->phase == PGRAFT_PHASE_WAITING && leader != 0))
			pgraft_operation_wait(node, op, 0);
	}
}

void
pgraft_service_peer_changed(PgraftNode *node, raft_id peer)
{
	int			i;

	for (i = 0; i < pgraft_operation_count(); i++)
	{
		PgraftOperation *op = pgraft_operation_active(i);

		if (op->phase == PGRAFT_PHASE_FORWARDED && op->leader == peer)
		{
			op->again = true;
			pgraft_operation_wait(node, op, RETRY_MS);
		}
		else if (op->phase == PGRAFT_PHASE_QUERIED && op->leader == peer)
			op->retry_at = node->now;
	}
}
