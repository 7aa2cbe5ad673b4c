/*-------------------------------------------------------------------------
 *
 * verifier.c
 *	  The password lookup of proxies.
 *
 * PgBouncer runs its query in the database that its client names, and most databases lack the extension.  A
 * setting exists in all of them.  So the proxy sets "pgraft.scram_verifier" to the name of a role,
 * and the setting shows that role's verifier.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/verifier.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "catalog/pg_db_role_setting.h"
#include "libpq/crypt.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/rel.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/proxies.h"

#define TRUSTED "pgraft.trusted_proxy"

static const char *show_verifier(void);
static bool is_trusted(Oid role);
static bool has_trust(ArrayType *settings);
static bool may_log_in(HeapTuple tuple);
static bool database_is_open(void);

static char *role_name = NULL;
static bool session_trust = false;	/* not read: see is_trusted() */

void
pgraft_define_verifier_lookup(void)
{
	DefineCustomStringVariable("pgraft.scram_verifier",
							   "Shows a proxy the SCRAM verifier of the role that it has named.",
							   NULL,
							   &role_name,
							   "",
							   PGC_USERSET, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, show_verifier);
	DefineCustomBoolVariable(TRUSTED,
							 "Lets the role pgraft_proxy read verifiers, if it is set for that role.",
							 NULL,
							 &session_trust,
							 false,
							 PGC_SUSET, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							 NULL, NULL, NULL);
}

static const char *
show_verifier(void)
{
	const char *verifier = "";
	HeapTuple	tuple;
	Oid			role;
	Datum		password;
	bool		is_null;

	/* a proxy's filter cannot have a name with a line break */
	if (role_name[0] == '\0' || strlen(role_name) >= NAMEDATALEN || strchr(role_name, '\n') != NULL ||
		!IsTransactionState() || !pgraft_is_trusted_proxy())
		return "";

	pgraft_mark_new_client();

	/* first, because the password can change during the wait */
	role = get_role_oid(role_name, true);
	if (OidIsValid(role) && pgraft_ha_shared != NULL)
	{
		pgraft_await_free_connection(role);
		AcceptInvalidationMessages();
	}
	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(role_name));
	if (!HeapTupleIsValid(tuple))
		return "";
	password = SysCacheGetAttr(AUTHNAME, tuple, Anum_pg_authid_rolpassword, &is_null);
	if (!is_null && may_log_in(tuple) && database_is_open())
		verifier = TextDatumGetCString(password);
	ReleaseSysCache(tuple);
	return get_password_type(verifier) == PASSWORD_TYPE_SCRAM_SHA_256 ? verifier : "";
}

/*
 * Both users count.  Otherwise a superuser's SECURITY DEFINER function would show verifiers to its
 * callers, and another user's function would see them when a superuser calls it.
 */
bool
pgraft_is_trusted_proxy(void)
{
	Oid			proxy = get_role_oid("pgraft_proxy", true);

	return OidIsValid(proxy) && has_privs_of_role(GetSessionUserId(), proxy) &&
		has_privs_of_role(GetUserId(), proxy) && is_trusted(proxy);
}

/*
 * Anybody with CREATEROLE can take the name, but only a superuser can give the role this setting.
 * Unlike a privilege on a parameter, it does not stand in the way of DROP ROLE.  The catalog is read,
 * because members do not inherit a role's settings.
 */
static bool
is_trusted(Oid role)
{
	Relation	catalog = table_open(DbRoleSettingRelationId, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple	tuple;
	bool		trusted = false;

	ScanKeyInit(&keys[0], Anum_pg_db_role_setting_setdatabase, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(InvalidOid));
	ScanKeyInit(&keys[1], Anum_pg_db_role_setting_setrole, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(role));
	scan = systable_beginscan(catalog, DbRoleSettingDatidRolidIndexId, true, NULL, lengthof(keys), keys);
	tuple = systable_getnext(scan);
	if (HeapTupleIsValid(tuple))
	{
		bool		is_null;
		Datum		settings = heap_getattr(tuple, Anum_pg_db_role_setting_setconfig,
											RelationGetDescr(catalog), &is_null);

		trusted = !is_null && has_trust(DatumGetArrayTypeP(settings));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return trusted;
}

/* Each element is "name=value". */
static bool
has_trust(ArrayType *settings)
{
	ArrayIterator iterator = array_create_iterator(settings, 0, NULL);
	Datum		element;
	bool		is_null;
	bool		trusted = false;

	while (array_iterate(iterator, &element, &is_null))
	{
		const char *setting = is_null ? "" : TextDatumGetCString(element);

		if (strncmp(setting, TRUSTED "=", strlen(TRUSTED "=")) == 0)
			(void) parse_bool(setting + strlen(TRUSTED "="), &trusted);
	}
	array_free_iterator(iterator);
	return trusted;
}

/* A client may get a pooled connection, for which PostgreSQL checks nothing of this again. */
static bool
may_log_in(HeapTuple tuple)
{
	Form_pg_authid role = (Form_pg_authid) GETSTRUCT(tuple);
	bool		is_null;
	Datum		valid_until = SysCacheGetAttr(AUTHNAME, tuple, Anum_pg_authid_rolvaliduntil, &is_null);

	return role->rolcanlogin && !role->rolsuper && !role->rolreplication && role->rolconnlimit != 0 &&
		(is_null || DatumGetTimestampTz(valid_until) >= GetCurrentTimestamp()) &&
		pgraft_database_aclcheck(MyDatabaseId, role->oid, ACL_CONNECT) == ACLCHECK_OK;
}

static bool
database_is_open(void)
{
	HeapTuple	tuple = SearchSysCache1(DATABASEOID, ObjectIdGetDatum(MyDatabaseId));
	Form_pg_database database;
	bool		is_open;

	if (!HeapTupleIsValid(tuple))
		return false;
	database = (Form_pg_database) GETSTRUCT(tuple);
	is_open = database->datallowconn && database->datconnlimit != 0 &&
		strchr(NameStr(database->datname), '\n') == NULL;
	ReleaseSysCache(tuple);
	return is_open;
}
