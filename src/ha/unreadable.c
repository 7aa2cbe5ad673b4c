/*-------------------------------------------------------------------------
 *
 * unreadable.c
 *	  Finds files in the data directory that this server cannot read, or cannot put into a base backup.
 *
 * A base backup and pg_rewind read the whole data directory of their source, and fail at such a
 * file.  So no member could be repaired or added while this server is the primary.
 *
 * Called by "pgraft ha", which must not be held up.  Each call reads the top directory, where
 * people leave most files, and continues a sweep through the others for a few milliseconds.  Like
 * a base backup, it follows only the links to tablespaces, and leaves out pg_wal, the slots and
 * temporary files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/unreadable.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/file_utils.h"
#include "common/relpath.h"
#include "nodes/pg_list.h"
#include "storage/fd.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "pgraft/ha_problems.h"

#include "executor_internal.h"

#define MAX_NAMED 4
#define SWEEP_MS 5
#define SWEEP_INTERVAL_MS 30000
#define ENTRIES_AT_ONCE 64		/* between two reads of the clock */
#define SPACES "pg_tblspc"
#define MAX_TAR_NAME 99			/* see tarCreateHeader() */

static bool schedule_sweep(void);
static void read_top(bool begins_sweep);
static bool continue_sweep(void);
static void examine(const char *directory, const struct dirent *entry, bool descend);
static bool is_unreadable(const char *path);
static bool is_too_long(const char *path);
static void record_unreadable(const char *path);

static char found[MAX_NAMED][MAXPGPATH];	/* "" = free */
static List *pending = NIL;		/* directories, in TopMemoryContext */
static DIR *reading = NULL;		/* the first of them; stays open between calls */

void
pgraft_ha_find_unreadable(char *names, size_t size)
{
	raft_time	end = pgraft_monotonic_ms() + SWEEP_MS;

	for (int i = 0; i < MAX_NAMED; i++)
		if (found[i][0] != '\0' && !is_unreadable(found[i]))
			found[i][0] = '\0';
	read_top(pending == NIL && schedule_sweep());
	while (continue_sweep() && pgraft_monotonic_ms() < end)
		;
	names[0] = '\0';
	for (int i = 0; i < MAX_NAMED; i++)
		if (found[i][0] != '\0')
			snprintf(names + strlen(names), size - strlen(names), "%s\"%s\"", names[0] != '\0' ? ", " : "", found[i]);

	/* the names need not be in the encoding of the database that shows them */
	for (char *p = names; *p != '\0'; p++)
		if (*p < ' ' || *p > '~')
			*p = '?';
}

/* Returns whether a sweep is due, and if so schedules the next.  A reload makes one due. */
static bool
schedule_sweep(void)
{
	static raft_time due = 0;
	static TimestampTz seen_reload = 0;

	if (pgraft_monotonic_ms() < due && seen_reload == PgReloadTime)
		return false;
	due = pgraft_monotonic_ms() + SWEEP_INTERVAL_MS;
	seen_reload = PgReloadTime;
	return true;
}

/*
 * Examines the entries of the data directory itself.  With begins_sweep it also queues the
 * subdirectories.
 */
static void
read_top(bool begins_sweep)
{
	DIR		   *top = opendir(".");
	const struct dirent *entry;

	if (top == NULL)
		return;
	while ((entry = readdir(top)) != NULL)
		examine("", entry, begins_sweep && strcmp(entry->d_name, "pg_wal") != 0 &&
				strcmp(entry->d_name, "pg_replslot") != 0);
	closedir(top);
}

/* Examines the next few entries.  Returns false if the sweep is complete. */
static bool
continue_sweep(void)
{
	if (pending == NIL)
		return false;
	if (reading == NULL)
		reading = opendir(linitial(pending));
	for (int i = 0; reading != NULL && i < ENTRIES_AT_ONCE; i++)
	{
		const struct dirent *entry = readdir(reading);

		if (entry != NULL)
			examine(linitial(pending), entry, true);
		else
		{
			closedir(reading);
			reading = NULL;
		}
	}
	if (reading == NULL)
	{
		pfree(linitial(pending));
		pending = list_delete_first(pending);
	}
	return true;
}

/*
 * Records an unreadable entry, or with `descend` queues a directory.  Names of directories
 * end with a slash.
 */
static void
examine(const char *directory, const struct dirent *entry, bool descend)
{
	bool		is_space = entry->d_type != DT_DIR && strcmp(directory, SPACES "/") == 0;
	char		path[MAXPGPATH];
	struct stat status;

	if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
		strncmp(entry->d_name, PG_TEMP_FILE_PREFIX, strlen(PG_TEMP_FILE_PREFIX)) == 0 ||
		snprintf(path, sizeof(path), "%s%s%s", directory, entry->d_name,
				 is_space ? "/" TABLESPACE_VERSION_DIRECTORY : "") >= (int) sizeof(path) ||
		(entry->d_type == DT_REG && !is_too_long(path) && access(path, R_OK) == 0))
		return;
	if (is_unreadable(path))
		record_unreadable(path);
	else if (descend && lstat(path, &status) == 0 && S_ISDIR(status.st_mode))
	{
		MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

		pending = lappend(pending, psprintf("%s/", path));
		MemoryContextSwitchTo(caller);
	}
}

/* Returns whether a base backup would fail at this file or directory. */
static bool
is_unreadable(const char *path)
{
	struct stat status;

	return lstat(path, &status) == 0 && (S_ISREG(status.st_mode) || S_ISDIR(status.st_mode)) &&
		(is_too_long(path) ||
		 (access(path, S_ISDIR(status.st_mode) ? R_OK | X_OK : R_OK) != 0 && errno == EACCES));
}

/* Returns whether the path does not fit into a tar header.  Each tablespace has an archive of its own. */
static bool
is_too_long(const char *path)
{
	const char *in_space = strncmp(path, SPACES "/", sizeof(SPACES)) == 0 ? strchr(path + sizeof(SPACES), '/') : NULL;

	return strlen(in_space != NULL ? in_space + 1 : path) > MAX_TAR_NAME;
}

/* Adds a path to the list, unless it is already there or the list is full. */
static void
record_unreadable(const char *path)
{
	char	   *free_entry = NULL;

	for (int i = MAX_NAMED - 1; i >= 0; i--)
	{
		if (strcmp(found[i], path) == 0)
			return;
		if (found[i][0] == '\0')
			free_entry = found[i];
	}
	if (free_entry != NULL)
		strlcpy(free_entry, path, MAXPGPATH);
}
