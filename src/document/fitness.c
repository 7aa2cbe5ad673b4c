/*-------------------------------------------------------------------------
 *
 * fitness.c
 *	  Compares the defects of members, and decides when an unfit primary hands over.
 *
 * A report has one number for each code.  Its upper half is a Bloom filter of the defects, and its lower half
 * names the first one.  So a defect is never invented, but a primary with many defects can hide another one.
 *
 * Fitness is only a preference among members that have every acknowledged commit.  An unfit primary hands
 * over once:
 *
 *	its first check after the promotion		primary_is_unfit
 *	an automatic failover, and it has a defect that the old primary lacks	set
 *	any other epoch, or no such defect		stays false
 *	then a switchover begins, or an epoch	cleared
 *
 * The epoch of a switchover never sets the flag, so no handover can cause another.  Failed logins do not
 * set it either: a member that is locked out cannot catch up, and one lost packet must not move the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/fitness.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/fitness.h"
#include "pgraft/member_logins.h"
#include "pgraft/task.h"
#include "pgraft/version.h"

#include "internal.h"

#define FILTER_OF(set) ((set) >> 32)

static PgraftCode find_extra_defect(const PgraftHaDocument *document, const PgraftProblems *problems,
									const PgraftProblems *others);
static bool is_automatic_failover(const PgraftHaEpoch *entry);
static bool is_upgrading(const PgraftHaDocument *document);

const PgraftCode pgraft_defect_codes[PGRAFT_DEFECT_KINDS] = {
	PGRAFT_CODE_LOGINS_REFUSED, PGRAFT_CODE_DATABASE_UNUSABLE, PGRAFT_CODE_LIBRARY_MISSING,
	PGRAFT_CODE_ARCHIVER_UNUSABLE
};

int
pgraft_defect_kind(PgraftCode code)
{
	int			kind = PGRAFT_DEFECT_KINDS - 1;

	while (kind >= 0 && pgraft_defect_codes[kind] != code)
		kind--;
	return kind;
}

uint64
pgraft_make_defect(uint32 subject, uint32 key)
{
	uint32		hash = (key + 1) * 0x9e3779b1u;
	uint32		bits = (uint32) 1 << (hash >> 27) | (uint32) 1 << (hash >> 22 & 31);

	return (uint64) bits << 32 | subject;
}

uint64
pgraft_join_defects(uint64 first, uint64 second)
{
	return first == 0 ? second : first | FILTER_OF(second) << 32;
}

/* Returns the code of a defect that only the first report has, or PGRAFT_N_CODES. */
static PgraftCode
find_extra_defect(const PgraftHaDocument *document, const PgraftProblems *problems,
				  const PgraftProblems *others)
{
	int			kind;

	for (kind = 0; kind < PGRAFT_DEFECT_KINDS; kind++)
	{
		PgraftCode	code = pgraft_defect_codes[kind];

		if (code == PGRAFT_CODE_ARCHIVER_UNUSABLE && document->format_version < PGRAFT_SINCE_ARCHIVER_FITNESS)
			continue;
		if ((FILTER_OF(problems->values[code]) & ~FILTER_OF(others->values[code])) != 0)
			return code;
	}
	return PGRAFT_N_CODES;
}

/* Older members keep these codes without knowing them, and all must choose alike. */
PgraftCode
pgraft_ha_find_defect(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	uint32		primary = document->primary != 0 ? document->primary : document->old_primary;

	return document->format_version < PGRAFT_SINCE_FITNESS ? PGRAFT_N_CODES :
		find_extra_defect(document, &member->problems, pgraft_ha_problems_of(document, primary));
}

bool
pgraft_ha_is_unfit(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return pgraft_ha_find_defect(document, member) != PGRAFT_N_CODES ||
		pgraft_ha_find_locked_out(document, member) != NULL;
}

