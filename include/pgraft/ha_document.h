/*-------------------------------------------------------------------------
 *
 * ha_document.h
 *	  The cluster document: which member is the PostgreSQL primary, and everything needed to
 *	  replace it without losing an acknowledged commit.  See src/document/README.md.
 *
 * The document is a replicated state machine.  It changes only when a committed PgraftHaCommand is
 * applied, in log order, so it is identical on every member.  The code is pure: it uses no clock,
 * setting, allocation or server code, and is also compiled into the unit tests.  Times come with
 * the commands.
 *
 * Terms
 *	epoch		one attempt to have a primary.  A server accepts writes only as the
 *				primary of the newest epoch.
 *	data member	a member whose PostgreSQL server can become the primary, and that has
 *				announced itself with MEMBER.  Witnesses never do.
 *	sync set	(S, k), where S are data members including the primary.  An acknowledged
 *				commit is durable on the primary and on k others of S, so the reports of
 *				|S| - k members of S cover every acknowledged commit.  While a set is
 *				being replaced, two are in force, and the reports must cover both.
 *	mode		quorum: k is lowered by committed commands when standbys are lost.
 *				strict: k is not lowered, and commits wait.  async: k = 0, and a failover
 *				may choose a member that is at most maximum_lag bytes behind the primary's
 *				last recorded position.
 *	report		a sealed member's statement that it has the WAL of epoch `wal_epoch` up to
 *				`lsn`, and will never again confirm WAL of an older epoch.
 *	floor		the end of a commit that the sync set has confirmed.  No member with less
 *				WAL is chosen, unless the epoch accepts that loss (floor.h).
 *	relay		the member of a standby site from which the others there stream.  Those are
 *				cascaded, and are in no sync set.
 *	source		the servers or the archive outside pgraft that a standby cluster follows.
 *				Such a cluster has no primary, and its relay streams from there.
 *	fault		the reason why a responsive member could not work as the primary.  Such a
 *				member is chosen last, and such a primary resigns.
 *	unfit		a member with a defect that the primary lacks, such as a missing locale
 *				(fitness.h).  It is chosen after the fit ones.
 *	order		an operator's decision that a member restores the cluster to a point in time.
 *				While it stands, no client can commit.
 *	backoff		the number of recent failovers for silence or a fault.  Each one doubles
 *				the timeouts.
 *
 * A failover starts with BEGIN_EPOCH (phase SEALING).  Every data member seals itself and sends
 * REPORT.  The report that completes the quorum determines the primary (phase ASSIGNED), which
 * promotes itself and sends PROMOTED (phase STEADY).  The next leader can continue from any step,
 * and a command for another epoch or phase changes nothing.  Members that may not become the
 * primary (role_flags.c) report like the others, but are not chosen.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HA_DOCUMENT_H
#define PGRAFT_HA_DOCUMENT_H

#include "pgraft/platform.h"
#include "pgraft/evidence.h"
#include "pgraft/problems.h"
#include "pgraft/raft.h"

#define PGRAFT_HA_MAX_MEMBERS RAFT_MAX_MEMBERS
#define PGRAFT_HA_HISTORY 64	/* newest epochs that are kept */
#define PGRAFT_HA_HOST_SIZE 256 /* with the terminating NUL */
#define PGRAFT_HA_REASON_SIZE 128
#define PGRAFT_HA_SECRET_SIZE 65	/* 32 bytes as hex digits */
#define PGRAFT_HA_SITE_SIZE 64
#define PGRAFT_HA_SOURCE_SIZE 768
#define PGRAFT_HA_COMMAND_MAX 4096	/* encoded bytes */
#define PGRAFT_HA_RETIRED_RANKS 7	/* of the members that were removed last */
#define PGRAFT_HA_DOCUMENT_MAX 131072	/* encoded bytes */

typedef enum PgraftHaPhase
{
	PGRAFT_HA_NONE = 0,			/* no primary was ever assigned */
	PGRAFT_HA_SEALING,			/* reports are being collected */
	PGRAFT_HA_ASSIGNED,			/* document.primary must promote itself */
	PGRAFT_HA_STEADY,			/* document.primary is primary of the epoch */
	PGRAFT_HA_DRAINING,			/* switchover: the primary is still in charge,
								 * and hands over */
	PGRAFT_HA_FOLLOWING			/* a standby cluster: it follows its source */
} PgraftHaPhase;

/* Returns "none", "sealing", "assigned", "steady", "draining" or "following"; "?" for an unknown value. */
extern const char *pgraft_ha_phase_name(int phase);

typedef enum PgraftHaSyncMode
{
	PGRAFT_HA_QUORUM = 0,
	PGRAFT_HA_STRICT,
	PGRAFT_HA_ASYNC
} PgraftHaSyncMode;

/* Returns "quorum", "strict" or "async"; "?" for an unknown value. */
extern const char *pgraft_ha_mode_name(int mode);

/*
 * This bit is set in the id of a sync set member that was removed from the cluster, or that
 * rejoined with another incarnation.  The entry still counts toward the size of the set, but can
 * never report.
 */
#define PGRAFT_HA_GONE 0x80000000u

typedef struct PgraftHaSyncSet
{
	int			k;				/* standbys that must have a commit; < n */
	int			n;				/* 0 = no such set; k = 0: the primary alone */
	uint32		members[PGRAFT_HA_MAX_MEMBERS]; /* ids, ascending */
} PgraftHaSyncSet;

typedef enum PgraftHaMemberState
{
	PGRAFT_HA_MEMBER_NEW = 0,	/* announced, but has never streamed */
	PGRAFT_HA_MEMBER_STREAMING, /* streams from the primary of the epoch */
	PGRAFT_HA_MEMBER_LAGGING,	/* is not streaming now */
	PGRAFT_HA_MEMBER_REWIND,	/* has diverged and must be rewound */
	PGRAFT_HA_MEMBER_RECLONE	/* must be cloned; a rewind is not enough */
} PgraftHaMemberState;

/* Returns "new", "streaming", "lagging", "rewind" or "reclone"; "?" for an unknown value. */
extern const char *pgraft_ha_member_state_name(int state);

/* The cluster's answer to a supervisor that wants to repair its member.  These numbers are in the log. */
typedef enum PgraftRepairTurn
{
	PGRAFT_TURN_NONE = 0,		/* no supervisor has asked */
	PGRAFT_TURN_KEEPS_VOTE,		/* wait: the majority needs its vote */
	PGRAFT_TURN_KEEPS_COPY,		/* wait: it has the last copy of its site */
	/* the turns below are granted */
	PGRAFT_TURN_IN_PLACE,		/* stop the server, and rewind or clone it */
	PGRAFT_TURN_BESIDE,			/* copy while the server runs */
	PGRAFT_TURN_NO_ROOM			/* like IN_PLACE, although it is needed */
} PgraftRepairTurn;

#define PGRAFT_LAST_TURN PGRAFT_TURN_NO_ROOM
#define pgraft_turn_is_granted(turn) ((turn) >= PGRAFT_TURN_IN_PLACE)
#define pgraft_turn_waits(turn) ((turn) == PGRAFT_TURN_KEEPS_VOTE || (turn) == PGRAFT_TURN_KEEPS_COPY)

/* Returns a name such as "keeps_vote" or "in_place"; "?" for an unknown value. */
extern const char *pgraft_ha_turn_name(int turn);

