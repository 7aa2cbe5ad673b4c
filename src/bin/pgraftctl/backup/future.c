/*-------------------------------------------------------------------------
 *
 * future.c
 *	  Finds and removes backups that were taken while a clock was ahead.
 *
 * pgBackRest refuses a label that is not its latest.  It also compares with the manifests in backup.history,
 * which outlive "pgbackrest expire --set".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/backup/future.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "backup/backup.h"
#include "cli/cli.h"
#include "util/spawn.h"

/* A label is "20300131-040000F" in local time.  That of a dependent backup adds "_20300201-040000I". */
#define DATE_LENGTH 15
#define SECOND_DATE (DATE_LENGTH + 2)

/* The highest retention that pgBackRest accepts */
#define KEEP_ALL 9999999

static char **find_future_files(int repository);
static bool is_future(const char *label);

bool
ctl_explain_future_backups(int repository)
{
	char	  **paths = find_future_files(repository);

	if (paths == NULL || paths[0] == NULL)
		return false;
	pg_log_error("\"%s\" in repository %d has a date in the future, which blocks new backups", paths[0], repository);
	pg_log_error_hint("Check this machine's clock and time zone.  Then wait for that date, or run \"%s backup --expire-future\".",
					  ctl_program());
	return true;
}

bool
ctl_expire_future_backups(const CtlOptions *options, const CtlStanza *stanza, int repository)
{
	char	  **paths = find_future_files(repository);
	bool		keeps_one = false;

	if (paths == NULL || paths[0] == NULL)
		return paths != NULL;
	for (int i = 0; i < stanza->n_backups; i++)
	{
		const CtlBackup *backup = &stanza->backups[i];

		if (backup->repository != repository)
			continue;
		if (!is_future(backup->label))
			keeps_one |= !backup->is_damaged;
		else if (backup->stop_time <= time(NULL))
		{
			pg_log_error("backup %s of repository %d is not from the future, but from another time zone", backup->label,
						 repository);
			pg_log_error_hint("Give all members the same time zone, or wait until the local time in that label.");
			return false;
		}
	}
	printf("These files of repository %d have a date in the future, unless this machine's clock is behind:\n", repository);
	for (int i = 0; paths[i] != NULL; i++)
		printf("  %s\n", paths[i]);
	fflush(stdout);
	if (!ctl_confirm(options, keeps_one ? "Remove them?" :
					 "No good backup will be left there until the new one is complete.  Remove them?"))
		return false;
	for (; *paths != NULL; paths++)
	{
		CtlChild	child = {0};

		printf("Removing \"%s\" from repository %d.\n", *paths, repository);
		if (ctl_run_watched(&child, ctl_pgbackrest(repository, CTL_WORDS("repo-rm", "--recurse", *paths)), CTL_PATIENT) != 0)
			return ctl_fail("could not remove \"%s\" from repository %d", *paths, repository);
	}

	/* this updates pgBackRest's list */
	return ctl_expire_keeping(repository, NULL, KEEP_ALL);
}

/* Returns the paths of such backups, the latest first, and of their manifests; or NULL after a message. */
static char **
find_future_files(int repository)
{
	char	  **paths = NULL;
	int			n = 0;

	for (int i = 0; i < 2; i++)
	{
		const char *directory = psprintf("backup/%s%s", ctl_stanza_name(NULL), i == 0 ? "" : "/backup.history");
		const char *listing = ctl_query_repository(repository, CTL_WORDS("repo-ls", "--sort=desc", directory,
																		 i == 0 ? NULL : "--recurse"));
		char	   *rest = listing != NULL ? pg_strdup(listing) : NULL;
		const char *name;

		if (listing == NULL)
			return NULL;
		while ((name = strsep(&rest, "\n")) != NULL)
			if (is_future(strrchr(name, '/') != NULL ? strrchr(name, '/') + 1 : name))
				ctl_append(paths, n, psprintf("%s/%s", directory, name));
	}
	ctl_append(paths, n, NULL);
	return paths;
}

/* Returns whether a name begins with a label that has a date after the present. */
static bool
is_future(const char *label)
{
	time_t		now = time(NULL);
	char		present[DATE_LENGTH + 1];

	if (strspn(label, "0123456789-") != DATE_LENGTH || label[DATE_LENGTH] != 'F' ||
		strftime(present, sizeof(present), "%Y%m%d-%H%M%S", localtime(&now)) == 0)
		return false;
	return strncmp(label, present, DATE_LENGTH) > 0 ||
		(label[DATE_LENGTH + 1] == '_' && strncmp(label + SECOND_DATE, present, DATE_LENGTH) > 0);
}
