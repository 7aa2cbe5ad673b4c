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

/* ---- supervisor.c ---- */

/* ---- perform.c ---- */

/* ---- start_stop.c ---- */

/* ---- frozen_primary.c ---- */

/* Whether a server that says nothing was the primary, and another one is now. */
extern bool ctl_is_replaced(const char *data_directory);
extern void ctl_end_frozen(pid_t postmaster);

/* ---- perform.c ---- */

/* The same, and this process begins it. */
extern bool ctl_take_task(const char *path, PgraftTask *task);
extern void ctl_note_task(const char *path, PgraftTask *task, PgraftTaskState state, const char *reason);

#endif							/* PGRAFTCTL_SUPERVISE_H */
