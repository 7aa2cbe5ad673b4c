/*-------------------------------------------------------------------------
 *
 * test_worker.c
 *	  The process of a restore test that restores the backups, and checks their data.
 *
 * It may be killed at any moment, and cleans nothing up.  Its programs and its server end with it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/test_worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "restore/test.h"
#include "server/server.h"

#define NICENESS 10

/* No page of WAL has a longer header. */
#define PAGE_HEADER_BOUND 40

/* For ioprio_set(): the lowest level of the class "best effort".  The class "idle" can starve. */
#define IO_OF_PROCESS 1
#define IO_PRIORITY (2 << 13 | 7)

/* A member may need the huge pages and /dev/shm, and its commits should not wait for our flushes. */
#define SETTINGS \
	"shared_buffers = 64MB\nwork_mem = 4MB\nmaintenance_work_mem = 32MB\nhuge_pages = off\n" \
	"dynamic_shared_memory_type = mmap\nmax_wal_size = 256MB\nfsync = off\njit = off\n" \
	"log_checkpoints = off\nstatement_timeout = 0\nlock_timeout = 0\nidle_session_timeout = 0\n"

static void yield_to_member(void);
static bool test_repository(const CtlRestoreTest *test, int repository);
static bool plan(const CtlRestoreTest *test, int repository, CtlRecovery *recovery);
static bool check_position(PGconn *connection, uint64 target);
static bool check_data(CtlTestProgress *progress, CtlReplay *replay);
static void prepare_databases(PGconn *connection);
static PGresult *run_sql(PGconn *connection, const char *sql);

int
ctl_run_test_worker(void *argument)
{
	const CtlRestoreTest *test = argument;

	(void) umask(0077);
	yield_to_member();
	(void) setenv("PGUSER", test->superuser, 1);
	for (int i = 0; i < test->stanza.n_repositories; i++)
	{
		ctl_empty_directory(test->directory, NULL);
		if (!test_repository(test, test->stanza.repositories[i].key))
			return CTL_FAILED;
	}
	test->progress->step = CTL_TEST_DONE;
	return CTL_OK;
}

/* Puts this process and its children last for the processor and the disk, and first for the OOM killer. */
static void
yield_to_member(void)
{
	FILE	   *score = fopen("/proc/self/oom_score_adj", "w");

	if (score != NULL)
	{
		fputs("1000", score);
		fclose(score);
	}
	(void) setpriority(PRIO_PROCESS, 0, Max(getpriority(PRIO_PROCESS, 0), NICENESS));
	(void) syscall(SYS_ioprio_set, IO_OF_PROCESS, 0, IO_PRIORITY);

	/* a postmaster would give its children another score */
	(void) unsetenv("PG_OOM_ADJUST_FILE");

	/* an asynchronous fetch would outlast the server */
	(void) setenv("PGBACKREST_ARCHIVE_ASYNC", "n", 1);
	(void) setenv("PGBACKREST_PROCESS_MAX", "1", 1);
	(void) setenv("PGBACKREST_LOG_LEVEL_FILE", "off", 1);
}

/* Tests one repository's backup, with only its own WAL.  Returns false after an error message. */
static bool
test_repository(const CtlRestoreTest *test, int repository)
{
	CtlTestProgress *progress = test->progress;
	CtlReplay	replay = {
		.directory = psprintf("%s/" CTL_TEST_DATA, test->directory), .spool = psprintf("%s/spool", test->directory),
		.tablespaces = psprintf("%s/tablespaces", test->directory)
	};
	const char *settings = psprintf("%s/postgresql.conf", replay.directory);
	int64		began = ctl_now_ms();

	progress->step = CTL_TEST_PLAN;
	progress->repository = repository;
	progress->backup[0] = '\0';
	(void) setenv("PGBACKREST_REPO", psprintf("%d", repository), 1);
	if (!plan(test, repository, &replay.recovery))
		return false;
	strlcpy(progress->backup, replay.recovery.backup->label, sizeof(progress->backup));

	/* replay may overwrite such a page, but not on the way to each target */
	progress->step = CTL_TEST_MARKS;
	if (replay.recovery.backup->is_damaged)
		return ctl_fail("pgBackRest has found invalid pages while it took backup %s", progress->backup);
	progress->step = CTL_TEST_FETCH;
	if (!ctl_fetch_backup(&replay) || !ctl_configure_scratch(&replay, test->libraries, test->member) ||
		!ctl_write_file(settings, psprintf("%s" SETTINGS, ctl_read_or_exit(settings)), 0600))
		return false;
	progress->step = CTL_TEST_REPLAY;
	if (!ctl_replay_archive(&replay) || !check_position(replay.connection, test->target.lsn))
		return false;
	if (ctl_now_ms() - began >= progress->restore_ms)
	{
		progress->restore_ms = ctl_now_ms() - began;
		strlcpy(progress->slowest, progress->backup, sizeof(progress->slowest));
	}
	return check_data(progress, &replay);
}

