/*-------------------------------------------------------------------------
 *
 * new_database.c
 *	  Makes the new database in the work directory, next to the path that it will have, and
 *	  runs pg_upgrade.
 *
 *		WORK/data		the new database
 *		WORK/own, etc	the member's own files for it (upgrade/settings.c)
 *		WORK			what pg_upgrade writes
 *
 * pg_upgrade starts both servers itself, for itself alone.  pgraft does nothing in them
 * (src/init.c).  The new one has only the settings that pg_upgrade needs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/new_database.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/file_perm.h"

#include "cluster/cluster.h"
#include "conf/conf.h"
#include "datadir/datadir.h"
#include "upgrade/upgrade.h"

#define PRIVATE_PORTS 50000
#define WORK_MARK "of-pgraftctl"	/* a file in a work directory */

static bool make_work(const CtlUpgrade *upgrade);
static bool make_new_database(const CtlUpgrade *upgrade, PGconn *connection);
static bool check_new_programs(const CtlUpgrade *upgrade);
static bool link_tablespaces(const char *from, const char *to);
static char *needed_settings(const CtlUpgrade *upgrade, PGconn *connection);
static void keep_reports(const CtlUpgrade *upgrade);

bool
ctl_prepare_work(const CtlUpgrade *upgrade, PGconn *connection)
{
	ctl_progress("\nChecking the new PostgreSQL ...\n");
	return make_work(upgrade) && make_new_database(upgrade, connection) &&
		ctl_carry_settings(upgrade, connection) &&
		check_new_programs(upgrade);
}

/* Creates an empty work directory, in place of an earlier one.  Returns false after an error message. */
static bool
make_work(const CtlUpgrade *upgrade)
{
	char	   *mark = psprintf("%s/" WORK_MARK, upgrade->work);
	int			fd;

	(void) ctl_remove_work(upgrade);
	if (mkdir(upgrade->work, S_IRWXU) != 0)
		return ctl_fail("could not create directory \"%s\": %m", upgrade->work);

	/*
	 * no temporary file: after a kill, the directory has to be either empty
	 * or marked
	 */
	fd = open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0 || close(fd) != 0)
		return ctl_fail("could not create file \"%s\": %m", mark);
	return true;
}

/* The marker file is removed last, so that this can be repeated. */
bool
ctl_remove_work(const CtlUpgrade *upgrade)
{
	char		wal[PATH_MAX];

	if (!ctl_exists(upgrade->work, WORK_MARK))
	{
		(void) rmdir(upgrade->work);
		return true;
	}

	/* initdb makes this link only to a directory that was empty */
	if (realpath(psprintf("%s/data/pg_wal", upgrade->work), wal) != NULL)
		(void) ctl_remove_tree(wal);
	ctl_empty_directory(upgrade->work, WORK_MARK);
	return ctl_remove_tree(upgrade->work);
}

/* A directory without a control file is filled by "pgraftctl rejoin", and by "pgraftctl run". */
bool
ctl_empty_new_database(const CtlUpgrade *upgrade)
{
	char	   *data = psprintf("%s/data", upgrade->work);

	ctl_empty_directory(ctl_paths(data)->wal, NULL);
	ctl_empty_directory(data, "pg_wal");
	return link_tablespaces(ctl_paths(upgrade->directory)->tablespaces, ctl_paths(data)->tablespaces) &&
		ctl_write_file(ctl_paths(data)->version_file, psprintf("%s\n", upgrade->major), 0600) &&
		ctl_sync_tree(data);
}

/* pg_upgrade keeps the numbers of tablespaces.  Each version has its own directory in them. */
static bool
link_tablespaces(const char *from, const char *to)
{
	char	  **names = ctl_list_directory(from);
	bool		done = mkdir(to, pg_dir_create_mode) == 0;

	for (char **name = names; *name != NULL && done; name++)
	{
		char	   *target = ctl_read_link(psprintf("%s/%s", from, *name));

		done = target == NULL || symlink(target, psprintf("%s/%s", to, *name)) == 0;
	}
	if (!done)
		pg_log_error("could not create the links to tablespaces in \"%s\": %m", to);
	ctl_free_list(names);
	return done;
}

