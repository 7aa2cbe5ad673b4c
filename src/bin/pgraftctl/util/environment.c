/*-------------------------------------------------------------------------
 *
 * environment.c
 *	  Keeps the user's PG* variables away from all but the first connection.
 *
 * libpq and PostgreSQL's programs fill each gap in their arguments from the environment.  But
 * the user's variables describe one server, and pgraftctl goes on to others.  So it removes
 * the variables that choose a server or shape a session from its own environment.  Nothing
 * that it calls or starts can then see them by accident.
 *
 * Credentials and TLS settings stay, because they are valid for all members.  PGTZ stays,
 * because all times must be shown in one zone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/environment.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "util/environment.h"

typedef struct Variable
{
	const char *name;
	bool		is_setting;		/* a server takes it for a default of its own */
	char	   *of_user;
	const char *of_server;
} Variable;

static Variable *find_variable(const char *name);

static Variable variables[] = {
	{.name = "PGHOST"}, {.name = "PGHOSTADDR"}, {.name = "PGPORT"}, {.name = "PGSERVICE"},
	{.name = "PGTARGETSESSIONATTRS"}, {.name = "PGLOADBALANCEHOSTS"}, {.name = "PGCONNECT_TIMEOUT"},
	{.name = "PGDATABASE"}, {.name = "PGOPTIONS"}, {.name = "PGAPPNAME"}, {.name = "PGGEQO"},
	{.name = "PGCLIENTENCODING", .is_setting = true}, {.name = "PGDATESTYLE", .is_setting = true},

	/* pg_upgrade's */
	{.name = "PGPORTOLD"}, {.name = "PGPORTNEW"}, {.name = "PGSOCKETDIR"}
};

/* The PGDATA of a running server.  It may name the directory of its configuration. */
static const char *server_data = NULL;

void
ctl_set_environment_aside(void)
{
	for (size_t i = 0; i < lengthof(variables); i++)
	{
		const char *value = getenv(variables[i].name);

		pg_free(variables[i].of_user);
		variables[i].of_user = value != NULL ? pg_strdup(value) : NULL;
		(void) unsetenv(variables[i].name);
	}
}

const char *
ctl_user_variable(const char *name)
{
	const Variable *variable = find_variable(name);

	return variable != NULL && variable->of_user != NULL && variable->of_user[0] != '\0' ?
		variable->of_user : NULL;
}

static Variable *
find_variable(const char *name)
{
	for (size_t i = 0; i < lengthof(variables); i++)
		if (strcmp(variables[i].name, name) == 0)
			return &variables[i];
	return NULL;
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
		Variable   *variable;

		if (value == NULL)
			continue;
		*value++ = '\0';
		if ((variable = find_variable(entry)) != NULL)
			variable->of_server = pg_strdup(value);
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

/* libpq takes a list of ports, with which a server would not start. */
void
ctl_share_environment(void)
{
	Variable   *port = find_variable("PGPORT");

	for (size_t i = 0; i < lengthof(variables); i++)
		if (!variables[i].is_setting)
			variables[i].of_server = ctl_user_variable(variables[i].name) != NULL ?
				pg_strdup(variables[i].of_user) : NULL;
	if (port->of_server != NULL && port->of_server[strspn(port->of_server, "0123456789")] != '\0')
		port->of_server = NULL;
}

void
ctl_restore_environment(CtlEnvironment environment)
{
	if (environment == CTL_PLAIN_ENVIRONMENT)
	{
		(void) unsetenv("PGDATA");
		return;
	}
	for (size_t i = 0; i < lengthof(variables); i++)
	{
		const char *value = environment == CTL_USER_ENVIRONMENT ?
			variables[i].of_user : variables[i].of_server;

		if (value != NULL)
			(void) setenv(variables[i].name, value, 1);
	}
}
