/*-------------------------------------------------------------------------
 *
 * other_managers.c
 *	  Deals with another tool for high availability that has managed a server so far.
 *
 * Such a tool changes settings back and promotes servers.  So a server cannot become a
 * member while its tool runs.
 *
 * Patroni writes some settings to "postgresql.conf" and also passes them as options.  Each
 * restart would repeat the options, and no later change of these settings would count.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/other_managers.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "conf/conf.h"
#include "provision/provision.h"
#include "server/server.h"
#include "util/spawn.h"

#define LONG_OPTION "--"

/*
 * Patroni and repmgrd keep a session open, also during a pause.  pg_autoctl is the parent of
 * the postmaster.  Without a connection only that one is found.
 */
bool
ctl_check_no_manager(const char *data_directory, PGconn *connection)
{
	const char *manager = NULL;
	CtlProcess	postmaster;
	int			code = CTL_OK;

	if (ctl_read_process(ctl_server_pid(data_directory), &postmaster) &&
		ctl_is_program(postmaster.parent, "pg_autoctl"))
		manager = "pg_autoctl";
	else if (connection != NULL)
		manager = ctl_value(ctl_query(connection, "SELECT CASE WHEN application_name ~ '^Patroni' THEN 'Patroni' ELSE 'repmgrd' END"
									  " FROM pg_catalog.pg_stat_activity WHERE datname IS NOT NULL"
									  " AND application_name ~ '^(Patroni( heartbeat| restapi)?|repmgrd?)$' LIMIT 1", 0, NULL, &code));
	if (manager == NULL)
		return code == CTL_OK;
	fflush(stdout);
	pg_log_error("%s still manages the server in \"%s\"", manager, data_directory);
	pg_log_error_hint("Stop it on all machines as the manual says in \"Migrate from another HA tool\".  Other ways can cause a failover.");
	return false;
}

/* "pg_ctl restart" repeats the quoted options in postmaster.opts.  Those that say where the files are stay. */
char *
ctl_redundant_options(const char *data_directory)
{
	PQExpBuffer found = createPQExpBuffer();

	for (char **word = ctl_read_start_options(data_directory); *word != NULL; word++)
	{
		const char *option = *word;
		char	   *name;
		char	   *value;

		if (strncmp(option, LONG_OPTION, strlen(LONG_OPTION)) != 0)
			continue;
		option += strlen(LONG_OPTION);
		name = pnstrdup(option, strspn(option, "abcdefghijklmnopqrstuvwxyz_"));
		if (option[strlen(name)] != '=' || strcmp(name, "config_file") == 0 || strcmp(name, "data_directory") == 0)
			continue;
		value = ctl_read_setting(data_directory, name);
		if (value != NULL && strcmp(option + strlen(name) + 1, value) == 0)
			appendPQExpBufferStr(found, ctl_conf_entry(name, value));
	}
	return found->data;
}

/* This needs no way back, because the server gets the same values without them. */
bool
ctl_forget_options(const char *data_directory, const char *redundant)
{
	CtlConfLine line = {0};
	char	  **argv = ctl_read_start_options(data_directory);

	if (*redundant == '\0' || argv[0] == NULL)
		return true;
	while (ctl_conf_next(redundant, &line))
	{
		const char *option = psprintf(LONG_OPTION "%s=%s", ctl_conf_name(&line), ctl_conf_value(&line));
		char	  **kept = argv;

		for (char **word = argv; *word != NULL; word++)
			if (strcmp(*word, option) != 0)
				*kept++ = *word;
		*kept = NULL;
	}
	return ctl_write_start_options(data_directory, argv);
}
