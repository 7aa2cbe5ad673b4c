/*-------------------------------------------------------------------------
 *
 * ha_sim_restore_command.c
 *	  Models "pgraftctl restore" and "cancel-restore", and a server's recovery to a target.
 *
 * The stages follow in_place.c, completion.c and order.c in src/bin/pgraftctl/restore.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim_restore.h"

#include "pgraft/epoch_kinds.h"

#define ANSWER_MS 4000			/* of a server that is asked */
#define TIMEOUT_MS 20000		/* the option --timeout */
#define POLL_MS 200

Restore		restores[MAX_RESTORES];
int			n_restores;

static Wal	repository;
static raft_time recovered_at[MAX_SERVERS];

void
reset_restores(World *world)
{
	n_restores = 0;
	repository = server_of(world, world->document.primary)->data.wal;
}

/* ----------------------------------------------------------------
 * The server
 * ----------------------------------------------------------------
 */

void
restore_backup(World *world, Server *server)
{
	Data	   *data = &server->data;

	trace(world, "operator: server %u gets a backup", server->id);
	begin_fault(world, server, FAULT_CRASH, 500);
	data->wal = repository;
	data->needed_lsn = data->wal.lsn =
		draw(world, world->branches[repository.branch].fork_lsn + 1, repository.lsn - 1);
	data->is_restoring = data->overwritten = data->is_restored = true;
	data->is_promoted = false;
	data->requested_epoch = 0;
	recovered_at[server->id - 1] = world->now + draw(world, 1000, one_in(world, 3) ? 12000 : 3000);
}

/* Ends a recovery at its target, as src/hooks/timeline_skip.c does.  The request gets the new timeline. */
static void
recover_to_target(World *world, Server *server)
{
	const PgraftHaDocument *document = &server->worker.document;
	Data	   *data = &server->data;
	uint32		known = pgraft_ha_taken_timeline(document) + pgraft_ha_unrecorded_timelines(document);

	if (!data->is_restoring || !can_write(world, server) || world->now < recovered_at[server->id - 1])
		return;
	known = Max(known, Max(data->wal_state.timeline, timeline_of(world, server)));
	server->postgres.taken_timeline = known + PGRAFT_RESTORE_MARGIN;
	promote_server(world, server);
	world->branches[data->wal.branch].is_restored = true;
	data->is_restoring = false;
	if (one_in(world, 16))
	{
		trace(world, "server %u crashes before it has recorded the timeline", server->id);
		begin_fault(world, server, FAULT_CRASH, 500);
		world->is_disturbed = true;
	}
	else if (data->request.kind != PGRAFT_RESTORE_NONE && data->request.timeline == 0)
		data->request.timeline = timeline_of(world, server);
}

/* ----------------------------------------------------------------
 * What the command sees and proposes
 * ----------------------------------------------------------------
 */

static bool
can_ask(const World *world, const Restore *restore, const Server *other)
{
	return runs(world, other) && other->worker.input.loaded &&
		(other == restore->server || port_answers(world, restore->server, other));
}

static Server *
search_primary(World *world, const Restore *restore)
{
	foreach_server(other, world)
	{
		if (has_lease(world, other) && can_ask(world, restore, other))
			return other;
	}
	return NULL;
}

/* Returns the PgraftOrderState of the command's order, as that server shows it. */
static int
state_at(const Restore *restore, const Server *other)
{
	const PgraftHaOrder *shown = &other->worker.document.order;

	return shown->token == restore->token ? shown->state : PGRAFT_ORDER_NONE;
}

static bool
may_order(const Restore *restore, const Server *other)
{
	const PgraftHaDocument *document = &other->worker.document;

	return document->format_version >= PGRAFT_SINCE_RESTORE_ORDERS &&
		(document->order.state != PGRAFT_ORDER_STANDS || document->order.member == restore->server->id);
}

/* Like check_order_holds(). */
static bool
order_holds(const World *world, const Restore *restore)
{
	const Server *server = restore->server;
	const PgraftRestoreRequest *request = &server->data.request;

	if (state_at(restore, server) > PGRAFT_ORDER_STANDS)
		return state_at(restore, server) == PGRAFT_ORDER_CARRIED_OUT;
	if (request->kind == PGRAFT_RESTORE_NONE)
		return has_lease(world, server);
	return request->timeline == 0 || request->timeline > pgraft_last_used_timeline(&server->worker.document);
}

static void
place_order(World *world, const Restore *restore)
{
	PgraftHaCommand command = {.kind = PGRAFT_HA_ORDER_RESTORE, .member = restore->server->id};

	command.as.order_restore.token = restore->token;
	command.as.order_restore.previous = restore->primary->worker.document.order.token;
	(void) send_command(world, restore->primary, register_command(world, &command));
}

