/*-------------------------------------------------------------------------
 *
 * kv_list.c
 *	  SQL functions that return many keys of the key-value store.
 *
 * Called in backends.  Rows go into the function's tuple store as they are read, and
 * PostgreSQL moves that to a temporary file beyond work_mem.  So a large list takes little
 * memory.  kv.c describes the consistency levels.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_list.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/tuplestore.h"

#include "pgraft/compat.h"
#include "pgraft/state_machine.h"

#include "kv_support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_kv_list_keys);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_list);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_entries);

static void list_range(FunctionCallInfo fcinfo, const PgraftKvRange *range, bool want_values);
static void store_entry(void *arg, const PgraftKvEntry *entry);
static void store_entry_bytes(void *arg, const PgraftKvEntry *entry);
static void store_row(FunctionCallInfo fcinfo, const PgraftKvEntry *entry, bool as_bytes);
static Datum make_datum(const char *data, uint32 length, bool as_bytes);
static void forget_entries(void *arg);
static int64 argument_limit(FunctionCallInfo fcinfo, int n);

Datum
pgraft_sql_kv_list_keys(PG_FUNCTION_ARGS)
{
	PgraftKvRange range;

	(void) pgraft_list_arguments(fcinfo, &range);
	InitMaterializedSRF(fcinfo, MAT_SRF_USE_EXPECTED_DESC);
	list_range(fcinfo, &range, false);
	return (Datum) 0;
}

Datum
pgraft_sql_kv_list(PG_FUNCTION_ARGS)
{
	PgraftKvRange range;

	(void) pgraft_list_arguments(fcinfo, &range);
	InitMaterializedSRF(fcinfo, 0);
	list_range(fcinfo, &range, true);
	return (Datum) 0;
}

/* Takes the keys as = ANY does: a null matches nothing, and neither does a text that is not a key. */
Datum
pgraft_sql_kv_entries(PG_FUNCTION_ARGS)
{
	const PgraftAccess *access = pgraft_access_to_read(fcinfo, pgraft_argument_consistency(fcinfo, 1));
	PgraftKvSpans keys = {0};
	PgraftKvRange range = {.prefix = "", .limit = -1, .within = &keys, .visible = &access->readable};
	Datum	   *elements = NULL;
	bool	   *nulls = NULL;
	int			n = 0;

	if (pgraft_has_argument(fcinfo, 0))
		deconstruct_array(PG_GETARG_ARRAYTYPE_P(0), TEXTOID, -1, false, TYPALIGN_INT,
						  &elements, &nulls, &n);
	for (int i = 0; i < n; i++)
		if (!nulls[i])
		{
			char	   *key = TextDatumGetCString(elements[i]);

			key = pg_server_to_any(key, (int) strlen(key), PG_UTF8);
			pgraft_spans_add(&keys, pgraft_span_of_key(pgraft_text(key, strlen(key))));
		}
	pgraft_spans_tidy(&keys);
	for (int i = 0; access->by_grants && i < keys.n; i++)
		if (pgraft_report_hidden_key(access, keys.spans[i].from, WARNING))
			break;
	InitMaterializedSRF(fcinfo, 0);
	list_range(fcinfo, &range, true);
	return (Datum) 0;
}

const PgraftAccess *
pgraft_list_arguments(FunctionCallInfo fcinfo, PgraftKvRange *range)
{
	PgraftBytes prefix = pgraft_argument_text(fcinfo, 0, "prefix");
	const PgraftAccess *access;

	memset(range, 0, sizeof(*range));
	range->prefix = prefix.data;
	range->prefix_length = prefix.length;
	range->limit = argument_limit(fcinfo, 1);
	if (pgraft_has_argument(fcinfo, 3))
	{
		PgraftBytes key = pgraft_argument_text(fcinfo, 3, "after");

		range->after = key.data;
		range->after_length = key.length;
	}
	access = pgraft_access_to_read(fcinfo, pgraft_argument_consistency(fcinfo, 2));
	range->visible = &access->readable;
	(void) pgraft_report_hidden_prefix(access, pgraft_text_of(prefix), WARNING);
	return access;
}

static void
list_range(FunctionCallInfo fcinfo, const PgraftKvRange *range, bool want_values)
{
	PgraftKvReader reader = pgraft_row_reader(fcinfo, want_values);

	pgraft_read_range(range, &reader);
}

void
pgraft_read_range(const PgraftKvRange *range, PgraftKvReader *reader)
{
	(void) pgraft_kv_scan(range, reader);

	/* the worker may have begun to rebuild the store meanwhile */
	pgraft_prepare_read(false);
}

PgraftKvReader
pgraft_row_reader(FunctionCallInfo fcinfo, bool want_values)
{
	PgraftKvReader reader;

	memset(&reader, 0, sizeof(reader));
	reader.want_values = want_values;
	reader.entry = store_entry;
	reader.restart = forget_entries;
	reader.arg = fcinfo;
	return reader;
}

PgraftKvReader
pgraft_bytes_reader(FunctionCallInfo fcinfo)
{
	PgraftKvReader reader = pgraft_row_reader(fcinfo, true);

	reader.entry = store_entry_bytes;
	return reader;
}

static void
store_entry(void *arg, const PgraftKvEntry *entry)
{
	store_row(arg, entry, false);
}

static void
store_entry_bytes(void *arg, const PgraftKvEntry *entry)
{
	store_row(arg, entry, true);
}

/* bytea has the layout of text. */
static Datum
make_datum(const char *data, uint32 length, bool as_bytes)
{
	return PointerGetDatum(as_bytes ? cstring_to_text_with_len(data, (int) length) :
						   pgraft_utf8_to_text(data, length));
}

static void
store_row(FunctionCallInfo fcinfo, const PgraftKvEntry *entry, bool as_bytes)
{
	static MemoryContext row_context = NULL;
	MemoryContext old_context;
	PgraftRow	row;

	if (row_context == NULL)
		row_context = AllocSetContextCreate(TopMemoryContext, "pgraft key-value row",
											ALLOCSET_DEFAULT_SIZES);
	old_context = MemoryContextSwitchTo(row_context);
	pgraft_row_begin(&row);
	pgraft_row_datum(&row, make_datum(entry->key, entry->key_length, as_bytes));
	if (entry->value != NULL)
	{
		pgraft_row_datum(&row, make_datum(entry->value, entry->value_length, as_bytes));
		pgraft_row_u64(&row, entry->create_revision);
		pgraft_row_u64(&row, entry->mod_revision);
		pgraft_row_u64(&row, entry->version);
	}
	pgraft_row_store(&row, fcinfo);
	MemoryContextSwitchTo(old_context);
	MemoryContextReset(row_context);
	CHECK_FOR_INTERRUPTS();
}

static void
forget_entries(void *arg)
{
	FunctionCallInfo fcinfo = arg;

	tuplestore_clear(((ReturnSetInfo *) fcinfo->resultinfo)->setResult);
}

/* NULL = no limit */
static int64
argument_limit(FunctionCallInfo fcinfo, int n)
{
	int64		limit;

	if (!pgraft_has_argument(fcinfo, n))
		return -1;
	limit = PG_GETARG_INT64(n);
	if (limit < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" must not be negative", "limit"),
				 errhint("Use null for no limit.")));
	return limit;
}
