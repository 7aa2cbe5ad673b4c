/*-------------------------------------------------------------------------
 *
 * sort_order.c
 *	  Finds out whether this server would misread the indexes of a database.
 *
 * Called by the fitness probe alone.  The catalogs record the version of each collation, and PostgreSQL
 * merely warns if its library has another one.  A collation without a version is no defect.
 *
 * The key of a defect is this server's version, without the database.  So members that were upgraded alike
 * have equal defects and stay fit, and many databases do not fill the filter of a report.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/sort_order.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_database.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_opclass.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "pgraft/fitness_probe.h"

#define CHAR_KEY 0
#define HINT "Queries on this member can miss rows.  Give it the same operating system and processor type as the " \
	"primary.  Or, once it is the primary or the primary is like it, run \"REINDEX DATABASE\" in that database"

static void check_database(PgraftDefects *defects);
static void check_collations(PgraftDefects *defects);
static void check_trigrams(PgraftDefects *defects);
static char *find_other_version(Oid function, Oid object, const char *recorded);
static void add_other_version(PgraftDefects *defects, const char *collation, const char *actual,
							  const char *recorded, const char *refresh);
static bool has_dependents(Oid catalog, Oid object, Oid dependent_catalog);
static bool has_columns(Oid collation);

void
pgraft_check_sort_order(PgraftDefects *defects, bool has_other_char)
{
	check_database(defects);
	check_collations(defects);
	if (has_other_char)
		check_trigrams(defects);
}

/* Checks the version of the database's default collation. */
static void
check_database(PgraftDefects *defects)
{
	HeapTuple	row = SearchSysCacheCopy1(DATABASEOID, ObjectIdGetDatum(MyDatabaseId));
	bool		is_null = true;
	Datum		version = 0;
	const char *recorded;
	const char *actual;

	if (row != NULL)
		version = SysCacheGetAttr(DATABASEOID, row, Anum_pg_database_datcollversion, &is_null);
	if (is_null)
		return;
	recorded = TextDatumGetCString(version);
	actual = find_other_version(F_PG_DATABASE_COLLATION_ACTUAL_VERSION, MyDatabaseId, recorded);
	if (actual != NULL)
		add_other_version(defects, "the default collation", actual, recorded,
						  psprintf("ALTER DATABASE %s REFRESH COLLATION VERSION",
								   quote_identifier(NameStr(((Form_pg_database) GETSTRUCT(row))->datname))));
}

/* Checks the versions of the collations that a column, an index or another object uses. */
static void
check_collations(PgraftDefects *defects)
{
	Relation	relation = table_open(CollationRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(relation, InvalidOid, false, NULL, 0, NULL);
	HeapTuple	row;

	while ((row = systable_getnext(scan)) != NULL)
	{
		Form_pg_collation collation = (Form_pg_collation) GETSTRUCT(row);
		bool		is_null;
		Datum		version = heap_getattr(row, Anum_pg_collation_collversion,
										   RelationGetDescr(relation), &is_null);
		const char *recorded;
		const char *actual;

		/* pg_depend omits pinned collations, such as "unicode" */
		bool		is_pinned = collation->oid < FirstUnpinnedObjectId;

		CHECK_FOR_INTERRUPTS();
		if (is_null || (!is_pinned && !has_dependents(CollationRelationId, collation->oid, InvalidOid)))
			continue;
		recorded = TextDatumGetCString(version);
		actual = find_other_version(F_PG_COLLATION_ACTUAL_VERSION, collation->oid, recorded);
		if (actual == NULL || (is_pinned && !has_columns(collation->oid)))
			continue;
		add_other_version(defects, psprintf("collation \"%s\"", NameStr(collation->collname)), actual, recorded,
						  psprintf("ALTER COLLATION %s REFRESH VERSION",
								   quote_qualified_identifier(get_namespace_name(collation->collnamespace),
															  NameStr(collation->collname))));
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
}

/* Adds a defect if an index has an operator class of pg_trgm, which compares values of type char. */
static void
check_trigrams(PgraftDefects *defects)
{
	Relation	relation = table_open(OperatorClassRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(relation, InvalidOid, false, NULL, 0, NULL);
	HeapTuple	row;

	while ((row = systable_getnext(scan)) != NULL)
	{
		Form_pg_opclass opclass = (Form_pg_opclass) GETSTRUCT(row);
		const char *name = NameStr(opclass->opcname);

		if ((strcmp(name, "gin_trgm_ops") == 0 || strcmp(name, "gist_trgm_ops") == 0) &&
			has_dependents(OperatorClassRelationId, opclass->oid, RelationRelationId))
			pgraft_add_defect(defects, pgraft_make_defect(MyDatabaseId, CHAR_KEY),
							  "an index of pg_trgm was built with another signedness of char",
							  HINT ", and remove the file \"reindex\" in the primary's consensus directory.");
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
}

/* Returns the version that an SQL function gives, or NULL if it is the recorded one or unknown. */
static char *
find_other_version(Oid function, Oid object, const char *recorded)
{
	LOCAL_FCINFO(call, 1);
	FmgrInfo	info;
	Datum		version;
	char	   *actual;

	fmgr_info(function, &info);
	InitFunctionCallInfoData(*call, &info, 1, InvalidOid, NULL, NULL);
	call->args[0].value = ObjectIdGetDatum(object);
	call->args[0].isnull = false;
	version = FunctionCallInvoke(call);
	if (call->isnull)
		return NULL;
	actual = TextDatumGetCString(version);
	return strcmp(actual, recorded) != 0 ? actual : NULL;
}

/* Adds the defect of a collation.  `refresh` is the statement that records its new version. */
static void
add_other_version(PgraftDefects *defects, const char *collation, const char *actual, const char *recorded,
				  const char *refresh)
{
	pgraft_add_defect(defects, pgraft_make_defect(MyDatabaseId, string_hash(actual, MAXPGPATH)),
					  psprintf("%s has version %s here, but %s in the catalog", collation, actual, recorded),
					  psprintf(HINT ", and then: %s", refresh));
}

/* Returns whether anything in `dependent_catalog` depends on the object.  InvalidOid = in any catalog. */
static bool
has_dependents(Oid catalog, Oid object, Oid dependent_catalog)
{
	Relation	relation = table_open(DependRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple	row;
	bool		found = false;

	ScanKeyInit(&keys[0], Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(catalog));
	ScanKeyInit(&keys[1], Anum_pg_depend_refobjid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(object));
	scan = systable_beginscan(relation, DependReferenceIndexId, true, NULL, lengthof(keys), keys);
	while (!found && (row = systable_getnext(scan)) != NULL)
		found = !OidIsValid(dependent_catalog) ||
			((Form_pg_depend) GETSTRUCT(row))->classid == dependent_catalog;
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
	return found;
}

/* Returns whether a column of a table or an index has the collation.  This reads all of pg_attribute. */
static bool
has_columns(Oid collation)
{
	Relation	relation = table_open(AttributeRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple	row;
	bool		found = false;

	ScanKeyInit(&key, Anum_pg_attribute_attcollation, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(collation));
	scan = systable_beginscan(relation, InvalidOid, false, NULL, 1, &key);
	while (!found && (row = systable_getnext(scan)) != NULL)
		found = !((Form_pg_attribute) GETSTRUCT(row))->attisdropped;
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
	return found;
}
