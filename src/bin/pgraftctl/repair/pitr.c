/*-------------------------------------------------------------------------
 *
 * pitr.c
 *	  Finds out whether an administrator restored a server to a point in time, and whether
 *	  the cluster is to continue with that data.
 *
 * PostgreSQL ends such a recovery with a new timeline, and writes into the timeline's
 * history why it ended there.  No promotion by pgraft has a recovery target.  So the
 * history distinguishes a deliberate restore from an old copy, whoever started the server.
 *
 * Somebody who stops the whole cluster, restores one member as PostgreSQL's manual says, and
 * starts it first, wants the others to follow it.  So "pgraftctl run" sees to that, but only
 * if each member's address refuses a connection.  In all other cases an operator decides, by
 * "pgraftctl restore".  A firewall can refuse connections too, and the others can start later.
 * So the request says when the restore began, and the cluster refuses it if a client has
 * written since (src/policy/restore.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/pitr.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>

#include "pgraft/net.h"
#include "pgraft/state_file.h"

#include "conf/conf.h"
#include "repair/repair.h"
#include "server/server.h"
#include "util/spawn.h"

#define ANSWER_MS 2000

static int64 restore_start_time(const char *data_directory);
static bool all_are_down(const char *consensus_directory);

/* A history that cannot be read may be that of a restore. */
bool
ctl_was_restored(const char *data_directory, uint32 timeline)
{
	PgraftError error;
	char	   *history = pgraft_read_state_file(psprintf("%s/pg_wal/%08X.history", data_directory, timeline), &error);
	bool		restored = history != NULL &&
		(ctl_last_reason(history) != NULL ? ctl_ends_at_target(history) : error.code != PGRAFT_OK);

	pg_free(history);
	return restored && !ctl_is_catching_up(data_directory);
}

bool
ctl_may_be_restored(const char *data_directory)
{
	char	  **names = ctl_list_directory(psprintf("%s/pg_wal", data_directory));
	bool		restored = false;

	for (char **name = names; *name != NULL && !restored; name++)
		restored = strstr(*name, ".history") != NULL &&
			ctl_was_restored(data_directory, (uint32) strtoul(*name, NULL, 16));
	ctl_free_list(names);
	return restored;
}

void
ctl_report_restored(const char *data_directory)
{
	pg_log_warning("the server in \"%s\" was restored to a point in time, but the cluster continues with other data",
				   data_directory);
	pg_log_warning_detail("The restored data can be read.  It is not replaced automatically.");
	pg_log_warning_hint("To let all members continue with the restored data, run \"%s restore -D %s\".  To discard the restored data, stop this supervisor and run \"%s rejoin -D %s\".",
						ctl_program(), ctl_shell_word(data_directory),
						ctl_program(), ctl_shell_word(data_directory));
}

bool
ctl_request_restore(const char *data_directory, PgraftRestoreKind kind, uint32 timeline, uint32 saved)
{
	PgraftRestoreRequest request = {.kind = kind, .timeline = timeline, .kept = saved};

	if (!ctl_flush_data(data_directory))
		return false;
	if (kind == PGRAFT_RESTORE_ALONE)
		request.began_at = restore_start_time(data_directory);
	else if (kind == PGRAFT_RESTORE_ALWAYS && ctl_server_is_running(data_directory))
		request.began_at = ctl_unix_us();
	return ctl_remove_file(pgraft_member_file_path(ctl_consensus_directory(data_directory),
												   PGRAFT_FILE_CHECKSUM_FAILED)) &&
		ctl_write_restore_request(ctl_consensus_directory(data_directory), &request);
}

void
ctl_detect_restore(const char *data_directory)
{
	char	   *directory;
	PgraftRestoreRequest request;

	if (!ctl_exists(data_directory, "recovery.signal") || ctl_read_target(data_directory) == NULL)
		return;
	directory = ctl_consensus_directory(data_directory);
	if (!pgraft_member_file_exists(directory, PGRAFT_FILE_ENDPOINTS))
		return;

	/*
	 * one with a timeline, or an older one, is about data that was restored
	 * before
	 */
	if (ctl_read_restore_request(directory, &request) == PGRAFT_STATE_FILE_GOOD && request.timeline == 0 &&
		(request.began_at == 0 || request.began_at >= restore_start_time(data_directory)))
		return;
	if (all_are_down(directory))
	{
		const char *abandoned = ctl_find_abandoned_timelines(data_directory);

		if (abandoned != NULL)
			ctl_warn_of_abandoned_timelines(abandoned);
		pg_log_info("the data in \"%s\" is restored to a point in time, and no other member is running: the cluster will continue with this data, unless a client has written since the restore began",
					data_directory);
		(void) ctl_request_restore(data_directory, PGRAFT_RESTORE_ALONE, 0, 0);
		return;
	}
	pg_log_warning("the data in \"%s\" is restored to a point in time, but other members may be running with newer data",
				   data_directory);
	pg_log_warning_hint("To let all members continue with the restored data, run \"%s restore -D %s\".",
						ctl_program(), ctl_shell_word(data_directory));
}

char *
ctl_read_target(const char *data_directory)
{
	static const char *const names[] = {
		"recovery_target", "recovery_target_name", "recovery_target_time", "recovery_target_xid",
		"recovery_target_lsn"
	};

	for (size_t i = 0; i < lengthof(names); i++)
	{
		char	   *value = ctl_read_setting(data_directory, names[i]);

		if (value != NULL && value[0] != '\0')
			return ctl_conf_entry(names[i], value);
	}
	return NULL;
}

/*
 * Returns when recovery.signal was created, in microseconds since the Unix epoch, or 0 if that is unknown.
 * The restore may have been abandoned long before this start.
 */
static int64
restore_start_time(const char *data_directory)
{
	struct stat status;
	int64		created_at;
	int64		now = ctl_unix_us();

	if (stat(psprintf("%s/recovery.signal", data_directory), &status) != 0)
		return 0;
	created_at = (int64) status.st_mtim.tv_sec * 1000000 + status.st_mtim.tv_nsec / 1000;
	return Min(created_at, now);
}

/* Returns whether each member refuses connections.  That includes this one, which does not run yet. */
static bool
all_are_down(const char *consensus_directory)
{
	PgraftEndpoints list;
	bool		down = ctl_read_endpoints(consensus_directory, &list) == PGRAFT_STATE_FILE_GOOD;

	for (int i = 0; i < list.n && down; i++)
		down = pgraft_probe_postgres(list.members[i].host, list.members[i].port, ANSWER_MS) ==
			PGRAFT_PROBE_REFUSES;
	return down;
}
