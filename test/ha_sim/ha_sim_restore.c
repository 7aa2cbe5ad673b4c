/*-------------------------------------------------------------------------
 *
 * ha_sim_restore.c
 *	  Hosts the restore policy, and runs PLAN_RESTORE: one member is restored to a point in time.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define ANNOUNCE_MS 1500		/* until a working primary announces a commit */

static struct
{
	Server	   *server;			/* NULL = the restore has not begun */
	PgraftRestoreKind kind;
	raft_time	recovered_at;
	raft_time	others_stop_at; /* 0 = they are not stopped again */
	raft_time	started_at;		/* of its server */
	raft_time	protected_from; /* later commits need an order that is valid */
	bool		must_succeed;
	Wal			wal;			/* at its end */
	uint64		epoch;			/* before the restore */
	uint32		saved;			/* the member whose data must be saved */
}			restore;

static int64
unix_time(raft_time time)
{
	return (int64) time * 1000 + 1;
}

PgraftRestoreAction
decide_on_request(World *world, Server *server, PgraftHaCommand *command)
{
	const PgraftRoleInput *role = &server->executor.input;
	PgraftRestoreInput input = {.document = role->document, .request = server->data.request, .version = "18"};
	struct raft_status status;
	PgraftRestoreAction action;

	raft_status(server->worker.raft, &status);
	input.id = server->id;
	input.system_identifier = role->system_identifier;
	input.wal.epoch = role->wal.epoch;
	input.wal.timeline = timeline_of(world, server);
	input.wal.lsn = server->data.wal.lsn;
	input.is_restoring = server->data.is_restoring;
	input.is_current = status.applied_index >= status.last_index;
	input.started_at = unix_time(restore.started_at);
	action = pgraft_restore_step(&input, command);
	if (pgraft_restore_cancels(action))
	{
		trace(world, "server %u cancels its request: %d", server->id, action);
		server->data.request.kind = PGRAFT_RESTORE_NONE;
	}
	return action;
}

/* Orders the restore, as "pgraftctl restore" does.  It waits for the server if that is down. */
static void
order_restore(World *world)
{
	PgraftRestoreRequest *request = &restore.server->data.request;

	request->kind = PGRAFT_RESTORE_ALWAYS;
	request->began_at = is_down(world, restore.server) ? 0 : unix_time(world->now);
	restore.must_succeed = true;
	world->refuses_loss = false;
}

/*
 * Begins a restore that nobody has ordered.  The other members stop, or only a firewall makes it seem so.  In
 * that case a primary that fails at once may not have announced its last commits.
 */
static void
begin_unconfirmed(World *world)
{
	bool		is_firewalled = one_in(world, 3);

	foreach_server(other, world)
	{
		if (other != restore.server && other->membership == MEMBER && !is_firewalled)
			begin_fault(world, other, FAULT_CRASH, draw(world, 1000, 6000));
	}
	restore.server->data.request.began_at = unix_time(world->now);
	restore.protected_from = world->now + (is_firewalled ? ANNOUNCE_MS + world->longest_election : 0);
	restore.others_stop_at = one_in(world, 2) ? world->now + draw(world, 5000, 15000) : 0;
	restore.saved = restore.server->id == 1 ? 2 : 1;
	world->clients_are_idle = one_in(world, 2);
	restore.must_succeed = world->clients_are_idle && !is_firewalled;
}

/* Replaces a member's data by a backup. */
static void
begin_restore(World *world)
{
	Server	   *server = draw_standby(world);
	Data	   *data;

	memset(&restore, 0, sizeof(restore));
	restore.kind = one_in(world, 2) ? PGRAFT_RESTORE_ALONE :
		(PgraftRestoreKind) draw(world, PGRAFT_RESTORE_ALWAYS, PGRAFT_RESTORE_CHECK);
	if (restore.kind != PGRAFT_RESTORE_CHECK && one_in(world, 2))
		server = server_of(world, world->document.primary);
	restore.server = server;
	restore.epoch = world->document.epoch;
	restore.recovered_at = world->now + draw(world, 1000, one_in(world, 2) ? 5000 : 30000);
	trace(world, "operator: restore of %u, kind %d", server->id, restore.kind);
	begin_fault(world, server, FAULT_CRASH, 500);
	data = &server->data;
	data->needed_lsn = data->wal.lsn =
		draw(world, world->branches[data->wal.branch].fork_lsn + 1, data->wal.lsn - 1);
	data->is_restoring = data->overwritten = data->is_restored = true;
	data->request = (PgraftRestoreRequest) {.kind = restore.kind};
	begin_procedure(world);
	if (restore.kind == PGRAFT_RESTORE_ALONE)
		begin_unconfirmed(world);
	else if (restore.kind == PGRAFT_RESTORE_ALWAYS)
		order_restore(world);
}

