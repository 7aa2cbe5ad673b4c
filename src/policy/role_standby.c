/*-------------------------------------------------------------------------
 *
 * role_standby.c
 *	  The decisions of a server in recovery: it seals and reports, is promoted, streams, or waits
 *	  for a rewind or a clone.
 *
 * A server can find the end of its WAL only while its seal is closed.  So most decisions begin with
 * the action SEAL, and continue with its result in the same turn.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/role_standby.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/floor.h"

#include "role_internal.h"

#define MAX_REPORT_DELAY 2		/* election timeouts */
#define REMOVED_REFUSALS 3		/* until WAL counts as removed */
#define ARCHIVE_MS 300000		/* an archive that fails for a while may still
								 * have that WAL */

static bool seals(RoleStep *step, bool tries_archive);
static bool is_searching(const RoleStep *step);
static bool end_counts(const RoleStep *step);
static bool was_promoted_early(const RoleStep *step);
static bool has_unknown_wal(const RoleStep *step);
static void wait_sealed(RoleStep *step, const char *activity, long next_turn);
static bool is_promoting(const RoleStep *step);
static bool promotion_stalls(const RoleStep *step);
static bool cancels_promotion(RoleStep *step);
static void report(RoleStep *step);
static bool old_wal_is_harmless(const RoleStep *step);
static bool finds_end(RoleStep *step);
static bool delays_report(const RoleStep *step, const PgraftHaMember *me);
static void promote(RoleStep *step);
static void report_demotion(RoleStep *step);
static void decline_role(RoleStep *step, int cause);
static void await_primary(RoleStep *step);
static void follow(RoleStep *step);
static bool has_caught_up(RoleStep *step);
static void check_lineage(RoleStep *step);
static bool is_rolled_back_primary(const RoleStep *step);
static uint64 find_unaccepted_loss(const RoleStep *step);
static bool is_forgotten(const PgraftHaDocument *document, uint64 wal_epoch);
static uint32 count_refusals(const PgraftStandbyInput *standby);
static bool wal_is_removed(RoleStep *step);
static bool has_older_database(const RoleStep *step);
static void await_upgrade(RoleStep *step);
static void await_repair(RoleStep *step, PgraftRepairReason reason, int needed_repair);

void
pgraft_role_step_standby(RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	bool		is_chosen = document->primary == step->in->id;

	/* it does not report either, so it is never chosen */
	if (has_older_database(step))
		await_upgrade(step);
	else if (document->phase == PGRAFT_HA_NONE)
	{
		pgraft_role_show(step, PGRAFT_HA_ROLE_STANDBY, "waiting for the first primary");
		pgraft_role_act(step, PGRAFT_ROLE_OPEN_ARCHIVE, PGRAFT_CALM_MS);
	}
	else if (cancels_promotion(step))
		return;
	else if (document->phase == PGRAFT_HA_SEALING)
		report(step);
	else if (document->phase == PGRAFT_HA_ASSIGNED && is_chosen)
		promote(step);
	else if (document->phase == PGRAFT_HA_ASSIGNED)
		await_primary(step);
	else if (document->phase == PGRAFT_HA_FOLLOWING)
	{
		follow(step);
		pgraft_role_record_source(step);
	}
	else if (is_chosen)
		report_demotion(step);
	else
		follow(step);
}

bool
pgraft_role_must_seal(const PgraftHaDocument *document, uint32 id, uint64 open_epoch,
					  raft_time epoch_age, raft_time election_timeout)
{
	if (open_epoch == 0 || open_epoch >= document->epoch)
		return false;
	return !pgraft_ha_last_wal_may_come(document, id) ||
		epoch_age >= election_timeout / 2 +
		pgraft_ha_problems_of(document, document->old_primary)->values[PGRAFT_CODE_STOP_DELAY];
}

/*
 * The floor covers only WAL that the epoch's primary has written.  A member may have other WAL under that
 * epoch: after a takeover, a rollback, or a promotion by hand.
 */
