/*-------------------------------------------------------------------------
 *
 * facts.c
 *	  Small queries about the input of a step.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/facts.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

bool
pgraft_policy_is_majority(const Step *step, Majority who)
{
	const struct raft_config *config = raft_get_config(step->in->raft);
	int			votes[RAFT_MAX_MEMBERS];
	int			i;

	for (i = 0; i < config->n_members; i++)
	{
		const PgraftPolicyPeer *peer = pgraft_policy_peer(step, config->members[i].id);
		bool		counts = who == NOT_DOWN_WITHOUT_SELF ? !peer->refused : peer->up;

		if (config->members[i].id == step->status.id)
			counts = who == CONNECTED_WITH_SELF;
		votes[i] = counts ? RAFT_VOTE_YES : RAFT_VOTE_NO;
	}
	return raft_vote_result(config, votes) == RAFT_VOTE_WON;
}

bool
pgraft_policy_votes(const struct raft_member *member)
{
	return member->role == RAFT_VOTER || member->role == RAFT_WITNESS ||
		member->old_role == RAFT_VOTER || member->old_role == RAFT_WITNESS;
}

bool
pgraft_policy_is_due(Step *step, raft_time moment)
{
	if (step->now >= moment)
		return true;
	step->out->next_step = Min(step->out->next_step, moment);
	return false;
}

const PgraftPolicyPeer *
pgraft_policy_peer(const Step *step, raft_id id)
{
	static const PgraftPolicyPeer unknown = {0, false, false, 0, 0, 0, 0, false, 0};
	int			i;

	for (i = 0; i < step->in->n_peers; i++)
	{
		if (step->in->peers[i].id == id)
			return &step->in->peers[i];
	}
	return &unknown;
}

const PgraftPolicyHeard *
pgraft_policy_heard(const Step *step, raft_id id)
{
	int			i;

	for (i = 0; i < RAFT_MAX_MEMBERS && step->policy->heard[i].from != 0; i++)
	{
		if (step->policy->heard[i].from == id)
			return &step->policy->heard[i];
	}
	return NULL;
}

bool
pgraft_policy_is_fresh(const Step *step, const PgraftPolicyHeard *heard)
{
	return heard != NULL && step->now < heard->at + HEALTH_MESSAGE_FRESH_MS;
}

bool
pgraft_policy_has_primary(const Step *step)
{
	return step->document->phase == PGRAFT_HA_STEADY || step->document->phase == PGRAFT_HA_DRAINING;
}

bool
pgraft_policy_answers(const Step *step, raft_id id)
{
	struct raft_peer_status peer;

	return raft_peer_status(step->in->raft, id, &peer) == RAFT_OK &&
		(id == step->status.id ||
		 (peer.connected && step->now < peer.last_contact + step->in->election_timeout));
}

raft_time
pgraft_policy_failover_timeout(const Step *step)
{
	raft_time	timeout = pgraft_ha_failover_timeout(step->document, step->in->failover_timeout);

	return timeout == 0 ? 0 : Max(timeout, step->in->election_timeout);
}

raft_time
pgraft_policy_stall_timeout(const Step *step)
{
	return pgraft_ha_stall_timeout(step->document, step->in->stall_timeout);
}
