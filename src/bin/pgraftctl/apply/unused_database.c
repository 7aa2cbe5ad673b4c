/*-------------------------------------------------------------------------
 *
 * unused_database.c
 *	  Proves that a database has only what initdb created, and deletes such a database.
 *
 * The OID counter would be a simpler proof, but autovacuum advances it within minutes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/unused_database.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "access/transam.h"
#include "common/file_utils.h"

#include "apply/apply.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "server/server.h"

/* A deletion begins by giving the control file this name, and removes it last. */
#define TOMBSTONE "pgsql_tmp.unused"

static bool has_foreign_files(const char *directory);
static bool has_user_relations(const char *directory);
static bool has_no_objects(const char *directory, const char *database);

static const char own_names[] =
"PG_VERSION\nbase\nglobal\nlost+found\npg_commit_ts\npg_dynshmem\npg_logical\npg_multixact\npg_notify\npg_replslot\n"
"pg_serial\npg_snapshots\npg_stat\npg_stat_tmp\npg_subtrans\npg_tblspc\npg_twophase\npg_wal\npg_xact\n"
"postgresql.auto.conf\npostmaster.opts\npostmaster.pid\n" TOMBSTONE;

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
	if (has_foreign_files(directory) || has_user_relations(psprintf("%s/base", directory)))
		return false;
	if (!ctl_exists(directory, CTL_CONTROL_FILE))
		return ctl_exists(directory, TOMBSTONE) || (ctl_is_free(directory) && !ctl_has_data(directory));
	return ctl_conf_get(ctl_read_or_empty(ctl_paths(directory)->auto_conf), "*") == NULL &&
		!ctl_exists(directory, "recovery.signal") && !ctl_exists(directory, "standby.signal") &&
		!ctl_exists(directory, "backup_label") && has_no_objects(directory, "postgres") && has_no_objects(directory, "template1");
}

/* Somebody may keep a dump there, or have linked the WAL to another disk. */
static bool
has_foreign_files(const char *directory)
{
	for (char **name = ctl_list_directory(directory); *name != NULL; name++)
		if (ctl_read_link(psprintf("%s/%s", directory, *name)) != NULL ||
			!ctl_has_line(own_names, *name))
			return true;
	return false;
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

bool
ctl_delete_unused_database(const char *directory)
{
	const char *tombstone = psprintf("%s/" TOMBSTONE, directory);

	if (ctl_exists(directory, CTL_CONTROL_FILE) && durable_rename(psprintf("%s/" CTL_CONTROL_FILE, directory), tombstone) != 0)
		return false;
	for (char **name = ctl_list_directory(directory); *name != NULL; name++)
		if (strcmp(*name, TOMBSTONE) != 0 && strcmp(*name, "lost+found") != 0 &&
			!ctl_remove_tree(psprintf("%s/%s", directory, *name)))
			return ctl_fail("could not remove \"%s/%s\"", directory, *name);
	return ctl_remove_file(tombstone);
}
