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

/* ---- start_watch.c ---- */

/* Warns if a disk of the server is nearly full.  Returns whether one is. */
extern bool ctl_warn_of_full_disk(const char *data_directory);

/*
 * Watches a server that has just started, until it works or for a few seconds.  With `in_doubt` it
 * watches for the whole time.  Returns false, without a message, if the server has stopped.
 */
extern bool ctl_survives_start(const char *data_directory, bool in_doubt);

/* ---- frozen_primary.c ---- */

/* Whether a server that says nothing was the primary, and another one is now. */
extern bool ctl_is_replaced(const char *data_directory);
extern void ctl_end_frozen(pid_t postmaster);

#endif							/* PGRAFTCTL_SUPERVISE_H */
