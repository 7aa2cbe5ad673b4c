/*-------------------------------------------------------------------------
 *
 * kv_lease.c
 *	  SQL functions for leases and locks.
 *
 * A lease names its role by text, because in mode consensus each server has its own roles.  The role
 * of a lease never changes, so the session checks it before it proposes anything.
 *
 * A call that would fail is answered like a read, without an entry in the log.  So clients that try
 * a lock again and again cost no disk, and get their answer in a full store, too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/settings.h"

#include "kv_support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_lease);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_put_with_ttl);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_put_with_ttl_text);
PG_FUNCTION_INFO_V1(pgraft_sql_lock);
PG_FUNCTION_INFO_V1(pgraft_sql_renew);
PG_FUNCTION_INFO_V1(pgraft_sql_release);
PG_FUNCTION_INFO_V1(pgraft_sql_get_leases);

static PgraftStoreCommand make_command(int kind, const Interval *span);
static Datum put_with_ttl(FunctionCallInfo fcinfo, const Interval *ttl);
static bool use_lease(int kind, FunctionCallInfo fcinfo);
static void require_keys_of_lease(const PgraftAccess *access, uint64 lease);
static void store_lease(FunctionCallInfo fcinfo, const PgraftAccess *access, const PgraftLease *lease,
						raft_time deadline);
static Datum make_interval_of(raft_time milliseconds);

/* A shorter lease could end during an ordinary election. */
static PgraftStoreCommand
make_command(int kind, const Interval *span)
{
	double		ttl = pgraft_milliseconds(span);
	const char *role = GetUserNameFromId(GetUserId(), false);
	PgraftStoreCommand change = {.kind = kind};

	if (ttl < 2.0 * pgraft_election_timeout || ttl > PGRAFT_LEASE_MAX_TTL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" is out of range", "ttl"),
				 errdetail("A lease lasts from %d ms, which is twice \"pgraft.election_timeout\", to 30 days.",
						   2 * pgraft_election_timeout)));
	change.ttl = (uint32) ttl;
	change.role = pgraft_text(role, Min(strlen(role), PGRAFT_ROLE_MAX));
	return change;
}

Datum
pgraft_sql_lease(PG_FUNCTION_ARGS)
{
	PgraftStoreCommand change = make_command(PGRAFT_STORE_LEASE, pgraft_argument_interval(fcinfo, 0, "ttl"));
	uint64		lease;

	(void) pgraft_access_to_write(fcinfo);
	pgraft_prepare_change("lease");
	(void) pgraft_change_store(&change, &lease);
	PG_RETURN_INT64((int64) lease);
}

Datum
pgraft_sql_kv_put_with_ttl(PG_FUNCTION_ARGS)
{
	return put_with_ttl(fcinfo, pgraft_argument_interval(fcinfo, 2, "ttl"));
}

static Datum
put_with_ttl(FunctionCallInfo fcinfo, const Interval *ttl)
{
	PgraftStoreCommand change = make_command(PGRAFT_STORE_LEASE, ttl);
	PgraftItem	item = {.flags = PGRAFT_ITEM_PUT};
	uint64		revision;

	item.key = pgraft_text_of(pgraft_argument_key(fcinfo, 0, "key", false));
	item.value = pgraft_text_of(pgraft_argument_text(fcinfo, 1, "value"));
	change.items = &item;
	change.n_items = 1;
	pgraft_require_key(pgraft_access_to_write(fcinfo), item.key, true);
	pgraft_prepare_change("kv_put");
	(void) pgraft_change_store(&change, &revision);
	PG_RETURN_INT64((int64) revision);
}

/*
 * PostgreSQL chooses this form for a literal or a parameter without a type.  A bare number may then
 * be meant as a lease, and must not become seconds.
 */
Datum
pgraft_sql_kv_put_with_ttl_text(PG_FUNCTION_ARGS)
{
	char	   *ttl;
	Datum		span;

	pgraft_argument_required(fcinfo, 2, "ttl");
	ttl = text_to_cstring(PG_GETARG_TEXT_PP(2));
	if (ttl[strspn(ttl, "0123456789 +")] == '\0')
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("the third argument of pgraft_kv_put() could be a lease or a time"),
				 errhint("Give a time with its unit, as in '30s', and a lease by name, as in lease => 42.")));
	span = DirectFunctionCall3(interval_in, CStringGetDatum(ttl), ObjectIdGetDatum(0), Int32GetDatum(-1));
	return put_with_ttl(fcinfo, DatumGetIntervalP(span));
}

Datum
pgraft_sql_lock(PG_FUNCTION_ARGS)
{
	const PgraftAccess *access = pgraft_access_to_write(fcinfo);
	PgraftStoreCommand change = make_command(PGRAFT_STORE_LOCK, pgraft_argument_interval(fcinfo, 2, "ttl"));
	PgraftItem	item = {.flags = PGRAFT_ITEM_PUT};
	uint64		lease;

	item.key = pgraft_text_of(pgraft_argument_key(fcinfo, 0, "key", false));
	item.value = pgraft_text_of(pgraft_argument_text(fcinfo, 1, "holder"));
	if (item.value.length == 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" must not be empty", "holder"),
				 errhint("Give each process a unique value, such as its host name and process id.")));
	change.items = &item;
	change.n_items = 1;
	pgraft_require_key(access, item.key, true);
	pgraft_prepare_change("lock");
	if (pgraft_kv_lock_is_taken(&change))
	{
		pgraft_prepare_read(true);
		if (pgraft_kv_lock_is_taken(&change))
			PG_RETURN_NULL();
	}
	if (access->by_grants)
		require_keys_of_lease(access, pgraft_kv_lease_of_key(item.key));
	if (!pgraft_change_store(&change, &lease))
		PG_RETURN_NULL();
	PG_RETURN_INT64((int64) lease);
}

