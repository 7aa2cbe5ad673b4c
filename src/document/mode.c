/*-------------------------------------------------------------------------
 *
 * mode.c
 *	  The replication mode, the WAL positions that the primary records, and the choice of a
 *	  lagging member in async mode.
 *
 * Changing the mode is safe, because the mode alone changes no sync set, and a lagging member is
 * chosen only while every set in force has k = 0.
 *	- From quorum or strict to async: until SYNC_END has dropped the last set with k > 0,
 *	  a failover needs reports as before.  MODE and SYNC_END carry the primary's position,
 *	  so the measured lag includes every commit that standbys have confirmed.
 *	- From async to quorum or strict: after MODE, only the primary itself can be chosen
 *	  again, until SYNC_END has put a set with k > 0 in force.  That happens only after k
 *	  of its standbys have caught up.
 *
 * Lag is measured against the last position that the primary recorded.  No other member can know
 * what it wrote later.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/mode.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

static uint32 choose_lagged(const PgraftHaDocument *document, uint64 *lag, PgraftChoice *choice);
static int	exclude_lagged(const PgraftHaDocument *document, const PgraftHaMember *member);

PgraftHaResult
pgraft_ha_apply_positions(PgraftHaDocument *document, const PgraftHaCommand *command,
						  const char **why)
{
	const PgraftHaPositionsCommand *args = &command->as.positions;
	int			i;

	if (args->primary_lsn == 0)
	{
		*why = "the position is missing";
		return PGRAFT_HA_REFUSED;
	}
	pgraft_ha_record_primary_lsn(document, args->primary_lsn, command->time);
	if (document->format_version >= PGRAFT_SINCE_FLOOR && document->phase != PGRAFT_HA_FOLLOWING)
		pgraft_ha_raise_floor(document, args->floor_lsn);
	for (i = 0; i < args->n; i++)
	{
		PgraftHaMember *member = pgraft_ha_find_member(document, args->members[i]);

		if (member != NULL && args->kept_lsn[i] != 0)
			member->kept_lsn = args->kept_lsn[i];
	}
	return PGRAFT_HA_DONE;
}

void
pgraft_ha_inherit_archive(const PgraftHaDocument *document, PgraftHaMember *primary)
{
	const PgraftHaMember *old = pgraft_ha_known_member(document, document->old_primary);

	if (old != NULL && old->kept_lsn != 0)
		primary->kept_lsn = old->kept_lsn;
}

PgraftHaResult
pgraft_ha_apply_mode(PgraftHaDocument *document, const PgraftHaCommand *command,
					 const char **why)
{
	const PgraftHaModeCommand *args = &command->as.mode;
	static const char *const texts[] = {
		"commits wait for a quorum of standbys",
		"commits wait for a quorum of standbys, even if too few are available",
		"commits do not wait for standbys: a failover may lose some"
	};

	if (args->mode < PGRAFT_HA_QUORUM || args->mode > PGRAFT_HA_ASYNC ||
		args->wanted_k < 0 || args->wanted_k >= PGRAFT_HA_MAX_MEMBERS)
	{
		*why = "this release does not know the mode";
		return PGRAFT_HA_REFUSED;
	}
	if (document->mode == args->mode && document->wanted_k == args->wanted_k &&
		document->maximum_lag == args->maximum_lag)
		return PGRAFT_HA_UNCHANGED;
	if (args->mode != PGRAFT_HA_ASYNC)
		pgraft_ha_await_nobody(document);
	document->mode = args->mode;
	document->wanted_k = args->wanted_k;
	document->maximum_lag = args->maximum_lag;
	pgraft_ha_record_primary_lsn(document, args->primary_lsn, command->time);
	*why = texts[document->mode];
	return PGRAFT_HA_DONE;
}

/* ----------------------------------------------------------------
 * Choosing a lagging member
 * ----------------------------------------------------------------
 */

PgraftHaResult
pgraft_ha_apply_accept_lag(PgraftHaDocument *document, const PgraftHaCommand *command,
						   const char **why)
{
	uint64		lag;
	PgraftChoice choice;
	uint32		chosen = choose_lagged(document, &lag, &choice);
	PgraftHaEpoch *entry;

	(void) command;
	if (chosen == 0)
	{
		*why = "no member that reported has enough WAL to be chosen";
		return PGRAFT_HA_REFUSED;
	}
	pgraft_ha_assign(document, &choice);
	entry = pgraft_ha_current_entry(document);
	entry->lagged = true;
	entry->lag = lag;
	entry->keeps_slots = pgraft_ha_covers_consumers(document, pgraft_ha_known_member(document, chosen));
	*why = "a primary is assigned that may lack the newest commits (mode async)";
	return PGRAFT_HA_DONE;
}

uint32
pgraft_ha_choose_lagged(const PgraftHaDocument *document, uint64 *lag)
{
	PgraftChoice choice;

	return choose_lagged(document, lag, &choice);
}

/* Does the work of pgraft_ha_choose_lagged(), and fills *choice if it returns a member. */
static uint32
choose_lagged(const PgraftHaDocument *document, uint64 *lag, PgraftChoice *choice)
{
	const PgraftHaMember *best;
	int			i;

	*lag = 0;
	if (document->phase != PGRAFT_HA_SEALING || document->mode != PGRAFT_HA_ASYNC ||
		document->force_target != 0 || document->switchover_from != 0 || document->successor != 0 ||
		document->sync.k > 0 || document->next_sync.k > 0)
		return 0;
	for (i = 0; i < document->n_members; i++)
		choice->rules[i] = exclude_lagged(document, &document->members[i]);
	best = pgraft_ha_pick(document, pgraft_ha_compare_candidates, choice);
	if (best == NULL)
		return 0;
	if (best->lsn < document->primary_lsn)
		*lag = document->primary_lsn - best->lsn;
	return best->id;
}

/* Returns the PgraftChoiceRule by which ACCEPT_LAG cannot choose the member, or 0. */
static int
exclude_lagged(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	if (!member->reported)
		return PGRAFT_RULE_NO_REPORT;
	if (!pgraft_ha_may_lead(document, member))
		return PGRAFT_RULE_MAY_NOT_LEAD;
	if (pgraft_ha_check_wal(document, member->wal_epoch, 0, member->timeline,
							member->lsn) != PGRAFT_HA_MEMBER_STREAMING)
		return PGRAFT_RULE_DIVERGED;
	if (member->lsn < document->primary_lsn &&
		document->primary_lsn - member->lsn > document->maximum_lag)
		return PGRAFT_RULE_TOO_FAR_BEHIND;
	return PGRAFT_RULE_NONE;
}