PgraftHaPosition
pgraft_role_acknowledged_part(const PgraftRoleInput *input)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(input->document, input->wal.epoch);
	PgraftHaPosition end = {0, 0};

	if (!input->in_recovery || !input->loaded || input->has_returned || input->has_old_wal || entry == NULL ||
		(input->standby.open_epoch != entry->epoch &&
		 !(input->standby.end_is_known && input->wal.timeline == entry->timeline)))
		return end;
	end.epoch = entry->epoch;
	end.lsn = input->confirmed_lsn;
	return pgraft_ha_acknowledged_part(input->document, end);
}

/* ----------------------------------------------------------------
 * The end of the WAL
 * ----------------------------------------------------------------
 */

/* Chooses the action SEAL and returns true.  Returns false if this turn already has its result. */
static bool
seals(RoleStep *step, bool tries_archive)
{
	step->out->tries_archive = tries_archive;
	return pgraft_role_first(step, PGRAFT_ROLE_SEAL);
}

/*
 * Returns whether the search for the end of the WAL may still succeed.  It cannot if the first
 * record is missing although the member has confirmed WAL.
 */
static bool
is_searching(const RoleStep *step)
{
	PgraftWalSearch search = step->in->standby.search;

	return search == PGRAFT_SEARCH_PENDING ||
		(search == PGRAFT_SEARCH_NO_START && pgraft_role_wal_counts(step, 0));
}

/* Returns whether the end of the WAL is known, and the cluster can rely on it (own_wal.c). */
static bool
end_counts(const RoleStep *step)
{
	return step->in->standby.end_is_known && pgraft_role_wal_counts(step, step->in->wal.lsn);
}

/*
 * Returns whether an unrecorded promotion has left this server on a timeline that begins before the
 * position that it was chosen with, as at a damaged record.  The document assumes that its WAL equals
 * that of the others up to that position.
 */
static bool
was_promoted_early(const RoleStep *step)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(step->document, step->in->wal.epoch);
	uint64		fork_lsn = step->in->standby.fork_lsn;

	if (entry == NULL || entry->promoted || fork_lsn == 0)
		return false;

	/* the timeline may be that of an earlier promotion that is unrecorded too */
	for (; entry != NULL && !entry->promoted; entry = pgraft_ha_find_epoch(step->document, entry->base_epoch))
	{
		if (fork_lsn >= entry->base_lsn)
			return false;
	}
	return entry != NULL && step->in->wal.timeline > entry->timeline;
}

/*
 * Returns whether the epoch of this server's WAL cannot be determined.  A copy without pgraft's
 * files knows only its timeline, which may belong to no epoch or to two.  Its report would rank as
 * the oldest WAL, although it may be the only one with an acknowledged commit.
 *
 * The same holds for a member that has less WAL than it was chosen with, if its promotion was never
 * recorded.  The document would conclude that there was none, but the promotion may have happened
 * at an earlier position, at a damaged record.  Its WAL can also have grown past that position since.
 */
static bool
has_unknown_wal(const RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaWalEnd *wal = &step->in->wal;
	const PgraftHaEpoch *recorded = pgraft_ha_find_epoch(document, wal->epoch);
	int			i;

	if (wal->epoch != 0)
		return was_promoted_early(step) ||
			(recorded != NULL && !recorded->promoted && wal->lsn < recorded->base_lsn);
	if (pgraft_ha_epoch_of_clone(document, wal->timeline) != 0)
		return false;
	for (i = 0; i < document->n_history; i++)
		if (document->history[i].promoted && document->history[i].timeline <= wal->timeline)
			return true;
	return false;
}

/* Ends the turn in the role SEALED, and shows `activity` to operators. */
static void
wait_sealed(RoleStep *step, const char *activity, long next_turn)
{
	pgraft_role_show(step, PGRAFT_HA_ROLE_SEALED, activity);
	pgraft_role_act(step, PGRAFT_ROLE_WAIT, next_turn);
}

/* ----------------------------------------------------------------
 * A new epoch
 * ----------------------------------------------------------------
 */

