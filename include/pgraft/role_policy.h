/*-------------------------------------------------------------------------
 *
 * role_policy.h
 *	  The role policy, which brings one server into line with the cluster document: when it reports,
 *	  is promoted, streams, needs a repair, hands over and is demoted (src/policy/role*.c).
 *
 * The code is pure: observations and the time go in, and one action comes out.  Its hosts are the
 * worker "pgraft ha" and the simulator in test/ha_sim.  A host's turn looks like this:
 *
 *	if (pgraft_role_obeys_document(&input))
 *		apply the sync set, and propose what pgraft_role_announce() returns;
 *		if that was applied, begin the next turn
 *	do
 *		observe, pgraft_role_step(), perform the action
 *	while (pgraft_role_is_partial(action.kind));
 *
 * Every action can be performed again, so a host may fail or restart at any point.  Times are
 * monotonic milliseconds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_ROLE_POLICY_H
#define PGRAFT_ROLE_POLICY_H

#include "pgraft/policy.h"
#include "pgraft/source_policy.h"

/* Milliseconds until the next turn, unless the document changes first. */
#define PGRAFT_SOON_MS 2		/* while waiting for something fast */
#define PGRAFT_NEAR_MS 20
#define PGRAFT_CALM_MS 200

#define PGRAFT_REPLAY_BYTES_PER_US 50	/* what one core usually replays */

/* What a server is doing. */
typedef enum PgraftHaRole
{
	PGRAFT_HA_ROLE_STARTING = 0,	/* nothing known yet: fenced and sealed */
	PGRAFT_HA_ROLE_STANDBY,		/* streams, or waits for a primary */
	PGRAFT_HA_ROLE_SEALED,		/* confirms no WAL; has reported or will */
	PGRAFT_HA_ROLE_PROMOTING,
	PGRAFT_HA_ROLE_PRIMARY,
	PGRAFT_HA_ROLE_DEMOTING,
	PGRAFT_HA_ROLE_REWIND,		/* must be rewound or cloned */
	PGRAFT_HA_ROLE_FAILED,		/* removed from the cluster */
	PGRAFT_HA_ROLE_WITNESS		/* votes, and receives no WAL */
} PgraftHaRole;

/* ----------------------------------------------------------------
 * Actions
 * ----------------------------------------------------------------
 */
typedef enum PgraftRoleActionKind
{
	/* These end the turn. */
	PGRAFT_ROLE_WAIT = 0,
	PGRAFT_ROLE_OPEN_ARCHIVE,	/* there is no primary to stream from yet */
	PGRAFT_ROLE_REPLAY_ARCHIVE, /* up to `timeline`, with the seal closed */
	PGRAFT_ROLE_REPORT,			/* record the end of the WAL durably before
								 * proposing the command */
	PGRAFT_ROLE_PROMOTE,		/* or continue the promotion, for this epoch */
	PGRAFT_ROLE_HOLD_PROMOTION, /* keep it from ending, until the next action */
	PGRAFT_ROLE_CANCEL_PROMOTION,	/* by a restart, which undoes it */
	PGRAFT_ROLE_CONNECT,		/* to `upstream`, which is being promoted; the
								 * seal stays closed */
	PGRAFT_ROLE_FOLLOW,			/* open the seal for `upstream` */
	PGRAFT_ROLE_KEEP_FOLLOWING,
	PGRAFT_ROLE_AWAIT_REPAIR,	/* for the reason `repair` */
	PGRAFT_ROLE_LEAVE,			/* close the seal permanently */
	PGRAFT_ROLE_CLAIM,			/* the server is the promoted primary of the
								 * epoch, and may get a lease */
	PGRAFT_ROLE_SERVE,			/* the same, and resume what an aborted
								 * switchover stopped */
	PGRAFT_ROLE_FENCE,
	PGRAFT_ROLE_DEMOTE,			/* fence, and restart as a standby */

	/*
	 * These are partial: the host sets the bit of the kind in `performed`,
	 * observes the result, and steps again.  None comes twice in a turn.
	 */
	PGRAFT_ROLE_SEAL,			/* and search for the end of the WAL */
	PGRAFT_ROLE_CUT_WAL,		/* at `lsn`, by a restart; or do nothing, if a
								 * data file has later changes */
	PGRAFT_ROLE_COUNT_SURPLUS,	/* from `lsn` of `timeline` on */
	PGRAFT_ROLE_SHUT_DOWN_FAST,
	PGRAFT_ROLE_BEGIN_HANDOVER, /* release the WAL, and request a checkpoint */
	PGRAFT_ROLE_CHECKPOINT,		/* continue that one, and the one after the
								 * promotion */
	PGRAFT_ROLE_PAUSE_CLIENTS,	/* of poolers and proxies, for a bounded time
								 * from `since` */
	PGRAFT_ROLE_END_SESSIONS,	/* fence first */
	PGRAFT_ROLE_HOLD_WAL		/* flush it, and let no more reach the disk */
} PgraftRoleActionKind;

