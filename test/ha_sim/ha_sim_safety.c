/*-------------------------------------------------------------------------
 *
 * ha_sim_safety.c
 *	  Checks what must hold in every run: no acknowledged commit is lost, no member follows with
 *	  diverged WAL, and no two servers have a lease.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#include "pgraft/epoch_kinds.h"

static unsigned int
bits_of(const PgraftHaSyncSet *set)
{
	unsigned int bits = 0;

	for (int i = 0; i < set->n; i++)
		bits |= set->members[i] <= MAX_SERVERS ? bit_of(set->members[i]) : 0x100;
	return bits;
}

/* Returns the WAL that the server has, or will have when its copy is complete. */
static Wal
complete_wal(const Server *server)
{
	Wal			wal = server->data.wal;

	wal.lsn = Max(wal.lsn, server->data.needed_lsn);
	return wal;
}

bool
can_report(const World *world, const Server *server)
{
	const PgraftHaMember *known = pgraft_ha_known_member(&world->document, server->id);
	PgraftHaWalEnd wal_state = recognize_wal(world, &world->document, server);
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&world->document, wal_state.epoch);
	bool		has_own_timeline = entry != NULL && entry->promoted && entry->tag == wal_state.tag &&
		world->branches[server->data.wal.branch].timeline > entry->timeline;
	uint32		timeline = world->branches[server->data.wal.branch].timeline;

	if (wal_state.epoch == 0 && server->data.wal.branch != 0 &&
		pgraft_ha_epoch_of_clone(&world->document, timeline) == 0)
		return false;
	if (entry != NULL && !entry->promoted && server->data.wal.lsn < entry->base_lsn)
		return false;

	/* it was promoted by hand and then forced, and that promotion has failed */
	if (entry != NULL && !entry->promoted && entry->epoch > 1 && entry->base_epoch == 0 &&
		server->data.wal.lsn == entry->base_lsn)
		return false;
	return known != NULL && known->incarnation == server->incarnation && !server->knows_removal &&
		!server->returning.has_returned && database_of(world, server) == world->document.system_identifier &&
		server->membership >= MEMBER && !server->data.overwritten && !has_own_timeline &&
		server->data.wal.lsn >= server->data.needed_lsn && !is_catching_up(server);
}

/* ----------------------------------------------------------------
 * Commands
 * ----------------------------------------------------------------
 */

static void
check_resignation(World *world, const PgraftHaCommand *command)
{
	const PgraftHaResignCommand *said = &command->as.resign;
	const Server *successor = said->successor != 0 ? server_of(world, said->successor) : NULL;

	if (world->acknowledged_epoch == command->epoch && said->acknowledged_lsn < world->acknowledged.lsn)
		world->violation = "safety: a resignation omits an acknowledged commit";
	if (successor != NULL && successor->membership == MEMBER && !successor->data.overwritten &&
		!contains_wal(world, complete_wal(successor), world->acknowledged))
		world->violation = "safety: the successor of an unhealthy primary lacks an acknowledged commit";
}

/* Forgets the acknowledged commits that this WAL lacks, and those that older primaries add. */
static void
accept_loss(World *world, Wal wal)
{
	world->acknowledged = wal_up_to(world, world->acknowledged, common_wal(world, wal, world->acknowledged));
	world->void_below = world->document.epoch;
}

/* Accepts the loss of a forced epoch, if an operator has allowed it and the history says so. */
static void
accept_forced_loss(World *world, Wal wal)
{
	if (!world->refuses_loss &&
		pgraft_epoch_accepts_loss(pgraft_ha_find_epoch(&world->document, world->document.epoch)))
		accept_loss(world, wal);
}

