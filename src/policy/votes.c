/*-------------------------------------------------------------------------
 *
 * votes.c
 *	  With standby sites, the leader moves the votes to the primary's site.
 *
 * One joint change promotes the learners of the primary's site, and demotes the voters of all other
 * sites.  Witnesses, and members that have announced no site, keep their roles.
 *
 * A leader never demotes itself.  It would step down without a successor, and the primary would
 * lose its lease during the election.  It transfers the leadership to the primary instead, which
 * then demotes it.
 *
 * A joint configuration needs a majority of the new voters, and cannot be taken back without one.
 * So the leader first observes for one round which of them respond and have the log.  Each step
 * then passes the check of every change of voters (removal.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/votes.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

#define TRANSFER_RETRY_TIMEOUTS 4	/* election timeouts; a transfer blocks
									 * proposals for up to one */

/* The members that will vote once the votes have moved. */
typedef struct Electorate
{
	int			size;
	int			ready;			/* those that have completed this round */
	bool		is_in_place;	/* no member needs another role */
} Electorate;

static Electorate survey(const Step *step);
static bool is_ready(const Step *step, const struct raft_member *member);
static int	list_changes(const Step *step, struct raft_change *changes);
static bool has_seat(const Step *step, const struct raft_member *member);
static bool passes_check(Step *step);
static void transfer_to_primary(Step *step);

int
pgraft_policy_site_role(const PgraftHaDocument *document, const struct raft_member *member)
{
	const PgraftHaMember *primary = pgraft_ha_known_member(document, document->primary);
	const PgraftHaMember *known = pgraft_ha_known_member(document, member->id);

	if (!pgraft_ha_has_standby_sites(document) || primary == NULL || primary->site[0] == '\0' ||
		known == NULL || known->site[0] == '\0' || known->incarnation != member->incarnation ||
		member->target_role == RAFT_WITNESS)
		return RAFT_ROLE_NONE;
	return pgraft_ha_is_at_standby_site(document, known) ? RAFT_LEARNER : RAFT_VOTER;
}

bool
pgraft_policy_move_votes(Step *step)
{
	PgraftPolicyLeadership *leading = &step->policy->leading;
	Electorate	electorate = survey(step);

	if (electorate.is_in_place || step->document->phase != PGRAFT_HA_STEADY ||
		step->status.transfer_target != 0 || !step->status.own_term_committed ||
		raft_get_config(step->in->raft)->joint || !raft_config_committed(step->in->raft))
	{
		leading->round.term = 0;
		return false;
	}
	if (leading->round.term == 0)
	{
		pgraft_begin_removal_check(&leading->round, &step->status, step->now);
		return false;
	}
	if (electorate.ready < electorate.size &&
		!pgraft_policy_is_due(step, leading->round.since + step->in->election_timeout / 2))
		return false;
	if (2 * electorate.ready > electorate.size)
	{
		step->out->vote_changes = step->policy->vote_changes;
		step->out->n_vote_changes = list_changes(step, step->policy->vote_changes);
		if (step->out->n_vote_changes == 0)
			transfer_to_primary(step);
		else if (!passes_check(step))
			step->out->n_vote_changes = 0;
	}
	leading->round.term = 0;
	return step->out->n_vote_changes > 0 || step->out->transfers;
}

/* Counts the future voters, with those being replaced, and finds out whether any role must change. */
static Electorate
survey(const Step *step)
{
	const struct raft_config *config = raft_get_config(step->in->raft);
	Electorate	electorate = {0, 0, true};
	int			i;

	for (i = 0; i < step->document->n_replacements; i++)
	{
		const PgraftHaReplacement *record = &step->document->replacements[i];

		electorate.size += raft_config_find(config, record->id) == NULL &&
			pgraft_ha_is_missing_voter(step->document, config, record);
	}
	for (i = 0; i < config->n_members; i++)
	{
		const struct raft_member *member = &config->members[i];
		int			role = pgraft_policy_site_role(step->document, member);

		if (role == RAFT_ROLE_NONE)
			role = member->role;
		if (role != member->role)
			electorate.is_in_place = false;
		if (role != RAFT_LEARNER)
		{
			electorate.size++;
			electorate.ready += is_ready(step, member);
		}
	}
	return electorate;
}