/* Why an epoch began.  These numbers are in the log: add new ones at the end. */
typedef enum PgraftHaCause
{
	PGRAFT_HA_CAUSE_NONE = 0,	/* not recorded, or no fault */
	PGRAFT_HA_CAUSE_FIRST,
	PGRAFT_HA_CAUSE_SWITCHOVER,
	PGRAFT_HA_CAUSE_OPERATOR,
	PGRAFT_HA_CAUSE_DEAD,
	PGRAFT_HA_CAUSE_RESTARTED,
	PGRAFT_HA_CAUSE_REMOVED,
	PGRAFT_HA_CAUSE_NOT_PROMOTED,
	/* a failover for any cause below but SHUTDOWN raises the backoff */
	PGRAFT_HA_CAUSE_SILENT,
	PGRAFT_HA_CAUSE_WORKER_HANGS,
	/* the causes below are also faults */
	PGRAFT_HA_CAUSE_DISK_HANGS,
	PGRAFT_HA_CAUSE_POSTMASTER_HANGS,
	PGRAFT_HA_CAUSE_UNREACHABLE,
	PGRAFT_HA_CAUSE_NO_SPACE,
	/* since format version PGRAFT_SINCE_LOGINS */
	PGRAFT_HA_CAUSE_NO_SESSIONS,
	PGRAFT_HA_CAUSE_LOG_BLOCKED,
	/* no fault, but a reason to resign; since PGRAFT_SINCE_LAST_STANDBY */
	PGRAFT_HA_CAUSE_NO_STANDBYS,
	/* like DEAD, but announced; since PGRAFT_SINCE_EVIDENCE */
	PGRAFT_HA_CAUSE_SHUTDOWN
} PgraftHaCause;

#define PGRAFT_HA_LAST_FAULT PGRAFT_HA_CAUSE_LOG_BLOCKED
#define PGRAFT_HA_LAST_CAUSE PGRAFT_HA_CAUSE_SHUTDOWN
#define PGRAFT_HA_MAX_BACKOFF_STEPS 3

/* Returns a stable code such as "disk_hangs"; "unknown" for PGRAFT_HA_CAUSE_NONE. */
extern const char *pgraft_ha_cause_name(int cause);

/* Returns the text that the history shows for a cause, such as "the primary was silent". */
extern const char *pgraft_ha_cause_text(int cause);

/* Returns whether the cause is a fault. */
extern bool pgraft_ha_is_fault(int cause);

/* Role flags, the bits of PgraftHaMember.role_flags. */
#define PGRAFT_HA_NEVER_PRIMARY 0x01	/* unless an operator forces it */
#define PGRAFT_HA_NO_READERS 0x02	/* read-only clients are not sent here */
#define PGRAFT_HA_STANDBY_SITES 0x04	/* while it is the primary, all other
										 * sites are standby sites */
#define PGRAFT_HA_ALL_ROLE_FLAGS 0x07

/* The sites from which a primary takes its synchronous standbys. */
typedef enum PgraftHaSites
{
	PGRAFT_HA_SITES_ANY = 0,
	PGRAFT_HA_SITES_SAME,		/* its own; a member at another site is
								 * promoted only manually */
	PGRAFT_HA_SITES_OTHER		/* other sites, so that one site can be lost */
} PgraftHaSites;

/* Returns "any", "same" or "other"; "?" for an unknown value. */
extern const char *pgraft_ha_sites_name(int sites);

typedef struct PgraftHaMember
{
	uint32		id;
	uint64		incarnation;	/* of the membership that announced it */
	int			state;			/* PgraftHaMemberState */
	int			priority;		/* pgraft.failover_priority; breaks ties
								 * between members with equal WAL */
	uint32		port;			/* of PostgreSQL */
	char		host[PGRAFT_HA_HOST_SIZE];
	uint64		kept_lsn;		/* every server retains WAL from here on for
								 * this member; 0 = unknown. For the primary:
								 * WAL from here on may not be archived yet */
	char		fingerprint[PGRAFT_HA_SECRET_SIZE]; /* of its walreceiver's
													 * secret (secret.c) */
	bool		delayed;		/* has recovery_min_apply_delay; chosen only
								 * if no other member has every commit */
	uint32		role_flags;		/* PGRAFT_HA_NEVER_PRIMARY and others */
	int			sites;			/* PgraftHaSites, while it is the primary */
	char		site[PGRAFT_HA_SITE_SIZE];	/* "" = not set */
	int			fault;			/* PgraftHaCause, recorded by the leader */
	uint32		upstream;		/* the relay from which it streams in this
								 * epoch; 0 = the primary */
	bool		is_held;		/* it has returned after a takeover, and only
								 * an operator may discard its data */
	bool		is_uncounted;	/* it may have commits that the last takeover
								 * has lost, and has not counted them */
	uint64		awaited_lsn;	/* consumers of failover slots get WAL after
								 * it only if this member has that WAL; 0 =
								 * they do not wait for this member */
	bool		is_kept;		/* on purpose, with the data from before the
								 * upgrade */
	int			repair_turn;	/* PgraftRepairTurn */
	uint32		repair_awaits;	/* the member for which its repair waits */
	int			task;			/* PgraftTaskKind for which it has the turn to
								 * stop */
	uint32		takeover_rank;	/* since PGRAFT_SINCE_FIXED_RANKS; else 0 */
	uint64		order_token;	/* of its last restore; 0 = none */
	/* its report for document.epoch */
	bool		reported;
	int64		replay_time;	/* estimated microseconds to replay its WAL */
	uint64		wal_epoch;
	uint32		timeline;
	uint64		lsn;
	/* what it last reported about itself, in any epoch */
	PgraftProblems problems;
} PgraftHaMember;

/* A lost member whose successor does not work yet, with the attributes that the successor inherits. */
typedef struct PgraftHaReplacement
{
	uint32		id;
	int			role;			/* enum raft_role */
	char		name[RAFT_NAME_SIZE];
	int			priority;		/* the rest as in PgraftHaMember */
	bool		delayed;
	uint32		role_flags;
	char		site[PGRAFT_HA_SITE_SIZE];
} PgraftHaReplacement;

/* Returns whether the member has a turn for a task or a repair, and is not back yet.  It may be NULL. */
extern bool pgraft_ha_is_about_to_stop(const PgraftHaMember *member);

/* How an epoch began (epoch_kinds.h).  These numbers are in the log: add new ones at the end. */
typedef enum PgraftEpochKind
{
	PGRAFT_EPOCH_FAILOVER = 0,
	PGRAFT_EPOCH_SWITCHOVER,
	PGRAFT_EPOCH_FIRST,
	PGRAFT_EPOCH_SOURCE,		/* a timeline of a standby cluster's source */
	PGRAFT_EPOCH_SOURCE_RETURN, /* an older one, which an operator chose */
	PGRAFT_EPOCH_FORCED,		/* a forced failover, also after "recover" */
	PGRAFT_EPOCH_TAKEOVER,
	PGRAFT_EPOCH_RESTORE,
	PGRAFT_EPOCH_PROMOTION,		/* of a standby cluster */
	PGRAFT_EPOCH_FORCED_PROMOTION,
	PGRAFT_EPOCH_UPGRADE,
	PGRAFT_EPOCH_GO_BACK,
	PGRAFT_EPOCH_FORCED_GO_BACK
} PgraftEpochKind;

