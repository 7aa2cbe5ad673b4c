/*-------------------------------------------------------------------------
 *
 * file_access.c
 *	  Finds a database of the primary in which a member's role may read the server's files.
 *
 * Like pg_rewind, pgraftctl reads those files by SQL functions.  The database "postgres" may be missing or
 * closed, so any other one will do.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/file_access.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repair/repair.h"

bool
ctl_lacks_session(const char *conninfo)
{
	char	   *database;

	return ctl_find_database(conninfo, &database) == CTL_ACCESS_BUSY;
}

char *
ctl_find_file_access(const char *conninfo)
{
	char	   *database;

	return ctl_find_database(conninfo, &database) == CTL_ACCESS_GRANTED ?
		ctl_with_option(conninfo, "dbname", database) : NULL;
}

CtlAccess
ctl_find_database(const char *conninfo, char **database)
{
	static const char *const first[] = {"postgres", "template1"};
	PGresult   *names = NULL;
	CtlAccess	best = CTL_ACCESS_DENIED;

	*database = NULL;
	for (int i = 0; i < (int) lengthof(first) + PQntuples(names) && best != CTL_ACCESS_NO_ANSWER; i++)
	{
		const char *name = i < (int) lengthof(first) ? first[i] :
			PQgetvalue(names, i - (int) lengthof(first), 0);
		CtlAccess	found = ctl_try_database(ctl_with_option(conninfo, "dbname", name),
											 names == NULL ? &names : NULL);

		if (found != CTL_ACCESS_DENIED)
			best = found;
		if (found == CTL_ACCESS_GRANTED)
		{
			*database = pg_strdup(name);
			break;
		}
	}
	PQclear(names);
	return best;
}

CtlAccess
ctl_try_database(const char *conninfo, PGresult **names)
{
	PGconn	   *connection = ctl_connect_within(ctl_name_transfer(conninfo), CTL_SLOW_SECONDS);
	CtlAccess	found = CTL_ACCESS_NO_ANSWER;
	PGresult   *result = NULL;

	if (PQstatus(connection) == CONNECTION_OK)
		result = ctl_try_query(connection, "SELECT true FROM pg_catalog.pg_stat_file('PG_VERSION', false),"
							   " pg_catalog.pg_read_binary_file('PG_VERSION', 0, 1, false)", 0, NULL, CTL_SLOW_SECONDS);
	else if (!ctl_is_silent(connection))
		found = ctl_is_busy(conninfo) ? CTL_ACCESS_BUSY :
			ctl_ping(conninfo) == PQPING_OK ? CTL_ACCESS_DENIED : CTL_ACCESS_NO_ANSWER;
	if (result != NULL && PQstatus(connection) == CONNECTION_OK)
		found = PQntuples(result) == 1 && PQgetvalue(result, 0, 0)[0] == 't' ?
			CTL_ACCESS_GRANTED : CTL_ACCESS_DENIED;
	if (result != NULL && found == CTL_ACCESS_DENIED && names != NULL)
		*names = ctl_try_query(connection, "SELECT datname FROM pg_catalog.pg_database"
							   " WHERE datallowconn AND NOT datistemplate", 0, NULL, CTL_SLOW_SECONDS);
	PQclear(result);
	PQfinish(connection);
	return found;
}
