/*-------------------------------------------------------------------------
 *
 * repair_turns.c
 *	  Records which members may stop for a repair or a task, and which repairs must wait.
 *
 * The leader decides on repairs (src/policy/repairs.c), and a member on its own task (src/policy/tasks.c).
 * One serial orders all these decisions.  A turn outlasts epochs and leaders, because the work does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/repair_turns.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/task.h"

#include "internal.h"

static bool is_proper(int turn, uint32 awaits);

const char *
pgraft_ha_turn_name(int turn)
{
	static const char *const names[] = {"none", "keeps_vote", "keeps_copy", "in_place", "beside", "no_room"};

	return turn >= 0 && turn < (int) lengthof(names) ? names[turn] : "?";
}

PgraftHaResult
pgraft_ha_apply_repair_turn(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	static const char *const messages[] = {
		"the repair of a member has ended",
		"the repair of a member waits, because the majority needs its vote",
		"the repair of a member waits, because the cluster needs its copy of the data",
		"a member may stop for its repair",
		"a member may copy the primary while its server runs",
		"a member that is needed may stop for its repair, because it has no room for a second copy"
	};
	const PgraftHaRepairTurnCommand *args = &command->as.repair_turn;
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);

	if (!is_proper(args->turn, args->awaits))
	{
		*why = "this release does not know the repair turn";
		return PGRAFT_HA_REFUSED;
	}
	if (args->serial != document->repair_serial)
	{
		*why = "another repair turn has changed since";
		return PGRAFT_HA_STALE;
	}
	if (member->repair_turn == args->turn && member->repair_awaits == args->awaits)
		return PGRAFT_HA_UNCHANGED;
	member->repair_turn = args->turn;
	member->repair_awaits = args->awaits;
	document->repair_serial++;
	*why = messages[args->turn];
	return PGRAFT_HA_DONE;
}

PgraftHaResult
pgraft_ha_apply_task_turn(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaTaskTurnCommand *args = &command->as.task_turn;
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);
	bool		ends = args->task == PGRAFT_TASK_NONE;

	if (!ends && !pgraft_task_stops_server(args->task))
	{
		*why = "the task needs no turn";
		return PGRAFT_HA_REFUSED;
	}
	if (args->serial != document->repair_serial)
	{
		*why = "another turn has changed since";
		return PGRAFT_HA_STALE;
	}
	if (member->task == args->task)
		return PGRAFT_HA_UNCHANGED;
	if (!ends && member->id == document->switchover_target)
	{
		*why = "the member is the target of a switchover";
		return PGRAFT_HA_REFUSED;
	}
	member->task = args->task;
	document->repair_serial++;
	*why = ends ? "the turn of a member's task has ended" : "a member may stop for a task";
	return PGRAFT_HA_DONE;
}

bool
pgraft_ha_is_about_to_stop(const PgraftHaMember *member)
{
	return member != NULL &&
		(member->task != PGRAFT_TASK_NONE || pgraft_turn_is_granted(member->repair_turn));
}

bool
pgraft_ha_turns_are_proper(const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (!is_proper(document->members[i].repair_turn, document->members[i].repair_awaits))
			return false;
	}
	return true;
}

/* Returns whether the turn is known, and names a member exactly if it waits. */
static bool
is_proper(int turn, uint32 awaits)
{
	return turn >= PGRAFT_TURN_NONE && turn <= PGRAFT_LAST_TURN && pgraft_turn_waits(turn) == (awaits != 0);
}