#define pgraft_role_is_partial(kind) ((kind) >= PGRAFT_ROLE_SEAL)

/* Why a standby cannot stream from the primary. */
typedef enum PgraftRepairReason
{
	PGRAFT_REPAIR_DIVERGED,		/* it has WAL that the primary lacks */
	PGRAFT_REPAIR_FORGOTTEN_EPOCH,	/* its WAL is older than the history */
	PGRAFT_REPAIR_LOST_WAL,		/* it has less WAL than it confirmed */
	PGRAFT_REPAIR_REMOVED_WAL,	/* the primary no longer has what it needs */
	PGRAFT_REPAIR_OLD_DATABASE	/* the primary has been through pg_upgrade */
} PgraftRepairReason;

typedef struct PgraftRoleAction
{
	PgraftRoleActionKind kind;
	int			role;			/* PgraftHaRole from now on */
	const char *activity;		/* for operators; NULL = role and activity are
								 * unchanged */
	long		next_turn;		/* milliseconds */
	bool		hurries_replay; /* cancel the queries that block it */
	bool		has_caught_up;	/* its WAL is no longer old */

	/*
	 * Propose it after the action.  The host adds the time, and its
	 * incarnation to a command about itself.
	 */
	bool		proposes;
	PgraftHaCommand command;

	/* used only by some kinds */
	bool		tries_archive;	/* SEAL: for a first record that is missing */
	bool		archive_has_timed_out;	/* SEAL: it ends a replay that has
										 * stalled */
	const PgraftHaMember *upstream;
	uint32		relay;			/* FOLLOW: the id of `upstream`, or 0 if that
								 * is the primary */
	const PgraftHaEpoch *promotion; /* FOLLOW: that of the primary */
	bool		opens_archive;	/* KEEP_FOLLOWING, AWAIT_REPAIR */
	bool		closes_archive; /* likewise */
	PgraftRepairReason repair;
	int			needed_repair;	/* AWAIT_REPAIR: PGRAFT_HA_MEMBER_REWIND or
								 * RECLONE */
	uint64		loss_epoch;		/* AWAIT_REPAIR: it may have commits that an
								 * operator discarded in this epoch; 0 = none */
	bool		is_held;		/* AWAIT_REPAIR: only an operator may order it */
	bool		keeps_commits;	/* AWAIT_REPAIR: the primary lacks commits
								 * that it knows were acknowledged */
	uint64		lsn;
	uint32		timeline;
	raft_time	since;
} PgraftRoleAction;

/* ----------------------------------------------------------------
 * Observations
 * ----------------------------------------------------------------
 */

/* The result of PGRAFT_ROLE_SEAL. */
typedef enum PgraftWalSearch
{
	PGRAFT_SEARCH_PENDING,
	PGRAFT_SEARCH_FOUND,
	PGRAFT_SEARCH_NO_START		/* the first record of recovery is missing */
} PgraftWalSearch;

/* The result of PGRAFT_ROLE_COUNT_SURPLUS: the WAL that a server has beyond the fork of a takeover. */
typedef struct PgraftSurplus
{
	bool		is_known;		/* all of it could be read */
	uint64		bytes;
	uint64		commits;
	int64		last_commit_at; /* microseconds since the Unix epoch; 0 = none */
} PgraftSurplus;

/* Observations of a server in recovery. */
typedef struct PgraftStandbyInput
{
	PgraftWalSearch search;
	bool		end_is_known;	/* by the last search, of any turn */
	bool		is_consistent;	/* by that search: the WAL covers the data
								 * files, and the end of a backup */
	uint64		needed_lsn;		/* by that search: the data files have changes
								 * up to there */
	uint64		fork_lsn;		/* by that search: where the timeline of the
								 * end begins; 0 = not known */
	uint64		replayed_lsn;
	bool		replay_is_held; /* by an administrator's pause or delay */
	raft_time	promotion_moved_at; /* last progress of a promotion that was
									 * requested; 0 = none was */
	bool		promotion_is_stuck; /* once overtaken: its process would not
									 * exit at a signal */
	bool		receives;		/* its walreceiver streams */
	uint64		upstream_lsn;	/* with old WAL: where that of its sender
								 * ends; 0 = not known */
	uint64		open_epoch;		/* of the seal; 0 = closed */
	char		upstream_host[PGRAFT_HA_HOST_SIZE];
	uint32		upstream_port;
	uint32		relay;			/* the member there; 0 = it is the primary */
	bool		meets_damage;	/* replay cannot read a confirmed record */
	bool		has_archive;
	bool		archive_is_exhausted;	/* by REPLAY_ARCHIVE in this epoch */
	uint32		refusals;		/* consecutive requests that the primary
								 * refused because it has removed the WAL */
	uint64		refused_segment;
	uint64		replayed_segment;
	bool		archive_is_idle;	/* open, while replay waits for its delay */
	PgraftSurplus surplus;
	PgraftHaPosition acknowledged;	/* its WAL up to there is known to be */
	bool		has_diverged;	/* a repair has found other WAL there */
	uint64		discarded_epoch;	/* whose loss of that WAL an operator has
									 * accepted; 0 = none */

	/* on the relay of a standby cluster */
	PgraftSourceView source;
	uint64		followers[PGRAFT_HA_MAX_MEMBERS];	/* what each member has
													 * flushed; 0 = it does
													 * not stream from here */
} PgraftStandbyInput;

