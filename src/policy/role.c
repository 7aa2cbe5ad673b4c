/*-------------------------------------------------------------------------
 *
 * role.c
 *	  One step of the role policy, and the decisions of a server that is out of recovery: it
 *	  reports its promotion, serves, or is demoted.
 *
 * Nothing here opens the fence.  The consensus worker does that (lease.c), for the epoch that this
 * server has claimed.
 *
 * A smart shutdown admits no new client, and waits until the last one disconnects.  A connection
 * pool never does, so the cluster would have a primary for some clients and none for the others.
 * If another member can take over, the shutdown is therefore turned into a fast one: the standbys
 * get the last WAL, and this server can later rejoin without a rewind.  A switchover before the
 * shutdown would lock new clients out for longer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/role.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "role_internal.h"

#define SUCCESSOR_MS 1000		/* for the next primary's first standby */

#ifdef USE_ASSERT_CHECKING
static void check_action(const RoleStep *step);
#endif
static void step_primary(RoleStep *step);
static bool awaits_successor(RoleStep *step);
static void demote(RoleStep *step, const char *reason);
static void report_promotion(RoleStep *step);
static void serve(RoleStep *step);
static bool has_successor(const RoleStep *step);

void
pgraft_role_step(PgraftRolePolicy *policy, const PgraftRoleInput *input, PgraftRoleAction *action)
{
	RoleStep	step;

	memset(action, 0, sizeof(*action));
	step.policy = policy;
	step.in = input;
	step.out = action;
	step.document = input->document;
	if (input->removed && input->in_recovery)
	{
		if (input->is_taken_over)
			pgraft_role_show(&step, PGRAFT_HA_ROLE_SEALED, "waiting for the site that has taken over");
		else
			pgraft_role_show(&step, PGRAFT_HA_ROLE_FAILED, "");
		pgraft_role_act(&step, PGRAFT_ROLE_LEAVE, PGRAFT_CALM_MS);
	}
	else if (input->removed)
		demote(&step, input->is_taken_over ? "another site has taken over" : "it was removed from the cluster");
	else if (!input->loaded && !input->in_recovery && input->has_old_wal && input->overwritten)
		demote(&step, "it was rolled back");
	else if (!input->loaded)
	{
		if (input->role != PGRAFT_HA_ROLE_PRIMARY)
			pgraft_role_show(&step, PGRAFT_HA_ROLE_STARTING, "waiting for the cluster document");
		pgraft_role_act(&step, PGRAFT_ROLE_WAIT, PGRAFT_NEAR_MS);
	}
	else if (input->in_recovery)
		pgraft_role_step_standby(&step);
	else
		step_primary(&step);

#ifdef USE_ASSERT_CHECKING
	check_action(&step);
#endif
}

bool
pgraft_role_obeys_document(const PgraftRoleInput *input)
{
	const PgraftHaDocument *document = input->document;

	return input->loaded && !input->removed &&
		(input->in_recovery || (document->primary == input->id && input->wal.epoch == document->epoch));
}

#ifdef USE_ASSERT_CHECKING
/* Asserts the conditions of each action that can promote a server, open its seal or fence, or remove WAL. */
static void
check_action(const RoleStep *step)
{
	const PgraftRoleInput *in = step->in;
	const PgraftRoleAction *out = step->out;
	const PgraftHaDocument *document = step->document;
	bool		is_chosen = in->loaded && !in->removed && document->primary == in->id;
	bool		has_sealed = (in->performed & 1u << PGRAFT_ROLE_SEAL) != 0;

	Assert(!pgraft_role_is_partial(out->kind) || (in->performed & 1u << out->kind) == 0);
	switch (out->kind)
	{
		case PGRAFT_ROLE_REPORT:
			Assert(in->in_recovery && (has_sealed || in->standby.promotion_moved_at != 0));
			Assert(pgraft_role_wal_counts(step, in->wal.lsn));
			break;
		case PGRAFT_ROLE_PROMOTE:
			Assert(is_chosen && in->in_recovery && document->phase == PGRAFT_HA_ASSIGNED);
			break;
		case PGRAFT_ROLE_FOLLOW:
			Assert(in->in_recovery && has_sealed && pgraft_role_wal_counts(step, in->wal.lsn));
			Assert(document->phase != PGRAFT_HA_SEALING && document->phase != PGRAFT_HA_ASSIGNED);
			break;
		case PGRAFT_ROLE_CUT_WAL:
			Assert(in->in_recovery && has_sealed && out->loss_epoch == 0 && out->lsn <= in->wal.lsn);
			break;
		case PGRAFT_ROLE_CLAIM:
		case PGRAFT_ROLE_SERVE:
			Assert(is_chosen && !in->in_recovery && in->wal.epoch == document->epoch);
			break;
		default:
			break;
	}
	if (out->proposes && out->command.kind == PGRAFT_HA_PROMOTED)
		Assert(in->primary.cleared_epoch == document->epoch);
	if (out->proposes && out->command.kind == PGRAFT_HA_DRAINED)
		Assert(in->primary.held_lsn != 0 && out->command.as.drained.wal.lsn == in->primary.held_lsn);
}
#endif

