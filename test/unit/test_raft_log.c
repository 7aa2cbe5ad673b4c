/*-------------------------------------------------------------------------
 *
 * test_raft_log.c
 *	  The engine's log, rule by rule: sizes, room, truncation, compaction, hints,
 *	  a disk that misbehaves, memory that is short.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "tap.h"
#include "raft_log_model.h"

static void
test_sizes(void)
{
	model_begin(1000, 0, 0);
	is_u64(raft_log.n_slots, 1024, "a small cache has 1024 slots");
	raft_log_free(&raft_log);
	model_begin(2048 * 256, 0, 0);
	is_u64(raft_log.n_slots, 2048, "a cache has one slot for 256 bytes");
	raft_log_free(&raft_log);
	model_begin(65536 * 256 + 4096, 0, 0);
	is_u64(raft_log.n_slots, 65536, "a large cache has 65536 slots");
	raft_log_free(&raft_log);

	model_begin(0, 0, 0);
	is_u64(model_append(1, RAFT_ENTRY_EMPTY, 0), RAFT_OK, "a cache without bytes takes empty entries");
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 1), RAFT_E_TOO_LARGE,
		   "a cache without bytes takes no entry with a payload");
	raft_log_free(&raft_log);
}

static void
test_arguments(void)
{
	struct raft_entry entry = {12, 3, RAFT_ENTRY_NORMAL, 0, NULL};

	model_begin(100, 10, 3);
	is_u64(raft_log_append(&raft_log, &entry), RAFT_E_INVALID, "an entry after a gap is refused");
	entry.index = 10;
	is_u64(raft_log_append(&raft_log, &entry), RAFT_E_INVALID,
		   "an entry whose index exists is refused");
	entry.index = 11;
	entry.term = 2;
	is_u64(raft_log_append(&raft_log, &entry), RAFT_E_INVALID,
		   "an entry whose term falls is refused");
	entry.term = 3;
	entry.length = 1;
	is_u64(raft_log_append(&raft_log, &entry), RAFT_E_INVALID,
		   "an entry with a length and without data is refused");
	is_u64(raft_log_restore(&raft_log, 12, 3), RAFT_E_INVALID,
		   "restoring an entry after a gap is refused");
	is_u64(raft_log_restore(&raft_log, 11, 2), RAFT_E_INVALID,
		   "restoring an entry whose term falls is refused");
	is_u64(model_append(3, RAFT_ENTRY_NORMAL, 101), RAFT_E_TOO_LARGE,
		   "a payload larger than the ring is refused");
	ok(model_agrees() && raft_log.n_cached == 0, "refused entries do not change the log");
	is_u64(model_append(3, RAFT_ENTRY_NORMAL, 100), RAFT_OK,
		   "a payload as large as the ring is taken");
	ok(model_agrees() && model_read_agrees(11, 5, 0), "a payload as large as the ring can be read");
	raft_log_free(&raft_log);
}

static void
test_space(void)
{
	int			i;

	model_begin(100, 0, 0);
	ok(raft_log_has_space(&raft_log, 1, 100), "an empty ring has room for its size");
	ok(!raft_log_has_space(&raft_log, 1, 101), "an empty ring has no room for more than its size");
	ok(raft_log_has_space(&raft_log, 1024, 100),
	   "an empty ring has room for as many entries as slots");
	ok(!raft_log_has_space(&raft_log, 1025, 0),
	   "an empty ring has no room for more entries than slots");
	model_append(1, RAFT_ENTRY_NORMAL, 60);
	ok(raft_log_has_space(&raft_log, 1, 40) && !raft_log_has_space(&raft_log, 1, 41),
	   "beside an entry there is room for the rest of the ring");
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 41), RAFT_E_BUSY,
		   "a payload larger than the rest of the ring is refused as busy");
	raft_log.evictable = 1;
	ok(raft_log_has_space(&raft_log, 1, 100),
	   "entries that may be evicted leave room for a new one");
	is_u64(raft_log.n_cached, 1, "asking for room evicts nothing");
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 40), RAFT_OK,
		   "a payload that fits beside the others is taken");
	is_u64(raft_log.n_cached, 2, "a payload that fits beside the others evicts nothing");
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 50), RAFT_OK,
		   "a payload that fits only without the oldest entry is taken");
	is_u64(model_oldest_cached(), 2, "a payload that does not fit evicts the oldest entry");
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 50), RAFT_E_BUSY,
		   "a payload never evicts an entry that must stay");
	ok(model_agrees(), "the cache is sound after evictions");
	raft_log_reset(&raft_log, 5, 1);
	model_base = model_last = 5;
	model[5].term = 1;
	ok(model_agrees() && raft_log_has_space(&raft_log, 1, 100), "a reset empties everything");
	raft_log.evictable = 5;
	for (i = 0; i < 1024; i++)
		model_append(1, RAFT_ENTRY_EMPTY, 0);
	is_u64(model_last, 5 + 1024, "1024 entries without payload take all slots");
	is_u64(model_append(1, RAFT_ENTRY_EMPTY, 0), RAFT_E_BUSY,
		   "an entry without a free slot is refused as busy");
	raft_log.evictable = 7;
	ok(raft_log_has_space(&raft_log, 2, 0) && !raft_log_has_space(&raft_log, 3, 0),
	   "two slots that may be evicted leave room for two entries");
	ok(model_append(1, RAFT_ENTRY_EMPTY, 0) == RAFT_OK && model_append(1, RAFT_ENTRY_EMPTY, 0) == RAFT_OK &&
	   model_append(1, RAFT_ENTRY_EMPTY, 0) == RAFT_E_BUSY,
	   "two slots that may be evicted do not take a third entry");
	ok(model_agrees(), "the cache is sound when all slots were used");
	raft_log_free(&raft_log);
}

/* Entries without payload at a position that the next payload does not use. */
static void
test_empty_entries_at_the_end(void)
{
	model_begin(100, 0, 0);
	model_append(1, RAFT_ENTRY_NORMAL, 90);
	model_append(1, RAFT_ENTRY_EMPTY, 0);
	model_append(1, RAFT_ENTRY_EMPTY, 0);
	raft_log.evictable = 1;
	ok(raft_log_has_space(&raft_log, 1, 100), "entries without payload take no bytes");
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 50), RAFT_OK, "a payload wraps past them");
	is_u64(model_oldest_cached(), 2, "entries without payload stay when a payload wraps past them");
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 50), RAFT_OK, "the whole ring can be used");
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 1), RAFT_E_BUSY, "a full ring takes no more bytes");
	is_u64(model_append(1, RAFT_ENTRY_EMPTY, 0), RAFT_OK,
		   "a full ring takes an entry without payload");
	ok(model_agrees(), "the cache is sound with entries without payload at its end");
	raft_log_free(&raft_log);
}

