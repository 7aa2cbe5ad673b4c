/*-------------------------------------------------------------------------
 *
 * kv_access.c
 *	  Decides which keys the caller of an SQL function may read and write.
 *
 * A role with a grant by prefix (kv_grants.c) needs no GRANT in any database.  So everybody may execute
 * the functions, through an entry of their ACLs that pgraft_grantor has granted to PUBLIC.  That
 * entry gives no key.  Any other entry that applies to the current user gives all keys.  So a GRANT by an
 * administrator, also one to PUBLIC, means the same with and without our entry.  privileges.c reads the
 * ACLs, and does not let a routine grant count.
 *
 * A session keeps its decisions until a function, a role or a grant changes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_access.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "pgraft/compat.h"
#include "pgraft/request.h"

#include "kv_support.h"

/* What the grants give to one user. */
typedef struct Granted
{
	uint64		catalogs;		/* 0 = not valid */
	uint64		revision;
	MemoryContext context;
	PgraftAccess access;
} Granted;

static const PgraftAccess *granted_access(FunctionCallInfo fcinfo, Oid user, const char *role,
										  bool linearizable);
static bool is_member(void);
static void collect_grants(Oid user);
static void deny_function(FunctionCallInfo fcinfo, Oid user, const char *role, const char *privilege);
static void deny_keys(const PgraftAccess *access, PgraftText key, bool is_prefix, bool to_write, int elevel);

static const PgraftText empty = {"", 0};
static const PgraftAccess unlimited = {false, {&empty, 1}, {&empty, 1}, InvalidOid};

static Granted granted;

/* ----------------------------------------------------------------
 * Some keys, by grants
 * ----------------------------------------------------------------
 */

const PgraftAccess *
pgraft_access(FunctionCallInfo fcinfo, bool linearizable)
{
	Oid			user = pgraft_query_starter(fcinfo);

	if (pgraft_has_all_keys(fcinfo->flinfo->fn_oid, user))
		return &unlimited;
	return granted_access(fcinfo, user, "pgraft_reader", linearizable);
}

const PgraftAccess *
pgraft_access_to_read(FunctionCallInfo fcinfo, bool linearizable)
{
	const PgraftAccess *access = pgraft_access(fcinfo, linearizable);

	if (!access->by_grants)
		pgraft_prepare_read(linearizable);
	return access;
}

const PgraftAccess *
pgraft_access_to_write(FunctionCallInfo fcinfo)
{
	const PgraftAccess *access = pgraft_may_act_as(fcinfo, "pgraft_writer") ? &unlimited :
		granted_access(fcinfo, pgraft_query_starter(fcinfo), "pgraft_writer", true);

	if (access->writable.n == 0)
		deny_function(fcinfo, access->user, "pgraft_writer", "write");
	return access;
}

bool
pgraft_access_is_current(const PgraftAccess *access)
{
	return !access->by_grants || granted.revision == pgraft_grants_revision();
}

/* Returns what the grants by prefix give.  `role` is the one that has the called function with all keys. */
static const PgraftAccess *
granted_access(FunctionCallInfo fcinfo, Oid user, const char *role, bool linearizable)
{
	if (!is_member())
		deny_function(fcinfo, user, role, "use");
	pgraft_prepare_read(linearizable);
	if (granted.catalogs != pgraft_catalog_changes() || granted.access.user != user ||
		granted.revision != pgraft_grants_revision())
		collect_grants(user);
	if (granted.access.readable.n == 0)
		deny_function(fcinfo, user, role, "use");
	return &granted.access;
}

/* Another server has no grants. */
static bool
is_member(void)
{
	PgraftStatus status;

	if (pgraft_shared == NULL)
		return false;
	pgraft_read_status(&status);
	return status.worker_state != PGRAFT_WORKER_BLANK;
}

