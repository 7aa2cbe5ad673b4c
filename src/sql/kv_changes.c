/*-------------------------------------------------------------------------
 *
 * kv_changes.c
 *	  SQL functions that follow the changes of the key-value store.
 *
 * They read this member's history (src/state/kv_history.c).  A change that is there was committed, so
 * it needs no confirmation.  That there is none does: a member that is cut off must not look quiet.
 * A role that depends on grants always asks the leader first, because they may have been revoked.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/tuplestore.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/settings.h"

#include "kv_support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_kv_revision);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_changes);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_wait);

#define SNAPSHOT_TIMEOUT_MS 60000	/* as pgraft_kv_dump() has by default */

/* A pooler cannot pause for a switchover while one of its sessions waits. */
#define DRAINING_WAIT_MS 20

/* Where the rows go. */
typedef struct Rows
{
	FunctionCallInfo fcinfo;
	MemoryContext context;		/* of one row */
} Rows;

static uint64 read_revision(bool linearizable);
static uint64 read_present_keys(const PgraftPrefixes *keys, Rows *rows);
static bool read_changes(const PgraftPrefixes *keys, uint64 *position, uint64 limit, Rows *rows);
static bool wait_for_change(FunctionCallInfo fcinfo, PgraftText prefix, uint64 *position, raft_time deadline);
static void store_change(void *arg, const PgraftChange *change);
static void store_entry(void *arg, const PgraftKvEntry *entry);
static void forget_rows(void *arg);
static void raise_lost(uint64 position, PgraftKvHistory why);

/* by PgraftChangeKind */
static const char *const kind_names[] = {"position", "put", "delete", "expire", "delete_prefix"};

Datum
pgraft_sql_kv_revision(PG_FUNCTION_ARGS)
{
	(void) pgraft_access_to_read(fcinfo, pgraft_argument_consistency(fcinfo, 0));
	PG_RETURN_INT64((int64) read_revision(false));
}

/* The worker may begin to load a snapshot at any moment, and shows no index meanwhile. */
static uint64
read_revision(bool linearizable)
{
	PgraftKvStats stats;

	do
	{
		CHECK_FOR_INTERRUPTS();
		pgraft_prepare_read(linearizable);
		pgraft_kv_get_stats(&stats);
	} while (stats.applied_index == 0 && pgraft_status_applied_index() != 0);
	return stats.revision;
}

Datum
pgraft_sql_kv_changes(PG_FUNCTION_ARGS)
{
	PgraftText	prefix = pgraft_text_of(pgraft_argument_key(fcinfo, 0, "prefix", true));
	uint64		limit = pgraft_has_argument(fcinfo, 2) ? pgraft_argument_count(fcinfo, 2, "limit") : PG_UINT64_MAX;
	Rows		rows = {fcinfo, NULL};
	const PgraftAccess *access = pgraft_access(fcinfo, true);
	PgraftPrefixes keys = pgraft_prefixes_within(&access->readable, &prefix);
	PgraftChange last = {0};

	if (limit == 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" must be at least 1", "limit"),
				 errhint("Use null for no limit.")));
	pgraft_require_preloaded();
	(void) pgraft_report_hidden_prefix(access, prefix, WARNING);
	InitMaterializedSRF(fcinfo, 0);
	rows.context = AllocSetContextCreate(CurrentMemoryContext, "pgraft change row", ALLOCSET_DEFAULT_SIZES);
	if (!pgraft_has_argument(fcinfo, 1))
		last.revision = read_present_keys(&keys, &rows);
	else
	{
		last.revision = pgraft_argument_count(fcinfo, 1, "after");
		if (!read_changes(&keys, &last.revision, limit, &rows))
		{
			pgraft_prepare_read(true);
			(void) read_changes(&keys, &last.revision, limit, &rows);
		}
	}
	store_change(&rows, &last);
	MemoryContextDelete(rows.context);
	return (Datum) 0;
}

static uint64
read_present_keys(const PgraftPrefixes *keys, Rows *rows)
{
	PgraftKvRange range = {.prefix = "", .limit = -1, .visible = keys};
	PgraftKvReader reader = {.want_values = true, .entry = store_entry, .restart = forget_rows, .arg = rows};

	pgraft_scan_one_revision(&range, &reader, SNAPSHOT_TIMEOUT_MS);
	return reader.revision;
}

/* Moves the position, and returns whether there were changes.  rows may be NULL. */
static bool
read_changes(const PgraftPrefixes *keys, uint64 *position, uint64 limit, Rows *rows)
{
	uint64		revision = PG_UINT64_MAX;

	for (;;)
	{
		uint64		found;
		PgraftKvHistory answer = pgraft_kv_read_history(keys, position, limit,
														rows != NULL ? store_change : NULL, rows, &found);

		if (answer == PGRAFT_HISTORY_READ)
			return found > 0;
		if (answer == PGRAFT_HISTORY_LOST || revision < *position)
			raise_lost(*position, answer);
		revision = read_revision(true);
	}
}

