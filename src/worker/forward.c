/*-------------------------------------------------------------------------
 *
 * forward.c
 *	  Requests between members: a follower sends what its backends want to the
 *	  leader; the leader carries it out and answers.
 *
 * Event loop only; the receiving functions run inside pgraft_net_poll().
 * Requests are accepted from members of the configuration only, and only while
 * this member leads, except those that need no leader (sponsor.c, task.c,
 * last_commit.c).  A forwarded command is not answered when it succeeds: its sender sees it
 * applied.  A forwarded request that gets no answer within an election timeout is sent
 * again with the mark "again".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "pgraft/question.h"
#include "pgraft/settings.h"

#include "internal.h"

#define RETRY_MS 20				/* refused for the moment: try again */

static unsigned char *reserve_frame(size_t length);
static bool send_request(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);
static bool serve_without_leading(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);
static bool is_readable(const void *data, size_t length);
static void propose_for_member(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);
static void begin_for_member(PgraftNode *node, raft_id peer, const PgraftWireRequest *request);
static void take_leaders_answer(PgraftNode *node, PgraftOperation *op,
								const PgraftWireReply *reply, const char *detail);
static bool removes_us(const PgraftNode *node, const PgraftOperation *op);

static unsigned char *frame_buffer = NULL;
static size_t frame_buffer_size = 0;

static unsigned char *
reserve_frame(size_t length)
{
	if (length > frame_buffer_size)
	{
		if (frame_buffer != NULL)
			pfree(frame_buffer);
		frame_buffer = NULL;
		frame_buffer_size = 0;
		frame_buffer = MemoryContextAlloc(TopMemoryContext, length + 1024);
		frame_buffer_size = length + 1024;
	}
	return frame_buffer;
}

/* Sends an operation to the leader; false when there is none to send it to. */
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
	length = pgraft_wire_request_bytes(&request);
	buffer = reserve_frame(length);
	pgraft_wire_encode_request(buffer, &request);
	if (changes != NULL)
		pfree(changes);

	/*
	 * marked before it is sent: after that, nobody can say that it had no
	 * effect
	 */
	if (op->kind != PGRAFT_REQUEST_READ_BARRIER && !pgraft_operation_set_proposed(op))
		return false;			/* its backend has gone */
	if (!pgraft_net_send_frame(node->net, leader, PGRAFT_FRAME_REQUEST, buffer, length))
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

/* A frame from another member that takes us for the leader, or asks who somebody is. */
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
		pgraft_format_version_record(node, header->from, &request);
		return 0;
	}
	member = raft_config_find(raft_get_config(node->raft), header->from);
	if (member == NULL || member->incarnation != header->from_incarnation)
	{
		pgraft_send_reply(node, header->from, request.request, PGRAFT_RESULT_REMOVED, 0, NULL);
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
			pgraft_hear_confirmed(node, peer, request);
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
	int			kind = request->kind & ~PGRAFT_FORWARD_AGAIN;
	int			n_changes = 0;
	int			i;

	memset(&member, 0, sizeof(member));
	if (kind == PGRAFT_REQUEST_CHANGE_MEMBERS)
		n_changes = pgraft_changes_decode(changes, request->data, request->length);
	if (kind < PGRAFT_REQUEST_READ_BARRIER ||
		(kind > PGRAFT_REQUEST_STEP_DOWN && n_changes == 0) ||
		((kind == PGRAFT_REQUEST_ADD_MEMBER || kind == PGRAFT_REQUEST_UPDATE_MEMBER) &&
		 !pgraft_member_decode(&member, request->data, request->length)))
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
	op->argument = request->argument;
	op->timeout = (raft_time) pgraft_request_timeout;
	op->member = member;
	if (n_changes > 0)
		pgraft_changes_keep(op, changes, n_changes);
	if (kind == PGRAFT_REQUEST_ADD_MEMBER || kind == PGRAFT_REQUEST_CHANGE_MEMBERS)
	{
		op->argument = member.id;
		if (request->argument < op->timeout)
			op->timeout = request->argument;
	}
	op->again = (request->kind & PGRAFT_FORWARD_AGAIN) != 0;
}

bool
pgraft_send_request(PgraftNode *node, raft_id peer, int kind, uint64 token, const void *data, size_t length)
{
	PgraftWireRequest request = {.request = token, .kind = kind, .length = length, .data = data};

	return send_request(node, peer, &request);
}

/* Sends an operation to one member, which need not lead.  False if that is not connected. */
bool
pgraft_query_member(PgraftNode *node, PgraftOperation *op, raft_id peer, uint64 argument, raft_time max_wait)
{
	PgraftWireRequest request = {.kind = op->kind, .argument = argument};

	request.request = pgraft_operation_token(op);
	if (!send_request(node, peer, &request))
		return false;
	op->phase = PGRAFT_PHASE_QUERIED;
	op->leader = peer;
	op->attempts++;
	op->retry_at = node->now + max_wait;
	return true;
}

static bool
send_request(PgraftNode *node, raft_id peer, const PgraftWireRequest *request)
{
	size_t		bytes = pgraft_wire_request_bytes(request);
	unsigned char *buffer = reserve_frame(bytes);

	if (node->net == NULL || peer == 0)
		return false;
	pgraft_wire_encode_request(buffer, request);
	return pgraft_net_send_frame(node->net, peer, PGRAFT_FRAME_REQUEST, buffer, bytes);
}

void
pgraft_send_reply(PgraftNode *node, raft_id peer, raft_u64 request, PgraftResult result,
				  raft_index index, const char *detail)
{
	PgraftWireReply reply;
	size_t		length;
	unsigned char *buffer;

	if (node->net == NULL)
		return;
	memset(&reply, 0, sizeof(reply));
	reply.request = request;
	reply.result = result;
	reply.index = index;
	reply.data = (const unsigned char *) detail;
	reply.length = detail != NULL ? strlen(detail) : 0;
	length = pgraft_wire_reply_bytes(&reply);
	buffer = reserve_frame(length);
	pgraft_wire_encode_reply(buffer, &reply);

	/* lost replies are asked for again */
	(void) pgraft_net_send_frame(node->net, peer, PGRAFT_FRAME_REPLY, buffer, length);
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
	if (pgraft_peers_admit_newcomer(node, header->from, &reply))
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
		take_leaders_answer(node, op, &reply, detail);
	return 0;
}

static void
take_leaders_answer(PgraftNode *node, PgraftOperation *op, const PgraftWireReply *reply,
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

/*
 * A member that asks for its own removal may first hear from others that it is
 * none any more.  One that led without an heir carried its removal out itself.
 */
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

/* Operations that were with the old leader, or in our own log, are sent again at once. */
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

/* The connection to a peer came up or broke: requests that it had may be lost. */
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
