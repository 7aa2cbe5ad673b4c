/*-------------------------------------------------------------------------
 *
 * policy_host.c
 *	  Runs the policy of HA mode (src/policy) once per turn, and carries out its actions.
 *
 * Nothing else raises the fence, so a worker that is stopped or starved closes it by doing nothing.
 * A witness runs the policy, too: it may lead, and it probes ports.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/policy_host.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>

#include "storage/pmsignal.h"

#include "pgraft/plain_messages.h"
#include "pgraft/question.h"
#include "pgraft/settings.h"
#include "pgraft/sleepers.h"
#include "pgraft/walreceiver.h"

#include "internal.h"

#define RECHECK_MS 3600000

static void observe(PgraftNode *node);
static void carry_out_lease(PgraftNode *node, const struct raft_status *status);
static void give_up_old_wal(void);
static void raise_fence(uint64 until, uint64 epoch);
static void publish_conclusions(void);
static bool propose(PgraftNode *node, const struct raft_status *status);
static void log_command(PgraftNode *node, const PgraftHaCommand *command);
static bool transfer(PgraftNode *node);
static void move_votes(PgraftNode *node);
static void send_health_message(PgraftNode *node, const PgraftHealthMessage *health_message, bool pads);
static bool starts_as_primary(void);

static PgraftPolicy policy;
static PgraftPolicyInput input;
static PgraftPolicyActions actions;
static PgraftQuestion question; /* for the lease, as a follower */
static raft_time next_poll = 0;

void
pgraft_ha_step(PgraftNode *node)
{
	struct raft_status status;

	next_poll = node->now + RECHECK_MS;
	if (node->raft == NULL || node->installing ||
		(pgraft_ha_shared == NULL && pgraft_ha_state_document()->changes == 0))
		return;
	raft_status(node->raft, &status);
	pgraft_ha_state_obey();
	if (node->marks.state != PGRAFT_ROLLBACK_NOTICED)
		next_poll = pgraft_ha_catch_up(node, &status);
	observe(node);
	pgraft_policy_step(&policy, &input, &actions);
	node->status.advice = actions.advice;
	if (pgraft_ha_shared != NULL)
	{
		publish_conclusions();
		if (input.server.task.id != 0)
			pgraft_publish_stop_decision(input.server.task.id, actions.stop);
		pgraft_task_reply(node);
		carry_out_lease(node, &status);
		if (actions.is_below_floor)
			give_up_old_wal();
		pgraft_disconnect_stuck_clients(node->now);
	}
	if ((actions.proposes && !propose(node, &status)) || (actions.transfers && !transfer(node)))
		pgraft_policy_not_sent(&policy, &input, &actions);
	if (actions.steps_down && raft_step_down(node->raft) == RAFT_OK)
		ereport(LOG,
				(errmsg("pgraft member %u, the primary, steps down as the leader to get a lease in a new term",
						node->identity.node_id)));
	if (actions.n_vote_changes > 0)
		move_votes(node);
	pgraft_prober_hurry(actions.alarmed);
	if (actions.sends_health_message)
	{
		send_health_message(node, &actions.health_message, actions.pads_health_message);
		if (pgraft_ha_shared != NULL)
			pgraft_request_keepalive();
	}
	next_poll = Min(next_poll, actions.next_step);
}

raft_time
pgraft_ha_deadline(void)
{
	return next_poll;
}

