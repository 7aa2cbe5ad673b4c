/*-------------------------------------------------------------------------
 *
 * backup.c
 *	  Fills or repairs a data directory from a backup, with the command of --with.
 *
 * The command runs in a shell, with these variables:
 *
 *		PGDATA					the directory that it must fill
 *		PGBACKREST_PG1_PATH		the same, which overrides pgBackRest's configuration file
 *		PGRAFT_CLUSTER			the name of the cluster
 *		PGRAFT_MEMBER			the number of the member
 *		PGRAFT_PRIMARY			connection string of the primary, as of the member's own role
 *
 * The checks here find most useless backups at once.  The server finds the others when it replays them, and
 * requests a repair.  Data that has not caught up is then replaced by a clone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/backup.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "common/file_perm.h"
#include "pgraft/control_file.h"
#include "pgraft/repair_wal.h"

#include "cli/cli.h"
#include "repair/repair.h"
#include "util/spawn.h"

#define POLL_MS 1000
#define MIN_PROGRESS MEGABYTE	/* less I/O may be a loop of retries */
#define DISK_PATIENCE 10		/* times the limit, for a long flush */

static bool await_command(CtlChild *child, const char *directory, int seconds);
static uint64 count_io(pid_t root, bool *waits_for_disk);
static bool is_in_history(const char *directory, const ControlFileData *control, CtlHistory history);
static bool check_wal(const char *data_directory, const char *conninfo, const CtlSourceWal *wal);
static bool source_lacks(const char *conninfo, const char *segment);

bool
ctl_check_repair_options(CtlOptions *options)
{
	options->falls_back = true;
	if (options->with != NULL && options->with[0] == '\0')
		options->with = NULL;
	if (options->with != NULL || !options->delta)
		return true;
	(void) ctl_wrong_usage("option --delta needs --with");
	return false;
}

bool
ctl_repair_from_backup(const CtlCopyOptions *options, const char *node_id, CtlSource *source)
{
	const char *directory = options->data_directory;
	char	   *copy = ctl_half_copy(directory);
	CtlSourceWal wal;
	char	   *slot;

	if (!ctl_read_catch_up_target(source, options->timeout_seconds, &wal))
		return false;
	if (source->keeps_old_data && !ctl_can_restore_beside(directory, options->delta))
	{
		source->lacks_room = true;
		return false;
	}
	ctl_progress("Restoring a backup into \"%s\" ...\n", directory);
	slot = source->is_source_host ? NULL : ctl_create_copy_slot(source->conninfo, node_id);
	if (ctl_may_replace_data(directory, source) && ctl_begin_restore(directory, options->delta) &&
		ctl_run_backup_command(options, copy, source->conninfo) &&
		ctl_admit_backup(copy, source, &wal) && ctl_may_replace_data(directory, source) &&
		ctl_turn_into_copy(directory) &&
		ctl_exchange_data(directory, ctl_consensus_directory(directory)) &&
		check_wal(directory, source->conninfo, &wal))
		return true;
	ctl_drop_copy_slot(source->conninfo, slot);
	if (!ctl_end_requested && !ctl_copy_is_complete(directory))
	{
		ctl_discard_copy(directory, NULL);
		source->deposed = !ctl_confirm_primary(source);
	}
	return false;
}

bool
ctl_read_catch_up_target(CtlSource *source, int seconds, CtlSourceWal *wal)
{
	bool		is_known = ctl_wait_while_busy(source, ctl_lacks_senders, seconds) &&
		ctl_identify_source(source->conninfo, wal);

	source->deposed = !ctl_end_requested && !ctl_confirm_primary(source);
	return is_known && !source->deposed && !ctl_end_requested;
}

