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

/* To whoever is best; exit code. */
extern int	ctl_switch_over(PGconn *connection, const CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_SWITCHOVER_H */
