/*-------------------------------------------------------------------------
 *
 * kv_change.c
 *	  Proposes a command of src/store for an SQL function, and turns its refusals into errors.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_change.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "pgraft/remedies.h"
#include "pgraft/settings.h"

#include "kv_support.h"

static char *key_for_message(PgraftText key);

uint64
pgraft_argument_count(FunctionCallInfo fcinfo, int n, const char *name)
{
	pgraft_argument_required(fcinfo, n, name);
	if (PG_GETARG_INT64(n) < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" must not be negative", name)));
	return (uint64) PG_GETARG_INT64(n);
}

void
pgraft_prepare_change(const char *function)
{
	pgraft_require_preloaded();
	pgraft_refuse_parallel();
	pgraft_refuse_read_only(function);
}

bool
pgraft_change_store(const PgraftStoreCommand *change, uint64 *number)
{
	PgraftCommand command = pgraft_command_of_store(change);
	PgraftCall	call = pgraft_propose(&command);

	*number = call.value;
	switch (call.flag)
	{
		case PGRAFT_STORE_LOCKED:
			pgraft_raise_locked(change->items[call.value].key, false);
			break;
		case PGRAFT_STORE_NO_FENCE:
			pgraft_raise_lease_ended(change->number);
			break;
		case PGRAFT_STORE_NO_LEASE:
			pgraft_raise_lease_ended(change->items[call.value].lease);
			break;
		case PGRAFT_STORE_LEASE_FULL:
			ereport(ERROR,
					(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
					 errmsg("lease %llu would have more than %d keys",
							(unsigned long long) change->items[call.value].lease, PGRAFT_LEASE_MAX_KEYS),
					 errhint("Create another lease with pgraft_lease().")));
			break;
	}
	return call.flag == PGRAFT_STORE_DONE;
}

static char *
key_for_message(PgraftText key)
{
	text	   *converted = pgraft_bytes_to_text_or_null(key.data, key.length);

	return converted != NULL ? text_to_cstring(converted) : "?";
}

void
pgraft_raise_locked(PgraftText key, bool is_prefix)
{
	ereport(ERROR,
			(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			 is_prefix ? errmsg("a key with prefix \"%s\" is locked", key_for_message(key)) :
			 errmsg("key \"%s\" is locked", key_for_message(key)),
			 errdetail("Only pgraft_kv_write() with the lock's number as its fence changes a lock."),
			 pgraft_errremedy(PGRAFT_REMEDY_AWAIT_LOCK),
			 errhint("\"SELECT * FROM pgraft_leases\" shows the leases.  pgraft_release() ends one.")));
}

void
pgraft_raise_lease_ended(uint64 lease)
{
	ereport(ERROR,
			(errcode(ERRCODE_PGRAFT_LEASE_ENDED),
			 errmsg("lease %llu has ended or does not exist", (unsigned long long) lease),
			 errdetail("Nothing was changed."),
			 errhint("Stop the work that the lease protects, and get a new lease or lock.")));
}
