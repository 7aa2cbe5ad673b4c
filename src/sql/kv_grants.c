/*-------------------------------------------------------------------------
 *
 * kv_grants.c
 *	  Stores the grants by prefix: pgraft_kv_grant(), pgraft_kv_revoke() and their view.
 *
 * src/state/kv_grant_list.c has their format, and kv_access.c enforces them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_grants.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"

#include "pgraft/compat.h"

#include "kv_support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_kv_grant);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_revoke);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_get_grants);

#define MAX_GRANTS 1000
#define MAX_PREFIX_BYTES 900

StaticAssertDecl(PGRAFT_GRANTS_KEY_BYTES + 1 + PGRAFT_ROLE_MAX + MAX_PREFIX_BYTES <= PGRAFT_KEY_MAX,
				 "a command must be able to name a grant");

static PgraftText argument_grant(FunctionCallInfo fcinfo);
static PgraftText argument_privilege(FunctionCallInfo fcinfo);

static const PgraftItem record_change = {
	.flags = PGRAFT_ITEM_PUT, .key = {PGRAFT_GRANTS_KEY, PGRAFT_GRANTS_KEY_BYTES}
};

/* The condition keeps concurrent calls within the limit. */
Datum
pgraft_sql_kv_grant(PG_FUNCTION_ARGS)
{
	PgraftItem	items[] = {{.flags = PGRAFT_ITEM_PUT}, record_change};
	PgraftStoreCommand change = {.kind = PGRAFT_STORE_WRITE, .n_items = lengthof(items), .items = items};
	char	   *role;
	uint64		revision;

	pgraft_require_role(fcinfo, "pgraft_admin");
	items[0].key = argument_grant(fcinfo);
	role = text_to_cstring(PG_GETARG_TEXT_PP(1));
	items[0].value = argument_privilege(fcinfo);
	items[1].flags |= PGRAFT_ITEM_IF_REVISION;
	pgraft_prepare_change("kv_grant");
	do
	{
		PgraftGrants present = pgraft_read_grants(true);

		if (list_length(present.list) >= MAX_GRANTS &&
			!pgraft_kv_key_exists(items[0].key.data, items[0].key.length))
			ereport(ERROR,
					(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
					 errmsg("the key-value store cannot have more than %d grants", MAX_GRANTS),
					 errhint("Revoke a grant.  Several roles can be members of one role that has a grant.")));
		items[1].if_revision = present.revision;
	} while (!pgraft_change_store(&change, &revision));

	if (!OidIsValid(get_role_oid(role, true)))
		ereport(WARNING,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errmsg("role \"%s\" does not exist on this server", role),
				 errdetail("The grant was stored.  It applies wherever a role has exactly this name.")));
	PG_RETURN_VOID();
}

/* This write adds nothing to the store, so it works in a full one. */
Datum
pgraft_sql_kv_revoke(PG_FUNCTION_ARGS)
{
	PgraftItem	items[] = {{.flags = PGRAFT_ITEM_DELETE}, record_change};
	PgraftStoreCommand change = {.kind = PGRAFT_STORE_WRITE, .n_items = lengthof(items), .items = items};
	PgraftGrants present;
	ListCell   *cell;
	uint64		revision;

	pgraft_require_role(fcinfo, "pgraft_admin");
	items[0].key = argument_grant(fcinfo);
	pgraft_prepare_change("kv_revoke");
	present = pgraft_read_grants(true);
	foreach(cell, present.list)
	{
		if (strcmp(((PgraftGrant *) lfirst(cell))->key, items[0].key.data) == 0)
			PG_RETURN_BOOL(pgraft_change_store(&change, &revision));
	}
	PG_RETURN_BOOL(false);
}

/* Returns the key for the arguments prefix and role.  It ends with NUL. */
static PgraftText
argument_grant(FunctionCallInfo fcinfo)
{
	PgraftBytes prefix = pgraft_argument_key(fcinfo, 0, "prefix", true);
	char	   *role;
	char	   *key;

	if (prefix.length > MAX_PREFIX_BYTES)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("argument \"%s\" is too long", "prefix"),
				 errdetail("The value has %u bytes; at most %d are allowed.", prefix.length, MAX_PREFIX_BYTES)));
	pgraft_argument_required(fcinfo, 1, "role");
	role = text_to_cstring(PG_GETARG_TEXT_PP(1));
	if (role[0] == '\0' || strlen(role) > PGRAFT_ROLE_MAX)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" must have from 1 to %d bytes", "role", PGRAFT_ROLE_MAX),
				 errhint("Give the name as \"SELECT rolname FROM pg_roles\" shows it.")));
	key = psprintf(PGRAFT_GRANTS_KEY "%c%s%s", (int) strlen(role), role, prefix.data);
	return pgraft_text(key, strlen(key));
}

static PgraftText
argument_privilege(FunctionCallInfo fcinfo)
{
	char	   *privilege;

	pgraft_argument_required(fcinfo, 2, "privilege");
	privilege = text_to_cstring(PG_GETARG_TEXT_PP(2));
	if (strcmp(privilege, "read") != 0 && strcmp(privilege, "write") != 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("unrecognized privilege: \"%.*s\"",
						pg_mbcliplen(privilege, (int) strlen(privilege), NAMEDATALEN), privilege),
				 errhint("Valid values are \"read\" and \"write\".")));
	return pgraft_text(privilege, strlen(privilege));
}

/* A store that is being loaded shows no index, and has only a part of the grants. */
PgraftGrants
pgraft_read_grants(bool linearizable)
{
	PgraftGrants grants;

	do
	{
		CHECK_FOR_INTERRUPTS();
		pgraft_prepare_read(linearizable);
	} while (pgraft_scan_grants(&grants) == 0 && pgraft_status_applied_index() != 0);
	return grants;
}

/* A grant that another database has made may be no text in this one's encoding. */
Datum
pgraft_sql_kv_get_grants(PG_FUNCTION_ARGS)
{
	PgraftGrants grants;
	ListCell   *cell;

	pgraft_require_role(fcinfo, "pgraft_admin");
	grants = pgraft_read_grants(false);
	InitMaterializedSRF(fcinfo, 0);
	foreach(cell, grants.list)
	{
		const PgraftGrant *grant = lfirst(cell);
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_prefix(&row, grant->prefix);
		pgraft_row_role(&row, grant->role);
		pgraft_row_string(&row, grant->writes ? "write" : "read");
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}

void
pgraft_row_prefix(PgraftRow *row, PgraftText prefix)
{
	text	   *converted = pgraft_bytes_to_text_or_null(prefix.data, prefix.length);

	if (converted != NULL)
		pgraft_row_datum(row, PointerGetDatum(converted));
	else
		pgraft_row_null(row);
}

void
pgraft_row_role(PgraftRow *row, const char *role)
{
	pgraft_row_string(row, pg_verifymbstr(role, (int) strlen(role), true) ? role : NULL);
}
