/*-------------------------------------------------------------------------
 *
 * password.c
 *	  Checks that the servers accept the proxy's own password.
 *
 * Open sessions outlive a wrong password, but PgBouncer's next lookup session fails.  So the proxy tries a
 * login after each change of its role or its file.  Only then it waits for a server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/password.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/connection.h"
#include "internal.h"

static bool is_due = false;
static bool is_refused = false;

void
ctl_schedule_password_check(void)
{
	is_due = true;
}

void
ctl_check_proxy_password(const CtlProxy *proxy)
{
	int			primary = ctl_choose_primary(ctl_servers);

	if (!is_due || primary == CTL_NO_SERVER)
		return;
	is_due = false;
	is_refused = ctl_is_wrong_password(ctl_watch_conninfo(&ctl_watches[primary]));
	if (!is_refused)
		return;
	pg_log_warning("the primary refuses the password of role \"%s\", so logins of clients will fail", proxy->user);
	pg_log_warning_hint("Write the right password into the file of --password-file, and send SIGHUP to the proxy.");
}

bool
ctl_proxy_password_is_refused(void)
{
	return is_refused;
}