/* Returns whether this server was told to promote itself.  Only a restart takes that back. */
static bool
is_promoting(const RoleStep *step)
{
	return step->in->standby.promotion_moved_at != 0;
}

static bool
promotion_stalls(const RoleStep *step)
{
	return is_promoting(step) &&
		step->in->now >= step->in->standby.promotion_moved_at + PGRAFT_PROMOTION_STALL_MS;
}

/*
 * Returns true with an action if a newer epoch has overtaken this server's promotion, and has no use for it:
 * another member was chosen, or an operator has forced this one while it stalls.  A restart then undoes the
 * promotion.  The member does not vote until all its processes have exited, so it waits while one is stuck.
 */
static bool
cancels_promotion(RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftRoleInput *in = step->in;
	const PgraftHaMember *me = pgraft_ha_known_member(document, in->id);
	bool		is_stuck = in->standby.promotion_is_stuck ||
		(me != NULL && me->fault == PGRAFT_HA_CAUSE_DISK_HANGS);
	bool		is_replaced = document->phase != PGRAFT_HA_SEALING && document->primary != in->id;
	int			i;

	/* after another promotion, this one's timeline number would be too low */
	for (i = 0; i < document->n_history; i++)
		if (document->history[i].promoted && document->history[i].epoch > in->wal.epoch)
			is_replaced = true;
	if (!is_promoting(step) || in->wal.epoch == document->epoch ||
		!(is_replaced || (document->force_target == in->id && promotion_stalls(step))))
		return false;
	pgraft_role_show(step, PGRAFT_HA_ROLE_SEALED,
					 is_stuck ? "waiting for its startup process, to cancel its promotion" : "cancelling its promotion");
	pgraft_role_act(step, is_stuck ? PGRAFT_ROLE_HOLD_PROMOTION :
					PGRAFT_ROLE_CANCEL_PROMOTION, PGRAFT_NEAR_MS);
	return true;
}

/*
 * Chooses the action in phase SEALING: seals the server, finds the end of its WAL, and proposes
 * REPORT.  Waits instead if the cluster cannot rely on that WAL.
 *
 * A server whose promotion was overtaken reports the end that it was chosen with.  It has confirmed nothing
 * since, and a search could find its own end-of-recovery record.
 */
static void
report(RoleStep *step)
{
	const PgraftRoleInput *in = step->in;
	const PgraftHaMember *me = pgraft_ha_known_member(step->document, in->id);
	PgraftHaReportCommand *command;

	if (!is_promoting(step) && !finds_end(step))
		return;
	if (!end_counts(step))
		wait_sealed(step, "not counted: its data is older than the WAL that it has confirmed", PGRAFT_CALM_MS);
	else if (!in->standby.is_consistent && !is_promoting(step))
		wait_sealed(step, "not counted: its copy of the data is not complete", PGRAFT_CALM_MS);
	else if (has_unknown_wal(step) && step->document->force_target != in->id)
		wait_sealed(step, "not counted: the timeline of its data is not known", PGRAFT_CALM_MS);
	else if (pgraft_role_predates_takeover(step) && step->document->force_target != in->id)
		wait_sealed(step, "not counted: its data is from before the takeover", PGRAFT_CALM_MS);
	else if (in->is_catching_up && step->document->force_target != in->id)
		wait_sealed(step, "not counted: its restored backup has not caught up", PGRAFT_CALM_MS);
	else if (in->has_old_wal && !old_wal_is_harmless(step))
		wait_sealed(step, "not counted: it was rolled back, and has not caught up", PGRAFT_NEAR_MS);
	else if (me == NULL || me->reported || delays_report(step, me))
		wait_sealed(step, "waiting for the choice of a primary", PGRAFT_NEAR_MS);
	else if (is_promoting(step) || !pgraft_role_begin_archive(step))
	{
		command = &pgraft_role_propose(step, PGRAFT_HA_REPORT)->as.report;
		command->wal = in->wal;

		/* the others share its WAL only up to the fork */
		if (step->document->force_target == in->id && was_promoted_early(step))
			command->wal.lsn = in->standby.fork_lsn;
		command->replay_time = pgraft_role_replay_time(step, in->wal.lsn);

		/* another member's backlog is no reason to choose this one again */
		if (is_promoting(step))
			command->replay_time = Max(command->replay_time, PGRAFT_HA_LONG_REPLAY);
		pgraft_role_show(step, PGRAFT_HA_ROLE_SEALED, "waiting for the choice of a primary");
		pgraft_role_act(step, PGRAFT_ROLE_REPORT, PGRAFT_SOON_MS);
	}
}

