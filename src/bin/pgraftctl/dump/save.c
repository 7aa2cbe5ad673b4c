/*-------------------------------------------------------------------------
 *
 * save.c
 *	  Writes the dump into the data directory, where the next backup finds it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/dump/save.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "common/file_utils.h"

#include "datadir/datadir.h"
#include "dump/dump.h"
#include "kv/kv.h"
#include "server/server.h"

/* Backup tools leave out a file of this name. */
#define TEMPORARY "pgsql_tmp.dump"

#define DUMP_SECONDS 600

/* The text of jsonb has no line breaks.  The rules need not be valid in any encoding. */
#define HEADER \
	"SELECT jsonb_build_object('pgraft_dump', 1, 'cluster', current_setting('pgraft.cluster_id')," \
	" 'time', to_char(now() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS+00')," \
	" 'settings', (SELECT coalesce(jsonb_object_agg(name, value), '{}') FROM pgraft_common_settings())," \
	" 'file_settings', regexp_split_to_array(lower(pgraft_kv_get('" CTL_OWNED_SETTINGS_KEY "')), ', *')," \
	" 'rules', (SELECT rules FROM pgraft_hba())," \
	" 'grants', (SELECT coalesce(jsonb_agg(g), '[]') FROM pgraft_kv_get_grants() g))"

static bool replace_dump(PGconn *connection, const char *directory, bool archives);
static bool write_dump(PGconn *connection, const char *path, int mode);

bool
ctl_save_dump(const char *data_directory, bool archives)
{
	const char *lock_path = ctl_paths(data_directory)->version_file;
	PGconn	   *connection;
	int			lock;
	bool		is_saved;

	if (ctl_staged_dump(data_directory) != CTL_DUMP_NOT_STAGED)
	{
		pg_log_error("the cluster has not loaded the dump of its restored backup yet");
		pg_log_error_hint("Complete the restore, or run: %s dump load -D %s", ctl_program(), ctl_shell_word(data_directory));
		return false;
	}
	if (!ctl_server_is_running(data_directory))
		return ctl_fail("no server is running in \"%s\"", data_directory);
	connection = ctl_connect_to_extension(ctl_with_option(ctl_own_endpoint(data_directory), "client_encoding", "UTF8"));
	if (connection == NULL)
		return false;

	/* concurrent calls share the temporary file */
	lock = open(lock_path, O_RDWR | O_CLOEXEC);
	if (lock < 0 || flock(lock, LOCK_EX) != 0)
		is_saved = ctl_fail("could not lock file \"%s\": %m", lock_path);
	else
		is_saved = ctl_check_superuser(connection) && replace_dump(connection, data_directory, archives);
	if (lock >= 0)
		(void) close(lock);
	PQfinish(connection);
	return is_saved;
}

/*
 * Replaces the dump atomically, unless a backup is running.  A backup copies a file only up to the size that
 * it had when it was listed, and so could truncate the new dump.
 */
static bool
replace_dump(PGconn *connection, const char *directory, bool archives)
{
	const char *temporary = psprintf("%s/" TEMPORARY, directory);
	PGresult   *backups = NULL;
	bool		succeeded;

	if (write_dump(connection, temporary, ctl_file_mode(ctl_paths(directory)->version_file)))
		backups = ctl_read(connection, "SELECT FROM pg_stat_activity WHERE application_name = 'pgBackRest [backup]'"
						   " AND has_function_privilege(usesysid, 'pg_backup_stop(boolean)', 'EXECUTE')", 0, NULL, NULL);
	succeeded = backups != NULL;
	if (PQntuples(backups) > 0)
		pg_log_warning("keeping the previous dump, because a backup is running");
	else if (succeeded)
		succeeded = durable_rename(temporary, psprintf("%s/" CTL_DUMP_FILE, directory)) == 0 &&
			ctl_unstage_dump(directory) && (!archives || ctl_archive_dump(connection, directory));
	PQclear(backups);
	(void) unlink(temporary);
	return succeeded;
}

/* Writes a complete dump to a file with these permissions.  Returns false after an error message. */
static bool
write_dump(PGconn *connection, const char *path, int mode)
{
	const CtlOptions options = {.timeout_seconds = DUMP_SECONDS};
	const char *header = ctl_value(ctl_read(connection, HEADER, 0, NULL, NULL));

	return header != NULL && ctl_write_file(path, psprintf("%s\n", header), mode) &&
		ctl_append_kv_dump(connection, &options, fopen(path, "a"), path) == CTL_OK;
}
