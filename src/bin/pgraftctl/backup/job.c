/*-------------------------------------------------------------------------
 *
 * job.c
 *	  pgraftctl backup: saves the dump, backs up to each repository, and reports to the health check.
 *
 * Each member runs it at the same time, so that it works wherever the primary is.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/backup/job.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "datatype/timestamp.h"

#include "pgraft/backup_keys.h"

#include "backup/backup.h"
#include "cli/cli.h"
#include "cluster/cluster.h"
#include "dump/dump.h"
#include "repository/repository.h"

#define DEFAULT_MAX_AGE "26"

/* Only a full backup ends the finding about a failed full one. */
#define RECORD_OUTCOME \
	"SELECT pgraft_kv_put(key, $1) FROM (VALUES ('" PGRAFT_BACKUP_FAILED_KEY "')) v (key)" \
	" WHERE $2 = 'full' OR coalesce(pgraft_kv_get(key), '') NOT LIKE '%full'"

static void run_backup(PGconn *connection, const CtlOptions *options);
static bool is_in_recovery(PGconn *connection);
static void await_other_job(PGconn *connection, const char *directory);
static void begin_monitoring(PGconn *connection);
static bool expire_future(const CtlOptions *options);
static bool back_up(PGconn *connection, const char *directory);
static bool needs_backup(const CtlStanza *stanza, int repository, const CtlPrimaryWal *wal);
static const char *choose_type(const CtlStanza *stanza, int repository, const CtlPrimaryWal *wal);
static void choose_standby(PGconn *connection);
static bool back_up_to(PGconn *connection, int repository, const char *kind);
static int	run_pgbackrest(char *const *argv, const char *from_standby, int timeouts);
static bool accept_backup(PGconn *connection, int repository);
static bool check_result(PGconn *connection, bool warns);
static void record_success(PGconn *connection);
static void record_failure(PGconn *connection);
static void end_job(void);

static const char *type = "full";
static int	max_age_hours = 0;
static bool only_if_needed = false;
static bool expires_future = false;
static const char *server_file = NULL;
static const char *member;
static CtlBackupStandby standby;

/* While this is set, an exit counts as a failure of the job. */
static PGconn *running_job = NULL;
static bool is_blocked = false; /* by a backup from the future */

static const CtlOption type_option = {
	.name = "type", .argument = "TYPE",
	.text = "`full` (the default), `diff` or `incr`",
	.kind = CTL_VALUE_TEXT, .variable = &type, .choices = "full|diff|incr"
};

static const CtlOption age_option = {
	.name = "max-age", .argument = "HOURS",
	.text = "from now on, the age at which the last backup is overdue (at first " DEFAULT_MAX_AGE ")",
	.kind = CTL_VALUE_NUMBER, .maximum = 1000000, .variable = &max_age_hours
};

static const CtlOption needed_option = {
	.name = "if-needed",
	.text = "skip each repository that can recover the cluster up to the present",
	.kind = CTL_VALUE_FLAG, .variable = &only_if_needed
};

static const CtlOption future_option = {
	.name = "expire-future",
	.text = "first list the backups with a date in the future, ask, and remove them",
	.kind = CTL_VALUE_FLAG, .variable = &expires_future
};

static const CtlOption stall_option = {
	.name = "stall-timeout", .argument = "SECONDS",
	.text = "the time without progress after which health reports the job (default: 300); "
	"after " CppAsString2(CTL_PATIENT) " times as long, it gives up",
	.kind = CTL_VALUE_NUMBER, .maximum = 1000000, .variable = &ctl_stall_seconds
};

static const CtlOption server_option = {
	.name = "standby-server", .argument = "FILE",
	.text = "copy a standby if possible; each member runs `pgbackrest server` with a configuration like this one "
	"(default: that of `apply`, if there is one)",
	.kind = CTL_VALUE_TEXT, .variable = &server_file
};

