/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of the policy share, and nobody else sees.
 *
 *		step.c			one step, and its one proposal
 *		failover.c		the leader: when a dead or silent primary is replaced
 *		planned.c		the leader: switchovers, chosen members, removed members
 *		leadership.c	what a leader remembers, and when it hands over
 *		resign.c		an unhealthy primary
 *		faults.c		who cannot work as the primary
 *		health_message.c			what members tell each other outside the log
 *		lease.c			how long the primary may work alone
 *		sessions.c		what becomes of its sessions and its role
 *		outage.c		for how long there was no primary
 *		facts.c			small questions about the input
 *
 * role_internal.h lists the files of the role policy.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_POLICY_INTERNAL_H
#define PGRAFT_POLICY_INTERNAL_H

#include "pgraft/policy.h"
#include "pgraft/version.h"

#define HEALTH_MESSAGE_MS 250	/* between two health messages of an alarmed
								 * member */
#define HEALTH_MESSAGE_FRESH_MS 1500	/* an older health message says
										 * nothing */

typedef struct MemberFault
{
	int			cause;			/* PgraftHaCause */
	raft_time	lasted;
} MemberFault;

/* What one step works with. */
typedef struct Step
{
	PgraftPolicy *policy;
	const PgraftPolicyInput *in;
	PgraftPolicyActions *out;
	const PgraftHaDocument *document;
	struct raft_status status;
	raft_time	now;
	MemberFault observed;		/* by this member in itself */
} Step;

/* A pgraft_policy_decide_ function returns true after it has filled out->command. */

/* ---- failover.c ---- */
extern bool pgraft_policy_decide_failover(Step *step);
extern bool pgraft_policy_decide_forgive(Step *step);
extern bool pgraft_policy_decide_timeouts(Step *step);

/* ---- planned.c ---- */
extern bool pgraft_policy_decide_planned(Step *step);

/* ---- leadership.c ---- */
extern void pgraft_policy_watch_leadership(Step *step);
extern void pgraft_policy_move_leadership(Step *step);

/* ---- resign.c ---- */
extern bool pgraft_policy_decide_resign(Step *step);

/* ---- faults.c ---- */
extern void pgraft_policy_observe_self(Step *step);
extern MemberFault pgraft_policy_fault_of(const Step *step, raft_id id);
extern bool pgraft_policy_decide_fault(Step *step);

/* ---- health_message.c ---- */
extern void pgraft_policy_send_health_message(Step *step);

/* ---- lease.c ---- */
extern void pgraft_policy_renew_lease(Step *step);

/* On the leader: returns true once the primary, which is that peer, can have no lease any more. */
extern bool pgraft_policy_lease_has_ended(Step *step, const struct raft_peer_status *primary);

/* ---- sessions.c ---- */
extern void pgraft_policy_check_sessions(Step *step);

/* ---- outage.c ---- */
extern void pgraft_policy_watch_outage(Step *step);
extern bool pgraft_policy_decide_outage(Step *step);

/* ---- facts.c ---- */
typedef enum Majority
{
	CONNECTED_WITH_SELF,
	CONNECTED_WITHOUT_SELF,
	NOT_DOWN_WITHOUT_SELF
} Majority;

extern bool pgraft_policy_is_majority(const Step *step, Majority who);

/* Returns true once that moment has come; until then it asks for a step by that moment. */
extern bool pgraft_policy_is_due(Step *step, raft_time moment);

/* Returns an entry of zeros for a member of which nothing is known. */
extern const PgraftPolicyPeer *pgraft_policy_peer(const Step *step, raft_id id);

/* Returns that member's last health message, however old, or NULL. */
extern const PgraftPolicyHeard *pgraft_policy_heard(const Step *step, raft_id id);
extern bool pgraft_policy_is_fresh(const Step *step, const PgraftPolicyHeard *heard);

/* Whether the document has a promoted primary. */
extern bool pgraft_policy_has_primary(const Step *step);

/* On the leader: whether that member has answered within the election timeout. */
extern bool pgraft_policy_answers(const Step *step, raft_id id);

/* Return the timeouts in force.  The failover timeout is 0, or at least the election timeout. */
extern raft_time pgraft_policy_failover_timeout(const Step *step);
extern raft_time pgraft_policy_stall_timeout(const Step *step);

#endif							/* PGRAFT_POLICY_INTERNAL_H */
