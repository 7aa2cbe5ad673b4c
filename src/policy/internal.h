/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  Declarations shared by the files of the cluster policy.  README.md lists the files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_POLICY_INTERNAL_H
#define PGRAFT_POLICY_INTERNAL_H

#include "pgraft/policy.h"
#include "pgraft/version.h"

#define HEALTH_MESSAGE_MS 250	/* interval between health messages */
#define HEALTH_MESSAGE_FRESH_MS 1500	/* older health messages are ignored */

typedef struct MemberFault
{
	int			cause;			/* PgraftHaCause */
	raft_time	lasted;
} MemberFault;

/* The context of one step. */
typedef struct Step
{
	PgraftPolicy *policy;
	const PgraftPolicyInput *in;
	PgraftPolicyActions *out;
	const PgraftHaDocument *document;
	struct raft_status status;
	raft_time	now;
	MemberFault observed;		/* this member's own fault */
} Step;

/* Each pgraft_policy_decide_ function returns true if it has filled out->command. */

/* ---- failover.c ---- */

/* On every member: records that the promoted primary does not refuse its connections. */
extern void pgraft_policy_watch_primary(Step *step);

/*
 * On the leader: proposes BEGIN_EPOCH to assign the first primary, or to replace one that is dead,
 * silent, removed, or hangs in its promotion.
 */
extern bool pgraft_policy_decide_failover(Step *step);

/* On the leader: proposes FORGIVE once the phase STEADY and the backoff have lasted for five minutes. */
extern bool pgraft_policy_decide_forgive(Step *step);

/* On the primary: proposes TIMEOUTS if its settings differ from the document.  The cluster uses them. */
extern bool pgraft_policy_decide_timeouts(Step *step);

/* ---- promotion.c ---- */

/* On the leader, in phase ASSIGNED: returns whether the promotion hangs, and another member can take over. */
extern bool pgraft_policy_promotion_hangs(Step *step);

/* On the leader, in phase ASSIGNED: returns whether to stop waiting for a chosen member that is silent. */
extern bool pgraft_policy_gives_up_silent_candidate(Step *step);

/* On every member: returns the PgraftPromotionState that operators are shown. */
extern int	pgraft_policy_promotion_state(Step *step);

/* ---- planned.c ---- */

/*
 * On the leader: proposes the next command that is due for a switchover, a chosen member that does
 * not report, a failover in async mode, or a removed member.
 */
extern bool pgraft_policy_decide_planned(Step *step);

/* ---- source_relay.c ---- */

/* On the leader of a standby cluster: proposes RELAY if there is none, or if it is silent or unfit. */
extern bool pgraft_policy_decide_source_relay(Step *step);

/* ---- tasks.c ---- */

/* On every member: decides whether its server may stop for its task. */
extern void pgraft_policy_watch_task(Step *step);

/* Proposes TASK_TURN to take or end this member's turn, or on the leader to end that of a lost member. */
extern bool pgraft_policy_decide_task(Step *step);

/* ---- repairs.c ---- */

/* On the leader: returns whether the member's repairer has recently said that it works. */
extern bool pgraft_policy_repairer_works(const Step *step, raft_id id);

/* Records which members ask for a repair without room.  The leader needs new WAL positions for them. */
extern void pgraft_policy_watch_repairers(Step *step);

/* On the leader: proposes REPAIR_TURN to answer a repairer, or to end the turn of a silent one. */
extern bool pgraft_policy_decide_repair(Step *step);

/* ---- member_replacement.c ---- */

/* On the leader: proposes REPLACEMENT to end a replacement whose new member works. */
extern bool pgraft_policy_decide_replacement(Step *step);

/* ---- advice.c ---- */

/* Fills this member's candidacy, which is all zeros. */
extern void pgraft_policy_fill_candidacy(const Step *step, PgraftCandidacy *candidacy);

/* Fills out->advice from the candidacies of this member and of those in contact with it. */
extern void pgraft_policy_advise(Step *step);

/* ---- leadership.c ---- */

/* Tracks who leads.  On the leader, also records when the phase, switchover or backoff last changed. */
extern void pgraft_policy_watch_leadership(Step *step);

/*
 * On the leader: requests a leadership transfer to the primary, or away from a primary without a lease.  That
 * one steps down if no voter can take over.
 */
extern void pgraft_policy_move_leadership(Step *step);

/* ---- votes.c ---- */

/*
 * On the leader: requests the change of roles, or the leadership transfer, that moves the votes to
 * the primary's site.  Returns whether it did.
 */
extern bool pgraft_policy_move_votes(Step *step);

/* ---- last_standby.c ---- */

