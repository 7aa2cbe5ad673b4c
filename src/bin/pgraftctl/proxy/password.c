/*-------------------------------------------------------------------------
 *
 * password.c
 *	  Checks that the servers accept the proxy's own password.
 *
 * Open sessions outlive a wrong password, but PgBouncer's next lookup session fails.  So the proxy tries a
 * login after each change of its role or its file.  The login never blocks the loop, because the primary
 * may hang just when a failover needs the proxy.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/password.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <poll.h>

#include "cluster/cluster.h"
#include "internal.h"

/* A login that has neither succeeded nor been refused for its password is retried after this time. */
#define LOGIN_TIMEOUT_MS 5000

static void continue_login(const CtlProxy *proxy);

static bool is_due = false;
static bool is_refused = false;
static PGconn *login = NULL;	/* the check in progress */
static short login_events;
static int64 login_deadline;

void
ctl_schedule_password_check(void)
{
	is_due = true;
}

void
ctl_check_proxy_password(const CtlProxy *proxy)
{
	int			primary = ctl_choose_primary(ctl_servers);

	if (primary != CTL_NO_SERVER && (is_due || (login != NULL && ctl_now_ms() >= login_deadline)))
	{
		PQfinish(login);
		login = ctl_begin_connection(ctl_watch_conninfo(&ctl_watches[primary]));
		(void) PQsetErrorVerbosity(login, PQERRORS_SQLSTATE);
		login_events = POLLOUT;
		login_deadline = ctl_now_ms() + LOGIN_TIMEOUT_MS;
		is_due = false;
	}
	if (login != NULL)
		continue_login(proxy);
}

bool
ctl_proxy_password_is_refused(void)
{
	return is_refused;
}

/* Advances the login as far as it gets without waiting, and records its result if it has one. */
static void
continue_login(const CtlProxy *proxy)
{
	while (PQstatus(login) != CONNECTION_OK && PQstatus(login) != CONNECTION_BAD)
	{
		struct pollfd input = {.fd = PQsocket(login), .events = login_events};

		if (poll(&input, 1, 0) <= 0)
			return;
		login_events = PQconnectPoll(login) == PGRES_POLLING_WRITING ? POLLOUT : POLLIN;
	}
	if (PQstatus(login) == CONNECTION_BAD && !ctl_is_wrong_password(login))
		return;
	is_refused = PQstatus(login) == CONNECTION_BAD;
	PQfinish(login);
	login = NULL;
	if (!is_refused)
		return;
	pg_log_warning("the primary refuses the password of role \"%s\", so logins of clients will fail", proxy->user);
	pg_log_warning_hint("Write the right password into the file of --password-file, and send SIGHUP to the proxy.");
}
