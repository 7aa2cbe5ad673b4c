/*-------------------------------------------------------------------------
 *
 * supervisor_policy.h
 *	  The supervisor policy: when a member's server is started and stopped, and its data replaced.
 *
 * "pgraftctl run", "pgraftctl rejoin", "pgraftctl perform" and the simulator host it.  A host inspects the
 * member, calls pgraft_supervisor_step(), performs the action to its end, and passes the result to the
 * next step.  It may be killed at any point: a new policy continues from the member's files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SUPERVISOR_POLICY_H
#define PGRAFT_SUPERVISOR_POLICY_H

#include "pgraft/repair_policy.h"
#include "pgraft/task.h"

/* ----------------------------------------------------------------
 * Whether data may be replaced (src/policy/data_safety.c)
 * ----------------------------------------------------------------
 */

typedef struct PgraftReplacement
{
	uint64		own_epoch;		/* the newest that the member has recorded; 0
								 * = unknown */
	uint64		source_epoch;	/* up to which the source has all commits */
	bool		is_primary;		/* the member itself is */
	bool		is_in_use;		/* its server runs, but should be stopped */
	bool		source_is_lost; /* it is dead or deposed */
	uint64		unaccepted_loss;	/* see PgraftDataFacts */
} PgraftReplacement;

typedef enum PgraftReplaceVerdict
{
	PGRAFT_REPLACE_ALLOWED = 0,
	PGRAFT_REPLACE_IS_PRIMARY,
	PGRAFT_REPLACE_IN_USE,
	PGRAFT_REPLACE_NEWER_DATA,
	PGRAFT_REPLACE_SOURCE_LOST,
	PGRAFT_REPLACE_SOURCE_LACKS_COMMITS
} PgraftReplaceVerdict;

/*
 * Returns whether the source has every acknowledged commit that the member holds, or else why not.  An
 * action that waits before it changes the first file must call this again right then.
 */
extern PgraftReplaceVerdict pgraft_judge_replacement(const PgraftReplacement *replacement);

/* ----------------------------------------------------------------
 * Input
 * ----------------------------------------------------------------
 */

typedef enum PgraftSupervisorMode
{
	PGRAFT_MODE_RUN = 0,		/* supervises until the end is requested */
	PGRAFT_MODE_REJOIN,			/* one repair that an operator has ordered */
	PGRAFT_MODE_PERFORM			/* one task */
} PgraftSupervisorMode;

typedef enum PgraftActionResult
{
	PGRAFT_ACTION_DONE = 0,
	PGRAFT_ACTION_FAILED,
	PGRAFT_ACTION_LATER,		/* the same action may work soon */
	PGRAFT_ACTION_NO_ROOM,		/* of CHECK_CLONE: only without the old data */
	PGRAFT_ACTION_SOURCE_LOST,	/* another source may do */
	PGRAFT_ACTION_REFUSED		/* by pgraft_judge_replacement() */
} PgraftActionResult;

/* What a poll of the server has found. */
typedef enum PgraftPolledRole
{
	PGRAFT_POLLED_STARTING = 0, /* it accepts no connections */
	PGRAFT_POLLED_UNKNOWN,		/* it hangs, or refuses the login */
	PGRAFT_POLLED_CHANGING,		/* between two of the following roles */
	PGRAFT_POLLED_PRIMARY,
	PGRAFT_POLLED_STREAMING,
	PGRAFT_POLLED_NEEDS_REPAIR,
	PGRAFT_POLLED_INACTIVE		/* it has failed, or is a witness */
} PgraftPolledRole;

/* How the server of the last START has exited. */
typedef enum PgraftServerExit
{
	PGRAFT_EXIT_NONE = 0,
	PGRAFT_EXIT_OTHER,			/* for STOP, or for an unknown reason */
	PGRAFT_EXIT_SHUT_DOWN,
	PGRAFT_EXIT_FAILED,
	PGRAFT_EXIT_NOT_EXECUTED
} PgraftServerExit;

/* The copy that COPY_BESIDE has begun. */
typedef enum PgraftBesideState
{
	PGRAFT_BESIDE_RUNNING = 0,
	PGRAFT_BESIDE_COMPLETE,
	PGRAFT_BESIDE_FAILED,
	PGRAFT_BESIDE_NO_ROOM
} PgraftBesideState;

