/*-------------------------------------------------------------------------
 *
 * ha_sim_progress.c
 *	  Checks progress, calm and truth: the cluster recovers in time, does nothing needless, and
 *	  records what has happened.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define PROGRESS_MS 3000		/* after the last fault began or ended */
#define PROMOTION_MS 10000		/* for which a chosen member is awaited */
#define REPLAY_FACTOR 10		/* times its estimated replay */
#define TRUTH_MS 600
#define DURATION_ERROR_MS 1000
#define PROBE_ROUND_MS 2000		/* a blocked port may go unnoticed for so long */
#define REPORTED_MS 1250		/* a fault is in a health message by then */
#define QUIET_MS 7000			/* then no trace of a fault is left */
#define SESSIONS_MS 300			/* a switchover waits so long for a session */

static const int causes[] = {
	[FAULT_CRASH] = PGRAFT_HA_CAUSE_DEAD,
	[FAULT_PAUSE] = PGRAFT_HA_CAUSE_SILENT,
	[FAULT_WORKER] = PGRAFT_HA_CAUSE_WORKER_HANGS,
	[FAULT_LINK] = PGRAFT_HA_CAUSE_SILENT,
	[FAULT_DISK] = PGRAFT_HA_CAUSE_DISK_HANGS,
	[FAULT_WAL] = PGRAFT_HA_CAUSE_DISK_HANGS,
	[FAULT_FULL] = PGRAFT_HA_CAUSE_NO_SPACE,
	[FAULT_POSTMASTER] = PGRAFT_HA_CAUSE_POSTMASTER_HANGS,
	[FAULT_SESSIONS] = PGRAFT_HA_CAUSE_NO_SESSIONS,
	[FAULT_LOG] = PGRAFT_HA_CAUSE_LOG_BLOCKED,
	[FAULT_PORT] = PGRAFT_HA_CAUSE_UNREACHABLE
};

/* ----------------------------------------------------------------
 * Decisions
 * ----------------------------------------------------------------
 */

/* Called when an epoch other than the first has begun. */
void
check_epoch(World *world)
{
	statistics[STAT_EPOCHS]++;
	world->vacant_for = 0;
	if (world->plan == PLAN_CALM)
		world->violation = "calm: a short disturbance begins an epoch";
	if (world->now < world->outcome.not_before)
		world->violation = "calm: an epoch begins before its time";
	if (world->n_branches >= MAX_BRANCHES / 2)
		world->violation = "calm: the document never comes to rest";
}

/* An epoch for silence is useless if only the silent primary is known to have every commit. */
void
check_decision(World *world, const Server *server)
{
	const PgraftHaDocument *document = &server->worker.document;
	const PgraftHaCommand *command = &server->worker.actions.command;

	if (command->kind == PGRAFT_HA_BEGIN_EPOCH && command->as.begin_epoch.cause >= PGRAFT_HA_CAUSE_SILENT &&
		document->phase == PGRAFT_HA_STEADY && document->sync.k == 0 && document->mode != PGRAFT_HA_ASYNC)
		world->violation = "calm: an epoch begins that must wait for the silent primary";
}

