/*-------------------------------------------------------------------------
 *
 * policy.h
 *	  The decisions of HA mode (src/policy): when the primary is replaced, how long it may
 *	  work alone, and what its sessions do meanwhile.
 *
 * Pure: observations and time go in, proposals come out.  The consensus worker is one host, the
 * simulator in test/ha_sim another.  sync_policy.h has the decisions about the sync set.
 *
 * Three kinds of evidence replace a primary:
 *
 *	dead	its process is gone, or it was restarted: at once
 *	silent	nothing comes from it, by any path: after the failover timeout
 *	unhealthy	it answers but cannot work: it resigns after the stall timeout, if a healthy
 *			member has every acknowledged commit
 *
 * One turn of a host, on every member:
 *
 *	pgraft_policy_hear()			for each health message that has arrived
 *	pgraft_policy_may_answer()		for each question that has arrived
 *	pgraft_policy_lease_answered()	if the leader has answered the last question
 *	pgraft_policy_step()			after the engine's updates; then carry out the actions
 *
 * Times are the engine's monotonic milliseconds, and 0 means "never" or "not now".  Only leases
 * use a second clock, which runs on while the machine is suspended.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_POLICY_H
#define PGRAFT_POLICY_H

#include "pgraft/ha_document.h"

/* ----------------------------------------------------------------
 * Health messages
 *
 * A health message is what a member tells all others of its server, outside the log: a member whose disk
 * hangs can still send one.  Health messages flow only while some member is alarmed.
 * ----------------------------------------------------------------
 */
#define PGRAFT_HEALTH_MESSAGE_NEVER 0xFFFFFFFFu
#define PGRAFT_HEALTH_MESSAGE_MAX_BYTES (40 + 8 * PGRAFT_HA_MAX_MEMBERS)

typedef struct PgraftHealthMessagePort
{
	uint32		member;
	uint32		missed_for;		/* ms for which its PostgreSQL port has not
								 * answered the sender; 0 = it answers */
} PgraftHealthMessagePort;

typedef struct PgraftHealthMessage
{
	bool		alarmed;		/* the sender wants everybody's health
								 * messages */
	int			fault;			/* PgraftHaCause that it observes in itself */
	uint32		faulty_for;		/* ms */
	uint32		primary_heard_ago;	/* ms since its walreceiver got a message,
									 * or PGRAFT_HEALTH_MESSAGE_NEVER */
	uint32		worked_ago;		/* ms since it last knew of a working primary,
								 * or PGRAFT_HEALTH_MESSAGE_NEVER */
	uint64		wal_epoch;		/* what WAL it has as a standby; 0 = none */
	uint64		wal_lsn;
	int			n_ports;		/* those that it has tried */
	PgraftHealthMessagePort ports[PGRAFT_HA_MAX_MEMBERS];
	bool		starts_sessions;	/* it has started one within the stall
									 * timeout */
} PgraftHealthMessage;

/* encode writes at most PGRAFT_HEALTH_MESSAGE_MAX_BYTES.  decode returns false for malformed bytes. */
extern size_t pgraft_health_message_encode(const PgraftHealthMessage *health_message, unsigned char *buffer);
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
	bool		refused;		/* nobody listens there */
	raft_time	last_frame;		/* when it last sent anything */
	raft_time	last_up;		/* when our connection to it broke */
	raft_time	up_since;		/* when the newest one was made */
	raft_time	election_timeout;	/* its setting; 0 = not known */
	bool		port_tried;		/* a recent probe of its PostgreSQL port has
								 * ended */
	raft_time	port_missed_since;	/* begin of the first probe that failed
									 * since the last good one */
} PgraftPolicyPeer;

/* How far an unhealthy primary has got.  Unless NONE, it is fenced and acknowledges no commit. */
typedef enum PgraftResignation
{
	PGRAFT_RESIGNATION_NONE = 0,
	PGRAFT_RESIGNATION_DRY_RUN, /* it waits for a successor to catch up, and
								 * may continue */
	PGRAFT_RESIGNATION_FINAL	/* RESIGN may be in the log */
} PgraftResignation;

