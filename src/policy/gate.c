/*-------------------------------------------------------------------------
 *
 * gate.c
 *	  Decides whether a command of pgraftctl may work on a local member, and start its server.
 *
 * test/gate/answers.txt shows the same table with the names of its columns.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/gate.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/gate_policy.h"

/*-
 * A row for each PgraftCondition, and a column for each PgraftPurpose, in four groups:
 *
 *		start service run task,  rejoin recover restore,  init join adopt leave,  upgrade stop
 *
 * '-' proceeds, 'F' finishes first, 'R' refuses, and 'S' refuses only a stopped server.
 */
static const char answers[PGRAFT_N_CONDITIONS][PGRAFT_N_PURPOSES + 1] = {
	"RRF-" "RRR" "RF--" "R-",	/* PARTIAL_BACKUP */
	"R-F-" "RRR" "FFR-" "RR",	/* NO_DATA */
	"R-RR" "RRR" "----" "R-",	/* FOREIGN_CONFIG */
	"RRRR" "RRR" "RR--" "R-",	/* DAMAGED_UPGRADE */
	"RRFR" "RRR" "RFR-" "F-",	/* FINISHED_UPGRADE */
	"RRFR" "RRR" "RRRR" "F-",	/* UNFINISHED_UPGRADE */
	"RRRR" "RRR" "R-RR" "R-",	/* DAMAGED_LEAVE */
	"RRRR" "RRR" "R-R-" "R-",	/* LEAVING_STANDBY */
	"----" "---" "----" "--",	/* LEAVING_PRIMARY */
	"R-F-" "RSR" "RRRR" "--",	/* UNREADABLE_CONFIG */
	"----" "---" "--RR" "--",	/* DAMAGED_ADOPT */
	"----" "--R" "RRRR" "--",	/* DAMAGED_IDENTITY */
	"----" "---" "RR--" "--",	/* DAMAGED_JOIN */
	"----" "---" "----" "--",	/* UNFINISHED_INIT */
	"----" "---" "R---" "--",	/* UNFINISHED_JOIN */
	"----" "---" "----" "--",	/* UNFINISHED_ADOPT */
	"-R--" "-RR" "RR--" "--",	/* OTHER_COMMAND */
	"FF-F" "FFF" "FF--" "F-",	/* PARTIAL_COPY */
	"FFFF" "FFR" "FF--" "F-",	/* UNFINISHED_EXCHANGE */
	"R-FF" "FRR" "FF--" "F-",	/* UNFINISHED_REPAIR */
	"----" "---" "----" "--",	/* UNFINISHED_RESTORE */
	"FFF-" "FFF" "----" "--",	/* FOREIGN_SETTINGS */
	"R-SR" "RSS" "----" "--",	/* UNMET_CLAIM */
	"----" "--R" "----" "--",	/* NO_IDENTITY */
	"----" "SSR" "----" "--",	/* PLAIN_SERVER */
};

static bool is_overridden(const PgraftMemberFacts *facts, PgraftCondition condition);

PgraftGateAnswer
pgraft_gate_decide(const PgraftMemberFacts *facts, PgraftPurpose purpose, PgraftCondition *cause)
{
	PgraftGateAnswer answer = PGRAFT_GATE_PROCEED;
	int			i;

	*cause = PGRAFT_N_CONDITIONS;
	for (i = 0; i < PGRAFT_N_CONDITIONS; i++)
	{
		char		cell = answers[i][purpose];

		if (!facts->has[i] || is_overridden(facts, (PgraftCondition) i))
			continue;
		if (cell == 'R' || (cell == 'S' && !facts->is_running))
		{
			*cause = (PgraftCondition) i;
			return PGRAFT_GATE_REFUSE;
		}
		if (cell == 'F' && answer == PGRAFT_GATE_PROCEED)
		{
			*cause = (PgraftCondition) i;
			answer = PGRAFT_GATE_FINISH;
		}
	}
	return answer;
}

/* Returns whether another condition makes this one meaningless, or has to end before it can be judged. */
static bool
is_overridden(const PgraftMemberFacts *facts, PgraftCondition condition)
{
	switch (condition)
	{
		case PGRAFT_HAS_DAMAGED_UPGRADE:
		case PGRAFT_HAS_FINISHED_UPGRADE:
		case PGRAFT_HAS_UNFINISHED_UPGRADE:
		case PGRAFT_HAS_DAMAGED_LEAVE:
		case PGRAFT_HAS_LEAVING_STANDBY:
		case PGRAFT_HAS_UNFINISHED_JOIN:
			/* the journal is about data that has been removed */
			return facts->has[PGRAFT_HAS_NO_DATA];
		case PGRAFT_HAS_UNFINISHED_REPAIR:
			return facts->has[PGRAFT_HAS_UNFINISHED_EXCHANGE];
		case PGRAFT_HAS_NO_IDENTITY:
			return facts->has[PGRAFT_HAS_FOREIGN_SETTINGS];
		default:
			return false;
	}
}
