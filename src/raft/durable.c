/*-------------------------------------------------------------------------
 *
 * durable.c
 *	  What the host has not yet made durable, and whether its disk has stalled.
 *
 * Each batch that must be flushed has a write epoch, and the host reports each epoch that is
 * durable (update.c).  So the engine knows by itself how long its oldest write has waited.
 *
 * A stalled disk does not delay heartbeats, and a majority of other disks still commits.
 * But a leader in that state is of little use: it cannot be part of a majority, and whoever
 * needs old entries or a snapshot from it has to wait.  So a leader whose oldest write has
 * waited for longer than T hands over to a voter that keeps up, and retries every 2 T
 * (transfer.c).  A follower in that state does not campaign: it could not make a term or its
 * own vote durable, and would only disturb those who can.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/raft/durable.c
 *
 *-------------------------------------------------------------------------
 */
#include "internal.h"

/* When the oldest batch that waits for a flush was handed over; 0 = none waits. */
raft_time
raft_disk_waiting_since(const struct raft *raft)
{
	size_t		i;

	for (i = 0; i < raft->epochs_count; i++)
	{
		const struct raft_epoch *epoch =
			&raft->epochs[(raft->epochs_first + i) % raft->epochs_size];

		if (epoch->must_sync)
			return epoch->begun;
	}
	return 0;
}

int
raft_disk_is_stalled(const struct raft *raft)
{
	raft_time	since = raft_disk_waiting_since(raft);

	return since != 0 && raft->now - since > raft->params.election_timeout_ms;
}

/* Entries from `from` on were cut off the log. */
void
raft_forget_undurable(struct raft *raft, raft_index from)
{
	size_t		i;

	for (i = 0; i < raft->epochs_count; i++)
	{
		struct raft_epoch *epoch =
			&raft->epochs[(raft->epochs_first + i) % raft->epochs_size];

		if (epoch->last >= from)
			epoch->last = from - 1;
	}
	if (raft->durable >= from)
		raft->durable = from - 1;
	if (raft->written >= from)
	{
		raft->written = from - 1;
		if (raft->truncate_from == 0 || from < raft->truncate_from)
			raft->truncate_from = from;
	}
	if (raft->log.evictable >= from)
		raft->log.evictable = from - 1;
}

/* Is the current term or vote still on its way to the disk? */
int
raft_state_undurable(const struct raft *raft)
{
	return raft->hard_state_dirty || raft->hard_state_epoch != 0;
}

int
raft_term_is_durable(const struct raft *raft)
{
	return !raft_state_undurable(raft);
}