static void
observe(PgraftNode *node)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			i;

	input.now = node->now;
	input.boottime = pgraft_boottime_us();
	input.clock = pgraft_monotonic_ms();
	input.date = pgraft_unix_us();
	input.clocks = &node->clocks;
	input.raft = node->raft;
	input.document = pgraft_ha_state_document();
	input.read_command = pgraft_read_ha_command;
	input.loaded = node->state == PGRAFT_WORKER_RUNNING && pgraft_ha_is_caught_up();
	input.log_is_full = node->disk_full;
	input.election_timeout = (raft_time) pgraft_election_timeout;
	input.heartbeat_interval = (raft_time) pgraft_heartbeat_interval;
	input.failover_timeout = (raft_time) pgraft_failover_timeout;
	input.stall_timeout = (raft_time) pgraft_stall_timeout;
	if (pgraft_ha_shared != NULL)
	{
		pgraft_observe_server(&input.server, node->now, actions.alarmed);
		pgraft_observe_task(&input.server);
		SpinLockAcquire(&pgraft_ha_shared->repairers_lock);
		memcpy(input.repairers, pgraft_ha_shared->repairers, sizeof(input.repairers));
		SpinLockRelease(&pgraft_ha_shared->repairers_lock);
	}
	input.n_peers = 0;
	for (i = 0; i < config->n_members; i++)
	{
		const PgraftPeerContact *contact;
		PgraftPolicyPeer *peer = &input.peers[input.n_peers];

		if (config->members[i].id == node->identity.node_id)
			continue;
		contact = pgraft_contact(node, config->members[i].id);
		peer->id = contact->id;
		peer->up = contact->up;
		peer->refused = contact->refused;
		peer->last_frame = contact->last_frame;
		peer->last_up = contact->last_up;
		peer->up_since = contact->up_since;
		peer->election_timeout = contact->election_timeout;
		input.n_peers++;
	}
	pgraft_prober_observe(node->net, &input);
}

/* ----------------------------------------------------------------
 * The lease
 * ----------------------------------------------------------------
 */

static void
carry_out_lease(PgraftNode *node, const struct raft_status *status)
{
	bool		ends = actions.ends_lease;
	bool		is_held = input.loaded &&
		(actions.lease_until > 0 || pgraft_streak_has_leader(&node->streak)) &&
		pgraft_owner_check_holds(node);

	if (actions.lease_until > 0 && !is_held)
	{
		raise_fence((uint64) actions.lease_until, input.document->epoch);

		/* "pgraft ha" may have given up the role meanwhile */
		ends = pg_atomic_read_u64(&pgraft_ha_shared->serving_epoch) != input.document->epoch;
	}
	if (ends && (int64) pg_atomic_read_u64(&pgraft_ha_shared->fence_until) > input.boottime)
		pgraft_ha_fence_now();
	if (pg_atomic_read_u64(&pgraft_ha_shared->cleared_epoch) != actions.cleared_epoch)
	{
		pg_atomic_write_u64(&pgraft_ha_shared->cleared_epoch, actions.cleared_epoch);
		pgraft_ha_wake_executor();
	}
	if (actions.queries_leader)
	{
		question.asked = 0;		/* each has a token of its own */
		pgraft_question_open(&question, status->leader, status->term, pgraft_random_u64());
		if (!pgraft_ha_query_leader(node, status, question.token))
			pgraft_ha_lease_answered(question.asked, question.token, false, 0);
	}
}

/* Has a primary demoted that lacks acknowledged commits of its own epoch. */
static void
give_up_old_wal(void)
{
	if (pg_atomic_read_u32(&pgraft_ha_shared->recorded_overwritten) != 0)
		return;
	ereport(LOG,
			(errcode(ERRCODE_DATA_CORRUPTED),
			 errmsg("pgraft: this server was rolled back, and cannot remain the primary"),
			 errdetail("It has acknowledged commits up to %X/%X, but its WAL ends at %X/%X.",
					   LSN_FORMAT_ARGS(input.document->floor.lsn),
					   LSN_FORMAT_ARGS(input.server.usable_wal.lsn))));
	(void) pgraft_distrust_wal(true);
}

