/*-------------------------------------------------------------------------
 *
 * inherited_settings.c
 *	  Gives a new member a configuration if the copy of the primary has none.
 *
 * The configuration comes with the data if it is in the data directory.  Debian's primaries
 * keep it in /etc/postgresql.  Then the new member gets the values that the primary's files
 * set, and its rules for who may connect.  Paths and addresses stay out: they are each server's own.
 *
 * A configuration that is there already is not touched.
 *
 * With --cluster the new member becomes a cluster of postgresql-common, so that the
 * distribution's commands know it, and the machine starts it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/inherited_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "conf/conf.h"
#include "provision/provision.h"
#include "server/server.h"
#include "util/spawn.h"

#define CREATE_CLUSTER "/usr/bin/pg_createcluster"

static bool copy_text(PGconn *primary, const char *setting, const char *path);

bool
ctl_inherit_configuration(const char *data_directory, PGconn *primary)
{
	char	   *main_file = ctl_main_file(data_directory);
	PQExpBuffer text = createPQExpBuffer();
	PGresult   *rows;

	if (access(main_file, F_OK) == 0)
		return true;

	/*
	 * pg_settings would show what this session has set.  The files that the
	 * server itself writes are left out: the new member has its own.  So are
	 * the values that "apply" has chosen for the size of the primary.
	 */
	rows = ctl_query(primary, "SELECT DISTINCT ON (lower(name)) name, setting FROM pg_catalog.pg_file_settings"
					 " WHERE (error IS NULL OR name IN (SELECT name FROM pg_catalog.pg_settings WHERE pending_restart))"
					 " AND sourcefile !~ '/((postgresql|pgraft)[.](auto|cluster)[.]conf$|pg_replslot/|00-pgraft-tuning[.]conf$)'"
					 " AND name !~* '^(pgraft[.]|primary_|recovery_|ssl|unix_socket_|krb_|.*_file$)'"
					 " AND lower(name) NOT IN ('port', 'listen_addresses', 'cluster_name', 'data_directory',"
					 " 'synchronous_standby_names', 'stats_temp_directory') ORDER BY lower(name), seqno DESC", 0, NULL, NULL);
	if (rows == NULL)
		return false;
	appendPQExpBufferStr(text, "# Values of the primary from which this server was copied.  You may change them.\n");
	for (int i = 0; i < PQntuples(rows); i++)
	{
		const char *name = PQgetvalue(rows, i, 0);
		const char *value = PQgetvalue(rows, i, 1);

		/* only pgraft.conf names pgraft, because "leave" removes that file */
		if (pg_strcasecmp(name, "shared_preload_libraries") == 0)
			value = ctl_without_pgraft(value);
		appendPQExpBufferStr(text, ctl_conf_entry(name, value));
	}
	PQclear(rows);

	/* last, because it says that the others are there */
	return copy_text(primary, "hba_file", psprintf("%s/pg_hba.conf", data_directory)) &&
		copy_text(primary, "ident_file", psprintf("%s/pg_ident.conf", data_directory)) &&
		ctl_write_file(main_file, text->data, 0600);
}

/*
 * pg_createcluster takes over a directory with PG_VERSION, and moves its configuration.  If it fails, it
 * deletes that directory.  So this happens before there is any data.
 */
bool
ctl_make_packaged(const CtlOptions *options, PGconn *primary)
{
	char	   *directory = pg_strdup(options->data_directory);
	const char *version = ctl_paths(directory)->version_file;
	char	   *argv[] = {
		CREATE_CLUSTER, "--quiet", "--createclusterconf=/dev/null", "-o", "include_dir=conf.d", "-o", "cluster_name=%v/%c",
		"--start-conf", options->packaged != NULL && ctl_unit_of(options->data_directory, options->packaged, CTL_ENABLED_SUPERVISOR) != NULL ? "manual" : "auto",
		"-p", psprintf("%d", options->postgres_port), "-d", directory, PG_MAJORVERSION,
		options->packaged != NULL ? pg_strdup(strchr(options->packaged, '/') + 1) : NULL, NULL
	};

	if (options->packaged == NULL || ctl_is_packaged(options->packaged))
		return true;
	if (access(CREATE_CLUSTER, X_OK) != 0 || !ctl_is_free(directory))
	{
		pg_log_error("cannot create cluster %s: %s", options->packaged, ctl_is_free(directory) ?
					 "postgresql-common is not installed" : psprintf("directory \"%s\" is not empty", directory));
		pg_log_error_hint("Use --pgdata without --cluster.");
		return false;
	}
	if (!ctl_make_directory(directory, S_IRWXU))
		return false;
	if (ctl_inherit_configuration(directory, primary) && ctl_write_file(version, PG_MAJORVERSION "\n", 0600) &&
		ctl_run_quietly(argv, CTL_STEP) == 0 && unlink(version) == 0)
		return true;
	return ctl_fail("could not create cluster %s", options->packaged);
}

static bool
copy_text(PGconn *primary, const char *setting, const char *path)
{
	char	   *text = ctl_value(ctl_query(primary, "SELECT pg_catalog.pg_read_file(pg_catalog.current_setting($1))",
										   1, &setting, NULL));

	return text != NULL && ctl_write_file(path, text, 0600);
}
