/*-------------------------------------------------------------------------
 *
 * objects.c
 *	  Makes what members need in the databases, and drops it: roles, the extension, and
 *	  slots.
 *
 * A member connects to the PostgreSQL servers of other members with its own role,
 * pgraft_NAME.  All these roles belong to pgraft_replication, which has the privileges
 * that pg_rewind needs.  pg_hba.conf names this role.
 *
 * The functions that pg_rewind needs are granted only in the database "postgres".  That serves a source
 * without pgraft.  Elsewhere members need no grants (src/hooks/file_access.c).
 *
 * The server is an ordinary one at that time, or one of no cluster: as a member it would
 * be read-only until its cluster has made it the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/objects.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "datadir/datadir.h"

#define GRANT_FILES \
	"GRANT EXECUTE ON FUNCTION pg_catalog.pg_ls_dir(text, boolean, boolean)," \
	" pg_catalog.pg_stat_file(text, boolean), pg_catalog.pg_read_binary_file(text)," \
	" pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean) TO pgraft_replication"

#define GRANT_STATISTICS "GRANT pg_read_all_stats TO pgraft_replication"

/* Statements that drop a role, with what was granted to it in this database. */
#define DROP_ROLES(names) \
	"SELECT pg_catalog.format('DROP OWNED BY %1$I; DROP ROLE %1$I', rolname) FROM pg_catalog.pg_roles" \
	" WHERE rolname IN (" names ")"

/* Before PostgreSQL 17, a trigger with ENABLE ALWAYS or ENABLE REPLICA still fires. */
#define SKIP_TRIGGERS \
	"SELECT pg_catalog.set_config(name, value, false) FROM (VALUES ('session_replication_role', 'replica')," \
	" ('event_triggers', 'off')) s (name, value) JOIN pg_catalog.pg_settings USING (name)"

#define REMAINING_TRIGGERS \
	"SELECT pg_catalog.string_agg(pg_catalog.format('ALTER EVENT TRIGGER %I DISABLE;', evtname), ' ')" \
	" FROM pg_catalog.pg_event_trigger WHERE evtenabled IN ('A', 'R') AND pg_catalog.current_setting('event_triggers', true) IS NULL"

/* A setting that this server lacks must not keep the others from taking effect. */
const char	ctl_before_password[] =
"SELECT set_config(name, value, false) FROM (VALUES ('log_statement', 'none'),"
" ('log_min_duration_statement', '-1'), ('log_min_duration_sample', '-1'), ('log_transaction_sample_rate', '0'),"
" ('log_min_error_statement', 'panic'), ('pg_stat_statements.track_utility', 'off'),"
" ('credcheck.encrypted_password_allowed', 'on')) s (name, value)"
" JOIN pg_catalog.pg_settings USING (name) WHERE context IN ('user', 'superuser')";

/* Once, in the first member's database; every clone has it. */
static const char *const preparation[] = {
	"CREATE EXTENSION IF NOT EXISTS pgraft SCHEMA public",
	"DO $$ BEGIN IF to_regrole('pgraft_replication') IS NULL THEN"
	" CREATE ROLE pgraft_replication NOLOGIN; END IF; END $$",
	GRANT_FILES,
	"GRANT CONNECT ON DATABASE postgres, template1 TO pgraft_replication",
	"GRANT pgraft_monitor TO pgraft_replication"
};

static void run_each(PGconn *connection, const char *query);

bool
ctl_make_objects(PGconn *connection, const char *data_directory, const char *name)
{
	for (size_t i = 0; i < lengthof(preparation); i++)
		if (!ctl_run_own_ddl(connection, preparation[i]))
			return false;
	return ctl_make_role(connection, data_directory, name);
}