/* Notes whether the request may discard commits now.  An order that its epoch has used does not expire. */
static void
watch_request(World *world)
{
	PgraftRestoreRequest *request = &restore.server->data.request;
	bool		has_expired;

	if (is_down(world, restore.server))
		restore.started_at = world->now;
	else if (request->kind == PGRAFT_RESTORE_ALWAYS && request->began_at == 0)
		request->began_at = unix_time(restore.started_at);
	has_expired = request->kind == PGRAFT_RESTORE_ALWAYS && request->began_at != 0 &&
		unix_time(restore.started_at) > request->began_at;
	if (has_expired)
	{
		restore.must_succeed = false;
		restore.protected_from = (raft_time) (request->began_at / 1000) +
			ANNOUNCE_MS + world->longest_election;
	}
	if (request->kind == PGRAFT_RESTORE_ALONE ||
		(has_expired && world->document.force_target != restore.server->id))
		world->refuses_loss = world->committed_at > restore.protected_from;
	if (restore.others_stop_at == 0 || world->now < restore.others_stop_at)
		return;
	restore.others_stop_at = 0;
	foreach_server(other, world)
	{
		if (other != restore.server && other->membership == MEMBER && !is_down(world, other))
			begin_fault(world, other, FAULT_CRASH, draw(world, 1000, 6000));
	}
}

/* Ends the recovery.  Sometimes the operator then abandons the restore, and the server starts much later. */
static void
end_recovery(World *world)
{
	Server	   *server = restore.server;

	promote_server(world, server);
	server->data.is_restoring = false;
	server->data.request.timeline = timeline_of(world, server);
	restore.wal = server->data.wal;
	if (restore.kind != PGRAFT_RESTORE_CHECK && one_in(world, 3))
		begin_fault(world, server, FAULT_CRASH, draw(world, 1000, 20000));
}

/* Checks the cluster once the request has ended and there is a primary. */
static void
end_restore(World *world, const Server *primary)
{
	if (contains_wal(world, primary->data.wal, restore.wal))
	{
		statistics[STAT_RESTORES]++;
		if (restore.saved != 0 &&
			pgraft_ha_epoch_of_loss(&world->document, restore.epoch, restore.saved) == 0)
			world->violation = "safety: a restore does not save the member with later WAL";
	}
	else if (restore.must_succeed)
		world->violation = "truth: the cluster continues without the restored data";
	end_procedure(world);
}

void
run_restore(World *world)
{
	const Server *primary = serving_primary(world);
	PgraftRestoreRequest *request;
	bool		has_succeeded;

	if (world->now == world->warm_at)
		begin_restore(world);
	if (!world->in_procedure)
		return;
	watch_request(world);
	if (restore.server->data.is_restoring)
	{
		if (world->now >= restore.recovered_at)
			end_recovery(world);
		return;
	}
	disturb_procedure(world, restore.server, STAT_FAULTS_IN_RESTORES);
	request = &restore.server->data.request;
	has_succeeded = contains_wal(world, wal_of_primary(world), restore.wal);
	world->refuses_loss |= has_succeeded;
	if (request->kind == PGRAFT_RESTORE_CHECK && world->now >= restore.recovered_at + SETTLE_MS)
	{
		order_restore(world);
		request->kept = restore.saved = restore.server->id == 1 ? 2 : 1;
	}
	else if (request->kind == PGRAFT_RESTORE_NONE && !has_succeeded &&
			 request->timeline != timeline_of(world, restore.server))
	{
		trace(world, "operator: restore again, because the promotion was not recorded");
		order_restore(world);
		request->timeline = timeline_of(world, restore.server);
		restore.saved = request->kept;
	}
	else if (request->kind == PGRAFT_RESTORE_NONE && primary != NULL)
		end_restore(world, primary);
}
