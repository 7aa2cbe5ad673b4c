/*-------------------------------------------------------------------------
 *
 * startup.c
 *	  The settings that a client can pass through PgBouncer when it connects.
 *
 * PgBouncer reads their names only at its start, when no server need be up.  So it gets a fixed list.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/startup.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/session_mode.h"

#include "internal.h"

/* A pooled session reports these settings, but a lookup session does not. */
#define REPORTED \
	"IntervalStyle, extra_float_digits, search_path, statement_timeout, lock_timeout," \
	" idle_in_transaction_session_timeout, default_transaction_isolation, default_transaction_read_only"

/* Options of libpq in the connection strings that pgraft prints.  Other drivers send them as settings. */
#define KEEPALIVES "keepalives_idle, keepalives_interval, keepalives_count, tcp_user_timeout"
#define IGNORES_SAFELY 12601	/* PgBouncer 1.26.1 */

/* The role comes after the settings that may need the privileges of the login role. */
#define LAST " role " PGRAFT_STARTUP_MARKER

static bool tracks(const CtlProxy *proxy);
static void append_ignored(PQExpBuffer text, const CtlProxy *proxy, const char *names);
static bool can_check(const CtlProxy *proxy, const CtlPoolerConfig *config);
static void append_further(PQExpBuffer text, const CtlProxy *proxy);
static char *further_names(const CtlProxy *proxy);
static const char *own_names(const CtlProxy *proxy);
static bool is_listed(const char *list, const char *name);

/* Another server_reset_query would leave a client's settings to the next one. */
bool
ctl_can_track_all(const CtlProxy *proxy, CtlPort port)
{
	return tracks(proxy) && ctl_has_session_mode(proxy, port) &&
		ctl_pgbouncer_setting(proxy, "server_reset_query") == NULL;
}

/* Returns whether PgBouncer can keep more settings for each client than its five built-in ones. */
static bool
tracks(const CtlProxy *proxy)
{
	return proxy->version >= CTL_PGBOUNCER_TRACKS;
}

/*
 * JDBC sends extra_float_digits.  From 1.20 to 1.26.0, an ignored parameter opens CVE-2026-107349.  Before
 * 1.26, one that is tracked and never reported is ignored too.
 */
void
ctl_append_startup_config(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config)
{
	bool		ignores_safely = proxy->version * 100 + proxy->patch_level >= IGNORES_SAFELY;

	if (ctl_has_session_mode(proxy, config->port))
		appendPQExpBufferStr(text, "server_reset_query = " PGRAFT_RESET_QUERY "\n");
	if (!config->tracks_all && can_check(proxy, config))
		appendPQExpBufferStr(text, "server_check_query = " PGRAFT_RESET_QUERY "\n");
	append_ignored(text, proxy, !tracks(proxy) ? "extra_float_digits, " KEEPALIVES : ignores_safely ? KEEPALIVES : "");
	if (!tracks(proxy))
		return;
	appendPQExpBuffer(text, CTL_TRACK_SETTING " = " REPORTED "%s", ignores_safely ? "" : ", " KEEPALIVES);
	if (config->tracks_all)
		append_further(text, proxy);
	appendPQExpBufferChar(text, '\n');
}

/* Appends the line of the ignored names.  The user's add to those that drivers send unasked. */
static void
append_ignored(PQExpBuffer text, const CtlProxy *proxy, const char *names)
{
	const char *added = ctl_pgbouncer_setting(proxy, CTL_IGNORE_SETTING);

	if (added == NULL)
		added = "";
	appendPQExpBuffer(text, CTL_IGNORE_SETTING " = %s%s%s\n", names,
					  names[0] != '\0' && added[0] != '\0' ? ", " : "", added);
}

/* Returns whether the user's settings leave PgBouncer as PGRAFT_STARTUP_CHECKS describes it. */
static bool
can_check(const CtlProxy *proxy, const CtlPoolerConfig *config)
{
	const char *ignored = ctl_pgbouncer_setting(proxy, CTL_IGNORE_SETTING);
	char	   *names;
	char	   *rest;
	const char *name = NULL;

	if (!ctl_has_session_mode(proxy, config->port) || ctl_pgbouncer_setting(proxy, "server_reset_query") != NULL)
		return false;
	if (!config->tracks_all)
		return !tracks(proxy) && ctl_pgbouncer_setting(proxy, "server_check_query") == NULL;
	rest = names = further_names(proxy);
	while (ignored != NULL && (name = strsep(&rest, ", ")) != NULL)
		if (name[0] != '\0' && is_listed(ignored, name) && !is_listed(KEEPALIVES, name))
			break;
	pg_free(names);
	return name == NULL;
}

void
ctl_append_startup_query(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config)
{
	if (!ctl_has_session_mode(proxy, config->port))
	{
		appendPQExpBuffer(text, "SET pgraft_proxy.tracked = ''%s''; ", tracks(proxy) ? REPORTED : "none");
		return;
	}
	appendPQExpBufferStr(text, "SET " PGRAFT_STARTUP_SETTINGS " = ''");
	if (config->tracks_all)
		appendPQExpBuffer(text, "%s" LAST, own_names(proxy));
	appendPQExpBufferStr(text, "''; ");
	if (can_check(proxy, config))
		appendPQExpBufferStr(text, "SET " PGRAFT_STARTUP_CHECKS "=on;");
}

/*
 * Appends the names that only session mode tracks, except those that the user wants ignored.  PgBouncer
 * applies them in this order.
 */
static void
append_further(PQExpBuffer text, const CtlProxy *proxy)
{
	const char *ignored = ctl_pgbouncer_setting(proxy, CTL_IGNORE_SETTING);
	char	   *names = further_names(proxy);
	char	   *rest = names;
	const char *name;

	while ((name = strsep(&rest, ", ")) != NULL)
		if (name[0] != '\0' && (ignored == NULL || !is_listed(ignored, name)))
			appendPQExpBuffer(text, ", %s", name);
	pg_free(names);
}

/* Returns the names that only session mode tracks, separated by commas or spaces. */
static char *
further_names(const CtlProxy *proxy)
{
	return psprintf("%s%s%s" LAST, PGRAFT_USER_SETTINGS, PGRAFT_OTHER_SETTINGS, own_names(proxy));
}

/* Returns the names that the user has added. */
static const char *
own_names(const CtlProxy *proxy)
{
	const char *names = ctl_pgbouncer_setting(proxy, CTL_TRACK_SETTING);

	return names != NULL ? names : "";
}

/* Returns whether a comma-separated list has the name. */
static bool
is_listed(const char *list, const char *name)
{
	while (*list != '\0')
	{
		size_t		length = strcspn(list, ", ");

		if (length == strlen(name) && pg_strncasecmp(list, name, length) == 0)
			return true;
		list += Max(length, 1);
	}
	return false;
}