/*
 * Returns whether a member that was rolled back may report, although it may have less than it has confirmed.
 * It may once the last primary has reported, because that one has every acknowledged commit.
 */
static bool
old_wal_is_harmless(const RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaEpoch *last = pgraft_ha_find_epoch(document, document->primary_epoch);
	const PgraftHaMember *primary = last != NULL ? pgraft_ha_known_member(document, last->new_primary) : NULL;

	return document->force_target != 0 ||
		(primary != NULL && primary->reported && primary->wal_epoch == document->primary_epoch);
}

/* Returns true once the search for the end of the WAL is over.  Until then it chooses the action. */
static bool
finds_end(RoleStep *step)
{
	const PgraftRoleInput *in = step->in;

	if (in->standby.receives && in->standby.relay == 0 && pgraft_ha_last_wal_may_come(step->document, in->id))
	{
		pgraft_role_show(step, PGRAFT_HA_ROLE_STANDBY, "receiving the last WAL of the old primary");
		pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_SOON_MS);
		return false;
	}
	if (pgraft_role_continue_archive(step) || seals(step, true))
		return false;
	if (is_searching(step))
		wait_sealed(step, "looking for the end of the local WAL", PGRAFT_SOON_MS);
	return !is_searching(step);
}

/*
 * Returns true while this member delays its report.  A member that has the most WAL but cannot be
 * promoted would be chosen again and again, if its report and one other suffice.  So after its
 * second failure it reports later than the others, one of which may have as much WAL.  A member
 * with a fault or a stalled promotion does the same.  Async mode waits longer than this for reports.
 */
static bool
delays_report(const RoleStep *step, const PgraftHaMember *me)
{
	const PgraftHaDocument *document = step->document;
	int			failures = pgraft_ha_times_failed(document, me->id);
	raft_time	delay = (raft_time) Min(Max(failures - 1, 0), MAX_REPORT_DELAY) * step->in->election_timeout;

	if ((me->fault != PGRAFT_HA_CAUSE_NONE && document->switchover_target != me->id) ||
		promotion_stalls(step))
		delay = Max(delay, step->in->election_timeout / 4);
	return document->force_target != me->id && step->in->epoch_age < delay;
}

/*
 * Chooses the action of the assigned primary: promotes it, or declines the role if it has lost WAL.  A repair
 * since its report has removed the position file, so the WAL is compared with the report too.
 */
static void
promote(RoleStep *step)
{
	const PgraftRoleInput *in = step->in;

	/* after a restart it may have less WAL than it has reported */
	bool		checks_end = in->role != PGRAFT_HA_ROLE_PROMOTING;
	bool		searches = checks_end && !in->standby.end_is_known && pgraft_role_recovery_counts(step);

	if (searches && seals(step, false))
		return;
	if (searches && is_searching(step))
		pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_SOON_MS);
	else if (!pgraft_role_recovery_counts(step) ||
			 (checks_end && !(end_counts(step) && pgraft_ha_reaches_report(step->document, &in->wal))))
		decline_role(step, PGRAFT_HA_CAUSE_NOT_PROMOTED);
	else
	{
		pgraft_role_show(step, PGRAFT_HA_ROLE_PROMOTING, "waiting for the end of recovery");
		pgraft_role_act(step, PGRAFT_ROLE_PROMOTE, 1);
		step->out->hurries_replay = true;
	}
}

