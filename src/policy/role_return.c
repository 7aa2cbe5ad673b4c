/*-------------------------------------------------------------------------
 *
 * role_return.c
 *	  The decisions of a member that returns after a takeover: what it has lost, and whether it may be
 *	  repaired without an operator.
 *
 * The operator who ordered the takeover has accepted the loss of the commits up to that moment, but not of
 * later ones.  Only clocks can tell the two apart, because the sites had no contact.  So a commit shortly
 * before the takeover counts as a later one, and so does WAL that cannot be read.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/role_return.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/takeover.h"

#include "role_internal.h"

static bool has_later_epoch(const RoleStep *step);
static bool was_catching_up(const RoleStep *step);
static bool has_followed_rival(const RoleStep *step);
static bool needs_operator(const RoleStep *step, const PgraftSurplus *surplus);

/* The count goes into the history first, because a repair destroys what was counted. */
bool
pgraft_role_account_for_return(RoleStep *step, bool end_counts)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaWalEnd *wal = &step->in->wal;
	PgraftRoleAction *out = step->out;
	PgraftSurplus surplus;
	PgraftHaLossCommand loss;

	memset(&surplus, 0, sizeof(surplus));
	surplus.is_known = end_counts &&
		pgraft_ha_check_wal(document, wal->epoch, wal->tag, wal->timeline, wal->lsn) ==
		PGRAFT_HA_MEMBER_STREAMING;
	if (end_counts && !surplus.is_known && !has_later_epoch(step) && !was_catching_up(step))
	{
		out->lsn = pgraft_ha_fork_from(document, wal->epoch, &out->timeline);
		if (out->lsn != 0 && pgraft_role_first(step, PGRAFT_ROLE_COUNT_SURPLUS))
			return false;
		if (out->lsn != 0)
			surplus = step->in->standby.surplus;
		out->lsn = 0;
	}
	memset(&loss, 0, sizeof(loss));
	loss.loss_epoch = out->loss_epoch;
	loss.commits = surplus.is_known && !has_followed_rival(step) ? (int64) surplus.commits : -1;
	loss.bytes = surplus.bytes;
	loss.is_held = out->is_held = needs_operator(step, &surplus);
	if (!pgraft_ha_knows_loss(document, step->in->id, &loss))
	{
		if (pgraft_policy_may_repeat(&step->policy->loss_at, step->in->now))
			pgraft_role_propose(step, PGRAFT_HA_LOSS)->as.loss = loss;
		pgraft_role_show(step, PGRAFT_HA_ROLE_SEALED, "reporting what the takeover has lost");
		pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_NEAR_MS);
		return false;
	}

	/* a copy is kept even if the history no longer has the takeover */
	if (out->loss_epoch == 0)
		out->loss_epoch = document->epoch;
	return true;
}

/*
 * A return ends only some time after the member has begun to stream or to serve.  By then it may be the last
 * primary or in a sync set, and a failover needs its report.  That is safe if it was promoted since the
 * takeover, or has only WAL that such a primary has too.  In that case its count must be in the history,
 * because a primary sends none.
 */
bool
pgraft_role_predates_takeover(const RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaWalEnd *wal = &step->in->wal;
	const PgraftHaEpoch *own = pgraft_ha_find_epoch(document, wal->epoch);
	const PgraftHaMember *me = pgraft_ha_known_member(document, step->in->id);

	if (!step->in->has_returned)
		return false;
	if (own != NULL && own->promoted && own->new_primary == step->in->id && has_later_epoch(step))
		return false;
	return me == NULL || me->is_uncounted ||
		pgraft_ha_takeover_after(document, document->primary_epoch) != NULL ||
		pgraft_ha_check_wal(document, wal->epoch, wal->tag, wal->timeline, wal->lsn) !=
		PGRAFT_HA_MEMBER_STREAMING;
}

/*
 * Returns whether this member's WAL has an epoch from after the last takeover, as after an undo whose
 * promotion was never recorded.  The next primary may have taken the same timeline number, so a count from
 * that timeline would miss all commits of the old site.
 */
static bool
has_later_epoch(const RoleStep *step)
{
	return pgraft_ha_takeover_after(step->document, 0) != NULL &&
		pgraft_ha_takeover_after(step->document, step->in->wal.epoch) == NULL;
}

/*
 * Returns whether this member was passing through timelines that the takeover may have kept, or has created.
 * It may not have recorded their epochs, as with WAL from an archive, so a count from its epoch could include
 * kept commits.
 */
static bool
was_catching_up(const RoleStep *step)
{
	const PgraftHaWalEnd *wal = &step->in->wal;
	const PgraftHaEpoch *takeover = pgraft_ha_takeover_after(step->document, wal->epoch);

	return takeover != NULL &&
		(takeover->base_epoch > wal->epoch || (takeover->promoted && wal->timeline >= takeover->timeline)) &&
		pgraft_ha_left_its_timeline(step->document, wal->epoch, wal->tag, wal->timeline);
}

/*
 * Returns whether this member of the old site has the WAL of a takeover that has lost to this one.  It may
 * have been rewound for that, so its count says nothing about the old site's commits.  Such WAL is told by
 * the gap before its epoch.
 */
static bool
has_followed_rival(const RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaEpoch *takeover = pgraft_ha_takeover_after(document, step->in->wal.epoch);
	const PgraftHaMember *me = pgraft_ha_known_member(document, step->in->id);
	const PgraftHaMember *old;

	if (takeover == NULL || takeover == document->history ||
		step->in->wal.epoch <= takeover[-1].epoch + PGRAFT_EPOCHS_PER_STEP / 2)
		return false;
	old = pgraft_ha_known_member(document, takeover->old_primary);
	return me != NULL && old != NULL && !pgraft_ha_are_at_different_sites(old, me);
}

/* Returns whether this member may have commits whose loss no operator has accepted. */
static bool
needs_operator(const RoleStep *step, const PgraftSurplus *surplus)
{
	const PgraftHaEpoch *takeover = pgraft_ha_takeover_after(step->document, step->in->wal.epoch);

	if (!surplus->is_known)
		return true;
	return surplus->last_commit_at != 0 &&
		(takeover == NULL || surplus->last_commit_at >= takeover->began_at - PGRAFT_TAKEOVER_CLOCK_MARGIN);
}