const CtlCommand ctl_cmd_backup = {
	.name = "backup",
	.group = CTL_GROUP_SERVER,
	.summary = "take a backup with pgBackRest, if this member is the primary",
	.details = "Verifies that the repository is this cluster's, saves the dump, and takes a backup in each repository of "
	"pgBackRest's stanza `main` or `$PGBACKREST_STANZA`.  It applies the retention afterwards, and a lowered one first, "
	"but never expires the last good backup.  A damaged backup fails the job.  The outcome goes to the health check `backups`.\n"
	"On a standby it does nothing, so schedule it on all members.  Run it as the server's user.",
	.example = "backup --type incr",
	.see = "[take a backup](../operate/backups.md#take-a-backup)",
	.options = {&ctl_opt_local_pgdata, &ctl_opt_local_cluster, &type_option, &age_option, &needed_option,
	&future_option, &stall_option, &server_option, &ctl_opt_yes},
	.run_connected = run_backup
};

static void
run_backup(PGconn *connection, const CtlOptions *options)
{
	const char *directory = ctl_local_directory(connection);
	char	   *lower = pg_strdup(type);

	for (char *at = lower; *at != '\0'; at++)
		*at = (char) pg_ascii_tolower((unsigned char) *at);
	type = lower;
	member = ctl_read_member_id(directory);
	await_other_job(connection, directory);
	if (ctl_is_witness(directory) || is_in_recovery(connection))
	{
		printf("This member is not the primary.  It takes no backup.\n");
		return;
	}
	ctl_exit_unless(ctl_check_superuser(connection));
	begin_monitoring(connection);
	running_job = connection;
	(void) atexit(end_job);
	ctl_end_on_signals();
	ctl_begin_heartbeat(connection, member);
	ctl_exit_unless(ctl_verify_repository(directory) == CTL_OK &&
					(!expires_future || expire_future(options)) && back_up(connection, directory));
	running_job = NULL;
	ctl_end_heartbeat();
}

static bool
is_in_recovery(PGconn *connection)
{
	return ctl_value_or_empty(ctl_read(connection, "SELECT pg_is_in_recovery()", 0, NULL, CTL_OR_EXIT))[0] == 't';
}

/*
 * Takes a lock until this process exits.  A full and an incremental backup can be due at the same time.
 * Exits if the job that has the lock stalls.
 */
static void
await_other_job(PGconn *connection, const char *directory)
{
	const char *path = psprintf("%s/global", directory);
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, CTL_SECONDS(1));
	int			lock = open(path, O_RDONLY | O_CLOEXEC);

	if (lock < 0)
		pg_fatal("could not open directory \"%s\": %m", path);
	for (int n = 0; flock(lock, LOCK_EX | LOCK_NB) != 0; n++)
	{
		int			stalled;

		if (errno != EWOULDBLOCK)
			pg_fatal("could not lock directory \"%s\": %m", path);
		if (n == 0)
			ctl_progress("Waiting for another backup to end ...\n");
		if ((stalled = (int) ctl_find_stalled_job(connection, member)) != 0)
		{
			pg_log_error("another backup job, process %d, makes no progress", stalled);
			pg_log_error_hint("Check the repository's storage, end that job with \"kill %d; kill -CONT %d\", and try again.",
							  stalled, stalled);
			record_failure(connection);
			exit(CTL_FAILED);
		}
		if (!ctl_keep_waiting(&wait))
			exit(CTL_FAILED);
	}
}

/* Turns the health check on.  Until the first success, the age counts from now. */
static void
begin_monitoring(PGconn *connection)
{
	const char *parameters[] = {
		max_age_hours != 0 ? psprintf("%d", max_age_hours) : NULL, psprintf(INT64_FORMAT, (int64) time(NULL))
	};

	PQclear(ctl_read(connection, "SELECT pgraft_kv_put(key, coalesce(given, initial)) FROM (VALUES"
					 " ('" PGRAFT_BACKUP_LAST_KEY "', NULL, $2), ('" PGRAFT_BACKUP_MAX_AGE_KEY "', $1, '" DEFAULT_MAX_AGE "'))"
					 " v (key, given, initial) WHERE given IS NOT NULL OR coalesce(pgraft_kv_get(key), '') = ''",
					 2, parameters, CTL_OR_EXIT));
}

