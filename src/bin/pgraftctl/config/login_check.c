/*-------------------------------------------------------------------------
 *
 * login_check.c
 *	  Finds out whether clients can log in with new settings.
 *
 * No list can name each value that locks clients out, so the values are tried.  Most can be options
 * of one connection, and are tried before anything changes.  The others take effect only for a
 * whole server.  They are tried right after the reload, while the open sessions can still take
 * them back.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/config/login_check.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "config/config.h"

#define NO_LOGIN (-1)

/* A server closes a connection whose startup packet exceeds 10,000 bytes.  The rest is for other options. */
#define MAX_OPTIONS_BYTES 8000

/* The result says for each value whether a connection can bring it along as an option. */
#define KINDS_QUERY \
	"SELECT s.name, c.value, c.value IS NOT NULL AND (s.context IN ('user', 'backend') OR" \
	" s.context <> 'sighup' AND has_parameter_privilege(s.name, 'SET'))" \
	" FROM unnest($1::text[], $2::text[]) c (name, value) JOIN pg_settings s ON lower(s.name) = lower(c.name)" \
	" WHERE s.context <> 'postmaster'"

static int	log_in(const CtlMember *member, const char *options, char **reason);

void
ctl_try_logins(PGconn *connection, const char *const *arrays, CtlLoginCheck *check)
{
	PQExpBuffer options = createPQExpBuffer();
	PGresult   *rows = ctl_query(connection, KINDS_QUERY, 2, arrays, NULL);
	int			n = PQntuples(rows);

	ctl_exit_unless(rows != NULL);
	for (int i = 0; i < n; i++)
	{
		char	   *option = psprintf(" -c %s=%s", PQgetvalue(rows, i, 0), ctl_escape(PQgetvalue(rows, i, 1), " \t\r\f\v\\"));

		if (PQgetvalue(rows, i, 2)[0] == 't' && options->len + strlen(option) <= MAX_OPTIONS_BYTES)
			appendPQExpBufferStr(options, option);
		else
			check->incomplete = true;
	}
	PQclear(rows);
	check->dead_rules = pg_malloc(sizeof(int) * check->n);
	for (int i = 0; i < check->n; i++)
	{
		const CtlMember *member = &check->members[i];
		char	   *reason = NULL;

		check->dead_rules[i] = n > 0 && member->answers ? log_in(member, options->data, &reason) : NO_LOGIN;

		/*
		 * The values are not to blame if a login with a harmless option
		 * fails, too: the server may be full, or behind a pooler.
		 */
		if (reason != NULL && options->len > 0 && log_in(member, " -c application_name=pgraftctl", NULL) != NO_LOGIN)
		{
			pg_log_error("with these values nobody could log in to member %s, so no member was changed", member->id);
			pg_log_error_detail("%s", reason);
			exit(CTL_FAILED);
		}
	}
}

bool
ctl_verify_logins(const CtlLoginCheck *check)
{
	for (int i = 0; i < check->n && check->incomplete; i++)
	{
		const CtlMember *member = &check->members[i];
		char	   *reason = NULL;
		int			dead_rules;

		if (check->dead_rules[i] == NO_LOGIN)
			continue;
		dead_rules = log_in(member, "", &reason);

		/* a member that stops or changes its role ends the open session, too */
		if (dead_rules == NO_LOGIN && (ctl_value(ctl_try_query(member->connection, "SELECT 1", 0, NULL, CTL_SLOW_SECONDS)) == NULL ||
									   (dead_rules = log_in(member, "", &reason)) != NO_LOGIN))
			reason = NULL;
		if (dead_rules > check->dead_rules[i])
			reason = "Rules of \"pg_hba.conf\" cannot match any more, such as \"hostssl\" without SSL.  Change them first.";
		if (reason != NULL)
		{
			pg_log_error("these values lock clients out of member %s", member->id);
			pg_log_error_detail("%s", reason);
			return false;
		}
	}
	return true;
}

/*
 * Opens a second connection like that of the member, with more options.  Returns how many rules
 * of pg_hba.conf cannot match, or NO_LOGIN with a reason.
 */
static int
log_in(const CtlMember *member, const char *options, char **reason)
{
	PGconn	   *open = member->connection;
	char	   *conninfo = psprintf("%s %s", ctl_login_of(open), ctl_endpoint_of(open));
	PGconn	   *connection;
	int			dead_rules = NO_LOGIN;

	conninfo = ctl_with_option(conninfo, "dbname", PQdb(open));
	conninfo = ctl_with_option(conninfo, "options", psprintf("%s%s", PQoptions(open) != NULL ? PQoptions(open) : "", options));
	connection = ctl_connect_within(conninfo, CTL_SLOW_SECONDS);
	if (PQstatus(connection) == CONNECTION_OK)
	{
		char	   *count = ctl_value(ctl_try_query(connection, "SELECT count(error) FROM pg_hba_file_rules", 0, NULL, CTL_SLOW_SECONDS));

		/* only a superuser may read this */
		dead_rules = count != NULL ? (int) strtol(count, NULL, 10) : 0;
	}
	else if (reason != NULL)
		*reason = pg_strdup(ctl_reason(connection));
	PQfinish(connection);
	return dead_rules;
}
