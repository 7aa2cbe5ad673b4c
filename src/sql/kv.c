/*-------------------------------------------------------------------------
 *
 * kv.c
 *	  SQL functions for single keys and prefixes of the key-value store.
 *
 * Called in backends.  Each write is a command in the replicated log.  It returns when
 * this member has applied the command, so a session reads its own writes even with
 * "local" consistency.  Writes are not transactional: ROLLBACK does not undo them.
 *
 * Reads use shared memory.  With "linearizable" consistency, a read first queries the
 * leader for the commit index and waits until this member has applied the log up to it.
 * With "local" consistency, a read uses the present state of this member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"

#include "pgraft/compat.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "kv_support.h"

/* A revision never goes down, so it must stay far below 2^62, where the revisions of a dump end. */
#define MAX_RAISE UINT64CONST(4000000000000000000)
#define SMALL_RAISE UINT64CONST(10000000000000)
#define MAX_SMALL_RAISE UINT64CONST(4100000000000000000)

PG_FUNCTION_INFO_V1(pgraft_sql_kv_put);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_put_bytes);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_cas);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_delete);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_delete_prefix);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_reset);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_raise_revision);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_get);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_get_bytes);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_entry);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_exists);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_get_stats);
PG_FUNCTION_INFO_V1(pgraft_sql_store_memory);

static bool is_small_raise(uint64 revision);
static PgraftCall propose_put(FunctionCallInfo fcinfo, PgraftCommandKind kind, PgraftBytes key,
							  PgraftBytes value, uint64 expected);
static PgraftCall propose_delete(FunctionCallInfo fcinfo, PgraftCommandKind kind, PgraftBytes key);
static bool is_there(const PgraftCommand *command);
static PgraftCall propose_kv(PgraftCommandKind kind, PgraftBytes key,
							 PgraftBytes value, uint64 expected);
static void prepare_key_read(FunctionCallInfo fcinfo, PgraftBytes key);

static const PgraftBytes no_bytes = {"", 0};

/* ----------------------------------------------------------------
 * Writes
 * ----------------------------------------------------------------
 */

Datum
pgraft_sql_kv_put(PG_FUNCTION_ARGS)
{
	PgraftBytes key = pgraft_argument_key(fcinfo, 0, "key", false);
	PgraftBytes value = pgraft_argument_text(fcinfo, 1, "value");

	PG_RETURN_INT64((int64) propose_put(fcinfo, PGRAFT_COMMAND_KV_PUT, key, value, 0).value);
}

Datum
pgraft_sql_kv_put_bytes(PG_FUNCTION_ARGS)
{
	PgraftBytes key = pgraft_argument_utf8_key(fcinfo, 0, "key");
	PgraftBytes value = pgraft_argument_utf8(fcinfo, 1, "value");

	PG_RETURN_INT64((int64) propose_put(fcinfo, PGRAFT_COMMAND_KV_PUT, key, value, 0).value);
}

/* The new revision; NULL when the key was not at the expected one. */
Datum
pgraft_sql_kv_cas(PG_FUNCTION_ARGS)
{
	PgraftBytes key = pgraft_argument_key(fcinfo, 0, "key", false);
	PgraftBytes value;
	PgraftCall	call;
	int64		expected;

	pgraft_argument_required(fcinfo, 1, "expected_revision");
	expected = PG_GETARG_INT64(1);
	if (expected < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" must not be negative", "expected_revision"),
				 errhint("Use 0 for a key that must not exist.")));
	value = pgraft_argument_text(fcinfo, 2, "value");

	call = propose_put(fcinfo, PGRAFT_COMMAND_KV_CAS, key, value, (uint64) expected);
	if (!call.flag)
		PG_RETURN_NULL();
	PG_RETURN_INT64((int64) call.value);
}

Datum
pgraft_sql_kv_delete(PG_FUNCTION_ARGS)
{
	PgraftBytes key = pgraft_argument_key(fcinfo, 0, "key", false);

	PG_RETURN_BOOL(propose_delete(fcinfo, PGRAFT_COMMAND_KV_DELETE, key).flag != 0);
}

