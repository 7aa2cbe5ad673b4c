/*-------------------------------------------------------------------------
 *
 * term.c
 *	  Which higher terms a member takes.
 *
 * A stolen key can send any term, and a term never falls.  So terms need a limit, or they
 * could be used up.  The limit must also be the same on all members.  A limit that follows
 * the member's own term is not: a thief drives the members apart step by step, until each
 * drops the messages of the others.  A budget of steps per second is not either: a member
 * that was away needs as long to catch up as the attack has lasted.
 *
 * So the date is the limit: one term for each TERM_INTERVAL since 1970.  What one member
 * has taken, all others take, too, as soon as their clocks show the same time.
 *
 * The first FREE_TERMS need no date.  Elections alone never get beyond them, so a wrong
 * clock matters only after an attack.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "internal.h"

#define FREE_TERMS ((raft_term) 1 << 32)
#define TERM_INTERVAL 100		/* ms */

static raft_term limit_without_date(const struct raft *raft);
static int	is_known_voter(const struct raft *raft, raft_id id);
static int	hears_leader(const struct raft *raft);

void
raft_set_date(struct raft *raft, raft_time date)
{
	raft->date = date;
	raft->date_set_at = raft->now;
}

/* Called at the start and at each tick.  Elections must continue when the date goes back. */
void
raft_record_term(struct raft *raft)
{
	if (raft->term_reached == 0 || raft->term > limit_without_date(raft))
	{
		raft->term_reached = raft->term > FREE_TERMS ? raft->term : FREE_TERMS;
		raft->term_reached_at = raft->now;
	}
}

static raft_term
limit_without_date(const struct raft *raft)
{
	return raft->term_reached + (raft->now - raft->term_reached_at) / TERM_INTERVAL;
}

int
raft_term_is_possible(const struct raft *raft, raft_term term)
{
	return term <= limit_without_date(raft) ||
		term <= (raft->date + (raft->now - raft->date_set_at)) / TERM_INTERVAL;
}

/*
 * Whether a message with a higher term counts.  Only a voter's word ends the term of a
 * leader that is heard.  A member without a leader believes anybody, because its
 * configuration may be old.
 */
int
raft_believes_term(const struct raft *raft, const struct raft_message *message)
{
	if (!raft_term_is_possible(raft, message->term))
		return 0;
	if (is_known_voter(raft, message->from) || !hears_leader(raft))
		return 1;

	/* a learner that is ahead could never follow this leader */
	if (raft->state == RAFT_LEADER && message->type == RAFT_MSG_APPEND_REPLY)
		return 1;

	/* the question is answered, and changes no term */
	return message->type == RAFT_MSG_PREVOTE;
}

/* A configuration that is not committed may be taken back. */
static int
is_known_voter(const struct raft *raft, raft_id id)
{
	return raft_config_is_voter(&raft->config, id) ||
		(raft->has_previous && raft->config.index > raft->commit &&
		 raft_config_is_voter(&raft->previous, id));
}

static int
hears_leader(const struct raft *raft)
{
	return raft->state == RAFT_LEADER ||
		(raft->leader != 0 && raft->now - raft->leader_contact < raft->params.election_timeout_ms / 2);
}