/* This member's PostgreSQL server.  All zeros without HA mode. */
typedef struct PgraftPolicyServer
{
	bool		managed;		/* it runs in HA mode */
	uint64		promoted_epoch; /* it serves as the primary of that epoch */
	uint64		promoted_tag;
	uint64		leased_epoch;	/* it has had a lease for that epoch since it
								 * started */
	int			resignation;	/* PgraftResignation, as last carried out */
	uint64		acknowledged_lsn;	/* end of its newest acknowledged commit;
									 * read after `resignation` */
	bool		standbys_late;	/* commits wait for standbys that confirm
								 * nothing */
	uint64		wal_epoch;		/* what WAL it has as a standby */
	uint64		wal_lsn;
	raft_time	primary_heard;	/* last message to its walreceiver */
	raft_time	disk_stuck_since;	/* a write has been waiting since then,
									 * and none to that disk has completed */
	raft_time	postmaster_stuck_since; /* it has not served a signal since */
	raft_time	full_since;		/* a disk has had no space since then */
	bool		consensus_disk_is_full; /* that of the consensus directory */
	raft_time	log_blocked_since;	/* the pipe of the server log is full, and
									 * nothing was read from it since then */
	raft_time	session_started_at; /* by a client or by the probe */
	raft_time	no_sessions_since;	/* every probe has failed since then, and
									 * no client has started a session */
} PgraftPolicyServer;

typedef struct PgraftPolicyInput
{
	raft_time	now;			/* of the engine's last tick */
	int64		boottime;		/* microseconds of the leases' clock, read
								 * before `clock` */
	raft_time	clock;			/* the engine's clock, read for this step */
	int64		date;			/* microseconds since the Unix epoch */
	const struct raft *raft;
	const PgraftHaDocument *document;
	bool		loaded;			/* the document is as new as the cluster's was
								 * when this process started */
	bool		log_is_full;	/* no space for the consensus log */
	raft_time	election_timeout;	/* the four settings of this member */
	raft_time	heartbeat_interval;
	raft_time	failover_timeout;
	raft_time	stall_timeout;
	PgraftPolicyServer server;
	int			n_peers;
	PgraftPolicyPeer peers[RAFT_MAX_MEMBERS];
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
	const char *remark;			/* why, for the server log; may be NULL */

	/* raft_transfer(); call pgraft_policy_not_sent() if it is refused */
	bool		transfers;
	raft_id		transfer_target;	/* 0 = any, because this leader has no
									 * lease */

	/* the lease of this server, in this order */
	int			resignation;	/* PgraftResignation to carry out */
	bool		ends_lease;		/* lower it to the present */
	int64		lease_until;	/* raise it to that boottime; 0 = no change */
	bool		queries_leader; /* for a linearizable read; this replaces the
								 * last question */

	/* for pgraft_policy_admit() and the sync policy */
	bool		superseded;
	bool		replaceable;
	bool		others_are_majority;	/* those not known to be down */
	raft_time	wait_limit;
	bool		keeps_standbys;

	/* for health */
	int			fault;			/* PgraftHaCause of this server */
	uint32		unreached;		/* a member whose port this one cannot reach */

	/*
	 * While alarmed, probe ports more often, and have the walreceiver ask for
	 * a keepalive message with each health message.
	 */
	bool		alarmed;
	bool		sends_health_message;	/* to every other member */
	PgraftHealthMessage health_message;
} PgraftPolicyActions;

/* ----------------------------------------------------------------
 * What the policy remembers.  All zeros at the start of a process; private to src/policy.
 * ----------------------------------------------------------------
 */
typedef struct PgraftPolicyHeard
{
	raft_id		from;			/* 0 = this place is free */
	raft_time	at;
	raft_time	fault_heard_at; /* its last health message with a fault */
	PgraftHealthMessage health_message;
} PgraftPolicyHeard;

typedef struct PgraftPolicyLeadership
{
	raft_term	term;			/* 0 = does not lead */
	raft_time	since;
	raft_id		silent_leader;	/* elected because of its silence; 0 = nobody */
	int			phase;
	uint64		epoch;
	raft_time	phase_since;	/* seen here */
	uint64		switchover;		/* serial of the one under way; 0 = none */
	raft_time	switchover_since;
	uint32		backoff_steps;
	raft_time	backoff_since;
	raft_time	transferred_at;
	raft_index	deposing_index; /* its BEGIN_EPOCH may be in the log up to
								 * there */
} PgraftPolicyLeadership;

