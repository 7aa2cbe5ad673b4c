/*-------------------------------------------------------------------------
 *
 * health_message.c
 *	  Health messages, in which members exchange the state of their servers outside the log.
 *
 * A member that suspects a problem is alarmed, and sends health messages.  A member that hears an
 * alarmed one sends them too, but does not pass the alarm on.  So a healthy cluster sends none.
 *
 * The format follows, with integers as in fields.h.  A newer release may append fields.
 *
 *	1	alarmed, 0 or 1			1	fault
 *	4	faulty_for				4	primary_heard_ago
 *	4	worked_ago
 *	8	wal_epoch				8	wal_lsn
 *	1	number of ports, then for each:
 *		4	member				4	missed_for
 *	1	starts_sessions
 *	the candidacy:
 *		1	kind				1	is_upstream
 *		1	is_delayed			4	priority
 *		8	wal_epoch			8	lsn
 *		8	missing_bytes		8	last_commit
 *	4	promotion_idle_for
 *	8	ended_lease
 *	1	asks_for_wal and 1 shuts_down, from release 1.7 on
 *
 * The message ends early if the remaining ones of these optional fields are 0.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/health_message.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/fields.h"

#include "internal.h"

#define ASKS_MS 3000			/* a walreceiver retries more often */

static bool suspects_problem(const Step *step);
static bool hears_alarm(const Step *step);
static void fill_health_message(const Step *step, PgraftHealthMessage *health_message);
static bool has_urgent_change(const PgraftHealthMessage *health_message, const PgraftHealthMessage *sent);
static uint32 age_of(const Step *step, raft_time moment);
static raft_time moment_of(raft_time now, uint32 ago);
static unsigned char *put_candidacy(unsigned char *out, const PgraftCandidacy *candidacy);
static void take_extensions(Reader reader, PgraftHealthMessage *health_message);

void
pgraft_policy_send_health_message(Step *step)
{
	PgraftPolicy *policy = step->policy;
	PgraftPolicyActions *out = step->out;

	policy->primary_alive = Max(policy->primary_alive, step->in->server.primary_heard);
	out->health_message.alarmed = suspects_problem(step);
	out->alarmed = out->health_message.alarmed || hears_alarm(step);
	policy->is_alarmed = out->alarmed;
	if (!out->alarmed)
		return;
	fill_health_message(step, &out->health_message);
	if (!has_urgent_change(&out->health_message, &policy->sent) &&
		!pgraft_policy_is_due(step, policy->sent_at + HEALTH_MESSAGE_MS))
		return;
	out->sends_health_message = true;
	out->pads_health_message = pgraft_policy_tests_large_packets(step);
	policy->sent = out->health_message;
	policy->sent_at = step->now;
	(void) pgraft_policy_is_due(step, step->now + HEALTH_MESSAGE_MS);
}

/*
 * Returns whether this member has its own reason to be alarmed: there is no primary, it has a
 * fault, its standbys are late, a port probe fails, or the leader is silent (on the leader: the
 * primary).  In a standby cluster the relay takes the place of the primary.  A task alarms too,
 * because a follower otherwise does not hear which members are alive.  So does a repair without room.
 */
static bool
suspects_problem(const Step *step)
{
	const PgraftPolicyInput *in = step->in;
	raft_time	contact = step->status.leader_contact;
	struct raft_peer_status primary;
	int			i;

	if (in->server.task.id != 0 && step->out->stop.answer != PGRAFT_STOP_CANCELLED)
		return true;
	if (step->document->phase == PGRAFT_HA_NONE)
		return false;
	if ((!pgraft_policy_has_primary(step) && step->document->relay == 0) ||
		step->observed.cause != PGRAFT_HA_CAUSE_NONE ||
		in->server.standbys_late || step->policy->leading.without_room != 0)
		return true;
	for (i = 0; in->server.managed && i < in->n_peers; i++)
	{
		if (in->peers[i].up && in->peers[i].port_missed_since != 0)
			return true;
	}
	if (raft_peer_status(in->raft, pgraft_ha_root_member(step->document), &primary) == RAFT_OK)
		contact = primary.last_contact;
	return step->now > contact + in->election_timeout / 2;
}

/* Returns whether any member's recent health message is alarmed. */
static bool
hears_alarm(const Step *step)
{
	const PgraftPolicyHeard *heard = step->policy->heard;
	int			i;

	for (i = 0; i < RAFT_MAX_MEMBERS && heard[i].from != 0; i++)
	{
		if (heard[i].health_message.alarmed && pgraft_policy_is_fresh(step, &heard[i]))
			return true;
	}
	return false;
}

