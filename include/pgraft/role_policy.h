/*-------------------------------------------------------------------------
 *
 * role_policy.h
 *	  The decisions that bring one server to what the cluster document wants: when it reports,
 *	  is promoted, follows, needs a repair, hands over and is demoted (src/policy/role*.c).
 *
 * Pure: observations and time go in, one action comes out.  The worker "pgraft ha" is one host, the
 * simulator in test/ha_sim another.  One turn of a host:
 *
 *	if (pgraft_role_obeys_document(&input))
 *		apply the sync set, and propose what pgraft_role_announce() returns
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

/* When to take the next turn, in milliseconds, unless the document changes before. */
#define PGRAFT_SOON_MS 2		/* something is under way that takes
								 * milliseconds */
#define PGRAFT_NEAR_MS 20
#define PGRAFT_CALM_MS 200

#define PGRAFT_REPLAY_BYTES_PER_US 50	/* what one core usually replays */

/* What a server is doing. */
typedef enum PgraftHaRole
{
	PGRAFT_HA_ROLE_STARTING = 0,	/* nothing known yet: fenced and sealed */
	PGRAFT_HA_ROLE_STANDBY,		/* follows, or waits for somebody to follow */
	PGRAFT_HA_ROLE_SEALED,		/* acknowledges nothing, has reported or will */
	PGRAFT_HA_ROLE_PROMOTING,
	PGRAFT_HA_ROLE_PRIMARY,
	PGRAFT_HA_ROLE_DEMOTING,
	PGRAFT_HA_ROLE_REWIND,		/* stopped following: must be rewound or
								 * cloned */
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
	PGRAFT_ROLE_REPORT,			/* note the end of the WAL durably, before the
								 * command names it */
	PGRAFT_ROLE_PROMOTE,
	PGRAFT_ROLE_CONNECT,		/* to `upstream`, which is being promoted; the
								 * seal stays closed */
	PGRAFT_ROLE_FOLLOW,			/* open the seal for `upstream` */
	PGRAFT_ROLE_KEEP_FOLLOWING,
	PGRAFT_ROLE_AWAIT_REPAIR,	/* for the reason `repair` */
	PGRAFT_ROLE_LEAVE,			/* close the seal permanently */
	PGRAFT_ROLE_CLAIM,			/* the server is the promoted primary of the
								 * epoch, and may get a lease */
	PGRAFT_ROLE_SERVE,			/* the same, and undo what a switchover that
								 * was aborted has stopped */
	PGRAFT_ROLE_FENCE,
	PGRAFT_ROLE_DEMOTE,			/* fence, and restart as a standby */

	/*
	 * These are partial: the host sets the bit of the kind in `performed`,
	 * observes the result, and steps again.  None comes twice in a turn.
	 */
	PGRAFT_ROLE_SEAL,			/* and search for the end of the WAL */
	PGRAFT_ROLE_CUT_WAL,		/* at `lsn`, by a restart; or do nothing, if a
								 * data file has later changes */
	PGRAFT_ROLE_SHUT_DOWN_FAST,
	PGRAFT_ROLE_BEGIN_HANDOVER, /* release the WAL, and request a checkpoint */
	PGRAFT_ROLE_CHECKPOINT,		/* go on with that one, and with the one after
								 * the promotion */
	PGRAFT_ROLE_PAUSE_CLIENTS,	/* of poolers and proxies, for a bounded time
								 * from `since` */
	PGRAFT_ROLE_END_SESSIONS,	/* fence first */
	PGRAFT_ROLE_HOLD_WAL		/* flush it, and let no more reach the disk */
} PgraftRoleActionKind;

#define pgraft_role_is_partial(kind) ((kind) >= PGRAFT_ROLE_SEAL)

/* Why a standby cannot follow. */
typedef enum PgraftRepairReason
{
	PGRAFT_REPAIR_DIVERGED,		/* it has WAL that the primary lacks */
	PGRAFT_REPAIR_LOST_WAL,		/* it has less WAL than it confirmed */
	PGRAFT_REPAIR_REMOVED_WAL,	/* the primary no longer has what it needs */
	PGRAFT_REPAIR_OLD_DATABASE	/* the primary has been through pg_upgrade */
} PgraftRepairReason;

