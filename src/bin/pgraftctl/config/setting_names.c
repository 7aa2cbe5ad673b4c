/*-------------------------------------------------------------------------
 *
 * setting_names.c
 *	  Reports names of settings that a server does not have.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/config/setting_names.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "config/config.h"

/* After a failed query the answer is true, so that the caller's own query reports the failure. */
bool
ctl_has_setting(PGconn *connection, const char *name)
{
	PGresult   *result = ctl_try_query(connection, "SELECT 1 FROM pg_settings WHERE lower(name) = lower($1)", 1, &name, CTL_USER_TIMEOUT);
	bool		found = PQresultStatus(result) != PGRES_TUPLES_OK || PQntuples(result) > 0;

	PQclear(result);
	return found;
}

void
ctl_report_unknown_setting(PGconn *connection, const char *name)
{
	PGresult   *rows = ctl_try_query(connection, "SELECT name FROM pg_settings ORDER BY length(name), name", 0, NULL, CTL_USER_TIMEOUT);
	const char **names = pg_malloc0(sizeof(char *) * ((size_t) PQntuples(rows) + 1));
	bool		is_ours = pg_strncasecmp(name, "pgraft.", strlen("pgraft.")) == 0;
	const char *suggestion;

	for (int i = 0; i < PQntuples(rows); i++)
		names[i] = PQgetvalue(rows, i, 0);
	suggestion = ctl_suggest_setting(names, name);
	pg_log_error("unrecognized configuration parameter \"%s\"", name);
	if (suggestion != NULL)
		pg_log_error_hint("%s", suggestion);
	else if (is_ours)
		pg_log_error_hint("In psql, \"\\dconfig pgraft.*\" lists the settings of pgraft.");

	/* the setting of an extension may resemble another one by chance */
	if (!is_ours && strchr(name, '.') != NULL && strchr(name, '.') == strrchr(name, '.') &&
		strncmp(name, "postgresql.", strlen("postgresql.")) != 0 && strncmp(name, "tags.", strlen("tags.")) != 0)
		pg_log_error_hint("If a library defines it, that must be in \"shared_preload_libraries\" of each member.");
	pg_free(names);
	PQclear(rows);
}
