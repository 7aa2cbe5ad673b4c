/*-------------------------------------------------------------------------
 *
 * change_members.c
 *	  Several changes of membership as one, carried out on the leader.
 *
 * Called by members.c, once per turn and operation.  Two steps:
 *
 *	JOINING		the new members enter together, as learners that stay learners:
 *				this changes no majority.  The leader waits until each answers
 *				and has caught up; if not, all are taken out again (UNDOING) and
 *				nothing has changed.
 *	COMMITTING	one joint configuration (diss. 4.3) gives them their roles, and
 *				removes, demotes and promotes others.  The engine leaves it by
 *				itself, and the step ends when that is committed.
 *
 * No majority ever depends on a server that has not caught up, and there is no set of
 * voters between the old one and the new one.  A leader that is to leave hands over before
 * the second step (MOVING), to a voter that stays.  The request is resent to the new leader, which skips
 * what has been done already.  The member that received the client's request sends these requests, even if
 * the client has gone.  Only if that member's worker ends before, learners may be left.  If no present voter
 * stays, the leader goes when the change is complete.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "pgraft/settings.h"

#include "internal.h"

#define RETRY_MS 10

static bool has_name(const struct raft_member *member, const char *name);
static bool accept_changes(PgraftNode *node, PgraftOperation *op);
static bool shares_address(const PgraftOperation *op, int number);
static const char *find_objection(const struct raft_config *config,
								  const struct raft_change *change, PgraftResult *result);
static int	try_changes(const struct raft_config *config, const PgraftOperation *op);
static int	missing_members(const struct raft_config *config, const PgraftOperation *op,
							struct raft_change *changes);
static int	final_changes(const struct raft_config *config, const PgraftOperation *op,
						  struct raft_change *changes);
static bool admit_final(PgraftNode *node, PgraftOperation *op);
static const struct raft_member *find_silent(PgraftNode *node, const PgraftOperation *op);
static bool measure_round(PgraftNode *node, PgraftOperation *op, const struct raft_status *status,
						  char *detail, size_t size);
static void begin_undo(PgraftOperation *op, PgraftResult result, const char *detail);
static void begin_final(PgraftNode *node, PgraftOperation *op,
						const struct raft_status *status);
static bool is_leaving(const PgraftOperation *op, raft_id leader);
static raft_id best_successor(PgraftNode *node, const PgraftOperation *op,
							  const struct raft_status *status);
static bool hand_over(PgraftNode *node, PgraftOperation *op, const struct raft_status *status);

static struct raft_change scratch[RAFT_MAX_MEMBERS];

/* ----------------------------------------------------------------
 * The list of changes
 * ----------------------------------------------------------------
 */

void
pgraft_changes_keep(PgraftOperation *op, const struct raft_change *changes, int n)
{
	op->changes = MemoryContextAlloc(TopMemoryContext, sizeof(struct raft_change) * n);
	memcpy(op->changes, changes, sizeof(struct raft_change) * n);
	op->n_changes = n;
}

bool
pgraft_changes_include_removal(const PgraftOperation *op, raft_id id)
{
	int			i;

	for (i = 0; i < op->n_changes; i++)
		if (op->changes[i].type == RAFT_CHANGE_REMOVE && op->changes[i].member.id == id)
			return true;
	return false;
}

/* ----------------------------------------------------------------
 * Proposing a change; members.c uses these functions too
 * ----------------------------------------------------------------
 */

int
pgraft_member_change(PgraftNode *node, PgraftOperation *op,
					 const struct raft_change *changes, int n)
{
	int			result;

	/* its backend has gone: sweep_abandoned() decides what becomes of it */
	if (op->phase == PGRAFT_PHASE_WAITING && !pgraft_operation_set_proposed(op))
		return RAFT_E_BUSY;
	result = raft_change_membership(node->raft, changes, (size_t) n, &op->index);
	if (result != RAFT_OK && op->phase == PGRAFT_PHASE_WAITING)
		pgraft_operation_clear_proposed(op);
	return result;
}