typedef struct PgraftRoleAction
{
	PgraftRoleActionKind kind;
	int			role;			/* PgraftHaRole from now on */
	const char *activity;		/* for operators; NULL = both stay as they are */
	long		next_turn;		/* milliseconds */

	/*
	 * Propose it after the action.  The host adds the time, and its
	 * incarnation to a command about itself.
	 */
	bool		proposes;
	PgraftHaCommand command;

	/* of some kinds */
	bool		tries_archive;	/* SEAL: for a first record that is missing */
	const PgraftHaMember *upstream;
	const PgraftHaEpoch *promotion; /* FOLLOW: that of `upstream` */
	PgraftRepairReason repair;
	int			needed_repair;	/* AWAIT_REPAIR: PGRAFT_HA_MEMBER_REWIND or
								 * RECLONE */
	uint64		loss_epoch;		/* AWAIT_REPAIR: it may have commits that an
								 * operator gave up then; 0 = none */
	uint64		lsn;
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

/* Of a server in recovery. */
typedef struct PgraftStandbyInput
{
	PgraftWalSearch search;
	bool		end_is_known;	/* by the last search, of any turn */
	bool		is_consistent;	/* by that search: the WAL covers the data
								 * files, and the end of a backup */
	uint64		needed_lsn;		/* by that search: the data files have changes
								 * up to there */
	uint64		replayed_lsn;
	bool		receives;		/* its walreceiver streams */
	uint64		open_epoch;		/* of the seal; 0 = closed */
	char		upstream_host[PGRAFT_HA_HOST_SIZE];
	uint32		upstream_port;
	bool		meets_damage;	/* replay cannot read a confirmed record */
	bool		has_archive;
	uint32		refusals;		/* in a row, by this epoch's primary, of WAL
								 * that it has removed */
	uint64		refused_segment;
} PgraftStandbyInput;

/* What a primary knows of one standby.  Zeros unless it streams. */
typedef struct PgraftStandbyProgress
{
	uint64		flushed_lsn;
	uint64		replayed_lsn;
} PgraftStandbyProgress;

/* Of a server that is out of recovery. */
typedef struct PgraftPrimaryInput
{
	uint64		fork_lsn;		/* where its timeline begins; in phase
								 * ASSIGNED */
	uint64		inserted_lsn;
	uint64		flushed_lsn;
	bool		raised_wal_level;	/* it could not start as a standby */
	bool		is_stopping;	/* a smart shutdown waits for clients */
	bool		others_are_majority;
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
	raft_time	vacancy_age;	/* and of the first since there was a primary */
	raft_time	election_timeout;
	uint32		id;
	uint64		system_identifier;
	const PgraftHaDocument *document;
	bool		loaded;			/* as in PgraftPolicyInput */
	bool		removed;		/* from the cluster */
	bool		in_recovery;
	int			role;			/* PgraftHaRole */
	unsigned int performed;		/* 1 << kind, for each action of this turn */

	/*
	 * Whose WAL it has.  In recovery, timeline and position are those of the
	 * last search.  Otherwise the timeline is the one that it writes.
	 */
	PgraftHaWalEnd wal;
	uint64		confirmed_lsn;	/* these two as in PgraftOwnWal */
	bool		overwritten;

	PgraftStandbyInput standby;
	PgraftPrimaryInput primary;
} PgraftRoleInput;

/* ----------------------------------------------------------------
 * What the policy remembers.  All zeros at the start of a process; private to src/policy.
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
	uint64		replayed_lsn;	/* by the target */
	raft_time	replayed_at;	/* when that last changed */
	uint64		held_lsn;
	raft_time	held_at;
	int			other_standbys; /* that follow besides the target */
} PgraftHandover;

typedef struct PgraftRolePolicy
{
	PgraftHandover handover;
	uint64		successor_epoch;	/* in which it waits to be demoted */
	raft_time	successor_promoted_at;
	bool		shuts_down_fast;
	uint64		refused_epoch;	/* 0 = no WAL is refused */
	uint64		refused_segment;
	raft_time	refused_at;		/* when that began */

	/* when each command was last proposed */
	raft_time	member_at;
	raft_time	role_flags_at;
	raft_time	repair_proposed_at;
} PgraftRolePolicy;

/* Decides the next action of a server with data. */
extern void pgraft_role_step(PgraftRolePolicy *policy, const PgraftRoleInput *input,
							 PgraftRoleAction *action);

/*
 * Returns whether the server may apply the document's sync set.  On a deposed primary that could
 * release commits which the cluster does not have.
 */
extern bool pgraft_role_obeys_document(const PgraftRoleInput *input);

/*
 * Returns whether a seal that is open for `open_epoch` must be closed now.  The consensus worker
 * asks before it publishes a document.
 */
extern bool pgraft_role_must_seal(const PgraftHaDocument *document, uint32 id, uint64 open_epoch,
								  raft_time epoch_age, raft_time election_timeout);

/* ----------------------------------------------------------------
 * What members tell the cluster (src/policy/announce.c)
 * ----------------------------------------------------------------
 */

/* A data member's settings. */
typedef struct PgraftAnnouncement
{
	uint64		incarnation;
	PgraftHaMemberCommand member;
	PgraftHaRoleFlagsCommand role_flags;
} PgraftAnnouncement;

/* Returns true with a MEMBER or ROLE_FLAGS command, if the document lacks one of the settings. */
extern bool pgraft_role_announce(PgraftRolePolicy *policy, const PgraftRoleInput *input,
								 const PgraftAnnouncement *own, PgraftHaCommand *command);

/* What a primary knows of positions in the WAL. */
typedef struct PgraftPositionsInput
{
	raft_time	now;
	const PgraftHaDocument *document;
	uint64		segment_size;
	uint64		flushed_lsn;
	bool		archives_alone; /* standbys do not archive */
	bool		hands_over;		/* a switchover begins */

	/*
	 * Like document->members: from where on each standby needs WAL, and for
	 * the primary, the archive.  0 = not known.
	 */
	uint64		kept_lsn[PGRAFT_HA_MAX_MEMBERS];
} PgraftPositionsInput;

/* Returns true with a POSITIONS command, if one is due.  *published_at is 0 at first. */
extern bool pgraft_role_positions(raft_time *published_at, const PgraftPositionsInput *input,
								  PgraftHaCommand *command);

/* Returns true once a second for each *last, which is 0 at first.  A command may have been lost. */
extern bool pgraft_policy_may_repeat(raft_time *last, raft_time now);

#endif							/* PGRAFT_ROLE_POLICY_H */
