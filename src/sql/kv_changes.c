/*-------------------------------------------------------------------------
 *
 * kv_changes.c
 *	  SQL functions that follow the changes of the key-value store.
 *
 * They read this member's history (src/state/kv_history.c).  A change that is there was committed, so
 * it needs no confirmation.  That there is none does: a member that is cut off must not look quiet.
 * A role that depends on grants always queries the leader first, because they may have been revoked.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/json.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/tuplestore.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/remedies.h"
#include "pgraft/settings.h"

#include "kv_support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_kv_revision);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_changes);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_wait);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_watch);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_stream);

#define SNAPSHOT_TIMEOUT_MS 60000	/* as pgraft_kv_dump() has by default */

/* A pooler cannot pause for a switchover while one of its sessions waits. */
#define DRAINING_WAIT_MS 20

/* An answer of pgraft_kv_watch() takes no further revision beyond these limits. */
#define BATCH_CHANGES 1000
#define BATCH_BYTES (4 * 1024 * 1024)

/* Receives the changes that are read. */
typedef struct Output
{
	uint64		limit;			/* on their number; never splits a revision */
	void		(*add) (void *arg, const PgraftChange *change); /* may be NULL */
	void		(*clear) (void *arg);	/* NULL if add is */
	void	   *arg;
} Output;

/* The result of pgraft_kv_changes(). */
typedef struct Rows
{
	FunctionCallInfo fcinfo;
	MemoryContext context;		/* of one row */
} Rows;

/* The result of pgraft_kv_watch(), or one message of pgraft_kv_stream(). */
typedef struct Batch
{
	StringInfoData json;		/* an array without its closing bracket */
	bool		has_position;	/* else it has all present keys */
	bool		has_ended_early;
	uint64		revision;		/* of the last element */
} Batch;

/* A wait for changes. */
typedef struct Wait
{
	PgraftText	prefix;
	raft_time	deadline;
	int			elevel;			/* if the user may read no key with the prefix */
	uint64		quiet_until;	/* starts at the caller's position */
	uint64		read_until;		/* the position after the changes */
} Wait;

static uint64 read_revision(bool linearizable);
static uint64 argument_limit(FunctionCallInfo fcinfo, int n);
static uint64 read_present_keys(const PgraftPrefixes *keys, Output *output);
static void add_entry(void *arg, const PgraftKvEntry *entry);
static void clear_output(void *arg);
static bool read_changes(const PgraftPrefixes *keys, uint64 *position, const Output *output);
static bool read_batch(FunctionCallInfo fcinfo, Wait *wait, Batch *batch);
static void begin_batches(FunctionCallInfo fcinfo, const char *procedure, Wait *wait, Batch *batch);
static TupleDesc watch_result_type(void);
static bool wait_for_changes(FunctionCallInfo fcinfo, Wait *wait, const Output *output);
static void add_row(void *arg, const PgraftChange *change);
static void clear_rows(void *arg);
static void add_to_batch(void *arg, const PgraftChange *change);
static void append_json_string(StringInfo json, PgraftText utf8);
static void clear_batch(void *arg);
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
	const PgraftAccess *access = pgraft_access(fcinfo, true);
	PgraftPrefixes keys = pgraft_prefixes_within(&access->readable, &prefix);
	Rows		rows = {fcinfo, NULL};
	Output		output = {argument_limit(fcinfo, 2), add_row, clear_rows, &rows};
	PgraftChange last = {0};

	pgraft_require_preloaded();
	(void) pgraft_report_hidden_prefix(access, prefix, WARNING);
	InitMaterializedSRF(fcinfo, 0);
	rows.context = AllocSetContextCreate(CurrentMemoryContext, "pgraft change row", ALLOCSET_DEFAULT_SIZES);
	if (!pgraft_has_argument(fcinfo, 1))
		last.revision = read_present_keys(&keys, &output);
	else
	{
		last.revision = pgraft_argument_count(fcinfo, 1, "after");
		if (!read_changes(&keys, &last.revision, &output))
		{
			pgraft_prepare_read(true);
			(void) read_changes(&keys, &last.revision, &output);
		}
	}
	add_row(&rows, &last);
	MemoryContextDelete(rows.context);
	return (Datum) 0;
}

static uint64
argument_limit(FunctionCallInfo fcinfo, int n)
{
	uint64		limit;

	if (!pgraft_has_argument(fcinfo, n))
		return PG_UINT64_MAX;
	limit = pgraft_argument_count(fcinfo, n, "limit");
	if (limit == 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" must be at least 1", "limit"),
				 errhint("Use null for no limit.")));
	return limit;
}

/* Adds each present key as a put, and returns the revision at which they were read. */
static uint64
read_present_keys(const PgraftPrefixes *keys, Output *output)
{
	PgraftKvRange range = {.prefix = "", .limit = -1, .visible = keys};
	PgraftKvReader reader = {.want_values = true, .entry = add_entry, .restart = clear_output, .arg = output};

	pgraft_scan_one_revision(&range, &reader, SNAPSHOT_TIMEOUT_MS);
	return reader.revision;
}

