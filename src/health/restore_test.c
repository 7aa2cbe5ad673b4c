/*-------------------------------------------------------------------------
 *
 * restore_test.c
 *	  Shows the last restore test that has passed, and finds failed, skipped and overdue ones.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/restore_test.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>

#include "datatype/timestamp.h"

#include "pgraft/restore_test_keys.h"

#include "internal.h"

#define SKIPS_FOR_WARNING 2

/* The words of a record.  The width is that of WORDS_SIZE, and ASCII is valid in each encoding. */
#define WORDS "%199[ -~]"
#define WORDS_SIZE 200

static const char *read_proof(PgraftHealth *health);
static bool find_skips(HealthContext *context, uint32 member, const char *proof);
static const char *name_place(const char *record);

void
pgraft_check_restore_test(HealthContext *context)
{
	const char *proof = read_proof(context->health);
	char		failure[WORDS_SIZE];
	long long	since = 0;
	int			days = 0;
	bool		has_skipped;

	if (sscanf(pgraft_health_stored(PGRAFT_TEST_FAILED_KEY), WORDS, failure) == 1)
		FIND(context, PGRAFT_CODE_RESTORE_TEST_FAILED, 0, name_place(failure), proof);
	has_skipped = find_skips(context, 0, proof);
	for (int i = 0; i < context->members.n_members && !has_skipped; i++)
		has_skipped = find_skips(context, context->members.members[i].member.id, proof);

	(void) sscanf(pgraft_health_stored(PGRAFT_TEST_SCHEDULE_KEY), "%9d %12lld", &days, &since);
	if (context->findings == NIL && days > 0 &&
		(pgraft_health_time(context, 0) - Max(since, context->health->proven_at)) / SECS_PER_DAY >= days)
		FIND(context, PGRAFT_CODE_RESTORE_TEST_OVERDUE, 0, NUMBER(days), proof);
	if (days > 0 || context->health->proven_at > 0)
		context->fine = proof;
}

/* Returns a record with the member's name in place of the id at its beginning. */
static const char *
name_place(const char *record)
{
	uint32		id;
	int			length;

	if (sscanf(record, "on member %9u%n", &id, &length) != 1)
		return record;
	return psprintf("on %s%s", pgraft_member_name(id), record + length);
}

/* Stores the time and the duration of the last proof, and returns a sentence about it. */
static const char *
read_proof(PgraftHealth *health)
{
	long long	passed_at;
	long long	ms;
	char		backup[WORDS_SIZE];
	char		tools[WORDS_SIZE];
	char		date[32];
	time_t		seconds;

	if (sscanf(pgraft_health_stored(PGRAFT_TEST_PASSED_KEY), "%12lld %12lld %199[!-~] " WORDS,
			   &passed_at, &ms, backup, tools) != 4 || passed_at <= 0)
		return "No test has passed yet.";
	health->proven_at = seconds = (time_t) passed_at;
	health->restore_ms = ms;
	strftime(date, sizeof(date), "%Y-%m-%d %H:%M", gmtime(&seconds));
	return psprintf("The last proof is from %s UTC: backup %s was restored in %s, and checked by %s.", date, backup,
					ms < 600000 ? SECONDS(ms) : psprintf("%lld min", ms / 60000), tools);
}

/* Adds a finding and returns true if a member, or with 0 another machine, has skipped too many tests. */
static bool
find_skips(HealthContext *context, uint32 member, const char *proof)
{
	const char *record = pgraft_health_stored(psprintf(PGRAFT_TEST_SKIPPED_PREFIX "%u", member));
	char		reason[WORDS_SIZE];
	int			count;

	if (sscanf(record, "%9d " WORDS, &count, reason) != 2 || count < SKIPS_FOR_WARNING)
		return false;
	FIND(context, PGRAFT_CODE_RESTORE_TEST_SKIPPED, 0, NUMBER(count), name_place(reason), proof);
	return true;
}