#define PGRAFT_LAST_EPOCH_KIND PGRAFT_EPOCH_FORCED_GO_BACK

/* Whether the new primary has replayed the archive.  These numbers are in the log. */
typedef enum PgraftArchiveReplay
{
	PGRAFT_REPLAY_NONE = 0,		/* it has no archive, or needs none */
	PGRAFT_REPLAY_RUNNING,
	PGRAFT_REPLAY_COMPLETE,		/* up to the first file that it did not get */
	PGRAFT_REPLAY_TIMED_OUT
} PgraftArchiveReplay;

/* Returns "", "running", "complete" or "timed_out"; "?" for an unknown value. */
extern const char *pgraft_ha_archive_replay_name(int replay);

typedef struct PgraftHaEpoch
{
	uint64		epoch;
	int64		began_at;		/* microseconds since the Unix epoch */
	int64		ended_at;		/* promoted or superseded; 0 = in progress */
	int64		duration;		/* microseconds without a working primary,
								 * never computed across two clocks; 0 =
								 * unknown */
	int			kind;			/* PgraftEpochKind */
	int			cause;			/* PgraftHaCause */
	uint32		old_primary;	/* 0 = none */
	uint32		new_primary;	/* 0 = none was chosen */
	bool		promoted;		/* false = no promotion, so far */
	uint32		timeline;		/* of the promotion */
	uint64		fork_lsn;		/* where that timeline begins */
	uint64		tag;			/* distinguishes promotions with the same
								 * timeline number */
	uint64		base_epoch;		/* epoch of the new primary's WAL when it was
								 * chosen */
	uint64		base_lsn;		/* end of that WAL; 0 = unknown */
	bool		lagged;			/* chosen without enough reports, in async
								 * mode or by an operator */
	uint64		lag;			/* if so, bytes behind the old primary's last
								 * known position */
	bool		keeps_slots;	/* although it lagged, it has all that the
								 * consumers of failover slots have */
	bool		is_takeover;	/* a standby site took over without a majority */
	bool		is_counted;		/* the whole old site has counted `lag` and
								 * `lost_commits`, which are lower bounds
								 * until then */
	uint64		lost_commits;
	int			archive_replay; /* PgraftArchiveReplay */
	uint32		saved_member;	/* its data is saved before a repair, although
								 * the kind saves none; 0 = none */
	char		reason[PGRAFT_HA_REASON_SIZE];	/* for people only */
	PgraftEvidence evidence;
} PgraftHaEpoch;

/* The end of a WAL record that the primary of an epoch has written or inherited. */
typedef struct PgraftHaPosition
{
	uint64		epoch;			/* 0 = none */
	uint64		lsn;
} PgraftHaPosition;

/* Whether a primary's clients may commit, in format version PGRAFT_SINCE_WRITES (src/document/writes.c). */
typedef enum PgraftHaWriteState
{
	PGRAFT_WRITES_CLOSED = 0,	/* a commit waits for FIRST_WRITE */
	PGRAFT_WRITES_OPEN,
	PGRAFT_WRITES_CLOSING		/* it waits too, but the primary may have
								 * earlier ones to announce */
} PgraftHaWriteState;

typedef struct PgraftHaWriteRecord
{
	uint64		epoch;			/* the newest that was open; 0 = none */
	int			state;			/* PgraftHaWriteState of that epoch */
	int64		last_at;		/* of the last FIRST_WRITE; 0 = unknown */
} PgraftHaWriteRecord;

/* As the time of a write: later than the beginning of any restore. */
#define PGRAFT_WRITES_FOREVER INT64CONST(0x7FFFFFFFFFFFFFFF)

/* What has become of the last order.  These numbers are in snapshots. */
typedef enum PgraftOrderState
{
	PGRAFT_ORDER_NONE = 0,
	PGRAFT_ORDER_STANDS,
	PGRAFT_ORDER_CANCELLED,
	PGRAFT_ORDER_CARRIED_OUT	/* an epoch has begun for the restored data */
} PgraftOrderState;

typedef struct PgraftHaOrder
{
	int			state;			/* PgraftOrderState */
	uint32		member;			/* that restores */
	uint64		token;			/* a random number of the operator's command */
} PgraftHaOrder;

/* How a switchover treats unfit members.  These numbers are in the log. */
typedef enum PgraftSwitchoverKind
{
	PGRAFT_SWITCHOVER_CHECKED = 0,	/* the target must be fit */
	PGRAFT_SWITCHOVER_FORCED,	/* it may be unfit */
	PGRAFT_SWITCHOVER_AUTOMATIC /* an unfit primary hands over to a fit one */
} PgraftSwitchoverKind;

/* The default timeout of a switchover, in microseconds. */
#define PGRAFT_HA_SWITCHOVER_TIMEOUT INT64CONST(30000000)

/* The source of a standby cluster that reads only an archive. */
#define PGRAFT_HA_ARCHIVE_SOURCE "archive"

