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

/*
 * Connects to each member that can become the primary, and warns of those that do not answer.  Returns
 * their number, or -1 after an error message.  The connections are closed at exit.
 */
extern int	ctl_connect_members(PGconn *connection, CtlMember **members);

/*
 * Runs a query whose value is a JSON object on each member that answers.  Returns the JSON array of these
 * objects, as a literal for a query on `connection`.  Exits if one of the queries fails.
 */
extern char *ctl_ask_everybody(PGconn *connection, CtlMember *members, int n, const char *sql);

#endif							/* PGRAFTCTL_CLUSTER_COMPARISON_H */
