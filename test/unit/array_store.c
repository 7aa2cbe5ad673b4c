/*-------------------------------------------------------------------------
 *
 * array_store.c
 *	  See array_store.h.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/bytes.h"
#include "pgraft/kv_size.h"

#include "array_store.h"

/* of the entries that src/store/lease.c describes */
#define TAG_BYTES 2
#define NUMBER_BYTES 8

static void *
allocate(void *old, size_t size)
{
	void	   *memory = realloc(old, size + 1);

	if (memory == NULL)
		abort();
	return memory;
}

static PgraftText
key_of(const PgraftKvRecord *entry)
{
	return pgraft_text(entry->key, entry->key_length);
}

static int
compare(PgraftText a, PgraftText b)
{
	int			order = memcmp(a.data, b.data, Min(a.length, b.length));

	return order != 0 ? order : (int) a.length - (int) b.length;
}

/* Returns the place of the first entry that is not before the key. */
static uint32
seek(const ArrayStore *array, PgraftText key)
{
	uint32		low = 0;
	uint32		high = array->n_entries;

	while (low < high)
	{
		uint32		middle = (low + high) / 2;

		if (compare(key_of(&array->entries[middle]), key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static const PgraftKvRecord *
entry_of(const ArrayStore *array, PgraftText key)
{
	uint32		place = seek(array, key);

	return place < array->n_entries && compare(key_of(&array->entries[place]), key) == 0 ?
		&array->entries[place] : NULL;
}

static void
remove_entries(ArrayStore *array, uint32 first, uint32 n)
{
	for (uint32 i = first; i < first + n; i++)
		free((void *) array->entries[i].key);
	array->n_entries -= n;
	memmove(array->entries + first, array->entries + first + n,
			(array->n_entries - first) * sizeof(PgraftKvRecord));
}

/* ----------------------------------------------------------------
 * The host
 * ----------------------------------------------------------------
 */

static bool
find_entry(void *arg, PgraftText key, PgraftKvRecord *record, char *value, uint32 size)
{
	const PgraftKvRecord *entry = entry_of(arg, key);

	if (entry == NULL)
		return false;
	*record = *entry;
	record->key = key.data;
	record->value = NULL;
	if (size > 0)
		memcpy(value, entry->value, Min(size, entry->value_length));
	return true;
}

static bool
has_value(void *arg, PgraftText key, PgraftText value)
{
	const PgraftKvRecord *entry = entry_of(arg, key);

	return entry != NULL && entry->value_length == value.length &&
		pgraft_text_begins_with(pgraft_text(entry->value, entry->value_length), value);
}

static bool
next_key(void *arg, PgraftKey *key, uint32 prefix_length)
{
	const ArrayStore *array = arg;
	PgraftText	last = pgraft_text(key->data, key->length);
	uint32		place = seek(array, last) + (entry_of(array, last) != NULL);

	if (place == array->n_entries ||
		!pgraft_text_begins_with(key_of(&array->entries[place]), pgraft_text(key->data, prefix_length)))
		return false;
	key->length = array->entries[place].key_length;
	memcpy(key->data, array->entries[place].key, key->length);
	return true;
}

static uint64
count_keys(void *arg, PgraftText prefix)
{
	const ArrayStore *array = arg;
	uint32		first = seek(array, prefix);
	uint32		end = first;

	while (end < array->n_entries && pgraft_text_begins_with(key_of(&array->entries[end]), prefix))
		end++;
	return end - first;
}

static void
remove_key(void *arg, PgraftText key)
{
	if (entry_of(arg, key) != NULL)
		remove_entries(arg, seek(arg, key), 1);
}

static void
set_entry(void *arg, const PgraftKvRecord *record)
{
	ArrayStore *array = arg;
	uint32		place = seek(array, key_of(record));
	char	   *bytes = allocate(NULL, (size_t) record->key_length + record->value_length);

	memcpy(bytes, record->key, record->key_length);
	if (record->value_length > 0)
		memcpy(bytes + record->key_length, record->value, record->value_length);
	remove_key(array, key_of(record));
	if (array->n_entries == array->capacity)
	{
		array->capacity *= 2;
		array->entries = allocate(array->entries, array->capacity * sizeof(PgraftKvRecord));
	}
	memmove(array->entries + place + 1, array->entries + place,
			(array->n_entries++ - place) * sizeof(PgraftKvRecord));
	array->entries[place] = *record;
	array->entries[place].key = bytes;
	array->entries[place].value = bytes + record->key_length;
}

static uint64
remove_prefix(void *arg, PgraftText prefix)
{
	uint32		n = (uint32) count_keys(arg, prefix);

	remove_entries(arg, seek(arg, prefix), n);
	return n;
}

static void
record_change(void *arg, const PgraftChange *change)
{
	pgraft_feed_add(&((ArrayStore *) arg)->feed, change);
}

static void
begin_time(void *arg, const PgraftLease *lease)
{
	ArrayStore *array = arg;

	if (pgraft_expiry_count(&array->expiry, lease, array->now) == 0)
		abort();
}

static void
end_time(void *arg, uint64 lease)
{
	pgraft_expiry_forget(&((ArrayStore *) arg)->expiry, lease);
}

static const PgraftStoreHost host = {
	find_entry, has_value, next_key, count_keys, set_entry, remove_key, remove_prefix,
	record_change, begin_time, end_time
};

/* ----------------------------------------------------------------
 * The whole
 * ----------------------------------------------------------------
 */

ArrayStore *
array_store_new(size_t pages)
{
	ArrayStore *array = allocate(NULL, sizeof(ArrayStore));
	size_t		size = pages * PGRAFT_FEED_PAGE;

	memset(array, 0, sizeof(*array));
	array->store.host = &host;
	array->store.arg = array;
	array->capacity = 16;
	array->entries = allocate(NULL, array->capacity * sizeof(PgraftKvRecord));
	pgraft_feed_init(&array->feed, size, allocate(NULL, pgraft_feed_memory(size)));
	return array;
}

void
array_store_free(ArrayStore *array)
{
	remove_entries(array, 0, array->n_entries);
	end_time(array, 0);
	free(array->feed.marks);
	free(array->entries);
	free(array);
}

uint64
array_store_used(const ArrayStore *array)
{
	uint64		blocks = 0;

	for (const PgraftKvRecord *entry = array->entries; entry < array->entries + array->n_entries; entry++)
		blocks += pgraft_kv_blocks(pgraft_kv_record_bytes(entry->key_length, entry->value_length,
														  entry->lease != 0));
	return blocks * PGRAFT_KV_BLOCK_BYTES;
}

uint64
array_store_digest(const ArrayStore *array, bool with_own_keys)
{
	uint64		digest = array->store.revision;

	for (const PgraftKvRecord *entry = array->entries; entry < array->entries + array->n_entries; entry++)
	{
		uint64		numbers[] = {entry->key_length, entry->create_revision, entry->mod_revision,
		entry->version, entry->lease};

		if (!with_own_keys && pgraft_is_own_key(key_of(entry)))
			break;
		for (size_t i = 0; i < lengthof(numbers); i++)
			digest = pgraft_digest_u64(digest, numbers[i]);
		digest = pgraft_digest_bytes(digest, entry->key, (size_t) entry->key_length + entry->value_length);
	}
	return digest;
}

static size_t
append(unsigned char *buffer, size_t at, const void *data, size_t length)
{
	if (buffer != NULL)
		memcpy(buffer + at, data, length);
	return at + length;
}

/* An image never leaves the process.  It has no address, so equal stores have equal images. */
size_t
array_store_save(const ArrayStore *array, unsigned char *buffer)
{
	uint64		header[] = {array->store.revision, array->n_entries};
	size_t		at = append(buffer, 0, header, sizeof(header));

	for (const PgraftKvRecord *entry = array->entries; entry < array->entries + array->n_entries; entry++)
	{
		uint64		numbers[] = {entry->key_length, entry->value_length, entry->create_revision,
		entry->mod_revision, entry->version, entry->lease};

		at = append(buffer, at, numbers, sizeof(numbers));
		at = append(buffer, at, entry->key, (size_t) entry->key_length + entry->value_length);
	}
	return at;
}

void
array_store_begin(ArrayStore *array, uint64 revision)
{
	PgraftChange gap = {revision, PGRAFT_CHANGE_GAP, {"", 0}, {"", 0}, false};
	PgraftLease lease = {0};

	array->store.revision = revision;
	record_change(array, &gap);
	end_time(array, 0);
	while (pgraft_store_next_lease(&array->store, lease.number, &lease))
		begin_time(array, &lease);
}

size_t
array_store_load(ArrayStore *array, const unsigned char *buffer)
{
	uint64		header[2];
	size_t		at = sizeof(header);

	memcpy(header, buffer, sizeof(header));
	remove_entries(array, 0, array->n_entries);
	while (header[1]-- > 0)
	{
		uint64		numbers[6];
		const char *key = (const char *) buffer + at + sizeof(numbers);

		memcpy(numbers, buffer + at, sizeof(numbers));
		set_entry(array, &(PgraftKvRecord) {key, (uint32) numbers[0], key + numbers[0], (uint32) numbers[1],
											numbers[2], numbers[3], numbers[4], numbers[5]});
		at += sizeof(numbers) + numbers[0] + numbers[1];
	}
	array_store_begin(array, header[0]);
	return at;
}

/* ----------------------------------------------------------------
 * Invariants
 * ----------------------------------------------------------------
 */

static bool
has_tag(const PgraftKvRecord *entry, const char *tag)
{
	return pgraft_text_begins_with(key_of(entry), pgraft_text(tag, TAG_BYTES));
}

static uint64
lease_in_key(const PgraftKvRecord *entry)
{
	uint64		number = 0;

	for (int i = 0; i < NUMBER_BYTES; i++)
		number = number << 8 | (unsigned char) entry->key[TAG_BYTES + i];
	return number;
}

static const char *
check_key(const ArrayStore *array, const PgraftKvRecord *entry)
{
	PgraftKey	attachment;

	if (entry->version == 0 || entry->create_revision > entry->mod_revision ||
		entry->mod_revision > array->store.revision)
		return "a key has impossible revisions";
	if (entry->lease == 0)
		return NULL;
	(void) pgraft_store_lease_key(entry->lease, &attachment);
	attachment.data[1] = 'K';
	memcpy(attachment.data + attachment.length, entry->key, entry->key_length);
	return entry_of(array, pgraft_text(attachment.data, attachment.length + entry->key_length)) != NULL ?
		NULL : "the lease of a key does not know the key";
}

static const char *
check_entries(const ArrayStore *array)
{
	uint32		leases = 0;
	uint32		attached = 0;
	int			locks = 0;

	for (const PgraftKvRecord *entry = array->entries; entry < array->entries + array->n_entries; entry++)
	{
		PgraftLease lease;

		if (has_tag(entry, PGRAFT_OWN_KEYS "K"))
		{
			attached = attached > 0 && lease_in_key(entry - 1) == lease_in_key(entry) ? attached + 1 : 1;
			if (!pgraft_store_find_lease(&array->store, lease_in_key(entry), &lease))
				return "a key belongs to a lease that has ended";
			if (attached > PGRAFT_LEASE_MAX_KEYS)
				return "a lease has too many keys";
		}
		else if (has_tag(entry, PGRAFT_OWN_KEYS "L"))
		{
			if (!pgraft_store_find_lease(&array->store, lease_in_key(entry), &lease) ||
				lease.number > array->store.revision)
				return "a lease has an impossible number";
			leases++;
			locks += lease.use == PGRAFT_LEASE_OF_LOCK;
		}
		else if (has_tag(entry, PGRAFT_OWN_KEYS "M"))
		{
			const PgraftKvRecord *key = entry_of(array, pgraft_text(entry->key + TAG_BYTES,
																	entry->key_length - TAG_BYTES));

			if (key == NULL || key->lease != key->create_revision)
				return "a lock lacks its key or its lease";
			locks--;
		}
		else if (check_key(array, entry) != NULL)
			return check_key(array, entry);
	}
	if (locks != 0)
		return "the lease of a lock lacks its lock";
	return leases == array->expiry.n_timers ? NULL : "leases and timers differ";
}

bool
array_store_skips(const PgraftStoreCommand *command)
{
	return command->kind == PGRAFT_STORE_RAISE || command->kind == PGRAFT_STORE_RECOVER;
}

static bool
repeats_key(const PgraftStoreCommand *command)
{
	const PgraftItem *items = command->items;

	for (uint32 i = 0; i < command->n_items; i++)
		for (uint32 j = 0; j < i; j++)
			if (items[i].key.length == items[j].key.length &&
				pgraft_text_begins_with(items[i].key, items[j].key))
				return true;
	return false;
}

const char *
array_store_apply(ArrayStore *array, const PgraftStoreCommand *command, PgraftStoreResult *result)
{
	uint64		growth = pgraft_store_growth(&array->store, command);
	uint64		freed = repeats_key(command) ? 0 : pgraft_store_freed(&array->store, command);
	uint64		used = array_store_used(array);
	uint64		digest = array_store_digest(array, false);
	uint64		revision = array->store.revision;
	uint64		head = array->feed.head;

	pgraft_store_apply(&array->store, command, result);
	if (array_store_used(array) > used + growth)
		return "a command takes more than its growth";
	if (result->status == PGRAFT_STORE_DONE && array_store_used(array) + freed > used + growth)
		return "a command frees less than was counted";
	if (growth > pgraft_store_whole(command))
		return "the growth of a command is more than its whole";
	if (array->store.revision < revision ||
		(array->store.revision > revision + 1 && !array_store_skips(command)))
		return "a command has more than one revision";
	if (result->status != PGRAFT_STORE_DONE && array->store.revision != revision)
		return "a command that failed has a revision";
	if (array->store.revision == revision &&
		(array->feed.head != head || array_store_digest(array, false) != digest))
		return "a change has no revision";
	return check_entries(array);
}
