/*-------------------------------------------------------------------------
 *
 * privileges.c
 *	  Decides what the ACL of one of pgraft's functions gives to a user.
 *
 * Applications routinely get EXECUTE ON ALL FUNCTIONS IN SCHEMA, or default privileges, and pgraft's
 * functions are often in that schema.  Such a routine grant gives the functions of pgraft_monitor, but none
 * of pgraft_admin, pgraft_reader, pgraft_writer and pgraft_proxy.  A grant of single functions does.
 *
 * An ACL does not say which command has written an entry.  So an entry counts as routine if its grantee
 *	- is named on most functions of the extension,
 *	- is named on many functions of pgraft_admin, and on many that everybody has anyway.  That remains of
 *	  a routine grant in a dump of an old version, or after the functions of the store were revoked,
 *	- is named on this procedure and on those that everybody has anyway, as after ON ALL PROCEDURES, or
 *	- got the function by default privileges, and still has most of the functions that it got that way.
 *	  An update of the extension gives it only the new ones.
 * That needs no SQL object, so it holds for each SQL version, and after an update or a restore.
 * Revoking some functions does not make the remaining entries deliberate.
 *
 * A session keeps its decisions until a function or a role changes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/privileges.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_extension.h"
#include "catalog/pg_init_privs.h"
#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "pgraft/compat.h"

#include "kv_support.h"

#define DECISIONS 32			/* more than an application calls */
#define MANY 10					/* version 1.0 has more of both kinds */

typedef struct Decision
{
	uint64		catalogs;		/* catalog_changes when it was made */
	Oid			function;
	Oid			user;
	bool		allowed;
} Decision;

typedef struct Privileges
{
	Oid			function;
	Oid			owner;
	Acl		   *present;
	Acl		   *initial;		/* as the extension's scripts have left them */
} Privileges;

static bool decide(Oid function, Oid user, const char *role);
static void watch_catalogs(void);
static void count_change(Datum arg, PgraftCacheId cache, uint32 hash);
static bool acl_allows(Oid function, Oid user, const char *role);
static bool is_routine(const Privileges *privileges, Oid grantee, const char *role);
static bool has_all_procedures(Oid procedure, Oid grantee);
static bool was_created_open(const Privileges *privileges);
static bool has_grant(const Acl *acl, Oid owner, Oid grantee);
static Privileges read_privileges(Oid function);
static Acl *read_initial_acl(Oid function);
static List *functions_of_extension(Oid member);

static uint64 catalog_changes = 0;	/* 0 = not watched yet */
static Decision decisions[DECISIONS];
static int	next_decision = 0;

bool
pgraft_has_all_keys(Oid function, Oid user)
{
	return decide(function, user, "pgraft_reader");
}

bool
pgraft_has_ordinary_grant(Oid function, Oid user)
{
	return acl_allows(function, user, NULL);
}

bool
pgraft_may_act_as(FunctionCallInfo fcinfo, const char *role)
{
	return decide(fcinfo->flinfo->fn_oid, pgraft_query_starter(fcinfo), role);
}

void
pgraft_require_role(FunctionCallInfo fcinfo, const char *role)
{
	const char *user;

	/* the HTTP service calls directly, after a check of its own */
	if (fcinfo->flinfo == NULL || pgraft_may_act_as(fcinfo, role))
		return;
	user = quote_identifier(GetUserNameFromId(pgraft_query_starter(fcinfo), false));
	ereport(ERROR,
			(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			 errmsg("permission denied for function %s", get_func_name(fcinfo->flinfo->fn_oid)),
			 errdetail("A grant on all functions of a schema, or by default privileges, does not give the functions of %s.",
					   role),
			 errhint("Run \"GRANT %s TO %s\", or grant this function to a new role and that role to %s.%s",
					 role, user, user, strcmp(role, "pgraft_reader") != 0 ? "" :
					 "  Either opens all keys; pgraft_kv_grant() opens only a prefix.")));
}

uint64
pgraft_catalog_changes(void)
{
	if (catalog_changes == 0)
		watch_catalogs();
	return catalog_changes;
}

