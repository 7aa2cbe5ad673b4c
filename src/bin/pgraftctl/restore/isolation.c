/*-------------------------------------------------------------------------
 *
 * isolation.c
 *	  Keeps the databases of a copy from reaching other servers, until "pgraftctl connect-copy" allows it.
 *
 * A function that connects gets a prefix before its C symbol, so each call fails with an error that quotes
 * the prefix.  A job is paused in its scheduler's table, and a setting of the database lists the paused ones.
 * Both changes are in the data, so they hold on each member, and neither fires an event trigger.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/isolation.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "cluster/search.h"
#include "restore/restore.h"

/* Copies have this text in their catalogs, so it must not change. */
#define DISABLED "disabled in a copy until 'pgraftctl connect-copy' is run: "

/* Another process cannot hold a lock in a server that has just recovered, but a prepared transaction can. */
#define ISOLATING_OPTIONS \
	"-c session_replication_role=replica -c session_preload_libraries= -c local_preload_libraries=" \
	" -c lock_timeout=30s -c statement_timeout=0 -c idle_session_timeout=0"

/* Functions that reach outside. */
typedef struct Functions
{
	const char *kind;			/* for --only */
	const char *description;
	const char *condition;		/* on a row of pg_proc */
} Functions;

/* A table of an extension whose background worker acts on the rows that have a flag. */
typedef struct Schedule
{
	const char *description;
	const char *schema;
	const char *table;
	const char *key;
	const char *flag;
	const char *setting;		/* lists the paused keys; NULL = they stay
								 * paused */
} Schedule;

static int	run_connect_copy(CtlOptions *options);
static PGconn *connect_to_primary(const CtlOptions *options);
static PGconn *open_database(PGconn *connection, const char *name, const char *options);
static void isolate_database(PGconn *database, PQExpBuffer changes);
static void connect_database(PGconn *database, PQExpBuffer changes);
static bool is_chosen(const char *kind);
static bool has_schedule(PGconn *database, const Schedule *schedule);
static bool pause_jobs(PGconn *database, const Schedule *schedule);
static bool resume_jobs(PGconn *database, const Schedule *schedule);
static char *alter_database(PGconn *database, const char *action);
static bool run_sql(PGconn *database, const char *sql, const char *parameter);
static void note_change(PQExpBuffer changes, PGconn *database, const char *description);

/* A validator stays, so that the operator can point a foreign server elsewhere. */
static const Functions functions[] = {
	{"foreign", "foreign tables", "prorettype = 'fdw_handler'::regtype"},
	{"foreign", "client functions",
		"oid IN (SELECT objid FROM pg_depend d JOIN pg_extension e ON e.oid = d.refobjid"
		" WHERE classid = 'pg_proc'::regclass AND refclassid = 'pg_extension'::regclass AND deptype = 'e'"
		" AND extname IN ('dblink', 'http', 'pg_curl')) AND oid NOT IN (SELECT fdwvalidator FROM pg_foreign_data_wrapper)"
	},
	{"languages", "untrusted languages", "oid IN (SELECT lanplcallfoid FROM pg_language WHERE NOT lanpltrusted)"}
};

/* A subscription is never resumed, because it would consume the changes in its source's slot. */
static const Schedule schedules[] = {
	{"jobs of pg_cron", "cron", "job", "jobid", "active", "paused_in_copy.pg_cron"},
	{"jobs of TimescaleDB", "_timescaledb_config", "bgw_job", "id", "scheduled", "paused_in_copy.timescaledb"},
	{"jobs of TimescaleDB", "_timescaledb_catalog", "bgw_job", "id", "scheduled", "paused_in_copy.timescaledb"},
	{"subscriptions of pglogical", "pglogical", "subscription", "sub_id", "sub_enabled", NULL}
};

static const char *only = NULL;

static const CtlOption only_option = {
	.name = "only", .argument = "KIND",
	.text = "enable only `foreign` tables and client functions, untrusted `languages`, or scheduled `jobs`",
	.kind = CTL_VALUE_TEXT, .variable = &only, .choices = "foreign|languages|jobs"
};