Datum
pgraft_sql_kv_delete_prefix(PG_FUNCTION_ARGS)
{
	PgraftBytes prefix = pgraft_argument_key(fcinfo, 0, "prefix", true);

	if (prefix.length == 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" must not be empty", "prefix"),
				 errhint("Use pgraft_kv_reset() to delete all keys.")));
	PG_RETURN_INT64((int64) propose_delete(fcinfo, PGRAFT_COMMAND_KV_DELETE_PREFIX, prefix).value);
}

Datum
pgraft_sql_kv_reset(PG_FUNCTION_ARGS)
{
	pgraft_require_role(fcinfo, "pgraft_admin");
	PG_RETURN_INT64((int64) propose_kv(PGRAFT_COMMAND_KV_RESET, no_bytes, no_bytes, 0).value);
}

/* For a store that is restored: nobody may take a new value for an old one. */
Datum
pgraft_sql_kv_raise_revision(PG_FUNCTION_ARGS)
{
	uint64		revision;

	pgraft_require_role(fcinfo, "pgraft_admin");
	revision = pgraft_argument_count(fcinfo, 0, "revision");
	if (revision > MAX_RAISE && !is_small_raise(revision))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" is out of range", "revision"),
				 errdetail("The revision can be raised to at most %llu, because later writes need greater ones.",
						   (unsigned long long) MAX_RAISE)));
	PG_RETURN_INT64((int64) propose_kv(PGRAFT_COMMAND_KV_RAISE, no_bytes, no_bytes, revision).value);
}

/* Returns whether this is a step that a restore needs in a store that was raised to MAX_RAISE. */
static bool
is_small_raise(uint64 revision)
{
	PgraftKvStats stats;

	pgraft_prepare_read(true);
	pgraft_kv_get_stats(&stats);
	return revision <= Min(stats.revision + SMALL_RAISE, MAX_SMALL_RAISE);
}

static PgraftCall
propose_put(FunctionCallInfo fcinfo, PgraftCommandKind kind, PgraftBytes key, PgraftBytes value,
			uint64 expected)
{
	pgraft_require_key(pgraft_access_to_write(fcinfo), pgraft_text_of(key), true);
	return propose_kv(kind, key, value, expected);
}

/* To delete nothing is to read that nothing is there: no entry in the log. */
static PgraftCall
propose_delete(FunctionCallInfo fcinfo, PgraftCommandKind kind, PgraftBytes key)
{
	PgraftCommand command;
	PgraftStatus status;

	pgraft_require_key(pgraft_access_to_write(fcinfo), pgraft_text_of(key), true);
	memset(&command, 0, sizeof(command));
	command.kind = kind;
	command.key = key.data;
	command.key_length = key.length;
	pgraft_require_preloaded();
	pgraft_refuse_parallel();
	pgraft_refuse_read_only(pgraft_command_name(&command));
	pgraft_read_status(&status);
	if (status.store_loaded && !is_there(&command))
	{
		pgraft_prepare_read(true);
		if (!is_there(&command))
		{
			PgraftCall	nothing;

			memset(&nothing, 0, sizeof(nothing));
			return nothing;
		}
	}
	return propose_kv(kind, key, no_bytes, 0);
}

static bool
is_there(const PgraftCommand *command)
{
	if (command->kind == PGRAFT_COMMAND_KV_DELETE)
		return pgraft_kv_key_exists(command->key, command->key_length);
	return pgraft_kv_prefix_exists(command->key, command->key_length);
}

static PgraftCall
propose_kv(PgraftCommandKind kind, PgraftBytes key, PgraftBytes value, uint64 expected)
{
	PgraftCommand command;
	PgraftCall	call;

	memset(&command, 0, sizeof(command));
	command.kind = kind;
	command.expected = expected;
	command.key = key.data;
	command.key_length = key.length;
	command.value = value.data;
	command.value_length = value.length;
	call = pgraft_propose(&command);
	if (call.flag == PGRAFT_STORE_LOCKED)
		pgraft_raise_locked(pgraft_text_of(key), kind == PGRAFT_COMMAND_KV_DELETE_PREFIX);
	return call;
}

/* ----------------------------------------------------------------
 * Reads
 * ----------------------------------------------------------------
 */