typedef struct PgraftHaDocument
{
	int			format_version; /* the cluster's format version (version.h) */
	uint64		system_identifier;	/* of the PostgreSQL cluster; 0 = none yet */
	uint64		epoch;
	int			phase;			/* PgraftHaPhase */
	uint32		primary;		/* of the epoch; 0 while sealing */
	uint32		old_primary;	/* of the newest epoch that had one */
	uint64		primary_epoch;	/* newest epoch that was promoted */
	bool		paused;			/* maintenance: no automatic failover */
	int			mode;			/* PgraftHaSyncMode */
	int			wanted_k;		/* configured k, if there are enough standbys */
	uint64		maximum_lag;	/* bytes; for async mode */
	uint64		primary_lsn;	/* the primary's last recorded position */
	int64		primary_lsn_at; /* when it was recorded */
	PgraftHaPosition floor;		/* since PGRAFT_SINCE_FLOOR */
	uint64		changes;		/* commands that changed the document */
	PgraftHaSyncSet sync;		/* in force */
	PgraftHaSyncSet next_sync;	/* n = 0, or in force as well */
	uint64		sync_generation;	/* incremented when either set changes */
	/* switchover */
	uint32		switchover_target;	/* 0 = the best member; valid in DRAINING
									 * and the following SEALING */
	uint32		switchover_from;	/* the primary that hands over; 0 = no
									 * switchover */
	int64		switchover_timeout; /* microseconds until it is aborted, by
									 * the leader's monotonic clock */
	uint64		switchover_serial;	/* incremented for each switchover */
	uint64		switchover_lsn; /* where the old primary stopped; 0 = not yet */
	char		abort_reason[PGRAFT_HA_REASON_SIZE];	/* why the last one was
														 * aborted, or "" */
	int64		scheduled_at;	/* start of a scheduled switchover; 0 = none */
	uint32		scheduled_target;	/* 0 = best */
	int64		missed_at;		/* the time of a scheduled switchover that has
								 * not happened, for abort_reason; 0 = none */
	int			switchover_kind;	/* PgraftSwitchoverKind; these three since
									 * PGRAFT_SINCE_FITNESS */
	int			scheduled_kind;
	bool		primary_is_unfit;	/* and has not tried to hand over */
	uint32		force_target;	/* becomes the primary once it has reported,
								 * whatever WAL others have; 0 = none */
	int			n_uncounted;	/* members with is_uncounted, including
								 * removed ones */
	bool		keeps_sync;		/* the promotion of force_target leaves the
								 * sync sets in force */
	uint64		old_identifier; /* the system identifier before the last major
								 * upgrade; 0 = none */
	uint64		upgraded_lsn;	/* where that database's WAL ends, until a
								 * client writes; else 0 */
	PgraftHaWriteRecord writes; /* only in PGRAFT_SINCE_WRITES */
	PgraftHaOrder order;		/* since PGRAFT_SINCE_RESTORE_ORDERS */
	/* set by a resignation, until the next promotion */
	bool		resigned;
	uint64		acknowledged_lsn;	/* end of its last acknowledged commit; 0
									 * = it has acknowledged none */
	uint32		successor;		/* SEALING: its report is awaited; 0 = none */

	/*
	 * use pgraft_ha_failover_timeout() and pgraft_ha_stall_timeout() to read
	 * these
	 */
	uint32		failover_timeout;	/* milliseconds */
	uint32		stall_timeout;	/* milliseconds; 0 = neither is recorded */
	uint32		backoff_steps;
	uint32		election_timeout;	/* milliseconds, at least twice the
									 * primary's lease; 0 = not recorded */
	/* a standby cluster */
	char		source[PGRAFT_HA_SOURCE_SIZE];	/* its hosts as a connection
												 * string; outside FOLLOWING
												 * the former or next ones */
	uint32		relay;			/* streams from the source; 0 = none */
	bool		demotes;		/* DRAINING: FOLLOWING comes next */
	uint64		repair_serial;	/* incremented when any turn changes */
	int			n_members;
	PgraftHaMember members[PGRAFT_HA_MAX_MEMBERS];	/* ascending id */
	uint32		retired_ranks[PGRAFT_HA_RETIRED_RANKS]; /* oldest first; 0 =
														 * none */
	int			n_replacements;
	PgraftHaReplacement replacements[PGRAFT_HA_MAX_MEMBERS];	/* oldest first */
	int			n_history;
	PgraftHaEpoch history[PGRAFT_HA_HISTORY];	/* oldest first */
	int			n_candidates;
	PgraftCandidate candidates[PGRAFT_HA_CANDIDATES];	/* oldest first */
} PgraftHaDocument;

/* ----------------------------------------------------------------
 * Commands
 *
 * Every command has the fields of PgraftHaCommand.  The struct for each kind describes the
 * command and holds its other fields.  A kind without a struct has no other fields.
 * ----------------------------------------------------------------
 */

typedef enum PgraftHaCommandKind
{
	PGRAFT_HA_MEMBER = 1,

	/*
	 * `member` was removed from the cluster.  It leaves sync sets only
	 * through SYNC_*.
	 */
	PGRAFT_HA_FORGET,
	PGRAFT_HA_BEGIN_EPOCH,
	PGRAFT_HA_REPORT,
	PGRAFT_HA_PROMOTED,
	PGRAFT_HA_SYNC_BEGIN,
	PGRAFT_HA_SYNC_END,
	PGRAFT_HA_MEMBER_STATE,
	PGRAFT_HA_SWITCHOVER,
	PGRAFT_HA_DEMOTED,
	PGRAFT_HA_SWITCHOVER_ABORT,
	/* Starts maintenance, which disables automatic failover. */
	PGRAFT_HA_PAUSE,
	/* Ends maintenance. */
	PGRAFT_HA_RESUME,
	PGRAFT_HA_FORCE,
	PGRAFT_HA_DRAINED,
	PGRAFT_HA_POSITIONS,
	PGRAFT_HA_MODE,

	/*
	 * Async mode: the leader stops waiting for reports.  The best member that
	 * has reported becomes the primary, if its lag is small enough.
	 */
	PGRAFT_HA_ACCEPT_LAG,
	PGRAFT_HA_SCHEDULE,
	PGRAFT_HA_CANCEL_SCHEDULE,
	PGRAFT_HA_SWITCHOVER_TARGET,
	/* `member` reports all its current problems. */
	PGRAFT_HA_PROBLEMS,
	PGRAFT_HA_ROLE_FLAGS,
	/* since format version PGRAFT_SINCE_TIMEOUTS */
	PGRAFT_HA_TIMEOUTS,
	PGRAFT_HA_FORGIVE,
	PGRAFT_HA_FAULT,
	PGRAFT_HA_RESIGN,
	PGRAFT_HA_OUTAGE,
	/* since format version PGRAFT_SINCE_SITES */
	PGRAFT_HA_UPSTREAM,
	PGRAFT_HA_SOURCE,
	PGRAFT_HA_FORKED,
	/* `member` becomes the relay of a standby cluster. */
	PGRAFT_HA_RELAY,
	PGRAFT_HA_LEAVE_SOURCE,
	PGRAFT_HA_TAKEOVER,
	PGRAFT_HA_LOSS,
	PGRAFT_HA_UPGRADE,
	PGRAFT_HA_FIRST_WRITE,
	PGRAFT_HA_GO_BACK,
	/* since format version PGRAFT_SINCE_REPAIR_TURNS */
	PGRAFT_HA_REPAIR_TURN,
	/* since format version PGRAFT_SINCE_SURVEYS */
	PGRAFT_HA_ARCHIVE_REPLAY,
	/* since format version PGRAFT_SINCE_SLOT_COPIES */
	PGRAFT_HA_AWAIT,
	/* since format version PGRAFT_SINCE_REPLACEMENTS */
	PGRAFT_HA_REPLACEMENT,
	/* since format version PGRAFT_SINCE_TASK_TURNS */
	PGRAFT_HA_TASK_TURN,
	/* since format version PGRAFT_SINCE_RESTORE_ORDERS */
	PGRAFT_HA_ORDER_RESTORE,
	PGRAFT_HA_CANCEL_RESTORE
} PgraftHaCommandKind;

#define PGRAFT_HA_LAST_KIND PGRAFT_HA_CANCEL_RESTORE

/* Returns the name of a PgraftHaCommandKind, such as "begin_epoch"; "?" for an unknown value. */
extern const char *pgraft_ha_command_name(int kind);

/* Where a member's WAL ends. */
typedef struct PgraftHaWalEnd
{
	uint64		epoch;			/* of the primary that wrote it; 0 = not known */
	uint64		tag;			/* of that epoch's promotion, as far as the
								 * member knows it */
	uint32		timeline;
	uint64		lsn;
} PgraftHaWalEnd;

/*
 * A data member announces itself, or a change of its settings.  The first announcement fixes the
 * system identifier; a member with another one is refused.
 */
typedef struct PgraftHaMemberCommand
{
	uint64		system_identifier;
	uint32		port;			/* of PostgreSQL */
	int			priority;
	bool		delayed;
	char		host[PGRAFT_HA_HOST_SIZE];
	char		fingerprint[PGRAFT_HA_REASON_SIZE];
} PgraftHaMemberCommand;

/*
 * Begins epoch + 1.  In phase NONE it needs no reports: `member` becomes the primary.  Later,
 * `member` is the one that has observed the cause, or 0.
 */
