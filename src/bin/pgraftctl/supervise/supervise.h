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
#include "cluster/cluster.h"

extern const CtlCommand ctl_cmd_run;
extern const CtlCommand ctl_cmd_perform;
extern const CtlCommand ctl_cmd_start;
extern const CtlCommand ctl_cmd_stop;

/* ---- auto_repair.c ---- */

/* For what a server is stopped. */
typedef enum CtlRepairStep
{
	CTL_STEP_NONE = 0,			/* it keeps running */
	CTL_STEP_REPAIR,			/* a rewind or a clone */
	CTL_STEP_EXCHANGE			/* a complete copy replaces its data */
} CtlRepairStep;

/* Returns false while a failed attempt postpones the next one. */
extern bool ctl_repair_is_due(void);

/*
 * Returns whether a repair that seems interrupted may be completed.  Returns false after an error message if
 * only a damaged file suggests that, and the data may be held or restored.
 */
extern bool ctl_may_resume_repair(const char *data_directory);

/* Finds a primary with a lease, and checks that a repair from it can work. */
extern bool ctl_find_repair_source(const CtlOptions *options, CtlSource *source);

/* Advances the repair of a running server that cannot stream.  CTL_STEP_REPAIR comes with a source. */
extern CtlRepairStep ctl_pursue_repair(const CtlOptions *options, bool is_consistent, CtlSource *source);

/* Performs that step on the stopped server.  Returns false after a message. */
extern bool ctl_run_repair(const CtlOptions *options, CtlRepairStep step, CtlSource *source);

/* Ends the turn, and a copy, when the server no longer needs them.  Call it after each poll. */
extern void ctl_watch_repair(const char *data_directory, const CtlOwn *own);

/* Returns whether a copy is being made beside the data, or waits for the exchange. */
extern bool ctl_is_copying(void);

/* Ends a copy beside the old data that has failed, or was not exchanged in time. */
extern void ctl_watch_copy(const char *data_directory);

/* Records the end of a child that the supervisor has collected, if it is the one that copies. */
extern void ctl_note_copier_exit(pid_t pid, int status);

/* Ends and removes that copy, if there is one. */
extern void ctl_cancel_copy(const char *data_directory);

/* ---- frozen_primary.c ---- */

/* Returns whether a silent server was the primary, and another member is the primary of a newer epoch. */
extern bool ctl_is_replaced(const char *data_directory);

/* Kills a postmaster and its children. */
extern void ctl_end_frozen(pid_t postmaster);

/* ---- perform.c ---- */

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
