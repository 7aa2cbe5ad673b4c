/*-------------------------------------------------------------------------
 *
 * options.c
 *	  Reads pgBackRest's options from the environment and its configuration files.
 *
 * pgBackRest joins its files, and fails if a section then has an option twice.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/options.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fnmatch.h>
#include <unistd.h>

#include "common/string.h"

#include "repository/repository.h"

#define OLD_CONFIGURATION "/etc/pgbackrest.conf"

static const char *variable_of(const char *name);
static const char *read_config(const char *file);
static const char *find_for_stanza(const char *text, const char *stanza, const char *name);
static const char *find_for_command(const char *text, const char *command, const char *name);

const char *
ctl_backup_option(const char *config, const char *name, const char *fallback)
{
	const char *value = getenv(variable_of(name));
	const char *text = value == NULL ? read_config(config) : "";

	if (value == NULL && strcmp(name, "stanza") == 0)
		value = ctl_find_backup_option(text, NULL, name);
	else if (value == NULL)
		value = find_for_stanza(text, ctl_stanza_name(config), name);
	return value != NULL ? value : fallback;
}

const char *
ctl_command_option(const char *command, const char *name)
{
	const char *value = getenv(variable_of(name));

	return value != NULL ? value : find_for_command(read_config(NULL), command, name);
}

const char *
ctl_stanza_name(const char *config)
{
	const char *name = ctl_backup_option(config, "stanza", NULL);

	if (name == NULL)
		name = ctl_find_backup_option(read_config(config), NULL, CTL_STANZA_COMMENT);
	return name != NULL ? name : "main";
}

char *
ctl_repository_location(const char *config)
{
	static const char *const names[] = {
		"repo1-host", "repo1-sftp-host", "repo1-s3-endpoint", "repo1-s3-bucket", "repo1-gcs-bucket",
		"repo1-azure-container", "repo1-path"
	};
	const char *location = "";

	for (size_t i = 0; i < lengthof(names); i++)
	{
		const char *value = ctl_backup_option(config, names[i], NULL);

		if (value != NULL)
			location = psprintf("%s%s ", location, value);
	}
	return psprintf("%s%s", location, ctl_stanza_name(config));
}

const char *
ctl_repository_directory(const char *config, int repository)
{
	const char *type = ctl_backup_option(config, psprintf("repo%d-type", repository), "posix");

	if ((strcmp(type, "posix") != 0 && strcmp(type, "cifs") != 0) ||
		ctl_backup_option(config, psprintf("repo%d-host", repository), NULL) != NULL)
		return NULL;
	return ctl_backup_option(config, psprintf("repo%d-path", repository), NULL);
}

const char *
ctl_read_own_options(void)
{
	const char *text = "";

	for (char **name = ctl_list_directory(CTL_BACKUP_INCLUDES); *name != NULL; name++)
	{
		const char *path = psprintf(CTL_BACKUP_INCLUDES "/%s", *name);

		if (fnmatch("*.conf", *name, 0) == 0 && strcmp(path, CTL_BACKUP_TUNING) != 0)
			text = psprintf("%s\n%s", text, ctl_read_or_empty(path));
	}
	return text;
}

bool
ctl_sets_global_option(const char *text, const char *name)
{
	return ctl_find_backup_option(text, "global", name) != NULL;
}

bool
ctl_sets_process_limit(const char *text, const char *command)
{
	return find_for_command(text, command, "process-max") != NULL;
}

void
ctl_pass_process_limit(CtlChild *child, const char *command)
{
	const char *own = find_for_command(ctl_read_own_options(), command, "process-max");

	if (own != NULL && getenv("PGBACKREST_CONFIG") == NULL && getenv("PGBACKREST_PROCESS_MAX") == NULL &&
		access(CTL_BACKUP_TUNING, F_OK) == 0)
		ctl_pass_variable(child, "PGBACKREST_PROCESS_MAX", own);
}

static const char *
variable_of(const char *name)
{
	char	   *variable = psprintf("PGBACKREST_%s", name);

	for (char *at = variable; *at != '\0'; at++)
		*at = *at == '-' ? '_' : (char) pg_ascii_toupper((unsigned char) *at);
	return variable;
}

/* Returns the text of that file, or else of those that pgBackRest reads by default. */
static const char *
read_config(const char *file)
{
	if (file == NULL)
		file = getenv("PGBACKREST_CONFIG");
	if (file != NULL)
		return ctl_read_or_empty(file);
	return psprintf("%s\n%s", ctl_read_or_empty(access(CTL_BACKUP_CONFIGURATION, F_OK) == 0 ?
												CTL_BACKUP_CONFIGURATION : OLD_CONFIGURATION),
					ctl_read_own_options());
}

const char *
ctl_find_backup_option(const char *text, const char *section, const char *name)
{
	char	   *rest = pg_strdup(text);
	bool		applies = section == NULL;
	char	   *line;

	while ((line = strsep(&rest, "\n")) != NULL)
	{
		const char *key = strsep(&line, "=");

		key = ctl_trim(key, strlen(key));
		if (key[0] == '[' && section != NULL)
			applies = pg_str_endswith(section, ":") ? strncmp(key + 1, section, strlen(section)) == 0 :
				strcmp(key + 1, psprintf("%s]", section)) == 0;
		else if (applies && line != NULL && strcmp(key, name) == 0)
			return ctl_trim(line, strlen(line));
	}
	return NULL;
}

/* Returns the value that some command takes from a text for this stanza, or NULL. */
static const char *
find_for_stanza(const char *text, const char *stanza, const char *name)
{
	const char *sections[] = {stanza, psprintf("%s:", stanza), "global", "global:"};
	const char *value = NULL;

	for (size_t i = 0; i < lengthof(sections) && value == NULL; i++)
		value = ctl_find_backup_option(text, sections[i], name);
	return value;
}

/* Returns the value that a command of pgBackRest takes from a text, or NULL. */
static const char *
find_for_command(const char *text, const char *command, const char *name)
{
	const char *stanza = ctl_stanza_name(NULL);
	const char *sections[] = {psprintf("%s:%s", stanza, command), stanza, psprintf("global:%s", command), "global"};
	const char *value = NULL;

	for (size_t i = 0; i < lengthof(sections) && value == NULL; i++)
		value = ctl_find_backup_option(text, sections[i], name);
	return value;
}
