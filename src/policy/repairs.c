/*-------------------------------------------------------------------------
 *
 * repairs.c
 *	  Decides when a member may be repaired automatically, and how.
 *
 * A repair in place takes the member's vote and its copy of the data away, perhaps for hours.  For each of
 * the two, the leader finds out whether the others can spare it:
 *
 *	vote and copy					the member has room		it has none
 *	both can be spared now			IN_PLACE				IN_PLACE
 *	one can be spared later			KEEPS_VOTE, KEEPS_COPY	the same, with more patience
 *	otherwise						BESIDE					NO_ROOM
 *
 * "Later" is when the members are back that are being repaired, or have been away only briefly.  A repairer
 * proves that it is alive by a message every few seconds, so a dead one soon stops being awaited.
 *
 * A member without room deletes its data before it has a new copy.  So it also gets KEEPS_COPY while too few
 * other standbys have its WAL, and one of them can still get it.  Health messages carry those positions.
 * If it has the last copy of its site, it also lets a repair at a third site finish.
 *
 * A turn that was granted is not withdrawn, because the server may be stopping already.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/repairs.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

#define REQUEST_MS 3000			/* a repairer asks again within that time */
#define CONNECTED_MS 2000		/* a server that cannot start answers for less */
#define POSITION_DELAY_MS (2 * HEALTH_MESSAGE_MS)	/* after a request */

/* How far the cluster can rely on another member. */
typedef enum Presence
{
	ABSENT,
	EXPECTED,					/* it is being repaired, or has just left */
	PRESENT
} Presence;

/* Whether the others can do without a member's vote, or without its copy. */
typedef struct Verdict
{
	Presence	spared_with;	/* the members that are at least so present;
								 * ABSENT = they cannot */
	raft_id		awaits;			/* one of them that is EXPECTED */
} Verdict;

static bool has_ended(Step *step, const PgraftHaMember *member);
static bool asks(const Step *step, const PgraftHaMember *member, bool *has_room);
static bool is_request(const PgraftRepairer *repairer);
static bool choose_turn(const Step *step, const PgraftHaMember *member, bool has_room,
						PgraftHaRepairTurnCommand *answer);
static Verdict judge_vote(const Step *step, raft_id id, raft_time patience);
static Verdict judge_copy(const Step *step, const PgraftHaMember *member, raft_time patience);
static raft_id find_repair_elsewhere(const Step *step, const PgraftHaMember *member);
static bool find_receiver(const Step *step, const PgraftHaMember *member, raft_id *receiver);
static bool is_stuck(const Step *step, const PgraftHaMember *other, raft_id waiter);
static bool read_position(const Step *step, raft_id id, PgraftTakeoverCandidate *position);
static Presence presence_of(const Step *step, raft_id id, raft_time patience);
static const PgraftRepairer *repairer_of(const Step *step, raft_id id);

PgraftRepairMethod
pgraft_repair_method(int turn, bool has_room, bool is_consistent, raft_time unanswered_for)
{
	bool		has_no_leader = turn == PGRAFT_TURN_UNANSWERED && unanswered_for >= PGRAFT_UNANSWERED_MS;

	if (turn == PGRAFT_TURN_IN_PLACE || turn == PGRAFT_TURN_NO_ROOM)
		return PGRAFT_METHOD_IN_PLACE;
	if (has_room && (turn == PGRAFT_TURN_BESIDE || has_no_leader))
		return PGRAFT_METHOD_BESIDE;

	/* it may be the leader itself, and cannot answer until it is repaired */
	return has_no_leader && (!is_consistent || unanswered_for >= PGRAFT_NO_ROOM_PATIENCE_MS) ?
		PGRAFT_METHOD_IN_PLACE : PGRAFT_METHOD_WAIT;
}

bool
pgraft_policy_decide_repair(Step *step)
{
	const PgraftHaDocument *document = step->document;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		PgraftHaRepairTurnCommand answer = {PGRAFT_TURN_NONE, 0, 0};
		bool		has_room;

		if (asks(step, member, &has_room) ? !choose_turn(step, member, has_room, &answer) :
			member->repair_turn == PGRAFT_TURN_NONE || !has_ended(step, member))
			continue;
		if (answer.turn == member->repair_turn && answer.awaits == member->repair_awaits)
			continue;
		answer.serial = document->repair_serial;
		step->out->command.kind = PGRAFT_HA_REPAIR_TURN;
		step->out->command.member = member->id;
		step->out->command.incarnation = member->incarnation;
		step->out->command.as.repair_turn = answer;
		return true;
	}
	return false;
}

