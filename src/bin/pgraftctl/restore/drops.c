/*-------------------------------------------------------------------------
 *
 * drops.c
 *	  pgraftctl drops: lists the archived transactions that have deleted the files of a table or a database.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/drops.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "datatype/timestamp.h"

#include "cli/cli.h"
#include "restore/restore.h"
#include "server/server.h"

#define SHOWN_FILES 8
#define LINE_FORMAT "%-29s  %11s  %-16s  %s\n"

typedef struct Listing
{
	PGconn	   *member;			/* knows the names of databases; may be NULL */
	uint32		last_xid;		/* 0 = nothing is listed */
} Listing;

static int	run_drops(CtlOptions *options);
static bool take_since(CtlOptions *options, const char *value);
static bool list_history(const CtlRecovery *recovery, uint64 from, Listing *listing);
static bool list_record(void *arg, const CtlWalRecord *record);

static time_t since = 0;

static const CtlOption since_option = {
	.name = "since", .argument = "TIME",
	.text = "begin at this time, such as `2030-01-31 14:00:00+00` (default: 24 hours ago)",
	.take = take_since
};

const CtlCommand ctl_cmd_drops = {
	.name = "drops",
	.group = CTL_GROUP_SERVER,
	.summary = "find the transaction of a DROP or TRUNCATE in the archive",
	.details = "Reads the WAL in the repository of pgBackRest, and lists the commits that have deleted a database or the files of a "
	"table or an index.  Besides `DROP` and `TRUNCATE`, any rewrite does that, such as `VACUUM FULL`.  The WAL has no "
	"names of tables, so it shows the numbers of `pg_relation_filenode()`.\n"
	"If a member answers on this machine, its cluster first archives the newest commits.",
	.example = "drops --since '2030-01-31 14:00:00+00'",
	.see = "[find the moment of a DROP](../operate/restore.md#find-the-moment-of-a-drop)",
	.options = {
		&since_option, &ctl_opt_target_timeline, &ctl_opt_local_pgdata, &ctl_opt_local_cluster,
		&ctl_opt_timeout
	},
	.run = run_drops
};

static int
run_drops(CtlOptions *options)
{
	Listing		listing = {0};
	CtlRecovery recovery;
	CtlStanza	stanza;
	uint64		from;

	if (!ctl_check_not_root())
		return CTL_USAGE;
	since = since != 0 ? since : time(NULL) - SECS_PER_DAY;
	listing.member = ctl_prepare_local_cluster(options).connection;
	stanza = ctl_read_stanza(NULL);
	ctl_given_target.command_line = options->connects_locally ? NULL : options->command_line;
	ctl_exit_unless(ctl_plan_recovery(&recovery, &stanza, &ctl_given_target, true) &&
					ctl_knows_wal(&recovery));

	/* begin with the last backup before that time, or else with the first */
	from = recovery.backup->start_lsn;
	for (int i = stanza.n_backups - 1; i >= 0; i--)
	{
		const CtlBackup *backup = &stanza.backups[i];

		if (backup->stop_lsn == 0 || !ctl_is_same_database(ctl_database_of(&stanza, backup),
														   recovery.database) ||
			!ctl_backup_is_in_history(backup, recovery.wal.history))
			continue;
		from = backup->start_lsn;
		if (backup->stop_time < since)
			break;
	}
	ctl_exit_unless(list_history(&recovery, from, &listing));
	if (listing.last_xid == 0)
		printf("Timeline %u has no such commit since %s.\n", recovery.timeline, ctl_format_target_time(since * USECS_PER_SEC));
	else
		printf("For the data just before the last one, restore with: --target-xid %u --target-timeline %u\n", listing.last_xid, recovery.timeline);
	return CTL_OK;
}

static bool
take_since(CtlOptions *options, const char *value)
{
	(void) options;
	if (ctl_parse_target_time(value, &since) != NULL)
		return true;
	pg_log_error("invalid value \"%s\" for option --since", value);
	pg_log_error_hint("Use a time with its offset from UTC, such as \"2030-01-31 14:00:00+00\".");
	return false;
}

/* Lists the commits from an LSN on, and continues after each gap.  Returns false after an error message. */
static bool
list_history(const CtlRecovery *recovery, uint64 from, Listing *listing)
{
	const CtlArchivedWal *wal = &recovery->wal;
	const char *segment;
	CtlReadResult result;
	CtlWalRun	run;

	for (;;)
	{
		if (!ctl_follow_wal(wal->archive, wal->history, wal->segment_size, from / wal->segment_size, &run))
			return false;
		result = ctl_read_wal(wal, ctl_position_before(wal, from, since), list_record, listing, &segment);
		if (result == CTL_WAL_IS_UNREADABLE)
			return false;
		if (result == CTL_WAL_ENDS && run.later == NULL)
			return true;
		pg_log_warning("the list is incomplete, because %s is %s", result == CTL_WAL_ENDS ?
					   ctl_segment_in(wal->history, run.end, wal->segment_size) : segment, result == CTL_WAL_ENDS ? "missing" : "damaged");
		from = (result == CTL_WAL_ENDS ? ctl_segment_number(run.later->name, wal->segment_size) :
				ctl_segment_number(segment, wal->segment_size) + 1) * wal->segment_size;
	}
}

static bool
list_record(void *arg, const CtlWalRecord *record)
{
	Listing    *listing = arg;
	const char *deleted = record->drop_lsn != 0 ? "the database" : "files";
	const char *database = NULL;
	const char *oid;

	if (record->kind != CTL_RECORD_COMMIT || (record->n_files == 0 && record->drop_lsn == 0) ||
		record->time < since * USECS_PER_SEC)
		return true;
	oid = psprintf("%u", record->database);
	if (PQstatus(listing->member) == CONNECTION_OK)
		database = ctl_value(ctl_try_query(listing->member, "SELECT datname FROM pg_database WHERE oid = $1", 1, &oid, CTL_ANSWER_SECONDS));
	for (int i = 0; i < Min(record->n_files, SHOWN_FILES); i++)
		deleted = psprintf("%s %u", deleted, ctl_deleted_file(record, i));
	if (record->n_files > SHOWN_FILES)
		deleted = psprintf("%s and %d more", deleted, record->n_files - SHOWN_FILES);
	if (listing->last_xid == 0)
		printf(LINE_FORMAT, "time", "transaction", "database", "deleted");
	printf(LINE_FORMAT, ctl_format_target_time(record->time), psprintf("%u", record->xid), database != NULL ? database : oid, deleted);
	listing->last_xid = record->xid;
	return true;
}
