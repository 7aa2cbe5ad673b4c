/*-------------------------------------------------------------------------
 *
 * ha_sim_fitness.c
 *	  PLAN_FITNESS: members get defects, and then the primary fails or an operator replaces it.
 *
 * A member notices a defect at once, or only in the check that a promotion or a switchover demands.  The
 * checks of every run show that a preference loses no commit.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#include "pgraft/fitness.h"

#define NOTICE_MS 1000
#define COURSE_MS 45000			/* for a failover, a repair and a handover */

typedef enum Event
{
	EVENT_CRASH,
	EVENT_CRASH_AND_PAUSE,		/* as soon as the successor is chosen */
	EVENT_SWITCHOVER,
	EVENT_FORCED_SWITCHOVER,
	EVENT_OPERATOR_FAILOVER
} Event;

typedef struct Check
{
	unsigned int defects;		/* a bit for each kind */
	unsigned int found;
	uint64		running;		/* the number of a check */
	raft_time	ends_at;
	uint64		done;
} Check;

static struct
{
	Check		checks[MAX_SERVERS];
	Event		event;
	uint32		primary;		/* before the event */
	uint64		epoch;
	uint32		target;
	bool		has_chosen;
}			run;

void
report_defects(World *world, const Server *server, PgraftProblems *problems)
{
	const PgraftHaDocument *document = &server->worker.document;
	const PgraftHaMember *me = pgraft_ha_known_member(document, server->id);
	Check	   *check = &run.checks[server->id - 1];
	uint64		due = me != NULL ? pgraft_ha_due_check(document, me) : 0;

	if (due != 0 && due != check->running)
	{
		check->running = due;
		check->ends_at = world->now + draw(world, 0, 3000);
	}
	if (check->done != check->running && world->now >= check->ends_at)
	{
		check->done = check->running;
		check->found = check->defects;
	}
	for (int kind = 0; kind < PGRAFT_DEFECT_KINDS; kind++)
		if ((check->found >> kind & 1) != 0)
			pgraft_add_problem(problems, pgraft_defect_codes[kind], pgraft_make_defect(1, 1));
	pgraft_add_problem(problems, PGRAFT_CODE_FITNESS_CHECKED, check->done);
}

/* Returns whether the first member has a defect that the second lacks. */
static bool
is_worse(uint32 id, uint32 other)
{
	return (run.checks[id - 1].defects & ~run.checks[other - 1].defects) != 0;
}

bool
is_unfit(const World *world, uint32 id)
{
	const PgraftHaDocument *document = &world->document;
	const PgraftProblems *own = pgraft_ha_problems_of(document, id);
	const PgraftProblems *last = pgraft_ha_problems_of(document, document->old_primary);

	for (int kind = 0; kind < PGRAFT_DEFECT_KINDS; kind++)
		if (own->has[pgraft_defect_codes[kind]] && !last->has[pgraft_defect_codes[kind]])
			return true;
	return false;
}

/* In a third of the runs, all standbys get the same defects.  The primary may share them. */
static void
draw_defects(World *world)
{
	unsigned int common = one_in(world, 3) ? (unsigned int) draw(world, 1, 7) : 0;

	run.primary = world->document.primary;
	run.epoch = world->document.epoch;
	run.event = one_in(world, 2) ? EVENT_CRASH : one_in(world, 2) ? EVENT_SWITCHOVER :
		(Event) draw(world, EVENT_CRASH, EVENT_OPERATOR_FAILOVER);
	foreach_server(server, world)
	{
		Check	   *check = &run.checks[server->id - 1];

		if (server->id == run.primary)
			check->defects = one_in(world, 2) ? common : 0;
		else
			check->defects = common != 0 || one_in(world, 2) ? common : (unsigned int) draw(world, 1, 7);
		if (server->id == run.primary || one_in(world, 2))
			check->found = check->defects;
	}
	begin_procedure(world);
	if (one_in(world, 2))
		world->second_faults = 0;
}

static void
begin_event(World *world)
{
	Server	   *leader = find_leader(world);
	PgraftHaCommand command = {.kind = PGRAFT_HA_SWITCHOVER, .epoch = run.epoch};

	if (run.event <= EVENT_CRASH_AND_PAUSE)
		begin_fault(world, server_of(world, run.primary), FAULT_CRASH, draw(world, 3000, 10000));
	else if (run.event == EVENT_OPERATOR_FAILOVER)
		order(world, PGRAFT_HA_BEGIN_EPOCH, 0);
	else if (leader != NULL)
	{
		run.target = command.member = one_in(world, 4) ? 0 : draw_standby(world)->id;
		command.as.switchover.serial = world->document.switchover_serial;
		command.as.switchover.timeout = PGRAFT_HA_SWITCHOVER_TIMEOUT;
		if (run.event == EVENT_FORCED_SWITCHOVER)
			command.as.switchover.kind = PGRAFT_SWITCHOVER_FORCED;
		trace(world, "operator: switchover of kind %d to %u", command.as.switchover.kind, run.target);
		(void) send_command(world, leader, register_command(world, &command));
	}
}

