/*-------------------------------------------------------------------------
 *
 * ha_sim_copies.c
 *	  Models the search for a source, rewinds, clones and backups, and checks each replacement of data.
 *
 * A clone takes the supervisor's `length`.  On a small disk it destroys the old data first.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

/* ----------------------------------------------------------------
 * The checks
 * ----------------------------------------------------------------
 */

void
check_stop_for_repair(World *world, const Server *server)
{
	if (has_lease(world, server) && !server->supervisor.is_stalled)
		world->violation = "safety: a repair stops the primary";
	if (server->returning.has_returned)
		check_discard(world, server, server->supervisor.source);
}

/*
 * Returns the commits that new data must keep.  A later epoch can take up WAL that the source of a copy had
 * dropped.  It needs new confirmations for that, so a member that has received nothing since does not count.
 */
static Wal
commits_to_keep(const World *world, const Server *server)
{
	const Supervisor *supervisor = &server->supervisor;

	if (supervisor->action.kind == PGRAFT_DO_EXCHANGE && server->data.wal.lsn == supervisor->own_lsn_at_copy)
		return supervisor->acknowledged_at_copy;
	return world->acknowledged;
}

/* Checks the first change to the server's data.  `wal` is what will remain of the source. */
static void
check_replacement(World *world, const Server *server, Wal wal)
{
	bool		is_ordered = server->supervisor.input.mode != PGRAFT_MODE_RUN || server->supervisor.has_task;
	Wal			commits = commits_to_keep(world, server);

	if (server->data.is_destroyed)
		return;
	if (!is_down(world, server))
		world->violation = "safety: the data of a running server is replaced";
	if (server->returning.is_held && !is_ordered)
		world->violation = "safety: held data is replaced without an operator";
	if (server->data.is_restored && !is_ordered)
		world->violation = "safety: restored data is replaced without an operator";
	if (world->plan == PLAN_SOURCE && world->n_branches == 1)
		world->violation = "calm: a member is repaired although the source has never forked";
	if (is_in_winner(world, server) &&
		common_wal(world, wal, commits) < common_wal(world, server->data.wal, commits))
		world->violation = "safety: data is replaced although its source lacks an acknowledged commit";
}

/* ----------------------------------------------------------------
 * The source
 * ----------------------------------------------------------------
 */

/* Returns the epoch whose primary the other server says that it is or last was, or 0. */
static uint64
query_epoch(const World *world, const Server *server, const Server *other)
{
	const PgraftHaDocument *document = &other->worker.document;

	if (other->cluster != server->cluster || !runs(world, other) ||
		(other != server && !port_answers(world, server, other)))
		return 0;
	if (promoted_epoch(other) != 0)
		return promoted_epoch(other);
	return has_primary(document) && document->primary == other->id &&
		other->data.wal_state.epoch == document->epoch ? document->epoch : 0;
}

/* Returns a primary with a lease, or else one without that is not older than `confirmed`, or NULL. */
static const Server *
find_primary(World *world, const Server *server, uint64 confirmed)
{
	const Server *fenced = NULL;

	foreach_server(other, world)
	{
		uint64		epoch = query_epoch(world, server, other);

		if (epoch != 0 && has_lease(world, other))
			return other;
		if (confirmed != 0 && epoch >= confirmed)
		{
			fenced = other;
			confirmed = epoch;
		}
	}
	return fenced;
}

/* Like ctl_compare_last_record(). */
static void
compare_last_record(World *world, Server *server, const Server *source)
{
	Data	   *data = &server->data;
	PgraftRecordComparison *records = &server->supervisor.records;
	Wal			own;
	Wal			other;

	*records = PGRAFT_RECORD_UNKNOWN;
	if (data->acknowledged.epoch == 0 || data->acknowledged.epoch > source->data.wal_state.epoch ||
		data->is_destroyed || readable_wal(world, server).lsn < data->acknowledged.lsn)
		return;
	own = wal_up_to(world, data->wal, data->acknowledged.lsn);
	other = wal_up_to(world, source->data.wal, own.lsn);
	if (contains_wal(world, source->data.wal, own))
		*records = PGRAFT_RECORD_SAME;
	else if (other.lsn < own.lsn)
		*records = PGRAFT_RECORD_DIFFERS;
	else
		*records = pgraft_judge_other_record(world->branches[own.branch].timeline,
											 world->branches[other.branch].timeline);
	data->has_diverged |= pgraft_find_lacking_epoch(&server->supervisor.lineage, data->acknowledged, *records,
													false) == data->acknowledged.epoch;
}

