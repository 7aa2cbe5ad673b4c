/*-------------------------------------------------------------------------
 *
 * kv_write.c
 *	  SQL functions that write with conditions or leases: pgraft_kv_write() and its short forms.
 *
 * The whole argument is checked before anything is proposed.  src/store/write.c has the rules.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_write.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>

#include "mb/pg_wchar.h"
#include "nodes/primnodes.h"
#include "utils/builtins.h"
#include "utils/jsonb.h"
#include "utils/numeric.h"

#include "kv_support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_kv_write);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_write_fenced);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_delete_if);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_put_with_lease);

/* The default of argument "fence".  A program without a lock may well pass null, 0 or -1, but not this. */
#define NO_FENCE PG_INT64_MIN

#define EXAMPLE "Write the changes like '[{\"key\": \"a\", \"value\": \"1\", \"if_revision\": 0}, {\"key\": \"b\", \"delete\": true}]'."

static bool may_be_default(FunctionCallInfo fcinfo, int n);
static Datum write_changes(FunctionCallInfo fcinfo, bool has_fence);
static uint64 argument_fence(FunctionCallInfo fcinfo);
static bool write_items(FunctionCallInfo fcinfo, PgraftStoreCommand *change, const char *function,
						uint64 *number);
static void require_keys(const PgraftAccess *access, const PgraftStoreCommand *change);
static void read_items(Jsonb *changes, PgraftStoreCommand *change);
static void read_item(const JsonbValue *object, int position, PgraftItem *item);
static void read_field(const JsonbValue *name, JsonbValue *value, int position, PgraftItem *item);
static bool is_named(const JsonbValue *name, const char *text);
static PgraftText read_text(JsonbValue *value);
static uint64 read_count(JsonbValue *value, const char *name, int position);
static void refuse_repeated_key(const PgraftStoreCommand *change);
static int	compare_keys(const void *a, const void *b);
static void refuse_item(int position, const char *detail);

Datum
pgraft_sql_kv_write_fenced(PG_FUNCTION_ARGS)
{
	return write_changes(fcinfo, !pgraft_has_argument(fcinfo, 1) || PG_GETARG_INT64(1) != NO_FENCE);
}

/* Serves the SQL versions up to 1.6, in which the default of the fence is null. */
Datum
pgraft_sql_kv_write(PG_FUNCTION_ARGS)
{
	return write_changes(fcinfo, pgraft_has_argument(fcinfo, 1) || !may_be_default(fcinfo, 1));
}

/*
 * Returns false if the caller has certainly given argument n.  The planner inserts a default as a constant
 * without a position in the query's text.  Only a constant that it has computed, or one of a stored
 * definition, looks the same.
 */
static bool
may_be_default(FunctionCallInfo fcinfo, int n)
{
	const Node *call = fcinfo->flinfo->fn_expr;
	const Node *argument;

	if (call == NULL || !IsA(call, FuncExpr) || list_length(((const FuncExpr *) call)->args) <= n)
		return true;
	argument = list_nth(((const FuncExpr *) call)->args, n);
	return IsA(argument, Const) && ((const Const *) argument)->location < 0;
}

static Datum
write_changes(FunctionCallInfo fcinfo, bool has_fence)
{
	PgraftStoreCommand change = {.kind = PGRAFT_STORE_WRITE};
	PgraftRow	row;
	uint64		number;

	pgraft_argument_required(fcinfo, 0, "changes");
	read_items(PG_GETARG_JSONB_P(0), &change);
	refuse_repeated_key(&change);
	if (has_fence)
		change.number = argument_fence(fcinfo);

	pgraft_row_begin(&row);
	if (write_items(fcinfo, &change, "kv_write", &number))
		pgraft_row_u64(&row, number);
	else
	{
		pgraft_row_null(&row);
		pgraft_row_datum(&row, pgraft_text_datum(change.items[number].key));
	}
	return pgraft_row_result(&row, fcinfo);
}

/* Returns the lease of the fence.  Raises an error for null, which is what the loser of a lock has. */
static uint64
argument_fence(FunctionCallInfo fcinfo)
{
	uint64		lease;

	if (!pgraft_has_argument(fcinfo, 1))
		ereport(ERROR,
				(errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED),
				 errmsg("argument \"%s\" must not be null", "fence"),
				 errdetail("Nothing was changed.  pgraft_lock() returns null if another holder has the lock."),
				 errhint("To write without a fence, omit the argument.")));
	lease = pgraft_argument_count(fcinfo, 1, "fence");
	if (lease == 0)
		pgraft_raise_lease_ended(0);
	return lease;
}

Datum
pgraft_sql_kv_delete_if(PG_FUNCTION_ARGS)
{
	PgraftItem	item = {.flags = PGRAFT_ITEM_DELETE | PGRAFT_ITEM_IF_REVISION};
	PgraftStoreCommand change = {.kind = PGRAFT_STORE_WRITE, .n_items = 1, .items = &item};
	uint64		number;

	item.key = pgraft_text_of(pgraft_argument_key(fcinfo, 0, "key", false));
	item.if_revision = pgraft_argument_count(fcinfo, 1, "if_revision");
	PG_RETURN_BOOL(write_items(fcinfo, &change, "kv_delete", &number) && item.if_revision != 0);
}

