/*-------------------------------------------------------------------------
 *
 * ha_sim_servers.c
 *	  Models the servers: WAL, replication, sessions, and the steps of "pgraft ha".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define COMMIT_BYTES 100
#define RETRY_MS 400			/* for a proposal that may be lost */

uint64
wal_of_epoch(const World *world, uint64 wal_epoch, uint64 lsn, uint64 epoch)
{
	for (; wal_epoch > epoch; wal_epoch = world->forks[wal_epoch].base_epoch)
		lsn = Min(lsn, world->forks[wal_epoch].lsn);
	return wal_epoch == epoch ? lsn : 0;
}

bool
can_receive(const World *world, const Server *primary, const Server *standby)
{
	return can_write(world, standby) && !suffers(world, standby, FAULT_RECEIVER) &&
		!suffers(world, standby, FAULT_CUT) && !suffers(world, standby, FAULT_DAMAGE) &&
		!suffers(world, primary, FAULT_PORT) &&
		link_is_open(world, primary, standby) && link_is_open(world, standby, primary);
}

bool
follows(const Server *standby, uint64 epoch)
{
	const Memory *memory = &standby->memory;

	return memory->input.loaded && memory->input.server.promoted_epoch == 0 &&
		memory->document.epoch == epoch && memory->document.phase == PGRAFT_HA_STEADY;
}

Server *
serving_primary(World *world)
{
	Server	   *primary;

	if (world->document.phase != PGRAFT_HA_STEADY)
		return NULL;
	primary = &world->servers[world->document.primary - 1];
	return runs(world, primary) && has_lease(world, primary) ? primary : NULL;
}

/* The caller adds the fields of the kind. */
static PgraftHaCommand
make_command(const World *world, const Server *server, int kind)
{
	PgraftHaCommand command;

	memset(&command, 0, sizeof(command));
	command.kind = kind;
	command.epoch = server->memory.document.epoch;
	command.member = server->id;
	command.incarnation = 1;
	command.time = (int64) world->now * 1000;
	command.level = world->document.level;
	return command;
}

static void
propose(World *world, Server *server, const PgraftHaCommand *command)
{
	if (server->memory.proposal != 0)
		return;
	server->memory.proposal = register_command(world, command);
	server->memory.proposal_sent = false;
	server->memory.proposed_at = world->now;
}

void
form_cluster(World *world)
{
	PgraftHaCommand command;

	reset_network();
	for (int i = 0; i < world->n_servers; i++)
	{
		Server	   *server = &world->servers[i];

		server->id = (uint32) i + 1;
		server->clock = draw(world, 10000, 1000000);
		server->log.hard_state.term = server->log.hard_state.commit = server->log.last = 1;
		server->lsn = COMMIT_BYTES;
		command = make_command(world, server, PGRAFT_HA_MEMBER);
		command.as.member.system_identifier = 1;
		command.as.member.port = 5432;
		command.as.member.host[0] = 'h';
		if (i < world->n_data)
			check_command(world, &command);
	}
	command = make_command(world, &world->servers[0], PGRAFT_HA_BEGIN_EPOCH);
	check_command(world, &command);
	world->first_document = world->document;
}

static PgraftHaWalEnd
wal_end(const Server *server)
{
	PgraftHaWalEnd wal = {server->wal_epoch, server->wal_epoch, (uint32) server->wal_epoch, server->lsn};

	return wal;
}

/* After a promotion, new WAL covers the place of the damage. */
static PgraftOwnWal
own_wal(const World *world, const Server *server)
{
	PgraftOwnWal wal = {server->lsn, server->lsn, false};

	if (suffers(world, server, FAULT_DAMAGE))
	{
		wal.overwritten = server->overwritten;
		wal.end = wal.overwritten ? server->lsn : server->intact;
	}
	return wal;
}

static bool
wal_counts(const World *world, const Server *server)
{
	PgraftOwnWal wal = own_wal(world, server);

	return pgraft_policy_wal_counts(&server->memory.document, server->id, &wal);
}

static void
promote(World *world, Server *server)
{
	Memory	   *memory = &server->memory;
	uint64		epoch = memory->document.epoch;

	if (epoch >= MAX_EPOCHS)
		abort();
	if (suffers(world, server, FAULT_DAMAGE))
	{
		server->overwritten = true;
		if (!wal_counts(world, server))
			return;
		server->lsn = server->intact;
	}
	check_promotion(world, server);
	world->forks[epoch].base_epoch = server->wal_epoch;
	world->forks[epoch].lsn = memory->fork_lsn = server->lsn;
	world->newest_promotion = Max(world->newest_promotion, epoch);
	memory->input.server.promoted_epoch = memory->input.server.promoted_tag = server->wal_epoch = epoch;
	server->lsn += COMMIT_BYTES;
}

