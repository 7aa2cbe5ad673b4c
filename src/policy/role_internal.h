/*-------------------------------------------------------------------------
 *
 * role_internal.h
 *	  What the files of the role policy share, and nobody else sees.
 *
 *	role.c			the step; a server that is out of recovery
 *	role_standby.c	a server in recovery
 *	role_handover.c	the primary's part of a switchover
 *	role_action.c	helpers of the three
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_POLICY_ROLE_INTERNAL_H
#define PGRAFT_POLICY_ROLE_INTERNAL_H

#include "pgraft/role_policy.h"

/* What one step works with. */
typedef struct RoleStep
{
	PgraftRolePolicy *policy;
	const PgraftRoleInput *in;
	PgraftRoleAction *out;
	const PgraftHaDocument *document;
} RoleStep;

/* ---- role_standby.c ---- */
extern void pgraft_role_step_standby(RoleStep *step);

/* ---- role_handover.c ---- */
extern void pgraft_role_hand_over(RoleStep *step);

/* Returns whether the next primary could acknowledge nothing without this server as a standby. */
extern bool pgraft_role_successor_needs_standby(const RoleStep *step);

/* ---- role_action.c ---- */

/* Chooses the action that ends the turn. */
extern void pgraft_role_act(RoleStep *step, PgraftRoleActionKind kind, long next_turn);

/* Chooses a partial action and returns true, unless it was performed in this turn. */
extern bool pgraft_role_first(RoleStep *step, PgraftRoleActionKind kind);
extern void pgraft_role_show(RoleStep *step, int role, const char *activity);

/* Returns a command about this member for the present epoch.  The caller adds its other fields. */
extern PgraftHaCommand *pgraft_role_propose(RoleStep *step, int kind);

/* Returns whether this member counts with WAL that ends at `end` (own_wal.c). */
extern bool pgraft_role_wal_counts(const RoleStep *step, uint64 end);

/* Returns false if a recovery of this data has ever ended early, unless an operator wants the data. */
extern bool pgraft_role_recovery_counts(const RoleStep *step);

#endif							/* PGRAFT_POLICY_ROLE_INTERNAL_H */