/*
 * Proposes DEMOTED, with the end of the WAL, because the document's primary is in recovery again.
 * Declines the role instead if the server has lost WAL.
 *
 * A PROMOTED from before a crash can be applied while the server repeats its promotion.  As in report(), it
 * then names the end that it had before, without a search.
 */
static void
report_demotion(RoleStep *step)
{
	bool		searches = !is_promoting(step);

	pgraft_role_show(step, PGRAFT_HA_ROLE_SEALED, "looking for the end of the local WAL");
	if (searches && seals(step, false))
		return;
	if (searches && is_searching(step))
		pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_SOON_MS);
	else if (!end_counts(step) || step->in->has_old_wal)
		decline_role(step, PGRAFT_HA_CAUSE_RESTARTED);
	else
	{
		pgraft_role_propose(step, PGRAFT_HA_DEMOTED)->as.demoted.wal = step->in->wal;
		pgraft_role_act(step, PGRAFT_ROLE_REPORT, PGRAFT_NEAR_MS);
	}
}

/* Proposes a new epoch, because this server is the document's primary but has lost WAL. */
static void
decline_role(RoleStep *step, int cause)
{
	PgraftHaBeginEpochCommand *begin = &pgraft_role_propose(step, PGRAFT_HA_BEGIN_EPOCH)->as.begin_epoch;

	begin->cause = cause;
	strlcpy(begin->reason, "the primary has lost WAL, or was replaced by older data", sizeof(begin->reason));
	pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_CALM_MS);
}

/* Lets the walreceiver connect to the assigned primary, so that it is connected when the promotion ends. */
static void
await_primary(RoleStep *step)
{
	step->out->upstream = pgraft_ha_known_member(step->document, step->document->primary);
	pgraft_role_show(step, PGRAFT_HA_ROLE_SEALED, "waiting for the new primary");
	pgraft_role_act(step, step->in->standby.open_epoch == 0 ? PGRAFT_ROLE_CONNECT : PGRAFT_ROLE_WAIT,
					PGRAFT_NEAR_MS);
}

/* ----------------------------------------------------------------
 * Streaming, or waiting for a repair
 * ----------------------------------------------------------------
 */

/*
 * Chooses the action of a standby while there is a primary.  Checks its WAL again if the epoch or
 * its upstream has changed, or replay has hit a damaged record.  Otherwise it keeps streaming, unless
 * the primary has removed WAL that it needs.  WAL that a relay has removed may still be on the
 * primary, to which the relay policy sends this server back.
 */
static void
follow(RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftStandbyInput *standby = &step->in->standby;
	PgraftRoleAction *out = step->out;

	out->relay = pgraft_ha_relay_of(document, step->in->id);
	out->upstream = pgraft_ha_known_member(document, out->relay != 0 ? out->relay : document->primary);
	if (document->phase == PGRAFT_HA_FOLLOWING)
		pgraft_role_choose_source_upstream(step);
	if (standby->open_epoch != document->epoch || standby->upstream_port != out->upstream->port ||
		strcmp(standby->upstream_host, out->upstream->host) != 0 || standby->meets_damage ||
		step->in->overwritten)
	{
		if (!seals(step, true))
			check_lineage(step);
		return;
	}

	/*
	 * Recovery returns to the primary only at the end of the archive, which a
	 * delayed standby never reaches.  So the archive is closed when replay
	 * has time to spare, whatever has opened it.  That costs at most one
	 * refusal for each segment.
	 */
	out->opens_archive = count_refusals(standby) > 0;
	out->closes_archive = !out->opens_archive && standby->archive_is_idle;
	if ((out->relay == 0 || document->phase == PGRAFT_HA_FOLLOWING) && wal_is_removed(step))
		await_repair(step, PGRAFT_REPAIR_REMOVED_WAL, PGRAFT_HA_MEMBER_RECLONE);
	else
	{
		pgraft_role_show(step, PGRAFT_HA_ROLE_STANDBY, "");
		pgraft_role_act(step, PGRAFT_ROLE_KEEP_FOLLOWING, PGRAFT_CALM_MS);
		pgraft_role_pace_replay(step);
		out->has_caught_up = step->in->has_old_wal && has_caught_up(step);
	}
}