Datum
pgraft_sql_kv_wait(PG_FUNCTION_ARGS)
{
	PgraftText	prefix = pgraft_text_of(pgraft_argument_key(fcinfo, 0, "prefix", true));
	uint64		after = pgraft_has_argument(fcinfo, 1) ? pgraft_argument_count(fcinfo, 1, "after") : 0;
	raft_time	deadline = pgraft_argument_deadline(fcinfo, 2);
	uint64		position;
	bool		changed;
	PgraftRow	row;

	(void) pgraft_access(fcinfo, true);
	pgraft_require_preloaded();
	pgraft_commit_before_wait(fcinfo, "pgraft_kv_wait");
	if (!pgraft_has_argument(fcinfo, 1))
		after = read_revision(true);
	position = after;
	changed = wait_for_change(fcinfo, prefix, &position, deadline);

	/*
	 * changes of other prefixes may have pushed the caller's position out of
	 * the history
	 */
	pgraft_row_begin(&row);
	pgraft_row_u64(&row, changed && after >= pgraft_kv_history_floor() ? after : position);
	pgraft_row_bool(&row, changed);
	return pgraft_row_result(&row, fcinfo);
}

/*
 * The watch begins before the look at the history, so no change falls between them.  Each look uses the
 * grants of that moment.
 */
static bool
wait_for_change(FunctionCallInfo fcinfo, PgraftText prefix, uint64 *position, raft_time deadline)
{
	bool		confirmed = false;
	bool		warned = false;

	for (;;)
	{
		const PgraftAccess *access = pgraft_access(fcinfo, false);
		PgraftPrefixes keys = pgraft_prefixes_within(&access->readable, &prefix);
		uint64		next = *position;
		uint64		quiet_until;
		bool		changed;

		warned = warned || pgraft_report_hidden_prefix(access, prefix, WARNING);
		pgraft_kv_watch(prefix);
		changed = read_changes(&keys, &next, 1, NULL);
		if (!changed)
			*position = next;
		if (changed || confirmed)
		{
			(void) pgraft_kv_unwatch();
			return changed;
		}
		InvalidateCatalogSnapshot();
		if (pgraft_ha_is_draining())
			deadline = Min(deadline, pgraft_monotonic_ms() + DRAINING_WAIT_MS);
		if (!pgraft_kv_sleep(deadline) || pgraft_monotonic_ms() >= deadline)
		{
			pgraft_prepare_read(true);
			confirmed = true;
		}
		quiet_until = pgraft_kv_unwatch();
		*position = Max(*position, quiet_until);
	}
}

static void
store_change(void *arg, const PgraftChange *change)
{
	Rows	   *rows = arg;
	MemoryContext old_context = MemoryContextSwitchTo(rows->context);
	PgraftRow	row;

	pgraft_row_begin(&row);
	pgraft_row_u64(&row, change->revision);
	pgraft_row_string(&row, kind_names[change->kind]);
	if (change->kind != 0)
		pgraft_row_datum(&row, pgraft_text_datum(change->key));
	if (change->kind == PGRAFT_CHANGE_PUT)
		pgraft_row_datum(&row, pgraft_text_datum(change->value));
	pgraft_row_store(&row, rows->fcinfo);
	MemoryContextSwitchTo(old_context);
	MemoryContextReset(rows->context);
}

static void
store_entry(void *arg, const PgraftKvEntry *entry)
{
	PgraftChange change = {entry->mod_revision, PGRAFT_CHANGE_PUT,
	{entry->key, entry->key_length}, {entry->value, entry->value_length}};

	store_change(arg, &change);
}

static void
forget_rows(void *arg)
{
	tuplestore_clear(((ReturnSetInfo *) ((Rows *) arg)->fcinfo->resultinfo)->setResult);
}

static void
raise_lost(uint64 position, PgraftKvHistory why)
{
	ereport(ERROR,
			(errcode(ERRCODE_PGRAFT_HISTORY_LOST),
			 errmsg("the changes after revision %llu are not available", (unsigned long long) position),
			 why == PGRAFT_HISTORY_BEHIND ? errdetail("The cluster has not reached this revision.") :
			 errdetail("The history of this member begins after revision %llu.  It is limited by \"pgraft.kv_history_size\", and starts over after a snapshot was loaded or the store was restored.",
					   (unsigned long long) pgraft_kv_history_floor()),
			 errhint("Begin again with pgraft_kv_changes(prefix, NULL), which returns all present keys.")));
}
