/*-------------------------------------------------------------------------
 *
 * ha_sim_executor.c
 *	  "pgraft ha": hosts the role policy and the sync policy, and performs their actions on the
 *	  model of PostgreSQL.
 *
 * Like the real process, it sleeps until the document changes or its turn is due, and it waits for each
 * of its proposals for up to a second.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define PROPOSAL_MS 1000
#define POSITIONS_MS 1000		/* between two looks at the slots */
#define SLOW_SEARCH_MS 300		/* for the end of the WAL on a slow disk */
#define SEGMENT_BYTES (4 * 1024 * 1024)

/* ----------------------------------------------------------------
 * Proposals
 * ----------------------------------------------------------------
 */

static void
propose(World *world, Server *server, PgraftHaCommand *command)
{
	Executor   *executor = &server->executor;

	if (command->member == server->id)
		command->incarnation = server->incarnation;
	if (executor->n_proposals == 0)
	{
		executor->proposal_sent = false;
		executor->proposed_at = world->now;
	}
	executor->proposals[executor->n_proposals++] = register_command(world, command);
}

void
end_proposal(World *world, Server *server, uint32 number)
{
	Executor   *executor = &server->executor;

	if (executor->n_proposals == 0 || executor->proposals[0] != number)
		return;
	memmove(executor->proposals, executor->proposals + 1, (size_t) --executor->n_proposals * sizeof(uint32));
	executor->proposal_sent = false;
	executor->proposed_at = world->now;
}

/* Tells the cluster of WAL that this server has lost, and of its C library, as src/ha/problems.c does. */
static void
publish_problems(World *world, Server *server)
{
	const PgraftHaDocument *document = &server->worker.document;
	const PgraftHaMember *me = pgraft_ha_known_member(document, server->id);
	bool		sorts_otherwise = document->phase == PGRAFT_HA_STEADY ?
		server->c_library != server_of(world, document->primary)->c_library :
		me != NULL && me->problems.values[PGRAFT_CODE_OTHER_COLLATION] != 0;
	PgraftHaCommand command = {.kind = PGRAFT_HA_PROBLEMS, .member = server->id};

	if (suffers(world, server, FAULT_DAMAGE))
		pgraft_add_problem(&command.as.problems, PGRAFT_CODE_LOST_WAL, server->data.wal.lsn);
	else if (sorts_otherwise)
		pgraft_add_problem(&command.as.problems, PGRAFT_CODE_OTHER_COLLATION, 1);
	if (world->plan == PLAN_FITNESS)
		report_defects(world, server, &command.as.problems);
	if (me != NULL && me->incarnation == server->incarnation &&
		!pgraft_problems_equal(&me->problems, &command.as.problems) &&
		(!suffers(world, server, FAULT_DAMAGE) || one_in(world, 5)))
		propose(world, server, &command);
}

static void
publish_positions(World *world, Server *primary, bool hands_over)
{
	const PgraftHaDocument *document = &primary->worker.document;
	PgraftPositionsInput input = {.now = primary->clock, .document = document, .segment_size = SEGMENT_BYTES};
	PgraftHaCommand command;

	input.flushed_lsn = primary->data.wal.lsn;
	if (!world->hides_floor)
		input.acknowledged = primary->data.acknowledged;
	input.archives_alone = world->has_archive;
	input.hands_over = hands_over;
	for (int i = 0; i < document->n_members; i++)
		input.kept_lsn[i] = document->members[i].id == primary->id ? input.flushed_lsn :
			primary->postgres.senders[document->members[i].id - 1].flushed_lsn;
	if (pgraft_role_positions(&primary->executor.positions_at, &input, &command))
		propose(world, primary, &command);
}

