/*-------------------------------------------------------------------------
 *
 * test_command.c
 *	  pgraftctl restore-test: decides whether a test runs here, and reports its outcome to the health check.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/test_command.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>
#include <unistd.h>

#include "pgraft/restore_test_keys.h"

#include "cli/cli.h"
#include "cluster/search.h"
#include "restore/test.h"
#include "server/server.h"

#define DEFAULT_DAYS CppAsString2(PGRAFT_TEST_DEFAULT_DAYS)

#define LAST_PROOF "encode(sha256(convert_to(coalesce(pgraft_kv_get('" PGRAFT_TEST_PASSED_KEY "'), ''), 'UTF8')), 'hex')"
#define FORGET_SKIPS "pgraft_kv_delete_prefix('" PGRAFT_TEST_SKIPPED_PREFIX "')"

static int	run_command(CtlOptions *options);
static void expect_tests(PGconn *connection);
static int	decline_on_member(const CtlRestoreTest *test);
static int	decline_second_test(void);
static int	run_test(CtlRestoreTest *test, int timeout_seconds);
static const char *choose_target(CtlRestoreTest *test, int timeout_seconds);
static int	conclude(const CtlRestoreTest *test);
static bool has_expired(const CtlTestProgress *progress);
static int	pass(const CtlRestoreTest *test);
static int	fail(const CtlRestoreTest *test, const char *cause);
static int	skip(const CtlRestoreTest *test, const char *reason);
static const char *describe_place(const CtlRestoreTest *test);
static bool record(const CtlRestoreTest *test, const char *sql, const char *value);

static const char *chosen_directory = NULL;
static bool is_scheduled = false;
static int	max_age_days = 0;
static bool turns_off = false;

/* It takes the outcome if the user's server has stopped meanwhile. */
static PGconn *primary = NULL;

/* The last proof when this test began */
static const char *earlier_proof = "";

static const CtlOption directory_option = {
	.name = "directory", .argument = "DIR",
	.text = "restore below this directory, and not beside the data directory",
	.kind = CTL_VALUE_PATH, .variable = &chosen_directory
};

static const CtlOption scheduled_option = {
	.name = "scheduled",
	.text = "do nothing on the primary or beside another test, and let health expect further tests",
	.kind = CTL_VALUE_FLAG, .variable = &is_scheduled
};

static const CtlOption age_option = {
	.name = "max-age", .argument = "DAYS",
	.text = "from now on, the age at which the last proof is overdue (at first " DEFAULT_DAYS ")",
	.kind = CTL_VALUE_NUMBER, .maximum = 10000, .variable = &max_age_days
};

static const CtlOption off_option = {
	.name = "off",
	.text = "run no test, and make health forget all earlier ones",
	.kind = CTL_VALUE_FLAG, .variable = &turns_off
};

const CtlCommand ctl_cmd_restore_test = {
	.name = "restore-test",
	.group = CTL_GROUP_SERVER,
	.summary = "prove that the newest backup can be restored",
	.details = "Restores the newest backup of each pgBackRest repository into a scratch server, replays the archive up to "
	"the present, checks the data with `pg_amcheck` and `pg_checksums`, and removes it all.  The outcome goes to the health "
	"check `restore test`.  The exit status is 1 if the test fails, and 3 if it is skipped.\n"
	"Run it as the server's user on a standby's machine, where it gives up if that member, the disk or the memory is needed.  "
	"With `--host` and `--directory`, it runs on another machine.  It needs a superuser's login on the primary.",
	.example = "restore-test",
	.see = "[test the backups](../operate/backups.md#test-the-backups)",
	.options = {CTL_OPTS_CONNECTION, &directory_option, &scheduled_option, &age_option, &off_option,
	&ctl_opt_timeout},
	.run = run_command
};

