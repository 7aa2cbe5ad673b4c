/*-------------------------------------------------------------------------
 *
 * report.c
 *	  Writes the words with which a server reports its problems (ha_problems.h).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/report.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha_problems.h"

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
