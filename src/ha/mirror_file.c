/*-------------------------------------------------------------------------
 *
 * mirror_file.c
 *	  Reads and writes the pages of the store's mirror.
 *
 * The pages pass through shared buffers and generic WAL records.  So standbys, backups, pg_rewind and
 * recovery treat them as any relation, even without pgraft.  Only one process uses them at a time.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/mirror_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/generic_xlog.h"
#include "access/xlog.h"
#include "access/xlogutils.h"
#include "catalog/pg_tablespace_d.h"
#include "catalog/storage.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "storage/smgr.h"
#include "utils/rel.h"

#include "pgraft/compat.h"
#include "pgraft/mirror.h"

#define PENDING_BYTES (8 * BLCKSZ)

static bool has_end(const PgraftMirror *mirror);
static void write_pending(PgraftMirror *mirror);
static void empty_file(int file);
static bool read_page(int file, BlockNumber block, void *to, size_t length);
static void write_page(int file, BlockNumber block, size_t offset, const void *data, size_t length);
static Relation open_file(int file);
static BlockNumber count_blocks(Relation relation);

bool
pgraft_mirror_open(PgraftMirror *mirror)
{
	memset(mirror, 0, sizeof(*mirror));
	initStringInfo(&mirror->pending);
	for (int file = 0; file < PGRAFT_MIRROR_FILES; file++)
	{
		PgraftMirrorHead head;

		if (read_page(file, 0, &head, sizeof(head)) && head.version == PGRAFT_MIRROR_VERSION &&
			head.own_checksum == pgraft_mirror_head_checksum(&head) &&
			head.generation > mirror->head.generation)
		{
			mirror->file = file;
			mirror->head = head;
		}
	}
	return mirror->head.generation != 0 && has_end(mirror);
}

/* Returns whether the page with the last record is intact. */
static bool
has_end(const PgraftMirror *mirror)
{
	uint64		last = mirror->head.length - 1;

	return read_page(mirror->file, (BlockNumber) (1 + last / PGRAFT_MIRROR_PAGE_BYTES), NULL,
					 last % PGRAFT_MIRROR_PAGE_BYTES + 1);
}

bool
pgraft_mirror_verify(const PgraftMirror *mirror)
{
	char		contents[PGRAFT_MIRROR_PAGE_BYTES];
	uint64		left = mirror->head.length;
	pg_crc32c	checksum;

	INIT_CRC32C(checksum);
	for (BlockNumber block = 1; left > 0; block++)
	{
		size_t		length = Min(left, sizeof(contents));

		CHECK_FOR_INTERRUPTS();
		if (!read_page(mirror->file, block, contents, length))
			break;
		COMP_CRC32C(checksum, contents, length);
		left -= length;
	}
	if (left == 0 && checksum == mirror->head.checksum)
		return true;
	ereport(WARNING,
			(errcode(ERRCODE_DATA_CORRUPTED),
			 errmsg("the mirror of the key-value store is damaged, and will be written again")));
	return false;
}

void
pgraft_mirror_begin_copy(PgraftMirror *mirror)
{
	PgraftMirrorHead incomplete = {.version = PGRAFT_MIRROR_VERSION};
	uint64		generation = mirror->head.generation + 1;

	incomplete.own_checksum = pgraft_mirror_head_checksum(&incomplete);
	mirror->file = 1 - mirror->file;
	empty_file(mirror->file);
	write_page(mirror->file, 0, 0, &incomplete, sizeof(incomplete));
	resetStringInfo(&mirror->pending);
	mirror->head = incomplete;
	mirror->head.generation = generation;
	INIT_CRC32C(mirror->head.checksum);
}

void
pgraft_mirror_append(PgraftMirror *mirror, PgraftMirrorKind kind, PgraftText key, PgraftText value)
{
	appendStringInfoChar(&mirror->pending, (char) kind);
	appendBinaryStringInfo(&mirror->pending, key.data, (int) key.length);
	appendStringInfoChar(&mirror->pending, '\0');
	appendBinaryStringInfo(&mirror->pending, value.data, (int) value.length);
	appendStringInfoChar(&mirror->pending, '\0');
	if (mirror->pending.len >= PENDING_BYTES)
		write_pending(mirror);
}

