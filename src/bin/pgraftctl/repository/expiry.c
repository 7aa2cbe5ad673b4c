/*-------------------------------------------------------------------------
 *
 * expiry.c
 *	  Applies a lowered retention before the next backup, for which there may be no room until then.
 *
 * pgBackRest itself expires only after a backup, which is then known to be good.  Here the newest full backup
 * must first prove that.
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

#include "repository/repository.h"
#include "util/spawn.h"

static bool has_surplus(const CtlStanza *stanza, int repository, const CtlBackup **newest);
static bool is_good(const CtlStanza *stanza, const CtlBackup *backup, const CtlPrimaryWal *wal);
static const char *option_of(int repository, const char *name, const char *fallback);

bool
ctl_expire_surplus(const CtlStanza *stanza, const CtlPrimaryWal *wal)
{
	bool		has_expired = false;

	for (int i = 0; i < stanza->n_repositories; i++)
	{
		int			key = stanza->repositories[i].key;
		const CtlBackup *newest = NULL;

		if (option_of(key, "retention-full", NULL) == NULL)
		{
			pg_log_warning("repo%d has no retention, so its backups and WAL never expire", key);
			pg_log_warning_hint("Set pgBackRest's option \"repo%d-retention-full\".", key);
		}
		if (strcmp(ctl_backup_option(NULL, "expire-auto", "y"), "y") != 0 || !has_surplus(stanza, key, &newest))
			continue;
		ctl_progress("Verifying backup %s, to expire older ones ...\n", newest->label);
		if (!is_good(stanza, newest, wal))
			pg_log_warning("keeping the older backups of repository %d, because backup %s is damaged or cannot be recovered up to the present",
						   key, newest->label);
		else if (ctl_run_quietly(ctl_pgbackrest(key, CTL_WORDS("expire")), CTL_LONG_WORK) != 0)
			pg_log_warning("could not expire the older backups of repository %d", key);
		else
			has_expired = true;
	}
	return has_expired;
}

/*
 * Returns whether a lowered retention would remove a full backup, and sets *newest to the last one.  By days,
 * pgBackRest keeps one that is older, and another gets that old between two jobs.
 */
static bool
has_surplus(const CtlStanza *stanza, int repository, const CtlBackup **newest)
{
	int			retention = ctl_number_of(option_of(repository, "retention-full", "0"));
	bool		counts_days = strcmp(option_of(repository, "retention-full-type", "count"), "time") == 0;
	int			n = 0;

	for (int i = 0; i < stanza->n_backups; i++)
	{
		const CtlBackup *backup = &stanza->backups[i];

		if (backup->repository != repository || !backup->is_full)
			continue;
		*newest = backup;
		n += !counts_days || backup->stop_time < time(NULL) - (time_t) retention * SECS_PER_DAY;
	}
	return retention > 0 && n > (counts_days ? 2 : retention);
}

/* Returns whether a backup leads to the present, and all of its files have their checksums. */
static bool
is_good(const CtlStanza *stanza, const CtlBackup *backup, const CtlPrimaryWal *wal)
{
	CtlChild	child = {.output = CTL_OUTPUT_ANSWER, .limit = CTL_LONG_WORK};

	if (!ctl_is_same_database(ctl_database_of(stanza, backup), &wal->database) ||
		!ctl_backup_is_in_history(backup, wal->history) ||
		ctl_check_recoverable(stanza, backup, wal, 0) != CTL_RECOVERABLE)
		return false;

	/* the exit code does not tell, and older backups may be damaged */
	(void) ctl_run_child(&child, ctl_pgbackrest(backup->repository, CTL_WORDS("verify", "--output=text", "--verbose")));
	return strstr(child.text.data, psprintf("backup: %s, status: valid,", backup->label)) != NULL;
}

static const char *
option_of(int repository, const char *name, const char *fallback)
{
	return ctl_backup_option(NULL, psprintf("repo%d-%s", repository, name), fallback);
}
