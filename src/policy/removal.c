/*-------------------------------------------------------------------------
 *
 * removal.c
 *	  Decides whether the leader may remove members, or take or give votes.
 *
 * Every change of the voters comes here, unless an operator insists.  It needs one row of each part:
 *
 *	majority	no voter that answers loses its vote, and only available members get one
 *				the available voters are a majority of the new ones, and of those being replaced
 *
 *	commits		the primary, or the member chosen as the next one, stays and is available
 *				each sync set that loses a member keeps enough available ones for a failover
 *
 *	primary		no primary that answers is removed
 *				the cluster is not paused, and an available member may become the primary
 *
 * A member is available if it has answered a heartbeat that was sent after the request arrived, has the log,
 * and is not about to stop.  An answer that merely arrives later may have waited through a pause.
 *
 * The document that counts is the one after the leader's whole log.  If the change is ever committed, so is
 * every entry before it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/removal.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/removal.h"

#include "internal.h"

typedef struct Removal
{
	const PgraftRemovalInput *in;
	const PgraftRemovalCheck *check;
	PgraftHaDocument document;	/* after the whole log */
	const struct raft_config *before;
	struct raft_config after;
	struct raft_status status;
} Removal;

static bool apply_whole_log(Removal *removal);
static PgraftRemovalVerdict judge(const Removal *removal, raft_id *cause);
static bool lacks_successor(const Removal *removal);
static bool takes_live_vote(const Removal *removal);
static raft_id find_unavailable_promotion(const Removal *removal);
static raft_id find_missing_voter(const Removal *removal);
static bool has_majority_now(const Removal *removal);
static raft_id find_only_copy(const Removal *removal);
static raft_id find_needed_report(const Removal *removal, const PgraftHaSyncSet *set);
static bool keeps_its_wal(const Removal *removal, raft_id id);
static bool is_available(const Removal *removal, raft_id id);
static bool has_confirmed(const Removal *removal, raft_id id);
static bool answers(const Removal *removal, raft_id id);
static bool is_removed(const Removal *removal, raft_id id);
static bool has_vote(const struct raft_member *member);

void
pgraft_begin_removal_check(PgraftRemovalCheck *check, const struct raft_status *status, raft_time now)
{
	check->term = status->term;
	check->since = now;
	check->commit_index = status->commit_index;
	check->round = status->round;
}

PgraftRemovalVerdict
pgraft_check_removal(PgraftRemovalCheck *check, const PgraftRemovalInput *input)
{
	Removal		removal;
	PgraftRemovalVerdict verdict;
	raft_id		cause;

	removal.in = input;
	removal.check = check;
	removal.before = raft_get_config(input->raft);
	removal.after = *removal.before;
	raft_status(input->raft, &removal.status);
	if (!removal.status.own_term_committed || removal.before->joint || !raft_config_committed(input->raft))
	{
		check->term = 0;
		return PGRAFT_REMOVAL_UNDECIDED;
	}

	/* the engine refuses an impossible change, and says why */
	if (raft_config_enter_joint(&removal.after, input->changes, (size_t) input->n_changes,
								removal.status.last_index + 1) != RAFT_OK ||
		raft_config_leave_joint(&removal.after) != RAFT_OK)
		return PGRAFT_REMOVAL_ALLOWED;
	if (check->term != removal.status.term)
		pgraft_begin_removal_check(check, &removal.status, input->now);
	if (!apply_whole_log(&removal))
		return PGRAFT_REMOVAL_UNDECIDED;
	verdict = judge(&removal, &cause);
	if (verdict == PGRAFT_REMOVAL_ALLOWED)
		return verdict;

	/* a leader without a majority may be the one that is cut off */
	if (input->now < check->since + input->patience || !has_majority_now(&removal))
		return PGRAFT_REMOVAL_UNDECIDED;
	check->cause = cause;
	return verdict;
}

bool
pgraft_choose_promotion(PgraftRemovalCheck *check, const PgraftRemovalInput *input,
						struct raft_change *change)
{
	struct raft_change due[RAFT_MAX_MEMBERS];
	size_t		n = raft_due_promotions(input->raft, due);
	PgraftRemovalInput one = *input;
	PgraftRemovalVerdict verdict = PGRAFT_REMOVAL_LOSES_MAJORITY;
	bool		is_undecided = false;
	size_t		i;

