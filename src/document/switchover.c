/*-------------------------------------------------------------------------
 *
 * switchover.c
 *	  The commands that schedule, start, complete and abort a switchover.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/switchover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/fitness.h"
#include "pgraft/floor.h"
#include "pgraft/task.h"
#include "pgraft/version.h"

#include "internal.h"

static int	kind_of(const PgraftHaDocument *document, int kind, int last);
static PgraftHaResult check_target_now(const PgraftHaDocument *document, uint32 target, int kind,
									   const char **why);
static PgraftHaResult check_target(const PgraftHaDocument *document, uint32 target, int kind,
								   const char **why);
static void make_relay(PgraftHaDocument *document, uint32 target);
static void demote(PgraftHaDocument *document, const PgraftHaCommand *command,
				   const PgraftHaWalEnd *wal, const char *reason, int64 stopped_for,
				   const char **why);

PgraftHaResult
pgraft_ha_apply_switchover(PgraftHaDocument *document, const PgraftHaCommand *command,
						   const char **why)
{
	int64		scheduled_at = document->scheduled_at;
	int			kind = kind_of(document, command->as.switchover.kind, PGRAFT_SWITCHOVER_AUTOMATIC);
	PgraftHaResult result;

	if (command->as.switchover.serial != document->switchover_serial)
	{
		*why = "there was another switchover since";
		return PGRAFT_HA_STALE;
	}
	if (kind == PGRAFT_SWITCHOVER_AUTOMATIC &&
		!pgraft_ha_may_hand_over_to(document, pgraft_ha_known_member(document, command->member)))
	{
		*why = "the primary no longer hands over to that member by itself";
		return PGRAFT_HA_STALE;
	}
	result = check_target_now(document, command->member, kind, why);
	if (result != PGRAFT_HA_DONE)
		return result;
	if (command->as.switchover.is_scheduled)
		pgraft_ha_end_schedule(document);
	pgraft_ha_begin_switchover(document, command->member, command->as.switchover.timeout, kind);

	/* it counts as missed only once an abort has left a reason */
	if (command->as.switchover.is_scheduled && document->format_version >= PGRAFT_SINCE_SURVEYS)
		document->missed_at = scheduled_at;
	make_relay(document, command->member);
	*why = kind == PGRAFT_SWITCHOVER_AUTOMATIC ? "a switchover begins: the primary is unfit, see pgraft_health" :
		"a switchover begins: the primary prepares it";
	return PGRAFT_HA_DONE;
}

/* Returns the kind in a command if it is valid, up to `last`.  Older logs can have any value there. */
static int
kind_of(const PgraftHaDocument *document, int kind, int last)
{
	return document->format_version >= PGRAFT_SINCE_FITNESS && kind >= 0 && kind <= last ? kind :
		PGRAFT_SWITCHOVER_CHECKED;
}

PgraftHaResult
pgraft_ha_apply_switchover_target(PgraftHaDocument *document, const PgraftHaCommand *command,
								  const char **why)
{
	PgraftHaResult result;

	if (command->as.switchover_target.serial != document->switchover_serial ||
		document->switchover_target != 0)
	{
		*why = "it is for another switchover";
		return PGRAFT_HA_STALE;
	}
	result = check_target_now(document, command->member, document->switchover_kind, why);
	if (result != PGRAFT_HA_DONE)
		return result;
	document->switchover_target = command->member;
	make_relay(document, command->member);
	*why = "the primary has chosen its successor";
	return PGRAFT_HA_DONE;
}

/* Like check_target(), for a switchover that begins now.  A task may end before a scheduled one. */
static PgraftHaResult
check_target_now(const PgraftHaDocument *document, uint32 target, int kind, const char **why)
{
	const PgraftHaMember *member = pgraft_ha_known_member(document, target);

	if (member == NULL || member->task == PGRAFT_TASK_NONE)
		return check_target(document, target, kind, why);
	*why = member->task == PGRAFT_TASK_RESTART ? "the target is being restarted" : "the target is being re-cloned";
	return PGRAFT_HA_REFUSED;
}

/*
 * Checks whether a switchover to `target` (0 = the best candidate) is possible.  Returns
 * PGRAFT_HA_DONE if so, and otherwise PGRAFT_HA_REFUSED with the reason in *why.
 */