static void
test_truncation(void)
{
	int			i;

	model_begin(400, 20, 4);
	for (i = 0; i < 10; i++)
		model_append((raft_term) (5 + i / 3), RAFT_ENTRY_NORMAL, 30);
	raft_log.evictable = 30;
	model_truncate(31);
	ok(model_agrees() && raft_log.n_cached == 10, "truncation after the end changes nothing");
	model_truncate(28);
	ok(model_agrees() && raft_log.n_cached == 7,
	   "a truncation inside the cache drops the entries behind it");
	is_u64(raft_log.evictable, 27, "new entries in the place of truncated ones may not be evicted");
	model_append(9, RAFT_ENTRY_NORMAL, 180);
	model_append(9, RAFT_ENTRY_NORMAL, 20);
	is_u64(model_oldest_cached(), 22, "the oldest entry makes room for a large one");
	model_truncate(21);
	ok(model_agrees() && raft_log.n_cached == 0, "a truncation of everything leaves an empty log");
	is_u64(raft_log_last_term(&raft_log), 4, "the last term of an empty log is that of its base");
	is_u64(model_append(4, RAFT_ENTRY_NORMAL, 400), RAFT_OK,
		   "a truncation of everything frees the whole ring");
	ok(model_agrees(), "a log that was emptied continues");
	raft_log_free(&raft_log);
}