/* Returns whether the member could be chosen without an operator, as far as its settings go. */
static bool
is_candidate(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return !member->delayed && member->fault == PGRAFT_HA_CAUSE_NONE && pgraft_ha_may_lead(document, member);
}

/* Checks that a failover has not passed over a fit member with as much WAL. */
static void
check_choice(World *world)
{
	const PgraftHaDocument *document = &world->document;
	const PgraftHaMember *chosen = pgraft_ha_known_member(document, document->primary);
	unsigned int shared = run.checks[run.primary - 1].found;

	run.has_chosen = true;
	if (run.event == EVENT_CRASH_AND_PAUSE)
		order(world, PGRAFT_HA_PAUSE, 0);
	if (run.event > EVENT_CRASH_AND_PAUSE || world->is_disturbed)
		return;
	statistics[STAT_UNFIT_PRIMARIES] += is_worse(chosen->id, run.primary);
	for (int i = 0; i < document->n_members && (run.checks[chosen->id - 1].found & ~shared) != 0; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (member->reported && member->wal_epoch == chosen->wal_epoch && member->lsn >= chosen->lsn &&
			is_candidate(document, member) && (run.checks[member->id - 1].found & ~shared) == 0)
			world->violation = "progress: a failover prefers an unfit member";
	}
}

/* Checks that the cluster has begun a switchover by itself only to leave a worse member, and only once. */
static void
check_handovers(World *world)
{
	const PgraftHaDocument *document = &world->document;
	bool		was_ordered = run.event == EVENT_SWITCHOVER || run.event == EVENT_FORCED_SWITCHOVER;

	for (int i = 1; i < document->n_history; i++)
	{
		const PgraftHaEpoch *entry = &document->history[i];

		if (entry->cause != PGRAFT_HA_CAUSE_SWITCHOVER || (was_ordered && entry->epoch == run.epoch + 1))
			continue;
		if (entry[-1].cause == PGRAFT_HA_CAUSE_SWITCHOVER || entry[-1].cause == PGRAFT_HA_CAUSE_OPERATOR ||
			run.checks[entry->old_primary - 1].defects == 0)
			world->violation = "calm: a primary hands over twice, needlessly or against an operator's choice";
		if (!world->is_disturbed && (run.event != EVENT_CRASH || !is_worse(entry->old_primary, run.primary) ||
									 is_worse(entry->new_primary, entry->old_primary)))
			world->violation = "calm: a primary hands over during a pause, or to a worse member";
	}
}

/* Checks who is the primary in the end, if no second fault has interfered. */
static void
check_result(World *world)
{
	const PgraftHaDocument *document = &world->document;
	const PgraftHaMember *target = pgraft_ha_known_member(document, run.target);
	bool		has_unfit = is_worse(document->primary, run.primary);

	statistics[STAT_UNFIT_TARGETS] += run.event == EVENT_SWITCHOVER && run.target != 0 &&
		is_worse(run.target, run.primary);
	if (run.event == EVENT_SWITCHOVER && has_unfit)
		world->violation = "progress: a switchover promotes an unfit member";
	if (target != NULL && document->primary != run.target && is_candidate(document, target) &&
		(run.event == EVENT_FORCED_SWITCHOVER || !is_worse(run.target, run.primary)))
		world->violation = "progress: a switchover to a fit member, or a forced one, fails";

	/* the one handover may have met a defect that was not known */
	for (int i = 0; i < document->n_members && run.event == EVENT_CRASH && has_unfit; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (member->id == run.primary && is_candidate(document, member) && document->switchover_serial == 0 &&
			!is_worse(member->id, document->primary) &&
			!pgraft_ha_are_at_different_sites(member, pgraft_ha_known_member(document, document->primary)))
			world->violation = "progress: an unfit primary does not hand over";
	}
}

void
run_fitness(World *world)
{
	const PgraftHaDocument *document = &world->document;

	if (world->now == TICK_MS)
		memset(&run, 0, sizeof(run));
	if (world->now == world->warm_at)
		draw_defects(world);
	if (world->now == world->warm_at + NOTICE_MS)
		begin_event(world);
	if (!world->in_procedure || world->now < world->warm_at + NOTICE_MS)
		return;
	if (!run.has_chosen && document->epoch > run.epoch && document->primary != 0)
		check_choice(world);
	if (document->primary != 0 && world->now < world->warm_at + COURSE_MS / 2)
		disturb_procedure(world, server_of(world, document->primary), STAT_FAULTS_WITH_DEFECTS);
	if (world->now < world->warm_at + COURSE_MS)
		return;
	check_handovers(world);
	if (!world->is_disturbed && document->primary != 0)
		check_result(world);
	if (document->paused)
		order(world, PGRAFT_HA_RESUME, 0);
	end_procedure(world);
}
