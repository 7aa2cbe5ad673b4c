/*-------------------------------------------------------------------------
 *
 * permanent_slots.c
 *	  Decides where the copy of a permanent physical slot stands, and how much WAL the slot's reader
 *	  gets in mode async.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/permanent_slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/slot_policy.h"

static bool may_retain(const PgraftCopyInput *input, uint64 lsn);

/*
 * A copy takes the primary's position even if this server lacks the WAL there.  A later position would
 * let a reader that has no files of its own skip WAL without an error.
 *
 * A copy is ahead if a reader has used it here, or while a start replays old records.  It then goes back
 * only to WAL that this server can retain.
 */
uint64
pgraft_choose_copy_position(const PgraftCopyInput *input)
{
	bool		can_stay = may_retain(input, input->own) && input->own <= input->end;

	if (!may_retain(input, input->recorded))
		return can_stay ? input->own : 0;
	return can_stay && input->own > input->recorded && !input->has_wal ? input->own : input->recorded;
}

/* Returns whether a position is within the limit.  It counts whole segments, as a checkpoint does. */
static bool
may_retain(const PgraftCopyInput *input, uint64 lsn)
{
	return lsn != 0 &&
		(lsn >= input->end ||
		 input->end / input->segment_size - lsn / input->segment_size <= input->limit / input->segment_size);
}

/*
 * A failover chooses among the candidates that report, so it can choose any of them, but none that is more
 * than maximum_lag behind the recorded position.  That also bounds what a candidate that is down holds back.
 */
uint64
pgraft_lasting_wal(const PgraftHaDocument *document, const uint64 *flushed, uint64 page_size)
{
	uint64		required = 0;
	uint64		least = PGRAFT_ALL_WAL;
	int			i;

	if (document->primary_lsn > document->maximum_lag)
		required = (document->primary_lsn - document->maximum_lag) / page_size * page_size;
	for (i = 0; i < document->n_members; i++)
	{
		if (document->members[i].id == document->primary ||
			!pgraft_ha_may_lead(document, &document->members[i]))
			continue;
		if (flushed[i] < least)
			least = flushed[i];
	}
	return least > required ? least : required;
}
