/*-------------------------------------------------------------------------
 *
 * fitness_probe.c
 *	  "pgraft fitness probe": a background worker that looks for this server's defects, and exits.
 *
 * It connects to a database with the code that a client's session runs, and reads catalogs.  It runs no
 * query.  It loads only the libraries of text search templates, which only a superuser can create.  It waits
 * only briefly for a lock, and a statement that needs the database without sessions terminates it
 * (src/proxy/lookup_sessions.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/fitness_probe.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_database.h"
#include "catalog/pg_depend.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/rel.h"
#include "utils/varlena.h"

#include "pgraft/cluster_hba.h"
#include "pgraft/compat.h"
#include "pgraft/differences.h"
#include "pgraft/ha.h"
#include "pgraft/hba_meaning.h"
#include "pgraft/hooks.h"

#define DEFECTS(code) (&result.defects[pgraft_defect_kind(code)])
#define INVALID_DATABASE (-2)	/* datconnlimit after an interrupted DROP */

PGDLLEXPORT void pgraft_fitness_probe_main(Datum main_arg);

static void list_databases(void);
static void check_database(void);
static void make_profile(void);
static void check_collations(void);
static void record_error(const ErrorData *error, bool is_conclusive);
static void publish(void);
static void leave_database(int code, Datum arg);

static PgraftProbeOrder order;
static PgraftProbeResult result;

/* Main function of the probe. */
void
pgraft_fitness_probe_main(Datum main_arg)
{
	static const char *const settings[][2] = {
		{"application_name", PGRAFT_FITNESS_PROBE},
		{"default_transaction_isolation", "read committed"},
		{"lock_timeout", "100ms"},
		{"track_counts", "off"},
		{"zero_damaged_pages", "off"}
	};

	(void) main_arg;
	memcpy(&order, MyBgworkerEntry->bgw_extra, sizeof(order));
	pgraft_begin_probe(record_error);
	for (size_t i = 0; i < lengthof(settings); i++)
		SetConfigOption(settings[i][0], settings[i][1], PGC_SUSET, PGC_S_OVERRIDE);
	before_shmem_exit(leave_database, (Datum) 0);
	BackgroundWorkerInitializeConnectionByOid(order.database, InvalidOid, 0);
	StartTransactionCommand();
	if (OidIsValid(order.database))
		check_database();
	else
	{
		const PgraftHbaPlan *hba = pgraft_plan_hba(NULL, false);

		list_databases();
		make_profile();
		if (order.checks_sort_order)
			pgraft_check_rule_files(DEFECTS(PGRAFT_CODE_LIBRARY_MISSING), hba);
		pgraft_find_refused_logins(DEFECTS(PGRAFT_CODE_LOGINS_REFUSED), hba);
		result.own_role = pgraft_read_own_role();
		pgraft_check_archiver(DEFECTS(PGRAFT_CODE_ARCHIVER_UNUSABLE));
	}
	AbortCurrentTransaction();
	pgraft_try_logins(order.logins, order.tests_rewind, result.logins);
	pgraft_end_probe();
	publish();
}

/* Lists the next databases that allow connections. */
static void
list_databases(void)
{
	Relation	relation = table_open(DatabaseRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(relation, InvalidOid, false, NULL, 0, NULL);
	List	   *oids = NIL;
	HeapTuple	row;

	while ((row = systable_getnext(scan)) != NULL)
	{
		Form_pg_database database = (Form_pg_database) GETSTRUCT(row);

		if (database->datallowconn && database->datconnlimit != INVALID_DATABASE &&
			database->oid > order.listed_until)
			oids = lappend_oid(oids, database->oid);
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
	list_sort(oids, list_oid_cmp);
	result.n_databases = Min(list_length(oids), (int) lengthof(result.databases));
	for (int i = 0; i < result.n_databases; i++)
		result.databases[i] = list_nth_oid(oids, i);
}

/*
 * Checks the probe's database.  Beside release 1.6, only what that checks counts: a defect that the primary
 * cannot report would make an equal member unfit.
 */
static void
check_database(void)
{
	PgraftDefects *missing = DEFECTS(PGRAFT_CODE_LIBRARY_MISSING);

	pgraft_check_session_libraries();
	pgraft_check_functions(missing, !order.checks_sort_order);
	check_collations();
	if (!order.checks_sort_order)
		return;
	pgraft_check_sort_order(DEFECTS(PGRAFT_CODE_DATABASE_UNUSABLE), order.has_other_char);
	result.misread = DEFECTS(PGRAFT_CODE_DATABASE_UNUSABLE)->set;
	pgraft_check_named_files(missing);
	result.file_profile = pgraft_check_dictionaries(missing);
}

/* Hashes the settings, rules and maps that the members compare.  Invalid rules are a defect instead. */
static void
make_profile(void)
{
	PgraftAuthMeaning meaning = pgraft_describe_authentication();

	for (const PgraftDifference *row = pgraft_differences; row->kind != NULL; row++)
		if (row->code == PGRAFT_CODE_MEMBER_DIFFERS && row->name != NULL)
			result.profile |= pgraft_make_profile(row->field, GetConfigOption(row->name, false, false));
	if (meaning.rules.is_valid)
		result.file_profile = pgraft_profile_of_hash(PGRAFT_FIELD_RULES, meaning.rules.hash) |
			pgraft_profile_of_hash(PGRAFT_FIELD_MAPS, meaning.maps.hash);
}

/* Raises ERROR if the locale of a collation is missing that a column, an index or another object uses. */
static void
check_collations(void)
{
	Relation	relation = table_open(DependRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple	row;

	ScanKeyInit(&key, Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(CollationRelationId));
	scan = systable_beginscan(relation, DependReferenceIndexId, true, NULL, 1, &key);
	while ((row = systable_getnext(scan)) != NULL)
	{
		CHECK_FOR_INTERRUPTS();

		/*
		 * this loads the locale; utils/pg_locale.h would need the headers of
		 * ICU
		 */
		(void) varstr_cmp("a", 1, "b", 1, ((Form_pg_depend) GETSTRUCT(row))->refobjid);
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
}

/*
 * Publishes an error as a defect of the database, unless it proves nothing.  PostgreSQL reports a missing
 * directory like a dropped database, but by then it has found the database in the catalog.
 */
static void
record_error(const ErrorData *error, bool is_conclusive)
{
	if (error->sqlerrcode == ERRCODE_UNDEFINED_DATABASE)
		is_conclusive = OidIsValid(MyDatabaseId);
	if (!is_conclusive || !OidIsValid(order.database) || error->sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE ||
		ERRCODE_TO_CATEGORY(error->sqlerrcode) == ERRCODE_INSUFFICIENT_RESOURCES)
		return;
	pgraft_add_defect(DEFECTS(PGRAFT_CODE_DATABASE_UNUSABLE),
					  pgraft_make_defect(order.database, order.database),
					  error->detail != NULL ? psprintf("%s (%s)", error->message, error->detail) : error->message,
					  NULL);
	publish();
}

/* Copies the result to shared memory. */
static void
publish(void)
{
	PgraftFitnessShared *shared = &pgraft_ha_shared->fitness;

	result.serial = order.serial;
	SpinLockAcquire(&shared->lock);
	shared->result = result;
	SpinLockRelease(&shared->lock);
}

/*
 * Keeps this process out of the statistics of its database, where it would look like a client.
 * This runs after the last transaction has ended, and before statistics are flushed.
 */
static void
leave_database(int code, Datum arg)
{
	(void) code;
	(void) arg;
	MyDatabaseId = InvalidOid;
}
