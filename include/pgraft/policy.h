/*-------------------------------------------------------------------------
 *
 * policy.h
 *	  The cluster policy: when the primary is replaced, how long it may serve without
 *	  confirmation, and what its sessions do meanwhile.  See src/policy/README.md.
 *
 * The code is pure: observations and the time go in, and proposals come out.  Its hosts are the
 * consensus worker and the simulator in test/ha_sim.  sync_policy.h covers the sync set.
 *
 * A primary is replaced on three kinds of evidence:
 *
 *	dead		its process is gone, or it was restarted: at once
 *	silent		nothing arrives from it by any path: after the failover timeout
 *	unhealthy	it responds but cannot work: it resigns after the stall timeout, if a
 *				healthy member has every acknowledged commit
 *
 * In each turn, the host of every member calls:
 *
 *	pgraft_policy_hear()			for each health message that has arrived
 *	pgraft_policy_may_answer()		for each read request that has arrived
 *	pgraft_policy_lease_answered()	if the leader has answered the last lease request
 *	pgraft_policy_step()			after the engine's updates; then it performs the actions
 *
 * Times are the engine's monotonic milliseconds, and 0 means "never" or "not now".  Only leases use
 * a second clock, which keeps running while the machine is suspended.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_POLICY_H
#define PGRAFT_POLICY_H

#include "pgraft/advice.h"
#include "pgraft/clocks.h"
#include "pgraft/removal.h"
#include "pgraft/repair_policy.h"
#include "pgraft/takeover.h"
#include "pgraft/task_policy.h"

/* ----------------------------------------------------------------
 * Health messages
 *
 * A member sends the state of its server to all others.  These messages bypass the log, so a
 * member whose disk hangs can still send them.  They are sent only while some member is alarmed.
 * ----------------------------------------------------------------
 */
#define PGRAFT_HEALTH_MESSAGE_NEVER 0xFFFFFFFFu
#define PGRAFT_HEALTH_MESSAGE_MAX_BYTES (90 + 8 * PGRAFT_HA_MAX_MEMBERS)
#define PGRAFT_LARGE_MESSAGE_BYTES 9200 /* more than a jumbo frame */

typedef struct PgraftHealthMessagePort
{
	uint32		member;
	uint32		missed_for;		/* ms for which its PostgreSQL port has not
								 * answered the sender; 0 = it answers */
} PgraftHealthMessagePort;

/* How an operator could make the sender the primary, and with which data (advice.c). */
typedef struct PgraftCandidacy
{
	int			kind;			/* PgraftAdviceKind */
	PgraftTakeoverCandidate data;	/* without `id` and `is_held` */
	bool		is_upstream;	/* the others get their WAL from it */
	uint64		missing_bytes;	/* these two as in PgraftAdvice */
	int64		last_commit;
} PgraftCandidacy;

typedef struct PgraftHealthMessage
{
	bool		alarmed;		/* the sender requests health messages from
								 * all */
	int			fault;			/* PgraftHaCause that it observes in itself */
	uint32		faulty_for;		/* ms */
	uint32		primary_heard_ago;	/* ms since its walreceiver got a message,
									 * or PGRAFT_HEALTH_MESSAGE_NEVER */
	uint32		worked_ago;		/* ms since it last knew of a working primary,
								 * or PGRAFT_HEALTH_MESSAGE_NEVER */
	uint64		wal_epoch;		/* epoch of its WAL as a standby; 0 = none */
	uint64		wal_lsn;
	int			n_ports;		/* ports that it has probed */
	PgraftHealthMessagePort ports[PGRAFT_HA_MAX_MEMBERS];
	bool		starts_sessions;	/* it has started one within the stall
									 * timeout */
	PgraftCandidacy candidacy;
	uint32		promotion_idle_for; /* ms since its promotion made progress; 0
									 * = it has none */
	uint64		ended_lease;	/* the epoch of the last primary, if its lease
								 * has ended permanently; else 0 */
	bool		asks_for_wal;	/* its walreceiver has just tried to reach the
								 * primary */
	bool		shuts_down;		/* the last message of a primary whose server
								 * is being shut down */
} PgraftHealthMessage;

/* Encodes a health message.  Returns the length, which is at most PGRAFT_HEALTH_MESSAGE_MAX_BYTES. */
extern size_t pgraft_health_message_encode(const PgraftHealthMessage *health_message, unsigned char *buffer);