static void
watch_sync(World *world, Server *primary)
{
	Memory	   *memory = &primary->memory;
	const PgraftHaDocument *document = &memory->document;
	PgraftSyncInput input = {0};
	PgraftSyncActions actions;
	PgraftHaCommand command;

	input.now = primary->clock;
	input.document = document;
	input.wanted = world->wanted;
	input.election_timeout = primary->election_timeout;
	input.silence_timeout = PGRAFT_DEFAULT_SILENCE_TIMEOUT_MS;
	input.has_lease = has_lease(world, primary);
	input.disk_hangs = memory->actions.ailment == PGRAFT_HA_CAUSE_DISK_HANGS;
	input.keeps_standbys = memory->actions.keeps_standbys;
	input.flushed = primary->lsn;
	for (int i = 0; i < world->n_data; i++)
	{
		input.links[i].confirmed = memory->confirmed[i];
		input.links[i].reads_disk = disk_hangs(world, primary);
	}
	pgraft_sync_step(&memory->sync, &input, &actions);
	memory->input.server.standbys_late = actions.standbys_late;
	if (document->mode != world->mode || document->wanted_k != world->wanted)
	{
		command = make_command(world, primary, PGRAFT_HA_MODE);
		command.as.mode.mode = world->mode;
		command.as.mode.wanted_k = world->wanted;
		propose(world, primary, &command);
	}
	else if (actions.proposes)
	{
		check_proposal(world, &input, &actions.command);
		command = make_command(world, primary, actions.command.kind);
		command.as = actions.command.as;
		propose(world, primary, &command);
	}
	for (int i = 0; i < world->n_data; i++)
		if (actions.states[i] != document->members[i].state)
		{
			command = make_command(world, primary, PGRAFT_HA_MEMBER_STATE);
			command.member = document->members[i].id;
			command.as.member_state.state = actions.states[i];
			propose(world, primary, &command);
		}
}

/* A demotion restarts the server, which needs its postmaster and its disk. */
static void
step_as_primary(World *world, Server *server)
{
	Memory	   *memory = &server->memory;
	PgraftHaWalEnd promotion = wal_end(server);
	PgraftHaCommand command;

	if (pgraft_policy_demotion(&memory->document, server->id, &promotion) != NULL)
	{
		if (can_write(world, server) && !suffers(world, server, FAULT_POSTMASTER))
			begin_fault(world, server, FAULT_CRASH, draw(world, 100, 600));
	}
	else if (memory->document.phase == PGRAFT_HA_STEADY)
		watch_sync(world, server);
	else
	{
		command = make_command(world, server, PGRAFT_HA_PROMOTED);
		command.as.promoted.timeline = promotion.timeline;
		command.as.promoted.tag = promotion.tag;
		command.as.promoted.fork_lsn = memory->fork_lsn;
		propose(world, server, &command);
	}
}

static void
step_as_standby(World *world, Server *server)
{
	const PgraftHaDocument *document = &server->memory.document;
	PgraftHaCommand command;

	if (!server->memory.input.loaded || disk_hangs(world, server))
		return;
	if (document->phase == PGRAFT_HA_SEALING && !document->members[server->id - 1].reported)
	{
		command = make_command(world, server, PGRAFT_HA_REPORT);
		command.as.report.wal = wal_end(server);
		command.as.report.wal.lsn = own_wal(world, server).end;
		if (wal_counts(world, server))
			propose(world, server, &command);
	}
	else if (document->primary != server->id)
		return;
	else if (!wal_counts(world, server) && (document->phase == PGRAFT_HA_STEADY || server->overwritten))
	{
		command = make_command(world, server, PGRAFT_HA_BEGIN_EPOCH);
		command.as.begin_epoch.cause = PGRAFT_HA_CAUSE_RESTARTED;
		propose(world, server, &command);
	}
	else if (document->phase == PGRAFT_HA_STEADY)
	{
		command = make_command(world, server, PGRAFT_HA_DEMOTED);
		command.as.demoted.wal = wal_end(server);
		command.as.demoted.wal.lsn = own_wal(world, server).end;
		propose(world, server, &command);
	}
	else if (server->wal_epoch < document->epoch && can_write(world, server) &&
			 !suffers(world, server, FAULT_POSTMASTER))
		promote(world, server);
}

