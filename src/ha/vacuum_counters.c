/*-------------------------------------------------------------------------
 *
 * vacuum_counters.c
 *	  "pgraft vacuum counters": visits each table of a new primary, so that autovacuum knows of the
 *	  changes from before the promotion.
 *
 * "pgraft ha" starts one worker at a time.  A worker visits the tables of one database, chooses the next
 * database, and exits.  Whatever is locked, or was being visited when a worker failed or was terminated, is
 * left to another pass.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/vacuum_counters.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_database.h"
#include "miscadmin.h"
#include "postmaster/autovacuum.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "pgraft/shmem.h"
#include "pgraft/vacuum_counters.h"
#include "pgraft/worker_slots.h"

/* The first pass begins after autovacuum_naptime, within these bounds. */
#define MIN_DELAY_S 5
#define MAX_DELAY_S 30
#define MAX_DOUBLINGS 5
#define SLOT_RETRY_MS 1000
#define INVALID_DATABASE (-2)	/* datconnlimit after an interrupted DROP */

/* Orders the tables of all databases. */
#define TABLE_KEY(database, table) ((uint64) (database) << 32 | (table))

/* Returns the OID of a catalog's row if this pass must visit it, and otherwise InvalidOid. */
typedef Oid (*RowFilter) (HeapTuple row);

PGDLLEXPORT void pgraft_vacuum_counters_main(Datum main_arg);

static bool is_empty(PgraftTableRange range);
static void end_visit(bool succeeded);
static raft_time delay_of_pass(void);
static BackgroundWorkerHandle *start_worker(void);
static void visit_tables(void);
static List *list_oids(Oid catalog, RowFilter filter);
static bool must_visit(uint64 first, uint64 end);
static Oid	filter_database(HeapTuple row);
static Oid	filter_table(HeapTuple row);

static const PgraftTableRange all_keys = {0, PG_UINT64_MAX};
static PgraftVacuumProgress *progress = NULL;

static bool
is_empty(PgraftTableRange range)
{
	return range.first >= range.end;
}

/* Moves past the current range, and defers it to the next pass unless the visit succeeded. */
static void
end_visit(bool succeeded)
{
	if (!succeeded)
	{
		PgraftTableSet *deferred = &progress->deferred;

		if (deferred->n < (int) lengthof(deferred->ranges))
			deferred->ranges[deferred->n++].first = progress->current.first;
		deferred->ranges[deferred->n - 1].end = progress->current.end;
	}
	progress->remaining.first = progress->current.first = progress->current.end;
}

/* ----------------------------------------------------------------
 * In "pgraft ha"
 * ----------------------------------------------------------------
 */

void
pgraft_watch_vacuum_counters(uint64 epoch)
{
	static BackgroundWorkerHandle *worker = NULL;
	static raft_time due_at = 0;
	static bool is_done = false;
	raft_time	now = pgraft_monotonic_ms();
	pid_t		pid;

	/* the first primary of a cluster has counted all changes itself */
	if (epoch == 1 || is_done || now < due_at ||
		(worker != NULL && GetBackgroundWorkerPid(worker, &pid) != BGWH_STOPPED))
		return;
	progress = pgraft_vacuum_progress;
	if (progress->promoted_at == 0)
	{
		progress->promoted_at = GetCurrentTimestamp();
		progress->deferred.ranges[progress->deferred.n++] = all_keys;
	}

	/* a worker outlives a restart of this process */
	if (!AutoVacuumingActive() || pgraft_count_workers(PGRAFT_VACUUM_COUNTERS_WORKER) > 0)
		return;
	if (!is_empty(progress->current))
		end_visit(false);
	if (!is_empty(progress->remaining))
	{
		if (worker != NULL)
			pfree(worker);
		worker = start_worker();
		if (worker == NULL)
			due_at = now + SLOT_RETRY_MS;
	}
	else if (progress->deferred.n > 0)
	{
		progress->remaining = all_keys;
		progress->wanted = progress->deferred;
		progress->deferred.n = 0;
		due_at = now + delay_of_pass();
		progress->passes++;
	}
	else
	{
		is_done = true;
		ereport(LOG,
				(errmsg("pgraft has estimated the counters of autovacuum in all databases")));
	}
}

/* Returns the delay before the next pass.  It doubles with each retry, up to a limit. */
static raft_time
delay_of_pass(void)
{
	raft_time	seconds = (raft_time) Min(Max(autovacuum_naptime, MIN_DELAY_S), MAX_DELAY_S);

	return (seconds * 1000) << Min(Max(progress->passes - 1, 0), MAX_DOUBLINGS);
}

