/*-------------------------------------------------------------------------
 *
 * standby_roles.c
 *	  The login roles of a standby cluster's members, which are created on its source.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/standby_roles.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/source_address.h"

#include "provision/provision.h"

bool
ctl_check_role_name(PGconn *connection, const char *directory, const char *name)
{
	if (ctl_has_role(directory, name) ||
		ctl_value(ctl_try_query(connection, "SELECT 1 FROM pg_roles WHERE rolname = 'pgraft_' || $1", 1, &name,
								CTL_ANSWER_SECONDS)) == NULL)
		return true;
	pg_log_error("the source has the role \"pgraft_%s\" already, with which this member would log in", name);
	pg_log_error_hint("Choose another --name, or drop that role on the source if no server uses it.");
	return false;
}

bool
ctl_is_writable(PGconn *connection)
{
	return ctl_value(ctl_try_query(connection, "SELECT 1 WHERE current_setting('is_superuser')::bool AND NOT pg_is_in_recovery()",
								   0, NULL, CTL_ANSWER_SECONDS)) != NULL;
}

bool
ctl_check_standby_role(const CtlJoin *join, PGconn *relay)
{
	return ctl_value(ctl_try_query(relay, "SELECT 1 FROM pgraft_get_nodes() WHERE name = $1", 1, &join->name,
								   CTL_ANSWER_SECONDS)) != NULL ||
		ctl_check_role_name(relay, join->directory, join->name);
}

/* The superuser has the same password on the source, because the catalog is the same. */
bool
ctl_make_standby_role(const CtlJoin *join, PGconn *relay)
{
	const CtlOptions *options = join->options;
	PGresult   *row = ctl_try_query(relay, "SELECT source, host, port FROM pgraft_stat_source() WHERE role = 'primary'"
									" ORDER BY timeline DESC", 0, NULL, CTL_COMMAND_SECONDS);
	PGconn	   *primary = PQntuples(row) == 0 ? NULL :
		ctl_connect_within(pgraft_source_conninfo(PQgetvalue(row, 0, 0), PQgetvalue(row, 0, 1),
												  (uint32) strtoul(PQgetvalue(row, 0, 2), NULL, 10),
												  join->source.login, options->cluster_id),
						   CTL_ANSWER_SECONDS);
	bool		made = primary != NULL && ctl_is_writable(primary) ?
		ctl_make_role(primary, join->directory, join->name) :
		ctl_request_objects(relay, join->directory, join->name, false);
	char	   *lsn = made ? ctl_value(ctl_query(primary, "SELECT pg_current_wal_lsn()", 0, NULL, NULL)) : NULL;

	PQclear(row);
	PQfinish(primary);
	return lsn != NULL &&
		ctl_wait_until(relay, psprintf("SELECT pg_last_wal_replay_lsn() >= '%s'", lsn), options->timeout_seconds,
					   "the member's role to arrive from the source");
}
