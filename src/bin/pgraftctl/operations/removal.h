/*-------------------------------------------------------------------------
 *
 * removal.h
 *	  Removes a member from the cluster, with its login role and its sessions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_REMOVAL_H
#define PGRAFTCTL_OPERATIONS_REMOVAL_H

/* Removes a member and the role that join created for it, and prints `done`.  Returns the exit code. */
extern int	ctl_remove_member(PGconn *connection, const char *id, const char *done);

/* Does the same, and then terminates the sessions of that role on all members. */
extern int	ctl_expel_member(PGconn *connection, const char *id);

/* Runs the statement that drops a member's login role.  A failure is only a warning. */
extern void ctl_drop_role(PGconn *connection, const char *drop);

#endif							/* PGRAFTCTL_OPERATIONS_REMOVAL_H */
