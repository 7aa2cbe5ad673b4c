/*-------------------------------------------------------------------------
 *
 * ha_document.h
 *	  The cluster document: which member is the PostgreSQL primary, and all
 *	  that is needed to replace it without losing an acknowledged transaction
 *	  (src/document).
 *
 * A replicated state machine: changed only by applying a PgraftHaCommand that
 * consensus has committed, in log order, alike on every member.  Pure: no
 * clock, no setting, no PostgreSQL server code, no allocation; compiled for
 * unit tests, too.  Times are in the commands.
 *
 * Words
 *	epoch		grows by one with each attempt to have a primary.  A server
 *				accepts writes only as the primary of the newest epoch.
 *	data member	a member with a PostgreSQL server that can become primary; it
 *				has announced itself (MEMBER).  Witnesses never do.
 *	sync set	(S, k): S are data members, the primary among them; an
 *				acknowledged commit is durable on the primary and on k others
 *				of S.  So whoever has the reports of |S| - k members of S has
 *				heard of every acknowledged commit.  While a set is being
 *				replaced two are in force, and both must be satisfied.
 *	mode		quorum: as above, k shrinks by committed steps when standbys are
 *				lost.  strict: it does not, commits wait.  async: k = 0, and when
 *				the primary is lost a member that lacks at most maximum_lag bytes
 *				of what the primary was last known to have may be chosen.
 *	report		what a sealed member says of its WAL: it has the WAL of primary
 *				epoch `wal_epoch` up to `lsn`, and will acknowledge nothing of
 *				an older epoch any more.
 *	fault		why a member that answers could not work as the primary.  Such a
 *				member is chosen last, and such a primary resigns.
 *	backoff step	a recent failover for silence or a fault.  Each one doubles the
 *				timeouts.
 *
 * The course of a failover: BEGIN_EPOCH -> phase SEALING, every data member
 * seals itself and sends REPORT -> applying the report that completes the
 * quorum chooses the primary (greatest wal_epoch, then lsn, then who is not delayed
 * and has little to replay, then priority, then the primary's C library, then smallest id):
 * phase ASSIGNED -> the chosen one promotes and sends PROMOTED -> phase STEADY.
 * Every step may be taken up by the next leader;
 * a command for another epoch or phase than the current one changes nothing.
 * Members that are not to lead (role_flags.c) report like others, and are passed over.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HA_DOCUMENT_H
#define PGRAFT_HA_DOCUMENT_H

#include "pgraft/platform.h"
#include "pgraft/raft.h"

#define PGRAFT_HA_MAX_MEMBERS RAFT_MAX_MEMBERS
#define PGRAFT_HA_HISTORY 64	/* newest epochs that are kept */
#define PGRAFT_HA_HOST_SIZE 256 /* with the terminating NUL */
#define PGRAFT_HA_REASON_SIZE 128
#define PGRAFT_HA_SECRET_SIZE 65	/* 32 bytes as hex digits */
#define PGRAFT_HA_SITE_SIZE 64
#define PGRAFT_HA_COMMAND_MAX 2048	/* encoded bytes */
#define PGRAFT_HA_DOCUMENT_MAX 65536	/* encoded bytes */

typedef enum PgraftHaPhase
{
	PGRAFT_HA_NONE = 0,			/* no primary was ever assigned */
	PGRAFT_HA_SEALING,			/* reports are being collected */
	PGRAFT_HA_ASSIGNED,			/* document.primary must promote itself */
	PGRAFT_HA_STEADY,			/* document.primary is primary of the epoch */
	PGRAFT_HA_DRAINING			/* switchover: the primary stops writing,
								 * demotes itself and reports; still primary
								 * of the epoch */
} PgraftHaPhase;

/* "none", "sealing", "assigned", "steady", "draining" */
extern const char *pgraft_ha_phase_name(int phase);

typedef enum PgraftHaSyncMode
{
	PGRAFT_HA_QUORUM = 0,
	PGRAFT_HA_STRICT,
	PGRAFT_HA_ASYNC
} PgraftHaSyncMode;

