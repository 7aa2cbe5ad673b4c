/*-------------------------------------------------------------------------
 *
 * ha_sim_check.c
 *	  Checks safety, progress, calm and truth.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define PROGRESS_MS 3000		/* after the last fault began or ended */
#define PROMOTION_MS 10000		/* for which a chosen member is awaited */
#define TRUTH_MS 600
#define DURATION_ERROR_MS 1000
#define PROBE_ROUND_MS 2000		/* a blocked port may go unnoticed for so long */
#define QUIET_MS 7000			/* then no trace of a fault is left */

static const int causes[] = {
	[FAULT_CRASH] = PGRAFT_HA_CAUSE_DEAD,
	[FAULT_PAUSE] = PGRAFT_HA_CAUSE_SILENT,
	[FAULT_WORKER] = PGRAFT_HA_CAUSE_WORKER_HANGS,
	[FAULT_LINK] = PGRAFT_HA_CAUSE_SILENT,
	[FAULT_DISK] = PGRAFT_HA_CAUSE_DISK_HANGS,
	[FAULT_WAL] = PGRAFT_HA_CAUSE_DISK_HANGS,
	[FAULT_FULL] = PGRAFT_HA_CAUSE_NO_SPACE,
	[FAULT_POSTMASTER] = PGRAFT_HA_CAUSE_POSTMASTER_HANGS,
	[FAULT_PORT] = PGRAFT_HA_CAUSE_UNREACHABLE
};

static unsigned int
bits_of(const PgraftHaSyncSet *set)
{
	unsigned int bits = 0;

	for (int i = 0; i < set->n; i++)
		bits |= 1u << (set->members[i] - 1);
	return bits;
}

static bool
has_every_commit(const World *world, const Server *server)
{
	return wal_of_epoch(world, server->wal_epoch, server->lsn, world->acknowledged_epoch) >=
		world->acknowledged;
}

static void
check_resignation(World *world, const PgraftHaCommand *command)
{
	const PgraftHaResignCommand *said = &command->as.resign;

	statistics[STAT_RESIGNATIONS]++;
	if (world->acknowledged_epoch == command->epoch && said->acknowledged_lsn < world->acknowledged)
		world->violation = "safety: a resignation omits an acknowledged commit";
	if (!has_every_commit(world, &world->servers[said->successor - 1]))
		world->violation = "safety: the successor of a sick primary lacks an acknowledged commit";
}

/* Applies a command that no server has applied before to the world's document. */
void
check_command(World *world, const PgraftHaCommand *command)
{
	PgraftHaDocument *document = &world->document;
	bool		was_changing = document->next_sync.n > 0;
	uint64		epoch = document->epoch;
	const char *why = "";

	if (pgraft_ha_document_apply(document, command, &why) != PGRAFT_HA_DONE)
		return;
	trace(world, "%s of %u: %.70s (epoch %d, primary %u, sync %d of 0x%x, next %d of 0x%x)",
		  pgraft_ha_command_name(command->kind), command->member, why, (int) document->epoch,
		  document->primary, document->sync.k, bits_of(&document->sync), document->next_sync.k,
		  bits_of(&document->next_sync));
	if (pgraft_ha_document_check(document) != NULL)
		world->violation = pgraft_ha_document_check(document);
	if (command->kind == PGRAFT_HA_SYNC_BEGIN)
		statistics[was_changing ? STAT_REPLACED_CHANGES : STAT_CHANGES]++;
	if (command->kind == PGRAFT_HA_RESIGN)
		check_resignation(world, command);
	if (document->epoch >= MAX_EPOCHS / 2 || world->applied >= MAX_ENTRIES / 2)
		world->violation = "calm: the document never comes to rest";
	if (document->epoch == epoch || epoch == 0)
		return;
	statistics[STAT_FAILOVERS]++;
	world->vacant_for = 0;
	if (world->plan == PLAN_CALM)
		world->violation = "calm: a short disturbance begins an epoch";
}

