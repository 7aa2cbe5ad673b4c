/*-------------------------------------------------------------------------
 *
 * shmem.h
 *	  What the consensus worker and the backends share: the status block, the
 *	  request queue, the root of the key-value store.
 *
 * Status: written by the worker alone, read by anybody without a lock through
 * a sequence counter (pgraft_read_status, pgraft_read_members).  After a crash
 * reinitialisation everything is zero: worker_pid = 0, no leader, store not
 * loaded.
 *
 * Requests: a backend fills a PgraftCall and calls pgraft_call(), which waits
 * on the backend's latch, can be cancelled at any time, and raises the error
 * that belongs to the result.  Nothing in here may be called in the postmaster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SHMEM_H
#define PGRAFT_SHMEM_H

#include "datatype/timestamp.h"
#include "pgraft/advice.h"
#include "pgraft/clocks.h"
#include "pgraft/net.h"
#include "pgraft/raft.h"
#include "pgraft/storage.h"
#include "pgraft/version.h"

/* ----------------------------------------------------------------
 * Status
 * ----------------------------------------------------------------
 */
typedef enum PgraftWorkerState
{
	PGRAFT_WORKER_STOPPED = 0,	/* zeroed memory, or the worker has ended */
	PGRAFT_WORKER_STARTING,
	PGRAFT_WORKER_BLANK,		/* not initialised: waits for init or
								 * invitation */
	PGRAFT_WORKER_RUNNING,
	PGRAFT_WORKER_REMOVED,		/* the cluster removed this member */
	PGRAFT_WORKER_FAILED		/* see failure; it will not act any more */
} PgraftWorkerState;

/* Returns "stopped", "starting", "blank", "running", "removed" or "failed". */
extern const char *pgraft_worker_state_name(int state);

typedef struct PgraftStatus
{
	int			worker_state;	/* PgraftWorkerState */
	int			worker_pid;		/* 0 = none */
	bool		is_taken_over;	/* it has stopped for another site's takeover */
	bool		replaced;		/* it has stopped for another cluster: one
								 * from "recover", or the claimant's */
	uint32		rolled_back;	/* a member that is catching up after a
								 * rollback; 0 = none is known */
	uint32		conflicts_with; /* one with another history; 0 = none */
	uint32		claimed_id;		/* the member that another cluster expects
								 * here; 0 = none */
	char		claimant[RAFT_ADDRESS_SIZE];	/* that cluster's leader */
	char		failure[512];	/* worker_state FAILED, or the last refusal to
								 * start; "" = none */
	raft_u64	cluster_uid;
	char		name[RAFT_NAME_SIZE];	/* own */
	struct raft_status raft;
	int			store_loaded;	/* boolean: the key-value store may be read */
	int			num_nodes;		/* members of the current configuration */
	int			num_voters;
	bool		reaches_majority;	/* it is connected to a majority of the
									 * voters, even without a leader */
	bool		pending_restart;	/* a setting waits for a restart, as of
									 * the worker's last reload */
	PgraftAdvice advice;
	uint64		config_index;
	TimestampTz started_at;		/* of the worker */
	raft_time	began;			/* pgraft_monotonic_ms() when the server or
								 * the worker started, or the member began to
								 * take part; 0 = the worker has ended */
	raft_time	missed_since;	/* pgraft_monotonic_ms() when a leader was
								 * last known, or the worker began to wait for
								 * one; 0 = not waiting */
	raft_time	confirmed_at;	/* pgraft_monotonic_ms() when a majority was
								 * last heard, as leader or through one; 0 =
								 * never */
	raft_time	primary_seen;	/* the same for a primary that worked; at
								 * first, when the worker started */
	TimestampTz reset_at;
	TimestampTz leader_since;	/* when the current leader became known; 0 =
								 * none */
	uint64		leader_changes;
	uint64		proposals;		/* commands proposed by this leader */
	uint64		proposals_committed;	/* and applied with their term */
	uint64		proposals_forwarded;	/* sent to the leader by this follower */
	uint64		proposal_bytes;
	uint64		proposals_failed;	/* refused or outcome unknown */
	uint64		commits[PGRAFT_FSYNC_BUCKETS];	/* this server's commands, by
												 * the time from when the
												 * worker took each until it
												 * was applied; buckets as in
												 * storage.h */
	uint64		commit_us;		/* of all of them */
	uint64		messages_dropped;	/* the disk being too far behind for more */
	uint64		batches;		/* raft_propose() calls */
	uint64		entries_applied;
	uint64		reads_linearizable;
	uint64		snapshots_taken;
	uint64		snapshots_installed;
	uint64		loop_turns;
	raft_time	turned_at;		/* pgraft_monotonic_ms() of the newest one */
	uint64		queue_depth;	/* requests submitted and not answered */
	uint64		pending_write_bytes;	/* handed to the flush thread */
	PgraftStorageStats storage;
	PgraftNetStats net;
} PgraftStatus;