/* In mode async the chosen member may lack what the settings allow, and the history says how much. */
static void
check_lag(World *world, const PgraftHaDocument *before, const PgraftHaEpoch *entry)
{
	uint64		has = Min(world->chosen.lsn, world->recorded_lsn);

	if (before->mode != PGRAFT_HA_ASYNC || before->sync.k > 0 || before->next_sync.k > 0)
		world->violation = "safety: a member that lags is chosen although commits wait for standbys";
	if (has + before->maximum_lag < world->recorded_lsn ||
		common_wal(world, world->chosen, world->acknowledged) < Min(has, world->acknowledged.lsn))
		world->violation = "safety: mode async loses more than its bound";
	if (!entry->lagged || entry->lag != world->recorded_lsn - has)
		world->violation = "truth: the history has the wrong loss";
	statistics[STAT_ASYNC_LOSSES] += !contains_wal(world, world->chosen, world->acknowledged);
}

/* Without an operator only the last primary or a candidate of a permitted site is chosen. */
static void
check_candidate(World *world, const PgraftHaMember *chosen)
{
	const PgraftHaMember *last = pgraft_ha_known_member(&world->document, world->document.old_primary);

	if (chosen != last &&
		((chosen->role_flags & PGRAFT_HA_NEVER_PRIMARY) != 0 ||
		 (last != NULL && last->sites == PGRAFT_HA_SITES_SAME && last->site[0] != '\0' &&
		  chosen->site[0] != '\0' && strcmp(last->site, chosen->site) != 0)))
		world->violation = "safety: an excluded member is chosen automatically";
}

/* In a failover no member with another C library is chosen while an equal one has the old primary's. */
static void
check_collation(World *world, const PgraftHaMember *chosen)
{
	const PgraftHaDocument *document = &world->document;

	if (chosen->problems.values[PGRAFT_CODE_OTHER_COLLATION] == 0)
		return;
	for (int i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *other = &document->members[i];

		if (other->reported && other->wal_epoch == chosen->wal_epoch && other->lsn == chosen->lsn &&
			other->priority == chosen->priority && other->replay_time <= chosen->replay_time &&
			other->fault == PGRAFT_HA_CAUSE_NONE && !other->delayed && !is_unfit(world, other->id) &&
			pgraft_ha_may_lead(document, other) && pgraft_ha_times_failed(document, other->id) == 0 &&
			other->problems.values[PGRAFT_CODE_OTHER_COLLATION] == 0)
			world->violation = "calm: a member with another C library is chosen needlessly";
	}
}

/* Checks the primary that a command has just assigned. */
static void
check_choice(World *world, const PgraftHaDocument *before, const PgraftHaCommand *command)
{
	const PgraftHaDocument *document = &world->document;
	const PgraftHaMember *member = pgraft_ha_known_member(document, document->primary);
	const Server *server = server_of(world, member->id);

	/*
	 * the next epoch replaces a member that has lost its data since its
	 * report
	 */
	if (server->incarnation != member->incarnation || server->membership < MEMBER ||
		((server->data.overwritten || is_catching_up(server)) && document->force_target != member->id))
		return;

	/* so does a copy that has replaced that data, and lacks WAL of the report */
	if (server->data.wal.lsn < Min(server->data.needed_lsn, member->lsn) &&
		document->force_target != member->id)
		return;
	world->chosen = wal_up_to(world, server->data.wal, member->reported ? member->lsn : PG_UINT64_MAX);
	world->chosen_epoch = document->epoch;
	if (document->force_target == 0 && document->switchover_target != member->id &&
		before->successor != member->id)
	{
		check_candidate(world, member);
		if (command->kind == PGRAFT_HA_REPORT && document->switchover_from == 0)
			check_collation(world, member);
	}
	if (command->kind == PGRAFT_HA_ACCEPT_LAG)
	{
		check_lag(world, before, pgraft_ha_find_epoch(document, document->epoch));
		accept_loss(world, world->chosen);
	}
	else if (document->force_target != 0)
		accept_forced_loss(world, world->chosen);
	if (!contains_wal(world, world->chosen, world->acknowledged))
		world->violation = "safety: the chosen primary lacks an acknowledged commit";
}

