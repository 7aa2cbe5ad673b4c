/*-------------------------------------------------------------------------
 *
 * vouch.c
 *	  Newcomers that this member has not heard of: other members vouch for them.
 *
 * A member that was away has an old configuration, and the leader may have been added
 * meanwhile.  The leader's greeting proves nothing: whoever has a certificate of the same
 * authority could say the same.  So the greeting is refused for the moment, and the
 * members of the own configuration are asked who that is, with whoever was vouched for
 * before or has invited this member.  Their connections are proven, and they answer only
 * with what is committed.  The newcomer greets again within a second.
 *
 * A removed member cannot ask, because the others refuse its connections.  But when it is
 * added again, all members greet it under its new incarnation.  If a member that it knows
 * has done so, it accepts an invitation to that incarnation from a leader that it does not know.
 *
 * If nobody of the old configuration is left, nobody can vouch: such a member must be
 * removed, and added again without its consensus directory.
 *
 * The question is a forwarded request of kind PGRAFT_REQUEST_WHO_IS whose argument is the
 * id; the answer's data is the member's name and address, and its index is the incarnation.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/vouch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/settings.h"

#include "internal.h"

#define ASK_AGAIN_MS 100

static bool is_known(const PgraftNode *node, const PgraftFrameHeader *header);
static void ask_who_is(PgraftNode *node, raft_id newcomer);
static void ask(PgraftNode *node, raft_id member, raft_id newcomer);

/* the number of a question is this one with the newcomer's id in its lower half */
static uint64 token_base = 0;
static raft_id asked_for = 0;
static raft_time asked_at = 0;

/* the later incarnation under which a known member has greeted this one; 0 = none */
static raft_u64 announced = 0;

/* Returns whether the sender of a greeting may speak.  If not, asks who it is. */
bool
pgraft_check_sender(PgraftNode *node, const PgraftFrameHeader *header, const PgraftHello *hello,
					char *text, size_t text_size)
{
	bool		is_later = header->to_incarnation > node->identity.incarnation;

	if (is_known(node, header))
	{
		if (is_later)
			announced = header->to_incarnation;
		return true;
	}
	if (node->state == PGRAFT_WORKER_REMOVED && hello->invite && is_later)
	{
		if (header->to_incarnation == announced)
			return true;
		snprintf(text, text_size,
				 "no known member confirms its invitation; if none is left, start this server without its consensus directory");
	}
	ask_who_is(node, header->from);
	return false;
}

/* Members are known, and newcomers for whom a member has vouched. */
static bool
is_known(const PgraftNode *node, const PgraftFrameHeader *header)
{
	int			i;

	if (pgraft_is_member(node, header->from))
		return true;
	for (i = 0; i < node->n_newcomers; i++)
		if (node->newcomers[i].id == header->from)
			return node->newcomers[i].incarnation == header->from_incarnation;
	return false;
}

/* Asks all proven members who that newcomer is. */
static void
ask_who_is(PgraftNode *node, raft_id newcomer)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			i;

	if (asked_for == newcomer && node->now - asked_at < ASK_AGAIN_MS)
		return;
	if (token_base == 0)
		token_base = pgraft_random_u64() & ~UINT64CONST(0xffffffff);
	asked_for = newcomer;
	asked_at = node->now;
	for (i = 0; i < config->n_members; i++)
		if (config->members[i].id != node->identity.node_id)
			ask(node, config->members[i].id, newcomer);
	for (i = 0; i < node->n_newcomers; i++)
		ask(node, node->newcomers[i].id, newcomer);
}

static void
ask(PgraftNode *node, raft_id member, raft_id newcomer)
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

/* Answers with the member's committed entry in the configuration, or not at all. */
void
pgraft_tell_who_is(PgraftNode *node, raft_id asker, const PgraftWireRequest *request)
{
	const struct raft_member *member =
		raft_config_find(raft_get_config(node->raft), (raft_id) request->argument);
	struct raft_member plain;
	struct raft_status status;
	unsigned char *buffer;
	unsigned char *data = palloc(RAFT_CONFIG_MAX_BYTES);
	PgraftWireReply reply;
	size_t		length;

	raft_status(node->raft, &status);
	if (member == NULL || member->incarnation > status.commit_index)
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
	(void) pgraft_net_send_frame(node->net, asker, PGRAFT_FRAME_REPLY, buffer, length);
}

/* Whether the reply answers our question; *member is the newcomer then. */
bool
pgraft_heard_who_is(const PgraftNode *node, raft_id from, const PgraftWireReply *reply,
					struct raft_member *member)
{
	bool		proven = raft_config_find(raft_get_config(node->raft), from) != NULL;
	int			i;

	for (i = 0; i < node->n_newcomers; i++)
		proven = proven || node->newcomers[i].id == from;
	if (!proven || token_base == 0 || reply->result != PGRAFT_RESULT_OK || reply->index == 0 ||
		!pgraft_member_decode(member, reply->data, reply->length))
		return false;
	member->incarnation = reply->index;
	return reply->request == (token_base | member->id);
}
