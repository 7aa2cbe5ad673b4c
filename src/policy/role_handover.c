/*-------------------------------------------------------------------------
 *
 * role_handover.c
 *	  The primary's decisions in a switchover: who takes over, when it stops, and when it aborts.
 *
 * Three stages keep the interruption for clients short:
 *
 *	preparing	Clients continue to write.  A checkpoint shortens the recovery after the
 *				demotion, the members check their fitness, and a target with little lag is chosen.
 *	pausing		Poolers and proxies let transactions end and begin no others, for a bounded time.
 *				Clients without a pooler continue to write.
 *	stopped		The server is fenced, its busy sessions end, and its WAL stops growing.  When the
 *				target has confirmed all of it, the server proposes DRAINED.
 *
 * After DRAINED the server stays fenced until it is demoted (role.c), or the switchover is aborted.
 * No state here survives a restart: the server starts over, or finds the document in a later phase.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/role_handover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/fitness.h"

#include "role_internal.h"

#define CHECKPOINT_MS 5000		/* longest wait for the checkpoint */
#define NEEDED_CHECKPOINT_MS 15000	/* the same, if commits will wait for this
									 * server's recovery */
#define FITNESS_MS 10000		/* longest wait for the checks of fitness */
#define SILENT_MS 2000			/* the same, for a standby that confirms no
								 * new WAL */
#define CLOSE_BYTES (1024 * 1024)	/* a target that lacks less is close */
#define FOLLOW_MS 10000			/* longest wait for a target to be ready,
								 * after the checkpoint */
#define STILL_MS 3000			/* longest time without progress in the
								 * target's replay */
#define SESSIONS_MS 300			/* longest wait for sessions to end */
#define CATCH_UP_MS 3000		/* longest wait for the target to confirm the
								 * last WAL */

#define HAS_TASK "is being restarted or re-cloned"
#define IS_UNFIT "is unfit: see the row \"fitness\" of pgraft_health"

/* Why no standby is ready to take over. */
typedef struct Obstacle
{
	uint32		member;			/* 0 = the text names none */
	const char *text;
} Obstacle;

static void enter_stage(RoleStep *step, PgraftHandoverStage stage);
static bool prepare(RoleStep *step);
static uint32 find_blocking_task(const RoleStep *step, const PgraftHaSyncSet *set);
static bool awaits_checkpoint(const RoleStep *step);
static bool awaits_checks(const RoleStep *step);
static const PgraftHaMember *find_unfit_target(const RoleStep *step, uint32 target);
static uint32 choose_target(const RoleStep *step, Obstacle *obstacle);
static bool is_ready(const RoleStep *step, const PgraftHaMember *member, Obstacle *obstacle);
static bool is_close(const RoleStep *step, uint64 lsn);
static const PgraftStandbyProgress *progress_of(const RoleStep *step, const PgraftHaMember *member);
static raft_time measure_standstill(RoleStep *step);
static bool pause_clients(RoleStep *step);
static void stop(RoleStep *step);
static int	count_other_standbys(const RoleStep *step);
static bool is_needed_in(const RoleStep *step, const PgraftHaSyncSet *set);
static void abort_switchover(RoleStep *step, uint32 member, const char *text);

void
pgraft_role_hand_over(RoleStep *step)
{
	PgraftHandover *handover = &step->policy->handover;

	if (handover->serial != step->document->switchover_serial)
	{
		memset(handover, 0, sizeof(*handover));
		handover->serial = step->document->switchover_serial;
		handover->began_lsn = step->in->primary.inserted_lsn;
		enter_stage(step, PGRAFT_HANDOVER_PREPARING);
		(void) pgraft_role_first(step, PGRAFT_ROLE_BEGIN_HANDOVER);
		return;
	}

	/* each stage returns true when it is complete */
	pgraft_role_show(step, PGRAFT_HA_ROLE_PRIMARY, "preparing the switchover");
	pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_SOON_MS);
	if (handover->stage == PGRAFT_HANDOVER_PREPARING && prepare(step))
		enter_stage(step, PGRAFT_HANDOVER_PAUSING);
	if (handover->stage == PGRAFT_HANDOVER_PAUSING && pause_clients(step))
		enter_stage(step, PGRAFT_HANDOVER_STOPPED);
	if (handover->stage == PGRAFT_HANDOVER_STOPPED)
		stop(step);
}