	one.changes = change;
	one.n_changes = 1;
	for (i = 0; i < n && verdict != PGRAFT_REMOVAL_ALLOWED; i++)
	{
		*change = due[i];
		verdict = pgraft_check_removal(check, &one);
		is_undecided = is_undecided || verdict == PGRAFT_REMOVAL_UNDECIDED;
	}

	/* the next attempt needs new answers */
	if (verdict == PGRAFT_REMOVAL_ALLOWED || !is_undecided)
		check->term = 0;
	return verdict == PGRAFT_REMOVAL_ALLOWED;
}

/*
 * A member learns late of its removal.  Until then it could still propose a sync set that needs its own
 * report, which it will never give.
 */
bool
pgraft_undermines_removal(const struct raft_config *config, const PgraftHaCommand *command)
{
	const struct raft_member *member = raft_config_find(config, command->member);

	return (command->kind == PGRAFT_HA_SYNC_BEGIN || command->kind == PGRAFT_HA_PROMOTED) &&
		(member == NULL || member->role == RAFT_ROLE_NONE);
}

/* Fills in the document.  Returns false if an entry has left the cache, and must first be applied. */
static bool
apply_whole_log(Removal *removal)
{
	PgraftHaDocument *document = &removal->document;
	raft_index	index;

	*document = *removal->in->document;
	for (index = removal->status.applied_index + 1; index <= removal->status.last_index; index++)
	{
		struct raft_entry entry;
		PgraftHaCommand command;
		const char *why;

		if (raft_cached_entry(removal->in->raft, index, &entry) != RAFT_OK)
			return false;
		if (entry.type != RAFT_ENTRY_NORMAL || !removal->in->read_command(&entry, &command))
			continue;
		(void) pgraft_ha_document_apply(document, &command, &why);
	}
	return true;
}

/* Applies the table above.  Returns the gravest objection, and the member that it is about. */
static PgraftRemovalVerdict
judge(const Removal *removal, raft_id *cause)
{
	raft_id		promoted = find_unavailable_promotion(removal);

	*cause = find_only_copy(removal);
	if (*cause != 0)
		return PGRAFT_REMOVAL_LOSES_COMMITS;
	*cause = find_missing_voter(removal);
	if (*cause != 0 && promoted != 0)
		*cause = promoted;
	if (*cause != 0 && (promoted != 0 || takes_live_vote(removal)))
		return PGRAFT_REMOVAL_LOSES_MAJORITY;
	*cause = removal->document.primary;
	return lacks_successor(removal) ? PGRAFT_REMOVAL_LOSES_PRIMARY : PGRAFT_REMOVAL_ALLOWED;
}

/* Returns whether a working primary is removed, and no other member would take over by itself. */
static bool
lacks_successor(const Removal *removal)
{
	const PgraftHaDocument *document = &removal->document;
	int			i;

	if (!is_removed(removal, document->primary) || !answers(removal, document->primary))
		return false;
	for (i = 0; i < document->n_members && !document->paused; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (keeps_its_wal(removal, member->id) && (member->role_flags & PGRAFT_HA_NEVER_PRIMARY) == 0 &&
			pgraft_ha_may_lead(document, member))
			return false;
	}
	return true;
}

/* Returns whether a voter that answers loses its vote.  Removing a dead one never weakens the majority. */
static bool
takes_live_vote(const Removal *removal)
{
	int			i;

	for (i = 0; i < removal->before->n_members; i++)
	{
		const struct raft_member *member = &removal->before->members[i];

		if (has_vote(member) && !has_vote(raft_config_find(&removal->after, member->id)) &&
			answers(removal, member->id))
			return true;
	}
	return false;
}

/* Returns a member that gets a vote and is not available, or 0.  Any other one strengthens the majority. */
static raft_id
find_unavailable_promotion(const Removal *removal)
{
	int			i;

	for (i = 0; i < removal->after.n_members; i++)
	{
		const struct raft_member *member = &removal->after.members[i];

		if (has_vote(member) && !has_vote(raft_config_find(removal->before, member->id)) &&
			!is_available(removal, member->id))
			return member->id;
	}
	return 0;
}

/*
 * Returns 0 if the available voters are a majority after the change, and otherwise one of the others.  A
 * voter that is being replaced counts as it did before its removal, unless the change removes its successor.
 */
