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

/* Statements for each database. */
typedef struct Chore
{
	const char *query;			/* returns an object's name, and its statement */
	const char *action;			/* for messages */
	const char *progress;
} Chore;

/* The oldest extension comes first, because the others may depend on it. */
static const Chore update_extensions = {
	"SELECT extname, format('ALTER EXTENSION %I UPDATE', extname) FROM pg_extension"
	" JOIN pg_available_extensions ON name = extname WHERE extversion <> default_version ORDER BY oid",
	"update extension", "Updating extension"
};

/* Neither vacuumdb nor autovacuum analyzes a partitioned table.  The root's ANALYZE includes all levels. */
static const Chore analyze_parents = {
	"SELECT oid::regclass, format('ANALYZE %s', oid::regclass) FROM pg_class c WHERE relkind = 'p' AND NOT relispartition"
	" AND NOT EXISTS (SELECT FROM pg_statistic WHERE starelid = c.oid) ORDER BY 1",
	"analyze partitioned table", "Analyzing partitioned table"
};

static char *conninfo_without_standbys(const CtlUpgrade *upgrade);
static bool run_in_all_databases(const CtlUpgrade *upgrade, const Chore *chore);
static bool run_in_database(const char *endpoint, const char *name, const Chore *chore);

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
	return run_in_all_databases(upgrade, &update_extensions);
}

/* Runs the statements everywhere, also after a failure.  Returns whether all have succeeded. */
static bool
run_in_all_databases(const CtlUpgrade *upgrade, const Chore *chore)
{
	char	   *endpoint = conninfo_without_standbys(upgrade);
	PGconn	   *connection = ctl_connect_string(endpoint);
	int			code = CTL_FAILED;
	PGresult   *names = connection == NULL ? NULL :
		ctl_query(connection, "SELECT datname FROM pg_database WHERE datallowconn ORDER BY oid", 0, NULL, &code);
	bool		done = code == CTL_OK;

	PQfinish(connection);
	for (int i = 0; i < PQntuples(names); i++)
		done = run_in_database(endpoint, PQgetvalue(names, i, 0), chore) && done;
	PQclear(names);
	return done;
}

/* Runs the statements of one database.  Returns false after a warning for each failure. */
static bool
run_in_database(const char *endpoint, const char *name, const Chore *chore)
{
	PGconn	   *connection = ctl_connect_string(ctl_with_option(endpoint, "dbname", name));
	int			code = CTL_FAILED;
	PGresult   *rows = connection == NULL ? NULL : ctl_query(connection, chore->query, 0, NULL, &code);
	bool		done = code == CTL_OK;

	if (!done)
		pg_log_warning("could not %ss in database \"%s\"", chore->action, name);
	for (int i = 0; i < PQntuples(rows); i++)
	{
		PGresult   *result;

		ctl_progress("%s \"%s\" in database \"%s\" ...\n", chore->progress, PQgetvalue(rows, i, 0), name);

		/* without a deadline, because it may read or rewrite large tables */
		result = PQexec(connection, PQgetvalue(rows, i, 1));
		if (PQresultStatus(result) != PGRES_COMMAND_OK)
		{
			pg_log_warning("could not %s \"%s\" in database \"%s\": %s", chore->action, PQgetvalue(rows, i, 0), name,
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
	(void) run_in_all_databases(upgrade, &analyze_parents);
}