/* "quorum", "strict", "async" */
extern const char *pgraft_ha_mode_name(int mode);

/*
 * A member of a sync set that was removed from the cluster, or came back under
 * another incarnation: its id with this bit.  It counts as a member of the set
 * and can never report again.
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
	PGRAFT_HA_MEMBER_NEW = 0,	/* announced; never seen to follow */
	PGRAFT_HA_MEMBER_STREAMING, /* follows the primary of the epoch */
	PGRAFT_HA_MEMBER_LAGGING,	/* known, not following now */
	PGRAFT_HA_MEMBER_REWIND,	/* has WAL that history does not: must be
								 * rewound */
	PGRAFT_HA_MEMBER_RECLONE	/* rewinding would not do */
} PgraftHaMemberState;

extern const char *pgraft_ha_member_state_name(int state);

/* Why an epoch began.  These numbers are in the log: add new ones at the end. */
typedef enum PgraftHaCause
{
	PGRAFT_HA_CAUSE_NONE = 0,	/* not recorded; as a fault: none */
	PGRAFT_HA_CAUSE_FIRST,
	PGRAFT_HA_CAUSE_SWITCHOVER,
	PGRAFT_HA_CAUSE_OPERATOR,
	PGRAFT_HA_CAUSE_DEAD,
	PGRAFT_HA_CAUSE_RESTARTED,
	PGRAFT_HA_CAUSE_REMOVED,
	PGRAFT_HA_CAUSE_NOT_PROMOTED,
	/* from here on, each failover is a backoff step */
	PGRAFT_HA_CAUSE_SILENT,
	PGRAFT_HA_CAUSE_WORKER_HANGS,
	/* from here on, each is a fault, too */
	PGRAFT_HA_CAUSE_DISK_HANGS,
	PGRAFT_HA_CAUSE_POSTMASTER_HANGS,
	PGRAFT_HA_CAUSE_UNREACHABLE,
	PGRAFT_HA_CAUSE_NO_SPACE,
	/* since the format version PGRAFT_SINCE_LOGINS */
	PGRAFT_HA_CAUSE_NO_SESSIONS,
	PGRAFT_HA_CAUSE_LOG_BLOCKED
} PgraftHaCause;

#define PGRAFT_HA_LAST_CAUSE PGRAFT_HA_CAUSE_LOG_BLOCKED
#define PGRAFT_HA_MAX_BACKOFF_STEPS 3

/* Returns a stable code such as "disk_hangs"; "unknown" for PGRAFT_HA_CAUSE_NONE. */
extern const char *pgraft_ha_cause_name(int cause);

/* Returns the cause as the reason of an epoch: "the primary was silent". */
extern const char *pgraft_ha_cause_text(int cause);
extern bool pgraft_ha_is_fault(int cause);

/* What a member is not for: bits of PgraftHaMember.limits. */
#define PGRAFT_HA_NEVER_PRIMARY 0x01	/* unless an operator forces it */
#define PGRAFT_HA_NO_READERS 0x02	/* clients that only read go elsewhere */
#define PGRAFT_HA_ALL_ROLE_FLAGS 0x03

/* At which sites the standbys are for which the commits of a primary wait. */
typedef enum PgraftHaSites
{
	PGRAFT_HA_SITES_ANY = 0,
	PGRAFT_HA_SITES_SAME,		/* at the primary's; a member of another site
								 * becomes the primary only by hand */
	PGRAFT_HA_SITES_OTHER		/* at others, so that one site can be lost */
} PgraftHaSites;

/* "any", "same", "other" */
extern const char *pgraft_ha_sites_name(int sites);

