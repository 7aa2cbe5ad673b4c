/*-------------------------------------------------------------------------
 *
 * expiry.c
 *	  Applies the retention, but never at the cost of the last good backup.
 *
 * pgBackRest's own expiry counts backups whatever they are like, so the job turns it off.  README.md has the
 * rules as a table.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/expiry.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "datatype/timestamp.h"

#include "pgraft/clocks.h"
#include "pgraft/restore_test_keys.h"

#include "cluster/cluster.h"
#include "repository/repository.h"
#include "util/spawn.h"

/* A clock that is less ahead hardly shortens a retention, which counts days. */
#define FAST_SECONDS (10 * SECS_PER_MINUTE)

/* The Unix time by the majority's clocks.  Release 1.6 has only the server's own. */
#define CLUSTER_TIME \
	"coalesce(nullif(current_setting('pgraft.cluster_time', true), '')::bigint, extract(epoch FROM now())::bigint)"

/* Returns the proven backups while tests are scheduled, and the last proof is not overdue. */
#define READ_PROVEN \
	"SELECT pgraft_kv_get('" PGRAFT_TEST_PROVEN_KEY "') WHERE " CLUSTER_TIME " <" \
	" substring(pgraft_kv_get('" PGRAFT_TEST_PASSED_KEY "'), '^[0-9]+')::numeric +" \
	" substring(pgraft_kv_get('" PGRAFT_TEST_SCHEDULE_KEY "'), '^[0-9]+')::numeric * " CppAsString2(SECS_PER_DAY)

/* The backups of one repository, as its retention sees them. */
typedef struct Retention
{
	int			repository;
	const CtlBackup **full;		/* the oldest first */
	int			n_full;
	int			n_surplus;		/* how many of them pgBackRest would expire */
	const CtlBackup *proven;	/* one of those that a restore test has
								 * proven, or NULL */
	bool		counts_days;
	bool		has_invalid_pages;	/* in the newest backup, or newest full
									 * one */
} Retention;

static Retention read_retention(PGconn *primary, const CtlStanza *stanza, int repository);
static CtlExpiry expire(PGconn *primary, const CtlStanza *stanza, const Retention *retention,
						const CtlPrimaryWal *wal, bool is_trusted);
static bool has_fast_clock(PGconn *primary);
static bool has_failed_verification(const Retention *retention, const CtlPrimaryWal *wal);
static CtlExpiry expire_one_by_one(const Retention *retention);
static bool apply_retention(int repository);
static bool run_expire(int repository, char *const *arguments);
static const char *option_of(int repository, const char *name, const char *fallback);
static bool expires_automatically(void);

bool
ctl_expire_surplus(PGconn *primary, const CtlStanza *stanza, const CtlPrimaryWal *wal)
{
	bool		has_expired = false;

	for (int i = 0; i < stanza->n_repositories; i++)
	{
		int			key = stanza->repositories[i].key;
		Retention	retention = read_retention(primary, stanza, key);
		int			n_expiring = retention.n_surplus - (retention.proven != NULL);

		if (option_of(key, "retention-full", NULL) == NULL)
		{
			pg_log_warning("repo%d has no retention, so its backups and WAL never expire", key);
			pg_log_warning_hint("Set pgBackRest's option \"repo%d-retention-full\".", key);
		}

		/* by days, one backup becomes surplus between any two jobs */
		if (expires_automatically() && n_expiring > (retention.counts_days ? 1 : 0))
			has_expired |= expire(primary, stanza, &retention, wal, false) == CTL_EXPIRED;
	}
	return has_expired;
}

CtlExpiry
ctl_expire_after_backup(PGconn *primary, const CtlStanza *stanza, int repository, const CtlPrimaryWal *wal)
{
	Retention	retention = read_retention(primary, stanza, repository);
	const CtlBackup *newest = ctl_last_backup(stanza, repository, false);
	int			n = retention.n_full;

	if (!expires_automatically() || n == 0)
		return CTL_EXPIRY_HELD;
	return expire(primary, stanza, &retention, wal, newest->is_full && n - retention.n_surplus > 1 &&
				  !ctl_is_damaged(retention.full[n - 2], wal));
}