static void
watch_sync(World *world, Server *primary)
{
	Worker	   *worker = &primary->worker;
	PgraftSyncInput input = {.now = primary->clock, .document = &worker->document};
	PgraftSyncActions actions;

	input.mode = world->mode;
	input.wanted_k = world->wanted;
	input.maximum_lag = world->maximum_lag;
	input.election_timeout = primary->election_timeout;
	input.silence_timeout = PGRAFT_DEFAULT_SILENCE_TIMEOUT_MS;
	input.has_lease = has_lease(world, primary);
	input.disk_hangs = worker->actions.fault == PGRAFT_HA_CAUSE_DISK_HANGS;
	input.keeps_standbys = worker->actions.keeps_standbys;
	input.may_commit_alone = worker->actions.may_commit_alone;
	input.flushed = primary->data.wal.lsn;
	for (int i = 0; i < worker->document.n_members; i++)
	{
		input.links[i].confirmed = primary->postgres.senders[worker->document.members[i].id - 1].flushed_lsn;
		input.links[i].reads_disk = disk_hangs(world, primary);
	}
	pgraft_sync_step(&primary->executor.sync, &input, &actions);
	worker->input.server.standbys_late = actions.standbys_late;
	if (actions.proposes)
	{
		check_sync_proposal(world, &input, &actions.command);
		propose(world, primary, &actions.command);
	}
	if (actions.publishes_state)
		propose(world, primary, &actions.state);
}

/* ----------------------------------------------------------------
 * Observations
 * ----------------------------------------------------------------
 */

static void
observe_standby(World *world, Server *server)
{
	PgraftStandbyInput *standby = &server->executor.input.standby;
	const Postgres *postgres = &server->postgres;

	standby->replayed_lsn = postgres->replayed_lsn;
	standby->replay_is_held = suffers(world, server, FAULT_REPLAY);
	standby->promotion_moved_at = server->worker.input.server.promotion_moved_at;
	standby->promotion_is_stuck = promotion_is_stuck(world, server);
	standby->receives = postgres->receives && postgres->open_epoch != 0;
	standby->open_epoch = postgres->open_epoch;
	if (postgres->upstream != 0)
		strlcpy(standby->upstream_host, server_of(world, postgres->upstream)->settings.member.host,
				PGRAFT_HA_HOST_SIZE);
	standby->upstream_port = postgres->upstream_port;
	standby->relay = postgres->relay;
	standby->meets_damage = suffers(world, server, FAULT_DAMAGE);
	standby->has_archive = world->has_archive;
	standby->archive_is_exhausted = server->executor.replay_epoch == server->worker.document.epoch;
	standby->refusals = postgres->refusals;
	standby->acknowledged = server->data.acknowledged;
	standby->has_diverged = server->data.has_diverged;
	standby->upstream_lsn = standby->receives && server->data.has_old_wal ?
		server_of(world, postgres->upstream)->data.wal.lsn : 0;
	standby->discarded_epoch = server->data.discarded_epoch;
	standby->refused_segment = server->data.wal.lsn / SEGMENT_BYTES;
}

/* The WAL state of a promotion is written before it, and gets its tag and its timeline afterwards. */
static void
observe_primary(World *world, Server *server)
{
	PgraftRoleInput *input = &server->executor.input;
	const PgraftHaDocument *document = input->document;
	const Branch *branch = &world->branches[server->data.wal.branch];
	PgraftHaWalEnd *wal_state = &server->data.wal_state;

	if (wal_state->epoch != 0 && wal_state->timeline == 0)
	{
		input->wal.tag = branch->tag;
		if (document->phase != PGRAFT_HA_ASSIGNED || document->primary != server->id)
		{
			wal_state->tag = branch->tag;
			wal_state->timeline = branch->timeline;
		}
	}
	server->worker.input.server.promoted_tag = input->wal.tag;
	input->wal.timeline = branch->timeline;
	input->primary.fork_lsn = branch->fork_lsn;
	input->primary.inserted_lsn = input->primary.flushed_lsn = server->data.wal.lsn;
	input->primary.is_stopping = server->postgres.is_stopping;
	input->primary.others_are_majority = server->worker.actions.others_are_majority;
	input->primary.cleared_epoch = server->worker.actions.cleared_epoch;
	for (int i = 0; i < document->n_members; i++)
		input->primary.standbys[i] = server->postgres.senders[document->members[i].id - 1];
}

