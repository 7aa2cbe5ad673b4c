/*-------------------------------------------------------------------------
 *
 * ha_sim_relays.c
 *	  The relays of a standby site: position reports, cascaded streams, their faults and their checks.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define REPLACED_MS 4500		/* until WAL flows again after a relay's loss */
#define RETURNED_MS 8000		/* the same, if only the primary can send it */
#define CASCADED_MS 5000		/* until a calm site has one stream */

/* ----------------------------------------------------------------
 * The hosts
 * ----------------------------------------------------------------
 */

/* Sends a position report if one is due, as src/worker/position_report.c does. */
static void
report_position(World *world, Server *server)
{
	const PgraftHaDocument *document = &server->worker.document;
	const PgraftHaMember *me = pgraft_ha_known_member(document, server->id);
	const PgraftHaMember *primary = pgraft_ha_known_member(document, document->primary);
	Postgres   *postgres = &server->postgres;
	PgraftPositionReport report = {0};

	if (me == NULL || primary == NULL || !pgraft_ha_are_at_different_sites(me, primary) ||
		suffers(world, server, FAULT_WORKER))
		return;
	report.wal_epoch = server->data.wal_state.epoch;
	report.flushed_lsn = server->data.wal.lsn;
	report.replayed_lsn = postgres->replayed_lsn;
	report.streams = postgres->receives && postgres->open_epoch == document->epoch;
	report.relay = postgres->relay;
	report.replay_paused = suffers(world, server, FAULT_REPLAY);
	if (server->clock < postgres->next_report && report.streams == postgres->last_report.streams &&
		report.wal_epoch == postgres->last_report.wal_epoch)
		return;
	if (server->data.wal.branch == server_of(world, primary->id)->data.wal.branch)
		server->reported_branch = server->data.wal.branch;
	postgres->last_report = report;
	postgres->next_report = server->clock + PGRAFT_POSITION_REPORT_MS;
	send_packet(world, server, primary->id, PACKET_POSITION_REPORT)->as.position_report = report;
}

/* Passes WAL from a relay to a cascaded member, which accepts it only on the open epoch's timeline. */
static void
pass_wal_on(World *world, Server *relay, Server *standby)
{
	Postgres   *postgres = &standby->postgres;

	if (world->branches[relay->data.wal.branch].timeline != postgres->open_promotion.timeline ||
		suffers(world, relay, FAULT_DAMAGE) || disk_hangs(world, relay))
		return;
	if (standby->refused_until > world->now)
	{
		postgres->receives = false;
		postgres->refusals++;
	}
	else if (!postgres->receives)
		connect_standby(world, relay, standby);
	else if (can_receive(world, relay, standby) && standby->data.wal.lsn < relay->data.wal.lsn &&
			 (!suffers(world, standby, FAULT_SLOW) || world->now - postgres->flushed_at >= SLOW_FLUSH_MS))
	{
		receive_wal(world, relay, standby);
		if (world->branches[relay->data.wal.branch].tag != postgres->open_promotion.tag)
			world->violation = "safety: a member takes WAL of another epoch from a relay";
	}
}

void
run_relay(World *world, Server *server)
{
	report_position(world, server);
	foreach_server(standby, world)
	{
		if (standby->postgres.relay == server->id && standby->postgres.open_epoch != 0)
			pass_wal_on(world, server, standby);
	}
}

/*
 * Returns whether the relay has reached the primary's branch.  It may have left that since its last report,
 * as by a manual promotion.  No primary can know that, so the walreceiver must refuse such a relay, which
 * pass_wal_on() checks.
 */
static bool
has_passed_fork(const Server *relay, const Server *primary)
{
	return relay->data.wal.branch == primary->data.wal.branch ||
		relay->reported_branch == primary->data.wal.branch;
}

/* Checks a command UPSTREAM that the primary is about to propose. */
static void
check_upstream(World *world, const Server *primary, const PgraftHaCommand *command)
{
	PgraftHaDocument document = primary->worker.document;
	uint32		id = command->as.upstream.relay;
	const Server *relay = id != 0 ? server_of(world, id) : NULL;
	Server	   *member = server_of(world, command->member);
	bool		has_returned = member->returned_epoch == document.epoch;
	const char *why;

	trace(world, "server %u: member %u is to stream from %u", primary->id, member->id, id);
	if (pgraft_ha_document_apply(&document, command, &why) != PGRAFT_HA_DONE)
		world->violation = "calm: the primary proposes an upstream that the document refuses";
	if (relay == NULL)
	{
		if (world->plan == PLAN_SITES && member->faulty_epoch != document.epoch)
			world->violation = "calm: a healthy member returns to the primary";
		if (world->plan == PLAN_SITES && has_returned && world->now < member->returned_at + 3 * SETTLE_MS)
			world->violation = "calm: a member keeps changing between the primary and its relay";
		member->returned_at = world->now;
		member->returned_epoch = document.epoch;
	}
	else if (!has_passed_fork(relay, primary) && world->document.epoch == document.epoch)
		world->violation = "safety: a relay may have WAL from behind the fork";
	else if (relay->site != member->site || relay->site == primary->site)
		world->violation = "truth: a relay is at the wrong site";

	/*
	 * a member that is slow to replay gets its first relay long after the
	 * fork
	 */
	if (relay != NULL && member->cascaded_epoch != document.epoch)
	{
		member->cascaded_epoch = document.epoch;
		member->cascaded_at = world->now;
	}

	/* the end of a probation interrupts a stream, long after the fault */
	for (int i = 0; i < document.n_members && relay != NULL; i++)
		if (primary->executor.relays.standbys[i].probation != 0)
			world->faults_changed = world->now;
}

