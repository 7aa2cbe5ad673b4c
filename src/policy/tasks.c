/*-------------------------------------------------------------------------
 *
 * tasks.c
 *	  Decides whether this server may stop for a restart or a reinit, and takes and ends its turn.
 *
 * The decision is made again in each step, until the server stops.  The first row that applies counts:
 *
 *	situation									restart		reinit
 *	chosen as the primary since the request		cancel		cancel
 *	forced										stop
 *	no majority is known to exist				delay		wait
 *	a switchover is under way					wait		wait
 *	there is no primary							see below	wait
 *	the majority needs its vote					wait		wait
 *	a failover needs its data					see below	wait
 *	it is needed until another member is back	wait		wait
 *	the document does not have its turn			delay		wait
 *	a change of the primary is not complete		delay		delay
 *	otherwise									stop		stop
 *
 * A wait ends by cancelling the task, and a delay by stopping the server: a restart may be the cure for a
 * cluster that is stuck.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/tasks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

#define DELAY_MS 3000
#define CATCH_UP_MS 600000
#define POLL_MS 20				/* while a turn is about to begin or end */

/* Which members a check counts. */
typedef enum Counted
{
	ANSWERING,					/* with this one */
	OTHERS_ANSWERING,
	OTHERS_STAYING				/* and are not about to stop */
} Counted;

static void judge_task(Step *step);
static bool is_returning(const Step *step, const PgraftHaMember *own);
static bool is_chosen(const Step *step);
static PgraftStopObstacle find_obstacle(const Step *step);
static PgraftStopObstacle find_delay(const Step *step);
static bool spares_vote(const Step *step, Counted who);
static bool knows_of_majority(const Step *step);
static bool is_majority(const Step *step, Counted who);
static bool spares_copy(const Step *step, Counted who);
static bool stands_in_for_standby(const Step *step);
static bool stands_in_at_site(const Step *step);
static bool counts(const Step *step, raft_id id, Counted who);
static bool is_lost(Step *step, raft_id id);

const char *
pgraft_stop_obstacle_text(int obstacle)
{
	static const char *const texts[] = {
		"the cluster needs the server",
		"the cluster has not recorded the member's turn",
		"the server has been chosen as the primary in the meantime",
		"the primary is changing",
		"there is no primary whose data could be copied",
		"the member is needed for a majority, because other members do not answer",
		"the member is needed for a majority until another machine has been replaced",
		"the member's data is needed, because other members are missing",
		"the member is needed until the restart, re-clone or repair of another member has ended",
		"the server has restarted since it accepted the task"
	};

	return texts[obstacle > 0 && obstacle < (int) lengthof(texts) ? obstacle : 0];
}

void
pgraft_policy_watch_task(Step *step)
{
	const PgraftHaMember *own = pgraft_ha_known_member(step->document, step->status.id);
	const PgraftStopRequest *request = &step->in->server.task;
	PgraftPolicyTask *task = &step->policy->task;

	if (task->since == 0 || (request->id != 0 && request->id != task->id))
	{
		memset(task, 0, sizeof(*task));
		task->id = request->id;
		task->since = step->now;
	}
	if (task->wal_lsn != step->in->server.wal_lsn)
		task->advanced_at = step->now;
	task->wal_lsn = step->in->server.wal_lsn;
	task->turn = own != NULL ? own->task : PGRAFT_TASK_NONE;
	if (request->id != 0 && task->decision.answer != PGRAFT_STOP_CANCELLED)
		judge_task(step);
	else if (task->id != 0 || own == NULL || !is_returning(step, own))
		task->turn = PGRAFT_TASK_NONE;
	if ((request->id != 0 || task->turn != PGRAFT_TASK_NONE) && task->decision.answer == PGRAFT_STOP_WAIT)
		(void) pgraft_policy_is_due(step, step->now + POLL_MS);
	step->out->stop = task->decision;
}

/* Returns whether a server that has started is still catching up.  A delayed or slow one may never finish. */
static bool
is_returning(const Step *step, const PgraftHaMember *own)
{
	const PgraftPolicyTask *task = &step->policy->task;

	return !step->in->server.works && step->now < task->since + CATCH_UP_MS &&
		step->now < Max(task->since, own->delayed ? 0 : task->advanced_at) + PGRAFT_REPAIR_PATIENCE_MS;
}

