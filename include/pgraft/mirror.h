/*-------------------------------------------------------------------------
 *
 * mirror.h
 *	  "pgraft store mirror", which writes the changes of the key-value store into PostgreSQL's WAL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_MIRROR_H
#define PGRAFT_MIRROR_H

#include "lib/stringinfo.h"

#include "pgraft/mirror_format.h"
#include "pgraft/store.h"

/* ---- src/ha/mirror.c ---- */

/* Starts the worker if the mirror lacks changes.  Called in each turn of a serving primary. */
extern void pgraft_watch_mirror(void);

/* Returns whether the mirror has lacked changes for a minute without moving.  Called each second. */
extern bool pgraft_mirror_is_stalled(void);

/* ---- src/ha/mirror_file.c: in the worker, within a transaction ---- */

/* One of the two files, with the head that it gets next. */
typedef struct PgraftMirror
{
	int			file;
	PgraftMirrorHead head;
	StringInfoData pending;		/* records that head.length does not count yet */
} PgraftMirror;

/* Opens the mirror.  Returns false if it cannot be continued, because it is missing or damaged. */
extern bool pgraft_mirror_open(PgraftMirror *mirror);

/* Reads all records of an open mirror, and returns whether they have the head's checksum. */
extern bool pgraft_mirror_verify(const PgraftMirror *mirror);

/* Empties the other file, and switches to it.  The old mirror stays valid until the next head is written. */
extern void pgraft_mirror_begin_copy(PgraftMirror *mirror);

/* Appends a record, which counts only once the head is written. */
extern void pgraft_mirror_append(PgraftMirror *mirror, PgraftMirrorKind kind, PgraftText key,
								 PgraftText value);

/* Writes the pending records and the head, and empties the other file. */
extern void pgraft_mirror_publish(PgraftMirror *mirror);

/* ---- src/ha/mirror_shared.c ---- */

/* Returns the shared settings, the shared rules and the grants as fields of a JSON object, in UTF-8. */
extern char *pgraft_describe_shared_state(void);

#endif							/* PGRAFT_MIRROR_H */
