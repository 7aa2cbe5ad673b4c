/*-------------------------------------------------------------------------
 *
 * proxy_logins.c
 *	  The SQL function from which a proxy learns that roles or databases have changed.
 *
 * A pooled session keeps what the catalog said at its login.  So a proxy polls hashes of that, and
 * replaces the sessions of the roles and databases whose hash has changed.  They come from four catalogs.
 * The hashes of rows are added, so the order of the rows does not matter.
 *
 * A poll keeps the hash of all until one of its sources changes.  Cache invalidations announce that for the
 * catalogs, after the commit, and on a standby too.  But pg_db_role_setting has no cache, and its messages
 * reach no callback.  So that catalog alone is read again after any message.
 *
 * The filter for the addresses of clients depends on roles and databases, so it is part of the same answer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/proxy_logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_auth_members.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "catalog/pg_db_role_setting.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "storage/sinval.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/hsearch.h"
#include "utils/inval.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/timestamp.h"

#include "pgraft/client_filter.h"
#include "pgraft/compat.h"
#include "pgraft/proxies.h"

#include "support.h"

#define SCRAM_PREFIX "SCRAM-SHA-256$"

/* A role or a database. */
typedef struct Entry
{
	Oid			id;				/* the key */
	NameData	name;
	const char *kind;			/* NULL = it gets no row */
	uint64		settings;
	uint64		password;
	uint64		terminations;
	uint64		changes;		/* see src/proxy/login_changes.c */
	int			connection_limit;
	List	   *groups;			/* the roles of which it is a direct member */
	Oid			visited_for;	/* see hash_groups() */
} Entry;

typedef struct Logins
{
	HTAB	   *roles;
	HTAB	   *databases;
	List	   *rows;
	uint64		common_settings;	/* of ALTER ROLE ALL */
	uint64		setting_rows;	/* a hash of all of pg_db_role_setting */
	char	   *filter;
} Logins;

/* What the hashes depend on.  It is noted before they are read, so a change meanwhile outdates them. */
typedef struct Sources
{
	uint64		catalog_changes;
	uint64		counters;
	TimestampTz reloaded_at;	/* for pg_hba.conf */
	uint64		messages;		/* invalidations of any kind */
} Sources;

typedef void (*RowReader) (Logins *logins, HeapTuple tuple, TupleDesc descriptor);

PG_FUNCTION_INFO_V1(pgraft_sql_proxy_logins);

static Sources note_sources(void);
static bool is_current(void);
static uint64 read_logins(Logins *logins);
static void read_catalog(Logins *logins, Oid id, Snapshot snapshot, RowReader reader);
static void read_role(Logins *logins, HeapTuple tuple, TupleDesc descriptor);
static void read_database(Logins *logins, HeapTuple tuple, TupleDesc descriptor);
static void read_grant(Logins *logins, HeapTuple tuple, TupleDesc descriptor);
static void read_settings(Logins *logins, HeapTuple tuple, TupleDesc descriptor);
static void hash_setting_row(Logins *logins, HeapTuple tuple, TupleDesc descriptor);
static Entry *add_entry(HTAB *table, Oid id, const NameData *name, int connection_limit);
static uint64 hash_groups(Entry *role);
static uint64 hash_row(const Entry *entry);
static uint64 hash_data(const void *data, size_t length, uint64 seed);
static void store_row(FunctionCallInfo fcinfo, const Entry *entry, const char *name);

/* Of this session's last complete reading. */
static struct
{
	uint64		hash;			/* 0 = there was none */
	uint64		setting_rows;
	Sources		sources;
}			last;

Datum
pgraft_sql_proxy_logins(PG_FUNCTION_ARGS)
{
	Logins		logins = {0};
	Entry		all = {.kind = "all"};
	char	   *digits;
	ListCell   *cell;

	InitMaterializedSRF(fcinfo, 0);
	if (!pgraft_is_trusted_proxy())
		return (Datum) 0;
	all.settings = read_logins(&logins);

	/* its names must reach PgBouncer without a conversion of their encoding */
	digits = palloc0(2 * strlen(logins.filter) + 1);
	(void) hex_encode(logins.filter, strlen(logins.filter), digits);
	store_row(fcinfo, &all, psprintf("\\x%s", digits));
	if (pgraft_has_argument(fcinfo, 0) && (uint64) PG_GETARG_INT64(0) == all.settings)
		return (Datum) 0;
	foreach(cell, logins.rows)
		store_row(fcinfo, lfirst(cell), NameStr(((Entry *) lfirst(cell))->name));
	return (Datum) 0;
}

