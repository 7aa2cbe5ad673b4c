/*-------------------------------------------------------------------------
 *
 * ha_sim_postgres.c
 *	  Models PostgreSQL: WAL, recovery, replication and sessions.
 *
 * Nothing here decides.  The model does what ha_sim_executor.c has asked of it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define RECORD_BYTES 50			/* of a record that nobody waits for */
#define RECONNECT_MS 300		/* half of the shortest election timeout */
#define REPLAY_BYTES (PGRAFT_REPLAY_BYTES_PER_US * 1000 * TICK_MS)

/* ----------------------------------------------------------------
 * WAL
 * ----------------------------------------------------------------
 */

Wal
wal_up_to(const World *world, Wal wal, uint64 lsn)
{
	wal.lsn = Min(wal.lsn, lsn);
	while (wal.branch != 0 && wal.lsn <= world->branches[wal.branch].fork_lsn)
		wal.branch = world->branches[wal.branch].parent;
	return wal;
}

uint64
common_wal(const World *world, Wal a, Wal b)
{
	while (a.branch != b.branch)
	{
		Wal		   *newer = a.branch > b.branch ? &a : &b;

		newer->lsn = Min(newer->lsn, world->branches[newer->branch].fork_lsn);
		newer->branch = world->branches[newer->branch].parent;
	}
	return Min(a.lsn, b.lsn);
}

bool
contains_wal(const World *world, Wal whole, Wal part)
{
	return common_wal(world, whole, part) == part.lsn;
}

Wal
wal_of_promotion(const World *world, uint64 tag)
{
	Wal			all = {world->n_branches - 1, PG_UINT64_MAX};

	while (all.branch > 0 && (world->branches[all.branch].tag != tag || world->branches[all.branch].is_ghost))
		all.branch--;
	return all;
}

Wal
readable_wal(const World *world, const Server *server)
{
	return suffers(world, server, FAULT_DAMAGE) ? wal_up_to(world, server->data.wal, server->data.intact) :
		server->data.wal;
}

PgraftHaWalEnd
recognize_wal(const World *world, const PgraftHaDocument *document, const Server *server)
{
	const Branch *branch = &world->branches[readable_wal(world, server).branch];
	PgraftHaWalEnd wal_state = server->data.wal_state;

	for (int i = 0; wal_state.timeline != 0 && branch->timeline > wal_state.timeline &&
		 i < document->n_history; i++)
	{
		const PgraftHaEpoch *entry = &document->history[i];

		if (entry->promoted && entry->tag == branch->tag && entry->epoch > wal_state.epoch)
			wal_state = (PgraftHaWalEnd) {entry->epoch, entry->tag, entry->timeline, 0};
	}
	return wal_state;
}

/* ----------------------------------------------------------------
 * Starts, stops and copies
 * ----------------------------------------------------------------
 */

/* A server whose promotion has had no checkpoint recovers as a fenced primary (src/hooks/start.c). */
static void
start_postgres(World *world, Server *server)
{
	Data	   *data = &server->data;

	if (data->checkpoint_at <= world->now && one_in(world, 2))
		data->is_promoted = false;
	server->postgres.is_started = true;
	server->postgres.in_recovery = !data->is_promoted;
	server->postgres.replayed_lsn = Min(data->needed_lsn, data->wal.lsn);
}

void
promote_server(World *world, Server *server)
{
	Data	   *data = &server->data;
	Wal			end = readable_wal(world, server);
	Branch	   *branch = &world->branches[world->n_branches];
	int			cluster = server->postgres.promoted_at != 0 ? server->postgres.promoting_cluster :
		server->cluster;

	if (world->n_branches == MAX_BRANCHES)
		abort();
	branch->parent = end.branch;
	branch->fork_lsn = end.lsn;
	branch->is_upgraded = world->branches[end.branch].is_upgraded;
	branch->timeline = Max(world->branches[data->wal.branch].timeline, data->wal_state.timeline);
	branch->timeline = Max(branch->timeline, server->postgres.taken_timeline) + 1;
	server->postgres.taken_timeline = 0;
	branch->tag = draw(world, 1, PG_INT32_MAX);
	world->cluster_of_branch[world->n_branches] = cluster;
	for (int i = 0; i < world->n_branches; i++)
		if (world->branches[i].timeline == branch->timeline && world->cluster_of_branch[i] != cluster)
			world->violation = "safety: two sites share a timeline number";
	trace(world, "server %u is promoted at %lu, timeline %u", server->id, end.lsn, branch->timeline);
	data->overwritten |= end.lsn < data->wal.lsn;
	data->wal.branch = world->n_branches++;
	data->needed_lsn = data->wal.lsn = end.lsn + RECORD_BYTES;
	data->is_promoted = true;
	data->checkpoint_at = world->now + draw(world, TICK_MS, one_in(world, 4) ? 3000 : 300);
	server->until[FAULT_DAMAGE] = Min(server->until[FAULT_DAMAGE], world->now);
	server->postgres.in_recovery = server->postgres.has_end_record = false;
	server->postgres.promoted_at = server->postgres.open_epoch = 0;
}