/* Fills a health message with this member's observations. */
static void
fill_health_message(const Step *step, PgraftHealthMessage *health_message)
{
	const PgraftPolicyInput *in = step->in;
	int			i;

	health_message->fault = step->observed.cause;
	health_message->faulty_for = age_of(step, step->now - step->observed.lasted);
	health_message->primary_heard_ago = age_of(step, in->server.primary_heard);
	health_message->worked_ago = age_of(step, step->policy->worked_at);
	health_message->wal_epoch = in->server.wal_epoch;
	health_message->wal_lsn = in->server.wal_lsn;
	health_message->starts_sessions = in->server.session_started_at != 0 &&
		step->now < in->server.session_started_at + pgraft_policy_stall_timeout(step);
	health_message->asks_for_wal = age_of(step, in->server.wal_asked_at) < ASKS_MS;
	pgraft_policy_fill_candidacy(step, &health_message->candidacy);
	if (in->server.promotion_moved_at != 0)
		health_message->promotion_idle_for = Max(age_of(step, in->server.promotion_moved_at), 1);
	for (i = 0; i < in->n_peers; i++)
	{
		const PgraftPolicyPeer *peer = &in->peers[i];
		PgraftHealthMessagePort *port = &health_message->ports[health_message->n_ports];

		if (!peer->port_tried)
			continue;
		port->member = peer->id;
		port->missed_for = peer->port_missed_since == 0 ? 0 : Max(age_of(step, peer->port_missed_since), 1);
		health_message->n_ports++;
	}
}

/*
 * Returns whether the fault or a probe result has changed, or a lease has ended, so that the message must be
 * sent at once.
 */
static bool
has_urgent_change(const PgraftHealthMessage *health_message, const PgraftHealthMessage *sent)
{
	int			i;

	if (health_message->fault != sent->fault || health_message->n_ports != sent->n_ports ||
		health_message->ended_lease > sent->ended_lease)
		return true;
	for (i = 0; i < health_message->n_ports; i++)
	{
		if ((health_message->ports[i].missed_for == 0) != (sent->ports[i].missed_for == 0))
			return true;
	}
	return false;
}

/* Converts a local time to an age in milliseconds.  Returns PGRAFT_HEALTH_MESSAGE_NEVER for 0. */
static uint32
age_of(const Step *step, raft_time moment)
{
	raft_time	age = step->now - Min(step->now, moment);

	return moment == 0 ? PGRAFT_HEALTH_MESSAGE_NEVER : (uint32) Min(age, PGRAFT_HEALTH_MESSAGE_NEVER);
}

/*
 * Converts an age from a message to a local time.  Returns 0 for "never", or for an age beyond the
 * clock.
 */
static raft_time
moment_of(raft_time now, uint32 ago)
{
	return ago == PGRAFT_HEALTH_MESSAGE_NEVER || ago >= now ? 0 : now - ago;
}

void
pgraft_policy_hear(PgraftPolicy *policy, raft_id from, const PgraftHealthMessage *health_message,
				   raft_time now)
{
	PgraftPolicyHeard *slot = &policy->heard[0];
	int			i;

	for (i = 0; i < RAFT_MAX_MEMBERS && slot->from != from; i++)
	{
		if (policy->heard[i].from == from || policy->heard[i].at < slot->at)
			slot = &policy->heard[i];
	}
	if (slot->from != from)
		slot->fault_heard_at = 0;
	slot->from = from;
	slot->at = now;
	slot->health_message = *health_message;
	if (health_message->fault != PGRAFT_HA_CAUSE_NONE)
		slot->fault_heard_at = now;
	policy->primary_alive = Max(policy->primary_alive, moment_of(now, health_message->primary_heard_ago));

	/*
	 * while there is no primary, a newer time can only come from a member
	 * that does not know yet
	 */
	if (!policy->is_vacant || policy->worked_at == 0)
		policy->worked_at = Max(policy->worked_at, moment_of(now, health_message->worked_ago));
}

