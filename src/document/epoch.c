/*-------------------------------------------------------------------------
 *
 * epoch.c
 *	  Begins epochs, and chooses each epoch's primary from the reports.
 *
 * The opening comment of apply.c explains why the chosen member has every acknowledged commit.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/epoch.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/fitness.h"
#include "pgraft/floor.h"
#include "pgraft/version.h"

#include "internal.h"

typedef enum Group
{
	ALL_MEMBERS,
	CANDIDATES,					/* those that may become the primary */
	HEALTHY_CANDIDATES,			/* and have no fault */
	FIT_CANDIDATES				/* and are neither unfit nor delayed */
} Group;

static bool is_takeover_unfinished(const PgraftHaDocument *document);
static bool has_switchover_wal(const PgraftHaDocument *document, const PgraftHaMember *member,
							   const PgraftHaMember *best);
static bool choose(const PgraftHaDocument *document, PgraftChoice *choice);
static PgraftProof find_proof(const PgraftHaDocument *document, const PgraftHaMember *member);
static const PgraftHaMember *find_best_fit(const PgraftHaDocument *document, PgraftChoice *choice);
static const PgraftHaMember *find_best(const PgraftHaDocument *document, Group among, PgraftChoice *choice);
static int	exclude(const PgraftHaDocument *document, const PgraftHaMember *member, Group among);
static bool choose_successor(const PgraftHaDocument *document, PgraftChoice *choice);
static int	compare_successors(const PgraftHaDocument *document, const PgraftHaMember *a,
							   const PgraftHaMember *b);
static int	by_rule(int rule, int order);
static bool is_delayed_outside_sets(const PgraftHaDocument *document, const PgraftHaMember *member);
static int	compare_problem(const PgraftHaMember *a, const PgraftHaMember *b, PgraftCode problem);
static bool has_long_replay(const PgraftHaMember *member);

void
pgraft_ha_begin_epoch(PgraftHaDocument *document, const PgraftHaCommand *command,
					  PgraftEpochKind kind, int cause, const char *reason)
{
	PgraftHaEpoch entry;
	PgraftHaEpoch *added;
	int			i;

	if (document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_DRAINING)
		document->old_primary = document->primary;
	if (document->n_history > 0 && pgraft_ha_current_entry(document)->ended_at == 0)
		pgraft_ha_current_entry(document)->ended_at = command->time;
	memset(&entry, 0, sizeof(entry));
	entry.epoch = ++document->epoch;
	entry.began_at = command->time;
	entry.old_primary = document->old_primary;
	pgraft_ha_gather_evidence(document, command, &entry.evidence);
	entry.is_takeover = kind == PGRAFT_EPOCH_TAKEOVER || is_takeover_unfinished(document);
	entry.kind = kind == PGRAFT_EPOCH_FORCED && entry.is_takeover ? PGRAFT_EPOCH_TAKEOVER : kind;

	/* a timeline of a source needs no promotion */
	entry.promoted = kind == PGRAFT_EPOCH_SOURCE || kind == PGRAFT_EPOCH_SOURCE_RETURN;
	strlcpy(entry.reason, reason, sizeof(entry.reason));
	pgraft_ha_push_history(document, &entry);
	pgraft_ha_record_cause(document, cause);

	/* a member that loads a snapshot can only derive the kind */
	added = pgraft_ha_current_entry(document);
	if (document->format_version < PGRAFT_SINCE_EPOCH_KINDS)
		added->kind = pgraft_ha_kind_of_old_epoch(added);

	document->phase = PGRAFT_HA_SEALING;
	document->primary = 0;
	document->relay = 0;
	document->force_target = 0;
	document->keeps_sync = false;
	document->primary_is_unfit = false;
	document->successor = 0;
	pgraft_ha_end_switchover(document);
	pgraft_ha_miss_schedule(document, "the primary was replaced or restarted before that time");
	for (i = 0; i < document->n_members; i++)
	{
		PgraftHaMember *member = &document->members[i];

		member->reported = false;
		member->wal_epoch = 0;
		member->timeline = 0;
		member->lsn = 0;
		member->replay_time = 0;
		member->upstream = 0;
		if (member->state == PGRAFT_HA_MEMBER_STREAMING)
			member->state = PGRAFT_HA_MEMBER_LAGGING;
	}
}