void
pgraft_role_replace_unfit_primary(RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *best = NULL;
	PgraftHaCommand *command;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		uint64		replayed = step->in->primary.standbys[i].replayed_lsn;

		if (pgraft_ha_may_hand_over_to(document, member) && replayed != 0 &&
			replayed + CLOSE_BYTES >= step->in->primary.flushed_lsn &&
			(best == NULL || pgraft_ha_compare_preference(document, member, best) > 0))
			best = member;
	}

	/* a switchover would freeze a change of the sync set */
	if (best == NULL || document->next_sync.n > 0 ||
		!pgraft_policy_may_repeat(&step->policy->switchover_at, step->in->now))
		return;
	command = pgraft_role_propose(step, PGRAFT_HA_SWITCHOVER);
	command->member = best->id;
	command->as.switchover.serial = document->switchover_serial;
	command->as.switchover.timeout = PGRAFT_HA_SWITCHOVER_TIMEOUT;
	command->as.switchover.kind = PGRAFT_SWITCHOVER_AUTOMATIC;
}

/* Moves the switchover to a stage, and records the time. */
static void
enter_stage(RoleStep *step, PgraftHandoverStage stage)
{
	step->policy->handover.stage = stage;
	step->policy->handover.since = step->in->now;
}

/* ----------------------------------------------------------------
 * Preparing
 * ----------------------------------------------------------------
 */

/*
 * Runs the stage PREPARING: waits for the checkpoints, proposes a target if there is none, and
 * aborts if none becomes ready.  Returns true once the document names a target that is ready.
 */
static bool
prepare(RoleStep *step)
{
	PgraftHandover *handover = &step->policy->handover;
	raft_time	waited;
	PgraftHaCommand *command;
	Obstacle	obstacle;
	const PgraftHaMember *unfit = find_unfit_target(step, step->document->switchover_target);
	uint32		target;
	uint32		stopped = find_blocking_task(step, &step->document->sync);

	/* the sync set shrinks only after the switchover, and not in strict mode */
	if (stopped == 0)
		stopped = find_blocking_task(step, &step->document->next_sync);
	if (stopped != 0 && step->document->mode != PGRAFT_HA_STRICT)
	{
		abort_switchover(step, stopped, HAS_TASK);
		return false;
	}
	if (pgraft_role_first(step, PGRAFT_ROLE_CHECKPOINT))
		return false;
	if (unfit != NULL && !awaits_checks(step))
	{
		abort_switchover(step, unfit->id, IS_UNFIT);
		return false;
	}
	target = choose_target(step, &obstacle);

	/* without any candidate, a slow checkpoint must not delay the abort */
	if ((target != 0 || obstacle.member != 0) && (awaits_checkpoint(step) || awaits_checks(step)))
	{
		handover->checkpoint_ms = step->in->now - handover->since;
		return false;
	}
	waited = step->in->now - handover->since - handover->checkpoint_ms;
	if (target != 0 && step->document->switchover_target != 0)
		return true;
	if (waited >= FOLLOW_MS || measure_standstill(step) >= STILL_MS)
		abort_switchover(step, obstacle.member, obstacle.text);
	else if (target != 0)
	{
		command = pgraft_role_propose(step, PGRAFT_HA_SWITCHOVER_TARGET);
		command->member = target;
		command->as.switchover_target.serial = step->document->switchover_serial;
	}
	return false;
}

