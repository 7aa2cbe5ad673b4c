/*-------------------------------------------------------------------------
 *
 * test_ctl_readiness.c
 *	  Tests each row of the rule by which a proxy gives way to another one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_readiness.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "proxy/readiness_rule.h"
#include "tap.h"

typedef struct Case
{
	const char *name;
	CtlReach	reach;
	int64		lost_ms;
	const char *expected;		/* a letter for each CtlLoginResult */
} Case;

/*
 * The logins are accepted, find the server busy, fail, or are refused.  The proxy is then Ready, ready only
 * for Sessions, or Not ready.
 */
static const Case cases[] = {
	{"a session on the primary", CTL_REACHES_PRIMARY, 0, "RRSS"},
	{"a failover of any length", CTL_AWAITS_PRIMARY, 0, "RRRS"},
	{"a switchover, a restart or an upgrade", CTL_AWAITS_RESTART, 0, "RRRS"},
	{"an election", CTL_REACHES_MINORITY, 4999, "RRRS"},
	{"a lasting minority", CTL_REACHES_MINORITY, 5000, "NNNN"},
	{"no answer since the start", CTL_REACHES_MINORITY, PG_INT64_MAX, "NNNN"},
	{"a lost primary that the members have not noticed yet", CTL_MISSES_PRIMARY, 4999, "RRRS"},
	{"a primary that has just stalled", CTL_MISSES_PRIMARY, 5000, "RRRN"},
	{"a stalled primary that is about to be replaced", CTL_MISSES_PRIMARY, 14999, "RRRN"},
	{"a primary that only the members reach", CTL_MISSES_PRIMARY, 15000, "NNNN"}
};

int
main(void)
{
	for (const Case *one = cases; one < cases + lengthof(cases); one++)
	{
		char		got[CTL_LOGIN_REFUSED + 2] = "";

		for (int login = 0; login <= CTL_LOGIN_REFUSED; login++)
		{
			CtlReadiness readiness = ctl_decide_readiness(one->reach, one->lost_ms, login);

			got[login] = "RS?N"[(readiness.for_logins != NULL) + 2 * (readiness.for_sessions != NULL)];
		}
		ok(strcmp(got, one->expected) == 0, "readiness with %s is %s: got %s", one->name, one->expected, got);
		ok(ctl_is_in_contact(one->reach) == (one->lost_ms == 0), "the grace period %s with %s",
		   one->lost_ms == 0 ? "does not run" : "runs", one->name);
	}
	return tap_done();
}
