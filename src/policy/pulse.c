/*-------------------------------------------------------------------------
 *
 * pulse.c
 *	  Pulses: what members tell each other of their servers, outside the log.
 *
 * A member that has a worry is alarmed, and sends pulses.  Whoever hears an alarmed member sends
 * pulses, too, but does not pass the alarm on.  So a healthy cluster sends none.
 *
 * Bytes, with integers as in fields.h.  A newer release may add more.
 *
 *	1	alarmed, 0 or 1			1	fault
 *	4	faulty_for				4	primary_heard_ago
 *	4	worked_ago
 *	8	wal_epoch				8	wal_lsn
 *	1	number of ports, then for each:
 *		4	member				4	missed_for
 *	1	starts_sessions, if it is 1.  Release 1.2 ends before this byte, which then counts as 0.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/pulse.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/fields.h"

#include "internal.h"

static bool has_worry(const Step *step);
static bool hears_alarm(const Step *step);
static void fill_pulse(const Step *step, PgraftPulse *pulse);
static bool has_news(const PgraftPulse *pulse, const PgraftPulse *sent);
static uint32 age_of(const Step *step, raft_time moment);
static raft_time moment_of(raft_time now, uint32 ago);

void
pgraft_policy_pulse(Step *step)
{
	PgraftPolicy *policy = step->policy;
	PgraftPolicyActions *out = step->out;

	policy->primary_alive = Max(policy->primary_alive, step->in->server.primary_heard);
	out->pulse.alarmed = has_worry(step);
	out->alarmed = out->pulse.alarmed || hears_alarm(step);
	if (!out->alarmed)
		return;
	fill_pulse(step, &out->pulse);
	if (!has_news(&out->pulse, &policy->sent) && !pgraft_policy_is_due(step, policy->sent_at + PULSE_MS))
		return;
	out->sends_pulse = true;
	policy->sent = out->pulse;
	policy->sent_at = step->now;
	(void) pgraft_policy_is_due(step, step->now + PULSE_MS);
}

static bool
has_worry(const Step *step)
{
	const PgraftPolicyInput *in = step->in;
	raft_time	contact = step->status.leader_contact;
	struct raft_peer_status primary;
	int			i;

	if (step->document->phase == PGRAFT_HA_NONE)
		return false;
	if (!pgraft_policy_has_primary(step) || step->observed.cause != PGRAFT_HA_CAUSE_NONE ||
		in->server.standbys_late)
		return true;
	for (i = 0; in->server.managed && i < in->n_peers; i++)
	{
		if (in->peers[i].up && in->peers[i].port_missed_since != 0)
			return true;
	}
	if (raft_peer_status(in->raft, step->document->primary, &primary) == RAFT_OK)
		contact = primary.last_contact;
	return step->now > contact + in->election_timeout / 2;
}

static bool
hears_alarm(const Step *step)
{
	const PgraftPolicyHeard *heard = step->policy->heard;
	int			i;

	for (i = 0; i < RAFT_MAX_MEMBERS && heard[i].from != 0; i++)
	{
		if (heard[i].pulse.alarmed && pgraft_policy_is_fresh(step, &heard[i]))
			return true;
	}
	return false;
}

static void
fill_pulse(const Step *step, PgraftPulse *pulse)
{
	const PgraftPolicyInput *in = step->in;
	int			i;

	pulse->fault = step->observed.cause;
	pulse->faulty_for = age_of(step, step->now - step->observed.lasted);
	pulse->primary_heard_ago = age_of(step, in->server.primary_heard);
	pulse->worked_ago = age_of(step, step->policy->worked_at);
	pulse->wal_epoch = in->server.wal_epoch;
	pulse->wal_lsn = in->server.wal_lsn;
	pulse->starts_sessions = in->server.session_started_at != 0 &&
		step->now < in->server.session_started_at + pgraft_policy_stall_timeout(step);
	for (i = 0; i < in->n_peers; i++)
	{
		const PgraftPolicyPeer *peer = &in->peers[i];
		PgraftPulsePort *port = &pulse->ports[pulse->n_ports];

		if (!peer->port_tried)
			continue;
		port->member = peer->id;
		port->missed_for = peer->port_missed_since == 0 ? 0 : Max(age_of(step, peer->port_missed_since), 1);
		pulse->n_ports++;
	}
}

/* Whether the pulse says what must not wait for the next regular one. */
static bool
has_news(const PgraftPulse *pulse, const PgraftPulse *sent)
{
	int			i;

	if (pulse->fault != sent->fault || pulse->n_ports != sent->n_ports)
		return true;
	for (i = 0; i < pulse->n_ports; i++)
	{
		if ((pulse->ports[i].missed_for == 0) != (sent->ports[i].missed_for == 0))
			return true;
	}
	return false;
}

