/*-------------------------------------------------------------------------
 *
 * own_files.c
 *	  Decides which files in a data directory belong to the member and stay when the data
 *	  is replaced with the primary's.
 *
 * The names of PostgreSQL's data files are known.  All other files belong to the member:
 * postgresql.conf, the file of ALTER SYSTEM, pg_hba.conf, files that these include,
 * certificates, the directory of the server log, and files that an administrator added.
 * Settings that all members share are in the catalogs (ALTER DATABASE, ALTER ROLE) or in
 * the control file, or the primary's values apply (for example pgraft.synchronous_mode).
 * "pgraftctl settings" shows the owner of each setting.
 *
 * Only this file decides what is replaced.  Neither a clone nor a rewind changes the
 * member's own files (datadir/copy.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/own_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "datadir/datadir.h"

static bool begins_with(const char *name, const char *const *beginnings, size_t n);

char *
ctl_log_directory(const char *data_directory)
{
	char	   *path = ctl_read_setting(data_directory, "log_directory");
	size_t		length = strlen(data_directory);

	if (path == NULL)
		return pg_strdup("log");
	canonicalize_path(path);
	if (strncmp(path, data_directory, length) == 0 && path[length] == '/')
		path += length + 1;
	return is_absolute_path(path) ? pg_strdup("") : pnstrdup(path, strcspn(path, "/"));
}

bool
ctl_is_data(const char *name, const char *log_directory)
{
	static const char *const own[] = {"pg_hba", "pg_ident", "pg_log", "pgraft.conf", PGRAFT_OWN_INSIDE};
	static const char *const data[] = {
		"pg_", "pgsql_tmp", "pgraft.", "backup_label", "backup_manifest", "tablespace_map"
	};
	static const char *const whole[] = {
		"base", "global", "PG_VERSION", "current_logfiles", "postmaster.opts", "postmaster.pid",
		"standby.signal", "recovery.signal", "pg_logical"
	};

	/* first, because "pg_logical" begins like a directory of the server log */
	for (size_t i = 0; i < lengthof(whole); i++)
		if (strcmp(name, whole[i]) == 0)
			return true;
	if (strcmp(name, log_directory) == 0 || begins_with(name, own, lengthof(own)))
		return false;
	return begins_with(name, data, lengthof(data));
}

static bool
begins_with(const char *name, const char *const *beginnings, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (strncmp(name, beginnings[i], strlen(beginnings[i])) == 0)
			return true;
	return false;
}
