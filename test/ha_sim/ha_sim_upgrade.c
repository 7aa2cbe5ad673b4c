/*-------------------------------------------------------------------------
 *
 * ha_sim_upgrade.c
 *	  Hosts the policy of an upgraded primary, and runs PLAN_UPGRADE: a major upgrade and the way back.
 *
 * pg_upgrade begins a branch with another database, which has all commits of its parent.  The supervisors
 * stand for "pgraftctl upgrade" on the standbys, so that of the kept member does not run.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#include "pgraft/restored.h"

#define HOLD_MS (PGRAFT_UPGRADE_HOLD_SECONDS * 1000)

typedef enum Stage
{
	PAUSING,
	CONVERTING,
	STARTING,
	SERVING,
	GOING_BACK,
	ENDING
} Stage;

static struct
{
	Stage		stage;
	raft_time	since;
	raft_time	due_at;			/* of the stage's next step */
	Server	   *server;			/* the primary that is upgraded */
	Server	   *kept;
	Data		old_data;		/* before its shutdown checkpoint */
	Data		stopped_data;	/* and after it */
	raft_time	locked_until;
	bool		has_standbys;
	bool		must_go_back;
}			upgrade;

bool
watch_upgrade(World *world, Server *server, PgraftHaCommand *command)
{
	Postgres   *postgres = &server->postgres;
	PgraftUpgradeInput input = {.now = server->clock, .document = &server->worker.document};
	PgraftUpgradeActions actions;

	input.system_identifier = database_of(world, server);
	input.in_recovery = postgres->in_recovery;
	input.is_locked = (postgres->holds_clients || server->data.request.kind == PGRAFT_RESTORE_UPGRADE) &&
		world->now < upgrade.locked_until;
	input.serves = promoted_epoch(server) == input.document->epoch && has_lease(world, server);
	input.wants_to_write = postgres->wants_to_write;
	actions = pgraft_upgrade_step(&server->executor.upgrade, &input);
	postgres->holds_clients = actions.holds_clients;
	postgres->wants_to_write &= !actions.proposes_first_write;
	*command = (PgraftHaCommand) {.kind = PGRAFT_HA_FIRST_WRITE, .member = server->id};
	command->epoch = input.document->epoch;
	command->time = PGRAFT_WRITES_FOREVER;
	if (world->plan == PLAN_UPGRADE && actions.removes_kit && input.system_identifier != SYSTEM_IDENTIFIER &&
		database_of(world, upgrade.kept) == SYSTEM_IDENTIFIER)
		world->violation = "calm: the kit is removed while a member has the old data";
	return actions.proposes_first_write;
}

static void
enter(World *world, Stage stage, raft_time wait)
{
	trace(world, "operator: stage %d of the upgrade", stage);
	upgrade.stage = stage;
	upgrade.since = world->now;
	upgrade.due_at = world->now + wait;
}

/* Chooses the kept member.  It may lag, or be a deposed primary with much WAL that nobody has received. */
static void
begin_upgrade(World *world)
{
	memset(&upgrade, 0, sizeof(upgrade));
	upgrade.kept = draw_standby(world);
	if (one_in(world, 5))
	{
		upgrade.kept = server_of(world, world->document.primary);
		upgrade.kept->data.needed_lsn = upgrade.kept->data.wal.lsn += 1000 * world->commit_bytes;
		begin_fault(world, upgrade.kept, FAULT_CRASH, 3000);
	}
	else if (one_in(world, 5))
		begin_fault(world, upgrade.kept, FAULT_RECEIVER, SETTLE_MS);
	begin_procedure(world);
	upgrade.kept->supervisor.is_dead = true;
	enter(world, PAUSING, 5000);
}