/* Argument 1 is the consistency. */
static void
prepare_key_read(FunctionCallInfo fcinfo, PgraftBytes key)
{
	const PgraftAccess *access = pgraft_access_to_read(fcinfo, pgraft_argument_consistency(fcinfo, 1));

	pgraft_require_key(access, pgraft_text_of(key), false);
}

Datum
pgraft_sql_kv_get(PG_FUNCTION_ARGS)
{
	PgraftBytes key = pgraft_argument_key(fcinfo, 0, "key", false);
	PgraftKvEntry entry;

	prepare_key_read(fcinfo, key);
	if (!pgraft_kv_lookup(key.data, key.length, &entry))
		PG_RETURN_NULL();
	PG_RETURN_TEXT_P(pgraft_utf8_to_text(entry.value, entry.value_length));
}

Datum
pgraft_sql_kv_get_bytes(PG_FUNCTION_ARGS)
{
	PgraftBytes key = pgraft_argument_utf8_key(fcinfo, 0, "key");
	PgraftKvEntry entry;

	prepare_key_read(fcinfo, key);
	if (!pgraft_kv_lookup(key.data, key.length, &entry))
		PG_RETURN_NULL();
	PG_RETURN_BYTEA_P(cstring_to_text_with_len(entry.value, (int) entry.value_length));
}

/* One row, or none when there is no such key. */
Datum
pgraft_sql_kv_entry(PG_FUNCTION_ARGS)
{
	PgraftBytes key = pgraft_argument_key(fcinfo, 0, "key", false);
	PgraftKvEntry entry;
	PgraftRow	row;

	prepare_key_read(fcinfo, key);
	InitMaterializedSRF(fcinfo, 0);
	if (!pgraft_kv_lookup(key.data, key.length, &entry))
		return (Datum) 0;

	pgraft_row_begin(&row);
	pgraft_row_datum(&row, PointerGetDatum(pgraft_utf8_to_text(entry.value, entry.value_length)));
	pgraft_row_u64(&row, entry.create_revision);
	pgraft_row_u64(&row, entry.mod_revision);
	pgraft_row_u64(&row, entry.version);
	pgraft_row_store(&row, fcinfo);
	return (Datum) 0;
}

Datum
pgraft_sql_kv_exists(PG_FUNCTION_ARGS)
{
	PgraftBytes key = pgraft_argument_key(fcinfo, 0, "key", false);

	prepare_key_read(fcinfo, key);
	PG_RETURN_BOOL(pgraft_kv_key_exists(key.data, key.length));
}

Datum
pgraft_sql_kv_get_stats(PG_FUNCTION_ARGS)
{
	PgraftKvStats stats;
	PgraftRow	row;

	pgraft_prepare_read(false);
	pgraft_kv_get_stats(&stats);

	pgraft_row_begin(&row);
	pgraft_row_u64(&row, stats.keys);
	pgraft_row_u64(&row, stats.bytes);
	pgraft_row_u64(&row, stats.revision);
	pgraft_row_u64(&row, stats.puts);
	pgraft_row_u64(&row, stats.deletes);
	pgraft_row_u64(&row, stats.cas_succeeded);
	pgraft_row_u64(&row, stats.cas_failed);
	pgraft_row_u64(&row, stats.duplicates);
	pgraft_row_u64(&row, stats.log_entries);
	pgraft_row_u64(&row, stats.sessions);
	pgraft_row_u64(&row, stats.applied_index);
	pgraft_row_string(&row, psprintf("%016llx", (unsigned long long) stats.state_hash));
	pgraft_row_u64(&row, stats.memory_bytes);
	pgraft_row_u64(&row, stats.limit_bytes);
	return pgraft_row_result(&row, fcinfo);
}

/* Also while the store is not there. */
Datum
pgraft_sql_store_memory(PG_FUNCTION_ARGS)
{
	PgraftKvStats stats;
	PgraftRow	row;

	pgraft_require_preloaded();
	pgraft_kv_get_stats(&stats);
	pgraft_row_begin(&row);
	pgraft_row_u64(&row, stats.memory_bytes);
	pgraft_row_u64(&row, stats.limit_bytes);
	if (pgraft_kv_limited_by() != 0)
		pgraft_row_int(&row, (int) pgraft_kv_limited_by());
	else
		pgraft_row_null(&row);
	return pgraft_row_result(&row, fcinfo);
}
