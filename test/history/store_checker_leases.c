/*-------------------------------------------------------------------------
 *
 * store_checker_leases.c
 *	  Judges leases and locks: one holder at most, rising numbers, and no early end.
 *
 * A client learns that a lease has ended when it is refused, when it sees one of its keys expire, or
 * when it gets the same lock with a greater number.  Unless somebody has released the lease, its time
 * must be over by then.  From then on no call may use it, and it has no key.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "store_checker.h"

static int
compare_grants(const void *a, const void *b)
{
	const Call *left = *(Call *const *) a;
	const Call *right = *(Call *const *) b;

	if (left->number != right->number)
		return left->number < right->number ? -1 : 1;
	return left->start != right->start ? (left->start < right->start ? -1 : 1) : left->line - right->line;
}

static int
compare_lease(const void *number, const void *lease)
{
	long		difference = *(const long *) number - ((const Lease *) lease)->grant->number;

	return difference < 0 ? -1 : difference > 0;
}

/* NULL for a lease whose grant nobody has seen. */
static Lease *
find_lease(const Checker *checker, long number)
{
	return bsearch(&number, checker->leases, checker->n_leases, sizeof(Lease), compare_lease);
}

static bool
grants(const Call *call)
{
	return (call->kind == CALL_LEASE || call->kind == CALL_LOCK) && call->outcome == CALL_DONE;
}

/* The call shows that the lease is gone at this revision. */
static void
record_end(Lease *lease, const Call *call, long revision)
{
	if (lease->ended == NULL || call->end < lease->ended->end)
		lease->ended = call;
	if (revision < lease->revision)
	{
		lease->ended_at = call;
		lease->revision = revision;
	}
}

/* Each lock has ended when a greater number is granted for its key. */
static bool
check_fences(Checker *checker)
{
	for (size_t i = checker->n_leases; i-- > 0;)
	{
		Lease	   *lease = &checker->leases[i];
		const Call *grant = lease->grant;
		Key		   *key = grant->kind == CALL_LOCK ? check_key(checker, grant->key) : NULL;

		if (key == NULL)
			continue;
		if (key->next_grant != NULL)
		{
			if (key->earliest_grant->end < grant->start)
				return checker_refute(checker, "a later holder has a smaller number", key->earliest_grant, grant);
			record_end(lease, key->next_grant, key->next_grant->number - 1);
			record_end(lease, key->earliest_grant, LONG_MAX);
		}
		if (key->next_grant == NULL || grant->end < key->earliest_grant->end)
			key->earliest_grant = grant;
		key->next_grant = grant;
	}
	return true;
}

/* Makes the list of leases.  Only the first call with a number has made that revision. */
bool
check_grants(Checker *checker)
{
	Call	  **sorted = history_allocate(NULL, (size_t) (checker->end - checker->calls) * sizeof(Call *));
	size_t		n = 0;

	for (Call *call = checker->calls; call < checker->end; call++)
		if (grants(call))
			sorted[n++] = call;
	qsort(sorted, n, sizeof(Call *), compare_grants);
	checker->leases = history_allocate(NULL, n * sizeof(Lease));
	for (size_t i = 0; i < n && checker->report == NULL; i++)
	{
		Call	   *call = sorted[i];

		if (i == 0 || sorted[i - 1]->number != call->number)
		{
			call->own = call->number;
			checker->leases[checker->n_leases++] = (Lease) {call, call, LONG_MAX, NULL, NULL, LONG_MAX};
		}
		else if (call->kind != CALL_LOCK || strcmp(sorted[i - 1]->key, call->key) != 0 ||
				 strcmp(sorted[i - 1]->holder, call->holder) != 0)
			(void) checker_refute(checker, "two holders have one number", sorted[i - 1], call);
	}
	free(sorted);
	return checker->report == NULL && check_fences(checker);
}

static Lease *
lease_of(const Checker *checker, const Call *call)
{
	return find_lease(checker, grants(call) ? call->number : call->lease);
}

static void
record_call(Lease *lease, const Call *call)
{
	bool		releases = call->kind == CALL_RELEASE && call->outcome != CALL_ENDED;

	if (releases && call->start < lease->released)
		lease->released = call->start;
	if (call->outcome == CALL_ENDED || (releases && call->outcome == CALL_DONE))
		record_end(lease, call, call->high);
	else if (call->outcome == CALL_DONE && call->kind != CALL_WRITE && call->start > lease->renewal->start)
		lease->renewal = call;
}

/* Judges how the keys of leases go. */
static bool
check_leased_key(Checker *checker, const Key *key)
{
	for (const State *state = key->states + 1; state < key->states + key->n_states; state++)
	{
		Lease	   *lease = state[-1].to + 1 == state->from ? find_lease(checker, state[-1].lease) : NULL;

		if (lease == NULL)
			continue;
		if (state->change->kind == PART_EXPIRE)
			record_end(lease, state->call, state->from);
		else if (state->change->kind == PART_DELETE && !state->explained && !key->unknown_delete &&
				 lease->released > state->call->end)
			return checker_refute(checker, "a key goes without a reason", state[-1].call, state->call);
		else if (state->lease == state->from)
			return checker_refute(checker, "a lock has two holders", state[-1].call, state->call);
	}
	return true;
}

/* The clocks of the members may be 1 % fast. */
static bool
check_end(Checker *checker, const Lease *lease)
{
	long		ttl = lease->grant->ttl;

	if (lease->ended == NULL || lease->released <= lease->ended->end ||
		lease->ended->end >= lease->renewal->start + ttl - ttl / 100)
		return true;
	return checker_refute(checker, grants(lease->ended) ? "a lock has two holders" : "a lease ends early",
						  lease->renewal, lease->ended);
}

static bool
check_use(Checker *checker, const Lease *lease, const Call *call)
{
	if (lease->ended == NULL || call == lease->grant || (call->outcome != CALL_DONE && call->own == 0))
		return true;
	if (lease->ended->end < call->start)
		return checker_refute(checker, "a lease is used after its end", lease->ended, call);
	if (lease->revision <= call->low)
		return checker_refute(checker, "a lease is used after its end", lease->ended_at, call);
	return true;
}

static bool
check_leftovers(Checker *checker, const Key *key)
{
	for (const State *state = key->states; state < key->states + key->n_states; state++)
	{
		const Lease *lease = find_lease(checker, state->lease);

		if (lease != NULL && state->to >= lease->revision)
			return checker_refute(checker, "a key outlives its lease", state->call, lease->ended_at);
	}
	return true;
}

bool
check_leases(Checker *checker)
{
	bool		good = true;

	for (const Call *call = checker->calls; call < checker->end; call++)
		if (lease_of(checker, call) != NULL)
			record_call(lease_of(checker, call), call);
	for (size_t i = 0; i < checker->n_keys && good; i++)
		good = check_leased_key(checker, &checker->keys[i]);
	for (const Call *call = checker->calls; call < checker->end && good; call++)
		good = lease_of(checker, call) == NULL || check_use(checker, lease_of(checker, call), call);
	for (size_t i = 0; i < checker->n_leases && good; i++)
		good = check_end(checker, &checker->leases[i]);
	for (size_t i = 0; i < checker->n_keys && good; i++)
		good = check_leftovers(checker, &checker->keys[i]);
	return good;
}
