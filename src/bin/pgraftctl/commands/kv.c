/*-------------------------------------------------------------------------
 *
 * kv.c
 *	  pgraftctl kv get, put, del and ls: reads and writes single keys, and lists keys.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/kv.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/options.h"
#include "cluster/connection.h"
#include "commands/commands.h"

static PGconn *begin(int argc, char **argv, const char **parameters, int least, int most,
					 int *code);

int
cmd_kv_get(int argc, char **argv)
{
	const char *parameters[1];
	int			code;
	PGconn	   *connection = begin(argc, argv, parameters, 1, 1, &code);
	PGresult   *value;

	if (connection == NULL)
		return code;
	value = ctl_read(connection, "SELECT pgraft_kv_get($1)", 1, parameters, &code);
	if (value != NULL && PQgetisnull(value, 0, 0))
	{
		pg_log_error("there is no key \"%s\"", parameters[0]);
		code = CTL_MISSING;
	}
	else if (value != NULL)
		puts(PQgetvalue(value, 0, 0));
	PQclear(value);
	PQfinish(connection);
	return code;
}

int
cmd_kv_put(int argc, char **argv)
{
	const char *parameters[2];
	int			code;
	PGconn	   *connection = begin(argc, argv, parameters, 2, 2, &code);

	if (connection == NULL)
		return code;
	code = ctl_run_function(connection, "SELECT pgraft_kv_put($1, $2)", 2, parameters, NULL);
	PQfinish(connection);
	return code;
}

int
cmd_kv_del(int argc, char **argv)
{
	const char *parameters[1];
	int			code;
	PGconn	   *connection = begin(argc, argv, parameters, 1, 1, &code);

	if (connection == NULL)
		return code;
	code = ctl_run_function(connection, "SELECT pgraft_kv_delete($1)", 1, parameters, "Deleted.");
	PQfinish(connection);
	return code;
}

int
cmd_kv_ls(int argc, char **argv)
{
	const char *parameters[1];
	int			code;
	PGconn	   *connection = begin(argc, argv, parameters, 0, 1, &code);
	PGresult   *keys;
	int			i;

	if (connection == NULL)
		return code;
	keys = ctl_read(connection, "SELECT pgraft_kv_list_keys(coalesce($1, ''))", 1, parameters, &code);
	for (i = 0; i < PQntuples(keys); i++)
		puts(PQgetvalue(keys, i, 0));
	PQclear(keys);
	PQfinish(connection);
	return code;
}

/* Missing arguments are null.  NULL after a message, with the exit code. */
static PGconn *
begin(int argc, char **argv, const char **parameters, int least, int most, int *code)
{
	CtlOptions	options;
	int			first = ctl_parse(argc, argv, "dhpU", &options);
	PGconn	   *connection;
	int			i;

	*code = CTL_USAGE;
	if (first < 0)
		return NULL;
	if (argc - first < least || argc - first > most)
	{
		pg_log_error("wrong number of arguments");
		ctl_try_help(argv[0]);
		return NULL;
	}
	for (i = 0; i < most; i++)
		parameters[i] = first + i < argc ? argv[first + i] : NULL;
	connection = ctl_connect(&options);
	*code = connection == NULL ? CTL_FAILED : CTL_OK;
	return connection;
}