/* An epoch for silence is useless if only the silent primary is known to have every commit. */
void
check_decision(World *world, const Server *server)
{
	const PgraftHaDocument *document = &server->memory.document;
	const PgraftHaCommand *command = &server->memory.actions.command;

	if (command->kind == PGRAFT_HA_BEGIN_EPOCH && command->as.begin_epoch.cause >= PGRAFT_HA_CAUSE_SILENT &&
		document->phase == PGRAFT_HA_STEADY && document->sync.k == 0)
		world->violation = "calm: an epoch begins that must wait for the silent primary";
}

void
check_proposal(World *world, const PgraftSyncInput *input, const PgraftHaCommand *command)
{
	const PgraftHaDocument *document = input->document;
	const PgraftHaSyncSet *awaited = document->next_sync.n > 0 ? &document->next_sync : &document->sync;

	if (command->kind != PGRAFT_HA_SYNC_BEGIN)
		return;
	if (world->keeps_set && (bits_of(awaited) & ~bits_of(&command->as.sync_begin.next)) != 0)
		world->violation = "calm: a short disturbance shrinks the sync set";
	if ((input->keeps_standbys || world->mode == PGRAFT_HA_STRICT) &&
		command->as.sync_begin.next.k < awaited->k)
		world->violation = "safety: commits are to wait for fewer standbys";
}

/* A server that is promoted for an outdated epoch gets no lease. */
void
check_promotion(World *world, const Server *server)
{
	if (server->memory.document.epoch == world->document.epoch && !has_every_commit(world, server))
		world->violation = "safety: the new primary lacks an acknowledged commit";
}

void
check_commit(World *world, const Server *primary, uint64 lsn)
{
	statistics[STAT_COMMITS]++;
	world->committed_at = world->now;
	if (wal_of_epoch(world, world->newest_promotion, PG_UINT64_MAX, primary->wal_epoch) < lsn)
		world->violation = "safety: an old primary acknowledges a commit that the new one lacks";
	world->acknowledged_epoch = primary->wal_epoch;
	world->acknowledged = lsn;
}

void
check_admission(World *world, const Server *server, PgraftAdmit admit)
{
	const Memory *memory = &server->memory;
	raft_time	timeout = Max(world->failover_timeout << memory->document.strikes, server->election_timeout);

	if (world->plan == PLAN_CALM && world->now > WARM_MS && admit > PGRAFT_ADMIT_WAIT)
		world->violation = "calm: a short disturbance refuses or dismisses sessions";
	if (admit == PGRAFT_ADMIT_WAIT && world->now > memory->missed_at + timeout + 2000 &&
		!suffers(world, server, FAULT_WORKER))
		world->violation = "progress: sessions wait too long for a lease";
	if (admit == PGRAFT_ADMIT_REFUSE && server == world->loss.victim && world->loss.fault == FAULT_LINK)
		world->violation = "progress: a primary that others can replace keeps its sessions";
	if (admit == PGRAFT_ADMIT_DISMISS && world->n_servers == 2 && !memory->actions.superseded)
		world->violation = "calm: sessions end although no other primary can exist";
	if (admit == PGRAFT_ADMIT_DISMISS && !memory->actions.superseded && world->now < memory->alone_at + 1000)
		world->violation = "calm: members that return end the sessions";
	if (admit != PGRAFT_ADMIT_DISMISS && memory->document.epoch > server->wal_epoch)
		world->violation = "progress: a primary that knows of a newer epoch keeps its sessions";
}

/* Whether any reports that suffice for the set include one with every acknowledged commit. */
static bool
protects_commits(const World *world, const PgraftHaSyncSet *set)
{
	int			have = 0;

	for (int i = 0; i < set->n; i++)
		have += has_every_commit(world, &world->servers[set->members[i] - 1]);
	return have > set->k;
}

static void
check_safety(World *world)
{
	int			leases = 0;

	for (int i = 0; i < world->n_data; i++)
	{
		const Server *server = &world->servers[i];

		leases += has_lease(world, server);
		if (has_lease(world, server) && server->wal_epoch < world->document.epoch)
			world->violation = "safety: an epoch has begun before the old primary's lease has ended";
	}
	if (leases > 1)
		world->violation = "safety: two servers have a lease";
	if (world->acknowledged > 0 && !protects_commits(world, &world->document.sync) &&
		!protects_commits(world, &world->document.next_sync))
		world->violation = "safety: a failover could miss an acknowledged commit";
}