const PgraftHaMember *
pgraft_ha_find_unfit_target(const PgraftHaDocument *document, uint32 target, bool is_checked)
{
	const PgraftHaMember *unfit = NULL;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (target != 0 ? member->id != target :
			member->id == document->primary || member->delayed || !pgraft_ha_may_lead(document, member))
			continue;
		if (is_checked ? !pgraft_ha_is_unfit(document, member) :
			pgraft_ha_find_defect(document, member) == PGRAFT_N_CODES)
			return NULL;
		if (unfit == NULL)
			unfit = member;
	}
	return unfit;
}

bool
pgraft_ha_checks_sort_order(const PgraftHaDocument *document)
{
	return document->format_version >= PGRAFT_SINCE_SORT_ORDER;
}

/* All members check before a switchover: they log in to the target, and the primary may share its defect. */
uint64
pgraft_ha_due_check(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	uint64		checked = member->problems.values[PGRAFT_CODE_FITNESS_CHECKED];
	uint64		check = document->epoch << 32 | (uint32) document->switchover_serial;
	bool		is_primary = member->id == document->primary;

	if (document->format_version < PGRAFT_SINCE_FITNESS || checked == check)
		return 0;
	if (document->phase == PGRAFT_HA_STEADY)
		return is_primary && PGRAFT_EPOCH_OF_CHECK(checked) != PGRAFT_EPOCH_OF_CHECK(check) ? check : 0;
	if (document->phase != PGRAFT_HA_DRAINING || document->switchover_kind == PGRAFT_SWITCHOVER_FORCED)
		return 0;
	if (pgraft_ha_tests_logins(document))
		return check;
	if (document->switchover_target != 0)
		return is_primary || member->id == document->switchover_target ? check : 0;
	return pgraft_ha_may_lead(document, member) ? check : 0;
}

void
pgraft_ha_judge_new_primary(PgraftHaDocument *document, const PgraftProblems *problems)
{
	const PgraftHaMember *primary = pgraft_ha_known_member(document, document->primary);
	uint64		check = pgraft_ha_due_check(document, primary);

	if (document->phase != PGRAFT_HA_STEADY || check == 0 ||
		PGRAFT_EPOCH_OF_CHECK(problems->values[PGRAFT_CODE_FITNESS_CHECKED]) != PGRAFT_EPOCH_OF_CHECK(check))
		return;
	document->primary_is_unfit = is_automatic_failover(pgraft_ha_current_entry(document)) &&
		find_extra_defect(document, problems, pgraft_ha_problems_of(document, document->old_primary)) !=
		PGRAFT_N_CODES;
}

/* Returns whether the cluster has chosen a new primary without an operator. */
static bool
is_automatic_failover(const PgraftHaEpoch *entry)
{
	return entry->kind == PGRAFT_EPOCH_FAILOVER && !entry->is_takeover &&
		entry->cause != PGRAFT_HA_CAUSE_OPERATOR && entry->new_primary != entry->old_primary;
}

bool
pgraft_ha_may_hand_over_to(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	const PgraftHaMember *primary = pgraft_ha_known_member(document, document->primary);

	if (!document->primary_is_unfit || document->paused || document->scheduled_at != 0 ||
		is_upgrading(document) || member == NULL)
		return false;
	if (member->state != PGRAFT_HA_MEMBER_STREAMING || member->fault != PGRAFT_HA_CAUSE_NONE ||
		member->task != PGRAFT_TASK_NONE || member->delayed || !pgraft_ha_may_lead(document, member) ||
		member->problems.has[PGRAFT_CODE_CHECKSUM_FAILED] ||
		pgraft_ha_are_at_different_sites(member, primary))
		return false;

	/*
	 * the primary may have been cured, and the member must be known to be
	 * better
	 */
	return member->problems.has[PGRAFT_CODE_FITNESS_CHECKED] && !pgraft_ha_is_unfit(document, member) &&
		find_extra_defect(document, &primary->problems, &member->problems) != PGRAFT_N_CODES;
}

/* Returns whether a major upgrade can still be rolled back. */
static bool
is_upgrading(const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (document->members[i].is_kept)
			return true;
	}
	return document->upgraded_lsn != 0;
}
