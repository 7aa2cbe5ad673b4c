/*-------------------------------------------------------------------------
 *
 * restore_policy.h
 *	  Decides when restored, upgraded or pre-upgrade data becomes the cluster's (src/policy/restore.c).
 *
 * The code is pure.  Its hosts are "pgraft ha" and the simulator.  A raft_time is in monotonic milliseconds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_RESTORE_POLICY_H
#define PGRAFT_RESTORE_POLICY_H

#include "pgraft/ha_document.h"
#include "pgraft/raft.h"

typedef enum PgraftRestoreKind
{
	PGRAFT_RESTORE_NONE = 0,
	PGRAFT_RESTORE_PENDING,		/* "pgraftctl restore" still has steps to take */
	PGRAFT_RESTORE_READY,		/* the server may complete it by itself */
	PGRAFT_RESTORE_UPGRADE,
	PGRAFT_RESTORE_BACK,		/* from an upgrade, if no commit is lost */
	PGRAFT_RESTORE_DISCARD		/* the same, whatever is lost */
} PgraftRestoreKind;

/* The request of pgraftctl that the cluster continue with this member's data. */
typedef struct PgraftRestoreRequest
{
	PgraftRestoreKind kind;
	uint32		timeline;		/* of that data; 0 = recovery has not ended */
	uint64		upgraded_lsn;	/* the end of the old WAL; 0 = unknown */
	bool		has_standbys;	/* that are prepared for the upgrade */
	uint32		kept;			/* the member whose data is kept; 0 = none */
	uint64		token;			/* of the order of a restore */
} PgraftRestoreRequest;

/* Returns whether a request is for a restore to a point in time. */
#define pgraft_is_restore_request(request) \
	((request)->kind == PGRAFT_RESTORE_PENDING || (request)->kind == PGRAFT_RESTORE_READY)

typedef struct PgraftRestoreInput
{
	const PgraftHaDocument *document;
	PgraftRestoreRequest request;
	uint32		id;
	uint64		system_identifier;
	const char *version;		/* of PostgreSQL, for the history */
	PgraftHaWalEnd wal;			/* with the timeline that is being replayed; 0
								 * = none yet */
	bool		is_restoring;	/* recovery has not reached its target */
	bool		is_commanded;	/* "pgraftctl restore" is running */
} PgraftRestoreInput;

typedef enum PgraftRestoreAction
{
	PGRAFT_RESTORE_IDLE = 0,

	/* These replace the turn of the role policy. */
	PGRAFT_RESTORE_WAIT,
	PGRAFT_RESTORE_PROPOSE,

	/* These are proposals beside it. */
	PGRAFT_RESTORE_ORDER,
	PGRAFT_RESTORE_CANCEL,

	/* With these the host removes the request. */
	PGRAFT_RESTORE_OTHER_DATA,	/* the request is for another timeline */
	PGRAFT_RESTORE_REPLACED,	/* the upgraded server is not the primary */
	PGRAFT_RESTORE_NO_WAY_BACK	/* it lacks commits, or has another database */
} PgraftRestoreAction;

#define pgraft_restore_proposes(action) \
	((action) >= PGRAFT_RESTORE_PROPOSE && (action) <= PGRAFT_RESTORE_CANCEL)
#define pgraft_restore_removes(action) ((action) >= PGRAFT_RESTORE_OTHER_DATA)

/*
 * Timeline numbers that a recovery to a target skips.  They are for the promotions that the cluster makes
 * before it continues with the restored data.
 */
#define PGRAFT_RESTORE_MARGIN 4

/* Returns the greatest number that a promotion has given a timeline, or may give one in this epoch. */
extern uint32 pgraft_last_used_timeline(const PgraftHaDocument *document);

/*
 * Returns what any data member does to keep the cluster's order and its own request in step.  Fills *command
 * if it proposes one.  It reads document, request, id, is_restoring and is_commanded.
 */
extern PgraftRestoreAction pgraft_order_step(const PgraftRestoreInput *input, PgraftHaCommand *command);

/* Returns what a server in recovery does about its request.  Fills *command if it proposes one. */
extern PgraftRestoreAction pgraft_restore_step(const PgraftRestoreInput *input, PgraftHaCommand *command);

/* Returns whether going back from an upgrade to this database and WAL keeps every acknowledged commit. */
extern bool pgraft_rollback_is_lossless(const PgraftHaDocument *document, uint64 system_identifier,
										const PgraftHaWalEnd *wal);

/* ----------------------------------------------------------------
 * The upgraded primary (src/policy/upgraded.c)
 * ----------------------------------------------------------------
 */

/* All zeros at the start of a process. */
typedef struct PgraftUpgradePolicy
{
	raft_time	recovered_at;
} PgraftUpgradePolicy;

typedef struct PgraftUpgradeInput
{
	raft_time	now;
	const PgraftHaDocument *document;
	uint64		system_identifier;
	bool		in_recovery;
	bool		is_locked;		/* "pgraftctl upgrade" wants clients to wait */
	bool		serves;			/* as the primary of the epoch, with a lease */
	bool		wants_to_write; /* a client's commit waits for FIRST_WRITE */
} PgraftUpgradeInput;

typedef struct PgraftUpgradeActions
{
	bool		holds_clients;
	bool		proposes_first_write;
	bool		removes_kit;	/* no member is left to be converted */
} PgraftUpgradeActions;

/* Returns what a server does for an upgrade in this turn. */
extern PgraftUpgradeActions pgraft_upgrade_step(PgraftUpgradePolicy *policy, const PgraftUpgradeInput *input);

#endif							/* PGRAFT_RESTORE_POLICY_H */