Datum
pgraft_sql_renew(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(use_lease(PGRAFT_STORE_RENEW, fcinfo));
}

Datum
pgraft_sql_release(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(use_lease(PGRAFT_STORE_RELEASE, fcinfo));
}

static bool
use_lease(int kind, FunctionCallInfo fcinfo)
{
	const PgraftAccess *access = pgraft_access_to_write(fcinfo);
	PgraftStoreCommand change = {.kind = kind};
	uint64		revision;

	change.number = pgraft_argument_count(fcinfo, 0, "lease");
	pgraft_prepare_change(pgraft_store_kind_name(kind));
	if (!pgraft_require_own_lease(change.number))
		return false;
	if (access->by_grants)
		require_keys_of_lease(access, change.number);
	return pgraft_change_store(&change, &revision);
}

/* Otherwise a role could keep a lock forever after its prefix was revoked. */
static void
require_keys_of_lease(const PgraftAccess *access, uint64 lease)
{
	PgraftKey	key;

	key.length = 0;
	while (pgraft_kv_next_key_of_lease(lease, &key))
		if (!pgraft_prefixes_cover(&access->writable, pgraft_text(key.data, key.length)))
			ereport(ERROR,
					(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
					 errmsg("permission denied for lease %llu", (unsigned long long) lease),
					 errdetail("The lease has a key that this role may not write.")));
}

bool
pgraft_await_lease(uint64 number, PgraftLease *lease)
{
	uint64		index = PG_UINT64_MAX;

	while (!pgraft_kv_find_lease(number, lease))
	{
		PgraftKvStats stats;

		/*
		 * "ended" is final, so it must not come from a store that is being
		 * loaded
		 */
		pgraft_kv_get_stats(&stats);
		if (stats.applied_index >= index)
			return false;
		index = pgraft_await_committed();
	}
	return true;
}

bool
pgraft_require_own_lease(uint64 number)
{
	PgraftLease lease;

	if (!pgraft_await_lease(number, &lease))
		return false;
	if (!superuser() && !pgraft_has_privileges_of(lease.role) && !pgraft_has_privileges_of("pgraft_admin"))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied for lease %llu", (unsigned long long) number),
				 errdetail("Only the role that has created a lease, and pgraft_admin, may use it.")));
	return true;
}

/* Reads this member's copy, one lease after the other.  Grants show only a role's own leases. */
Datum
pgraft_sql_get_leases(PG_FUNCTION_ARGS)
{
	const PgraftAccess *access = pgraft_access_to_read(fcinfo, false);
	MemoryContext row_context = AllocSetContextCreate(CurrentMemoryContext, "pgraft lease row",
													  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context;
	PgraftLease lease = {0};
	raft_time	deadline;

	InitMaterializedSRF(fcinfo, 0);
	old_context = MemoryContextSwitchTo(row_context);
	while (pgraft_kv_next_lease(lease.number, &lease, &deadline))
	{
		if (!access->by_grants || pgraft_user_has_privileges_of(access->user, lease.role))
			store_lease(fcinfo, access, &lease, deadline);
		MemoryContextReset(row_context);
		CHECK_FOR_INTERRUPTS();
	}
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(row_context);
	return (Datum) 0;
}

static void
store_lease(FunctionCallInfo fcinfo, const PgraftAccess *access, const PgraftLease *lease,
			raft_time deadline)
{
	raft_time	now = pgraft_monotonic_ms();
	ArrayBuildState *keys = initArrayResult(TEXTOID, CurrentMemoryContext, false);
	PgraftKey	key;
	PgraftRow	row;

	key.length = 0;
	while (pgraft_kv_next_key_of_lease(lease->number, &key))
	{
		text	   *name;

		if (!pgraft_prefixes_cover(&access->readable, pgraft_text(key.data, key.length)))
			continue;
		name = pgraft_bytes_to_text_or_null(key.data, key.length);
		keys = accumArrayResult(keys, PointerGetDatum(name), name == NULL, TEXTOID, CurrentMemoryContext);
	}
	pgraft_row_begin(&row);
	pgraft_row_u64(&row, lease->number);
	pgraft_row_datum(&row, make_interval_of(lease->ttl));
	pgraft_row_datum(&row, make_interval_of(Min(deadline - Min(deadline, now), lease->ttl)));
	pgraft_row_datum(&row, makeArrayResult(keys, CurrentMemoryContext));
	pgraft_row_role(&row, lease->role);
	pgraft_row_store(&row, fcinfo);
}

static Datum
make_interval_of(raft_time milliseconds)
{
	Interval   *span = palloc0(sizeof(Interval));

	span->day = (int32) (milliseconds / (SECS_PER_DAY * 1000));
	span->time = (int64) (milliseconds % (SECS_PER_DAY * 1000)) * 1000;
	return IntervalPGetDatum(span);
}
