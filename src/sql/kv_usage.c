/*-------------------------------------------------------------------------
 *
 * kv_usage.c
 *	  The view pgraft_kv_usage: which role holds the space of the key-value store.
 *
 * A lease records its role, and a key does not.  So a key without a lease counts for the roles that may
 * write it by the longest grant.  Keys and grants are sorted alike, and one pass over both finds that grant.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_usage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/hsearch.h"

#include "pgraft/compat.h"

#include "kv_support.h"

/* One row of the view. */
typedef struct Usage
{
	char		role[PGRAFT_ROLE_MAX + 1];	/* the key of a hash table */
	const PgraftText *prefix;	/* NULL = of no grant */
	uint64		leases;
	uint64		keys;
	uint64		bytes;
} Usage;

typedef struct Count
{
	List	   *grants;			/* of PgraftGrant, sorted by prefix */
	ListCell   *next;			/* the first of them that no key has reached */
	List	   *reached;		/* a stack of the Usage of the others */
	HTAB	   *owners;			/* the Usage of each role that has leases */
	Usage	   *rest;
	List	   *rows;			/* each Usage */
} Count;

PG_FUNCTION_INFO_V1(pgraft_sql_kv_get_usage);

static int	compare_grants(const ListCell *a, const ListCell *b);
static void begin_count(void *arg);
static Usage *add_row(Count *count, const char *role, const PgraftText *prefix);
static Usage *usage_of_owner(Count *count, const char *role);
static void count_key(void *arg, const PgraftKvEntry *entry);
static void find_grants(Count *count, const PgraftKvEntry *entry);
static void add_key(Usage *usage, const PgraftKvEntry *entry, bool is_lock);
static void store_usage(FunctionCallInfo fcinfo, const Usage *usage);

Datum
pgraft_sql_kv_get_usage(PG_FUNCTION_ARGS)
{
	Count		count = {0};
	PgraftKvRange range = {.prefix = "", .limit = -1};
	PgraftKvReader reader = {.entry = count_key, .restart = begin_count, .arg = &count};
	PgraftLease lease = {0};
	raft_time	deadline;
	ListCell   *cell;

	pgraft_require_role(fcinfo, "pgraft_admin");
	count.grants = pgraft_read_grants(false).list;
	list_sort(count.grants, compare_grants);
	begin_count(&count);
	(void) pgraft_kv_scan(&range, &reader);
	while (pgraft_kv_next_lease(lease.number, &lease, &deadline))
	{
		Usage	   *usage = usage_of_owner(&count, lease.role);

		usage->leases++;
		usage->bytes += pgraft_store_lease_size(&lease);
		CHECK_FOR_INTERRUPTS();
	}
	InitMaterializedSRF(fcinfo, 0);
	foreach(cell, count.rows)
		store_usage(fcinfo, lfirst(cell));
	return (Datum) 0;
}

static int
compare_grants(const ListCell *a, const ListCell *b)
{
	const PgraftGrant *first = lfirst(a);
	const PgraftGrant *second = lfirst(b);

	return strcmp(first->prefix.data, second->prefix.data);
}

/* Starts the count, also again after writers have disturbed the scan. */
static void
begin_count(void *arg)
{
	Count	   *count = arg;
	HASHCTL		options = {.keysize = PGRAFT_ROLE_MAX + 1, .entrysize = sizeof(Usage)};

	options.hcxt = CurrentMemoryContext;
	count->next = list_head(count->grants);
	count->reached = NIL;
	count->rows = NIL;
	count->owners = hash_create("pgraft lease owners", 16, &options, HASH_ELEM | HASH_STRINGS | HASH_CONTEXT);
	count->rest = add_row(count, "", NULL);
}

static Usage *
add_row(Count *count, const char *role, const PgraftText *prefix)
{
	Usage	   *usage = palloc0(sizeof(Usage));

	strlcpy(usage->role, role, sizeof(usage->role));
	usage->prefix = prefix;
	count->rows = lappend(count->rows, usage);
	return usage;
}

/* Returns the row of the role's leases. */
static Usage *
usage_of_owner(Count *count, const char *role)
{
	bool		found;
	Usage	   *usage = hash_search(count->owners, role, HASH_ENTER, &found);

	if (!found)
	{
		usage->prefix = NULL;
		usage->leases = usage->keys = usage->bytes = 0;
		count->rows = lappend(count->rows, usage);
	}
	return usage;
}

static void
count_key(void *arg, const PgraftKvEntry *entry)
{
	Count	   *count = arg;
	const Usage *longest;
	PgraftLease lease;
	int			i;

	/* a lock and its lease are created at one revision */
	if (entry->lease != 0)
	{
		if (pgraft_kv_find_lease(entry->lease, &lease))
			add_key(usage_of_owner(count, lease.role), entry,
					lease.use == PGRAFT_LEASE_OF_LOCK && entry->create_revision == lease.number);
		return;
	}
	find_grants(count, entry);
	if (count->reached == NIL)
	{
		add_key(count->rest, entry, false);
		return;
	}
	longest = llast(count->reached);
	for (i = list_length(count->reached) - 1; i >= 0; i--)
	{
		Usage	   *usage = list_nth(count->reached, i);

		if (strcmp(usage->prefix->data, longest->prefix->data) != 0)
			break;
		add_key(usage, entry, false);
	}
}

/* Leaves the longest write grants that cover the key on top of the stack, or the stack empty. */
static void
find_grants(Count *count, const PgraftKvEntry *entry)
{
	PgraftText	key = pgraft_text(entry->key, entry->key_length);

	for (; count->next != NULL; count->next = lnext(count->grants, count->next))
	{
		const PgraftGrant *grant = lfirst(count->next);

		if (strcmp(grant->prefix.data, entry->key) > 0)
			break;
		if (grant->writes)
			count->reached = lappend(count->reached, add_row(count, grant->role, &grant->prefix));
	}
	while (count->reached != NIL && !pgraft_text_begins_with(key, *((Usage *) llast(count->reached))->prefix))
		count->reached = list_delete_last(count->reached);
}

static void
add_key(Usage *usage, const PgraftKvEntry *entry, bool is_lock)
{
	usage->keys++;
	usage->bytes += pgraft_store_key_size(entry, is_lock);
}

/* Adds a row to the result, unless it would be empty. */
static void
store_usage(FunctionCallInfo fcinfo, const Usage *usage)
{
	PgraftRow	row;

	if (usage->bytes == 0)
		return;
	pgraft_row_begin(&row);
	pgraft_row_role(&row, usage->role);
	if (usage->prefix != NULL)
		pgraft_row_prefix(&row, *usage->prefix);
	else
		pgraft_row_null(&row);
	pgraft_row_u64(&row, usage->leases);
	pgraft_row_u64(&row, usage->keys);
	pgraft_row_u64(&row, usage->bytes);
	pgraft_row_store(&row, fcinfo);
}