typedef struct PgraftPolicyLease
{
	int64		last_step;		/* boottime */
	raft_time	untrusted_until;	/* leases that end earlier may be from
									 * before a suspension */
	raft_id		asked;			/* as a follower; 0 = no question is open */
	raft_term	queried_term;
	int64		queried_at;		/* boottime, like the next two */
	int64		answered_at;	/* when the answered question was asked */
	int64		confirmed_at;	/* the same, once its index is applied */
	raft_index	answered_index;
} PgraftPolicyLease;

typedef struct PgraftPolicyProposal
{
	int			kind;			/* of the last command; 0 = none */
	uint32		member;
	int			phase;			/* of the document at that time */
	uint64		epoch;
	uint64		switchover;
	raft_term	term;
	raft_time	at;
} PgraftPolicyProposal;

typedef struct PgraftPolicy
{
	raft_time	last_step;
	raft_time	awake_since;	/* end of this member's last own pause */
	raft_id		last_leader;	/* before this member led */
	raft_time	primary_alive;	/* last sign of life at any walreceiver */
	raft_time	irreplaceable_at;	/* when the others last could not elect */
	uint64		timeouts_epoch; /* in which its own timeouts were recorded */
	PgraftPolicyLeadership leading;
	PgraftPolicyLease lease;
	PgraftPolicyProposal proposed;

	/* health messages */
	PgraftPolicyHeard heard[RAFT_MAX_MEMBERS];
	PgraftHealthMessage sent;
	raft_time	sent_at;

	/* its own health */
	raft_index	durable_index;	/* of the consensus log */
	raft_time	durable_at;		/* when that last advanced */
	uint64		earlier_lsn;	/* what it had acknowledged a moment ago */
	uint64		later_lsn;
	raft_time	sampled_at;
	raft_time	dry_run_at;		/* when its last dry run began */
	PgraftHaResignCommand resignation;

	/* the outage under way, or the last one */
	raft_time	worked_at;		/* when a primary last seemed to work */
	raft_time	contact_at;		/* last contact while there was a primary */
	raft_time	contact_since;	/* without a gap */
	bool		is_vacant;
	uint64		outage_epoch;	/* which ended it */
	raft_time	outage;
} PgraftPolicy;

extern void pgraft_policy_step(PgraftPolicy *policy, const PgraftPolicyInput *input,
							   PgraftPolicyActions *actions);
extern void pgraft_policy_hear(PgraftPolicy *policy, raft_id from,
							   const PgraftHealthMessage *health_message, raft_time now);

/*
 * Returns whether this leader may answer a question of member `from`, and so give it a lease.  `input`
 * is that of the last step.
 */
extern bool pgraft_policy_may_answer(const PgraftPolicy *policy, const PgraftPolicyInput *input,
									 raft_id from, raft_time now);

/* The leader has answered the last question: the log is committed up to `index`, if `good`. */
extern void pgraft_policy_lease_answered(PgraftPolicy *policy, bool good, raft_index index);

/* The command or the transfer of the last step did not happen.  A later step retries it. */
extern void pgraft_policy_not_sent(PgraftPolicy *policy, const PgraftPolicyInput *input,
								   PgraftPolicyActions *actions);

/* ----------------------------------------------------------------
 * Decisions that other processes take, on a server that is out of recovery
 * ----------------------------------------------------------------
 */
typedef enum PgraftAdmit
{
	PGRAFT_ADMIT_SERVE,
	PGRAFT_ADMIT_WAIT,			/* the lease may return */
	PGRAFT_ADMIT_REFUSE,		/* statements and connections get errors */
	PGRAFT_ADMIT_DISMISS		/* and sessions end */
} PgraftAdmit;

typedef struct PgraftLeaseState
{
	bool		has_lease;
	bool		superseded;		/* it has given up its role, or another epoch
								 * has begun */
	bool		replaceable;
	raft_time	missed_for;		/* since somebody first missed the lease */
	raft_time	wait_limit;
} PgraftLeaseState;

extern PgraftAdmit pgraft_policy_admit(const PgraftLeaseState *state);

/*
 * Returns why server `id`, which was promoted with this WAL, must become a standby, or NULL.  It
 * stays a fenced primary for as long as the document knows no other epoch.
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

extern bool pgraft_policy_has_lost_wal(const PgraftOwnWal *wal);

/* Whether member `id` may report this WAL, follow a primary with it, or be the primary. */
extern bool pgraft_policy_wal_counts(const PgraftHaDocument *document, uint32 id, const PgraftOwnWal *wal);

#endif							/* PGRAFT_POLICY_H */
