/*-------------------------------------------------------------------------
 *
 * perform.h
 *	  Carries out a task that the server was given.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_PERFORM_H
#define PGRAFTCTL_OPERATIONS_PERFORM_H

#include "cli/options.h"

/* Restarts or clones the server as the file says, and notes the result there.  Returns the exit code. */
extern int	ctl_perform(CtlOptions *options, const char *file);

#endif							/* PGRAFTCTL_OPERATIONS_PERFORM_H */