static PgraftHaResult
check_target(const PgraftHaDocument *document, uint32 target, int kind, const char **why)
{
	const PgraftHaMember *member = pgraft_ha_known_member(document, target);

	if (target == document->primary)
	{
		*why = "the target is already the primary";
		return PGRAFT_HA_REFUSED;
	}
	if (target != 0 && member == NULL)
	{
		*why = "the target is not a data member";
		return PGRAFT_HA_REFUSED;
	}
	if (document->n_members < 2)
	{
		*why = "there is no other data member";
		return PGRAFT_HA_REFUSED;
	}
	if (member != NULL && (member->state == PGRAFT_HA_MEMBER_REWIND ||
						   member->state == PGRAFT_HA_MEMBER_RECLONE))
	{
		*why = "the target must be rewound or cloned first";
		return PGRAFT_HA_REFUSED;
	}
	if (member != NULL && member->fault != PGRAFT_HA_CAUSE_NONE)
	{
		*why = "the target is unhealthy: see the row \"member progress\" of pgraft_health";
		return PGRAFT_HA_REFUSED;
	}
	if (member != NULL && member->delayed)
	{
		*why = "the target is a delayed standby (recovery_min_apply_delay), or is in maintenance";
		return PGRAFT_HA_REFUSED;
	}
	if (member != NULL && (member->role_flags & PGRAFT_HA_NEVER_PRIMARY) != 0)
	{
		*why = "the target must never become the primary (pgraft.primary_candidate is off there)";
		return PGRAFT_HA_REFUSED;
	}
	if (target == 0 && !pgraft_ha_has_successor(document))
	{
		*why = "no other member becomes the primary unless it is named";
		return PGRAFT_HA_REFUSED;
	}
	if (kind != PGRAFT_SWITCHOVER_FORCED && pgraft_ha_find_unfit_target(document, target, false) != NULL)
	{
		*why = "the target is unfit: see the row \"fitness\" of pgraft_health";
		return PGRAFT_HA_REFUSED;
	}
	return PGRAFT_HA_DONE;
}

PgraftHaResult
pgraft_ha_apply_schedule(PgraftHaDocument *document, const PgraftHaCommand *command,
						 const char **why)
{
	int			kind = kind_of(document, command->as.schedule.kind, PGRAFT_SWITCHOVER_FORCED);
	PgraftHaResult result = check_target(document, command->member, kind, why);

	if (result != PGRAFT_HA_DONE)
		return result;
	if (command->as.schedule.delay <= 0)
	{
		*why = "the time has passed";
		return PGRAFT_HA_REFUSED;
	}
	document->scheduled_at = command->time + command->as.schedule.delay;
	document->scheduled_target = command->member;
	document->scheduled_kind = kind;
	document->missed_at = 0;
	*why = "a switchover was scheduled";
	return PGRAFT_HA_DONE;
}

PgraftHaResult
pgraft_ha_apply_cancel_schedule(PgraftHaDocument *document, const PgraftHaCommand *command,
								const char **why)
{
	const char *reason = command->as.cancel_schedule.reason;

	if (document->scheduled_at == 0)
		return PGRAFT_HA_UNCHANGED;
	if (reason[0] != '\0')
		pgraft_ha_miss_schedule(document, reason);
	pgraft_ha_end_schedule(document);
	*why = "the scheduled switchover was cancelled";
	return PGRAFT_HA_DONE;
}

PgraftHaResult
pgraft_ha_apply_demoted(PgraftHaDocument *document, const PgraftHaCommand *command,
						const char **why)
{
	const PgraftHaDemotedCommand *args = &command->as.demoted;

	demote(document, command, &args->wal, args->reason, 0, why);
	return PGRAFT_HA_DONE;
}

/*
 * Begins the next epoch for DEMOTED or DRAINED, and records `wal` as the old primary's report.
 *
 * A primary that was restarted while the cluster is paused is assigned again at once, because the
 * operator expects it back.  No other report is needed: it has the commits that it acknowledged,
 * and had all earlier ones when it was promoted.  That does not hold if its WAL ends below the floor.
 */
