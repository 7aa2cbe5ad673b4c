/*-------------------------------------------------------------------------
 *
 * unlogged.c
 *	  Preserves the rows of unlogged tables across a clean restart of the primary.
 *
 * PostgreSQL empties them whenever a server recovers, and every start is the start of a
 * standby here.  But the server may become the primary again without having replayed
 * anything: then they are as they were when it was shut down.
 *
 * The data files of each unlogged relation (one with an init fork) are
 *	set aside		by the postmaster, before the startup process would remove them, if
 *					the server was a primary that was shut down cleanly
 *	put back		by "pgraft ha" right before this server's promotion.  The init forks
 *					are set aside meanwhile, or recovery would make empty tables at its
 *					end; they are back before the fence opens.
 *	removed			by the startup process before it replays the first record, or when
 *					somebody else has promoted this server
 *
 * The list of the relations, "base/pgsql_tmp.pgraft", is written before the first file is
 * renamed, and removed last.  After a crash, the next start brings the files into one of
 * these three states.  It chooses by pg_control, which says that the server is a standby
 * until the promotion is complete.  Names that begin with "pgsql_tmp" are left out by
 * pg_basebackup, pg_rewind and pg_checksums.
 *
 * The startup process and "pgraft ha" hold ControlFileLock while they rename.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/unlogged.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "common/file_perm.h"
#include "common/relpath.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/lwlock.h"
#include "storage/reinit.h"
#include "storage/shmem.h"

#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"
#include "pgraft/state_file.h"

#define ASIDE "pgsql_tmp.pgraft"
#define LIST_FILE "base/" ASIDE
#define INIT_SUFFIX "_init"

/* The LSN counter of unlogged indexes is among the first words of XLogCtlData. */
#define SEARCHED_WORDS 128

typedef enum Location
{
	IN_PLACE,
	SET_ASIDE
} Location;

static void set_unlogged_aside(const ControlFileData *control);
static void list_unlogged(StringInfo list);
static void list_directory(StringInfo list, const char *path);
static bool write_list(const char *text);
static char *read_list(void);
static void for_each_relation(void (*act) (const char *relation));
static bool find_file(char *path, const char *relation, const char *fork, int segment, Location location);
static void move_data(const char *relation, Location from);
static void set_data_aside(const char *relation);
static void put_data_back(const char *relation);
static void set_init_aside(const char *relation);
static void put_init_back(const char *relation);
static void remove_data(const char *relation);
static void sync_directory(const char *relation);
static void move_file(const char *from, const char *to);
static void restore_lsn_counter(void);
static volatile uint64 *find_lsn_counter(void);
static void discard_unlogged(void);

static const char *const data_forks[] = {"", "_fsm", "_vm"};

/* ----------------------------------------------------------------
 * In the postmaster
 * ----------------------------------------------------------------
 */

void
pgraft_ha_keep_unlogged(bool as_standby)
{
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);
	bool		listed = access(LIST_FILE, F_OK) == 0;

	Assert(!IsUnderPostmaster);
	pgraft_ha_shared->unlogged = PGRAFT_HA_UNLOGGED_NONE;
	if (as_standby && control->state == DB_SHUTDOWNED)
		set_unlogged_aside(control);
	else if (listed && as_standby &&
			 (control->state == DB_IN_ARCHIVE_RECOVERY || control->state == DB_SHUTDOWNED_IN_RECOVERY))
	{
		/* nothing was replayed, or the list would be gone */
		for_each_relation(put_init_back);
		for_each_relation(set_data_aside);
		pgraft_ha_shared->unlogged = PGRAFT_HA_UNLOGGED_ASIDE;
	}
	else if (listed)
		discard_unlogged();
	pfree(control);
}

/* Lists the unlogged relations of a cleanly stopped primary, and sets their data files aside. */
static void
set_unlogged_aside(const ControlFileData *control)
{
	StringInfoData list;

	/* files may still be aside after a failed start, or after a promotion */
	for_each_relation(put_init_back);
	for_each_relation(put_data_back);
	for_each_relation(remove_data);
	initStringInfo(&list);
	list_unlogged(&list);
	if (list.len > 0 &&
		write_list(psprintf("%llu\n%s", (unsigned long long) control->unloggedLSN, list.data)))
	{
		for_each_relation(set_data_aside);
		pgraft_ha_shared->unlogged = PGRAFT_HA_UNLOGGED_ASIDE;
	}
	pfree(list.data);
}

/* Appends one line for each unlogged relation: its path without a fork's suffix. */
static void
list_unlogged(StringInfo list)
{
	DIR		   *directory = AllocateDir("pg_tblspc");
	struct dirent *entry;

	list_directory(list, "base");
	while ((entry = ReadDir(directory, "pg_tblspc")) != NULL)
		if (entry->d_name[0] != '.')
			list_directory(list, psprintf("pg_tblspc/%s/%s", entry->d_name,
										  TABLESPACE_VERSION_DIRECTORY));
	FreeDir(directory);
}

