/*-------------------------------------------------------------------------
 *
 * follower.c
 *	  The transition to the follower state, and a follower's election timer.
 *
 * Any event can make a member a follower: a higher term, a lost majority, its own removal.
 * So these functions lie below elections, replication and membership.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/raft/follower.c
 *
 *-------------------------------------------------------------------------
 */
#include "internal.h"

/*
 * Silence after which this member campaigns: [T/2, T], where a higher priority
 * draws from the earlier part.
 */
void
raft_reset_election_deadline(struct raft *raft)
{
	const struct raft_member *self = raft_self(raft);
	raft_time	half = raft->params.election_timeout_ms / 2;
	raft_time	span = raft->params.election_timeout_ms - half;
	raft_time	draw = raft_random(raft, span);

	if (self != NULL && self->priority > 0)
		draw = draw * (raft_time) (200 - (self->priority > 100 ? 100 : self->priority)) / 200;
	if (self != NULL && self->role == RAFT_WITNESS)
		draw = span - 1;		/* leads only when nobody else does */
	raft->election_deadline = raft->now + half + draw;
}

/* Ends the leadership transfer that is under way, if any. */
void
raft_transfer_end(struct raft *raft)
{
	raft->transfer_target = 0;
	raft->transfer_sent = 0;
}

void
raft_become_follower(struct raft *raft, raft_term term, raft_id leader)
{
	RAFT_ASSERT(raft, term >= raft->term);
	if (raft->state == RAFT_LEADER)
	{
		raft_fail_reads(raft);
		raft_transfer_end(raft);
		raft->uncommitted_bytes = 0;
		raft->leave_when_sent = 0;
		raft->round_due = 0;
	}
	if (term > raft->term)
	{
		raft->term = term;
		raft->vote = 0;
		raft->hard_state_dirty = 1;
		raft->notices |= RAFT_NOTICE_STATE;
	}
	if (raft->state != RAFT_FOLLOWER)
		raft->notices |= RAFT_NOTICE_STATE;
	if (raft->leader != leader)
		raft->notices |= RAFT_NOTICE_LEADER;
	raft->state = RAFT_FOLLOWER;
	raft->leader = leader;
	raft->self_vote_waiting = 0;
	raft->self_vote_epoch = 0;
	raft->campaign_flags = 0;
	raft_reset_election_deadline(raft);
}

void
raft_leader_contact(struct raft *raft, raft_id leader)
{
	if (raft->state != RAFT_FOLLOWER || raft->leader != leader)
		raft_become_follower(raft, raft->term, leader);
	raft->leader_contact = raft->now;
	raft->hint_active = 0;
	raft->vain_elections = 0;
	raft_reset_election_deadline(raft);
}
