/*-------------------------------------------------------------------------
 *
 * table.c
 *	  Creates, checks and drops the table of a drill, and removes those that killed drills have left.
 *
 * Each transaction stands alone, so that it works behind a pooler in any mode.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/drill/table.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>
#include <unistd.h>

#include "cluster/dial.h"
#include "drill/drill.h"

#define PREFIX "pgraft_drill_"
#define OWN_SCHEMA "pgraft_drill"

/* A table's comment has its name, the drill's process, that process's start, its machine, and the time. */
#define LABEL "%s is a scratch table of pgraftctl drill: process %d/%llu on %s since %lld"
#define LABEL_PATTERN "^([^ ]+) is a scratch table of pgraftctl drill:" \
	" process ([0-9]{1,9})/([0-9]+) on ([^ ]+) since ([0-9]{1,11})$"
#define UNKNOWN_MACHINE "unknown"

#define CATALOGS "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL search_path = pg_catalog, pg_temp; "

/*
 * whether the server is writable, synchronous_commit, the quoted role and database, the search path, and
 * whether the server has synchronous standbys
 */
#define SESSION "SELECT " CTL_IS_WRITABLE ", pg_catalog.current_setting('synchronous_commit')," \
	" pg_catalog.quote_ident(current_user), pg_catalog.quote_ident(pg_catalog.current_database())," \
	" pg_catalog.quote_literal(pg_catalog.current_schemas(false))," \
	" pg_catalog.current_setting('synchronous_standby_names') <> ''"

/* The owner of a schema can replace any table in it, and so make the drill run its code. */
#define IS_TRUSTED "nspowner IN (SELECT oid FROM pg_roles WHERE rolsuper" \
	" OR rolname IN (current_user, 'pg_database_owner')" \
	" OR oid = (SELECT datdba FROM pg_database WHERE datname = current_database()))"

/* pg_dump may hold a lock for hours. */
#define BRIEFLY "SET LOCAL lock_timeout = '2s'; "

/* A query whose job was killed must end, or its lock would keep the table from being dropped. */
#define ENDS_WITH_JOB "SELECT set_config(name, '100', true) FROM pg_settings" \
	" WHERE name = 'client_connection_check_interval' AND version() ~ 'linux'; "

/* the best schema in which the role may create a table; %s is the search path */
#define SCHEMA CATALOGS "SELECT quote_ident(nspname) FROM pg_namespace" \
	" WHERE has_schema_privilege(oid, 'CREATE') AND has_schema_privilege(oid, 'USAGE')" \
	" AND nspname !~ '^pg_' AND nspname <> 'information_schema' AND " IS_TRUSTED \
	" ORDER BY nspname <> '" OWN_SCHEMA "', array_position(%s::name[], nspname), nspname LIMIT 1"

/* whether somebody else has taken the name of the drill's schema */
#define IS_TAKEN CATALOGS "SELECT NOT " IS_TRUSTED " FROM pg_namespace WHERE nspname = '" OWN_SCHEMA "'"

/* the role's own tables of drills, with the fields of their comments */
#define TABLES CATALOGS "SELECT format('%I.%I', nspname, relname), m[2], m[3], m[4], m[5]" \
	" FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace," \
	" regexp_match(obj_description(c.oid, 'pg_class'), '" LABEL_PATTERN "') m" \
	" WHERE relname ~ '^" PREFIX "[0-9a-f]{16}$' AND relname = m[1] AND relkind = 'r'" \
	" AND pg_get_userbyid(relowner) = current_user AND " IS_TRUSTED

static char *this_machine(void);
static bool is_writable(const CtlJob *job, PGconn *connection);
static bool check_cluster(const CtlJob *job, PGconn *connection);
static bool choose_schema(const CtlJob *job, PGconn *connection, const PGresult *session);
static bool check_unpublished(const CtlJob *job, PGconn *connection);
static bool read_rows(const CtlJob *job, PGconn *connection);
static void remove_leftovers(const CtlJob *job, PGconn *connection);
static bool is_abandoned(const CtlJob *job, PGconn *connection, const PGresult *tables, int row);
static bool drop_table(const CtlJob *job, PGconn *connection, const char *table);
static PGconn *connect_job(const CtlJob *job, const char *more);
static PGresult *run(const CtlJob *job, PGconn *connection, const char *sql, CtlEventKind failure);
static void tell(const CtlJob *job, CtlEventKind kind, const char *text);

