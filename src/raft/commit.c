/*-------------------------------------------------------------------------
 *
 * commit.c
 *	  The commit index, and the rule by which a leader advances it (diss. 3.6.2, fig. 3.1).
 *
 * A leader counts its own log only as far as it is durable.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/raft/commit.c
 *
 *-------------------------------------------------------------------------
 */
#include "internal.h"

/* fig. 3.1: counting works for entries of the leader's own term only */
void
raft_maybe_commit(struct raft *raft)
{
	raft_index	acked[RAFT_MAX_MEMBERS];
	raft_index	index;
	raft_term	term;
	int			i;

	if (raft->state != RAFT_LEADER)
		return;
	for (i = 0; i < raft->config.n_members; i++)
		acked[i] = raft->config.members[i].id == raft->params.id ?
			raft->durable : raft->peers[i].match;
	index = raft_quorum_index(&raft->config, acked);
	if (index <= raft->commit)
		return;
	if (raft_log_term(&raft->log, index, &term) != RAFT_OK || term != raft->term)
		return;
	raft_set_commit(raft, index);
	raft_config_committed_event(raft);
}

void
raft_set_commit(struct raft *raft, raft_index index)
{
	if (index <= raft->commit)
		return;
	RAFT_ASSERT(raft, index <= raft->log.last);
	raft->commit = index;
	raft->commit_dirty = 1;
	if (raft->config.index <= index)
		raft_check_own_membership(raft);
}