/* Checks an action of the role policy, before it is performed. */
void
check_action(World *world, const Server *server, const PgraftRoleAction *action)
{
	const Postgres *postgres = &server->postgres;
	bool		repairs = action->kind == PGRAFT_ROLE_AWAIT_REPAIR || action->kind == PGRAFT_ROLE_CUT_WAL;

	if ((server->executor.input.performed & 1u << action->kind) != 0)
		world->violation = "progress: an action comes twice in one turn";
	if (action->proposes && action->command.kind == PGRAFT_HA_LOSS)
		check_count(world, server, &action->command.as.loss);
	if (repairs && world->outcome.deadline != 0 && !world->outcome.may_diverge)
		world->violation = "calm: a planned operation ends in a repair";
	if (action->kind == PGRAFT_ROLE_CUT_WAL && pgraft_ha_epoch_of_loss(&server->worker.document,
																	   server->data.wal_state.epoch,
																	   server->id) != 0)
		world->violation = "safety: commits that an operator gave up are cut off without a copy";
	if (action->keeps_commits && !world->has_old_disks)
		world->violation = "truth: a member reports lost commits, although the election was right";
	if (action->kind == PGRAFT_ROLE_AWAIT_REPAIR && action->repair == PGRAFT_REPAIR_REMOVED_WAL &&
		(postgres->refusals < 2 || (world->has_archive && world->now < world->warm_at + 300000)))
		world->violation = "calm: a member is cloned although its WAL may still come";
	if (action->kind == PGRAFT_ROLE_AWAIT_REPAIR && action->needed_repair == PGRAFT_HA_MEMBER_RECLONE &&
		world->plan == PLAN_PROMOTION)
		world->violation = "calm: a member must be cloned because its promotion was overtaken";
	if (action->hurries_replay && action->kind != PGRAFT_ROLE_PROMOTE &&
		action->kind != PGRAFT_ROLE_REPLAY_ARCHIVE &&
		(suffers(world, server, FAULT_REPLAY) || server->worker.document.mode == PGRAFT_HA_ASYNC))
		world->violation = "calm: a standby cancels queries although that helps no commit";
	if (action->kind == PGRAFT_ROLE_PROMOTE && server->executor.input.wal.lsn < server->data.wal.lsn &&
		server->executor.input.role != PGRAFT_HA_ROLE_PROMOTING && server->worker.document.epoch > 1 &&
		server->worker.document.force_target != server->id)
		world->violation = "safety: a promotion overwrites WAL that is known to be damaged";
	if (action->kind == PGRAFT_ROLE_PAUSE_CLIENTS && server->data.is_promoted)
		world->violation = "calm: a primary hands over before it could become a standby";
	if (action->kind == PGRAFT_ROLE_END_SESSIONS &&
		(postgres->paused_at == 0 || world->now < postgres->paused_at))
		world->violation = "calm: a switchover ends the sessions of poolers that have not paused";
	if (action->kind == PGRAFT_ROLE_HOLD_WAL &&
		world->now < Min(postgres->sessions_until, postgres->stopped_at + SESSIONS_MS))
		world->violation = "calm: a switchover does not wait for a commit that is under way";
	if (action->command.kind == PGRAFT_HA_DRAINED && world->plan == PLAN_OPERATOR &&
		server_of(world, server->worker.document.switchover_target)->data.wal.lsn < server->data.wal.lsn)
		world->violation = "calm: a primary hands over to a target that lacks WAL";
	if (action->kind == PGRAFT_ROLE_SHUT_DOWN_FAST && world->outcome.deadline != 0 &&
		world->outcome.epoch == world->document.epoch)
		world->violation = "calm: a shutdown ends the sessions although nobody takes over";
	if (action->kind == PGRAFT_ROLE_DEMOTE && world->outcome.deadline != 0 && !world->outcome.may_diverge &&
		world->document.switchover_from == server->id && world->document.sync.n > world->document.sync.k + 1)
		world->violation = "calm: the old primary restarts before its successor serves";
}

void
check_admission(World *world, const Server *server, PgraftAdmit admit)
{
	const Worker *worker = &server->worker;
	raft_time	timeout = Max(pgraft_ha_failover_timeout(&worker->document, world->failover_timeout),
							  server->election_timeout);

	if (suffers(world, server, FAULT_WORKER) || server->knows_removal)
		return;
	if (world->plan == PLAN_CALM && world->now > world->warm_at && admit > PGRAFT_ADMIT_WAIT)
		world->violation = "calm: a short disturbance refuses or dismisses sessions";
	if (admit == PGRAFT_ADMIT_WAIT && world->now > world->faults_changed + 500 &&
		world->now > server->postgres.missed_at + Max(timeout + 2000, 2 * server->election_timeout))
		world->violation = "progress: sessions wait too long for a lease";
	if (admit == PGRAFT_ADMIT_REFUSE && server == world->loss.victim && world->loss.fault == FAULT_LINK)
		world->violation = "progress: a primary that others can replace keeps its sessions";
	if (admit == PGRAFT_ADMIT_DISMISS && worker->input.n_peers == 1 && world->plan <= PLAN_AIMED &&
		!worker->actions.superseded)
		world->violation = "calm: sessions end although no other primary can exist";
	if (admit == PGRAFT_ADMIT_DISMISS && !worker->actions.superseded &&
		world->now < server->postgres.alone_at + 1000)
		world->violation = "calm: members that return end the sessions";

	/* a sole voter applies its own proposal after the policy's step */
	if (admit != PGRAFT_ADMIT_DISMISS && worker->document.epoch > promoted_epoch(server) &&
		(admit == PGRAFT_ADMIT_SERVE || server->clock > worker->begun_at))
		world->violation = "progress: a primary that knows of a newer epoch keeps its sessions";
}

