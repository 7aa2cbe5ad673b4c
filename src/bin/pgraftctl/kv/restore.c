/*-------------------------------------------------------------------------
 *
 * restore.c
 *	  Writes the keys of a dump back to the key-value store.
 *
 * A restore has three steps, and only the last one changes the store:
 *
 *		1. check the whole file, without a connection (dump_file.c)
 *		2. check that the store would accept each key
 *		3. raise the revision, and write the keys
 *
 * The revision goes far above that of the dump, because the dumped cluster has given out more
 * revisions since.  So a client that remembers an earlier revision of a key sees that the key has
 * changed.  The same dump may have been restored before, into a cluster that is lost now, too.
 * Therefore the new revision is also above the clock's microseconds, which grow faster than any
 * cluster's revisions.
 *
 * The store's own revision counts, too.  So the revision always rises, which makes watchers begin again.
 *
 * Keys that are not in the dump stay.  The others are written in batches, so an interrupted restore
 * must be repeated from the beginning.  A batch that the server refuses has changed nothing, and its keys
 * are then put one by one.  That covers a key that appears twice, a character that the database lacks, and a
 * store that has space only after the batch has shrunk a value.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/kv/restore.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "common/string.h"
#include "pgraft/command.h"
#include "pgraft/kv_size.h"
#include "pgraft/version.h"

#include "kv/kv.h"

#define AS_TEXT(parameter) "convert_from(" parameter "::bytea, 'UTF8')"

#define PUT_BYTES "SELECT pgraft_kv_put_bytes($1::bytea, $2::bytea)"
#define PUT_TEXT "SELECT pgraft_kv_put(" AS_TEXT("$1") ", " AS_TEXT("$2") ")"

/* The lengths of the present values, for an array of keys. */
#define FROM_KEYS " FROM unnest($1::bytea[]) WITH ORDINALITY e (k, n) ORDER BY n"
#define LENGTHS_BYTES "SELECT octet_length(pgraft_kv_get_bytes(k, 'local'))" FROM_KEYS
#define LENGTHS_TEXT "SELECT octet_length(convert_to(pgraft_kv_get(" AS_TEXT("k") ", 'local'), 'UTF8'))" FROM_KEYS

/* Has a row if the role may not raise the revision. */
#define LACKS_PRIVILEGE \
	"SELECT quote_ident(current_user) FROM pg_extension e JOIN pg_proc p ON pronamespace = extnamespace" \
	" WHERE extname = 'pgraft' AND proname = 'pgraft_kv_raise_revision' AND NOT has_function_privilege(p.oid, 'EXECUTE')"

#define LIMITS \
	"SELECT memory_bytes, max_memory_bytes, setting::bigint * 1024" \
	" FROM pgraft_kv_get_stats(), pg_settings WHERE name = 'pgraft.max_entry_size'"

/* Has no row if the database's encoding would change a character. */
#define WRITE_BATCH \
	"SELECT pgraft_kv_write(t::jsonb) FROM " AS_TEXT("$1") " t WHERE convert_to(t, 'UTF8') = $1::bytea"

/* The keys that have a lease, in order.  Null stands for one that the database cannot represent. */
#define LEASED_KEYS "SELECT DISTINCT convert_to(unnest(keys), 'UTF8') FROM pgraft_leases ORDER BY 1"

/* Fails for a lock.  For another key only the condition fails, so nothing changes. */
#define TRY_LOCK \
	"SELECT pgraft_kv_write(jsonb_build_object('key', " AS_TEXT("$1") \
	", 'delete', true, 'if_revision', 9223372036854775807)), $2::bytea"

/* A dump leaves out the keys that have a lease. */
#define HAS_LEASE \
	"SELECT $2::bytea WHERE CASE WHEN pgraft_kv_get_bytes($1::bytea, 'local') IS NOT NULL" \
	" THEN NOT EXISTS (SELECT FROM pgraft_kv_dump_bytes($1::bytea) WHERE key = $1::bytea) END"

