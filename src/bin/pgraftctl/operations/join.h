/*-------------------------------------------------------------------------
 *
 * join.h
 *	  The interface of join.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_JOIN_H
#define PGRAFTCTL_OPERATIONS_JOIN_H

#include "cli/options.h"

/* pgraftctl join, after the options; exit code. */
extern int	ctl_join(CtlOptions *options);

/* --from, with the superuser's password as far as it is known. */
extern const char *ctl_from_with_password(const CtlOptions *options);

/* Tells the cluster the address and port that the member has now.  Returns an exit code. */
extern int	ctl_move_member(const CtlOptions *options, const char *name, PGconn *connection);

#endif							/* PGRAFTCTL_OPERATIONS_JOIN_H */