static bool
find_source(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;
	PgraftSourceFacts *facts = &supervisor->input.source;
	uint64		own_epoch = server->data.wal_state.epoch;
	bool		is_host = world->document.phase == PGRAFT_HA_FOLLOWING;
	const Server *source = is_host ? source_primary(world) :
		find_primary(world, server, supervisor->action.needs_lease ? 0 : own_epoch);

	if (source == NULL)
		return false;
	supervisor->source = source;
	supervisor->lineage.n = 0;
	if (!is_host)
		pgraft_ha_get_lineage(&source->worker.document, &supervisor->lineage);
	compare_last_record(world, server, source);
	facts->epoch = is_host ? server->data.requested_epoch : query_epoch(world, server, source);
	facts->covered_epoch = is_host ? own_epoch : facts->epoch;
	facts->timeline = timeline_of(world, source);
	facts->is_self = source == server;
	return true;
}

/* Returns whether the source still answers for its epoch.  A host of a standby cluster's source has no id. */
static bool
source_answers(World *world, const Server *server)
{
	const Server *source = server->supervisor.source;

	return source->id == 0 || query_epoch(world, server, source) == server->supervisor.input.source.epoch;
}

/* Like ctl_confirm_primary(). */
static bool
confirm_source(World *world, const Server *server, bool needs_lease)
{
	const Server *source = server->supervisor.source;

	return source_answers(world, server) &&
		(source->id == 0 || has_lease(world, source) ||
		 (!needs_lease && find_primary(world, server, 0) == NULL));
}

uint64
find_unaccepted_loss(const Server *server)
{
	const Data *data = &server->data;
	uint64		loss = pgraft_find_lacking_epoch(&server->supervisor.lineage, data->acknowledged,
												 server->supervisor.records, data->has_diverged);

	return data->is_destroyed || loss == data->discarded_epoch ? 0 : loss;
}

/* Like ctl_may_replace_data().  Otherwise sets the action's result. */
static bool
may_replace_data(World *world, Server *server)
{
	PgraftSupervisorInput *input = &server->supervisor.input;
	PgraftReplacement replacement = {.own_epoch = server->data.wal_state.epoch};
	PgraftReplaceVerdict verdict;

	replacement.source_epoch = input->source.covered_epoch;
	replacement.is_in_use = !is_down(world, server);
	replacement.source_is_lost = replacement.own_epoch != 0 ? !source_answers(world, server) :
		!confirm_source(world, server, false);
	replacement.unaccepted_loss = find_unaccepted_loss(server);
	verdict = pgraft_judge_replacement(&replacement);
	if (verdict != PGRAFT_REPLACE_ALLOWED)
		input->result = verdict == PGRAFT_REPLACE_SOURCE_LOST ?
			PGRAFT_ACTION_SOURCE_LOST : PGRAFT_ACTION_REFUSED;
	return verdict == PGRAFT_REPLACE_ALLOWED;
}

/* ----------------------------------------------------------------
 * The data
 * ----------------------------------------------------------------
 */

static void
replace_data(World *world, Server *server, const Data *copy, Statistic method)
{
	trace(world, "server %u is %s", server->id, method == STAT_REWINDS ? "rewound" : "cloned");
	check_replacement(world, server, copy->wal);
	server->returning.has_returned = server->returning.is_held = false;
	statistics[method]++;
	copy_data(world, server, copy);
}

/* Begins a rewind or a clone of the stopped server. */
static void
begin_copy(World *world, Server *server, bool rewinds)
{
	Supervisor *supervisor = &server->supervisor;
	const Server *source = supervisor->source;

	supervisor->is_copying = true;
	supervisor->ends_at = world->now + (rewinds ? 0 : supervisor->length);
	if (rewinds && source->id != 0)
		check_rewind(world, server, source);
	if (!rewinds && !supervisor->disk_is_small)
		return;
	check_replacement(world, server, source->data.wal);
	if (source->id != 0 && is_down(world, source) && !server->data.is_destroyed)
		world->violation = "safety: data is destroyed although its source is dead";
	if (!rewinds)
		check_deletion(world, server);
	server->data.is_destroyed = true;
}