/*
 * Returns false if other clients' writes were faster.  The step above the store's own revision is small, or
 * repeated restores would run ahead of the clock.
 */
#define RAISE \
	"SELECT pgraft_kv_raise_revision(target) = target FROM pgraft_kv_get_stats(), greatest(revision + 1000," \
	" $2::bigint + greatest($1::bigint, (extract(epoch FROM clock_timestamp()) * 1000000)::bigint)) target"

#define ITEM_OVERHEAD 64		/* more than an item and its write add in the
								 * log */
#define BATCH_BYTES (1024 * 1024)
#define UNTIL_SIGNAL PG_INT32_MAX	/* seconds */

typedef struct Restore
{
	CtlDumpFile file;
	const char *prefix;
	const char *excluded;		/* a prefix, or NULL */
	PGconn	   *connection;
	bool		needs_bytes;	/* see ctl_kv_needs_bytes() */
	int			code;			/* of the last query */

	/* about the keys with the prefix, from step 1 */
	int64		memory;			/* that they take in an empty store */
	size_t		largest;		/* key and value together */
	long long	largest_line;
	bool		may_repeat;		/* they do not ascend */
	char		last_key[PGRAFT_KEY_MAX + 1];

	int64		used;			/* step 2: memory of the store after a key */
	int64		needed;			/* the most that it grows to */
	PGresult   *leased;			/* the rows of LEASED_KEYS */

	/* step 3 */
	long long	restored;
	int			n_unknown;		/* keys of a command with an unknown outcome */

	/* steps 2 and 3 */
	bool		(*take_batch) (struct Restore *restore);
	size_t		batch_limit;	/* in bytes; 0 = the role may write no batches */
	size_t		batch_bytes;
	int			n_batched;
	CtlDumpEntry batch[PGRAFT_WRITE_MAX_ITEMS];
} Restore;

static bool measure_entry(const CtlDumpEntry *entry, void *arg);
static bool check_privilege(Restore *restore);
static bool check_store(Restore *restore);
static bool try_batch(Restore *restore);
static PGresult *read_lengths(Restore *restore);
static void count_growth(Restore *restore, const CtlDumpEntry *entry, const char *present_length);
static bool check_locks(Restore *restore);
static bool try_lock(const CtlDumpEntry *entry, void *arg);
static bool is_leased(const PGresult *leased, const CtlDumpEntry *entry);
static int	write_all(Restore *restore);
static bool scan_in_batches(Restore *restore, bool (*take_batch) (Restore *restore));
static bool add_entry(const CtlDumpEntry *entry, void *arg);
static bool flush_batch(Restore *restore);
static bool write_entries(Restore *restore);
static bool write_batch(Restore *restore);
static PGresult *query_entry(Restore *restore, const char *sql, const CtlDumpEntry *entry, bool with_value);
static PGresult *query(Restore *restore, const char *sql, const char *const *parameters);
static void report(Restore *restore, const PGresult *result, bool is_write);
static bool is_wanted(const Restore *restore, const CtlDumpEntry *entry);
static int64 memory_of(size_t bytes);

int
ctl_kv_restore(CtlOptions *options)
{
	const char *path = options->arguments[0];
	Restore		restore = {.prefix = options->prefix != NULL ? options->prefix : ""};
	int			code;

	ctl_exit_unless(ctl_open_dump(path, &restore.file) &&
					ctl_scan_dump(&restore.file, measure_entry, &restore));
	if (!options->yes)
		restore.connection = ctl_connect_to_working_member(options);
	ctl_confirm_change(options, restore.connection, NULL,
					   "This overwrites the keys of {cluster} that are in the dump.  Continue?");

	/* the member may have failed while the user was thinking */
	PQfinish(restore.connection);
	restore.connection = ctl_connect_to_working_member(options);
	ctl_exit_unless(check_privilege(&restore) && check_store(&restore) && check_locks(&restore));
	ctl_end_on_signals();
	code = write_all(&restore);
	ctl_close_dump(&restore.file);
	return code;
}