/* Creates an empty database with the encoding, locale and WAL settings of the connected one. */
static bool
make_new_database(const CtlUpgrade *upgrade, PGconn *connection)
{
	char	   *data = psprintf("%s/data", upgrade->work);
	char	   *provider = ctl_value_or_empty(ctl_query(connection, "SELECT datlocprovider FROM pg_catalog.pg_database WHERE datname = 'template0'", 0, NULL, NULL));
	char	   *locale = PQserverVersion(connection) >= 170000 ?
		ctl_value_or_empty(ctl_query(connection, "SELECT datlocale FROM pg_catalog.pg_database WHERE datname = 'template0'", 0, NULL, NULL)) :
		ctl_value_or_empty(ctl_query(connection, "SELECT daticulocale FROM pg_catalog.pg_database WHERE datname = 'template0'", 0, NULL, NULL));
	char	   *argv[24];
	int			n = 0;
	struct stat status;

	argv[n++] = ctl_program_of(upgrade->bindir, "initdb");
	argv[n++] = "-D";
	argv[n++] = data;
	argv[n++] = "--no-sync";	/* it is flushed after pg_upgrade */
	argv[n++] = "--auth=trust";
	if (upgrade->new_wal != NULL)
		argv[n++] = psprintf("--waldir=%s", upgrade->new_wal);
	argv[n++] = psprintf("--username=%s", upgrade->user);
	argv[n++] = psprintf("--wal-segsize=%s",
						 ctl_value_or_empty(ctl_query(connection, "SELECT setting::bigint / 1048576 FROM pg_catalog.pg_settings WHERE name = 'wal_segment_size'", 0, NULL, NULL)));
	argv[n++] = psprintf("--encoding=%s",
						 ctl_value_or_empty(ctl_query(connection, "SELECT pg_catalog.pg_encoding_to_char(encoding) FROM pg_catalog.pg_database WHERE datname = 'template0'", 0, NULL, NULL)));
	argv[n++] = psprintf("--lc-collate=%s",
						 ctl_value_or_empty(ctl_query(connection, "SELECT datcollate FROM pg_catalog.pg_database WHERE datname = 'template0'", 0, NULL, NULL)));
	argv[n++] = psprintf("--lc-ctype=%s",
						 ctl_value_or_empty(ctl_query(connection, "SELECT datctype FROM pg_catalog.pg_database WHERE datname = 'template0'", 0, NULL, NULL)));
	if (provider[0] == 'i')
	{
		argv[n++] = "--locale-provider=icu";
		argv[n++] = psprintf("--icu-locale=%s", locale);
	}
	else if (provider[0] == 'b')
	{
		argv[n++] = "--locale-provider=builtin";
		argv[n++] = psprintf("--builtin-locale=%s", locale);
	}
	if (strcmp(ctl_value_or_empty(ctl_query(connection, "SHOW data_checksums", 0, NULL, NULL)), "on") == 0)
		argv[n++] = "--data-checksums";
	else if (strtol(upgrade->major, NULL, 10) >= 18)
		argv[n++] = "--no-data-checksums";
	if (stat(upgrade->directory, &status) == 0 && (status.st_mode & S_IRGRP) != 0)
		argv[n++] = "--allow-group-access";
	argv[n] = NULL;
	return ctl_run_quietly(argv, CTL_STEP) == 0 &&
		ctl_add_settings(psprintf("%s/postgresql.conf", data), needed_settings(upgrade, connection));
}

/* Extensions may work only with their library preloaded.  Slots are taken along from 17 on. */
static char *
needed_settings(const CtlUpgrade *upgrade, PGconn *connection)
{
	PQExpBuffer text = createPQExpBuffer();
	char	   *slots = ctl_value_or_empty(ctl_query(connection, "SHOW max_replication_slots", 0, NULL, NULL));

	appendPQExpBuffer(text, "%swal_level = %s\nmax_replication_slots = %s\n"
					  "max_locks_per_transaction = %s\n",
					  ctl_conf_entry("shared_preload_libraries", ctl_value_or_empty(ctl_query(connection, "SHOW shared_preload_libraries", 0, NULL, NULL))),
					  ctl_value_or_empty(ctl_query(connection, "SHOW wal_level", 0, NULL, NULL)), slots, ctl_value_or_empty(ctl_query(connection, "SHOW max_locks_per_transaction", 0, NULL, NULL)));
	if (strtol(upgrade->major, NULL, 10) >= 18)
		appendPQExpBuffer(text, "max_active_replication_origins = %s\n",
						  PQserverVersion(connection) >= 180000 ?
						  ctl_value_or_empty(ctl_query(connection, "SHOW max_active_replication_origins", 0, NULL, NULL)) : slots);
	return text->data;
}

/* Returns false after an error message if the new PostgreSQL lacks a preloaded library or the extension. */
static bool
check_new_programs(const CtlUpgrade *upgrade)
{
	char	   *data = psprintf("%s/data", upgrade->work);
	char	   *preload[] = {
		"env", "LC_ALL=C", ctl_program_of(upgrade->bindir, "postgres"), "-D", data, "-C", "shared_memory_size", NULL
	};
	char	   *extensions[] = {
		"sh", "-c", "echo \"SELECT name FROM pg_available_extensions WHERE name = 'pgraft'\" | \"$0\" --single -D \"$1\" template1",
		preload[2], data, NULL
	};
	char	   *found;

	if (ctl_run_quietly(preload, CTL_STEP) != 0)
	{
		pg_log_error("PostgreSQL %s cannot load the libraries that this server preloads", upgrade->major);
		pg_log_error_hint("Install the packages that have these libraries for PostgreSQL %s, and retry the command.", upgrade->major);
		return false;
	}
	found = ctl_capture(extensions);
	if (found != NULL && strstr(found, "\"pgraft\"") != NULL)
		return true;
	pg_log_error("PostgreSQL %s has no extension \"pgraft\"", upgrade->major);
	pg_log_error_hint("Install the package, or run \"make install\" with PG_CONFIG set to the pg_config of PostgreSQL %s.", upgrade->major);
	return false;
}