/* A copy may lack its last WAL at first.  One that was made without pgraftctl does not know its epoch. */
void
copy_data(World *world, Server *server, const Data *source)
{
	Data	   *data = &server->data;

	memset(data, 0, sizeof(*data));
	data->wal = source->wal;
	data->needed_lsn = data->wal.lsn;
	if (one_in(world, 4))
		data->wal.lsn = draw(world, world->branches[data->wal.branch].fork_lsn + 1, data->wal.lsn);
	if (!one_in(world, 4))
		data->wal_state = source->wal_state;
	for (Fault fault = FAULT_REMOVED_WAL; fault <= FAULT_DAMAGE; fault++)
		server->until[fault] = Min(server->until[fault], world->now);
}

bool
is_catching_up(const Server *server)
{
	PgraftHaPosition end = {server->data.wal_state.epoch, server->data.wal.lsn};

	return server->data.catch_up.epoch != 0 && pgraft_position_precedes(end, server->data.catch_up);
}

/* The consensus worker ends first.  The walsenders continue until they have sent the last checkpoint. */
void
shut_down(World *world, Server *server, raft_time length)
{
	bool		is_primary = server->postgres.is_started && !server->postgres.in_recovery;

	begin_fault(world, server, FAULT_CRASH, length);
	if (is_primary)
		server->last_wal_at = world->now + Min(length, 260) - TICK_MS;
}

/* ----------------------------------------------------------------
 * Replication
 * ----------------------------------------------------------------
 */

bool
can_receive(const World *world, const Server *primary, const Server *standby)
{
	return can_write(world, standby) && !suffers(world, standby, FAULT_RECEIVER) &&
		!suffers(world, standby, FAULT_CUT) && !suffers(world, standby, FAULT_REMOVED_WAL) &&
		!suffers(world, standby, FAULT_DAMAGE) && !suffers(world, primary, FAULT_PORT) &&
		are_linked(world, primary, standby);
}

/* Returns whether the standby's seal is open for the promotion that the primary runs. */
static bool
is_open_for(const World *world, const Server *primary, const Server *standby)
{
	const Postgres *postgres = &standby->postgres;

	return postgres->open_epoch != 0 && postgres->upstream == primary->id &&
		postgres->open_promotion.tag == world->branches[primary->data.wal.branch].tag;
}

/* Records the epoch of the earlier timeline that the standby has reached, as src/hooks/receiver.c does. */
static void
record_passed_epoch(const World *world, Server *standby)
{
	const Branch *branch = &world->branches[standby->data.wal.branch];
	const PgraftHaEpoch *passed = pgraft_role_passed_epoch(&standby->worker.document,
														   &standby->postgres.open_promotion,
														   branch->timeline, branch->fork_lsn);

	if (passed != NULL && passed->epoch > standby->data.wal_state.epoch)
		standby->data.wal_state = (PgraftHaWalEnd) {passed->epoch, passed->tag, branch->timeline, 0};
}

void
receive_wal(World *world, const Server *upstream, Server *standby)
{
	Data	   *data = &standby->data;
	uint64		fork_lsn = world->branches[upstream->data.wal.branch].fork_lsn;

	if (!contains_wal(world, upstream->data.wal, data->wal))
		world->violation = "safety: a member streams onto diverged WAL";
	if (data->wal.lsn < fork_lsn)
	{
		data->wal = wal_up_to(world, upstream->data.wal, fork_lsn);
		record_passed_epoch(world, standby);
	}
	else if (data->wal_state.epoch != standby->postgres.open_epoch)
		data->wal_state = standby->postgres.open_promotion;
	else
		data->wal = upstream->data.wal;
	standby->postgres.flushed_at = world->now;
	if (standby->postgres.relay == 0)
		standby->worker.input.server.primary_heard = standby->clock;
}

