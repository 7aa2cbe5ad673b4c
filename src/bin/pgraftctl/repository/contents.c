/*-------------------------------------------------------------------------
 *
 * contents.c
 *	  Checks whether each repository can recover the cluster up to the present, and has room for a backup.
 *
 * Only the primary knows the cluster's history, and how much of it PostgreSQL counts as archived.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/contents.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "pgraft/backup_keys.h"

#include "cluster/cluster.h"
#include "repository/repository.h"

/* After a recent success, only so much of the newest WAL is listed again. */
#define RECENT_BYTES (UINT64CONST(16) << 30)

/* The room for WAL is a tenth of the volume, but no more than this. */
#define LEAST_INODES 2000		/* for two backups of an empty database */
#define MAX_RESERVE (UINT64CONST(16) << 30)

/* The position comes first, so that each older segment has its status by then. */
#define READ_POSITION \
	"SELECT pg_walfile_name(pg_current_wal_flush_lsn() + 1), setting, (pg_control_system()).system_identifier," \
	" pgraft_kv_get('" PGRAFT_REPOSITORY_CONTENTS_KEY "'), current_setting('data_directory')," \
	" pgraft_kv_get('" PGRAFT_BACKUP_INVALID_KEY "')" \
	" FROM pg_settings WHERE name = 'wal_segment_size'"

#define READ_STATUS \
	"SELECT min(substr(name, 9, 16) COLLATE \"C\") FILTER (WHERE name ~ '^[0-9A-F]{24}[.]ready$')," \
	" count(*) FILTER (WHERE name ~ '[.]history[.]ready$') FROM pg_ls_archive_statusdir()"

static bool is_filling(const CtlStanza *stanza, int repository);

CtlPrimaryWal
ctl_read_primary_wal(PGconn *primary)
{
	PGresult   *row = ctl_read(primary, READ_POSITION, 0, NULL, CTL_OR_EXIT);
	PGresult   *status = ctl_read(primary, READ_STATUS, 0, NULL, CTL_OR_EXIT);
	const char *current = PQgetvalue(row, 0, 0);
	CtlPrimaryWal wal = {
		.database = {
			.version = PQserverVersion(primary) / 10000,
			.system_id = psprintf("%llu", strtoull(PQgetvalue(row, 0, 2), NULL, 10))
		},
		.history.timeline = ctl_timeline_of(current),
		.segment_size = ctl_number_of(PQgetvalue(row, 0, 1)),
		.has_unarchived_history = ctl_number_of(PQgetvalue(status, 0, 1)) > 0,
		.report = pg_strdup(PQgetvalue(row, 0, 3)),
		.invalid = pg_strdup(PQgetvalue(row, 0, 5))
	};

	(void) ctl_read_own_history(PQgetvalue(row, 0, 4), wal.history.timeline, &wal.history.text);
	wal.archived_until = ctl_segment_number(current, wal.segment_size);
	if (!PQgetisnull(status, 0, 0))
		wal.archived_until = Min(wal.archived_until,
								 ctl_segment_number(psprintf("00000000%s", PQgetvalue(status, 0, 0)), wal.segment_size));
	PQclear(row);
	PQclear(status);
	return wal;
}

const CtlBackup *
ctl_find_newest_backup(const CtlStanza *stanza, int repository, const CtlPrimaryWal *wal)
{
	for (int i = stanza->n_backups - 1; i >= 0; i--)
	{
		const CtlBackup *backup = &stanza->backups[i];

		if (backup->repository == repository &&
			ctl_is_same_database(ctl_database_of(stanza, backup), &wal->database) &&
			ctl_backup_is_in_history(backup, wal->history))
			return backup;
	}
	return NULL;
}

