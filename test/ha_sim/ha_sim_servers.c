/*-------------------------------------------------------------------------
 *
 * ha_sim_servers.c
 *	  Models the servers: WAL, replication, commits, and the steps of "pgraft ha".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define FAILOVER_MS 3000
#define COMMIT_BYTES 100

bool
suffers(const World *world, const Server *server, Fault fault)
{
	return server->until[fault] > world->now;
}

static bool
runs(const World *world, const Server *server)
{
	return !suffers(world, server, FAULT_CRASH) && !suffers(world, server, FAULT_PAUSE);
}

bool
can_receive(const World *world, const Server *server)
{
	return runs(world, server) && !suffers(world, server, FAULT_RECEIVER) &&
		!suffers(world, server, FAULT_DISK) && !suffers(world, server, FAULT_CUT);
}

static bool
has_majority(const World *world)
{
	int			running = 0;

	for (int i = 0; i < world->n_servers; i++)
		running += runs(world, &world->servers[i]);
	return running > world->n_servers / 2;
}

static Server *
running_primary(World *world)
{
	Server	   *primary;

	if (world->document.phase != PGRAFT_HA_STEADY)
		return NULL;
	primary = &world->servers[world->document.primary - 1];
	return primary->promoted == world->document.epoch && runs(world, primary) ? primary : NULL;
}

Server *
serving_primary(World *world)
{
	return has_majority(world) ? running_primary(world) : NULL;
}

static unsigned int
bits_of(const PgraftHaSyncSet *set)
{
	unsigned int bits = 0;

	for (int i = 0; i < set->n; i++)
		bits |= 1u << (set->members[i] - 1);
	return bits;
}

static void
apply(World *world, const PgraftHaCommand *proposed)
{
	PgraftHaDocument *document = &world->document;
	unsigned char bytes[PGRAFT_HA_COMMAND_MAX];
	PgraftHaCommand command;
	bool		was_changing = document->next_sync.n > 0;
	const char *why = "";
	PgraftHaVerdict verdict;

	if (!pgraft_ha_command_decode(&command, bytes, pgraft_ha_command_encode(proposed, bytes)))
	{
		world->violation = "safety: a command cannot be decoded";
		return;
	}
	verdict = pgraft_ha_document_apply(document, &command, &why);
	trace(world, "%s of %u: %s (sync %d of 0x%x, next %d of 0x%x)", pgraft_ha_command_name(command.kind),
		  command.member, why, document->sync.k, bits_of(&document->sync), document->next_sync.k,
		  bits_of(&document->next_sync));
	if (pgraft_ha_document_check(document) != NULL)
		world->violation = pgraft_ha_document_check(document);
	if (verdict == PGRAFT_HA_DONE && command.kind == PGRAFT_HA_SYNC_BEGIN)
		statistics[was_changing ? STAT_REPLACED_CHANGES : STAT_CHANGES]++;
}

/* The caller adds the fields of the kind. */
static PgraftHaCommand *
propose(World *world, Server *server, int kind)
{
	PgraftHaCommand *command = &server->proposal;

	memset(command, 0, sizeof(*command));
	command->kind = kind;
	command->epoch = world->document.epoch;
	command->member = server->id;
	command->incarnation = 1;
	command->time = (int64) world->now * 1000;
	command->level = world->document.level;
	server->proposal_due = world->now + draw(world, 0, 60);
	return command;
}

void
form_cluster(World *world)
{
	for (int i = 0; i < world->n_servers; i++)
		world->servers[i].id = (uint32) i + 1;
	for (int i = 0; i < world->n_data; i++)
	{
		PgraftHaCommand *command = propose(world, &world->servers[i], PGRAFT_HA_MEMBER);

		command->as.member.system_identifier = 1;
		command->as.member.port = 5432;
		command->as.member.host[0] = 'h';
		apply(world, command);
		command->kind = 0;
		world->servers[i].lsn = world->servers[i].shared = COMMIT_BYTES;
	}
	propose(world, &world->servers[0], PGRAFT_HA_BEGIN_EPOCH);
}

static void
promote(World *world, Server *server)
{
	uint64		epoch = world->document.epoch;
	PgraftHaCommand *command = propose(world, server, PGRAFT_HA_PROMOTED);

	if (server->shared < world->acknowledged)
		world->violation = "safety: the new primary lacks an acknowledged commit";
	for (int i = 0; i < world->n_data; i++)
	{
		world->servers[i].shared = Min(world->servers[i].shared, server->shared);
		world->servers[i].confirmed = 0;
		world->servers[i].stuck_for = 0;
	}
	command->as.promoted.timeline = (uint32) epoch;
	command->as.promoted.tag = epoch;
	command->as.promoted.fork_lsn = server->lsn;
	server->promoted = server->wal_epoch = epoch;
	server->shared = server->lsn += COMMIT_BYTES;
	world->awaited.k = -1;
	statistics[STAT_FAILOVERS] += epoch > 1;
}

