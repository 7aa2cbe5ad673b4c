/*-------------------------------------------------------------------------
 *
 * locate.c
 *	  Finds the server on this machine that a command line means, and the pgraftctl for it.
 *
 * Each PostgreSQL version has its own pgraftctl, and the search path leads to that of the
 * newest version.  Before a major upgrade that is not the one of the running server.  So a
 * command that works on a data directory continues as the pgraftctl of that directory's version.
 *
 * This file changes nothing on the disk.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/server/locate.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cli/cli.h"
#include "datadir/datadir.h"
#include "server/server.h"

#define PACKAGED_DATA "/var/lib/postgresql"

static bool is_cluster_name(const char *text);
static char *major_of_server(const char *data_directory, const char *packaged);
static char *program_of_last_start(const char *data_directory);
static bool take_cluster(const char **data_directory, const char *packaged, bool may_be_new);

bool
ctl_locate_server(const char **data_directory, const char *packaged, char **command_line,
				  bool may_be_new)
{
	char	   *major;

	if (packaged == NULL && !ctl_require_directory(data_directory))
		return false;
	if (packaged != NULL && !is_cluster_name(packaged))
	{
		pg_log_error("invalid value for --cluster: \"%s\"", packaged);
		pg_log_error_hint("Use version and name as \"pg_lsclusters\" shows them, for example --cluster " PG_MAJORVERSION "/main.");
		return false;
	}

	/* root must not run a program that the server's user can choose */
	major = major_of_server(*data_directory, packaged);
	if (major != NULL && strcmp(major, PG_MAJORVERSION) != 0 && geteuid() != 0)
	{
		ctl_exec_program_of(major, *data_directory, command_line);
		pg_log_error("the server has PostgreSQL %s, but this pgraftctl belongs to PostgreSQL " PG_MAJORVERSION, major);
		pg_log_error_hint("Install pgraft for PostgreSQL %s, and use the pgraftctl in its bin directory.", major);
		return false;
	}
	return packaged == NULL || take_cluster(data_directory, packaged, may_be_new);
}

bool
ctl_require_directory(const char **data_directory)
{
	const char *variable = getenv("PGDATA");

	if (*data_directory == NULL && variable != NULL && variable[0] != '\0')
		*data_directory = ctl_read_path("PGDATA", variable);
	if (*data_directory != NULL)
		return true;
	(void) ctl_wrong_usage("no data directory given: use -D DIR, or set PGDATA");
	return false;
}

bool
ctl_check_not_root(void)
{
	if (geteuid() != 0)
		return true;
	pg_log_error("cannot be run as root");
	pg_log_error_hint("Run the command as the user who owns the server process, or who will own it.");
	return false;
}

/* VERSION/NAME */
static bool
is_cluster_name(const char *text)
{
	const char *slash = text + strspn(text, "0123456789");

	return slash > text && *slash == '/' && strchr("-.", slash[1]) == NULL && strchr(slash + 1, '/') == NULL;
}

/* NULL = unknown, for example in a directory that is still empty. */
static char *
major_of_server(const char *data_directory, const char *packaged)
{
	const char *text = packaged;
	size_t		digits;

	if (text == NULL && data_directory != NULL)
		text = ctl_read_or_empty(ctl_paths(data_directory)->version_file);
	digits = text != NULL ? strspn(text, "0123456789") : 0;
	return digits > 0 ? pnstrdup(text, digits) : NULL;
}

/* Packages have the version in their paths. */
void
ctl_exec_program_of(const char *major, const char *data_directory, char **argv)
{
	char	   *own = ctl_find_program("pgraftctl");
	char	   *programs[] = {
		ctl_with_major(own, PG_MAJORVERSION, major), program_of_last_start(data_directory)
	};

	for (size_t i = 0; i < lengthof(programs); i++)
		if (programs[i] != NULL && strcmp(programs[i], own) != 0)
		{
			argv[0] = programs[i];
			ctl_exec(argv);
		}
}

/* The pgraftctl beside the program that ran the server last; NULL = none. */
static char *
program_of_last_start(const char *data_directory)
{
	const char *postgres = data_directory != NULL ? ctl_read_start_options(data_directory)[0] : NULL;

	return postgres != NULL ? realpath(psprintf("%s/pgraftctl", ctl_parent(postgres)), NULL) : NULL;
}

char *
ctl_with_major(const char *path, const char *old_major, const char *major)
{
	size_t		length = strlen(old_major);
	const char *found = path;

	while ((found = strstr(found, old_major)) != NULL)
	{
		if (found > path && strchr("/@-", found[-1]) != NULL && strchr("/-.", found[length]) != NULL)
			return psprintf("%.*s%s%s", (int) (found - path), path, major, found + length);
		found += length;
	}
	return pg_strdup(path);
}

/* Fills in the data directory from --cluster. */
static bool
take_cluster(const char **data_directory, const char *packaged, bool may_be_new)
{
	char	   *directory = psprintf("%s/%s", ctl_packaged_directory(), packaged);
	char	   *data;

	if (may_be_new && !ctl_is_packaged(packaged))
	{
		if (*data_directory == NULL)
			*data_directory = psprintf(PACKAGED_DATA "/%s", packaged);
		return true;
	}
	data = ctl_packaged_data(directory);
	if (data == NULL)
	{
		pg_log_error("there is no configuration of PostgreSQL in \"%s\" that can be read", directory);
		pg_log_error_hint("\"pg_lsclusters\" shows the clusters.  Run the command as the user who owns the server.");
		return false;
	}
	if (*data_directory != NULL && strcmp(*data_directory, data) != 0)
	{
		pg_log_error("cluster %s has its data in \"%s\", not in \"%s\"", packaged, data, *data_directory);
		pg_log_error_hint("Omit --pgdata or --cluster.");
		return false;
	}
	*data_directory = data;
	return true;
}