typedef struct PgraftHaMember
{
	uint32		id;
	uint64		incarnation;	/* of the membership that announced it */
	int			state;			/* PgraftHaMemberState */
	int			priority;		/* pgraft.failover_priority: who is preferred
								 * among those that have equal WAL */
	uint32		port;			/* of PostgreSQL */
	char		host[PGRAFT_HA_HOST_SIZE];
	uint64		kept_lsn;		/* every server keeps WAL from here on for it;
								 * 0 = not said yet.  Of the primary: from
								 * here on WAL may be missing in the archive */
	char		fingerprint[PGRAFT_HA_SECRET_SIZE]; /* of what its walreceiver
													 * proves itself with
													 * (secret.c) */
	char		problems[PGRAFT_HA_REASON_SIZE];	/* as it says itself
													 * (problems.c); "" = none */
	bool		delayed;		/* replays late on purpose
								 * (recovery_min_apply_delay): is chosen only
								 * if nobody else has everything */
	uint32		role_flags;		/* PGRAFT_HA_NEVER_PRIMARY and others */
	int			sites;			/* PgraftHaSites, while it is the primary */
	char		site[PGRAFT_HA_SITE_SIZE];	/* where it stands; "" = not said */
	int			fault;			/* PgraftHaCause, as the leader has recorded */
	/* its report for document.epoch */
	bool		reported;
	int64		replay_time;	/* microseconds that it needs to replay what
								 * it has, as it estimates */
	uint64		wal_epoch;
	uint32		timeline;
	uint64		lsn;
} PgraftHaMember;

/* The reason of an epoch that "pgraft_failover(target, true)" began.  It is in the log: do not change it. */
#define PGRAFT_HA_LOSS_ACCEPTED "failover by an operator, loss accepted"

typedef struct PgraftHaEpoch
{
	uint64		epoch;
	int64		began_at;		/* microseconds since the Unix epoch */
	int64		ended_at;		/* promoted, or given up; 0 = under way */
	int64		duration;		/* microseconds without a working primary,
								 * never from two clocks' difference; 0 = not
								 * known */
	int			cause;			/* PgraftHaCause */
	uint32		old_primary;	/* 0 = none */
	uint32		new_primary;	/* 0 = none was chosen */
	bool		promoted;		/* false: this epoch came to nothing (yet) */
	uint32		timeline;		/* of the promotion */
	uint64		fork_lsn;		/* where that timeline begins */
	uint64		tag;			/* tells promotions of equal numbers apart */
	uint64		base_epoch;		/* whose WAL the new primary had when it was
								 * chosen */
	uint64		base_lsn;		/* and up to where; 0 = not known */
	bool		lagged;			/* chosen without enough reports: in mode
								 * async, or by an operator who accepted a
								 * loss */
	uint64		lag;			/* and how many bytes it then lacked of what
								 * the old primary was last known to have */
	char		reason[PGRAFT_HA_REASON_SIZE];
} PgraftHaEpoch;

/* Microseconds that a switchover may take unless somebody asks for another time. */
#define PGRAFT_HA_SWITCHOVER_TIMEOUT INT64CONST(30000000)

