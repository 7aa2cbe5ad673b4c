/*-------------------------------------------------------------------------
 *
 * start_stop.h
 *	  Starts and stops the server on this machine.  Each function returns the exit code.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_START_STOP_H
#define PGRAFTCTL_OPERATIONS_START_STOP_H

#include "cli/options.h"

/* Starts the server, and waits until it has started.  A server that runs is no error. */
extern int	ctl_start(CtlOptions *options);

/* Stops the server and its supervisor, and waits for both.  A stopped server is no error. */
extern int	ctl_stop(CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_START_STOP_H */
