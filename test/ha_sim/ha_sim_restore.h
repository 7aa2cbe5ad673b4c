/*-------------------------------------------------------------------------
 *
 * ha_sim_restore.h
 *	  What the plan restore shares with its model of "pgraftctl restore" and with its checks.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef HA_SIM_RESTORE_H
#define HA_SIM_RESTORE_H

#include "ha_sim.h"

#define MAX_RESTORES 8

typedef enum RestoreStage
{
	RESTORE_ENDED = 0,
	RESTORE_WITHDRAWS,			/* the command has the lock in all later
								 * stages */
	RESTORE_ORDERS,				/* through the primary */
	RESTORE_ARCHIVES,
	RESTORE_HANDS_OVER,
	RESTORE_STOPS,
	RESTORE_REPLACES,
	RESTORE_RECOVERS,
	RESTORE_AWAITS_ORDER,		/* from the member's own server */
	RESTORE_SECURES,
	RESTORE_COMPLETES
} RestoreStage;

/* One run of "pgraftctl restore". */
typedef struct Restore
{
	Server	   *server;
	uint64		token;			/* its index in `restores`, plus 1 */
	RestoreStage stage;
	raft_time	due_at;			/* when that stage ends, or times out */
	Server	   *primary;		/* found at the start; NULL = none */
	unsigned int connections;	/* of that server, which count its restarts */
	uint32		timeline;		/* of the restored data; 0 = not known yet */

	/* for the checks */
	Wal			restored;		/* when its recovery had ended */
	bool		is_archived;
	Wal			archived;		/* the primary's WAL at that time */
	bool		was_ready;
	bool		has_stood;		/* its order */
	bool		was_cancelled;
	bool		has_succeeded;
} Restore;

/* ---- ha_sim_restore_command.c ---- */
extern Restore restores[MAX_RESTORES];
extern int	n_restores;

/* Forgets the commands of the last run.  The repository has the primary's present WAL. */
extern void reset_restores(World *world);

/* Stops the server, and gives it a backup that recovers to a random target. */
extern void restore_backup(World *world, Server *server);

/* Begins the command, unless it would refuse.  Without a target, it takes the restored data that is there. */
extern void begin_restore(World *world, Server *server, bool has_target);

/* Returns the command that has the server's lock, or NULL. */
extern Restore *command_at(const Server *server);

/* These end the command as a failure or SIGINT does, and as SIGKILL does. */
extern void withdraw_restore(World *world, Restore *restore);
extern void kill_restore(World *world, Restore *restore);

/* Runs "pgraftctl cancel-restore" on that server. */
extern void cancel_restore(World *world, Server *server);

/* Advances the commands and the recoveries by one tick. */
extern void run_restore_commands(World *world);

/* ---- ha_sim_restore_checks.c ---- */
extern void reset_restore_checks(void);

/* Checks in each tick that no order stands in vain, and that clients commit without one. */
extern void check_restore_progress(World *world);

#endif							/* HA_SIM_RESTORE_H */