/* Returns false after a message. */
static bool
expire_future(const CtlOptions *options)
{
	CtlStanza	stanza = ctl_read_stanza(NULL);
	bool		succeeded = true;

	for (int i = 0; i < stanza.n_repositories && succeeded; i++)
		succeeded = ctl_expire_future_backups(options, &stanza, stanza.repositories[i].key);
	return succeeded;
}

/*
 * Takes the backups, and records their success.  Returns false after an error message.  Without a new dump,
 * or if a repository fails, the others still get the tables.
 */
static bool
back_up(PGconn *connection, const char *directory)
{
	CtlPrimaryWal wal = ctl_read_primary_wal(connection);
	CtlStanza	stanza = ctl_read_stanza(NULL);
	bool		succeeded = true;
	int			n_taken = 0;

	if (stanza.n_repositories == 0)
		return ctl_check_stanza_available(&stanza) && ctl_fail("pgBackRest has no repository");
	if (ctl_expire_surplus(connection, &stanza, &wal))
		ctl_progress("The backups beyond the retention have expired.\n");
	wal.invalid = ctl_read_primary_wal(connection).invalid;
	for (int i = 0; i < stanza.n_repositories && !ctl_end_requested; i++)
	{
		int			key = stanza.repositories[i].key;

		if (!needs_backup(&stanza, key, &wal))
			continue;
		if (n_taken++ == 0 && !ctl_save_dump(directory, false))
			succeeded = ctl_fail("the backup may lack the current key-value store, settings and rules");
		if (n_taken == 1)
			choose_standby(connection);
		succeeded &= back_up_to(connection, key, choose_type(&stanza, key, &wal)) &&
			accept_backup(connection, key);
	}
	if (ctl_end_requested || !check_result(connection, succeeded) || !succeeded)
		return false;
	if (n_taken > 0)
		record_success(connection);
	printf(n_taken > 0 ? "The backup is complete.\n" : "Nothing to do: the backups can be recovered up to the present.\n");
	return true;
}

static bool
needs_backup(const CtlStanza *stanza, int repository, const CtlPrimaryWal *wal)
{
	return !only_if_needed ||
		ctl_check_recoverable(stanza, ctl_find_newest_backup(stanza, repository, wal), wal,
							  0) != CTL_RECOVERABLE;
}

/* Returns the type of a backup.  None may build on a full one that has failed its verification. */
static const char *
choose_type(const CtlStanza *stanza, int repository, const CtlPrimaryWal *wal)
{
	const CtlBackup *full = ctl_last_backup(stanza, repository, true);

	return ctl_is_damaged(full, wal) && !full->is_damaged ? "full" : type;
}

/* Sets `standby`, if backups are to copy one, and pgBackRest's own configuration lists no second server. */
static void
choose_standby(PGconn *connection)
{
	const char *path = server_file != NULL ? server_file : CTL_BACKUP_SERVER_CONFIGURATION;
	const char *option = ctl_command_option("backup", "backup-standby");
	const char *server;

	if (ctl_command_option("backup", "pg2-path") != NULL)
		return;
	if (server_file == NULL && access(path, F_OK) != 0 && errno == ENOENT)
	{
		if (option != NULL && strcmp(option, "n") != 0)
			pg_log_warning("ignoring pgBackRest's option \"backup-standby\", because its configuration lists no standby");
		return;
	}
	if ((server = ctl_read_input(path)) != NULL)
		standby = ctl_choose_backup_standby(connection, server);
	if (standby.arguments == NULL)
		pg_log_warning("copying the primary, because no standby is available");
}

/* Takes one backup, from the standby or else from the primary.  Returns false after an error message. */
static bool
back_up_to(PGconn *connection, int repository, const char *kind)
{
	char	  **argv = ctl_pgbackrest(repository, CTL_WORDS("backup", "--type", kind, "--no-expire-auto", "--log-level-console=info"));
	int			code = -1;

	if (standby.arguments != NULL)
	{
		ctl_progress("Copying the tables from member %s ...\n", standby.member);
		if (run_pgbackrest(ctl_more_arguments(argv, standby.arguments), "y", CTL_FROM_STANDBY) == 0)
			return true;
		standby.arguments = NULL;
		pg_log_warning("could not back up member %s", standby.member);
	}
	if (!ctl_end_requested && !is_in_recovery(connection))
		code = run_pgbackrest(argv, ctl_command_option("backup", "pg2-path") == NULL ? "n" : NULL, CTL_PATIENT);
	if (code > 0 && !ctl_end_requested)
		is_blocked |= ctl_explain_future_backups(repository);
	return code == 0 || ctl_fail("the backup to repository %d has failed", repository);
}