typedef struct PgraftHaDocument
{
	int			format_version; /* of the cluster (version.h): which fields
								 * the document has */
	uint64		system_identifier;	/* of the PostgreSQL cluster; 0 = none yet */
	uint64		epoch;
	int			phase;			/* PgraftHaPhase */
	uint32		primary;		/* of the epoch; 0 while sealing */
	uint32		old_primary;	/* of the newest epoch that had one */
	uint64		primary_epoch;	/* newest epoch that was promoted */
	bool		paused;			/* maintenance: nothing automatic */
	int			mode;			/* PgraftHaSyncMode */
	int			wanted_k;		/* that many standbys where there are so many */
	uint64		maximum_lag;	/* bytes; of mode async */
	uint64		primary_lsn;	/* the primary had so much WAL */
	int64		primary_lsn_at; /* when it said so */
	uint64		changes;		/* commands that changed the document */
	PgraftHaSyncSet sync;		/* in force */
	PgraftHaSyncSet next_sync;	/* n = 0, or in force as well */
	uint64		sync_generation;	/* grows with every change of the two */
	/* switchover */
	uint32		switchover_target;	/* 0 = best; with phase DRAINING or the
									 * SEALING that follows */
	uint32		switchover_from;	/* who demoted itself for it; 0 = no
									 * switchover */
	int64		switchover_timeout; /* microseconds from its begin, by the
									 * leader's monotonic clock; then it is
									 * given up */
	uint64		switchover_serial;	/* grows with each one; tells them apart */
	uint64		switchover_lsn; /* where the old primary stopped; 0 = not yet */
	char		abort_reason[PGRAFT_HA_REASON_SIZE];	/* why the last one was;
														 * "" = it was not, or
														 * is under way */
	int64		scheduled_at;	/* a switchover is to begin then; 0 = none is */
	uint32		scheduled_target;	/* 0 = best */
	uint32		force_target;	/* SEALING: becomes primary once it reported,
								 * whatever others have; 0 = no such thing */
	/* a primary that has resigned, until the next promotion */
	bool		resigned;
	uint64		acknowledged_lsn;	/* end of its last acknowledged commit; 0
									 * = it has acknowledged none */
	uint32		successor;		/* SEALING: its report is awaited; 0 = none */

	/*
	 * patience; use pgraft_ha_failover_timeout() and
	 * pgraft_ha_stall_timeout()
	 */
	uint32		failover_timeout;	/* milliseconds */
	uint32		stall_timeout;	/* milliseconds; 0 = neither is recorded */
	uint32		backoff_steps;
	uint32		election_timeout;	/* milliseconds; no lease of the primary
									 * lasts longer than half; 0 = not
									 * recorded */
	int			n_members;
	PgraftHaMember members[PGRAFT_HA_MAX_MEMBERS];	/* ascending id */
	int			n_history;
	PgraftHaEpoch history[PGRAFT_HA_HISTORY];	/* oldest first */
} PgraftHaDocument;

/* ----------------------------------------------------------------
 * Commands
 *
 * Every command has the fields of PgraftHaCommand.  The struct of its kind says what a
 * command does, and has its other fields.  A kind without a struct has no other fields.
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
	/* Maintenance begins: no failover happens by itself. */
	PGRAFT_HA_PAUSE,
	/* Maintenance ends. */
	PGRAFT_HA_RESUME,
	PGRAFT_HA_FORCE,
	PGRAFT_HA_DRAINED,
	PGRAFT_HA_POSITIONS,
	PGRAFT_HA_MODE,

	/*
	 * Mode async: the leader waits for no more reports.  The best of the
	 * members that reported becomes primary if it is close enough.
	 */
	PGRAFT_HA_ACCEPT_LAG,
	PGRAFT_HA_SCHEDULE,
	/* No switchover is scheduled any more. */
	PGRAFT_HA_CANCEL_SCHEDULE,
	PGRAFT_HA_SWITCHOVER_TARGET,
	PGRAFT_HA_PROBLEMS,
	PGRAFT_HA_ROLE_FLAGS,
	/* since the format version PGRAFT_SINCE_TIMEOUTS */
	PGRAFT_HA_TIMEOUTS,
	PGRAFT_HA_FORGIVE,
	PGRAFT_HA_FAULT,
	PGRAFT_HA_RESIGN,
	PGRAFT_HA_OUTAGE
} PgraftHaCommandKind;

#define PGRAFT_HA_LAST_KIND PGRAFT_HA_OUTAGE

/* The reason of an epoch, where members do something else because of it. */
#define PGRAFT_HA_PROCESS_GONE "the primary's process is gone"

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
 * A data member announces itself, or what has changed about it.  The first one fixes
 * the system identifier; a member with another identifier is refused.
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
 * Begins epoch + 1.  In phase NONE it needs no reports: `member` becomes the primary.
 */
typedef struct PgraftHaBeginEpochCommand
{
	bool		forced;			/* also while the cluster is paused */
	int			cause;			/* PgraftHaCause; none = an operator's wish */
	int64		undetected_for; /* microseconds since the primary last worked */
	char		reason[PGRAFT_HA_REASON_SIZE];
} PgraftHaBeginEpochCommand;