/* While the cluster is paused, only an operator or the primary itself ends an epoch that has a primary. */
static void
check_pause(World *world, const PgraftHaDocument *before, const PgraftHaCommand *command)
{
	if (!before->paused || !has_primary(before))
		return;
	if (command->kind == PGRAFT_HA_BEGIN_EPOCH && command->as.begin_epoch.cause != PGRAFT_HA_CAUSE_NONE)
		world->violation = "safety: a failover begins during a pause";
	if (command->kind == PGRAFT_HA_DEMOTED && before->phase == PGRAFT_HA_STEADY &&
		world->document.primary != command->member && can_report(world, server_of(world, command->member)) &&
		command->as.demoted.wal.timeline == pgraft_ha_find_epoch(before, before->epoch)->timeline)
		world->violation = "safety: a restart during a pause replaces the primary";
}

/* The archive may have files of each promotion in the history, also of a lost one. */
static void
check_timeline(World *world, const PgraftHaDocument *before, uint32 timeline)
{
	for (int i = 0; i < before->n_history; i++)
		if (before->history[i].promoted && before->history[i].timeline >= timeline)
			world->violation = "safety: a promotion takes a timeline number that is not above those in the history";
}

/* Keeps track of the position that the primary has told the cluster. */
static void
record_position(World *world, const PgraftHaCommand *command)
{
	if (command->kind == PGRAFT_HA_PROMOTED)
		world->recorded_lsn = command->as.promoted.fork_lsn;
	else if (command->kind == PGRAFT_HA_FORKED)
		world->recorded_lsn = command->as.forked.fork.lsn;
	else if (command->kind == PGRAFT_HA_POSITIONS)
		world->recorded_lsn = Max(world->recorded_lsn, command->as.positions.primary_lsn);
	else if (command->kind == PGRAFT_HA_MODE)
		world->recorded_lsn = Max(world->recorded_lsn, command->as.mode.primary_lsn);
	else if (command->kind == PGRAFT_HA_SYNC_END)
		world->recorded_lsn = Max(world->recorded_lsn, command->as.sync_end.primary_lsn);
	if (world->document.primary_lsn != world->recorded_lsn)
		world->violation = "truth: the document lacks the primary's position";
}

static void
trace_command(World *world, const PgraftHaCommand *command, const char *why)
{
	const PgraftHaDocument *document = &world->document;

	if (command->kind != PGRAFT_HA_POSITIONS)
		trace(world, "%s of %u: %.70s (epoch %d, primary %u, sync %d of 0x%x, next %d of 0x%x)",
			  pgraft_ha_command_name(command->kind), command->member,
			  command->kind == PGRAFT_HA_BEGIN_EPOCH ? command->as.begin_epoch.reason :
			  command->kind == PGRAFT_HA_SWITCHOVER_ABORT ? document->abort_reason : why,
			  (int) document->epoch, document->primary, document->sync.k, bits_of(&document->sync),
			  document->next_sync.k, bits_of(&document->next_sync));
}