static raft_id
find_missing_voter(const Removal *removal)
{
	const PgraftHaDocument *document = &removal->document;
	raft_id		missing = 0;
	int			margin = 0;
	int			i;

	for (i = 0; i < document->n_replacements; i++)
	{
		const PgraftHaReplacement *record = &document->replacements[i];

		if (pgraft_ha_is_missing_voter(document, &removal->after, record) && !is_removed(removal, record->id))
		{
			missing = record->id;
			margin--;
		}
	}
	for (i = 0; i < removal->after.n_members; i++)
	{
		const struct raft_member *member = &removal->after.members[i];

		if (has_vote(member) && is_available(removal, member->id))
			margin++;
		else if (has_vote(member))
		{
			missing = member->id;
			margin--;
		}
	}
	return margin > 0 ? 0 : missing;
}

/* Returns whether a majority of the present voters has answered since the check began. */
static bool
has_majority_now(const Removal *removal)
{
	int			votes[RAFT_MAX_MEMBERS];
	int			i;

	for (i = 0; i < removal->before->n_members; i++)
		votes[i] = has_confirmed(removal, removal->before->members[i].id) ? RAFT_VOTE_YES : RAFT_VOTE_NO;
	return raft_vote_result(removal->before, votes) == RAFT_VOTE_WON;
}

/* Returns a member to be removed that may have acknowledged commits which no available one has, or 0. */
static raft_id
find_only_copy(const Removal *removal)
{
	const PgraftHaDocument *document = &removal->document;
	raft_id		needed;

	if (keeps_its_wal(removal, document->primary != 0 ? document->primary : document->force_target))
		return 0;
	needed = find_needed_report(removal, &document->sync);
	return needed != 0 ? needed : find_needed_report(removal, &document->next_sync);
}

/* Returns a member to be removed without which too few of this sync set could report, or 0. */
static raft_id
find_needed_report(const Removal *removal, const PgraftHaSyncSet *set)
{
	raft_id		removed = 0;
	int			reports = 0;
	int			i;

	for (i = 0; i < set->n; i++)
	{
		if (is_removed(removal, set->members[i]))
			removed = set->members[i];
		reports += keeps_its_wal(removal, set->members[i]);
	}
	return reports >= set->n - set->k ? 0 : removed;
}

/* Returns whether this data member stays, is available, and still has the WAL that it has confirmed. */
static bool
keeps_its_wal(const Removal *removal, raft_id id)
{
	const PgraftHaMember *member = pgraft_ha_known_member(&removal->document, id);
	const struct raft_member *staying = raft_config_find(&removal->after, id);

	return member != NULL && staying != NULL && staying->incarnation == member->incarnation &&
		is_available(removal, id) && member->problems.values[PGRAFT_CODE_LOST_WAL] == 0 &&
		member->problems.values[PGRAFT_CODE_RESTORING] == 0;
}

/* Returns whether the cluster can rely on the member.  One whose disk hangs still answers heartbeats. */
static bool
is_available(const Removal *removal, raft_id id)
{
	const PgraftHaMember *member = pgraft_ha_known_member(&removal->document, id);

	return has_confirmed(removal, id) && !pgraft_ha_is_about_to_stop(member) &&
		(member == NULL || member->fault != PGRAFT_HA_CAUSE_DISK_HANGS);
}

/* Returns whether the member has answered since the check began, and has what was committed then. */
static bool
has_confirmed(const Removal *removal, raft_id id)
{
	struct raft_peer_status peer;

	return id == removal->status.id ||
		(answers(removal, id) && raft_peer_status(removal->in->raft, id, &peer) == RAFT_OK &&
		 peer.acked_round > removal->check->round && peer.match_index >= removal->check->commit_index);
}

/* Returns whether the member is the leader, or has answered it within the election timeout. */
static bool
answers(const Removal *removal, raft_id id)
{
	struct raft_peer_status peer;

	return id == removal->status.id ||
		(raft_peer_status(removal->in->raft, id, &peer) == RAFT_OK && peer.connected &&
		 removal->in->now < peer.last_contact + removal->in->election_timeout);
}

static bool
is_removed(const Removal *removal, raft_id id)
{
	return raft_config_find(removal->before, id) != NULL && raft_config_find(&removal->after, id) == NULL;
}

/* Returns whether the member, which may be NULL, is a voter or a witness. */
static bool
has_vote(const struct raft_member *member)
{
	return member != NULL && (member->role == RAFT_VOTER || member->role == RAFT_WITNESS);
}