int
ctl_restore_keys(PGconn *connection, const CtlDumpFile *file, const char *excluded)
{
	Restore		restore = {.file = *file, .prefix = "", .excluded = excluded, .connection = connection};

	if (!ctl_scan_dump(&restore.file, measure_entry, &restore) || !check_store(&restore) ||
		!check_locks(&restore))
		return CTL_FAILED;
	return write_all(&restore);
}

/* ----------------------------------------------------------------
 * Checking
 * ----------------------------------------------------------------
 */

static bool
measure_entry(const CtlDumpEntry *entry, void *arg)
{
	Restore    *restore = arg;
	size_t		bytes = entry->key_length + entry->value_length;

	if (!is_wanted(restore, entry))
		return true;
	restore->memory += memory_of(bytes);
	if (bytes > restore->largest)
	{
		restore->largest = bytes;
		restore->largest_line = entry->line;
	}
	restore->may_repeat = restore->may_repeat || strcmp(entry->key, restore->last_key) <= 0;
	strlcpy(restore->last_key, entry->key, sizeof(restore->last_key));
	return true;
}

/* A restore changes the revision of the whole store, so a grant on a prefix is not enough. */
static bool
check_privilege(Restore *restore)
{
	const char *role = ctl_value(ctl_query(restore->connection, LACKS_PRIVILEGE, 0, NULL, &restore->code));

	if (role == NULL)
		return restore->code == CTL_OK;
	pg_log_error("permission denied to restore keys");
	pg_log_error_detail("A restore calls pgraft_kv_raise_revision(), which affects the watchers of all keys.");
	pg_log_error_hint("Connect as a member of pgraft_admin, or run: GRANT pgraft_admin TO %s;", role);
	return false;
}

/* Returns false after an error message if the store would refuse a key. */
static bool
check_store(Restore *restore)
{
	PGresult   *limits = NULL;
	const char *key;
	int64		capacity;
	int64		entry_limit;

	restore->needs_bytes = ctl_kv_needs_bytes(restore->connection);

	/* the role may have grants only on the keys of the dump */
	key = restore->last_key[0] != '\0' ? restore->last_key : "-";
	key = ctl_bytea_parameter(key, strlen(key));

	/*
	 * after a linearizable read, this member's copy of the store is up to
	 * date
	 */
	PQclear(ctl_query(restore->connection, restore->needs_bytes ?
					  "SELECT pgraft_kv_get_bytes($1::bytea) IS NULL" : "SELECT pgraft_kv_exists(" AS_TEXT("$1") ")",
					  1, &key, &restore->code));
	if (restore->code != CTL_OK || (limits = ctl_query(restore->connection, LIMITS, 0, NULL,
													   &restore->code)) == NULL)
		return false;
	restore->used = strtoi64(PQgetvalue(limits, 0, 0), NULL, 10);
	capacity = strtoi64(PQgetvalue(limits, 0, 1), NULL, 10);
	entry_limit = strtoi64(PQgetvalue(limits, 0, 2), NULL, 10) - PGRAFT_COMMAND_HEADER_BYTES;
	PQclear(limits);
	restore->batch_limit = (size_t) Min(entry_limit, BATCH_BYTES);
	if ((int64) restore->largest > entry_limit)
	{
		pg_log_error("line %lld of %s: key and value have %zu bytes, but \"pgraft.max_entry_size\" allows %lld",
					 restore->largest_line, restore->file.name, restore->largest, (long long) entry_limit);
		pg_log_error_hint("Set \"pgraft.max_entry_size\" to at least %zukB on all members, and restart them.",
						  (restore->largest + PGRAFT_COMMAND_HEADER_BYTES + 1023) / 1024);
		return false;
	}

	/* no key needs to be looked up if all of them would fit as new ones */
	if (restore->used + restore->memory <= capacity)
		return true;
	if (!scan_in_batches(restore, try_batch))
		return false;
	if (restore->needed <= capacity)
		return true;
	pg_log_error("the keys of %s do not fit into the store", restore->file.name);
	pg_log_error_detail("The store would need %lld bytes, but its limit is %lld.", (long long) restore->needed,
						(long long) capacity);
	pg_log_error_hint("Delete keys, or set \"pgraft.max_store_size\" to at least %lldMB on all members.",
					  (long long) (restore->needed + 1024 * 1024 - 1) / (1024 * 1024));
	return false;
}