typedef struct PgraftHaBeginEpochCommand
{
	bool		forced;			/* also while the cluster is paused */
	int			cause;			/* PgraftHaCause; none = an operator's request */
	int64		undetected_for; /* microseconds since the primary last worked */
	int64		since;			/* these two as in PgraftEvidence */
	uint32		timeout;
	char		reason[PGRAFT_HA_REASON_SIZE];
} PgraftHaBeginEpochCommand;

/* `member` is sealed and reports the end of its WAL.  The incarnation is required. */
typedef struct PgraftHaReportCommand
{
	PgraftHaWalEnd wal;
	int64		replay_time;	/* estimated microseconds to replay this WAL */
} PgraftHaReportCommand;

/* `member` was promoted as the primary of the epoch. */
typedef struct PgraftHaPromotedCommand
{
	uint32		timeline;
	uint64		fork_lsn;		/* where that timeline begins */
	uint64		tag;
	int64		known_for;		/* microseconds since it learned that there is
								 * no primary */
	uint64		system_identifier;	/* becomes the cluster's; 0 = unchanged */
	int64		last_commit_at; /* for the record of writes; 0 = none */
} PgraftHaPromotedCommand;

/*
 * The primary, `member`, begins to replace the sync set.  If another change is in progress, the two
 * sets in force are merged.  Before format version PGRAFT_SINCE_TIMEOUTS, such a change can be
 * replaced only with k = 0 or with the old set.
 */
typedef struct PgraftHaSyncBeginCommand
{
	uint64		generation;		/* sync_generation of the document */
	PgraftHaSyncSet next;
} PgraftHaSyncBeginCommand;

/*
 * The primary, `member`, completes the change.  Its commits wait for the next set, and k standbys
 * of that set have confirmed all WAL that was flushed before the change.
 */
typedef struct PgraftHaSyncEndCommand
{
	uint64		generation;		/* sync_generation of the document */
	uint64		primary_lsn;	/* end of the primary's WAL */
} PgraftHaSyncEndCommand;

/* Records the state of `member`, as observed by the primary or by the member itself. */
typedef struct PgraftHaMemberStateCommand
{
	int			state;			/* STREAMING or LAGGING; REWIND or RECLONE */
} PgraftHaMemberStateCommand;

/* Starts a switchover to `member`; 0 = the best candidate. */
typedef struct PgraftHaSwitchoverCommand
{
	uint64		serial;			/* the document's switchover_serial, so that a
								 * late duplicate starts nothing */
	int64		timeout;		/* microseconds until it is aborted */
	bool		is_scheduled;
	int			kind;			/* PgraftSwitchoverKind */
} PgraftHaSwitchoverCommand;

/*
 * The primary, `member`, has become a standby.  The command begins epoch + 1 and counts as that
 * member's report.  After DRAINING, only switchover_target can be chosen (if that is 0, any other
 * member), and only if it has all reported WAL.  After STEADY, the primary was restarted; if the
 * cluster is paused, it is assigned again at once.
 */
typedef struct PgraftHaDemotedCommand
{
	PgraftHaWalEnd wal;
	char		reason[PGRAFT_HA_REASON_SIZE];
} PgraftHaDemotedCommand;

/*
 * Aborts the switchover.  In DRAINING the old primary continues.  After DEMOTED or DRAINED, any
 * member with all WAL may be chosen.
 */
typedef struct PgraftHaSwitchoverAbortCommand
{
	char		reason[PGRAFT_HA_REASON_SIZE];
} PgraftHaSwitchoverAbortCommand;

/*
 * An operator accepts data loss.  Begins epoch + 1, in which `member` becomes the primary as soon
 * as it has reported, whatever WAL the others have.
 */
typedef struct PgraftHaForceCommand
{
	char		reason[PGRAFT_HA_REASON_SIZE];
	uint32		saved_member;	/* see PgraftHaEpoch */
	int64		unwritten_since;	/* for the record of writes; 0 = none */
	int			epoch_kind;		/* PgraftEpochKind */
	uint64		token;			/* of the order that a restore carries out */
} PgraftHaForceCommand;

/*
 * A client of the primary, `member`, commits for the first time since an upgrade.  The fields are for the
 * record of writes.
 */
typedef struct PgraftHaFirstWriteCommand
{
	bool		is_idle;		/* instead, it answers a restore: it has
								 * announced all commits */
	uint64		changes;		/* if so, the document's value */
} PgraftHaFirstWriteCommand;

/*
 * Like DEMOTED, but sent before the demotion.  The primary is fenced and has terminated its
 * sessions.  It acknowledges no further commit in this epoch, unless the switchover is aborted
 * before this command is applied.  Its WAL may still grow by records that no client waits for.
 */
typedef struct PgraftHaDrainedCommand
{
	uint64		serial;			/* switchover_serial of the document */
	PgraftHaWalEnd wal;
	int64		stopped_for;	/* microseconds since it accepted writes */
} PgraftHaDrainedCommand;

/* The primary, `member`, records its WAL position, the floor, and the WAL that each member still needs. */
typedef struct PgraftHaPositionsCommand
{
	uint64		primary_lsn;	/* end of the primary's WAL */
	uint64		floor_lsn;		/* end of a commit of this epoch that the sync
								 * set has flushed; 0 = none */
	int			n;
	uint32		members[PGRAFT_HA_MAX_MEMBERS]; /* ids, ascending */
	uint64		kept_lsn[PGRAFT_HA_MAX_MEMBERS];	/* oldest WAL that each
													 * still needs; 0 =
													 * unknown */
} PgraftHaPositionsCommand;

/* The primary, `member`, records its settings of synchronous replication. */
typedef struct PgraftHaModeCommand
{
	int			mode;			/* PgraftHaSyncMode */
	int			wanted_k;
	uint64		maximum_lag;	/* bytes */
	uint64		primary_lsn;	/* end of the primary's WAL */
} PgraftHaModeCommand;

/* Schedules a switchover to `member` (0 = the best candidate).  Replaces an earlier schedule. */
typedef struct PgraftHaScheduleCommand
{
	int64		delay;			/* microseconds after the command's time */
	int			kind;			/* PgraftSwitchoverKind */
} PgraftHaScheduleCommand;

/* Cancels the scheduled switchover. */
typedef struct PgraftHaCancelScheduleCommand
{
	char		reason[PGRAFT_HA_REASON_SIZE];	/* the leader's; "" = an
												 * operator cancels it */
} PgraftHaCancelScheduleCommand;

/* The primary chooses `member` as the target of a switchover that has none. */
typedef struct PgraftHaSwitchoverTargetCommand
{
	uint64		serial;			/* switchover_serial of the document */
} PgraftHaSwitchoverTargetCommand;

/* `member` announces its role flags and its site. */
typedef struct PgraftHaRoleFlagsCommand
{
	uint32		role_flags;
	int			sites;			/* PgraftHaSites */
	char		site[PGRAFT_HA_REASON_SIZE];
} PgraftHaRoleFlagsCommand;

/* The primary, `member`, records its timeouts.  A change of the first two resets the backoff. */
typedef struct PgraftHaTimeoutsCommand
{
	uint32		failover_timeout;	/* milliseconds */
	uint32		stall_timeout;
	uint32		election_timeout;	/* since PGRAFT_SINCE_LEASE_BOUND; 0 =
									 * unchanged */
	bool		keeps_backoff;	/* the values differ only because the primary
								 * is new */
} PgraftHaTimeoutsCommand;