size_t
pgraft_health_message_encode(const PgraftHealthMessage *health_message, unsigned char *buffer)
{
	bool		has_flags = health_message->asks_for_wal || health_message->shuts_down;
	bool		has_lease_field = health_message->ended_lease != 0 || has_flags;
	unsigned char *out = buffer;
	int			i;

	out = put_u8(out, health_message->alarmed ? 1 : 0);
	out = put_u8(out, (unsigned int) health_message->fault);
	out = put_u32(out, health_message->faulty_for);
	out = put_u32(out, health_message->primary_heard_ago);
	out = put_u32(out, health_message->worked_ago);
	out = put_u64(out, health_message->wal_epoch);
	out = put_u64(out, health_message->wal_lsn);
	out = put_u8(out, (unsigned int) health_message->n_ports);
	for (i = 0; i < health_message->n_ports; i++)
	{
		out = put_u32(out, health_message->ports[i].member);
		out = put_u32(out, health_message->ports[i].missed_for);
	}
	if (health_message->candidacy.kind != PGRAFT_ADVICE_UNKNOWN || has_lease_field)
	{
		out = put_candidacy(put_u8(out, health_message->starts_sessions), &health_message->candidacy);
		if (health_message->promotion_idle_for != 0 || has_lease_field)
			out = put_u32(out, health_message->promotion_idle_for);
		if (has_lease_field)
			out = put_u64(out, health_message->ended_lease);
		if (has_flags)
			out = put_u8(out, health_message->asks_for_wal);
		if (health_message->shuts_down)
			out = put_u8(out, 1);
	}
	else if (health_message->starts_sessions)
		out = put_u8(out, 1);
	return (size_t) (out - buffer);
}

static unsigned char *
put_candidacy(unsigned char *out, const PgraftCandidacy *candidacy)
{
	out = put_u8(out, (unsigned int) candidacy->kind);
	out = put_u8(out, candidacy->is_upstream);
	out = put_u8(out, candidacy->data.is_delayed);
	out = put_u32(out, (uint32) candidacy->data.priority);
	out = put_u64(out, candidacy->data.wal_epoch);
	out = put_u64(out, candidacy->data.lsn);
	out = put_u64(out, candidacy->missing_bytes);
	return put_u64(out, (uint64) candidacy->last_commit);
}

/*
 * Reads the optional fields that follow the next byte.  Those that are absent remain zeros.  So does a
 * candidacy of a newer kind, with all that follows it.
 */
static void
take_extensions(Reader reader, PgraftHealthMessage *health_message)
{
	PgraftCandidacy *candidacy = &health_message->candidacy;

	(void) take_u8(&reader, 1);
	candidacy->kind = (int) take_u8(&reader, PGRAFT_ADVICE_RECOVER);
	candidacy->is_upstream = take_u8(&reader, 1) != 0;
	candidacy->data.is_delayed = take_u8(&reader, 1) != 0;
	candidacy->data.priority = (int) take_u32(&reader);
	candidacy->data.wal_epoch = take_u64(&reader);
	candidacy->data.lsn = take_u64(&reader);
	candidacy->missing_bytes = take_u64(&reader);
	candidacy->last_commit = (int64) take_u64(&reader);
	if (!reader.good)
		memset(candidacy, 0, sizeof(*candidacy));
	else if (reader.left >= 4)
	{
		health_message->promotion_idle_for = take_u32(&reader);
		if (reader.left < 8)
			return;
		health_message->ended_lease = take_u64(&reader);
		health_message->asks_for_wal = reader.left > 0 && take_u8(&reader, 0xFF) == 1;
		health_message->shuts_down = reader.left > 0 && take_u8(&reader, 0xFF) == 1;
	}
}

bool
pgraft_health_message_decode(PgraftHealthMessage *health_message, const unsigned char *data, size_t length)
{
	Reader		reader = begin_reading(data, length);
	int			i;

	memset(health_message, 0, sizeof(*health_message));
	health_message->alarmed = take_u8(&reader, 1) != 0;
	health_message->fault = (int) take_u8(&reader, PGRAFT_HA_LAST_CAUSE);
	health_message->faulty_for = take_u32(&reader);
	health_message->primary_heard_ago = take_u32(&reader);
	health_message->worked_ago = take_u32(&reader);
	health_message->wal_epoch = take_u64(&reader);
	health_message->wal_lsn = take_u64(&reader);
	health_message->n_ports = (int) take_u8(&reader, PGRAFT_HA_MAX_MEMBERS);
	for (i = 0; i < health_message->n_ports; i++)
	{
		health_message->ports[i].member = take_u32(&reader);
		health_message->ports[i].missed_for = take_u32(&reader);
	}
	take_extensions(reader, health_message);
	health_message->starts_sessions = reader.left > 0 && take_u8(&reader, 0xFF) == 1;
	return reader.good && (health_message->fault == PGRAFT_HA_CAUSE_NONE ||
						   pgraft_ha_is_fault(health_message->fault));
}