static void
observe(World *world, Server *server)
{
	PgraftRoleInput *input = &server->executor.input;

	input->now = server->clock;
	input->epoch_age = server->clock - server->worker.begun_at;
	input->vacancy_age = server->clock - server->worker.vacant_at;
	input->election_timeout = server->election_timeout;
	input->id = server->id;
	input->system_identifier = server->settings.member.system_identifier = database_of(world, server);
	input->document = &server->worker.document;
	input->loaded = server->worker.input.loaded;
	input->removed = server->knows_removal;
	input->is_taken_over = server->returning.successor != 0;
	input->has_returned = server->returning.has_returned;
	input->is_catching_up = is_catching_up(server);
	input->has_old_wal = server->data.has_old_wal;
	input->in_recovery = server->postgres.in_recovery;
	input->wal.epoch = server->data.wal_state.epoch;
	input->wal.tag = server->data.wal_state.tag;
	input->confirmed_lsn = server->data.wal.lsn;
	input->overwritten = server->data.overwritten;
	if (input->in_recovery)
		observe_standby(world, server);
	else if (input->loaded)
		observe_primary(world, server);
}

/* ----------------------------------------------------------------
 * Actions
 * ----------------------------------------------------------------
 */

static void
seal(World *world, Server *server)
{
	PgraftRoleInput *input = &server->executor.input;
	Wal			end = readable_wal(world, server);
	bool		is_pending = server->postgres.receives || disk_hangs(world, server) ||
		(suffers(world, server, FAULT_SLOW) && input->epoch_age < SLOW_SEARCH_MS);

	server->postgres.open_epoch = 0;
	input->standby.search = is_pending ? PGRAFT_SEARCH_PENDING :
		end.lsn == 0 ? PGRAFT_SEARCH_NO_START : PGRAFT_SEARCH_FOUND;
	input->standby.end_is_known = input->standby.search == PGRAFT_SEARCH_FOUND;
	input->standby.needed_lsn = server->data.needed_lsn;
	input->standby.is_consistent = end.lsn >= server->data.needed_lsn;
	input->wal.timeline = world->branches[end.branch].timeline;
	input->standby.fork_lsn = world->branches[end.branch].fork_lsn;
	if (input->standby.end_is_known)
		server->data.wal_state = recognize_wal(world, &server->worker.document, server);
	input->wal.lsn = end.lsn + (server->postgres.has_end_record ? 1 : 0);
}

static void
request_promotion(World *world, Server *server)
{
	PgraftHaWalEnd wal_state = {server->worker.document.epoch, 0, 0, 0};

	if (server->data.wal_state.epoch == wal_state.epoch && server->postgres.promoted_at != 0)
		return;
	if (!can_write(world, server) || suffers(world, server, FAULT_CONSENSUS_FULL))
		return;
	wal_state.tag = draw(world, 1, PG_INT32_MAX);
	server->data.wal_state = wal_state;
	statistics[STAT_CONTINUED_PROMOTIONS] += server->postgres.promoted_at != 0;
	if (server->postgres.promoted_at != 0)
		return;
	server->worker.input.server.promotion_moved_at = server->clock;
	server->postgres.promoting_cluster = server->cluster;
	server->postgres.taken_timeline = pgraft_ha_taken_timeline(&server->worker.document) +
		pgraft_ha_unrecorded_timelines(&server->worker.document);
	server->postgres.promoted_at = world->now + draw(world, TICK_MS, 3 * TICK_MS);
}

