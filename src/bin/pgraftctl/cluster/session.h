/*-------------------------------------------------------------------------
 *
 * session.h
 *	  The interface of session.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_SESSION_H
#define PGRAFTCTL_CLUSTER_SESSION_H

/* At the start of each session: whatever the defaults of the role and the database are. */
extern void ctl_settle_session(PGconn *connection, int seconds);

#endif							/* PGRAFTCTL_CLUSTER_SESSION_H */