/* Decodes a health message.  Returns false if it is malformed.  Extra bytes at the end are ignored. */
extern bool pgraft_health_message_decode(PgraftHealthMessage *health_message, const unsigned char *data,
										 size_t length);

/* ----------------------------------------------------------------
 * Observations
 * ----------------------------------------------------------------
 */

/* Another member of the configuration. */
typedef struct PgraftPolicyPeer
{
	raft_id		id;
	bool		up;				/* our connection to it is usable */
	bool		refused;		/* connections to it are refused */
	raft_time	last_frame;		/* when it last sent anything */
	raft_time	last_up;		/* when our connection to it broke */
	raft_time	up_since;		/* when the newest one was made */
	raft_time	election_timeout;	/* its setting; 0 = not known */
	bool		port_tried;		/* a recent probe of its PostgreSQL port has
								 * ended */
	raft_time	port_missed_since;	/* start of the first failed probe since
									 * the last success */
} PgraftPolicyPeer;

/* The stage of a resignation.  In any but NONE, the primary is fenced and acknowledges no commit. */
typedef enum PgraftResignation
{
	PGRAFT_RESIGNATION_NONE = 0,
	PGRAFT_RESIGNATION_DRY_RUN, /* waits for a successor to catch up; can
								 * still be undone */
	PGRAFT_RESIGNATION_FINAL	/* RESIGN may be in the log */
} PgraftResignation;

/* This member's PostgreSQL server.  All zeros without HA mode. */
typedef struct PgraftPolicyServer
{
	bool		managed;		/* it runs in HA mode */
	bool		commit_alone;	/* the setting pgraft.commit_alone */
	uint64		promoted_epoch; /* it serves as the primary of that epoch */
	uint64		promoted_tag;
	uint64		leased_epoch;	/* it has had a lease for that epoch since it
								 * started */
	int			resignation;	/* PgraftResignation, as last performed */
	uint64		acknowledged_lsn;	/* end of its newest acknowledged commit;
									 * read after `resignation` */
	bool		has_old_wal;	/* it was rolled back, so that is not known */
	bool		standbys_late;	/* commits wait for standbys that confirm
								 * nothing */
	uint64		wal_epoch;		/* end of its WAL as a standby */
	uint64		wal_lsn;
	raft_time	primary_heard;	/* last message to its walreceiver */
	raft_time	wal_asked_at;	/* its walreceiver last began to connect, or
								 * requested a keepalive */
	raft_id		cut_off_from;	/* replication with this member has stopped,
								 * and a login has not reached it */
	raft_time	cut_off_since;
	raft_time	promotion_moved_at; /* last progress of its promotion */
	raft_time	disk_stuck_since;	/* a write has been waiting since then,
									 * and none to that disk has completed */
	raft_time	postmaster_stuck_since; /* it has handled no signal since then */
	raft_time	full_since;		/* a disk has had no space since then */
	bool		consensus_disk_is_full; /* that of the consensus directory */
	raft_time	log_blocked_since;	/* the pipe of the server log is full, and
									 * nothing was read from it since then */
	raft_time	session_started_at; /* by a client or by the probe */
	raft_time	no_sessions_since;	/* every probe has failed since then, and
									 * no client has started a session */
	PgraftStopRequest task;
	bool		works;			/* it serves as the primary, or follows
								 * closely; needed only while it has a task's
								 * turn */
	PgraftHaWalEnd usable_wal;	/* in any role; no position if it could not be
								 * promoted */

	/* these are needed only for its last message */
	bool		shuts_down;		/* the postmaster was told to stop */
	bool		may_resume;		/* it may get another lease for its epoch */

	/* these are needed only while it is alarmed */
	int64		last_commit;	/* as in PgraftAdvice */
	bool		hears_foreign_cluster;
} PgraftPolicyServer;

