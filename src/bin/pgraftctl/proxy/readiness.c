/*-------------------------------------------------------------------------
 *
 * readiness.c
 *	  Gathers the facts for a proxy's health checks.  readiness_rule.c decides.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/readiness.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "internal.h"

/* A member's answer counts for this long.  The next one is due after half a second. */
#define FRESH_MS 2000

#define NO_PGBOUNCER "not ready: PgBouncer is not running\n"

static void follow_planned_stop(const CtlProxy *proxy, int primary, int64 now);
static CtlReach reach_without_primary(int *named, int64 now);
static bool is_fresh(int64 time, int64 now);
static bool serves_all_ports(void);

static CtlReadiness readiness;
static int	last_primary = CTL_NO_SERVER;
static int64 restart_deadline = 0;	/* for last_primary, after a planned stop */

void
ctl_update_readiness(const CtlProxy *proxy)
{
	static int64 contact_at = 0;
	int64		now = ctl_now_ms();
	int			primary = ctl_choose_primary(ctl_servers);
	CtlReach	reach;

	follow_planned_stop(proxy, primary, now);
	reach = primary != CTL_NO_SERVER ? CTL_REACHES_PRIMARY : reach_without_primary(&primary, now);
	ctl_check_login(proxy, primary, now);
	if (ctl_is_in_contact(reach))
		contact_at = now;
	readiness = ctl_decide_readiness(reach, contact_at != 0 ? now - contact_at : PG_INT64_MAX,
									 ctl_login_result());
	if (!serves_all_ports())
		readiness.for_logins = readiness.for_sessions = NO_PGBOUNCER;
}

/*
 * Sets restart_deadline.  The proxy waits for a primary that has announced its stop as long as a client
 * does.  That time does not run while a standby says that failover is paused, as during an upgrade.
 */
static void
follow_planned_stop(const CtlProxy *proxy, int primary, int64 now)
{
	bool		is_planned = last_primary != CTL_NO_SERVER &&
		ctl_servers[last_primary].service == CTL_IS_LEAVING;

	if (primary != CTL_NO_SERVER)
	{
		last_primary = primary;
		restart_deadline = 0;
		return;
	}
	for (int i = 0; i < CTL_PROXY_SLOTS && now < restart_deadline; i++)
		is_planned = is_planned || (is_fresh(ctl_watches[i].view.at, now) && ctl_watches[i].view.is_paused);
	if (is_planned)
		restart_deadline = now + (int64) proxy->wait_seconds * 1000;
}

/* Combines the members' views.  Sets *named if they hear a primary that does not answer the proxy. */
static CtlReach
reach_without_primary(int *named, int64 now)
{
	bool		awaits_restart = now < restart_deadline;
	CtlReach	reach = awaits_restart ? CTL_AWAITS_RESTART : CTL_REACHES_MINORITY;

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
	{
		const CtlMemberView *view = &ctl_watches[i].view;

		if (!is_fresh(view->at, now) || !view->has_majority)
			continue;
		reach = Max(reach, CTL_AWAITS_PRIMARY);
		if (view->primary == CTL_NO_SERVER || !ctl_servers[view->primary].is_member ||
			is_fresh(ctl_servers[view->primary].heard_at, now))
			continue;
		*named = view->primary;
		if (ctl_login_result() != CTL_LOGIN_BUSY && !(awaits_restart && view->primary == last_primary))
			reach = CTL_MISSES_PRIMARY;
	}
	return reach;
}

static bool
is_fresh(int64 time, int64 now)
{
	return time != 0 && now - time < FRESH_MS;
}

static bool
serves_all_ports(void)
{
	bool		is_served[CTL_N_PORTS] = {false};

	for (int i = 0; i < ctl_n_poolers; i++)
		is_served[ctl_poolers[i].config.port] |= ctl_poolers[i].is_running;
	for (int i = 0; i < ctl_n_poolers; i++)
		if (!is_served[ctl_poolers[i].config.port])
			return false;
	return true;
}

CtlReadiness
ctl_readiness(void)
{
	return readiness;
}

const char *
ctl_why_not_ready(void)
{
	if (!serves_all_ports())
		return NO_PGBOUNCER;
	if (ctl_proxy_password_is_refused())
		return "not ready: the primary refuses the proxy's password\n";
	return ctl_is_logged_in() ? NULL : "not ready: the proxy is not logged in to its cluster; see its log\n";
}
