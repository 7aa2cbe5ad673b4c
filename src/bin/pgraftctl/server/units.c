/*-------------------------------------------------------------------------
 *
 * units.c
 *	  Starts and stops the systemd service that runs a server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/units.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "server/server.h"

static bool runs_server(const char *service, const char *data_directory, const char *packaged);
static bool has_value(const char *text, const char *option, const char *value);

char *
ctl_show_unit(const char *unit, const char *properties, bool of_user)
{
	char	   *argv[] = {
		"systemctl", "show", "--all", "--property", unconstify(char *, properties),
		unconstify(char *, unit), of_user ? "--user" : NULL, NULL
	};

	return ctl_capture(argv);
}

char *
ctl_configured_unit(const char *data_directory, const char *packaged, CtlUnitKind kind)
{
	char	   *properties;

	if (access(CTL_SYSTEMD_RUNS, F_OK) != 0)
		return NULL;
	properties = ctl_show_unit("*.service", "Id,ExecStart,Environment,UnitFileState", false);
	if (properties == NULL && kind == CTL_ENABLED_SUPERVISOR)
		properties = ctl_enabled_services("/etc/systemd/system");
	return properties != NULL ? ctl_unit_in(properties, data_directory, packaged, kind) : NULL;
}

/* An empty line separates the services. */
char *
ctl_unit_in(const char *properties, const char *data_directory, const char *packaged, CtlUnitKind kind)
{
	while (*properties != '\0')
	{
		const char *end = strstr(properties, "\n\n");
		int			length = end != NULL ? (int) (end - properties) : (int) strlen(properties);
		char	   *service = psprintf("\n%.*s\n", length, properties);
		char	   *id = strstr(service, "\nId=");

		if (id != NULL && runs_server(service, data_directory, packaged) &&
			(kind == CTL_ANY_UNIT || strstr(service, "pgraftctl run ") != NULL) &&
			(kind != CTL_ENABLED_SUPERVISOR || ctl_has_line(service, "UnitFileState=enabled")))
			return pnstrdup(id + 4, strcspn(id + 4, "\n"));
		properties += length + (end != NULL ? 2 : 0);
	}
	return NULL;
}

/* Other services, such as that of a backup, can name the directory, too. */
static bool
runs_server(const char *service, const char *data_directory, const char *packaged)
{
	bool		has_program = strstr(service, "pgraftctl run ") != NULL ||
		strstr(service, "/postgres ; argv[]=") != NULL || strstr(service, "/postmaster ; argv[]=") != NULL ||
		strstr(service, "/pg_ctl ; argv[]=") != NULL;

	return has_program &&
		(has_value(service, "-D", data_directory) || has_value(service, "--pgdata", data_directory) ||
		 has_value(service, "PGDATA", data_directory) ||
		 (packaged != NULL && has_value(service, "--cluster", packaged)));
}

/* The text begins with a newline. */
static bool
has_value(const char *text, const char *option, const char *value)
{
	size_t		length = strlen(value);

	while ((text = strstr(text, option)) != NULL)
	{
		bool		is_word = strchr(" =\"", text[-1]) != NULL;

		text += strlen(option);
		text += *text == ' ' || *text == '=';
		if (is_word && strncmp(text, value, length) == 0 &&
			strchr(" \n\"", text[length + (text[length] == '/')]) != NULL)
			return true;
	}
	return false;
}

bool
ctl_runs_in_unit(const char *unit)
{
	return strstr(ctl_control_groups(getpid()), psprintf("/%s\n", unit)) != NULL;
}

char *
ctl_service_name(const char *unit)
{
	const char *suffix = strrchr(unit, '.');

	return suffix != NULL && strcmp(suffix, ".service") == 0 ? pnstrdup(unit, suffix - unit) : pg_strdup(unit);
}

/*
 * A session of a user is in a scope, or in the user's own manager.  A stopped agent can leave a server
 * behind.
 */
bool
ctl_read_service(const char *control_groups, CtlManager *manager)
{
	char	   *rest = pg_strdup(control_groups);
	char	   *line;

	while ((line = strsep(&rest, "\n")) != NULL)
	{
		const char *name = strrchr(line, '/');

		if (name != NULL && strcmp(ctl_service_name(name + 1), name + 1) != 0 &&
			strncmp(name, "/user@", 6) != 0 && strncmp(name, "/patroni", 8) != 0)
		{
			manager->unit = name + 1;
			manager->is_users = strstr(line, "/user@") != NULL;
			return true;
		}
	}
	return false;
}

/* Without an answer, as without D-Bus, a service is believed to end with its server if it has that name. */
bool
ctl_confirm_service(const char *answer, pid_t pid, pid_t parent, CtlManager *manager)
{
	int			first;

	if (answer == NULL || sscanf(answer, "MainPID=%d", &first) != 1)
	{
		manager->kind = CTL_BY_UNKNOWN;
		manager->ends_with_process = strncmp(manager->unit, "postgresql", 10) == 0;
		return true;
	}
	manager->kind = CTL_BY_UNIT;
	manager->ends_with_process = first == pid;
	return first == 0 || first == pid || first == parent;
}
