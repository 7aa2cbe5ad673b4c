/*-------------------------------------------------------------------------
 *
 * fitness_probe.c
 *	  "pgraft fitness probe": a background worker that looks for this server's defects, and exits.
 *
 * It connects to a database with the code that a client's session runs, and reads catalogs.  It runs no query
 * and loads no library, so it runs no code of users.  It waits only briefly for a lock, and a statement that
 * needs the database without sessions terminates it (src/proxy/lookup_sessions.c).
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
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_database.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "commands/extension.h"
#include "common/hashfn.h"
#include "libpq/hba.h"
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
#include "pgraft/hba_text.h"
#include "pgraft/hooks.h"

#define DEFECTS(code) (&result.defects[pgraft_defect_kind(code)])
#define INVALID_DATABASE (-2)	/* datconnlimit after an interrupted DROP */

PGDLLEXPORT void pgraft_fitness_probe_main(Datum main_arg);

static void list_databases(void);
static uint64 make_profile(const PgraftHbaPlan *hba);
static char *join_rules(const PgraftHbaPlan *hba);
static void check_libraries(void);
static void check_library(Oid function, const char *library);
static bool is_installed(const char *library);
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
	{
		pgraft_check_session_libraries();
		check_libraries();
		check_collations();
		if (order.checks_sort_order)
			pgraft_check_sort_order(DEFECTS(PGRAFT_CODE_DATABASE_UNUSABLE), order.has_other_char);
		result.misread = DEFECTS(PGRAFT_CODE_DATABASE_UNUSABLE)->set;
	}
	else
	{
		const PgraftHbaPlan *hba = pgraft_plan_hba(NULL, false);

		list_databases();
		result.profile = make_profile(hba);
		pgraft_find_refused_logins(DEFECTS(PGRAFT_CODE_LOGINS_REFUSED), hba);
		result.own_role = pgraft_read_own_role();
		pgraft_check_archiver(DEFECTS(PGRAFT_CODE_ARCHIVER_UNUSABLE));
	}
	AbortCurrentTransaction();
	pgraft_try_logins(order.logins, result.logins);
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

/* Returns the hashes of the values that the members compare. */
static uint64
make_profile(const PgraftHbaPlan *hba)
{
	uint64		profile = 0;

	for (const PgraftDifference *row = pgraft_differences; row->kind != NULL; row++)
	{
		const char *value;

		if (row->code != PGRAFT_CODE_MEMBER_DIFFERS)
			continue;
		value = row->name != NULL ? GetConfigOption(row->name, true, false) : join_rules(hba);
		if (value != NULL)
			profile |= pgraft_make_profile(row, value);
	}
	return profile;
}

/* Returns the text of all rules, or NULL if the file is invalid.  Those for members have their own check. */
static char *
join_rules(const PgraftHbaPlan *hba)
{
	StringInfoData rules;
	ListCell   *cell;

	if (hba->error != NULL)
		return NULL;
	initStringInfo(&rules);
	foreach(cell, hba->rules)
	{
		PgraftHbaRule rule = pgraft_hba_split(((HbaLine *) lfirst(cell))->rawline);

		if (!pgraft_hba_admits_members(&rule))
			appendStringInfoString(&rules, rule.text);
	}
	return rules.data;
}

/* Checks the libraries of all functions in C that are not built in. */
static void
check_libraries(void)
{
	Relation	relation = table_open(ProcedureRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple	row;

	ScanKeyInit(&key, Anum_pg_proc_oid, BTGreaterEqualStrategyNumber, F_OIDGE,
				ObjectIdGetDatum(FirstGenbkiObjectId));
	scan = systable_beginscan(relation, ProcedureOidIndexId, true, NULL, 1, &key);
	while ((row = systable_getnext(scan)) != NULL)
	{
		Form_pg_proc function = (Form_pg_proc) GETSTRUCT(row);
		bool		is_null;
		Datum		library = heap_getattr(row, Anum_pg_proc_probin, RelationGetDescr(relation), &is_null);

		CHECK_FOR_INTERRUPTS();
		if (function->prolang == ClanguageId && !is_null)
			check_library(function->oid, TextDatumGetCString(library));
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
}

/* Records a defect if a function belongs to an extension, and its library is missing. */
static void
check_library(Oid function, const char *library)
{
	static const char *last = "";	/* an extension's functions are adjacent */
	Oid			extension;
	const char *name;

	if (strcmp(library, last) == 0)
		return;
	if (is_installed(library))
	{
		last = library;
		return;
	}
	extension = getExtensionOfObject(ProcedureRelationId, function);
	name = OidIsValid(extension) ? get_extension_name(extension) : NULL;
	if (name == NULL)
		return;
	last = library;
	pgraft_add_defect(DEFECTS(PGRAFT_CODE_LIBRARY_MISSING),
					  pgraft_make_defect(order.database, string_hash(library, MAXPGPATH)),
					  psprintf("extension \"%s\" needs \"%s\"", name, library), NULL);
}

/* Returns whether PostgreSQL would find a function's library. */
static bool
is_installed(const char *library)
{
	static const char prefix[] = "$libdir/";

	if (PGRAFT_SEARCHES_FOR_LIBDIR && strncmp(library, prefix, strlen(prefix)) == 0 &&
		first_dir_separator(library + strlen(prefix)) == NULL)
		library += strlen(prefix);
	return pgraft_library_exists(library, Dynamic_library_path);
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
