/*-------------------------------------------------------------------------
 *
 * supervise.h
 *	  The commands that start, stop and supervise the server on this machine.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SUPERVISE_H
#define PGRAFTCTL_SUPERVISE_H

#include "cli/command.h"
#include "cli/options.h"
#include "repair/host.h"
#include "util/spawn.h"

extern const CtlCommand ctl_cmd_run;
extern const CtlCommand ctl_cmd_perform;
extern const CtlCommand ctl_cmd_start;
extern const CtlCommand ctl_cmd_stop;
extern const CtlCommand ctl_cmd_prepare_stop;

/* The supervisor's server, from one start to the next. */
typedef struct CtlSupervised
{
	pid_t		pid;			/* 0 = it has exited */
	bool		is_taken_over;
	bool		had_started;	/* by then */
	bool		is_ready;		/* systemd has been told so */
	bool		has_worked;		/* it has streamed, or was the primary */
	bool		restores;		/* its data is to become the cluster's */
	bool		role_was_unknown;
	char		status[256];	/* that was last published */
	bool		knows_pid_file;
	char		pid_file[MAXPGPATH];	/* external_pid_file */
} CtlSupervised;

/* The processes and files that "pgraftctl run" works with.  It decides nothing by them. */
typedef struct CtlSupervisor
{
	CtlPolicyHost host;
	const char *notify_socket;	/* NULL = not under systemd */
	CtlSupervised server;
	PgraftTask	task;			/* that it has taken; or zeros */
	CtlChild	copier;			/* pid 0 = there is no copy beside the data */
	const char *damage;			/* that has just been found */
	int			leader;			/* see CtlRepairer */
	int			awaits;
	int			reported_turn;
	int			reported_awaits;
} CtlSupervisor;

/* ---- auto_repair.c ---- */

/* Like ctl_perform_action(), and also performs the actions for damage, turns, and a copy beside the data. */
extern PgraftActionResult ctl_perform_repair_action(CtlSupervisor *supervisor);

/* Prints the policy's notices about those. */
extern void ctl_report_repair(CtlSupervisor *supervisor);

/* Returns the state of the copy beside the data. */
extern PgraftBesideState ctl_copy_state(CtlSupervisor *supervisor);

/* Ends and removes that copy, if there is one. */
extern void ctl_cancel_copy(CtlSupervisor *supervisor);

/* ---- process.c ---- */

/* Starts the server, or takes it over.  Returns false after an error message. */
extern bool ctl_start_supervised(CtlSupervisor *supervisor);

/* Polls the server, and publishes its role. */
extern void ctl_poll_supervised(CtlSupervisor *supervisor);

/* Shuts the server down, however long that takes. */
extern void ctl_stop_supervised(CtlSupervisor *supervisor);

/* Collects the children that have exited, and tells the policy if the server has. */
extern void ctl_collect_children(CtlSupervisor *supervisor);

/* Waits while another program may be restarting the server.  Returns false if it is to stay stopped. */
extern bool ctl_await_restart(const char *data_directory, int seconds);

/* Sends a state to systemd, if that runs the supervisor. */
extern void ctl_notify_systemd(const CtlSupervisor *supervisor, const char *state);

/* ---- frozen_primary.c ---- */

/* Returns whether a silent server was the primary, and another member is the primary of a newer epoch. */
extern bool ctl_is_replaced(const char *data_directory);

/* Kills a postmaster and its children. */
extern void ctl_end_frozen(pid_t postmaster);

/* ---- perform.c ---- */

/* Returns the kind of the task that waits in this file, or PGRAFT_TASK_NONE. */
extern PgraftTaskKind ctl_requested_task(const char *path);

/* Reads the task in this file, and marks it as begun by this process.  Returns false if none is waiting. */
extern bool ctl_take_task(const char *path, PgraftTask *task);

/*
 * Marks a task as failed if another process has begun it.  The caller has the supervisor's lock, so that
 * process has ended, even if its id exists again after a reboot.
 */
extern void ctl_fail_abandoned_task(const char *path);

/* Writes the new state of a task to its file, and warns if that is a failure. */
extern void ctl_record_task(const char *path, PgraftTask *task, PgraftTaskState state, const char *reason);

#endif							/* PGRAFTCTL_SUPERVISE_H */