static uint32
age_of(const Step *step, raft_time moment)
{
	raft_time	age = step->now - Min(step->now, moment);

	return moment == 0 ? PGRAFT_PULSE_NEVER : (uint32) Min(age, PGRAFT_PULSE_NEVER);
}

static raft_time
moment_of(raft_time now, uint32 ago)
{
	return ago == PGRAFT_PULSE_NEVER || ago >= now ? 0 : now - ago;
}

/* When all places are taken, the member that was heard longest ago gives way. */
void
pgraft_policy_hear(PgraftPolicy *policy, raft_id from, const PgraftPulse *pulse, raft_time now)
{
	PgraftPolicyHeard *place = &policy->heard[0];
	int			i;

	for (i = 0; i < RAFT_MAX_MEMBERS && place->from != from; i++)
	{
		if (policy->heard[i].from == from || policy->heard[i].at < place->at)
			place = &policy->heard[i];
	}
	if (place->from != from)
		place->fault_heard_at = 0;
	place->from = from;
	place->at = now;
	place->pulse = *pulse;
	if (pulse->fault != PGRAFT_HA_CAUSE_NONE)
		place->fault_heard_at = now;
	policy->primary_alive = Max(policy->primary_alive, moment_of(now, pulse->primary_heard_ago));

	/*
	 * during a vacancy a newer time comes from a member that has not heard of
	 * it
	 */
	if (!policy->is_vacant || policy->worked_at == 0)
		policy->worked_at = Max(policy->worked_at, moment_of(now, pulse->worked_ago));
}

size_t
pgraft_pulse_encode(const PgraftPulse *pulse, unsigned char *buffer)
{
	unsigned char *out = buffer;
	int			i;

	out = put_u8(out, pulse->alarmed ? 1 : 0);
	out = put_u8(out, (unsigned int) pulse->fault);
	out = put_u32(out, pulse->faulty_for);
	out = put_u32(out, pulse->primary_heard_ago);
	out = put_u32(out, pulse->worked_ago);
	out = put_u64(out, pulse->wal_epoch);
	out = put_u64(out, pulse->wal_lsn);
	out = put_u8(out, (unsigned int) pulse->n_ports);
	for (i = 0; i < pulse->n_ports; i++)
	{
		out = put_u32(out, pulse->ports[i].member);
		out = put_u32(out, pulse->ports[i].missed_for);
	}
	if (pulse->starts_sessions)
		out = put_u8(out, 1);
	return (size_t) (out - buffer);
}

bool
pgraft_pulse_decode(PgraftPulse *pulse, const unsigned char *data, size_t length)
{
	Reader		reader = begin_reading(data, length);
	int			i;

	memset(pulse, 0, sizeof(*pulse));
	pulse->alarmed = take_u8(&reader, 1) != 0;
	pulse->fault = (int) take_u8(&reader, PGRAFT_HA_LAST_CAUSE);
	pulse->faulty_for = take_u32(&reader);
	pulse->primary_heard_ago = take_u32(&reader);
	pulse->worked_ago = take_u32(&reader);
	pulse->wal_epoch = take_u64(&reader);
	pulse->wal_lsn = take_u64(&reader);
	pulse->n_ports = (int) take_u8(&reader, PGRAFT_HA_MAX_MEMBERS);
	for (i = 0; i < pulse->n_ports; i++)
	{
		pulse->ports[i].member = take_u32(&reader);
		pulse->ports[i].missed_for = take_u32(&reader);
	}
	pulse->starts_sessions = reader.left > 0 && take_u8(&reader, 0xFF) == 1;
	return reader.good && (pulse->fault == PGRAFT_HA_CAUSE_NONE || pgraft_ha_is_fault(pulse->fault));
}