void
send_last_wal(World *world, Server *server)
{
	if (server->last_wal_at == 0 || world->now < server->last_wal_at)
		return;
	server->last_wal_at = 0;
	server->data.needed_lsn = server->data.wal.lsn += RECORD_BYTES;
	foreach_server(standby, world)
	{
		if (standby->postgres.receives && is_open_for(world, server, standby) &&
			can_receive(world, server, standby))
			receive_wal(world, server, standby);
	}
}

/* Draws whether a standby tries in this tick.  Bad luck must not turn a short disturbance into a long one. */
static bool
tries_to_connect(World *world, const Server *standby)
{
	return one_in(world, 3) || (world->keeps_set && world->now >= standby->until[FAULT_CUT] + RECONNECT_MS);
}

/* Only a member that the upstream knows by its present incarnation can prove who it is. */
void
connect_standby(World *world, Server *upstream, Server *standby)
{
	const PgraftHaMember *known = pgraft_ha_known_member(&upstream->worker.document, standby->id);

	if (known == NULL || known->incarnation != standby->incarnation || !runs(world, standby) ||
		standby->postgres.promoted_at != 0 ||
		(suffers(world, standby, FAULT_QUERY) && standby->postgres.replayed_lsn < standby->data.wal.lsn) ||
		standby->postgres.upstream_port != upstream->settings.member.port ||
		!port_answers(world, standby, upstream) || !tries_to_connect(world, standby))
		return;

	/* as in src/hooks/resent_wal.c */
	if (world->branches[upstream->data.wal.branch].is_ghost &&
		(!contains_wal(world, upstream->data.wal, standby->data.wal) ||
		 upstream->data.wal.lsn < pgraft_ha_floor_of_primary(&standby->worker.document,
															 standby->postgres.open_epoch)))
		return;
	if (suffers(world, standby, FAULT_REMOVED_WAL))
		standby->postgres.refusals++;
	else if (can_receive(world, upstream, standby))
	{
		standby->postgres.receives = true;
		standby->postgres.refusals = 0;
	}
}

static void
replicate(World *world, Server *primary, Server *standby)
{
	Postgres   *postgres = &standby->postgres;
	PgraftStandbyProgress *sender = &primary->postgres.senders[standby->id - 1];
	bool		is_open = is_open_for(world, primary, standby) && !suffers(world, standby, FAULT_CUT);

	if (is_open && !postgres->receives)
		connect_standby(world, primary, standby);
	if (!is_open || !postgres->receives)
	{
		if (are_linked(world, primary, standby) || standby->membership < MEMBER)
			sender->flushed_lsn = sender->replayed_lsn = 0;
		return;
	}
	if (!can_receive(world, primary, standby))
		return;
	if (standby->data.wal.lsn == primary->data.wal.lsn || disk_hangs(world, primary))
	{
		if (standby->worker.actions.sends_health_message && !suffers(world, standby, FAULT_WORKER))
			standby->worker.input.server.primary_heard = standby->clock;
	}
	else if (suffers(world, standby, FAULT_SLOW) ? world->now - postgres->flushed_at >= SLOW_FLUSH_MS :
			 world->now - postgres->flushed_at > TICK_MS || one_in(world, 2))
		receive_wal(world, primary, standby);
	if (standby->data.wal.lsn == primary->data.wal.lsn &&
		standby->data.wal_state.epoch != postgres->open_epoch)
		standby->data.wal_state = postgres->open_promotion;
	sender->flushed_lsn = standby->data.wal.lsn;
	sender->replayed_lsn = postgres->replayed_lsn;
}

/* Advances a promotion whose replay is complete. */
static void
end_recovery(World *world, Server *server)
{
	Postgres   *postgres = &server->postgres;

	if (!postgres->has_end_record)
		delay_promotion(world, server);
	postgres->has_end_record = true;
	if (world->now < postgres->works_until)
		server->worker.input.server.promotion_moved_at = server->clock;
	else if (world->now >= postgres->hangs_until && !suffers(world, server, FAULT_PROMOTION) &&
			 !postgres->is_held)
	{
		check_promotion(world, server);
		promote_server(world, server);
		aim_at_promotion(world, server);
	}
}