/* Counts what the batch would add to the store's memory.  Returns false after an error message. */
static bool
try_batch(Restore *restore)
{
	PGresult   *lengths = read_lengths(restore);

	if (PQresultStatus(lengths) != PGRES_TUPLES_OK)
	{
		report(restore, lengths, false);
		pg_log_error_detail("This happened while lines %lld to %lld were checked.  No key was restored.",
							restore->batch[0].line, restore->batch[restore->n_batched - 1].line);
	}
	for (int i = 0; i < PQntuples(lengths); i++)
		count_growth(restore, &restore->batch[i],
					 PQgetisnull(lengths, i, 0) ? NULL : PQgetvalue(lengths, i, 0));
	PQclear(lengths);
	return restore->code == CTL_OK;
}

/* Returns a row for each entry of the batch with the length of its present value, or an error. */
static PGresult *
read_lengths(Restore *restore)
{
	PQExpBuffer keys = createPQExpBuffer();
	PGresult   *lengths;

	appendPQExpBufferChar(keys, '{');
	for (int i = 0; i < restore->n_batched; i++)
	{
		char	   *bytes = ctl_bytea_parameter(restore->batch[i].key, restore->batch[i].key_length);

		appendPQExpBuffer(keys, "%s\\%s", i > 0 ? "," : "", bytes);
		pg_free(bytes);
	}
	appendPQExpBufferChar(keys, '}');
	if (PQExpBufferBroken(keys))
		pg_fatal("out of memory");
	lengths = ctl_try_query(restore->connection, restore->needs_bytes ? LENGTHS_BYTES : LENGTHS_TEXT, 1,
							(const char *[]) {keys->data}, UNTIL_SIGNAL);
	destroyPQExpBuffer(keys);
	return lengths;
}

/* Counts the memory that an entry adds.  The length is NULL for a new key. */
static void
count_growth(Restore *restore, const CtlDumpEntry *entry, const char *present_length)
{
	int64		growth = memory_of(entry->key_length + entry->value_length);

	if (present_length != NULL)
		growth -= memory_of(entry->key_length + strtoul(present_length, NULL, 10));

	/*
	 * a key that appears twice frees the memory of its present value only
	 * once
	 */
	if (growth > 0 || !restore->may_repeat)
		restore->used += growth;
	if (growth > 0)
		restore->needed = Max(restore->needed, restore->used);
}

/* Returns false after an error message if a key of the dump is a lock.  Not every role may see leases. */
static bool
check_locks(Restore *restore)
{
	bool		is_free;

	restore->leased = ctl_try_query(restore->connection, LEASED_KEYS, 0, NULL, CTL_COMMAND_SECONDS);
	is_free = PQresultStatus(restore->leased) == PGRES_TUPLES_OK || ctl_has_state(restore->leased, "42501");
	if (!is_free)
		restore->code = ctl_report(restore->connection, restore->leased);
	else if (PQntuples(restore->leased) > 0)
		is_free = ctl_scan_dump(&restore->file, try_lock, restore);
	PQclear(restore->leased);
	return is_free;
}

/* A key that the database cannot represent cannot be tried, so any lease counts as a lock there. */
static bool
try_lock(const CtlDumpEntry *entry, void *arg)
{
	Restore    *restore = arg;
	PGresult   *result;
	bool		is_free;

	if (!is_wanted(restore, entry))
		return true;
	if (is_leased(restore->leased, entry))
		is_free = (result = query_entry(restore, TRY_LOCK, entry, false)) != NULL;
	else if (PQgetisnull(restore->leased, PQntuples(restore->leased) - 1, 0) && !pg_is_ascii(entry->key))
		is_free = (result = query_entry(restore, HAS_LEASE, entry, false)) != NULL && PQntuples(result) == 0;
	else
		return true;
	if (!is_free && result != NULL)
		pg_log_error("key \"%s\" has a lease, and may be a lock", entry->key);
	if (!is_free)
		pg_log_error_detail("This happened while line %lld was checked.  No key was restored.", entry->line);
	PQclear(result);
	return is_free;
}