static void
watch_sync(World *world, Server *primary)
{
	const PgraftHaDocument *document = &world->document;
	PgraftSyncInput input = {0};
	PgraftSyncActions actions;

	world->awaited = document->next_sync.n > 0 ? document->next_sync : document->sync;
	input.now = world->now;
	input.document = document;
	input.wanted = world->wanted;
	input.election_timeout = world->election_timeout;
	input.has_lease = has_majority(world);
	input.keeps_standbys = suffers(world, primary, FAULT_KEEPS);
	input.flushed = primary->lsn;
	for (int i = 0; i < world->n_data; i++)
	{
		input.links[i].confirmed = world->servers[i].confirmed;
		input.links[i].reads_disk = suffers(world, primary, FAULT_DISK);
	}
	pgraft_sync_step(&world->policy, &input, &actions);
	world->standbys_late = actions.standbys_late;
	if (document->mode != world->mode || document->wanted_k != world->wanted)
	{
		propose(world, primary, PGRAFT_HA_MODE)->as.mode.mode = world->mode;
		primary->proposal.as.mode.wanted_k = world->wanted;
	}
	else if (actions.proposes)
	{
		check_proposal(world, &input, &actions.command);
		propose(world, primary, actions.command.kind)->as = actions.command.as;
	}
	for (int i = 0; i < world->n_data && primary->proposal.kind == 0; i++)
		if (actions.states[i] != document->members[i].state)
		{
			propose(world, primary, PGRAFT_HA_MEMBER_STATE)->member = document->members[i].id;
			primary->proposal.as.member_state.state = actions.states[i];
		}
}

static void
take_step(World *world, Server *server)
{
	const PgraftHaDocument *document = &world->document;
	bool		writes = (int) server->id <= world->n_data && !suffers(world, server, FAULT_DISK);
	bool		is_named = document->primary == server->id;

	if (server == running_primary(world))
		watch_sync(world, server);
	else if (document->phase == PGRAFT_HA_SEALING)
	{
		if (writes && !document->members[server->id - 1].reported)
		{
			PgraftHaWalEnd *wal = &propose(world, server, PGRAFT_HA_REPORT)->as.report.wal;

			wal->epoch = wal->tag = server->wal_epoch;
			wal->timeline = (uint32) server->wal_epoch;
			wal->lsn = server->lsn;
		}
	}
	else if (document->phase == PGRAFT_HA_ASSIGNED && is_named && writes &&
			 server->wal_epoch < document->epoch)
		promote(world, server);
	else if (document->phase != PGRAFT_HA_NONE && world->now - world->primary_seen > FAILOVER_MS)
		propose(world, server, PGRAFT_HA_BEGIN_EPOCH);
}

/* A standby is rewound when it first receives, and each flush brings it up to date. */
static void
replicate(World *world, const Server *primary, Server *standby)
{
	if (suffers(world, standby, FAULT_CRASH) || suffers(world, standby, FAULT_CUT))
		standby->confirmed = 0;
	else if (!can_receive(world, standby) || suffers(world, primary, FAULT_DISK))
		return;
	else if (standby->confirmed == 0)
		standby->confirmed = draw(world, 0, 3) == 0 ? standby->shared : 0;
	else if (!suffers(world, standby, FAULT_SLOW) || world->now - standby->flushed_at >= SLOW_FLUSH_MS)
	{
		standby->wal_epoch = primary->wal_epoch;
		standby->confirmed = standby->shared = standby->lsn = primary->lsn;
		standby->flushed_at = world->now;
	}
}

/* Returns whether a client has got an acknowledgement. */
static bool
commit(World *world, Server *primary)
{
	uint64		before = world->acknowledged;

	if (suffers(world, primary, FAULT_DISK) || world->awaited.k < 0)
		return false;
	primary->shared = primary->lsn += COMMIT_BYTES;
	if (world->awaited.k == 0)
		world->acknowledged = primary->lsn;
	for (int i = 0; i < world->n_data; i++)
	{
		uint64		lsn = world->servers[i].confirmed;
		int			have = 0;

		for (int j = 0; j < world->awaited.n; j++)
			have += world->servers[world->awaited.members[j] - 1].confirmed >= lsn;
		if (have >= world->awaited.k && world->servers[i].wal_epoch == primary->wal_epoch)
			world->acknowledged = Max(world->acknowledged, lsn);
	}
	statistics[STAT_COMMITS] += world->acknowledged > before;
	return world->acknowledged > before;
}

void
run_servers(World *world)
{
	Server	   *primary;

	if (running_primary(world) != NULL || !has_majority(world) || world->document.phase == PGRAFT_HA_SEALING)
		world->primary_seen = world->now;
	for (int i = 0; i < world->n_servers; i++)
	{
		Server	   *server = &world->servers[i];

		if (!runs(world, server))
			continue;
		if (server->proposal.kind != 0 && server->proposal_due <= world->now && has_majority(world))
		{
			apply(world, &server->proposal);
			server->proposal.kind = 0;
		}
		if (server->proposal.kind == 0)
			take_step(world, server);
	}
	primary = running_primary(world);
	for (int i = 0; primary != NULL && i < world->n_data; i++)
		if (&world->servers[i] != primary)
			replicate(world, primary, &world->servers[i]);
	check_tick(world, serving_primary(world) != NULL && commit(world, primary));
}
