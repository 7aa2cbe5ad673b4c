/*-------------------------------------------------------------------------
 *
 * removal.c
 *	  Decides whether the leader may remove members, or take their votes.
 *
 * A change needs one row of each part:
 *
 *	majority	no voter that answers loses its vote
 *				the available voters are a majority of the new configuration
 *
 *	commits		the primary, or the member chosen as the next one, stays and is available
 *				each sync set that loses a member keeps enough available ones for a failover
 *
 *	primary		no primary that answers is removed
 *				the cluster is not paused, and an available member may become the primary
 *
 * A member is available if it has answered since the request arrived, has the log, and is not about to stop.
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
	const struct raft_config *before;
	struct raft_config after;
	struct raft_status status;
} Removal;

static PgraftRemovalVerdict judge(const Removal *removal, raft_id *cause);
static bool lacks_successor(const Removal *removal);
static bool takes_live_vote(const Removal *removal);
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
	{
		check->term = removal.status.term;
		check->since = input->now;
		check->commit_index = removal.status.commit_index;
		check->last_index = removal.status.last_index;
	}

	/* the log may have a turn or a sync set that the document still lacks */
	if (removal.status.applied_index < (takes_live_vote(&removal) ? check->last_index : check->commit_index))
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

/* Applies the table above.  Returns the gravest objection, and the member that it is about. */
static PgraftRemovalVerdict
judge(const Removal *removal, raft_id *cause)
{
	*cause = find_only_copy(removal);
	if (*cause != 0)
		return PGRAFT_REMOVAL_LOSES_COMMITS;
	*cause = find_missing_voter(removal);
	if (*cause != 0 && takes_live_vote(removal))
		return PGRAFT_REMOVAL_LOSES_MAJORITY;
	*cause = removal->in->document->primary;
	return lacks_successor(removal) ? PGRAFT_REMOVAL_LOSES_PRIMARY : PGRAFT_REMOVAL_ALLOWED;
}

/* Returns whether a working primary is removed, and no other member would take over by itself. */
static bool
lacks_successor(const Removal *removal)
{
	const PgraftHaDocument *document = removal->in->document;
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

/* Returns 0 if the available voters are a majority after the change, and otherwise one of the others. */
static raft_id
find_missing_voter(const Removal *removal)
{
	int			votes[RAFT_MAX_MEMBERS];
	raft_id		missing = 0;
	int			i;

	for (i = 0; i < removal->after.n_members; i++)
	{
		const struct raft_member *member = &removal->after.members[i];

		votes[i] = is_available(removal, member->id) ? RAFT_VOTE_YES : RAFT_VOTE_NO;
		if (votes[i] == RAFT_VOTE_NO && has_vote(member))
			missing = member->id;
	}
	return raft_vote_result(&removal->after, votes) == RAFT_VOTE_WON ? 0 : missing;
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
	const PgraftHaDocument *document = removal->in->document;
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
	const PgraftHaMember *member = pgraft_ha_known_member(removal->in->document, id);
	const struct raft_member *staying = raft_config_find(&removal->after, id);

	return member != NULL && staying != NULL && staying->incarnation == member->incarnation &&
		is_available(removal, id) && member->problems.values[PGRAFT_CODE_LOST_WAL] == 0 &&
		member->problems.values[PGRAFT_CODE_RESTORING] == 0;
}

/* Returns whether the cluster can rely on the member.  One whose disk hangs still answers heartbeats. */
static bool
is_available(const Removal *removal, raft_id id)
{
	const PgraftHaMember *member = pgraft_ha_known_member(removal->in->document, id);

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
		 peer.last_contact >= removal->check->since && peer.match_index >= removal->check->commit_index);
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
