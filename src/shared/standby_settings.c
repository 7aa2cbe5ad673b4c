/*-------------------------------------------------------------------------
 *
 * standby_settings.c
 *	  The five settings that should be at least as high on a standby as on its primary.
 *
 * A standby with lower values can still replay (src/hooks/recovery_shmem.c).  But if it becomes the primary,
 * its clients get fewer connections than before.  So a standby reports its values to the
 * cluster when they differ from the primary's.  The primary's values are those in
 * pg_control, which replay keeps up to date.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/standby_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/twophase.h"
#include "access/xlog.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/lock.h"

#include "pgraft/ha.h"
#include "pgraft/ha_problems.h"

#define READ_TRIES 20

/*
 * False when only this server's own values are known: the file was damaged, or this is a witness,
 * which gets no WAL.  Whoever writes the file holds its lock until the disk has it, and nobody
 * here wants to wait for that: half of a new version is read again.
 */
bool
pgraft_ha_read_settings(PgraftHaSetting *settings)
{
	ControlFileData *control = NULL;
	PgraftHaLocal local;
	bool		good = false;
	int			tries;

	for (tries = 0; tries < READ_TRIES && !good; tries++)
		control = get_controlfile(DataDir, &good);
	settings[0] = (PgraftHaSetting) {PGRAFT_CODE_MAX_CONNECTIONS, "max_connections",
									 MaxConnections, control->MaxConnections};
	settings[1] = (PgraftHaSetting) {PGRAFT_CODE_MAX_WORKERS, "max_worker_processes",
									 max_worker_processes, control->max_worker_processes};
	settings[2] = (PgraftHaSetting) {PGRAFT_CODE_MAX_SENDERS, "max_wal_senders",
									 max_wal_senders, control->max_wal_senders};
	settings[3] = (PgraftHaSetting) {PGRAFT_CODE_MAX_PREPARED, "max_prepared_transactions",
									 max_prepared_xacts, control->max_prepared_xacts};
	settings[4] = (PgraftHaSetting) {PGRAFT_CODE_MAX_LOCKS, "max_locks_per_transaction",
									 max_locks_per_xact, control->max_locks_per_xact};
	pfree(control);
	if (pgraft_ha_shared == NULL)
		return good;
	pgraft_ha_read_local(&local);
	return good && local.role != PGRAFT_HA_ROLE_WITNESS;
}
