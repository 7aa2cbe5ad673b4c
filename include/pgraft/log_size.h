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

/* Counts an entry.  An index that was counted before replaces all entries from that index on. */
extern void pgraft_log_size_add(PgraftLogSizes *sizes, const struct raft_entry *entry);

/* Drops the marks that are no longer needed now that the log begins at `first_kept`. */
extern void pgraft_log_size_forget(PgraftLogSizes *sizes, raft_index first_kept);

/* Returns the size of the entries after `index`, or slightly less. */
extern PgraftLogSize pgraft_log_size_since(const PgraftLogSizes *sizes, raft_index index);

/*
 * Returns roughly how many entries up to `index` fit within both limits, or `index` if the whole log
 * does.
 */
extern raft_index pgraft_log_size_within(const PgraftLogSizes *sizes, raft_index index,
										 PgraftLogSize limit);

#endif							/* PGRAFT_LOG_SIZE_H */
