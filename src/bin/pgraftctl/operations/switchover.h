/*-------------------------------------------------------------------------
 *
 * switchover.h
 *	  The interface of switchover.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_SWITCHOVER_H
#define PGRAFTCTL_OPERATIONS_SWITCHOVER_H

#include "cli/options.h"

/*
 * Switches over to the member with this number, or with NULL to the best one.  Returns the exit code.
 * With is_step, the command continues afterwards, so the output does not say "Done".
 */
extern int	ctl_switch_over(PGconn *connection, const CtlOptions *options, const char *target,
							bool is_step);

/*
 * Fails over to the member with the newest data.  With a target, it promotes that member after a
 * confirmation, even if data is lost.  Returns the exit code.
 */
extern int	ctl_fail_over(PGconn *connection, const CtlOptions *options, const char *target);

#endif							/* PGRAFTCTL_OPERATIONS_SWITCHOVER_H */
