/*-------------------------------------------------------------------------
 *
 * witness.c
 *	  Makes the database of a witness, and keeps other commands from copying data to it.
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
#include "pgraft/witness.h"

#include "cluster/deadline.h"
#include "cluster/query.h"
#include "datadir/config_files.h"
#include "datadir/copy.h"
#include "datadir/wal_notes.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/postmaster.h"
#include "server/service.h"
#include "util/environment.h"
#include "util/spawn.h"
#include "util/trees.h"

static bool inherit_numbers(const char *directory, PGconn *primary);

bool
ctl_joins_as_witness(const CtlOptions *options)
{
	return strcmp(options->role, "witness") == 0;
}

/* A witness whose data or machine was lost stays one, unless --role says otherwise. */
bool
ctl_settle_role(CtlOptions *options, PGconn *primary, const CtlPast *past)
{
	const char *id = psprintf("%d", options->node_id);
	int			code;
	char	   *role = ctl_value(ctl_query(primary, "SELECT role FROM pgraft_get_nodes() WHERE node_id = $1::int", 1, &id, &code));
	bool		is_witness = role != NULL && strcmp(role, "witness") == 0;

	if (is_witness && !options->role_given)
		options->role = role;

	/* a learner may be a witness that has not caught up yet */
	if (role != NULL && past->is_member && past->node_id == options->node_id &&
		strcmp(role, "learner") != 0 && is_witness != ctl_joins_as_witness(options))
	{
		pg_log_error("member %s is a %s, and cannot join as a %s", id, role, options->role);
		pg_log_error_hint("Remove the member with \"pgraftctl remove %s\", empty \"%s\", and retry the command.",
						  id, options->data_directory);
		return false;
	}
	if (ctl_joins_as_witness(options) && options->with != NULL)
	{
		pg_log_error("a witness has no data, so no backup is restored to it");
		pg_log_error_hint("Omit --with.");
		return false;
	}
	return code == CTL_OK;
}

/* It is made beside its place, as a copy is (datadir/copy.c).  False after a message. */
bool
ctl_make_witness(const char *data_directory, const char *consensus_directory, PGconn *primary)
{
	char	   *half = ctl_half_copy(data_directory);
	char	   *argv[] = {
		ctl_find_program("initdb"), "-D", half, "--auth-local=peer", "--auth-host=scram-sha-256", "--wal-segsize=1",
		ctl_implies_sql_ascii(NULL) ? "--encoding=UTF8" : NULL, NULL
	};

	if (!ctl_make_directory(data_directory, pg_dir_create_mode))
		return false;
	printf("Creating an empty database for the witness in \"%s\" ...\n", data_directory);
	fflush(stdout);
	return ctl_run_quietly(argv) == 0 && ctl_prepare_witness(ctl_find_program("postgres"), half) &&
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

	return ctl_run_quietly(argv) == 0 && ctl_sync_tree(data_directory);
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

/* Until the cluster counts its vote, and the server knows what it is.  False after a message. */
bool
ctl_wait_until_witness(const CtlOptions *options, PGconn *primary)
{
	int64		end = ctl_deadline(options->timeout_seconds);

	if (!ctl_wait_until(primary, psprintf("SELECT EXISTS (SELECT 1 FROM pgraft_get_nodes() WHERE node_id = %d AND role = 'witness')",
										  options->node_id), options->timeout_seconds, "the witness to get its vote"))
		return false;
	if (ctl_await_server(options->data_directory, ctl_is_witness, end - ctl_now_ms()))
		return true;
	pg_log_error("gave up waiting for the server to learn that it is a witness");
	pg_log_error_hint("See the server log \"%s\".", ctl_server_log(options->data_directory));
	return false;
}
