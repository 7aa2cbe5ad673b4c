/*-------------------------------------------------------------------------
 *
 * sync_set.c
 *	  Decides which standbys the commits of a primary wait for.
 *
 * A standby belongs to the sync set while it confirms WAL.  It leaves when it is silent, or has
 * been disconnected for the election timeout.  If the set kept a member that is down, the next
 * failover would need the reports of all others, and could not tolerate a second failure.  But the
 * set loses its last standby only if the primary may commit alone (last_standby.c).
 *
 * A change of the set takes two committed commands.  SYNC_BEGIN puts the next set in force
 * alongside the old one: both count in a failover, and commits wait for the next set.  SYNC_END
 * follows when enough members of the next set have all WAL that the primary had flushed by then,
 * and so every commit acknowledged under the old set.  A change that cannot complete is replaced
 * with one that can.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/sync_set.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/role_policy.h"
#include "pgraft/sync_policy.h"

#define JOIN_LAG (16 * 1024 * 1024) /* a standby with less lag may join */
#define LATE_MS 300				/* without a confirmation, until the primary
								 * is alarmed */
#define PAUSE_MS 500			/* a longer gap between steps is a pause */
#define SETTLE_MS 300			/* for standbys to answer after an outage */
#define PROBATION_MS 5000		/* after the second silence; it doubles */
#define RELAPSE_MS 60000		/* an older silence is forgotten */

/* How suitable a member is for the sync set, best first. */
typedef enum Rank
{
	RANK_GOOD,
	RANK_RESERVE,				/* it should not be the next primary */
	RANK_LAST_RESORT,			/* used only to avoid lowering k */
	RANK_FAR_BEHIND,			/* used only if k must not be lowered */
	RANK_NONE
} Rank;

static bool record_mode(const PgraftSyncInput *input, PgraftSyncActions *actions);
static void publish_state(PgraftSyncPolicy *policy, const PgraftSyncInput *input, PgraftSyncActions *actions);
static void observe(PgraftSyncPolicy *policy, const PgraftSyncInput *input);
static void observe_standby(PgraftSyncStandby *standby, const PgraftSyncInput *input,
							const PgraftSyncLink *link, raft_time elapsed);
static bool is_silent(const PgraftSyncInput *input, const PgraftSyncStandby *standby);
static bool confirms(const PgraftSyncPolicy *policy, const PgraftSyncInput *input, int member_no);
static bool may_return(const PgraftSyncPolicy *policy, const PgraftSyncInput *input, int member_no);
static bool is_standby_in(const PgraftHaDocument *document, const PgraftHaSyncSet *set, int member_no);
static const PgraftHaSyncSet *awaited_set(const PgraftHaDocument *document);
static bool standbys_are_late(const PgraftSyncPolicy *policy, const PgraftSyncInput *input);
static bool can_confirm(const PgraftSyncPolicy *policy, const PgraftSyncInput *input,
						const PgraftHaSyncSet *set);
static int	wanted_standbys(const PgraftSyncInput *input);
static int	fewest_standbys(const PgraftSyncPolicy *policy, const PgraftSyncInput *input);
static Rank rank_of(const PgraftSyncPolicy *policy, const PgraftSyncInput *input, int member_no);
static bool choose_set(const PgraftSyncPolicy *policy, const PgraftSyncInput *input,
					   PgraftHaSyncSet *next);
static void continue_change(PgraftSyncPolicy *policy, const PgraftSyncInput *input,
							PgraftSyncActions *actions);
static void propose_set(const PgraftSyncPolicy *policy, const PgraftSyncInput *input,
						const PgraftHaSyncSet *next, PgraftSyncActions *actions);

void
pgraft_sync_step(PgraftSyncPolicy *policy, const PgraftSyncInput *input, PgraftSyncActions *actions)
{
	const PgraftHaDocument *document = input->document;
	PgraftHaSyncSet next;

	memset(actions, 0, sizeof(*actions));
	actions->command.epoch = document->epoch;
	actions->command.member = document->primary;
	observe(policy, input);
	actions->standbys_late = standbys_are_late(policy, input);
	publish_state(policy, input, actions);
	if (record_mode(input, actions))
		return;
	if (document->next_sync.n > 0)
		continue_change(policy, input, actions);
	else if (choose_set(policy, input, &next))
		propose_set(policy, input, &next, actions);
}

/*
 * Proposes MODE and returns true if the document lacks the primary's settings.  No set changes
 * until then.
 */
static bool
record_mode(const PgraftSyncInput *input, PgraftSyncActions *actions)
{
	const PgraftHaDocument *document = input->document;
	PgraftHaModeCommand *mode = &actions->command.as.mode;

	if (document->mode == input->mode && document->wanted_k == input->wanted_k &&
		document->maximum_lag == input->maximum_lag)
		return false;
	actions->proposes = true;
	actions->command.kind = PGRAFT_HA_MODE;
	mode->mode = input->mode;
	mode->wanted_k = input->wanted_k;
	mode->maximum_lag = input->maximum_lag;
	mode->primary_lsn = input->flushed;
	return true;
}

