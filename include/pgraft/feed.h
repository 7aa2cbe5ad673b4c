/*-------------------------------------------------------------------------
 *
 * feed.h
 *	  The history of the key-value store: its newest changes, in a ring (src/store/feed.c).
 *
 * Each member has its own.  It is in no snapshot, so it begins again when one is loaded.  Strict
 * C89 without I/O.  The host keeps readers out while it adds the changes of a command.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_FEED_H
#define PGRAFT_FEED_H

#include "pgraft/store.h"

#define PGRAFT_FEED_PAGE 4096

/* Offsets count all bytes that were ever added. */
typedef struct PgraftFeed
{
	uint64		floor;			/* all changes after this revision are there */
	uint64		tail;			/* offset of the oldest change */
	uint64		head;			/* of the next one */
	uint64		marked;			/* pages before this one have a mark */
	uint64		size;			/* whole pages */
	uint64	   *marks;			/* for each page: the first change in or after
								 * it */
	unsigned char *bytes;
} PgraftFeed;

/* Returns the memory needed for a history of `size` bytes. */
extern size_t pgraft_feed_memory(size_t size);

/* Initializes an empty history in `memory`, which need not be zeroed. */
extern void pgraft_feed_init(PgraftFeed *feed, size_t size, void *memory);

/*
 * Appends a change, and evicts old ones as needed.  A change of kind GAP, or one larger than the ring,
 * empties the history.
 */
extern void pgraft_feed_add(PgraftFeed *feed, const PgraftChange *change);

/*
 * Returns whether a watcher of the prefix sees the change.  That includes the deletion of an
 * overlapping prefix.
 */
extern bool pgraft_change_concerns(const PgraftChange *change, PgraftText prefix);

typedef struct PgraftFeedReader
{
	PgraftText	prefix;
	uint64		position;		/* all changes up to this revision were read */
	uint64		left;			/* of the limit */
	uint64		revision;		/* of the last change that was looked at */
	uint64		until;			/* the store's revision at the beginning */
	uint64		offset;
	uint64		end;
} PgraftFeedReader;

typedef enum PgraftFeedStep
{
	PGRAFT_FEED_FOUND,
	PGRAFT_FEED_SKIPPED,		/* a change of another prefix */
	PGRAFT_FEED_END,			/* the position is final */
	PGRAFT_FEED_LOST			/* the next change was overwritten */
} PgraftFeedStep;

/*
 * Begins to read the changes after a revision, up to the store's present revision.  The limit is
 * at least 1, and never splits a revision.  False if the history does not reach back to after, or
 * if after is beyond the revision.
 */
extern bool pgraft_feed_open(const PgraftFeed *feed, uint64 revision, PgraftText prefix, uint64 after,
							 uint64 limit, PgraftFeedReader *reader);

/*
 * Advances the reader by one change, and gives only the length of its value.  Changes may be added
 * between steps.
 */
extern PgraftFeedStep pgraft_feed_step(const PgraftFeed *feed, PgraftFeedReader *reader,
									   PgraftChange *change, PgraftKey *key);

/* Copies the value of the change that was just found. */
extern void pgraft_feed_value(const PgraftFeed *feed, const PgraftFeedReader *reader,
							  const PgraftChange *change, char *to);

#endif							/* PGRAFT_FEED_H */