typedef struct PgraftMemberStatus
{
	struct raft_member member;
	int			has_progress;	/* boolean: this member leads, progress is
								 * known */
	struct raft_peer_status progress;
	int64		lag_bytes;		/* -1 = not known */
	raft_time	lag_since;		/* pgraft_monotonic_ms() when the first entry
								 * that it lacks was there; 0 = lacks nothing */
	TimestampTz last_contact;	/* 0 = never; a frame from it, or the end of
								 * our connection */
	int			format_version; /* the greatest that it can read (version.h) */
	char		release[PGRAFT_RELEASE_SIZE];	/* "" = not known */
	raft_time	election_timeout;	/* its setting; 0 = not known */
	int			has_net;		/* boolean: false for this member itself */
	PgraftNetPeerStats net;
} PgraftMemberStatus;

typedef struct PgraftMembers
{
	int			n_members;
	PgraftMemberStatus members[RAFT_MAX_MEMBERS];
	PgraftClocks clocks;
} PgraftMembers;

/* Copies the status block consistently, without a lock.  Any backend may call it. */
extern void pgraft_read_status(PgraftStatus *status);

/* Copies the list of members in the same way. */
extern void pgraft_read_members(PgraftMembers *members);

/* Returns the palloc'd name of a member, or "member ID" if there is no such member. */
extern char *pgraft_member_name(uint32 id);

/* Returns the monotonic clock in milliseconds.  All millisecond times in the status use it. */
extern raft_time pgraft_monotonic_ms(void);

/*
 * Returns whether this member is the leader and has recently heard from a majority.  Does not copy the
 * status.
 */
extern bool pgraft_status_is_leader(void);

/* Returns the applied index without copying the status. */
extern uint64 pgraft_status_applied_index(void);

/* ---- cluster_date.c ---- */

/*
 * Returns the date of the members' majority, in microseconds since the Unix epoch.  If nobody can tell whose
 * clock is right, it is that of the slowest.
 */
extern int64 pgraft_cluster_date(void);

/* Returns the same by a comparison that the caller has. */
extern int64 pgraft_date_by(const PgraftClocks *clocks);

/* ---- resilience.c ---- */

/*
 * Returns whether a majority was heard from recently, so that this server's view of the cluster is
 * current.
 */
extern bool pgraft_is_confirmed(const PgraftStatus *status);

typedef enum PgraftMajority
{
	PGRAFT_MAJORITY_PRESENT,	/* as pgraft_is_confirmed() */
	PGRAFT_MAJORITY_AWAITED,	/* this server has just started, and is
								 * looking for the others */
	PGRAFT_MAJORITY_MISSING,
	PGRAFT_MAJORITY_LOST		/* missing for so long that an operator must
								 * act */
} PgraftMajority;

/* Returns whether a majority is present, still awaited after a start, missing or lost. */
extern PgraftMajority pgraft_find_majority(const PgraftStatus *status);

/* Returns "present", "awaited", "missing" or "lost". */
extern const char *pgraft_majority_name(PgraftMajority majority);

/* Returns whether a member has answered this server recently. */
extern bool pgraft_member_answers(const PgraftStatus *status, const PgraftMemberStatus *member);

/* Returns whether this server's document is from before its start, and a majority may yet update it. */
extern bool pgraft_awaits_document(void);

/* ---- shmem.c ---- */
/*
 * Waits on the status change condition variable until the applied index is at
 * least `index` (pass 0 and leader = true to wait for a known leader instead).
 * Returns false after timeout_ms.
 */
extern bool pgraft_wait_for_status(uint64 index, bool leader, int timeout_ms);

/*
 * Returns the format version of the cluster (version.h), which decides what commands and fields may be
 * used.  While a server replays its log after a start, this is the version that it knew when it
 * stopped.
 */