/* ----------------------------------------------------------------
 * Commits
 * ----------------------------------------------------------------
 */

/* Returns a bit for each member that has a fault. */
static unsigned int
watch_faults(World *world)
{
	unsigned int faulty = 0;

	foreach_server(server, world)
	{
		uint64		lasting = 0;
		uint64		just_ended = 0;

		/* without branches, because each tick comes here */
		for (int fault = 0; fault < N_FAULTS; fault++)
		{
			lasting += server->until[fault] > world->now;
			just_ended += world->now - server->until[fault] < TICK_MS;
		}
		if (lasting > 0 && server->membership >= MEMBER)
			faulty |= bit_of(server->id);
		if (just_ended > 0)
			world->faults_changed = world->now;
	}
	return faulty;
}

static bool
anybody_suffers(World *world, Fault fault)
{
	foreach_server(server, world)
	{
		if (suffers(world, server, fault))
			return true;
	}
	return false;
}

/* Returns how many standbys could confirm the primary's commits, and checks how the others are shown. */
static int
count_healthy_standbys(World *world, const Server *primary)
{
	const PgraftHaDocument *document = &world->document;
	int			healthy = 0;

	for (int i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		Server	   *standby = server_of(world, member->id);
		bool		receives = primary != NULL && can_receive(world, primary, standby);
		bool		finds_primary = receives &&
			(!suffers(world, standby, FAULT_WORKER) ||
			 standby->postgres.upstream_port == primary->settings.member.port);
		bool		is_cascaded = member->upstream != 0 &&
			can_receive(world, server_of(world, member->upstream), standby);

		standby->stuck_for = primary == NULL || receives || is_cascaded || standby == primary ? 0 :
			standby->stuck_for + TICK_MS;
		healthy += finds_primary && standby->postgres.promoted_at == 0 &&
			standby->postgres.open_epoch == document->epoch &&
			pgraft_ha_sync_eligibility(document, member) != PGRAFT_HA_SYNC_INELIGIBLE;
		if (standby->stuck_for > 2 * PROGRESS_MS && world->now > world->faults_changed + 2 * PROGRESS_MS &&
			member->state == PGRAFT_HA_MEMBER_STREAMING && primary->executor.n_proposals == 0)
			world->violation = "truth: a silent standby is shown as streaming";
	}
	return healthy;
}

