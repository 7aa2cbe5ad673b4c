/*-------------------------------------------------------------------------
 *
 * ha_sim_operator.c
 *	  The operator: failovers, maintenance, changes of settings and of members, and what to do next.
 *
 * Each operation returns what must come of it.  That is checked when it runs alone (PLAN_OPERATOR).
 * Among faults (PLAN_CHAOS) only the checks of every run apply.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim_operation.h"

#include "pgraft/epoch_kinds.h"

#define FORGIVE_MS 300000

/* ----------------------------------------------------------------
 * Failovers and maintenance
 * ----------------------------------------------------------------
 */

static void
expect_failover(Operation *op, unsigned int primaries)
{
	op->outcome.deadline += 4000 + 5 * op->world->longest_election;
	op->outcome.epoch++;
	op->outcome.primaries = primaries;
	op->outcome.longest_pause = 0;
}

static void
fail_over(Operation *op)
{
	PgraftHaCommand command = make_command(op, PGRAFT_HA_BEGIN_EPOCH, 0);

	command.as.begin_epoch.forced = true;
	strlcpy(command.as.begin_epoch.reason, "failover by an operator", PGRAFT_HA_REASON_SIZE);
	(void) submit(op, command);
	expect_failover(op, EVERYBODY);
	op->outcome.may_diverge = true;
}

/*
 * The standby with the most WAL cannot be promoted, and reports before the old primary.  After two
 * attempts it must let that one take over.
 */
static void
fail_promotion(Operation *op)
{
	World	   *world = op->world;

	if (op->document->paused || op->document->mode == PGRAFT_HA_ASYNC)
		return;
	fail_over(op);
	op->outcome.deadline += 25000;
	op->outcome.epoch = 0;
	begin_fault(world, op->standby, FAULT_PROMOTION, op->outcome.deadline - world->now);
	begin_fault(world, op->primary, FAULT_SLOW, op->outcome.deadline - world->now);
	foreach_server(server, world)
	{
		if (server != op->standby && is_data_member(server))
			begin_fault(world, server, FAULT_RECEIVER, 500);
	}
}

static void
force(Operation *op)
{
	PgraftHaCommand command = make_command(op, PGRAFT_HA_FORCE, op->standby->id);

	pgraft_set_forced_kind(&command.as.force, PGRAFT_EPOCH_FORCED, "");
	(void) submit(op, command);
	expect_failover(op, bit_of(op->standby->id));
	op->outcome.may_diverge = true;
}

static void
toggle_pause(Operation *op)
{
	if (op->document->paused || one_in(op->world, 2))
		(void) submit(op, make_command(op, op->document->paused ? PGRAFT_HA_RESUME : PGRAFT_HA_PAUSE, 0));
}

/*
 * Restarts the primary.  During a pause it stays the primary.  A smart
 * shutdown ends only if another member takes over.
 */
static void
restart_primary(Operation *op)
{
	World	   *world = op->world;
	bool		is_smart = one_in(world, 2);

	if (is_down(world, op->primary))
		return;
	trace(world, "operator: %s shutdown of %u", is_smart ? "smart" : "fast", op->primary->id);
	op->primary->postgres.is_stopping = is_smart;
	if (is_smart && (op->document->paused || count_members(world, false) < 3 ||
					 find_candidates(op, false) == 0))
		return;
	if (!is_smart)
		shut_down(world, op->primary, draw(world, 300, 3000));
	expect_failover(op, op->document->paused ? bit_of(op->primary->id) : EVERYBODY);
}

/* Gives the primary another address, without a restart.  Connections to the old one break. */
static void
move_primary(Operation *op)
{
	op->primary->settings.member.port++;
	foreach_server(server, op->world)
		server->postgres.receives = false;
	op->outcome.longest_pause = 2 * PAUSE_MS;
	op->outcome.deadline += 3 * PAUSE_MS;
}

/* Deletes WAL that a standby has not replayed.  The standby must find that out, and be cloned. */
static void
delete_wal(Operation *op)
{
	Server	   *server = op->standby;

	if (!server->postgres.receives || suffers(op->world, server, FAULT_DAMAGE))
		return;
	server->data.intact = server->data.wal.lsn - 1;
	begin_fault(op->world, server, FAULT_DAMAGE, 8000);
	op->outcome.deadline += 5000;
	op->outcome.longest_pause = 0;
	op->outcome.may_diverge = true;
}

