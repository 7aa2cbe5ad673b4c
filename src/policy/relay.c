/*-------------------------------------------------------------------------
 *
 * relay.c
 *	  Decides which member of each standby site is its relay, and which members stream from it.
 *
 * Each epoch begins with all members streaming from the primary.  Once two members of a standby
 * site report WAL of that epoch, the one with more WAL becomes the relay of the other.  So the relay has
 * passed the fork, and has no WAL that the primary lacks.
 *
 * A relay acknowledges nothing for others, so it is replaced by one command and without an epoch.
 * That happens when it is starved: it is not connected, or it lacks WAL and gets none.  A cascaded
 * member that is starved for longer returns to the primary.  Either is then passed over for a
 * while, so that a lasting fault does not interrupt the streams again and again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/relay.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/relay_policy.h"
#include "pgraft/role_policy.h"

#define PAUSE_MS 500			/* a longer gap between steps is a pause */
#define ABSENT_MS 2000			/* until a disconnected relay is replaced */
#define GRACE_MS 3000			/* more time to connect, or for a new relay */
#define PROBATION_MS 30000		/* it doubles with each failure in an epoch */
#define MAX_PROBATION_MS 600000

/* The context of one step. */
typedef struct RelayStep
{
	PgraftRelayStandby *standbys;
	const PgraftRelayInput *in;
	const PgraftHaDocument *document;
} RelayStep;

static void observe(PgraftRelayPolicy *policy, const RelayStep *step);
static void observe_standby(const RelayStep *step, int member_no, raft_time elapsed);
static bool has_failed(const RelayStep *step, const PgraftRelayStandby *standby, raft_time grace);
static raft_time grace_of(const PgraftRelayStandby *standby);
static uint32 choose_upstream(const RelayStep *step, int member_no);
static int	find_relay(const RelayStep *step, int member_no);
static int	choose_relay(const RelayStep *step, int member_no, raft_time heard_since);
static bool is_fit(const RelayStep *step, int member_no);
static bool is_served(const RelayStep *step, int member_no);
static bool are_neighbours(const PgraftHaDocument *document, const PgraftHaMember *a,
						   const PgraftHaMember *b);
static int	choose_state(const RelayStep *step, int member_no);

bool
pgraft_relay_step(PgraftRelayPolicy *policy, const PgraftRelayInput *input, PgraftHaCommand *command)
{
	const PgraftHaDocument *document = input->document;
	RelayStep	step;
	int			i;

	step.standbys = policy->standbys;
	step.in = input;
	step.document = document;
	observe(policy, &step);
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		uint32		upstream = choose_upstream(&step, i);
		int			state = choose_state(&step, i);

		if ((upstream == member->upstream && state == member->state) ||
			!pgraft_policy_may_repeat(&policy->standbys[i].proposed_at, input->now))
			continue;
		memset(command, 0, sizeof(*command));
		command->kind = upstream != member->upstream ? PGRAFT_HA_UPSTREAM : PGRAFT_HA_MEMBER_STATE;
		command->epoch = document->epoch;
		command->member = member->id;
		command->incarnation = member->incarnation;
		if (command->kind == PGRAFT_HA_UPSTREAM)
			command->as.upstream.relay = upstream;
		else
			command->as.member_state.state = state;
		return true;
	}
	return false;
}

/* ----------------------------------------------------------------
 * Tracking the progress of standbys
 * ----------------------------------------------------------------
 */