void
ctl_name_table(CtlDrill *drill)
{
	uint64		number;
	CtlProcess	self;
	bool		is_known = ctl_read_process(getpid(), &self);

	if (!pg_strong_random(&number, sizeof(number)))
		number = (uint64) ctl_unix_us();
	drill->name = psprintf(PREFIX "%016llx", (unsigned long long) number);
	drill->label = psprintf(LABEL, drill->name, (int) getpid(),
							is_known ? (unsigned long long) self.started : 0,
							is_known ? this_machine() : UNKNOWN_MACHINE, (long long) time(NULL));
}

/* Returns a word that two processes share only if process ids mean the same to them. */
static char *
this_machine(void)
{
	PgraftError ignored = {0};
	const char *boot = pgraft_read_state_file("/proc/sys/kernel/random/boot_id", &ignored);
	const char *processes = ctl_read_link("/proc/self/ns/pid");
	const char *self = ctl_read_link("/proc/self");

	/* /proc can be that of another namespace */
	if (boot == NULL || processes == NULL || self == NULL || ctl_number_of(self) != getpid())
		return UNKNOWN_MACHINE;
	return psprintf("%.*s/%s", (int) strspn(boot, "0123456789abcdef-"), boot, processes);
}

int
ctl_prepare_job(void *argument)
{
	const CtlJob *job = argument;
	PGconn	   *connection = connect_job(job, "");
	PGresult   *session = run(job, connection, SESSION, CTL_EVENT_ERROR);
	const char *level;
	bool		is_done;

	if (PQstatus(connection) != CONNECTION_OK && job->drill->n_routes > 1)
		tell(job, CTL_EVENT_HINT, "No other host of the connection string accepts the login either.  The drill needs a working primary to begin.");
	if (session == NULL)
		return CTL_FAILED;
	if (PQgetvalue(session, 0, 0)[0] != 't')
	{
		tell(job, CTL_EVENT_ERROR, psprintf("the session on %s is read-only",
											ctl_address_name(PQhost(connection), PQport(connection))));
		tell(job, CTL_EVENT_HINT, "Give the connection string through which applications write.  With several hosts, it needs \"target_session_attrs=read-write\".");
		return CTL_FAILED;
	}
	if (!check_cluster(job, connection))
		return CTL_FAILED;
	level = PQgetvalue(session, 0, 1);
	if (strcmp(level, "off") == 0 || strcmp(level, "local") == 0)
		tell(job, CTL_EVENT_NOTE,
			 psprintf("This connection has synchronous_commit = %s, so its commits do not wait for a standby.", level));
	else if (PQgetvalue(session, 0, 5)[0] != 't')
		tell(job, CTL_EVENT_NOTE, "The server had no synchronous standby when the drill began, so its commits waited for none.");
	remove_leftovers(job, connection);
	is_done = choose_schema(job, connection, session) && ctl_create_table(job, connection);
	PQfinish(connection);
	return is_done ? CTL_OK : CTL_FAILED;
}

/* Refuses switchovers of another cluster than the one to which the drill would write. */
static bool
check_cluster(const CtlJob *job, PGconn *connection)
{
	const char *wanted = job->drill->tour.cluster;
	const char *found = wanted != NULL ? ctl_query_current_cluster(connection, CTL_SLOW_SECONDS) : NULL;

	if (wanted == NULL || (found != NULL && strcmp(found, wanted) == 0))
		return true;
	tell(job, CTL_EVENT_ERROR, "options --dbname and --admin do not lead to the same cluster");
	return false;
}

/* Sends the schema before the table exists, so that the drill can drop it after an interruption. */
static bool
choose_schema(const CtlJob *job, PGconn *connection, const PGresult *session)
{
	PGresult   *schemas = run(job, connection, psprintf(SCHEMA, PQgetvalue(session, 0, 4)), CTL_EVENT_ERROR);

	if (schemas == NULL)
		return false;
	if (PQntuples(schemas) == 0)
	{
		bool		is_taken = ctl_value_or_empty(PQexec(connection, IS_TAKEN))[0] == 't';
		const char *schema = is_taken ? job->drill->name : OWN_SCHEMA;

		tell(job, CTL_EVENT_ERROR,
			 psprintf("role %s may not create a table in database %s, in any schema of its own, of the database's owner or of a superuser",
					  PQgetvalue(session, 0, 2), PQgetvalue(session, 0, 3)));
		tell(job, CTL_EVENT_HINT,
			 psprintf("Run this in that database as its owner: CREATE SCHEMA IF NOT EXISTS %s; GRANT USAGE, CREATE ON SCHEMA %s TO %s;",
					  schema, schema, PQgetvalue(session, 0, 2)));
		return false;
	}
	tell(job, CTL_EVENT_SCHEMA, PQgetvalue(schemas, 0, 0));
	job->drill->table = psprintf("%s.%s", PQgetvalue(schemas, 0, 0), job->drill->name);
	return true;
}

