/*-------------------------------------------------------------------------
 *
 * store_checker_keys.c
 *	  Finds what each key was at each revision, and judges writes and the feed by that.
 *
 * A write says what happened to all keys at its revision.  A read of changes says it for the keys of
 * its prefix and a range of revisions.  All these claims must agree.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <stdlib.h>
#include <string.h>

#include "store_checker.h"

static const CallPart nothing_yet = {.kind = PART_DELETE};
static const CallPart lock_taken = {.kind = PART_PUT};

static bool
is_watched(const Call *call, const char *key)
{
	return strncmp(key, call->key, strlen(call->key)) == 0;
}

/* Returns the item of a write that changes the key. */
static const CallPart *
change_of(const Call *call, const char *key)
{
	for (int i = 0; i < call->n_parts; i++)
		if (call->parts[i].kind < PART_IF_REVISION && strcmp(call->parts[i].key, key) == 0)
			return &call->parts[i];
	return NULL;
}

static Call *
origin_of(const Checker *checker, const CallPart *put)
{
	return checker->origins[history_value(checker->history, put->value)];
}

/* ----------------------------------------------------------------
 * Single rows
 * ----------------------------------------------------------------
 */

/* A row tells the revision of a write whose outcome was unknown. */
static bool
check_put(Checker *checker, const Call *call, const CallPart *row)
{
	Call	   *origin = origin_of(checker, row);
	const CallPart *item = origin != NULL ? change_of(origin, row->key) : NULL;

	if (origin != NULL && origin->kind == CALL_LOCK)
		return true;
	if (item == NULL || strcmp(item->value, row->value) != 0 || origin->start > call->end)
		return checker_refute(checker, "a change shows a value that nobody had written", call, origin);
	if (origin->outcome != CALL_DONE && origin->outcome != CALL_UNKNOWN)
		return checker_refute(checker, "a write that failed has changed a key", origin, call);
	if (origin->own != 0 && origin->own != row->revision)
		return checker_refute(checker, "a write has two revisions", origin, call);
	origin->own = row->revision;
	return true;
}

static bool
check_row(Checker *checker, const Call *call, int place)
{
	const CallPart *row = &call->parts[place];
	bool		lists = call->after == CALL_NONE;

	if (!is_watched(call, row->key) || row->revision > call->number || row->revision == 0 ||
		(lists && row->kind != PART_PUT))
		return checker_refute(checker, "a change is outside of what was asked for", call, NULL);
	if (row->revision <= call->after)
		return checker_refute(checker, "a change is repeated", call, NULL);
	if (!lists && place > 0 && row->revision < row[-1].revision)
		return checker_refute(checker, "changes are out of order", call, NULL);
	for (int i = place - 1; i >= 0 && (lists || call->parts[i].revision == row->revision); i--)
		if (strcmp(call->parts[i].key, row->key) == 0)
			return checker_refute(checker, "a change is repeated", call, NULL);
	return row->kind != PART_PUT || check_put(checker, call, row);
}

bool
check_rows(Checker *checker)
{
	for (const Call *call = checker->calls; call < checker->end; call++)
	{
		if (call->kind != CALL_CHANGES || call->outcome != CALL_DONE)
			continue;
		if (call->number < call->after)
			return checker_refute(checker, "the position goes back", call, NULL);
		for (int i = 0; i < call->n_parts; i++)
			if (!check_row(checker, call, i))
				return false;
	}
	return true;
}

/* ----------------------------------------------------------------
 * Claims
 * ----------------------------------------------------------------
 */

static void
claim(Key *key, long from, long to, const CallPart *change, const Call *call)
{
	if (from > to)
		return;
	key->claims = history_grow(key->claims, key->n_claims, sizeof(Claim));
	key->claims[key->n_claims++] = (Claim) {from, to, change, call};
}

