/*-------------------------------------------------------------------------
 *
 * mark_file.c
 *	  Keeps the other members' marks in the file "marks".
 *
 * The file is overwritten in place and flushed by a thread, at most once a second, because the disk may hang.
 * A record that is old or lost does no harm: it only notices fewer rollbacks.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/mark_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

#define INTERVAL_MS 1000

static void begin_write(PgraftNode *node);

static unsigned char contents[PGRAFT_MARK_FILE_BYTES];
static PgraftLazyFile file = {.name = PGRAFT_FILE_MARKS, .contents = contents, .fd = -1};
static raft_time written_at = 0;

void
pgraft_mark_file_open(PgraftNode *node)
{
	unsigned char data[PGRAFT_MARK_FILE_BYTES];
	size_t		length = pgraft_lazy_file_open(&file, data, sizeof(data));

	pgraft_mark_records_decode(&node->marks, node->identity.cluster_uid, data, length);
	written_at = 0;
}

void
pgraft_mark_file_step(PgraftNode *node)
{
	if (node->now >= written_at + INTERVAL_MS && pgraft_lazy_file_finish(&file, 0) &&
		(node->marks.has_new_records || file.error != 0))
		begin_write(node);
}

void
pgraft_mark_file_close(PgraftNode *node)
{
	if (file.fd < 0)
		return;
	if (pgraft_lazy_file_finish(&file, node->disk_stalled ? 0 : PGRAFT_LAZY_FILE_SECONDS) &&
		node->marks.has_new_records)
	{
		begin_write(node);
		(void) pgraft_lazy_file_finish(&file, PGRAFT_LAZY_FILE_SECONDS);
	}
	pgraft_lazy_file_close(&file);
}

static void
begin_write(PgraftNode *node)
{
	written_at = node->now;
	pgraft_mark_records_encode(&node->marks, node->identity.cluster_uid, contents);
	node->marks.has_new_records = !pgraft_lazy_file_write(&file, sizeof(contents));
}
