/*-------------------------------------------------------------------------
 *
 * clients.c
 *	  The writers and readers of a drill.
 *
 * The writer of route 0 stands for the application.  It blocks in libpq, has no timeouts but those of its
 * connection string, and connects again after each error.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/drill/clients.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/dial.h"
#include "drill/drill.h"

#define APPLICATION_PAUSE_MS 20 /* after a commit or an error */
#define PROBE_PAUSE_MS 100		/* for the other clients */
#define PROBE_RETRY_MS 500

/* The other clients must not cause serialization failures of the application's writer. */
#define PROBE "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; "

#define SERVER_IDENTITY "pg_catalog.date_part('epoch', pg_catalog.pg_postmaster_start_time())"

/* A fenced primary of pgraft still answers queries on the catalogs, but it grants no advisory lock. */
#define IS_NOT_FENCED ", pg_catalog.pg_try_advisory_xact_lock_shared(8099268104578687084)"

typedef struct Client
{
	const CtlJob *job;
	bool		is_application;
	PGconn	   *connection;		/* NULL after an error */
	bool		is_ready;		/* the server is writable, and has the table */
	bool		lacks_table;
	int			number;			/* of its last commit */
} Client;

static int	repeat(Client *client, bool (*step) (Client *));
static bool connect_client(Client *client);
static bool write_row(Client *client);
static bool read_rows(Client *client);
static bool inspect_server(Client *client, bool is_reader);
static PGresult *look(const Client *client, const char *before, CtlSight *sight);
static PGresult *execute(PGconn *connection, const char *sql);

int
ctl_writer_job(void *argument)
{
	const CtlJob *job = argument;

	return repeat(&(Client) {.job = job, .is_application = job->route == 0}, write_row);
}

int
ctl_reader_job(void *argument)
{
	return repeat(&(Client) {.job = argument}, read_rows);
}

/* Takes steps until a signal comes.  A step returns false after an error. */
static int
repeat(Client *client, bool (*step) (Client *))
{
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, APPLICATION_PAUSE_MS);

	do
	{
		bool		has_worked;

		ctl_reset_memory();
		has_worked = (client->connection != NULL || connect_client(client)) && step(client);
		if (!has_worked)
		{
			PQfinish(client->connection);
			client->connection = NULL;
		}
		if (!client->is_application)
			wait.poll_ms = has_worked ? PROBE_PAUSE_MS : PROBE_RETRY_MS;
	} while (ctl_keep_waiting(&wait));
	PQfinish(client->connection);
	return CTL_OK;
}

static bool
connect_client(Client *client)
{
	const CtlJob *job = client->job;
	PGconn	   *connection = ctl_connect_as_application(client->is_application ? job->drill->conninfo :
														job->drill->routes[job->route].conninfo);

	client->connection = connection;
	client->is_ready = client->is_application;
	if (PQstatus(connection) != CONNECTION_OK)
		return ctl_send_error(job, CTL_EVENT_ERROR, connection, NULL);
	ctl_send_event(job, (CtlEvent) {.kind = CTL_EVENT_CONNECTED},
				   ctl_address_name(PQhost(connection), PQport(connection)));
	return true;
}

/* Commits the next row.  If the table was lost with its rows, creates it again. */
static bool
write_row(Client *client)
{
	const CtlJob *job = client->job;
	CtlEvent	event = {.kind = CTL_EVENT_ACKNOWLEDGED};
	PGresult   *result;

	if (!client->is_ready && !inspect_server(client, false))
		return false;
	if (client->lacks_table)
	{
		client->lacks_table = false;
		return ctl_create_table(job, client->connection);
	}
	if (!client->is_ready || ctl_end_requested)
		return true;
	ctl_send_event(job, (CtlEvent) {.kind = CTL_EVENT_SENT}, NULL);
	result = look(client, psprintf("WITH w AS (INSERT INTO %s VALUES (%d, %d)) ", job->drill->table, job->route,
								   ++client->number), &event.sight);
	if (PQresultStatus(result) == PGRES_TUPLES_OK)
		ctl_send_event(job, event, NULL);
	else
		(void) ctl_send_error(job, CTL_EVENT_REFUSED, client->connection, result);
	client->lacks_table = ctl_has_state(result, "42P01");
	return ctl_succeeded(result) || client->lacks_table;
}