/* Returns a bit for each server that has a fault. */
static unsigned int
watch_faults(World *world)
{
	unsigned int faulty = 0;

	for (int i = 0; i < world->n_servers; i++)
		for (int fault = 0; fault < N_FAULTS; fault++)
		{
			raft_time	until = world->servers[i].until[fault];

			if (until > world->now)
				faulty |= 1u << i;
			else if (until + TICK_MS > world->now)
				world->faults_changed = world->now;
		}
	return faulty;
}

static bool
anybody_suffers(const World *world, Fault fault)
{
	for (int i = 0; i < world->n_servers; i++)
		if (suffers(world, &world->servers[i], fault))
			return true;
	return false;
}

/* While the primary works, commits wait for no standby for long, and never unnoticed. */
static void
check_standbys(World *world)
{
	const PgraftHaDocument *document = &world->document;
	const Server *primary = serving_primary(world);
	bool		works = primary != NULL && can_write(world, primary) && primary->memory.unflushed == 0 &&
		!suffers(world, primary, FAULT_POSTMASTER) && primary->memory.document.changes == document->changes;
	raft_time	bound = PROGRESS_MS;
	int			healthy = 0;
	int			needed = 0;

	for (int i = 0; i < world->n_data; i++)
	{
		Server	   *standby = &world->servers[i];
		bool		receives = works && standby != primary && can_receive(world, primary, standby);

		standby->stuck_for = !works || receives || standby == primary ? 0 : standby->stuck_for + TICK_MS;
		healthy += receives && follows(standby, document->epoch);
		if (suffers(world, standby, FAULT_SLOW))
			bound = PROGRESS_MS + SLOW_FLUSH_MS;
		if (standby->stuck_for > 2 * PROGRESS_MS && world->now > world->faults_changed + 2 * PROGRESS_MS &&
			document->members[i].state == PGRAFT_HA_MEMBER_STREAMING && primary->memory.proposal == 0)
			world->violation = "truth: a silent standby is shown as streaming";
	}
	if (!works || world->committed_at == world->now ||
		(primary->memory.proposal != 0 &&
		 (anybody_suffers(world, FAULT_DISK) || anybody_suffers(world, FAULT_LINK))))
	{
		world->stalled_for = world->hidden_for = 0;
		return;
	}

	/*
	 * older members cannot replace a change, only take it back or give up all
	 * standbys
	 */
	if (world->mode == PGRAFT_HA_STRICT || primary->memory.actions.keeps_standbys)
		needed = document->level < PGRAFT_SINCE_PATIENCE ? world->n_data - 1 :
			Max(document->sync.k, document->next_sync.k);
	world->stalled_for = healthy < needed || world->faults_changed == world->now ? 0 :
		world->stalled_for + TICK_MS;
	if (world->stalled_for > bound)
		world->violation = document->next_sync.n > 0 ?
			"progress: commits wait for a change of the sync set that cannot complete" :
			"progress: commits wait although they could complete";
	statistics[STAT_LATE_TICKS] += primary->memory.input.server.standbys_late;
	world->hidden_for = primary->memory.input.server.standbys_late ? 0 : world->hidden_for + TICK_MS;
	if (world->hidden_for > TRUTH_MS)
		world->violation = "truth: commits wait, and the standbys are not called late";
}

/* Whether the servers without a fault are a majority, and can choose a primary among them. */
static bool
could_have_primary(const World *world, unsigned int faulty)
{
	uint32		sound[MAX_SERVERS];
	int			n = 0;

	for (int i = 0; i < world->n_servers; i++)
		if ((faulty >> i & 1) == 0)
			sound[n++] = world->servers[i].id;
	return n > world->n_servers / 2 && !anybody_suffers(world, FAULT_LINK) &&
		pgraft_ha_spare_members(&world->document, sound, n) >= 0;
}