void
pgraft_ha_give_up_lease(PgraftNode *node)
{
	PgraftHealthMessage health_message;
	bool		is_alive;

	pgraft_ha_fence_now();
	if (node->raft == NULL || node->net == NULL || node->installing || node->rebuilding)
		return;

	/* PostmasterIsAlive() waits for a signal that comes later than the wakeup */
	is_alive = PostmasterIsAliveInternal();
	input.server.shuts_down = is_alive && pgraft_is_stopping();

	/*
	 * a running postmaster starts the worker again; an immediate shutdown
	 * leaves the lease to expire
	 */
	input.server.may_resume = (is_alive && !input.server.shuts_down) ||
		GetQuitSignalReason() != PMQUIT_NOT_SENT || starts_as_primary();

	/* there may have been no step yet, or none since the engine was replaced */
	input.raft = node->raft;
	input.document = pgraft_ha_state_document();
	input.loaded = input.loaded && pgraft_ha_is_caught_up();
	if (!pgraft_policy_last_message(&input, &health_message))
		return;
	send_health_message(node, &health_message, false);
	pgraft_net_flush(node->net);
}

/* Returns whether the first checkpoint after the promotion may be missing.  If so, see src/ha/start.c. */
static bool
starts_as_primary(void)
{
	struct stat status;

	return lstat(pgraft_ha_path(PGRAFT_FILE_PROMOTION), &status) == 0 || errno != ENOENT;
}

bool
pgraft_ha_may_answer(PgraftNode *node, raft_id from)
{
	/* there may have been no step yet, or none since the engine was replaced */
	input.raft = node->raft;
	input.document = pgraft_ha_state_document();
	return pgraft_policy_may_answer(&policy, &input, from, node->now);
}

void
pgraft_ha_lease_answered(raft_id from, uint64 token, bool good, raft_index index)
{
	if (!pgraft_question_answered(&question, from, token))
		return;
	question.asked = 0;
	pgraft_policy_lease_answered(&policy, good, index);
}

/* Extends the lease.  Nobody waits for one that has not expired, so its renewal wakes nobody. */
static void
raise_fence(uint64 until, uint64 epoch)
{
	bool		is_first = pg_atomic_read_u64(&pgraft_ha_shared->fence_epoch) != epoch;
	int64		former;

	if (until <= pg_atomic_read_u64(&pgraft_ha_shared->fence_until))
		return;
	pg_atomic_write_u64(&pgraft_ha_shared->fence_epoch, epoch);
	pg_write_barrier();
	former = (int64) pg_atomic_exchange_u64(&pgraft_ha_shared->fence_until, until);
	if (is_first || former <= pgraft_boottime_us())
		ConditionVariableBroadcast(&pgraft_ha_shared->lease_changed);
	if (is_first)
		ereport(LOG,
				(errmsg("pgraft: this server accepts writes as the primary of epoch %llu after %lld ms",
						(unsigned long long) epoch, pgraft_ha_elapsed_ms())));
}

static void
publish_conclusions(void)
{
	PgraftHaShared *shared = pgraft_ha_shared;

	if (pg_atomic_read_u32(&shared->resignation) != (uint32) actions.resignation)
	{
		pg_atomic_write_u32(&shared->resignation, (uint32) actions.resignation);
		pgraft_wake_answers();
	}
	pg_atomic_write_u32(&shared->superseded, actions.superseded);
	pg_atomic_write_u32(&shared->replaceable, actions.replaceable);
	pg_atomic_write_u32(&shared->others_may_decide, actions.others_are_majority);
	pg_atomic_write_u32(&shared->wait_limit, (uint32) actions.wait_limit);
	pg_atomic_write_u32(&shared->keeps_standbys, actions.keeps_standbys);
	pg_atomic_write_u32(&shared->may_commit_alone, actions.may_commit_alone);
	pg_atomic_write_u32(&shared->fault, (uint32) actions.fault);
	pg_atomic_write_u32(&shared->unreached, actions.unreached);

	/* before the next step reads what was acknowledged (commit_wait.c) */
	pg_memory_barrier();
}

/* ----------------------------------------------------------------
 * Commands and health messages
 * ----------------------------------------------------------------
 */