/*
 * Proposes MEMBER_STATE for at most one standby that has started or stopped streaming.  The state of
 * a cascaded member is left to relay.c.
 */
static void
publish_state(PgraftSyncPolicy *policy, const PgraftSyncInput *input, PgraftSyncActions *actions)
{
	const PgraftHaDocument *document = input->document;
	int			i;

	for (i = 0; i < document->n_members && !actions->publishes_state; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		bool		streams = confirms(policy, input, i);

		if (member->id == document->primary || member->upstream != 0 ||
			streams == (member->state == PGRAFT_HA_MEMBER_STREAMING) ||
			!pgraft_policy_may_repeat(&policy->standbys[i].published_at, input->now))
			continue;
		actions->publishes_state = true;
		actions->state.kind = PGRAFT_HA_MEMBER_STATE;
		actions->state.epoch = document->epoch;
		actions->state.member = member->id;
		actions->state.incarnation = member->incarnation;
		actions->state.as.member_state.state = streams ? PGRAFT_HA_MEMBER_STREAMING :
			PGRAFT_HA_MEMBER_LAGGING;
	}
}

void
pgraft_sync_awaited(const PgraftHaDocument *document, uint32 id, PgraftHaSyncSet *awaited)
{
	const PgraftHaSyncSet *set = awaited_set(document);
	bool		skips_removed = false;
	int			i;

	for (i = 0; document->mode != PGRAFT_HA_STRICT && i < set->n; i++)
		skips_removed |= set->members[i] != id && (set->members[i] & PGRAFT_HA_GONE) == 0;
	memset(awaited, 0, sizeof(*awaited));
	for (i = 0; set->k > 0 && i < set->n; i++)
	{
		if (set->members[i] != id && ((set->members[i] & PGRAFT_HA_GONE) == 0 || !skips_removed))
			awaited->members[awaited->n++] = set->members[i];
	}
	awaited->k = Min(set->k, awaited->n);
	Assert(document->mode != PGRAFT_HA_STRICT || document->primary != id || awaited->k == set->k);
}

bool
pgraft_sync_has_confirmed(const PgraftSyncInput *input, const PgraftHaSyncSet *set, uint64 lsn)
{
	int			have = 0;
	int			i;

	for (i = 0; i < input->document->n_members; i++)
		if (is_standby_in(input->document, set, i) && input->links[i].confirmed >= lsn)
			have++;
	return have >= set->k;
}

/* ----------------------------------------------------------------
 * Tracking the progress of standbys
 * ----------------------------------------------------------------
 */

/* Updates the timers of all standbys.  Resets the policy's state in a new epoch. */
static void
observe(PgraftSyncPolicy *policy, const PgraftSyncInput *input)
{
	const PgraftHaDocument *document = input->document;
	PgraftSyncStandby known[PGRAFT_HA_MAX_MEMBERS];
	raft_time	elapsed;
	int			i;
	int			j;

	if (policy->epoch != document->epoch)
	{
		memset(policy, 0, sizeof(*policy));
		policy->epoch = document->epoch;
		policy->last_step = input->now;
	}
	if (document->sync.k > 0 || document->next_sync.n == 0)
		policy->is_alone = document->sync.k == 0;
	elapsed = input->now - policy->last_step;
	policy->last_step = input->now;
	if (!input->has_lease || elapsed > PAUSE_MS)
		policy->unsettled_at = input->now;

	/* a pause of the primary does not count as silence of its standbys */
	elapsed = Min(elapsed, PAUSE_MS);

	/* a member's index changes when others are added or removed */
	memcpy(known, policy->standbys, sizeof(known));
	memset(policy->standbys, 0, sizeof(policy->standbys));
	for (i = 0; i < document->n_members; i++)
	{
		policy->standbys[i].id = document->members[i].id;
		for (j = 0; j < PGRAFT_HA_MAX_MEMBERS; j++)
			if (known[j].id == document->members[i].id)
				policy->standbys[i] = known[j];
		observe_standby(&policy->standbys[i], input, &input->links[i], elapsed);
	}
}

/*
 * Advances one standby's timers by `elapsed`, and sets its probation when it falls silent.  Only a
 * confirmation resets the timers, because a new connection proves nothing.
 */