/* Lowers the backoff by one step, because the primary has been stable for a while. */
typedef struct PgraftHaForgiveCommand
{
	uint32		backoff_steps;	/* the document's value, so that a duplicate
								 * has no effect */
} PgraftHaForgiveCommand;

/* The leader records or clears the fault that keeps `member` from working as the primary. */
typedef struct PgraftHaFaultCommand
{
	int			fault;			/* PgraftHaCause; none = it has recovered */
} PgraftHaFaultCommand;

/*
 * The primary, `member`, is unhealthy and resigns.  It is fenced, and acknowledges no further
 * commit in this epoch.  Begins epoch + 1, in which one report that covers its last acknowledged
 * commit is enough.  The command is not a report, because a server whose disk hangs does not know
 * where its WAL will end.
 */
typedef struct PgraftHaResignCommand
{
	int			fault;			/* PgraftHaCause */
	uint32		successor;		/* appears to have every acknowledged commit */
	uint64		acknowledged_lsn;	/* see PgraftHaDocument */
	int64		unhealthy_for;	/* microseconds */
} PgraftHaResignCommand;

/* Corrects the history: the outage before this epoch lasted longer than recorded. */
typedef struct PgraftHaOutageCommand
{
	int64		duration;		/* microseconds */
} PgraftHaOutageCommand;

/*
 * Names the server from which `member` streams.  Relays never form a chain: the new relay streams
 * from the primary from now on, and takes over the members that streamed from `member`.
 */
typedef struct PgraftHaUpstreamCommand
{
	uint32		relay;			/* 0 = the primary */
} PgraftHaUpstreamCommand;

/* A timeline, and the position where it begins. */
typedef struct PgraftHaFork
{
	uint32		timeline;
	uint64		lsn;
} PgraftHaFork;

/*
 * Names the source.  In phase NONE the cluster begins as a standby cluster, and in STEADY a switchover
 * begins that makes it one.  An empty `conninfo` forgets a former source.
 */
typedef struct PgraftHaSourceCommand
{
	char		conninfo[PGRAFT_HA_SOURCE_SIZE];
	uint64		serial;			/* switchover_serial of the document */
	PgraftHaFork first;			/* NONE: the first member's timeline;
								 * FOLLOWING: one to return to */
} PgraftHaSourceCommand;

/* The source has a new timeline.  Begins epoch + 1, which counts as promoted at once. */
typedef struct PgraftHaForkedCommand
{
	PgraftHaFork fork;
	uint64		base_epoch;		/* of its parent timeline; 0 = none is known */
} PgraftHaForkedCommand;

/* The relay, `member`, ends the phase FOLLOWING.  Begins epoch + 1, which chooses a primary by reports. */
typedef struct PgraftHaLeaveSourceCommand
{
	uint64		lsn;			/* end of the relay's WAL */
	bool		accepts_loss;	/* the source may have more, or still write */
} PgraftHaLeaveSourceCommand;

/*
 * `member` takes over without a majority.  Like FORCE, but it skips epochs and timelines, and is
 * valid in any epoch.  The other members stay, under a new incarnation.
 */
typedef struct PgraftHaTakeoverCommand
{
	uint32		steps;			/* see takeover.h */
	uint64		incarnation;	/* of the other members */
} PgraftHaTakeoverCommand;

/* `member` has returned after a takeover, and reports the WAL that only it has. */
typedef struct PgraftHaLossCommand
{
	uint64		loss_epoch;		/* which has discarded that WAL; 0 = unknown */
	int64		commits;		/* -1 = unknown */
	uint64		bytes;
	bool		is_held;		/* see PgraftHaMember */
} PgraftHaLossCommand;

/* Like FORCE, for the primary, `member`, whose data pg_upgrade has converted. */
typedef struct PgraftHaUpgradeCommand
{
	char		reason[PGRAFT_HA_REASON_SIZE];
	uint64		lsn;			/* end of the old database's WAL */
	bool		has_standbys;	/* they are prepared, and will follow at once */
	uint32		kept;			/* a member that keeps the old version; 0 =
								 * none */
} PgraftHaUpgradeCommand;

/*
 * Like FORCE, for a member with the data from before the upgrade.  It is refused if a commit would be
 * lost.
 */
typedef struct PgraftHaGoBackCommand
{
	char		reason[PGRAFT_HA_REASON_SIZE];
	uint64		system_identifier;	/* of that member */
	uint64		lsn;			/* end of its WAL */
} PgraftHaGoBackCommand;

/* The leader grants, postpones or ends the automatic repair of `member`. */
typedef struct PgraftHaRepairTurnCommand
{
	int			turn;			/* PgraftRepairTurn */
	uint32		awaits;			/* a member, if the turn waits; else 0 */
	uint64		serial;			/* repair_serial of the document, because the
								 * decision depends on all other turns */
} PgraftHaRepairTurnCommand;

/* `member` takes the turn to stop for a task, or that turn ends. */
typedef struct PgraftHaTaskTurnCommand
{
	int			task;			/* PgraftTaskKind; none ends the turn */
	uint64		serial;			/* as for a repair */
} PgraftHaTaskTurnCommand;

/* `member` replays the archive before it reports, or has ended that. */
typedef struct PgraftHaArchiveReplayCommand
{
	int			state;			/* PgraftArchiveReplay */
} PgraftHaArchiveReplayCommand;

/* Async mode: the primary records whether the consumers of failover slots wait for `member`. */
typedef struct PgraftHaAwaitCommand
{
	uint64		lsn;			/* becomes its awaited_lsn */
	uint64		changes;		/* the document's value, so that a late
								 * duplicate has no effect */
} PgraftHaAwaitCommand;

/* As an awaited_lsn: consumers wait for the member, but it is not known yet what they have got before. */
#define PGRAFT_AWAIT_BEGINS (~(uint64) 0)

/* The leader begins or ends the replacement of `member`, which may be a witness. */
typedef struct PgraftHaReplacementCommand
{
	int			role;			/* enum raft_role; RAFT_ROLE_NONE ends it */
	char		name[PGRAFT_HA_REASON_SIZE];
} PgraftHaReplacementCommand;

/* An operator orders that `member` restore the cluster.  It replaces a standing order of that member. */
typedef struct PgraftHaOrderRestoreCommand
{
	uint64		token;
	uint64		previous;		/* the document's token, so that a late
								 * duplicate has no effect */
} PgraftHaOrderRestoreCommand;

/* Cancels the standing order, so that clients can commit again. */
typedef struct PgraftHaCancelRestoreCommand
{
	uint64		token;
} PgraftHaCancelRestoreCommand;