/* Returns a standby of the set that has stopped for a task, if too few others stream, or else 0. */
static uint32
find_blocking_task(const RoleStep *step, const PgraftHaSyncSet *set)
{
	uint32		stopped = 0;
	int			streaming = 0;
	int			i;

	for (i = 0; i < set->n; i++)
	{
		const PgraftHaMember *member = pgraft_ha_known_member(step->document, set->members[i]);

		if (member == NULL || member->id == step->in->id)
			continue;
		if (progress_of(step, member)->flushed_lsn != 0)
			streaming++;
		else if (member->task != PGRAFT_TASK_NONE)
			stopped = member->id;
	}
	return streaming < set->k ? stopped : 0;
}

/*
 * Returns whether the switchover waits for a checkpoint.  The one after the promotion must be complete,
 * or the server could not become a standby again.  The switchover's own only shortens the recovery.  It
 * gets more time if the sync set has too few other standbys, because commits then wait for that recovery.
 */
static bool
awaits_checkpoint(const RoleStep *step)
{
	const PgraftPrimaryInput *primary = &step->in->primary;
	const PgraftHaSyncSet *sync = &step->document->sync;
	raft_time	waited = step->in->now - step->policy->handover.since;
	raft_time	limit = sync->k > 0 && sync->n - 2 < sync->k ? NEEDED_CHECKPOINT_MS : CHECKPOINT_MS;

	return (!primary->checkpoint_is_complete && waited < limit) || !primary->promotion_is_complete;
}

/*
 * Returns whether the primary or a streaming member has yet to check its fitness.  One that has never
 * done so, is unhealthy, or takes too long, is judged by its last report.  A hung postmaster starts no probe.
 * A silent standby's walsender stays for a while, but it cannot become the target before it confirms new WAL.
 */
static bool
awaits_checks(const RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	raft_time	limit = Min(FITNESS_MS, (raft_time) (document->switchover_timeout / 3000));
	raft_time	waited = step->in->now - step->policy->handover.since;
	int			i;

	for (i = 0; waited < limit && i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (member->id != step->in->id && waited >= SILENT_MS &&
			progress_of(step, member)->flushed_lsn <= step->policy->handover.began_lsn)
			continue;
		if (member->problems.has[PGRAFT_CODE_FITNESS_CHECKED] && pgraft_ha_due_check(document, member) != 0 &&
			member->fault == PGRAFT_HA_CAUSE_NONE && progress_of(step, member)->flushed_lsn != 0)
			return true;
	}
	return false;
}

/* Like pgraft_ha_find_unfit_target(), unless the switchover is forced. */
static const PgraftHaMember *
find_unfit_target(const RoleStep *step, uint32 target)
{
	return step->document->switchover_kind == PGRAFT_SWITCHOVER_FORCED ? NULL :
		pgraft_ha_find_unfit_target(step->document, target, true);
}

/*
 * Returns the named target if it is ready.  If none was named, returns the preferred member among
 * those that are ready; more WAL breaks a tie.  Returns 0, with the reason in *obstacle, if none is
 * ready.
 */
static uint32
choose_target(const RoleStep *step, Obstacle *obstacle)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *best = pgraft_ha_known_member(document, document->switchover_target);
	int			i;

	obstacle->member = 0;
	obstacle->text = "each standby is delayed, in maintenance, or needs a repair";
	if (best != NULL)
		return is_ready(step, best, obstacle) ? best->id : 0;
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		int			order;

		if (member->id == step->in->id || member->delayed || !pgraft_ha_may_lead(document, member) ||
			member->state == PGRAFT_HA_MEMBER_REWIND || member->state == PGRAFT_HA_MEMBER_RECLONE ||
			!is_ready(step, member, obstacle))
			continue;
		order = best == NULL ? 1 : pgraft_ha_compare_rank(document, member, best);
		if (order == 0 && progress_of(step, member)->flushed_lsn != progress_of(step, best)->flushed_lsn)
			order = progress_of(step, member)->flushed_lsn > progress_of(step, best)->flushed_lsn ? 1 : -1;
		if (order > 0 || (order == 0 && pgraft_ha_compare_preference(document, member, best) > 0))
			best = member;
	}
	if (best == NULL)
		return 0;
	obstacle->member = 0;
	obstacle->text = "";
	return best->id;
}

