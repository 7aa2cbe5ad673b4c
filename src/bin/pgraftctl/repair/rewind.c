/*-------------------------------------------------------------------------
 *
 * rewind.c
 *	  Repairs a server whose WAL has diverged from the primary's, by pg_rewind.
 *
 * pg_rewind cannot continue what it has begun.  But as long as it has changed no file, a failure
 * costs nothing.  So a busy primary or a lost connection leads to another attempt, not to a copy.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/rewind.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/copy.h"
#include "pgraft/wal_text.h"

#include "datadir/datadir.h"
#include "repair/repair.h"
#include "util/spawn.h"

static CtlRewind rewind_in(const char *data_directory, const char *directory, const char *conninfo,
						   CtlSource *source, int seconds, CtlSharedWal *shared);
static bool end_recovery(const char *data_directory);
static bool was_rewound(const char *copy, const char *data_directory, const char *conninfo,
						const CtlSharedWal *shared);
static char *find_missing_start(const char *copy, const char *label);
static bool check_tablespaces(const char *copy);

CtlRewind
ctl_rewind(const char *data_directory, const char *consensus_directory, const char *node_id,
		   CtlSource *source, int seconds)
{
	char	   *request_file = ctl_repair_request_file(data_directory);
	ControlFileData control;
	bool		was_shut_down = ctl_read_control(data_directory, &control) == CTL_CONTROL_GOOD &&
		(control.state == DB_SHUTDOWNED || control.state == DB_SHUTDOWNED_IN_RECOVERY);
	bool		had_checksums = ctl_has_checksums(data_directory);
	CtlRewind	outcome;
	CtlSharedWal shared;
	char	   *conninfo;
	char	   *database;
	char	   *request;
	char	   *directory;
	char	   *slot;

	if (!ctl_wait_while_busy(source, ctl_lacks_session, seconds))
		return CTL_REWIND_LATER;
	if (ctl_find_database(source->conninfo, &database) == CTL_ACCESS_DENIED)
	{
		pg_log_info("the role of this member may not read the primary's files in any database");
		return CTL_REWIND_FAILED;
	}
	if (database == NULL || !ctl_may_replace_data(data_directory, source) ||
		!ctl_read_file(request_file, &request) || !ctl_mark_repair_begun(data_directory))
		return CTL_REWIND_LATER;
	if ((!was_shut_down && !end_recovery(data_directory)) ||
		(directory = ctl_begin_rewind(data_directory)) == NULL)
		return CTL_REWIND_FAILED;
	slot = source->is_source_host ? NULL : ctl_create_copy_slot(source->conninfo, node_id);
	conninfo = ctl_with_option(source->conninfo, "dbname", database);
	outcome = rewind_in(data_directory, directory, conninfo, source, seconds, &shared);
	if (outcome == CTL_REWIND_DONE)
	{
		bool		usable = was_rewound(directory, data_directory, conninfo, &shared) &&
			check_tablespaces(directory) && ctl_check_rewound_checksums(directory, had_checksums) &&
			ctl_flush_data(directory);

		source->deposed = usable && !ctl_confirm_primary(source);
		if (usable && !source->deposed && ctl_write_auto(directory))
		{
			/*
			 * by that list it would be taken for a copy if it is in a new
			 * directory
			 */
			(void) unlink(ctl_paths(directory)->endpoints);
			return ctl_end_rewind(data_directory, true) &&
				ctl_finish_copy(data_directory, consensus_directory) ?
				CTL_REWIND_DONE : CTL_REWIND_FAILED;
		}
	}
	ctl_drop_copy_slot(source->conninfo, slot);

	/* a single-user run has written WAL that is not the cluster's */
	return ctl_end_rewind(data_directory, false) && outcome == CTL_REWIND_LATER && was_shut_down &&
		ctl_write_file(request_file, request, 0600) ? CTL_REWIND_LATER : CTL_REWIND_FAILED;
}

