/*-------------------------------------------------------------------------
 *
 * conversion.c
 *	  Converts a standby in place: fetches the primary's kit and first WAL, and decides whether they fit.
 *
 * The standby's files equal the old primary's if it has replayed that server's shutdown checkpoint, and
 * its own shutdown has flushed them.  The result is like a base backup from the moment before the new
 * primary's promotion.  Files are read with the functions that pg_rewind uses, so members need no other
 * privilege.
 *
 * The kit stays in the new data directory, so that a later primary can convert a kept member too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/conversion.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/restored.h"

#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "upgrade/upgrade.h"

/*
 * Lists the history files, and the newest version of the segment with the kit's checkpoint, each with the
 * number of its bytes that count.  $1 is the segment's name, $2 its position and $3 its size.
 */
#define WAL_FILES \
	"SELECT name, least(pg_catalog.pg_current_wal_flush_lsn() - '0/0' - $2::numeric, $3::numeric)" \
	" FROM (SELECT pg_catalog.max(name) FROM pg_catalog.pg_ls_dir('pg_wal', false, false) name" \
	" WHERE name > $1 AND pg_catalog.substr(name, 9) = pg_catalog.substr($1, 9)) s(name) WHERE name IS NOT NULL" \
	" UNION ALL SELECT name, NULL FROM pg_catalog.pg_ls_dir('pg_wal', false, false) name WHERE name LIKE '%.history'"

#define END_OBSTACLES \
	"SELECT pg_catalog.pg_wal_replay_resume(), count(pg_catalog.pg_terminate_backend(pid)) FROM pg_catalog.pg_stat_activity" \
	" WHERE backend_type = 'client backend' AND state <> 'idle' AND pid <> pg_catalog.pg_backend_pid()"

static uint64 name_part(const CtlKit *kit, int part);
static PGresult *list_wal(PGconn *primary, const CtlKit *kit);
static bool fetch_file(PGconn *primary, const char *data, const char *path, int64 limit, off_t size);

bool
ctl_can_convert(const CtlUpgrade *upgrade, PGconn *own, CtlSource *source, CtlKit *kit)
{
	ControlFileData control;
	PGresult   *header;
	const char *end;

	if (strcmp(upgrade->mode, "link") != 0)
		return false;
	header = ctl_read_chunk(source->connection, PGRAFT_UPGRADE_KIT, 0, 128);

	/*
	 * members may read files in template1, and in the database of the
	 * extension
	 */
	if (header == NULL)
	{
		PQfinish(source->connection);
		source->connection = ctl_connect_within(ctl_with_option(source->conninfo, "dbname", "template1"), CTL_SLOW_SECONDS);
		header = ctl_read_chunk(source->connection, PGRAFT_UPGRADE_KIT, 0, 128);
	}
	if (header == NULL)
		return ctl_cannot_convert("could not read the primary's new catalog files: %s", ctl_reason(source->connection));
	if (!ctl_parse_kit(PQgetvalue(header, 0, 0), kit))
		return ctl_cannot_convert("the primary has no new catalog files for standbys");
	if (ctl_read_control(upgrade->directory, &control) != CTL_CONTROL_GOOD ||
		control.system_identifier != kit->old_identifier)
		return ctl_cannot_convert("the primary's new catalog files are for another database");
	if (control.data_checksum_version != kit->checksum_version)
		return ctl_cannot_convert("only one of it and the primary has data checksums");
	kit->segment_size = (int) control.xlog_seg_size;
	end = psprintf("%X/%X", LSN_FORMAT_ARGS((XLogRecPtr) kit->old_end));
	if (ctl_value(ctl_query(own, "SELECT 1 WHERE pg_catalog.pg_last_wal_replay_lsn() > $1 OR"
							" (pg_catalog.pg_last_wal_receive_lsn() > $1 AND pg_catalog.current_setting('recovery_min_apply_delay') = '0')", 1, &end, NULL)) == NULL)
		return ctl_cannot_convert("it has not replayed the old primary's WAL up to %s", end);
	return list_wal(source->connection, kit) != NULL;
}