/* Hexadecimal texts have the order of their bytes. */
static bool
is_leased(const PGresult *leased, const CtlDumpEntry *entry)
{
	char	   *key = ctl_bytea_parameter(entry->key, entry->key_length);
	int			order = 1;

	for (int low = 0, high = PQntuples(leased); low < high && order != 0;)
	{
		int			middle = low + (high - low) / 2;

		order = PQgetisnull(leased, middle, 0) ? -1 : strcmp(key, PQgetvalue(leased, middle, 0));
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	pg_free(key);
	return order == 0;
}

/* ----------------------------------------------------------------
 * Writing
 * ----------------------------------------------------------------
 */

static int
write_all(Restore *restore)
{
	const char *parameters[2] = {psprintf("%lld", (long long) restore->file.revision), CppAsString2(PGRAFT_REVISIONS_SKIPPED)};
	PGresult   *raised = NULL;

	/* a silent server must not block the sending of a batch either */
	(void) PQsetnonblocking(restore->connection, 1);
	do
	{
		PQclear(raised);
		raised = query(restore, RAISE, parameters);
	} while (PQntuples(raised) == 1 && PQgetvalue(raised, 0, 0)[0] == 'f');
	PQclear(raised);
	if (restore->code == CTL_OK && scan_in_batches(restore, write_entries))
	{
		printf("Restored %lld keys.\n", restore->restored);
		return CTL_OK;
	}
	pg_log_error_detail("%lld keys were restored before the error.", restore->restored);
	if (restore->n_unknown > 1)
		pg_log_error_detail("Of the next %d keys, either all or none were restored.", restore->n_unknown);
	return restore->code != CTL_OK ? restore->code : CTL_FAILED;
}

/* Calls a function for each batch of the wanted keys.  Returns false after an error message. */
static bool
scan_in_batches(Restore *restore, bool (*take_batch) (Restore *restore))
{
	restore->take_batch = take_batch;
	return ctl_scan_dump(&restore->file, add_entry, restore) && flush_batch(restore);
}

/* An entry that is too large for a batch stays alone, and a put has less overhead. */
static bool
add_entry(const CtlDumpEntry *entry, void *arg)
{
	Restore    *restore = arg;
	size_t		bytes = entry->key_length + entry->value_length + ITEM_OVERHEAD;
	CtlDumpEntry *copy;

	if (!is_wanted(restore, entry))
		return true;
	if ((restore->n_batched == PGRAFT_WRITE_MAX_ITEMS ||
		 restore->batch_bytes + bytes > restore->batch_limit) && !flush_batch(restore))
		return false;
	copy = &restore->batch[restore->n_batched++];
	*copy = *entry;
	copy->key = pg_strdup(entry->key);
	copy->value = pg_strdup(entry->value);
	restore->batch_bytes += bytes;
	return true;
}

/* Hands the batch over, and empties it. */
static bool
flush_batch(Restore *restore)
{
	bool		succeeded = restore->n_batched == 0 || restore->take_batch(restore);

	for (int i = 0; i < restore->n_batched; i++)
	{
		pg_free(unconstify(char *, restore->batch[i].key));
		pg_free(unconstify(char *, restore->batch[i].value));
	}
	restore->n_batched = 0;
	restore->batch_bytes = 0;
	return succeeded;
}

/* Writes the batch at once, or else its keys one by one.  Returns false after an error message. */
static bool
write_entries(Restore *restore)
{
	const char *put = restore->needs_bytes ? PUT_BYTES : PUT_TEXT;
	bool		is_written = restore->n_batched > 1 && !ctl_end_requested && write_batch(restore);

	for (int i = 0; i < restore->n_batched && restore->code == CTL_OK; i++)
	{
		if (!is_written && ctl_end_requested)
			return ctl_fail("the restore was interrupted");
		if (!is_written)
			PQclear(query_entry(restore, put, &restore->batch[i], true));
		restore->restored += restore->code == CTL_OK;
	}
	return restore->code == CTL_OK;
}

/* Returns true if the batch was written.  An error other than a refusal is printed, and sets the code. */
static bool
write_batch(Restore *restore)
{
	PQExpBuffer json = createPQExpBuffer();
	char	   *bytes;
	PGresult   *result;
	bool		is_written;

	for (int i = 0; i < restore->n_batched; i++)
	{
		appendPQExpBufferStr(json, i == 0 ? "[{\"key\":" : "},{\"key\":");
		ctl_append_json_string(json, restore->batch[i].key);
		appendPQExpBufferStr(json, ",\"value\":");
		ctl_append_json_string(json, restore->batch[i].value);
	}
	appendPQExpBufferStr(json, "}]");
	if (PQExpBufferBroken(json))
		pg_fatal("out of memory");
	bytes = ctl_bytea_parameter(json->data, json->len);
	result = ctl_try_query(restore->connection, WRITE_BATCH, 1, (const char *[]) {bytes}, UNTIL_SIGNAL);
	is_written = PQntuples(result) == 1;

	/* a role may have the privilege for single puts only */
	if (ctl_has_state(result, "42501"))
		restore->batch_limit = 0;
	else if (PQresultStatus(result) != PGRES_TUPLES_OK && !ctl_has_state(result, "22") &&
			 !ctl_has_state(result, "53400") && !ctl_has_state(result, "54"))
	{
		report(restore, result, true);
		if (restore->code == CTL_UNKNOWN)
			restore->n_unknown = restore->n_batched;
	}
	PQclear(result);
	pg_free(bytes);
	destroyPQExpBuffer(json);
	return is_written;
}

/* Runs a query with the key as $1, and the value or null as $2.  Returns NULL after an error message. */
static PGresult *
query_entry(Restore *restore, const char *sql, const CtlDumpEntry *entry, bool with_value)
{
	char	   *key = ctl_bytea_parameter(entry->key, entry->key_length);
	char	   *value = with_value ? ctl_bytea_parameter(entry->value, entry->value_length) : NULL;
	const char *parameters[2] = {key, value};
	PGresult   *result = query(restore, sql, parameters);

	pg_free(key);
	pg_free(value);
	return result;
}

/* Like ctl_query() with two parameters, but a signal ends the wait. */
static PGresult *
query(Restore *restore, const char *sql, const char *const *parameters)
{
	PGresult   *result = ctl_try_query(restore->connection, sql, 2, parameters, UNTIL_SIGNAL);

	if (PQresultStatus(result) == PGRES_TUPLES_OK)
		return result;
	report(restore, result, parameters[1] != NULL);
	PQclear(result);
	return NULL;
}

static void
report(Restore *restore, const PGresult *result, bool is_write)
{
	if (result != NULL || !ctl_end_requested)
	{
		restore->code = ctl_report(restore->connection, result);

		/* a session can also be terminated after its write */
		if (is_write && ctl_has_state(result, "57P01"))
			restore->code = CTL_UNKNOWN;
		return;
	}
	pg_log_error("the restore was interrupted");
	pg_log_error_detail("The outcome of the last write is unknown.");
	restore->code = CTL_UNKNOWN;
}

static bool
is_wanted(const Restore *restore, const CtlDumpEntry *entry)
{
	return strncmp(entry->key, restore->prefix, strlen(restore->prefix)) == 0 &&
		(restore->excluded == NULL || strncmp(entry->key, restore->excluded, strlen(restore->excluded)) != 0);
}

static int64
memory_of(size_t bytes)
{
	return (int64) pgraft_kv_blocks(bytes) * PGRAFT_KV_BLOCK_BYTES;
}
