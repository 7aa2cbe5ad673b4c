/*-------------------------------------------------------------------------
 *
 * marks.c
 *	  Exchanges marks with the other members, and compares them with the own log.
 *
 * A member judges itself by the mark that another one has seen here.  The last index would not do as a
 * mark, because a leader may truncate the log.  The commit index on disk is only a hint, so the entry is
 * looked up instead: a crash never removes it.
 *
 *	the log has										so
 *	that entry, or a snapshot beyond it				all is well
 *	an older term, no such entry, or another one	this member was rolled back
 *	another one that is committed					there are two histories: a conflict
 *
 * A leader that resumes from a memory snapshot can repeat an index within its term, so terms alone do not
 * tell entries apart.  It must also not send such an entry to anybody.  Therefore a member says nothing else
 * on a new connection until the peer has answered, and the answer precedes all that the peer has to say.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/marks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/bytes.h"
#include "pgraft/marks.h"

#define INTERVAL_MS 100			/* at least, between two marks */
#define REPEAT_MS 200			/* of a question without an answer */

/* What the own log has at the index of a mark. */
typedef enum Comparison
{
	ENTRY_IS_SAME,
	ENTRY_IS_COMPACTED,
	ENTRY_IS_MISSING,			/* or another one is there, uncommitted */
	ENTRY_CONFLICTS
} Comparison;

static Comparison compare(const PgraftMarksInput *input, const PgraftMark *mark, bool reads_disk);
static uint64 digest_entry(const PgraftMarksInput *input, raft_index index, bool reads_disk);
static bool raise_mark(PgraftMark *mark, const PgraftMark *other);
static void forget_ended_conflicts(PgraftMarks *marks, const struct raft *raft);
static bool is_answer(const struct raft *raft, const PgraftMarkMessage *message);
static void record_message(PgraftMarks *marks, PgraftMarkRecord *record, const PgraftMarkMessage *message,
						   Comparison own, Comparison seen);

PgraftMarkPeer *
pgraft_marks_peer(PgraftMarks *marks, const struct raft *raft, raft_id id)
{
	PgraftMarkPeer *peer = marks->peers;
	int			i;

	for (i = 0; i < marks->n_peers; i++)
	{
		if (marks->peers[i].record.id == id)
			return &marks->peers[i];
	}

	/* half of a full table are former members */
	if (marks->n_peers < PGRAFT_MARK_PEERS)
		peer += marks->n_peers++;
	else
		while (raft_config_find(raft_get_config(raft), peer->record.id) != NULL)
			peer++;
	memset(peer, 0, sizeof(*peer));
	peer->record.id = id;
	return peer;
}

void
pgraft_marks_reconnect(PgraftMarks *marks, const struct raft *raft, raft_id id)
{
	PgraftMarkPeer *peer = pgraft_marks_peer(marks, raft, id);

	peer->has_answered = false;
	peer->sent_at = 0;
}

void
pgraft_marks_forget(PgraftMarks *marks, const struct raft *raft, raft_id id)
{
	PgraftMarkPeer *peer = pgraft_marks_peer(marks, raft, id);

	marks->has_new_records |= peer->record.incarnation != 0;
	memset(&peer->record, 0, sizeof(peer->record));
	peer->record.id = id;
	peer->is_rolled_back = false;
}

bool
pgraft_marks_conflict(const PgraftMarkRecord *record, const struct raft *raft)
{
	return (record->finds_conflict || record->reports_conflict) &&
		!raft_membership_ended(raft, record->id, record->incarnation);
}

bool
pgraft_marks_have_conflict(const PgraftMarks *marks)
{
	int			i;

	for (i = 0; i < marks->n_peers; i++)
	{
		if (marks->peers[i].record.finds_conflict || marks->peers[i].record.reports_conflict)
			return true;
	}
	return false;
}

