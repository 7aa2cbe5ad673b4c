/*-------------------------------------------------------------------------
 *
 * comparison.h
 *	  The interface of comparison.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_COMPARISON_H
#define PGRAFTCTL_CLUSTER_COMPARISON_H

#include "cli/options.h"

/* One that can become the primary. */
typedef struct CtlMember
{
	char	   *id;
	PGconn	   *connection;
	bool		answers;
} CtlMember;

/* How many there are; -1 after a message.  One that does not answer is reported. */
extern int	ctl_connect_members(PGconn *connection, CtlMember **members);
extern void ctl_close_members(CtlMember *members, int n);

/* Each answer is a JSON object.  Returns a literal with an array of them; NULL after a message. */
extern char *ctl_ask_everybody(PGconn *connection, CtlMember *members, int n, const char *sql);

#endif							/* PGRAFTCTL_CLUSTER_COMPARISON_H */