/* Replays, notices a lost connection, and ends recovery if that was asked for. */
static void
recover(World *world, Server *server)
{
	Postgres   *postgres = &server->postgres;
	uint64		end = readable_wal(world, server).lsn;

	if (postgres->receives)
	{
		const Server *upstream = server_of(world, postgres->upstream);
		bool		is_gone = upstream->last_wal_at == 0 &&
			(!upstream->postgres.is_started || upstream->postgres.in_recovery != (postgres->relay != 0));

		/* a walreceiver takes a moment to end */
		postgres->receives = (postgres->open_epoch != 0 || one_in(world, 2)) &&
			!suffers(world, server, FAULT_CUT) &&
			!suffers(world, server, FAULT_REMOVED_WAL) && !(is_gone && are_linked(world, server, upstream));
	}
	if (!can_write(world, server))
		return;
	if (postgres->promoted_at != 0 && postgres->replayed_lsn < end)
		server->worker.input.server.promotion_moved_at = server->clock;
	if ((!suffers(world, server, FAULT_REPLAY) || postgres->promoted_at != 0) &&
		!suffers(world, server, FAULT_QUERY))
		postgres->replayed_lsn = Max(postgres->replayed_lsn, Min(end, postgres->replayed_lsn + REPLAY_BYTES));
	if (!world->damages && one_in(world, 25))
		server->data.needed_lsn = Max(server->data.needed_lsn, postgres->replayed_lsn);
	if (postgres->promoted_at != 0 && world->now >= postgres->promoted_at && postgres->replayed_lsn >= end &&
		end >= Max(server->data.needed_lsn, 1) && !suffers(world, server, FAULT_POSTMASTER))
		end_recovery(world, server);
}

/* ----------------------------------------------------------------
 * Sessions
 * ----------------------------------------------------------------
 */

Server *
serving_primary(World *world)
{
	Server	   *primary;

	if (!has_primary(&world->document))
		return NULL;
	primary = server_of(world, world->document.primary);
	return runs(world, primary) && is_in_winner(world, primary) && has_lease(world, primary) ? primary : NULL;
}

/* Returns whether new transactions pass the fence. */
static bool
admit(World *world, Server *primary)
{
	Postgres   *postgres = &primary->postgres;
	const PgraftPolicyActions *actions = &primary->worker.actions;
	PgraftLeaseState state;
	PgraftAdmit admitted;

	if (postgres->missed_at <= postgres->lease_until)
		postgres->missed_at = world->now;
	state.has_lease = has_lease(world, primary);
	state.superseded = actions->superseded;
	state.replaceable = actions->replaceable;
	state.missed_for = world->now - postgres->missed_at;
	state.wait_limit = actions->wait_limit;
	if (!actions->others_are_majority && !suffers(world, primary, FAULT_WORKER))
		postgres->alone_at = world->now;
	admitted = pgraft_policy_admit(&state);
	check_admission(world, primary, admitted);
	return admitted == PGRAFT_ADMIT_SERVE ||
		(world->ignores_leases && primary->worker.input.server.leased_epoch == promoted_epoch(primary));
}

/* Clients write all the time.  A commit that has passed the fence may be written much later. */
static void
write_wal(World *world, Server *primary)
{
	Postgres   *postgres = &primary->postgres;
	Data	   *data = &primary->data;
	bool		commits = promoted_epoch(primary) != 0 ? admit(world, primary) :
		world->now < postgres->sessions_until && one_in(world, 2);

	if (!can_write(world, primary) || postgres->held_lsn != 0)
		return;
	commits &= !world->clients_are_idle;
	if (commits)
	{
		/* as in src/hooks/precommit.c */
		commits = !postgres->holds_clients && !pgraft_ha_awaits_first_write(&primary->worker.document);
		if (!commits && !postgres->holds_clients)
			primary->executor.next_turn = primary->clock;
		postgres->wants_to_write |= !commits;
		commits &= pgraft_ha_restoring_member(&primary->worker.document) == 0;
	}
	if (commits)
		postgres->last_commit = data->wal.lsn += world->commit_bytes;
	else if (one_in(world, 8))
		data->wal.lsn += RECORD_BYTES;
	if (commits && world->plan == PLAN_TAKEOVER)
		record_commit(world, primary);
	if (postgres->first_commit == 0)
		postgres->first_commit = postgres->last_commit;
	data->needed_lsn = data->wal.lsn;
}