static void
observe_standby(PgraftSyncStandby *standby, const PgraftSyncInput *input, const PgraftSyncLink *link,
				raft_time elapsed)
{
	bool		was_silent = is_silent(input, standby);
	bool		was_absent = standby->is_absent;

	standby->is_absent = link->confirmed == 0;
	if (standby->is_absent)
	{
		standby->late_for += elapsed;

		/* it may have been connected until just before this step */
		if (was_absent)
			standby->absent_for += elapsed;
		return;
	}
	if (link->confirmed > standby->confirmed || link->confirmed >= input->flushed)
		standby->late_for = standby->silent_for = standby->absent_for = 0;
	else if (standby->owes)
	{
		standby->late_for += elapsed;
		if (input->has_lease && !input->disk_hangs && !link->reads_disk)
			standby->silent_for += elapsed;
	}
	standby->confirmed = link->confirmed;
	standby->owes = link->confirmed < input->flushed;
	if (!is_silent(input, standby))
		return;

	/* each return of a standby that keeps falling silent would stall commits */
	if (!was_silent)
		standby->probation = standby->silent_at == 0 ||
			input->now - standby->silent_at > standby->probation + RELAPSE_MS ?
			0 : Min(Max(2 * standby->probation, PROBATION_MS), RELAPSE_MS);
	standby->silent_at = input->now;
}

/* Returns whether the standby has left flushed WAL unconfirmed for the silence timeout. */
static bool
is_silent(const PgraftSyncInput *input, const PgraftSyncStandby *standby)
{
	return standby->silent_for >= input->silence_timeout;
}

/* Returns whether the member at this index is streaming and not silent. */
static bool
confirms(const PgraftSyncPolicy *policy, const PgraftSyncInput *input, int member_no)
{
	return input->links[member_no].confirmed != 0 && !is_silent(input, &policy->standbys[member_no]);
}

/*
 * Returns whether the member at this index disconnected so recently that it stays in the set.  Commits do
 * not wait for one that has stopped streaming from this primary for its restart or reinit.
 */
static bool
may_return(const PgraftSyncPolicy *policy, const PgraftSyncInput *input, int member_no)
{
	const PgraftSyncStandby *standby = &policy->standbys[member_no];

	if (standby->confirmed != 0 && input->document->members[member_no].task != PGRAFT_TASK_NONE)
		return false;
	return input->links[member_no].confirmed == 0 && !is_silent(input, standby) &&
		standby->absent_for < input->election_timeout;
}

/* Returns whether the member at this index is in the set and is not the primary. */
static bool
is_standby_in(const PgraftHaDocument *document, const PgraftHaSyncSet *set, int member_no)
{
	uint32		id = document->members[member_no].id;

	return id != document->primary && pgraft_ha_set_contains(set, id);
}

/* Returns the set that commits wait for: the next one during a change, and otherwise the current one. */
static const PgraftHaSyncSet *
awaited_set(const PgraftHaDocument *document)
{
	return document->next_sync.n > 0 ? &document->next_sync : &document->sync;
}

/* Returns whether fewer than k standbys of the awaited set have kept up within LATE_MS. */
static bool
standbys_are_late(const PgraftSyncPolicy *policy, const PgraftSyncInput *input)
{
	const PgraftHaSyncSet *set = awaited_set(input->document);
	int			prompt = 0;
	int			i;

	for (i = 0; i < input->document->n_members; i++)
		if (is_standby_in(input->document, set, i) && policy->standbys[i].late_for < LATE_MS)
			prompt++;
	return prompt < set->k;
}

/* Returns whether k standbys of the set confirm WAL, or may do so again in a moment. */
static bool
can_confirm(const PgraftSyncPolicy *policy, const PgraftSyncInput *input, const PgraftHaSyncSet *set)
{
	int			able = 0;
	int			i;

	for (i = 0; i < input->document->n_members; i++)
		if (is_standby_in(input->document, set, i) &&
			(confirms(policy, input, i) || may_return(policy, input, i)))
			able++;
	return able >= set->k;
}

/* ----------------------------------------------------------------
 * Choosing the set
 * ----------------------------------------------------------------
 */

/* Returns the configured k, or 0 in async mode. */
static int
wanted_standbys(const PgraftSyncInput *input)
{
	return input->mode == PGRAFT_HA_ASYNC ? 0 : input->wanted_k;
}

/* Returns the smallest k that a new set may have. */
static int
fewest_standbys(const PgraftSyncPolicy *policy, const PgraftSyncInput *input)
{
	const PgraftHaDocument *document = input->document;
	int			present = Min(wanted_standbys(input), awaited_set(document)->k);

	if (document->mode == PGRAFT_HA_STRICT)
		return Min(wanted_standbys(input), Max(document->sync.k, document->next_sync.k));
	if (input->keeps_standbys)
		return present;
	return input->may_commit_alone || policy->is_alone ? 0 : Min(present, 1);
}

