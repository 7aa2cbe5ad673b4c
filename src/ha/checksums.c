/*-------------------------------------------------------------------------
 *
 * checksums.c
 *	  Finds the databases in which this server has read a damaged page.
 *
 * PostgreSQL counts checksum failures for each database, but discards the counts at a crash or a demotion,
 * which repair nothing.  So a state file remembers each database until it is dropped or its statistics are
 * reset.  A line has the database's OID and the time of its last reset before the failure.
 *
 * Called by "pgraft ha" alone, from problems.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/checksums.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/relpath.h"
#include "pgstat.h"
#include "storage/fd.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "pgraft/ha_problems.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define POLL_MS 5000
#define SPACES "pg_tblspc"

static void update_record(Oid reported);
static void check_database(StringInfo lines, Oid database, bool is_reported);
static bool find_line(Oid database, TimestampTz *reset_at);
static bool read_line(const char **line, Oid *database, TimestampTz *reset_at);
static List *list_databases(void);
static bool append_oids(List **oids, const char *path);
static void save_record(void);

static char *record = NULL;		/* the lines for the file; NULL = not read yet */
static bool is_saved = true;

void
pgraft_ha_find_checksum_failures(PgraftProblems *problems)
{
	static raft_time polled_at = 0;
	static TimestampTz seen_reload = -1;
	Oid			reported = pg_atomic_exchange_u32(&pgraft_ha_shared->damaged_database, InvalidOid);

	if (record == NULL)
	{
		const char *text = pgraft_ha_read_file(pgraft_ha_path(PGRAFT_FILE_CHECKSUM_FAILED));

		record = MemoryContextStrdup(TopMemoryContext, text != NULL ? text : "");
	}
	if (OidIsValid(reported) || seen_reload != PgReloadTime || pgraft_monotonic_ms() - polled_at >= POLL_MS)
	{
		polled_at = pgraft_monotonic_ms();
		seen_reload = PgReloadTime;
		update_record(reported);
		if (!is_saved)
			save_record();
	}
	if (record[0] != '\0')
		pgraft_add_problem(problems, PGRAFT_CODE_CHECKSUM_FAILED, atooid(record));
}

/*
 * Rebuilds the record from the statistics.
 * `reported` is a database that is known to be damaged, if valid.
 */
static void
update_record(Oid reported)
{
	StringInfoData lines;
	ListCell   *cell;
	char	   *old = record;

	initStringInfo(&lines);
	pgstat_clear_snapshot();
	foreach(cell, list_databases())
		check_database(&lines, lfirst_oid(cell), lfirst_oid(cell) == reported);

	/* the shared catalogs, and before PostgreSQL 18 whatever replay reads */
	check_database(&lines, InvalidOid, false);
	if (strcmp(lines.data, record) == 0)
		return;
	record = MemoryContextStrdup(TopMemoryContext, lines.data);
	is_saved = false;
	pfree(old);
}

/* Appends the line of a database if it counts as damaged.  A crash sets the time of the last reset to 0. */
static void
check_database(StringInfo lines, Oid database, bool is_reported)
{
	const PgStat_StatDBEntry *entry = pgstat_fetch_stat_dbentry(database);
	TimestampTz reset_at = entry != NULL ? entry->stat_reset_timestamp : 0;
	TimestampTz recorded = 0;
	bool		is_recorded = find_line(database, &recorded);

	if (is_reported || (entry != NULL && entry->last_checksum_failure != 0) ||
		(is_recorded && (reset_at == 0 || reset_at == recorded)))
		appendStringInfo(lines, "%u " INT64_FORMAT "\n", database, reset_at);
	else if (is_recorded)
		ereport(LOG,
				(errmsg("database %u no longer counts as damaged, because its statistics were reset", database)));
}

/* Returns whether the record has a line for the database, and sets *reset_at to the time in it. */
static bool
find_line(Oid database, TimestampTz *reset_at)
{
	Oid			oid;

	for (const char *line = record; read_line(&line, &oid, reset_at);)
		if (oid == database)
			return true;
	return false;
}

/* Parses a line of the record, and advances *line.  Returns false at the end. */
static bool
read_line(const char **line, Oid *database, TimestampTz *reset_at)
{
	long long	number;
	int			length;

	if (sscanf(*line, "%u %lld%n", database, &number, &length) != 2)
		return false;
	*reset_at = number;
	*line += length;
	return true;
}

/*
 * Returns the sorted OIDs of all databases.  This process has no catalog, so it lists their directories.  If
 * that fails, no recorded database counts as dropped.
 */
static List *
list_databases(void)
{
	List	   *databases = NIL;
	List	   *spaces = NIL;
	bool		is_complete = append_oids(&databases, "base") && append_oids(&spaces, SPACES);
	ListCell   *cell;
	TimestampTz reset_at;
	Oid			oid;

	foreach(cell, spaces)
		is_complete &= append_oids(&databases, psprintf(SPACES "/%u/" TABLESPACE_VERSION_DIRECTORY, lfirst_oid(cell)));
	for (const char *line = record; !is_complete && read_line(&line, &oid, &reset_at);)
		if (OidIsValid(oid))
			databases = lappend_oid(databases, oid);
	list_sort(databases, list_oid_cmp);
	list_deduplicate_oid(databases);
	return databases;
}

/* Appends the numeric names in a directory to a list.  Returns false if it cannot be read. */
static bool
append_oids(List **oids, const char *path)
{
	DIR		   *directory = AllocateDir(path);
	struct dirent *entry;
	bool		is_complete;

	if (directory == NULL)
		return false;
	while (errno = 0, (entry = readdir(directory)) != NULL)
		if (OidIsValid(atooid(entry->d_name)))
			*oids = lappend_oid(*oids, atooid(entry->d_name));
	is_complete = errno == 0;
	FreeDir(directory);
	return is_complete;
}

/* Writes or removes the file.  The finding does not depend on that, since the disk may be failing. */
static void
save_record(void)
{
	const char *path = pgraft_ha_path(PGRAFT_FILE_CHECKSUM_FAILED);

	if (record[0] == '\0')
		pgraft_ha_remove_file(path);
	is_saved = record[0] == '\0' || pgraft_ha_try_create_file(path, record);
}