/* What a primary knows of one standby.  Zeros unless it streams. */
typedef struct PgraftStandbyProgress
{
	uint64		flushed_lsn;
	uint64		replayed_lsn;
} PgraftStandbyProgress;

/* Observations of a server that is out of recovery. */
typedef struct PgraftPrimaryInput
{
	uint64		fork_lsn;		/* where its timeline begins; in phase
								 * ASSIGNED */
	uint64		inserted_lsn;
	uint64		flushed_lsn;
	bool		raised_wal_level;	/* it could not start as a standby */
	bool		is_stopping;	/* a smart shutdown waits for clients */
	bool		others_are_majority;
	uint64		cleared_epoch;	/* as in PgraftPolicyActions */
	PgraftStandbyProgress standbys[PGRAFT_HA_MAX_MEMBERS];	/* like
															 * document->members */

	/* results of the partial actions of a switchover */
	bool		promotion_is_complete;
	bool		checkpoint_is_complete;
	bool		clients_are_paused;
	bool		has_sessions;
	uint64		held_lsn;		/* where the WAL ends; 0 = it is not held */
} PgraftPrimaryInput;

typedef struct PgraftRoleInput
{
	raft_time	now;
	raft_time	epoch_age;		/* since this server learned of the epoch */
	raft_time	vacancy_age;	/* since it learned that there is no primary */
	raft_time	election_timeout;
	uint32		id;
	uint64		system_identifier;
	const PgraftHaDocument *document;
	bool		loaded;			/* as in PgraftPolicyInput */
	bool		removed;		/* from the cluster */
	bool		is_taken_over;	/* if so: it has only stopped for a takeover */
	bool		has_returned;	/* after a takeover, and has no WAL of the new
								 * cluster yet */
	bool		is_catching_up; /* from a backup, which may lack WAL that it
								 * has confirmed */
	bool		has_old_wal;	/* the same, from a snapshot (marks.h) */
	bool		in_recovery;
	int			role;			/* PgraftHaRole */
	unsigned int performed;		/* 1 << kind, for each action of this turn */

	/*
	 * The server's WAL.  In recovery, timeline and position come from the
	 * last search.  Otherwise the timeline is the one being written.
	 */
	PgraftHaWalEnd wal;
	uint64		confirmed_lsn;	/* these two as in PgraftOwnWal */
	bool		overwritten;

	PgraftStandbyInput standby;
	PgraftPrimaryInput primary;
} PgraftRoleInput;

/* ----------------------------------------------------------------
 * The policy's state.  All zeros at the start of a process; private to src/policy.
 * ----------------------------------------------------------------
 */
typedef enum PgraftHandoverStage
{
	PGRAFT_HANDOVER_PREPARING = 0,
	PGRAFT_HANDOVER_PAUSING,
	PGRAFT_HANDOVER_STOPPED
} PgraftHandoverStage;

typedef struct PgraftHandover
{
	uint64		serial;			/* of the switchover; 0 = none */
	PgraftHandoverStage stage;
	raft_time	since;			/* of that stage */
	uint64		began_lsn;		/* where the WAL ended at first */
	raft_time	checkpoint_ms;	/* how long checkpoints were awaited */
	uint64		replayed_lsn;	/* by the target */
	raft_time	replayed_at;	/* when that last changed */
	uint64		held_lsn;
	raft_time	held_at;
	int			other_standbys; /* streaming, other than the target */
	PgraftStandbyProgress own;
} PgraftHandover;

typedef struct PgraftArchiveProgress
{
	uint64		epoch;			/* 0 = there was no replay */
	int			state;			/* PgraftArchiveReplay */
	uint32		timeline;		/* the newest one that it may follow */
	uint64		replayed_lsn;
	raft_time	replayed_at;	/* when that last changed */
	raft_time	proposed_at;
} PgraftArchiveProgress;

