/*-------------------------------------------------------------------------
 *
 * log_size.c
 *	  How large a part of the log is; see log_size.h.
 *
 * A table has the sums at some entries.  The distance between two of these marks follows
 * the size of the log that is kept.  So the precision does not depend on how much was
 * written before.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/log_size.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/log_size.h"

#define ENTRY_OVERHEAD 40		/* about what the log adds to each */
#define LARGE_ENTRY 4096
#define MIN_SPACING (64 * 1024)

static void go_back(PgraftLogSizes *sizes, raft_index index);
static bool is_mark_due(const PgraftLogSizes *sizes);
static int	marks_until(const PgraftLogSizes *sizes, raft_index index);

void
pgraft_log_size_add(PgraftLogSizes *sizes, const struct raft_entry *entry)
{
	int			i;

	if (entry->index <= sizes->last.index)
		go_back(sizes, entry->index - 1);
	sizes->last.index = entry->index;
	sizes->last.size.bytes += entry->length + ENTRY_OVERHEAD;
	sizes->last.size.entries += 1 + entry->length / LARGE_ENTRY;
	if (!is_mark_due(sizes))
		return;
	if (sizes->n_marks == PGRAFT_LOG_MARKS)
	{
		sizes->n_marks /= 2;
		for (i = 1; i < sizes->n_marks; i++)
			sizes->marks[i] = sizes->marks[2 * i];
	}
	sizes->marks[sizes->n_marks++] = sizes->last;
}

static void
go_back(PgraftLogSizes *sizes, raft_index index)
{
	sizes->n_marks = marks_until(sizes, index);
	if (sizes->n_marks > 0)
		sizes->last = sizes->marks[sizes->n_marks - 1];
	else
		memset(&sizes->last, 0, sizeof(sizes->last));
}

static bool
is_mark_due(const PgraftLogSizes *sizes)
{
	raft_u64	bytes = sizes->last.size.bytes;
	raft_u64	spacing;

	if (sizes->n_marks == 0)
		return true;
	spacing = (bytes - sizes->marks[0].size.bytes) / (PGRAFT_LOG_MARKS / 2);
	return bytes - sizes->marks[sizes->n_marks - 1].size.bytes >= Max(spacing, MIN_SPACING);
}

static int
marks_until(const PgraftLogSizes *sizes, raft_index index)
{
	int			n = sizes->n_marks;

	while (n > 0 && sizes->marks[n - 1].index > index)
		n--;
	return n;
}

/* One mark before the log stays: the first entries are measured from there. */
void
pgraft_log_size_forget(PgraftLogSizes *sizes, raft_index first_kept)
{
	int			gone = marks_until(sizes, first_kept - 1) - 1;

	if (gone <= 0)
		return;
	sizes->n_marks -= gone;
	memmove(sizes->marks, sizes->marks + gone, sizes->n_marks * sizeof(PgraftLogMark));
}

/* An entry before `index` must not count, or a snapshot could be due again at once. */
PgraftLogSize
pgraft_log_size_since(const PgraftLogSizes *sizes, raft_index index)
{
	int			n = marks_until(sizes, index);
	PgraftLogSize size = sizes->last.size;
	const PgraftLogMark *from;

	if (n == 0)
		return size;
	from = &sizes->marks[n - 1];
	if (from->index < index)
		from = n < sizes->n_marks ? &sizes->marks[n] : &sizes->last;
	size.bytes -= from->size.bytes;
	size.entries -= from->size.entries;
	return size;
}

raft_index
pgraft_log_size_within(const PgraftLogSizes *sizes, raft_index index, PgraftLogSize limit)
{
	const PgraftLogMark *marks = sizes->marks;
	int			n = marks_until(sizes, index);
	int			i;

	for (i = n; i > 0; i--)
		if (marks[n - 1].size.bytes - marks[i - 1].size.bytes > limit.bytes ||
			marks[n - 1].size.entries - marks[i - 1].size.entries > limit.entries)
			return index - marks[i - 1].index;
	return index;
}