void
check_command(World *world, const PgraftHaCommand *command)
{
	static PgraftHaDocument before;
	PgraftHaDocument *document = &world->document;
	const char *why = "";
	int			cause;

	if (command->kind == 0)
	{
		trace(world, "level %d", command->format_version);
		pgraft_ha_document_set_format_version(document, command->format_version);
		return;
	}
	memcpy(&before, document, sizeof(before));
	if (pgraft_ha_document_apply(document, command, &why) != PGRAFT_HA_DONE)
	{
		if (memcmp(&before, document, sizeof(before)) != 0)
			world->violation = "safety: a command without effect changes the document";
		return;
	}
	applied_commands[command->kind]++;
	check_malformed(world, &before, command);
	statistics[STAT_REPLACED_CHANGES] += command->kind == PGRAFT_HA_SYNC_BEGIN && before.next_sync.n > 0;
	trace_command(world, command, why);
	if (pgraft_ha_document_check(document) != NULL)
	{
		trace(world, "invalid document: %s", pgraft_ha_document_check(document));
		world->violation = "safety: the document breaks one of its invariants";
	}
	if (command->kind == PGRAFT_HA_REPORT &&
		command->incarnation != pgraft_ha_known_member(document, command->member)->incarnation)
		world->violation = "safety: the report of a removed member counts";
	if (command->kind == PGRAFT_HA_RESIGN)
		check_resignation(world, command);
	if (command->kind == PGRAFT_HA_PROMOTED)
		check_timeline(world, &before, command->as.promoted.timeline);
	if (command->kind == PGRAFT_HA_LOSS)
		check_exact_loss(world, &before, &command->as.loss);
	if (world->plan == PLAN_RESTORE && world->now >= world->warm_at)
		check_restore_command(world, &before, command);
	record_position(world, command);
	if (document->phase != before.phase || document->epoch != before.epoch)
		world->phase_since = world->now;
	if (document->phase == PGRAFT_HA_ASSIGNED && (before.phase != PGRAFT_HA_ASSIGNED ||
												  before.epoch != document->epoch))
		check_choice(world, &before, command);
	if (document->epoch == before.epoch || before.epoch == 0 || before.phase == PGRAFT_HA_FOLLOWING)
		return;
	cause = command->kind == PGRAFT_HA_BEGIN_EPOCH ? command->as.begin_epoch.cause : -1;
	if (command->kind == PGRAFT_HA_FORCE || command->kind == PGRAFT_HA_GO_BACK ||
		command->kind == PGRAFT_HA_UPGRADE ||
		cause == PGRAFT_HA_CAUSE_NONE || cause == PGRAFT_HA_CAUSE_REMOVED || cause == PGRAFT_HA_CAUSE_DEAD)
		world->overridden_epoch = before.epoch;
	check_pause(world, &before, command);
	check_epoch(world);
}

/* A delayed server counts, because it reports no delay here, like one in maintenance. */
bool
needs_standby(const World *world, const Server *primary)
{
	const PgraftHaDocument *document = &primary->worker.document;
	const PgraftHaMember *own = pgraft_ha_known_member(document, primary->id);
	int			others = 0;

	if (world->commit_alone || world->mode == PGRAFT_HA_ASYNC || world->wanted == 0 || own == NULL)
		return false;
	for (int i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		const struct raft_member *voter = raft_config_find(raft_get_config(primary->worker.raft), member->id);
		bool		has_standby_sites = (own->role_flags & PGRAFT_HA_STANDBY_SITES) != 0;

		if (member == own || voter == NULL ||
			((has_standby_sites || own->sites == PGRAFT_HA_SITES_SAME) &&
			 pgraft_ha_are_at_different_sites(member, own)))
			continue;
		others += voter->target_role == RAFT_VOTER ||
			(has_standby_sites && own->site[0] != '\0' && member->site[0] != '\0');
	}
	return others >= 2;
}

void
check_sync_proposal(World *world, const PgraftSyncInput *input, const PgraftHaCommand *command)
{
	const PgraftHaDocument *document = input->document;
	const PgraftHaSyncSet *awaited = document->next_sync.n > 0 ? &document->next_sync : &document->sync;

	if (command->kind != PGRAFT_HA_SYNC_BEGIN)
		return;
	if (world->keeps_set && (bits_of(awaited) & ~bits_of(&command->as.sync_begin.next)) != 0)
		world->violation = "calm: a short disturbance shrinks the sync set";
	if (world->mode != PGRAFT_HA_ASYNC && (input->keeps_standbys || world->mode == PGRAFT_HA_STRICT) &&
		command->as.sync_begin.next.k < Min(awaited->k, world->wanted))
		world->violation = "safety: commits are to wait for fewer standbys";
	if (document->sync.k > 0 && command->as.sync_begin.next.k == 0 &&
		needs_standby(world, server_of(world, document->primary)))
		world->violation = "safety: a primary with two standbys is to commit alone";
}

