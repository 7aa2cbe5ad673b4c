/*-------------------------------------------------------------------------
 *
 * archive.c
 *	  Shows the age of the oldest commit that is not archived.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/archive.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

/* Other members report the age only with a finding, because each change of it changes the document. */
void
pgraft_check_archive(HealthContext *context)
{
	int64		own_age = pgraft_ha_archive_age();
	ListCell   *cell;

	foreach(cell, context->findings)
	{
		PgraftFinding *finding = lfirst(cell);
		const PgraftProblems *problems = pgraft_health_problems_of(context, finding->member);

		if (problems->has[PGRAFT_CODE_ARCHIVE_AGE] &&
			(finding->rule->code == PGRAFT_CODE_UNARCHIVED ||
			 finding->rule->code == PGRAFT_CODE_ARCHIVE_DELAYED))
			finding->detail = psprintf("%s, and the oldest commit has waited for %s s", finding->detail,
									   NUMBER(problems->values[PGRAFT_CODE_ARCHIVE_AGE]));
	}
	if (context->findings == NIL && context->accepts_writes && own_age >= 0)
		context->summary = own_age == 0 ? "No commit is waiting for it." :
			psprintf("The oldest commit that is not archived is %s s old.", NUMBER(own_age / 1000));
}