/* Sets out->may_commit_alone. */
extern void pgraft_policy_count_standbys(Step *step);

/* Returns whether this primary must show that its large packets arrive, before it commits alone. */
extern bool pgraft_policy_tests_large_packets(const Step *step);

/* Like pgraft_ha_is_regular_standby(), but a learner or a removed member is none. */
extern bool pgraft_policy_is_regular_standby(const Step *step, const PgraftHaMember *member);

/* ---- resign.c ---- */

/* On the primary: sets out->resignation, and proposes RESIGN once the resignation is final. */
extern bool pgraft_policy_decide_resign(Step *step);

/* ---- faults.c ---- */

/* Determines this member's own fault (step->observed), and sets out->fault and out->unreached. */
extern void pgraft_policy_observe_self(Step *step);

/* Returns a member's current fault and its duration, from local observations and health messages. */
extern MemberFault pgraft_policy_fault_of(const Step *step, raft_id id);

/*
 * On the leader: proposes FAULT for one member whose confirmed fault differs from the document.
 * The record of a member that does not respond is left alone.  A healthy member sends no health
 * messages, so the leader must have listened for a while before it treats their absence as a
 * recovery.
 */
extern bool pgraft_policy_decide_fault(Step *step);

/* ---- health_message.c ---- */

/* Determines whether this member is alarmed, and if so, sends a health message when one is due. */
extern void pgraft_policy_send_health_message(Step *step);

/* ---- lease.c ---- */

/*
 * Extends this server's lease if it is the primary and the cluster has confirmed that.  Ends the
 * lease if it is not the promoted primary, is resigning, or is not connected to a majority.
 */
extern void pgraft_policy_renew_lease(Step *step);

/*
 * On the leader: returns true once every lease of `primary` must have expired.  Returns false until
 * the log of earlier leaders is applied, because it may contain the primary's election timeout.
 */
extern bool pgraft_policy_lease_has_ended(Step *step, const struct raft_peer_status *primary);

/* Returns the time after which every lease has expired, counted from its start. */
extern raft_time pgraft_policy_longest_lease(const Step *step);

/* ---- old_lease.c ---- */

/*
 * On every member: tracks the lease of the last primary.  Once it has ended, sets out->cleared_epoch, and
 * says so in the health message.
 */
extern void pgraft_policy_watch_old_lease(Step *step);

/* ---- sessions.c ---- */

/*
 * Sets the actions that pgraft_policy_admit() needs: the wait limit, and whether this server is
 * superseded or replaceable.
 */
extern void pgraft_policy_check_sessions(Step *step);

/* ---- outage.c ---- */

/* Tracks when a primary last seemed to work, and measures the outage once there is a primary again. */
extern void pgraft_policy_watch_outage(Step *step);

/* On the leader: proposes OUTAGE if it measured a clearly longer outage than the history has. */
extern bool pgraft_policy_decide_outage(Step *step);

/* ---- facts.c ---- */

/* Returns whether the member votes, in either half of a joint configuration. */
extern bool pgraft_policy_votes(const struct raft_member *member);
typedef enum Majority
{
	CONNECTED_WITH_SELF,
	CONNECTED_WITHOUT_SELF,
	NOT_DOWN_WITHOUT_SELF
} Majority;

/* Returns whether the members that `who` selects form a majority of the Raft configuration. */
extern bool pgraft_policy_is_majority(const Step *step, Majority who);

/* Returns true if `moment` has been reached.  Otherwise schedules a step for no later than then. */
extern bool pgraft_policy_is_due(Step *step, raft_time moment);

/* Returns the observations of another member, or an entry of zeros if there are none. */
extern const PgraftPolicyPeer *pgraft_policy_peer(const Step *step, raft_id id);

/* Returns the member's last health message, however old, or NULL. */
extern const PgraftPolicyHeard *pgraft_policy_heard(const Step *step, raft_id id);

/* Returns whether a health message is recent enough to count.  Returns false for NULL. */
extern bool pgraft_policy_is_fresh(const Step *step, const PgraftPolicyHeard *heard);

/* Returns whether the document has a promoted primary. */
extern bool pgraft_policy_has_primary(const Step *step);

/* On the leader: returns whether the member is this one, or has responded within the election timeout. */
extern bool pgraft_policy_answers(const Step *step, raft_id id);

/* Return the timeouts in force.  The failover timeout is 0, or at least the election timeout. */
extern raft_time pgraft_policy_failover_timeout(const Step *step);
extern raft_time pgraft_policy_stall_timeout(const Step *step);

#endif							/* PGRAFT_POLICY_INTERNAL_H */
