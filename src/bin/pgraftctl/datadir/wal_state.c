/*-------------------------------------------------------------------------
 *
 * wal_state.c
 *	  The files of the consensus directory that describe a member's present data.
 *
 * The server writes them, and src/shared/local_state.c has their formats.  They are removed with
 * the data.  A rewind can be interrupted at any point, and then leaves data that cannot be used.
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

#include "pgraft/copy.h"
#include "pgraft/repair_wal.h"
#include "pgraft/restored.h"
#include "pgraft/takeover.h"

#include "datadir/datadir.h"

#define BEGUN "begun\n"

static bool lacks_data(const char *data_directory);

/* "rejoin" is last: until it is removed, a repair counts as interrupted. */
const char *const ctl_wal_state_files[] = {
	PGRAFT_ENDPOINTS_FILE, PGRAFT_RESTORED, PGRAFT_WAL_STATE_FILE, PGRAFT_DISCARDED_WAL_FILE,
	PGRAFT_RETURNED_FILE, "promotion", "position", PGRAFT_REPAIR_FILE, NULL
};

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
	for (size_t i = 0; ctl_wal_state_files[i] != NULL; i++)
		if (!ctl_remove_file(psprintf("%s/%s", directory, ctl_wal_state_files[i])))
			return false;
	return true;
}

uint64
ctl_confirmed_epoch(const char *consensus_directory)
{
	char	   *line = ctl_read_optional(psprintf("%s/" PGRAFT_WAL_STATE_FILE, consensus_directory));
	PgraftHaWal wal;

	return line != NULL && pgraft_parse_wal_state(line, &wal) == PGRAFT_STATE_FILE_GOOD ? wal.epoch : 0;
}

char *
ctl_repair_request_file(const char *data_directory)
{
	return psprintf("%s/" PGRAFT_REPAIR_FILE, ctl_consensus_directory(data_directory));
}

bool
ctl_mark_repair_begun(const char *data_directory)
{
	return ctl_write_file(ctl_repair_request_file(data_directory), BEGUN, 0600);
}

bool
ctl_is_catching_up(const char *data_directory)
{
	return ctl_exists(data_directory, PGRAFT_CATCH_UP_FILE);
}

bool
ctl_repair_was_interrupted(const char *data_directory)
{
	return lacks_data(data_directory) || pgraft_repair_has_begun(ctl_repair_request_file(data_directory));
}

bool
ctl_repair_has_changed_data(const char *data_directory)
{
	return lacks_data(data_directory) ||
		strcmp(ctl_read_or_empty(ctl_repair_request_file(data_directory)), BEGUN) == 0;
}

/* Returns whether the old data was removed for a copy that did not come. */
static bool
lacks_data(const char *data_directory)
{
	return !ctl_exists(data_directory, CTL_CONTROL_FILE) && !ctl_exists(data_directory, "base");
}

CtlRepairRequest
ctl_read_repair_request(const char *data_directory)
{
	char	   *path = ctl_repair_request_file(data_directory);
	CtlRepairRequest request = {.exists = access(path, F_OK) == 0};
	char	   *text = NULL;

	if (request.exists && ctl_read_file(path, &text) &&
		sscanf(text, "%7s epoch %llu timeline %u", request.role, &request.epoch, &request.timeline) != 3)
		request = (CtlRepairRequest) {.exists = true};
	pg_free(text);
	pg_free(path);
	return request;
}

char *
ctl_recorded_hosts(const char *consensus_directory)
{
	char	   *hosts = ctl_read_optional(psprintf("%s/hosts", consensus_directory));

	if (hosts != NULL)
		hosts[strcspn(hosts, "\r\n")] = '\0';
	return hosts;
}
