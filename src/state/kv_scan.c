/*-------------------------------------------------------------------------
 *
 * kv_scan.c
 *	  Reads many entries of the key-value store at once.
 *
 * Called in any backend. kv.c describes the locks and what survives a crash.  A scan
 * holds the lock for one piece at a time, and hands each piece to its reader without the
 * lock.  So it needs memory for one piece only.  The cost of a scan depends on its result,
 * not on the size of the store.  It seeks past keys that are not visible, and ends before the keys
 * that belong to pgraft itself.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_scan.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "kv_internal.h"

/* What is read under one lock; the worker waits no longer than this takes. */
#define PIECE_ENTRIES 1000
#define PIECE_BYTES (256 * 1024)

/* A scan that met a change so often keeps the writer out... */
#define UNLOCKED_ATTEMPTS 3

/* ...unless that would take too long. */
#define LOCKED_ENTRIES 100000
#define LOCKED_BYTES (16 * 1024 * 1024)

/* What a scan copies entries into while it holds the lock. */
typedef struct ScanBuffer
{
	char	   *bytes;
	Size		used;
	Size		capacity;
	PgraftKvEntry *entries;
	int			n_entries;
	int			max_entries;
} ScanBuffer;

/* One walk through a range. */
typedef struct Scan
{
	const PgraftKvRange *range;
	PgraftKvReader *reader;
	uint64		deletes;		/* published when it began */
	uint32		resets;			/* of the store's memory until then */
	bool		disturbed;		/* the result is not the state of then */
	int64		n_entries;		/* of the result so far */
	int64		left_out;		/* entries that were visited in vain */
	uint64		bytes;			/* their keys and values */
	Size		needed;			/* space for the entry that did not fit */
	bool		begun;
	PgraftKvSpans set;			/* the visible parts of the range */
	int			spans_done;
	PgraftKey	position;		/* where the next span resumes, unless empty */
	ScanBuffer	buffer;
} Scan;

static void scan_range(Scan *scan, bool locked);
static bool is_large(const Scan *scan);
static void record_changes(Scan *scan);
static bool scan_piece(Scan *scan, int max_entries, Size max_bytes);
static KvRef first_of_span(const Scan *scan, PgraftKvSpan span);
static bool take_node(Scan *scan, const KvNode *node);
static bool copy_node(Scan *scan, const KvNode *node);
static const char *copy_text(ScanBuffer *buffer, const KvNode *node, uint32 offset, uint32 length);
static void hand_over(Scan *scan);
static void make_space(ScanBuffer *buffer, int entries, Size bytes);

/*
 * A small result is read under one lock.  A larger one meets writers.  It aims
 * at the state of the revision published when it began: keys created later are
 * left out.  A key of then that was overwritten or deleted before the walk
 * reached it cannot be shown as it was; such a walk is repeated.  After
 * UNLOCKED_ATTEMPTS the writer is kept out for one walk.  A very large result is not
 * worth that delay: there each entry is true at some moment of the call.
 */
bool
pgraft_kv_scan(const PgraftKvRange *range, PgraftKvReader *reader)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext, "pgraft scan", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	Scan		scan;
	int			attempts = 0;

	memset(&scan, 0, sizeof(scan));
	scan.range = range;
	scan.reader = reader;
	scan.set = pgraft_kv_range_spans(range);
	MemoryContextSwitchTo(caller);
	make_space(&scan.buffer, 64, 8192);
	for (;;)
	{
		scan_range(&scan, attempts++ >= UNLOCKED_ATTEMPTS);
		if (!scan.disturbed || is_large(&scan))
			break;
		reader->restart(reader->arg);
	}
	pfree(scan.buffer.bytes);
	pfree(scan.buffer.entries);
	MemoryContextDelete(context);
	return !scan.disturbed;
}

bool
pgraft_kv_prefix_exists(const char *prefix, uint32 prefix_length)
{
	KvRef		ref;
	bool		exists;

	pgraft_kv_read_lock();
	ref = pgraft_kv_seek(prefix, prefix_length, false);
	exists = ref != 0 && pgraft_kv_begins_with(pgraft_kv_node(ref), prefix, prefix_length);
	pgraft_kv_read_unlock();
	return exists;
}

/* One walk; with locked, in one piece unless the result has doubled since the last walk. */
static void
scan_range(Scan *scan, bool locked)
{
	ScanBuffer *buffer = &scan->buffer;
	int			max_entries = locked ? 2 * LOCKED_ENTRIES + scan->set.n : PIECE_ENTRIES;
	Size		max_bytes = locked ? 2 * LOCKED_BYTES : PIECE_BYTES;
	bool		more = true;

	if (locked)
		make_space(buffer, 2 * (int) scan->n_entries, 2 * (scan->bytes + 2 * scan->n_entries));
	scan->begun = false;
	scan->disturbed = false;
	scan->n_entries = 0;
	scan->left_out = 0;
	scan->bytes = 0;
	scan->spans_done = 0;
	scan->position.length = 0;
	scan->reader->has_enough = false;
	while (more && !scan->reader->has_enough)
	{
		int			entries;

		scan->needed = 0;
		pgraft_kv_read_lock();
		record_changes(scan);
		more = scan_piece(scan, max_entries, max_bytes);
		pgraft_kv_read_unlock();
		scan->begun = true;
		if (scan->reader->one_revision && scan->disturbed && is_large(scan))
			return;

		entries = buffer->n_entries;
		hand_over(scan);
		if (scan->needed > 0)
			make_space(buffer, 2 * entries, 2 * buffer->used + scan->needed);
		buffer->used = 0;
		CHECK_FOR_INTERRUPTS();
	}
}