extern int	pgraft_cluster_format_version(void);

/* Wakes the consensus worker.  Returns false if there is none. */
extern bool pgraft_wake_worker(void);

/* Publishes the format version of the cluster. */
extern void pgraft_set_cluster_format_version(int format_version);

/* Requests that the worker reset its counters to zero, and reset_at to the current time. */
extern void pgraft_reset_statistics(void);

/* Raises error 55000 unless the library was preloaded. */
extern void pgraft_require_preloaded(void);

/* ---- advice_hint.c ---- */

/* Returns whether the majority has been missing for long, and nothing suggests that it works elsewhere. */
extern bool pgraft_is_majority_lost(const PgraftStatus *status);

/* Returns status->advice as a hint.  The majority must be lost, unless the advice is a forced failover. */
extern char *pgraft_advice_hint(const PgraftStatus *status);

/* The same for a failover that lacks reports although no member is missing. */
extern char *pgraft_uncounted_hint(const PgraftStatus *status);

/* Returns a sentence about the promotion of member `chosen`, or NULL if nothing is known of its progress. */
extern char *pgraft_describe_promotion(const PgraftAdvice *advice, uint32 chosen);

/* Returns what an operator can do about that promotion, or NULL if waiting is enough. */
extern char *pgraft_promotion_hint(const PgraftAdvice *advice, uint32 chosen);

/* Adds a hint for a cluster without a leader.  Use it inside ereport(). */
extern int	pgraft_hint_no_leader(void);

/* ----------------------------------------------------------------
 * Requests
 * ----------------------------------------------------------------
 */
typedef enum PgraftRequestKind
{
	PGRAFT_REQUEST_INIT = 1,	/* flag out: true = made a cluster now;
								 * argument 1: also where a member lost its
								 * directory */
	PGRAFT_REQUEST_PROPOSE,		/* data = command (command.h); returns once
								 * applied on THIS member */
	PGRAFT_REQUEST_READ_BARRIER,	/* returns once this member has applied
									 * everything committed before the call */
	PGRAFT_REQUEST_ADD_MEMBER,	/* data = struct raft_member */
	PGRAFT_REQUEST_REMOVE_MEMBER,	/* argument = id, argument2 = flags
									 * (removal.h) */
	PGRAFT_REQUEST_UPDATE_MEMBER,	/* data = struct raft_member */
	PGRAFT_REQUEST_PROMOTE_MEMBER,	/* argument = id */
	PGRAFT_REQUEST_TRANSFER,	/* argument = id, 0 = best */
	PGRAFT_REQUEST_STEP_DOWN,	/* leader anywhere: forwarded */
	PGRAFT_REQUEST_SNAPSHOT,	/* local; index out */
	PGRAFT_REQUEST_LOG_READ,	/* local; argument = first index, argument2 =
								 * last; reply = records of
								 * PgraftLogReadRecord */
	PGRAFT_REQUEST_CHANGE_MEMBERS,	/* data = array of struct raft_change; all
									 * of them or none; argument2 = flags
									 * (removal.h) */
	PGRAFT_REQUEST_WHO_IS,		/* between members only (sponsor.c); argument
								 * = id */
	PGRAFT_REQUEST_RECOVER,		/* local: a new cluster of this member alone */
	PGRAFT_REQUEST_TASK,		/* argument = id of the target member,
								 * argument2 = PgraftTaskKind (task.h); index
								 * out = id of the task */
	PGRAFT_REQUEST_STORE_QUOTA, /* between members only (store_quota.c);
								 * argument = bytes of the sender's store */
	PGRAFT_REQUEST_HEALTH_MESSAGE,	/* between members only; data =
									 * PgraftHealthMessage */
	PGRAFT_REQUEST_QUERY_CONFIRMED, /* between members only
									 * (standby_decoding.c) */
	PGRAFT_REQUEST_CONFIRMED,	/* the answer */
	PGRAFT_REQUEST_LAST_COMMIT, /* queries the primary (last_commit.c); index
								 * out = position in its WAL */
	PGRAFT_REQUEST_POSITION_REPORT, /* between members only
									 * (position_report.c) */
	PGRAFT_REQUEST_SITE_LAG,	/* between members only (site_lag.c) */
	PGRAFT_REQUEST_PREWARM,		/* between members only (prewarm_messages.c) */
	PGRAFT_REQUEST_MARKS		/* between members only (rollback.c) */
} PgraftRequestKind;