/* A restart on a disk that hangs ends only with that fault. */
static void
cancel_promotion(World *world, Server *server)
{
	raft_time	hangs_until = Max(server->postgres.hangs_until,
								  Max(server->until[FAULT_DISK], server->until[FAULT_WAL]));

	if (suffers(world, server, FAULT_POSTMASTER))
		return;
	statistics[STAT_CANCELLED_PROMOTIONS]++;
	begin_fault(world, server, FAULT_CRASH, draw(world, 100, 300) +
				(promotion_is_stuck(world, server) ? hangs_until - Min(hangs_until, world->now) : 0));
}

static void
follow(World *world, Server *server, const PgraftRoleAction *action)
{
	Postgres   *postgres = &server->postgres;

	check_following(world, server, action->promotion);
	postgres->upstream = action->upstream->id;
	postgres->upstream_port = action->upstream->port;
	postgres->relay = action->relay;
	postgres->open_epoch = postgres->open_promotion.epoch = action->promotion->epoch;
	postgres->open_promotion.tag = action->promotion->tag;
	postgres->open_promotion.timeline = action->promotion->timeline;
	postgres->refusals = 0;
	postgres->was_refused = false;
}

static void
cut_wal(World *world, Server *server, uint64 lsn)
{
	if (server->data.needed_lsn > lsn || !can_write(world, server))
		return;
	trace(world, "server %u cuts its WAL from %lu to %lu", server->id, server->data.wal.lsn, lsn);
	server->data.wal = wal_up_to(world, server->data.wal, lsn);
	check_following(world, server, pgraft_ha_find_epoch(&server->worker.document,
														server->worker.document.epoch));
	statistics[STAT_CUTS]++;
	begin_fault(world, server, FAULT_CRASH, draw(world, 100, 300));
}

static void
await_repair(Server *server, const PgraftRoleAction *action)
{
	server->postgres.was_refused |= server->postgres.refusals > 0;
	server->postgres.needed_repair = action->needed_repair;
	server->postgres.repair_epoch = server->worker.document.epoch;
	server->returning.is_held = action->is_held;
	server->postgres.keeps_commits = action->keeps_commits;
}

/* Returns whether the checkpoint after a promotion is complete. */
static bool
finish_promotion(World *world, Server *server)
{
	Data	   *data = &server->data;

	if (world->now >= data->checkpoint_at && can_write(world, server))
		data->is_promoted = false;
	return !data->is_promoted;
}

static void
release_wal(Server *server)
{
	Postgres   *postgres = &server->postgres;

	postgres->held_lsn = postgres->paused_at = postgres->stopped_at = postgres->sessions_until = 0;
}

static void
serve(World *world, Server *server)
{
	PgraftPolicyServer *observed = &server->worker.input.server;
	PgraftHaCommand command;

	release_wal(server);
	if (observed->promoted_epoch != server->worker.document.epoch)
		observed->acknowledged_lsn = server->data.wal.lsn;
	observed->promoted_epoch = server->worker.document.epoch;
	if (!server->executor.has_served)
		server->data.request.kind = PGRAFT_RESTORE_NONE;
	server->executor.has_served = true;
	(void) finish_promotion(world, server);
	watch_sync(world, server);
	if (watch_relays(world, server, &command))
		propose(world, server, &command);
	if (server->clock - server->executor.positions_looked >= POSITIONS_MS)
	{
		server->executor.positions_looked = server->clock;
		publish_positions(world, server, false);
	}
}

static void
fence(World *world, Server *server)
{
	server->worker.input.server.promoted_epoch = 0;
	server->worker.input.server.standbys_late = false;
	server->postgres.lease_until = Min(server->postgres.lease_until, world->now);
}