/* A standby is rewound when it first receives, and each flush brings it up to date. */
static void
replicate(World *world, Server *primary, Server *standby)
{
	Memory	   *memory = &standby->memory;
	uint64	   *confirmed = &primary->memory.confirmed[standby->id - 1];

	if (suffers(world, standby, FAULT_CUT) || !follows(standby, primary->wal_epoch))
		*confirmed = 0;
	else if (!can_receive(world, primary, standby))
		return;
	else if (*confirmed == 0)
	{
		uint64		shared = wal_of_epoch(world, primary->wal_epoch, primary->lsn, standby->wal_epoch);

		if (port_answers(world, standby, primary) && draw(world, 0, 3) == 0)
			*confirmed = Max(Min(standby->lsn, shared), 1);
	}
	else if (*confirmed == primary->lsn || disk_hangs(world, primary))
	{
		if (memory->actions.sends_pulse && !suffers(world, standby, FAULT_WORKER))
			memory->input.server.primary_heard = standby->clock;
	}
	else if (!suffers(world, standby, FAULT_SLOW) || world->now - memory->flushed_at >= SLOW_FLUSH_MS)
	{
		standby->wal_epoch = primary->wal_epoch;
		*confirmed = standby->lsn = primary->lsn;
		memory->flushed_at = world->now;
		memory->input.server.primary_heard = standby->clock;
	}
}

static PgraftAdmit
admit(World *world, Server *primary)
{
	Memory	   *memory = &primary->memory;
	PgraftLeaseState state;

	if (memory->missed_at <= memory->lease_until)
		memory->missed_at = world->now;
	state.has_lease = has_lease(world, primary);
	state.superseded = memory->actions.superseded;
	state.replaceable = memory->actions.replaceable;
	state.missed_for = world->now - memory->missed_at;
	state.wait_limit = memory->actions.wait_limit;
	if (!memory->actions.others_are_majority && !suffers(world, primary, FAULT_WORKER))
		memory->alone_at = world->now;
	return pgraft_policy_admit(&state);
}

/* Clients write all the time.  A commit waits for the newest sync set that the primary knows. */
static void
serve_clients(World *world, Server *primary)
{
	Memory	   *memory = &primary->memory;
	const PgraftHaDocument *document = &memory->document;
	const PgraftHaSyncSet *awaited = document->next_sync.n > 0 ? &document->next_sync : &document->sync;
	PgraftAdmit admitted = admit(world, primary);
	uint64		newest = 0;

	check_admission(world, primary, admitted);
	if (admitted != PGRAFT_ADMIT_SERVE || !can_write(world, primary))
		return;
	primary->lsn += COMMIT_BYTES;
	if (awaited->k == 0)
		newest = primary->lsn;
	for (int i = 0; i < world->n_data; i++)
	{
		uint64		lsn = memory->confirmed[i];
		int			have = 0;

		for (int j = 0; lsn > newest && j < awaited->n; j++)
			have += memory->confirmed[awaited->members[j] - 1] >= lsn;
		if (have >= awaited->k)
			newest = Max(newest, lsn);
	}
	if (newest > Max(memory->input.server.acknowledged_lsn, memory->fork_lsn + COMMIT_BYTES))
	{
		memory->input.server.acknowledged_lsn = newest;
		check_commit(world, primary, newest);
	}
}

static void
watch(const Server *server, bool stuck, raft_time *since)
{
	if (!stuck)
		*since = 0;
	else if (*since == 0)
		*since = server->clock;
}

static void
run_postgres(World *world, Server *server)
{
	Memory	   *memory = &server->memory;
	PgraftPolicyServer *vitals = &memory->input.server;

	watch(server, disk_hangs(world, server), &vitals->disk_stuck_since);
	watch(server, suffers(world, server, FAULT_POSTMASTER), &vitals->postmaster_stuck_since);
	watch(server, suffers(world, server, FAULT_FULL), &vitals->full_since);
	vitals->wal_epoch = vitals->promoted_epoch == 0 ? server->wal_epoch : 0;
	vitals->wal_lsn = server->lsn;
	if (world->now >= memory->proposed_at + RETRY_MS && memory->proposal_sent)
		memory->proposal = 0;
	if (vitals->promoted_epoch == 0)
	{
		step_as_standby(world, server);
		return;
	}
	for (int i = 0; i < world->n_data; i++)
		if (&world->servers[i] != server)
			replicate(world, server, &world->servers[i]);
	serve_clients(world, server);
	step_as_primary(world, server);
}

void
run_servers(World *world)
{
	for (int i = 0; i < world->n_servers; i++)
		if (!world->servers[i].suspends || !suffers(world, &world->servers[i], FAULT_PAUSE))
			world->servers[i].clock += TICK_MS;
	for (int i = 0; i < world->n_servers; i++)
	{
		Server	   *server = &world->servers[i];

		if (!runs(world, server))
			continue;
		run_worker(world, server);
		if (i < world->n_data)
			run_postgres(world, server);
	}
	check_tick(world);
}