/*
 * Returns whether the member has responded in this round, has what was committed when the round
 * began, is healthy, and is not about to stop.  A member whose disk hangs still responds.
 */
static bool
is_ready(const Step *step, const struct raft_member *member)
{
	const PgraftPolicyLeadership *leading = &step->policy->leading;
	struct raft_peer_status peer;

	return member->id == step->status.id ||
		(raft_peer_status(step->in->raft, member->id, &peer) == RAFT_OK &&
		 peer.acked_round > leading->round.round && peer.match_index >= leading->round.commit_index &&
		 !pgraft_ha_is_about_to_stop(pgraft_ha_known_member(step->document, member->id)) &&
		 pgraft_policy_fault_of(step, member->id).cause == PGRAFT_HA_CAUSE_NONE);
}

/*
 * Fills in the demotions, and the promotions of members that are ready, and returns their number.
 * Members beyond the engine's limit on voters stay learners.
 */
static int
list_changes(const Step *step, struct raft_change *changes)
{
	const struct raft_config *config = raft_get_config(step->in->raft);
	int			voters = 0;
	int			n = 0;
	int			i;

	for (i = 0; i < config->n_members; i++)
	{
		const struct raft_member *member = &config->members[i];

		if (member->role == RAFT_VOTER && member->id != step->status.id &&
			pgraft_policy_site_role(step->document, member) == RAFT_LEARNER)
		{
			changes[n].type = RAFT_CHANGE_DEMOTE;
			changes[n++].member = *member;
		}
		else
			voters += has_seat(step, member);
	}
	for (i = 0; i < config->n_members; i++)
	{
		const struct raft_member *member = &config->members[i];

		if (member->role == RAFT_LEARNER && is_ready(step, member) &&
			pgraft_policy_site_role(step->document, member) == RAFT_VOTER &&
			(has_seat(step, member) || voters < RAFT_MAX_VOTERS))
		{
			changes[n].type = RAFT_CHANGE_PROMOTE;
			changes[n].member = *member;
			changes[n++].member.role = RAFT_VOTER;
			voters += !has_seat(step, member);
		}
	}
	return n;
}

/* Returns whether the member counts toward the limit on voters: it votes, is about to, or is the primary. */
static bool
has_seat(const Step *step, const struct raft_member *member)
{
	return member->target_role != RAFT_LEARNER || member->id == step->document->primary;
}

/* Returns whether the leader may make the changes that it has listed. */
static bool
passes_check(Step *step)
{
	PgraftRemovalInput input;

	input.raft = step->in->raft;
	input.document = step->document;
	input.read_command = step->in->read_command;
	input.changes = step->out->vote_changes;
	input.n_changes = step->out->n_vote_changes;
	input.now = step->now;
	input.election_timeout = step->in->election_timeout;
	input.patience = 0;
	return pgraft_check_removal(&step->policy->leading.round, &input) == PGRAFT_REMOVAL_ALLOWED;
}

/* Requests a leadership transfer to the primary, if this leader is at a standby site. */
static void
transfer_to_primary(Step *step)
{
	const struct raft_config *config = raft_get_config(step->in->raft);
	const struct raft_member *self = raft_config_find(config, step->status.id);
	const struct raft_member *primary = raft_config_find(config, step->document->primary);
	PgraftPolicyLeadership *leading = &step->policy->leading;

	if (self == NULL || pgraft_policy_site_role(step->document, self) != RAFT_LEARNER ||
		primary == NULL || primary->role != RAFT_VOTER || !is_ready(step, primary) ||
		(leading->transferred_at != 0 &&
		 step->now < leading->transferred_at + TRANSFER_RETRY_TIMEOUTS * step->in->election_timeout))
		return;
	leading->transferred_at = step->now;
	step->out->transfers = true;
	step->out->transfer_target = primary->id;
}