/* Returns the result of acl_allows(), from the cache if possible.  A function is always of the same role. */
static bool
decide(Oid function, Oid user, const char *role)
{
	/* a change that arrives while the catalogs are read outdates the result */
	Decision	decision = {pgraft_catalog_changes(), function, user, false};
	int			i;

	for (i = 0; i < DECISIONS; i++)
		if (decisions[i].function == function && decisions[i].user == user &&
			decisions[i].catalogs == decision.catalogs)
			return decisions[i].allowed;
	decision.allowed = superuser_arg(user) || acl_allows(function, user, role);
	decisions[next_decision] = decision;
	next_decision = (next_decision + 1) % DECISIONS;
	return decision.allowed;
}

/* The owner of the database is a member of pg_database_owner. */
static void
watch_catalogs(void)
{
	CacheRegisterSyscacheCallback(PROCOID, count_change, (Datum) 0);
	CacheRegisterSyscacheCallback(AUTHOID, count_change, (Datum) 0);
	CacheRegisterSyscacheCallback(AUTHMEMROLEMEM, count_change, (Datum) 0);
	CacheRegisterSyscacheCallback(DATABASEOID, count_change, (Datum) 0);
	catalog_changes = 1;
}

static void
count_change(Datum arg, PgraftCacheId cache, uint32 hash)
{
	(void) arg;
	(void) cache;
	(void) hash;
	catalog_changes++;
}

/*
 * Returns whether an entry of the ACL applies to the user.  If a role is given, routine grants
 * do not count, and neither does what their grantees have passed on.
 *
 * The entry that opens a function to PUBLIC (kv_access.c) never counts.  A mistake about it would give all
 * keys to everybody, so either of two signs is enough.  The grantor can be renamed, and some administrators
 * delete the initial privileges before pg_upgrade.
 */
static bool
acl_allows(Oid function, Oid user, const char *role)
{
	Privileges	privileges = read_privileges(function);
	Oid			named = get_role_oid("pgraft_grantor", true);
	Oid			initial = InvalidOid;
	int			i;

	for (i = 0; i < ACL_NUM(privileges.initial); i++)
		if (ACL_DAT(privileges.initial)[i].ai_grantee == ACL_ID_PUBLIC)
			initial = ACL_DAT(privileges.initial)[i].ai_grantor;
	for (i = 0; i < ACL_NUM(privileges.present); i++)
	{
		const AclItem *item = &ACL_DAT(privileges.present)[i];

		if (item->ai_grantee == ACL_ID_PUBLIC && (item->ai_grantor == named || item->ai_grantor == initial))
			continue;
		if ((item->ai_grantee == ACL_ID_PUBLIC || has_privs_of_role(user, item->ai_grantee)) &&
			(role == NULL || (!is_routine(&privileges, item->ai_grantee, role) &&
							  !is_routine(&privileges, item->ai_grantor, role))))
			return true;
	}
	return false;
}

/* Returns whether the grantee has this function of the role by a routine grant. */
static bool
is_routine(const Privileges *privileges, Oid grantee, const char *role)
{
	Oid			own = get_role_oid(role, true);
	Oid			admin = get_role_oid("pgraft_admin", true);
	int			of_admin = 0;	/* its grants on functions of that role */
	int			needless = 0;	/* and on those that were created open */
	int			all = 0;		/* functions with a grant, less those without */
	int			by_default = 0; /* the same among those that had one initially */
	ListCell   *cell;

	if (grantee != ACL_ID_PUBLIC && (grantee == privileges->owner || grantee == own || grantee == admin))
		return false;
	if (get_func_prokind(privileges->function) == PROKIND_PROCEDURE &&
		has_all_procedures(privileges->function, grantee))
		return true;
	foreach(cell, functions_of_extension(privileges->function))
	{
		Privileges	other = read_privileges(lfirst_oid(cell));
		int			vote = has_grant(other.present, other.owner, grantee) ? 1 : -1;

		all += vote;
		if (has_grant(other.initial, other.owner, grantee))
			by_default += vote;
		if (vote < 0)
			continue;
		if (was_created_open(&other))
			needless++;
		else if (OidIsValid(admin) && has_grant(other.initial, other.owner, admin))
			of_admin++;
	}

	/* if the role was renamed, the initial grantee may be that role */
	return all > 0 || (of_admin >= MANY && needless >= MANY) ||
		(by_default > 0 && has_grant(privileges->initial, privileges->owner, grantee) &&
		 OidIsValid(own) && has_grant(privileges->initial, privileges->owner, own));
}