static bool
propose(PgraftNode *node, const struct raft_status *status)
{
	StringInfoData buffer;
	bool		sent;

	initStringInfo(&buffer);
	pgraft_ha_encode_entry(&buffer, &actions.command);
	if (status->state == RAFT_LEADER)
	{
		struct raft_proposal proposal = {(size_t) buffer.len, (const unsigned char *) buffer.data};
		raft_index	index;
		raft_term	term;

		sent = raft_propose(node->raft, &proposal, 1, &index, &term) == RAFT_OK;
	}
	else
		sent = pgraft_send_request(node, status->leader, PGRAFT_REQUEST_PROPOSE, PGRAFT_NO_QUESTION,
								   buffer.data, (size_t) buffer.len);
	pfree(buffer.data);
	if (sent)
		log_command(node, &actions.command);
	return sent;
}

/* A resignation is logged when it is applied: the server log may be on the disk that hangs. */
static void
log_command(PgraftNode *node, const PgraftHaCommand *command)
{
	const PgraftHaBeginEpochCommand *begin = &command->as.begin_epoch;

	if (command->kind == PGRAFT_HA_CANCEL_SCHEDULE)
		ereport(LOG,
				(errmsg("pgraft cancels the scheduled switchover: %s", command->as.cancel_schedule.reason)));
	else if (command->kind == PGRAFT_HA_BEGIN_EPOCH && begin->undetected_for == 0)
		ereport(LOG,
				(errmsg("pgraft member %u begins epoch %llu: %s", node->identity.node_id,
						(unsigned long long) command->epoch + 1, begin->reason)));
	else if (command->kind == PGRAFT_HA_BEGIN_EPOCH)
		ereport(LOG,
				(errmsg("pgraft member %u begins epoch %llu: %s, last heard from member %u %lld ms ago",
						node->identity.node_id, (unsigned long long) command->epoch + 1, begin->reason,
						input.document->primary, (long long) (begin->undetected_for / 1000))));
}

static bool
transfer(PgraftNode *node)
{
	if (raft_transfer(node->raft, actions.transfer_target) != RAFT_OK)
		return false;
	if (actions.transfer_target == 0)
		ereport(LOG,
				(errmsg("pgraft member %u, the primary, transfers leadership, because it has no lease since an earlier transfer failed",
						node->identity.node_id)));
	else
		ereport(DEBUG1,
				(errmsg_internal("pgraft transfers leadership to the primary, member %u",
								 actions.transfer_target)));
	return true;
}

/* Begins the change of roles that the policy has requested, and logs it. */
static void
move_votes(PgraftNode *node)
{
	const PgraftHaMember *primary = pgraft_ha_known_member(input.document, input.document->primary);
	raft_index	index;

	if (raft_change_membership(node->raft, actions.vote_changes, (size_t) actions.n_vote_changes,
							   &index) != RAFT_OK)
		return;
	for (int i = 0; i < actions.n_vote_changes; i++)
		ereport(LOG,
				(errmsg("pgraft makes member %u a %s, because the primary is at site \"%s\"",
						actions.vote_changes[i].member.id,
						actions.vote_changes[i].type == RAFT_CHANGE_PROMOTE ? "voter" : "learner",
						primary->site)));
}

/* Sends the message to all connected members.  Zeros after it mean the same as its end. */
static void
send_health_message(PgraftNode *node, const PgraftHealthMessage *health_message, bool pads)
{
	unsigned char bytes[PGRAFT_LARGE_MESSAGE_BYTES] = {0};
	size_t		length = pgraft_health_message_encode(health_message, bytes);
	int			i;

	for (i = 0; i < input.n_peers; i++)
	{
		if (input.peers[i].up)
			(void) pgraft_send_request(node, input.peers[i].id, PGRAFT_REQUEST_HEALTH_MESSAGE,
									   PGRAFT_NO_QUESTION,
									   bytes, pads ? sizeof(bytes) : length);
	}
}

void
pgraft_ha_receive_health_message(PgraftNode *node, raft_id from, const PgraftWireRequest *request)
{
	PgraftHealthMessage health_message;

	if (pgraft_health_message_decode(&health_message, request->data, request->length))
		pgraft_policy_hear(&policy, from, &health_message, node->now);
}