/* Promotes a standby behind pgraft's back. */
static void
promote_manually(Operation *op)
{
	Server	   *server = op->standby;

	if (!server->postgres.receives || server->postgres.promoted_at != 0 || !can_write(op->world, server) ||
		server->data.wal_state.epoch != server->postgres.open_epoch ||
		suffers(op->world, server, FAULT_DAMAGE) ||
		server->data.wal.lsn < server->data.needed_lsn ||
		op->world->branches[server->data.wal.branch].tag != server->data.wal_state.tag)
		return;
	promote_server(op->world, server);
	server->postgres.receives = false;

	/* its demotion must wait for the checkpoint after the promotion */
	op->outcome.deadline += server->data.checkpoint_at - op->world->now + 5000;
	op->outcome.longest_pause = 0;
	op->outcome.may_diverge = true;
}

/* ----------------------------------------------------------------
 * Settings
 * ----------------------------------------------------------------
 */

/* Changes what a member is for.  What sites mean is the same on all members. */
static void
change_roles(Operation *op)
{
	World	   *world = op->world;
	PgraftAnnouncement *settings = &(one_in(world, 4) ? op->primary : op->standby)->settings;
	int			sites = world->mode == PGRAFT_HA_STRICT ? PGRAFT_HA_SITES_ANY : (int) draw(world, 0, 2);

	settings->member.priority = (int) draw(world, 0, 3);
	settings->member.delayed = one_in(world, 3);
	settings->role_flags.role_flags = one_in(world, 2) ? PGRAFT_HA_NEVER_PRIMARY : 0;
	trace(world, "operator: %s has other roles, sites %s", settings->member.host, pgraft_ha_sites_name(sites));
	foreach_server(server, world)
	{
		server->settings.role_flags.sites = sites;
		server->settings.role_flags.site[0] = server->id % 2 == 0 ? 'a' : 'b';
	}
}

static void
change_mode(Operation *op)
{
	World	   *world = op->world;

	world->mode = (int) draw(world, PGRAFT_HA_QUORUM, PGRAFT_HA_ASYNC);
	if (world->plan == PLAN_OPERATOR && world->servers[0].settings.role_flags.sites != PGRAFT_HA_SITES_ANY &&
		world->mode == PGRAFT_HA_STRICT)
		world->mode = PGRAFT_HA_QUORUM;
	world->wanted = (int) draw(world, 1, (uint64) Max(count_members(world, true) - 2, 1));
	world->maximum_lag = world->commit_bytes * draw(world, 0, 200);
	trace(world, "operator: mode %s, %d wanted", pgraft_ha_mode_name(world->mode), world->wanted);
}

/* A new election timeout needs a rolling restart, which begins with the standbys.  Faults may meet it. */
static void
change_timeouts(Operation *op)
{
	World	   *world = op->world;
	raft_time	election = draw(world, 6, 20) * 100;

	world->failover_timeout = one_in(world, 3) ? 0 : draw(world, 2, 4) * 1000;
	world->stall_timeout = draw(world, 5, 10) * 1000;
	trace(world, "operator: failover timeout %lu, election timeout %lu", world->failover_timeout, election);
	if (world->plan != PLAN_CHAOS)
		return;
	world->longest_election = Max(world->longest_election, election);
	foreach_server(server, world)
	{
		server->next_election_timeout = election;
		if (server != op->primary)
			world->restarts |= bit_of(server->id);
	}
	if (one_in(world, 3))
		begin_fault(world, op->primary, FAULT_LINK, draw(world, 2000, 8000));
}

static void
restart_next(World *world)
{
	foreach_server(server, world)
	{
		if ((world->restarts & bit_of(server->id)) == 0)
			continue;
		world->restarts &= ~bit_of(server->id);
		if (!is_down(world, server))
			shut_down(world, server, draw(world, 100, 600));
		return;
	}
}

static void
raise_format_version(Operation *op)
{
	PgraftHaCommand command = {.format_version = PGRAFT_MAX_FORMAT_VERSION};

	if (op->document->format_version < PGRAFT_MAX_FORMAT_VERSION)
		(void) send_command(op->world, op->leader, register_command(op->world, &command));
}

/* ----------------------------------------------------------------
 * Members
 * ----------------------------------------------------------------
 */

/* Removes the server, adds it, or does both in one joint change. */
static void
change_members(Operation *op, const Server *server, bool removes, bool adds)
{
	struct raft_member member = {.id = server->id, .role = RAFT_VOTER, .port = 7000, .address = "host"};
	struct raft_change changes[] = {{RAFT_CHANGE_REMOVE, member}, {RAFT_CHANGE_ADD, member}};
	raft_index	index;

	op->leader->worker.next_turn = 0;
	op->outcome.deadline += 3000;
	trace(op->world, "operator: %s member %u", !adds ? "remove" : removes ? "replace" : "add", server->id);
	(void) raft_change_membership(op->leader->worker.raft, changes + !removes, (size_t) (removes + adds),
								  &index);
}