uint64
pgraft_hash_logins(void)
{
	Logins		logins = {0};

	if (!pgraft_is_trusted_proxy())
		return 0;
	return is_current() ? last.hash : read_logins(&logins);
}

static Sources
note_sources(void)
{
	Sources		sources;

	AcceptInvalidationMessages();
	sources.catalog_changes = pgraft_catalog_changes();
	sources.counters = pgraft_sum_proxy_counters();
	sources.reloaded_at = PgReloadTime;
	sources.messages = SharedInvalidMessageCounter;
	return sources;
}

/* Returns whether read_logins() would return the same hash as the last time. */
static bool
is_current(void)
{
	Sources		now = note_sources();
	Logins		logins = {0};
	Snapshot	snapshot;

	if (last.hash == 0 || now.catalog_changes != last.sources.catalog_changes ||
		now.counters != last.sources.counters || now.reloaded_at != last.sources.reloaded_at)
		return false;
	if (now.messages == last.sources.messages)
		return true;
	snapshot = RegisterSnapshot(GetLatestSnapshot());
	read_catalog(&logins, DbRoleSettingRelationId, snapshot, hash_setting_row);
	UnregisterSnapshot(snapshot);
	if (logins.setting_rows != last.setting_rows)
		return false;
	last.sources = now;
	return true;
}

