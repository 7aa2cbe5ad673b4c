/*-------------------------------------------------------------------------
 *
 * executor_internal.h
 *	  Declarations shared by executor.c, which runs the turns of "pgraft ha", and the files
 *	  that observe and act for it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_EXECUTOR_INTERNAL_H
#define PGRAFT_EXECUTOR_INTERNAL_H

#include "internal.h"

/* The state of one turn.  It is private to the worker. */
typedef struct PgraftHaTurn
{
	PgraftHaDocument document;	/* as it was when the turn began */
	PgraftHaLocal local;		/* copied to shared memory when it changes */
	PgraftHaWal wal;
	uint64		promotion_tag;	/* of the promotion under way; 0 = none */
} PgraftHaTurn;

extern PgraftHaTurn pgraft_ha_turn;

/*
 * The functions that observe fill their part of the input, and the position in `wal`.  The
 * functions that act record the results of partial actions in the input.
 */

/* ---- executor_standby.c ---- */
/* Fills the role policy's input for a server in recovery. */
extern void pgraft_ha_observe_standby(PgraftRoleInput *input);

/* Performs an action of the role policy on a server in recovery. */
extern void pgraft_ha_act_as_standby(const PgraftRoleAction *action, PgraftStandbyInput *standby);

/* ---- executor_primary.c ---- */
/* Fills the role policy's input for a server that is out of recovery. */
extern void pgraft_ha_observe_primary(PgraftRoleInput *input);

/* Performs an action of the role policy on a server that is out of recovery. */
extern void pgraft_ha_act_as_primary(const PgraftRoleAction *action, PgraftRoleInput *input);

/* ---- logins.c ---- */
/* Returns whether a login to another member is due.  `is_new_check` is true once for each check. */
extern bool pgraft_ha_plan_logins(const PgraftHaDocument *document, bool is_new_check, raft_time now);

/* Returns the positions in the document of the members to which a probe must log in now, and how. */
extern uint32 pgraft_ha_begin_logins(const PgraftHaDocument *document, raft_time now, bool *tests_rewind);

/* Takes the result of that probe, which is NULL if it was inconclusive. */
extern void pgraft_ha_end_logins(const PgraftProbeResult *result, raft_time now);

/* Forgets that replication has stopped, while this server is no primary or standby that could test it. */
extern void pgraft_ha_pause_logins(const PgraftHaDocument *document);

/* Returns whether a switchover still waits for a login. */
extern bool pgraft_ha_awaits_logins(void);

/* Adds the members that this one cannot reach or log in to to a report. */
extern void pgraft_ha_find_login_problems(const PgraftHaDocument *document, PgraftProblems *problems);

/* ---- fitness.c ---- */
/* Starts the next fitness probe if one is due.  Returns the milliseconds until it needs another turn. */
extern long pgraft_ha_watch_fitness(const PgraftHaDocument *document);

/* Returns whether the check that the cluster waits for is complete, but not reported yet. */
extern bool pgraft_ha_has_checked_fitness(const PgraftHaDocument *document);

/* Adds this server's defects to a report, and the number of its last check. */
extern void pgraft_ha_find_defects(const PgraftHaDocument *document, PgraftProblems *problems);

/* ---- restored.c ---- */
/*
 * Returns whether this server recovers to a target or to the end of the archive, instead of
 * streaming from a primary.
 */
extern bool pgraft_ha_is_restoring(void);

/* Places, cancels or forgets the order of this member's restore.  Called in each turn with a document. */
extern void pgraft_ha_watch_order(void);

/* Returns whether this standby has data that was restored to a point in time, and no order. */
extern bool pgraft_ha_has_unordered_restore(void);

/*
 * Adds the new timeline to the request once a restore has ended, or drops the logical slots on the way
 * back from an upgrade.  Called in each turn out of recovery, and so before the server serves or is
 * demoted.
 */
extern void pgraft_ha_record_restored(void);

/*
 * Proposes an epoch with this server as the primary, if a request for that is pending and
 * valid.  Returns true if it has tried, and then the turn ends.  Called in each turn of a
 * standby, before the role policy.
 */
extern bool pgraft_ha_demand_restored(void);

/* Removes the request, because this server has become the primary. */
extern void pgraft_ha_end_restore(void);

/* ---- upgrade.c ---- */
/*
 * Does this server's part of a major upgrade.  Returns whether "pgraftctl upgrade" holds its clients.  Called
 * in each turn, before the server can be promoted.
 */
extern bool pgraft_ha_watch_upgrade(const PgraftHaDocument *document);

/*
 * Drops all logical slots, on the way back from an upgrade.  A consumer may have a position in the new
 * version's WAL, and would skip the old version's commits up to there.
 */
extern void pgraft_ha_drop_logical_slots(void);

/* ---- catch_up.c ---- */
/* Returns true while a restored backup may lack WAL that was confirmed.  Then removes its file. */
extern bool pgraft_ha_watch_catch_up(void);

/* Records that the WAL of a member that was rolled back is no longer old. */
extern void pgraft_ha_end_old_wal(void);

/* ---- returned.c ---- */
/* Returns whether this member has returned after a takeover, and has no WAL of the new cluster yet. */
extern bool pgraft_ha_has_returned(void);

/* Ends that state, because the member works with its data. */
extern void pgraft_ha_end_return(void);

/* Records for the supervisor whether a returned member is held, and logs what an operator can do. */
extern void pgraft_ha_record_hold(bool is_held);

/* ---- position.c ---- */
/* Records the last commit that is known to be acknowledged: by this primary, or by the floor. */
extern void pgraft_ha_watch_commits(const PgraftRoleInput *input);

/* Counts the commits of this sealed server beyond position `fork` of `timeline`. */
extern PgraftSurplus pgraft_ha_count_surplus(TimeLineID timeline, XLogRecPtr fork);

/* ---- role.c ---- */
/* Publishes the role and what the server is doing.  Does nothing if `action` is NULL. */
extern void pgraft_ha_set_role(int role, const char *action);

/* Copies turn.local to shared memory. */
extern void pgraft_ha_publish(void);

/*
 * Returns true at most once a second for each *last.  It paces the retries of a command
 * that may have been lost.
 */
extern bool pgraft_ha_may_propose_again(raft_time *last);

/* ---- source_archive.c ---- */
/* Continues to probe the archive if that is wanted, and returns what is known of it.  Called in each turn. */
extern PgraftArchiveState pgraft_ha_probe_source_archive(const PgraftHaDocument *document, bool is_wanted);

/* ---- witness.c ---- */
/*
 * Returns whether this member is a witness, and keeps the witness file in step.  A data
 * member that is made a witness counts as one only when the document no longer lists it.
 */
extern bool pgraft_ha_is_witness(void);

/*
 * Returns this member's Raft role, or RAFT_WITNESS if it is to become a witness.  Returns
 * RAFT_ROLE_NONE if it is not in the list of members.
 */
extern int	pgraft_ha_listed_role(void);

/* Runs the turn of a witness, which stays sealed.  Returns the milliseconds until the next turn. */
extern long pgraft_ha_witness_step(void);

#endif							/* PGRAFT_EXECUTOR_INTERNAL_H */