/* The server does not hear of its removal, and is the only standby that confirms WAL. */
static void
outlast_others(World *world, Server *server)
{
	foreach_server(other, world)
	{
		if (is_data_member(other))
			begin_fault(world, other, other == server ? FAULT_WORKER : FAULT_RECEIVER, 4000);
	}
}

/*
 * Returns whether another member has a complete copy of the data.  change_members() skips the check of
 * removals, as --force does, and without such a copy no server could ever be promoted.
 */
static bool
leaves_complete_copy(World *world, const Server *removed)
{
	foreach_server(server, world)
	{
		if (server != removed && is_data_member(server) && !server->data.is_destroyed &&
			server->data.wal.lsn >= server->data.needed_lsn)
			return true;
	}
	return false;
}

/* The removed server continues running.  Its replacement has its id, and a copy of the primary from now. */
static void
remove_member(Operation *op)
{
	World	   *world = op->world;
	Server	   *server = world->plan == PLAN_CHAOS ? draw_server(world) : op->standby;
	bool		replaces = serving_primary(world) != NULL && one_in(world, 2);

	if (count_members(world, true) < 3 || server->membership != MEMBER ||
		op->leader->worker.input.n_peers < 2 || !leaves_complete_copy(world, server))
		return;
	world->wanted = Min(world->wanted, count_members(world, true) - 2);
	if (world->plan == PLAN_CHAOS && server != op->leader && one_in(world, 2))
		outlast_others(world, server);
	if (replaces)
		world->backup = serving_primary(world)->data;
	change_members(op, server, true, replaces);
	op->outcome.longest_pause = 0;
}

/* Adds a member under a free id, and prefers one that was in use. */
static void
add_member(Operation *op)
{
	World	   *world = op->world;
	Server	   *server = NULL;
	const Server *source = serving_primary(world);

	foreach_server(free, world)
	{
		if (free->membership != MEMBER && (server == NULL || free->membership > server->membership))
			server = free;
	}
	if (server == NULL || source == NULL || server == source)
		return;
	install_server(world, server, &source->data);
	change_members(op, server, false, true);
}

/* ----------------------------------------------------------------
 * Plans
 * ----------------------------------------------------------------
 */

/* Returns whether enough members of the set would report. */
static bool
can_settle(World *world, const PgraftHaSyncSet *set)
{
	int			reports = 0;

	for (int i = 0; i < set->n; i++)
		reports += set->members[i] <= MAX_SERVERS &&
			server_of(world, set->members[i])->membership == MEMBER &&
			can_report(world, server_of(world, set->members[i]));
	return reports >= set->n - set->k;
}

/* After the last fault: takes back what keeps a cluster from working, and accepts a loss if it must. */
static void
clean_up(Operation *op)
{
	World	   *world = op->world;
	const PgraftHaDocument *document = op->document;

	if (world->next_operation == world->heal_at)
		world->faults_changed = world->now;
	world->next_operation = world->now + 1000;
	world->trap = NULL;
	world->wanted = Min(world->wanted, Max(count_members(world, true) - 1, 1));
	foreach_server(server, world)
	{
		server->postgres.is_stopping = false;
		server->settings.role_flags.role_flags = 0;
		server->settings.role_flags.sites = PGRAFT_HA_SITES_ANY;
	}
	if (document->paused)
		(void) submit(op, make_command(op, PGRAFT_HA_RESUME, 0));
	if (document->phase == PGRAFT_HA_SEALING && document->force_target == 0 &&
		(!can_settle(world, &document->sync) || !can_settle(world, &document->next_sync)) &&
		op->standby->data.wal.lsn >= op->standby->data.needed_lsn)
		force(op);
}

/*
 * PLAN_LONG: a backoff step is forgiven after five minutes.  For as long a standby waits for an archive that
 * lacks its WAL.  Then it is away for more epochs than the history keeps.
 */
