/*-------------------------------------------------------------------------
 *
 * test_raft_log_history.c
 *	  Random histories of the engine's log against a plain array of entries.
 *
 * After each step the log must agree with the model, and its cache with the rules
 * at the top of src/raft/log.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "tap.h"
#include "raft_log_model.h"

struct history
{
	size_t		cache_bytes;
	size_t		usual_length;
	size_t		rare_length;
	unsigned int silence;		/* of 100 entries have no payload */
	unsigned int haste;			/* of 100 steps make everything evictable */
	unsigned int progress;		/* of 100 chances to move evictable are taken */
	unsigned int losses;		/* of 100 truncations and compactions happen */
};

static int	n_busy;
static int	n_wraps;
static int	n_evictions;

static size_t
draw_length(const struct history *history)
{
	if (model_draw(100) < history->silence)
		return 0;
	if (model_draw(50) == 0)
		return model_draw((unsigned int) history->rare_length + 1);
	return model_draw((unsigned int) history->usual_length + 1);
}

/* An answer of raft_log_append() that the rules of the cache allow. */
static int
append_is_right(size_t length, int result, raft_index cached_before, int space)
{
	raft_index	kept = raft_log.evictable + 1 > cached_before ?
		raft_log.evictable + 1 : cached_before;
	size_t		kept_bytes = 0;
	raft_index	index;

	if (space != (result == RAFT_OK))
		return 0;
	if (result == RAFT_OK)
		return model_oldest_cached() <= kept && model_oldest_cached() >= cached_before;

	/* refused: nothing changed, and there is a reason */
	if (result != RAFT_E_BUSY || model_oldest_cached() != cached_before || kept > model_last)
		return 0;
	if (model_last + 1 - kept == raft_log.n_slots)
		return 1;
	for (index = kept; index <= model_last; index++)
		kept_bytes += model[index].length;

	/* what is free is split by the used part, and the end may be a gap */
	return raft_log.n_bytes - kept_bytes <= 2 * length + model_largest_payload;
}

static int
append_step(const struct history *history)
{
	size_t		length = draw_length(history);
	raft_term	term = model[model_last].term + (model_draw(20) == 0) + (model_last == 0);
	raft_index	cached_before = model_oldest_cached();
	size_t		offset_before = model_last > model_base && raft_log.n_cached > 0 ?
		raft_log.slots[model_last % raft_log.n_slots].offset : 0;
	int			space = raft_log_has_space(&raft_log, 1, length);
	int			result = model_append(term, (int) model_draw(3), length);

	n_busy += result == RAFT_E_BUSY;
	n_evictions += model_oldest_cached() > cached_before;
	n_wraps += result == RAFT_OK &&
		raft_log.slots[model_last % raft_log.n_slots].offset < offset_before;
	return append_is_right(length, result, cached_before, space);
}

/* When there is room for a batch, every way to split it must fit. */
static int
batch_step(const struct history *history)
{
	size_t		n = 2 + model_draw(6);
	size_t		lengths[8];
	size_t		total = 0;
	size_t		i;

	for (i = 0; i < n; i++)
	{
		lengths[i] = draw_length(history);
		total += lengths[i];
	}
	if (!raft_log_has_space(&raft_log, n, total))
		return raft_log.evictable < model_last || total > raft_log.n_bytes / 2;
	for (i = 0; i < n; i++)
	{
		if (model_append(model[model_last].term + (model_last == 0), RAFT_ENTRY_NORMAL,
						 lengths[i]) != RAFT_OK)
			return 0;
	}
	return 1;
}

static int
restore_step(void)
{
	raft_term	term = model[model_last].term + model_draw(2) + (model_last == 0);
	struct model_entry *modelled = &model[model_last + 1];

	/* recovery ends where appending begins, so all before is durable */
	raft_log.evictable = model_last;
	if (raft_log_restore(&raft_log, model_last + 1, term) != RAFT_OK)
		return 0;
	model_last++;
	raft_log.evictable = model_last;
	modelled->term = term;
	modelled->type = RAFT_ENTRY_NORMAL;
	modelled->length = model_draw(30);
	modelled->content = model_draw(1 << 30);
	return raft_log.n_cached == 0 && raft_log.bytes_used == 0;
}