/* Does the same for one tablespace, in which databases are directories with numeric names. */
static void
list_directory(StringInfo list, const char *path)
{
	DIR		   *directory = AllocateDir(path);
	struct dirent *entry;

	while ((entry = ReadDirExtended(directory, path, LOG)) != NULL)
	{
		char	   *database = psprintf("%s/%s", path, entry->d_name);
		struct dirent *file;
		DIR		   *files;

		if (strspn(entry->d_name, "0123456789") != strlen(entry->d_name))
			continue;
		files = AllocateDir(database);
		while ((file = ReadDirExtended(files, database, LOG)) != NULL)
		{
			size_t		digits = strspn(file->d_name, "0123456789");

			if (digits > 0 && strcmp(file->d_name + digits, INIT_SUFFIX) == 0)
				appendStringInfo(list, "%s/%.*s\n", database, (int) digits, file->d_name);
		}
		FreeDir(files);
		pfree(database);
	}
	FreeDir(directory);
}

/*
 * Durably writes the list.  Returns false after logging a failure: then nothing is
 * preserved, but the server starts.
 */
static bool
write_list(const char *text)
{
	size_t		length = strlen(text);
	int			fd = open(LIST_FILE ".new", O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, pg_file_create_mode);
	bool		written = fd >= 0 && write(fd, text, length) == (ssize_t) length;

	if (fd >= 0)
		close(fd);
	if (written && durable_rename(LIST_FILE ".new", LIST_FILE, LOG) == 0)
		return true;
	ereport(LOG,
			(errcode_for_file_access(),
			 errmsg("could not write file \"%s\", unlogged tables will be empty: %m", LIST_FILE)));
	(void) unlink(LIST_FILE ".new");
	return false;
}

/* ----------------------------------------------------------------
 * In "pgraft ha" and in the startup process
 * ----------------------------------------------------------------
 */

void
pgraft_ha_put_unlogged_back(void)
{
	if (pgraft_ha_shared->unlogged != PGRAFT_HA_UNLOGGED_ASIDE)
		return;
	restore_lsn_counter();
	LWLockAcquire(ControlFileLock, LW_EXCLUSIVE);
	if (pgraft_ha_shared->unlogged == PGRAFT_HA_UNLOGGED_ASIDE)
	{
		for_each_relation(set_init_aside);
		for_each_relation(put_data_back);
		pgraft_ha_shared->unlogged = PGRAFT_HA_UNLOGGED_BACK;
	}
	LWLockRelease(ControlFileLock);
}

void
pgraft_ha_complete_unlogged(void)
{
	Assert(!RecoveryInProgress());
	switch (pgraft_ha_shared->unlogged)
	{
		case PGRAFT_HA_UNLOGGED_ASIDE:
			discard_unlogged();
			break;
		case PGRAFT_HA_UNLOGGED_BACK:
			for_each_relation(put_init_back);
			pgraft_ha_shared->unlogged = PGRAFT_HA_UNLOGGED_COMPLETE;
			break;
		case PGRAFT_HA_UNLOGGED_COMPLETE:
			/* flush only once clients no longer wait for this server */
			if (pgraft_ha_fenced())
				break;
			for_each_relation(sync_directory);
			(void) durable_unlink(LIST_FILE, LOG);
			pgraft_ha_shared->unlogged = PGRAFT_HA_UNLOGGED_NONE;
			break;
		default:
			break;
	}
}

void
pgraft_ha_forget_unlogged(void)
{
	Assert(AmStartupProcess());
	if (pgraft_ha_shared->unlogged == PGRAFT_HA_UNLOGGED_NONE)
		return;
	LWLockAcquire(ControlFileLock, LW_EXCLUSIVE);
	discard_unlogged();
	LWLockRelease(ControlFileLock);

	/* the data files may already have been put back */
	ResetUnloggedRelations(UNLOGGED_RELATION_CLEANUP);
}

/*
 * Raises the LSN counter of unlogged GiST indexes to its value at the shutdown.  Recovery has reset it, and a
 * scan would miss concurrent page splits.  PostgreSQL's function only adds one, which can take minutes.
 */
static void
restore_lsn_counter(void)
{
	char	   *list = read_list();
	uint64		saved = strtou64(list, NULL, 10);
	volatile uint64 *counter = find_lsn_counter();

	if (counter != NULL && *counter < saved)
		*counter = saved;
	while (GetFakeLSNForUnloggedRel() < saved)
		continue;
	pfree(list);
}

/*
 * Returns the address of that counter, or NULL.  Its structure is private, so it is recognized as the
 * word that follows each call.  No other process uses it during recovery.
 */
static volatile uint64 *
find_lsn_counter(void)
{
	bool		found = false;
	volatile uint64 *words = pgraft_xlog_shmem(&found);

	for (int i = 0; found && i < SEARCHED_WORDS; i++)
	{
		uint64		before = words[i];

		if (GetFakeLSNForUnloggedRel() == before && words[i] == before + 1)
			return &words[i];
	}
	return NULL;
}

