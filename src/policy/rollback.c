/*-------------------------------------------------------------------------
 *
 * rollback.c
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
 *	  src/policy/rollback.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/marks.h"

#include "internal.h"

static const PgraftMarkPeer *find_peer(const PgraftMarks *marks, raft_id id);
static bool hears_better_candidate(const PgraftMarks *marks, const struct raft *raft);
static bool is_one_of_two(const struct raft *raft);

/* The uncommitted entries may repeat indexes within their term, and no leader would notice that. */
void
pgraft_marks_roll_back(PgraftMarks *marks, struct raft *raft)
{
	marks->state = PGRAFT_ROLLBACK_NOTICED;
	marks->leader_commit = 0;
	raft_discard_uncommitted(raft);
}

bool
pgraft_marks_may_send(const PgraftMarks *marks, const struct raft *raft, raft_id to,
					  const struct raft_message *message)
{
	const PgraftMarkPeer *peer = find_peer(marks, to);

	if (peer != NULL && peer->record.incarnation != 0 &&
		(!peer->has_answered || pgraft_marks_conflict(&peer->record, raft)))
		return false;
	if (message == NULL || marks->state == PGRAFT_ROLLBACK_NONE)
		return true;
	if (marks->state == PGRAFT_ROLLBACK_NOTICED)
		return !pgraft_is_from_leader(message) && !pgraft_passive_ignores(raft, message->from, message);
	return (message->type != RAFT_MSG_PREVOTE && message->type != RAFT_MSG_VOTE) ||
		!hears_better_candidate(marks, raft);
}

/* A leader of a term that this member has forgotten to have left could commit with its help. */
bool
pgraft_marks_may_receive(PgraftMarks *marks, const struct raft *raft, raft_id from,
						 const struct raft_message *message)
{
	const PgraftMarkPeer *peer = find_peer(marks, from);

	if (peer != NULL && pgraft_marks_conflict(&peer->record, raft))
		return false;
	if (message == NULL || marks->state == PGRAFT_ROLLBACK_NONE)
		return true;
	if (marks->state == PGRAFT_ROLLBACK_NOTICED &&
		(pgraft_passive_ignores(raft, message->to, message) ||
		 (pgraft_is_from_leader(message) && message->term < marks->forgotten_term)))
		return false;
	marks->leader_commit = pgraft_passive_hear_commit(marks->leader_commit, message);
	return true;
}

/* Returns the entry of a peer, or NULL. */
static const PgraftMarkPeer *
find_peer(const PgraftMarks *marks, raft_id id)
{
	int			i;

	for (i = 0; i < marks->n_peers; i++)
	{
		if (marks->peers[i].record.id == id)
			return &marks->peers[i];
	}
	return NULL;
}

bool
pgraft_is_from_leader(const struct raft_message *message)
{
	return message->type == RAFT_MSG_APPEND || message->type == RAFT_MSG_HEARTBEAT ||
		message->type == RAFT_MSG_SNAPSHOT;
}

/* Returns whether a connected voter that may stand for election has committed entries that this member lacks. */
static bool
hears_better_candidate(const PgraftMarks *marks, const struct raft *raft)
{
	struct raft_status status;
	int			i;

	raft_status(raft, &status);
	for (i = 0; i < marks->n_peers; i++)
	{
		const PgraftMarkPeer *peer = &marks->peers[i];
		const struct raft_member *member = raft_config_find(raft_get_config(raft), peer->record.id);

		if (peer->has_answered && !peer->is_rolled_back && peer->record.mark.index > status.last_index &&
			member != NULL && pgraft_policy_votes(member) && !pgraft_marks_conflict(&peer->record, raft))
			return true;
	}
	return false;
}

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

/*
 * A server from a disk snapshot stays sealed until it has a current document, so its WAL is merely short.
 * A primary may have been resumed from a memory snapshot before that start, and have written WAL then.
 */
bool
pgraft_rollback_forks_wal(const PgraftHaDocument *document, uint32 id, bool has_acted)
{
	return has_acted || document->primary == id;
}