typedef struct PgraftServerFacts
{
	bool		runs;
	PgraftServerExit exit;

	/* as of the last poll */
	PgraftPolledRole role;
	bool		answers;		/* it accepts connections */
	bool		is_removed;		/* from its cluster */
	bool		is_frozen;		/* it hangs, and was replaced as the primary */
} PgraftServerFacts;

typedef struct PgraftDataFacts
{
	uint64		epoch;			/* see PgraftReplacement */
	uint64		confirmed_lsn;	/* 0 = unknown */
	uint64		unaccepted_loss;	/* the epoch in which the source has
									 * dropped acknowledged commits of this
									 * data, unless that was accepted; or 0 */
	bool		is_held;		/* it may have commits from after a takeover */
	bool		is_restored;	/* it may be older than the cluster's on
								 * purpose */
	bool		is_interrupted; /* a repair may have left it unusable, */
	bool		is_destroyed;	/* and certainly has */
	bool		is_catching_up; /* it is a backup that a repair has restored */
	bool		is_in_exchange; /* a complete copy is being moved in */
	bool		has_request;	/* the server has recorded that it needs a
								 * repair */
	uint64		request_epoch;	/* in which it did so; 0 = unknown */
	uint64		rewind_epoch;	/* whose primary it can be rewound from; 0 =
								 * none */
	uint32		timelines[3];	/* of that request, its checkpoint and its
								 * minimum recovery point */
	uint64		free_space;
} PgraftDataFacts;

/* What FIND_DAMAGE has found. */
typedef struct PgraftDamageFacts
{
	bool		exists;
	bool		lacks_disk;
	int			copies;			/* that were recently made for damage */
	bool		copy_was_useless;	/* the last of them */
} PgraftDamageFacts;

/* What FIND_SOURCE has found. */
typedef struct PgraftSourceFacts
{
	uint64		epoch;
	uint64		covered_epoch;	/* up to which it has all commits */
	uint32		timeline;
	bool		is_self;
	bool		adds_checksums; /* it has data checksums, the member has none */
} PgraftSourceFacts;

typedef struct PgraftSupervisorInput
{
	PgraftSupervisorMode mode;
	bool		is_service;		/* it exits with a server that is shut down */
	bool		force;			/* the options of rejoin */
	bool		no_start;
	bool		has_backup;		/* there is a command that restores one */
	bool		restore_deletes_data;	/* before it begins; as of CHECK_CLONE */

	raft_time	now;
	bool		end_requested;
	PgraftActionResult result;	/* of the last action */
	PgraftServerFacts server;
	PgraftDataFacts data;
	PgraftDamageFacts damage;
	PgraftSourceFacts source;
	PgraftBesideState copy;
	PgraftTaskKind task;		/* that is requested, or was taken */
	int			turn;			/* the answer to ASK_TURN */
} PgraftSupervisorInput;

/* ----------------------------------------------------------------
 * Output
 * ----------------------------------------------------------------
 */