/*
 * Returns whether the grantee has the extension's procedures by one grant on all of them.  An update may have
 * added others since, so those that were created open are the sign.  PUBLIC always has these.
 */
static bool
has_all_procedures(Oid procedure, Oid grantee)
{
	int			needless = 0;
	ListCell   *cell;

	foreach(cell, functions_of_extension(procedure))
	{
		Privileges	other;

		if (get_func_prokind(lfirst_oid(cell)) != PROKIND_PROCEDURE)
			continue;
		other = read_privileges(lfirst_oid(cell));
		if (has_grant(other.present, other.owner, grantee))
			needless += was_created_open(&other) ? 1 : 0;
		else if (was_created_open(&other) || grantee == ACL_ID_PUBLIC)
			return false;
	}
	return needless > 0;
}

/* Returns whether the extension's scripts have left the function to everybody. */
static bool
was_created_open(const Privileges *privileges)
{
	return ACL_NUM(privileges->initial) == 0 ||
		has_grant(privileges->initial, privileges->owner, ACL_ID_PUBLIC);
}

/* Returns whether the ACL names the grantee.  For PUBLIC, only the owner's grants count. */
static bool
has_grant(const Acl *acl, Oid owner, Oid grantee)
{
	int			i;

	for (i = 0; i < ACL_NUM(acl); i++)
		if (ACL_DAT(acl)[i].ai_grantee == grantee &&
			(grantee != ACL_ID_PUBLIC || ACL_DAT(acl)[i].ai_grantor == owner))
			return true;
	return false;
}

static Privileges
read_privileges(Oid function)
{
	HeapTuple	tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	Privileges	privileges = {.function = function};
	bool		is_null;
	Datum		datum;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for function %u", function);
	privileges.owner = ((Form_pg_proc) GETSTRUCT(tuple))->proowner;
	datum = SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_proacl, &is_null);
	privileges.present = is_null ? acldefault(OBJECT_FUNCTION, privileges.owner) : DatumGetAclPCopy(datum);
	ReleaseSysCache(tuple);
	privileges.initial = read_initial_acl(function);
	return privileges;
}

/* Returns the function's ACL in pg_init_privs, or an empty one. */
static Acl *
read_initial_acl(Oid function)
{
	ScanKeyData keys[2];
	Relation	catalog;
	SysScanDesc scan;
	HeapTuple	tuple;
	bool		is_null;
	Acl		   *acl;

	ScanKeyInit(&keys[0], Anum_pg_init_privs_objoid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(function));
	ScanKeyInit(&keys[1], Anum_pg_init_privs_classoid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(ProcedureRelationId));
	catalog = table_open(InitPrivsRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, InitPrivsObjIndexId, true, NULL, lengthof(keys), keys);
	if (HeapTupleIsValid(tuple = systable_getnext(scan)))
		acl = DatumGetAclPCopy(heap_getattr(tuple, Anum_pg_init_privs_initprivs,
											RelationGetDescr(catalog), &is_null));
	else
		acl = make_empty_acl();
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return acl;
}

/* Returns the functions of the extension that has this one, or NIL if none has it. */
static List *
functions_of_extension(Oid member)
{
	List	   *functions = NIL;
	ScanKeyData keys[2];
	Relation	catalog;
	SysScanDesc scan;
	HeapTuple	tuple;

	ScanKeyInit(&keys[0], Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(ExtensionRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_refobjid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(getExtensionOfObject(ProcedureRelationId, member)));
	catalog = table_open(DependRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, DependReferenceIndexId, true, NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_depend row = (Form_pg_depend) GETSTRUCT(tuple);

		if (row->classid == ProcedureRelationId && row->deptype == DEPENDENCY_EXTENSION)
			functions = lappend_oid(functions, row->objid);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return functions;
}