static void
collect_grants(Oid user)
{
	uint64		catalogs = pgraft_catalog_changes();
	PgraftGrants grants = pgraft_read_grants(false);
	Size		size = list_length(grants.list) * sizeof(PgraftText);
	PgraftText *readable;
	PgraftText *writable;
	int			n_readable = 0;
	int			n_writable = 0;
	ListCell   *cell;

	granted.catalogs = 0;
	if (granted.context == NULL)
		granted.context = AllocSetContextCreate(TopMemoryContext, "pgraft grants", ALLOCSET_SMALL_SIZES);
	MemoryContextReset(granted.context);
	readable = MemoryContextAlloc(granted.context, size);
	writable = MemoryContextAlloc(granted.context, size);
	foreach(cell, grants.list)
	{
		const PgraftGrant *grant = lfirst(cell);
		PgraftText	prefix = grant->prefix;

		if (!pgraft_user_has_privileges_of(user, grant->role))
			continue;
		prefix.data = MemoryContextStrdup(granted.context, prefix.data);
		readable[n_readable++] = prefix;
		if (grant->writes)
			writable[n_writable++] = prefix;
	}
	granted.access.by_grants = true;
	granted.access.readable = pgraft_prefixes_make(readable, n_readable);
	granted.access.writable = pgraft_prefixes_make(writable, n_writable);
	granted.revision = grants.revision;
	granted.access.user = user;
	granted.catalogs = catalogs;
}

bool
pgraft_user_has_privileges_of(Oid user, const char *role)
{
	Oid			oid = get_role_oid(role, true);

	return OidIsValid(oid) && has_privs_of_role(user, oid);
}

bool
pgraft_has_privileges_of(const char *role)
{
	return pgraft_user_has_privileges_of(GetUserId(), role);
}

/* ----------------------------------------------------------------
 * Refusals
 * ----------------------------------------------------------------
 */

/* Raises the error of PostgreSQL's own check.  A user with a routine grant learns why that is not enough. */
static void
deny_function(FunctionCallInfo fcinfo, Oid user, const char *role, const char *privilege)
{
	Oid			function = fcinfo->flinfo->fn_oid;

	if (pgraft_has_ordinary_grant(function, user))
		pgraft_require_role(fcinfo, role);
	ereport(ERROR,
			(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			 errmsg("permission denied for %s %s",
					get_func_prokind(function) == PROKIND_PROCEDURE ? "procedure" : "function",
					get_func_name(function)),
			 errdetail("Role \"%s\" has no grant to %s keys.", GetUserNameFromId(user, false), privilege),
			 errhint("A member of pgraft_admin can grant a prefix with pgraft_kv_grant().")));
}

void
pgraft_require_key(const PgraftAccess *access, PgraftText key, bool to_write)
{
	if (!pgraft_prefixes_cover(to_write ? &access->writable : &access->readable, key))
		deny_keys(access, key, false, to_write, ERROR);
}

bool
pgraft_report_hidden_prefix(const PgraftAccess *access, PgraftText prefix, int elevel)
{
	if (pgraft_prefixes_within(&access->readable, &prefix).n > 0)
		return false;
	deny_keys(access, prefix, true, false, elevel);
	return true;
}

bool
pgraft_report_hidden_key(const PgraftAccess *access, PgraftText key, int elevel)
{
	if (pgraft_prefixes_cover(&access->readable, key))
		return false;
	deny_keys(access, key, false, false, elevel);
	return true;
}

/* Reports that the user lacks a key, or all keys with a prefix. */
static void
deny_keys(const PgraftAccess *access, PgraftText key, bool is_prefix, bool to_write, int elevel)
{
	const char *privilege = to_write ? "write" : "read";
	text	   *converted = pgraft_bytes_to_text_or_null(key.data, key.length);
	char	   *name = converted != NULL ? text_to_cstring(converted) : "?";

	ereport(elevel,
			(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			 is_prefix ? errmsg("permission denied to %s keys with prefix \"%s\"", privilege, name) :
			 errmsg("permission denied to %s \"%s\"", privilege, name),
			 converted == NULL ? 0 :
			 errhint("A member of pgraft_admin can run \"SELECT pgraft_kv_grant(%s, %s, '%s')\", also with a shorter prefix.",
					 quote_literal_cstr(name), quote_literal_cstr(GetUserNameFromId(access->user, false)),
					 privilege)));
}
