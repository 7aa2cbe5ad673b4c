/*-------------------------------------------------------------------------
 *
 * local_state.c
 *	  Files that record, across a crash, which primary wrote this member's WAL: the primary's
 *	  epoch and tag.
 *
 * A timeline number is not enough, because two servers that were promoted without
 * contact choose the same number.  The file "ha_state" is in the consensus directory, so
 * a base backup or a rewind never replaces it by another member's file.
 *
 * src/common/member_formats.c has the formats.
 * A line with a right CRC and another format comes from a newer release: then this server
 * does not know whose WAL it has, and the log says what to install.  The file is written under another name,
 * flushed and renamed, so a reader sees either the old or the new file.  The walreceiver
 * writes it before it acknowledges the first WAL of a new epoch.  "pgraft ha" writes it
 * before and after a promotion, and when WAL came from an archive.  The two processes
 * never write at the same time.
 *
 * The data directory has the same line in pgraft.epoch once this server works in that
 * epoch.  Every copy of the data contains this file.  So a copy knows which primary
 * wrote its WAL before it follows any server, and that matters because it may have more
 * WAL than all others.
 *
 * The file "rejoin" exists while this server cannot follow the primary.  It is
 * for pgraftctl, which cannot query a stopped server.  It says how to repair the server so
 * that it can follow the primary of that epoch, and on which timeline this server's WAL
 * ends.  It is not valid for the primary of another epoch, which may have a timeline
 * with the same number.  Without this file pgraftctl must not rewind, because pg_rewind
 * cannot tell apart timelines with equal numbers.  Before a rewind pgraftctl writes
 * "begun" to this file.  An interrupted rewind leaves unusable data, so pgraftctl then
 * clones.
 *
 * The file "given_up" has the number of an epoch in which an operator accepted the loss of
 * WAL that this server has.  pgraftctl then keeps a copy of the data before it repairs it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/local_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "utils/pidfile.h"

#include "pgraft/copy.h"
#include "pgraft/floor.h"
#include "pgraft/ha.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/state_file.h"

static bool read_wal(const char *path, PgraftHaWal *wal);
static bool is_in_history(const PgraftHaWal *wal);
static void write_wal(const char *path, const PgraftHaWal *wal);
static bool write_file(int elevel, const char *path, const char *contents, size_t length,
					   const struct stat *like);
static void report_file_error(int elevel, const PgraftError *error);

char *
pgraft_ha_path(PgraftMemberFile file)
{
	char	   *directory = pgraft_storage_directory();
	char	   *path = pgraft_member_file_path(directory, file);

	pfree(directory);
	return path;
}

bool
pgraft_ha_file_exists(PgraftMemberFile file)
{
	char	   *directory = pgraft_storage_directory();
	bool		exists = pgraft_member_file_exists(directory, file);

	pfree(directory);
	return exists;
}

char *
pgraft_ha_data_argument(void)
{
	return pgraft_shell_word(DataDir);
}

char *
pgraft_ha_kept_commits_hint(void)
{
	return psprintf(PGRAFT_KEPT_COMMITS_HINT, pgraft_node_id,
					pgraft_ha_data_argument(), pgraft_ha_data_argument());
}

char *
pgraft_shell_word(const char *word)
{
	StringInfoData text;
	const char *p;

	if (word[strspn(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./+:,@")] == '\0')
		return pstrdup(word);
	initStringInfo(&text);
	appendStringInfoChar(&text, '\'');
	for (p = word; *p != '\0'; p++)
		if (*p == '\'')
			appendStringInfoString(&text, "'\\''");
		else
			appendStringInfoChar(&text, *p);
	appendStringInfoChar(&text, '\'');
	return text.data;
}

bool
pgraft_ha_read_wal(PgraftHaWal *wal)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_WAL_STATE);
	bool		good;

	if (access(path, F_OK) == 0 || errno != ENOENT)
		good = read_wal(path, wal);
	else
	{
		good = read_wal(PGRAFT_DATA_EPOCH, wal) && is_in_history(wal);
		if (!good)
			memset(wal, 0, sizeof(*wal));
	}
	pfree(path);
	return good;
}

/* The data may be from a cluster that was discarded, whose epochs mean nothing. */
static bool
is_in_history(const PgraftHaWal *wal)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	const PgraftHaEpoch *entry;
	bool		found;

	pgraft_ha_read_document(document);
	entry = pgraft_ha_find_epoch(document, wal->epoch);
	found = entry != NULL && entry->tag == wal->tag;
	pfree(document);
	return found;
}

static bool
read_wal(const char *path, PgraftHaWal *wal)
{
	char	   *line = pgraft_ha_read_file(path);
	PgraftStateFileStatus state = pgraft_parse_wal_state(line, wal);

	if (line != NULL)
		pfree(line);
	if (state == PGRAFT_STATE_FILE_NEWER)
		ereport(LOG,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("file \"%s\" was written by a newer release of pgraft", path),
				 errhint("Install the release that the other members run, and restart this server.")));
	else if (state == PGRAFT_STATE_FILE_DAMAGED)
		ereport(LOG,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("file \"%s\" is damaged", path),
				 errhint("This server does not know which primary wrote its WAL.  \"pgraftctl rejoin -D %s\" makes it a standby again.",
						 pgraft_ha_data_argument())));
	return state == PGRAFT_STATE_FILE_GOOD;
}