static int
run_command(CtlOptions *options)
{
	CtlRestoreTest test = {.connection = ctl_connect_to_cluster(options)};
	const char *host = PQhost(test.connection);
	int			lock;
	int			code;

	ctl_exit_unless(ctl_check_superuser(test.connection));
	if (turns_off)
	{
		PQclear(ctl_query(test.connection, "SELECT pgraft_kv_delete_prefix('" PGRAFT_TEST_PREFIX "')", 0, NULL, CTL_OR_EXIT));
		printf("Health no longer expects restore tests.  Also remove their schedule.\n");
		return CTL_OK;
	}
	if (!ctl_check_not_root())
		return CTL_USAGE;
	if (options->connects_locally || host[0] == '/' || (chosen_directory == NULL && ctl_is_loopback(host)))
		test.member = ctl_local_directory(test.connection);
	else if (chosen_directory == NULL)
		return ctl_wrong_usage("a test on a machine without a member needs option --directory");
	if (is_scheduled || max_age_days != 0)
		expect_tests(test.connection);
	if (test.member != NULL && (code = decline_on_member(&test)) >= 0)
		return code;
	if (test.member != NULL && !ctl_clear_abandoned_test(test.member))
		return decline_second_test();

	test.directory = ctl_test_directory(test.member, chosen_directory);
	ctl_end_on_signals();
	if ((lock = ctl_open_test_directory(test.directory, test.member)) < 0)
	{
		if (errno == EWOULDBLOCK)
			return decline_second_test();
		pg_log_error("could not use directory \"%s\": %m", test.directory);
		return skip(&test, "its directory could not be created");
	}
	code = run_test(&test, options->timeout_seconds);
	ctl_close_test_directory(test.directory, lock);
	if (test.member != NULL)
		(void) ctl_clear_abandoned_test(test.member);
	return code;
}

/* Turns the check for overdue tests on, or changes its age. */
static void
expect_tests(PGconn *connection)
{
	const char *parameters[] = {
		max_age_days != 0 ? psprintf("%d", max_age_days) : NULL, psprintf(INT64_FORMAT, (int64) time(NULL))
	};

	PQclear(ctl_read(connection, "SELECT pgraft_kv_put(key, concat_ws(' ', coalesce($1, '" DEFAULT_DAYS "'),"
					 " coalesce(nullif(split_part(old, ' ', 2), ''), $2)))"
					 " FROM concat('" PGRAFT_TEST_SCHEDULE_KEY "') key, pgraft_kv_get(key) old WHERE $1 IS NOT NULL OR old IS NULL",
					 2, parameters, CTL_OR_EXIT));
}

/* Returns the exit code if the member is no standby, and otherwise -1. */
static int
decline_on_member(const CtlRestoreTest *test)
{
	PGresult   *row = ctl_read(test->connection, "SELECT pg_is_in_recovery(), count(*) > 0 FROM pg_stat_pgraft_members"
							   " WHERE role <> 'witness' AND NOT is_self", 0, NULL, CTL_OR_EXIT);

	if (PQgetvalue(row, 0, 0)[0] == 't' && !ctl_is_witness(test->member))
		return -1;
	if (PQgetvalue(row, 0, 1)[0] != 't')
		return skip(test, "the cluster had no standby");
	if (is_scheduled)
	{
		printf("This member is not a standby.  It runs no restore test.\n");
		return CTL_OK;
	}
	pg_log_error("this member is not a standby");
	pg_log_error_hint("Run the command on a standby's machine, or on another machine with --host and --directory.");
	return CTL_FAILED;
}

/* Returns the exit code of a call that has found another test at work. */
static int
decline_second_test(void)
{
	if (is_scheduled)
		printf("Nothing to do: another restore test is running.\n");
	else
		pg_log_error("another restore test is running");
	return is_scheduled ? CTL_OK : CTL_FAILED;
}

/*
 * Runs the test, and returns the exit code.  The cluster's lock comes after the checks, so that a standby
 * without room leaves the test to another one.
 */
