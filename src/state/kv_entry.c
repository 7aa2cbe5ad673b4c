/*-------------------------------------------------------------------------
 *
 * kv_entry.c
 *	  Reads the bytes of an entry of the key-value store from its chain of blocks.
 *
 * Any process may call these functions while it holds the store's lock.  This file also has
 * the two addresses through which a block is found.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_entry.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/bytes.h"

#include "kv_internal.h"

KvRoot	   *pgraft_kv_root = NULL;
KvBlock    *pgraft_kv_overflow = NULL;

bool
pgraft_kv_next_piece(KvPiece *piece)
{
	const KvMore *more;

	if (piece->next == 0)
		return false;
	more = &pgraft_kv_block(piece->next)->more;
	piece->bytes = more->bytes;
	piece->length = KV_MORE_BYTES;
	piece->next = more->next;
	return true;
}

void
pgraft_kv_copy(const KvNode *node, uint32 offset, char *to, uint32 length)
{
	KvPiece		piece = pgraft_kv_first_piece(node);

	while (length > 0)
	{
		if (offset >= piece.length)
			offset -= piece.length;
		else
		{
			uint32		n = Min(length, piece.length - offset);

			memcpy(to, piece.bytes + offset, n);
			to += n;
			length -= n;
			offset = 0;
		}
		if (length > 0 && !pgraft_kv_next_piece(&piece))
			break;
	}
}

void
pgraft_kv_describe(const KvNode *node, PgraftKvRecord *record)
{
	unsigned char lease[PGRAFT_KV_LEASE_BYTES] = {0};

	if (node->has_lease)
		pgraft_kv_copy(node, node->key_length + node->value_length, (char *) lease, sizeof(lease));
	memset(record, 0, sizeof(*record));
	record->key_length = node->key_length;
	record->value_length = node->value_length;
	record->create_revision = node->create_revision;
	record->mod_revision = node->has_deadline ? 0 : node->mod_revision;
	record->version = node->version;
	record->lease = node->has_lease ? pgraft_get_u64(lease) : 0;
}