const CtlCommand ctl_cmd_connect_copy = {
	.name = "connect-copy",
	.group = CTL_GROUP_SERVER,
	.summary = "let a restored copy reach other servers",
	.details = "Enables what the restore of a copy has disabled: foreign tables, client functions such as dblink, "
	"untrusted languages, and scheduled jobs.  They still have the addresses and passwords of the source, so change those "
	"first.  Subscriptions stay disabled.  The command needs a superuser, and skips databases that allow no connections.",
	.example = "connect-copy -h db5 --only jobs",
	.see = "[make a copy](../operate/restore.md#make-a-copy)",
	.options = {CTL_OPTS_CONNECTION, &only_option, &ctl_opt_yes},
	.run = run_connect_copy
};

/* A database that is closed now may be opened later.  One with the limit -2 is half dropped. */
char *
ctl_isolate_databases(PGconn *connection)
{
	static const char allow[] = "UPDATE pg_database SET datallowconn = $2 WHERE oid = $1 AND datallowconn <> $2";
	PGresult   *rows = ctl_query(connection, "SELECT oid, datname, datallowconn FROM pg_database"
								 " WHERE datname <> 'template0' AND datconnlimit <> -2 ORDER BY datname", 0, NULL, CTL_OR_EXIT);
	PQExpBuffer changes = createPQExpBuffer();

	for (int i = 0; i < PQntuples(rows); i++)
	{
		const char *opened[] = {PQgetvalue(rows, i, 0), "t"};
		const char *as_before[] = {PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 2)};
		PGconn	   *database;

		PQclear(ctl_query(connection, allow, 2, opened, CTL_OR_EXIT));
		database = open_database(connection, PQgetvalue(rows, i, 1), ISOLATING_OPTIONS);
		isolate_database(database, changes);
		PQfinish(database);
		PQclear(ctl_query(connection, allow, 2, as_before, CTL_OR_EXIT));
	}
	PQclear(rows);
	return changes->len > 0 ? changes->data : NULL;
}

static int
run_connect_copy(CtlOptions *options)
{
	PGconn	   *primary = connect_to_primary(options);
	PQExpBuffer changes = createPQExpBuffer();
	PGresult   *names;

	ctl_exit_unless(ctl_confirm(options, psprintf("The copy at %s may then reach the same servers as its source, with the source's passwords.  Continue?",
												  ctl_endpoint_of(primary))));
	names = ctl_query(primary, "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY datname",
					  0, NULL, CTL_OR_EXIT);
	for (int i = 0; i < PQntuples(names); i++)
	{
		PGconn	   *database = open_database(primary, PQgetvalue(names, i, 0), "");

		connect_database(database, changes);
		PQfinish(database);
	}
	if (changes->len > 0)
		printf("Enabled %s.\n", changes->data);
	else
		printf("Nothing to do: there is nothing to enable.\n");
	return CTL_OK;
}

/* Connects to the chosen server, or to the primary if that is a standby.  Exits if that fails. */
static PGconn *
connect_to_primary(const CtlOptions *options)
{
	PGconn	   *connection = ctl_connect(options);
	CtlSearch	search;

	ctl_exit_unless(connection != NULL);
	if (!run_sql(connection, "SELECT WHERE pg_is_in_recovery()", NULL))
		return connection;
	search = ctl_search_from(connection);
	ctl_exit_unless(ctl_search_primary(&search) != CTL_SERVER_TOO_OLD);
	if (search.connection == NULL)
		pg_fatal("this server is a standby, and no primary accepts the login");
	return search.connection;
}

/* Connects to another database of the server.  Exits if that fails. */
static PGconn *
open_database(PGconn *connection, const char *name, const char *options)
{
	PGconn	   *database = ctl_connect_string(ctl_database_conninfo(connection, name, options));

	ctl_exit_unless(database != NULL);
	return database;
}

/* Disables the functions and jobs of one database.  The source may have been a copy itself. */
static void
isolate_database(PGconn *database, PQExpBuffer changes)
{
	for (size_t i = 0; i < lengthof(functions); i++)
		if (run_sql(database, psprintf("UPDATE pg_proc SET prosrc = $1 || replace(prosrc, $1, '')"
									   " WHERE probin IS NOT NULL AND %s", functions[i].condition), DISABLED))
			note_change(changes, database, functions[i].description);
	for (size_t i = 0; i < lengthof(schedules); i++)
		if (has_schedule(database, &schedules[i]) && pause_jobs(database, &schedules[i]))
			note_change(changes, database, schedules[i].description);
}