/* Performs an action of a switchover.  A checkpoint, poolers and sessions are sometimes slow. */
static void
hand_over(World *world, Server *server, const PgraftRoleAction *action)
{
	Postgres   *postgres = &server->postgres;
	PgraftPrimaryInput *result = &server->executor.input.primary;

	if (action->kind == PGRAFT_ROLE_BEGIN_HANDOVER)
	{
		release_wal(server);
		postgres->checkpoint_at = world->now + (one_in(world, 8) ? 20000 : draw(world, 150, 400));
		publish_positions(world, server, true);
	}
	else if (action->kind == PGRAFT_ROLE_PAUSE_CLIENTS && postgres->paused_at == 0)
		postgres->paused_at = world->now + (one_in(world, 2) ? 0 : draw(world, 0, 500));
	else if (action->kind == PGRAFT_ROLE_END_SESSIONS && postgres->stopped_at == 0)
	{
		postgres->stopped_at = world->now;
		postgres->sessions_until = world->now + (one_in(world, 4) ? 20000 : draw(world, 0, 100));
	}
	else if (action->kind == PGRAFT_ROLE_HOLD_WAL && can_write(world, server))
		postgres->held_lsn = server->data.wal.lsn;
	if (action->kind == PGRAFT_ROLE_END_SESSIONS)
		fence(world, server);
	result->promotion_is_complete = finish_promotion(world, server);
	result->checkpoint_is_complete = world->now >= postgres->checkpoint_at && can_write(world, server);
	result->clients_are_paused = postgres->paused_at != 0 && world->now >= postgres->paused_at;
	result->has_sessions = world->now < postgres->sessions_until;
	result->held_lsn = postgres->held_lsn;
}

static void
perform(World *world, Server *server, const PgraftRoleAction *action)
{
	server->postgres.is_held = action->kind == PGRAFT_ROLE_HOLD_PROMOTION;
	if (action->hurries_replay)
		cancel_query(world, server);
	switch (action->kind)
	{
		case PGRAFT_ROLE_WAIT:
		case PGRAFT_ROLE_OPEN_ARCHIVE:
		case PGRAFT_ROLE_CONNECT:
		case PGRAFT_ROLE_HOLD_PROMOTION:
		case PGRAFT_ROLE_KEEP_FOLLOWING:
			break;
		case PGRAFT_ROLE_REPLAY_ARCHIVE:
			if (replay_archive(world, server, action->timeline))
				server->executor.replay_epoch = server->worker.document.epoch;
			break;
		case PGRAFT_ROLE_COUNT_SURPLUS:
			server->executor.input.standby.surplus =
				count_surplus_wal(world, server, action->timeline, action->lsn);
			break;
		case PGRAFT_ROLE_REPORT:
			check_report(world, server, &action->command);
			break;
		case PGRAFT_ROLE_SEAL:
		case PGRAFT_ROLE_LEAVE:
			seal(world, server);
			break;
		case PGRAFT_ROLE_PROMOTE:
			request_promotion(world, server);
			break;
		case PGRAFT_ROLE_CANCEL_PROMOTION:
			cancel_promotion(world, server);
			break;
		case PGRAFT_ROLE_FOLLOW:
			follow(world, server, action);
			break;
		case PGRAFT_ROLE_CUT_WAL:
			cut_wal(world, server, action->lsn);
			break;
		case PGRAFT_ROLE_AWAIT_REPAIR:
			await_repair(server, action);
			break;
		case PGRAFT_ROLE_CLAIM:
			server->data.overwritten = server->data.has_old_wal = false;
			server->worker.input.server.promoted_epoch = server->worker.document.epoch;
			break;
		case PGRAFT_ROLE_SERVE:
			serve(world, server);
			break;
		case PGRAFT_ROLE_SHUT_DOWN_FAST:
			shut_down(world, server, draw(world, 1000, 3000));
			break;
		case PGRAFT_ROLE_FENCE:
			fence(world, server);
			break;
		case PGRAFT_ROLE_DEMOTE:
			fence(world, server);
			if (finish_promotion(world, server) && can_write(world, server) &&
				!suffers(world, server, FAULT_POSTMASTER))
				begin_fault(world, server, FAULT_CRASH, draw(world, 100, 600));
			break;
		case PGRAFT_ROLE_BEGIN_HANDOVER:
		case PGRAFT_ROLE_CHECKPOINT:
		case PGRAFT_ROLE_PAUSE_CLIENTS:
		case PGRAFT_ROLE_END_SESSIONS:
		case PGRAFT_ROLE_HOLD_WAL:
			hand_over(world, server, action);
			break;
	}
}

