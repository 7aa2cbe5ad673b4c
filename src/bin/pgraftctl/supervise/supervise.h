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

extern const CtlCommand ctl_cmd_run;
extern const CtlCommand ctl_cmd_perform;
extern const CtlCommand ctl_cmd_start;
extern const CtlCommand ctl_cmd_stop;

/* ---- frozen_primary.c ---- */

/* Returns whether a silent server was the primary, and another member is the primary of a newer epoch. */
extern bool ctl_is_replaced(const char *data_directory);

/* Kills a postmaster and its children. */
extern void ctl_end_frozen(pid_t postmaster);

/* ---- perform.c ---- */

/* Reads the task in this file, and marks it as begun by this process.  Returns false if none is waiting. */
extern bool ctl_take_task(const char *path, PgraftTask *task);

/* Writes the new state of a task to its file, and warns if that is a failure. */
extern void ctl_record_task(const char *path, PgraftTask *task, PgraftTaskState state, const char *reason);

#endif							/* PGRAFTCTL_SUPERVISE_H */
