/*-------------------------------------------------------------------------
 *
 * logins.c
 *	  Lets members log in again after a restore has rolled their roles back.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repair/repair.h"

#define ANSWER_MS 2000

/* Statements that give the members' roles the verifiers that the cluster has recorded */
#define OUTDATED_ROLES \
	"SELECT format(CASE WHEN EXISTS (SELECT FROM pg_roles WHERE rolname = key) THEN 'ALTER ROLE %I LOGIN PASSWORD %L'" \
	" ELSE 'CREATE ROLE %I LOGIN REPLICATION IN ROLE pgraft_replication PASSWORD %L' END, key, value), key" \
	" FROM json_each_text(current_setting('pgraft.member_verifiers', true)::json)"

static bool restore_verifiers(PGconn *primary);

/*
 * The cluster has no record of a password that was set before release 1.7.  Then this member gives itself a
 * new one, because it would miss its role only after the next failover.
 */
bool
ctl_renew_login(const char *data_directory)
{
	char	   *name = ctl_read_setting(data_directory, "pgraft.name");
	char	   *host = ctl_read_postgres_host(data_directory);
	PGconn	   *own = ctl_connect_to_own(data_directory);
	bool		done = PQstatus(own) == CONNECTION_OK && restore_verifiers(own);

	if (done && name != NULL && ctl_has_role(data_directory, name))
	{
		PGconn	   *member = ctl_connect_within(psprintf("%s %s replication=true", ctl_read_login(data_directory),
														 ctl_endpoint(host, PQport(own))),
												ANSWER_MS / 1000);

		done = PQstatus(member) == CONNECTION_OK || ctl_make_role(own, data_directory, name);
		PQfinish(member);
	}
	PQfinish(own);
	return done;
}

/* Creates members' missing roles, and updates their passwords.  Returns false after an error message. */
static bool
restore_verifiers(PGconn *primary)
{
	PGresult   *statements = ctl_query(primary, OUTDATED_ROLES, 0, NULL, NULL);
	bool		succeeded = statements != NULL;

	/* only pgraftctl may change these roles, and no standby could confirm it */
	for (int i = 0; i < PQntuples(statements) && succeeded; i++)
		succeeded = ctl_succeeded(ctl_query(primary, "SELECT set_config('application_name', 'pgraftctl', false),"
											" set_config('synchronous_commit', 'local', false)", 0, NULL, NULL)) &&
			ctl_set_password(primary, PQgetvalue(statements, i, 1), PQgetvalue(statements, i, 0));
	PQclear(statements);
	return succeeded;
}