static void
check_vacancy(World *world, unsigned int faulty)
{
	if (serving_primary(world) != NULL || world->faults_changed == world->now ||
		!could_have_primary(world, faulty))
		world->vacant_for = 0;
	else
		world->vacant_for += TICK_MS;
	if (world->vacant_for > Max(world->stall_timeout << world->document.strikes, PROMOTION_MS) +
		3 * world->longest_election)
		world->violation = "progress: no primary has a lease although one could";
	if (world->now + TICK_MS == WARM_MS && world->servers[0].memory.policy.leading.term == 0)
		world->violation = "progress: the first primary has not become the leader";
	if (world->now + TICK_MS == RUN_MS && world->now > world->committed_at + PROGRESS_MS)
		world->violation = "progress: nothing is committed after all faults have ended";
}

/* A lone fault replaces the primary neither early nor late, and the history says why and how long. */
static void
check_loss(World *world)
{
	Loss	   *loss = &world->loss;
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&world->document, loss->epoch + 1);
	raft_time	unnoticed = loss->fault == FAULT_PORT ? PROBE_ROUND_MS : 0;
	raft_time	slack = loss->fault >= FAULT_DISK ? 2000 + unnoticed : 2 * world->longest_election + 1000;
	int			cause = causes[loss->fault];
	raft_time	recorded;

	/* a primary whose log hangs falls silent at the next election */
	if (entry != NULL && world->now + 500 < loss->began + loss->timeout &&
		(loss->fault != FAULT_DISK || world->failover_timeout != 0))
		world->violation = "calm: the primary is replaced before its timeout";
	if (loss->replaced == 0 && entry != NULL && serving_primary(world) != NULL)
		loss->replaced = world->now;
	if (loss->replaced == 0 && world->now > loss->began + loss->timeout + slack)
		world->violation = "progress: the primary is not replaced in time";
	if (loss->replaced == 0 || world->now < loss->replaced + PROGRESS_MS)
		return;
	if (loss->fault == FAULT_WORKER && world->failover_timeout == 0)
		cause = PGRAFT_HA_CAUSE_SILENT;
	recorded = (raft_time) entry->duration / 1000;
	trace(world, "history: %s, %lu ms", pgraft_ha_cause_name(entry->cause), (unsigned long) recorded);
	if (world->document.epoch != entry->epoch)
		world->violation = "calm: one fault begins two epochs";
	else if (entry->cause != cause)
		world->violation = "truth: the history has the wrong cause";
	else if (recorded > loss->replaced - loss->began + DURATION_ERROR_MS ||
			 recorded + DURATION_ERROR_MS + unnoticed < loss->replaced - loss->began)
		world->violation = "truth: the history has the wrong duration";
	statistics[STAT_LOSSES]++;
	loss->victim = NULL;
	end_faults(world);
}

/* Once the faults have not changed for a while, the document has the ailments and no others. */
static void
check_ailments(World *world, unsigned int faulty)
{
	bool		alarmed = false;

	if (world->now < world->faults_changed + QUIET_MS || world->document.level < PGRAFT_SINCE_PATIENCE)
		return;
	for (int i = 0; i < world->n_data; i++)
	{
		const Server *server = &world->servers[i];
		int			ailment = world->document.members[i].ailment;

		if (faulty == 0 && ailment != PGRAFT_HA_CAUSE_NONE)
			world->violation = "truth: a healthy member has an ailment";
		if (faulty == 0 && server->memory.input.server.promoted_epoch != 0 &&
			server->id != world->document.primary)
			world->violation = "progress: an old primary is not demoted";
		alarmed |= server->memory.actions.alarmed;
		for (Fault fault = FAULT_WAL; world->plan >= PLAN_CALM && fault <= FAULT_PORT; fault++)
			if (suffers(world, server, fault) && ailment != causes[fault])
				world->violation = "truth: an ailment is not recorded";
	}

	if (faulty == 0 && world->document.stall_timeout != world->stall_timeout)
		world->violation = "truth: the document lacks the primary's timeouts";

	/* a transfer of the leadership may alarm the members for a moment */
	world->alarmed_for = faulty == 0 && alarmed ? world->alarmed_for + TICK_MS : 0;
	if (world->alarmed_for > 2 * PROGRESS_MS)
		world->violation = "calm: a healthy cluster keeps sending pulses";
}

void
check_tick(World *world)
{
	unsigned int faulty = watch_faults(world);

	check_safety(world);
	check_standbys(world);
	check_vacancy(world, faulty);
	check_ailments(world, faulty);
	if (world->loss.victim != NULL)
		check_loss(world);
}
