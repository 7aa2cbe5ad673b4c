/*-------------------------------------------------------------------------
 *
 * ha_sim_restore_checks.c
 *	  Checks that only a valid order discards commits, and that no order keeps the clients waiting in vain.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim_restore.h"

#include "pgraft/epoch_kinds.h"

static struct
{
	raft_time	needless_for;	/* while an order could end by itself */
	raft_time	silent_for;		/* while clients could commit */
}			watch;

void
reset_restore_checks(void)
{
	memset(&watch, 0, sizeof(watch));
}

/* Checks a FORCE that has begun the epoch of a restore.  Only that epoch may lose commits. */
static void
check_force(World *world, const PgraftHaCommand *command)
{
	const PgraftHaForceCommand *force = &command->as.force;
	const Restore *restore = force->token != 0 ? &restores[force->token - 1] : NULL;

	if (restore == NULL || !restore->has_stood || restore->server->id != command->member)
		world->violation = "safety: a restore begins its epoch without an order";
	else if (restore->was_cancelled)
		world->violation = "safety: a cancelled restore begins its epoch";
	else if (!restore->was_ready)
		world->violation = "safety: a restore begins its epoch before its command has allowed that";
	else if (!restore->is_archived && force->saved_member != PGRAFT_EVERY_MEMBER)
		world->violation = "safety: a restore discards commits that are neither archived nor saved";
	else if (restore->is_archived && !contains_wal(world, restore->archived, world->acknowledged))
		world->violation = "safety: a restore discards a commit that its command has not had archived";
	world->refuses_loss = false;
}

/* The archive may have the files of each promotion, so none may have the number of a restored timeline. */
static void
check_history(World *world, Wal wal)
{
	for (int own = wal.branch; own != 0; own = world->branches[own].parent)
		for (int other = 0; world->branches[own].is_restored && other < world->n_branches; other++)
			if (!world->branches[other].is_restored &&
				world->branches[other].timeline == world->branches[own].timeline)
				world->violation = "safety: a restore and a promotion share a timeline number";
}

void
check_restore_command(World *world, const PgraftHaDocument *before, const PgraftHaCommand *command)
{
	const PgraftHaDocument *document = &world->document;

	world->refuses_loss |= document->epoch != before->epoch;
	if (command->kind == PGRAFT_HA_ORDER_RESTORE)
	{
		Restore    *restore = &restores[command->as.order_restore.token - 1];

		if (restore->has_stood)
			world->violation = "safety: an order that has ended comes back";
		if (before->order.state == PGRAFT_ORDER_STANDS && before->order.member != command->member)
			world->violation = "safety: an order replaces that of another member";
		restore->has_stood = true;
	}
	else if (command->kind == PGRAFT_HA_CANCEL_RESTORE)
	{
		if (command->as.cancel_restore.token != before->order.token)
			world->violation = "calm: a cancellation ends another order";
		restores[before->order.token - 1].was_cancelled = true;
		statistics[STAT_CANCELLED_RESTORES]++;
	}
	else if (command->kind == PGRAFT_HA_FORCE && command->as.force.epoch_kind == PGRAFT_EPOCH_RESTORE)
		check_force(world, command);
	else if (command->kind == PGRAFT_HA_FORCE)
		world->refuses_loss = false;
	else if (command->kind == PGRAFT_HA_PROMOTED)
	{
		check_history(world, wal_of_primary(world));
		statistics[STAT_RESTORES] +=
			pgraft_ha_find_epoch(document, document->epoch)->kind == PGRAFT_EPOCH_RESTORE;
	}
}

static bool
has_fault(const World *world, const Server *server)
{
	for (int fault = 0; fault < N_FAULTS; fault++)
		if (suffers(world, server, (Fault) fault))
			return true;
	return is_down(world, server);
}

/*
 * Returns whether the members can have a primary that commits.  One of them may be restored or away, unless
 * it was the last primary.
 */
static bool
can_commit(World *world)
{
	const PgraftHaDocument *document = &world->document;
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, document->primary_epoch);
	const Server *last = server_of(world, entry->new_primary);
	int			missing = 0;

	foreach_server(server, world)
	{
		if (server->membership == MEMBER)
			missing += has_fault(world, server) || server->data.overwritten ||
				server->executor.input.role == PGRAFT_HA_ROLE_REWIND;
	}
	return missing <= 1 && !has_fault(world, last) && !last->data.overwritten;
}

void
check_restore_progress(World *world)
{
	const PgraftHaOrder *order = &world->document.order;
	bool		stands = order->state == PGRAFT_ORDER_STANDS;
	const Server *ordered = stands ? server_of(world, order->member) : NULL;
	bool		is_needless = stands && command_at(ordered) == NULL &&
		!(ordered->data.is_restoring && ordered->data.request.kind == PGRAFT_RESTORE_READY);
	raft_time	limit = 2 * SETTLE_MS + 4 * world->longest_election;

	foreach_server(server, world)
		is_needless &= server->membership != MEMBER || !has_fault(world, server);
	watch.needless_for = is_needless ? watch.needless_for + TICK_MS : 0;
	watch.silent_for = !stands && can_commit(world) && world->committed_at + TICK_MS < world->now ?
		watch.silent_for + TICK_MS : 0;
	if (watch.needless_for > SETTLE_MS + 2 * world->longest_election)
		world->violation = "progress: an order outlives its command";
	if (watch.silent_for > limit)
		world->violation = "progress: clients cannot commit although no restore is ordered";
}