/* Updates the timers of all standbys.  Resets the policy's state in a new epoch. */
static void
observe(PgraftRelayPolicy *policy, const RelayStep *step)
{
	const PgraftHaDocument *document = step->document;
	PgraftRelayStandby known[PGRAFT_HA_MAX_MEMBERS];
	raft_time	elapsed = Min(step->in->now - policy->last_step, PAUSE_MS);
	int			i;
	int			j;

	/* a member's index changes when others are added or removed */
	memcpy(known, policy->standbys, sizeof(known));
	memset(policy->standbys, 0, sizeof(policy->standbys));
	for (i = 0; i < document->n_members; i++)
	{
		policy->standbys[i].id = document->members[i].id;
		for (j = 0; j < PGRAFT_HA_MAX_MEMBERS && policy->epoch == document->epoch; j++)
			if (known[j].id == document->members[i].id)
				policy->standbys[i] = known[j];
		observe_standby(step, i, elapsed);
	}
	policy->epoch = document->epoch;
	policy->last_step = step->in->now;
}

/*
 * Advances one standby's timer by `elapsed`, and begins its probation if it has lost its upstream
 * for a failure.  The timer of a cascaded member stands still while nothing is known of it.
 */
static void
observe_standby(const RelayStep *step, int member_no, raft_time elapsed)
{
	PgraftRelayStandby *standby = &step->standbys[member_no];
	const PgraftRelayLink *link = &step->in->links[member_no];
	uint32		upstream = step->document->members[member_no].upstream;
	bool		is_heard = pgraft_report_is_fresh(&link->report, step->in->now);
	uint64		flushed = Max(link->confirmed, link->report.flushed_lsn);

	if (standby->upstream != upstream)
	{
		if (has_failed(step, standby, grace_of(standby)))
		{
			standby->probation = Min(Max(2 * standby->probation, PROBATION_MS), MAX_PROBATION_MS);
			standby->passed_over_until = step->in->now + standby->probation;
		}
		standby->upstream = upstream;
		standby->was_connected = false;
		standby->starved_for = 0;
	}
	standby->is_connected = upstream == 0 ? link->has_sender :
		is_heard && link->report.streams && link->report.relay == upstream;
	if (standby->is_connected && (flushed != standby->flushed || flushed >= step->in->flushed))
	{
		standby->was_connected = true;
		standby->starved_for = 0;
	}
	else if (upstream == 0 || is_heard)
		standby->starved_for += elapsed;
	standby->flushed = flushed;
}

/* Returns whether a standby has been starved for `grace` milliseconds longer than a relay may be. */
static bool
has_failed(const RelayStep *step, const PgraftRelayStandby *standby, raft_time grace)
{
	return standby->starved_for >= (standby->is_connected ? step->in->silence_timeout : ABSENT_MS) + grace;
}

/*
 * Returns the grace after which a standby gets another upstream.  A cascaded member waits for the
 * replacement of its relay, and a new relay needs time to connect.
 */
static raft_time
grace_of(const PgraftRelayStandby *standby)
{
	return standby->upstream != 0 || !standby->was_connected ? GRACE_MS : 0;
}

/* ----------------------------------------------------------------
 * Choosing
 * ----------------------------------------------------------------
 */

/* Returns the relay from which the member at this index should stream; 0 = the primary. */
static uint32
choose_upstream(const RelayStep *step, int member_no)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *member = &document->members[member_no];
	const PgraftRelayStandby *standby = &step->standbys[member_no];
	bool		failed = has_failed(step, standby, grace_of(standby));
	int			relay_no;

	if (member->upstream != 0)
		return !failed &&
			are_neighbours(document, member, pgraft_ha_known_member(document, member->upstream)) ?
			member->upstream : 0;
	if (pgraft_ha_is_in_sync_set(document, member->id))
		return 0;
	relay_no = find_relay(step, member_no);
	if (relay_no == member_no)
	{
		/* if the link has stalled, the others fell silent with the relay */
		raft_time	heard_since = failed ? step->in->now - standby->starved_for / 2 : 0;

		/* the command makes the chosen member the relay of all */
		relay_no = failed || member->delayed || member->fault != PGRAFT_HA_CAUSE_NONE ?
			choose_relay(step, member_no, heard_since) : -1;
		return relay_no >= 0 ? document->members[relay_no].id : 0;
	}
	if (!is_fit(step, member_no) || !is_served(step, member_no))
		return 0;
	if (relay_no < 0)
	{
		/* if this member has the most WAL, the others choose it */
		relay_no = choose_relay(step, member_no, 0);
		if (relay_no >= 0 && step->standbys[relay_no].flushed < standby->flushed)
			return 0;
	}
	return relay_no >= 0 && is_served(step, relay_no) ? document->members[relay_no].id : 0;
}

