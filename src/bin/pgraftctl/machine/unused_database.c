/*-------------------------------------------------------------------------
 *
 * unused_database.c
 *	  Creates a database that has only what initdb puts there, proves that of one, and deletes it.
 *
 * The OID counter would be a simpler proof, but autovacuum advances it within minutes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/unused_database.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "access/transam.h"
#include "access/xlog_internal.h"
#include "common/file_utils.h"

#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "machine/machine.h"
#include "server/server.h"

/* A deletion begins by giving the control file this name, and removes it last. */
#define TOMBSTONE "pgsql_tmp.unused"

/* initdb refuses a mount point, so pg_createcluster gets this subdirectory. */
#define SCRATCH "pgsql_tmp.initdb"

static bool has_foreign_files(const char *directory);
static bool has_user_relations(const char *directory);
static bool has_no_objects(const char *directory, const char *database);

static const char own_names[] =
"PG_VERSION\nbase\nglobal\nlost+found\npg_commit_ts\npg_dynshmem\npg_logical\npg_multixact\npg_notify\npg_replslot\n"
"pg_serial\npg_snapshots\npg_stat\npg_stat_tmp\npg_subtrans\npg_tblspc\npg_twophase\npg_wal\npg_xact\n"
"postgresql.auto.conf\npostmaster.opts\npostmaster.pid\n" TOMBSTONE "\n" SCRATCH;

/* Fails if any catalog has an object of a user.  Only a large object can have a lower OID. */
static const char assertion[] =
"DO $$DECLARE name regclass; used boolean; BEGIN"
" FOR name IN SELECT attrelid FROM pg_attribute JOIN pg_class c ON c.oid = attrelid WHERE attname = 'oid' AND relkind = 'r' LOOP"
" EXECUTE format('SELECT EXISTS (SELECT FROM %s WHERE oid >= " CppAsString2(FirstNormalObjectId) ")', name) INTO used;"
" IF used THEN RAISE object_in_use; END IF; END LOOP;"
" IF EXISTS (TABLE pg_largeobject_metadata) OR EXISTS (TABLE pg_prepared_xacts) OR EXISTS (TABLE pg_replication_slots)"
" OR (SELECT count(*) FROM pg_database WHERE datallowconn) > 2 THEN RAISE object_in_use; END IF; END$$";

/* The files come first, so that no database with tables is ever started. */
bool
ctl_is_unused_database(const char *directory)
{
	if (access(directory, R_OK | X_OK) != 0)
		return errno == ENOENT;
	if (has_foreign_files(directory) || ctl_find_foreign_wal(directory) != NULL ||
		has_user_relations(psprintf("%s/base", directory)))
		return false;
	if (!ctl_exists(directory, CTL_CONTROL_FILE))
		return ctl_exists(directory, TOMBSTONE) || (ctl_is_free(directory) && !ctl_has_data(directory));
	return ctl_conf_get(ctl_read_or_exit(ctl_paths(directory)->auto_conf), "*") == NULL &&
		!ctl_exists(directory, "recovery.signal") && !ctl_exists(directory, "standby.signal") &&
		!ctl_exists(directory, "backup_label") && has_no_objects(directory, "postgres") && has_no_objects(directory, "template1");
}

/* Somebody may keep a dump there.  Only the WAL may be behind a link. */
static bool
has_foreign_files(const char *directory)
{
	for (char **name = ctl_list_directory(directory); *name != NULL; name++)
		if ((ctl_read_link(psprintf("%s/%s", directory, *name)) != NULL && strcmp(*name, "pg_wal") != 0) ||
			!ctl_has_line(own_names, *name))
			return true;
	return false;
}

