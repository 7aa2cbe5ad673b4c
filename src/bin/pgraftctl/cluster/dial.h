/*-------------------------------------------------------------------------
 *
 * dial.h
 *	  Waits for logins, and remembers the servers that do not answer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_DIAL_H
#define PGRAFTCTL_CLUSTER_DIAL_H

#include "cluster/cluster.h"

/* How to wait for one of several servers that a command tries in turn. */
typedef struct CtlDial
{
	int			seconds;		/* for which each host may be silent */
	char	   *others[2 * CTL_MAX_ENDPOINTS];	/* strings that may be tried
												 * next, each for one host */
	int			n_others;
	PGconn	   *observer;		/* to a member that can tell whether the
								 * server is alive, or NULL */
	int			id;				/* of the server, for the observer */
} CtlDial;

/* ---- dial.c ---- */

/*
 * Connects as an application does: by the string alone, without a deadline of ours or session settings.
 * It blocks, and never returns NULL.
 */
extern PGconn *ctl_connect_as_application(const char *conninfo);

/* Adds a server that the command may try next. */
extern void ctl_dial_next(CtlDial *dial, const char *login, const char *endpoint);

/*
 * Continues a login of ctl_begin_connection() until it has ended, or its server has been silent for the
 * dial's seconds.  The silence of earlier logins counts, so this may return at once.
 */
extern void ctl_dial(PGconn *connection, const CtlDial *dial);

/* Like ctl_dial(), but this login gets the whole time, whatever has happened to earlier ones. */
extern void ctl_await_login(PGconn *connection, int seconds);

/* Returns whether the server at this host and port has been silent since a login that got no answer. */
extern bool ctl_stays_silent(const char *endpoint);

/* ---- connection.c ---- */

/* Like ctl_connect_within(), with ctl_dial(). */
extern PGconn *ctl_connect_in_turn(const char *conninfo, const CtlDial *dial);

#endif							/* PGRAFTCTL_CLUSTER_DIAL_H */
