/*-------------------------------------------------------------------------
 *
 * kv_prefixes.c
 *	  Sets of keys that are given by their prefixes.
 *
 * No prefix of a set begins with another one.  So only the last prefix that is not after a key can
 * cover that key, and bisection finds it.  Only a copy allocates memory, so the rest may run under
 * the lock of the store.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_prefixes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/state_machine.h"

static int	compare_texts(const void *a, const void *b);
static int	count_up_to(const PgraftPrefixes *set, PgraftText key);

int
pgraft_compare_keys(PgraftText a, PgraftText b)
{
	int			order = memcmp(a.data, b.data, Min(a.length, b.length));

	return order != 0 ? order : (a.length > b.length) - (a.length < b.length);
}

static int
compare_texts(const void *a, const void *b)
{
	return pgraft_compare_keys(*(const PgraftText *) a, *(const PgraftText *) b);
}

PgraftPrefixes
pgraft_prefixes_make(PgraftText *prefixes, int n)
{
	PgraftPrefixes set = {prefixes, 0};
	int			i;

	qsort(prefixes, n, sizeof(PgraftText), compare_texts);
	for (i = 0; i < n; i++)
		if (set.n == 0 || !pgraft_text_begins_with(prefixes[i], prefixes[set.n - 1]))
			prefixes[set.n++] = prefixes[i];
	return set;
}

PgraftPrefixes
pgraft_prefixes_copy(const PgraftPrefixes *set)
{
	PgraftText *prefixes = palloc(set->n * sizeof(PgraftText));

	for (int i = 0; i < set->n; i++)
	{
		prefixes[i] = set->prefixes[i];
		prefixes[i].data = pnstrdup(prefixes[i].data, prefixes[i].length);
	}
	return (PgraftPrefixes) {prefixes, set->n};
}

/* Returns how many prefixes are not after the key. */
static int
count_up_to(const PgraftPrefixes *set, PgraftText key)
{
	int			low = 0;
	int			high = set->n;

	while (low < high)
	{
		int			middle = (low + high) / 2;

		if (compare_texts(&set->prefixes[middle], &key) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

bool
pgraft_prefixes_cover(const PgraftPrefixes *set, PgraftText key)
{
	int			n;

	if (set == NULL)
		return true;
	n = count_up_to(set, key);
	return n > 0 && pgraft_text_begins_with(key, set->prefixes[n - 1]);
}

PgraftPrefixes
pgraft_prefixes_within(const PgraftPrefixes *set, const PgraftText *prefix)
{
	PgraftPrefixes whole = {prefix, 1};
	PgraftPrefixes part = {NULL, 0};
	int			first;

	if (set == NULL || pgraft_prefixes_cover(set, *prefix))
		return whole;
	first = count_up_to(set, *prefix);
	part.prefixes = set->prefixes + first;
	while (first + part.n < set->n && pgraft_text_begins_with(part.prefixes[part.n], *prefix))
		part.n++;
	return part;
}
