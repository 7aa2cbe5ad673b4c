/*-------------------------------------------------------------------------
 *
 * adopt.h
 *	  The interface of adopt.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_ADOPT_H
#define PGRAFTCTL_OPERATIONS_ADOPT_H

#include "cli/options.h"

/* False after a message. */
extern bool ctl_wait_until_primary(const CtlOptions *options);

/* Makes a running server the first member of a new cluster, or undoes that.  Returns the exit code. */
extern int	ctl_adopt(CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_ADOPT_H */