/* Pauses the cluster, and stops the primary.  Sometimes another operator then orders a failover. */
static void
stop_primary(World *world, Server *primary)
{
	if (!primary->worker.document.paused)
	{
		order(world, PGRAFT_HA_PAUSE, 0);
		return;
	}
	if (upgrade.kept == primary)
		upgrade.kept = draw_standby(world);
	upgrade.server = primary;
	upgrade.old_data = primary->data;
	upgrade.kept->supervisor.is_dead = primary->supervisor.is_dead = true;
	shut_down(world, primary, NEVER);
	enter(world, CONVERTING, draw(world, 1000, 6000));
}

/* Runs pg_upgrade, and starts the new server. */
static void
convert(World *world)
{
	Data	   *data = &upgrade.server->data;
	Branch		branch = {.parent = data->wal.branch, .fork_lsn = data->wal.lsn, .is_upgraded = true};

	if (one_in(world, 8))
		order(world, PGRAFT_HA_BEGIN_EPOCH, 0);
	branch.timeline = timeline_of(world, upgrade.server) + 1;
	upgrade.stopped_data = *data;
	upgrade.has_standbys = one_in(world, 2);
	upgrade.locked_until = NEVER;
	memset(data, 0, sizeof(*data));
	data->wal.branch = world->n_branches;
	data->needed_lsn = data->wal.lsn = branch.fork_lsn + 1000;
	data->request = (PgraftRestoreRequest) {PGRAFT_RESTORE_UPGRADE, branch.timeline, upgrade.old_data.wal.lsn,
											upgrade.has_standbys, upgrade.kept->id, 0};
	world->branches[world->n_branches++] = branch;
	world->clients_are_idle = one_in(world, 2);
	begin_fault(world, upgrade.server, FAULT_CRASH, 500);
	enter(world, STARTING, 0);
}

/* Waits for the promotion, and undoes the upgrade if the server gives up.  The command may then hang. */
static void
await_promotion(World *world)
{
	const PgraftHaDocument *document = &world->document;
	bool		hangs = one_in(world, 4);

	if (document->system_identifier != SYSTEM_IDENTIFIER)
	{
		if (document->mode == PGRAFT_HA_STRICT && upgrade.has_standbys && document->sync.k == 0)
			world->violation = "safety: mode strict does not wait for the prepared standbys";
		if (!pgraft_ha_known_member(document, upgrade.kept->id)->is_kept)
			world->violation = "truth: the kept member is not shown as kept";
		upgrade.locked_until = hangs ? NEVER : world->now + draw(world, 0, 3000);
		upgrade.server->supervisor.is_dead = false;

		/* the way back often races with the first write */
		enter(world, SERVING, hangs ? 2 * HOLD_MS : one_in(world, 2) ? draw(world, 0, SETTLE_MS) :
			  upgrade.locked_until - world->now);
	}
	else if (upgrade.server->data.request.kind == PGRAFT_RESTORE_NONE)
	{
		begin_fault(world, upgrade.server, FAULT_CRASH, 500);
		upgrade.server->data = upgrade.stopped_data;
		statistics[STAT_FAILED_UPGRADES]++;
		if (!world->is_disturbed && document->primary == upgrade.server->id)
			world->violation = "progress: an undisturbed upgrade fails";
		enter(world, ENDING, 0);
	}
}

/* Checks that clients wait for the command, but not for one that hangs. */
static void
check_hold(World *world)
{
	bool		has_written = world->committed_at > upgrade.since;
	bool		is_held = world->now < Min(upgrade.locked_until, upgrade.since + HOLD_MS) &&
		!world->is_disturbed;

	if (is_held && has_written)
		world->violation = "calm: a client writes before the upgrade has released it";
	if ((is_held || world->clients_are_idle) && world->document.upgraded_lsn == 0)
		world->violation = "calm: the lossless way back ends before a client can write";
	if (world->now >= upgrade.since + 2 * HOLD_MS && !has_written && !world->clients_are_idle &&
		!world->is_disturbed)
		world->violation = "progress: an upgrade that hangs holds the clients forever";
}