void
cancel_restore(World *world, Server *server)
{
	PgraftHaCommand command = {.kind = PGRAFT_HA_CANCEL_RESTORE};

	if (!runs(world, server) || !server->worker.input.loaded)
		return;
	command.as.cancel_restore.token = server->worker.document.order.token;
	(void) send_command(world, server, register_command(world, &command));
}

static void
renew_request(Restore *restore, PgraftRestoreKind kind, uint32 saved)
{
	PgraftRestoreRequest request = {.kind = kind, .timeline = restore->timeline, .kept = saved};

	request.token = restore->token;
	restore->server->data.request = request;
	restore->was_ready |= kind == PGRAFT_RESTORE_READY;
}

/* ----------------------------------------------------------------
 * The beginning and the end
 * ----------------------------------------------------------------
 */

static void
enter(World *world, Restore *restore, RestoreStage stage, raft_time wait)
{
	trace(world, "operator: stage %d of restore %lu on %u", stage, restore->token, restore->server->id);
	restore->stage = stage;
	restore->due_at = world->now + wait;
}

Restore *
command_at(const Server *server)
{
	for (int i = 0; i < n_restores; i++)
		if (restores[i].server == server && restores[i].stage > RESTORE_WITHDRAWS)
			return &restores[i];
	return NULL;
}

/* Like find_restored(). */
static bool
find_restored(const World *world, const Server *server, uint32 *timeline)
{
	const Data *data = &server->data;
	bool		has_request = data->request.kind != PGRAFT_RESTORE_NONE && data->request.timeline != 0;

	*timeline = data->is_restoring ? 0 : has_request ? data->request.timeline : timeline_of(world, server);
	return data->is_restoring || has_request || world->branches[data->wal.branch].is_restored;
}

void
begin_restore(World *world, Server *server, bool has_target)
{
	Restore    *restore = &restores[n_restores];
	uint32		timeline = 0;

	if (n_restores == MAX_RESTORES || command_at(server) != NULL ||
		(!has_target && !find_restored(world, server, &timeline)))
		return;
	*restore = (Restore) {.server = server, .token = (uint64) n_restores + 1, .timeline = timeline};
	restore->primary = has_target ? search_primary(world, restore) : NULL;
	if (restore->primary != NULL && !may_order(restore, restore->primary))
		return;
	n_restores++;
	renew_request(restore, PGRAFT_RESTORE_PENDING, 0);
	if (restore->primary == NULL)
	{
		enter(world, restore, has_target ? RESTORE_STOPS : RESTORE_RECOVERS, 0);
		return;
	}
	enter(world, restore, RESTORE_ORDERS, ANSWER_MS);
	restore->connections = restore->primary->connections;
	place_order(world, restore);
}

/* Frees the lock.  If the command has stopped the server, somebody starts it later with its old data. */
static void
unlock(World *world, Restore *restore, RestoreStage stage)
{
	Server	   *server = restore->server;

	if (restore->stage == RESTORE_REPLACES)
		server->until[FAULT_CRASH] = world->now + draw(world, 500, 8000);
	if (restore->stage > RESTORE_WITHDRAWS)
		server->supervisor.is_dead = false;
	enter(world, restore, stage, ANSWER_MS);
}

void
kill_restore(World *world, Restore *restore)
{
	unlock(world, restore, RESTORE_ENDED);
}

void
withdraw_restore(World *world, Restore *restore)
{
	PgraftRestoreRequest *request = &restore->server->data.request;

	if (request->kind == PGRAFT_RESTORE_READY && request->token == restore->token)
	{
		request->kind = PGRAFT_RESTORE_PENDING;
		request->kept = 0;
	}
	unlock(world, restore, RESTORE_WITHDRAWS);
}

/* Cancels the order through each member that shows it, until one shows its end. */
static void
try_cancel(World *world, Restore *restore)
{
	bool		has_ended = world->now >= restore->due_at;

	foreach_server(other, world)
	{
		int			state = can_ask(world, restore, other) ? state_at(restore, other) : PGRAFT_ORDER_NONE;

		if (state == PGRAFT_ORDER_STANDS && world->now % POLL_MS == 0)
			cancel_restore(world, other);
		has_ended |= state > PGRAFT_ORDER_STANDS;
	}
	if (has_ended)
		enter(world, restore, RESTORE_ENDED, 0);
}

/* ----------------------------------------------------------------
 * The stages.  A function that returns false has failed.
 * ----------------------------------------------------------------
 */

/* Has the primary archive its commits, if it shows the order.  Returns whether it does. */
static bool
archive_commits(const World *world, Restore *restore, const Server *primary)
{
	restore->is_archived = primary != NULL && can_ask(world, restore, primary) &&
		!primary->postgres.in_recovery && state_at(restore, primary) == PGRAFT_ORDER_STANDS;
	if (restore->is_archived)
		restore->archived = primary->data.wal;
	return restore->is_archived;
}

