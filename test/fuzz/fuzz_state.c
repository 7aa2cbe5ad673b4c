/*-------------------------------------------------------------------------
 *
 * fuzz_state.c
 *	  Fuzz target: the replicated state in a snapshot (src/state/state_image.c), with leases.
 *
 * An input is the length of a piece, and the data of a snapshot.  Loading it whole and in pieces must
 * give the same.  What was loaded must survive another snapshot, and a backend must find the same
 * keys and leases in that one.
 *
 * state_image.c belongs to the server.  This file is its surroundings: the store is an array, the
 * document and the audit trail are any bytes, and each state hash is accepted.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#undef FRONTEND
#include "postgres.h"

/* before our Assert: its own assertions need a server */
#include "portability/instr_time.h"

#include "input.h"

#undef Assert
#define Assert(condition) demand(condition, #condition)

#include "../../src/state/kv_prefixes.c"
#include "../../src/state/session.c"
#include "../../src/state/state_image.c"

#include "pgraft/version.h"

#include "array_store.h"

#define APPLIED_INDEX 7

static ArrayStore *array;
static StateNumbers loaded_numbers;
static unsigned char document_bytes[PGRAFT_HA_DOCUMENT_MAX];
static size_t document_size;
static unsigned char trail_bytes[PGRAFT_AUDIT_TRAIL_BYTES];
static size_t trail_size;
static const PgraftKvVisitor *image_visitor;
static uint32 n_visited;

/* ----------------------------------------------------------------
 * What state_image.c needs of a server.  No error is raised here.
 * ----------------------------------------------------------------
 */

MemoryContext CurrentMemoryContext;
MemoryContext TopMemoryContext;
sigjmp_buf *PG_exception_stack;
ErrorContextCallback *error_context_stack;
volatile sig_atomic_t InterruptPending;
int			pgraft_readable_format_version = PGRAFT_SINCE_LEASES;

void
pg_re_throw(void)
{
	abort();
}

void
ProcessInterrupts(void)
{
	abort();
}

void
pgraft_state_report_caught(MemoryContext context)
{
	(void) context;
	abort();
}

void
pgraft_state_record_newer(void)
{
}

void
pgraft_kv_store_lock(void)
{
}

void
pgraft_kv_store_unlock(void)
{
}

void
pgraft_state_clear(void)
{
	if (array != NULL)
		array_store_free(array);
	array = array_store_new(1);
	document_size = trail_size = 0;
	pgraft_session_reset();
}

StateNumbers
pgraft_state_numbers(void)
{
	return loaded_numbers;
}

uint64
pgraft_state_hash(void)
{
	uint64		parts[] = {loaded_numbers.log_count, loaded_numbers.log_chain,
	(uint64) loaded_numbers.format_version, array_store_digest(array, true), pgraft_session_digest()};

	return pgraft_digest_bytes(pgraft_digest_bytes(0, parts, sizeof(parts)), document_bytes, document_size);
}

bool
pgraft_state_adopt(const StateNumbers *numbers, uint64 hash)
{
	(void) hash;
	loaded_numbers = *numbers;
	array_store_begin(array, numbers->revision);
	return true;
}

bool
pgraft_ha_state_load(const unsigned char *data, size_t length)
{
	memcpy(document_bytes, data, length);
	document_size = length;
	return true;
}

size_t
pgraft_ha_state_save(unsigned char *buffer)
{
	memcpy(buffer, document_bytes, document_size);
	return document_size;
}

bool
pgraft_audit_load(const unsigned char *data, size_t length)
{
	memcpy(trail_bytes, data, length);
	trail_size = length;
	return length >= TRAIL_LENGTH_BYTES;
}

const unsigned char *
pgraft_audit_save(size_t *length)
{
	*length = trail_size;
	return trail_bytes;
}

void
pgraft_kv_store_set(const PgraftKvRecord *record)
{
	bool		is_own = pgraft_is_own_key(pgraft_text(record->key, record->key_length));

	demand(record->key_length >= 1 && record->key_length <= (is_own ? PGRAFT_STORED_KEY_MAX : PGRAFT_KEY_MAX),
		   "a key has an impossible length");
	array->store.host->set(array, record);
}

uint64
pgraft_kv_store_keys(void)
{
	return array->n_entries;
}

void
pgraft_kv_image_begin(const PgraftKvVisitor *visitor)
{
	image_visitor = visitor;
	n_visited = 0;
}

bool
pgraft_kv_image_next(void)
{
	const PgraftKvRecord *entry = &array->entries[n_visited];

	if (n_visited++ == array->n_entries)
		return false;
	image_visitor->entry(entry);
	image_visitor->bytes(entry->key, (size_t) entry->key_length + entry->value_length);
	return true;
}

