/*-------------------------------------------------------------------------
 *
 * info.c
 *	  Parses the output of "pgbackrest info".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/info.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "common/string.h"

#include "pgraft/wal_text.h"

#include "repository/repository.h"

/* The status codes of a repository */
#define INFO_OK 0
#define INFO_NO_STANZA 1
#define INFO_NO_BACKUP 2
#define INFO_NO_STANZA_DATA 3

/* pgBackRest sorts the keys of each object, so an id, a key or a code precedes what it applies to. */
typedef struct Scan
{
	CtlStanza	stanza;
	int			repository;
	int			database;
	int			status;			/* -1 = none so far */
	int			newest_backed_up;	/* a database id */
	CtlBackup	backup;			/* that is being read */
	const char *system_id;		/* of the database that is being read */
} Scan;

static void take_value(void *arg, const char *path, const char *value);
static void take_backup_field(Scan *scan, const char *field, const char *value);
static void take_database(Scan *scan, int version);
static void take_status(Scan *scan, const char *message);

CtlStanza
ctl_parse_stanza(const char *output)
{
	Scan		scan = {
		.stanza = {.system_id = "", .system_ids = "", .archive_end = "", .owner = ""}, .status = -1, .system_id = ""
	};
	const char *json = output[0] == '[' ? output : strstr(output, "\n[");

	if (json == NULL || !ctl_scan_json(json, take_value, &scan) || scan.status < 0)
		scan.stanza.error = ctl_trim(output, strlen(output));
	else if (json != output)
		scan.stanza.warning = ctl_trim(output, json - output);
	return scan.stanza;
}

const CtlStanzaDatabase *
ctl_database_of(const CtlStanza *stanza, const CtlBackup *backup)
{
	static const CtlStanzaDatabase unknown = {.system_id = ""};

	for (int i = 0; i < stanza->n_databases; i++)
		if (stanza->databases[i].repository == backup->repository &&
			stanza->databases[i].id == backup->database)
			return &stanza->databases[i];
	return &unknown;
}

const CtlBackup *
ctl_last_backup(const CtlStanza *stanza, int repository, bool only_full)
{
	for (int i = stanza->n_backups - 1; i >= 0; i--)
		if (stanza->backups[i].repository == repository && (stanza->backups[i].is_full || !only_full))
			return &stanza->backups[i];
	return NULL;
}

bool
ctl_is_same_database(const CtlStanzaDatabase *a, const CtlStanzaDatabase *b)
{
	return a->version == b->version && strcmp(a->system_id, b->system_id) == 0;
}

/* Records one string, number or "true". */
static void
take_value(void *arg, const char *path, const char *value)
{
	Scan	   *scan = arg;

	if (pg_str_endswith(path, "/database/id") || strcmp(path, "/db/id") == 0)
		scan->database = ctl_number_of(value);
	else if (pg_str_endswith(path, "/repo-key") || strcmp(path, "/repo/key") == 0)
		scan->repository = ctl_number_of(value);
	else if (strcmp(path, "/repo/status/code") == 0)
		scan->status = ctl_number_of(value);
	else if (strcmp(path, "/repo/status/message") == 0)
		take_status(scan, value);
	else if (strcmp(path, "/archive/max") == 0 && scan->repository == 1)
		scan->stanza.archive_end = psprintf("%04d-%s", scan->database, value);
	else if (strncmp(path, "/backup/", strlen("/backup/")) == 0)
		take_backup_field(scan, path + strlen("/backup/"), value);
	else if (strcmp(path, "/db/system-id") == 0)
		scan->system_id = pg_strdup(value);
	else if (strcmp(path, "/db/version") == 0)
		take_database(scan, ctl_number_of(value));
}

/* Records a field of a backup.  The type is the last one. */
static void
take_backup_field(Scan *scan, const char *field, const char *value)
{
	CtlBackup  *backup = &scan->backup;

	if (strcmp(field, "archive/start") == 0)
		strlcpy(backup->first_segment, value, sizeof(backup->first_segment));
	else if (strcmp(field, "archive/stop") == 0)
		strlcpy(backup->last_segment, value, sizeof(backup->last_segment));
	else if (strcmp(field, "error") == 0)
		backup->is_damaged = true;
	else if (strcmp(field, "info/repository/delta") == 0)
		backup->stored_size = strtou64(value, NULL, 10);
	else if (strcmp(field, "info/size") == 0)
		backup->size = strtou64(value, NULL, 10);
	else if (strcmp(field, "lsn/start") == 0)
		backup->start_lsn = pgraft_parse_lsn(value);
	else if (strcmp(field, "lsn/stop") == 0)
		backup->stop_lsn = pgraft_parse_lsn(value);
	else if (strcmp(field, "timestamp/stop") == 0)
		backup->stop_time = (time_t) strtoi64(value, NULL, 10);
	else if (strcmp(field, "label") == 0)
	{
		backup->label = pg_strdup(value);
		backup->repository = scan->repository;
		backup->database = scan->database;
		if (scan->repository == 1)
			scan->newest_backed_up = Max(scan->newest_backed_up, scan->database);
	}
	else if (strcmp(field, "type") == 0 && backup->label != NULL)
	{
		backup->is_full = strcmp(value, "full") == 0;
		ctl_append(scan->stanza.backups, scan->stanza.n_backups, *backup);
		*backup = (CtlBackup) {0};
	}
}

static void
take_database(Scan *scan, int version)
{
	CtlStanza  *stanza = &scan->stanza;
	CtlStanzaDatabase database = {scan->repository, scan->database, version, scan->system_id};

	ctl_append(stanza->databases, stanza->n_databases, database);
	if (scan->repository != 1)
		return;
	stanza->version = version;
	stanza->system_id = scan->system_id;
	stanza->system_ids = psprintf("%s%s\n", stanza->system_ids, scan->system_id);
	stanza->has_current_backup = scan->newest_backed_up == scan->database;
}

static void
take_status(Scan *scan, const char *message)
{
	CtlStanza  *stanza = &scan->stanza;
	CtlRepositoryStatus status = {.key = scan->repository};

	if (scan->status == INFO_OK || scan->status == INFO_NO_BACKUP)
		stanza->exists |= scan->repository == 1;
	else if (scan->status == INFO_NO_STANZA || scan->status == INFO_NO_STANZA_DATA)
		stanza->is_incomplete |= scan->repository != 1;
	else
		stanza->error = status.error = pg_strdup(message);
	stanza->has_backup |= scan->status == INFO_OK;
	ctl_append(stanza->repositories, stanza->n_repositories, status);
}