/* Reads the rows, and returns the hash of all, which is never 0. */
static uint64
read_logins(Logins *logins)
{
	Sources		sources = note_sources();
	uint64		hash = 0;
	HASHCTL		options = {.keysize = sizeof(Oid), .entrysize = sizeof(Entry),
	.hcxt = CurrentMemoryContext};
	Snapshot	snapshot = RegisterSnapshot(GetLatestSnapshot());
	ListCell   *cell;

	logins->roles = hash_create("pgraft roles", 128, &options, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	logins->databases = hash_create("pgraft databases", 16, &options, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	read_catalog(logins, AuthIdRelationId, snapshot, read_role);
	read_catalog(logins, AuthMemRelationId, snapshot, read_grant);
	read_catalog(logins, DatabaseRelationId, snapshot, read_database);
	read_catalog(logins, DbRoleSettingRelationId, snapshot, read_settings);
	UnregisterSnapshot(snapshot);
	foreach(cell, logins->rows)
	{
		Entry	   *entry = lfirst(cell);

		if (strcmp(entry->kind, "role") == 0)
			entry->settings += logins->common_settings + hash_groups(entry);
		hash += hash_row(entry);
	}
	logins->filter = pgraft_session_filter_text();
	hash += hash_data(logins->filter, strlen(logins->filter), 0);
	last.hash = Max(hash, 1);
	last.setting_rows = logins->setting_rows;
	last.sources = sources;
	return last.hash;
}

static void
read_catalog(Logins *logins, Oid id, Snapshot snapshot, RowReader reader)
{
	Relation	catalog = table_open(id, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, snapshot, 0, NULL);
	HeapTuple	tuple;

	while ((tuple = systable_getnext(scan)) != NULL)
		reader(logins, tuple, RelationGetDescr(catalog));
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
}

/* The hash covers a verifier only up to its keys.  An MD5 hash has no part that anybody may know. */
static void
read_role(Logins *logins, HeapTuple tuple, TupleDesc descriptor)
{
	Form_pg_authid form = (Form_pg_authid) GETSTRUCT(tuple);
	Entry	   *role = add_entry(logins->roles, form->oid, &form->rolname, form->rolconnlimit);
	bool		is_null;
	Datum		password = heap_getattr(tuple, Anum_pg_authid_rolpassword, descriptor, &is_null);
	char	   *verifier;
	const char *salt = "";

	if (is_null)
		return;
	verifier = TextDatumGetCString(password);
	if (strncmp(verifier, SCRAM_PREFIX, strlen(SCRAM_PREFIX)) == 0)
	{
		/* PostgreSQL's parser skips repeated separators, too */
		salt = verifier + strlen(SCRAM_PREFIX);
		salt += strcspn(salt, ":");
		salt += strspn(salt, ":$");
	}
	role->kind = "role";
	role->password = hash_data(salt, strcspn(salt, "$"), role->id);
	role->terminations = pgraft_read_proxy_counter(PGRAFT_TERMINATIONS, role->id);
	role->changes += pgraft_read_proxy_counter(PGRAFT_SETTING_CHANGES, InvalidOid) +
		pgraft_read_proxy_counter(PGRAFT_MEMBERSHIP_CHANGES, role->id);
	logins->rows = lappend(logins->rows, role);
	pfree(verifier);
}

static void
read_database(Logins *logins, HeapTuple tuple, TupleDesc descriptor)
{
	Form_pg_database form = (Form_pg_database) GETSTRUCT(tuple);
	Entry	   *database = add_entry(logins->databases, form->oid, &form->datname, form->datconnlimit);

	(void) descriptor;
	database->kind = "database";
	logins->rows = lappend(logins->rows, database);
}

static void
read_grant(Logins *logins, HeapTuple tuple, TupleDesc descriptor)
{
	Form_pg_auth_members form = (Form_pg_auth_members) GETSTRUCT(tuple);
	Entry	   *member = hash_search(logins->roles, &form->member, HASH_FIND, NULL);
	Entry	   *group = hash_search(logins->roles, &form->roleid, HASH_FIND, NULL);

	(void) descriptor;
	if (member != NULL && group != NULL)
		member->groups = lappend(member->groups, group);
}

static void
read_settings(Logins *logins, HeapTuple tuple, TupleDesc descriptor)
{
	Form_pg_db_role_setting form = (Form_pg_db_role_setting) GETSTRUCT(tuple);
	bool		is_null;
	Datum		value = heap_getattr(tuple, Anum_pg_db_role_setting_setconfig, descriptor, &is_null);
	ArrayType  *settings;
	uint64		hash;
	Entry	   *owner;

	hash_setting_row(logins, tuple, descriptor);
	if (is_null)
		return;
	settings = DatumGetArrayTypeP(value);
	hash = hash_data(ARR_DATA_PTR(settings), ARR_SIZE(settings) - ARR_DATA_OFFSET(settings),
					 form->setdatabase);
	if (OidIsValid(form->setrole))
		owner = hash_search(logins->roles, &form->setrole, HASH_FIND, NULL);
	else
		owner = hash_search(logins->databases, &form->setdatabase, HASH_FIND, NULL);

	/* the further hash distinguishes a role's own setting from a common one */
	if (owner != NULL)
		owner->settings += hash_data(&hash, sizeof(hash), owner->id);
	else if (!OidIsValid(form->setrole) && !OidIsValid(form->setdatabase))
		logins->common_settings = hash;
}

/* A value that is stored out of line gets another pointer with each change. */
static void
hash_setting_row(Logins *logins, HeapTuple tuple, TupleDesc descriptor)
{
	(void) descriptor;
	logins->setting_rows += hash_data(GETSTRUCT(tuple), tuple->t_len - tuple->t_data->t_hoff, 0);
}

static Entry *
add_entry(HTAB *table, Oid id, const NameData *name, int connection_limit)
{
	Entry	   *entry = hash_search(table, &id, HASH_ENTER, NULL);

	*entry = (Entry) {.id = id, .name = *name, .connection_limit = connection_limit};
	entry->settings = hash_data(&id, sizeof(id), 0);
	entry->changes = pgraft_read_proxy_counter(PGRAFT_SETTING_CHANGES, id);
	return entry;
}

/*
 * Returns a hash of all roles of which the role is a direct or indirect member, and adds the changes of
 * their memberships to its own.  Each counts once.
 */
static uint64
hash_groups(Entry *role)
{
	List	   *pending = list_copy(role->groups);
	uint64		hash = 0;

	CHECK_FOR_INTERRUPTS();
	while (pending != NIL)
	{
		Entry	   *group = llast(pending);

		pending = list_delete_last(pending);
		if (group->visited_for == role->id)
			continue;
		group->visited_for = role->id;
		role->changes += pgraft_read_proxy_counter(PGRAFT_MEMBERSHIP_CHANGES, group->id);
		hash += hash_data(NameStr(group->name), strlen(NameStr(group->name)), group->id);
		pending = list_concat(pending, group->groups);
	}
	return hash;
}

static uint64
hash_row(const Entry *entry)
{
	uint64		columns[] = {entry->kind[0], entry->settings, entry->password, entry->terminations,
	entry->connection_limit, entry->changes};

	return hash_data(columns, sizeof(columns),
					 hash_data(NameStr(entry->name), strlen(NameStr(entry->name)), 0));
}

static uint64
hash_data(const void *data, size_t length, uint64 seed)
{
	return hash_bytes_extended(data, (int) length, seed);
}

static void
store_row(FunctionCallInfo fcinfo, const Entry *entry, const char *name)
{
	PgraftRow	row;

	pgraft_row_begin(&row);
	pgraft_row_string(&row, entry->kind);
	pgraft_row_datum(&row, CStringGetTextDatum(name));
	pgraft_row_u64(&row, entry->settings);
	pgraft_row_u64(&row, entry->password);
	pgraft_row_u64(&row, entry->terminations);
	pgraft_row_int(&row, entry->connection_limit);
	pgraft_row_u64(&row, entry->changes);
	pgraft_row_store(&row, fcinfo);
}