/* ----------------------------------------------------------------
 * WAL
 * ----------------------------------------------------------------
 */

/*
 * Returns whether a recorded primary of the server's present cluster has had all its WAL.  Choosing such WAL
 * brings back nothing that the takeover has given up, even if the server's return has not ended yet.
 */
static bool
has_only_kept_wal(const World *world, const Server *server)
{
	const PgraftHaDocument *document = &server->worker.document;

	for (int i = 0; i < document->n_history; i++)
	{
		Wal			all = wal_of_promotion(world, document->history[i].tag);

		if (document->history[i].promoted && world->cluster_of_branch[all.branch] == server->cluster &&
			contains_wal(world, all, server->data.wal))
			return true;
	}
	return false;
}

/*
 * Checks what the choice of a primary assumes of REPORT and DEMOTED: the member receives no more WAL, and
 * names all that it has confirmed.  An operator may accept less.
 */
void
check_report(World *world, const Server *server, const PgraftHaCommand *command)
{
	const PgraftHaDocument *document = &server->worker.document;
	const PgraftHaWalEnd *wal = command->kind == PGRAFT_HA_REPORT ? &command->as.report.wal :
		&command->as.demoted.wal;

	if (server->postgres.open_epoch != 0 || server->postgres.receives)
		world->violation = "safety: a member reports before it is sealed";
	if (server->postgres.has_end_record && wal->lsn > server->data.wal.lsn)
		world->violation = "calm: a member confirms its own end-of-recovery record, and will take that for lost WAL";
	if (document->force_target == server->id)
		return;
	if (server->returning.has_returned && !has_only_kept_wal(world, server))
		world->violation = "safety: a member reports WAL from before a takeover";
	if (wal->lsn < complete_wal(server).lsn || server->data.overwritten)
		world->violation = "safety: a member reports less WAL than it has confirmed or needs";
	if (wal->epoch == 0 && pgraft_ha_epoch_of_clone(document, wal->timeline) == 0 &&
		server->data.wal.branch != 0 &&
		document->epoch <= PGRAFT_HA_HISTORY)
		world->violation = "safety: WAL of an unknown epoch is reported as the oldest";
}

/* A server that is promoted for an outdated epoch, or with damaged WAL, gets no lease. */
void
check_promotion(World *world, const Server *server)
{
	if (!is_in_winner(world, server) || server->data.wal_state.epoch != world->document.epoch)
		return;
	if (world->document.force_target == server->id)
		accept_forced_loss(world, readable_wal(world, server));
	if (!contains_wal(world, server->data.wal, world->acknowledged))
		world->violation = "safety: the new primary lacks an acknowledged commit";
}

/* The WAL and the data files of a server that follows have nothing that the promotion lacks. */
void
check_following(World *world, const Server *server, const PgraftHaEpoch *promotion)
{
	if (!contains_wal(world, wal_of_promotion(world, promotion->tag), complete_wal(server)))
		world->violation = "safety: a member follows with diverged WAL";
	if (world->branches[wal_of_promotion(world, promotion->tag).branch].is_upgraded !=
		world->branches[server->data.wal.branch].is_upgraded)
		world->violation = "safety: a member follows a primary that has another database";
	if (server->postgres.promoted_at != 0)
		world->violation = "safety: a member follows while it is being promoted";
	if (suffers(world, server, FAULT_DAMAGE) || server->data.overwritten)
		world->violation = "safety: a member follows although it has lost WAL";
}