/*
 * Returns whether the member is healthy and fit, stays up, and has flushed and replayed nearly all WAL.  Else
 * fills *obstacle.
 */
static bool
is_ready(const RoleStep *step, const PgraftHaMember *member, Obstacle *obstacle)
{
	if (member->fault != PGRAFT_HA_CAUSE_NONE)
		obstacle->text = "is unhealthy";
	else if (member->task != PGRAFT_TASK_NONE)
		obstacle->text = HAS_TASK;
	else if (find_unfit_target(step, member->id) != NULL)
		obstacle->text = IS_UNFIT;
	else if (!is_close(step, progress_of(step, member)->flushed_lsn))
		obstacle->text = "does not keep up with the primary";
	else if (!is_close(step, progress_of(step, member)->replayed_lsn))
		obstacle->text = "does not replay the WAL that it receives";
	else
		return true;
	obstacle->member = member->id;
	return false;
}

/*
 * Returns whether a standby at `lsn` has nearly caught up.  A connection can outlive its standby,
 * so the position must also be in WAL written since the switchover began, such as the checkpoint.
 */
static bool
is_close(const RoleStep *step, uint64 lsn)
{
	return lsn > step->policy->handover.began_lsn && lsn + CLOSE_BYTES >= step->in->primary.flushed_lsn;
}

/* Returns the flush and replay positions of a member, which must point into the document. */
static const PgraftStandbyProgress *
progress_of(const RoleStep *step, const PgraftHaMember *member)
{
	PgraftStandbyProgress *own = &step->policy->handover.own;

	Assert(member == pgraft_ha_known_member(step->document, member->id));

	/* in a demotion the primary may be its own target */
	own->flushed_lsn = own->replayed_lsn = step->in->primary.flushed_lsn;
	return member->id == step->in->id ? own : &step->in->primary.standbys[member - step->document->members];
}

/*
 * Returns for how long the named target's replay has not advanced, or 0 without a target.  A replay
 * that is paused, or blocked by a query, is not worth waiting for.
 */
static raft_time
measure_standstill(RoleStep *step)
{
	PgraftHandover *handover = &step->policy->handover;
	const PgraftHaMember *target = pgraft_ha_known_member(step->document, step->document->switchover_target);

	if (target == NULL)
		return 0;
	if (progress_of(step, target)->replayed_lsn != handover->replayed_lsn || handover->replayed_at == 0)
	{
		handover->replayed_lsn = progress_of(step, target)->replayed_lsn;
		handover->replayed_at = step->in->now;
	}
	return step->in->now - handover->replayed_at;
}

/* ----------------------------------------------------------------
 * Pausing and stopping
 * ----------------------------------------------------------------
 */

/*
 * Runs the stage PAUSING.  Returns true once poolers and proxies have paused their clients.  These
 * wait until the next primary serves, so the target is not checked again before this server stops.
 */
static bool
pause_clients(RoleStep *step)
{
	step->out->since = step->policy->handover.since;
	return !pgraft_role_first(step, PGRAFT_ROLE_PAUSE_CLIENTS) && step->in->primary.clients_are_paused;
}

/*
 * Runs the stage STOPPED: terminates the sessions, stops WAL writes, and proposes DRAINED once the
 * target has confirmed all WAL.
 *
 * A commit that passed the fence before it closed is acknowledged or terminated before the end of
 * the WAL is read; with k = 0, only this server has it.  A session may be suspended, or waiting for
 * a slow disk.  The switchover continues without it: HOLD_WAL flushes any commit record that it has
 * inserted, and lets no later one reach the disk.
 */
