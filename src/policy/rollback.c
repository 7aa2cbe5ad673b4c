/*-------------------------------------------------------------------------
 *
 * rollback.c
 *	  Decides which messages may pass between two members, by what their marks have shown.
 *
 * Nothing is sent before the marks are compared, and nothing passes between different histories.  A member
 * that was rolled back is passive (passive.c).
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
static bool is_outdated(const PgraftMarks *marks, const PgraftMarkPeer *leader, raft_term term);
static bool hears_better_candidate(const PgraftMarks *marks, const struct raft *raft);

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
		return !raft_is_leader_message(message->type) &&
			!pgraft_passive_ignores(raft, message->from, message);
	return (message->type != RAFT_MSG_PREVOTE && message->type != RAFT_MSG_VOTE) ||
		!hears_better_candidate(marks, raft);
}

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
		 (raft_is_leader_message(message->type) && is_outdated(marks, peer, message->term))))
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

/*
 * Returns whether a leader is behind what this member has forgotten.  One of an earlier term could commit
 * with its help.  One with fewer committed entries may have been rolled back too, and reuses indexes.
 */
static bool
is_outdated(const PgraftMarks *marks, const PgraftMarkPeer *leader, raft_term term)
{
	return term < marks->forgotten.term ||
		(term == marks->forgotten.term && leader != NULL && leader->record.incarnation != 0 &&
		 leader->record.mark.index < marks->forgotten.index);
}

/* Returns whether a connected voter that is not passive has committed entries that this member lacks. */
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