/* pg_rewind compares timelines by their numbers, and reads the WAL behind the fork. */
void
check_rewind(World *world, const Server *server, const Server *source)
{
	int			own = server->data.wal.branch;

	for (int branch = source->data.wal.branch; branch != 0 &&
		 branch != own; branch = world->branches[branch].parent)
		if (world->branches[branch].timeline == world->branches[own].timeline &&
			source->data.wal.branch == branch)
			world->violation = "safety: pg_rewind takes two timelines for one";
	if (server->data.overwritten)
		world->violation = "safety: a member that has lost WAL is rewound";
}

/* A commit is on a present standby if the sets have one, and in mode strict on as many as they say. */
static void
check_copies(World *world, const Server *primary, Wal commit)
{
	const PgraftHaDocument *document = &primary->worker.document;
	int			k = document->next_sync.n > 0 ? document->next_sync.k : document->sync.k;
	int			copies = 0;

	/* the previous set is in force until "pgraft ha" acts on the document */
	if (primary->executor.seen_changes != document->changes ||
		!primary->executor.input.loaded ||
		document->epoch != primary->data.wal_state.epoch || document->epoch != world->document.epoch)
		return;
	for (int i = 0; i < document->n_members; i++)
	{
		const Server *member = server_of(world, document->members[i].id);

		/* its confirmation may be from just before its rollback */
		copies += contains_wal(world, complete_wal(member), commit) || member->was_rolled_back;
	}
	if (k > 0 && copies <= (document->mode == PGRAFT_HA_STRICT ? k : 1))
		world->violation = "safety: a removed member counts for a commit";
}

void
check_commit(World *world, const Server *primary, uint64 lsn)
{
	uint64		epoch = primary->data.wal_state.epoch;
	Wal			commit = wal_up_to(world, primary->data.wal, lsn);

	statistics[STAT_COMMITS]++;
	check_copies(world, primary, commit);
	if (primary->worker.document.order.state == PGRAFT_ORDER_STANDS)
		world->violation = "safety: a primary acknowledges a commit although it knows of an order";
	if (epoch < world->void_below)
		return;
	if (epoch < world->chosen_epoch && !contains_wal(world, world->chosen, commit))
		world->violation = "safety: an old primary acknowledges a commit that the new one lacks";
	if (epoch < world->acknowledged_epoch)
		return;
	if (!contains_wal(world, primary->data.wal, world->acknowledged))
		world->violation = "safety: a primary serves without an acknowledged commit";
	world->committed_at = world->now;
	world->acknowledged_epoch = epoch;
	world->acknowledged = commit;
}

/* Returns whether any reports that suffice for the set include one with every acknowledged commit. */
static bool
protects_commits(World *world, const PgraftHaSyncSet *set)
{
	int			lack = 0;

	for (int i = 0; i < set->n; i++)
	{
		const Server *server = set->members[i] <= MAX_SERVERS ? server_of(world, set->members[i]) : NULL;

		lack += server != NULL && !contains_wal(world, server->data.wal, world->acknowledged) &&
			can_report(world, server);
	}
	return lack < set->n - set->k;
}

/* An operator or a refused connection ends an epoch at once, and then the successor waits for the lease. */
void
check_safety(World *world)
{
	int			leases = 0;

	foreach_server(server, world)
	{
		if (!is_in_winner(world, server) || !has_lease(world, server))
			continue;
		leases++;
		if (promoted_epoch(server) < world->document.primary_epoch)
			world->violation = "safety: a promotion is recorded before the old primary's lease has ended";
		else if (promoted_epoch(server) < world->document.epoch &&
				 promoted_epoch(server) > world->overridden_epoch)
			world->violation = "safety: an epoch has begun before the old primary's lease has ended";
	}
	if (leases > 1)
		world->violation = "safety: two servers have a lease";
	if (world->acknowledged.lsn > 0 && !world->has_old_disks &&
		!protects_commits(world, &world->document.sync) &&
		!protects_commits(world, &world->document.next_sync))
		world->violation = "safety: a failover could miss an acknowledged commit";
}
