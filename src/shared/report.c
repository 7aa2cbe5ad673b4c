/*-------------------------------------------------------------------------
 *
 * report.c
 *	  Rounds the values of a member's report, and describes the clones in it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/report.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "nodes/pg_list.h"

#include "pgraft/clones.h"
#include "pgraft/ha_problems.h"
#include "pgraft/settings.h"

static List *append_clones(List *clones, const PgraftProblems *problems);

uint64
pgraft_round_for_report(uint64 value)
{
	uint64		unit = 1;

	while (value / unit >= 100)
		unit *= 10;
	return value / unit * unit;
}

/* A relay serves copies, too.  The report of a standby that does not stream may be outdated. */
List *
pgraft_read_clones(const PgraftHaDocument *document, const PgraftHaLocal *local)
{
	List	   *clones = NIL;

	for (int i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (member->id == document->primary || member->state == PGRAFT_HA_MEMBER_STREAMING)
			clones = append_clones(clones, member->id == (uint32) pgraft_node_id ?
								   &local->problems : &member->problems);
	}
	return clones;
}

/* Appends the copies in one member's report to a list of PgraftClone, and returns the list. */
static List *
append_clones(List *clones, const PgraftProblems *problems)
{
	for (int i = 0; i < pgraft_count_clones(problems); i++)
	{
		PgraftClone *clone = palloc(sizeof(PgraftClone));
		uint32		percent = problems->clones[i].percent;
		uint32		size = problems->clones[i].megabytes;

		clone->member = problems->clones[i].member;
		clone->progress = size > 0 ? psprintf("%u %% of %u MB", percent, size) :
			percent > 0 ? psprintf("%u %%", percent) : pstrdup("waiting for a checkpoint and the size of the data");
		clones = lappend(clones, clone);
	}
	return clones;
}