/* Returns whether the kept member has learned of the upgrade.  Until then, "upgrade --back" refuses to run. */
static bool
kept_knows_upgrade(void)
{
	uint64		identifier = upgrade.kept->worker.document.system_identifier;

	return identifier != 0 && identifier != SYSTEM_IDENTIFIER;
}

/* Finishes the upgrade, or requests the way back on the kept member. */
static void
finish_or_go_back(World *world)
{
	Data	   *data = &upgrade.kept->data;
	bool		discards = one_in(world, 4);

	order(world, PGRAFT_HA_RESUME, 0);
	if (one_in(world, 5))
	{
		enter(world, ENDING, 0);
		return;
	}
	data->request.kind = discards ? PGRAFT_RESTORE_DISCARD : PGRAFT_RESTORE_BACK;
	data->request.timeline = timeline_of(world, upgrade.kept);
	world->refuses_loss = !discards;
	world->second_faults += one_in(world, 3);
	upgrade.must_go_back = discards ||
		(world->clients_are_idle && contains_wal(world, data->wal, upgrade.old_data.wal));
	enter(world, GOING_BACK, 0);
}

/* Waits until the request has ended.  Repeats it after a promotion that was not recorded. */
static void
await_way_back(World *world)
{
	PgraftRestoreRequest *request = &upgrade.kept->data.request;
	bool		is_back = world->document.system_identifier == SYSTEM_IDENTIFIER;

	world->refuses_loss |= is_back;
	if (request->kind != PGRAFT_RESTORE_NONE)
		return;
	if (!is_back && request->timeline != timeline_of(world, upgrade.kept))
	{
		request->kind = world->refuses_loss ? PGRAFT_RESTORE_BACK : PGRAFT_RESTORE_DISCARD;
		request->timeline = timeline_of(world, upgrade.kept);
		return;
	}
	if (!is_back && upgrade.must_go_back)
		world->violation = "progress: the cluster does not go back although it could";
	statistics[is_back ? STAT_ROLLBACKS : STAT_REFUSED_ROLLBACKS]++;
	enter(world, ENDING, 0);
}

/*
 * Resumes the cluster, and ends the procedure once it has a primary.  In mode strict a failover may need the
 * report of a standby that is not converted yet.  The operator then forces the upgraded server.
 */
static void
end_upgrade(World *world, const Server *primary)
{
	const PgraftHaDocument *document = &world->document;

	upgrade.locked_until = 0;
	upgrade.due_at = world->now + 1000;
	if (document->paused)
		order(world, PGRAFT_HA_RESUME, 0);
	else if (primary != NULL)
		end_procedure(world);
	else if (document->phase == PGRAFT_HA_SEALING && world->now > world->phase_since + 2 * SETTLE_MS &&
			 document->mode == PGRAFT_HA_STRICT && upgrade.has_standbys &&
			 document->system_identifier != SYSTEM_IDENTIFIER)
		order(world, PGRAFT_HA_FORCE, upgrade.server->id);
}

void
run_upgrade(World *world)
{
	Server	   *primary = serving_primary(world);

	if (world->now == world->warm_at)
		begin_upgrade(world);
	if (!world->in_procedure)
		return;
	if (upgrade.stage != PAUSING)
		disturb_procedure(world, upgrade.stage == GOING_BACK ? upgrade.kept : upgrade.server,
						  STAT_FAULTS_IN_UPGRADES);
	if (upgrade.stage == SERVING)
		check_hold(world);
	if (world->now < upgrade.due_at)
		return;
	if (upgrade.stage == PAUSING && primary != NULL)
		stop_primary(world, primary);
	else if (upgrade.stage == CONVERTING)
		convert(world);
	else if (upgrade.stage == STARTING)
		await_promotion(world);
	else if (upgrade.stage == SERVING && kept_knows_upgrade())
		finish_or_go_back(world);
	else if (upgrade.stage == GOING_BACK)
		await_way_back(world);
	else if (upgrade.stage == ENDING)
		end_upgrade(world, primary);
}