static void
add_entry(void *arg, const PgraftKvEntry *entry)
{
	const Output *output = arg;
	PgraftChange change = {entry->mod_revision, PGRAFT_CHANGE_PUT,
	{entry->key, entry->key_length}, {entry->value, entry->value_length}, entry->lease != 0};

	output->add(output->arg, &change);
}

static void
clear_output(void *arg)
{
	const Output *output = arg;

	output->clear(output->arg);
}

/* Moves the position, and returns whether there were changes. */
static bool
read_changes(const PgraftPrefixes *keys, uint64 *position, const Output *output)
{
	uint64		revision = PG_UINT64_MAX;

	for (;;)
	{
		uint64		found;
		PgraftKvHistory answer = pgraft_kv_read_history(keys, position, output->limit,
														output->add, output->arg, &found);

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
	Wait		wait = {.prefix = prefix, .deadline = pgraft_argument_deadline(fcinfo, 2), .elevel = WARNING};
	Output		nowhere = {.limit = 1};
	bool		changed;
	PgraftRow	row;

	(void) pgraft_access(fcinfo, true);
	pgraft_require_preloaded();
	pgraft_commit_before_wait(fcinfo, "pgraft_kv_wait");
	if (!pgraft_has_argument(fcinfo, 1))
		after = read_revision(true);
	wait.quiet_until = after;
	changed = wait_for_changes(fcinfo, &wait, &nowhere);

	/*
	 * changes of other prefixes may have pushed the caller's position out of
	 * the history
	 */
	pgraft_row_begin(&row);
	pgraft_row_u64(&row, changed && after >= pgraft_kv_history_floor() ? after : wait.quiet_until);
	pgraft_row_bool(&row, changed);
	return pgraft_row_result(&row, fcinfo);
}

Datum
pgraft_sql_kv_watch(PG_FUNCTION_ARGS)
{
	Wait		wait;
	Batch		batch;
	PgraftRow	row;

	begin_batches(fcinfo, "pgraft_kv_watch", &wait, &batch);
	(void) read_batch(fcinfo, &wait, &batch);
	pgraft_row_begin(&row);
	pgraft_row_u64(&row, wait.quiet_until);
	pgraft_row_datum(&row, PointerGetDatum(cstring_to_text_with_len(batch.json.data, batch.json.len)));
	return HeapTupleGetDatum(heap_form_tuple(watch_result_type(), row.values, row.nulls));
}

/* Sends what repeated calls of pgraft_kv_watch() would return, until the deadline. */
Datum
pgraft_sql_kv_stream(PG_FUNCTION_ARGS)
{
	Wait		wait;
	Batch		batch;
	MemoryContext context;
	MemoryContext old_context;
	PgraftRow	row;

	begin_batches(fcinfo, "pgraft_kv_stream", &wait, &batch);

	/* the first block is kept, and has room for reading the history */
	context = AllocSetContextCreate(CurrentMemoryContext, "pgraft stream", 64 * 1024, 64 * 1024, ALLOCSET_DEFAULT_MAXSIZE);
	old_context = MemoryContextSwitchTo(context);
	while (read_batch(fcinfo, &wait, &batch))
	{
		pgraft_push_notice(PGRAFT_PUSHED_CHANGES,
						   psprintf("{\"after\": " UINT64_FORMAT ", \"changes\": %s}", wait.quiet_until, batch.json.data));
		MemoryContextReset(context);
		if (pgraft_monotonic_ms() >= wait.deadline || pgraft_ha_is_draining())
			break;
		AcceptInvalidationMessages();
	}
	MemoryContextSwitchTo(old_context);
	pgraft_row_begin(&row);
	pgraft_row_u64(&row, wait.quiet_until);
	return pgraft_row_result(&row, fcinfo);
}

/* Takes the arguments prefix, after and timeout, checks the privileges, and commits. */
static void
begin_batches(FunctionCallInfo fcinfo, const char *procedure, Wait *wait, Batch *batch)
{
	PgraftText	prefix = pgraft_text_of(pgraft_argument_key(fcinfo, 0, "prefix", true));

	*wait = (Wait) {.prefix = prefix, .deadline = pgraft_argument_deadline(fcinfo, 2), .elevel = ERROR};
	*batch = (Batch) {.has_position = pgraft_has_argument(fcinfo, 1)};
	(void) pgraft_access(fcinfo, true);
	pgraft_require_preloaded();
	pgraft_commit_before_wait(fcinfo, procedure);

	/* a trigger that the commit has run may have outdated the first result */
	(void) pgraft_report_hidden_prefix(pgraft_access(fcinfo, false), prefix, ERROR);
	if (batch->has_position)
		wait->quiet_until = pgraft_argument_count(fcinfo, 1, "after");
	initStringInfo(&batch->json);
}

/*
 * Fills the batch with the next changes, or without a position with the present keys, and moves
 * wait->quiet_until past them.  Returns false if there is no change at the deadline.
 */
static bool
read_batch(FunctionCallInfo fcinfo, Wait *wait, Batch *batch)
{
	Output		output = {BATCH_CHANGES, add_to_batch, clear_batch, batch};
	bool		has_changes = true;

	clear_batch(batch);
	if (batch->has_position)
		has_changes = wait_for_changes(fcinfo, wait, &output);
	else
	{
		PgraftPrefixes keys = pgraft_prefixes_within(&pgraft_access(fcinfo, false)->readable, &wait->prefix);

		wait->read_until = read_present_keys(&keys, &output);
	}
	appendStringInfoChar(&batch->json, ']');
	wait->quiet_until = batch->has_ended_early ? batch->revision : wait->read_until;
	batch->has_position = true;
	return has_changes;
}

/*
 * Returns the row type of pgraft_kv_watch().  It is built once, because deriving it from the catalog would
 * take a twentieth of each call.
 */
static TupleDesc
watch_result_type(void)
{
	static TupleDesc type;

	if (type == NULL)
	{
		MemoryContext old_context = MemoryContextSwitchTo(TopMemoryContext);
		TupleDesc	built = CreateTemplateTupleDesc(2);

		TupleDescInitEntry(built, 1, "after", INT8OID, -1, 0);
		TupleDescInitEntry(built, 2, "changes", JSONOID, -1, 0);
		type = BlessTupleDesc(built);
		MemoryContextSwitchTo(old_context);
	}
	return type;
}

/*
 * Waits until there are changes, and adds them to the output.  Returns false if there are none at the
 * deadline.
 *
 * The watch begins before the history is read, so no change falls between them.  Each poll uses the
 * roles and grants of that moment.  It is repeated if the grants change meanwhile, because it may have found
 * a change that came after a revoke.
 */
static bool
wait_for_changes(FunctionCallInfo fcinfo, Wait *wait, const Output *output)
{
	bool		confirmed = false;
	bool		warned = false;

	for (;;)
	{
		const PgraftAccess *access = pgraft_access(fcinfo, false);
		PgraftPrefixes keys = pgraft_prefixes_within(&access->readable, &wait->prefix);
		uint64		quiet_until;
		bool		changed;

		warned = warned || pgraft_report_hidden_prefix(access, wait->prefix, wait->elevel);
		pgraft_kv_watch(wait->prefix);
		wait->read_until = wait->quiet_until;
		changed = read_changes(&keys, &wait->read_until, output);
		if (!pgraft_access_is_current(access))
		{
			(void) pgraft_kv_unwatch();
			if (output->clear != NULL)
				output->clear(output->arg);
			continue;
		}
		if (!changed)
			wait->quiet_until = wait->read_until;
		if (changed || confirmed)
		{
			(void) pgraft_kv_unwatch();
			return changed;
		}
		InvalidateCatalogSnapshot();
		if (pgraft_ha_is_draining())
			wait->deadline = Min(wait->deadline, pgraft_monotonic_ms() + DRAINING_WAIT_MS);
		if (!pgraft_kv_sleep(wait->deadline) || pgraft_monotonic_ms() >= wait->deadline)
		{
			pgraft_prepare_read(true);
			confirmed = true;
		}
		quiet_until = pgraft_kv_unwatch();
		wait->quiet_until = Max(wait->quiet_until, quiet_until);
		AcceptInvalidationMessages();
	}
}

static void
add_row(void *arg, const PgraftChange *change)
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
clear_rows(void *arg)
{
	tuplestore_clear(((ReturnSetInfo *) ((Rows *) arg)->fcinfo->resultinfo)->setResult);
}

/* Appends a change as an object.  A full batch ends after a whole revision. */
static void
add_to_batch(void *arg, const PgraftChange *change)
{
	Batch	   *batch = arg;

	if (batch->has_position && batch->json.len > BATCH_BYTES && change->revision != batch->revision)
	{
		batch->has_ended_early = true;
		return;
	}
	batch->revision = change->revision;
	appendStringInfo(&batch->json, "%s{\"revision\": %llu, \"kind\": \"%s\", \"key\": ",
					 batch->json.len > 1 ? ", " : "", (unsigned long long) change->revision,
					 kind_names[change->kind]);
	append_json_string(&batch->json, change->key);
	appendStringInfoString(&batch->json, ", \"value\": ");
	if (change->kind == PGRAFT_CHANGE_PUT)
		append_json_string(&batch->json, change->value);
	else
		appendStringInfoString(&batch->json, "null");
	appendStringInfoChar(&batch->json, '}');
}

static void
append_json_string(StringInfo json, PgraftText utf8)
{
	text	   *converted = pgraft_utf8_to_text(utf8.data, utf8.length);
	char	   *string = text_to_cstring(converted);

	escape_json(json, string);
	pfree(string);
	pfree(converted);
}

static void
clear_batch(void *arg)
{
	Batch	   *batch = arg;

	batch->has_ended_early = false;
	resetStringInfo(&batch->json);
	appendStringInfoChar(&batch->json, '[');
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
			 errhint("Start over with pgraft_kv_changes(prefix, NULL), which returns all current keys.")));
}
