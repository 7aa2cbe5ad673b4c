/*-------------------------------------------------------------------------
 *
 * dispatch.c
 *	  Receives the requests and replies of other members, and passes each to its handler.
 *
 * These functions run inside pgraft_net_poll(), and raise no errors.
 *
 * Requests are accepted only from members of the configuration, and only while this member
 * leads, except those that need no leader (sponsor.c, task.c, last_commit.c).  A forwarded
 * command is not answered when it succeeds: its sender sees it applied.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/dispatch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/audit.h"
#include "pgraft/question.h"
#include "pgraft/settings.h"

#include "internal.h"
#include "prewarm_messages.h"

static bool serve_without_leading(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);
static bool is_readable(const void *data, size_t length);
static void propose_for_member(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);
static void begin_for_member(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);

int
pgraft_service_request(PgraftNode *node, const PgraftFrameHeader *header,
					   const unsigned char *payload)
{
	PgraftWireRequest request;
	PgraftError error;
	const struct raft_member *member;

	memset(&error, 0, sizeof(error));
	if (pgraft_wire_decode_request(payload, header->length, &request, &error) != PGRAFT_OK)
	{
		pgraft_report(LOG, &error);
		return 1;
	}
	if (request.kind == PGRAFT_REQUEST_STORE_QUOTA)
	{
		/* also of a newcomer that is not in our configuration yet */
		pgraft_store_quota_record(node, header->from, request.argument);
		pgraft_announce_received(node, header->from, &request);
		return 0;
	}
	if (request.kind == PGRAFT_REQUEST_MARKS)
	{
		pgraft_rollback_receive(node, header, &request);
		return 0;
	}
	if (!pgraft_marks_may_receive(&node->marks, node->raft, header->from, NULL))
		return 0;
	member = raft_config_find(raft_get_config(node->raft), header->from);
	if (member == NULL || member->incarnation != header->from_incarnation)
	{
		pgraft_send_reply(node, header->from, request.request, PGRAFT_RESULT_REMOVED, 0, NULL);
		return 0;
	}
	if (node->rebuilding && request.kind != PGRAFT_REQUEST_WHO_IS)
	{
		pgraft_send_reply(node, header->from, request.request, PGRAFT_RESULT_BUSY, 0,
						  "The member is loading its state.");
		return 0;
	}
	if (serve_without_leading(node, header->from, &request))
		return 0;
	if (!pgraft_is_leader_here(node))
	{
		pgraft_send_reply(node, header->from, request.request, PGRAFT_RESULT_NOT_LEADER, 0, NULL);
		return 0;
	}
	if ((request.kind & ~PGRAFT_FORWARD_AGAIN) == PGRAFT_REQUEST_PROPOSE)
		propose_for_member(node, header->from, &request);
	else if (request.kind == PGRAFT_REQUEST_READ_BARRIER && pgraft_question_token(request.request) &&
			 !pgraft_ha_may_answer(node, header->from))
		pgraft_send_reply(node, header->from, request.request, PGRAFT_RESULT_BUSY, 0, NULL);
	else
		begin_for_member(node, header->from, &request);
	return 0;
}

/* False for a request that only the leader serves. */
static bool
serve_without_leading(PgraftNode *node, raft_id peer, const PgraftWireRequest *request)
{
	switch (request->kind)
	{
		case PGRAFT_REQUEST_WHO_IS:
			pgraft_answer_who_is(node, peer, request);
			return true;
		case PGRAFT_REQUEST_HEALTH_MESSAGE:
			pgraft_ha_receive_health_message(node, peer, request);
			return true;
		case PGRAFT_REQUEST_QUERY_CONFIRMED:
		case PGRAFT_REQUEST_CONFIRMED:
			pgraft_receive_confirmed(node, peer, request);
			return true;
		case PGRAFT_REQUEST_POSITION_REPORT:
			pgraft_receive_position_report(node, peer, request);
			return true;
		case PGRAFT_REQUEST_SITE_LAG:
			pgraft_receive_site_lag(node, peer, request);
			return true;
		case PGRAFT_REQUEST_PREWARM:
			pgraft_receive_prewarm_message(node, peer, request);
			return true;
		case PGRAFT_REQUEST_TASK:
			pgraft_task_requested(node, peer, request);
			return true;
		case PGRAFT_REQUEST_LAST_COMMIT:
			pgraft_last_commit_requested(node, peer, request);
			return true;
	}
	return false;
}

/* A newer member may send what neither this one nor others can apply. */
static bool
is_readable(const void *data, size_t length)
{
	PgraftCommand command;
	PgraftHaCommand change;
	PgraftStoreCommand store;

	return pgraft_command_decode(data, length, &command) &&
		(command.kind != PGRAFT_COMMAND_STORE || pgraft_command_for_store(&command, &store)) &&
		command.kind != PGRAFT_COMMAND_FORMAT_VERSION &&
		(command.kind != PGRAFT_COMMAND_HA ||
		 pgraft_ha_command_decode(&change, (const unsigned char *) command.value,
								  command.value_length));
}