void
pgraft_member_advance(PgraftNode *node, PgraftOperation *op, int result, PgraftPhase phase)
{
	struct raft_status status;

	switch (result)
	{
		case RAFT_OK:
			raft_status(node->raft, &status);
			op->term = status.term;
			op->phase = phase;
			break;
		case RAFT_E_BUSY:
		case RAFT_E_CHANGE_PENDING:
		case RAFT_E_NOT_READY:
		case RAFT_E_TRANSFERRING:
			op->retry_at = node->now + RETRY_MS;
			break;
		case RAFT_E_NOT_LEADER:
			if (pgraft_operation_is_remote(op))
				pgraft_operation_answer(node, op, PGRAFT_RESULT_NOT_LEADER, NULL);
			else
				pgraft_operation_wait(node, op, RETRY_MS);
			break;
		default:
			pgraft_operation_answer(node, op, pgraft_result_of_raft(result),
									NULL);
			break;
	}
}

/*
 * Two members can share a name in the stored configuration of an old release.  They may keep it.  The name
 * of a member that this operation removes is free.
 */
bool
pgraft_refuse_taken_name(PgraftNode *node, PgraftOperation *op, const struct raft_member *wanted)
{
	const struct raft_config *config = raft_get_config(node->raft);
	const struct raft_member *own = raft_config_find(config, wanted->id);
	char		name[RAFT_NAME_SIZE];

	pgraft_copy_member_name(wanted, name);
	if (own != NULL && has_name(own, name))
		return false;
	for (int i = 0; i < config->n_members + op->n_changes; i++)
	{
		const struct raft_change *change = i < config->n_members ? NULL : &op->changes[i - config->n_members];
		const struct raft_member *other = change != NULL ? &change->member : &config->members[i];
		char		detail[64 + RAFT_NAME_SIZE];

		if (other->id == wanted->id || !has_name(other, name) ||
			(change != NULL ? change->type != RAFT_CHANGE_ADD :
			 pgraft_changes_include_removal(op, other->id)))
			continue;
		snprintf(detail, sizeof(detail), "Member %u has the name \"%s\".", other->id, name);
		pgraft_operation_answer(node, op, PGRAFT_RESULT_NAME_TAKEN, detail);
		return true;
	}
	return false;
}

static bool
has_name(const struct raft_member *member, const char *name)
{
	char		own[RAFT_NAME_SIZE];

	pgraft_copy_member_name(member, own);
	return strcmp(own, name) == 0;
}

PgraftResult
pgraft_explain_silence(PgraftNode *node, const struct raft_member *member, char *detail, size_t size)
{
	bool		is_foreign = pgraft_contact(node, member->id)->is_foreign;

	snprintf(detail, size, is_foreign ? "The server at %s:%u answered, but has a cluster of its own, or another cluster's name." :
			 "No suitable server answered at %s:%u.", member->address, member->port);
	return is_foreign ? PGRAFT_RESULT_FOREIGN : PGRAFT_RESULT_UNREACHABLE;
}

/* ----------------------------------------------------------------
 * Beginning
 * ----------------------------------------------------------------
 */

void
pgraft_changes_begin(PgraftNode *node, PgraftOperation *op)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			n;
	int			i;

	if (config->joint || !raft_config_committed(node->raft))
	{
		op->retry_at = node->now + RETRY_MS;
		return;
	}
	if (!accept_changes(node, op))
		return;
	op->started = node->now;
	op->goal = 0;
	n = missing_members(config, op, scratch);
	if (n == 0)
	{
		if (pgraft_operation_set_proposed(op))
			op->phase = PGRAFT_PHASE_JOINING;
		else
			op->retry_at = node->now + RETRY_MS;
		return;
	}
	pgraft_member_advance(node, op, pgraft_member_change(node, op, scratch, n),
						  PGRAFT_PHASE_JOINING);
	if (!op->used || op->phase != PGRAFT_PHASE_JOINING)
		return;
	for (i = 0; i < n; i++)
	{
		PgraftPeerContact *contact = pgraft_contact(node, scratch[i].member.id);

		/* what was known about an earlier member of that id says nothing */
		contact->up = false;
		contact->refused = contact->is_foreign = false;
	}
}

