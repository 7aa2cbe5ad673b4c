/*-------------------------------------------------------------------------
 *
 * join_checks.h
 *	  The interface of join_checks.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_JOIN_CHECKS_H
#define PGRAFTCTL_OPERATIONS_JOIN_CHECKS_H

#include "cli/options.h"
#include "datadir/identity.h"

extern bool ctl_check_join(CtlOptions *options, const char *name, PGconn *connection, CtlPast *past);
extern bool ctl_make_room(const CtlOptions *options, const char *name, PGconn *connection,
						  CtlPast *past);

/* By which the member logs in to the others: whether its password file is for this one. */
extern bool ctl_has_role(const char *data_directory, const char *name);

/* Returns false after an error message if a new member would log in with one of pgraft's own roles. */
extern bool ctl_check_new_name(const char *data_directory, const char *name);

/* Drops that of an unfinished call, for a member of another name. */
extern void ctl_forget_old_role(const CtlOptions *options, const char *name, PGconn *connection);

#endif							/* PGRAFTCTL_OPERATIONS_JOIN_CHECKS_H */