/* Rewinds or clones the stopped server.  Returns false until that has ended. */
static bool
copy_in_place(World *world, Server *server, bool rewinds)
{
	Supervisor *supervisor = &server->supervisor;

	if (!may_replace_data(world, server))
		return true;
	if (!rewinds && supervisor->disk_is_small && supervisor->action.keeps_old_data)
	{
		supervisor->input.result = PGRAFT_ACTION_NO_ROOM;
		return true;
	}
	if (!supervisor->is_copying)
		begin_copy(world, server, rewinds);
	if (world->now < supervisor->ends_at)
		return false;
	if (confirm_source(world, server, false))
		replace_data(world, server, &supervisor->source->data, rewinds ? STAT_REWINDS : STAT_CLONES);
	else
		supervisor->input.result = PGRAFT_ACTION_SOURCE_LOST;
	return true;
}

/*
 * Restores a backup of the stopped server's source, from any time since the second last promotion.  Returns
 * false until that has ended.
 */
static bool
restore_backup(World *world, Server *server)
{
	const Server *source = server->supervisor.source;
	const Branch *branch = &world->branches[source->data.wal.branch];
	Data	   *data = &server->data;
	uint64		oldest = branch->parent == 0 || one_in(world, 2) ? branch->fork_lsn :
		world->branches[branch->parent].fork_lsn;

	if (!copy_in_place(world, server, false))
		return false;
	if (server->supervisor.input.result != PGRAFT_ACTION_DONE)
		return true;
	data->wal = wal_up_to(world, source->data.wal, draw(world, oldest + 1, source->data.wal.lsn));
	data->needed_lsn = data->wal.lsn;
	if (data->wal.branch != source->data.wal.branch)
		memset(&data->wal_state, 0, sizeof(data->wal_state));
	data->catch_up = (PgraftHaPosition) {server->supervisor.input.source.epoch, source->data.wal.lsn};
	trace(world, "server %u has a backup up to %lu instead", server->id, data->wal.lsn);
	statistics[STAT_BACKUPS]++;
	return true;
}

void
run_copier(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;

	if (!supervisor->action.keeps_copy || supervisor->action.kind == PGRAFT_DO_COPY_BESIDE ||
		supervisor->input.copy != PGRAFT_BESIDE_RUNNING || world->now < supervisor->ends_at)
		return;
	supervisor->copy = supervisor->source->data;
	supervisor->acknowledged_at_copy = world->acknowledged;
	supervisor->own_lsn_at_copy = server->data.wal.lsn;
	supervisor->input.copy = confirm_source(world, server, false) ?
		PGRAFT_BESIDE_COMPLETE : PGRAFT_BESIDE_FAILED;
}

bool
perform_copy_action(World *world, Server *server, bool is_overdue)
{
	Supervisor *supervisor = &server->supervisor;

	switch (supervisor->action.kind)
	{
		case PGRAFT_DO_FIND_SOURCE:
			if (find_source(world, server))
				return true;
			supervisor->input.result = PGRAFT_ACTION_FAILED;
			return is_overdue;
		case PGRAFT_DO_CHECK_LEASE:
			if (!confirm_source(world, server, true))
				supervisor->input.result = PGRAFT_ACTION_FAILED;
			return true;
		case PGRAFT_DO_COPY_BESIDE:
			supervisor->input.copy = supervisor->disk_is_small ?
				PGRAFT_BESIDE_NO_ROOM : PGRAFT_BESIDE_RUNNING;
			supervisor->ends_at = world->now + supervisor->length;
			return true;
		case PGRAFT_DO_CHECK_CLONE:
			/* half of the small disks fill only during the copy */
			if (supervisor->disk_is_small && server->id % 2 == 0)
				supervisor->input.result = PGRAFT_ACTION_NO_ROOM;
			return true;
		case PGRAFT_DO_REWIND:
		case PGRAFT_DO_CLONE:
			return copy_in_place(world, server, supervisor->action.kind == PGRAFT_DO_REWIND);
		case PGRAFT_DO_RESTORE:
			return restore_backup(world, server);
		case PGRAFT_DO_EXCHANGE:
			replace_data(world, server, &supervisor->copy, STAT_COPIES_BESIDE);

			/* pg_basebackup has streamed the WAL that makes it consistent */
			server->data.wal = supervisor->copy.wal;
			return true;
		default:
			/* the other checks pass, and the rest changes no simulated file */
			return true;
	}
}
