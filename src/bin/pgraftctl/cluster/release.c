/*-------------------------------------------------------------------------
 *
 * release.c
 *	  Updates the SQL objects of a restored backup.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/release.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "cluster/release.h"

#define UPDATE "ALTER EXTENSION pgraft UPDATE"

/* A restored server has no standby yet, and a prepared transaction may hold a lock. */
#define UPDATE_OPTIONS "-c synchronous_commit=local -c session_replication_role=replica -c lock_timeout=30s"

static int	release_number(const char *version);
static void update_database(PGconn *connection, const char *name);

bool
ctl_is_too_old(const char *version)
{
	int			number = release_number(version);

	return number != 0 && number < release_number(CTL_OLDEST_RELEASE);
}

/* Returns a number that sorts like the first two parts of a version, or 0 if it lacks them. */
static int
release_number(const char *version)
{
	int			major;
	int			minor;

	return sscanf(version, "%3d.%3d", &major, &minor) == 2 ? major * 1000 + minor : 0;
}

/* Supported objects stay as they are, because other members may still run their release. */
void
ctl_update_old_objects(PGconn *connection)
{
	PGresult   *names = ctl_try_query(connection, "SELECT datname FROM pg_database"
									  " WHERE datallowconn AND datconnlimit <> -2 ORDER BY datname", 0, NULL, CTL_USER_TIMEOUT);

	if (PQresultStatus(names) != PGRES_TUPLES_OK)
		pg_log_warning("could not look for old versions of the extension: %s", ctl_reason(connection));
	for (int i = 0; i < PQntuples(names); i++)
		update_database(connection, PQgetvalue(names, i, 0));
	PQclear(names);
	ctl_find_schema(connection);
}

/* Updates the extension in one database if it is too old. */
static void
update_database(PGconn *connection, const char *name)
{
	PGconn	   *database = ctl_connect_within(ctl_database_conninfo(connection, name, UPDATE_OPTIONS), CTL_LONG_SECONDS);
	const char *version = ctl_objects_version(database);

	if (PQstatus(database) != CONNECTION_OK)
		pg_log_warning("could not check the extension's version in database \"%s\": %s", name, ctl_reason(database));
	else if (ctl_is_too_old(version))
	{
		ctl_progress("Updating the extension from version %s in database \"%s\" ...\n", version, name);
		if (!ctl_succeeded(ctl_try_query(database, UPDATE, 0, NULL, CTL_COMMAND_SECONDS)))
		{
			pg_log_warning("could not update the extension in database \"%s\": %s", name, ctl_reason(database));
			pg_log_warning_hint("Fix the cause, and run \"" UPDATE "\" in that database on the primary.");
		}
	}
	PQfinish(database);
}