/* Starts a worker.  Returns NULL if there is no spare slot. */
static BackgroundWorkerHandle *
start_worker(void)
{
	static bool is_logged = false;
	MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);
	BackgroundWorkerHandle *handle = NULL;
	BackgroundWorker worker;

	memset(&worker, 0, sizeof(worker));
	worker.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION;
	worker.bgw_start_time = BgWorkerStart_RecoveryFinished;
	worker.bgw_restart_time = BGW_NEVER_RESTART;
	strlcpy(worker.bgw_library_name, "pgraft", sizeof(worker.bgw_library_name));
	strlcpy(worker.bgw_function_name, "pgraft_vacuum_counters_main", BGW_MAXLEN);
	strlcpy(worker.bgw_name, PGRAFT_VACUUM_COUNTERS_WORKER, BGW_MAXLEN);
	strlcpy(worker.bgw_type, PGRAFT_VACUUM_COUNTERS_WORKER, BGW_MAXLEN);

	/* what a worker defers if it fails before it has listed its tables */
	progress->current = progress->remaining;
	if (OidIsValid(progress->database))
	{
		progress->current.first = Max(progress->remaining.first, TABLE_KEY(progress->database, InvalidOid));
		progress->current.end = TABLE_KEY(progress->database, OID_MAX);
	}
	worker.bgw_main_arg = ObjectIdGetDatum(progress->database);
	progress->database = InvalidOid;
	if (!pgraft_has_spare_worker_slot() || !RegisterDynamicBackgroundWorker(&worker, &handle))
	{
		progress->current.end = 0;
		ereport(is_logged ? DEBUG1 : LOG,
				(errmsg("pgraft waits for a spare worker slot to estimate the counters of autovacuum"),
				 errhint("You might need to increase \"max_worker_processes\".")));
		is_logged = true;
	}
	MemoryContextSwitchTo(context);
	return handle;
}

/* ----------------------------------------------------------------
 * In the worker
 * ----------------------------------------------------------------
 */

/* Main function of the worker.  Without a database, it can read only the shared catalogs. */
void
pgraft_vacuum_counters_main(Datum main_arg)
{
	static const char *const settings[][2] = {
		{"application_name", PGRAFT_VACUUM_COUNTERS_WORKER},
		{"default_transaction_isolation", "read committed"},
		{"zero_damaged_pages", "off"},

		/* it must not hold a table's lock while a catalog stays locked */
		{"lock_timeout", "100ms"}
	};
	Oid			database = DatumGetObjectId(main_arg);
	List	   *databases;

	progress = pgraft_vacuum_progress;
	pqsignal(SIGTERM, die);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	for (size_t i = 0; i < lengthof(settings); i++)
		SetConfigOption(settings[i][0], settings[i][1], PGC_SUSET, PGC_S_OVERRIDE);
	BackgroundWorkerInitializeConnectionByOid(database, InvalidOid, BGWORKER_BYPASS_ALLOWCONN);
	if (OidIsValid(database))
		visit_tables();
	databases = list_oids(DatabaseRelationId, filter_database);
	progress->current.end = 0;
	if (databases == NIL)
		progress->remaining.end = 0;
	else
		progress->database = linitial_oid(databases);
}

/* Visits the remaining tables of this database.  Stops early if autovacuum is turned off. */
static void
visit_tables(void)
{
	List	   *tables = list_oids(RelationRelationId, filter_table);
	ListCell   *cell;

	foreach(cell, tables)
	{
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		if (!autovacuum_start_daemon)
			return;
		progress->current.first = TABLE_KEY(MyDatabaseId, lfirst_oid(cell));
		progress->current.end = progress->current.first + 1;
		end_visit(pgraft_estimate_vacuum_counters(lfirst_oid(cell), progress->promoted_at));
	}
	progress->remaining.first = TABLE_KEY(MyDatabaseId, OID_MAX);
}

/* Returns the sorted OIDs of the rows of a catalog that pass the filter. */
static List *
list_oids(Oid catalog, RowFilter filter)
{
	List	   *oids = NIL;
	Relation	relation;
	SysScanDesc scan;
	HeapTuple	row;

	StartTransactionCommand();
	relation = table_open(catalog, AccessShareLock);
	scan = systable_beginscan(relation, InvalidOid, false, NULL, 0, NULL);
	while ((row = systable_getnext(scan)) != NULL)
	{
		Oid			oid = filter(row);
		MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);

		if (OidIsValid(oid))
			oids = lappend_oid(oids, oid);
		MemoryContextSwitchTo(context);
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
	CommitTransactionCommand();
	list_sort(oids, list_oid_cmp);
	return oids;
}

/* Returns whether this pass still has to visit a key in that range. */
static bool
must_visit(uint64 first, uint64 end)
{
	first = Max(first, progress->remaining.first);
	for (int i = 0; i < progress->wanted.n; i++)
		if (Max(first, progress->wanted.ranges[i].first) < Min(end, progress->wanted.ranges[i].end))
			return true;
	return false;
}

/* Selects the databases with remaining tables, except invalid ones and those like template0. */
static Oid
filter_database(HeapTuple row)
{
	Form_pg_database form = (Form_pg_database) GETSTRUCT(row);

	if ((form->datistemplate && !form->datallowconn) || form->datconnlimit == INVALID_DATABASE ||
		!must_visit(TABLE_KEY(form->oid, InvalidOid), TABLE_KEY(form->oid, OID_MAX)))
		return InvalidOid;
	return form->oid;
}

/* Selects the remaining tables and materialized views, except temporary ones. */
static Oid
filter_table(HeapTuple row)
{
	Form_pg_class form = (Form_pg_class) GETSTRUCT(row);
	uint64		key = TABLE_KEY(MyDatabaseId, form->oid);

	if ((form->relkind != RELKIND_RELATION && form->relkind != RELKIND_MATVIEW) ||
		form->relpersistence == RELPERSISTENCE_TEMP || !must_visit(key, key + 1))
		return InvalidOid;
	return form->oid;
}