/* Reads the newest rows, if the server claims to be writable.  A standby may lag. */
static bool
read_rows(Client *client)
{
	CtlEvent	event = {.kind = CTL_EVENT_READ};
	PGresult   *result;

	if (!client->is_ready && !inspect_server(client, true))
		return false;
	if (!client->is_ready)
		return true;
	result = look(client, "", &event.sight);
	client->is_ready = PQntuples(result) == 1 && PQgetvalue(result, 0, 0)[0] == 't';
	if (client->is_ready)
		ctl_send_event(client->job, event, PQgetvalue(result, 0, 1));
	return ctl_succeeded(result);
}

/*
 * Finds out whether a statement on the table can work, so that the log of a standby gets no errors.  To a
 * reader, a writable server without the table is one without any row, if a second look shows that it is not
 * fenced.
 */
static bool
inspect_server(Client *client, bool is_reader)
{
	const char *table = client->job->drill->table;
	char	   *literal = PQescapeLiteral(client->connection, table, strlen(table));
	bool		confirms = is_reader && client->lacks_table;
	CtlEvent	event = {.sight.began = ctl_now_ms()};
	PGresult   *row = PQexec(client->connection,
							 psprintf(PROBE "SELECT " CTL_IS_WRITABLE ", pg_catalog.to_regclass(%s), "
									  SERVER_IDENTITY "%s",
									  literal != NULL ? literal : "NULL",
									  confirms ? IS_NOT_FENCED : ""));

	PQfreemem(literal);
	client->lacks_table = false;
	if (PQntuples(row) == 1)
	{
		bool		is_writable = PQgetvalue(row, 0, 0)[0] == 't';

		client->is_ready = is_writable && !PQgetisnull(row, 0, 1);
		client->lacks_table = is_writable && !client->is_ready;
		event.kind = confirms && client->lacks_table ? CTL_EVENT_READ : CTL_EVENT_ANSWERED;
		if (is_reader)
			ctl_send_event(client->job, event, PQgetvalue(row, 0, 2));
	}
	return ctl_succeeded(row);
}

/* Runs a query for the newest row of each route, behind the text `before`.  Fills in the sight. */
static PGresult *
look(const Client *client, const char *before, CtlSight *sight)
{
	const CtlDrill *drill = client->job->drill;
	const char *sql = psprintf("%s%sSELECT " CTL_IS_WRITABLE ", " SERVER_IDENTITY,
							   client->is_application ? "" : PROBE, before);
	PGresult   *result;

	for (int i = 0; i < drill->n_routes; i++)
		sql = psprintf("%s, (SELECT number FROM %s WHERE route" CTL_EQUALS "%d ORDER BY number DESC LIMIT 1)",
					   sql, drill->table, i);
	sight->began = ctl_now_ms();
	result = execute(client->connection, sql);
	for (int i = 0; i < drill->n_routes && PQntuples(result) == 1; i++)
		sight->newest[i] = ctl_number_of(PQgetvalue(result, 0, i + 2));
	return result;
}

/* Like PQexec(), but returns the first error.  A broken connection would hide the SQLSTATE of its cause. */
static PGresult *
execute(PGconn *connection, const char *sql)
{
	PGresult   *result = NULL;
	PGresult   *next;

	if (!PQsendQuery(connection, sql))
		return NULL;
	while ((next = PQgetResult(connection)) != NULL)
	{
		bool		has_failed = result != NULL && PQresultStatus(result) == PGRES_FATAL_ERROR;

		PQclear(has_failed ? next : result);
		result = has_failed ? result : next;
	}
	return result;
}
