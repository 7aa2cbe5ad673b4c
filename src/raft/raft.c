/*-------------------------------------------------------------------------
 *
 * raft.c
 *	  The engine's clock, its inputs, and the dispatch of messages.
 *
 * Each event is passed to the file that handles its subject.  This file decides only which
 * messages count: those addressed to this very membership and not sent by an older
 * incarnation.  It also handles terms that are higher or lower than ours (diss. fig. 3.1,
 * "rules for servers").
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/raft/raft.c
 *
 *-------------------------------------------------------------------------
 */

#include "internal.h"

static int	check_message(struct raft *raft, const struct raft_message *message);
static int	refuse_ended_membership(struct raft *raft, const struct raft_message *message);
static int	handle_higher_term(struct raft *raft, const struct raft_message *message);
static int	handle_lower_term(struct raft *raft, const struct raft_message *message);
static int	dispatch(struct raft *raft, const struct raft_message *message);

/* ----------------------------------------------------------------
 * Time
 * ----------------------------------------------------------------
 */

void
raft_tick(struct raft *raft, raft_time now)
{
	/* a clock that steps back is a host's bug; time stands still for us then */
	if (now > raft->now)
		raft->now = now;
	raft_record_term(raft);
	if (raft->state == RAFT_LEADER)
	{
		raft_leader_tick(raft);
		return;
	}
	if (raft->now < raft->election_deadline)
		return;
	if (raft_may_campaign(raft))
		raft_start_prevote(raft);
	else
	{
		raft_reset_election_deadline(raft);
		if (raft->leader != 0 &&
			raft->now - raft->leader_contact >= raft->params.election_timeout_ms)
		{
			raft->leader = 0;
			raft->notices |= RAFT_NOTICE_LEADER;
		}
	}
}

raft_time
raft_next_deadline(const struct raft *raft)
{
	raft_time	deadline = raft->now + RAFT_NEVER;
	raft_time	snapshot;
	raft_time	quorum;

	if (raft->state != RAFT_LEADER)
		return raft->election_deadline < deadline ? raft->election_deadline : deadline;
	if (raft->heartbeat_due < deadline)
		deadline = raft->heartbeat_due;
	if (raft->upkeep_due < deadline)
		deadline = raft->upkeep_due;
	if (raft->transfer_target != 0 && raft->transfer_deadline < deadline)
		deadline = raft->transfer_deadline;

	/* a leader without quorum steps down within T, not at the next heartbeat */
	quorum = raft_quorum_contact(raft) + raft->params.election_timeout_ms;
	if (quorum < deadline)
		deadline = quorum;
	snapshot = raft_snapshot_deadline(raft);
	return snapshot < deadline ? snapshot : deadline;
}

/* ----------------------------------------------------------------
 * Messages
 * ----------------------------------------------------------------
 */

int
raft_is_leader_message(int type)
{
	return type == RAFT_MSG_APPEND || type == RAFT_MSG_HEARTBEAT ||
		type == RAFT_MSG_SNAPSHOT;
}

int
raft_receive(struct raft *raft, const struct raft_message *message)
{
	int			error;

	raft->messages_received++;
	error = check_message(raft, message);
	if (error == RAFT_OK && message->term > raft->term)
		error = handle_higher_term(raft, message);
	else if (error == RAFT_OK && message->term < raft->term)
		error = handle_lower_term(raft, message);
	else if (error == RAFT_OK)
		error = dispatch(raft, message);
	if (error != RAFT_OK)
		raft->messages_ignored++;
	return error;
}

/*
 * Is it for us and from a valid sender?  A sender that we do not
 * know is listened to: our configuration may be old.
 */