/* False, after an answer, when these changes cannot be made to the configuration. */
static bool
accept_changes(PgraftNode *node, PgraftOperation *op)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			error;
	int			i;

	for (i = 0; !op->again && i < op->n_changes; i++)
	{
		PgraftResult result = PGRAFT_RESULT_INVALID;
		const char *detail = find_objection(config, &op->changes[i], &result);

		if (detail == NULL && shares_address(op, i))
			detail = "Two of the new members have the same address.";
		if (detail != NULL)
		{
			pgraft_operation_answer(node, op, result, detail);
			return false;
		}
		if (op->changes[i].type == RAFT_CHANGE_ADD &&
			pgraft_refuse_taken_name(node, op, &op->changes[i].member))
			return false;
	}
	error = try_changes(config, op);
	if (error == RAFT_OK)
		return true;
	pgraft_operation_answer(node, op, pgraft_result_of_raft(error), NULL);
	return false;
}

/* Whether an earlier one of the members to be added has the same address. */
static bool
shares_address(const PgraftOperation *op, int number)
{
	const struct raft_change *change = &op->changes[number];
	int			i;

	for (i = 0; i < number; i++)
		if (op->changes[i].type == RAFT_CHANGE_ADD && change->type == RAFT_CHANGE_ADD &&
			op->changes[i].member.port == change->member.port &&
			strcmp(op->changes[i].member.address, change->member.address) == 0)
			return true;
	return false;
}

/* Why one of the changes makes no sense; NULL = it does. */
static const char *
find_objection(const struct raft_config *config, const struct raft_change *change,
			   PgraftResult *result)
{
	const struct raft_member *known = raft_config_find(config, change->member.id);
	static char detail[64 + RAFT_ADDRESS_SIZE];
	int			i;

	if (change->type == RAFT_CHANGE_ADD)
	{
		for (i = 0; i < config->n_members; i++)
		{
			const struct raft_member *member = &config->members[i];

			if (member->id != change->member.id &&
				(member->port != change->member.port ||
				 strcmp(member->address, change->member.address) != 0))
				continue;
			snprintf(detail, sizeof(detail), "Member %u has the address %s:%u.",
					 member->id, member->address, member->port);
			*result = PGRAFT_RESULT_MEMBER_EXISTS;
			return detail;
		}
		return NULL;
	}
	if (known == NULL)
	{
		snprintf(detail, sizeof(detail), "There is no member %u.", change->member.id);
		*result = PGRAFT_RESULT_UNKNOWN_MEMBER;
		return detail;
	}
	if (change->type == RAFT_CHANGE_PROMOTE && known->role != RAFT_LEARNER)
	{
		snprintf(detail, sizeof(detail), "Member %u is not a learner.", known->id);
		return detail;
	}
	if (change->type == RAFT_CHANGE_DEMOTE && known->role == RAFT_LEARNER)
	{
		snprintf(detail, sizeof(detail), "Member %u is already a learner.", known->id);
		return detail;
	}
	return NULL;
}

/* Tries both steps on a copy, so that nothing is begun that cannot be completed. */
static int
try_changes(const struct raft_config *config, const PgraftOperation *op)
{
	struct raft_config *copy = palloc(sizeof(struct raft_config));
	int			error = RAFT_OK;
	int			n;

	*copy = *config;
	n = missing_members(copy, op, scratch);
	if (n > 0)
		error = raft_config_enter_joint(copy, scratch, (size_t) n, config->index + 1);
	if (n > 0 && error == RAFT_OK)
		error = raft_config_leave_joint(copy);
	if (error == RAFT_OK)
	{
		n = final_changes(copy, op, scratch);
		if (n > 0)
			error = raft_config_enter_joint(copy, scratch, (size_t) n, config->index + 2);
	}
	pfree(copy);
	return error;
}

/* The first step: members to be added that are not in the configuration yet. */
static int
missing_members(const struct raft_config *config, const PgraftOperation *op,
				struct raft_change *changes)
{
	int			n = 0;
	int			i;

	for (i = 0; i < op->n_changes; i++)
	{
		if (op->changes[i].type != RAFT_CHANGE_ADD ||
			raft_config_find(config, op->changes[i].member.id) != NULL)
			continue;
		changes[n] = op->changes[i];
		changes[n++].member.role = RAFT_LEARNER;
	}
	return n;
}

/* The second step, as far as it has not been made. */
static int
final_changes(const struct raft_config *config, const PgraftOperation *op,
			  struct raft_change *changes)
{
	int			n = 0;
	int			i;