/*
 * Removes the saved data and the list.  The tables are then as after a crash, and the end
 * of recovery empties them.
 */
static void
discard_unlogged(void)
{
	for_each_relation(remove_data);
	for_each_relation(put_init_back);
	(void) durable_unlink(LIST_FILE, LOG);
	pgraft_ha_shared->unlogged = PGRAFT_HA_UNLOGGED_NONE;
}

/* ----------------------------------------------------------------
 * Files
 * ----------------------------------------------------------------
 */

/*
 * Returns the palloc'd contents of the list, or "" if there is none.  Raises an error if it cannot be read,
 * because only the list leads to the files that are set aside.
 */
static char *
read_list(void)
{
	PgraftError error;
	char	   *text = pgraft_read_state_file(LIST_FILE, &error);

	if (error.code != PGRAFT_OK)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("%s", error.message)));
	return text != NULL ? text : pstrdup("");
}

/* Calls `act` for each relation in the list. */
static void
for_each_relation(void (*act) (const char *relation))
{
	char	   *list = read_list();
	char	   *rest = NULL;
	char	   *line = strtok_r(list, "\n", &rest);

	/* the first line is a number */
	while (line != NULL && (line = strtok_r(NULL, "\n", &rest)) != NULL)
		act(line);
	pfree(list);
}

/* Builds the path of a relation's file, in place or set aside.  Returns whether the file exists. */
static bool
find_file(char *path, const char *relation, const char *fork, int segment, Location location)
{
	const char *number = strrchr(relation, '/') + 1;
	int			length = snprintf(path, MAXPGPATH, "%.*s%s%s%s", (int) (number - relation), relation,
								  location == SET_ASIDE ? ASIDE "." : "", number, fork);

	if (segment > 0)
		snprintf(path + length, MAXPGPATH - length, ".%d", segment);
	return access(path, F_OK) == 0;
}

/*
 * Renames all data files of a relation to the other location.  Files that were already
 * moved before a crash are skipped.
 */
static void
move_data(const char *relation, Location from)
{
	char		source[MAXPGPATH];
	char		target[MAXPGPATH];
	size_t		i;
	int			segment;

	for (i = 0; i < lengthof(data_forks); i++)
		for (segment = 0;; segment++)
		{
			bool		is_there = find_file(source, relation, data_forks[i], segment, from);
			bool		was_moved = find_file(target, relation, data_forks[i], segment,
											  from == IN_PLACE ? SET_ASIDE : IN_PLACE);

			if (!is_there && !was_moved)
				break;
			if (!was_moved)
				move_file(source, target);
		}
}

static void
set_data_aside(const char *relation)
{
	move_data(relation, IN_PLACE);
}

static void
put_data_back(const char *relation)
{
	move_data(relation, SET_ASIDE);
}

/* Renames a relation's init fork, so that recovery does not see it. */
static void
set_init_aside(const char *relation)
{
	char		source[MAXPGPATH];
	char		target[MAXPGPATH];

	(void) find_file(target, relation, INIT_SUFFIX, 0, SET_ASIDE);
	if (find_file(source, relation, INIT_SUFFIX, 0, IN_PLACE))
		move_file(source, target);
}

/* Undoes set_init_aside(). */
static void
put_init_back(const char *relation)
{
	char		source[MAXPGPATH];
	char		target[MAXPGPATH];

	(void) find_file(target, relation, INIT_SUFFIX, 0, IN_PLACE);
	if (find_file(source, relation, INIT_SUFFIX, 0, SET_ASIDE))
		move_file(source, target);
}

/* Removes the data files of a relation that are set aside. */
static void
remove_data(const char *relation)
{
	char		path[MAXPGPATH];
	char		other[MAXPGPATH];
	size_t		i;
	int			segment;

	for (i = 0; i < lengthof(data_forks); i++)
		for (segment = 0;; segment++)
		{
			bool		is_aside = find_file(path, relation, data_forks[i], segment, SET_ASIDE);

			if (is_aside && unlink(path) != 0)
				ereport(LOG,
						(errcode_for_file_access(),
						 errmsg("could not remove file \"%s\": %m", path)));
			if (!is_aside && !find_file(other, relation, data_forks[i], segment, IN_PLACE))
				break;
		}
}

/* Flushes a relation's directory, unless it is the same as in the last call. */
static void
sync_directory(const char *relation)
{
	static char last[MAXPGPATH] = "";
	char		path[MAXPGPATH];

	strlcpy(path, relation, sizeof(path));
	get_parent_directory(path);
	if (strcmp(path, last) != 0)
		fsync_fname(path, true);
	strlcpy(last, path, sizeof(last));
}

/* Renames a file without a flush.  Raises ERROR on failure. */
static void
move_file(const char *from, const char *to)
{
	if (rename(from, to) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not rename file \"%s\" to \"%s\": %m", from, to)));
}