/* Returns the index of the relay at the site of the member at this index, or -1 if there is none. */
static int
find_relay(const RelayStep *step, int member_no)
{
	const PgraftHaDocument *document = step->document;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *relay = pgraft_ha_known_member(document, document->members[i].upstream);

		if (relay != NULL && are_neighbours(document, &document->members[member_no], relay))
			return (int) (relay - document->members);
	}
	return -1;
}

/*
 * Returns the index of the fit member with the most WAL at the site of the member at this index,
 * other than that one.  It must have reported at or after heard_since.  Returns -1 if there is none.
 */
static int
choose_relay(const RelayStep *step, int member_no, raft_time heard_since)
{
	const PgraftHaDocument *document = step->document;
	int			best = -1;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (i != member_no &&
			are_neighbours(document, &document->members[member_no], &document->members[i]) &&
			is_fit(step, i) && (document->members[i].upstream != 0 || is_served(step, i)) &&
			step->in->links[i].report.arrived_at >= heard_since &&
			(best < 0 || step->standbys[i].flushed > step->standbys[best].flushed))
			best = i;
	}
	return best;
}

/*
 * Returns whether the member at this index may become a relay, or begin to stream from one.
 *
 * It must have replayed WAL of this epoch.  Before that it could pass on WAL from behind the fork, and
 * nothing after it.  Its replay must not be held up either, because PostgreSQL connects to another
 * server only when it has replayed all that it has.
 */
static bool
is_fit(const RelayStep *step, int member_no)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *member = &document->members[member_no];
	const PgraftPositionReport *report = &step->in->links[member_no].report;
	const PgraftHaEpoch *promotion = pgraft_ha_find_epoch(document, document->epoch);

	return pgraft_report_is_fresh(report, step->in->now) &&
		report->wal_epoch == document->epoch && report->replayed_lsn > promotion->fork_lsn &&
		!report->replay_paused && !member->delayed && member->fault == PGRAFT_HA_CAUSE_NONE &&
		member->state != PGRAFT_HA_MEMBER_REWIND && member->state != PGRAFT_HA_MEMBER_RECLONE &&
		step->in->now >= step->standbys[member_no].passed_over_until;
}

/* Returns whether the member at this index gets WAL from the upstream that the document names. */
static bool
is_served(const RelayStep *step, int member_no)
{
	const PgraftRelayStandby *standby = &step->standbys[member_no];

	return standby->is_connected && standby->was_connected && !has_failed(step, standby, 0);
}

/* Returns whether two members are at one standby site. */
static bool
are_neighbours(const PgraftHaDocument *document, const PgraftHaMember *a, const PgraftHaMember *b)
{
	return pgraft_ha_is_at_standby_site(document, a) && strcmp(a->site, b->site) == 0;
}

/*
 * Returns the state that the member at this index should have.  That of a member which streams from
 * the primary is left to the sync policy.  A quick change of the relay changes no state.
 */
static int
choose_state(const RelayStep *step, int member_no)
{
	const PgraftHaMember *member = &step->document->members[member_no];

	if (member->upstream == 0)
		return member->state;
	if (is_served(step, member_no))
		return PGRAFT_HA_MEMBER_STREAMING;
	if (member->state == PGRAFT_HA_MEMBER_STREAMING &&
		(has_failed(step, &step->standbys[member_no], 0) ||
		 !pgraft_report_is_fresh(&step->in->links[member_no].report, step->in->now)))
		return PGRAFT_HA_MEMBER_LAGGING;
	return member->state;
}