unsigned int
pgraft_marks_receive(PgraftMarks *marks, const PgraftMarksInput *input, raft_id from, raft_u64 incarnation,
					 const PgraftMarkMessage *message)
{
	PgraftMarkPeer *peer = pgraft_marks_peer(marks, input->raft, from);
	bool		answers = is_answer(input->raft, message);
	bool		asks = (message->flags & PGRAFT_MARK_ASKS) != 0;
	Comparison	seen = answers ? compare(input, &message->seen, true) : ENTRY_IS_SAME;
	unsigned int learned = answers && !peer->has_answered ? PGRAFT_MARKS_CLEARED : 0;
	struct raft_status status;
	bool		had_conflict;

	if (incarnation < peer->record.incarnation)
		return 0;
	if (incarnation > peer->record.incarnation)
	{
		pgraft_marks_forget(marks, input->raft, from);
		peer->record.incarnation = incarnation;
	}
	had_conflict = peer->record.finds_conflict || peer->record.reports_conflict;
	record_message(marks, &peer->record, message, compare(input, &message->own, asks || answers), seen);
	peer->is_rolled_back = (message->flags & PGRAFT_MARK_ROLLED_BACK) != 0;
	peer->has_answered |= answers;
	peer->awaits_answer |= asks;
	if (peer->record.finds_conflict || peer->record.reports_conflict)
		return had_conflict ? 0 : PGRAFT_MARKS_NEW_CONFLICT;
	if (had_conflict && peer->has_answered)
		learned |= PGRAFT_MARKS_CLEARED;

	/* without the peer's verdict, a conflict could pass for a mere rollback */
	raft_status(input->raft, &status);
	if (!answers || (seen != ENTRY_IS_MISSING && message->seen.term <= status.term))
		return learned;

	/* what it has taken meanwhile may come from an outdated leader */
	if (raise_mark(&marks->forgotten, &message->seen) && marks->state == PGRAFT_ROLLBACK_NOTICED)
		pgraft_marks_roll_back(marks, input->raft);
	return marks->state == PGRAFT_ROLLBACK_NONE ? learned | PGRAFT_MARKS_BEHIND : learned;
}

/* The uncommitted entries may repeat indexes within their term, and no leader would notice that. */
void
pgraft_marks_roll_back(PgraftMarks *marks, struct raft *raft)
{
	marks->state = PGRAFT_ROLLBACK_NOTICED;
	marks->leader_commit = 0;
	raft_discard_uncommitted(raft);
}

/* Returns whether a message answers this member, and not a question of its predecessor. */
static bool
is_answer(const struct raft *raft, const PgraftMarkMessage *message)
{
	struct raft_status status;

	raft_status(raft, &status);
	return (message->flags & PGRAFT_MARK_ANSWERS) != 0 && message->seen_incarnation == status.incarnation;
}

/*
 * Updates the record of a message's sender.  `own` and `seen` are the results for its two marks.  Only the
 * same entry disproves a conflict, and only at the start of a connection is that comparison complete.
 */
static void
record_message(PgraftMarks *marks, PgraftMarkRecord *record, const PgraftMarkMessage *message,
			   Comparison own, Comparison seen)
{
	bool		reports = (message->flags & PGRAFT_MARK_CONFLICT) != 0;
	bool		is_disproved = own == ENTRY_IS_SAME && (message->flags & PGRAFT_MARK_ASKS) != 0;
	bool		finds = own == ENTRY_CONFLICTS || seen == ENTRY_CONFLICTS ||
		(record->finds_conflict && !is_disproved);

	marks->has_new_records |= finds != record->finds_conflict || reports != record->reports_conflict;
	record->finds_conflict = finds;
	record->reports_conflict = reports;
	if (!finds && !reports)
		marks->has_new_records |= raise_mark(&record->mark, &message->own);
}

/* Compares a mark's entry with the own log.  Without `reads_disk`, only a cached entry has a digest. */
static Comparison
compare(const PgraftMarksInput *input, const PgraftMark *mark, bool reads_disk)
{
	struct raft_status status;
	raft_term	term;
	uint64		digest;

	raft_status(input->raft, &status);
	if (mark->index == 0)
		return ENTRY_IS_COMPACTED;

	/* within one history, a later entry never has an earlier term */
	if (mark->index >= status.commit_index &&
		raft_term_at(input->raft, status.commit_index, &term) == RAFT_OK && mark->entry_term < term)
		return ENTRY_CONFLICTS;
	if (mark->index > status.last_index)
		return ENTRY_IS_MISSING;
	if (raft_term_at(input->raft, mark->index, &term) != RAFT_OK)
		return ENTRY_IS_COMPACTED;
	digest = term == mark->entry_term && mark->digest != 0 ? digest_entry(input, mark->index, reads_disk) : 0;
	if (term == mark->entry_term && (digest == 0 || digest == mark->digest))
		return ENTRY_IS_SAME;
	return mark->index <= status.commit_index ? ENTRY_CONFLICTS : ENTRY_IS_MISSING;
}