static void
test_compaction(void)
{
	raft_index	index;

	model_begin(400, 0, 0);
	for (index = 1; index <= 12; index++)
		model_append(1 + (index - 1) / 4, RAFT_ENTRY_NORMAL, 10);
	raft_log.evictable = 12;
	model_compact(0);
	ok(model_agrees(), "compaction up to the base changes nothing");
	model_compact(2);
	ok(model_agrees() && raft_log.n_runs == 3, "a compaction inside a run of terms keeps the run");
	is_u64(raft_log.n_cached, 10, "a compaction takes entries from the cache, too");
	model_compact(4);
	ok(model_agrees() && raft_log.n_runs == 2, "a compaction up to the end of a run drops the run");
	model_compact(9);
	ok(model_agrees() && raft_log.n_runs == 1, "a compaction over several runs drops them");
	ok(model_read_agrees(10, 10, (size_t) -1) && model_read_agrees(9, 10, (size_t) -1),
	   "reads after a compaction give what the model has");
	model_compact(12);
	ok(model_agrees() && raft_log.n_runs == 0 && raft_log.n_cached == 0,
	   "a compaction of everything leaves an empty log");
	is_u64(raft_log_last_term(&raft_log), 3,
		   "the base keeps its term when everything is compacted");
	raft_log_compact(&raft_log, 13);
	raft_log_compact(&raft_log, 3);
	ok(model_agrees(), "compaction outside the log changes nothing");
	model_append(3, RAFT_ENTRY_NORMAL, 10);
	ok(model_agrees() && raft_log.n_runs == 1, "the log continues after a compaction of everything");
	raft_log_free(&raft_log);
}

static void
test_hints(void)
{
	raft_index	index;
	raft_term	term;
	int			wrong = 0;

	model_begin(400, 3, 2);
	is_u64(raft_log_find_at_most(&raft_log, 9, 9), 3,
		   "the conflict hint of an empty log is its base");
	for (index = 4; index <= 20; index++)
		model_append(2 + (index / 5) * 2, RAFT_ENTRY_EMPTY, 0);
	for (index = 0; index < 25; index++)
	{
		for (term = 0; term < 14; term++)
			wrong += !model_hint_agrees(index, term);
	}
	is_u64(wrong, 0, "conflict hints are right for every index and term");
	raft_log_free(&raft_log);
}

static void
test_bad_disk(void)
{
	struct raft_entry entries[8];
	size_t		n_read;
	int			from_cache;
	int			i;
	static const int wanted[] = {
		RAFT_OK, RAFT_E_CORRUPT, RAFT_E_IO, RAFT_E_IO, RAFT_E_CORRUPT, RAFT_E_CORRUPT
	};
	static const struct raft_callbacks nothing = {.read_entries = NULL};

	model_begin(100, 0, 0);
	for (i = 1; i <= 6; i++)
	{
		raft_log_restore(&raft_log, (raft_index) i, (raft_term) (i + 1) / 2);
		model[i].term = (raft_term) (i + 1) / 2;
		model[i].type = RAFT_ENTRY_NORMAL;
		model[i].length = 5;
		model_last++;
	}
	model_append(3, RAFT_ENTRY_NORMAL, 5);
	ok(model_agrees(), "restored entries and an appended one make one log");
	for (i = DISK_WORKS; i <= DISK_WRONG_TERM; i++)
	{
		model_disk_mode = i;
		n_read = 99;
		is_u64(raft_log_read(&raft_log, 3, 3, 100, entries, &n_read, &from_cache),
			   wanted[i], "a read says what the disk did");
		ok(from_cache == 0 && n_read == (i == DISK_WORKS ? 3 : 0),
		   "a read gives entries only when the disk works");
	}
	model_disk_mode = DISK_WORKS;
	model_disk_asked_too_much = 0;
	ok(model_read_agrees(2, 8, (size_t) -1), "a read from the disk ends where the cache begins");
	ok(model_read_agrees(7, 8, (size_t) -1), "a read continues in the cache");
	ok(model_read_agrees(1, 0, 0), "a read of no entries gives none");
	is_u64(model_disk_asked_too_much, 0, "no cached entry was read from disk");
	raft_log.callbacks = &nothing;
	is_u64(raft_log_read(&raft_log, 1, 1, 1, entries, &n_read, &from_cache), RAFT_E_IO,
		   "a read fails when the host has no disk");
	raft_log_free(&raft_log);
}