/* A list says nothing about the revisions before a key's last change. */
static void
claim_rows(Key *key, const Call *call)
{
	long		known = call->after;

	for (const CallPart *row = call->parts; row < call->parts + call->n_parts; row++)
	{
		if (strcmp(row->key, key->name) != 0)
			continue;
		if (known != CALL_NONE)
			claim(key, known + 1, row->revision - 1, NULL, call);
		claim(key, row->revision, row->revision, row, call);
		known = row->revision;
	}
	if (known != CALL_NONE)
		claim(key, known + 1, call->number, NULL, call);
}

/* A delete is a change only if the key was there, so it claims nothing. */
static void
make_claims(Key *key, const Call *call)
{
	const CallPart *change = call->kind == CALL_WRITE ? change_of(call, key->name) : NULL;

	if (call->kind == CALL_LOCK && strcmp(call->key, key->name) == 0)
		change = &lock_taken;
	if (call->kind == CALL_CHANGES && call->outcome == CALL_DONE && is_watched(call, key->name))
		claim_rows(key, call);
	else if (change != NULL && change->kind == PART_DELETE)
		key->unknown_delete |= call->outcome == CALL_UNKNOWN && call->own == 0;
	else if (call->own != 0)
		claim(key, call->own, call->own, change, call);
}

static int
compare_claims(const void *a, const void *b)
{
	const Claim *left = a;
	const Claim *right = b;

	if (left->from != right->from)
		return left->from < right->from ? -1 : 1;
	return left->call->line - right->call->line;
}

static const char *
value_of(const CallPart *change, const Call *call)
{
	return change == &lock_taken ? call->holder : change->value;
}

static bool
agree(Checker *checker, const Claim *a, const Claim *b)
{
	const Claim *quiet = a->change == NULL ? a : b;

	if (a->change == NULL && b->change == NULL)
		return true;
	if (quiet->change == NULL && quiet->call->kind == CALL_CHANGES)
		return checker_refute(checker, "a change is missing", quiet->call, (quiet == a ? b : a)->call);
	if (quiet->change != NULL && (a->change->kind == PART_EXPIRE) == (b->change->kind == PART_EXPIRE) &&
		strcmp(value_of(a->change, a->call), value_of(b->change, b->call)) == 0)
		return true;
	return checker_refute(checker, "two calls disagree about a revision", a->call, b->call);
}

/* A lock's lease has the number of the revision that has put its key. */
static long
lease_of(const Checker *checker, const Key *key, const Claim *put)
{
	const Call *origin = put->change == &lock_taken ? put->call : origin_of(checker, put->change);

	if (origin->kind == CALL_LOCK)
		return put->from;
	return change_of(origin, key->name)->kind == PART_PUT_LEASED ? origin->lease : 0;
}

static bool
merge_claims(Checker *checker, Key *key)
{
	const Claim *farthest = NULL;
	State	   *last = key->states = history_allocate(NULL, (key->n_claims + 1) * sizeof(State));

	*last = (State) {.change = &nothing_yet};
	if (key->n_claims > 0)
		qsort(key->claims, key->n_claims, sizeof(Claim), compare_claims);
	for (size_t i = 0; i < key->n_claims; i++)
	{
		const Claim *one = &key->claims[i];

		if (farthest != NULL && one->from <= farthest->to && !agree(checker, farthest, one))
			return false;
		if (farthest != NULL && one->to <= farthest->to)
			continue;
		farthest = one;
		if (one->change != NULL)
			*++last = (State) {one->from, one->to, one->change, one->call,
							   call_part_puts(one->change) ? lease_of(checker, key, one) : 0, false};
		else if (one->from <= last->to + 1)
			last->to = one->to;
	}
	key->n_states = (size_t) (last - key->states) + 1;
	return true;
}

bool
check_claims(Checker *checker)
{
	for (Key *key = checker->keys; key < checker->keys + checker->n_keys; key++)
	{
		for (const Call *call = checker->calls; call < checker->end; call++)
			make_claims(key, call);
		if (!merge_claims(checker, key))
			return false;
	}
	return true;
}

