/*-------------------------------------------------------------------------
 *
 * ha_sim_malformed.c
 *	  Checks that the document refuses a command of a faulty member, in whatever state it is.
 *
 * Each command that takes effect is also tried on a copy of the document before it, with one field spoiled.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define STRANGER (MAX_SERVERS + 1)
#define UNKNOWN_CAUSE (PGRAFT_HA_LAST_CAUSE + 1)

static void
spoil_member(World *world, const PgraftHaDocument *document, PgraftHaCommand *command)
{
	bool		is_known = pgraft_ha_known_member(document, command->member) != NULL;

	if (is_known && one_in(world, 2))
		command->incarnation = 0;
	else if (is_known && one_in(world, 2))
		command->as.member.system_identifier++;
	else
		command->as.member.port = 0;
}

static void
spoil_set(World *world, const PgraftHaDocument *document, PgraftHaSyncSet *next)
{
	if (document->mode == PGRAFT_HA_STRICT && document->sync.k > 0 && one_in(world, 2))
		next->k = 0;
	else if (next->k > 0 && one_in(world, 2))
		next->members[next->n++] = STRANGER;
	else if (one_in(world, 2))
		next->members[next->n++] = 1;
	else if (one_in(world, 2))
		next->k = next->n;
	else
		*next = document->next_sync.n > 0 ? document->next_sync : document->sync;
}

/* Spoils a field of the command's kind.  Returns false if it has none. */
static bool
spoil_fields(World *world, const PgraftHaDocument *document, PgraftHaCommand *command)
{
	switch (command->kind)
	{
		case PGRAFT_HA_MEMBER:
			spoil_member(world, document, command);
			break;
		case PGRAFT_HA_SYNC_BEGIN:
			spoil_set(world, document, &command->as.sync_begin.next);
			break;
		case PGRAFT_HA_FORGET:
			command->member = document->primary;
			command->incarnation = 0;
			break;
		case PGRAFT_HA_REPORT:
			command->as.report.wal.epoch = document->epoch;
			break;
		case PGRAFT_HA_PROMOTED:
			command->as.promoted.timeline = 0;
			break;
		case PGRAFT_HA_MEMBER_STATE:
			command->as.member_state.state = PGRAFT_HA_MEMBER_RECLONE + 1;
			break;
		case PGRAFT_HA_DRAINED:
			command->as.drained.serial--;
			break;
		case PGRAFT_HA_POSITIONS:
			command->as.positions.primary_lsn = 0;
			break;
		case PGRAFT_HA_MODE:
			command->as.mode.mode = PGRAFT_HA_ASYNC + 1;
			break;
		case PGRAFT_HA_ROLE_FLAGS:
			command->as.role_flags.role_flags = PGRAFT_HA_ALL_ROLE_FLAGS + 1;
			break;
		case PGRAFT_HA_TIMEOUTS:
			command->as.timeouts.stall_timeout = 0;
			break;
		case PGRAFT_HA_FORGIVE:
			command->as.forgive.backoff_steps++;
			break;
		case PGRAFT_HA_FAULT:
			command->as.fault.fault = UNKNOWN_CAUSE;
			break;
		case PGRAFT_HA_RESIGN:
			command->as.resign.fault = UNKNOWN_CAUSE;
			break;
		case PGRAFT_HA_REPAIR_TURN:
			if (one_in(world, 2))
				command->as.repair_turn.serial = document->repair_serial - 1;
			else
				command->as.repair_turn.awaits = command->as.repair_turn.awaits == 0;
			break;
		case PGRAFT_HA_ORDER_RESTORE:
			command->as.order_restore.token = 0;
			break;
		case PGRAFT_HA_GO_BACK:
			if (one_in(world, 2))
				command->as.go_back.lsn = document->upgraded_lsn - 1;
			else
				command->as.go_back.system_identifier++;
			break;
		default:
			return false;
	}
	return true;
}

/* Spoils the kind, the format version or the sender. */
static void
spoil_header(World *world, PgraftHaDocument *document, PgraftHaCommand *command)
{
	if (command->kind >= PGRAFT_HA_TIMEOUTS && one_in(world, 2))
		document->format_version = PGRAFT_SINCE_TIMEOUTS - 1;
	else if (command->kind == PGRAFT_HA_REPORT)
		command->incarnation += 1;
	else if (command->kind == PGRAFT_HA_PROMOTED || command->kind == PGRAFT_HA_SYNC_END)
	{
		command->member = document->members[document->members[0].id == command->member].id;
		command->incarnation = 0;
	}
	else if (command->kind == PGRAFT_HA_BEGIN_EPOCH && document->phase == PGRAFT_HA_NONE)
		command->member = STRANGER;
	else
		command->kind = PGRAFT_HA_LAST_KIND + 1;
}

void
check_malformed(World *world, const PgraftHaDocument *document, const PgraftHaCommand *command)
{
	static PgraftHaDocument copy;
	PgraftHaCommand spoiled = *command;
	const char *why;

	copy = *document;
	if (one_in(world, 3) || !spoil_fields(world, document, &spoiled))
		spoil_header(world, &copy, &spoiled);
	if (pgraft_ha_document_apply(&copy, &spoiled, &why) == PGRAFT_HA_DONE)
		world->violation = "safety: the document takes a malformed command";
}
