/*-------------------------------------------------------------------------
 *
 * environment.c
 *	  Keeps the user's PG* variables away from all but the first connection.
 *
 * libpq and PostgreSQL's programs fill each gap in their arguments from the environment.  But
 * the user's variables describe one server, and pgraftctl continues with others.  So it removes
 * those of pgraft/client_variables.h from its own environment.  Nothing that it calls or
 * starts can then see them by accident.  PGTZ stays, because all times must be in one zone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/environment.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/client_variables.h"

#include "util/spawn.h"

static int	find_variable(const char *name);
static bool suits_server(const char *name, const char *value);

/* The last ones are pg_upgrade's. */
static const char *const names[] = {PGRAFT_CLIENT_VARIABLES, "PGPORTOLD", "PGPORTNEW", "PGSOCKETDIR"};
static char *of_user[lengthof(names)];
static char *of_server[lengthof(names)];
static char **original = NULL;

/* The PGDATA of a running server.  It may name the directory of its configuration. */
static const char *server_data = NULL;

void
ctl_set_environment_aside(void)
{
	size_t		n = 1;

	while (environ[n - 1] != NULL)
		n++;
	original = memcpy(pg_realloc(original, n * sizeof(char *)), environ, n * sizeof(char *));
	for (size_t i = 0; i < lengthof(names); i++)
	{
		const char *value = getenv(names[i]);

		pg_free(of_user[i]);
		of_user[i] = value != NULL && value[0] != '\0' ? pg_strdup(value) : NULL;
		(void) unsetenv(names[i]);
	}
}

const char *
ctl_user_variable(const char *name)
{
	int			i = find_variable(name);

	return i >= 0 ? of_user[i] : NULL;
}

static int
find_variable(const char *name)
{
	for (int i = 0; i < (int) lengthof(names); i++)
		if (strcmp(names[i], name) == 0)
			return i;
	return -1;
}

void
ctl_keep_server_environment(pid_t postmaster)
{
	FILE	   *file = fopen(psprintf("/proc/%d/environ", (int) postmaster), "r");
	char	   *entry = NULL;
	size_t		size = 0;

	if (file == NULL)
		return;
	while (getdelim(&entry, &size, '\0', file) > 0)
	{
		char	   *value = strchr(entry, '=');

		if (value == NULL)
			continue;
		*value++ = '\0';
		if (find_variable(entry) >= 0)
			of_server[find_variable(entry)] = pg_strdup(value);
		else if (strcmp(entry, "PGDATA") == 0 && is_absolute_path(value))
			server_data = pg_strdup(value);
	}
	free(entry);
	fclose(file);
}

const char *
ctl_server_pgdata(void)
{
	return server_data;
}

void
ctl_share_environment(void)
{
	for (size_t i = 0; i < lengthof(names); i++)
		of_server[i] = of_user[i] != NULL && suits_server(names[i], of_user[i]) ?
			pg_strdup(of_user[i]) : NULL;
}

/* A server refuses a list of ports, and would make the other two the default of all clients. */
static bool
suits_server(const char *name, const char *value)
{
	if (strcmp(name, "PGPORT") == 0)
		return value[strspn(value, "0123456789")] == '\0';
	return strcmp(name, "PGCLIENTENCODING") != 0 && strcmp(name, "PGDATESTYLE") != 0;
}

void
ctl_restore_environment(CtlEnvironment environment)
{
	char	  **values = environment == CTL_USER_ENVIRONMENT ? of_user : of_server;

	if (environment == CTL_PLAIN_ENVIRONMENT)
		(void) unsetenv("PGDATA");
	else if (environment == CTL_ORIGINAL_ENVIRONMENT)
		environ = original;
	else
		for (size_t i = 0; i < lengthof(names); i++)
			if (values[i] != NULL)
				(void) setenv(names[i], values[i], 1);
}

bool
ctl_implies_sql_ascii(const char *locale)
{
	if (locale == NULL || locale[0] == '\0')
		locale = setlocale(LC_CTYPE, NULL);
	return locale == NULL || pg_strcasecmp(locale, "C") == 0 || pg_strcasecmp(locale, "POSIX") == 0;
}
