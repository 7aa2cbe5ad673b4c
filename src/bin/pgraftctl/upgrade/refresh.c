/*-------------------------------------------------------------------------
 *
 * refresh.c
 *	  Updates the extensions and the planner's statistics of the upgraded primary.
 *
 * The new server serves clients already.  So a failure here is reported, and the upgrade continues.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/refresh.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "upgrade/upgrade.h"

static char *conninfo_without_standbys(const CtlUpgrade *upgrade);
static bool update_in_database(const char *endpoint, const char *name);

/* No standby streams from the new primary yet.  In mode strict a commit would wait for one. */
static char *
conninfo_without_standbys(const CtlUpgrade *upgrade)
{
	return ctl_with_option(psprintf("%s dbname=postgres options='-c synchronous_commit=local'",
									ctl_own_endpoint(upgrade->new_directory)), "user", upgrade->user);
}

bool
ctl_update_extensions(const CtlUpgrade *upgrade)
{
	char	   *endpoint = conninfo_without_standbys(upgrade);
	PGconn	   *connection = ctl_connect_string(endpoint);
	int			code = CTL_FAILED;
	PGresult   *names = connection == NULL ? NULL :
		ctl_query(connection, "SELECT datname FROM pg_database WHERE datallowconn ORDER BY oid", 0, NULL, &code);
	bool		done = code == CTL_OK;

	PQfinish(connection);
	for (int i = 0; i < PQntuples(names); i++)
		done = update_in_database(endpoint, PQgetvalue(names, i, 0)) && done;
	PQclear(names);
	return done;
}

/* The oldest extension comes first, because the others may depend on it. */
static bool
update_in_database(const char *endpoint, const char *name)
{
	PGconn	   *connection = ctl_connect_string(ctl_with_option(endpoint, "dbname", name));
	int			code = CTL_FAILED;
	PGresult   *rows = connection == NULL ? NULL :
		ctl_query(connection, "SELECT extname, format('ALTER EXTENSION %I UPDATE', extname) FROM pg_extension"
				  " JOIN pg_available_extensions ON name = extname WHERE extversion <> default_version ORDER BY oid",
				  0, NULL, &code);
	bool		done = code == CTL_OK;

	if (!done)
		pg_log_warning("could not update the extensions in database \"%s\"", name);
	for (int i = 0; i < PQntuples(rows); i++)
	{
		PGresult   *result;

		ctl_progress("Updating extension \"%s\" in database \"%s\" ...\n", PQgetvalue(rows, i, 0), name);

		/* without a deadline, because an update may rewrite large tables */
		result = PQexec(connection, PQgetvalue(rows, i, 1));
		if (PQresultStatus(result) != PGRES_COMMAND_OK)
		{
			pg_log_warning("could not update extension \"%s\" in database \"%s\": %s", PQgetvalue(rows, i, 0), name,
						   PQerrorMessage(connection));
			pg_log_warning_hint("Fix the cause, and run this in that database: %s", PQgetvalue(rows, i, 1));
			done = false;
		}
		PQclear(result);
	}
	PQclear(rows);
	PQfinish(connection);
	return done;
}

bool
ctl_keeps_statistics(const CtlUpgrade *upgrade)
{
	return strtol(upgrade->major, NULL, 10) >= 18;
}

/* The first stages of --analyze-in-stages would replace good statistics with rough ones. */
void
ctl_analyze(const CtlUpgrade *upgrade)
{
	bool		kept = ctl_keeps_statistics(upgrade);
	char	   *argv[] = {
		ctl_find_program("vacuumdb"), "--all", "--quiet",
		psprintf("--maintenance-db=%s", conninfo_without_standbys(upgrade)),
		kept ? "--analyze-only" : "--analyze-in-stages", kept ? "--missing-stats-only" : NULL, NULL
	};

	ctl_progress("Collecting %splanner statistics.  The server can be used in the meantime ...\n", kept ? "missing " : "");
	if (ctl_run(argv) != 0)
		pg_log_warning("could not collect all statistics; run \"vacuumdb --all %s\"",
					   kept ? "--analyze-only --missing-stats-only" : "--analyze-in-stages");
}
