/*-------------------------------------------------------------------------
 *
 * log_read.c
 *	  Reads entries of this member's log for the engine, the marks, and a session (src/sql/log.c).
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/log_read.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

#define LOG_READ_MAX_BYTES (4 * 1024 * 1024)
#define LOG_READ_CHUNK 64		/* entries per read */

static bool collect_log(PgraftNode *node, PgraftSlot *slot, uint64 first, uint64 last);

/* Takes the node as its context, because the storage opens after the engine. */
int
pgraft_read_entries_callback(void *context, raft_index first, size_t max_entries,
							 size_t max_bytes, struct raft_entry *entries, size_t *n_read)
{
	PgraftNode *node = context;

	if (node->storage == NULL)
		return RAFT_E_IO;
	return pgraft_storage_read_entries(node->storage, first, max_entries, max_bytes,
									   entries, n_read);
}

/* Entries argument..argument2 as far as they are applied and durable here. */
void
pgraft_log_read_step(PgraftNode *node, PgraftOperation *op)
{
	PgraftSlot *slot = pgraft_operation_slot(op);
	struct raft_status status;
	uint64		last = op->argument2;

	raft_status(node->raft, &status);
	if (last > status.applied_index)
		last = status.applied_index;
	if (op->argument < status.first_index && op->argument <= last)
	{
		char		detail[128];

		snprintf(detail, sizeof(detail), "The log of this member begins with entry %lu.",
				 status.first_index);
		pgraft_operation_answer(node, op, PGRAFT_RESULT_COMPACTED, detail);
		return;
	}
	if (last > status.durable_index)
	{
		/* others made a majority; our own disk will have it in a moment */
		op->retry_at = node->now + 1;
		return;
	}
	if (!collect_log(node, slot, op->argument, last))
		return;					/* a job is on its way to be completed */
	op->index = last;
	pgraft_operation_answer(node, op, slot->result, slot->detail);
}

static bool
collect_log(PgraftNode *node, PgraftSlot *slot, uint64 first, uint64 last)
{
	struct raft_entry entries[LOG_READ_CHUNK];
	StringInfoData buffer;

	slot->result = PGRAFT_RESULT_OK;
	slot->detail[0] = '\0';
	initStringInfo(&buffer);
	while (first <= last && buffer.len < LOG_READ_MAX_BYTES)
	{
		size_t		n_read = 0;
		size_t		i;

		if (pgraft_storage_read_entries(node->storage, first,
										Min(last - first + 1, LOG_READ_CHUNK),
										LOG_READ_MAX_BYTES, entries, &n_read) != RAFT_OK ||
			n_read == 0)
		{
			slot->result = PGRAFT_RESULT_FAILED;
			snprintf(slot->detail, sizeof(slot->detail),
					 "Log entry %lu could not be read.", first);
			break;
		}
		for (i = 0; i < n_read; i++)
		{
			PgraftLogReadRecord record;
			static const char zeros[8] = {0};

			memset(&record, 0, sizeof(record));
			record.index = entries[i].index;
			record.term = entries[i].term;
			record.type = entries[i].type;
			record.length = (uint32) entries[i].length;
			appendBinaryStringInfo(&buffer, (char *) &record, sizeof(record));
			if (record.length > 0)
				appendBinaryStringInfo(&buffer, (const char *) entries[i].data, record.length);
			appendBinaryStringInfo(&buffer, zeros, (int) (-(int64) record.length & 7));
		}
		first += n_read;
	}
	if (slot->result == PGRAFT_RESULT_OK && buffer.len > 0)
	{
		slot->reply = dsa_allocate_extended(pgraft_dsa(), buffer.len, DSA_ALLOC_NO_OOM);
		if (DsaPointerIsValid(slot->reply))
		{
			memcpy(dsa_get_address(pgraft_dsa(), slot->reply), buffer.data, buffer.len);
			slot->reply_length = (uint32) buffer.len;
		}
		else
		{
			slot->result = PGRAFT_RESULT_FAILED;
			snprintf(slot->detail, sizeof(slot->detail), "Out of shared memory.");
		}
	}
	pfree(buffer.data);
	return true;
}