bool
ctl_expire_keeping(int repository, const char *label, int n_kept)
{
	return run_expire(repository,
					  CTL_WORDS(psprintf("--repo%d-retention-full=%d", repository, n_kept),
								psprintf("--repo%d-retention-full-type=count", repository),
								psprintf("--reset-repo%d-retention-diff", repository),
								psprintf("--reset-repo%d-retention-archive", repository),
								psprintf("--reset-repo%d-retention-archive-type", repository),
								label != NULL ? "--set" : NULL, label));
}

/* By days, pgBackRest keeps one backup that is older than the retention. */
static Retention
read_retention(PGconn *primary, const CtlStanza *stanza, int repository)
{
	const char *proven = ctl_value_or_empty(ctl_read(primary, READ_PROVEN, 0, NULL, CTL_OR_EXIT));
	int			limit = ctl_number_of(option_of(repository, "retention-full", "0"));
	Retention	retention = {
		.repository = repository,
		.counts_days = strcmp(option_of(repository, "retention-full-type", "count"), "time") == 0
	};

	for (int i = 0; i < stanza->n_backups; i++)
	{
		const CtlBackup *backup = &stanza->backups[i];

		if (backup->repository != repository || !backup->is_full)
			continue;
		if (limit > 0 && retention.counts_days &&
			backup->stop_time < time(NULL) - (time_t) limit * SECS_PER_DAY)
			retention.n_surplus = retention.n_full;
		ctl_append(retention.full, retention.n_full, backup);
	}
	if (limit > 0 && !retention.counts_days)
		retention.n_surplus = Max(retention.n_full - limit, 0);
	for (int i = 0; i < retention.n_surplus; i++)
		if (ctl_has_line(proven, psprintf("%d %s", repository, retention.full[i]->label)))
			retention.proven = retention.full[i];
	retention.has_invalid_pages = retention.n_full > 0 &&
		(retention.full[retention.n_full - 1]->is_damaged ||
		 ctl_last_backup(stanza, repository, false)->is_damaged);
	return retention;
}

/* Expires what it may, in a repository with a full backup.  With is_trusted, the newest is not read again. */
static CtlExpiry
expire(PGconn *primary, const CtlStanza *stanza, const Retention *retention, const CtlPrimaryWal *wal,
	   bool is_trusted)
{
	const CtlBackup *newest = retention->full[retention->n_full - 1];
	int			n_expiring = retention->n_surplus - (retention->proven != NULL);
	CtlRecoverability answer = CTL_RECOVERABLE;

	if (has_fast_clock(primary))
		return CTL_EXPIRY_HELD;
	if (retention->has_invalid_pages)
		return expire_one_by_one(retention);

	/* these options expire backups and WAL although no full backup is surplus */
	if (n_expiring > 0 || option_of(retention->repository, "retention-archive", NULL) != NULL ||
		option_of(retention->repository, "retention-diff", NULL) != NULL)
	{
		answer = ctl_is_same_database(ctl_database_of(stanza, newest), &wal->database) &&
			ctl_backup_is_in_history(newest, wal->history) ?
			ctl_check_recoverable(stanza, newest, wal, 0) : CTL_UNRECOVERABLE;
		if (answer == CTL_RECOVERABLE &&
			((n_expiring > 0 && !is_trusted) || has_failed_verification(retention, wal)))
			answer = ctl_verify_backup(primary, stanza, newest);
	}
	if (answer == CTL_RECOVERABLE && retention->proven != NULL)
		return expire_one_by_one(retention);
	if (answer == CTL_RECOVERABLE)
		return apply_retention(retention->repository) ? CTL_EXPIRED : CTL_EXPIRY_FAILED;
	pg_log_warning("keeping the older backups of repository %d, because backup %s %s", retention->repository, newest->label,
				   answer == CTL_UNRECOVERABLE ? "is damaged or cannot be recovered up to the present" : "could not be checked");
	return answer == CTL_UNRECOVERABLE ? CTL_EXPIRY_HELD : CTL_EXPIRY_FAILED;
}

