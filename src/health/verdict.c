/*-------------------------------------------------------------------------
 *
 * verdict.c
 *	  Says whether anybody can write, as far as this server knows.
 *
 * A server that is cut off sees the same silence as the last one that runs.  So it says that nobody
 * can write only if the members that may be running could not have a majority without it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/verdict.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

static void judge_without_majority(HealthContext *context);
static bool others_may_have_majority(const HealthContext *context);
static void judge_working_primary(HealthContext *context, const char *primary);
static void judge_missing_primary(HealthContext *context, const char *primary);
static void add_margin(HealthContext *context);
static bool has_defect(const HealthContext *context);
static bool has_stopped(const HealthContext *context, uint32 member);
static const PgraftFinding *worst_of(const HealthContext *context, const char *check);
static void conclude(HealthContext *context, PgraftWrites writes, const char *reason);

void
pgraft_health_judge(HealthContext *context)
{
	const PgraftHaDocument *document = &context->document;
	const char *primary = pgraft_member_name(document->primary);

	if (!context->confirmed && !(document->primary == context->self && context->primary_works))
		judge_without_majority(context);
	else if (!context->ha)
		conclude(context, PGRAFT_WRITES_YES,
				 psprintf("the key-value store, which %s leads", pgraft_member_name(context->status.raft.leader)));
	else if (document->phase == PGRAFT_HA_FOLLOWING)
		conclude(context, PGRAFT_WRITES_NO, "this is a standby cluster");
	else if (pgraft_ha_restoring_member(document) != 0)
		conclude(context, PGRAFT_WRITES_NO,
				 psprintf("%s is restoring the cluster", pgraft_member_name(document->order.member)));
	else if (context->primary_works)
		judge_working_primary(context, primary);
	else
		judge_missing_primary(context, primary);
	if (context->health->writes == PGRAFT_WRITES_YES)
		add_margin(context);
}

static void
judge_without_majority(HealthContext *context)
{
	const char *self = pgraft_member_name(context->self);

	if (context->majority == PGRAFT_MAJORITY_AWAITED)
		conclude(context, context->status.num_voters == 0 || others_may_have_majority(context) ?
				 PGRAFT_WRITES_UNKNOWN : PGRAFT_WRITES_NO, psprintf("%s has just started", self));
	else if (context->status.worker_state != PGRAFT_WORKER_RUNNING || context->status.num_voters == 0 ||
			 worst_of(context, "worker") != NULL)
		conclude(context, PGRAFT_WRITES_UNKNOWN, psprintf("%s does not take part in the cluster", self));
	else if (others_may_have_majority(context))
		conclude(context, PGRAFT_WRITES_UNKNOWN,
				 psprintf("%s refuses writes, and has no contact with a majority", self));
	else
		conclude(context, PGRAFT_WRITES_NO, "the cluster has lost its majority");
}

/* Returns whether enough other voters may be running to form a majority. */
static bool
others_may_have_majority(const HealthContext *context)
{
	int			others = 0;

	for (int i = 0; i < context->members.n_members; i++)
	{
		const struct raft_member *member = &context->members.members[i].member;

		others += member->id != context->self && member->role != RAFT_LEARNER &&
			!has_stopped(context, member->id);
	}
	return others > context->status.num_voters / 2;
}

static void
judge_working_primary(HealthContext *context, const char *primary)
{
	const PgraftFinding *commits = worst_of(context, "waiting commits");
	const PgraftFinding *fault = worst_of(context, "member progress");
	const PgraftFinding *ids = worst_of(context, "transaction IDs");

	if (context->document.phase == PGRAFT_HA_DRAINING)
		conclude(context, PGRAFT_WRITES_NO, psprintf("%s is handing over in a switchover", primary));
	else if ((commits != NULL && commits->rule->code == PGRAFT_CODE_COMMITS_WAIT) ||
			 pgraft_health_lacks_standbys(context))
		conclude(context, PGRAFT_WRITES_NO, psprintf("commits on %s wait for standbys", primary));
	else if (fault != NULL && fault->severity == PGRAFT_CRITICAL &&
			 fault->member == context->document.primary)
		conclude(context, PGRAFT_WRITES_UNKNOWN, psprintf("%s is the primary, but is unhealthy", primary));
	else if (ids != NULL && ids->severity == PGRAFT_CRITICAL)
		conclude(context, PGRAFT_WRITES_UNKNOWN, psprintf("%s is running out of transaction IDs", primary));
	else
		conclude(context, PGRAFT_WRITES_YES, psprintf("%s, the primary", primary));
}

