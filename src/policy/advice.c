/*-------------------------------------------------------------------------
 *
 * advice.c
 *	  Chooses the command that an operator is advised to run when the cluster gets no primary.
 *
 * Each member judges only itself, and sends that candidacy in its health messages.  The first row applies:
 *
 *	it hears another cluster of this name						WAIT
 *	it has a leader, and the epoch waits for reports			FORCE
 *	it has a leader, reaches a majority, or receives WAL		WAIT
 *	its site may take over										TAKE_OVER
 *	otherwise													RECOVER
 *
 * One WAIT among the members in contact overrules the rest, and one FORCE rules out a new cluster.  Then the
 * best data wins.  All compare the same candidacies, so they agree even if their documents differ.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/advice.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

static int	own_kind(const Step *step);
static bool hears_distant_primary(const Step *step);
static bool may_take_over(const Step *step);
static bool precedes(const PgraftCandidacy *a, const PgraftCandidacy *b);

void
pgraft_policy_fill_candidacy(const Step *step, PgraftCandidacy *candidacy)
{
	const PgraftPolicyServer *server = &step->in->server;
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *me = pgraft_ha_known_member(document, step->status.id);

	candidacy->kind = own_kind(step);
	if (me == NULL || server->usable_wal.lsn == 0)
		return;
	candidacy->data.wal_epoch = server->usable_wal.epoch;
	candidacy->data.lsn = server->usable_wal.lsn;
	candidacy->data.is_delayed = me->delayed;
	candidacy->data.priority = me->priority;
	candidacy->is_upstream = server->promoted_epoch != 0 ||
		(document->relay == me->id && step->now < server->primary_heard + HEALTH_MESSAGE_FRESH_MS);
	candidacy->last_commit = server->last_commit;
	if (document->primary_epoch >= server->usable_wal.epoch && document->primary_lsn > server->usable_wal.lsn)
		candidacy->missing_bytes = document->primary_lsn - server->usable_wal.lsn;
}

/* Returns this member's row of the table.  A member that was forced already may be replaying the archive. */
static int
own_kind(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	bool		is_forced = document->force_target == step->status.id && step->in->server.usable_wal.lsn != 0;

	if (step->in->server.hears_foreign_cluster)
		return PGRAFT_ADVICE_WAIT;
	if (step->status.leader != 0)
		return document->phase == PGRAFT_HA_SEALING && !is_forced ? PGRAFT_ADVICE_FORCE : PGRAFT_ADVICE_WAIT;
	if (pgraft_policy_is_majority(step, CONNECTED_WITH_SELF) || hears_distant_primary(step))
		return PGRAFT_ADVICE_WAIT;
	return may_take_over(step) ? PGRAFT_ADVICE_TAKE_OVER : PGRAFT_ADVICE_RECOVER;
}

/* Returns whether the primary sends WAL but no health messages.  It may well have a majority then. */
static bool
hears_distant_primary(const Step *step)
{
	raft_time	heard = step->in->server.primary_heard;

	return step->document->primary != 0 && step->document->primary != step->status.id && heard != 0 &&
		step->now < heard + 2 * HEALTH_MESSAGE_FRESH_MS &&
		!pgraft_policy_is_fresh(step, pgraft_policy_heard(step, step->document->primary));
}

/* Returns whether a takeover of this member's site could choose it.  A takeover prefers held members. */
static bool
may_take_over(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *me = pgraft_ha_known_member(document, step->status.id);
	int			i;

	if (pgraft_takeover_obstacle(document, raft_get_config(step->in->raft), step->status.id, false) != NULL)
		return false;
	for (i = 0; i < document->n_members && !me->is_held; i++)
		if (document->members[i].is_held && !pgraft_ha_are_at_different_sites(me, &document->members[i]))
			return false;
	return me->site[0] != '\0';
}

/*
 * Advice is given only once it has been stable for longer than a reconnection takes.  Otherwise a member
 * would name itself just after its start, or just after the best one has created its new cluster.
 */
void
pgraft_policy_advise(Step *step)
{
	PgraftPolicy *policy = step->policy;
	PgraftAdvice *advice = &step->out->advice;
	PgraftCandidacy best = step->out->health_message.candidacy;
	int			i;

	advice->promotion = pgraft_policy_promotion_state(step);
	best.data.id = step->status.id;
	for (i = 0; step->out->alarmed && i < RAFT_MAX_MEMBERS && policy->heard[i].from != 0; i++)
	{
		PgraftCandidacy other = policy->heard[i].health_message.candidacy;

		other.data.id = policy->heard[i].from;
		if (other.kind != PGRAFT_ADVICE_UNKNOWN && pgraft_policy_is_fresh(step, &policy->heard[i]) &&
			precedes(&other, &best))
			best = other;
	}
	if (best.data.lsn == 0)
		best.data.id = 0;
	if (best.kind != policy->advised_kind || best.data.id != policy->advised_member)
		policy->advised_since = step->now;
	policy->advised_kind = best.kind;
	policy->advised_member = best.data.id;
	advice->kind = step->document->phase == PGRAFT_HA_NONE ? PGRAFT_ADVICE_UNKNOWN : PGRAFT_ADVICE_WAIT;
	if (best.kind <= PGRAFT_ADVICE_WAIT ||
		step->now < Max(policy->advised_since, policy->awake_since) + 2 * HEALTH_MESSAGE_FRESH_MS)
		return;
	advice->kind = best.kind;
	advice->member = best.data.id;
	advice->missing_bytes = best.missing_bytes;
	advice->last_commit = best.last_commit;
}

/*
 * Returns whether `a` comes first.  The member from which the others stream has the most WAL, even if its
 * message is older.  With equal WAL a takeover wins: it keeps the other members, and stops the old site.
 */
static bool
precedes(const PgraftCandidacy *a, const PgraftCandidacy *b)
{
	if (a->kind != b->kind && Min(a->kind, b->kind) <= PGRAFT_ADVICE_FORCE)
		return a->kind < b->kind;
	if (a->data.wal_epoch == b->data.wal_epoch && a->is_upstream != b->is_upstream)
		return a->is_upstream;
	if (a->kind != b->kind && pgraft_compare_candidate_wal(&a->data, &b->data) == 0)
		return a->kind == PGRAFT_ADVICE_TAKE_OVER;
	return pgraft_is_better_candidate(&a->data, &b->data);
}
