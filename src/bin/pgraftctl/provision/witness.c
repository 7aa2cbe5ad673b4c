/*-------------------------------------------------------------------------
 *
 * witness.c
 *	  Creates the database of a witness.
 *
 * A witness needs a server, since pgraft runs in one.  Its database is an empty one of its own.
 * It has no role on the primary either, so it cannot read the cluster's data.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/witness.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>

#include "common/file_perm.h"

#include "provision/provision.h"
#include "util/spawn.h"

static bool inherit_numbers(const char *directory, PGconn *primary);

/* It is built in a subdirectory and then moved up, as a copy is (datadir/copy.c). */
bool
ctl_make_witness(const char *data_directory, const char *consensus_directory, PGconn *primary)
{
	char	   *half = ctl_half_copy(data_directory);
	char	   *argv[] = {
		ctl_find_program("initdb"), "-D", half, "--no-sync", "--auth-local=peer", "--auth-host=scram-sha-256",
		"--wal-segsize=1", ctl_implies_sql_ascii(NULL) ? "--encoding=UTF8" : NULL, NULL
	};

	if (!ctl_make_directory(data_directory, pg_dir_create_mode))
		return false;
	ctl_progress("Creating an empty database for the witness in \"%s\" ...\n", data_directory);
	return ctl_run_quietly(argv, CTL_STEP) == 0 && ctl_prepare_witness(ctl_find_program("postgres"), half) &&
		inherit_numbers(half, primary) && ctl_accept_copy(data_directory, consensus_directory) &&
		ctl_forget_wal(consensus_directory) && chmod(data_directory, PG_DIR_MODE_OWNER) == 0;
}

/* The server will be read-only, so the extension is created before its first start. */
bool
ctl_prepare_witness(const char *postgres, const char *data_directory)
{
	char	   *argv[] = {
		"sh", "-c", "echo 'CREATE EXTENSION pgraft SCHEMA public' | \"$0\" --single -D \"$1\" -c exit_on_error=on"
		" -c shared_preload_libraries=pgraft -c pgraft.node_id=0 -c pgraft.mode=consensus postgres",
		unconstify(char *, postgres), unconstify(char *, data_directory), NULL
	};

	return ctl_run_quietly(argv, CTL_LONG_WORK) == 0 && ctl_guard_data(data_directory) &&
		ctl_flush_data(data_directory);
}

/* Timeouts and limits of pgraft should be equal on all members.  Names and paths are not. */
static bool
inherit_numbers(const char *directory, PGconn *primary)
{
	int			code;
	char	   *lines = ctl_value(ctl_query(primary, "SELECT pg_catalog.string_agg(name || ' = ' || setting, E'\\n')"
											" FROM pg_catalog.pg_settings WHERE name ~ '^pgraft[.]' AND source = 'configuration file'"
											" AND vartype <> 'string' AND name !~ '^pgraft[.](node_id$|port$|mode$|http_)'",
											0, NULL, &code));

	return code == CTL_OK &&
		(lines == NULL || ctl_add_settings(psprintf("%s/postgresql.conf", directory), lines));
}
