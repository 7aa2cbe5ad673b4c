/*-------------------------------------------------------------------------
 *
 * lag.c
 *	  When the leader's log grew, and by how many bytes.  That shows how far behind a
 *	  member is.
 *
 * Called by publish.c, once per turn; nothing here outlives a term of the leader.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/lag.h"

#include "internal.h"

/* A position is an index of the log, and the bytes are those of the proposed commands. */
static PgraftLagSamples samples;
static raft_term sampled_term = 0;

void
pgraft_lag_sample(PgraftNode *node, const struct raft_status *status, uint64 bytes)
{
	if (status->state != RAFT_LEADER || status->term != sampled_term)
		samples.n = 0;
	sampled_term = status->term;
	if (status->state == RAFT_LEADER)
		pgraft_lag_add_sample(&samples, status->last_index, node->now, bytes);
}

void
pgraft_lag_of(raft_index index, int64 *bytes, raft_time *since)
{
	int			first = pgraft_lag_first_beyond(&samples, index);

	*bytes = first > 0 ? (int64) (samples.of[samples.n - 1].bytes - samples.of[first - 1].bytes) : -1;
	*since = first > 0 && first < samples.n ? samples.of[first].at : 0;
}
