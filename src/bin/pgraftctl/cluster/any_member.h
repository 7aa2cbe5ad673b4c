/*-------------------------------------------------------------------------
 *
 * any_member.h
 *	  Keeps a connection to any member that answers, for a command that runs for long.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_ANY_MEMBER_H
#define PGRAFTCTL_CLUSTER_ANY_MEMBER_H

#include "cli/options.h"

#define CTL_MAX_PLACES 64

typedef struct CtlAnyMember
{
	PGconn	   *connection;		/* NULL between two members */
	char	   *problem;		/* a line for each member that has failed, or
								 * NULL */
	bool		is_pooled;		/* the first connection went to a pooler */

	/* private */
	char	   *login;
	char	   *places[CTL_MAX_PLACES]; /* those of the user come first */
	char	   *problems[CTL_MAX_PLACES];	/* since the last answer */
	int			n_places;
	int			n_given;
	int			current;
	char	   *system_identifier;
	bool		has_answered;
} CtlAnyMember;

/* A query that may be repeated.  It must work with any search path, because a pooler may be in between. */
typedef struct CtlQuestion
{
	const char *sql;
	int			n_params;
	const char *params[3];
	int			seconds;		/* after which a member counts as silent */
	int			waits_ms;		/* what the query itself may wait beyond that */
	bool		takes_timeout;	/* in one more parameter, for
								 * pgraft.request_timeout */
	bool		is_optional;	/* a missing function is an answer */
	int64		give_up;		/* by ctl_uptime_ms(); 0 = never */
	int64		sent;			/* set to the time before the last attempt */
	int			n_sent;			/* counts the attempts that may have reached a
								 * server */
} CtlQuestion;

/* Opens the first connection as ctl_connect() does.  Returns false after an error message. */
extern bool ctl_connect_any_member(CtlAnyMember *any, const CtlOptions *options);

/*
 * Asks until a member answers, at least once.  Returns the rows, or an error that no other member would
 * avoid.  Returns NULL if it is time to give up, or ctl_end_requested is set.
 */
extern PGresult *ctl_ask_any_member(CtlAnyMember *any, CtlQuestion *question);

/* Prints why the result of ctl_ask_any_member() has no rows, and frees it. */
extern void ctl_report_any_member(const CtlAnyMember *any, PGresult *result);

#endif							/* PGRAFTCTL_CLUSTER_ANY_MEMBER_H */