static void
propose_for_member(PgraftNode *node, raft_id peer, const PgraftWireRequest *request)
{
	struct raft_proposal proposal;
	raft_index	index = 0;
	raft_term	term;
	uint64		reserved = 0;
	PgraftResult result;

	proposal.length = request->length;
	proposal.data = request->data;
	if (!is_readable(request->data, request->length))
		result = PGRAFT_RESULT_INVALID;
	else if (!pgraft_has_min_format_version() ||
			 pgraft_proposal_must_wait(node, request->data, request->length))
		result = PGRAFT_RESULT_BUSY;
	else if ((result = pgraft_node_admit_command(node)) == PGRAFT_RESULT_OK &&
			 (result = pgraft_store_quota_reserve(node, request->data, request->length,
												  &reserved)) == PGRAFT_RESULT_OK)
		result = pgraft_result_of_raft(raft_propose(node->raft, &proposal, 1, &index, &term));
	if (result == PGRAFT_RESULT_OK)
	{
		node->status.batches++;
		node->status.proposals++;
		node->status.proposal_bytes += proposal.length;
		return;					/* it is answered by being applied */
	}
	pgraft_store_quota_release(reserved);
	pgraft_send_reply(node, peer, request->request, result, index, NULL);
}

static void
begin_for_member(PgraftNode *node, raft_id peer, const PgraftWireRequest *request)
{
	PgraftOperation *op;
	static struct raft_change changes[RAFT_MAX_MEMBERS];
	struct raft_member member;
	int			kind = (uint16) request->kind & ~PGRAFT_FORWARD_AGAIN;
	size_t		record_length = Min((uint32) request->kind >> PGRAFT_FORWARD_RECORD_SHIFT, request->length);
	size_t		length = request->length - record_length;
	int			n_changes = 0;
	int			i;

	memset(&member, 0, sizeof(member));
	if (kind == PGRAFT_REQUEST_CHANGE_MEMBERS)
		n_changes = pgraft_changes_decode(changes, request->data, length);
	if (kind < PGRAFT_REQUEST_READ_BARRIER ||
		(kind > PGRAFT_REQUEST_STEP_DOWN && n_changes == 0) ||
		((kind == PGRAFT_REQUEST_ADD_MEMBER || kind == PGRAFT_REQUEST_UPDATE_MEMBER) &&
		 !pgraft_member_decode(&member, request->data, length)))
	{
		pgraft_send_reply(node, peer, request->request, PGRAFT_RESULT_INVALID, 0,
						  "The leader does not understand the request.");
		return;
	}
	for (i = 0; i < pgraft_operation_count(); i++)
	{
		op = pgraft_operation_active(i);
		if (op->slot < 0 && op->peer == peer && op->request == request->request)
			return;				/* sent again, still being worked on */
	}
	if (pgraft_operation_repeat_answer(node, peer, request->request))
		return;
	op = pgraft_operation_find_free();
	if (op == NULL)
	{
		pgraft_send_reply(node, peer, request->request, PGRAFT_RESULT_BUSY, 0, NULL);
		return;
	}
	pgraft_operation_begin(node, op, -1);
	op->peer = peer;
	op->request = request->request;
	op->kind = kind;
	op->argument = (uint32) request->argument;
	op->argument2 = request->argument >> 32;
	op->timeout = (raft_time) pgraft_request_timeout;
	op->member = member;
	if (record_length > 0 && record_length <= PGRAFT_AUDIT_RECORD_MAX)
		pgraft_operation_keep_record(op, request->data + length, (uint32) record_length);
	if (n_changes > 0)
		pgraft_changes_keep(op, changes, n_changes);
	if (kind == PGRAFT_REQUEST_ADD_MEMBER || kind == PGRAFT_REQUEST_CHANGE_MEMBERS)
	{
		op->timeout = Min(op->timeout, op->argument);
		op->argument = member.id;
	}
	op->again = (request->kind & PGRAFT_FORWARD_AGAIN) != 0;
}

int
pgraft_service_reply(PgraftNode *node, const PgraftFrameHeader *header,
					 const unsigned char *payload)
{
	PgraftWireReply reply;
	PgraftError error;
	PgraftOperation *op;
	char		detail[256];

	memset(&error, 0, sizeof(error));
	if (pgraft_wire_decode_reply(payload, header->length, &reply, &error) != PGRAFT_OK)
	{
		pgraft_report(LOG, &error);
		return 1;
	}
	if (pgraft_admit_newcomer(node, header->from, &reply))
		return 0;
	if (pgraft_question_token(reply.request))
	{
		pgraft_ha_catch_up_answered(header->from, reply.request,
									reply.result == PGRAFT_RESULT_OK, reply.index);
		pgraft_ha_lease_answered(header->from, reply.request,
								 reply.result == PGRAFT_RESULT_OK, reply.index);
		return 0;
	}
	op = pgraft_operation_of_token(reply.request);
	if (op == NULL || op->leader != header->from ||
		(op->phase != PGRAFT_PHASE_FORWARDED && op->phase != PGRAFT_PHASE_QUERIED))
		return 0;
	snprintf(detail, sizeof(detail), "%.*s", (int) Min(reply.length, sizeof(detail) - 1),
			 (const char *) reply.data);
	if (op->kind == PGRAFT_REQUEST_LAST_COMMIT)
		pgraft_last_commit_answered(node, op, &reply);
	else if (op->phase == PGRAFT_PHASE_QUERIED)
		pgraft_task_answered(node, op, &reply, detail);
	else
		pgraft_forward_answered(node, op, &reply, detail);
	return 0;
}