/* pg_rewind has one exit code for all failures.  One that recurs with a free source is the data's. */
static CtlRewind
rewind_in(const char *data_directory, const char *directory, const char *conninfo, CtlSource *source,
		  int seconds, CtlSharedWal *shared)
{
	int			failures = 0;
	int			postponed = 0;

	while (failures < CTL_ATTEMPTS)
	{
		char	   *argv[8] = {
			ctl_find_program("pg_rewind"), "--no-ensure-shutdown", "--no-sync", "-D", unconstify(char *, directory)
		};
		CtlTransfer outcome;
		uint64		before;

		ctl_keep_shared_wal(data_directory, directory, conninfo, shared);
		before = ctl_data_fingerprint(directory);
		outcome = ctl_run_transfer(argv, "--source-server", ctl_without_shared_wal(conninfo, shared),
								   NULL, NULL, NULL, NULL);
		if (outcome == CTL_TRANSFER_DONE)
			return CTL_REWIND_DONE;
		if (ctl_data_fingerprint(directory) != before)
			break;
		if (outcome == CTL_TRANSFER_FAILED && ctl_try_database(conninfo, NULL) <= CTL_ACCESS_DENIED)
			failures++;
		else if (++postponed == CTL_ATTEMPTS || !ctl_wait_while_busy(source, ctl_lacks_session, seconds))
			return CTL_REWIND_LATER;
	}
	return CTL_REWIND_FAILED;
}

/* Behind "/." is what a link leads to. */
uint64
ctl_data_fingerprint(const char *directory)
{
	char	  **names = ctl_list_directory(ctl_paths(directory)->tablespaces);
	uint64		sum = ctl_tree_fingerprint(directory) + ctl_tree_fingerprint(psprintf("%s/pg_wal/.", directory));

	for (char **name = names; *name != NULL; name++)
		sum += ctl_tree_fingerprint(psprintf("%s/pg_tblspc/%s/.", directory, *name));
	ctl_free_list(names);
	return sum;
}

/*
 * pg_rewind wants a server that was shut down.  It would see to that itself, but finds
 * no configuration where the data is by then.
 */
static bool
end_recovery(const char *data_directory)
{
	char	   *single[] = {ctl_find_program("postgres"), "--single", "-F", NULL};
	char	  **argv = ctl_more_arguments(single, ctl_postgres_command(data_directory) + 1);
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .limit = CTL_LONG_WORK};

	/* a single-user server refuses to be a standby */
	if (!ctl_remove_file(ctl_paths(data_directory)->standby_signal))
		return false;
	ctl_pass_server_environment(&child, data_directory);
	if (ctl_run_child(&child, ctl_more_arguments(argv, (char *[]) {"template1", NULL})) != 0)
		fputs(child.text.data, stderr);
	return child.code == 0;
}

/*
 * pg_rewind considers what a standby has replayed.  If the WAL behind the fork was only
 * received, it changes nothing and reports success.  After a rewind there is a backup label.
 * A server with an archive looks for missing segments there, and requests a copy if that fails.
 */
static bool
was_rewound(const char *copy, const char *data_directory, const char *conninfo, const CtlSharedWal *shared)
{
	char	   *label = ctl_read_optional(psprintf("%s/backup_label", copy));
	char	   *archive = ctl_read_setting(data_directory, "restore_command");
	char	   *missing;

	if (label == NULL || strstr(label, "pg_rewind") == NULL)
		return false;
	ctl_remove_truncated_wal(data_directory, shared);
	missing = shared->end != 0 ? ctl_complete_wal(data_directory, copy, conninfo, shared) :
		find_missing_start(copy, label);
	if (missing == NULL || (archive != NULL && archive[0] != '\0'))
		return true;
	pg_log_warning("the primary no longer has WAL segment %s, which a rewound server needs", missing);
	return false;
}

/* Returns the segment in which recovery must begin, if pg_rewind has removed it.  Otherwise returns NULL. */
static char *
find_missing_start(const char *copy, const char *label)
{
	PgraftBackupLabel parsed;
	const char *first = parsed.first_segment;
	char	  **names;
	bool		found = false;

	(void) pgraft_parse_backup_label(label, &parsed);

	/* of any timeline: the label names that of the checkpoint record */
	names = ctl_list_directory(ctl_paths(copy)->wal);
	for (char **name = names; *name != NULL && !found; name++)
		found = strlen(*name) == 24 && strcmp(*name + 8, first + 8) == 0;
	ctl_free_list(names);
	return found ? NULL : pg_strdup(first);
}

/*
 * pg_rewind makes a link to itself of a tablespace that lies in the data directory
 * (allow_in_place_tablespaces), and says that it is done.  Recovery would end there.
 */
static bool
check_tablespaces(const char *copy)
{
	const char *spaces = ctl_paths(copy)->tablespaces;
	char	  **names = ctl_list_directory(spaces);
	bool		complete = true;

	for (char **name = names; *name != NULL && complete; name++)
	{
		complete = access(psprintf("%s/%s", spaces, *name), F_OK) == 0;
		if (!complete)
			pg_log_warning("after the rewind the link \"%s/%s\" points to a missing directory", spaces, *name);
	}
	ctl_free_list(names);
	return complete;
}