typedef enum PgraftSupervisorActionKind
{
	PGRAFT_DO_NOTHING = 0,		/* never returned */
	PGRAFT_DO_WAIT,				/* for `ms`, or until a child exits */
	PGRAFT_DO_EXIT,				/* see `succeeded` */

	/* the server */
	PGRAFT_DO_PREPARE,			/* pass the start gate, and complete an
								 * exchange */
	PGRAFT_DO_START,			/* or take over one that runs */
	PGRAFT_DO_POLL,
	PGRAFT_DO_STOP,

	/* only in mode RUN */
	PGRAFT_DO_KILL,
	PGRAFT_DO_AWAIT_RESTART,	/* by another program; FAILED = none comes */
	PGRAFT_DO_AWAIT_SERVER,		/* for `ms`, or until one runs */
	PGRAFT_DO_FETCH_SETTINGS,	/* DONE = the shared settings have changed */
	PGRAFT_DO_FIND_DAMAGE,
	PGRAFT_DO_DROP_REQUEST,		/* remove the server's repair request */
	PGRAFT_DO_COUNT_COPY,		/* record a copy that was made for damage */
	PGRAFT_DO_TAKE_TASK,
	PGRAFT_DO_END_TASK,			/* see `succeeded` */
	PGRAFT_DO_ASK_TURN,			/* wait up to `ms` for the first decision */
	PGRAFT_DO_WITHDRAW,			/* that request */
	PGRAFT_DO_COPY_BESIDE,		/* begin a clone in the background */

	/* only in mode REJOIN */
	PGRAFT_DO_AWAIT_ROLE,		/* poll until waiting would not change it */
	PGRAFT_DO_CHECK_UPSTREAM,	/* find a primary that counts the member, and
								 * poll */
	PGRAFT_DO_ASK_OPERATOR,
	PGRAFT_DO_AWAIT_BACKUP,		/* until it has caught up or turned out
								 * useless */

	/* before the server stops */
	PGRAFT_DO_FIND_SOURCE,		/* for up to `ms` */
	PGRAFT_DO_CHECK_REWIND,		/* these two wait up to `ms` for a busy source */
	PGRAFT_DO_CHECK_CLONE,
	PGRAFT_DO_CHECK_RESTART,
	PGRAFT_DO_CHECK_LEASE,		/* of the source */
	PGRAFT_DO_ASK_TO_STOP,		/* for a task; LATER = wait, FAILED =
								 * cancelled */

	/* the data of the stopped server */
	PGRAFT_DO_SAVE_DATA,		/* if a failover has discarded its commits */
	PGRAFT_DO_REWIND,
	PGRAFT_DO_RESTORE,
	PGRAFT_DO_CLONE,
	PGRAFT_DO_EXCHANGE
} PgraftSupervisorActionKind;

/* What the host reports before it acts. */
typedef enum PgraftNotice
{
	/* why the data is not rewound, or not restored */
	PGRAFT_NOTICE_NO_REQUEST,
	PGRAFT_NOTICE_OTHER_EPOCH,
	PGRAFT_NOTICE_SAME_TIMELINE,
	PGRAFT_NOTICE_CHECKSUMS,
	PGRAFT_NOTICE_REWIND_FAILED,
	PGRAFT_NOTICE_REWIND_POSTPONED,
	PGRAFT_NOTICE_USELESS_BACKUP,

	/* mode RUN */
	PGRAFT_NOTICE_TURN,			/* see `method` */
	PGRAFT_NOTICE_COPY_STALE,
	PGRAFT_NOTICE_COPY_NEEDLESS,
	PGRAFT_NOTICE_COPY_OUTDATED,
	PGRAFT_NOTICE_DAMAGE,		/* see `remedy` */
	PGRAFT_NOTICE_UNREADABLE_REQUEST,
	PGRAFT_NOTICE_STAYS_STOPPED,
	PGRAFT_NOTICE_RETRY,		/* of the start, after `ms` */

	/* mode REJOIN */
	PGRAFT_NOTICE_TRIAL_START,
	PGRAFT_NOTICE_IS_PRIMARY,
	PGRAFT_NOTICE_IS_REMOVED,
	PGRAFT_NOTICE_ROLE_UNKNOWN,
	PGRAFT_NOTICE_STREAMS,
	PGRAFT_NOTICE_REPAIRED,
	PGRAFT_N_NOTICES
} PgraftNotice;

/* What is done about damaged data.  All but the last mean that the server is only started again. */
typedef enum PgraftDamageRemedy
{
	PGRAFT_DAMAGE_RESTART = 0,
	PGRAFT_DAMAGE_KEEP_RESTORED,
	PGRAFT_DAMAGE_NEEDS_DISK,
	PGRAFT_DAMAGE_COPIES_FAIL,
	PGRAFT_DAMAGE_COPY			/* as soon as a primary has a lease */
} PgraftDamageRemedy;

/* In place of a number of milliseconds: the host's --timeout. */
#define PGRAFT_HOST_TIMEOUT (-1)

