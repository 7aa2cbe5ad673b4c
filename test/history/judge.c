/*-------------------------------------------------------------------------
 *
 * judge.c
 *	  Judges the calls of the store step by step (judge.h), and their order in real time.
 *
 * A call sees at least what any call had seen that ended before it began.  It sees less than the
 * revision of any write that began after its end.  So a call without a revision gets a range of
 * revisions, of which one must explain its answer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "judge.h"

/* A call has shown a revision at a time. */
typedef struct Moment
{
	long		time;
	long		revision;
	const Call *call;
} Moment;

bool
judge_refute(Judge *judge, const char *why, const Call *first, const Call *second)
{
	const Call *calls[] = {first, second != first ? second : NULL};
	size_t		length;
	FILE	   *file = open_memstream(&judge->report, &length);

	if (file == NULL)
		abort();
	fprintf(file, "%s:\n", why);
	for (int i = 0; i < 2; i++)
	{
		if (calls[i] == NULL)
			continue;
		fprintf(file, "   line %d: ", calls[i]->line);
		call_print(calls[i], file);
	}
	fclose(file);
	return false;
}

/* Histories have few keys. */
Key *
judge_key(const Judge *judge, const char *name)
{
	for (size_t i = 0; i < judge->n_keys; i++)
		if (strcmp(judge->keys[i].name, name) == 0)
			return &judge->keys[i];
	return NULL;
}

static void
note_key(Judge *judge, const char *name, const char *value)
{
	(void) history_value(judge->history, value);
	if (judge_key(judge, name) != NULL)
		return;
	judge->keys = history_allocate(judge->keys, (judge->n_keys + 1) * sizeof(Key));
	judge->keys[judge->n_keys++] = (Key) {.name = name};
}

/* Finds all keys, and the call that wrote each value.  A holder's is its first unknown call, if any. */
static void
collect(Judge *judge)
{
	History    *history = judge->history;

	for (Call *call = judge->calls; call < judge->end; call++)
	{
		call->own = 0;
		if (call->kind == CALL_LOCK)
			note_key(judge, call->key, call->holder);
		for (int i = 0; i < call->n_parts; i++)
			note_key(judge, call->parts[i].key, call->parts[i].value);
	}
	judge->origins = history_allocate(NULL, history->n_texts * sizeof(Call *));
	memset(judge->origins, 0, history->n_texts * sizeof(Call *));
	for (Call *call = judge->calls; call < judge->end; call++)
	{
		if (call->kind == CALL_LOCK)
		{
			Call	  **origin = &judge->origins[history_value(history, call->holder)];

			if (*origin == NULL || (call->outcome == CALL_UNKNOWN &&
									((*origin)->outcome != CALL_UNKNOWN || call->start < (*origin)->start)))
				*origin = call;
		}
		for (int i = 0; call->kind == CALL_WRITE && i < call->n_parts; i++)
		{
			if (!call_part_puts(&call->parts[i]))
				continue;
			judge->origins[history_value(history, call->parts[i].value)] = call;
			call->own = call->outcome == CALL_DONE ? call->number : 0;
		}
	}
}

/* A lock may have been granted to an earlier call of its holder, whose answer was lost. */
static long
begin_of(const Judge *judge, const Call *call)
{
	const Call *origin;

	if (call->kind != CALL_LOCK || call->own == 0)
		return call->start;
	origin = judge->origins[history_value(judge->history, call->holder)];
	return origin->outcome == CALL_UNKNOWN && origin->start < call->start ? origin->start : call->start;
}

/*
 * Returns the revision that a call has met in real time, or CALL_NONE.  A member gives the changes
 * that it has without asking the leader, so their position may be old.
 */
static long
revision_met(const Call *call)
{
	if (call->own != 0)
		return call->own - 1;
	if (call->outcome != CALL_DONE)
		return CALL_NONE;
	return call->kind == CALL_WRITE ||
		(call->kind == CALL_CHANGES && (call->n_parts == 0 || call->after == CALL_NONE)) ?
		call->number : CALL_NONE;
}

static int
compare_moments(const void *a, const void *b)
{
	const Moment *left = a;
	const Moment *right = b;

	if (left->time != right->time)
		return left->time < right->time ? -1 : 1;
	return left->call->line - right->call->line;
}

/* Sorts by time, and gives each moment the greatest revision up to it. */
static void
accumulate(Moment *moments, size_t n)
{
	qsort(moments, n, sizeof(Moment), compare_moments);
	for (size_t i = 1; i < n; i++)
	{
		if (moments[i].revision < moments[i - 1].revision)
			moments[i] = (Moment) {moments[i].time, moments[i - 1].revision, moments[i - 1].call};
	}
}

static const Moment *
last_before(const Moment *moments, size_t n, long time)
{
	size_t		low = 0;

	while (low < n)
	{
		size_t		middle = (low + n) / 2;

		if (moments[middle].time < time)
			low = middle + 1;
		else
			n = middle;
	}
	return low > 0 ? &moments[low - 1] : NULL;
}

/* Sets low and high.  The starts are negated, so that the same search finds the least later revision. */
static bool
judge_order(Judge *judge)
{
	size_t		space = (size_t) (judge->end - judge->calls) * sizeof(Moment);
	Moment	   *ends = history_allocate(NULL, space);
	Moment	   *starts = history_allocate(NULL, space);
	size_t		n_ends = 0;
	size_t		n_starts = 0;

	for (const Call *call = judge->calls; call < judge->end; call++)
	{
		if (call->outcome == CALL_DONE)
			ends[n_ends++] = (Moment) {call->end, call->number, call};
		if (revision_met(call) != CALL_NONE)
			starts[n_starts++] = (Moment) {-begin_of(judge, call), -revision_met(call), call};
	}
	accumulate(ends, n_ends);
	accumulate(starts, n_starts);
	for (Call *call = judge->calls; call < judge->end && judge->report == NULL; call++)
	{
		const Moment *before = last_before(ends, n_ends, begin_of(judge, call));
		const Moment *after = call->end != CALL_NONE ? last_before(starts, n_starts, -call->end) : NULL;

		call->low = before != NULL ? before->revision : 0;
		call->high = after != NULL ? -after->revision : LONG_MAX;
		if (revision_met(call) == CALL_NONE)
			continue;
		if (before != NULL && revision_met(call) < call->low)
			(void) judge_refute(judge, "a later call meets an older revision", before->call, call);
		call->low = call->high = revision_met(call);
	}
	free(ends);
	free(starts);
	return judge->report == NULL;
}

HistoryVerdict
history_check_calls(History *history, char **report)
{
	Judge		judge = {.history = history, .calls = history->calls};
	bool		good;

	if (history->n_calls == 0)
		return HISTORY_GOOD;
	judge.end = history->calls + history->n_calls;
	collect(&judge);
	good = judge_rows(&judge) && judge_grants(&judge) && judge_order(&judge) && judge_claims(&judge) &&
		judge_answers(&judge) && judge_leases(&judge);
	for (size_t i = 0; i < judge.n_keys; i++)
	{
		free(judge.keys[i].claims);
		free(judge.keys[i].states);
	}
	free(judge.keys);
	free(judge.origins);
	free(judge.leases);
	*report = judge.report;
	return good ? HISTORY_GOOD : HISTORY_BAD;
}