Datum
pgraft_sql_kv_put_with_lease(PG_FUNCTION_ARGS)
{
	PgraftItem	item = {.flags = PGRAFT_ITEM_PUT};
	PgraftStoreCommand change = {.kind = PGRAFT_STORE_WRITE, .n_items = 1, .items = &item};
	uint64		revision;

	item.key = pgraft_text_of(pgraft_argument_key(fcinfo, 0, "key", false));
	item.value = pgraft_text_of(pgraft_argument_text(fcinfo, 1, "value"));
	if ((item.lease = pgraft_argument_count(fcinfo, 2, "lease")) == 0)
		pgraft_raise_lease_ended(0);
	(void) write_items(fcinfo, &change, "kv_put", &revision);
	PG_RETURN_INT64((int64) revision);
}

/*
 * Any role may write behind a fence.  Only a lease's own role may add keys to it, or change a key
 * that has the fence as its lease: deleting a lock would end that lease.
 */
static bool
write_items(FunctionCallInfo fcinfo, PgraftStoreCommand *change, const char *function, uint64 *number)
{
	PgraftLease fence;
	uint64		checked = 0;
	uint32		i;

	/* conditions alone also make an entry in the log */
	require_keys(pgraft_access_to_write(fcinfo), change);
	pgraft_prepare_change(function);
	if (change->number != 0 && !pgraft_await_lease(change->number, &fence))
		pgraft_raise_lease_ended(change->number);
	for (i = 0; i < change->n_items; i++)
	{
		const PgraftItem *item = &change->items[i];
		uint64		lease = item->lease;

		if (lease == 0 && change->number != 0 && (item->flags & (PGRAFT_ITEM_PUT | PGRAFT_ITEM_DELETE)) &&
			pgraft_kv_lease_of_key(item->key) == change->number)
			lease = change->number;
		if (lease == 0 || lease == checked)
			continue;
		if (!pgraft_require_own_lease(lease))
			pgraft_raise_lease_ended(lease);
		checked = lease;
	}
	return pgraft_change_store(change, number);
}

/* A member of pgraft_reader that has a prefix to write may have conditions on all keys. */
static void
require_keys(const PgraftAccess *access, const PgraftStoreCommand *change)
{
	uint32		i;

	for (i = 0; access->by_grants && i < change->n_items; i++)
	{
		bool		changes = (change->items[i].flags & (PGRAFT_ITEM_PUT | PGRAFT_ITEM_DELETE)) != 0;

		if (changes || !pgraft_user_has_privileges_of(access->user, "pgraft_reader"))
			pgraft_require_key(access, change->items[i].key, changes);
	}
}

/* ----------------------------------------------------------------
 * The argument "changes"
 * ----------------------------------------------------------------
 */

/* One object stands for an array of one. */
static void
read_items(Jsonb *changes, PgraftStoreCommand *change)
{
	JsonbValue	whole = {.type = jbvBinary, .val.binary.data = &changes->root};
	size_t		bytes = 0;
	uint32		i;

	if (JB_ROOT_IS_SCALAR(changes))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("argument \"%s\" must be an array of objects", "changes"),
				 errhint(EXAMPLE)));
	change->n_items = JB_ROOT_IS_ARRAY(changes) ? JB_ROOT_COUNT(changes) : 1;
	if (change->n_items > PGRAFT_WRITE_MAX_ITEMS)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("argument \"%s\" has too many items", "changes"),
				 errdetail("It has %u items; at most %d are allowed.", change->n_items, PGRAFT_WRITE_MAX_ITEMS)));
	change->items = palloc0(change->n_items * sizeof(PgraftItem));
	for (i = 0; i < change->n_items; i++)
	{
		PgraftItem *item = &change->items[i];

		read_item(JB_ROOT_IS_ARRAY(changes) ? getIthJsonbValueFromContainer(&changes->root, i) : &whole,
				  (int) i + 1, item);
		bytes += (size_t) item->key.length + item->value.length + item->if_value.length;
		pgraft_check_size(bytes, "changes");
	}
}

static void
read_item(const JsonbValue *object, int position, PgraftItem *item)
{
	JsonbIterator *iterator;
	JsonbValue	name;
	JsonbValue	value;

	if (object->type != jbvBinary || !JsonContainerIsObject(object->val.binary.data))
		refuse_item(position, "The item is not an object.");
	iterator = JsonbIteratorInit(object->val.binary.data);
	(void) JsonbIteratorNext(&iterator, &name, true);
	while (JsonbIteratorNext(&iterator, &name, true) == WJB_KEY)
	{
		(void) JsonbIteratorNext(&iterator, &value, true);
		read_field(&name, &value, position, item);
	}
	if (item->key.length == 0)
		refuse_item(position, "Field \"key\" is missing or empty.");
	pgraft_check_key(item->key, "key");
	if ((item->flags & PGRAFT_ITEM_PUT) && (item->flags & PGRAFT_ITEM_DELETE))
		refuse_item(position, "The item has both \"value\" and \"delete\".");
	if (item->lease != 0 && !(item->flags & PGRAFT_ITEM_PUT))
		refuse_item(position, "Field \"lease\" needs a \"value\".");
	if (item->flags == 0)
		refuse_item(position, "The item has neither a change nor a condition.");
}