/* Returns the digest of an entry, or 0 if that cannot be read. */
static uint64
digest_entry(const PgraftMarksInput *input, raft_index index, bool reads_disk)
{
	struct raft_status status;
	struct raft_entry entry;
	size_t		n_read = 0;

	if (raft_cached_entry(input->raft, index, &entry) != RAFT_OK)
	{
		raft_status(input->raft, &status);
		if (!reads_disk || index < status.first_index || index > status.durable_index ||
			input->log.read_entries(input->log.context, index, 1, 1, &entry, &n_read) != RAFT_OK ||
			n_read == 0)
			return 0;
	}
	return pgraft_digest_bytes((uint64) entry.type + 1, entry.data, entry.length);
}

/* Raises the term and the entry of a mark to those of another.  Returns whether either has changed. */
static bool
raise_mark(PgraftMark *mark, const PgraftMark *other)
{
	raft_term	term = Max(mark->term, other->term);
	bool		changes = term != mark->term || other->index > mark->index;

	if (other->index > mark->index)
		*mark = *other;
	mark->term = term;
	return changes;
}

bool
pgraft_marks_step(PgraftMarks *marks, const PgraftMarksInput *input)
{
	PgraftMark	mark = {0, 0, 0, 0};
	struct raft_status status;

	if (marks->own_at != 0 && input->now < marks->own_at + INTERVAL_MS &&
		marks->state == PGRAFT_ROLLBACK_NONE)
		return false;
	forget_ended_conflicts(marks, input->raft);
	raft_status(input->raft, &status);
	mark.index = Min(status.commit_index, status.durable_index);
	if (mark.index <= marks->own.index || raft_term_at(input->raft, mark.index, &mark.entry_term) != RAFT_OK)
		mark.index = mark.entry_term = 0;
	else
		mark.digest = digest_entry(input, mark.index, marks->own.index == 0);
	mark.term = raft_term_is_durable(input->raft) ? status.term : mark.entry_term;
	if (raise_mark(&marks->own, &mark))
		marks->own_at = input->now;

	if (marks->state == PGRAFT_ROLLBACK_NONE ||
		!(pgraft_passive_has_caught_up(input->raft, marks->leader_commit) ||
		  (marks->state == PGRAFT_ROLLBACK_ACCEPTED && status.own_term_committed)))
		return false;
	marks->state = PGRAFT_ROLLBACK_NONE;
	return true;
}

/* Drops the conflicts with members that were removed, so that they hold up no repair. */
static void
forget_ended_conflicts(PgraftMarks *marks, const struct raft *raft)
{
	int			i;

	for (i = 0; i < marks->n_peers; i++)
	{
		const PgraftMarkRecord *record = &marks->peers[i].record;

		if ((record->finds_conflict || record->reports_conflict) && !pgraft_marks_conflict(record, raft))
			pgraft_marks_forget(marks, raft, record->id);
	}
}

/* A peer that has never sent a mark is asked only once, because its release may not know them. */
bool
pgraft_marks_message(PgraftMarks *marks, const PgraftMarksInput *input, raft_id to,
					 PgraftMarkMessage *message)
{
	PgraftMarkPeer *peer = pgraft_marks_peer(marks, input->raft, to);
	uint32		state = (peer->record.finds_conflict ? PGRAFT_MARK_CONFLICT : 0) |
		(marks->state == PGRAFT_ROLLBACK_NOTICED ? PGRAFT_MARK_ROLLED_BACK : 0);
	bool		has_news = marks->own.term != peer->sent.own.term ||
		marks->own.index != peer->sent.own.index ||
		state != (peer->sent.flags & (PGRAFT_MARK_CONFLICT | PGRAFT_MARK_ROLLED_BACK));
	bool		asks_again = !peer->has_answered && input->now >= peer->sent_at + REPEAT_MS;

	if (peer->sent_at != 0 && !peer->awaits_answer &&
		(peer->record.incarnation == 0 || !(has_news || asks_again)))
		return false;
	message->flags = state | (peer->has_answered ? 0 : PGRAFT_MARK_ASKS) |
		(peer->awaits_answer ? PGRAFT_MARK_ANSWERS : 0);
	message->own = marks->own;
	message->seen = peer->record.mark;
	message->seen_incarnation = peer->record.incarnation;
	peer->awaits_answer = false;
	peer->sent = *message;
	peer->sent_at = Max(input->now, 1);
	return true;
}