static void
demote(PgraftHaDocument *document, const PgraftHaCommand *command, const PgraftHaWalEnd *wal,
	   const char *reason, int64 stopped_for, const char **why)
{
	bool		planned = document->phase == PGRAFT_HA_DRAINING;
	int			cause = planned ? PGRAFT_HA_CAUSE_SWITCHOVER : PGRAFT_HA_CAUSE_RESTARTED;
	uint32		target = document->switchover_target;
	int64		timeout = document->switchover_timeout;
	PgraftHaMember *member;

	if (document->switchover_kind == PGRAFT_SWITCHOVER_AUTOMATIC)
		reason = "switchover from an unfit primary";
	else if (planned || reason[0] == '\0')
		reason = pgraft_ha_cause_text(cause);
	pgraft_ha_begin_epoch(document, command, planned ? PGRAFT_EPOCH_SWITCHOVER : PGRAFT_EPOCH_FAILOVER,
						  cause, reason);
	if (planned)
	{
		document->switchover_target = target;
		document->switchover_from = command->member;
		document->switchover_timeout = timeout;
		document->switchover_lsn = wal->lsn;
		pgraft_ha_current_entry(document)->duration = Max(stopped_for, 0);
	}
	member = pgraft_ha_find_member(document, command->member);
	member->reported = !pgraft_ha_left_its_timeline(document, command->epoch, wal->tag,
													wal->timeline);
	member->wal_epoch = command->epoch;
	member->timeline = wal->timeline;
	member->lsn = wal->lsn;
	pgraft_ha_record_report(document, member, command->time);
	if (document->paused && !planned && member->reported && pgraft_ha_reaches_floor(document, member))
	{
		PgraftChoice choice;

		pgraft_ha_name_primary(document, member->id, PGRAFT_RULE_PAUSED, PGRAFT_PROOF_SAME_PRIMARY, &choice);
		pgraft_ha_assign(document, &choice);
		*why = "the primary was restarted while the cluster is paused, and keeps its role";
		return;
	}
	*why = planned ? "the primary demoted itself for the switchover" :
		"a new epoch begins: the primary is a standby now";
	(void) pgraft_ha_settle(document);
}

PgraftHaResult
pgraft_ha_apply_drained(PgraftHaDocument *document, const PgraftHaCommand *command,
						const char **why)
{
	const PgraftHaDrainedCommand *args = &command->as.drained;

	if (args->serial != document->switchover_serial)
	{
		*why = "it is for another switchover";
		return PGRAFT_HA_STALE;
	}
	if (document->demotes)
	{
		pgraft_ha_complete_demotion(document, command);
		*why = "the primary has stopped, and the cluster follows its source";
		return PGRAFT_HA_DONE;
	}
	demote(document, command, &args->wal, "", args->stopped_for, why);
	if (document->phase == PGRAFT_HA_SEALING)
		*why = "the primary has stopped for the switchover";
	else
		*why = "the primary has stopped for the switchover, and the next is assigned";
	return PGRAFT_HA_DONE;
}

PgraftHaResult
pgraft_ha_apply_abort(PgraftHaDocument *document, const PgraftHaCommand *command,
					  const char **why)
{
	const char *reason = command->as.switchover_abort.reason;

	if (document->switchover_from == 0)
		return PGRAFT_HA_UNCHANGED;
	memset(document->abort_reason, 0, sizeof(document->abort_reason));
	strlcpy(document->abort_reason, reason[0] != '\0' ? reason : "it took too long",
			sizeof(document->abort_reason));
	pgraft_ha_end_switchover(document);
	if (document->phase == PGRAFT_HA_DRAINING)
	{
		document->phase = PGRAFT_HA_STEADY;
		*why = "the switchover was aborted before it began";
		return PGRAFT_HA_DONE;
	}
	*why = pgraft_ha_settle(document) ?
		"the switchover was aborted: a primary with all WAL is assigned" :
		"the switchover was aborted: any member with all WAL can be chosen";
	return PGRAFT_HA_DONE;
}

/*
 * Lets the target of a switchover change places with its relay, if it has one.  It must confirm the last
 * WAL to the primary itself.
 */
static void
make_relay(PgraftHaDocument *document, uint32 target)
{
	PgraftHaMember *relay = pgraft_ha_find_member(document, pgraft_ha_relay_of(document, target));

	if (relay == NULL)
		return;
	pgraft_ha_replace_relay(document, relay->id, target);
	pgraft_ha_find_member(document, target)->upstream = 0;
	if (!pgraft_ha_is_in_sync_set(document, relay->id))
		relay->upstream = target;
}
