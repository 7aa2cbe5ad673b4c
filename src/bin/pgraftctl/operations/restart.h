/*-------------------------------------------------------------------------
 *
 * restart.h
 *	  The interface of restart.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_RESTART_H
#define PGRAFTCTL_OPERATIONS_RESTART_H

#include "cli/options.h"

/* One after the other, those with settings that wait for it; exit code. */
extern int	ctl_restart_pending(const CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_RESTART_H */
