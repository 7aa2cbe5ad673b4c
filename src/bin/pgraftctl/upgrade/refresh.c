/*-------------------------------------------------------------------------
 *
 * refresh.c
 *	  Updates the extensions and the planner's statistics of the upgraded primary.
 *
 * The upgrade cannot be undone any more.  So a failure here is reported, and the upgrade continues.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/refresh.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <signal.h>
#include <unistd.h>

#include "pgraft/restored.h"

#include "cluster/cluster.h"
#include "upgrade/upgrade.h"

#define MAX_JOBS 8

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
	" AND (current_setting('server_version_num')::int < 180000 OR NOT EXISTS (SELECT FROM pg_statistic WHERE starelid = c.oid)) ORDER BY 1",
	"analyze partitioned table", "Analyzing partitioned table"
};

static char *upgrade_conninfo(const CtlUpgrade *upgrade, const char *options);
static bool run_in_all_databases(const char *endpoint, const Chore *chore, const CtlWait *wait);
static bool run_in_database(const char *endpoint, const char *name, const Chore *chore, const CtlWait *wait);

/*
 * Returns the connection string for a session that waits neither for the end of the hold nor for a
 * standby.
 */
static char *
upgrade_conninfo(const CtlUpgrade *upgrade, const char *options)
{
	return ctl_with_option(psprintf("%s dbname=postgres application_name='" PGRAFT_UPGRADE_SESSION "' options='%s'",
									ctl_own_endpoint(upgrade->new_directory), options), "user", upgrade->user);
}

bool
ctl_update_extensions(const CtlUpgrade *upgrade)
{
	return run_in_all_databases(upgrade_conninfo(upgrade, "-c synchronous_commit=local"),
								&update_extensions, NULL);
}

/*
 * Runs the statements everywhere, also after a failure.  Returns whether all have succeeded.  The wait
 * limits the time, and may be NULL.
 */
static bool
run_in_all_databases(const char *endpoint, const Chore *chore, const CtlWait *wait)
{
	PGconn	   *connection = ctl_connect_string(endpoint);
	int			code = CTL_FAILED;
	PGresult   *names = connection == NULL ? NULL :
		ctl_query(connection, "SELECT datname FROM pg_database WHERE datallowconn ORDER BY oid", 0, NULL, &code);
	bool		done = code == CTL_OK;

	PQfinish(connection);
	for (int i = 0; i < PQntuples(names); i++)
		done = (wait == NULL || !ctl_wait_is_over(wait)) &&
			run_in_database(endpoint, PQgetvalue(names, i, 0), chore, wait) && done;
	PQclear(names);
	return done;
}

/* Runs the statements of one database.  Returns false after a warning for each failure. */
static bool
run_in_database(const char *endpoint, const char *name, const Chore *chore, const CtlWait *wait)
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

		/* what fails now is reported when it is repeated */
		if (wait != NULL)
		{
			done = done && !ctl_wait_is_over(wait) &&
				ctl_succeeded(ctl_try_query(connection, PQgetvalue(rows, i, 1), 0, NULL,
											(int) ctl_wait_left_ms(wait) / 1000 + 1));
			continue;
		}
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

/* As the first stage of "vacuumdb --analyze-in-stages", this samples 300 rows of each table. */
bool
ctl_analyze_quickly(const CtlUpgrade *upgrade, CtlWait *wait)
{
	bool		kept = ctl_keeps_statistics(upgrade);
	char	   *endpoint = upgrade_conninfo(upgrade, kept ? "-c synchronous_commit=off" : "-c synchronous_commit=off -c default_statistics_target=1");
	char	   *argv[] = {
		ctl_find_program("vacuumdb"), "--all", "--quiet", "--analyze-only", psprintf("--maintenance-db=%s", endpoint),
		psprintf("--jobs=%ld", Min(Max(sysconf(_SC_NPROCESSORS_ONLN), 1), MAX_JOBS)), kept ? "--missing-stats-only" : NULL, NULL
	};
	CtlChild	child = {.output = CTL_OUTPUT_KEPT};

	ctl_progress("Collecting first planner statistics ...\n");
	ctl_spawn(&child, argv);
	while (!ctl_await_child(&child, CTL_POLL_MS) && !ctl_wait_is_over(wait))
		ctl_report_wait(wait);
	if (!child.has_exited)
		(void) ctl_end_child(&child, SIGINT);
	if (child.code == 0 && run_in_all_databases(endpoint, &analyze_parents, wait))
		return true;
	pg_log_warning("clients return before all tables have statistics");
	if (child.text.len > 0 && !ctl_wait_is_over(wait))
		pg_log_warning_detail("%s", child.text.data);
	return false;
}

/* The first stages of --analyze-in-stages would replace good statistics with rough ones. */
void
ctl_analyze(const CtlUpgrade *upgrade, bool has_statistics)
{
	bool		kept = ctl_keeps_statistics(upgrade);
	char	   *endpoint = upgrade_conninfo(upgrade, "-c synchronous_commit=local");
	char	   *argv[] = {
		ctl_find_program("vacuumdb"), "--all", "--quiet", psprintf("--maintenance-db=%s", endpoint),
		kept || has_statistics ? "--analyze-only" : "--analyze-in-stages", kept ? "--missing-stats-only" : NULL, NULL
	};

	if (kept && has_statistics)
		return;
	ctl_progress("Completing the planner statistics.  The server can be used in the meantime ...\n");
	if (ctl_run(argv, CTL_LONG_WORK) != 0)
		pg_log_warning("could not collect all statistics; run \"vacuumdb --all %s\"",
					   kept ? "--analyze-only --missing-stats-only" : "--analyze-in-stages");
	(void) run_in_all_databases(endpoint, &analyze_parents, NULL);
}
