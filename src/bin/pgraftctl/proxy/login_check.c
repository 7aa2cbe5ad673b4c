/*-------------------------------------------------------------------------
 *
 * login_check.c
 *	  Checks that the primary accepts new logins of the proxy's role.
 *
 * Open sessions outlive a wrong password or a new line in pg_hba.conf, but PgBouncer's next lookup session
 * fails.  So the proxy tries a login after each change that it knows of, and periodically for all others.
 * The login never blocks the loop, because the primary may hang just when a failover needs the proxy.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/login_check.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <poll.h>

#include "cluster/cluster.h"
#include "internal.h"

#define LOGIN_TIMEOUT_MS 7000
#define PERIOD_MS 5000			/* keepalived's preempt_delay depends on it */
#define RETRY_MS 2000			/* also lets clients be first at a new primary */

/* A periodic check leaves this many connections of a nearly full server to others. */
#define SPARE_CONNECTIONS 3

static bool is_due(const CtlProxy *proxy, int64 now);
static void begin_login(CtlWatch *watch, int64 now);
static bool continue_login(void);
static void record_result(const CtlProxy *proxy);
static void warn_of_failure(const CtlProxy *proxy);
static void end_login(int64 next);

static int	server = CTL_NO_SERVER;
static char loaded_at[sizeof(ctl_watches[0].loaded_at)];	/* at the last check */
static bool is_requested = false;
static int64 check_at;

static PGconn *login = NULL;	/* the check in progress */
static short login_events;
static int64 login_deadline;

static CtlLoginResult result = CTL_LOGIN_ACCEPTED;
static bool has_failed = false; /* the last login at this server */
static bool has_wrong_password = false;
static bool has_warned = false;

void
ctl_schedule_password_check(void)
{
	is_requested = true;
	has_warned = false;
	end_login(0);
}

void
ctl_check_login(const CtlProxy *proxy, int primary, int64 now)
{
	if (primary != server)
	{
		/* members share their roles, and usually their rules */
		if (result != CTL_LOGIN_REFUSED)
			result = CTL_LOGIN_ACCEPTED;
		server = primary;
		has_failed = false;
		end_login(now + RETRY_MS);
		if (server != CTL_NO_SERVER)
			strlcpy(loaded_at, ctl_watches[server].loaded_at, sizeof(loaded_at));
	}
	if (server != CTL_NO_SERVER && login == NULL && is_due(proxy, now))
		begin_login(&ctl_watches[server], now);
	if (login == NULL || (!continue_login() && now < login_deadline))
		return;
	record_result(proxy);
	end_login(now + (PQstatus(login) == CONNECTION_OK ? PERIOD_MS : RETRY_MS));
}

struct pollfd
ctl_login_socket(void)
{
	return (struct pollfd) {.fd = PQsocket(login), .events = login_events};
}

CtlLoginResult
ctl_login_result(void)
{
	return result;
}

bool
ctl_proxy_password_is_refused(void)
{
	return has_wrong_password;
}

/* Returns whether to begin a login.  Without an HTTP port, nobody would read a periodic check's result. */
static bool
is_due(const CtlProxy *proxy, int64 now)
{
	if (is_requested || strcmp(loaded_at, ctl_watches[server].loaded_at) != 0)
		return true;
	if (now < check_at)
		return false;
	return has_failed || result != CTL_LOGIN_ACCEPTED || !ctl_watches[server].is_verified ||
		(proxy->http_port != 0 && ctl_servers[server].free_connections > SPARE_CONNECTIONS);
}

/* Connects to the address that PgBouncer has.  The lookup of a host name could block. */
static void
begin_login(CtlWatch *watch, int64 now)
{
	char	   *conninfo = psprintf("%s hostaddr='%s'", ctl_watch_conninfo(watch), watch->is_verified ? watch->address : "");

	login = ctl_begin_connection(conninfo);
	pg_free(conninfo);
	(void) PQsetErrorVerbosity(login, PQERRORS_SQLSTATE);
	login_events = POLLOUT;
	login_deadline = now + LOGIN_TIMEOUT_MS;
	strlcpy(loaded_at, watch->loaded_at, sizeof(loaded_at));
	is_requested = false;
}

/* Advances the login as far as it gets without waiting.  Returns whether it has ended. */
static bool
continue_login(void)
{
	while (PQstatus(login) != CONNECTION_OK && PQstatus(login) != CONNECTION_BAD)
	{
		struct pollfd input = ctl_login_socket();

		if (poll(&input, 1, 0) <= 0)
			return false;
		login_events = PQconnectPoll(login) == PGRES_POLLING_WRITING ? POLLOUT : POLLIN;
	}
	return true;
}

/* Records how the login has ended.  Only a success ends a refusal, because other errors can precede it. */
static void
record_result(const CtlProxy *proxy)
{
	CtlLoginError error = ctl_login_error(login);

	if (PQstatus(login) == CONNECTION_OK)
	{
		if (has_warned)
			pg_log_info("the primary accepts logins of role \"%s\" again", proxy->user);
		result = CTL_LOGIN_ACCEPTED;
		has_failed = has_wrong_password = has_warned = false;
		return;
	}
	if (error == CTL_WRONG_PASSWORD && !has_wrong_password)
	{
		has_wrong_password = true;
		has_warned = false;
	}
	if (error == CTL_WRONG_PASSWORD || error == CTL_NOT_AUTHORIZED)
		result = CTL_LOGIN_REFUSED;
	else if (result != CTL_LOGIN_REFUSED && (error == CTL_SERVER_IS_BUSY || has_failed))
		result = error == CTL_SERVER_IS_BUSY ? CTL_LOGIN_BUSY : CTL_LOGIN_FAILED;
	has_failed = error != CTL_SERVER_IS_BUSY;
	if (has_failed && result >= CTL_LOGIN_FAILED && !has_warned)
		warn_of_failure(proxy);
}

static void
warn_of_failure(const CtlProxy *proxy)
{
	const char *reason = PQstatus(login) == CONNECTION_BAD ? PQerrorMessage(login) : "it does not answer";

	has_warned = true;
	if (has_wrong_password)
	{
		pg_log_warning("the primary refuses the password of role \"%s\", so logins of clients will fail", proxy->user);
		pg_log_warning_hint("Write the right password into the file of --password-file, and send SIGHUP to the proxy.");
		return;
	}
	pg_log_warning("role \"%s\" cannot log in to the primary, so logins of clients will fail: %.*s",
				   proxy->user, (int) strcspn(reason, "\n"), reason);
	if (result == CTL_LOGIN_REFUSED)
		pg_log_warning_hint("The role needs LOGIN, and a line in \"pg_hba.conf\" for this machine.  The primary's log has the reason.");
}

/* Closes the login, if there is one, and sets the time of the next. */
static void
end_login(int64 next)
{
	PQfinish(login);
	login = NULL;
	check_at = next;
}