typedef struct PgraftHaCommand
{
	int			kind;			/* PgraftHaCommandKind */
	uint64		epoch;			/* most kinds are ignored in any other epoch */
	uint32		member;			/* the subject or the sender */
	uint64		incarnation;	/* of that member; 0 = not given */
	int64		time;			/* microseconds since the Unix epoch */
	int			format_version; /* the cluster's format version when it was
								 * proposed; newer fields are absent */
	union
	{
		PgraftHaMemberCommand member;
		PgraftHaBeginEpochCommand begin_epoch;
		PgraftHaReportCommand report;
		PgraftHaPromotedCommand promoted;
		PgraftHaSyncBeginCommand sync_begin;
		PgraftHaSyncEndCommand sync_end;
		PgraftHaMemberStateCommand member_state;
		PgraftHaSwitchoverCommand switchover;
		PgraftHaDemotedCommand demoted;
		PgraftHaSwitchoverAbortCommand switchover_abort;
		PgraftHaForceCommand force;
		PgraftHaDrainedCommand drained;
		PgraftHaPositionsCommand positions;
		PgraftHaModeCommand mode;
		PgraftHaScheduleCommand schedule;
		PgraftHaCancelScheduleCommand cancel_schedule;
		PgraftHaSwitchoverTargetCommand switchover_target;
		PgraftProblems problems;
		PgraftHaRoleFlagsCommand role_flags;
		PgraftHaTimeoutsCommand timeouts;
		PgraftHaForgiveCommand forgive;
		PgraftHaFaultCommand fault;
		PgraftHaResignCommand resign;
		PgraftHaOutageCommand outage;
		PgraftHaUpstreamCommand upstream;
		PgraftHaSourceCommand source;
		PgraftHaForkedCommand forked;
		PgraftHaLeaveSourceCommand leave_source;
		PgraftHaTakeoverCommand takeover;
		PgraftHaLossCommand loss;
		PgraftHaUpgradeCommand upgrade;
		PgraftHaFirstWriteCommand first_write;
		PgraftHaGoBackCommand go_back;
		PgraftHaRepairTurnCommand repair_turn;
		PgraftHaTaskTurnCommand task_turn;
		PgraftHaArchiveReplayCommand archive_replay;
		PgraftHaAwaitCommand await;
		PgraftHaReplacementCommand replacement;
		PgraftHaOrderRestoreCommand order_restore;
		PgraftHaCancelRestoreCommand cancel_restore;
	}			as;				/* selected by `kind` */
} PgraftHaCommand;

typedef enum PgraftHaResult
{
	PGRAFT_HA_DONE = 0,			/* the document changed */
	PGRAFT_HA_UNCHANGED,		/* the command had no effect */
	PGRAFT_HA_STALE,			/* for another epoch, phase or generation */
	PGRAFT_HA_REFUSED			/* violates a rule; see *why */
} PgraftHaResult;

/*
 * Returns whether this is the database from before a major upgrade, and its WAL up to lsn has every
 * commit.
 */
extern bool pgraft_ha_old_data_suffices(const PgraftHaDocument *document, uint64 system_identifier,
										uint64 lsn);

/* Returns whether a client's commit must wait for FIRST_WRITE. */
extern bool pgraft_ha_awaits_first_write(const PgraftHaDocument *document);

/* Returns the member for which an order stands, or 0. */
extern uint32 pgraft_ha_restoring_member(const PgraftHaDocument *document);

/* Initializes an empty document, in phase NONE. */
extern void pgraft_ha_document_init(PgraftHaDocument *document);

/* Applies the log entry that raises the cluster's format version. */
extern void pgraft_ha_document_set_format_version(PgraftHaDocument *document, int format_version);

/*
 * Applies one committed command, and returns whether it changed the document or why it did not.
 * Sets *why to a static one-line message for the server log, or to "" if there is nothing to log.
 */
extern PgraftHaResult pgraft_ha_document_apply(PgraftHaDocument *document,
											   const PgraftHaCommand *command,
											   const char **why);

/* Returns whether all but k members of each sync set in force have reported. */
extern bool pgraft_ha_reports_suffice(const PgraftHaDocument *document);

/*
 * Returns whether WAL of `wal_epoch` up to `lsn` contains every acknowledged commit, given that the
 * last one of the newest promoted primary ends at `acknowledged_lsn` (0 = it has acknowledged
 * none).
 */
extern bool pgraft_ha_has_acknowledged(const PgraftHaDocument *document, uint64 acknowledged_lsn,
									   uint64 wal_epoch, uint64 lsn);

/*
 * Return the timeouts in force, in milliseconds: the values that the primary has recorded, doubled
 * for each step of the backoff.  The caller's setting `own` is used until a primary has recorded
 * them.
 */
extern raft_time pgraft_ha_failover_timeout(const PgraftHaDocument *document, raft_time own);
extern raft_time pgraft_ha_stall_timeout(const PgraftHaDocument *document, raft_time own);

/* Returns the time `duration` before `time` on the same clock, or 0 if the duration is unknown. */
extern int64 pgraft_ha_time_before(int64 time, int64 duration);

/*
 * Returns whether member `id` may keep streaming from the old primary for a moment before it seals
 * and reports.  A primary that looks dead may be shutting down cleanly, and then sends its last WAL
 * after its consensus worker has exited.
 */
extern bool pgraft_ha_last_wal_may_come(const PgraftHaDocument *document, uint32 id);

/* Microseconds of replay from which a member is chosen after others with equal WAL. */
#define PGRAFT_HA_LONG_REPLAY 1000000

/*
 * Returns how often member `id` was chosen but not promoted since the last successful promotion.
 * Among members with equal WAL, the one with fewer failures is preferred.
 */
extern int	pgraft_ha_times_failed(const PgraftHaDocument *document, uint32 id);

/*
 * Returns the id of the member that ACCEPT_LAG would choose, or 0.  Sets *lag to the number of
 * bytes by which it is behind the old primary's last recorded position.
 */
extern uint32 pgraft_ha_choose_lagged(const PgraftHaDocument *document, uint64 *lag);

/*
 * Checks a member's WAL, which ends at (wal_epoch, timeline, lsn), against the history.  Returns
 * PGRAFT_HA_MEMBER_STREAMING if the member can stream from the newest promoted primary, and
 * otherwise REWIND or RECLONE.  `tag` identifies the promotion that it last followed; 0 = unknown.
 */
extern int	pgraft_ha_check_wal(const PgraftHaDocument *document, uint64 wal_epoch,
								uint64 tag, uint32 timeline, uint64 lsn);

/*
 * Returns whether a member is on a later timeline than the one that the promotion of `wal_epoch`
 * created.  That is the case after a manual promotion: the server has WAL of its own, but still
 * names the promotion that it followed before.
 *
 * Returns false for a tag that the epoch does not know.  Such a tag can only come from the epoch's
 * own primary, which crashed and was promoted again before its first PROMOTED was applied.  That
 * server has served under neither promotion (lease.c) and has every commit, so its report may
 * count.
 */
extern bool pgraft_ha_left_its_timeline(const PgraftHaDocument *document, uint64 wal_epoch,
										uint64 tag, uint32 timeline);

/* Returns the greatest timeline of any promotion in the history, including abandoned ones; 0 = none. */
extern uint32 pgraft_ha_last_timeline(const PgraftHaDocument *document);

/*
 * Returns the greatest timeline in the history or found in the archive.  A promotion takes a
 * greater one.
 */
extern uint32 pgraft_ha_taken_timeline(const PgraftHaDocument *document);

/*
 * Returns how many earlier epochs have had a chosen member since the last recorded promotion.  Each may have
 * begun a timeline, so a promotion skips as many further numbers.
 */
extern uint32 pgraft_ha_unrecorded_timelines(const PgraftHaDocument *document);