/* Without a fallback the command has no limit, and stays in our process group to be able to prompt. */
bool
ctl_run_backup_command(const CtlCopyOptions *options, const char *directory, const char *conninfo)
{
	char	   *argv[] = {"/bin/sh", "-c", unconstify(char *, options->with), NULL};
	CtlChild	child = {
		.environment = CTL_USER_ENVIRONMENT, .limit = CTL_LONG_WORK,
		.lifetime = options->falls_back ? CTL_TREE_DIES_WITH_US : CTL_DIES_WITH_US
	};

	ctl_pass_variable(&child, "PGDATA", directory);
	ctl_pass_variable(&child, "PGBACKREST_PG1_PATH", directory);
	ctl_pass_variable(&child, "PGRAFT_CLUSTER", options->cluster_id != NULL ? options->cluster_id : "");
	ctl_pass_variable(&child, "PGRAFT_MEMBER", psprintf("%d", options->node_id));

	/* under these names a base backup does not wait for standbys */
	ctl_pass_variable(&child, "PGRAFT_PRIMARY", conninfo != NULL ? ctl_complete_conninfo(ctl_name_transfer(conninfo)) : "");
	ctl_pass_variable(&child, "PGAPPNAME", PGRAFT_COPY_SESSION "command");
	ctl_spawn(&child, argv);
	if (options->falls_back && !await_command(&child, directory, options->timeout_seconds))
	{
		(void) kill(-child.pid, SIGKILL);
		(void) ctl_end_child(&child, SIGKILL);
		pg_log_error("the --with command has made no progress for %d s: %s", options->timeout_seconds, options->with);
		pg_log_error_hint("If the command needs more time, raise --timeout of \"pgraftctl run\" or \"pgraftctl rejoin\".");
		return false;
	}
	if (ctl_wait_for_child(&child) != 0)
		return ctl_fail("the --with command failed with exit code %d: %s", child.code, options->with);
	return ctl_exists(directory, CTL_CONTROL_FILE) ||
		ctl_fail("the --with command succeeded, but there is no database in \"%s\"", directory);
}

/*
 * Waits until the command exits or the end is requested.  Returns false if it has made no progress for that
 * many seconds.  A delta restore may only read, and a remote tool writes through other processes.
 */
static bool
await_command(CtlChild *child, const char *directory, int seconds)
{
	uint64		files = ctl_data_fingerprint(directory);
	uint64		bytes = 0;
	int64		moved = ctl_now_ms();

	while (!ctl_end_requested && !ctl_await_child(child, POLL_MS))
	{
		bool		waits_for_disk;
		uint64		bytes_now = count_io(child->pid, &waits_for_disk);
		uint64		files_before = files;

		if (bytes_now < bytes + MIN_PROGRESS)
		{
			bytes = Min(bytes, bytes_now);
			if (ctl_now_ms() < moved + seconds * INT64CONST(1000) * (waits_for_disk ? DISK_PATIENCE : 1))
				continue;
			files = ctl_data_fingerprint(directory);
			if (files == files_before)
				return false;
		}
		bytes = bytes_now;
		moved = ctl_now_ms();
	}
	return true;
}

/* Returns the bytes that a process and its descendants have read and written. */
static uint64
count_io(pid_t root, bool *waits_for_disk)
{
	pid_t	   *pids = ctl_all_processes();
	uint64		bytes = 0;
	CtlProcess	process;

	*waits_for_disk = false;
	for (const pid_t *pid = pids; *pid != 0; pid++)
		if ((*pid == root || ctl_descends_from(*pid, root)) && ctl_read_process(*pid, &process))
		{
			bytes += ctl_process_counter(*pid, "io", "rchar") + ctl_process_counter(*pid, "io", "wchar");
			*waits_for_disk = *waits_for_disk || process.state == 'D';
		}
	pg_free(pids);
	return bytes;
}

