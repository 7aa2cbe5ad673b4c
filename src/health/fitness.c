/*-------------------------------------------------------------------------
 *
 * fitness.c
 *	  Checks whether each data member could serve as the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/fitness.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/differences.h"

#include "internal.h"

static void explain_defects(HealthContext *context);
static void compare_members(HealthContext *context, const PgraftDifference *row);
static bool refuses_logins(const HealthContext *context, uint32 member);
static uint64 value_of(const HealthContext *context, PgraftProfileField field, const PgraftHaMember *member);

void
pgraft_check_fitness(HealthContext *context)
{
	explain_defects(context);
	pgraft_explain_failed_logins(context);
	for (const PgraftDifference *row = pgraft_differences; row->kind != NULL; row++)
		if (row->code == PGRAFT_CODE_MEMBER_DIFFERS)
			compare_members(context, row);
}

/* Adds a finding for each member that has the worse value of a row, unless all have. */
static void
compare_members(HealthContext *context, const PgraftDifference *row)
{
	const PgraftHaDocument *document = &context->document;
	uint64		worse = row->worse != NULL ? pgraft_make_profile(row->field, row->worse) : 0;
	uint64		wanted = 0;
	uint64		basis = 0;

	for (int i = 0; i < document->n_members; i++)
	{
		uint64		value = value_of(context, row->field, &document->members[i]);

		if (worse != 0 ? value != 0 && value != worse :
			document->members[i].id == pgraft_ha_root_member(document))
		{
			wanted = value;
			basis = value_of(context, row->basis, &document->members[i]);
		}
	}
	for (int i = 0; i < document->n_members && wanted != 0; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		uint64		value = value_of(context, row->field, member);

		/* a defect says more about its rules */
		if (row->field == PGRAFT_FIELD_RULES && refuses_logins(context, member->id))
			continue;
		if (value != 0 && value != wanted &&
			(row->basis == 0 || value_of(context, row->basis, member) == basis))
			FIND(context, PGRAFT_CODE_MEMBER_DIFFERS, member->id, row->detail, row->hint);
	}
}

/* Returns whether the check has found that a member refuses logins. */
static bool
refuses_logins(const HealthContext *context, uint32 member)
{
	ListCell   *cell;

	foreach(cell, context->findings)
	{
		const PgraftFinding *finding = lfirst(cell);

		if (finding->rule->code == PGRAFT_CODE_LOGINS_REFUSED && finding->member == member)
			return true;
	}
	return false;
}

/* Returns the hash of a member's value, or 0 if it is unknown or the member does not follow the primary. */
static uint64
value_of(const HealthContext *context, PgraftProfileField field, const PgraftHaMember *member)
{
	if (member->state != PGRAFT_HA_MEMBER_STREAMING || !pgraft_health_answers(context, member->id))
		return 0;
	return pgraft_profile_field(field, pgraft_health_problems_of(context, member->id));
}

/* Adds causes and cures to the reported defects.  Of its own, this server knows more than numbers. */
static void
explain_defects(HealthContext *context)
{
	ListCell   *cell;

	foreach(cell, context->findings)
	{
		PgraftFinding *finding = lfirst(cell);
		PgraftCode	code = finding->rule->code;
		const PgraftDefects *own;

		if (pgraft_defect_kind(code) < 0)
			continue;
		own = &context->local.defects[pgraft_defect_kind(code)];
		if (finding->member != context->self || own->set == 0)
			continue;
		finding->detail = psprintf("%s: %s", finding->detail, own->detail);
		if (own->hint[0] != '\0')
			finding->hint = pstrdup(own->hint);
	}
}
