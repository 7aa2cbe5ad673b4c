/*-------------------------------------------------------------------------
 *
 * ha_sim_operation.c
 *	  Submits the operator's commands, and finds the members that can take over.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim_operation.h"

PgraftHaCommand
make_command(const Operation *op, int kind, uint32 member)
{
	PgraftHaCommand command = {.kind = kind, .member = member, .epoch = op->document->epoch};

	if (kind == PGRAFT_HA_SWITCHOVER)
	{
		command.as.switchover.serial = op->document->switchover_serial;
		command.as.switchover.timeout = PGRAFT_HA_SWITCHOVER_TIMEOUT;
	}
	return command;
}

bool
submit(Operation *op, PgraftHaCommand command)
{
	static PgraftHaDocument copy;
	const char *why;

	copy = *op->document;
	trace(op->world, "operator: %s of %u", pgraft_ha_command_name(command.kind), command.member);
	return send_command(op->world, op->leader, register_command(op->world, &command)) &&
		pgraft_ha_document_apply(&copy, &command, &why) == PGRAFT_HA_DONE;
}

int
count_members(World *world, bool with_data)
{
	int			n = 0;

	foreach_server(server, world)
		n += with_data ? is_data_member(server) : server->membership == MEMBER;
	return n;
}

/* Returns the member's rank as a successor: its priority, then whether it has the primary's C library. */
static int
rank_of(const Operation *op, const PgraftHaMember *member)
{
	return 2 * member->priority + (server_of(op->world, member->id)->c_library == op->primary->c_library);
}

unsigned int
find_candidates(const Operation *op, bool best)
{
	unsigned int candidates = 0;
	int			rank = 0;

	for (int i = 0; i < op->document->n_members; i++)
	{
		const PgraftHaMember *member = &op->document->members[i];

		if (member->id == op->primary->id || !pgraft_ha_may_lead(op->document, member) ||
			(best && (member->delayed || rank_of(op, member) < rank)))
			continue;
		if (best && rank_of(op, member) > rank)
			candidates = 0;
		rank = rank_of(op, member);
		candidates |= bit_of(member->id);
	}
	return candidates;
}
