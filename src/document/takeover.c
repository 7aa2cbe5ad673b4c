/*-------------------------------------------------------------------------
 *
 * takeover.c
 *	  Applies the commands of a takeover: TAKEOVER, and the LOSS of each member that returns.
 *
 * The old site may continue without knowing of the takeover.  Each of its restarts and failovers takes
 * the next epoch and the next timeline.  pg_rewind and archives cannot tell apart two timelines with one
 * number, so a takeover leaves a gap in both sequences.
 *
 * It may also fail over, so no single member knows the whole loss.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/takeover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/takeover.h"
#include "pgraft/version.h"

#include "internal.h"

static void await_counts(PgraftHaDocument *document, const PgraftHaEpoch *entry, uint32 id);
static void end_repair_turns(PgraftHaDocument *document);
static bool is_awaited_count(const PgraftHaDocument *document, const PgraftHaMember *member,
							 const PgraftHaLossCommand *loss);
static bool adds_to_history(const PgraftHaEpoch *entry, const PgraftHaLossCommand *loss);

/*
 * The epoch's timeline is the last skipped one until the promotion.  So the gap remains if the promotion
 * needs another epoch (pgraft_ha_taken_timeline).
 */
PgraftHaResult
pgraft_ha_apply_takeover(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaTakeoverCommand *args = &command->as.takeover;
	uint32		taken = pgraft_ha_taken_timeline(document);
	char		reason[PGRAFT_HA_REASON_SIZE];
	PgraftHaEpoch *entry;
	int			i;

	if (args->steps == 0 || args->steps >= PGRAFT_GENERATIONS)
	{
		*why = "the number of steps is out of range";
		return PGRAFT_HA_REFUSED;
	}
	document->epoch += (uint64) args->steps * PGRAFT_EPOCHS_PER_STEP;
	pgraft_write_epoch_reason(reason, PGRAFT_EPOCH_TAKEOVER, "");
	pgraft_ha_begin_epoch(document, command, PGRAFT_EPOCH_TAKEOVER, PGRAFT_HA_CAUSE_OPERATOR, reason);
	document->force_target = command->member;
	entry = pgraft_ha_current_entry(document);
	entry->timeline = taken + args->steps * pgraft_epoch_rules(entry)->skipped_timelines;

	/* the entries stay, and with them the sites and the slots */
	for (i = 0; i < document->n_members; i++)
	{
		PgraftHaMember *member = &document->members[i];

		if (member->id != command->member)
			member->incarnation = Max(member->incarnation, args->incarnation);
	}
	await_counts(document, entry, command->member);
	pgraft_ha_cancel_order(document);
	if (document->format_version >= PGRAFT_SINCE_FRESH_TURNS)
		end_repair_turns(document);
	*why = "a new epoch begins: a standby site takes over";
	return PGRAFT_HA_DONE;
}

/*
 * Marks the members whose counts make the loss exact.  Any member of the old primary's site may have
 * succeeded it.  If member `id` takes over at that site itself, the primary may have been anywhere.
 */
static void
await_counts(PgraftHaDocument *document, const PgraftHaEpoch *entry, uint32 id)
{
	const PgraftHaMember *old = pgraft_ha_known_member(document, entry->old_primary);
	bool		awaits_all = old == NULL ||
		!pgraft_ha_are_at_different_sites(old, pgraft_ha_known_member(document, id));
	int			i;

	document->n_uncounted = 0;
	for (i = 0; i < document->n_members; i++)
	{
		PgraftHaMember *member = &document->members[i];

		member->is_uncounted = member->id != id &&
			(awaits_all || !pgraft_ha_are_at_different_sites(old, member));
		document->n_uncounted += member->is_uncounted;
	}
}

/*
 * Ends the turns that the old cluster has granted.  A repairer that has finished tells only that cluster's
 * leader, so each new leader would wait for it.  One that still works reports to the new leader.
 */
static void
end_repair_turns(PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		document->members[i].repair_turn = PGRAFT_TURN_NONE;
		document->members[i].repair_awaits = 0;
	}
	document->repair_serial++;
}

PgraftHaResult
pgraft_ha_apply_loss(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaLossCommand *loss = &command->as.loss;
	PgraftHaEpoch *entry = (PgraftHaEpoch *) pgraft_ha_find_epoch(document, loss->loss_epoch);
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);

	if (pgraft_ha_knows_loss(document, command->member, loss))
		return PGRAFT_HA_UNCHANGED;
	member->is_held = loss->is_held;
	if (adds_to_history(entry, loss))
	{
		entry->lost_commits = Max(entry->lost_commits, (uint64) loss->commits);
		entry->lag = Max(entry->lag, loss->bytes);
	}
	if (is_awaited_count(document, member, loss))
	{
		member->is_uncounted = false;
		entry->is_counted = --document->n_uncounted == 0;
	}
	*why = loss->is_held ? "a member has returned, and only an operator may discard its data" :
		"a member has returned, and has counted what the takeover lost";
	return PGRAFT_HA_DONE;
}

bool
pgraft_ha_knows_loss(const PgraftHaDocument *document, uint32 id, const PgraftHaLossCommand *loss)
{
	const PgraftHaMember *member = pgraft_ha_known_member(document, id);

	return member != NULL && member->is_held == loss->is_held && !is_awaited_count(document, member, loss) &&
		!adds_to_history(pgraft_ha_find_epoch(document, loss->loss_epoch), loss);
}

/*
 * Returns whether the last takeover awaits this count.  The count names a later epoch if the promotion
 * needed one.  It is about another loss if there was a promotion in between, as after an undo.
 */
static bool
is_awaited_count(const PgraftHaDocument *document, const PgraftHaMember *member,
				 const PgraftHaLossCommand *loss)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, loss->loss_epoch);

	if (!member->is_uncounted || document->n_uncounted == 0 || loss->commits < 0 || entry == NULL ||
		!entry->lagged || pgraft_ha_takeover_after(document, entry->epoch) != NULL)
		return false;
	while (!entry->is_takeover && entry > document->history && !entry[-1].promoted)
		entry--;
	return entry->is_takeover;
}

/* Returns whether a count raises the loss of the entry, which may be NULL. */
static bool
adds_to_history(const PgraftHaEpoch *entry, const PgraftHaLossCommand *loss)
{
	return entry != NULL && entry->lagged && loss->commits >= 0 &&
		((uint64) loss->commits > entry->lost_commits || loss->bytes > entry->lag);
}