static bool
is_large(const Scan *scan)
{
	return pgraft_kv_is_large(Max(scan->n_entries + scan->left_out, scan->set.n), scan->bytes);
}

bool
pgraft_kv_is_large(uint64 keys, uint64 bytes)
{
	return keys > LOCKED_ENTRIES || bytes > LOCKED_BYTES;
}

bool
pgraft_kv_spans_are_large(const PgraftKvSpans *set)
{
	uint64		keys = 0;
	uint64		bytes = 0;

	for (int i = 0; i < set->n && !pgraft_kv_is_large(keys, bytes); i++)
	{
		KvSums		sums;

		pgraft_kv_read_lock();
		sums = pgraft_kv_span_sums(set->spans[i]);
		pgraft_kv_read_unlock();
		keys += sums.keys;
		bytes += sums.bytes;
	}
	return pgraft_kv_is_large(keys, bytes);
}

/* What was deleted since the last piece may have been in the range. */
static void
record_changes(Scan *scan)
{
	PgraftKvStats stats;

	pgraft_kv_read_stats(&stats);
	if (scan->begun)
	{
		scan->disturbed |= (stats.deletes != scan->deletes || pgraft_kv_root->resets != scan->resets);
		return;
	}
	scan->reader->revision = stats.revision;
	scan->reader->applied_index = stats.applied_index;
	scan->deletes = stats.deletes;
	scan->resets = pgraft_kv_root->resets;
}

/*
 * Under the lock, hence without allocation or error.  False when the range has
 * no more.
 */
static bool
scan_piece(Scan *scan, int max_entries, Size max_bytes)
{
	const PgraftKvRange *range = scan->range;

	for (; scan->spans_done < scan->set.n; scan->spans_done++, scan->position.length = 0)
	{
		int			next = range->descending ? scan->set.n - 1 - scan->spans_done : scan->spans_done;
		PgraftKvSpan span = scan->set.spans[next];

		/* a seek takes time even if it finds nothing */
		if (max_entries-- <= 0)
			return true;
		for (KvRef ref = first_of_span(scan, span); ref != 0;
			 ref = range->descending ? pgraft_kv_previous(ref) : pgraft_kv_next(ref))
		{
			const KvNode *node = pgraft_kv_node(ref);

			if (range->limit >= 0 && scan->n_entries >= range->limit)
				return false;
			if (range->descending ? pgraft_kv_compare(node, span.from) < 0 :
				pgraft_kv_compare(node, span.to) >= 0)
				break;
			if (max_entries-- <= 0 || scan->buffer.used >= max_bytes || !take_node(scan, node))
			{
				scan->position.length = node->key_length;
				pgraft_kv_copy(node, 0, scan->position.data, node->key_length);
				return true;
			}
		}
	}
	return false;
}

static KvRef
first_of_span(const Scan *scan, PgraftKvSpan span)
{
	PgraftText	position = pgraft_text(scan->position.data, scan->position.length);
	KvRef		ref;

	if (!scan->range->descending)
	{
		position = position.length > 0 ? position : span.from;
		return pgraft_kv_seek(position.data, position.length, false);
	}
	if (position.length == 0)
		return pgraft_kv_seek_before(span.to.data, span.to.length);
	ref = pgraft_kv_find(position.data, position.length);
	return ref != 0 ? ref : pgraft_kv_seek_before(position.data, position.length);
}

/* False when there is no space.  A key that is newer than the walk is left out. */
static bool
take_node(Scan *scan, const KvNode *node)
{
	if (node->create_revision > scan->reader->revision && !scan->disturbed)
		return true;
	if (node->has_lease && scan->range->without_leases)
		scan->left_out++;
	else if (!copy_node(scan, node))
		return false;
	scan->disturbed |= (node->mod_revision > scan->reader->revision);
	return true;
}

static bool
copy_node(Scan *scan, const KvNode *node)
{
	ScanBuffer *buffer = &scan->buffer;
	Size		key_length = node->key_length;
	Size		value_length = scan->reader->want_values ? node->value_length : 0;
	PgraftKvEntry *entry;

	if (buffer->n_entries == buffer->max_entries ||
		key_length + value_length + 2 > buffer->capacity - buffer->used)
	{
		scan->needed = key_length + value_length + 2;
		return false;
	}

	entry = &buffer->entries[buffer->n_entries++];
	pgraft_kv_describe(node, entry);
	entry->key = copy_text(buffer, node, 0, node->key_length);
	if (scan->reader->want_values)
		entry->value = copy_text(buffer, node, node->key_length, node->value_length);
	scan->n_entries++;
	scan->bytes += key_length + value_length;
	return true;
}

static const char *
copy_text(ScanBuffer *buffer, const KvNode *node, uint32 offset, uint32 length)
{
	char	   *to = buffer->bytes + buffer->used;

	pgraft_kv_copy(node, offset, to, length);
	to[length] = '\0';
	buffer->used += (Size) length + 1;
	return to;
}

static void
hand_over(Scan *scan)
{
	int			i;

	for (i = 0; i < scan->buffer.n_entries && !scan->reader->has_enough; i++)
		scan->reader->entry(scan->reader->arg, &scan->buffer.entries[i]);
	scan->buffer.n_entries = 0;
}

/* For at least so much.  The buffer's contents are lost. */
static void
make_space(ScanBuffer *buffer, int entries, Size bytes)
{
	if (entries > buffer->max_entries)
	{
		if (buffer->entries != NULL)
			pfree(buffer->entries);
		buffer->entries = palloc(entries * sizeof(PgraftKvEntry));
		buffer->max_entries = entries;
	}
	if (bytes > buffer->capacity)
	{
		if (buffer->bytes != NULL)
			pfree(buffer->bytes);
		buffer->bytes = palloc(bytes);
		buffer->capacity = bytes;
	}
}