/* Returns the exit code of a backup.  With NULL, "backup-standby" keeps its value. */
static int
run_pgbackrest(char *const *argv, const char *from_standby, int timeouts)
{
	CtlChild	child = {0};

	/* on the command line, its syntax depends on the version */
	if (from_standby != NULL)
		ctl_pass_variable(&child, "PGBACKREST_BACKUP_STANDBY", from_standby);
	ctl_pass_process_limit(&child, "backup");
	return ctl_run_watched(&child, argv, timeouts);
}

/* Applies the retention.  Returns false after a message if that fails, or the new backup is damaged. */
static bool
accept_backup(PGconn *connection, int repository)
{
	CtlPrimaryWal wal;
	CtlStanza	stanza;
	CtlExpiry	expiry;
	const CtlBackup *backup;

	/* after a switchover, the next job applies it */
	if (is_in_recovery(connection))
		return true;
	wal = ctl_read_primary_wal(connection);
	stanza = ctl_read_stanza(NULL);
	if ((backup = ctl_last_backup(&stanza, repository, false)) == NULL)
		return ctl_check_stanza_available(&stanza) && ctl_fail("repository %d does not list the backup", repository);
	expiry = ctl_expire_after_backup(connection, &stanza, repository, &wal);
	wal.invalid = ctl_read_primary_wal(connection).invalid;
	if (ctl_is_damaged(backup, &wal))
	{
		ctl_explain_damage(PG_LOG_ERROR, backup);
		return false;
	}
	return expiry != CTL_EXPIRY_FAILED || ctl_fail("the backup to repository %d is complete, but older ones have not expired", repository);
}

/* Reports what the repositories hold now.  Returns false if one is of no use. */
static bool
check_result(PGconn *connection, bool warns)
{
	CtlPrimaryWal wal;
	CtlStanza	stanza;
	CtlContents contents;

	/* the next primary checks a backup that ended just before a switchover */
	if (is_in_recovery(connection))
		return true;
	wal = ctl_read_primary_wal(connection);
	stanza = ctl_read_stanza(NULL);
	contents = ctl_check_contents(&stanza, &wal);

	/* after a failed backup, the advice to take one is useless */
	if (warns)
		ctl_warn_of_contents(&contents);
	ctl_report_contents(connection, &contents, NULL);
	return contents.unrecoverable == 0;
}

static void
record_success(PGconn *connection)
{
	const char *now = psprintf(INT64_FORMAT, (int64) time(NULL));
	const char *parameters[] = {"", type};
	const char *failed_standby = standby.member != NULL && standby.arguments == NULL ? standby.member : "";

	PQclear(ctl_read(connection, "SELECT pgraft_kv_put(key, $1) FROM (VALUES ('" PGRAFT_BACKUP_FALLBACK_KEY "')) v (key)"
					 " WHERE coalesce(pgraft_kv_get(key), '') <> $1", 1, &failed_standby, CTL_OR_EXIT));
	PQclear(ctl_read(connection, "SELECT pgraft_kv_put('" PGRAFT_BACKUP_LAST_KEY "', $1)", 1, &now, CTL_OR_EXIT));
	PQclear(ctl_read(connection, RECORD_OUTCOME, 2, parameters, CTL_OR_EXIT));
}

static void
record_failure(PGconn *connection)
{
	const char *parameters[] = {psprintf("%s%s %s", member, is_blocked ? PGRAFT_BACKUP_BLOCKED : "", type), type};

	PQclear(ctl_read(connection, RECORD_OUTCOME, 2, parameters, NULL));
}

/* Runs at exit. */
static void
end_job(void)
{
	ctl_end_requested = false;
	if (running_job == NULL)
		return;
	record_failure(running_job);
	ctl_end_heartbeat();
}