/* Enables the functions and jobs of one database in one transaction. */
static void
connect_database(PGconn *database, PQExpBuffer changes)
{
	(void) run_sql(database, "BEGIN", NULL);
	for (size_t i = 0; i < lengthof(functions); i++)
		if (is_chosen(functions[i].kind) &&
			run_sql(database, psprintf("UPDATE pg_proc SET prosrc = replace(prosrc, $1, '')"
									   " WHERE starts_with(prosrc, $1) AND %s", functions[i].condition), DISABLED))
			note_change(changes, database, functions[i].description);
	for (size_t i = 0; i < lengthof(schedules); i++)
		if (is_chosen("jobs") && has_schedule(database, &schedules[i]) && resume_jobs(database, &schedules[i]))
			note_change(changes, database, schedules[i].description);
	(void) run_sql(database, "COMMIT", NULL);
}

static bool
is_chosen(const char *kind)
{
	return only == NULL || pg_strcasecmp(only, kind) == 0;
}

/*
 * Returns whether an extension has that table.  One that a user has created could run code as
 * the superuser.
 */
static bool
has_schedule(PGconn *database, const Schedule *schedule)
{
	return run_sql(database, "SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e'"
				   " AND objid = to_regclass($1)", psprintf("%s.%s", schedule->schema, schedule->table));
}

/* Clears the flags, and adds the keys to the setting.  Returns whether any flag was set. */
static bool
pause_jobs(PGconn *database, const Schedule *schedule)
{
	const char *update = psprintf("UPDATE %s.%s SET %s = false WHERE %s", schedule->schema, schedule->table,
								  schedule->flag, schedule->flag);

	if (schedule->setting == NULL)
		return run_sql(database, update, NULL);
	if (!run_sql(database, psprintf("WITH j AS (%s RETURNING %s::text AS id)"
									" SELECT set_config($1, concat_ws(' ', current_setting($1, true), string_agg(id, ' ')), false)"
									" FROM j HAVING count(*) > 0", update, schedule->key), schedule->setting))
		return false;
	(void) run_sql(database, alter_database(database, psprintf("SET %s FROM CURRENT", schedule->setting)), NULL);
	return true;
}

/* Sets the flags of the jobs in the setting, and removes it.  Returns whether any job was still paused. */
static bool
resume_jobs(PGconn *database, const Schedule *schedule)
{
	bool		has_resumed;

	if (schedule->setting == NULL || !run_sql(database, "SELECT WHERE current_setting($1, true) <> ''", schedule->setting))
		return false;
	has_resumed = run_sql(database, psprintf("UPDATE %s.%s SET %s = true WHERE NOT %s"
											 " AND %s::text = ANY (string_to_array(current_setting($1), ' '))",
											 schedule->schema, schedule->table, schedule->flag,
											 schedule->flag, schedule->key), schedule->setting);
	(void) run_sql(database, alter_database(database, psprintf("RESET %s", schedule->setting)), NULL);
	return has_resumed;
}

/* Returns the statement that applies an action to the connected database. */
static char *
alter_database(PGconn *database, const char *action)
{
	return ctl_value(ctl_query(database, "SELECT format('ALTER DATABASE %I %s', current_database(), $1::text)",
							   1, &action, CTL_OR_EXIT));
}

/* Runs a statement with at most one parameter, and returns whether it had rows.  Exits if it fails. */
static bool
run_sql(PGconn *database, const char *sql, const char *parameter)
{
	PGresult   *result = ctl_query(database, sql, parameter != NULL, &parameter, CTL_OR_EXIT);
	bool		has_rows = ctl_number_of(PQcmdTuples(result)) > 0;

	PQclear(result);
	return has_rows;
}

static void
note_change(PQExpBuffer changes, PGconn *database, const char *description)
{
	appendPQExpBuffer(changes, "%s%s in \"%s\"", changes->len > 0 ? ", " : "", description, PQdb(database));
}
