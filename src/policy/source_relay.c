/*-------------------------------------------------------------------------
 *
 * source_relay.c
 *	  Decides which member of a standby cluster streams from the source.
 *
 * The relay acknowledges nothing, so replacing it begins no epoch and waits for no lease.  Two relays at
 * once are harmless.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/source_relay.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/source_policy.h"

#include "internal.h"

#define RELAY_SILENCE_MS 2000	/* a restart of its recovery takes less */

static bool is_lost(Step *step, uint32 relay);
static int	fitness(const PgraftHaDocument *document, const PgraftHaMember *member);
static int	role_fitness(const PgraftHaDocument *document, const PgraftHaMember *member);
static uint64 position_of(const Step *step, uint32 id);

bool
pgraft_policy_decide_source_relay(Step *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *relay = pgraft_ha_known_member(document, document->relay);
	const PgraftHaMember *best = NULL;
	int			i;

	if (document->phase != PGRAFT_HA_FOLLOWING)
		return false;
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (pgraft_policy_answers(step, member->id) &&
			(best == NULL || fitness(document, member) > fitness(document, best) ||
			 (fitness(document, member) == fitness(document, best) &&
			  position_of(step, member->id) > position_of(step, best->id))))
			best = member;
	}
	if (best == NULL || best == relay ||
		(relay != NULL && fitness(document, relay) >= fitness(document, best) && !is_lost(step, relay->id)))
		return false;
	step->out->command.kind = PGRAFT_HA_RELAY;
	step->out->command.member = best->id;
	step->out->command.incarnation = best->incarnation;
	return true;
}

/* Returns whether the relay has been silent for too long. */
static bool
is_lost(Step *step, uint32 relay)
{
	raft_time	heard = Max(step->policy->leading.since, step->policy->awake_since);
	struct raft_peer_status peer;

	if (pgraft_policy_answers(step, relay))
		return false;
	return raft_peer_status(step->in->raft, relay, &peer) != RAFT_OK ||
		pgraft_policy_is_due(step, Max(heard, peer.last_contact) + RELAY_SILENCE_MS);
}

/*
 * Returns a greater number for a member that makes a better relay.  Contact with a source that the relay has
 * lost only breaks a tie, or the two would take turns for ever.
 */
static int
fitness(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	const PgraftHaMember *relay = pgraft_ha_known_member(document, document->relay);

	return 2 * role_fitness(document, member) +
		(relay != NULL && relay != member && relay->problems.values[PGRAFT_CODE_SOURCE_IS_LOST] != 0 &&
		 member->problems.values[PGRAFT_CODE_SOURCE_IS_REACHED] != 0);
}

/* Returns the part of that which depends on the member alone.  A promotion needs a candidate. */
static int
role_fitness(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	if (member->state == PGRAFT_HA_MEMBER_REWIND || member->state == PGRAFT_HA_MEMBER_RECLONE ||
		member->fault != PGRAFT_HA_CAUSE_NONE)
		return 0;
	if (member->delayed || member->problems.values[PGRAFT_CODE_PAUSED] != 0)
		return 1;
	return pgraft_ha_may_lead(document, member) ? 3 : 2;
}

/* Returns the end of a member's WAL in this epoch, or 0 if that is not known. */
static uint64
position_of(const Step *step, uint32 id)
{
	const PgraftPolicyHeard *heard = pgraft_policy_heard(step, id);
	uint64		epoch = step->document->epoch;

	if (id == step->status.id)
		return step->in->server.wal_epoch == epoch ? step->in->server.wal_lsn : 0;
	return pgraft_policy_is_fresh(step, heard) && heard->health_message.wal_epoch == epoch ?
		heard->health_message.wal_lsn : 0;
}