	for (i = 0; i < op->n_changes; i++)
	{
		const struct raft_change *wanted = &op->changes[i];
		const struct raft_member *known = raft_config_find(config, wanted->member.id);
		bool		learns = known != NULL && known->role == RAFT_LEARNER;
		int			type = wanted->type;

		if (type == RAFT_CHANGE_ADD)
			type = RAFT_CHANGE_PROMOTE;
		if (known == NULL || (type == RAFT_CHANGE_DEMOTE && learns) ||
			(type == RAFT_CHANGE_PROMOTE && (!learns || wanted->member.role == RAFT_LEARNER)))
			continue;
		changes[n].type = type;
		changes[n].member = *known;
		changes[n++].member.role = wanted->member.role;
	}
	return n;
}

/* ----------------------------------------------------------------
 * Joining
 * ----------------------------------------------------------------
 */

/* New members have six tenths of the time to answer, and nine tenths to catch up. */
void
pgraft_changes_watch(PgraftNode *node, PgraftOperation *op, const struct raft_status *status)
{
	char		detail[sizeof(op->undo_detail)];
	raft_time	elapsed = node->now - op->started;
	const struct raft_member *silent = find_silent(node, op);

	if (raft_get_config(node->raft)->joint || !raft_config_committed(node->raft))
		return;
	if (silent != NULL)
	{
		PgraftResult result = pgraft_explain_silence(node, silent, detail, sizeof(detail));

		if (result == PGRAFT_RESULT_FOREIGN || elapsed >= op->timeout * 6 / 10)
			begin_undo(op, result, detail);
	}
	else if (!measure_round(node, op, status, detail, sizeof(detail)))
	{
		if (elapsed >= op->timeout * 9 / 10)
			begin_undo(op, PGRAFT_RESULT_BEHIND, detail);
	}
	else if (admit_final(node, op) && !hand_over(node, op, status))
		begin_final(node, op, status);
}

/* Returns whether the second step may be made now.  Begins to undo the first one if it is refused. */
static bool
admit_final(PgraftNode *node, PgraftOperation *op)
{
	char		detail[sizeof(op->undo_detail)];
	int			n = final_changes(raft_get_config(node->raft), op, scratch);
	PgraftResult result = pgraft_admit_removal(node, op, scratch, n, detail, sizeof(detail));

	if (result != PGRAFT_RESULT_OK && result != PGRAFT_RESULT_BUSY)
		begin_undo(op, result, detail);
	return result == PGRAFT_RESULT_OK;
}

/* Returns a new member that has not accepted the leader's connection, or NULL. */
static const struct raft_member *
find_silent(PgraftNode *node, const PgraftOperation *op)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			i;

	for (i = 0; i < op->n_changes; i++)
	{
		const struct raft_member *known = raft_config_find(config, op->changes[i].member.id);

		if (op->changes[i].type == RAFT_CHANGE_ADD && known != NULL &&
			known->role == RAFT_LEARNER && !pgraft_contact(node, known->id)->up)
			return known;
	}
	return NULL;
}

/*
 * True when the members that are about to vote have everything that existed when a round
 * began, and the round took no longer than an election timeout.  Then they lack no more than
 * the cluster can wait for.
 */
static bool
measure_round(PgraftNode *node, PgraftOperation *op, const struct raft_status *status,
			  char *detail, size_t size)
{
	int			n = final_changes(raft_get_config(node->raft), op, scratch);
	raft_id		behind = 0;
	raft_id		last = 0;
	int			i;

	for (i = 0; i < n; i++)
	{
		struct raft_peer_status peer;

		if (scratch[i].type != RAFT_CHANGE_PROMOTE)
			continue;
		last = scratch[i].member.id;
		if (raft_peer_status(node->raft, scratch[i].member.id, &peer) != RAFT_OK ||
			peer.progress != RAFT_PROGRESS_REPLICATE || peer.match_index == 0 ||
			peer.match_index < op->goal)
			behind = scratch[i].member.id;
	}
	if (last == 0)
		return true;
	snprintf(detail, size, "Member %u did not catch up with the log in time.",
			 behind != 0 ? behind : last);
	if (op->goal != 0 && behind != 0)
		return false;
	if (op->goal != 0 && node->now - op->round_started <= (raft_time) pgraft_election_timeout)
		return true;
	op->goal = status->last_index;
	op->round_started = node->now;
	return false;
}