/* Acknowledges the commits that the awaited standbys have.  That needs no lease. */
static void
answer_commits(World *world, Server *primary)
{
	Postgres   *postgres = &primary->postgres;
	PgraftPolicyServer *observed = &primary->worker.input.server;
	const PgraftHaSyncSet *awaited = &postgres->awaited;
	uint64		flushed[MAX_SERVERS * 2];
	uint64		newest = awaited->k == 0 ? postgres->last_commit : 0;

	if (!postgres->has_awaited || observed->resignation != PGRAFT_RESIGNATION_NONE)
		return;
	for (int i = 0; i < awaited->n; i++)
		flushed[i] = awaited->members[i] <= MAX_SERVERS ?
			postgres->senders[awaited->members[i] - 1].flushed_lsn : 0;
	for (int i = 0; i < awaited->n; i++)
	{
		int			have = 0;

		for (int j = 0; j < awaited->n; j++)
			have += flushed[j] >= flushed[i];
		if (have >= awaited->k)
			newest = Max(newest, Min(flushed[i], postgres->last_commit));
	}
	if (newest <= postgres->last_answered || newest < postgres->first_commit)
		return;
	postgres->last_answered = newest;

	/* as in src/hooks/restore_order.c, the order has overtaken these commits */
	if (pgraft_ha_restoring_member(&primary->worker.document) != 0)
		return;
	primary->data.acknowledged = (PgraftHaPosition) {primary->data.wal_state.epoch, newest};
	observed->acknowledged_lsn = Max(observed->acknowledged_lsn, newest);
	if (world->plan == PLAN_TAKEOVER)
		record_acknowledgment(world, primary, newest);
	if (world->branches[primary->data.wal.branch].is_ghost)
		record_ghost_commit(world, primary, newest);
	else if (is_in_winner(world, primary))
		check_commit(world, primary, newest);
}

static void
watch(const Server *server, bool stuck, raft_time *since)
{
	if (!stuck)
		*since = 0;
	else if (*since == 0)
		*since = server->clock;
}

void
run_postgres(World *world, Server *server)
{
	PgraftPolicyServer *observed = &server->worker.input.server;
	bool		fails_logins = suffers(world, server, FAULT_SESSIONS) || disk_hangs(world, server);
	bool		has_probe = !suffers(world, server, FAULT_NO_PROBE) &&
		!suffers(world, server, FAULT_POSTMASTER);

	if (!server->postgres.is_started)
		start_postgres(world, server);
	watch(server, disk_hangs(world, server), &observed->disk_stuck_since);
	watch(server, suffers(world, server, FAULT_POSTMASTER), &observed->postmaster_stuck_since);
	watch(server, suffers(world, server, FAULT_FULL), &observed->full_since);
	watch(server, suffers(world, server, FAULT_LOG), &observed->log_blocked_since);
	watch(server, fails_logins && has_probe, &observed->no_sessions_since);
	if (!fails_logins && has_probe)
		observed->session_started_at = server->clock;
	if (server->postgres.in_recovery && !suffers(world, server, FAULT_RECEIVER))
		observed->wal_asked_at = server->clock;
	observed->consensus_disk_is_full = suffers(world, server, FAULT_CONSENSUS_FULL);
	observed->wal_epoch = server->executor.input.role == PGRAFT_HA_ROLE_STANDBY ?
		server->data.wal_state.epoch : 0;
	observed->wal_lsn = server->data.wal.lsn;
	observed->usable_wal.epoch = server->data.wal_state.epoch;
	observed->usable_wal.lsn = observed->wal_lsn >= server->data.needed_lsn ? observed->wal_lsn : 0;
	if (world->plan == PLAN_SOURCE && follow_source(world, server))
		return;
	if (server->postgres.in_recovery)
	{
		recover(world, server);
		if (!is_down(world, server) && server->postgres.in_recovery)
			run_relay(world, server);
		return;
	}
	foreach_server(standby, world)
	{
		if (standby != server)
			replicate(world, server, standby);
	}
	write_wal(world, server);
	observed->usable_wal.lsn = server->data.wal.lsn;
	answer_commits(world, server);
}
