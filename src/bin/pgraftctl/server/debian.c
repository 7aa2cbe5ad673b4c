/*-------------------------------------------------------------------------
 *
 * debian.c
 *	  Recognizes a cluster of Debian's postgresql-common, and finds its start.conf and its log.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/debian.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "datadir/datadir.h"
#include "server/server.h"

#define PACKAGED_LOGS "/var/log/postgresql"

bool
ctl_packaged_cluster(const char *data_directory, char **version, char **name)
{
	char	   *root = ctl_packaged_directory();
	char	   *file = ctl_main_file(data_directory);
	const char *configured;
	char	   *slash;

	if (access(CTL_PACKAGED_TOOL, X_OK) != 0 || strncmp(file, root, strlen(root)) != 0 ||
		file[strlen(root)] != '/')
		return false;
	*version = file + strlen(root) + 1;
	slash = strchr(*version, '/');
	if (slash == NULL)
		return false;
	*slash = '\0';
	*name = slash + 1;
	slash = strchr(*name, '/');
	if (slash == NULL || strcmp(slash, "/postgresql.conf") != 0)
		return false;
	*slash = '\0';

	/* a copy names the configuration of its original */
	configured = ctl_peek_setting(data_directory, "data_directory");
	return configured != NULL && ctl_is_same_file(configured, data_directory);
}

char *
ctl_automatic_start_file(const char *data_directory)
{
	char	   *version;
	char	   *name;
	char	   *path;
	char	   *text;

	if (!ctl_packaged_cluster(data_directory, &version, &name))
		return NULL;
	path = psprintf("%s/%s/%s/start.conf", ctl_packaged_directory(), version, name);
	text = ctl_read_or_empty(path);
	for (text += strspn(text, " \t\n"); *text == '#'; text += strspn(text, " \t\n"))
		text += strcspn(text, "\n");
	return *text == '\0' || strncmp(text, "auto", 4) == 0 ? path : NULL;
}

bool
ctl_keep_stopped(const char *data_directory)
{
	char	   *path = ctl_automatic_start_file(data_directory);

	if (path == NULL)
		return true;
	printf("Writing \"manual\" into \"%s\", so that the machine does not start this server.\n", path);
	return ctl_write_file(path, "# auto, manual or disabled: see pg_createcluster(1)\nmanual\n", 0644);
}

const char *
ctl_server_log(const char *data_directory)
{
	char	   *version;
	char	   *name;

	if (ctl_packaged_cluster(data_directory, &version, &name))
	{
		char	   *link = psprintf("%s/%s/%s/log", ctl_packaged_directory(), version, name);

		if (access(link, W_OK) == 0)
			return link;
		if (access(PACKAGED_LOGS, W_OK) == 0)
			return psprintf(PACKAGED_LOGS "/postgresql-%s-%s.log", version, name);
	}
	return ctl_paths(data_directory)->log;
}