bool
watch_relays(World *world, Server *primary, PgraftHaCommand *command)
{
	const PgraftHaDocument *document = &primary->worker.document;
	PgraftRelayInput input = {.now = primary->clock, .document = document};

	input.silence_timeout = PGRAFT_DEFAULT_SILENCE_TIMEOUT_MS;
	input.flushed = primary->data.wal.lsn;
	for (int i = 0; i < document->n_members; i++)
	{
		input.links[i].confirmed = primary->postgres.senders[document->members[i].id - 1].flushed_lsn;
		input.links[i].has_sender = input.links[i].confirmed != 0;
		input.links[i].report = primary->worker.position_reports[document->members[i].id - 1];
	}
	if (!pgraft_relay_step(&primary->executor.relays, &input, command))
		return false;
	if (command->kind == PGRAFT_HA_UPSTREAM)
		check_upstream(world, primary, command);
	return true;
}

/* ----------------------------------------------------------------
 * PLAN_SITES
 * ----------------------------------------------------------------
 */

void
disturb_relay(World *world)
{
	static const Fault faults[] = {FAULT_CRASH, FAULT_PAUSE, FAULT_RECEIVER, FAULT_CUT, FAULT_WAL};
	Server	   *cascaded = NULL;

	foreach_server(server, world)
	{
		if (pgraft_ha_relay_of(&world->document, server->id) != 0 && (cascaded == NULL || one_in(world, 2)))
			cascaded = server;
	}
	if (cascaded == NULL)
		return;
	world->outcome.deadline += 2 * RETURNED_MS;
	if (one_in(world, 3))
	{
		trace(world, "the relay lacks WAL that server %u needs", cascaded->id);
		cascaded->refused_until = world->outcome.deadline;
	}
	else
	{
		Fault		fault = faults[draw(world, 0, lengthof(faults) - 1)];

		begin_fault(world, one_in(world, 4) ? cascaded :
					server_of(world, pgraft_ha_relay_of(&world->document, cascaded->id)), fault, NEVER);
	}
}

static bool
has_fault(const World *world, const Server *server)
{
	for (Fault fault = 0; fault < N_FAULTS; fault++)
		if (suffers(world, server, fault))
			return true;
	return false;
}

/* Checks that a member of the standby site gets WAL unless it has a fault, and that its state says so. */
static void
check_stream(World *world, Server *server, const PgraftHaMember *member)
{
	raft_time	since = Max(server->postgres.flushed_at, Max(world->faults_changed, world->phase_since));

	if (!has_fault(world, server) &&
		world->now > since + (server->faulty_epoch == world->document.epoch ? RETURNED_MS : REPLACED_MS))
		world->violation = "progress: a healthy member of the standby site gets no WAL";
	if (member->upstream != 0 && member->state == PGRAFT_HA_MEMBER_STREAMING &&
		world->now > since + REPLACED_MS)
		world->violation = "truth: a cascaded member without WAL is called streaming";
	if (server->refused_until > world->now && server->executor.input.role == PGRAFT_HA_ROLE_REWIND)
		world->violation = "calm: a member is cloned for WAL that only its relay lacks";
}

/* A member that has had a fault in this epoch may be passed over, so less is expected of it. */
void
check_relays(World *world)
{
	const PgraftHaDocument *document = &world->document;
	const Server *primary = serving_primary(world);
	bool		is_calm = true;
	int			streams = 0;

	if (primary == NULL || document->phase != PGRAFT_HA_STEADY)
		return;
	foreach_server(server, world)
	{
		const PgraftHaMember *member = pgraft_ha_known_member(document, server->id);

		if (member == NULL || server->site == primary->site)
			continue;
		if (has_fault(world, server) || server->refused_until > world->now)
			server->faulty_epoch = document->epoch;
		is_calm &= !has_fault(world, server);
		check_stream(world, server, member);
		streams += server->faulty_epoch != document->epoch && !member->delayed && member->upstream == 0 &&
			!pgraft_ha_is_in_sync_set(document, server->id) &&
			server->executor.input.role != PGRAFT_HA_ROLE_REWIND;
	}
	world->crowded_for = is_calm && streams > 1 ? world->crowded_for + TICK_MS : 0;
	if (world->crowded_for > CASCADED_MS)
		world->violation = "progress: WAL crosses the link more than once";
}