static int
check_message(struct raft *raft, const struct raft_message *message)
{
	const struct raft_member *sender;

	if (!raft->started || message->type < 1 || message->type > RAFT_MSG_MAX)
		return RAFT_E_INVALID;

	/* no cluster counts that far, but arithmetic on it would wrap around */
	if (message->term == 0 || message->term > RAFT_MAX_NUMBER ||
		message->index > RAFT_MAX_NUMBER)
		return RAFT_E_INVALID;
	if (message->to != raft->params.id || message->from == raft->params.id ||
		message->from == 0 || message->to_incarnation != raft->params.incarnation)
		return RAFT_E_INVALID;
	if (message->type == RAFT_MSG_REMOVED)
	{
		raft_handle_removed(raft, message);
		return RAFT_E_UNKNOWN_MEMBER;	/* nothing more to do with it */
	}
	sender = raft_config_find(&raft->config, message->from);
	if (sender != NULL && message->from_incarnation < sender->incarnation)
		return RAFT_E_UNKNOWN_MEMBER;
	if (sender == NULL && refuse_ended_membership(raft, message))
		return RAFT_E_UNKNOWN_MEMBER;
	return RAFT_OK;
}

/*
 * True when the message counts for nothing.  A leader notifies a sender that requests votes
 * that its membership has ended.
 */
static int
refuse_ended_membership(struct raft *raft, const struct raft_message *message)
{
	if (!raft_membership_ended(raft, message->from, message->from_incarnation))
		return 0;
	if (raft->state == RAFT_LEADER && raft->commit >= raft->term_start &&
		(message->type == RAFT_MSG_PREVOTE || message->type == RAFT_MSG_VOTE))
		raft_queue(raft, &raft->now_queue, RAFT_MSG_REMOVED, message->from,
				   message->from_incarnation)->index = raft->config.index;

	/* an old leader that does not know yet may still bring us the log */
	return !raft_is_leader_message(message->type);
}

static int
handle_higher_term(struct raft *raft, const struct raft_message *message)
{
	if (!raft_believes_term(raft, message))
		return RAFT_E_INVALID;
	switch (message->type)
	{
		case RAFT_MSG_PREVOTE:
			break;				/* only a poll; its term is not in force
								 * anywhere */
		case RAFT_MSG_PREVOTE_REPLY:
			if (!message->reject)
				break;			/* the term that we requested */
			raft_become_follower(raft, message->term, 0);
			return RAFT_OK;
		case RAFT_MSG_VOTE:
			if (raft_must_refuse_vote(raft, message))
			{
				/* a member that cannot hear the leader must not unseat it */
				raft_answer(raft, message, RAFT_MSG_VOTE_REPLY)->reject = 1;
				return RAFT_OK;
			}
			raft_become_follower(raft, message->term, 0);
			break;
		default:
			raft_become_follower(raft, message->term,
								 raft_is_leader_message(message->type) ? message->from : 0);
			break;
	}
	return dispatch(raft, message);
}

static int
handle_lower_term(struct raft *raft, const struct raft_message *message)
{
	struct raft_message *answer;

	switch (message->type)
	{
		case RAFT_MSG_APPEND:
		case RAFT_MSG_HEARTBEAT:
		case RAFT_MSG_SNAPSHOT:

			/*
			 * Notifies a stale leader that its term is over; without this a
			 * member with a higher term could never come back under a leader
			 * that others still follow.
			 */
			answer = raft_answer(raft, message, RAFT_MSG_APPEND_REPLY);
			answer->reject = 1;
			return RAFT_OK;
		case RAFT_MSG_PREVOTE:
			raft_answer(raft, message, RAFT_MSG_PREVOTE_REPLY)->reject = 1;
			return RAFT_OK;
		case RAFT_MSG_VOTE:
			raft_answer(raft, message, RAFT_MSG_VOTE_REPLY)->reject = 1;
			return RAFT_OK;
		default:
			return RAFT_E_INVALID;	/* an answer to something long gone */
	}
}

static int
dispatch(struct raft *raft, const struct raft_message *message)
{
	/* two leaders in one term cannot be: it is garbage, or worse */
	if (raft_is_leader_message(message->type) && raft->state == RAFT_LEADER)
		return RAFT_E_INVALID;
	switch (message->type)
	{
		case RAFT_MSG_PREVOTE:
			raft_handle_prevote(raft, message);
			return RAFT_OK;
		case RAFT_MSG_VOTE:
			raft_handle_vote(raft, message);
			return RAFT_OK;
		case RAFT_MSG_PREVOTE_REPLY:
		case RAFT_MSG_VOTE_REPLY:
			raft_handle_vote_reply(raft, message);
			return RAFT_OK;
		case RAFT_MSG_APPEND:
			return raft_handle_append(raft, message);
		case RAFT_MSG_APPEND_REPLY:
			return raft_handle_append_reply(raft, message);
		case RAFT_MSG_HEARTBEAT:
			return raft_handle_heartbeat(raft, message);
		case RAFT_MSG_HEARTBEAT_REPLY:
			return raft_handle_heartbeat_reply(raft, message);
		case RAFT_MSG_SNAPSHOT:
			return raft_handle_snapshot(raft, message);
		case RAFT_MSG_SNAPSHOT_REPLY:
			return raft_handle_snapshot_reply(raft, message);
		case RAFT_MSG_TIMEOUT_NOW:
			raft_handle_timeout_now(raft, message);
			return RAFT_OK;
		default:
			return RAFT_E_INVALID;
	}
}