/* While the primary works, commits wait for no standby for long, and never unnoticed. */
static void
check_standbys(World *world)
{
	const PgraftHaDocument *document = &world->document;
	const Server *primary = serving_primary(world);
	bool		works = primary != NULL && document->phase == PGRAFT_HA_STEADY && can_write(world, primary) &&
		primary->worker.unflushed == 0 && !suffers(world, primary, FAULT_POSTMASTER) &&
		primary->worker.document.changes == document->changes;
	int			healthy = count_healthy_standbys(world, works ? primary : NULL);
	raft_time	bound = PROGRESS_MS + (anybody_suffers(world, FAULT_SLOW) ? SLOW_FLUSH_MS : 0);
	bool		awaits_slow_flush = works && primary->executor.n_proposals > 0 &&
		anybody_suffers(world, FAULT_SLOW);
	int			needed = 0;
	uint64		confirmed = 0;

	/* a proposal that is not answered holds up "pgraft ha" */
	if (!works || world->committed_at == world->now ||
		(primary->executor.n_proposals > 0 && world->now > primary->executor.proposed_at + 10 * TICK_MS))
	{
		world->stalled_for = world->hidden_for = 0;
		return;
	}
	if (document->mode == PGRAFT_HA_STRICT || primary->worker.actions.keeps_standbys)
		needed = Max(document->sync.k, document->next_sync.k);
	else if (needs_standby(world, primary))
		needed = 1;
	world->stalled_for = healthy < needed || world->faults_changed == world->now ? 0 :
		world->stalled_for + TICK_MS;
	if (world->stalled_for > Max(bound, primary->election_timeout + 1000))
		world->violation = document->next_sync.n > 0 ?
			"progress: commits wait for a change of the sync set that cannot complete" :
			"progress: commits wait although they could complete";
	statistics[STAT_LATE_TICKS] += primary->worker.input.server.standbys_late;
	for (int i = 0; i < primary->postgres.awaited.n; i++)
		if (primary->postgres.awaited.members[i] <= MAX_SERVERS)
			confirmed += primary->postgres.senders[primary->postgres.awaited.members[i] - 1].flushed_lsn;
	world->hidden_for = primary->worker.input.server.standbys_late || confirmed != world->confirmed_sum ? 0 :
		world->hidden_for + (awaits_slow_flush ? 0 : TICK_MS);
	world->confirmed_sum = confirmed;
	if (world->hidden_for > TRUTH_MS)
		world->violation = "truth: commits wait, and the standbys are not called late";
}

/* ----------------------------------------------------------------
 * The primary
 * ----------------------------------------------------------------
 */

/* Returns whether the members without a fault are a majority, and must choose a primary among them. */
static bool
could_have_primary(World *world, unsigned int faulty)
{
	const PgraftHaDocument *document = &world->document;
	uint32		sound[MAX_SERVERS];
	int			n = 0;
	int			majority = 0;

	foreach_server(server, world)
	{
		const PgraftHaMember *member = pgraft_ha_known_member(document, server->id);
		bool		is_sound = (faulty & bit_of(server->id)) == 0;

		if (server->membership != MEMBER)
			continue;

		/* it may be a learner, or have a commit that no candidate has */
		if (!server->is_witness && (member == NULL || !pgraft_ha_may_lead(document, member)))
			return false;
		if ((server->incarnation != 1 || world->has_sites) && faulty != 0)
			return false;
		majority += is_sound ? 1 : -1;
		if (is_sound && can_report(world, server))
			sound[n++] = server->id;
	}

	/* in mode async only the old primary is certain to be close enough */
	if (document->mode == PGRAFT_HA_ASYNC && world->plan != PLAN_OPERATOR &&
		(faulty != 0 || document->old_primary == 0 ||
		 !can_report(world, server_of(world, document->old_primary))))
		return false;
	return majority > 0 && !anybody_suffers(world, FAULT_LINK) && !document->paused &&
		(document->phase != PGRAFT_HA_DRAINING || faulty == 0) &&
		pgraft_ha_spare_members(document, sound, n) >= 0;
}