/* Returns whether the newest epoch of the history belongs to a takeover, and has had no promotion. */
static bool
is_takeover_unfinished(const PgraftHaDocument *document)
{
	return document->n_history > 0 && document->history[document->n_history - 1].is_takeover &&
		!document->history[document->n_history - 1].promoted;
}

bool
pgraft_ha_settle(PgraftHaDocument *document)
{
	PgraftChoice choice;

	if (document->phase != PGRAFT_HA_SEALING || !choose(document, &choice))
		return false;
	pgraft_ha_assign(document, &choice);
	return true;
}

void
pgraft_ha_assign(PgraftHaDocument *document, const PgraftChoice *choice)
{
	const PgraftHaMember *member = pgraft_ha_known_member(document, choice->id);
	PgraftHaEpoch *entry = pgraft_ha_current_entry(document);

	document->phase = PGRAFT_HA_ASSIGNED;
	document->primary = member->id;
	document->successor = 0;
	entry->new_primary = member->id;
	entry->base_epoch = member->wal_epoch;
	entry->base_lsn = member->lsn;

	/* later promotions skip the restored timeline, even if this one fails */
	if (entry->kind == PGRAFT_EPOCH_RESTORE && document->format_version >= PGRAFT_SINCE_RESTORE_ORDERS)
		entry->timeline = member->timeline;
	pgraft_ha_record_choice(document, choice);
}

/*
 * Fills *choice from the reports so far, or returns false if nobody can be chosen yet.
 *
 * Chooses a forced member, the target of a switchover, or the successor of a resigned primary, if
 * there is one.  Otherwise prefers the best fit candidate, then the best healthy one, to the best of all.
 *
 * A member outside the sync sets can be chosen too, but its report does not count toward the
 * quorum.  A member that may not become the primary can have more WAL than the chosen one, provided
 * that the surplus was not acknowledged.
 */
static bool
choose(const PgraftHaDocument *document, PgraftChoice *choice)
{
	const PgraftHaMember *best;

	if (document->force_target != 0)
	{
		best = pgraft_ha_known_member(document, document->force_target);
		pgraft_ha_name_primary(document, document->force_target, PGRAFT_RULE_FORCED, PGRAFT_PROOF_NONE,
							   choice);
		return best != NULL && best->reported;
	}
	if (document->switchover_from != 0)
	{
		if (!pgraft_ha_reports_suffice(document) || !choose_successor(document, choice))
			return false;

		/* a primary that crashed while draining has lost its unflushed WAL */
		choice->proof = document->history[document->n_history - 1].evidence.is_drained ?
			PGRAFT_PROOF_SWITCHOVER : find_proof(document, pgraft_ha_known_member(document, choice->id));
		return true;
	}
	best = pgraft_ha_known_member(document, document->successor);
	if (best != NULL && !best->reported)
		return false;
	pgraft_ha_name_primary(document, document->successor, PGRAFT_RULE_SUCCESSOR, PGRAFT_PROOF_NONE, choice);
	if (find_proof(document, best) == PGRAFT_PROOF_NONE)
		best = find_best_fit(document, choice);
	if (find_proof(document, best) == PGRAFT_PROOF_NONE)
		best = find_best(document, HEALTHY_CANDIDATES, choice);
	if (find_proof(document, best) == PGRAFT_PROOF_NONE)
		best = find_best(document, CANDIDATES, choice);
	choice->proof = find_proof(document, best);
	return choice->proof != PGRAFT_PROOF_NONE;
}

void
pgraft_ha_name_primary(const PgraftHaDocument *document, uint32 id, PgraftChoiceRule rule, PgraftProof proof,
					   PgraftChoice *choice)
{
	int			i;

	choice->id = id;
	choice->proof = proof;
	for (i = 0; i < document->n_members; i++)
		choice->rules[i] = rule;
}

/*
 * The best member gets the rule that has decided against its closest competitor.  The excluded members
 * count only if it was compared with nobody.
 */
