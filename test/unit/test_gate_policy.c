/*-------------------------------------------------------------------------
 *
 * test_gate_policy.c
 *	  Compares the gate's policy with test/gate/answers.txt, and tries all pairs of conditions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_gate_policy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres_fe.h"

#include "pgraft/gate_policy.h"

#include "tap.h"

#define CONDITION(name) [PGRAFT_HAS_##name] = #name
#define PURPOSE(name) [PGRAFT_FOR_##name] = #name

static const char *const conditions[PGRAFT_N_CONDITIONS] = {
	CONDITION(PARTIAL_BACKUP),
	CONDITION(NO_DATA),
	CONDITION(FOREIGN_CONFIG),
	CONDITION(DAMAGED_UPGRADE),
	CONDITION(FINISHED_UPGRADE),
	CONDITION(UNFINISHED_UPGRADE),
	CONDITION(DAMAGED_LEAVE),
	CONDITION(LEAVING_STANDBY),
	CONDITION(LEAVING_PRIMARY),
	CONDITION(UNREADABLE_CONFIG),
	CONDITION(DAMAGED_ADOPT),
	CONDITION(DAMAGED_IDENTITY),
	CONDITION(DAMAGED_JOIN),
	CONDITION(UNFINISHED_INIT),
	CONDITION(UNFINISHED_JOIN),
	CONDITION(UNFINISHED_ADOPT),
	CONDITION(OTHER_COMMAND),
	CONDITION(PARTIAL_COPY),
	CONDITION(UNFINISHED_EXCHANGE),
	CONDITION(UNFINISHED_REPAIR),
	CONDITION(UNFINISHED_RESTORE),
	CONDITION(FOREIGN_SETTINGS),
	CONDITION(UNMET_CLAIM),
	CONDITION(NO_IDENTITY),
	CONDITION(PLAIN_SERVER),
};

static const char *const purposes[PGRAFT_N_PURPOSES] = {
	PURPOSE(START),
	PURPOSE(SERVICE),
	PURPOSE(RUN),
	PURPOSE(TASK),
	PURPOSE(REJOIN),
	PURPOSE(RECOVER),
	PURPOSE(RESTORE),
	PURPOSE(INIT),
	PURPOSE(JOIN),
	PURPOSE(ADOPT),
	PURPOSE(LEAVE),
	PURPOSE(UPGRADE),
	PURPOSE(STOP),
};

/* Returns the answer for a member with these two conditions, which may be the same. */
static PgraftGateAnswer
decide(int purpose, int first, int second, bool is_running)
{
	PgraftMemberFacts facts = {.is_running = is_running};
	PgraftCondition cause;

	facts.has[first] = facts.has[second] = true;
	return pgraft_gate_decide(&facts, (PgraftPurpose) purpose, &cause);
}

/* Returns the word of the text table for what the policy answers. */
static const char *
cell(int purpose, int condition)
{
	static const char *const words[] = {"-", "finish", "refuse"};
	PgraftGateAnswer stopped = decide(purpose, condition, condition, false);
	PgraftGateAnswer running = decide(purpose, condition, condition, true);

	if (stopped == running)
		return words[stopped];
	return stopped == PGRAFT_GATE_REFUSE && running == PGRAFT_GATE_PROCEED ? "running" : "?";
}

/* Reads the next word outside comments, and returns whether it is the expected one. */
static bool
read_word(FILE *file, const char *expected)
{
	char		word[64];

	while (fscanf(file, "%63s", word) == 1)
		if (word[0] != '#' || fscanf(file, "%*[^\n]") == EOF)
			return pg_strcasecmp(word, expected) == 0;
	return expected[0] == '\0';
}

static void
test_table(FILE *file)
{
	ok(read_word(file, "condition"), "the table begins with its titles");
	for (int p = 0; p < PGRAFT_N_PURPOSES; p++)
		ok(read_word(file, purposes[p]), "the table has a column for %s", purposes[p]);
	for (int c = 0; c < PGRAFT_N_CONDITIONS; c++)
	{
		ok(read_word(file, conditions[c]), "the table has a row for %s", conditions[c]);
		for (int p = 0; p < PGRAFT_N_PURPOSES; p++)
			ok(read_word(file, cell(p, c)), "the table has \"%s\" for %s with %s", cell(p, c), purposes[p], conditions[c]);
	}
	ok(read_word(file, ""), "the table has no other row");
}

static void
test_pairs(int purpose)
{
	int			opened = 0;

	for (int first = 0; first < PGRAFT_N_CONDITIONS; first++)
		for (int second = 0; second < PGRAFT_N_CONDITIONS; second++)
			opened += second != PGRAFT_HAS_NO_DATA &&
				decide(purpose, first, first, false) != PGRAFT_GATE_PROCEED &&
				decide(purpose, first, second, false) == PGRAFT_GATE_PROCEED;
	ok(opened == 0, "no second condition lets %s start data that the first one forbids", purposes[purpose]);
}

int
main(void)
{
	const char *path = getenv("PGRAFT_GATE_ANSWERS");
	FILE	   *file = fopen(path != NULL ? path : "test/gate/answers.txt", "r");

	ok(file != NULL, "the table can be read");
	if (file != NULL)
	{
		test_table(file);
		fclose(file);
	}
	for (int p = 0; p < PGRAFT_N_PURPOSES; p++)
		test_pairs(p);
	for (int c = 0; c < PGRAFT_N_CONDITIONS; c++)
		if (decide(PGRAFT_FOR_START, c, c, false) != PGRAFT_GATE_PROCEED)
			for (int p = PGRAFT_FOR_REJOIN; p <= PGRAFT_FOR_RESTORE; p++)
				ok(decide(p, c, c, false) != PGRAFT_GATE_PROCEED, "%s starts no server with %s, as start does not", purposes[p], conditions[c]);
	ok(decide(PGRAFT_FOR_INIT, PGRAFT_HAS_LEAVING_STANDBY, PGRAFT_HAS_NO_DATA, false) == PGRAFT_GATE_FINISH,
	   "init fills an emptied directory despite the journal of a leave");
	ok(decide(PGRAFT_FOR_START, PGRAFT_HAS_UNFINISHED_REPAIR, PGRAFT_HAS_UNFINISHED_EXCHANGE, false) ==
	   PGRAFT_GATE_FINISH, "start completes a repair that lacks only its exchange");
	return tap_done();
}
