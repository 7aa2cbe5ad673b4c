/*-------------------------------------------------------------------------
 *
 * proxy_service.c
 *	  Sets up the proxy on a member's machine.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/proxy_service.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>

#include "apply/apply.h"

#define READY_SECONDS 60

static bool create_user(const CtlApply *apply);
static bool restart_proxy(const CtlApply *apply);
static bool await_proxy(const CtlApply *apply);
static bool is_ready(void);

bool
ctl_apply_proxy(const CtlApply *apply)
{
	bool		needs_restart;
	bool		works;

	if (!ctl_has_component(&apply->bundle, CTL_PROXY))
		return ctl_apply_component(apply, CTL_PROXY);
	if (!ctl_disable_unit(apply, "pgbouncer.service") || !create_user(apply) || !ctl_apply_component(apply, CTL_PROXY))
		return false;
	needs_restart = ctl_effect_is_due(CTL_PROXY_UNIT, CTL_NEEDS_RESTART);
	works = needs_restart || apply->options->check ? is_ready() : await_proxy(apply);
	ctl_report_readiness(CTL_PROXY_UNIT, works);
	if (!needs_restart)
		return works || apply->options->check;
	if (!apply->options->restart)
		return ctl_report_item(CTL_ITEM_PENDING, "restart of the proxy", "use --restart, which disconnects its clients");
	return (apply->options->check || ctl_run_locked(restart_proxy, apply, false)) &&
		ctl_report_change(true, "restart of the proxy");
}

/* The unit's dynamic user could not read files in /etc. */
static bool
create_user(const CtlApply *apply)
{
	return apply->options->check || ctl_capture(CTL_WORDS("getent", "passwd", CTL_PROXY_USER)) != NULL ||
		ctl_run_tool(CTL_WORDS("systemd-sysusers", "--inline", psprintf("u %s -", CTL_PROXY_USER)));
}

static bool
restart_proxy(const CtlApply *apply)
{
	return ctl_run_tool(CTL_WORDS("systemctl", "restart", CTL_PROXY_UNIT)) && await_proxy(apply);
}

static bool
await_proxy(const CtlApply *apply)
{
	int			seconds = Min(apply->options->timeout_seconds, READY_SECONDS);
	CtlWait		wait = ctl_begin_wait("the proxy", CTL_SECONDS(seconds), CTL_SLOW_POLL_MS);

	do
	{
		if (is_ready())
			return true;
	} while (ctl_keep_waiting(&wait));
	pg_log_error("the proxy is not ready");
	pg_log_error_hint("See \"journalctl -u " CTL_PROXY_UNIT "\".");
	return false;
}

static bool
is_ready(void)
{
	return ctl_capture(CTL_WORDS("curl", "-qfs", "-m", "2", "http://127.0.0.1:8009/readiness")) != NULL;
}