const PgraftHaMember *
pgraft_ha_pick(const PgraftHaDocument *document, PgraftComparison compare, PgraftChoice *choice)
{
	const PgraftHaMember *members = document->members;
	int			best = -1;
	int			closest = PGRAFT_RULE_NONE;
	int			excluded = PGRAFT_RULE_NO_REPORT;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (choice->rules[i] == PGRAFT_RULE_NONE &&
			(best < 0 || compare(document, &members[i], &members[best]) > 0))
			best = i;
	}
	if (best < 0)
		return NULL;
	for (i = 0; i < document->n_members; i++)
	{
		if (i != best && choice->rules[i] == PGRAFT_RULE_NONE)
		{
			int			rule = compare(document, &members[best], &members[i]);

			choice->rules[i] = rule != 0 ? rule : PGRAFT_RULE_ID;
			closest = Max(closest, choice->rules[i]);
		}
		else
			excluded = Max(excluded, choice->rules[i]);
	}
	choice->id = members[best].id;
	choice->proof = PGRAFT_PROOF_NONE;
	choice->rules[best] = closest != PGRAFT_RULE_NONE ? closest : excluded;
	return &members[best];
}

/*
 * Returns whether the reports, or the position stated by a resigned primary, prove that the member
 * has every acknowledged commit.  Nothing does if the floor contradicts them, or if the member is NULL.
 */
static PgraftProof
find_proof(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	if (member == NULL || !pgraft_ha_reaches_floor(document, member))
		return PGRAFT_PROOF_NONE;
	if (pgraft_ha_lacks_nothing(document, member))
		return PGRAFT_PROOF_REPORTS;
	if (document->resigned &&
		pgraft_ha_has_acknowledged(document, document->acknowledged_lsn, member->wal_epoch, member->lsn))
		return PGRAFT_PROOF_RESIGNATION;
	return PGRAFT_PROOF_NONE;
}

/* Returns the best fit candidate if the best healthy one is unfit, and otherwise NULL. */
static const PgraftHaMember *
find_best_fit(const PgraftHaDocument *document, PgraftChoice *choice)
{
	const PgraftHaMember *best = find_best(document, HEALTHY_CANDIDATES, choice);

	if (best == NULL || !pgraft_ha_is_unfit(document, best))
		return NULL;
	return find_best(document, FIT_CANDIDATES, choice);
}

/* Returns the best member that has reported, among the given group, or NULL.  Fills *choice with it. */
static const PgraftHaMember *
find_best(const PgraftHaDocument *document, Group among, PgraftChoice *choice)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
		choice->rules[i] = exclude(document, &document->members[i], among);
	return pgraft_ha_pick(document, pgraft_ha_compare_candidates, choice);
}

/*
 * Returns the PgraftChoiceRule that keeps the member out of the group, or 0.  Delayed members
 * outside the sync sets are in none: WAL that only they have was never acknowledged, and is not
 * worth waiting for their replay.
 */
static int
exclude(const PgraftHaDocument *document, const PgraftHaMember *member, Group among)
{
	if (!member->reported)
		return PGRAFT_RULE_NO_REPORT;
	if (among != ALL_MEMBERS && !pgraft_ha_may_lead(document, member))
		return PGRAFT_RULE_MAY_NOT_LEAD;
	if (among >= HEALTHY_CANDIDATES && member->fault != PGRAFT_HA_CAUSE_NONE)
		return PGRAFT_RULE_FAULT;
	if (is_delayed_outside_sets(document, member) || (among == FIT_CANDIDATES && member->delayed))
		return PGRAFT_RULE_DELAYED;
	if (among == FIT_CANDIDATES && pgraft_ha_is_unfit(document, member))
		return PGRAFT_RULE_UNFIT;
	return PGRAFT_RULE_NONE;
}

/*
 * Chooses the next primary in a switchover, or returns false if it has not yet reported enough WAL.
 * A named target is chosen even if it would not be chosen automatically.
 */
