/*-------------------------------------------------------------------------
 *
 * dry_run.c
 *	  Restores the schema in a scratch server of the new PostgreSQL, while the old server runs.
 *
 * "pg_upgrade --check" knows a fixed list of obstacles.  pg_upgrade finds all others only
 * when it restores the schema, and then the primary is stopped.  The dry run dumps and restores
 * as pg_upgrade does, but leaves out tablespaces, large objects and passwords.
 *
 * The scratch server is a copy of the empty new database, in WORK/trial.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/dry_run.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "provision/provision.h"
#include "upgrade/upgrade.h"

#define LARGE_OBJECTS_PER_MS 4

typedef struct DryRun
{
	const CtlUpgrade *upgrade;
	int			timeout_seconds;
	char	   *dump;
	char	   *from;			/* connection string of the old server */
	char	   *to;				/* the same for the scratch server */
} DryRun;

static bool try_roles(const DryRun *dry_run);
static bool try_databases(const DryRun *dry_run, PGconn *connection, int64 *ms);
static bool try_database(const DryRun *dry_run, const char *name);
static bool transfer(const DryRun *dry_run, char *const *dump, char *const *restore, const char *what);

bool
ctl_try_schema(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection, int64 *ms)
{
	char	   *directory = psprintf("%s/trial", upgrade->work);
	DryRun		dry_run = {
		.upgrade = upgrade,
		.timeout_seconds = options->timeout_seconds,
		.dump = psprintf("%s/schema.dump", directory),
		.from = ctl_running_conninfo(options)
	};
	char	   *copy[] = {"cp", "-RLp", "--", psprintf("%s/data", upgrade->work), directory, NULL};
	CtlPrivateServer server;
	bool		restored;

	printf("Test-restoring the schema in a scratch server ...\n");
	if (ctl_run_quietly(copy, CTL_LONG_WORK) != 0)
		return false;
	if (!ctl_start_private(upgrade, upgrade->bindir, directory, false, options->timeout_seconds, &server))
	{
		pg_log_error_hint("To upgrade without a test restore of the schema, use --no-trial.");
		return false;
	}
	dry_run.to = server.endpoint;
	*ms = -ctl_now_ms();
	restored = try_roles(&dry_run) && try_databases(&dry_run, connection, ms);
	*ms += ctl_now_ms();
	(void) ctl_stop_private(&server);
	(void) ctl_remove_tree(directory);
	return restored;
}

static bool
try_roles(const DryRun *dry_run)
{
	char	   *dump[] = {
		ctl_program_of(dry_run->upgrade->bindir, "pg_dumpall"), "--roles-only", "--no-role-passwords", "--binary-upgrade",
		"--quote-all-identifiers", "--no-sync", "-w", "-f", dry_run->dump, "-d", dry_run->from, NULL
	};
	char	   *restore[] = {
		ctl_program_of(dry_run->upgrade->bindir, "psql"), "-Xq", "--set=ON_ERROR_STOP=on", "--output=/dev/null",
		"-f", dry_run->dump, "-d", dry_run->to, NULL
	};

	return transfer(dry_run, dump, restore, "the roles");
}

/* Restores each database.  Adds to *ms what pg_upgrade will need for their large objects. */
static bool
try_databases(const DryRun *dry_run, PGconn *connection, int64 *ms)
{
	int			code;
	PGresult   *rows = ctl_query(connection, "SELECT datname FROM pg_catalog.pg_database WHERE datallowconn"
								 " ORDER BY datname <> 'template1', oid", 0, NULL, &code);
	bool		restored = code == CTL_OK;

	for (int i = 0; i < PQntuples(rows) && restored; i++)
	{
		PGconn	   *database = ctl_connect_string(ctl_with_option(dry_run->from, "dbname", PQgetvalue(rows, i, 0)));
		char	   *count = database == NULL ? NULL :
			ctl_value(ctl_query(database, "SELECT count(*) FROM pg_catalog.pg_largeobject_metadata", 0, NULL, NULL));

		PQfinish(database);
		restored = count != NULL && try_database(dry_run, PQgetvalue(rows, i, 0));
		*ms += restored ? strtoi64(count, NULL, 10) / LARGE_OBJECTS_PER_MS : 0;
	}
	PQclear(rows);
	return restored;
}

/* The two databases that initdb has made are replaced, each from a session in the other one. */
static bool
try_database(const DryRun *dry_run, const char *name)
{
	bool		is_template = strcmp(name, "template1") == 0;
	char	   *dump[] = {
		ctl_program_of(dry_run->upgrade->bindir, "pg_dump"), "--schema-only", "--no-blobs", "--no-tablespaces",
		"--binary-upgrade", "--quote-all-identifiers", "--format=custom", "--no-sync", "-w",
		psprintf("--lock-wait-timeout=%d000", dry_run->timeout_seconds),
		"-f", dry_run->dump, "-d", ctl_with_option(dry_run->from, "dbname", name), NULL
	};
	char	   *restore[] = {
		ctl_program_of(dry_run->upgrade->bindir, "pg_restore"), "--exit-on-error", "--no-tablespaces",
		is_template || strcmp(name, "postgres") == 0 ? "-cC" : "-C",
		"-d", is_template ? ctl_with_option(dry_run->to, "dbname", "postgres") : dry_run->to, dry_run->dump, NULL
	};

	return transfer(dry_run, dump, restore, psprintf("the schema of database \"%s\"", name));
}

static bool
transfer(const DryRun *dry_run, char *const *dump, char *const *restore, const char *what)
{
	const CtlUpgrade *upgrade = dry_run->upgrade;

	if (ctl_run_quietly(dump, CTL_LONG_WORK) != 0)
	{
		pg_log_error("could not dump %s", what);
		pg_log_error_hint("To upgrade without a test restore of the schema, use --no-trial.");
		return false;
	}
	if (ctl_run_quietly(restore, CTL_LONG_WORK) == 0)
		return true;
	pg_log_error("PostgreSQL %s cannot restore %s", upgrade->major, what);
	pg_log_error_detail("pg_upgrade would fail with the error above.  The server was not stopped, and nothing has changed.");
	pg_log_error_hint("Install the newest minor release of PostgreSQL %s: it must not be older than that of PostgreSQL %s.  "
					  "If the error persists, change or drop the object that it names.", upgrade->major, upgrade->old_major);
	return false;
}