/* Returns whether this server has the floor, and all WAL that its sender had after the rollback. */
static bool
has_caught_up(RoleStep *step)
{
	const PgraftRoleInput *in = step->in;
	PgraftHaPosition *target = &step->policy->catch_up;

	if (target->epoch != step->document->epoch && in->standby.receives && in->standby.upstream_lsn != 0 &&
		in->wal.epoch == step->document->epoch)
	{
		target->epoch = step->document->epoch;
		target->lsn = Max(in->standby.upstream_lsn, step->document->floor.lsn);
	}
	if (target->epoch != step->document->epoch ||
		Max(in->confirmed_lsn, in->standby.replayed_lsn) < target->lsn)
		return false;
	target->epoch = 0;
	return true;
}

/*
 * Opens the seal if this server's WAL is a prefix of the primary's.  Otherwise truncates the
 * surplus if possible, or waits for a repair.  WAL that may hold acknowledged commits
 * is never truncated.  A server that has lost WAL must be cloned, because pg_rewind would not find
 * the changes of that WAL.
 */
static void
check_lineage(RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaWalEnd *wal = &step->in->wal;
	PgraftRoleAction *out = step->out;
	int			needed_repair;

	if (step->in->standby.search == PGRAFT_SEARCH_PENDING)
	{
		pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_SOON_MS);
		return;
	}
	if (pgraft_role_precedes_source(step))
	{
		wait_sealed(step, "waiting until the cluster knows the timeline of its source", PGRAFT_NEAR_MS);
		return;
	}
	out->loss_epoch = pgraft_ha_epoch_of_loss(document, wal->epoch, step->in->id);
	if (step->in->has_returned && !pgraft_role_account_for_return(step, end_counts(step)))
		return;
	if (!end_counts(step) || is_rolled_back_primary(step))
	{
		await_repair(step, PGRAFT_REPAIR_LOST_WAL, PGRAFT_HA_MEMBER_RECLONE);
		return;
	}
	needed_repair = pgraft_ha_check_wal(document, wal->epoch, wal->tag, wal->timeline,
										Max(wal->lsn, step->in->standby.needed_lsn));
	if (needed_repair == PGRAFT_HA_MEMBER_STREAMING && has_unknown_wal(step))
		needed_repair = PGRAFT_HA_MEMBER_RECLONE;
	if (needed_repair == PGRAFT_HA_MEMBER_STREAMING)
	{
		out->promotion = pgraft_ha_find_epoch(document, document->epoch);
		pgraft_role_show(step, PGRAFT_HA_ROLE_STANDBY, "");
		pgraft_role_act(step, PGRAFT_ROLE_FOLLOW, PGRAFT_CALM_MS);
		step->policy->needed_since = 0;
		pgraft_role_pace_replay(step);
		return;
	}
	if (needed_repair == PGRAFT_HA_MEMBER_REWIND && out->loss_epoch == 0 && find_unaccepted_loss(step) == 0)
		out->lsn = pgraft_ha_shared_wal(document, wal->epoch, wal->tag, wal->timeline, wal->lsn);
	if (out->lsn == 0 || !pgraft_role_first(step, PGRAFT_ROLE_CUT_WAL))
		await_repair(step, is_forgotten(document, wal->epoch) ?
					 PGRAFT_REPAIR_FORGOTTEN_EPOCH : PGRAFT_REPAIR_DIVERGED, needed_repair);
}

/*
 * Returns whether this server was the primary of its WAL, and was rolled back.  It may have been resumed from
 * memory before its last start, and have written other WAL then.
 */
static bool
is_rolled_back_primary(const RoleStep *step)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(step->document, step->in->wal.epoch);

	return step->in->has_old_wal && entry != NULL && entry->new_primary == step->in->id;
}

