/*-------------------------------------------------------------------------
 *
 * old_lease.c
 *	  Determines when the lease of the last primary has ended, so that a successor may serve.
 *
 * The chosen member proposes PROMOTED only after that, and gets no lease before PROMOTED.  So the
 * wait overlaps the reports and the promotion.  Only the last promoted epoch matters, however many
 * epochs have begun since: its own primary has waited for the one before.
 *
 * Any member may find one of these proofs, and then tells the others in its health messages:
 *
 *	the cause		of the next epoch implies it (see the table below)
 *	a report		of the old primary for the current epoch
 *	the old primary	has applied a later epoch, or its server ends and must start as a standby
 *	the time		of a lease has passed since the last possible grant
 *
 * A refused connection is no proof, because a firewall can refuse for a server that still runs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/old_lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

/* For each PgraftHaCause: whether the primary's lease has ended before such an epoch begins. */
static const bool follows_lease[] = {
	false,						/* unknown */
	false,						/* first */
	true,						/* switchover: it has handed over */
	false,						/* operator */
	false,						/* dead */
	true,						/* restarted: it has said so itself */
	false,						/* removed */
	false,						/* not_promoted */
	true,						/* silent: the leader has waited */
	true,						/* worker_hangs: likewise */
	true,						/* disk_hangs: likewise, or it has resigned */
	true,						/* postmaster_hangs: it has resigned */
	true,						/* unreachable: likewise */
	true,						/* no_space: likewise */
	true,						/* no_sessions: likewise */
	true,						/* log_blocked: likewise */
	true,						/* no_standbys: likewise */
	false						/* shutdown */
};

StaticAssertDecl(lengthof(follows_lease) == PGRAFT_HA_LAST_CAUSE + 1, "each cause needs a row");

static void watch_grants(Step *step);
static bool document_proves_end(const PgraftHaDocument *document);
static const PgraftHaMember *find_holder(const PgraftHaDocument *document);
static bool is_self(const PgraftPolicyInput *in, const PgraftHaMember *member);
static bool was_told(const Step *step, uint64 epoch);

void
pgraft_policy_watch_old_lease(Step *step)
{
	const PgraftHaDocument *document = step->document;
	PgraftPolicyOldLease *old = &step->policy->old_lease;
	bool		is_vacant = !pgraft_policy_has_primary(step);
	raft_time	length = pgraft_policy_longest_lease(step);

	watch_grants(step);

	/*
	 * the log that is being replayed may be that of another cluster, after a
	 * takeover
	 */
	if (!step->in->loaded)
	{
		old->epoch = old->ends_at = 0;
		return;
	}

	/* no lease is granted once the end of its epoch is committed */
	if (is_vacant && old->epoch != document->primary_epoch)
	{
		old->epoch = document->primary_epoch;
		old->ends_at = step->in->clock + length;
	}
	if (is_vacant && old->granted_by != 0)
		old->ends_at = Min(old->ends_at, old->granted_by + length);
	if (old->ends_at != 0 &&
		((is_vacant && (document_proves_end(document) || is_self(step->in, find_holder(document)))) ||
		 was_told(step, old->epoch) || pgraft_policy_is_due(step, old->ends_at)))
		old->ends_at = 0;
	if (is_vacant && old->ends_at == 0)
	{
		step->out->cleared_epoch = document->epoch;
		step->out->health_message.ended_lease = old->epoch;
	}
}

/*
 * On the leader: records the latest time at which a lease of the last primary can have started.  A lease
 * from this leader started before the request arrived, and one of an earlier term before the election.
 * Such an event can be later than step->now, which is read before the messages of a turn.
 */
static void
watch_grants(Step *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftPolicyLeadership *leading = &step->policy->leading;
	const PgraftPolicyPeer *holder =
		pgraft_policy_peer(step, pgraft_policy_has_primary(step) ? document->primary : document->old_primary);
	raft_time	event = Max(leading->since, holder->last_frame);
	raft_time  *granted_by = &step->policy->old_lease.granted_by;

	if (leading->term == 0 || holder->id == 0)
		*granted_by = 0;
	else if (*granted_by == 0 || event == step->now)
		*granted_by = step->in->clock;
	else
		*granted_by = Max(*granted_by, event);
}

/* Returns whether a document without a primary shows that the last one has no lease. */
static bool
document_proves_end(const PgraftHaDocument *document)
{
	const PgraftHaEpoch *last = pgraft_ha_find_epoch(document, document->primary_epoch);
	const PgraftHaEpoch *next = pgraft_ha_find_epoch(document, document->primary_epoch + 1);
	const PgraftHaMember *holder = find_holder(document);

	/* the epochs of a standby cluster have no primary */
	return (last != NULL && last->new_primary == 0) ||
		(next != NULL && next->cause <= PGRAFT_HA_LAST_CAUSE && follows_lease[next->cause]) ||
		(holder != NULL && holder->reported);
}

/*
 * Returns the last primary of a document that has none now, or NULL if it was removed.  Its id may then
 * belong to another server.  The sync set tells the two apart: it keeps the primary until the next
 * promotion, and marks a removed one as gone.
 */
static const PgraftHaMember *
find_holder(const PgraftHaDocument *document)
{
	return pgraft_ha_set_contains(&document->sync, document->old_primary) ?
		pgraft_ha_known_member(document, document->old_primary) : NULL;
}

/* Returns whether the member of the document, which may be NULL, is this server. */
static bool
is_self(const PgraftPolicyInput *in, const PgraftHaMember *member)
{
	struct raft_status status;
	const struct raft_member *self;

	raft_status(in->raft, &status);
	self = raft_config_find(raft_get_config(in->raft), status.id);
	return member != NULL && self != NULL && member->id == self->id &&
		member->incarnation == self->incarnation;
}

/* Returns whether a member has recently said that the lease of this epoch has ended. */
static bool
was_told(const Step *step, uint64 epoch)
{
	const PgraftPolicyHeard *heard = step->policy->heard;
	int			i;

	for (i = 0; i < RAFT_MAX_MEMBERS && heard[i].from != 0; i++)
	{
		if (heard[i].health_message.ended_lease == epoch && pgraft_policy_is_fresh(step, &heard[i]))
			return true;
	}
	return false;
}

bool
pgraft_policy_last_message(const PgraftPolicyInput *input, PgraftHealthMessage *health_message)
{
	const PgraftHaDocument *document = input->document;
	const PgraftHaMember *primary = pgraft_ha_known_member(document, document->primary);
	bool		is_promoted = document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_DRAINING;
	bool		ends_lease = !input->server.may_resume &&
		is_self(input, is_promoted ? primary : find_holder(document));

	memset(health_message, 0, sizeof(*health_message));
	health_message->primary_heard_ago = health_message->worked_ago = PGRAFT_HEALTH_MESSAGE_NEVER;
	health_message->ended_lease = ends_lease ? document->primary_epoch : 0;
	health_message->shuts_down = input->server.shuts_down && is_self(input, primary);
	return input->loaded && (ends_lease || health_message->shuts_down);
}