void
pgraft_policy_watch_repairers(Step *step)
{
	PgraftPolicyLeadership *leading = &step->policy->leading;
	uint32		without_room = 0;
	int			i;

	for (i = 0; leading->term != 0 && i < step->document->n_members; i++)
	{
		bool		has_room;

		if (asks(step, &step->document->members[i], &has_room) && !has_room)
			without_room |= (uint32) 1 << i;
	}
	if ((without_room & ~leading->without_room) != 0)
		leading->without_room_since = step->now;
	leading->without_room = without_room;
}

/*
 * Returns whether the member's repairer has finished or has been silent for too long, or it is the
 * primary.
 */
static bool
has_ended(Step *step, const PgraftHaMember *member)
{
	const PgraftRepairer *repairer = repairer_of(step, member->id);
	raft_time	heard_at = repairer != NULL ? repairer->heard_at : step->policy->leading.since;

	return (repairer != NULL && repairer->state == PGRAFT_REPAIRER_DONE) ||
		member->id == step->document->primary ||
		pgraft_policy_is_due(step, Max(heard_at, step->policy->awake_since) + PGRAFT_REPAIR_PATIENCE_MS);
}

/* Returns whether the member's repairer needs an answer now.  A change of the primary comes first. */
static bool
asks(const Step *step, const PgraftHaMember *member, bool *has_room)
{
	const PgraftRepairer *repairer = repairer_of(step, member->id);

	if (repairer == NULL || step->now >= repairer->heard_at + REQUEST_MS ||
		!pgraft_ha_is_settled(step->document) || member->id == step->document->primary)
		return false;
	*has_room = repairer->state == PGRAFT_REPAIRER_ASKS;
	if (member->repair_turn == PGRAFT_TURN_BESIDE)
		return repairer->state == PGRAFT_REPAIRER_LACKS_ROOM;
	return !pgraft_turn_is_granted(member->repair_turn) && is_request(repairer);
}

static bool
is_request(const PgraftRepairer *repairer)
{
	return repairer->state == PGRAFT_REPAIRER_ASKS || repairer->state == PGRAFT_REPAIRER_LACKS_ROOM;
}

/* Fills in the turn, by the table above.  Returns false if the members' positions must arrive first. */
static bool
choose_turn(const Step *step, const PgraftHaMember *member, bool has_room, PgraftHaRepairTurnCommand *answer)
{
	raft_time	patience = has_room ? PGRAFT_REPAIR_PATIENCE_MS : PGRAFT_NO_ROOM_PATIENCE_MS;
	Verdict		vote = judge_vote(step, member->id, patience);
	Verdict		copy = judge_copy(step, member, patience);

	if (!has_room && vote.spared_with != EXPECTED && copy.spared_with != EXPECTED)
	{
		if (!find_receiver(step, member, &copy.awaits))
			return false;
		if (copy.awaits == 0 && copy.spared_with == ABSENT)
			copy.awaits = find_repair_elsewhere(step, member);
		if (copy.awaits != 0)
			copy.spared_with = EXPECTED;
	}
	if (vote.spared_with == EXPECTED)
	{
		answer->turn = PGRAFT_TURN_KEEPS_VOTE;
		answer->awaits = vote.awaits;
	}
	else if (copy.spared_with == EXPECTED)
	{
		answer->turn = PGRAFT_TURN_KEEPS_COPY;
		answer->awaits = copy.awaits;
	}
	else if (vote.spared_with == PRESENT && copy.spared_with == PRESENT)
		answer->turn = PGRAFT_TURN_IN_PLACE;
	else
		answer->turn = has_room ? PGRAFT_TURN_BESIDE : PGRAFT_TURN_NO_ROOM;
	return true;
}

