/*-------------------------------------------------------------------------
 *
 * leave.h
 *	  Makes a member an ordinary PostgreSQL server again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_LEAVE_H
#define PGRAFTCTL_OPERATIONS_LEAVE_H

#include "cli/options.h"

/* Takes the server out of its cluster, or completes an earlier attempt.  Returns the exit code. */
extern int	ctl_leave(CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_LEAVE_H */
