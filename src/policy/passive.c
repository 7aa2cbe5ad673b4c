/*-------------------------------------------------------------------------
 *
 * passive.c
 *	  Decides what a member may do while it may have forgotten votes and acknowledged entries.
 *
 * Such a member is *passive*: it follows a leader, but neither votes nor stands for election.  That ends when
 * it has all that the leader has committed, an entry of the leader's own term included.  What it had
 * acknowledged to earlier leaders is among that.  Of two voters, the other one has all that was ever
 * committed, so the passive one may vote for it.
 *
 * The rule serves a member that was rolled back (marks.c), and one whose directory was moved or copied
 * (src/worker/moved.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/passive.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/marks.h"

static bool is_one_of_two(const struct raft *raft);

bool
pgraft_passive_ignores(const struct raft *raft, raft_id self, const struct raft_message *message)
{
	switch (message->type)
	{
		case RAFT_MSG_PREVOTE:
		case RAFT_MSG_VOTE:
			return message->from == self || !is_one_of_two(raft);
		case RAFT_MSG_PREVOTE_REPLY:
		case RAFT_MSG_VOTE_REPLY:
			return message->from != self || !is_one_of_two(raft);
		case RAFT_MSG_TIMEOUT_NOW:
			return true;
		default:
			return false;
	}
}

/* Returns whether the cluster has two voters. */
static bool
is_one_of_two(const struct raft *raft)
{
	const struct raft_config *config = raft_get_config(raft);
	int			voters = 0;
	int			i;

	for (i = 0; i < config->n_members; i++)
		voters += config->members[i].role == RAFT_VOTER;
	return !config->joint && voters == 2;
}

raft_index
pgraft_passive_hear_commit(raft_index commit, const struct raft_message *message)
{
	return message->type == RAFT_MSG_APPEND || message->type == RAFT_MSG_HEARTBEAT ?
		Max(commit, message->commit) : commit;
}

bool
pgraft_passive_has_caught_up(const struct raft *raft, raft_index leader_commit)
{
	struct raft_status status;
	raft_term	term;

	raft_status(raft, &status);
	return status.leader != 0 && status.leader != status.id && leader_commit != 0 &&
		Min(status.commit_index, status.durable_index) >= leader_commit &&
		raft_term_at(raft, status.commit_index, &term) == RAFT_OK && term == status.term;
}