/* Returns when the other voters are a majority without member `id`. */
static Verdict
judge_vote(const Step *step, raft_id id, raft_time patience)
{
	const struct raft_config *config = raft_get_config(step->in->raft);
	const struct raft_member *own = raft_config_find(config, id);
	Verdict		verdict = {PRESENT, 0};
	int			now[RAFT_MAX_MEMBERS];
	int			later[RAFT_MAX_MEMBERS];
	int			i;

	if (own == NULL || !pgraft_policy_votes(own))
		return verdict;
	for (i = 0; i < config->n_members; i++)
	{
		const struct raft_member *other = &config->members[i];
		Presence	presence = other == own ||
			!pgraft_policy_votes(other) ? ABSENT : presence_of(step, other->id, patience);

		now[i] = presence == PRESENT ? RAFT_VOTE_YES : RAFT_VOTE_NO;
		later[i] = presence != ABSENT ? RAFT_VOTE_YES : RAFT_VOTE_NO;
		if (presence == EXPECTED)
			verdict.awaits = other->id;
	}
	if (raft_vote_result(config, now) != RAFT_VOTE_WON)
		verdict.spared_with = raft_vote_result(config, later) == RAFT_VOTE_WON ? EXPECTED : ABSENT;
	return verdict;
}

/*
 * Returns when the member's site has another copy that can be started.  Without sites, the cluster is one.
 *
 * If waiting cannot help, copies at two other sites will do, except for a standby site.  Otherwise a
 * cluster with one member in each of three zones could never rewind.
 */
static Verdict
judge_copy(const Step *step, const PgraftHaMember *member, raft_time patience)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *elsewhere = NULL;
	bool		is_at_two_sites = false;
	Verdict		verdict = {ABSENT, 0};
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *other = &document->members[i];
		Presence	presence = presence_of(step, other->id, patience);

		if (other == member || (presence == PRESENT && other->problems.values[PGRAFT_CODE_LOST_WAL] != 0))
			continue;

		/* a restored backup is a copy only once it has caught up */
		if (presence == PRESENT && other->problems.values[PGRAFT_CODE_RESTORING] != 0)
			presence = other->state == PGRAFT_HA_MEMBER_REWIND || other->state == PGRAFT_HA_MEMBER_RECLONE ?
				ABSENT : EXPECTED;
		if (!pgraft_ha_are_at_different_sites(member, other))
		{
			verdict.spared_with = Max(verdict.spared_with, presence);
			if (presence == EXPECTED)
				verdict.awaits = other->id;
		}
		else if (presence == PRESENT)
		{
			if (elsewhere != NULL && pgraft_ha_are_at_different_sites(elsewhere, other))
				is_at_two_sites = true;
			elsewhere = other;
		}
	}
	if (verdict.spared_with == ABSENT && is_at_two_sites && !pgraft_ha_is_at_standby_site(document, member))
		verdict.spared_with = PRESENT;
	return verdict;
}

/*
 * Returns a member at a third site that has a turn, or 0.  That turn may rest on the copy of `member`, and
 * afterwards two other sites have a copy again.
 */
static raft_id
find_repair_elsewhere(const Step *step, const PgraftHaMember *member)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *primary = pgraft_ha_known_member(document, document->primary);
	int			i;

	for (i = 0; primary != NULL && i < document->n_members; i++)
	{
		const PgraftHaMember *other = &document->members[i];

		if (pgraft_turn_is_granted(other->repair_turn) && other->repair_turn != PGRAFT_TURN_BESIDE &&
			pgraft_ha_are_at_different_sites(other, member) &&
			pgraft_ha_are_at_different_sites(other, primary))
			return other->id;
	}
	return 0;
}

/*
 * Sets *receiver to a standby that must first get the member's WAL, or to 0 if as many have it as commits
 * wait for, or no other one can get it.  Returns false if a position is not known yet.
 */
static bool
find_receiver(const Step *step, const PgraftHaMember *member, raft_id *receiver)
{
	const PgraftHaDocument *document = step->document;
	int			lacking = document->mode == PGRAFT_HA_ASYNC ? 1 : Max(document->wanted_k, 1);
	PgraftTakeoverCandidate own;
	int			i;

	*receiver = 0;
	if (!read_position(step, member->id, &own))
		return false;

	/* a member that cannot tell its position may have any acknowledged commit */
	if (own.lsn == 0)
	{
		own.wal_epoch = document->floor.epoch;
		own.lsn = document->floor.lsn;
	}

	/* the source of a standby cluster has its own copies */
	if (document->phase == PGRAFT_HA_FOLLOWING || member->problems.values[PGRAFT_CODE_LOST_WAL] != 0)
		return true;
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *other = &document->members[i];
		Presence	presence = presence_of(step, other->id, PGRAFT_NO_ROOM_PATIENCE_MS);
		PgraftTakeoverCandidate position;

		if (other == member || other->id == document->primary || presence == ABSENT ||
			is_stuck(step, other, member->id))
			continue;
		if (presence == PRESENT && !read_position(step, other->id, &position))
			return false;
		if (presence == PRESENT && other->problems.values[PGRAFT_CODE_RESTORING] == 0 &&
			other->problems.values[PGRAFT_CODE_LOST_WAL] == 0 &&
			pgraft_compare_candidate_wal(&position, &own) >= 0)
			lacking--;
		else
			*receiver = other->id;
	}
	if (lacking <= 0)
		*receiver = 0;
	return true;
}