/* A primary that does not answer the leader gets no lease.  Any other server may just have a bad link. */
static void
judge_missing_primary(HealthContext *context, const char *primary)
{
	const PgraftHaDocument *document = &context->document;

	if (document->phase != PGRAFT_HA_STEADY && document->phase != PGRAFT_HA_DRAINING)
		conclude(context, PGRAFT_WRITES_NO, "the cluster has no primary");
	else if (document->primary == context->self)
		conclude(context, PGRAFT_WRITES_NO, psprintf("%s is the primary, but has no lease", primary));
	else if (has_stopped(context, document->primary))
		conclude(context, PGRAFT_WRITES_NO, psprintf("%s, the primary, has stopped", primary));
	else
		conclude(context,
				 context->status.raft.leader == context->self ? PGRAFT_WRITES_NO : PGRAFT_WRITES_UNKNOWN,
				 psprintf("%s, the primary, does not answer %s", primary, pgraft_member_name(context->self)));
}

/* Adds what another failure would cost, unless that is a cause in the list, or may be untrue. */
static void
add_margin(HealthContext *context)
{
	static const char *const checks[] = {"fault tolerance", "synchronous standbys"};
	PgraftHealth *health = context->health;
	const PgraftHealthRow *tolerance = pgraft_health_row(health, checks[0]);

	if (tolerance != NULL && tolerance->findings == NIL && !context->document.paused &&
		!has_defect(context))
		health->verdict = psprintf("%s  %s", health->verdict, tolerance->detail);
	for (size_t i = 0; i < lengthof(checks); i++)
	{
		const PgraftFinding *finding = worst_of(context, checks[i]);

		if (finding != NULL && pgraft_cause_of(health, finding) != finding)
			health->verdict = psprintf("%s  %s", health->verdict, finding->detail);
	}
}

/* Returns whether a member could not serve as the primary, or locks another one out. */
static bool
has_defect(const HealthContext *context)
{
	const PgraftHealthRow *row = pgraft_health_row(context->health, "fitness");
	ListCell   *cell;

	foreach(cell, row != NULL ? row->findings : NIL)
	{
		if (pgraft_defect_kind(((PgraftFinding *) lfirst(cell))->rule->code) >= 0)
			return true;
	}
	return false;
}

/* Returns whether a member's process is known to have ended. */
static bool
has_stopped(const HealthContext *context, uint32 member)
{
	for (int i = 0; i < context->members.n_members; i++)
		if (context->members.members[i].member.id == member)
			return context->members.members[i].has_net && context->members.members[i].net.has_stopped;
	return false;
}

/* Returns the most severe finding of a check, or NULL. */
static const PgraftFinding *
worst_of(const HealthContext *context, const char *check)
{
	const PgraftHealthRow *row = pgraft_health_row(context->health, check);

	return row != NULL && row->findings != NIL ? linitial(row->findings) : NULL;
}

static void
conclude(HealthContext *context, PgraftWrites writes, const char *reason)
{
	const char *store = context->ha ? "" : " to the key-value store";

	context->health->writes = writes;
	context->health->verdict = writes == PGRAFT_WRITES_YES ? psprintf("Clients can write to %s.", reason) :
		writes == PGRAFT_WRITES_NO ? psprintf("Nobody can write%s: %s.", store, reason) :
		psprintf("It is unknown whether anybody can write%s: %s.", store, reason);
}