bool
ctl_create_table(const CtlJob *job, PGconn *connection)
{
	const CtlDrill *drill = job->drill;
	PGresult   *result = PQexec(connection,
								psprintf("BEGIN; CREATE TABLE %s (route integer, number bigint, written_at pg_catalog.timestamptz"
										 " DEFAULT pg_catalog.now(), PRIMARY KEY (route, number)); COMMENT ON TABLE %s IS '%s'",
										 drill->table, drill->table, drill->label));
	bool		exists = ctl_has_state(result, "42P07") || ctl_has_state(result, "42710") || ctl_has_state(result, "23505");
	bool		is_created = PQresultStatus(result) == PGRES_COMMAND_OK;

	if (!is_created && !exists)
		(void) ctl_send_error(job, CTL_EVENT_NOT_CREATED, connection, result);
	PQclear(result);
	if (!is_created || !check_unpublished(job, connection))
	{
		PQclear(PQexec(connection, "ROLLBACK"));
		return exists;
	}
	tell(job, CTL_EVENT_CREATED, NULL);
	return ctl_succeeded(run(job, connection, "COMMIT", CTL_EVENT_ERROR));
}

/* Refuses a table that a publication includes.  Its subscribers would stop at the first row. */
static bool
check_unpublished(const CtlJob *job, PGconn *connection)
{
	PGresult   *found = run(job, connection,
							psprintf("SELECT pubname, puballtables, pg_catalog.quote_ident(current_user)"
									 " FROM pg_catalog.pg_publication_tables JOIN pg_catalog.pg_publication USING (pubname)"
									 " WHERE pubinsert AND tablename" CTL_EQUALS "'%s' ORDER BY 2 DESC", job->drill->name),
							CTL_EVENT_NOT_CREATED);
	bool		is_safe = found != NULL && PQntuples(found) == 0;

	if (PQntuples(found) > 0)
	{
		const char *role = PQgetvalue(found, 0, 2);

		tell(job, CTL_EVENT_NOT_CREATED,
			 psprintf("publication \"%s\" would send the drill's rows to subscribers that lack its table",
					  PQgetvalue(found, 0, 0)));
		tell(job, CTL_EVENT_HINT, PQgetvalue(found, 0, 1)[0] == 't' ?
			 psprintf("Connect to another database, which fails over in the same way.  To create one: CREATE DATABASE " OWN_SCHEMA " OWNER %s;", role) :
			 psprintf("Give the drill a schema that is not published: CREATE SCHEMA " OWN_SCHEMA "; GRANT USAGE, CREATE ON SCHEMA " OWN_SCHEMA " TO %s;", role));
	}
	PQclear(found);
	return is_safe;
}

int
ctl_check_job(void *argument)
{
	const CtlJob *job = argument;
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, CTL_SLOW_POLL_MS);

	do
	{
		PGconn	   *connection = connect_job(job, job->route == 0 ? "target_session_attrs=read-write" : "");
		bool		is_done = is_writable(job, connection) && read_rows(job, connection);

		PQfinish(connection);
		if (is_done)
			return CTL_OK;
	} while (ctl_keep_waiting(&wait));
	return CTL_FAILED;
}

/*
 * Sends each run of consecutive numbers.  The row that the statement adds keeps a former primary, which can
 * still read but not commit, from answering.
 */
static bool
read_rows(const CtlJob *job, PGconn *connection)
{
	const char *table = job->drill->table;
	int			limit_ms = (int) Min(CTL_SECONDS(job->drill->options->timeout_seconds), PG_INT32_MAX);
	PGresult   *runs = PQexec(connection,
							  psprintf(CATALOGS "SET LOCAL statement_timeout = %d; " ENDS_WITH_JOB
									   "WITH w AS (INSERT INTO %s VALUES (-1, %lld))"
									   " SELECT route, min(number), max(number) FROM (SELECT route, number,"
									   " number - row_number() OVER (PARTITION BY route ORDER BY number) AS run"
									   " FROM %s WHERE route >= 0) r GROUP BY route, run",
									   limit_ms, table, (long long) ctl_unix_us(), table));

	if (ctl_has_state(runs, "42P01"))
		(void) ctl_create_table(job, connection);
	else if (PQresultStatus(runs) != PGRES_TUPLES_OK)
		(void) ctl_send_error(job, CTL_EVENT_ERROR, connection, runs);
	for (int i = 0; i < PQntuples(runs); i++)
	{
		CtlEvent	event = {.kind = CTL_EVENT_FOUND, .sight.route = ctl_number_of(PQgetvalue(runs, i, 0))};

		event.sight.newest[0] = ctl_number_of(PQgetvalue(runs, i, 1));
		event.sight.newest[1] = ctl_number_of(PQgetvalue(runs, i, 2));
		ctl_send_event(job, event, NULL);
	}
	return ctl_succeeded(runs);
}