static void
stop(RoleStep *step)
{
	const PgraftRoleInput *in = step->in;
	PgraftHandover *handover = &step->policy->handover;
	const PgraftHaMember *target = pgraft_ha_known_member(step->document, step->document->switchover_target);
	PgraftHaDrainedCommand *drained;

	if (target == NULL)
	{
		pgraft_role_show(step, in->role, NULL);
		abort_switchover(step, 0, "the target is no longer a member");
		return;
	}
	pgraft_role_show(step, PGRAFT_HA_ROLE_DEMOTING, "handing over to the other server");
	pgraft_role_act(step, PGRAFT_ROLE_WAIT, 1);
	if (pgraft_role_first(step, PGRAFT_ROLE_END_SESSIONS) ||
		(in->primary.has_sessions && in->now - handover->since < SESSIONS_MS) ||
		pgraft_role_first(step, PGRAFT_ROLE_HOLD_WAL) || in->primary.held_lsn == 0)
		return;
	if (handover->held_lsn != in->primary.held_lsn)
	{
		handover->held_lsn = in->primary.held_lsn;
		handover->held_at = in->now;
	}
	if (progress_of(step, target)->flushed_lsn < handover->held_lsn)
	{
		if (in->now - handover->held_at >= CATCH_UP_MS)
			abort_switchover(step, target->id, "did not confirm the last WAL");
		return;
	}
	handover->other_standbys = count_other_standbys(step);
	drained = &pgraft_role_propose(step, PGRAFT_HA_DRAINED)->as.drained;
	drained->serial = handover->serial;
	drained->wal = in->wal;
	drained->wal.lsn = handover->held_lsn;
	drained->stopped_for = (int64) Max(in->now - handover->since, 1) * 1000;	/* 0 would mean unknown */
	pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_SOON_MS);
}

/* Returns how many standbys other than the target have nearly caught up and are in every sync set. */
static int
count_other_standbys(const RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	int			n = 0;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		uint32		id = document->members[i].id;

		if (id != step->in->id && id != document->switchover_target &&
			pgraft_ha_set_contains(&document->sync, id) &&
			(document->next_sync.n == 0 || pgraft_ha_set_contains(&document->next_sync, id)) &&
			is_close(step, step->in->primary.standbys[i].flushed_lsn))
			n++;
	}
	return n;
}

/* Returns whether the sync set includes this server, and had too few other standbys at the handover. */
static bool
is_needed_in(const RoleStep *step, const PgraftHaSyncSet *set)
{
	return pgraft_ha_set_contains(set, step->in->id) && step->policy->handover.other_standbys < set->k;
}

bool
pgraft_role_successor_needs_standby(const RoleStep *step)
{
	const PgraftHandover *handover = &step->policy->handover;

	return handover->serial != step->document->switchover_serial ||
		is_needed_in(step, &step->document->sync) || is_needed_in(step, &step->document->next_sync);
}

/* Proposes SWITCHOVER_ABORT.  The reason is `text`, after "member N " unless `member` is 0. */
static void
abort_switchover(RoleStep *step, uint32 member, const char *text)
{
	char	   *reason = pgraft_role_propose(step, PGRAFT_HA_SWITCHOVER_ABORT)->as.switchover_abort.reason;
	size_t		length = 0;
	uint32		unit = 1;

	/* C89 has no snprintf() */
	if (member != 0)
	{
		length = strlcpy(reason, "member ", PGRAFT_HA_REASON_SIZE);
		while (member / unit >= 10)
			unit *= 10;
		for (; unit > 0; unit /= 10)
			reason[length++] = (char) ('0' + member / unit % 10);
		reason[length++] = ' ';
	}
	strlcpy(reason + length, text, PGRAFT_HA_REASON_SIZE - length);
	pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_NEAR_MS);
}