/* Returns the epoch that has dropped acknowledged commits of this server although it should not, or 0. */
static uint64
find_unaccepted_loss(const RoleStep *step)
{
	const PgraftStandbyInput *standby = &step->in->standby;
	PgraftRecordComparison records = standby->has_diverged ? PGRAFT_RECORD_DIFFERS : PGRAFT_RECORD_UNKNOWN;
	PgraftLineage lineage;

	pgraft_ha_get_lineage(step->document, &lineage);
	return pgraft_find_lacking_epoch(&lineage, standby->acknowledged, records, false);
}

/* Returns whether the history has dropped that epoch, so that nobody knows whether its WAL has diverged. */
static bool
is_forgotten(const PgraftHaDocument *document, uint64 wal_epoch)
{
	return wal_epoch != 0 && wal_epoch < document->history[0].epoch;
}

/* Returns the number of refusals that count.  They expire when replay has passed their segment. */
static uint32
count_refusals(const PgraftStandbyInput *standby)
{
	return standby->replayed_segment > standby->refused_segment ? 0 : standby->refusals;
}

/*
 * Returns whether the primary has removed the WAL that this server needs next, and no archive
 * supplies it.  A single refusal may be transient.  The walreceiver keeps trying, because an
 * administrator may restore the WAL.
 */
static bool
wal_is_removed(RoleStep *step)
{
	PgraftRolePolicy *policy = step->policy;
	const PgraftStandbyInput *standby = &step->in->standby;

	if (count_refusals(standby) < REMOVED_REFUSALS)
	{
		policy->refused_epoch = 0;
		return false;
	}
	if (policy->refused_epoch != step->document->epoch || policy->refused_segment != standby->refused_segment)
		policy->refused_at = step->in->now;
	policy->refused_epoch = step->document->epoch;
	policy->refused_segment = standby->refused_segment;
	return !standby->has_archive || step->in->now - policy->refused_at >= ARCHIVE_MS;
}

/*
 * Returns whether the cluster has moved on to a database that pg_upgrade created from this one.
 * Both are at about the same position, but have no WAL in common.  A witness may have any database.
 */
static bool
has_older_database(const RoleStep *step)
{
	const PgraftHaDocument *document = step->document;

	return document->system_identifier != 0 && document->system_identifier != step->in->system_identifier &&
		document->force_target != step->in->id && pgraft_ha_known_member(document, step->in->id) != NULL;
}

/*
 * Waits for the upgrade of this server.  One that has returned after a takeover is held, because its WAL
 * cannot be compared with that of another database.
 */
static void
await_upgrade(RoleStep *step)
{
	if (step->in->has_returned && !pgraft_role_account_for_return(step, false))
		return;
	await_repair(step, PGRAFT_REPAIR_OLD_DATABASE, PGRAFT_HA_MEMBER_RECLONE);
}

/*
 * Chooses the action AWAIT_REPAIR, and proposes the member state REWIND or RECLONE if the document
 * lacks it.
 */
static void
await_repair(RoleStep *step, PgraftRepairReason reason, int needed_repair)
{
	const PgraftHaMember *me = pgraft_ha_known_member(step->document, step->in->id);
	uint64		loss = find_unaccepted_loss(step);

	step->out->keeps_commits = loss != 0 && loss != step->in->standby.discarded_epoch;
	step->out->repair = reason;
	step->out->needed_repair = needed_repair;
	if (me != NULL && me->state != needed_repair &&
		pgraft_policy_may_repeat(&step->policy->repair_proposed_at,
								 step->in->now))
		pgraft_role_propose(step, PGRAFT_HA_MEMBER_STATE)->as.member_state.state = needed_repair;
	pgraft_role_show(step, PGRAFT_HA_ROLE_REWIND,
					 step->out->is_held || step->out->keeps_commits ? "waiting for an operator's decision" :
					 reason == PGRAFT_REPAIR_OLD_DATABASE ? "waiting for pgraftctl upgrade" : "waiting for pgraftctl rejoin");
	pgraft_role_act(step, PGRAFT_ROLE_AWAIT_REPAIR, PGRAFT_CALM_MS);
}
