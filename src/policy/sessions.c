/*-------------------------------------------------------------------------
 *
 * sessions.c
 *	  Decides what happens to the sessions and the role of a primary without a lease.
 *
 * Such a server must not answer queries, but it need not refuse them, because most leases are
 * renewed within a moment.  So sessions wait slightly longer than the other members would wait for
 * this server.  After that they get errors.  They are terminated only if another primary exists or
 * can exist.  Members that come back usually restore the lease, so they get the same time to do so.
 *
 * The server is demoted only when it knows of another epoch.  It cannot tell whether the others are
 * down or have replaced it, and crash recovery would empty its caches and unlogged tables.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/sessions.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

#define WAIT_MARGIN_MS 2000

static bool is_replaceable(const Step *step);

void
pgraft_policy_check_sessions(Step *step)
{
	const PgraftPolicyServer *server = &step->in->server;
	PgraftPolicyActions *out = step->out;
	uint64		served = Max(server->promoted_epoch, server->leased_epoch);
	raft_time	timeout = pgraft_policy_failover_timeout(step);

	out->wait_limit = timeout != 0 ? timeout + WAIT_MARGIN_MS :
		Max(WAIT_MARGIN_MS, 2 * step->in->election_timeout);
	out->superseded = out->resignation == PGRAFT_RESIGNATION_FINAL ||
		(served != 0 && served < step->document->epoch);
	out->others_are_majority = pgraft_policy_is_majority(step, NOT_DOWN_WITHOUT_SELF);
	if (!out->others_are_majority || step->document->paused || !is_replaceable(step))
		step->policy->irreplaceable_at = step->now;
	out->replaceable = step->policy->irreplaceable_at == 0 ||
		step->now >= step->policy->irreplaceable_at + out->wait_limit;
}

/* Returns whether the members that are not known to be down could choose a primary without this one. */
static bool
is_replaceable(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	uint32		others[PGRAFT_HA_MAX_MEMBERS];
	int			n = 0;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		uint32		id = document->members[i].id;

		if (id != step->status.id && !pgraft_policy_peer(step, id)->refused)
			others[n++] = id;
	}
	return pgraft_ha_spare_members(document, others, n) >= 0;
}

PgraftAdmit
pgraft_policy_admit(const PgraftLeaseState *state)
{
	if (state->has_lease)
		return PGRAFT_ADMIT_SERVE;
	if (state->superseded)
		return PGRAFT_ADMIT_DISMISS;
	if (state->missed_for < state->wait_limit)
		return PGRAFT_ADMIT_WAIT;
	return state->replaceable ? PGRAFT_ADMIT_DISMISS : PGRAFT_ADMIT_REFUSE;
}

const char *
pgraft_policy_demotion(const PgraftHaDocument *document, uint32 id, const PgraftHaWalEnd *promotion)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, document->epoch);

	if (document->phase == PGRAFT_HA_NONE)
		return NULL;
	if (document->primary != id)
		return document->switchover_from == id ? "switchover" :
			promotion->epoch != 0 && promotion->epoch < document->epoch ?
			"the cluster has begun a newer epoch" : "it is not the cluster's primary";

	/* a manual promotion was not for this epoch */
	if (promotion->epoch != document->epoch)
		return "it was not promoted for this epoch";
	if (document->phase != PGRAFT_HA_STEADY || entry == NULL)
		return NULL;
	if (entry->timeline != promotion->timeline)
		return "it was promoted manually: its timeline is not the timeline of the epoch";
	return entry->tag != promotion->tag ? "the cluster has recorded another promotion of it" : NULL;
}