/*
 * Returns the epoch of a copy that knows only its timeline, as a manual clone may.  Returns 0
 * unless exactly one promotion had that timeline and the newest primary descends from it.  Two
 * epochs can share a timeline number if a member of release 1.2 was promoted.
 */
extern uint64 pgraft_ha_epoch_of_clone(const PgraftHaDocument *document, uint32 timeline);

/*
 * Returns the first epoch after `wal_epoch` in which an operator accepted data loss and from which
 * the newest primary descends, or 0.  If there is one, a member with WAL of `wal_epoch` may hold
 * acknowledged commits that the cluster has discarded, and is saved before a repair.  `id` is that member, or
 * 0 for any.
 */
extern uint64 pgraft_ha_epoch_of_loss(const PgraftHaDocument *document, uint64 wal_epoch, uint32 id);

/*
 * Returns the position up to which a diverged member's WAL equals the newest primary's, or 0 if
 * that is unknown.  It is known only if the newest primary descends from the member's epoch.
 */
extern uint64 pgraft_ha_shared_wal(const PgraftHaDocument *document, uint64 wal_epoch,
								   uint64 tag, uint32 timeline, uint64 lsn);

/*
 * Returns how many of the n data members in `alive` can fail at once and still leave a primary with
 * every acknowledged commit.  A negative result is the number that are already missing.  The Raft
 * majority is not considered.
 */
extern int	pgraft_ha_spare_members(const PgraftHaDocument *document, const uint32 *alive,
									int n);

/* Returns the last report of member `id`, or an empty one if it is no data member. */
extern const PgraftProblems *pgraft_ha_problems_of(const PgraftHaDocument *document, uint32 id);

/* Returns the greatest value that a member other than `except` reports for a code, or 0. */
extern uint64 pgraft_ha_greatest_reported(const PgraftHaDocument *document, PgraftCode code, uint32 except);

/*
 * Compares two candidates that are equally able to take over: by fitness, failed checksums, priority,
 * and whether they have the primary's C library.
 * Returns the PgraftChoiceRule by which `a` comes first, its negative if `b` does, and 0 for a tie.
 */
extern int	pgraft_ha_compare_rank(const PgraftHaDocument *document, const PgraftHaMember *a,
								   const PgraftHaMember *b);

/* Compares likewise, and breaks a tie by ready copies of logical slots, which always come last. */
extern int	pgraft_ha_compare_preference(const PgraftHaDocument *document, const PgraftHaMember *a,
										 const PgraftHaMember *b);

/*
 * Returns whether the member may become the primary without being named by an operator.  The
 * current or last primary always may, whatever its role flags are: either an operator chose it, or
 * the cluster had no better candidate.
 */
extern bool pgraft_ha_may_lead(const PgraftHaDocument *document, const PgraftHaMember *member);

/* Returns whether two members are at different sites.  A member without a site matches every site. */
extern bool pgraft_ha_are_at_different_sites(const PgraftHaMember *a, const PgraftHaMember *b);

/* Returns whether pgraft.standby_sites is on at the current or last primary. */
extern bool pgraft_ha_has_standby_sites(const PgraftHaDocument *document);

/* Returns whether standby sites are on, and the member is not at the current or last primary's site. */
extern bool pgraft_ha_is_at_standby_site(const PgraftHaDocument *document, const PgraftHaMember *member);

/* Whether a member may be a synchronous standby. */
typedef enum PgraftHaSyncEligibility
{
	PGRAFT_HA_SYNC_ELIGIBLE,
	PGRAFT_HA_SYNC_LAST_RESORT, /* only if there are too few others */
	PGRAFT_HA_SYNC_INELIGIBLE
} PgraftHaSyncEligibility;

/*
 * Returns whether the member may be a synchronous standby of the current or last primary, given the
 * sites and role flags.  Members that could become the primary and replay without delay are
 * preferred.
 */
extern PgraftHaSyncEligibility pgraft_ha_sync_eligibility(const PgraftHaDocument *document,
														  const PgraftHaMember *member);

/*
 * Returns whether the member is meant to confirm commits: it is not the primary, not delayed, not at a
 * standby site, and its site may be used.
 */
extern bool pgraft_ha_is_regular_standby(const PgraftHaDocument *document, const PgraftHaMember *member);

/* Return the data member with this id, read-only or writable, or NULL if there is none. */
extern const PgraftHaMember *pgraft_ha_known_member(const PgraftHaDocument *document, uint32 id);
extern PgraftHaMember *pgraft_ha_find_member(PgraftHaDocument *document, uint32 id);

/* Returns the unfinished replacement of member `id`, or NULL. */
extern const PgraftHaReplacement *pgraft_ha_find_replacement(const PgraftHaDocument *document, uint32 id);

/* Returns the number of voters and witnesses that are being replaced, and have no vote in `config`. */
extern int	pgraft_ha_missing_voters(const PgraftHaDocument *document, const struct raft_config *config);

/* Returns the history entry of an epoch, or NULL if the history does not have it. */
extern const PgraftHaEpoch *pgraft_ha_find_epoch(const PgraftHaDocument *document,
												 uint64 epoch);

/* Returns whether `id` is a member of the set. */
extern bool pgraft_ha_set_contains(const PgraftHaSyncSet *set, uint32 id);

/* Returns whether `id` is a member of a sync set in force. */
extern bool pgraft_ha_is_in_sync_set(const PgraftHaDocument *document, uint32 id);

/* Returns the relay from which member `id` streams; 0 if it has none, or is no data member. */
extern uint32 pgraft_ha_relay_of(const PgraftHaDocument *document, uint32 id);

/* Returns whether the cluster has a promoted primary and no switchover, or follows a source. */
extern bool pgraft_ha_is_settled(const PgraftHaDocument *document);

/* Returns the member from which the others get their WAL: the primary, or the relay of a standby cluster. */
extern uint32 pgraft_ha_root_member(const PgraftHaDocument *document);

/* Returns whether this is a standby cluster whose source is an archive. */
extern bool pgraft_ha_follows_archive(const PgraftHaDocument *document);

/* Returns the tag of a timeline of the source.  It is never 0. */
extern uint64 pgraft_ha_tag_of_fork(const PgraftHaFork *fork);

/* Returns the epoch in the newest lineage that has this timeline and fork position, or 0. */
extern uint64 pgraft_ha_epoch_of_fork(const PgraftHaDocument *document, const PgraftHaFork *fork);

/* Checks the invariants.  Returns the text of the first one that is violated, or NULL. */
extern const char *pgraft_ha_document_check(const PgraftHaDocument *document);

/*
 * Encode and decode commands for the log, and the document for snapshots; codec.c describes the
 * formats.  The encoders return the length, and need a buffer of PGRAFT_HA_COMMAND_MAX or
 * PGRAFT_HA_DOCUMENT_MAX bytes.  The decoders return false for malformed input, or for a format
 * that is too new.
 */
extern size_t pgraft_ha_command_encode(const PgraftHaCommand *command, unsigned char *buffer);
extern bool pgraft_ha_command_decode(PgraftHaCommand *command, const unsigned char *data,
									 size_t length);
extern size_t pgraft_ha_document_encode(const PgraftHaDocument *document,
										unsigned char *buffer);
extern bool pgraft_ha_document_decode(PgraftHaDocument *document, const unsigned char *data,
									  size_t length);

#endif							/* PGRAFT_HA_DOCUMENT_H */