typedef struct PgraftPolicyInput
{
	raft_time	now;			/* of the engine's last tick */
	int64		boottime;		/* microseconds of the leases' clock, read
								 * before `clock` */
	raft_time	clock;			/* the engine's clock, read for this step */
	int64		date;			/* microseconds since the Unix epoch */
	const PgraftClocks *clocks; /* only for a schedule; NULL = `date` is right */
	const struct raft *raft;
	const PgraftHaDocument *document;
	PgraftCommandReader read_command;	/* for entries that are not applied
										 * yet */
	bool		loaded;			/* the document has caught up with the
								 * cluster's since this process started */
	bool		log_is_full;	/* no space for the consensus log */
	raft_time	election_timeout;	/* the four settings of this member */
	raft_time	heartbeat_interval;
	raft_time	failover_timeout;
	raft_time	stall_timeout;
	PgraftPolicyServer server;
	int			n_peers;
	PgraftPolicyPeer peers[RAFT_MAX_MEMBERS];
	PgraftRepairer repairers[PGRAFT_HA_MAX_MEMBERS];	/* that this server has
														 * heard */
} PgraftPolicyInput;

/* ----------------------------------------------------------------
 * Actions
 * ----------------------------------------------------------------
 */
typedef struct PgraftPolicyActions
{
	raft_time	next_step;		/* at the latest */

	/*
	 * Propose the command, or send it to the leader.  It is repeated while it
	 * is still due; call pgraft_policy_not_sent() if it could not be sent.
	 */
	bool		proposes;
	PgraftHaCommand command;

	/* call raft_transfer(), and pgraft_policy_not_sent() if that fails */
	bool		transfers;
	raft_id		transfer_target;	/* 0 = any, because this leader has no
									 * lease */

	/* call raft_step_down() */
	bool		steps_down;

	/* call raft_change_membership(); it is repeated while it is still due */
	int			n_vote_changes;
	const struct raft_change *vote_changes;

	/* the lease of this server, in this order */
	int			resignation;	/* PgraftResignation to enter */
	bool		ends_lease;		/* make it expire now */
	bool		is_below_floor; /* of its own epoch: record that its WAL is
								 * overwritten (PgraftOwnWal) */
	int64		lease_until;	/* extend it to this boottime; 0 = no change */
	bool		queries_leader; /* request a linearizable read; this replaces
								 * the last request */

	/*
	 * For the role policy: no earlier primary has a lease, so PROMOTED may be
	 * proposed for this epoch.  Publish it after ending the own lease.
	 */
	uint64		cleared_epoch;

	/* for pgraft_policy_admit() and the sync policy */
	bool		superseded;
	bool		replaceable;
	bool		others_are_majority;	/* those not known to be down */
	raft_time	wait_limit;
	bool		keeps_standbys;
	bool		may_commit_alone;

	/* whether the server may stop for its task, if it has one */
	PgraftStopDecision stop;

	/* for health */
	int			fault;			/* PgraftHaCause of this server */
	uint32		unreached;		/* a member whose port this one cannot reach */
	PgraftAdvice advice;

	/*
	 * While alarmed, probe ports more often, and have the walreceiver request
	 * a keepalive with each health message.
	 */
	bool		alarmed;
	bool		sends_health_message;	/* to every other member */
	bool		pads_health_message;	/* with zeros, to
										 * PGRAFT_LARGE_MESSAGE_BYTES */
	PgraftHealthMessage health_message;
} PgraftPolicyActions;

/* ----------------------------------------------------------------
 * The policy's state.  All zeros at the start of a process; private to src/policy.
 * ----------------------------------------------------------------
 */
typedef struct PgraftPolicyHeard
{
	raft_id		from;			/* 0 = this slot is free */
	raft_time	at;
	raft_time	fault_heard_at; /* when it last reported a fault */
	PgraftHealthMessage health_message;
} PgraftPolicyHeard;

typedef struct PgraftPolicyLeadership
{
	raft_term	term;			/* 0 = not the leader */
	raft_time	since;
	raft_id		silent_leader;	/* the previous leader, if its silence caused
								 * the election; else 0 */
	int			phase;
	uint64		epoch;
	raft_time	phase_since;	/* as observed by this member */
	uint64		switchover;		/* serial of the running one; 0 = none */
	raft_time	switchover_since;
	raft_time	schedule_ahead_at;	/* when a scheduled time had last not come */
	uint32		backoff_steps;
	raft_time	backoff_since;
	raft_time	transferred_at;
	raft_time	leaseless_since;	/* as the primary, it has sought another
									 * leader since then; 0 = it does not */
	raft_index	deposing_index; /* its BEGIN_EPOCH may be in the log up to
								 * this index */
	PgraftRemovalCheck round;	/* in which it observes the future voters */
	uint32		task_holders;	/* a bit for each member of the document that
								 * has a task's turn, */
	raft_time	task_holders_since; /* and when that last changed */
	uint32		without_room;	/* a bit for each that asks for a repair
								 * without room, */
	raft_time	without_room_since; /* and when the last one began */
} PgraftPolicyLeadership;