static void
test_memory(void)
{
	int			i;
	int			failures = 0;

	for (i = 0; i < 3; i++)
	{
		model_allocations_until_failure = i;
		failures += raft_log_init(&raft_log, &model_allocator, &model_callbacks, 1000) == RAFT_E_NOMEM;
		failures += model_n_allocated == 0;
		raft_log_free(&raft_log);
	}
	model_allocations_until_failure = -1;
	is_u64(failures, 6, "each allocation of the creation may fail");

	model_begin(1000, 0, 0);
	failures = 0;
	for (i = 1; i <= 300; i++)
	{
		int			result;

		/* the array of runs grows now and then */
		raft_log.evictable = model_last;
		model_allocations_until_failure = 0;
		result = i % 2 ? model_append((raft_term) i, RAFT_ENTRY_NORMAL, 20) :
			raft_log_restore(&raft_log, model_last + 1, (raft_term) i);
		model_allocations_until_failure = -1;
		if (result == RAFT_E_NOMEM)
		{
			failures++;
			if (!model_agrees() || model_append((raft_term) i, RAFT_ENTRY_NORMAL, 20) != RAFT_OK)
				break;
		}
		else if (result != RAFT_OK)
			break;
		else if (i % 2 == 0)
		{
			model_last++;
			model[model_last].term = (raft_term) i;
		}
	}
	is_u64(i, 301, "300 terms are kept although memory was short");
	ok(failures >= 4 && failures <= 6, "the array of terms doubled %d times", failures);
	ok(model_agrees(), "no term is lost when memory is short");
	model_allocations_until_failure = 0;
	for (i = 0; i < 500; i++)
	{
		raft_log.evictable = model_last;
		if (model_append(300, RAFT_ENTRY_NORMAL, 20) != RAFT_OK)
			break;
	}
	model_allocations_until_failure = -1;
	is_u64(i, 500, "entries of the same term need no memory");
	raft_log_free(&raft_log);
	raft_log_free(&raft_log);
	is_u64(model_n_allocated, 0, "a log gives all memory back, also after a shortage");
}

/* Another member accepts larger entries than this one has room for. */
static void
test_growth(void)
{
	raft_index	before;
	int			i;

	model_begin(1000, 0, 0);
	for (i = 0; i < 60; i++)
	{
		raft_log.evictable = model_last > 3 ? model_last - 3 : 0;
		(void) model_append(1, RAFT_ENTRY_NORMAL, (size_t) (i * 37 % 200));
	}
	before = model_oldest_cached();
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 5000), RAFT_E_TOO_LARGE, "a large entry does not fit");
	is_u64(raft_log_reserve(&raft_log, 5000), RAFT_OK, "the cache can grow");
	ok(model_agrees() && model_oldest_cached() == before, "a cache that grows keeps its entries");
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 5000), RAFT_OK,
		   "an entry that was too large fits when the cache has grown");
	is_u64(model_append(1, RAFT_ENTRY_NORMAL, 5000), RAFT_OK,
		   "a grown cache takes a second large entry");
	ok(model_agrees() && model_read_agrees(before, 100, (size_t) -1),
	   "all entries can be read after the cache has grown");
	model_allocations_until_failure = 0;
	is_u64(raft_log_reserve(&raft_log, 50000), RAFT_E_NOMEM,
		   "a cache that cannot grow says that memory is short");
	model_allocations_until_failure = -1;
	ok(model_agrees(), "a cache that cannot grow stays as it is");
	raft_log_free(&raft_log);
	is_u64(model_n_allocated, 0, "a log that has grown gives all memory back");
}

int
main(void)
{
	test_growth();
	test_sizes();
	test_arguments();
	test_space();
	test_empty_entries_at_the_end();
	test_truncation();
	test_compaction();
	test_hints();
	test_bad_disk();
	test_memory();
	return tap_done();
}