bool
ctl_new_server_can_start(const CtlUpgrade *upgrade)
{
	char	   *argv[] = {
		"env", "LC_ALL=C", ctl_program_of(upgrade->bindir, "postgres"), "-D",
		upgrade->new_configuration[0] != '\0' ? upgrade->new_configuration : upgrade->new_directory,
		"-C", "shared_memory_size", NULL
	};

	if (ctl_run_quietly(argv, CTL_LONG_WORK) == 0)
		return true;
	return ctl_fail("the new server would not start");
}

bool
ctl_run_pg_upgrade(const CtlUpgrade *upgrade, bool check)
{
	char	   *argv[32];
	int			n = 0;

	/* it writes into the current directory */
	argv[n++] = "sh";
	argv[n++] = "-c";
	argv[n++] = "cd \"$0\" && exec \"$@\"";
	argv[n++] = upgrade->work;
	argv[n++] = ctl_program_of(upgrade->bindir, "pg_upgrade");
	argv[n++] = psprintf("--old-bindir=%s", upgrade->old_bindir);
	argv[n++] = psprintf("--new-bindir=%s", upgrade->bindir);
	argv[n++] = psprintf("--old-datadir=%s",
						 upgrade->configuration[0] != '\0' ? upgrade->configuration : upgrade->directory);
	argv[n++] = psprintf("--new-datadir=%s/data", upgrade->work);

	/* before version 17, subscriptions would change the data while it is read */
	argv[n++] = "--old-options=-c max_logical_replication_workers=0";
	argv[n++] = psprintf("--socketdir=%s", upgrade->sockets);

	/*
	 * it only names a socket, in a directory that another cluster's upgrade
	 * may use too
	 */
	if (!check)
	{
		argv[n++] = psprintf("--old-port=%d", PRIVATE_PORTS + getpid() % 10000);
		argv[n++] = psprintf("--new-port=%d", PRIVATE_PORTS + getpid() % 10000);
	}
	argv[n++] = psprintf("--username=%s", upgrade->user);
	argv[n++] = psprintf("--jobs=%ld", Max(sysconf(_SC_NPROCESSORS_ONLN), 1));
	if (strcmp(upgrade->mode, "copy") != 0)
		argv[n++] = psprintf("--%s", upgrade->mode);
	argv[n++] = check ? "--check" : "--no-sync";
	argv[n] = NULL;
	if (ctl_run_quietly(argv, CTL_LONG_WORK) == 0)
		return check || ctl_flush_data(psprintf("%s/data", upgrade->work));
	keep_reports(upgrade);
	return false;
}

/* The output names files that say more. */
static void
keep_reports(const CtlUpgrade *upgrade)
{
	char	   *reports = psprintf("%s/data/pg_upgrade_output.d", upgrade->work);
	char	   *kept = psprintf("%s.upgrade-reports", upgrade->directory);

	(void) ctl_remove_tree(kept);
	if (rename(reports, kept) == 0)
		pg_log_error("pg_upgrade failed; the files that it names are in \"%s\" now", kept);
	else
		pg_log_error("pg_upgrade failed");
	pg_log_error_hint("If the schema could not be restored, install the newest minor release of PostgreSQL %s: it must not be older than that of PostgreSQL %s.",
					  upgrade->major, upgrade->old_major);
}

/*
 * An archive may have the files of timeline 1, and pgraft would mistake that timeline for the beginning of
 * its own history.  pg_upgrade keeps the number that it finds.
 */
bool
ctl_begin_new_timeline(const CtlUpgrade *upgrade, uint32 *timeline)
{
	char	   *data = psprintf("%s/data", upgrade->work);
	char	   *segment = ctl_control_value(upgrade->bindir, data, "Latest checkpoint's REDO WAL file:");
	char	   *last = ctl_control_value(upgrade->old_bindir, upgrade->directory, "Latest checkpoint's TimeLineID:");
	char	   *argv[] = {ctl_program_of(upgrade->bindir, "pg_resetwal"), "-D", data, "-l", NULL, NULL};

	if (segment == NULL || last == NULL || strlen(segment) != 24)
		return ctl_fail("could not read the control files of \"%s\" and \"%s\"", upgrade->directory, data);
	*timeline = (uint32) strtoul(last, NULL, 10) + 1;
	argv[4] = psprintf("%08X%s", *timeline, segment + 8);
	return ctl_run_quietly(argv, CTL_STEP) == 0;
}

char *
ctl_control_value(const char *bindir, const char *data_directory, const char *title)
{
	char	   *argv[] = {
		"env", "LC_ALL=C", ctl_program_of(bindir, "pg_controldata"), "-D", unconstify(char *, data_directory), NULL
	};
	char	   *text = ctl_capture(argv);
	char	   *found = text != NULL ? strstr(text, title) : NULL;

	if (found == NULL)
		return NULL;
	found += strlen(title);
	found += strspn(found, " ");
	return pnstrdup(found, strcspn(found, "\n"));
}
