/*-------------------------------------------------------------------------
 *
 * role_action.c
 *	  Helpers of the role policy: they fill in the action, and pass the server's WAL to own_wal.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/role_action.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "role_internal.h"

void
pgraft_role_act(RoleStep *step, PgraftRoleActionKind kind, long next_turn)
{
	step->out->kind = kind;
	step->out->next_turn = next_turn;
}

bool
pgraft_role_first(RoleStep *step, PgraftRoleActionKind kind)
{
	if ((step->in->performed & 1u << kind) != 0)
		return false;
	step->out->kind = kind;
	return true;
}

void
pgraft_role_show(RoleStep *step, int role, const char *activity)
{
	step->out->role = role;
	step->out->activity = activity;
}

PgraftHaCommand *
pgraft_role_propose(RoleStep *step, int kind)
{
	PgraftHaCommand *command = &step->out->command;

	step->out->proposes = true;
	command->kind = kind;
	command->epoch = step->document->epoch;
	command->member = step->in->id;
	return command;
}

bool
pgraft_role_wal_counts(const RoleStep *step, uint64 end)
{
	PgraftOwnWal wal;

	wal.end = end;
	wal.confirmed = step->in->confirmed_lsn;
	wal.overwritten = step->in->overwritten;
	return pgraft_policy_wal_counts(step->document, step->in->id, &wal);
}

bool
pgraft_role_recovery_counts(const RoleStep *step)
{
	return pgraft_role_wal_counts(step, step->in->confirmed_lsn);
}