static int
run_test(CtlRestoreTest *test, int timeout_seconds)
{
	const char *reason = ctl_find_member_need(test);
	int			code;

	if (reason != NULL)
		return skip(test, reason);
	earlier_proof = ctl_value_or_empty(ctl_read(test->connection, "SELECT " LAST_PROOF, 0, NULL, CTL_OR_EXIT));
	test->stanza = ctl_read_stanza(NULL);
	if (ctl_end_requested)
		return skip(test, "it was interrupted");
	if (test->stanza.error != NULL)
	{
		ctl_explain_repository(PG_LOG_ERROR, PGRAFT_REPOSITORY_UNAVAILABLE, &test->stanza);
		return fail(test, "a repository could not be read");
	}
	if (test->stanza.n_backups == 0)
		return fail(test, "there was no backup");
	if ((reason = ctl_find_test_room(test)) != NULL)
		return skip(test, reason);
	if (!ctl_lock_test(test))
		return decline_second_test();

	reason = choose_target(test, timeout_seconds);
	if (reason == NULL)
		reason = ctl_guard_test(test);

	/* the room is needed now, and a report can take long */
	(void) ctl_empty_test_directory(test->directory);
	code = reason != NULL ? skip(test, reason) : conclude(test);
	ctl_unlock_test(test);
	return code;
}

/*
 * Lets the primary commit and archive, so that even an idle cluster has a recent commit before the target.
 * That is later than all backups of the stanza.  Returns why this was not possible, or NULL.
 */
static const char *
choose_target(CtlRestoreTest *test, int timeout_seconds)
{
	CtlSearch	search = ctl_search_from(test->connection);
	CtlSearchResult result;
	PGresult   *row = NULL;
	uint32		high;
	uint32		low;

	search.need = CTL_NEEDS_SUPERUSER;
	if ((result = ctl_search_primary(&search)) == CTL_PRIMARY_IN_DOUBT)
	{
		pg_log_error("%s", search.doubt);
		pg_log_error_hint("Let a superuser log in to all members with PGUSER and ~/.pgpass.");
		return "no superuser could log in to the primary";
	}
	if (result != CTL_PRIMARY_FOUND)
		return "the cluster had no primary";
	ctl_close_at_exit(primary = search.connection);
	if (ctl_succeeded(ctl_query(primary, "SELECT set_config('synchronous_commit', 'local', true), pg_current_xact_id()", 0, NULL, NULL)))
		row = ctl_query(primary, "SELECT lsn, left(pg_walfile_name(lsn), 8), (pg_control_system()).system_identifier,"
						" current_setting('shared_preload_libraries') FROM pg_current_wal_insert_lsn() lsn", 0, NULL, NULL);
	if (row == NULL || sscanf(PQgetvalue(row, 0, 0), "%X/%X", &high, &low) != 2)
		return "the primary did not answer";
	test->target.lsn = (uint64) high << 32 | low;
	test->target.timeline = (int) strtol(PQgetvalue(row, 0, 1), NULL, 16);
	test->system_id = psprintf("%llu", strtoull(PQgetvalue(row, 0, 2), NULL, 10));
	test->libraries = PQgetvalue(row, 0, 3);
	test->superuser = pg_strdup(PQuser(primary));
	return ctl_consult_primary(primary, &test->target, timeout_seconds) ? NULL :
		"the primary had not archived its newest commits";
}

/* Reports how the worker has ended.  Returns the exit code. */
static int
conclude(const CtlRestoreTest *test)
{
	static const char *const causes[] = {
		[CTL_TEST_MARKS] = "has pages with wrong checksums",
		[CTL_TEST_FETCH] = "could not be restored",
		[CTL_TEST_REPLAY] = "could not be recovered up to the present",
		[CTL_TEST_AMCHECK] = "did not pass pg_amcheck",
		[CTL_TEST_MIRROR] = "has a damaged mirror of the key-value store",
		[CTL_TEST_CHECKSUMS] = "did not pass pg_checksums"
	};
	const CtlTestProgress *progress = test->progress;

	if (progress->step == CTL_TEST_DONE)
		return pass(test);
	if (progress->step == CTL_TEST_LACKS_TOOLS)
		return skip(test, "pg_amcheck was missing, and the database has no checksums");
	if (progress->step == CTL_TEST_PLAN)
		return fail(test, psprintf("repository %d had no backup with all WAL up to the present", progress->repository));
	if (progress->step <= CTL_TEST_REPLAY && has_expired(progress))
		return skip(test, "the backup expired meanwhile");
	return fail(test, psprintf("backup %s of repository %d %s", progress->backup, progress->repository, causes[progress->step]));
}

