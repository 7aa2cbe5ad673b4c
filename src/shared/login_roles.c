/*-------------------------------------------------------------------------
 *
 * login_roles.c
 *	  The roles with which servers can log in for replication.
 *
 * Only a session can read the catalog.  So sessions on the primary keep a copy in shared memory,
 * for the status page and the metrics (src/hooks/member_roles.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/login_roles.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_auth_members.h"
#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "pgraft/ha.h"

static void add_role(PgraftLoginRoles *roles, Oid id);

/* A physical walsender cannot open the index, because it has no database. */
void
pgraft_read_login_roles(PgraftLoginRoles *roles)
{
	Oid			group = get_role_oid("pgraft_replication", true);
	List	   *seen = NIL;
	Relation	grants;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple	tuple;

	memset(roles, 0, sizeof(*roles));
	if (!OidIsValid(group))
		return;
	grants = table_open(AuthMemRelationId, AccessShareLock);
	ScanKeyInit(&key, Anum_pg_auth_members_roleid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(group));
	scan = systable_beginscan(grants, AuthMemRoleMemIndexId, OidIsValid(MyDatabaseId), NULL, 1, &key);
	while ((tuple = systable_getnext(scan)) != NULL)
	{
		Form_pg_auth_members grant = (Form_pg_auth_members) GETSTRUCT(tuple);

		if (list_member_oid(seen, grant->member))
			continue;
		seen = lappend_oid(seen, grant->member);
		add_role(roles, grant->member);
	}
	systable_endscan(scan);
	table_close(grants, AccessShareLock);
	list_free(seen);
}

static void
add_role(PgraftLoginRoles *roles, Oid id)
{
	HeapTuple	tuple = SearchSysCache1(AUTHOID, ObjectIdGetDatum(id));
	Form_pg_authid role;

	if (!HeapTupleIsValid(tuple))
		return;
	role = (Form_pg_authid) GETSTRUCT(tuple);
	if (role->rolcanlogin && roles->n < (int) lengthof(roles->names) &&
		strncmp(NameStr(role->rolname), PGRAFT_HA_LOGIN_PREFIX, strlen(PGRAFT_HA_LOGIN_PREFIX)) == 0)
		roles->names[roles->n++] = role->rolname;
	ReleaseSysCache(tuple);
}

void
pgraft_recall_login_roles(PgraftLoginRoles *roles)
{
	PgraftLoginRolesCopy *copy = &pgraft_ha_shared->login_roles;

	SpinLockAcquire(&copy->lock);
	*roles = copy->roles;
	SpinLockRelease(&copy->lock);
}

/* The transaction did not see concurrent changes, so the next login checks the copy. */
void
pgraft_record_changed_login_roles(const PgraftLoginRoles *roles)
{
	PgraftLoginRolesCopy *copy = &pgraft_ha_shared->login_roles;

	SpinLockAcquire(&copy->lock);
	copy->roles = *roles;
	copy->changes++;
	copy->is_checked = false;
	SpinLockRelease(&copy->lock);
}

void
pgraft_refresh_login_roles(void)
{
	PgraftLoginRolesCopy *copy = &pgraft_ha_shared->login_roles;
	PgraftLoginRoles roles;
	uint64		changes;
	bool		is_checked;

	SpinLockAcquire(&copy->lock);
	changes = copy->changes;
	is_checked = copy->is_checked;
	SpinLockRelease(&copy->lock);
	if (is_checked)
		return;
	InvalidateCatalogSnapshot();
	pgraft_read_login_roles(&roles);
	SpinLockAcquire(&copy->lock);
	if (copy->changes == changes)
	{
		copy->roles = roles;
		copy->is_checked = true;
	}
	SpinLockRelease(&copy->lock);
}