/* These numbers are sent between members, so they are never reused. */
typedef enum PgraftResult
{
	PGRAFT_RESULT_OK = 0,
	PGRAFT_RESULT_NOT_INITIALIZED,	/* 55000 */
	PGRAFT_RESULT_NO_WORKER,	/* 57P03 */
	PGRAFT_RESULT_NOT_LEADER = 4,	/* internal between workers: try another
									 * member */
	PGRAFT_RESULT_UNKNOWN,		/* 40003 outcome unknown */
	PGRAFT_RESULT_TOO_LARGE,	/* 54000 */
	PGRAFT_RESULT_INVALID,		/* 22023 */
	PGRAFT_RESULT_MEMBER_EXISTS,	/* 42710 */
	PGRAFT_RESULT_UNKNOWN_MEMBER,	/* 42704 */
	PGRAFT_RESULT_CHANGE_PENDING,	/* 55006 */
	PGRAFT_RESULT_LAST_VOTER,	/* 55000 */
	PGRAFT_RESULT_TOO_MANY,		/* 54000 */
	PGRAFT_RESULT_UNREACHABLE,	/* 08001 the address to add does not answer */
	PGRAFT_RESULT_BUSY,			/* 53400 queue full */
	PGRAFT_RESULT_NO_SPACE,		/* 53100 */
	PGRAFT_RESULT_COMPACTED,	/* 22023: older than the log */
	PGRAFT_RESULT_REMOVED,		/* 55000 this member was removed */
	PGRAFT_RESULT_SHUTDOWN,		/* 57P01 */
	PGRAFT_RESULT_NOT_LISTENING,	/* 55000 port taken, bad certificate */
	PGRAFT_RESULT_FAILED,		/* XX000/58030, detail says what */
	PGRAFT_RESULT_BEHIND,		/* 55000 the member to add did not catch up */
	PGRAFT_RESULT_STORE_FULL,	/* 53400 */
	PGRAFT_RESULT_LOST,			/* 55000 a member without its consensus
								 * directory */
	PGRAFT_RESULT_NOT_ALONE,	/* 55000 recovery of a cluster that works */
	PGRAFT_RESULT_REFUSED,		/* 55000 a member does not do its task, detail
								 * says why */
	PGRAFT_RESULT_AWAY,			/* 57P03 the target member does not answer */
	PGRAFT_RESULT_LOSES_MAJORITY,	/* 55000 a removal is refused */
	PGRAFT_RESULT_LOSES_COMMITS,	/* 55000 the same */
	PGRAFT_RESULT_FOREIGN,		/* 08001 the server to add has another cluster */
	PGRAFT_RESULT_NAME_TAKEN	/* 42710 */
} PgraftResult;

typedef struct PgraftCall
{
	/* in */
	PgraftRequestKind kind;
	uint64		argument;
	uint64		argument2;
	const void *data;
	size_t		length;
	const struct PgraftAuditRecord *record; /* NULL, or what the audit trail
											 * gets after a success */
	int			timeout_ms;		/* 0 = pgraft.request_timeout */
	bool		may_be_away;	/* PGRAFT_RESULT_AWAY is no error */
	/* out */
	PgraftResult result;
	uint64		index;			/* log index of the proposal, and the like */
	uint64		value;			/* apply result: revision and the like */
	int			flag;			/* apply result: succeeded, existed, ... */
	char	   *reply;			/* palloc'd in the caller's context; NULL =
								 * none */
	size_t		reply_length;
	char		detail[256];
} PgraftCall;

/*
 * Sends a request to the consensus worker and waits for the answer.  Raises an error for any result
 * other than OK, unless the call accepts it.
 */
extern void pgraft_call(PgraftCall *call);

/* LOG_READ's reply: these, each followed by `length` bytes padded to 8. */
typedef struct PgraftLogReadRecord
{
	uint64		index;
	uint64		term;
	int32		type;			/* enum raft_entry_type */
	uint32		length;
} PgraftLogReadRecord;

/* ----------------------------------------------------------------
 * Area shared for payloads and the key-value store
 * ----------------------------------------------------------------
 */
struct dsa_area;

/* Returns the DSA area, and attaches to it for the life of the process on first use. */
extern struct dsa_area *pgraft_dsa(void);

#endif							/* PGRAFT_SHMEM_H */
