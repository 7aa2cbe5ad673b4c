/*-------------------------------------------------------------------------
 *
 * mark_codec.c
 *	  Encodes and decodes marks for the network and for the file "marks".
 *
 * Integers are little-endian.  A mark has 32 bytes: term, index, the entry's term and its digest.
 *
 * A message has 4 bytes of flags, the sender's mark, the one that it has seen of the receiver, and 8 bytes
 * with the incarnation of that one.
 *
 * The file is overwritten in place, so each record has its own checksum:
 *
 *		 0	4	the member's id; 0 = unused
 *		 4	4	1 if this member finds a conflict, plus 2 if that one reports one
 *		 8	8	its incarnation
 *		16	8	the cluster's number
 *		24	32	its mark
 *		56	8	digest of the bytes before
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/mark_codec.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/bytes.h"
#include "pgraft/marks.h"

#define MARK_BYTES 32
#define CHECKED_BYTES 56

static void put_mark(unsigned char *buffer, const PgraftMark *mark);
static PgraftMark get_mark(const unsigned char *data);

static void
put_mark(unsigned char *buffer, const PgraftMark *mark)
{
	pgraft_put_u64(buffer, mark->term);
	pgraft_put_u64(buffer + 8, mark->index);
	pgraft_put_u64(buffer + 16, mark->entry_term);
	pgraft_put_u64(buffer + 24, mark->digest);
}

static PgraftMark
get_mark(const unsigned char *data)
{
	PgraftMark	mark;

	mark.term = pgraft_get_u64(data);
	mark.index = pgraft_get_u64(data + 8);
	mark.entry_term = pgraft_get_u64(data + 16);
	mark.digest = pgraft_get_u64(data + 24);
	return mark;
}

void
pgraft_mark_message_encode(const PgraftMarkMessage *message, unsigned char *buffer)
{
	pgraft_put_u32(buffer, message->flags);
	put_mark(buffer + 4, &message->own);
	put_mark(buffer + 4 + MARK_BYTES, &message->seen);
	pgraft_put_u64(buffer + 4 + 2 * MARK_BYTES, message->seen_incarnation);
}

bool
pgraft_mark_message_decode(PgraftMarkMessage *message, const unsigned char *data, size_t length)
{
	if (length < PGRAFT_MARK_MESSAGE_BYTES)
		return false;
	message->flags = pgraft_get_u32(data);
	message->own = get_mark(data + 4);
	message->seen = get_mark(data + 4 + MARK_BYTES);
	message->seen_incarnation = pgraft_get_u64(data + 4 + 2 * MARK_BYTES);
	return true;
}

void
pgraft_mark_records_encode(const PgraftMarks *marks, uint64 cluster, unsigned char *buffer)
{
	int			i;

	memset(buffer, 0, PGRAFT_MARK_FILE_BYTES);
	for (i = 0; i < marks->n_peers; i++, buffer += PGRAFT_MARK_RECORD_BYTES)
	{
		const PgraftMarkRecord *record = &marks->peers[i].record;

		pgraft_put_u32(buffer, record->id);
		pgraft_put_u32(buffer + 4, (record->finds_conflict ? 1u : 0u) | (record->reports_conflict ? 2u : 0u));
		pgraft_put_u64(buffer + 8, record->incarnation);
		pgraft_put_u64(buffer + 16, cluster);
		put_mark(buffer + 24, &record->mark);
		pgraft_put_u64(buffer + CHECKED_BYTES, pgraft_digest_bytes(1, buffer, CHECKED_BYTES));
	}
}

void
pgraft_mark_records_decode(PgraftMarks *marks, uint64 cluster, const unsigned char *data, size_t length)
{
	size_t		n = Min(length, PGRAFT_MARK_FILE_BYTES) / PGRAFT_MARK_RECORD_BYTES;

	for (marks->n_peers = 0; n > 0; n--, data += PGRAFT_MARK_RECORD_BYTES)
	{
		PgraftMarkPeer *peer = &marks->peers[marks->n_peers];

		if (pgraft_get_u64(data + 16) != cluster ||
			pgraft_get_u64(data + CHECKED_BYTES) != pgraft_digest_bytes(1, data, CHECKED_BYTES))
			continue;
		memset(peer, 0, sizeof(*peer));
		peer->record.id = pgraft_get_u32(data);
		peer->record.finds_conflict = (pgraft_get_u32(data + 4) & 1) != 0;
		peer->record.reports_conflict = (pgraft_get_u32(data + 4) & 2) != 0;
		peer->record.incarnation = pgraft_get_u64(data + 8);
		peer->record.mark = get_mark(data + 24);
		marks->n_peers++;
	}
}