/* A null is refused everywhere, because a condition that a program has lost must not pass. */
static void
read_field(const JsonbValue *name, JsonbValue *value, int position, PgraftItem *item)
{
	if (is_named(name, "key"))
	{
		if (value->type != jbvString)
			refuse_item(position, "Field \"key\" is not a string.");
		item->key = read_text(value);
	}
	else if (is_named(name, "value") || is_named(name, "if_value"))
	{
		bool		is_put = is_named(name, "value");

		if (value->type == jbvNull)
			refuse_item(position, is_put ? "Field \"value\" is null.  \"delete\": true deletes a key." :
						"Field \"if_value\" is null.  \"if_revision\": 0 requires the key to be absent.");
		*(is_put ? &item->value : &item->if_value) = read_text(value);
		item->flags |= is_put ? PGRAFT_ITEM_PUT : PGRAFT_ITEM_IF_VALUE;
	}
	else if (is_named(name, "delete"))
	{
		if (value->type != jbvBool)
			refuse_item(position, "Field \"delete\" is neither true nor false.");
		item->flags |= value->val.boolean ? PGRAFT_ITEM_DELETE : 0;
	}
	else if (is_named(name, "if_revision"))
	{
		item->if_revision = read_count(value, "if_revision", position);
		item->flags |= PGRAFT_ITEM_IF_REVISION;
	}
	else if (!is_named(name, "lease"))
		refuse_item(position, psprintf("Field \"%.*s\" is unknown.  The fields are key, value, delete, if_revision, if_value and lease.",
									   pg_mbcliplen(name->val.string.val, name->val.string.len, NAMEDATALEN),
									   name->val.string.val));
	else if ((item->lease = read_count(value, "lease", position)) == 0)
		pgraft_raise_lease_ended(0);
}

static bool
is_named(const JsonbValue *name, const char *text)
{
	return (size_t) name->val.string.len == strlen(text) &&
		memcmp(name->val.string.val, text, strlen(text)) == 0;
}

/* In UTF-8.  What is not a string is stored as JSON text. */
static PgraftText
read_text(JsonbValue *value)
{
	const char *data;
	const char *converted;
	size_t		length;

	if (value->type == jbvString)
	{
		data = value->val.string.val;
		length = (size_t) value->val.string.len;
	}
	else
	{
		data = JsonbToCString(NULL, &JsonbValueToJsonb(value)->root, 0);
		length = strlen(data);
	}
	pgraft_check_size(length, "changes");
	converted = pg_server_to_any(data, (int) length, PG_UTF8);
	return pgraft_text(converted, converted == data ? length : strlen(converted));
}

/* JavaScript has no 64-bit numbers, so its drivers give a bigint as a string. */
static uint64
read_count(JsonbValue *value, const char *name, int position)
{
	const char *digits = value->type == jbvNumeric ? numeric_normalize(value->val.numeric) :
		value->type == jbvString ? pnstrdup(value->val.string.val, (Size) value->val.string.len) : "";
	char	   *end;
	long long	number;

	errno = 0;
	number = strtoll(digits, &end, 10);
	if (!isdigit((unsigned char) digits[0]) || *end != '\0' || errno != 0)
		refuse_item(position, psprintf("Field \"%s\" is not an integer from 0 to %lld.", name,
									   (long long) PG_INT64_MAX));
	return (uint64) number;
}

static void
refuse_repeated_key(const PgraftStoreCommand *change)
{
	const PgraftItem **sorted = palloc(change->n_items * sizeof(PgraftItem *));
	uint32		i;

	for (i = 0; i < change->n_items; i++)
		sorted[i] = &change->items[i];
	qsort(sorted, change->n_items, sizeof(PgraftItem *), compare_keys);
	for (i = 1; i < change->n_items; i++)
		if (compare_keys(&sorted[i - 1], &sorted[i]) == 0)
			refuse_item((int) (Max(sorted[i - 1], sorted[i]) - change->items) + 1,
						psprintf("Item %d has the same key.  One item can have both a condition and a change.",
								 (int) (Min(sorted[i - 1], sorted[i]) - change->items) + 1));
}

static int
compare_keys(const void *a, const void *b)
{
	PgraftText	first = (*(const PgraftItem *const *) a)->key;
	PgraftText	second = (*(const PgraftItem *const *) b)->key;

	return first.length != second.length ? (int) first.length - (int) second.length :
		memcmp(first.data, second.data, first.length);
}

static void
refuse_item(int position, const char *detail)
{
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("invalid item %d in argument \"%s\"", position, "changes"),
			 errdetail_internal("%s", detail),
			 errhint(EXAMPLE)));
}
