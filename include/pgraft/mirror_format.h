/*-------------------------------------------------------------------------
 *
 * mirror_format.h
 *	  The files in which the primary mirrors the key-value store, so that PostgreSQL's recovery restores it.
 *
 * They are two relation files without a catalog entry.  One has the mirror, and the other takes the next
 * full copy.  Block 0 has the head.  The contents of the other pages form a sequence of records, each of
 * which is a byte for its kind, a key and a value.  Key and value end with their only zero byte.
 *
 * Backups contain this format, so a change needs a new version, and the old one must stay readable.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_MIRROR_FORMAT_H
#define PGRAFT_MIRROR_FORMAT_H

#include "port/pg_crc32c.h"
#include "storage/bufpage.h"

#define PGRAFT_MIRROR_VERSION 1

/* The files are "global/9990" and "global/9991".  PostgreSQL leaves the OIDs from 9000 to 9999 to others. */
#define PGRAFT_MIRROR_FIRST_FILE 9990
#define PGRAFT_MIRROR_FILES 2

/* Where the contents of a page begin, and how many bytes they have */
#define PGRAFT_MIRROR_PAGE_START MAXALIGN(SizeOfPageHeaderData)
#define PGRAFT_MIRROR_PAGE_BYTES (BLCKSZ - PGRAFT_MIRROR_PAGE_START)

typedef enum PgraftMirrorKind
{
	PGRAFT_MIRROR_PUT = 'P',
	PGRAFT_MIRROR_DELETE = 'D',
	PGRAFT_MIRROR_DELETE_PREFIX = 'X',

	/*
	 * The value has the fields of a dump's first line for settings, rules and
	 * grants.  The last one counts.
	 */
	PGRAFT_MIRROR_SHARED = 'S'
} PgraftMirrorKind;

/* The first `length` bytes of the records lead to the store at exactly `revision`. */
typedef struct PgraftMirrorHead
{
	pg_crc32c	own_checksum;	/* of the fields that follow */
	uint32		version;
	uint64		generation;		/* the greater one is the mirror; 0 = the
								 * first copy is not complete */
	uint64		cluster_uid;
	uint64		revision;
	uint64		length;
	int64		time;			/* Unix seconds */
	pg_crc32c	checksum;		/* of the records, not finalized */
	pg_crc32c	shared_checksum;	/* of the last SHARED value, likewise */
	char		cluster[64];	/* pgraft.cluster_id */
} PgraftMirrorHead;

/* Returns what own_checksum must be. */
static inline pg_crc32c
pgraft_mirror_head_checksum(const PgraftMirrorHead *head)
{
	pg_crc32c	checksum;

	INIT_CRC32C(checksum);
	COMP_CRC32C(checksum, (const char *) head + sizeof(pg_crc32c), sizeof(*head) - sizeof(pg_crc32c));
	FIN_CRC32C(checksum);
	return checksum;
}

#endif							/* PGRAFT_MIRROR_FORMAT_H */