void
pgraft_ha_write_wal(const PgraftHaWal *wal)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_WAL_STATE);

	write_wal(path, wal);
	pfree(path);
}

void
pgraft_ha_mark_data(const PgraftHaWal *wal)
{
	static uint64 marked = 0;

	if (marked == wal->epoch)
		return;
	write_wal(PGRAFT_DATA_EPOCH, wal);
	marked = wal->epoch;
}

static void
write_wal(const char *path, const PgraftHaWal *wal)
{
	char	   *line = pgraft_format_wal_state(wal);

	pgraft_ha_create_file(path, line);
	pfree(line);
}

void
pgraft_ha_write_repair_request(int state, uint64 epoch, uint32 timeline)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_REPAIR);
	PgraftRepairFileKind kind = state == PGRAFT_HA_MEMBER_REWIND ?
		PGRAFT_REPAIR_FILE_REWIND : PGRAFT_REPAIR_FILE_RECLONE;

	if (state == PGRAFT_HA_MEMBER_REWIND || state == PGRAFT_HA_MEMBER_RECLONE)
		pgraft_ha_create_file(path, pgraft_format_repair_request(kind, epoch, timeline));
	else
		pgraft_ha_remove_file(path);
	pfree(path);
}

void
pgraft_ha_record_discarded_wal(uint64 epoch)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_DISCARDED_WAL);

	if (access(path, F_OK) != 0)
		pgraft_ha_create_file(path, pgraft_format_discarded_epoch(epoch));
	pfree(path);
}

/* In the postmaster.  Pages of two servers lie there, and nothing else would notice. */
void
pgraft_ha_refuse_half_rewind(void)
{
	PgraftRepairRequest request;

	/* the worker reports a consensus directory that cannot be entered */
	if (!pgraft_ha_file_exists(PGRAFT_FILE_REPAIR))
		return;
	request = pgraft_parse_repair_request(pgraft_ha_read_file(pgraft_ha_path(PGRAFT_FILE_REPAIR)));
	if (pgraft_repair_has_begun(&request))
		ereport(FATAL,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("a rewind of this data directory was interrupted"),
				 errhint("\"pgraftctl rejoin -D %s\" copies the data from the primary again.",
						 pgraft_ha_data_argument())));
}

char *
pgraft_ha_read_file(const char *path)
{
	PgraftError error;
	char	   *contents = pgraft_read_state_file(path, &error);

	if (error.code != PGRAFT_OK)
		report_file_error(LOG, &error);
	return contents;
}

void
pgraft_ha_create_file(const char *path, const char *contents)
{
	(void) write_file(ERROR, path, contents, strlen(contents), NULL);
}

bool
pgraft_ha_try_create_file(const char *path, const char *contents)
{
	return write_file(LOG, path, contents, strlen(contents), NULL);
}

void
pgraft_ha_create_binary_file(const char *path, const char *contents, size_t length)
{
	(void) write_file(ERROR, path, contents, length, NULL);
}

void
pgraft_ha_replace_file(const char *path, const char *contents)
{
	char		real[PATH_MAX];
	struct stat old;

	if (realpath(path, real) == NULL || stat(real, &old) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not open file \"%s\": %m", path)));
	(void) write_file(ERROR, real, contents, strlen(contents), &old);
}

/* Writes a file durably.  Reports a failure at `elevel`, and returns false. */
static bool
write_file(int elevel, const char *path, const char *contents, size_t length, const struct stat *like)
{
	PgraftFileStyle style = {".tmp", pg_file_create_mode, like};
	PgraftError error;

	if (pgraft_write_state_file(path, contents, length, &style, &error))
		return true;
	report_file_error(elevel, &error);
	return false;
}

void
pgraft_ha_remove_file(const char *path)
{
	PgraftError error;

	if (!pgraft_remove_state_file(path, &error))
		report_file_error(ERROR, &error);
}

/* Reports an error of state_file.h, with the SQLSTATE for errno. */
static void
report_file_error(int elevel, const PgraftError *error)
{
	ereport(elevel,
			(errcode_for_file_access(),
			 errmsg_internal("%s", error->message)));
}

/*
 * The postmaster does not publish in shared memory that it is stopping.  It says so in
 * postmaster.pid, for pg_ctl.  Safe in a signal handler.
 */
bool
pgraft_is_stopping(void)
{
	char		text[3 * MAXPGPATH];	/* two of its lines are paths */
	int			fd = open("postmaster.pid", O_RDONLY | O_CLOEXEC);
	const char *line = text;
	ssize_t		length;
	int			number;

	if (fd < 0)
		return false;
	length = read(fd, text, sizeof(text) - 1);
	close(fd);
	text[Max(length, 0)] = '\0';
	for (number = 1; number < LOCK_FILE_LINE_PM_STATUS; number++)
	{
		line = strchr(line, '\n');
		if (line == NULL)
			return false;
		line++;
	}
	return strncmp(line, PM_STATUS_STOPPING, strlen(PM_STATUS_STOPPING)) == 0;
}