/* `member` is sealed and says what WAL it has.  It must name its incarnation. */
typedef struct PgraftHaReportCommand
{
	PgraftHaWalEnd wal;
	int64		replay_time;	/* microseconds that it needs to replay this
								 * WAL */
} PgraftHaReportCommand;

/* `member` was promoted as the primary of the epoch. */
typedef struct PgraftHaPromotedCommand
{
	uint32		timeline;
	uint64		fork_lsn;		/* where that timeline begins */
	uint64		tag;
	int64		known_for;		/* microseconds since it learned that there is
								 * no primary */
	uint64		system_identifier;	/* of its data, which are the cluster's
									 * from now on; 0 = as before */
} PgraftHaPromotedCommand;

/*
 * The primary, `member`, begins to replace the sync set.  While another change is under
 * way, the two sets in force are merged.  Below the format version PGRAFT_SINCE_TIMEOUTS only k = 0 is
 * accepted then, or the set that was to be replaced.
 */
typedef struct PgraftHaSyncBeginCommand
{
	uint64		generation;		/* sync_generation of the document */
	PgraftHaSyncSet next;
} PgraftHaSyncBeginCommand;

/*
 * Commits of the primary, `member`, wait for the next set, and since then k others of
 * that set were seen to have everything that the primary had.
 */
typedef struct PgraftHaSyncEndCommand
{
	uint64		generation;		/* sync_generation of the document */
	uint64		primary_lsn;	/* the primary has so much WAL */
} PgraftHaSyncEndCommand;

/* What the primary sees of `member`, or the member says of itself. */
typedef struct PgraftHaMemberStateCommand
{
	int			state;			/* STREAMING or LAGGING; REWIND or RECLONE */
} PgraftHaMemberStateCommand;

/* `member` is to take over; 0 = whoever is best. */
typedef struct PgraftHaSwitchoverCommand
{
	uint64		serial;			/* switchover_serial of the document: a late
								 * copy of a switchover that was given up
								 * begins no other */
	int64		timeout;		/* microseconds; then it is given up */
} PgraftHaSwitchoverCommand;

/*
 * The primary, `member`, is a standby now.  This counts as its report, and begins
 * epoch + 1 like BEGIN_EPOCH.  In DRAINING only switchover_target (or, when 0, another
 * than `member`) can be chosen from then on, and only with all WAL that was reported.
 * In STEADY the primary was restarted; while paused it is assigned again at once.
 */
typedef struct PgraftHaDemotedCommand
{
	PgraftHaWalEnd wal;
	char		reason[PGRAFT_HA_REASON_SIZE];
} PgraftHaDemotedCommand;

/*
 * The switchover takes too long and is given up.  In DRAINING the old primary goes on;
 * after DEMOTED or DRAINED any member with all WAL may be chosen.
 */
typedef struct PgraftHaSwitchoverAbortCommand
{
	char		reason[PGRAFT_HA_REASON_SIZE];
} PgraftHaSwitchoverAbortCommand;

/*
 * An operator accepts a loss of data: epoch + 1 begins, and `member` becomes its primary
 * as soon as it has reported, whatever others may have.
 */
typedef struct PgraftHaForceCommand
{
	char		reason[PGRAFT_HA_REASON_SIZE];
} PgraftHaForceCommand;

/*
 * What DEMOTED says, said before the demotion by a primary that is fenced, has no
 * session left and acknowledges nothing of this epoch any more unless the switchover is
 * given up before this is applied.  Its WAL may grow by what nobody waits for.
 */
typedef struct PgraftHaDrainedCommand
{
	uint64		serial;			/* switchover_serial of the document */
	PgraftHaWalEnd wal;
	int64		stopped_for;	/* microseconds since it accepted writes */
} PgraftHaDrainedCommand;

/* What the primary, `member`, knows of positions in the WAL. */
typedef struct PgraftHaPositionsCommand
{
	uint64		primary_lsn;	/* the primary has so much WAL */
	int			n;
	uint32		members[PGRAFT_HA_MAX_MEMBERS]; /* ids, ascending */
	uint64		kept_lsn[PGRAFT_HA_MAX_MEMBERS];	/* of each: where the WAL
													 * begins that it still
													 * needs; 0 = not known */
} PgraftHaPositionsCommand;