/* Without a database, even a segment is somebody else's. */
const char *
ctl_find_foreign_wal(const char *directory)
{
	bool		has_database = ctl_exists(directory, CTL_CONTROL_FILE) || ctl_exists(directory, TOMBSTONE);

	for (char **name = ctl_list_directory(ctl_paths(directory)->wal); *name != NULL; name++)
		if (strcmp(*name, "lost+found") != 0 &&
			!(has_database && (IsXLogFileName(*name) || ctl_has_line("archive_status\nsummaries", *name) ||
							   strncmp(*name, "xlogtemp.", strlen("xlogtemp.")) == 0)))
			return *name;
	return NULL;
}

/* Returns whether a database or relation below this directory has a number from the range for users. */
static bool
has_user_relations(const char *directory)
{
	for (char **name = ctl_list_directory(directory); *name != NULL; name++)
		if (strtoul(*name, NULL, 10) >= FirstNormalObjectId || has_user_relations(psprintf("%s/%s", directory, *name)))
			return true;
	return false;
}

/* Runs the assertion in a session, or in single-user mode if the server is stopped. */
static bool
has_no_objects(const char *directory, const char *database)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .limit = CTL_STEP};
	PGconn	   *connection;
	bool		holds;

	if (!ctl_server_is_running(directory))
		return ctl_run_child(&child, CTL_WORDS("sh", "-c", "exec \"$@\" <\"$0\"", ctl_memory_file(assertion), ctl_find_program("postgres"),
											   "--single", "-D", ctl_parent(ctl_main_file(directory)), "-c", "exit_on_error=on", database)) == 0;
	connection = ctl_connect_within(ctl_with_option(ctl_own_endpoint(directory), "dbname", database), CTL_SLOW_SECONDS);
	holds = ctl_succeeded(ctl_try_query(connection, assertion, 0, NULL, CTL_COMMAND_SECONDS));
	PQfinish(connection);
	return holds;
}

/* The child is detached, because a killed pg_createcluster leaves files that nobody can prove unused. */
bool
ctl_create_unused_database(const char *directory)
{
	static const char script[] =
		"pg_createcluster --quiet --start-conf=manual -d \"$2\" -p " CppAsString2(CTL_POSTGRES_PORT) " $0 main &&"
		" pg_conftool $0 main set data_directory \"$1\"";
	CtlChild	child = {.output = CTL_OUTPUT_LOGGED, .lifetime = CTL_DETACHED, .limit = CTL_STEP};
	const char *target = !ctl_has_data(directory) && !ctl_directory_is_empty(directory) ?
		psprintf("%s/" SCRATCH, directory) : directory;

	return ctl_run_child(&child, CTL_WORDS("sh", "-c", script, PG_MAJORVERSION, directory, target)) == 0;
}

bool
ctl_delete_unused_database(const char *directory)
{
	const char *tombstone = psprintf("%s/" TOMBSTONE, directory);
	const char *wal = ctl_paths(directory)->wal;
	const char *scratch_wal = psprintf("%s/" SCRATCH "/pg_wal", directory);

	/* "waldir" in createcluster.conf gives such a link */
	if (ctl_read_link(scratch_wal) != NULL && !ctl_exists(directory, "pg_wal"))
	{
		ctl_empty_disk(scratch_wal, NULL);
		if (!ctl_move_tree(scratch_wal, wal))
			return false;
	}
	if (ctl_exists(directory, CTL_CONTROL_FILE) && durable_rename(psprintf("%s/" CTL_CONTROL_FILE, directory), tombstone) != 0)
		return false;

	/* rmdir() leaves a link and a mount point */
	ctl_empty_disk(wal, NULL);
	if (rmdir(wal) != 0 && errno != ENOENT && (!ctl_is_free(wal) || fsync_fname(wal, true) != 0))
		return ctl_fail("could not empty the WAL directory \"%s\"", wal);
	for (char **name = ctl_list_directory(directory); *name != NULL; name++)
		if (!ctl_has_line(TOMBSTONE "\nlost+found\npg_wal", *name) &&
			!ctl_remove_tree(psprintf("%s/%s", directory, *name)))
			return ctl_fail("could not remove \"%s/%s\"", directory, *name);
	return ctl_remove_file(tombstone);
}
