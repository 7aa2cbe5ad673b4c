/*-------------------------------------------------------------------------
 *
 * gate.h
 *	  The model of the local member, and the gate through which it is started.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SERVER_GATE_H
#define PGRAFTCTL_SERVER_GATE_H

#include "pgraft/gate_policy.h"

#include "datadir/datadir.h"
#include "datadir/journal.h"
#include "server/server.h"

/* ---- inspect.c ---- */

/* A member at one moment.  Inspect it again after taking its lock, and after each change. */
typedef struct CtlLocalMember
{
	const char *directory;
	const CtlPaths *paths;
	CtlIdentity identity;		/* zeroed if the configuration is unreadable */
	bool		is_witness;
	CtlJoinJournal join;
	CtlRecord	adoption;
	CtlUpgrade	upgrade;
	CtlLeaving	leaving;
	pid_t		postmaster;		/* 0 = the server is stopped */
	CtlManager	manager;		/* private: see ctl_member_manager() */
	PgraftMemberFacts facts;
	CtlFileError errors[PGRAFT_N_CONDITIONS];	/* of the damaged files */
} CtlLocalMember;

/* Fills *member.  A file that cannot be read becomes a condition, and is not an error. */
extern void ctl_inspect_member(const char *data_directory, CtlLocalMember *member);

/* Fills only the paths, the process and the journals.  It reads no setting, which could hang. */
extern void ctl_inspect_without_settings(const char *data_directory, CtlLocalMember *member);

/* Returns who runs the server.  That is looked up at the first call, because systemd can be slow. */
extern const CtlManager *ctl_member_manager(CtlLocalMember *member);

/* ---- refusals.c ---- */

/* Prints the error and the hint for a condition of this member. */
extern void ctl_report_condition(const CtlLocalMember *member, PgraftPurpose purpose,
								 PgraftCondition condition);

/*
 * Returns the command that makes the server a member again.  `endpoint` is that of a primary; NULL = as
 * recorded.
 */
extern char *ctl_join_command(const char *data_directory, const char *endpoint);

/* ---- gate.c ---- */

/* Returns whether a command with this purpose may work on an inspected member, and else says why not. */
extern bool ctl_check_member(const CtlLocalMember *member, PgraftPurpose purpose);

/* Each of the following inspects the member itself.  False or 0 is returned after an error message. */

/* Fills *member, and returns whether a command with this purpose may work on it. */
extern bool ctl_admit_command(const char *data_directory, PgraftPurpose purpose, CtlLocalMember *member);

/*
 * Does the same, and finishes what needs no other server: it removes a partial copy, completes an exchange,
 * and replaces the settings of another member.
 */
extern bool ctl_prepare_member(const char *data_directory, PgraftPurpose purpose, CtlLocalMember *member);

/*
 * Prepares and starts the server unless it runs, and waits for it.  `settings` is NULL, or a list of
 * "name=value" that ends with NULL.
 */
extern bool ctl_start_member(const char *data_directory, PgraftPurpose purpose, const char *const *settings,
							 int timeout_seconds);

/*
 * Restarts or starts the server through its systemd unit, through pg_ctlcluster, or with its last options.
 * The unit may be "".
 */
extern bool ctl_restart_member(const char *data_directory, PgraftPurpose purpose, const char *unit,
							   int timeout_seconds);

/* Starts the server as a child of the supervisor, and returns its process id without waiting. */
extern pid_t ctl_spawn_member(const char *data_directory);

/* Asks systemd to start the service that runs the server or its supervisor, without waiting. */
extern bool ctl_queue_start(const char *data_directory, const char *packaged, const char *unit);

/* Asks systemd to restart the service of the running server, for a task, without waiting. */
extern bool ctl_queue_restart(const char *data_directory, const CtlManager *manager);

#endif							/* PGRAFTCTL_SERVER_GATE_H */
