/*-------------------------------------------------------------------------
 *
 * sponsor.c
 *	  Newcomers that this member has not heard of: other members vouch for them.
 *
 * This file sends the questions and the answers.  src/net/admission.c decides when to query,
 * what to answer and whom to believe.
 *
 * The question is a forwarded request of kind PGRAFT_REQUEST_WHO_IS whose argument is the
 * id; the answer's data is the member's name and address, and its index is the incarnation.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/sponsor.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/admission.h"

#include "internal.h"

#define QUERY_RETRY_MS 100

static void send_query(PgraftNode *node, raft_id member, raft_id newcomer);
static bool decode_answer(const PgraftWireReply *reply, struct raft_member *member);

/* the number of a question is this one with the newcomer's id in its lower half */
static uint64 token_base = 0;
static raft_id asked_for = 0;
static raft_time queried_at = 0;

void
pgraft_query_who_is(PgraftNode *node, raft_id newcomer)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			i;

	if (asked_for == newcomer && node->now - queried_at < QUERY_RETRY_MS)
		return;
	if (token_base == 0)
		token_base = pgraft_random_u64() & ~UINT64CONST(0xffffffff);
	asked_for = newcomer;
	queried_at = node->now;
	for (i = 0; i < config->n_members; i++)
		if (config->members[i].id != node->identity.node_id)
			send_query(node, config->members[i].id, newcomer);
	for (i = 0; i < node->n_newcomers; i++)
		send_query(node, node->newcomers[i].id, newcomer);
}

static void
send_query(PgraftNode *node, raft_id member, raft_id newcomer)
{
	PgraftWireRequest request;
	unsigned char buffer[256];

	memset(&request, 0, sizeof(request));
	request.request = token_base | newcomer;
	request.kind = PGRAFT_REQUEST_WHO_IS;
	request.argument = newcomer;
	Assert(pgraft_wire_request_bytes(&request) <= sizeof(buffer));
	pgraft_wire_encode_request(buffer, &request);
	(void) pgraft_net_send_frame(node->net, member, PGRAFT_FRAME_REQUEST, buffer,
								 pgraft_wire_request_bytes(&request));
}

void
pgraft_answer_who_is(PgraftNode *node, raft_id requester, const PgraftWireRequest *request)
{
	const struct raft_member *member =
		pgraft_admission_find_committed_member(node->raft, (raft_id) request->argument);
	struct raft_member plain;
	unsigned char *buffer;
	unsigned char *data = palloc(RAFT_CONFIG_MAX_BYTES);
	PgraftWireReply reply;
	size_t		length;

	if (member == NULL)
		return;
	memset(&reply, 0, sizeof(reply));
	reply.request = request->request;
	reply.result = PGRAFT_RESULT_OK;
	reply.index = member->incarnation;

	/* the roles of a joint configuration cannot be encoded for one member */
	plain = *member;
	plain.role = RAFT_VOTER;
	plain.old_role = RAFT_ROLE_NONE;
	reply.length = pgraft_member_encode(&plain, data);
	reply.data = data;
	length = pgraft_wire_reply_bytes(&reply);
	buffer = palloc(length);
	pgraft_wire_encode_reply(buffer, &reply);
	(void) pgraft_net_send_frame(node->net, requester, PGRAFT_FRAME_REPLY, buffer, length);
}

/* Whether the reply answers our question; *member is the newcomer then. */
static bool
decode_answer(const PgraftWireReply *reply, struct raft_member *member)
{
	if (token_base == 0 || reply->result != PGRAFT_RESULT_OK || reply->index == 0 ||
		!pgraft_member_decode(member, reply->data, reply->length))
		return false;
	member->incarnation = reply->index;
	return reply->request == (token_base | member->id);
}

/* A newcomer may speak from now on, if the reply of a member identifies it. */
bool
pgraft_admit_newcomer(PgraftNode *node, raft_id from, const PgraftWireReply *reply)
{
	struct raft_member member;
	PgraftAdmission own = pgraft_self_admission(node);

	return decode_answer(reply, &member) &&
		pgraft_admission_believe(&own, from, &member, &node->peers_changed);
}
