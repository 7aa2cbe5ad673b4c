/*-------------------------------------------------------------------------
 *
 * init.h
 *	  The interface of init.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_INIT_H
#define PGRAFTCTL_OPERATIONS_INIT_H

#include "cli/options.h"
#include "datadir/identity.h"

/* Makes the first member of a new cluster, or completes an earlier attempt.  Returns the exit code. */
extern int	ctl_init(CtlOptions *options);

/* Creates the parent of the data directory.  Returns false after an error. */
extern bool ctl_make_parent(const CtlOptions *options);

/* The role by which the member connects to the others; its password is made anew. */
extern bool ctl_make_role(PGconn *connection, const char *data_directory, const char *name);

/* Its own server, through the socket, as the user who runs us. */
extern char *ctl_local_conninfo(const CtlOptions *options);
extern char *ctl_local_place(const CtlOptions *options);
extern void ctl_keep_port(CtlOptions *options);

/* Whether the member of that state has noted no other one. */
extern bool ctl_is_alone(const CtlPast *past);

#endif							/* PGRAFTCTL_OPERATIONS_INIT_H */