/* The primary, `member`, records its settings of synchronous replication. */
typedef struct PgraftHaModeCommand
{
	int			mode;			/* PgraftHaSyncMode */
	int			wanted_k;
	uint64		maximum_lag;	/* bytes */
	uint64		primary_lsn;	/* the primary has so much WAL */
} PgraftHaModeCommand;

/* A switchover to `member` (0 = whoever is best) for later.  Replaces an earlier one. */
typedef struct PgraftHaScheduleCommand
{
	int64		delay;			/* microseconds from the command's time on */
} PgraftHaScheduleCommand;

/* The primary chooses `member` for a switchover that named nobody. */
typedef struct PgraftHaSwitchoverTargetCommand
{
	uint64		serial;			/* switchover_serial of the document */
} PgraftHaSwitchoverTargetCommand;

/* `member` says what is out of order there. */
typedef struct PgraftHaProblemsCommand
{
	char		problems[PGRAFT_HA_REASON_SIZE];	/* all of it; "" = nothing */
} PgraftHaProblemsCommand;

/*
 * `member` says what it is not for, and where it stands.  Releases before this one skip the
 * command, and would choose another primary.  So it is proposed only when the cluster has the
 * format version PGRAFT_SINCE_ROLE_FLAGS (version.h).
 */
typedef struct PgraftHaRoleFlagsCommand
{
	uint32		role_flags;
	int			sites;			/* PgraftHaSites */
	char		site[PGRAFT_HA_REASON_SIZE];
} PgraftHaRoleFlagsCommand;

/* The primary, `member`, records its timeouts.  Other values of the first two forgive all backoff steps. */
typedef struct PgraftHaTimeoutsCommand
{
	uint32		failover_timeout;	/* milliseconds */
	uint32		stall_timeout;
	uint32		election_timeout;	/* since the format version
									 * PGRAFT_SINCE_LEASE_BOUND; 0 = as before */
	bool		keeps_backoff;	/* only the primary has changed, no setting */
} PgraftHaTimeoutsCommand;

/* The primary has worked for a while, so one backoff step is forgiven. */
typedef struct PgraftHaForgiveCommand
{
	uint32		backoff_steps;	/* of the document: a copy forgives no other */
} PgraftHaForgiveCommand;

/* The leader records what keeps `member` from working as the primary. */
typedef struct PgraftHaFaultCommand
{
	int			fault;			/* PgraftHaCause; none = it has recovered */
} PgraftHaFaultCommand;

/*
 * The primary, `member`, is unhealthy.  It is fenced, and acknowledges nothing of this epoch any
 * more.  Begins epoch + 1, in which the report of one member with its last acknowledged commit
 * suffices.  This is no report: a server whose disk hangs does not know where its WAL will end.
 */
typedef struct PgraftHaResignCommand
{
	int			fault;			/* PgraftHaCause */
	uint32		successor;		/* has every acknowledged commit, as it seems */
	uint64		acknowledged_lsn;	/* see PgraftHaDocument */
	int64		unhealthy_for;	/* microseconds */
} PgraftHaResignCommand;

/* A member has seen the outage before this epoch last longer than the history says. */
typedef struct PgraftHaOutageCommand
{
	int64		duration;		/* microseconds */
} PgraftHaOutageCommand;

typedef struct PgraftHaCommand
{
	int			kind;			/* PgraftHaCommandKind */
	uint64		epoch;			/* for which it is; most kinds change no other
								 * epoch */
	uint32		member;			/* whom it is about, or who says it */
	uint64		incarnation;	/* of that member; 0 = not said */
	int64		time;			/* microseconds since the Unix epoch */
	int			format_version; /* of the cluster when it was proposed: fields
								 * of a greater one are missing */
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
		PgraftHaSwitchoverTargetCommand switchover_target;
		PgraftHaProblemsCommand problems;
		PgraftHaRoleFlagsCommand role_flags;
		PgraftHaTimeoutsCommand timeouts;
		PgraftHaForgiveCommand forgive;
		PgraftHaFaultCommand fault;
		PgraftHaResignCommand resign;
		PgraftHaOutageCommand outage;
	}			as;				/* the one that is named like the kind */
} PgraftHaCommand;