CtlRecoverability
ctl_check_recoverable(const CtlStanza *stanza, const CtlBackup *backup, const CtlPrimaryWal *wal, uint64 from)
{
	CtlWalArchive archive;
	CtlWalRun	run;

	if (backup == NULL)
		return CTL_UNRECOVERABLE;
	from = Max(from, ctl_segment_number(backup->first_segment, wal->segment_size));
	if (!ctl_open_wal_archive(&archive, stanza, &wal->database, backup->repository) ||
		!ctl_follow_wal(&archive, wal->history, wal->segment_size, from, &run))
		return CTL_RECOVERABILITY_UNKNOWN;
	if (ctl_timeline_of(backup->last_segment) != wal->history.timeline && !wal->has_unarchived_history &&
		ctl_find_history(&archive, wal->history.timeline) == NULL)
		return CTL_UNRECOVERABLE;
	return run.end >= wal->archived_until ? CTL_RECOVERABLE : CTL_UNRECOVERABLE;
}

CtlContents
ctl_check_contents(const CtlStanza *stanza, const CtlPrimaryWal *wal)
{
	CtlContents contents = {.is_known = stanza->n_repositories > 0};
	uint64		recent = RECENT_BYTES / wal->segment_size;
	long long	checked_at = 0;
	int			unrecoverable = 1;
	bool		was_fine = sscanf(wal->report, "%lld %d", &checked_at, &unrecoverable) == 2 && unrecoverable == 0 &&
		checked_at > time(NULL) - PGRAFT_REPOSITORY_REPORT_SECONDS;
	uint64		from = was_fine && wal->archived_until > recent ? wal->archived_until - recent : 0;

	for (int i = stanza->n_repositories - 1; i >= 0; i--)
	{
		int			key = stanza->repositories[i].key;
		CtlRecoverability answer = stanza->repositories[i].error != NULL ? CTL_RECOVERABILITY_UNKNOWN :
			ctl_check_recoverable(stanza, ctl_find_newest_backup(stanza, key, wal), wal, from);

		contents.is_known &= answer != CTL_RECOVERABILITY_UNKNOWN;
		if (answer == CTL_UNRECOVERABLE)
			contents.unrecoverable = key;
		if (is_filling(stanza, key))
			contents.filling = key;
		if (ctl_find_damaged_backup(stanza, key, wal) != NULL)
			contents.damaged = ctl_find_damaged_backup(stanza, key, wal);
	}
	return contents;
}

void
ctl_report_contents(PGconn *primary, const CtlContents *contents, const char *previous)
{
	const char *parameters[] = {
		PGRAFT_REPOSITORY_CONTENTS_KEY,
		psprintf(INT64_FORMAT " %d %d %d", (int64) time(NULL), contents->unrecoverable, contents->filling,
				 contents->damaged != NULL ? contents->damaged->repository : 0), previous
	};

	if (contents->is_known)
		PQclear(ctl_query(primary, "SELECT pgraft_kv_put($1, $2) WHERE $3::text IS NULL OR coalesce(pgraft_kv_get($1), '') = $3",
						  3, parameters, CTL_OR_EXIT));
}

void
ctl_warn_of_contents(const CtlContents *contents)
{
	if (contents->unrecoverable != 0)
	{
		pg_log_warning("repository %d has no backup that can be recovered up to the present", contents->unrecoverable);
		pg_log_warning_hint("Run \"%s backup\".", ctl_program());
	}
	if (contents->damaged != NULL)
		ctl_explain_damage(PG_LOG_WARNING, contents->damaged);
	if (contents->filling != 0)
	{
		pg_log_warning("repository %d is nearly full", contents->filling);
		pg_log_warning_hint("Enlarge it, or lower the retention and run \"%s backup\".", ctl_program());
	}
}

/* Returns whether a local directory lacks room for WAL, and for twice the newest full backup. */
static bool
is_filling(const CtlStanza *stanza, int repository)
{
	const char *path = ctl_repository_directory(NULL, repository);
	uint64		full = 0;
	PgraftRoom	room;

	if (path == NULL || !pgraft_measure_room(path, &room))
		return false;
	for (int i = 0; i < stanza->n_backups; i++)
		if (stanza->backups[i].repository == repository && stanza->backups[i].is_full)
			full = stanza->backups[i].stored_size;
	return room.free_bytes < 2 * full + Min(room.total_bytes / 10, MAX_RESERVE) ||
		room.free_inodes < LEAST_INODES;
}