static bool
choose_successor(const PgraftHaDocument *document, PgraftChoice *choice)
{
	const PgraftHaMember *best = find_best(document, ALL_MEMBERS, choice);
	int			i;

	if (best == NULL)
		return false;
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (member->id == document->switchover_from)
			choice->rules[i] = PGRAFT_RULE_HANDS_OVER;
		else if (!has_switchover_wal(document, member, best))
			choice->rules[i] = member->reported ? PGRAFT_RULE_WAL : PGRAFT_RULE_NO_REPORT;
		else if (member->id == document->switchover_target)
		{
			pgraft_ha_name_primary(document, member->id, PGRAFT_RULE_TARGET, PGRAFT_PROOF_NONE, choice);
			return true;
		}
		else
			choice->rules[i] = pgraft_ha_may_lead(document, member) ? PGRAFT_RULE_NONE :
				PGRAFT_RULE_MAY_NOT_LEAD;
	}
	return document->switchover_target == 0 && pgraft_ha_pick(document, compare_successors, choice) != NULL;
}

/* The PgraftComparison of a switchover, in which all candidates have enough WAL. */
static int
compare_successors(const PgraftHaDocument *document, const PgraftHaMember *a, const PgraftHaMember *b)
{
	if (a->delayed != b->delayed)
		return a->delayed ? -PGRAFT_RULE_DELAYED : PGRAFT_RULE_DELAYED;
	return pgraft_ha_compare_preference(document, a, b);
}

/* Returns whether the member is a delayed standby outside the sync sets. */
static bool
is_delayed_outside_sets(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return member->delayed && !pgraft_ha_is_in_sync_set(document, member->id);
}

bool
pgraft_ha_last_wal_may_come(const PgraftHaDocument *document, uint32 id)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, document->epoch);
	const PgraftHaMember *member = pgraft_ha_known_member(document, id);

	return document->phase == PGRAFT_HA_SEALING && entry != NULL &&
		member != NULL && !member->reported &&
		(entry->cause == PGRAFT_HA_CAUSE_DEAD || entry->cause == PGRAFT_HA_CAUSE_SHUTDOWN);
}

/*
 * Returns whether the member has reported enough WAL to complete a switchover: as much as `best`,
 * or everything up to where the old primary stopped.  No commit after that position was
 * acknowledged.
 */
static bool
has_switchover_wal(const PgraftHaDocument *document, const PgraftHaMember *member,
				   const PgraftHaMember *best)
{
	return member->reported && pgraft_ha_reaches_floor(document, member) &&
		(pgraft_ha_compare_reports(member, best) >= 0 ||
		 (document->switchover_lsn != 0 && member->wal_epoch == document->primary_epoch &&
		  best->wal_epoch == document->primary_epoch && member->lsn >= document->switchover_lsn));
}

int
pgraft_ha_compare_candidates(const PgraftHaDocument *document, const PgraftHaMember *a,
							 const PgraftHaMember *b)
{
	int			order = by_rule(PGRAFT_RULE_WAL, pgraft_ha_compare_reports(a, b));

	if (order == 0)
		order = by_rule(PGRAFT_RULE_FAULT,
						(b->fault != PGRAFT_HA_CAUSE_NONE) - (a->fault != PGRAFT_HA_CAUSE_NONE));
	if (order == 0)
		order = by_rule(PGRAFT_RULE_DELAYED, (int) b->delayed - (int) a->delayed);
	if (order == 0)
		order = by_rule(PGRAFT_RULE_REPLAY, (int) has_long_replay(b) - (int) has_long_replay(a));
	if (order == 0)
		order = by_rule(PGRAFT_RULE_FAILURES,
						pgraft_ha_times_failed(document, b->id) - pgraft_ha_times_failed(document, a->id));
	if (order == 0)
		order = pgraft_ha_compare_preference(document, a, b);
	return order;
}

/* Returns the rule with the sign of `order`, or 0 for a tie. */
static int
by_rule(int rule, int order)
{
	return order > 0 ? rule : order < 0 ? -rule : 0;
}

