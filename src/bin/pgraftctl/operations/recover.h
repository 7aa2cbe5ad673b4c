/*-------------------------------------------------------------------------
 *
 * recover.h
 *	  The interface of recover.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_RECOVER_H
#define PGRAFTCTL_OPERATIONS_RECOVER_H

#include "cli/options.h"

extern PGconn *ctl_wait_for_own(const CtlOptions *options);

/* False after a message, for example when recovery pauses there. */
extern bool ctl_has_reached_target(PGconn *connection, const CtlOptions *options);

/* Whether a server that was started has ended before its recovery did. */
extern bool ctl_recovery_has_died(const char *data_directory);

/* Whether the cluster can do nothing, as far as this server knows. */
extern bool ctl_has_lost_majority(PGconn *connection, const char *target);

/* After asking: the server is a cluster of its own, and in HA mode the primary. */
extern int	ctl_recover(PGconn *connection, const CtlOptions *options);

/* Starts the server if necessary, and creates a new cluster from it.  Returns the exit code. */
extern int	ctl_recover_server(CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_RECOVER_H */
