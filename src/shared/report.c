/*-------------------------------------------------------------------------
 *
 * report.c
 *	  Writes the words with which a server reports its problems (ha_problems.h), and reads
 *	  those about clones.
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

static List *append_clones(List *clones, const char *problems);

/* A word that does not fit is left out: half of one would mean something else. */
void
pgraft_add_problem(StringInfo text, const char *name, uint64 value)
{
	char	   *word = psprintf("%s%s=%llu", text->len > 0 ? " " : "", name,
								(unsigned long long) value);

	if (text->len + strlen(word) < PGRAFT_HA_REASON_SIZE)
		appendStringInfoString(text, word);
	pfree(word);
}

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
								   local->problems : member->problems);
	}
	return clones;
}

/* Appends the copies in one member's report to a list of PgraftClone, and returns the list. */
static List *
append_clones(List *clones, const char *problems)
{
	PgraftHaMember source;
	char	   *rest = pstrdup(problems);
	char	   *word;

	strlcpy(source.problems, problems, sizeof(source.problems));
	while ((word = strsep(&rest, " ")) != NULL)
	{
		PgraftClone *clone;
		unsigned int member;
		unsigned int percent;
		uint64		size;

		if (sscanf(word, PGRAFT_CLONE_PERCENT "%u=%u", &member, &percent) != 2)
			continue;
		size = pgraft_reported_value(&source, psprintf(PGRAFT_CLONE_SIZE "%u", member));
		clone = palloc(sizeof(PgraftClone));
		clone->member = member;
		clone->progress = size > 0 ? psprintf("%u %% of " UINT64_FORMAT " MB", percent, size) :
			percent > 0 ? psprintf("%u %%", percent) : pstrdup("waiting for a checkpoint and the size of the data");
		clones = lappend(clones, clone);
	}
	return clones;
}

/*
 * Searches the reports of the other members for a word.  It shows settings that differ
 * between members: if only the old primary was set up to archive, backups end with the
 * failover, and no command fails.
 */
bool
pgraft_ha_others_say(const PgraftHaDocument *document, const char *word)
{
	char	   *wanted = psprintf("%s=", word);
	int			i;

	for (i = 0; i < document->n_members; i++)
		if (document->members[i].id != (uint32) pgraft_node_id &&
			strstr(document->members[i].problems, wanted) != NULL)
			return true;
	return false;
}