int
ctl_drop_job(void *argument)
{
	const CtlJob *job = argument;
	PGconn	   *connection = connect_job(job, job->route == 0 ? "target_session_attrs=read-write" : "");
	int			code;

	if (!is_writable(job, connection))
		code = PQstatus(connection) == CONNECTION_OK ? CTL_MISSING : CTL_FAILED;
	else if (!drop_table(job, connection, job->drill->table))
		code = CTL_FAILED;
	else
	{
		remove_leftovers(job, connection);
		code = CTL_OK;
	}
	PQfinish(connection);
	return code;
}

/* Drops the tables of drills that have ended.  A name alone proves nothing, so the comment must match. */
static void
remove_leftovers(const CtlJob *job, PGconn *connection)
{
	PGresult   *tables = run(job, connection, TABLES, CTL_EVENT_ERROR);

	for (int i = 0; i < PQntuples(tables); i++)
		if (is_abandoned(job, connection, tables, i) && drop_table(job, connection, PQgetvalue(tables, i, 0)))
			tell(job, CTL_EVENT_NOTE,
				 psprintf("Removed table %s, which an earlier drill had left.", PQgetvalue(tables, i, 0)));
	PQclear(tables);
}

/* Returns whether the drill of a table has ended.  On another machine, only its silence can show that. */
static bool
is_abandoned(const CtlJob *job, PGconn *connection, const PGresult *tables, int row)
{
	const char *table = PQgetvalue(tables, row, 0);
	const char *machine = PQgetvalue(tables, row, 3);
	pid_t		pid = ctl_number_of(PQgetvalue(tables, row, 1));
	CtlProcess	process;
	const char *is_silent;

	if (strcmp(machine, UNKNOWN_MACHINE) != 0 && strcmp(machine, this_machine()) == 0)
	{
		/* /proc may hide the processes of other users */
		if (!ctl_read_process(pid, &process))
			return kill(pid, 0) != 0 && errno == ESRCH;
		return process.state == 'Z' || process.started != strtou64(PQgetvalue(tables, row, 2), NULL, 10);
	}
	is_silent = ctl_value_or_empty(PQexec(connection,
										  psprintf(CATALOGS BRIEFLY "SELECT coalesce(max(written_at), to_timestamp(%s)) < now() - interval '%d s' FROM %s",
												   PQgetvalue(tables, row, 4),
												   CTL_ABANDONED_SECONDS, table)));
	if (is_silent[0] == 'f')
		tell(job, CTL_EVENT_NOTE,
			 psprintf("Table %s belongs to a drill on another machine.  A later drill removes it after %d minutes without a write.",
					  table, CTL_ABANDONED_SECONDS / 60));
	return is_silent[0] == 't';
}

static bool
drop_table(const CtlJob *job, PGconn *connection, const char *table)
{
	return ctl_succeeded(run(job, connection, psprintf(BRIEFLY "DROP TABLE IF EXISTS %s", table),
							 CTL_EVENT_ERROR));
}

static bool
is_writable(const CtlJob *job, PGconn *connection)
{
	return ctl_value_or_empty(run(job, connection, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SELECT " CTL_IS_WRITABLE,
								  CTL_EVENT_ERROR))[0] == 't';
}

/* Connects through the job's route, with more options.  Sends the error if that fails. */
static PGconn *
connect_job(const CtlJob *job, const char *more)
{
	PGconn	   *connection = ctl_connect_as_application(psprintf("%s %s", job->drill->routes[job->route].conninfo, more));

	if (PQstatus(connection) != CONNECTION_OK)
		(void) ctl_send_error(job, CTL_EVENT_ERROR, connection, NULL);
	return connection;
}

/* Returns the result of a statement.  Returns NULL after it has sent the error as this kind of event. */
static PGresult *
run(const CtlJob *job, PGconn *connection, const char *sql, CtlEventKind failure)
{
	PGresult   *result;

	if (PQstatus(connection) != CONNECTION_OK)
		return NULL;
	result = PQexec(connection, sql);
	if (PQresultStatus(result) == PGRES_TUPLES_OK || PQresultStatus(result) == PGRES_COMMAND_OK)
		return result;
	(void) ctl_send_error(job, failure, connection, result);
	PQclear(result);
	return NULL;
}

static void
tell(const CtlJob *job, CtlEventKind kind, const char *text)
{
	ctl_send_event(job, (CtlEvent) {.kind = kind}, text);
}