static void
check_vacancy(World *world, unsigned int faulty)
{
	const PgraftHaDocument *document = &world->document;
	const Server *leader = find_leader(world);
	raft_time	timeout = Max(pgraft_ha_stall_timeout(document, world->stall_timeout),
							  pgraft_ha_failover_timeout(document, world->failover_timeout));
	raft_time	promotion = Max(PROMOTION_MS, 5 * world->longest_election);

	/* a member that has failed gets its next attempt later each time */
	foreach_server(server, world)
	{
		if (server->id != document->primary && (faulty & bit_of(server->id)) == 0 &&
			pgraft_ha_times_failed(document, server->id) > 0)
			timeout = Max(timeout, promotion << Min(pgraft_ha_unrecorded_timelines(document), 12));
	}
	if (serving_primary(world) != NULL || world->faults_changed == world->now ||
		!could_have_primary(world, faulty))
		world->vacant_for = 0;
	else
		world->vacant_for += TICK_MS;
	if (world->vacant_for > Max(timeout, promotion) + 3 * world->longest_election)
		world->violation = "progress: no primary has a lease although one could";
	if (world->now + TICK_MS == world->warm_at && (leader == NULL || leader != serving_primary(world)))
		world->violation = "progress: the first primary has not become the leader";

	/*
	 * the primary waits 15 s for its checkpoint, and then 3 s for a target
	 * that stands still
	 */
	if (document->phase == PGRAFT_HA_DRAINING && faulty == 0 &&
		world->now > Max(world->phase_since, world->faults_changed) + 15000 + 3000 +
		3 * world->longest_election)
		world->violation = "progress: a switchover does not end";
	if (world->now + TICK_MS == world->end_at && world->now > world->committed_at + PROGRESS_MS)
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

	/* it may be replaced for that silence before it can know of its fault */
	if (loss->fault == FAULT_DISK && world->failover_timeout == 0 && entry->cause == PGRAFT_HA_CAUSE_SILENT &&
		(raft_time) entry->began_at / 1000 < loss->began + REPORTED_MS)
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

/* A lone operation interrupts commits only briefly, and has its outcome at the deadline. */
static void
check_outcome(World *world)
{
	const PgraftHaDocument *document = &world->document;
	const Outcome *outcome = &world->outcome;
	const Server *primary = serving_primary(world);

	if (outcome->longest_pause != 0 && world->now > world->committed_at + outcome->longest_pause)
		world->violation = "progress: a planned operation interrupts commits for too long";
	if (world->now < outcome->deadline)
		return;
	if (primary == NULL || document->phase != PGRAFT_HA_STEADY || document->scheduled_at != 0)
		world->violation = "progress: an operation does not end in time";
	else if ((outcome->primaries & bit_of(primary->id)) == 0)
		world->violation = "truth: an operation ends with the wrong primary";
	else if (outcome->epoch != 0 && document->epoch != outcome->epoch)
		world->violation = "calm: an operation begins the wrong number of epochs";
	else if (anybody_suffers(world, FAULT_DAMAGE))
		world->violation = "progress: a member with damaged WAL is not cloned";
	else if (outcome->is_aborted && document->abort_reason[0] == '\0')
		world->violation = "truth: an aborted switchover has no reason";
	statistics[STAT_OPERATIONS]++;
	memset(&world->outcome, 0, sizeof(world->outcome));
	end_faults(world);
}

/* ----------------------------------------------------------------
 * A cluster at rest
 * ----------------------------------------------------------------
 */

/* Returns what the document of a healthy cluster at rest says wrongly of a member, or NULL. */
static const char *
check_member(World *world, const Server *server, const Server *primary)
{
	const PgraftHaDocument *document = &world->document;
	const PgraftHaMember *member = pgraft_ha_known_member(document, server->id);
	const PgraftAnnouncement *own = &server->settings;

	if (server->membership == REMOVED && (server->postgres.open_epoch != 0 ||
										  !server->postgres.in_recovery) &&
		!server->is_witness)
		return "progress: a removed server continues";
	if (!is_data_member(server))
		return member != NULL ? "truth: the document has a member that was removed" : NULL;
	if (member == NULL || member->incarnation != server->incarnation || member->port != own->member.port ||
		member->priority != own->member.priority || member->delayed != own->member.delayed ||
		member->role_flags != own->role_flags.role_flags || strcmp(member->site, own->role_flags.site) != 0)
		return "truth: the document lacks the settings of a member";
	if (member->fault != PGRAFT_HA_CAUSE_NONE)
		return "truth: a healthy member has a fault";
	if (member->is_held)
		return "truth: a member is shown as held after its return has ended";
	if (server != primary && !server->postgres.in_recovery)
		return "progress: an old primary is not demoted";

	/* the product is right while a copy that has just got its turn is running */
	if (server->supervisor.stage == REPAIR_COPIES && world->now < server->supervisor.changed_at + PROGRESS_MS)
		return NULL;
	if (member->state != PGRAFT_HA_MEMBER_STREAMING ||
		(server != primary && !server->postgres.receives && world->now > server->cascaded_at + PROGRESS_MS))
		return "progress: a healthy member does not stream";
	return NULL;
}

/* Returns whether a supervisor backs off after a repair that a fault or a new epoch has spoiled. */
static bool
repair_backs_off(const World *world, const Server *server)
{
	const PgraftSupervisorPolicy *policy = &server->supervisor.policy;
	raft_time	failed_at = policy->next_repair - (raft_time) policy->repair_backoff;
	raft_time	calm_since = Max(world->faults_changed, world->phase_since);

	return policy->repair_backoff > 0 && server->clock < policy->next_repair &&
		world->now + failed_at <= calm_since + PROGRESS_MS + server->clock;
}

/*
 * Records whether a repair must wait: for its backoff, or for a killed supervisor's turn, which a new leader
 * must still keep.
 */
static void
watch_repair_waits(World *world)
{
	const Server *leader = find_leader(world);

	foreach_server(server, world)
	{
		const PgraftHaMember *member = pgraft_ha_known_member(&world->document, server->id);

		if (member == NULL || member->repair_turn == PGRAFT_TURN_NONE ||
			server->supervisor.stage != REPAIR_NONE)
			server->supervisor.has_abandoned_turn = false;
		if (member != NULL && pgraft_turn_waits(member->repair_turn) && member->repair_awaits != 0 &&
			server_of(world, member->repair_awaits)->supervisor.has_abandoned_turn && leader != NULL &&
			leader->clock < leader->worker.policy.leading.since + PGRAFT_REPAIR_PATIENCE_MS)
			world->abandoned_turn_at = world->now;
		if (member != NULL && repair_backs_off(world, server))
			world->abandoned_turn_at = world->now;
	}
}

/* Once nothing has happened for a while, the document has the faults and the settings. */
static void
check_rest(World *world, unsigned int faulty)
{
	const PgraftHaDocument *document = &world->document;
	const Server *primary = serving_primary(world);
	raft_time	quiet = Max(QUIET_MS, 3 * world->longest_election);
	bool		is_healthy = faulty == 0 && primary != NULL && document->phase == PGRAFT_HA_STEADY &&
		world->now >= Max(world->phase_since, world->abandoned_turn_at) + quiet;
	bool		alarmed = false;

	if (world->now < world->faults_changed + quiet)
		return;
	foreach_server(server, world)
	{
		const PgraftHaMember *member = pgraft_ha_known_member(document, server->id);

		if (is_healthy && check_member(world, server, primary) != NULL)
			world->violation = check_member(world, server, primary);
		alarmed |= server->membership == MEMBER && server->worker.actions.alarmed;
		for (Fault fault = FAULT_WAL; fault <= FAULT_PORT && member != NULL; fault++)
			if ((world->plan == PLAN_CALM || world->plan == PLAN_LOSS) && suffers(world, server, fault) &&
				member->fault != causes[fault])
				world->violation = "truth: a fault is not recorded";
	}
	if (!is_healthy)
		return;
	if (check_votes(world, primary) != NULL)
		world->violation = check_votes(world, primary);
	if (document->mode != world->mode || document->wanted_k != world->wanted ||
		document->stall_timeout != world->stall_timeout)
		world->violation = "truth: the document lacks the primary's settings";
	if (document->mode == PGRAFT_HA_ASYNC &&
		(document->sync.k > 0 || world->now > (raft_time) document->primary_lsn_at / 1000 + 2500))
		world->violation = "truth: mode async waits for standbys, or hides the primary's position";

	/* a transfer of the leadership may alarm the members for a moment */
	world->alarmed_for = alarmed ? world->alarmed_for + TICK_MS : 0;
	if (world->alarmed_for > 2 * PROGRESS_MS)
		world->violation = "calm: a healthy cluster keeps sending health messages";
}

void
check_progress(World *world)
{
	unsigned int faulty = watch_faults(world);

	watch_repair_waits(world);
	if (world->applied >= MAX_ENTRIES * 3 / 4)
		world->violation = "calm: the document never comes to rest";
	if (world->in_procedure && world->now >= world->heal_at)
		world->violation = "progress: an operator's procedure does not end";
	if (world->is_split || world->in_procedure)
		return;
	check_standbys(world);
	check_vacancy(world, faulty);
	check_rest(world, faulty);
	if (world->loss.victim != NULL)
		check_loss(world);
	if (world->outcome.deadline != 0)
		check_outcome(world);
}