/* Returns how suitable the member at this index is for the next sync set. */
static Rank
rank_of(const PgraftSyncPolicy *policy, const PgraftSyncInput *input, int member_no)
{
	const PgraftHaDocument *document = input->document;
	const PgraftSyncStandby *standby = &policy->standbys[member_no];
	PgraftHaSyncEligibility eligibility = pgraft_ha_sync_eligibility(document, &document->members[member_no]);

	if (standby->id == document->primary || eligibility == PGRAFT_HA_SYNC_INELIGIBLE ||
		document->members[member_no].upstream != 0 || !confirms(policy, input, member_no))
		return RANK_NONE;
	if (!is_standby_in(document, awaited_set(document), member_no))
	{
		if (standby->confirmed + JOIN_LAG < input->flushed)
			return RANK_FAR_BEHIND;
		if (input->now - standby->silent_at < standby->probation)
			return RANK_LAST_RESORT;
	}
	return eligibility == PGRAFT_HA_SYNC_ELIGIBLE ? RANK_GOOD : RANK_RESERVE;
}

/*
 * Fills *next with the best sync set, using worse ranks only if there are too few standbys of
 * better ones.  Returns false if no permitted set has enough standbys that confirm WAL now.
 */
static bool
choose_set(const PgraftSyncPolicy *policy, const PgraftSyncInput *input, PgraftHaSyncSet *next)
{
	const PgraftHaDocument *document = input->document;
	const PgraftHaSyncSet *awaited = awaited_set(document);
	int			ranked[RANK_NONE + 1] = {0};
	Rank		worst = RANK_GOOD;
	int			confirming;
	int			i;

	Assert(document->mode == input->mode && document->wanted_k == input->wanted_k);
	for (i = 0; i < document->n_members; i++)
		ranked[rank_of(policy, input, i)]++;
	confirming = ranked[RANK_GOOD];
	if (confirming < wanted_standbys(input))
	{
		worst = RANK_RESERVE;
		confirming += ranked[worst];
	}
	if (confirming < Min(wanted_standbys(input), Max(awaited->k, fewest_standbys(policy, input))))
	{
		worst = RANK_LAST_RESORT;
		confirming += ranked[worst];
	}
	if (confirming < fewest_standbys(policy, input))
	{
		worst = RANK_FAR_BEHIND;
		confirming += ranked[worst];
	}

	memset(next, 0, sizeof(*next));
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		bool		stays = is_standby_in(document, awaited, i) && may_return(policy, input, i) &&
			(worst != RANK_GOOD || pgraft_ha_sync_eligibility(document, member) == PGRAFT_HA_SYNC_ELIGIBLE);

		if (member->id == document->primary || stays || rank_of(policy, input, i) <= worst)
			next->members[next->n++] = member->id;
	}
	next->k = Min(wanted_standbys(input), next->n - 1);
	return confirming >= next->k && next->k >= fewest_standbys(policy, input);
}

/* Proposes SYNC_END once the next set has caught up.  If it cannot, proposes another set instead. */
static void
continue_change(PgraftSyncPolicy *policy, const PgraftSyncInput *input, PgraftSyncActions *actions)
{
	const PgraftHaDocument *document = input->document;
	PgraftHaSyncSet next;

	if (policy->generation != document->sync_generation)
	{
		policy->generation = document->sync_generation;
		policy->barrier = input->flushed;
	}
	if (pgraft_sync_has_confirmed(input, &document->next_sync, policy->barrier))
	{
		actions->proposes = true;
		actions->command.kind = PGRAFT_HA_SYNC_END;
		actions->command.as.sync_end.generation = document->sync_generation;
		actions->command.as.sync_end.primary_lsn = input->flushed;
		return;
	}
	if (!can_confirm(policy, input, &document->next_sync) && choose_set(policy, input, &next))
		propose_set(policy, input, &next, actions);
}

/*
 * Proposes SYNC_BEGIN for `next`, unless commits already wait for that set.  A smaller set is not
 * proposed within SETTLE_MS of a pause or a lost lease.
 */
static void
propose_set(const PgraftSyncPolicy *policy, const PgraftSyncInput *input, const PgraftHaSyncSet *next,
			PgraftSyncActions *actions)
{
	const PgraftHaSyncSet *awaited = awaited_set(input->document);

	Assert(pgraft_ha_set_contains(next, input->document->primary));
	Assert(next->k >= fewest_standbys(policy, input) && next->k < next->n);
	if (next->k == awaited->k &&
		(next->k == 0 ||
		 (next->n == awaited->n &&
		  memcmp(next->members, awaited->members, (size_t) next->n * sizeof(next->members[0])) == 0)))
		return;

	/* what cost the primary its lease may have held up its standbys, too */
	if ((next->k < awaited->k || next->n < awaited->n) && input->now - policy->unsettled_at < SETTLE_MS)
		return;
	actions->proposes = true;
	actions->command.kind = PGRAFT_HA_SYNC_BEGIN;
	actions->command.as.sync_begin.generation = input->document->sync_generation;
	actions->command.as.sync_begin.next = *next;
}
