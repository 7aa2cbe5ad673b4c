/*-------------------------------------------------------------------------
 *
 * archived.c
 *	  Keeps copies of the dump in pgBackRest's WAL archive, and fetches the newest one for a restore.
 *
 * A recovery can pass dumps that are newer than its backup, as when the target lies within the next backup.
 * A copy is named SEGMENT.UNIXTIME.dump, so pgBackRest encrypts it, stores it beside that segment, and
 * expires it with that segment, as it does a backup history file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/dump/archived.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/file_utils.h"

#include "cluster/cluster.h"
#include "dump/dump.h"
#include "repository/repository.h"

#define DIRECTORY_LENGTH 16		/* the part that names its directory */
#define PATTERN "^[0-9A-F]{24}[.][0-9]+[.]dump$"

/* In the data directory */
#define OUTGOING "pgsql_tmp.dump-archive"
#define INCOMING "pgsql_tmp.dump-fetched"

#define PGBACKREST "pgbackrest", "--stanza", ctl_stanza_name(NULL)

static bool find_newest(const CtlStanzaDatabase *database, const char *replayed, time_t target,
						const char **newest);
static bool precedes_target(const char *name, const char *replayed, time_t target);

bool
ctl_archive_dump(PGconn *primary, const char *directory)
{
	const char *segment = ctl_value(ctl_query(primary, "SELECT pg_walfile_name(pg_current_wal_insert_lsn())", 0, NULL, NULL));
	const char *outgoing = psprintf("%s/" OUTGOING, directory);
	const char *path;
	bool		is_archived;

	(void) ctl_remove_tree(outgoing);
	if (segment == NULL || !ctl_make_directory(outgoing, 0700))
		return false;
	path = psprintf("%s/%s." INT64_FORMAT ".dump", outgoing, segment, (int64) time(NULL));
	if (symlink("../" CTL_DUMP_FILE, path) != 0)
		return ctl_fail("could not create symbolic link \"%s\": %m", path);
	is_archived = ctl_run_quietly(CTL_WORDS(PGBACKREST, CTL_PUSH_ONE_FILE, path), CTL_LONG_WORK) == 0;
	(void) ctl_remove_tree(outgoing);
	return is_archived || ctl_fail("could not copy the dump to the archive");
}

void
ctl_fetch_newer_dump(const char *directory, const CtlStanzaDatabase *database, const char *replayed,
					 time_t target)
{
	const char *incoming = psprintf("%s/" INCOMING, directory);
	const char *name = "";
	bool		succeeded = find_newest(database, replayed, target, &name);

	if (succeeded && name[0] != '\0')
		succeeded = ctl_run_quietly(CTL_WORDS(PGBACKREST, "--no-archive-async", "archive-get", name, incoming), CTL_LONG_WORK) == 0 &&
			chmod(incoming, 0600) == 0 && durable_rename(incoming, psprintf("%s/" CTL_DUMP_FILE, directory)) == 0;
	(void) unlink(incoming);
	if (!succeeded)
		pg_log_warning("could not read the dumps in the archive, so the backup's own dump is used");
}

/* Raises *newest to the last dump that the recovery has passed.  Returns false if a listing fails. */
static bool
find_newest(const CtlStanzaDatabase *database, const char *replayed, time_t target, const char **newest)
{
	char	   *segments = pg_strdup(replayed);
	const char *listed = "";
	const char *segment;

	while ((segment = strsep(&segments, "\n")) != NULL)
	{
		CtlChild	child = {.output = CTL_OUTPUT_ANSWER, .limit = CTL_STEP};
		const char *path;
		const char *name;

		if (strlen(segment) != CTL_SEGMENT_LENGTH || strncmp(segment, listed, DIRECTORY_LENGTH) == 0)
			continue;
		listed = segment;
		path = psprintf("%s/%.*s", ctl_archive_path(database), DIRECTORY_LENGTH, segment);
		if (ctl_run_child(&child, ctl_pgbackrest(database->repository,
												 CTL_WORDS("--log-level-console=off", "--filter", PATTERN, "repo-ls", path))) != 0)
			return false;
		for (char *names = child.text.data; (name = strsep(&names, "\n")) != NULL;)
			if (strcmp(name, *newest) > 0 && precedes_target(name, replayed, target))
				*newest = name;
	}
	return true;
}

/* Returns whether a dump was saved on a replayed timeline, and before the target time if there is one. */
static bool
precedes_target(const char *name, const char *replayed, time_t target)
{
	return strlen(name) > CTL_SEGMENT_LENGTH && ctl_has_line(replayed, pnstrdup(name, CTL_SEGMENT_LENGTH)) &&
		(target == 0 || strtoi64(name + CTL_SEGMENT_LENGTH + 1, NULL, 10) < target);
}
