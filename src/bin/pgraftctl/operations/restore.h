/*-------------------------------------------------------------------------
 *
 * restore.h
 *	  Continues a cluster with data that was restored to a point in time.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_RESTORE_H
#define PGRAFTCTL_OPERATIONS_RESTORE_H

#include "cli/options.h"

/* Makes the restored server the primary.  Returns the exit code. */
extern int	ctl_restore(CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_RESTORE_H */