/* ----------------------------------------------------------------
 * Proposals and connections
 * ----------------------------------------------------------------
 */

int
raft_propose(struct raft *raft, const struct raft_proposal *batch, size_t n,
			 raft_index *first_index, raft_term *term)
{
	size_t		before = raft->uncommitted_bytes;
	size_t		total = 0;
	size_t		i;

	if (raft->state != RAFT_LEADER)
		return RAFT_E_NOT_LEADER;
	if (raft->transfer_target != 0)
		return RAFT_E_TRANSFERRING;
	if (n == 0)
		return RAFT_E_INVALID;
	for (i = 0; i < n; i++)
	{
		if (batch[i].length > raft->params.max_entry_bytes)
			return RAFT_E_TOO_LARGE;
		total += batch[i].length;
	}

	/* one that is alone may exceed the bound, or it could never pass */
	if (raft->uncommitted_bytes > 0 &&
		raft->uncommitted_bytes + total > raft->params.max_uncommitted_bytes)
		return RAFT_E_BUSY;
	if (!raft_log_has_space(&raft->log, n, total))
		return RAFT_E_BUSY;
	*first_index = raft->log.last + 1;
	*term = raft->term;
	for (i = 0; i < n; i++)
	{
		int			error = raft_leader_append(raft, RAFT_ENTRY_NORMAL, batch[i].length,
											   batch[i].data);

		/*
		 * space was checked: only memory can be lacking, and then nothing
		 * stays
		 */
		if (error != RAFT_OK)
		{
			if (i > 0)
				raft_log_truncate(&raft->log, *first_index);
			raft->uncommitted_bytes = before;
			return error;
		}
	}
	return RAFT_OK;
}

void
raft_peer_lost(struct raft *raft, raft_id id)
{
	struct raft_peer *peer = raft_find_peer(raft, id);

	if (peer != NULL)
	{
		peer->connected = 0;
		if (raft->state == RAFT_LEADER && peer->progress == RAFT_PROGRESS_REPLICATE)
			raft_progress_probe(peer, peer->match + 1);
	}
	if (!raft->params.fast_detection || id != raft->leader || raft->state != RAFT_FOLLOWER)
		return;
	raft->hint_active = 1;
	raft->hint_leader = id;
	raft->hint_until = raft->now + raft->params.election_timeout_ms;
	if (raft_may_campaign(raft))
	{
		const struct raft_member *self = raft_self(raft);
		raft_time	spread = raft->params.election_timeout_ms / 50 + 1;
		raft_time	delay = raft_random(raft, spread);

		/* the preferred leader campaigns first */
		if (self != NULL)
			delay = delay * (raft_time) (100 - (self->priority > 100 ? 100 : self->priority)) / 100;
		if (raft->now + delay < raft->election_deadline)
			raft->election_deadline = raft->now + delay;
	}
}

void
raft_peer_found(struct raft *raft, raft_id id)
{
	struct raft_peer *peer = raft_find_peer(raft, id);

	if (peer != NULL)
	{
		peer->connected = 1;
		if (raft->state == RAFT_LEADER)
		{
			peer->probe_sent = 0;
			peer->append_due = 1;
			raft_snapshot_go_back(peer, peer->snapshot_offset);
		}
	}
	if (raft->hint_active && raft->hint_leader == id)
	{
		raft->hint_active = 0;
		if (raft->state == RAFT_FOLLOWER)
			raft_reset_election_deadline(raft);
	}
}
