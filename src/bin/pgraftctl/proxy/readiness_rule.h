/*-------------------------------------------------------------------------
 *
 * readiness_rule.h
 *	  Decides whether a proxy should give way to another one.  README.md has the reasons.
 *
 * The rule uses no socket, clock or global variable.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_PROXY_READINESS_RULE_H
#define PGRAFTCTL_PROXY_READINESS_RULE_H

/* What a proxy hears of its cluster at one moment.  Of several, the last in this list counts. */
typedef enum CtlReach
{
	CTL_REACHES_MINORITY = 0,	/* no member that hears a majority */
	CTL_AWAITS_PRIMARY,			/* the majority has none, or it is full */
	CTL_AWAITS_RESTART,			/* the primary has announced its stop */
	CTL_MISSES_PRIMARY,			/* a member hears a primary, but the proxy
								 * does not */
	CTL_REACHES_PRIMARY
} CtlReach;

/* The outcome of the proxy's own logins at the primary. */
typedef enum CtlLoginResult
{
	CTL_LOGIN_ACCEPTED = 0,
	CTL_LOGIN_BUSY,				/* the server is full, starts or stops */
	CTL_LOGIN_FAILED,			/* twice in a row, for another reason */
	CTL_LOGIN_REFUSED			/* by its password, its role or pg_hba.conf */
} CtlLoginResult;

/* Each is NULL if the proxy is ready for that purpose, or else a line with the reason. */
typedef struct CtlReadiness
{
	const char *for_logins;
	const char *for_sessions;
} CtlReadiness;

/* Returns whether clients of the proxy reach the primary, or would wait for it at any other proxy too. */
extern bool ctl_is_in_contact(CtlReach reach);

/* Applies the rule.  `lost_ms` is the time since ctl_is_in_contact() was last true. */
extern CtlReadiness ctl_decide_readiness(CtlReach reach, int64 lost_ms, CtlLoginResult login);

#endif							/* PGRAFTCTL_PROXY_READINESS_RULE_H */