/* Returns true after a warning if this machine's clock would make backups look older than they are. */
static bool
has_fast_clock(PGconn *primary)
{
	const char *shown = ctl_value(ctl_read(primary, "SELECT " CLUSTER_TIME, 0, NULL, CTL_OR_EXIT));
	int64		offset = time(NULL) - strtoi64(shown, NULL, 10);
	char		words[PGRAFT_CLOCK_OFFSET_SIZE];

	if (offset < FAST_SECONDS)
		return false;
	pg_log_warning("keeping all backups, because this machine's clock is %s the cluster's", pgraft_format_clock_offset(offset, words));
	pg_log_warning_hint("Correct the clock that is wrong: see \"%s status\".", ctl_program());
	return true;
}

/* Returns whether the last verification in a repository has failed. */
static bool
has_failed_verification(const Retention *retention, const CtlPrimaryWal *wal)
{
	for (int i = 0; i < retention->n_full; i++)
		if (!retention->full[i]->is_damaged && ctl_is_damaged(retention->full[i], wal))
			return true;
	return false;
}

/*
 * Expires the surplus backups, except for the proven one.  While new backups have invalid pages, it expires
 * only such ones, or each job would add one until the repair.  The others keep their WAL.
 */
static CtlExpiry
expire_one_by_one(const Retention *retention)
{
	int			n_kept = retention->n_full;

	for (int i = 0; i < retention->n_surplus; i++)
	{
		const char *label = retention->full[i]->label;

		if (retention->full[i] == retention->proven)
			ctl_progress("Keeping backup %s of repository %d, which the last restore test has proven.\n", label,
						 retention->repository);
		else if (retention->has_invalid_pages && !retention->full[i]->is_damaged)
			pg_log_warning("keeping backup %s of repository %d, because later ones are damaged", label, retention->repository);
		else if (!ctl_expire_keeping(retention->repository, label, --n_kept))
			return CTL_EXPIRY_FAILED;
	}
	return n_kept < retention->n_full ? CTL_EXPIRED : CTL_EXPIRY_HELD;
}

/* Runs the expiry that pgBackRest runs after a backup, which also has the options of "[global:backup]". */
static bool
apply_retention(int repository)
{
	static const char *const names[] = {
		"retention-full", "retention-full-type", "retention-diff", "retention-archive", "retention-archive-type",
		"retention-history"
	};
	char	   *arguments[lengthof(names) + 1] = {NULL};
	int			n = 0;

	for (size_t i = 0; i < lengthof(names); i++)
	{
		const char *value = option_of(repository, names[i], NULL);

		if (value != NULL)
			arguments[n++] = psprintf("--repo%d-%s=%s", repository, names[i], value);
	}
	return run_expire(repository, arguments);
}

/* Returns false after a warning. */
static bool
run_expire(int repository, char *const *arguments)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT};

	if (ctl_run_watched(&child, ctl_more_arguments(ctl_pgbackrest(repository, CTL_WORDS("expire")), arguments),
						CTL_PATIENT) == 0)
		return true;
	pg_log_warning("could not expire backups of repository %d", repository);
	pg_log_warning_detail("%s", ctl_trim(child.text.data, child.text.len));
	return false;
}

static const char *
option_of(int repository, const char *name, const char *fallback)
{
	const char *option = psprintf("repo%d-%s", repository, name);
	const char *value = ctl_command_option("backup", option);

	if (value == NULL)
		value = ctl_command_option("expire", option);
	return value != NULL ? value : fallback;
}

static bool
expires_automatically(void)
{
	const char *value = ctl_command_option("backup", "expire-auto");

	return value == NULL || strcmp(value, "y") == 0;
}
