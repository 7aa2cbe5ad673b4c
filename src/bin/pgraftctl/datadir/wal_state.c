/*-------------------------------------------------------------------------
 *
 * wal_state.c
 *	  Reads and writes the state files of the consensus directory.
 *
 * src/common/member_files.c lists them, and src/common/member_formats.c has their formats.
 * A rewind can be interrupted at any point, and then leaves data that cannot be used.
 * So the file of the server's repair request contains "begun" during a rewind.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/wal_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/repair_wal.h"
#include "pgraft/state_file.h"

#include "datadir/datadir.h"

static char *read_text(const char *consensus_directory, PgraftMemberFile file);
static PgraftStateFileStatus free_text(char *text, PgraftStateFileStatus status);
static bool lacks_data(const char *data_directory);

char *
ctl_consensus_directory(const char *data_directory)
{
	char	   *set = ctl_read_setting(data_directory, "pgraft.data_dir");

	if (set != NULL && set[0] != '\0')
		return set;
	return pgraft_own_path(data_directory, "pgraft");
}

bool
ctl_forget_wal(const char *directory)
{
	for (int file = 0; file < PGRAFT_MEMBER_FILES; file++)
		if ((pgraft_member_files[file].flags & PGRAFT_REMOVED_BY_REPAIR) &&
			!ctl_remove_file(pgraft_member_file_path(directory, file)))
			return false;
	return true;
}

/* Returns the text of a state file: NULL if there is none, and "" if it cannot be read. */
static char *
read_text(const char *consensus_directory, PgraftMemberFile file)
{
	char	   *path = pgraft_member_file_path(consensus_directory, file);
	PgraftError error;
	char	   *text = pgraft_read_state_file(path, &error);

	pg_free(path);
	return text;
}

/* Frees a text that has been parsed, and returns the parser's result. */
static PgraftStateFileStatus
free_text(char *text, PgraftStateFileStatus status)
{
	pg_free(text);
	return status;
}

PgraftStateFileStatus
ctl_read_wal_state(const char *consensus_directory, PgraftHaWal *wal)
{
	char	   *text = read_text(consensus_directory, PGRAFT_FILE_WAL_STATE);

	return free_text(text, pgraft_parse_wal_state(text, wal));
}

PgraftStateFileStatus
ctl_read_restore_request(const char *consensus_directory, PgraftRestoreRequest *request)
{
	char	   *text = read_text(consensus_directory, PGRAFT_FILE_RESTORED);

	return free_text(text, pgraft_parse_restore_request(text, request));
}

PgraftStateFileStatus
ctl_read_discarded_epoch(const char *consensus_directory, uint64 *epoch)
{
	char	   *text = read_text(consensus_directory, PGRAFT_FILE_DISCARDED_WAL);

	return free_text(text, pgraft_parse_discarded_epoch(text, epoch));
}

PgraftStateFileStatus
ctl_read_source_record(const char *consensus_directory, uint32 *timeline, char **conninfo)
{
	char	   *text = read_text(consensus_directory, PGRAFT_FILE_SOURCE);

	return free_text(text, pgraft_parse_source_record(text, timeline, conninfo));
}

PgraftStateFileStatus
ctl_read_endpoints(const char *consensus_directory, PgraftEndpoints *endpoints)
{
	char	   *text = read_text(consensus_directory, PGRAFT_FILE_ENDPOINTS);

	return free_text(text, pgraft_parse_endpoints(text, endpoints));
}

bool
ctl_read_task(const char *path, PgraftTask *task)
{
	PgraftError error;
	char	   *text = pgraft_read_state_file(path, &error);

	if (error.code != PGRAFT_OK && access(path, F_OK) == 0)
		pg_log_error("%s", error.message);
	return free_text(text, pgraft_parse_task_file(text, task)) == PGRAFT_STATE_FILE_GOOD;
}

bool
ctl_write_restore_request(const char *consensus_directory, const PgraftRestoreRequest *request)
{
	return ctl_write_file(pgraft_member_file_path(consensus_directory, PGRAFT_FILE_RESTORED),
						  pgraft_format_restore_request(request), 0600);
}

uint64
ctl_confirmed_epoch(const char *consensus_directory)
{
	PgraftHaWal wal;

	(void) ctl_read_wal_state(consensus_directory, &wal);
	return wal.epoch;
}

uint64
ctl_confirmed_lsn(const char *consensus_directory)
{
	char	   *text = read_text(consensus_directory, PGRAFT_FILE_POSITION);
	uint64		lsn;
	bool		overwritten;

	(void) free_text(text, pgraft_parse_position(text, &lsn, &overwritten));
	return lsn;
}

PgraftHaPosition
ctl_acknowledged_commit(const char *consensus_directory)
{
	char	   *text = read_text(consensus_directory, PGRAFT_FILE_POSITION);
	PgraftHaPosition commit = pgraft_parse_acknowledged(text);

	pg_free(text);
	return commit;
}

char *
ctl_repair_request_file(const char *data_directory)
{
	return pgraft_member_file_path(ctl_consensus_directory(data_directory), PGRAFT_FILE_REPAIR);
}

bool
ctl_mark_repair_begun(const char *data_directory)
{
	return ctl_write_file(ctl_repair_request_file(data_directory),
						  pgraft_format_repair_request(PGRAFT_REPAIR_FILE_BEGUN, 0, 0), 0600);
}

bool
ctl_is_catching_up(const char *data_directory)
{
	return ctl_exists(data_directory, PGRAFT_CATCH_UP_FILE);
}

bool
ctl_repair_was_interrupted(const char *data_directory)
{
	PgraftRepairRequest request;

	if (lacks_data(data_directory))
		return true;
	request = ctl_read_repair_request(ctl_consensus_directory(data_directory));
	return pgraft_repair_has_begun(&request);
}

bool
ctl_repair_has_changed_data(const char *data_directory)
{
	return lacks_data(data_directory) ||
		ctl_read_repair_request(ctl_consensus_directory(data_directory)).kind == PGRAFT_REPAIR_FILE_BEGUN;
}

/* Returns whether the old data was removed for a copy that did not come. */
static bool
lacks_data(const char *data_directory)
{
	return !ctl_exists(data_directory, CTL_CONTROL_FILE) && !ctl_exists(data_directory, "base");
}

/* A consensus directory that cannot be entered is no reason for a clone, so the file counts as absent. */
PgraftRepairRequest
ctl_read_repair_request(const char *consensus_directory)
{
	char	   *text = pgraft_member_file_exists(consensus_directory, PGRAFT_FILE_REPAIR) ?
		read_text(consensus_directory, PGRAFT_FILE_REPAIR) : NULL;
	PgraftRepairRequest request = pgraft_parse_repair_request(text);

	pg_free(text);
	return request;
}

char *
ctl_recorded_hosts(const char *consensus_directory)
{
	char	   *text = read_text(consensus_directory, PGRAFT_FILE_HOSTS);
	char	   *hosts;

	(void) pgraft_parse_hosts(text, &hosts);
	pg_free(text);
	return ctl_track_memory(hosts);
}