/* Returns whether a standby gets no WAL until an operator acts, or until member `waiter` is repaired. */
static bool
is_stuck(const Step *step, const PgraftHaMember *other, raft_id waiter)
{
	bool		has_room;

	if (pgraft_ha_is_about_to_stop(other) || pgraft_policy_repairer_works(step, other->id))
		return false;
	if (asks(step, other, &has_room))
		return !has_room || other->repair_awaits == waiter;
	return other->state == PGRAFT_HA_MEMBER_REWIND || other->state == PGRAFT_HA_MEMBER_RECLONE ||
		other->is_held || other->is_kept;
}

/* Fills in the end of a member's WAL, which is zero if it is away.  Returns false if it has yet to tell. */
static bool
read_position(const Step *step, raft_id id, PgraftTakeoverCandidate *position)
{
	const PgraftPolicyHeard *heard = pgraft_policy_heard(step, id);

	memset(position, 0, sizeof(*position));
	if (id == step->status.id)
	{
		position->wal_epoch = step->in->server.usable_wal.epoch;
		position->lsn = step->in->server.usable_wal.lsn;
		return true;
	}
	if (!pgraft_policy_is_fresh(step, heard))
		return !pgraft_policy_answers(step, id);
	*position = heard->health_message.candidacy.data;

	/* a message that was in flight at the request may lack the last commits */
	return heard->at > step->policy->leading.without_room_since + POSITION_DELAY_MS;
}

/* Returns how far the cluster can rely on a member.  One that is away is EXPECTED for `patience`. */
static Presence
presence_of(const Step *step, raft_id id, raft_time patience)
{
	const PgraftHaMember *member = pgraft_ha_known_member(step->document, id);
	const PgraftRepairer *repairer = repairer_of(step, id);
	MemberFault fault = pgraft_policy_fault_of(step, id);
	bool		is_self = id == step->status.id;
	raft_time	seen_at = step->now - Min(step->now, fault.lasted);
	struct raft_peer_status peer;

	if (raft_peer_status(step->in->raft, id, &peer) != RAFT_OK)
		return ABSENT;
	if ((member != NULL && pgraft_turn_is_granted(member->repair_turn)) ||
		pgraft_policy_repairer_works(step, id))
		return EXPECTED;

	/* a task whose program hangs must not hold up repairs forever */
	if (member != NULL && member->task != PGRAFT_TASK_NONE)
		return step->now < step->policy->leading.task_holders_since + patience ? EXPECTED : ABSENT;
	if (fault.cause == PGRAFT_HA_CAUSE_NONE && pgraft_policy_answers(step, id) &&
		(is_self || step->now >= pgraft_policy_peer(step, id)->up_since + CONNECTED_MS))
		return PRESENT;
	if (!is_self)
		seen_at = Min(seen_at, peer.last_contact);
	seen_at = Max(seen_at, Max(step->policy->leading.since, step->policy->awake_since));

	/* a request does not count, or two faulty members would await each other */
	if (repairer != NULL && !is_request(repairer))
		seen_at = Max(seen_at, repairer->heard_at);
	return step->now < seen_at + patience ? EXPECTED : ABSENT;
}

bool
pgraft_policy_repairer_works(const Step *step, raft_id id)
{
	const PgraftRepairer *repairer = repairer_of(step, id);

	return repairer != NULL && repairer->state == PGRAFT_REPAIRER_WORKS &&
		step->now < repairer->heard_at + PGRAFT_REPAIR_PATIENCE_MS;
}

/* Returns the last message of the member's repairer, or NULL.  Another leader may have had later ones. */
static const PgraftRepairer *
repairer_of(const Step *step, raft_id id)
{
	int			i;

	for (i = 0; i < PGRAFT_HA_MAX_MEMBERS; i++)
	{
		const PgraftRepairer *repairer = &step->in->repairers[i];

		if (repairer->member == id && repairer->heard_at >= step->policy->leading.since)
			return repairer;
	}
	return NULL;
}
