/*-------------------------------------------------------------------------
 *
 * supervisor.h
 *	  Supervises a server: starts, restarts and repairs it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_SUPERVISOR_H
#define PGRAFTCTL_OPERATIONS_SUPERVISOR_H

#include "cli/options.h"

/* Runs until a signal requests the end, or the server can never start.  Returns the exit code. */
extern int	ctl_supervise(CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_SUPERVISOR_H */