/* A user's trigger would not find its tables in our search path, or would pass the statement on. */
bool
ctl_run_own_ddl(PGconn *connection, const char *sql)
{
	const char *triggers;

	if (!ctl_succeeded(ctl_query(connection, SKIP_TRIGGERS, 0, NULL, NULL)))
		return false;
	if (ctl_succeeded(ctl_try_query(connection, sql, 0, NULL, CTL_USER_TIMEOUT)))
		return true;
	pg_log_error("could not create pgraft's objects in database \"%s\": %s", PQdb(connection), ctl_reason(connection));
	triggers = ctl_value(ctl_try_query(connection, REMAINING_TRIGGERS, 0, NULL, CTL_ANSWER_SECONDS));
	if (triggers != NULL)
		pg_log_error_hint("If an event trigger is the cause, disable it until this command has succeeded: %s", triggers);
	return false;
}

bool
ctl_set_password(PGconn *connection, const char *role, const char *sql)
{
	PGresult   *result;
	bool		is_set;

	/* only a superuser may change these settings */
	PQclear(ctl_try_query(connection, ctl_before_password, 0, NULL, CTL_USER_TIMEOUT));
	result = ctl_try_query(connection, sql, 0, NULL, CTL_USER_TIMEOUT);
	is_set = PQresultStatus(result) == PGRES_COMMAND_OK;
	if (!is_set)
		pg_log_error("could not set the password of role \"%s\": %s", role, ctl_reason(connection));
	if (ctl_has_state(result, "22") || ctl_has_state(result, "28") || ctl_has_state(result, "P0"))
		pg_log_error_hint("pgraftctl sends each password as a SCRAM verifier.  If a library in \"shared_preload_libraries\" checks passwords, exempt this role there.");
	PQclear(result);
	return is_set;
}

/* Releases up to 1.3 also granted the functions in template1. */
void
ctl_drop_objects(PGconn *connection, const char *endpoint, bool with_extension)
{
	PGconn	   *template = ctl_connect_within(psprintf("%s dbname=template1", endpoint), 5);

	PQclear(ctl_try_query(connection, SKIP_TRIGGERS, 0, NULL, CTL_USER_TIMEOUT));
	if (PQstatus(template) == CONNECTION_OK)
		run_each(template, "SELECT 'DROP OWNED BY pgraft_replication' FROM pg_catalog.pg_roles"
				 " WHERE rolname = 'pgraft_replication'");
	PQfinish(template);
	run_each(connection, "SELECT pg_catalog.format('SELECT pg_catalog.pg_drop_replication_slot(%L)', slot_name)"
			 " FROM pg_catalog.pg_replication_slots"
			 " WHERE slot_name ~ '^pgraft_' AND slot_type = 'physical' AND NOT active");
	run_each(connection, "SELECT pg_catalog.format('DROP ROLE %I', m.rolname) FROM pg_catalog.pg_auth_members a"
			 " JOIN pg_catalog.pg_roles m ON m.oid = a.member"
			 " JOIN pg_catalog.pg_roles g ON g.oid = a.roleid"
			 " WHERE g.rolname = 'pgraft_replication' AND m.rolname ~ '^pgraft_'"
			 " AND m.rolreplication AND NOT m.rolsuper");
	run_each(connection, DROP_ROLES("'pgraft_replication'"));
	if (!with_extension)
		return;
	run_each(connection, "SELECT 'DROP EXTENSION pgraft' FROM pg_catalog.pg_extension WHERE extname = 'pgraft'");
	run_each(connection, DROP_ROLES("'pgraft_monitor', 'pgraft_reader', 'pgraft_writer', 'pgraft_admin',"
									" 'pgraft_grantor', 'pgraft_proxy'"));
}

/* The query's rows are statements. */
static void
run_each(PGconn *connection, const char *query)
{
	PGresult   *statements = ctl_try_query(connection, query, 0, NULL, CTL_USER_TIMEOUT);

	for (int i = 0; i < PQntuples(statements); i++)
	{
		const char *statement = PQgetvalue(statements, i, 0);
		PGresult   *result = ctl_try_query(connection, statement, 0, NULL, CTL_USER_TIMEOUT);

		if (PQresultStatus(result) != PGRES_COMMAND_OK && PQresultStatus(result) != PGRES_TUPLES_OK)
			pg_log_warning("\"%s\" failed: %s", statement, ctl_reason(connection));
		PQclear(result);
	}
	PQclear(statements);
}

