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

#define RELIED_ON_MS 12000		/* of commits, after which no unordered
								 * restore may discard them */

static struct
{
	Server	   *server;			/* NULL = the restore has not begun */
	PgraftRestoreKind kind;
	raft_time	recovered_at;
	raft_time	others_worked;	/* during the recovery */
	Wal			wal;			/* at its end */
	uint64		epoch;			/* before the restore */
	uint32		saved;			/* the member whose data must be saved */
}			restore;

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
	input.has_leader = status.leader != 0;
	input.epoch_age = role->epoch_age;
	action = pgraft_restore_step(&input, command);
	if (pgraft_restore_cancels(action))
	{
		trace(world, "server %u cancels its request: %d", server->id, action);
		server->data.request.kind = PGRAFT_RESTORE_NONE;
	}
	return action;
}

/* Replaces a member's data by a backup.  For a restore that nobody has ordered, all members restart. */
static void
begin_restore(World *world)
{
	Server	   *server = draw_standby(world);
	Data	   *data;

	memset(&restore, 0, sizeof(restore));
	restore.kind = (PgraftRestoreKind) draw(world, PGRAFT_RESTORE_ALONE, PGRAFT_RESTORE_CHECK);
	if (restore.kind == PGRAFT_RESTORE_ALWAYS && one_in(world, 2))
		server = server_of(world, world->document.primary);
	restore.server = server;
	restore.epoch = world->document.epoch;
	restore.recovered_at = world->now + draw(world, 1000, one_in(world, 2) ? 5000 : 30000);
	trace(world, "operator: restore of %u, kind %d", server->id, restore.kind);
	foreach_server(other, world)
	{
		if (other == server || (restore.kind == PGRAFT_RESTORE_ALONE && other->membership == MEMBER))
			begin_fault(world, other, FAULT_CRASH, other == server ? 500 : draw(world, 1000, 6000));
	}
	data = &server->data;
	data->needed_lsn = data->wal.lsn =
		draw(world, world->branches[data->wal.branch].fork_lsn + 1, data->wal.lsn - 1);
	data->is_restoring = data->overwritten = data->is_restored = true;
	data->request = (PgraftRestoreRequest) {.kind = restore.kind};
	begin_procedure(world);
}

/* Ends the recovery at its time, and notes whether the restore may discard commits. */
static void
recover_to_target(World *world)
{
	Server	   *server = restore.server;

	restore.others_worked = serving_primary(world) != NULL ? restore.others_worked + TICK_MS : 0;
	if (world->now < restore.recovered_at)
		return;
	if (server->data.request.kind == PGRAFT_RESTORE_NONE &&
		(restore.kind != PGRAFT_RESTORE_ALONE || restore.others_worked < RELIED_ON_MS / 3))
		world->violation = "progress: a restore is cancelled needlessly";
	promote_server(world, server);
	server->data.is_restoring = false;
	server->data.request.timeline = timeline_of(world, server);
	restore.wal = server->data.wal;
	world->refuses_loss = restore.kind == PGRAFT_RESTORE_CHECK ||
		(restore.kind == PGRAFT_RESTORE_ALONE && restore.others_worked >= RELIED_ON_MS);
}

/* Checks the cluster once the request has ended and there is a primary. */
static void
end_restore(World *world, const Server *primary)
{
	if (contains_wal(world, primary->data.wal, restore.wal))
	{
		statistics[STAT_RESTORES]++;
		if (restore.saved != 0 && world->document.format_version >= PGRAFT_SINCE_SURVEYS &&
			pgraft_ha_epoch_of_loss(&world->document, restore.epoch, restore.saved) == 0)
			world->violation = "safety: a restore does not save the member with later WAL";
	}
	else if (restore.kind != PGRAFT_RESTORE_ALONE)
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
	if (restore.server->data.is_restoring)
	{
		recover_to_target(world);
		return;
	}
	disturb_procedure(world, restore.server, STAT_FAULTS_IN_RESTORES);
	request = &restore.server->data.request;
	has_succeeded = contains_wal(world, wal_of_primary(world), restore.wal);
	world->refuses_loss |= has_succeeded;
	if (request->kind == PGRAFT_RESTORE_CHECK && world->now >= restore.recovered_at + SETTLE_MS)
	{
		request->kind = PGRAFT_RESTORE_ALWAYS;
		request->kept = restore.saved = restore.server->id == 1 ? 2 : 1;
		world->refuses_loss = false;
	}
	else if (request->kind == PGRAFT_RESTORE_NONE && !has_succeeded &&
			 request->timeline != timeline_of(world, restore.server))
	{
		trace(world, "operator: restore again, because the promotion was not recorded");
		request->kind = PGRAFT_RESTORE_ALWAYS;
		request->timeline = timeline_of(world, restore.server);
	}
	else if (request->kind == PGRAFT_RESTORE_NONE && primary != NULL)
		end_restore(world, primary);
}