void
pgraft_kv_image_end(void)
{
}

/* ----------------------------------------------------------------
 * The target
 * ----------------------------------------------------------------
 */

static bool
load(const unsigned char *data, size_t length, size_t piece)
{
	bool		good = true;

	pgraft_state_load_begin();
	for (size_t done = 0; done < length && good; done += piece)
		good = pgraft_state_load_piece(data + done, Min(piece, length - done));
	return pgraft_state_load_finish(APPLIED_INDEX);
}

static void
write_image(void *arg, const void *data, size_t length)
{
	appendBinaryStringInfo(arg, data, (int) length);
}

static void
save(StringInfo image)
{
	pgraft_state_save_begin(write_image, image);
	while (!pgraft_state_save_step(0))
		continue;
}

static void
read_image(void *arg, void *to, size_t length)
{
	StringInfo	image = arg;

	demand(length <= (size_t) (image->len - image->cursor), "a backend reads beyond the snapshot");
	memcpy(to, image->data + image->cursor, length);
	image->cursor += (int) length;
}

/* The image has the order of the array. */
static void
take_entry(void *arg, const PgraftKvEntry *entry)
{
	const PgraftKvRecord *wanted = &array->entries[(*(uint32 *) arg)++];

	demand(entry->key_length == wanted->key_length && entry->value_length == wanted->value_length &&
		   entry->lease == wanted->lease && entry->mod_revision == wanted->mod_revision &&
		   memcmp(entry->key, wanted->key, entry->key_length) == 0 &&
		   memcmp(entry->value, wanted->value, entry->value_length) == 0, "a backend reads another entry");
}

static void
demand_same_again(uint64 hash)
{
	PgraftKvRange range = {.prefix = ""};
	uint32		n_taken = 0;
	PgraftKvReader reader = {.entry = take_entry, .arg = &n_taken};
	StringInfoData image;

	initStringInfo(&image);
	save(&image);
	demand(load((unsigned char *) image.data, (size_t) image.len, 50) && pgraft_state_hash() == hash,
		   "the state does not survive a snapshot");
	pgraft_state_scan_image(read_image, &image, &range, &reader);
	demand(n_taken + array->store.host->count(array, pgraft_text(PGRAFT_OWN_KEYS, 1)) == array->n_entries,
		   "a backend misses an entry");
	pfree(image.data);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	Input		input = {data, size};
	size_t		piece = 1 + input_draw(&input, 256);
	bool		whole = load(input.data, input.left, input.left);
	uint64		hash = pgraft_state_hash();

	demand(load(input.data, input.left, piece) == whole && (!whole || pgraft_state_hash() == hash),
		   "the size of the pieces matters");
	if (whole)
		demand_same_again(hash);
	return 0;
}

/* The states grow by a key, a document, a session, a lock, and an own key of the greatest length. */
void
fuzz_write_seeds(const char *directory)
{
	static char long_key[PGRAFT_STORED_KEY_MAX];
	PgraftItem	item = {.flags = PGRAFT_ITEM_PUT, .key = {"key", 3}, .value = {"me", 2}};
	PgraftStoreCommand lock = {PGRAFT_STORE_LOCK, 0, 0, 9, {"r", 1}, 1, &item};
	PgraftStoreResult result;

	pgraft_state_reset();
	memset(long_key, PGRAFT_OWN_KEYS[0], sizeof(long_key));
	for (int i = 0; i < 5; i++)
	{
		char		name[] = {'s', 't', 'a', 't', 'e', '-', (char) ('0' + i), '\0'};
		StringInfoData image;

		if (i == 0 || i == 4)
			pgraft_kv_store_set(&(PgraftKvRecord) {i == 0 ? "a" : long_key, i == 0 ? 1 : sizeof(long_key),
												   "1", 1, 1, 1, 1, 0});
		else if (i == 1)
			(void) pgraft_ha_state_load((const unsigned char *) "document", 8);
		else if (i == 2)
			pgraft_session_record(1, 1, &(PgraftApplyResult) {1, 1, PGRAFT_STORE_LOCKED, false});
		else
			pgraft_store_apply(&array->store, &lock, &result);
		loaded_numbers = (StateNumbers) {APPLIED_INDEX, 1, 0, 0, i >= 3 ? PGRAFT_SINCE_LEASES : 0};
		initStringInfo(&image);
		appendStringInfoChar(&image, (char) (11 * i));
		save(&image);
		seed_write(directory, name, image.data, (size_t) image.len);
		pfree(image.data);
	}
}