static void
begin_undo(PgraftOperation *op, PgraftResult result, const char *detail)
{
	op->phase = PGRAFT_PHASE_UNDOING;
	op->undo_result = result;
	strlcpy(op->undo_detail, detail, sizeof(op->undo_detail));
}

void
pgraft_changes_undo(PgraftNode *node, PgraftOperation *op)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			n = 0;
	int			i;

	if (config->joint || !raft_config_committed(node->raft))
		return;
	for (i = 0; i < op->n_changes; i++)
	{
		const struct raft_member *known = raft_config_find(config, op->changes[i].member.id);

		if (op->changes[i].type != RAFT_CHANGE_ADD || known == NULL ||
			known->role != RAFT_LEARNER)
			continue;
		scratch[n].type = RAFT_CHANGE_REMOVE;
		scratch[n++].member = *known;
	}
	if (n > 0)
	{
		/* when it cannot be begun now it is tried again at the next turn */
		(void) pgraft_member_change(node, op, scratch, n);
		return;
	}
	op->index = 0;
	pgraft_operation_answer(node, op, op->undo_result, op->undo_detail);
}

/* ----------------------------------------------------------------
 * The joint configuration
 * ----------------------------------------------------------------
 */

static bool
is_leaving(const PgraftOperation *op, raft_id leader)
{
	int			i;

	for (i = 0; i < op->n_changes; i++)
		if (op->changes[i].member.id == leader &&
			(op->changes[i].type == RAFT_CHANGE_REMOVE ||
			 op->changes[i].type == RAFT_CHANGE_DEMOTE))
			return true;
	return false;
}

/* The voter that stays one and has the most of the log; 0 = there is none. */
static raft_id
best_successor(PgraftNode *node, const PgraftOperation *op, const struct raft_status *status)
{
	const struct raft_config *config = raft_get_config(node->raft);
	raft_id		best = 0;
	raft_index	best_match = 0;
	int			i;

	for (i = 0; i < config->n_members; i++)
	{
		const struct raft_member *member = &config->members[i];
		struct raft_peer_status peer;

		if (member->role == RAFT_VOTER && member->id != status->id &&
			!is_leaving(op, member->id) && pgraft_contact(node, member->id)->up &&
			raft_peer_status(node->raft, member->id, &peer) == RAFT_OK &&
			(best == 0 || peer.match_index > best_match))
		{
			best = member->id;
			best_match = peer.match_index;
		}
	}
	return best;
}

/* Moves leadership if this leader is to leave.  True while that must happen first. */
static bool
hand_over(PgraftNode *node, PgraftOperation *op, const struct raft_status *status)
{
	raft_id		successor;

	if (!is_leaving(op, status->id))
		return false;
	successor = best_successor(node, op, status);
	if (successor == 0)
		return false;
	if (raft_transfer(node->raft, successor) == RAFT_OK)
	{
		op->phase = PGRAFT_PHASE_MOVING;
		op->again = true;
	}
	return true;
}

static void
begin_final(PgraftNode *node, PgraftOperation *op, const struct raft_status *status)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			n = final_changes(config, op, scratch);

	if (n == 0)
		pgraft_changes_commit(node, op, status);
	else
	{
		int			result = RAFT_OK;

		for (int i = 0; i < n && result == RAFT_OK; i++)
			if (scratch[i].type == RAFT_CHANGE_REMOVE)
				result = pgraft_record_replacement(node, op, scratch[i].member.id);
		if (result == RAFT_OK)
			result = pgraft_member_change(node, op, scratch, n);
		if (result == RAFT_OK || pgraft_result_of_raft(result) == PGRAFT_RESULT_BUSY ||
			result == RAFT_E_CHANGE_PENDING)
			pgraft_member_advance(node, op, result, PGRAFT_PHASE_COMMITTING);
		else					/* somebody changed the members meanwhile */
			begin_undo(op, pgraft_result_of_raft(result), "");
	}
}

/* COMMITTING ends when the joint configuration is left, and that is committed. */
void
pgraft_changes_commit(PgraftNode *node, PgraftOperation *op, const struct raft_status *status)
{
	const struct raft_config *config = raft_get_config(node->raft);

	if (config->joint || !raft_config_committed(node->raft) ||
		status->applied_index < config->index)
		return;
	op->index = config->index;
	pgraft_operation_answer(node, op, PGRAFT_RESULT_OK, NULL);
}