/* Decides on the open task, by the table above. */
static void
judge_task(Step *step)
{
	const PgraftStopRequest *request = &step->in->server.task;
	PgraftPolicyTask *task = &step->policy->task;
	PgraftStopObstacle obstacle = find_obstacle(step);
	PgraftStopObstacle delay = PGRAFT_OBSTACLE_NONE;
	raft_time	deadline = task->granted_at != 0 ? task->granted_at + PGRAFT_REPAIR_PATIENCE_MS :
		task->since + PGRAFT_TASK_TURN_MS;

	if (obstacle == PGRAFT_OBSTACLE_NONE && (request->is_forced || knows_of_majority(step)))
		task->turn = request->kind;
	if (obstacle == PGRAFT_OBSTACLE_NONE && !request->is_forced)
		delay = find_delay(step);
	if (delay == PGRAFT_OBSTACLE_NONE)
		task->delay_ends_at = 0;
	else if (task->delay_ends_at == 0)
		task->delay_ends_at = step->now + DELAY_MS;

	/* with its turn, a task is not cancelled for a mere delay */
	if (delay == PGRAFT_OBSTACLE_PRIMARY_CHANGES)
		task->delay_ends_at = Min(task->delay_ends_at, deadline);
	if (step->now < task->delay_ends_at ||
		(delay == PGRAFT_OBSTACLE_NO_TURN && request->kind == PGRAFT_TASK_REINIT))
		obstacle = delay;
	task->decision.obstacle = obstacle;
	task->decision.answer = obstacle == PGRAFT_OBSTACLE_NONE ? PGRAFT_STOP_GRANTED :
		obstacle == PGRAFT_OBSTACLE_CHOSEN || step->now >= deadline ?
		PGRAFT_STOP_CANCELLED : PGRAFT_STOP_WAIT;
	if (task->decision.answer == PGRAFT_STOP_GRANTED)
		task->granted_at = step->now;
	else if (task->decision.answer == PGRAFT_STOP_CANCELLED)
		task->turn = PGRAFT_TASK_NONE;
}

/* Returns whether this server is or becomes the primary.  Force may end a failover that awaits it. */
static bool
is_chosen(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	raft_id		id = step->status.id;

	if (step->in->server.task.is_forced && document->phase == PGRAFT_HA_SEALING)
		return false;
	return document->primary == id || document->switchover_target == id ||
		(document->phase == PGRAFT_HA_SEALING && (document->successor == id || document->force_target == id));
}

/* Returns why the server must not stop now. */
static PgraftStopObstacle
find_obstacle(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftStopRequest *request = &step->in->server.task;
	bool		copies = request->kind == PGRAFT_TASK_REINIT;

	if (is_chosen(step) && !request->is_for_primary)
		return PGRAFT_OBSTACLE_CHOSEN;
	if (request->is_forced)
		return PGRAFT_OBSTACLE_NONE;
	if (!knows_of_majority(step))
		return copies ? PGRAFT_OBSTACLE_NO_PRIMARY : PGRAFT_OBSTACLE_NONE;
	if (document->switchover_from != 0)
		return PGRAFT_OBSTACLE_PRIMARY_CHANGES;
	if (copies && (document->phase != PGRAFT_HA_STEADY || !counts(step, document->primary, OTHERS_ANSWERING)))
		return PGRAFT_OBSTACLE_NO_PRIMARY;
	if (!spares_vote(step, OTHERS_ANSWERING))
		return pgraft_ha_missing_voters(document, raft_get_config(step->in->raft)) > 0 ?
			PGRAFT_OBSTACLE_REPLACEMENT : PGRAFT_OBSTACLE_VOTE;
	if (copies && !spares_copy(step, OTHERS_ANSWERING))
		return PGRAFT_OBSTACLE_COPY;
	if (!spares_vote(step, OTHERS_STAYING) || stands_in_for_standby(step) ||
		(copies && (!spares_copy(step, OTHERS_STAYING) || stands_in_at_site(step))))
		return PGRAFT_OBSTACLE_OTHER_TURN;
	return PGRAFT_OBSTACLE_NONE;
}

/* Returns why the server should rather stop a little later.  An old primary restarts to become a standby. */
static PgraftStopObstacle
find_delay(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *own = pgraft_ha_known_member(document, step->status.id);
	const PgraftHaMember *old = pgraft_ha_known_member(document, document->old_primary);

	if (!knows_of_majority(step) || !step->in->loaded ||
		own == NULL || own->task != step->in->server.task.kind)
		return PGRAFT_OBSTACLE_NO_TURN;
	if (!pgraft_ha_is_settled(document) ||
		(old != NULL && old->state == PGRAFT_HA_MEMBER_LAGGING && counts(step, old->id, OTHERS_ANSWERING)))
		return PGRAFT_OBSTACLE_PRIMARY_CHANGES;
	return PGRAFT_OBSTACLE_NONE;
}

/*
 * Returns whether those members can do without this one's vote.  If no other voter is missing, as in a
 * complete cluster of two, waiting would not help.
 */
static bool
spares_vote(const Step *step, Counted who)
{
	const struct raft_config *config = raft_get_config(step->in->raft);
	const struct raft_member *own = raft_config_find(config, step->status.id);
	int			missing = pgraft_ha_missing_voters(step->document, config);
	int			present = 0;
	int			i;

	if (own == NULL || !pgraft_policy_votes(own))
		return true;
	for (i = 0; i < config->n_members; i++)
	{
		const struct raft_member *other = &config->members[i];

		if (other == own || !pgraft_policy_votes(other))
			continue;
		if (counts(step, other->id, who))
			present++;
		else
			missing++;
	}
	return missing == 0 || (present > missing + 1 && is_majority(step, who));
}

/*
 * Returns whether a majority answers this member or its leader.  A leader steps down without one, so its
 * heartbeats stand for voters that this member cannot hear.
 */
