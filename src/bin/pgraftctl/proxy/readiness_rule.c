/*-------------------------------------------------------------------------
 *
 * readiness_rule.c
 *	  The table that decides whether a proxy should give way to another one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/readiness_rule.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "proxy/readiness_rule.h"

#define ANY (-1)

/* Outlasts an election, and the time that members take to notice a lost primary. */
#define GRACE_MS 5000

/* Outlasts the default pgraft.stall_timeout, because a stalled primary is silent to all proxies. */
#define STALL_MS 15000

#define MINORITY "not ready: the proxy reaches no member that is in contact with a majority\n"
#define MISSING "not ready: the cluster has a primary, but the proxy has no session there; see its log\n"
#define REFUSED "not ready: the primary refuses the proxy's login; see the primary's log\n"
#define FAILED "not ready: the proxy's logins at the primary fail; see its log\n"

typedef struct Row
{
	int			reach;			/* a CtlReach, or ANY */
	int			lost_ms;		/* at least */
	int			login;			/* a CtlLoginResult, or ANY */
	CtlReadiness result;
} Row;

/* The first row that matches decides.  Without one, the proxy is ready. */
static const Row rows[] = {
	{CTL_REACHES_MINORITY, GRACE_MS, ANY, {MINORITY, MINORITY}},
	{CTL_MISSES_PRIMARY, GRACE_MS, CTL_LOGIN_REFUSED, {REFUSED, REFUSED}},
	{CTL_MISSES_PRIMARY, STALL_MS, ANY, {MISSING, MISSING}},
	{ANY, 0, CTL_LOGIN_REFUSED, {REFUSED, NULL}},
	{CTL_REACHES_PRIMARY, 0, CTL_LOGIN_FAILED, {FAILED, NULL}}
};

bool
ctl_is_in_contact(CtlReach reach)
{
	return reach != CTL_REACHES_MINORITY && reach != CTL_MISSES_PRIMARY;
}

CtlReadiness
ctl_decide_readiness(CtlReach reach, int64 lost_ms, CtlLoginResult login)
{
	for (const Row *row = rows; row < rows + lengthof(rows); row++)
		if ((row->reach == ANY || row->reach == (int) reach) && lost_ms >= row->lost_ms &&
			(row->login == ANY || row->login == (int) login))
			return row->result;
	return (CtlReadiness) {0};
}
