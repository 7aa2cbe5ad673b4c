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
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/vacuum_counters.h"

/* The first pass begins after autovacuum_naptime, within these bounds. */
#define MIN_DELAY_S 5
#define MAX_DELAY_S 30
#define SLOT_RETRY_MS 1000
#define INVALID_DATABASE (-2)	/* datconnlimit after an interrupted DROP */

/* Orders the tables of all databases. */
#define TABLE_KEY(database, table) ((uint64) (database) << 32 | (table))

/* The keys from `first` up to, but not including, `end`. */
typedef struct KeyRange
{
	uint64		first;
	uint64		end;
} KeyRange;

/* In shared memory.  It belongs to the worker while there is one, and otherwise to "pgraft ha". */
typedef struct Progress
{
	TimestampTz promoted_at;	/* 0 = this server has not served yet */
	int			passes;			/* that have begun */
	KeyRange	remaining;		/* of this pass */
	KeyRange	current;		/* is being visited */
	KeyRange	deferred;		/* covers all that the next pass must visit */
	Oid			database;		/* of the next worker; InvalidOid = it only
								 * chooses one */
} Progress;

/* Returns the OID of a catalog's row if this pass must visit it, and otherwise InvalidOid. */
typedef Oid (*RowFilter) (HeapTuple row);

PGDLLEXPORT void pgraft_vacuum_counters_main(Datum main_arg);

static bool is_empty(KeyRange range);
static void end_visit(bool succeeded);
static raft_time delay_of_pass(void);
static int	count_workers(const char *type);
static BackgroundWorkerHandle *start_worker(void);
static void visit_tables(void);
static List *list_oids(Oid catalog, RowFilter filter);
static Oid	filter_database(HeapTuple row);
static Oid	filter_table(HeapTuple row);

static Progress *progress = NULL;

Size
pgraft_vacuum_counters_shmem_size(void)
{
	return MAXALIGN(sizeof(Progress));
}

void
pgraft_vacuum_counters_create_shmem(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	progress = ShmemInitStruct(PGRAFT_VACUUM_COUNTERS_WORKER, sizeof(Progress), &found);
	if (!found)
		memset(progress, 0, sizeof(Progress));
	LWLockRelease(AddinShmemInitLock);
}

static bool
is_empty(KeyRange range)
{
	return range.first >= range.end;
}

/* Moves past the current range, and defers it to the next pass unless the visit succeeded. */
static void
end_visit(bool succeeded)
{
	if (!succeeded)
	{
		if (is_empty(progress->deferred))
			progress->deferred.first = progress->current.first;
		progress->deferred.end = progress->current.end;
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
	if (progress->promoted_at == 0)
	{
		progress->promoted_at = GetCurrentTimestamp();
		progress->deferred.end = PG_UINT64_MAX;
	}

	/* a worker outlives a restart of this process */
	if (!AutoVacuumingActive() || count_workers(PGRAFT_VACUUM_COUNTERS_WORKER) > 0)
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
	else if (!is_empty(progress->deferred))
	{
		progress->remaining = progress->deferred;
		progress->deferred.end = 0;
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

/* Returns the delay before the next pass.  It doubles with each retry. */
static raft_time
delay_of_pass(void)
{
	raft_time	seconds = (raft_time) Min(Max(autovacuum_naptime, MIN_DELAY_S), MAX_DELAY_S);

	return (seconds * 1000) << Max(progress->passes - 1, 0);
}

/* Returns the number of running background workers of a type.  NULL = of all types. */
static int
count_workers(const char *type)
{
	int			n = 0;

	for (uint32 i = 0; i < ProcGlobal->allProcCount; i++)
	{
		pid_t		pid = ProcGlobal->allProcs[i].pid;
		const char *found = pid != 0 ? GetBackgroundWorkerTypeByPid(pid) : NULL;

		if (found != NULL && (type == NULL || strcmp(found, type) == 0))
			n++;
	}
	return n;
}

/* Starts a worker.  Returns NULL if that would leave no slot for the session probe or an HTTP change. */
static BackgroundWorkerHandle *
start_worker(void)
{
	static bool is_logged = false;
	int			reserved = pgraft_http_port != 0 ? 2 : 1;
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
		progress->current.end = Min(progress->remaining.end, TABLE_KEY(progress->database, OID_MAX));
	worker.bgw_main_arg = ObjectIdGetDatum(progress->database);
	progress->database = InvalidOid;
	if (count_workers(NULL) + reserved >= max_worker_processes ||
		!RegisterDynamicBackgroundWorker(&worker, &handle))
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

/* Selects the databases with remaining tables, except invalid ones and those like template0. */
static Oid
filter_database(HeapTuple row)
{
	Form_pg_database form = (Form_pg_database) GETSTRUCT(row);

	if ((form->datistemplate && !form->datallowconn) || form->datconnlimit == INVALID_DATABASE ||
		TABLE_KEY(form->oid, OID_MAX) <= progress->remaining.first ||
		TABLE_KEY(form->oid, InvalidOid) >= progress->remaining.end)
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
		form->relpersistence == RELPERSISTENCE_TEMP ||
		key < progress->remaining.first || key >= progress->remaining.end)
		return InvalidOid;
	return form->oid;
}