/* Chooses the action of a server that is out of recovery. */
static void
step_primary(RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const char *demotion = pgraft_policy_demotion(document, step->in->id, &step->in->wal);

	if (step->in->primary.raised_wal_level)
		demote(step, "it has raised \"wal_level\", and can be a standby now");
	else if (document->phase == PGRAFT_HA_NONE)
	{
		pgraft_role_show(step, PGRAFT_HA_ROLE_STARTING, "waiting for the first primary");
		pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_CALM_MS);
	}
	else if (awaits_successor(step))
	{
		pgraft_role_show(step, PGRAFT_HA_ROLE_DEMOTING, "waiting for the next primary");
		pgraft_role_act(step, PGRAFT_ROLE_FENCE, PGRAFT_NEAR_MS);
	}
	else if (demotion != NULL)
		demote(step, demotion);
	else if (!pgraft_role_recovery_counts(step))
		demote(step, step->in->has_old_wal ? "it was rolled back" :
			   "its recovery ended before the WAL that it has confirmed");
	else if (document->phase == PGRAFT_HA_ASSIGNED)
		report_promotion(step);
	else if (document->phase == PGRAFT_HA_DRAINING)
		pgraft_role_hand_over(step);
	else
		serve(step);
}

/*
 * Returns true while a primary that has handed over postpones its demotion.  The next primary does
 * not serve yet, and may get its lease from this server's consensus worker.  Until then, that
 * worker is more useful than a standby in crash recovery.  At a standby site it is also needed to
 * move the votes, so the server waits for the full time.
 */
static bool
awaits_successor(RoleStep *step)
{
	PgraftRolePolicy *policy = step->policy;
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *me = pgraft_ha_known_member(document, step->in->id);
	bool		is_remote = me != NULL && pgraft_ha_is_at_standby_site(document, me);
	int			i;

	if (document->primary == step->in->id || pgraft_role_successor_needs_standby(step))
		return false;
	if (document->phase == PGRAFT_HA_SEALING || document->phase == PGRAFT_HA_ASSIGNED)
	{
		policy->successor_epoch = document->epoch;
		policy->successor_promoted_at = 0;
		return document->switchover_from == step->in->id;
	}
	if (document->phase != PGRAFT_HA_STEADY || document->epoch != policy->successor_epoch)
		return false;
	for (i = 0; i < document->n_members && !is_remote; i++)
		if (document->members[i].id != document->primary &&
			document->members[i].state == PGRAFT_HA_MEMBER_STREAMING)
			return false;
	if (policy->successor_promoted_at == 0)
		policy->successor_promoted_at = step->in->now;
	return step->in->now - policy->successor_promoted_at < SUCCESSOR_MS;
}

/* Chooses the action DEMOTE, and shows `reason` to operators. */
static void
demote(RoleStep *step, const char *reason)
{
	pgraft_role_show(step, PGRAFT_HA_ROLE_DEMOTING, reason);
	pgraft_role_act(step, PGRAFT_ROLE_DEMOTE, PGRAFT_CALM_MS);
}

/*
 * Claims the epoch so that the server can get a lease, and proposes PROMOTED once the lease of the old
 * primary has ended (old_lease.c).
 */
static void
report_promotion(RoleStep *step)
{
	const PgraftRoleInput *in = step->in;
	PgraftHaPromotedCommand *promoted;

	if (in->primary.cleared_epoch != step->document->epoch)
	{
		pgraft_role_show(step, PGRAFT_HA_ROLE_PROMOTING, "waiting for the old primary's lease to end");
		pgraft_role_act(step, PGRAFT_ROLE_CLAIM, PGRAFT_NEAR_MS);
		return;
	}
	promoted = &pgraft_role_propose(step, PGRAFT_HA_PROMOTED)->as.promoted;
	promoted->timeline = in->wal.timeline;
	promoted->fork_lsn = in->primary.fork_lsn;
	promoted->tag = in->wal.tag;
	promoted->known_for = (int64) in->vacancy_age * 1000;
	promoted->system_identifier = in->system_identifier;
	promoted->last_commit_at = PGRAFT_WRITES_FOREVER;
	pgraft_role_show(step, PGRAFT_HA_ROLE_PROMOTING, "reporting the promotion to the cluster");
	pgraft_role_act(step, PGRAFT_ROLE_CLAIM, PGRAFT_SOON_MS);
}

/*
 * Chooses the action SERVE.  First turns a smart shutdown into a fast one, if another member can
 * take over.
 */
static void
serve(RoleStep *step)
{
	if (step->in->primary.is_stopping && !step->policy->shuts_down_fast && !step->document->paused &&
		has_successor(step))
	{
		step->policy->shuts_down_fast = pgraft_role_first(step, PGRAFT_ROLE_SHUT_DOWN_FAST);
		return;
	}
	pgraft_role_show(step, PGRAFT_HA_ROLE_PRIMARY, "");
	pgraft_role_act(step, PGRAFT_ROLE_SERVE,
					step->document->next_sync.n > 0 ? PGRAFT_NEAR_MS : PGRAFT_CALM_MS / 2);
	pgraft_role_replace_unfit_primary(step);
}

/*
 * Returns whether a candidate for primary is streaming, and the others are a majority without this
 * server.
 */
static bool
has_successor(const RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	int			i;

	for (i = 0; step->in->primary.others_are_majority && i < document->n_members; i++)
	{
		if (document->members[i].id != step->in->id && pgraft_ha_may_lead(document, &document->members[i]) &&
			step->in->primary.standbys[i].flushed_lsn != 0)
			return true;
	}
	return false;
}