bool
ctl_make_role(PGconn *connection, const char *data_directory, const char *name)
{
	char	   *role = psprintf("pgraft_%s", name);
	char	   *password = ctl_random_password();
	char	   *identifier = PQescapeIdentifier(connection, role, strlen(role));
	char	   *encrypted = PQencryptPasswordConn(connection, password, role, "scram-sha-256");
	char	   *literal;
	int			code;

	if (identifier == NULL || encrypted == NULL)
	{
		pg_log_error("%s", PQerrorMessage(connection));
		return false;
	}

	/* the standbys that a commit would wait for may lack their roles */
	PQclear(ctl_query(connection, "SET synchronous_commit = local", 0, NULL, &code));

	/* the server, and so its log, sees only what it stores */
	literal = PQescapeLiteral(connection, identifier, strlen(identifier));
	PQclear(ctl_query(connection,
					  psprintf("DO $do$ BEGIN IF to_regrole(%s) IS NULL THEN"
							   " CREATE ROLE %s LOGIN REPLICATION IN ROLE pgraft_replication; END IF; END $do$",
							   literal, identifier), 0, NULL, &code));
	PQfreemem(literal);
	literal = PQescapeLiteral(connection, encrypted, strlen(encrypted));

	/* the server lets nobody else change it (member_roles.c) */
	if (code == CTL_OK)
		PQclear(ctl_query(connection, "SET application_name = 'pgraftctl'", 0, NULL, &code));
	if (code == CTL_OK &&
		!ctl_set_password(connection, role, psprintf("ALTER ROLE %s LOGIN PASSWORD %s", identifier, literal)))
		code = CTL_FAILED;
	PQfreemem(identifier);
	PQfreemem(encrypted);
	PQfreemem(literal);
	return code == CTL_OK && ctl_write_passfile(data_directory, role, password);
}

bool
ctl_grant_statistics(PGconn *primary)
{
	int			code;

	PQclear(ctl_query(primary, "DO $$ BEGIN IF NOT pg_has_role(to_regrole('pgraft_replication'), 'pg_read_all_stats', 'USAGE')"
					  " THEN " GRANT_STATISTICS "; END IF; END $$", 0, NULL, &code));
	return code == CTL_OK;
}

/* A retry keeps the password, because the SQL of an earlier call may be on its way. */
bool
ctl_request_objects(PGconn *connection, const char *data_directory, const char *name, bool shared)
{
	char	   *role = psprintf("pgraft_%s", name);
	char	   *password = ctl_random_password();
	char	   *encrypted;

	if (ctl_has_role(data_directory, name))
	{
		password = strrchr(ctl_read_or_empty(ctl_passfile(data_directory)), ':') + 1;
		password[strcspn(password, "\n")] = '\0';
	}
	encrypted = PQencryptPasswordConn(connection, password, role, "scram-sha-256");
	if (encrypted == NULL)
		return ctl_fail("could not encrypt the password of the member's role");
	if (!ctl_write_passfile(data_directory, role, password))
		return false;
	for (size_t i = 0; shared && i < lengthof(preparation); i++)
		printf("%s;\n", preparation[i]);
	if (shared)
		printf(GRANT_STATISTICS ";\n");
	ctl_progress("CREATE ROLE \"%s\" LOGIN REPLICATION IN ROLE pgraft_replication PASSWORD '%s';\n", role, encrypted);
	pg_log_error("this member cannot log in as \"%s\", and the command has no superuser on a primary of the source", role);
	pg_log_error_hint("Run the SQL above in the database \"postgres\" of the source, and retry the command when the change has arrived.  \"pg_hba.conf\" there must admit the role, also for replication.");
	return false;
}