typedef struct PgraftRolePolicy
{
	PgraftArchiveProgress archive;
	PgraftHandover handover;
	uint64		successor_epoch;	/* in which it waits to be demoted */
	raft_time	successor_promoted_at;
	bool		shuts_down_fast;
	raft_time	needed_since;	/* commits lack a standby, and this one is
								 * still replaying; 0 = not so */
	PgraftHaPosition catch_up;	/* what old WAL must reach; epoch 0 = not
								 * known */
	uint64		refused_epoch;	/* 0 = no WAL is refused */
	uint64		refused_segment;
	raft_time	refused_at;		/* when that began */
	PgraftHaMember source_host; /* a host of the source as an upstream, with
								 * id 0; port 0 = none */

	/* when each command was last proposed */
	raft_time	member_at;
	raft_time	role_flags_at;
	raft_time	repair_proposed_at;
	raft_time	loss_at;
	raft_time	switchover_at;
} PgraftRolePolicy;

/* Runs one step of the role policy for a data member, and fills *action with what to do next. */
extern void pgraft_role_step(PgraftRolePolicy *policy, const PgraftRoleInput *input,
							 PgraftRoleAction *action);

/*
 * Returns whether the server may apply the document's sync set.  On a deposed primary that could
 * release commits which the cluster does not have.
 */
extern bool pgraft_role_obeys_document(const PgraftRoleInput *input);

/* Returns how much of a standby's WAL is known to be acknowledged now.  The epoch is 0 if nothing is. */
extern PgraftHaPosition pgraft_role_acknowledged_part(const PgraftRoleInput *input);

/*
 * Returns whether a seal that is open for `open_epoch` must be closed now.  The consensus worker
 * checks this before it publishes a document.
 *
 * A primary that is shut down sends its last WAL after its consensus worker has exited, and would
 * need a rewind if its standbys sealed at once.  So they wait for up to half an election timeout,
 * plus the time by which its replication clients can delay that WAL.
 */
extern bool pgraft_role_must_seal(const PgraftHaDocument *document, uint32 id, uint64 open_epoch,
								  raft_time epoch_age, raft_time election_timeout);

/*
 * Returns the epoch that began an earlier timeline of the promotion `open`, or NULL if the history does not
 * tell.  fork_lsn is where that timeline begins.
 */
extern const PgraftHaEpoch *pgraft_role_passed_epoch(const PgraftHaDocument *document,
													 const PgraftHaWalEnd *open,
													 uint32 timeline, uint64 fork_lsn);

/* ----------------------------------------------------------------
 * What members publish to the cluster (src/policy/announce.c)
 * ----------------------------------------------------------------
 */

/* A data member's settings. */
typedef struct PgraftAnnouncement
{
	uint64		incarnation;
	PgraftHaMemberCommand member;
	PgraftHaRoleFlagsCommand role_flags;
	PgraftHaSourceCommand source;	/* on the first member of a standby
									 * cluster; timeline 0 = not known yet */
} PgraftAnnouncement;

/*
 * Fills *command with MEMBER or ROLE_FLAGS and returns true, if the document lacks one of this member's
 * settings.  Each command is repeated at most once a second.  The first member of a standby cluster
 * proposes SOURCE first, because as a data member it would become the first primary.
 */
extern bool pgraft_role_announce(PgraftRolePolicy *policy, const PgraftRoleInput *input,
								 const PgraftAnnouncement *own, PgraftHaCommand *command);

/* The WAL positions that a primary observes. */
typedef struct PgraftPositionsInput
{
	raft_time	now;
	const PgraftHaDocument *document;
	uint64		segment_size;
	uint64		flushed_lsn;
	PgraftHaPosition acknowledged;	/* a commit that the sync set has flushed */
	bool		archives_alone; /* standbys do not archive */
	bool		hands_over;		/* a switchover begins */

	/*
	 * Indexed like document->members: the oldest WAL that each standby needs,
	 * and in the primary's entry, that the archive needs.  0 = unknown.
	 */
	uint64		kept_lsn[PGRAFT_HA_MAX_MEMBERS];
} PgraftPositionsInput;

/*
 * Fills *command with POSITIONS, and returns whether it is due.  *published_at is the time of the last
 * one, initially 0.
 *
 * A standby that catches up while the primary is idle needs less WAL, so its progress also makes
 * the command due.  Before a switchover, the archive's progress is published at once.  Otherwise
 * the next primary would report a gap for archived WAL that it lacks.  The floor follows the commits
 * once a second, so an idle cluster writes nothing.
 */
extern bool pgraft_role_positions(raft_time *published_at, const PgraftPositionsInput *input,
								  PgraftHaCommand *command);

/*
 * Limits the retries of a command that may have been lost.  Returns true, and updates *last, if
 * *last is 0 or at least a second ago.
 */
extern bool pgraft_policy_may_repeat(raft_time *last, raft_time now);

#endif							/* PGRAFT_ROLE_POLICY_H */