typedef enum PgraftHaResult
{
	PGRAFT_HA_DONE = 0,			/* the document changed */
	PGRAFT_HA_UNCHANGED,		/* it says so already */
	PGRAFT_HA_STALE,			/* for another epoch, phase or generation */
	PGRAFT_HA_REFUSED			/* contradicts the rules; see why */
} PgraftHaResult;

extern void pgraft_ha_document_init(PgraftHaDocument *document);

/* Applies the log entry that raises the cluster's format version. */
extern void pgraft_ha_document_set_format_version(PgraftHaDocument *document, int format_version);

/*
 * Applies one committed command.  *why (static storage) says what became of
 * it, for the log: one line per transition, "" when there is nothing to tell.
 */
extern PgraftHaResult pgraft_ha_document_apply(PgraftHaDocument *document,
											   const PgraftHaCommand *command,
											   const char **why);

/* Whether the reports suffice for every sync set in force. */
extern bool pgraft_ha_reports_suffice(const PgraftHaDocument *document);

/*
 * Whether WAL of `wal_epoch` up to `lsn` has every acknowledged commit, if the last one of the
 * newest promoted primary ends at `acknowledged_lsn` (0 = it has acknowledged none).
 */
extern bool pgraft_ha_has_acknowledged(const PgraftHaDocument *document, uint64 acknowledged_lsn,
									   uint64 wal_epoch, uint64 lsn);

/*
 * Return the timeouts in force, in milliseconds: what the primary has recorded, doubled for each
 * backoff step.  The caller's own setting applies until a primary has recorded one.
 */
extern raft_time pgraft_ha_failover_timeout(const PgraftHaDocument *document, raft_time own);
extern raft_time pgraft_ha_stall_timeout(const PgraftHaDocument *document, raft_time own);

/* Whom the reports choose; 0 = nobody. */
extern uint32 pgraft_ha_choose(const PgraftHaDocument *document);

/*
 * Whether that member, if it streams from the old primary, may go on for a moment
 * before it seals and reports: the primary may have been shut down in order, and
 * then it sends the last of its WAL after its member's process has ended.
 */
extern bool pgraft_ha_last_wal_may_come(const PgraftHaDocument *document, uint32 id);

/*
 * How often that member was chosen and not promoted since there was a primary.  Between
 * members with equal WAL the one that failed less often is chosen.
 */
extern int	pgraft_ha_times_failed(const PgraftHaDocument *document, uint32 id);

/*
 * Whom ACCEPT_LAG would choose, 0 = nobody, and how many bytes it lacks of what
 * the old primary was last known to have.
 */
extern uint32 pgraft_ha_choose_lagged(const PgraftHaDocument *document, uint64 *lag);

/*
 * Where a member whose newest WAL is of (wal_epoch, timeline, lsn) left the
 * history: STREAMING = it may follow the newest promoted epoch, REWIND or
 * RECLONE.  `tag` is that of the promotion it last followed, 0 = unknown.
 */
extern int	pgraft_ha_check_wal(const PgraftHaDocument *document, uint64 wal_epoch,
								uint64 tag, uint32 timeline, uint64 lsn);

/* A word among a member's problems: the archive has this timeline, which is newer than the cluster's. */
#define PGRAFT_ARCHIVE_TIMELINE "archive_timeline"

/* Returns the greatest timeline of any promotion in the history, also of a lost one; 0 = none. */
extern uint32 pgraft_ha_last_timeline(const PgraftHaDocument *document);

/* Like that, with the timelines that members have found in the archive.  A promotion takes a greater one. */
extern uint32 pgraft_ha_taken_timeline(const PgraftHaDocument *document);

