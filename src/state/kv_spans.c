/*-------------------------------------------------------------------------
 *
 * kv_spans.c
 *	  Sets of keys that are given by intervals.
 *
 * A key, a prefix and a bound are all spans, so a scan knows only those.  A span includes its
 * beginning and excludes its end.  Results are in the current memory context.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_spans.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/state_machine.h"

static PgraftText followed_by(PgraftText key, char byte);
static int	compare_spans(const void *a, const void *b);

PgraftKvSpan
pgraft_span_of_all(void)
{
	return (PgraftKvSpan) {pgraft_text("", 0), pgraft_text(PGRAFT_OWN_KEYS, 1)};
}

PgraftKvSpan
pgraft_span_of_key(PgraftText key)
{
	return (PgraftKvSpan) {key, followed_by(key, '\0')};
}

/* UTF-8 has no byte 0xFF.  pgraft's own keys do, so their prefix ends with its successor. */
PgraftKvSpan
pgraft_span_of_prefix(PgraftText prefix)
{
	PgraftKvSpan span = {prefix, followed_by(prefix, '\xFF')};

	if (prefix.length > 0 && prefix.data[prefix.length - 1] != '\xFF')
	{
		((unsigned char *) unconstify(char *, span.to.data))[prefix.length - 1]++;
		span.to.length--;
	}
	return span;
}

static PgraftText
followed_by(PgraftText key, char byte)
{
	char	   *data = palloc(key.length + 1);

	memcpy(data, key.data, key.length);
	data[key.length] = byte;
	return pgraft_text(data, key.length + 1);
}

void
pgraft_spans_add(PgraftKvSpans *set, PgraftKvSpan span)
{
	if (pgraft_compare_keys(span.from, span.to) >= 0)
		return;
	if (set->n == set->size)
	{
		set->size = Max(2, 2 * set->size);
		set->spans = set->spans == NULL ? palloc(set->size * sizeof(span)) :
			repalloc_huge(set->spans, set->size * sizeof(span));
	}
	set->spans[set->n++] = span;
}

void
pgraft_spans_tidy(PgraftKvSpans *set)
{
	int			n = 1;

	if (set->n < 2)
		return;
	qsort(set->spans, set->n, sizeof(PgraftKvSpan), compare_spans);
	for (int i = 1; i < set->n; i++)
	{
		PgraftKvSpan *last = &set->spans[n - 1];

		if (pgraft_compare_keys(set->spans[i].from, last->to) > 0)
			set->spans[n++] = set->spans[i];
		else if (pgraft_compare_keys(set->spans[i].to, last->to) > 0)
			last->to = set->spans[i].to;
	}
	set->n = n;
}

static int
compare_spans(const void *a, const void *b)
{
	return pgraft_compare_keys(((const PgraftKvSpan *) a)->from, ((const PgraftKvSpan *) b)->from);
}

PgraftKvSpans
pgraft_spans_intersect(const PgraftKvSpans *a, const PgraftKvSpans *b)
{
	PgraftKvSpans both = {0};
	int			i = 0;
	int			j = 0;

	while (i < a->n && j < b->n)
	{
		PgraftKvSpan span = a->spans[i];
		PgraftKvSpan other = b->spans[j];

		if (pgraft_compare_keys(other.from, span.from) > 0)
			span.from = other.from;
		if (pgraft_compare_keys(other.to, span.to) < 0)
		{
			span.to = other.to;
			j++;
		}
		else
			i++;
		pgraft_spans_add(&both, span);
	}
	return both;
}

PgraftKvSpans
pgraft_kv_range_spans(const PgraftKvRange *range)
{
	PgraftText	prefix = pgraft_text(range->prefix, range->prefix_length);
	PgraftPrefixes prefixes = pgraft_prefixes_within(range->visible, &prefix);
	PgraftText	first = pgraft_text("", 0);
	PgraftKvSpans set = {0};

	if (range->after != NULL)
		first = pgraft_span_of_key(pgraft_text(range->after, range->after_length)).to;
	for (int i = 0; i < prefixes.n; i++)
	{
		PgraftKvSpan span = pgraft_span_of_prefix(prefixes.prefixes[i]);

		/* a copy, because the grants may change while the set is in use */
		span.from.data = followed_by(span.from, '\0').data;
		if (pgraft_compare_keys(first, span.from) > 0)
			span.from = first;
		if (range->own_keys || pgraft_compare_keys(span.to, pgraft_span_of_all().to) <= 0)
			pgraft_spans_add(&set, span);
	}
	return range->within != NULL ? pgraft_spans_intersect(&set, range->within) : set;
}
