/*-------------------------------------------------------------------------
 *
 * old_objects.c
 *	  Refuses SQL objects that are too old, and updates those of a restored backup.
 *
 * Only a server that accepts writes can update its objects, so only there are old ones refused.  After an
 * upgrade with a full stop, the commands that lead to a primary must work with the objects of any release.
 * A witness keeps the objects with which it was created.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/old_objects.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "cluster/release.h"
#include "util/spawn.h"

#define UPDATE "ALTER EXTENSION pgraft UPDATE"

/* A restored server has no standby yet, and a prepared transaction may hold a lock. */
#define UPDATE_OPTIONS "-c synchronous_commit=local -c session_replication_role=replica -c lock_timeout=30s"

static bool accepts_writes(PGconn *connection);
static char *update_command(PGconn *connection);
static void update_database(PGconn *connection, const char *name);

bool
ctl_check_objects(PGconn *connection)
{
	const char *version = ctl_objects_version(connection);

	if (!ctl_is_too_old(version) || !accepts_writes(connection))
		return true;
	pg_log_error("the extension has version %s in database \"%s\", but this pgraftctl needs " PGRAFT_MIN_RELEASE " or later",
				 version, PQdb(connection));
	pg_log_error_hint("Run: %s", update_command(connection));
	return false;
}

/* Returns whether the server is a primary with a lease, or outside HA mode is not in recovery. */
static bool
accepts_writes(PGconn *connection)
{
	CtlState	state;

	if (ctl_query_state(connection, CTL_ANSWER_SECONDS, &state))
		return state.writes;
	return ctl_value(ctl_try_query(connection, "SELECT 1 WHERE NOT pg_catalog.pg_is_in_recovery()",
								   0, NULL, CTL_ANSWER_SECONDS)) != NULL;
}

/*
 * Returns the shell command with which the extension's owner updates it in the connected database.  Its
 * commit waits for no standby, because the commands that would end such a wait need the update first.
 */
static char *
update_command(PGconn *connection)
{
	const char *prefix = getenv(CTL_HINT_PREFIX_VARIABLE);
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBuffer(text, "%spsql", prefix != NULL ? prefix : "");
	ctl_append_argument(text, "host", PQhost(connection));
	ctl_append_argument(text, "port", PQport(connection));
	ctl_append_argument(text, "username",
						ctl_value(ctl_try_query(connection, "SELECT pg_catalog.pg_get_userbyid(extowner)"
												" FROM pg_catalog.pg_extension WHERE extname = 'pgraft'",
												0, NULL, CTL_ANSWER_SECONDS)));
	ctl_append_argument(text, "dbname", PQdb(connection));
	ctl_append_argument(text, "command", "SET synchronous_commit = local; " UPDATE);
	return ctl_finish_buffer(text);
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
	char	   *conninfo = ctl_database_conninfo(connection, name, UPDATE_OPTIONS);
	PGconn	   *database = ctl_connect_within(conninfo, CTL_LONG_SECONDS);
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