static void
take_time(Operation *op)
{
	World	   *world = op->world;
	Server	   *away = server_of(world, 1 + op->primary->id % (uint32) op->document->n_members);

	if (world->stage == 0)
	{
		begin_fault(world, away, FAULT_REMOVED_WAL, NEVER);
		world->next_operation = world->now + SETTLE_MS;
	}
	else if (world->stage == 1)
	{
		begin_fault(world, op->primary, FAULT_PAUSE, SETTLE_MS);
		world->next_operation = world->now + FORGIVE_MS;
	}
	else if (world->stage <= 3 && op->document->backoff_steps != (world->stage == 2 ? 1 : 0))
		world->violation = "calm: a backoff step is forgiven at the wrong time";
	else if (world->stage == 2 && op->leader != op->primary)
		world->violation = "progress: the primary has not become the leader";
	else if (world->stage == 2)
		world->next_operation = world->now + 25000;
	else if (world->stage == 3)
	{
		foreach_server(server, world)
		{
			if (suffers(world, server, FAULT_REMOVED_WAL))
				world->violation = "progress: a member waits for an archive forever";
		}
		begin_fault(world, away, FAULT_CRASH, NEVER);
	}
	else if (op->document->epoch > PGRAFT_HA_HISTORY + 5)
		world->heal_at = world->now + TICK_MS;
	else
	{
		if (op->document->phase == PGRAFT_HA_STEADY)
			(void) submit(op, make_command(op, PGRAFT_HA_SWITCHOVER, 0));
		world->next_operation = world->now + 1000;
	}
	world->end_at = world->heal_at + 2 * SETTLE_MS;
	world->stage++;
}

static void
draw_operation(Operation *op)
{
	static void (*const operations[]) (Operation *op) = {
		switch_over, switch_over, switch_over, switch_to_unready, interrupt_switchover, schedule,
		make_mistake, switch_to_full,
		fail_over, force, toggle_pause, restart_primary, restart_primary, promote_manually, change_roles,
		change_roles, change_mode, change_mode, change_timeouts, raise_format_version, remove_member,
		add_member,
		fail_promotion, move_primary, delete_wal
	};
	World	   *world = op->world;

	op->outcome.deadline = world->now + 1000;
	op->outcome.epoch = op->document->epoch;
	op->outcome.primaries = bit_of(op->primary->id);
	op->outcome.longest_pause = PAUSE_MS;
	if (world->is_stormy && one_in(world, 3))
		fail_over(op);
	else if (op->document->paused && one_in(world, 2))
		(one_in(world, 2) ? restart_primary : schedule) (op);
	else if (world->plan == PLAN_CHAOS && op->primary->next_election_timeout > 2000 && one_in(world, 3))
		change_timeouts(op);
	else
		operations[draw(world, 0, lengthof(operations) - 1)] (op);
	world->faults_changed = world->now;
	world->next_operation = world->now + draw(world, 0, world->is_stormy ? 2500 : 8000);
	if (world->plan != PLAN_OPERATOR)
		return;
	world->outcome = op->outcome;
	world->next_operation = op->outcome.deadline != 0 ? NEVER : world->now + 4 * SETTLE_MS;
}

void
operate(World *world)
{
	Operation	op = {.world = world};
	struct raft_status status;

	admit_servers(world);
	run_member_commands(world);
	if (world->trap != NULL)
		spring_trap(world);
	if (world->restarts != 0 && world->now < world->heal_at && one_in(world, 20))
		restart_next(world);
	if (world->now == world->heal_at)
	{
		memset(&world->outcome, 0, sizeof(world->outcome));
		world->next_operation = world->now;
	}
	if (world->now < Max(world->warm_at, world->next_operation))
		return;
	op.leader = find_leader(world);
	if (op.leader == NULL || op.leader->worker.document.phase == PGRAFT_HA_NONE)
		return;

	/* a leader that hands over refuses commands, and an operator would retry */
	raft_status(op.leader->worker.raft, &status);
	if (world->plan == PLAN_OPERATOR && (status.transfer_target != 0 || status.state != RAFT_LEADER))
		return;
	op.document = &op.leader->worker.document;
	op.primary = server_of(world, op.document->primary != 0 ? op.document->primary :
						   Max(op.document->old_primary, 1));
	op.standby = op.primary;
	for (int tries = 0; tries < 100 && (op.standby == op.primary || !is_data_member(op.standby)); tries++)
		op.standby = draw_server(world);
	if (world->now >= world->heal_at)
	{
		if (one_in(world, 2) && is_data_member(op.primary))
			op.standby = op.primary;
		clean_up(&op);
	}
	else if (world->plan == PLAN_LONG)
		take_time(&op);
	else if (world->plan == PLAN_OPERATOR || world->plan == PLAN_CHAOS)
	{
		op.primary->postgres.is_stopping = false;
		world->trap = NULL;
		draw_operation(&op);
	}
}