/* Returns whether the backup of a test is known to be gone from its repository. */
static bool
has_expired(const CtlTestProgress *progress)
{
	CtlStanza	stanza = ctl_read_stanza(NULL);

	for (int i = 0; i < stanza.n_backups; i++)
		if (stanza.backups[i].repository == progress->repository &&
			strcmp(stanza.backups[i].label, progress->backup) == 0)
			return false;
	return stanza.error == NULL && ctl_last_backup(&stanza, progress->repository, false) != NULL;
}

/* These three print and record an outcome, and return the exit code. */
static int
pass(const CtlRestoreTest *test)
{
	const CtlTestProgress *progress = test->progress;
	const char *tools = !progress->has_run_checksums ? "pg_amcheck" :
		progress->has_run_amcheck ? "pg_amcheck and pg_checksums" : "pg_checksums";
	const char *proven = "";

	for (int i = 0; i < test->stanza.n_repositories; i++)
	{
		const CtlBackup *full = ctl_last_backup(&test->stanza, test->stanza.repositories[i].key, true);

		if (full != NULL)
			proven = psprintf("%s%d %s\n", proven, full->repository, full->label);
	}
	ctl_progress("The restore test has passed.  Backup %s was restored in %.1f s, and checked by %s.\n", progress->slowest,
				 (double) progress->restore_ms / 1000, tools);
	return record(test, "SELECT pgraft_kv_put('" PGRAFT_TEST_PROVEN_KEY "', $1)", proven) &&
		record(test, "SELECT pgraft_kv_put('" PGRAFT_TEST_PASSED_KEY "', $1), pgraft_kv_delete('" PGRAFT_TEST_FAILED_KEY "'), " FORGET_SKIPS,
			   psprintf(INT64_FORMAT " " INT64_FORMAT " %s %s", (int64) time(NULL), progress->restore_ms,
						progress->slowest, tools)) ? CTL_OK : CTL_UNKNOWN;
}

static int
fail(const CtlRestoreTest *test, const char *cause)
{
	pg_log_error("the restore test has failed: %s", cause);

	/*
	 * a repository is read without the lock, so another test may have passed
	 * meanwhile
	 */
	(void) record(test, psprintf("SELECT pgraft_kv_put('" PGRAFT_TEST_FAILED_KEY "', $1), " FORGET_SKIPS
								 " WHERE " LAST_PROOF " = '%s'", earlier_proof),
				  psprintf("on %s: %s", describe_place(test), cause));
	return CTL_FAILED;
}

static int
skip(const CtlRestoreTest *test, const char *reason)
{
	pg_log_warning("the restore test was skipped, because %s", reason);
	(void) record(test, psprintf("SELECT pgraft_kv_put(key, coalesce(substring(pgraft_kv_get(key), '^[0-9]{1,9}')::int, 0) + 1 || ' ' || $1)"
								 " FROM concat('" PGRAFT_TEST_SKIPPED_PREFIX "%d') key",
								 test->member != NULL ? ctl_number_of(ctl_read_member_id(test->member)) : 0),
				  psprintf("on %s, because %s", describe_place(test), reason));
	return CTL_UNKNOWN;
}

static const char *
describe_place(const CtlRestoreTest *test)
{
	char		host[64] = "";

	(void) gethostname(host, sizeof(host) - 1);
	return test->member != NULL ? psprintf("member %s", ctl_read_member_id(test->member)) : psprintf("host %s", host);
}

/* Changes the store through the user's server, or else the primary.  Returns false after a warning. */
static bool
record(const CtlRestoreTest *test, const char *sql, const char *value)
{
	PGconn	   *const connections[] = {test->connection, primary};

	ctl_end_requested = false;
	for (size_t i = 0; i < lengthof(connections) && connections[i] != NULL; i++)
	{
		ctl_reset(connections[i]);
		if (ctl_succeeded(ctl_try_query(connections[i], sql, 1, &value, CTL_LONG_SECONDS)))
			return true;
	}
	pg_log_warning("could not report the outcome to the health check: %s", ctl_reason(test->connection));
	return false;
}