static bool
knows_of_majority(const Step *step)
{
	const struct raft_status *status = &step->status;

	return is_majority(step, ANSWERING) ||
		(status->leader != 0 && status->leader != status->id && counts(step, status->leader, ANSWERING) &&
		 step->now < status->leader_contact + step->in->election_timeout);
}

/* Returns whether those members are a majority, in both halves of a joint configuration. */
static bool
is_majority(const Step *step, Counted who)
{
	const struct raft_config *config = raft_get_config(step->in->raft);
	int			votes[RAFT_MAX_MEMBERS];
	int			i;

	for (i = 0; i < config->n_members; i++)
		votes[i] = counts(step, config->members[i].id, who) ? RAFT_VOTE_YES : RAFT_VOTE_NO;
	return raft_vote_result(config, votes) == RAFT_VOTE_WON;
}

/* Returns whether those members could choose a primary that has every commit. */
static bool
spares_copy(const Step *step, Counted who)
{
	uint32		others[PGRAFT_HA_MAX_MEMBERS] = {0};
	int			n = 0;
	int			i;

	for (i = 0; i < step->document->n_members; i++)
	{
		if (counts(step, step->document->members[i].id, who))
			others[n++] = step->document->members[i].id;
	}
	return pgraft_ha_spare_members(step->document, others, n) >= 0;
}

/* Returns whether commits need this standby while another one that could confirm them has its turn. */
static bool
stands_in_for_standby(const Step *step)
{
	const PgraftHaSyncSet *set = &step->document->sync;
	int			staying = 0;
	bool		one_stops = false;
	int			i;

	for (i = 0; i < set->n; i++)
		staying += counts(step, set->members[i], OTHERS_STAYING);
	for (i = 0; i < step->document->n_members; i++)
	{
		const PgraftHaMember *other = &step->document->members[i];

		if (other->id != step->status.id && pgraft_ha_is_about_to_stop(other) && other->upstream == 0 &&
			pgraft_ha_sync_eligibility(step->document, other) != PGRAFT_HA_SYNC_INELIGIBLE)
			one_stops = true;
	}
	return one_stops && staying <= set->k && pgraft_ha_set_contains(set, step->status.id);
}

/* Returns whether this member has the last copy of its site while another one there has its turn. */
static bool
stands_in_at_site(const Step *step)
{
	const PgraftHaMember *own = pgraft_ha_known_member(step->document, step->status.id);
	bool		one_stops = false;
	int			i;

	for (i = 0; own != NULL && i < step->document->n_members; i++)
	{
		const PgraftHaMember *other = &step->document->members[i];

		if (other == own || pgraft_ha_are_at_different_sites(own, other))
			continue;
		if (counts(step, other->id, OTHERS_STAYING))
			return false;
		one_stops = one_stops || pgraft_ha_is_about_to_stop(other);
	}
	return one_stops;
}

/*
 * Returns whether a member is among those.  A frozen one keeps its connection, so it must have been heard
 * lately, and since the request.  One whose disk hangs cannot be relied on, but may still complete a majority
 * that works, because the disk may be that of its WAL.
 */
static bool
counts(const Step *step, raft_id id, Counted who)
{
	const PgraftPolicyPeer *peer = pgraft_policy_peer(step, id);

	if (id == step->status.id)
		return who == ANSWERING;
	if (who == OTHERS_STAYING && pgraft_ha_is_about_to_stop(pgraft_ha_known_member(step->document, id)))
		return false;
	return peer->up && step->now < peer->last_frame + HEALTH_MESSAGE_FRESH_MS &&
		peer->last_frame >= step->policy->task.since &&
		(who == ANSWERING || pgraft_policy_fault_of(step, id).cause != PGRAFT_HA_CAUSE_DISK_HANGS);
}

bool
pgraft_policy_decide_task(Step *step)
{
	const PgraftHaDocument *document = step->document;
	PgraftHaCommand *command = &step->out->command;
	int			i;

	if (!step->in->loaded || step->status.leader == 0)
		return false;
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		bool		is_self = member->id == step->status.id;
		int			turn = is_self ? step->policy->task.turn : PGRAFT_TASK_NONE;

		if (member->task == turn || !(is_self || is_lost(step, member->id)))
			continue;
		command->kind = PGRAFT_HA_TASK_TURN;
		command->member = member->id;
		command->incarnation = member->incarnation;
		command->as.task_turn.task = turn;
		command->as.task_turn.serial = document->repair_serial;
		return true;
	}
	return false;
}

/* Returns whether this is the leader, and has heard neither the member nor its repairer for a while. */
static bool
is_lost(Step *step, raft_id id)
{
	const PgraftPolicy *policy = step->policy;
	raft_time	seen_at = Max(policy->leading.since, policy->awake_since);

	seen_at = Max(seen_at, pgraft_policy_peer(step, id)->last_frame);
	return policy->leading.term != 0 && !pgraft_policy_repairer_works(step, id) &&
		pgraft_policy_is_due(step, seen_at + PGRAFT_REPAIR_PATIENCE_MS);
}
