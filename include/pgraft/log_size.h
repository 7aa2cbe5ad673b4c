/*-------------------------------------------------------------------------
 *
 * log_size.h
 *	  How large a part of the log is.
 *
 * A snapshot costs the bytes of the store, and the log costs the bytes that were written.
 * A number of entries says nothing of either.  So the settings that are numbers of entries
 * mean small ones: a large entry counts once more for each 4 kB.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_LOG_SIZE_H
#define PGRAFT_LOG_SIZE_H

#include "pgraft/raft.h"

#define PGRAFT_LOG_MARKS 1024

typedef struct PgraftLogSize
{
	raft_u64	bytes;
	raft_u64	entries;		/* a large one counts as several */
} PgraftLogSize;

typedef struct PgraftLogMark
{
	raft_index	index;
	PgraftLogSize size;			/* of the entries up to this one */
} PgraftLogMark;

/* Zeroed before a log is opened. */
typedef struct PgraftLogSizes
{
	PgraftLogMark last;			/* the entry that was added last */
	PgraftLogMark marks[PGRAFT_LOG_MARKS];
	int			n_marks;
} PgraftLogSizes;

/* Counts an entry.  One that comes again takes the place of all from its index on. */
extern void pgraft_log_size_add(PgraftLogSizes *sizes, const struct raft_entry *entry);

/* The log begins at `first_kept` now. */
extern void pgraft_log_size_forget(PgraftLogSizes *sizes, raft_index first_kept);

/* The size of the entries behind `index`, or a little less. */
extern PgraftLogSize pgraft_log_size_since(const PgraftLogSizes *sizes, raft_index index);

/* About how many entries up to `index` are within both limits; `index` if the whole log is. */
extern raft_index pgraft_log_size_within(const PgraftLogSizes *sizes, raft_index index,
										 PgraftLogSize limit);

#endif							/* PGRAFT_LOG_SIZE_H */