/* Returns the epoch of a copy that knows only its timeline; 0 = that does not tell. */
extern uint64 pgraft_ha_epoch_of_clone(const PgraftHaDocument *document, uint32 timeline);

/*
 * The epoch after `wal_epoch` in which an operator accepted a loss, and on whose WAL the
 * newest primary's is built; 0 = none.  Such a member may have acknowledged commits.
 */
extern uint64 pgraft_ha_epoch_of_loss(const PgraftHaDocument *document, uint64 wal_epoch);

/*
 * Up to where the WAL of such a member, which must be rewound, is also the newest
 * primary's; 0 = not known.
 */
extern uint64 pgraft_ha_shared_wal(const PgraftHaDocument *document, uint64 wal_epoch,
								   uint64 tag, uint32 timeline, uint64 lsn);

/*
 * How many of these data members (ids, n of them) can be lost at once and leave a
 * primary with every acknowledged commit; < 0 = so many are missing already.  Voters
 * are counted elsewhere.
 */
extern int	pgraft_ha_spare_members(const PgraftHaDocument *document, const uint32 *alive,
									int n);

/* Returns the value of a word in the member's problems (ha_problems.h).  0 if it has none, or is NULL. */
extern uint64 pgraft_reported_value(const PgraftHaMember *member, const char *word);

/* The problem of a member that has less WAL than it confirmed.  Its value is the confirmed position. */
#define PGRAFT_LOST_WAL "lost_wal"

/* The problem of a standby that has another C library than the primary, and may sort text differently. */
#define PGRAFT_OTHER_COLLATION "sorts"

/*
 * No problem: the milliseconds by which the primary's replication clients can delay its shutdown
 * checkpoint.
 */
#define PGRAFT_STOP_DELAY "stop_ms"

/*
 * Compares two candidates that are equally able to take over: by priority, then by whether they
 * have the primary's C library.  Returns more than 0 if `a` comes first, and 0 for a tie.
 */
extern int	pgraft_ha_compare_preference(const PgraftHaDocument *document, const PgraftHaMember *a,
										 const PgraftHaMember *b);

/*
 * Whether that member may become the primary without an operator who names it.
 */
extern bool pgraft_ha_may_lead(const PgraftHaDocument *document, const PgraftHaMember *member);

/* Whether the primary's commits may wait for that member. */
typedef enum PgraftHaSyncEligibility
{
	PGRAFT_HA_SYNC_ELIGIBLE,
	PGRAFT_HA_SYNC_LAST_RESORT, /* where there are too few others */
	PGRAFT_HA_SYNC_INELIGIBLE
} PgraftHaSyncEligibility;

extern PgraftHaSyncEligibility pgraft_ha_sync_eligibility(const PgraftHaDocument *document,
														  const PgraftHaMember *member);

/* Both return NULL if there is no such data member. */
extern const PgraftHaMember *pgraft_ha_known_member(const PgraftHaDocument *document, uint32 id);
extern PgraftHaMember *pgraft_ha_find_member(PgraftHaDocument *document, uint32 id);
extern const PgraftHaEpoch *pgraft_ha_find_epoch(const PgraftHaDocument *document,
												 uint64 epoch);
extern bool pgraft_ha_set_contains(const PgraftHaSyncSet *set, uint32 id);

/* Returns NULL, or the text of the first invariant that does not hold. */
extern const char *pgraft_ha_document_check(const PgraftHaDocument *document);

/*
 * Bytes in log and snapshot, described at the top of codec.c.  encode
 * returns the length (the buffer has *_MAX bytes); decode returns false for
 * what no release can have written.
 */
extern size_t pgraft_ha_command_encode(const PgraftHaCommand *command, unsigned char *buffer);
extern bool pgraft_ha_command_decode(PgraftHaCommand *command, const unsigned char *data,
									 size_t length);
extern size_t pgraft_ha_document_encode(const PgraftHaDocument *document,
										unsigned char *buffer);
extern bool pgraft_ha_document_decode(PgraftHaDocument *document, const unsigned char *data,
									  size_t length);

#endif							/* PGRAFT_HA_DOCUMENT_H */