/* Performs the actions of the role policy until one ends the turn, or the server. */
static void
run_policy(World *world, Server *server)
{
	Executor   *executor = &server->executor;
	PgraftRoleAction action;

	executor->input.performed = 0;
	do
	{
		observe(world, server);
		pgraft_role_step(&executor->policy, &executor->input, &action);
		check_action(world, server, &action);
		if (action.activity != NULL && action.role != executor->input.role)
			trace(world, "server %u: role %d: %s", server->id, action.role, action.activity);
		if (action.activity != NULL)
			executor->input.role = action.role;
		server->data.has_old_wal &= !action.has_caught_up;
		perform(world, server, &action);
		if (is_down(world, server))
			return;
		executor->input.performed |= 1u << action.kind;
	} while (pgraft_role_is_partial(action.kind) && world->violation == NULL);
	if (action.proposes)
		propose(world, server, &action.command);
	executor->next_turn = server->clock + (raft_time) action.next_turn;
}

static void
watch_order(World *world, Server *server)
{
	PgraftHaCommand command;
	PgraftRestoreAction action = decide_on_request(world, server, pgraft_order_step, &command);

	if (pgraft_restore_proposes(action))
		propose(world, server, &command);
}

/* Returns true if a request of pgraftctl takes this turn. */
static bool
serve_request(World *world, Server *server)
{
	PgraftHaCommand command;
	PgraftRestoreAction action = decide_on_request(world, server, pgraft_restore_step, &command);

	if (pgraft_restore_proposes(action))
		propose(world, server, &command);
	if (action == PGRAFT_RESTORE_WAIT && !server->data.is_restoring)
		server->executor.input.role = PGRAFT_HA_ROLE_SEALED;
	return server->data.is_restoring || action == PGRAFT_RESTORE_WAIT || pgraft_restore_proposes(action);
}

/* Notes how much of a standby's WAL the floor covers, as src/ha/position.c does. */
static void
watch_commits(Server *server)
{
	PgraftHaPosition commit = pgraft_role_acknowledged_part(&server->executor.input);

	if (pgraft_position_precedes(server->data.acknowledged, commit))
		server->data.acknowledged = commit;
}

void
run_executor(World *world, Server *server)
{
	Executor   *executor = &server->executor;
	const PgraftHaDocument *document = &server->worker.document;
	PgraftHaCommand command;

	if (executor->n_proposals > 0 && world->now >= executor->proposed_at + PROPOSAL_MS)
		end_proposal(world, server, executor->proposals[0]);
	if (executor->n_proposals > 0 || (server->clock < executor->next_turn &&
									  executor->seen_changes == document->changes))
		return;
	executor->seen_changes = document->changes;
	observe(world, server);
	watch_commits(server);
	if (watch_upgrade(world, server, &command))
		propose(world, server, &command);
	if (pgraft_role_obeys_document(&executor->input))
	{
		pgraft_sync_awaited(document, server->id, &server->postgres.awaited);
		server->postgres.has_awaited = true;
		publish_problems(world, server);
		server->settings.incarnation = server->incarnation;
		if (raft_config_find(raft_get_config(server->worker.raft), server->id) != NULL &&
			pgraft_role_announce(&executor->policy, &executor->input, &server->settings, &command))
			propose(world, server, &command);
		watch_order(world, server);
		if (executor->input.in_recovery && serve_request(world, server))
			return;
	}
	run_policy(world, server);
	if (server->returning.has_returned && executor->input.loaded && has_primary(document) &&
		server->data.wal_state.epoch == document->epoch &&
		(executor->input.role == PGRAFT_HA_ROLE_PRIMARY || executor->input.role == PGRAFT_HA_ROLE_STANDBY))
		server->returning.has_returned = server->returning.is_held = false;
}