/* Plans the recovery as if there were no other repository.  Returns false after an error message. */
static bool
plan(const CtlRestoreTest *test, int repository, CtlRecovery *recovery)
{
	const CtlStanza *all = &test->stanza;
	const CtlBackup *last = ctl_last_backup(all, repository, false);
	CtlStanza  *one = memcpy(pg_malloc(sizeof(CtlStanza)), all, sizeof(CtlStanza));
	CtlTarget	target = test->target;

	one->n_repositories = one->n_databases = one->n_backups = 0;
	one->repositories = NULL;
	one->databases = NULL;
	one->backups = NULL;
	ctl_append(one->repositories, one->n_repositories, (CtlRepositoryStatus) {.key = repository});
	for (int i = 0; i < all->n_databases; i++)
		if (all->databases[i].repository == repository)
			ctl_append(one->databases, one->n_databases, all->databases[i]);
	for (int i = 0; i < all->n_backups; i++)
		if (all->backups[i].repository == repository)
			ctl_append(one->backups, one->n_backups, all->backups[i]);

	/* the plan would avoid that backup, and so hide its damage */
	if (last != NULL && last->is_damaged)
		target.backup = last->label;
	return ctl_plan_recovery(recovery, one, &target, false) &&
		(strcmp(recovery->database->system_id, test->system_id) == 0 ||
		 ctl_fail("backup %s is of another database", recovery->backup->label));
}

/* Checks that replay has reached the target, which may lie behind the header of the next page. */
static bool
check_position(PGconn *connection, uint64 target)
{
	const char *end = ctl_value_or_empty(run_sql(connection, "SELECT pg_last_wal_replay_lsn() - '0/0'"));

	return strtoull(end, NULL, 10) + PAGE_HEADER_BOUND >= target || ctl_fail("recovery has ended before its target");
}

/* Runs pg_amcheck, stops the server, and checks the mirror and all pages.  Returns false after an error. */
static bool
check_data(CtlTestProgress *progress, CtlReplay *replay)
{
	PGconn	   *connection = replay->connection;
	char	   *amcheck = ctl_find_program("pg_amcheck");

	progress->step = CTL_TEST_AMCHECK;
	progress->has_run_checksums = strcmp(ctl_value_or_empty(run_sql(connection, "SHOW data_checksums")), "on") == 0;
	progress->has_run_amcheck = access(amcheck, X_OK) == 0 &&
		PQntuples(run_sql(connection, "SELECT FROM pg_available_extensions WHERE name = 'amcheck'")) > 0;
	if (!progress->has_run_amcheck)
	{
		pg_log_warning("tables and indexes are not checked, because pg_amcheck or the extension \"amcheck\" is missing");
		pg_log_warning_hint("Install PostgreSQL's client programs and contrib modules.");
	}
	else
	{
		ctl_progress("Checking all tables and B-tree indexes ...\n");
		prepare_databases(connection);
		if (ctl_run(CTL_WORDS(amcheck, "--host", PQhost(connection), "--port", PQport(connection), "--no-password", "--all",
							  "--install-missing", "--on-error-stop"), CTL_LONG_WORK) != 0)
			return ctl_fail("the check by pg_amcheck has failed");
	}
	PQfinish(connection);
	if (ctl_end_child(&replay->postmaster, SIGTERM) != 0)
		return ctl_fail("could not shut down the scratch server");

	progress->step = CTL_TEST_MIRROR;
	if (!ctl_check_mirror(replay->directory))
		return false;
	progress->step = progress->has_run_checksums || progress->has_run_amcheck ?
		CTL_TEST_CHECKSUMS : CTL_TEST_LACKS_TOOLS;
	if (!progress->has_run_checksums)
	{
		ctl_progress("The database has no data checksums to verify.\n");
		return progress->has_run_amcheck;
	}
	ctl_progress("Verifying the checksums of all pages ...\n");
	return ctl_run_quietly(CTL_WORDS(ctl_find_program("pg_checksums"), "--check", "--pgdata", replay->directory), CTL_LONG_WORK) == 0 ||
		ctl_fail("the check by pg_checksums has failed");
}

/*
 * Removes what would stop pg_amcheck, or run the users' code: closed databases, the settings of roles and
 * databases, the locks of prepared transactions, event triggers, and an old version of its extension.
 * Exits if that fails.
 */
static void
prepare_databases(PGconn *connection)
{
	PGresult   *names;

	PQclear(run_sql(connection, "DELETE FROM pg_db_role_setting"));
	names = run_sql(connection, "UPDATE pg_database SET datallowconn = true"
					" WHERE datname <> 'template0' AND datconnlimit <> -2 RETURNING datname");
	for (int i = 0; i < PQntuples(names); i++)
	{
		PGconn	   *database = ctl_connect_string(ctl_database_conninfo(connection, PQgetvalue(names, i, 0), ""));
		PGresult   *rollbacks;

		ctl_exit_unless(database != NULL);
		rollbacks = run_sql(database, "SELECT format('ROLLBACK PREPARED %L', gid) FROM pg_prepared_xacts"
							" WHERE database = current_database()");
		for (int j = 0; j < PQntuples(rollbacks); j++)
			PQclear(run_sql(database, PQgetvalue(rollbacks, j, 0)));
		PQclear(rollbacks);
		PQclear(run_sql(database, "UPDATE pg_event_trigger SET evtenabled = 'D'"));
		PQclear(run_sql(database, "SET client_min_messages = warning"));
		PQclear(run_sql(database, "DROP EXTENSION IF EXISTS amcheck CASCADE"));
		PQfinish(database);
	}
	PQclear(names);
}

static PGresult *
run_sql(PGconn *connection, const char *sql)
{
	return ctl_query(connection, sql, 0, NULL, CTL_OR_EXIT);
}