void
pgraft_mirror_publish(PgraftMirror *mirror)
{
	write_pending(mirror);
	mirror->head.own_checksum = pgraft_mirror_head_checksum(&mirror->head);
	write_page(mirror->file, 0, 0, &mirror->head, sizeof(mirror->head));
	XLogSetAsyncXactLSN(XactLastRecEnd);
	empty_file(1 - mirror->file);
}

/* Moves the pending records into pages.  They overwrite what an interrupted worker has left there. */
static void
write_pending(PgraftMirror *mirror)
{
	PgraftMirrorHead *head = &mirror->head;
	size_t		total = (size_t) mirror->pending.len;

	for (size_t done = 0; done < total;)
	{
		size_t		offset = head->length % PGRAFT_MIRROR_PAGE_BYTES;
		size_t		length = Min(total - done, PGRAFT_MIRROR_PAGE_BYTES - offset);

		write_page(mirror->file, (BlockNumber) (1 + head->length / PGRAFT_MIRROR_PAGE_BYTES), offset,
				   mirror->pending.data + done, length);
		head->length += length;
		done += length;
	}
	COMP_CRC32C(head->checksum, mirror->pending.data, total);
	resetStringInfo(&mirror->pending);
}

static void
empty_file(int file)
{
	Relation	relation = open_file(file);

	if (count_blocks(relation) > 0)
		RelationTruncate(relation, 0);
	FreeFakeRelcacheEntry(relation);
}

/* Returns whether a page has so many bytes of contents, and copies them unless `to` is NULL. */
static bool
read_page(int file, BlockNumber block, void *to, size_t length)
{
	Relation	relation = open_file(file);
	bool		is_there = block < count_blocks(relation);

	if (is_there)
	{
		Buffer		buffer = ReadBufferExtended(relation, MAIN_FORKNUM, block, RBM_ZERO_ON_ERROR, NULL);
		Page		page = BufferGetPage(buffer);

		LockBuffer(buffer, BUFFER_LOCK_SHARE);
		is_there = ((PageHeader) page)->pd_lower >= PGRAFT_MIRROR_PAGE_START + length;
		if (is_there && to != NULL)
			memcpy(to, PageGetContents(page), length);
		UnlockReleaseBuffer(buffer);
	}
	FreeFakeRelcacheEntry(relation);
	return is_there;
}

/* Replaces the contents of a page from an offset on.  The page exists, or is the next one of its file. */
static void
write_page(int file, BlockNumber block, size_t offset, const void *data, size_t length)
{
	Relation	relation = open_file(file);
	Buffer		buffer = ReadBufferExtended(relation, MAIN_FORKNUM,
											block < count_blocks(relation) ? block : P_NEW,
											offset == 0 ? RBM_ZERO_AND_LOCK : RBM_NORMAL, NULL);
	GenericXLogState *state = GenericXLogStart(relation);
	Page		page;

	if (offset != 0)
		LockBuffer(buffer, BUFFER_LOCK_EXCLUSIVE);
	page = GenericXLogRegisterBuffer(state, buffer, offset == 0 ? GENERIC_XLOG_FULL_IMAGE : 0);
	if (offset == 0)
		PageInit(page, BLCKSZ, 0);
	memcpy(PageGetContents(page) + offset, data, length);
	((PageHeader) page)->pd_lower = (LocationIndex) (PGRAFT_MIRROR_PAGE_START + offset + length);
	(void) GenericXLogFinish(state);
	UnlockReleaseBuffer(buffer);
	FreeFakeRelcacheEntry(relation);
}

/* Returns a descriptor for one of the files, and creates the file if it is missing. */
static Relation
open_file(int file)
{
	RelFileLocator locator = {GLOBALTABLESPACE_OID, InvalidOid, (Oid) (PGRAFT_MIRROR_FIRST_FILE + file)};
	Relation	relation = CreateFakeRelcacheEntry(locator);

	if (!smgrexists(RelationGetSmgr(relation), MAIN_FORKNUM))
		(void) RelationCreateStorage(locator, RELPERSISTENCE_PERMANENT, false);
	return relation;
}

static BlockNumber
count_blocks(Relation relation)
{
	return smgrnblocks(RelationGetSmgr(relation), MAIN_FORKNUM);
}