static int
step(const struct history *history)
{
	unsigned int kind = model_draw(100);
	raft_index	length = model_last - model_base;
	raft_index	somewhere = model_base + model_draw((unsigned int) length + 3);

	if (model_draw(100) < history->haste)
		raft_log.evictable = model_last;
	if (kind < 60)
		return append_step(history);
	if (kind < 66)
		return batch_step(history);
	if (kind < 76)
		return model_read_agrees(somewhere, model_draw(40), model_draw(1000));
	if (kind < 80)
		return model_hint_agrees(model_draw(2) ? somewhere : model_draw(MODEL_SIZE),
								 model_draw((unsigned int) model[model_last].term + 2));
	if (kind < 86)
	{
		if (raft_log.evictable < model_last && model_draw(100) < history->progress)
			raft_log.evictable += model_draw((unsigned int) (model_last - raft_log.evictable) + 1);
		return 1;
	}
	if (kind < 91 && model_draw(100) >= history->losses)
		return append_step(history);
	if (kind < 89)
	{
		unsigned int back = model_draw(model_draw(10) == 0 ? (unsigned int) length + 1 : 4);

		model_truncate(model_last + 1 - (back < length ? back : length));
		return raft_log.evictable <= model_last;
	}
	if (kind < 91)
	{
		raft_index	limit = raft_log.evictable < model_last ? raft_log.evictable : model_last;

		/* only what is durable is ever compacted, mostly a little of it */
		if (limit > model_base)
			model_compact(model_base + model_draw((unsigned int) (limit - model_base) /
												  (model_draw(20) == 0 ? 1 : 8) + 1));
		return 1;
	}
	if (kind < 92 && model_draw(20) == 0)
		return restore_step();
	return model_read_agrees(model_last - model_draw((unsigned int) (length < 50 ? length : 50) + 1),
							 1 + model_draw(60), model_draw(3) ? (size_t) -1 : model_draw(500));
}

static void
test_history(const char *name, const struct history *history, int n_steps)
{
	int			wrong = 0;
	int			i;

	n_busy = n_wraps = n_evictions = model_disk_calls = model_disk_asked_too_much = 0;
	model_begin(history->cache_bytes, 0, 0);
	for (i = 0; i < n_steps && model_last < MODEL_SIZE - 100; i++)
	{
		wrong += !step(history);
		if (i % 64 == 0)
			wrong += !model_agrees();
		if (wrong > 0)
			break;
	}
	wrong += !model_agrees();
	ok(wrong == 0, "%s: %d steps agree with the model, last index %lu", name, i, model_last);
	is_u64(model_disk_asked_too_much, 0, "only what can be on disk was read from there");
	ok(n_evictions > 0 && n_busy > 0 && model_disk_calls > 0,
	   "the cache evicted %d times, was busy %d times, read the disk %d times",
	   n_evictions, n_busy, model_disk_calls);
	ok(n_wraps > 0, "the ring wrapped %d times", n_wraps);
	raft_log_free(&raft_log);
	is_u64(model_n_allocated, 0, "the log gave all memory back");
}

static void
test_histories(void)
{
	static const struct history small = {500, 40, 500, 20, 2, 100, 100};
	static const struct history silent = {200, 60, 200, 80, 3, 100, 100};
	static const struct history slots = {40000, 30, 5000, 50, 0, 4, 4};
	static const struct history large = {2 * MAX_PAYLOAD, 4000, MAX_PAYLOAD, 5, 3, 100, 100};

	test_history("small ring", &small, 12000);
	test_history("mostly without payload", &silent, 12000);
	test_history("more slots than bytes", &slots, 15000);
	test_history("large payloads", &large, 3000);
}

int
main(void)
{
	test_histories();
	return tap_done();
}
