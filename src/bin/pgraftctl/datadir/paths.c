/*-------------------------------------------------------------------------
 *
 * paths.c
 *	  Finds the configuration of a server.
 *
 * PostgreSQL's own location is the data directory.  Debian and Ubuntu keep the files in
 * /etc/postgresql/VERSION/NAME, and others name them on the server's command line.  So a
 * data directory without "postgresql.conf" is looked up in the options of its last start,
 * which are lost when its data is replaced, then in the record of its adoption, and then among
 * the clusters of postgresql-common.
 *
 * This file changes nothing.  Whoever starts "postgres" for such a directory takes its options
 * from here.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/paths.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "datadir/datadir.h"
#include "datadir/journal.h"
#include "util/spawn.h"

#define MAIN_FILE "postgresql.conf"
#define PACKAGED "/etc/postgresql"
#define OPTION "config_file="
#define LONG_OPTION "config-file="	/* as Patroni spells it */

static char *file_of_last_start(const char *data_directory);
static char *recorded_file(const char *data_directory);
static char *packaged_file(const char *data_directory);

char *
ctl_main_file(const char *data_directory)
{
	char	   *inside = psprintf("%s/" MAIN_FILE, data_directory);
	char	   *found;

	if (access(inside, F_OK) == 0 || access(data_directory, F_OK) != 0)
		return inside;
	found = file_of_last_start(data_directory);
	if (found == NULL)
		found = recorded_file(data_directory);
	if (found == NULL)
		found = packaged_file(data_directory);
	return found != NULL ? found : inside;
}

bool
ctl_is_configured_outside(const char *data_directory)
{
	return strcmp(ctl_main_file(data_directory), psprintf("%s/" MAIN_FILE, data_directory)) != 0;
}

char *
ctl_member_file(const char *data_directory)
{
	return psprintf("%s/pgraft.conf", ctl_parent(ctl_main_file(data_directory)));
}

char	  **
ctl_postgres_command(const char *data_directory)
{
	char	   *argv[] = {ctl_find_program("postgres"), "-D", unconstify(char *, data_directory), NULL};
	char	   *file = ctl_main_file(data_directory);
	char	   *outside[] = {"-c", psprintf(OPTION "%s", file), NULL};

	if (strcmp(file, psprintf("%s/" MAIN_FILE, data_directory)) == 0)
		outside[0] = NULL;
	return ctl_more_arguments(argv, outside);
}

/* Returns the configuration file that the last command line named, or NULL if there is no such file. */
static char *
file_of_last_start(const char *data_directory)
{
	char	  **argv = ctl_read_start_options(data_directory);
	const char *found = NULL;
	char	   *file;

	for (char **word = argv; *word != NULL && found == NULL; word++)
		if ((found = strstr(*word, OPTION)) != NULL || (found = strstr(*word, LONG_OPTION)) != NULL)
			found += strcspn(found, "=") + 1;
	file = found != NULL && access(found, F_OK) == 0 ? pg_strdup(found) : NULL;
	ctl_free_list(argv);
	return file;
}

/* Where it was when the server was adopted. */
static char *
recorded_file(const char *data_directory)
{
	CtlRecord	record;

	return ctl_read_record(data_directory, &record, NULL) && record.exists &&
		access(record.main_file, F_OK) == 0 ? record.main_file : NULL;
}

char *
ctl_packaged_directory(void)
{
	const char *root = getenv("PG_CLUSTER_CONF_ROOT");

	return pg_strdup(root != NULL && root[0] != '\0' ? root : PACKAGED);
}

bool
ctl_is_packaged(const char *cluster)
{
	return access(psprintf("%s/%s/" MAIN_FILE, ctl_packaged_directory(), cluster), F_OK) == 0;
}

/* The cluster whose data is there.  A data directory that is still empty has no version. */
static char *
packaged_file(const char *data_directory)
{
	static char last_directory[MAXPGPATH];
	static char last_file[MAXPGPATH];
	static uint64 last_fingerprint;
	char	   *root = ctl_packaged_directory();
	bool		is_same = strcmp(last_directory, data_directory) == 0;
	uint64		fingerprint;
	char	  **versions;
	char	   *found = NULL;

	/* the search runs "postgres" once for each cluster */
	if (is_same && access(last_file, F_OK) == 0)
		return pg_strdup(last_file);
	fingerprint = ctl_tree_fingerprint(psprintf("%s/.", root));
	if (is_same && last_file[0] == '\0' && fingerprint == last_fingerprint)
		return NULL;
	last_fingerprint = fingerprint;
	versions = ctl_list_directory(root);
	for (char **version = versions; *version != NULL && found == NULL; version++)
	{
		char	  **names = ctl_list_directory(psprintf("%s/%s", root, *version));
		char	  **name;

		for (name = names; *name != NULL && found == NULL; name++)
		{
			char	   *directory = psprintf("%s/%s/%s", root, *version, *name);
			char	   *data = ctl_packaged_data(directory);

			if (data != NULL && strcmp(data, data_directory) == 0)
				found = psprintf("%s/" MAIN_FILE, directory);
		}
		ctl_free_list(names);
	}
	ctl_free_list(versions);
	strlcpy(last_directory, data_directory, sizeof(last_directory));
	strlcpy(last_file, found != NULL ? found : "", sizeof(last_file));
	return found;
}

char *
ctl_packaged_data(const char *directory)
{
	char	   *argv[] = {
		ctl_find_program("postgres"), "-D", unconstify(char *, directory), "-C", "data_directory", NULL
	};
	char	   *data = access(psprintf("%s/" MAIN_FILE, directory), R_OK) == 0 ? ctl_capture(argv) : NULL;

	if (data == NULL)
		return NULL;
	data[strcspn(data, "\n")] = '\0';
	canonicalize_path(data);
	return data;
}

bool
ctl_make_parent(const char *data_directory)
{
	char	   *parent = ctl_parent(data_directory);

	if (pg_mkdir_p(parent, 0700) == 0)
		return true;
	return ctl_fail("could not create directory \"%s\": %m", parent);
}
