/*-------------------------------------------------------------------------
 *
 * role_internal.h
 *	  Declarations shared by the files of the role policy.  README.md lists the files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_POLICY_ROLE_INTERNAL_H
#define PGRAFT_POLICY_ROLE_INTERNAL_H

#include "pgraft/role_policy.h"

/* The context of one step. */
typedef struct RoleStep
{
	PgraftRolePolicy *policy;
	const PgraftRoleInput *in;
	PgraftRoleAction *out;
	const PgraftHaDocument *document;
} RoleStep;

/* ---- role_standby.c ---- */

/* Chooses the action of a server in recovery. */
extern void pgraft_role_step_standby(RoleStep *step);

/* ---- role_archive.c ---- */

/*
 * Returns true with an action if this sealed server must not report yet: it begins to replay the archive, or
 * the history lacks the outcome.
 */
extern bool pgraft_role_begin_archive(RoleStep *step);

/* Returns true with an action while that replay lasts.  The next SEAL closes the archive. */
extern bool pgraft_role_continue_archive(RoleStep *step);

/* ---- role_replay.c ---- */

/* Returns the estimated microseconds of replay up to `end`.  It is 0 only if nothing is left. */
extern int64 pgraft_role_replay_time(const RoleStep *step, uint64 end);

/* Adds to the action of a following standby that its replay must hurry, if commits need this standby. */
extern void pgraft_role_pace_replay(RoleStep *step);

/* ---- role_return.c ---- */

/*
 * Has the loss of a returned member counted and recorded, and decides whether the member is held.
 * Returns false if it has chosen an action for that.
 */
extern bool pgraft_role_account_for_return(RoleStep *step, bool end_counts);

/* Returns whether this member has returned, and may have WAL that the takeover has given up. */
extern bool pgraft_role_predates_takeover(const RoleStep *step);

/* ---- role_source.c ---- */

/* Sets the upstream of a member of a standby cluster: the relay, a host of the source, or none. */
extern void pgraft_role_choose_source_upstream(RoleStep *step);

/* Returns whether this server's WAL is on a timeline of the source that the document does not have yet. */
extern bool pgraft_role_precedes_source(const RoleStep *step);

/* Adds FORKED or MEMBER_STATE to the action of a member of a standby cluster, if one is due. */
extern void pgraft_role_record_source(RoleStep *step);

/* ---- role_handover.c ---- */

/* Chooses the primary's action in phase DRAINING, and advances the stages of the switchover. */
extern void pgraft_role_hand_over(RoleStep *step);

/* Proposes a switchover if this primary is unfit, and a fit member has caught up. */
extern void pgraft_role_replace_unfit_primary(RoleStep *step);

/* Returns whether the next primary could acknowledge nothing without this server as a standby. */
extern bool pgraft_role_successor_needs_standby(const RoleStep *step);

/* ---- role_action.c ---- */

/* Chooses the action that ends the turn.  The next turn is due after `next_turn` milliseconds. */
extern void pgraft_role_act(RoleStep *step, PgraftRoleActionKind kind, long next_turn);

/* Chooses a partial action and returns true.  Returns false if it was already performed in this turn. */
extern bool pgraft_role_first(RoleStep *step, PgraftRoleActionKind kind);

/* Sets the server's role, and the activity that operators see. */
extern void pgraft_role_show(RoleStep *step, int role, const char *activity);

/* Proposes a command about this member for the current epoch, and returns it for the caller to complete. */
extern PgraftHaCommand *pgraft_role_propose(RoleStep *step, int kind);

/* Returns whether the cluster can rely on this member's WAL, if it ends at `end` (own_wal.c). */
extern bool pgraft_role_wal_counts(const RoleStep *step, uint64 end);

/*
 * Returns false if a recovery of this data ever ended before the confirmed position, unless an
 * operator has forced a failover to this member.
 */
extern bool pgraft_role_recovery_counts(const RoleStep *step);

#endif							/* PGRAFT_POLICY_ROLE_INTERNAL_H */