State *
checker_state(const Key *key, long revision)
{
	size_t		low = 0;
	size_t		high = key->n_states;

	while (low + 1 < high)
	{
		size_t		middle = (low + high) / 2;

		if (key->states[middle].from <= revision)
			low = middle;
		else
			high = middle;
	}
	return revision <= key->states[low].to ? &key->states[low] : NULL;
}

/* ----------------------------------------------------------------
 * Answers
 * ----------------------------------------------------------------
 */

/* Whether the key lets the call succeed. */
static bool
permits(const Key *key, const State *state, const Call *call)
{
	bool		present = call_part_puts(state->change);
	const char *value = value_of(state->change, state->call);

	if (call->kind == CALL_LOCK)
		return !present || strcmp(value, call->holder) == 0;
	for (const CallPart *part = call->parts; part < call->parts + call->n_parts; part++)
	{
		if (strcmp(part->key, key->name) == 0 &&
			((part->kind == PART_IF_REVISION && part->revision != (present ? state->from : 0)) ||
			 (part->kind == PART_IF_VALUE && strcmp(part->value, value) != 0)))
			return false;
	}
	return true;
}

static bool
check_failure(Checker *checker, const Call *call)
{
	const Key  *key = check_key(checker, call->key);
	const State *state = NULL;

	for (long revision = call->low; key != NULL && revision <= call->high; revision = state->to + 1)
	{
		state = checker_state(key, revision);
		if (state == NULL || !permits(key, state, call))
			return true;
	}
	return checker_refute(checker, "a call fails without a reason", call, state != NULL ? state->call : NULL);
}

static bool
check_success(Checker *checker, const Call *call, const Key *key)
{
	const State *before = checker_state(key, call->low);
	const CallPart *change = change_of(call, key->name);
	State	   *after;

	if (before != NULL && !permits(key, before, call))
		return checker_refute(checker, "a write succeeds although a condition does not hold", before->call, call);
	if (change == NULL || change->kind != PART_DELETE || (after = checker_state(key, call->own)) == NULL)
		return true;
	if (after->from == call->own && after->change->kind == PART_DELETE)
		after->explained = true;
	else if (after->from == call->own || call_part_puts(after->change))
		return checker_refute(checker, "a delete is missing", call, after->call);
	return true;
}

/* The rows of a list are claims, but what it lacks is not. */
static bool
check_list(Checker *checker, const Call *call, const Key *key)
{
	const State *state = checker_state(key, call->number);

	if (state != NULL && call_part_puts(state->change) && is_watched(call, key->name) &&
		change_of(call, key->name) == NULL)
		return checker_refute(checker, "a list lacks a key", state->call, call);
	return true;
}

/* store_checker_leases.c judges the keys that have a lease. */
static bool
check_removals(Checker *checker, const Key *key)
{
	for (const State *state = key->states + 1; state < key->states + key->n_states; state++)
	{
		if (call_part_puts(state->change) || state[-1].to + 1 != state->from)
			continue;
		if (!call_part_puts(state[-1].change))
			return checker_refute(checker, "an absent key is removed", state[-1].call, state->call);
		if (state[-1].lease == 0 &&
			(state->change->kind == PART_EXPIRE || !(state->explained || key->unknown_delete)))
			return checker_refute(checker, "a key goes without a reason", state[-1].call, state->call);
	}
	return true;
}

bool
check_answers(Checker *checker)
{
	for (const Call *call = checker->calls; call < checker->end; call++)
	{
		bool		wrote = call->kind == CALL_WRITE && (call->outcome == CALL_DONE || call->own != 0);
		bool		listed = call->kind == CALL_CHANGES && call->outcome == CALL_DONE &&
			call->after == CALL_NONE;

		if (call->outcome == CALL_FAILED && !check_failure(checker, call))
			return false;
		for (size_t i = 0; i < checker->n_keys; i++)
			if ((wrote && !check_success(checker, call, &checker->keys[i])) ||
				(listed && !check_list(checker, call, &checker->keys[i])))
				return false;
	}
	for (size_t i = 0; i < checker->n_keys; i++)
		if (!check_removals(checker, &checker->keys[i]))
			return false;
	return true;
}