typedef struct PgraftPolicyLease
{
	int64		last_step;		/* boottime */
	raft_time	last_clock;		/* the engine's clock at that time */
	raft_time	untrusted_until;	/* leases that end earlier may be from
									 * before a suspension */
	raft_id		queried_leader; /* leader with the pending request; 0 = none */
	raft_term	queried_term;
	int64		queried_at;		/* boottime, like the next two */
	int64		answered_at;	/* when the answered request was sent */
	int64		confirmed_at;	/* the same, once its index is applied */
	raft_index	answered_index;
} PgraftPolicyLease;

/* The lease of the last primary whose epoch has ended. */
typedef struct PgraftPolicyOldLease
{
	uint64		epoch;
	raft_time	ends_at;		/* at the latest; 0 = it has ended */
	raft_time	granted_by;		/* on the leader: no lease has started later;
								 * 0 = not known */
} PgraftPolicyOldLease;

typedef struct PgraftPolicyProposal
{
	int			kind;			/* of the last command; 0 = none */
	uint32		member;
	uint64		variant;		/* the fault of a FAULT command, or the serial
								 * of a turn */
	int			phase;			/* of the document at that time */
	uint64		epoch;
	uint64		switchover;
	raft_term	term;
	raft_time	at;
} PgraftPolicyProposal;

/* This server's last task. */
typedef struct PgraftPolicyTask
{
	uint64		id;				/* 0 = it has had none since it started */
	raft_time	since;			/* when it arrived, or the server started */
	raft_time	granted_at;		/* the last time; 0 = never */
	raft_time	delay_ends_at;	/* 0 = it is not merely delayed */
	int			turn;			/* PgraftTaskKind that the document should
								 * have */
	uint64		wal_lsn;		/* the end of the server's WAL, */
	raft_time	advanced_at;	/* and when that last changed */
	PgraftStopDecision decision;
} PgraftPolicyTask;

typedef struct PgraftPolicy
{
	raft_time	last_step;
	raft_time	awake_since;	/* end of this member's last own pause */
	raft_id		last_leader;	/* the last leader that this member knew */
	raft_time	primary_alive;	/* last sign of life at any walreceiver */
	uint64		unrefused_epoch;	/* the last one whose promoted primary did
									 * not refuse this member throughout */
	raft_time	irreplaceable_at;	/* when the others last could not replace
									 * this server */
	uint64		timeouts_epoch; /* in which its own timeouts were recorded */
	uint64		assigned_epoch; /* the last one with a chosen member, */
	raft_time	assigned_at;	/* and when this member learned of the choice */
	PgraftPolicyLeadership leading;
	PgraftPolicyLease lease;
	PgraftPolicyOldLease old_lease;
	PgraftPolicyProposal proposed;
	PgraftPolicyTask task;
	struct raft_change vote_changes[RAFT_MAX_MEMBERS];	/* of the last step */

	/* health messages */
	PgraftPolicyHeard heard[RAFT_MAX_MEMBERS];
	PgraftHealthMessage sent;
	raft_time	sent_at;

	/* the best candidacy, and since when it has been the best */
	int			advised_kind;
	uint32		advised_member;
	raft_time	advised_since;

	/* its own health */
	raft_index	durable_index;	/* of the consensus log */
	raft_time	durable_at;		/* when that last advanced */
	uint64		earlier_lsn;	/* acknowledged_lsn at the last two samples */
	uint64		later_lsn;
	raft_time	sampled_at;
	raft_time	prompt_at;		/* when its standbys were last not late */
	raft_time	dry_run_at;		/* when its last dry run began */
	PgraftHaResignCommand resignation;

	/* the current or last outage */
	raft_time	worked_at;		/* when a primary last seemed to work */
	raft_time	contact_at;		/* last contact while there was a primary */
	raft_time	contact_since;	/* start of the uninterrupted contact */
	bool		is_alarmed;		/* in the last step */
	bool		is_vacant;
	uint64		outage_epoch;	/* the epoch that ended it */
	raft_time	outage;
} PgraftPolicy;