typedef struct PgraftSupervisorAction
{
	PgraftSupervisorActionKind kind;
	int			ms;
	bool		succeeded;
	bool		needs_lease;	/* FIND_SOURCE */
	bool		lacks_room;		/* a second copy is known not to fit */
	bool		keeps_old_data; /* CLONE, RESTORE: rather ends with NO_ROOM */

	/* before it acts, the host gives up what is not kept */
	bool		keeps_source;
	bool		keeps_copy;
	bool		keeps_turn;
	bool		repairs;		/* the leader is to be told so from now on */

	bool		notices[PGRAFT_N_NOTICES];
	PgraftReplaceVerdict refusal;	/* also to be reported */
	PgraftRepairMethod method;
	PgraftDamageRemedy remedy;
} PgraftSupervisorAction;

/* ----------------------------------------------------------------
 * Private state, which is all zeros at first
 * ----------------------------------------------------------------
 */

typedef enum PgraftJobCause
{
	PGRAFT_JOB_REQUESTED = 0,	/* the running server cannot stream */
	PGRAFT_JOB_EXCHANGE,		/* the same, and its copy is complete */
	PGRAFT_JOB_DAMAGED,
	PGRAFT_JOB_INTERRUPTED,
	PGRAFT_JOB_RESTART,
	PGRAFT_JOB_REINIT,
	PGRAFT_JOB_REJOIN,
	PGRAFT_JOB_FORCED_REJOIN
} PgraftJobCause;

typedef enum PgraftJobOutcome
{
	PGRAFT_JOB_SUCCEEDED = 0,
	PGRAFT_JOB_DEFERRED,		/* it lacks a source or its turn, or copies in
								 * the background */
	PGRAFT_JOB_REFUSED,			/* by a check that may soon pass */
	PGRAFT_JOB_IMPOSSIBLE,		/* for example for lack of space */
	PGRAFT_JOB_FAILED
} PgraftJobOutcome;

/* One attempt to repair or restart the server. */
typedef struct PgraftSupervisorJob
{
	PgraftJobCause cause;
	bool		is_active;
	bool		is_checked;		/* the checks before the stop have passed */
	bool		has_stopped;	/* the server */
	bool		is_replacing;	/* from SAVE_DATA on */
	bool		skips_rewind;
	bool		skips_backup;
	PgraftJobOutcome outcome;
} PgraftSupervisorJob;

/* The request for a turn, which lasts until the server is repaired or streams again. */
typedef struct PgraftTurnRequest
{
	bool		waits;
	bool		lacks_room;
	uint64		free_space;		/* that was not enough */
	raft_time	unanswered_since;	/* 0 = the leader answers */
	raft_time	withdraws_until;	/* 0 = no withdrawal awaits its
									 * confirmation */
} PgraftTurnRequest;

typedef enum PgraftCommandStage
{
	PGRAFT_STAGE_EXAMINING = 0, /* whether the server needs a repair */
	PGRAFT_STAGE_HAS_SOURCE,	/* and examines that again */
	PGRAFT_STAGE_REPAIRED,
	PGRAFT_STAGE_LAST_START,
	PGRAFT_STAGE_FAILED
} PgraftCommandStage;

typedef struct PgraftSupervisorPolicy
{
	PgraftSupervisorActionKind last;
	PgraftSupervisorJob job;
	PgraftTurnRequest request;
	bool		has_turn;

	/* the copy beside the data */
	bool		has_copy;
	uint64		copy_epoch;
	uint64		lsn_before_copy;	/* data.confirmed_lsn when the copy began */
	raft_time	copied_at;		/* 0 = it is not complete */

	/* mode RUN */
	bool		is_watching;	/* a server, since START */
	bool		was_ready;		/* that server has accepted connections */
	int			sound_polls;
	int			damaged_starts; /* in a row */
	PgraftDamageRemedy remedy;
	int			start_backoff;
	int			repair_backoff;
	raft_time	next_repair;
	raft_time	repaired_at;

	/* the other modes */
	PgraftCommandStage stage;
	bool		is_trial;		/* the server runs only to be examined */
} PgraftSupervisorPolicy;

/* Decides on the next action. */
extern void pgraft_supervisor_step(PgraftSupervisorPolicy *policy, const PgraftSupervisorInput *input,
								   PgraftSupervisorAction *action);

#endif							/* PGRAFT_SUPERVISOR_POLICY_H */