bool
ctl_admit_backup(const char *directory, const CtlSource *source, const CtlSourceWal *wal)
{
	ControlFileData control;

	if (ctl_read_control(directory, &control) != CTL_CONTROL_GOOD)
		return ctl_fail("the --with command restored a database that is damaged, or of another major version");
	if (control.system_identifier != wal->system_identifier)
	{
		pg_log_error("the --with command restored a database that is not the cluster's");
		pg_log_error_detail("Its system identifier is " UINT64_FORMAT ", and the cluster's is " UINT64_FORMAT ".",
							control.system_identifier, wal->system_identifier);
		return false;
	}
	if (wal->history.text !=NULL && !is_in_history(directory, &control, wal->history))
	{
		pg_log_error("the --with command restored a backup that is not in the history of the primary");
		pg_log_error_detail("Its checkpoint is at %X/%X on timeline %u.",
							LSN_FORMAT_ARGS(pgraft_checkpoint_location(&control)),
							control.checkPointCopy.ThisTimeLineID);
		pg_log_error_hint("Take a new backup.");
		return false;
	}
	if (!ctl_check_backup_checksums(directory))
		return false;
	ctl_fetch_unarchived_wal(directory, source, 0);
	return ctl_write_file(psprintf("%s/" PGRAFT_CATCH_UP_FILE, directory),
						  pgraft_format_catch_up(source->epoch, wal->end),
						  pg_file_create_mode);
}

/*
 * Returns whether the data has no changes beyond a fork, or else cannot become consistent.  Nothing says how
 * far a snapshot of a running primary has got, so its timeline must not have ended.
 */
static bool
is_in_history(const char *directory, const ControlFileData *control, CtlHistory history)
{
	uint32		timeline = control->checkPointCopy.ThisTimeLineID;
	XLogRecPtr	checkpoint = pgraft_checkpoint_location(control);

	if (ctl_timeline_at(history, checkpoint) != timeline)
		return false;
	if (control->state == DB_IN_ARCHIVE_RECOVERY || control->state == DB_SHUTDOWNED_IN_RECOVERY)
		return control->minRecoveryPoint <= checkpoint ||
			ctl_timeline_at(history, control->minRecoveryPoint - 1) == control->minRecoveryPointTLI;
	return timeline == history.timeline || control->state == DB_SHUTDOWNED ||
		(ctl_exists(directory, "backup_label") && !ctl_is_claimed(directory));
}

/*
 * Returns false after an error message if the first segment that the backup lacks cannot be had.  Archives
 * and primaries remove their oldest WAL first.  A member streams only after it has read its first record.
 * The data must be in place, because a restore_command may read pg_control.
 */
static bool
check_wal(const char *data_directory, const char *conninfo, const CtlSourceWal *wal)
{
	ControlFileData control;
	uint64		start;
	uint64		first;
	uint64		segment;
	char	   *name;
	int			size;

	if (wal->history.text == NULL || ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD)
		return true;
	size = (int) control.xlog_seg_size;
	start = ctl_recovery_start(data_directory, &control);
	segment = first = start / size;
	name = ctl_segment_name(ctl_timeline_at(wal->history, start), first, size);
	while (ctl_exists(ctl_paths(data_directory)->wal, name))
		name = ctl_segment_in(wal->history, ++segment, size);
	if ((segment > first && (segment >= wal->end / size || !source_lacks(conninfo, name))) ||
		ctl_archive_may_have(data_directory, name) ||
		(segment == first &&
		 ctl_archive_may_have(data_directory, ctl_segment_in(wal->history, first, size))))
		return true;
	pg_log_error("the restored backup needs WAL segment %s, which the archive does not supply", name);
	pg_log_error_hint("Check this member's \"restore_command\", or take a new backup.");
	return false;
}

/* Returns true if the source is known to lack a segment. */
static bool
source_lacks(const char *conninfo, const char *segment)
{
	const char *reader = ctl_find_file_access(conninfo);
	PGconn	   *connection;
	PGresult   *chunk;
	bool		lacks;

	if (reader == NULL)
		return false;
	connection = ctl_connect_within(ctl_name_transfer(reader), CTL_SLOW_SECONDS);
	chunk = ctl_read_chunk(connection, psprintf("pg_wal/%s", segment), 0, 1);
	lacks = chunk != NULL && PQgetisnull(chunk, 0, 0);
	PQclear(chunk);
	PQfinish(connection);
	return lacks;
}
