/*-------------------------------------------------------------------------
 *
 * store_checker.c
 *	  Judges the calls of the store step by step (store_checker.h), and their order in real time.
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

#include "store_checker.h"

/* A call has shown a revision at a time. */
typedef struct Moment
{
	long		time;
	long		revision;
	const Call *call;
} Moment;

bool
checker_refute(Checker *checker, const char *why, const Call *first, const Call *second)
{
	const Call *calls[] = {first, second != first ? second : NULL};
	size_t		length;
	FILE	   *file = open_memstream(&checker->report, &length);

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
check_key(const Checker *checker, const char *name)
{
	for (size_t i = 0; i < checker->n_keys; i++)
		if (strcmp(checker->keys[i].name, name) == 0)
			return &checker->keys[i];
	return NULL;
}

static void
record_key(Checker *checker, const char *name, const char *value)
{
	(void) history_value(checker->history, value);
	if (check_key(checker, name) != NULL)
		return;
	checker->keys = history_allocate(checker->keys, (checker->n_keys + 1) * sizeof(Key));
	checker->keys[checker->n_keys++] = (Key) {.name = name};
}

/* Finds all keys, and the call that wrote each value.  A holder's is its first unknown call, if any. */
static void
collect(Checker *checker)
{
	History    *history = checker->history;

	for (Call *call = checker->calls; call < checker->end; call++)
	{
		call->own = 0;
		if (call->kind == CALL_LOCK)
			record_key(checker, call->key, call->holder);
		for (int i = 0; i < call->n_parts; i++)
			record_key(checker, call->parts[i].key, call->parts[i].value);
	}
	checker->origins = history_allocate(NULL, history->n_texts * sizeof(Call *));
	memset(checker->origins, 0, history->n_texts * sizeof(Call *));
	for (Call *call = checker->calls; call < checker->end; call++)
	{
		if (call->kind == CALL_LOCK)
		{
			Call	  **origin = &checker->origins[history_value(history, call->holder)];

			if (*origin == NULL || (call->outcome == CALL_UNKNOWN &&
									((*origin)->outcome != CALL_UNKNOWN || call->start < (*origin)->start)))
				*origin = call;
		}
		for (int i = 0; call->kind == CALL_WRITE && i < call->n_parts; i++)
		{
			if (!call_part_puts(&call->parts[i]))
				continue;
			checker->origins[history_value(history, call->parts[i].value)] = call;
			call->own = call->outcome == CALL_DONE ? call->number : 0;
		}
	}
}

/* A lock may have been granted to an earlier call of its holder, whose answer was lost. */
static long
begin_of(const Checker *checker, const Call *call)
{
	const Call *origin;

	if (call->kind != CALL_LOCK || call->own == 0)
		return call->start;
	origin = checker->origins[history_value(checker->history, call->holder)];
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
check_order(Checker *checker)
{
	size_t		space = (size_t) (checker->end - checker->calls) * sizeof(Moment);
	Moment	   *ends = history_allocate(NULL, space);
	Moment	   *starts = history_allocate(NULL, space);
	size_t		n_ends = 0;
	size_t		n_starts = 0;

	for (const Call *call = checker->calls; call < checker->end; call++)
	{
		if (call->outcome == CALL_DONE)
			ends[n_ends++] = (Moment) {call->end, call->number, call};
		if (revision_met(call) != CALL_NONE)
			starts[n_starts++] = (Moment) {-begin_of(checker, call), -revision_met(call), call};
	}
	accumulate(ends, n_ends);
	accumulate(starts, n_starts);
	for (Call *call = checker->calls; call < checker->end && checker->report == NULL; call++)
	{
		const Moment *before = last_before(ends, n_ends, begin_of(checker, call));
		const Moment *after = call->end != CALL_NONE ? last_before(starts, n_starts, -call->end) : NULL;

		call->low = before != NULL ? before->revision : 0;
		call->high = after != NULL ? -after->revision : LONG_MAX;
		if (revision_met(call) == CALL_NONE)
			continue;
		if (before != NULL && revision_met(call) < call->low)
			(void) checker_refute(checker, "a later call meets an older revision", before->call, call);
		call->low = call->high = revision_met(call);
	}
	free(ends);
	free(starts);
	return checker->report == NULL;
}

HistoryResult
history_check_calls(History *history, char **report)
{
	Checker		checker = {.history = history, .calls = history->calls};
	bool		good;

	if (history->n_calls == 0)
		return HISTORY_GOOD;
	checker.end = history->calls + history->n_calls;
	collect(&checker);
	good = check_rows(&checker) && check_grants(&checker) && check_order(&checker) &&
		check_claims(&checker) &&
		check_answers(&checker) && check_leases(&checker);
	for (size_t i = 0; i < checker.n_keys; i++)
	{
		free(checker.keys[i].claims);
		free(checker.keys[i].states);
	}
	free(checker.keys);
	free(checker.origins);
	free(checker.leases);
	*report = checker.report;
	return good ? HISTORY_GOOD : HISTORY_BAD;
}