int
pgraft_ha_compare_rank(const PgraftHaDocument *document, const PgraftHaMember *a, const PgraftHaMember *b)
{
	if (pgraft_ha_is_unfit(document, a) != pgraft_ha_is_unfit(document, b))
		return pgraft_ha_is_unfit(document, a) ? -PGRAFT_RULE_UNFIT : PGRAFT_RULE_UNFIT;
	if (document->format_version >= PGRAFT_SINCE_FULL_REPORTS &&
		a->problems.has[PGRAFT_CODE_CHECKSUM_FAILED] != b->problems.has[PGRAFT_CODE_CHECKSUM_FAILED])
		return a->problems.has[PGRAFT_CODE_CHECKSUM_FAILED] ? -PGRAFT_RULE_CHECKSUM : PGRAFT_RULE_CHECKSUM;
	if (a->priority != b->priority)
		return a->priority > b->priority ? PGRAFT_RULE_PRIORITY : -PGRAFT_RULE_PRIORITY;

	/* older members ignore the C library, and all must choose alike */
	if (document->format_version < PGRAFT_SINCE_COLLATION)
		return 0;
	return by_rule(PGRAFT_RULE_COLLATION, compare_problem(a, b, PGRAFT_CODE_OTHER_COLLATION));
}

int
pgraft_ha_compare_preference(const PgraftHaDocument *document, const PgraftHaMember *a,
							 const PgraftHaMember *b)
{
	int			order = pgraft_ha_compare_rank(document, a, b);

	if (order == 0 && document->format_version >= PGRAFT_SINCE_SLOT_COPIES)
		order = by_rule(PGRAFT_RULE_SLOTS, compare_problem(a, b, PGRAFT_CODE_SLOT_NOT_READY));
	return order;
}

/* Returns 1 if only `b` reports the problem, -1 if only `a` does, and 0 otherwise. */
static int
compare_problem(const PgraftHaMember *a, const PgraftHaMember *b, PgraftCode problem)
{
	return (b->problems.values[problem] != 0) - (a->problems.values[problem] != 0);
}

/* Returns whether the member estimates at least PGRAFT_HA_LONG_REPLAY of replay before it could serve. */
static bool
has_long_replay(const PgraftHaMember *member)
{
	return member->replay_time >= PGRAFT_HA_LONG_REPLAY;
}

int
pgraft_ha_times_failed(const PgraftHaDocument *document, uint32 id)
{
	int			n = 0;
	int			i;

	for (i = document->n_history - 2; i >= 0 && !document->history[i].promoted; i--)
		n += document->history[i].new_primary == id;
	return n;
}

void
pgraft_ha_end_schedule(PgraftHaDocument *document)
{
	document->scheduled_at = 0;
	document->scheduled_target = 0;
	document->scheduled_kind = PGRAFT_SWITCHOVER_CHECKED;
}

void
pgraft_ha_miss_schedule(PgraftHaDocument *document, const char *reason)
{
	if (document->scheduled_at != 0 && document->format_version >= PGRAFT_SINCE_SURVEYS)
	{
		document->missed_at = document->scheduled_at;
		memset(document->abort_reason, 0, sizeof(document->abort_reason));
		strlcpy(document->abort_reason, reason, sizeof(document->abort_reason));
	}
	pgraft_ha_end_schedule(document);
}

bool
pgraft_ha_has_successor(const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (document->members[i].id != document->primary &&
			pgraft_ha_may_lead(document, &document->members[i]))
			return true;
	}
	return false;
}

void
pgraft_ha_begin_switchover(PgraftHaDocument *document, uint32 target, int64 timeout, int kind)
{
	document->phase = PGRAFT_HA_DRAINING;
	if (document->format_version >= PGRAFT_SINCE_FITNESS)
		document->switchover_kind = kind;
	document->primary_is_unfit = false;
	document->switchover_target = target;
	document->switchover_from = document->primary;
	document->switchover_timeout = timeout;
	document->switchover_serial++;
	document->missed_at = 0;
	memset(document->abort_reason, 0, sizeof(document->abort_reason));
	pgraft_ha_miss_schedule(document, "another switchover began before that time");
}

void
pgraft_ha_end_switchover(PgraftHaDocument *document)
{
	document->switchover_target = 0;
	document->switchover_from = 0;
	document->switchover_timeout = 0;
	document->switchover_lsn = 0;
	document->switchover_kind = PGRAFT_SWITCHOVER_CHECKED;
	document->demotes = false;
}
