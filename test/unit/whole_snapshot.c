/*-------------------------------------------------------------------------
 *
 * whole_snapshot.c
 *	  Reads the newest snapshot of a storage in one call; see whole_snapshot.h.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/whole_snapshot.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "../../src/storage/internal.h"

#include "whole_snapshot.h"

PgraftErrorCode
read_whole_snapshot(PgraftStorage *storage, struct raft_snapshot_meta *meta,
					int (*consume) (void *arg, const unsigned char *data, size_t length), void *arg,
					PgraftError *error)
{
	PgraftSnapshotReader *reader;
	raft_index	index;
	PgraftErrorCode code = pgraft_storage_open_snapshot(storage, &index, &reader, error);
	size_t		block;

	if (code != PGRAFT_OK)
		return code;
	*meta = *reader->meta;
	for (block = 0; code == PGRAFT_OK; block++)
	{
		const unsigned char *data;
		size_t		length;

		code = pgraft_snapshot_read_block(storage->io, reader, block, &data, &length, error);
		if (code != PGRAFT_OK || length == 0)
			break;
		if (consume(arg, data, length) != 0)
			code = pgraft_error(error, PGRAFT_ERR_CORRUPT, "snapshot %lu was refused by its reader", index);
	}
	pgraft_snapshot_close(storage->io, reader);
	return code;
}