/* Runs one step of the cluster policy, and fills *actions.  It proposes at most one command. */
extern void pgraft_policy_step(PgraftPolicy *policy, const PgraftPolicyInput *input,
							   PgraftPolicyActions *actions);

/* Records a health message from member `from`.  If all slots are in use, it replaces the oldest message. */
extern void pgraft_policy_hear(PgraftPolicy *policy, raft_id from,
							   const PgraftHealthMessage *health_message, raft_time now);

/*
 * Returns whether this leader may answer a read request from member `from`.  The answer gives a
 * primary its lease, so it is withheld if the leader has not heard from that primary recently, or
 * has proposed to replace it.  `input` is that of the last step.
 */
extern bool pgraft_policy_may_answer(const PgraftPolicy *policy, const PgraftPolicyInput *input,
									 raft_id from, raft_time now);

/*
 * Fills the last health message of a primary whose worker exits.  It announces a shutdown, and spares the
 * successor the wait for the lease unless the server may resume.  Returns false if this member has nothing to
 * say.  The host must first end the lease.  `input` is that of the last step.
 */
extern bool pgraft_policy_last_message(const PgraftPolicyInput *input, PgraftHealthMessage *health_message);

/* Records the leader's answer to the last lease request.  If `good`, the log is committed up to `index`. */
extern void pgraft_policy_lease_answered(PgraftPolicy *policy, bool good, raft_index index);

/*
 * Records that the last step's command or leadership transfer failed to start, and requests an
 * early step.
 */
extern void pgraft_policy_not_sent(PgraftPolicy *policy, const PgraftPolicyInput *input,
								   PgraftPolicyActions *actions);

/*
 * Returns the role that standby sites give a member: RAFT_VOTER at the primary's site, and
 * RAFT_LEARNER elsewhere.  Returns RAFT_ROLE_NONE if the member keeps whatever role it has.
 */
extern int	pgraft_policy_site_role(const PgraftHaDocument *document, const struct raft_member *member);

/* ----------------------------------------------------------------
 * Decisions that other processes make, on a server that is out of recovery
 * ----------------------------------------------------------------
 */
typedef enum PgraftAdmit
{
	PGRAFT_ADMIT_SERVE,
	PGRAFT_ADMIT_WAIT,			/* the lease may return */
	PGRAFT_ADMIT_REFUSE,		/* statements and connections get errors */
	PGRAFT_ADMIT_DISMISS		/* and sessions are terminated */
} PgraftAdmit;

typedef struct PgraftLeaseState
{
	bool		has_lease;
	bool		superseded;		/* it has resigned, or another epoch has begun */
	bool		replaceable;
	raft_time	missed_for;		/* since a process first found no lease */
	raft_time	wait_limit;
} PgraftLeaseState;

/* Returns whether sessions are served, wait, get errors or are terminated, given the state of the lease. */
extern PgraftAdmit pgraft_policy_admit(const PgraftLeaseState *state);

/*
 * Returns the reason why server `id`, which was promoted as `promotion` describes, must become a
 * standby.  Returns NULL if it need not.  Losing the lease is not a reason: the server then remains
 * a fenced primary until the document shows another epoch.
 */
extern const char *pgraft_policy_demotion(const PgraftHaDocument *document, uint32 id,
										  const PgraftHaWalEnd *promotion);

/* What a member knows of its own WAL. */
typedef struct PgraftOwnWal
{
	uint64		end;			/* of the records that can be read */
	uint64		confirmed;		/* end of the last record that it had on disk */
	bool		overwritten;	/* it has left recovery before that record,
								 * and has written new WAL there */
} PgraftOwnWal;

/* Returns whether the member has less WAL than it once confirmed, or has overwritten confirmed WAL. */
extern bool pgraft_policy_has_lost_wal(const PgraftOwnWal *wal);

/*
 * Returns whether member `id` may report this WAL, stream with it, or be the primary.  That is the
 * case if it has lost no WAL, or if an operator has forced a failover to it.
 */
extern bool pgraft_policy_wal_counts(const PgraftHaDocument *document, uint32 id, const PgraftOwnWal *wal);

#endif							/* PGRAFT_POLICY_H */