bool
ctl_convert_standby(const CtlUpgrade *upgrade, const CtlSource *source, const CtlKit *kit)
{
	char	   *data = psprintf("%s/data", upgrade->work);
	PGresult   *wal;
	bool		done;

	ctl_progress("Converting the standby in place ...\n");
	if (!fetch_file(source->connection, data, PGRAFT_UPGRADE_KIT, PG_INT64_MAX, 0) ||
		!ctl_unpack_kit(upgrade))
		return false;
	wal = list_wal(source->connection, kit);
	done = wal != NULL;
	for (int i = 0; i < PQntuples(wal) && done; i++)
	{
		char	   *path = psprintf("pg_wal/%s", PQgetvalue(wal, i, 0));

		done = PQgetisnull(wal, i, 1) ? fetch_file(source->connection, data, path, PG_INT64_MAX, 0) :
			fetch_file(source->connection, data, path, strtoi64(PQgetvalue(wal, i, 1), NULL, 10),
					   kit->segment_size);
	}
	return done && ctl_write_auto(data) && ctl_guard_data(data) && ctl_flush_data(data) &&
		(ctl_confirm_primary(source) || ctl_cannot_convert("the primary has changed"));
}

void
ctl_finish_replay(const CtlOptions *options, const CtlKit *kit)
{
	PGconn	   *own = ctl_connect_within(ctl_running_conninfo(options), CTL_SLOW_SECONDS);
	CtlWait		wait = ctl_begin_wait("this standby to replay the last WAL",
									  CTL_SECONDS(CTL_SLOW_SECONDS), CTL_POLL_MS);
	uint64		replayed = 0;

	do
	{
		uint64		now = strtou64(ctl_value_or_empty(ctl_try_query(own, "SELECT pg_catalog.pg_last_wal_replay_lsn() - '0/0'", 0, NULL, CTL_ANSWER_SECONDS)), NULL, 10);

		if (now > kit->old_end)
			break;
		if (now > replayed)
			ctl_renew_wait(&wait);
		else if (PQstatus(own) != CONNECTION_OK)
			ctl_reset(own);
		else
			PQclear(ctl_try_query(own, END_OBSTACLES, 0, NULL, CTL_ANSWER_SECONDS));
		replayed = Max(replayed, now);
	} while (ctl_keep_waiting(&wait));
	PQfinish(own);
}

bool
ctl_ends_with_kit(const CtlUpgrade *upgrade, const CtlKit *kit)
{
	ControlFileData control;

	/* the new database begins with the next timeline (new_database.c) */
	return (ctl_read_control(upgrade->directory, &control) == CTL_CONTROL_GOOD &&
			control.state == DB_SHUTDOWNED_IN_RECOVERY &&
			control.checkPoint == kit->old_end &&
			control.checkPointCopy.ThisTimeLineID + 1 == name_part(kit, 0)) ||
		ctl_cannot_convert("its last checkpoint is not the old primary's");
}

/* Returns one of the three numbers in the name of the kit's WAL file.  The first is the timeline. */
static uint64
name_part(const CtlKit *kit, int part)
{
	return strtou64(pnstrdup(kit->wal_file + 8 * part, 8), NULL, 16);
}

/* Returns the rows of WAL_FILES.  Returns NULL after a message if the segment is not among them. */
static PGresult *
list_wal(PGconn *primary, const CtlKit *kit)
{
	const char *parameters[3] = {kit->wal_file};
	PGresult   *rows;

	parameters[1] = psprintf(UINT64_FORMAT,
							 (name_part(kit, 1) << 32) + name_part(kit, 2) * kit->segment_size);
	parameters[2] = psprintf("%d", kit->segment_size);
	rows = ctl_try_query(primary, WAL_FILES, 3, parameters, CTL_LONG_SECONDS);
	for (int i = 0; i < PQntuples(rows); i++)
		if (!PQgetisnull(rows, i, 1))
			return rows;
	(void) ctl_cannot_convert("%s", PQresultStatus(rows) == PGRES_TUPLES_OK ?
							  "the primary no longer has all WAL since the upgrade" : ctl_reason(primary));
	return NULL;
}

/* Like ctl_fetch_file(), but returns false after a message. */
static bool
fetch_file(PGconn *primary, const char *data, const char *path, int64 limit, off_t size)
{
	const char *failure = ctl_fetch_file(primary, data, path, limit, size);

	return failure == NULL || ctl_cannot_convert("%s", failure);
}