/* Performs a stage before the data is replaced. */
static bool
prepare(World *world, Restore *restore)
{
	Server	   *server = restore->server;
	const Server *primary = search_primary(world, restore);
	bool		is_due = world->now >= restore->due_at;

	if (restore->stage <= RESTORE_ARCHIVES && restore->primary->connections != restore->connections)
		return false;
	if (restore->stage == RESTORE_ORDERS)
	{
		if (!archive_commits(world, restore, restore->primary))
			return !is_due;
		enter(world, restore, RESTORE_ARCHIVES, draw(world, 0, one_in(world, 4) ? 6000 : 500));
	}
	else if (restore->stage == RESTORE_ARCHIVES && is_due)
	{
		if (!can_ask(world, restore, restore->primary))
			return false;
		if (restore->primary == server)
			order_at(world, server, PGRAFT_HA_SWITCHOVER, 0);
		enter(world, restore, restore->primary == server ? RESTORE_HANDS_OVER : RESTORE_STOPS, 2 * ANSWER_MS);
	}
	else if (restore->stage == RESTORE_HANDS_OVER && (is_due || (primary != NULL && primary != server)))
		enter(world, restore, RESTORE_STOPS, 0);
	else if (restore->stage == RESTORE_STOPS && server->supervisor.stage <= REPAIR_ASKS)
	{
		replace_supervisor(world, server, PGRAFT_MODE_RUN);
		server->supervisor.is_dead = true;
		shut_down(world, server, NEVER);
		enter(world, restore, RESTORE_REPLACES, draw(world, 500, 3000));
	}
	else if (restore->stage == RESTORE_REPLACES && is_due)
	{
		restore_backup(world, server);
		renew_request(restore, restore->is_archived ? PGRAFT_RESTORE_READY : PGRAFT_RESTORE_PENDING, 0);
		enter(world, restore, RESTORE_RECOVERS, 0);
	}
	return true;
}

/* Waits for the order of a member that has recovered without one, and then secures the newest commits. */
static bool
make_ready(World *world, Restore *restore)
{
	const Server *server = restore->server;
	bool		is_due = world->now >= restore->due_at;

	if (restore->stage == RESTORE_SECURES)
	{
		if (!archive_commits(world, restore, search_primary(world, restore)) && !is_due)
			return true;
		renew_request(restore, PGRAFT_RESTORE_READY, restore->is_archived ? 0 : PGRAFT_EVERY_MEMBER);
		enter(world, restore, RESTORE_COMPLETES, TIMEOUT_MS);
		return true;
	}
	if (!can_ask(world, restore, server))
		return !is_due;
	restore->timeline = server->data.request.timeline;
	if (!may_order(restore, server) || !order_holds(world, restore))
		return false;
	if (state_at(restore, server) != PGRAFT_ORDER_STANDS || restore->timeline == 0 ||
		!server->postgres.in_recovery)
		return !is_due;
	enter(world, restore, RESTORE_SECURES, 2 * ANSWER_MS);
	return true;
}

/* Like ctl_complete_restore(). */
static bool
complete(World *world, Restore *restore)
{
	const Server *server = restore->server;
	uint32		primary = server->worker.document.primary;

	if (!can_ask(world, restore, server))
		return world->now < restore->due_at;
	if (!order_holds(world, restore))
		return false;
	if (has_lease(world, server))
	{
		if (!contains_wal(world, server->data.wal, restore->restored))
			world->violation = "truth: a restore reports success without the restored data";
		restore->has_succeeded = true;
		unlock(world, restore, RESTORE_ENDED);
		return true;
	}
	return world->now < restore->due_at &&
		(state_at(restore, server) != PGRAFT_ORDER_CARRIED_OUT || primary == 0 || primary == server->id);
}

static bool
take_step(World *world, Restore *restore)
{
	if (restore->stage == RESTORE_WITHDRAWS)
		try_cancel(world, restore);
	else if (restore->stage < RESTORE_RECOVERS)
		return prepare(world, restore);
	else if (restore->stage == RESTORE_COMPLETES)
		return complete(world, restore);
	else if (restore->stage != RESTORE_RECOVERS)
		return make_ready(world, restore);
	else if (!restore->server->data.is_restoring)
	{
		restore->restored = restore->server->data.wal;
		enter(world, restore, restore->was_ready ? RESTORE_COMPLETES : RESTORE_AWAITS_ORDER, TIMEOUT_MS);
	}
	return true;
}

void
run_restore_commands(World *world)
{
	foreach_server(server, world)
		recover_to_target(world, server);
	for (Restore *restore = restores; restore < restores + n_restores; restore++)
		if (restore->stage != RESTORE_ENDED && !suffers(world, restore->server, FAULT_PAUSE) &&
			!take_step(world, restore))
			withdraw_restore(world, restore);
}
