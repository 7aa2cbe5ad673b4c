/*-------------------------------------------------------------------------
 *
 * clocks.c
 *	  Names the members whose wall clocks are wrong, and tells other checks the time.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/clocks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

static void find_wrong_clocks(HealthContext *context, const PgraftClocks *clocks);
static const char *names_of(const HealthContext *context, PgraftClockState state);

void
pgraft_check_clocks(HealthContext *context)
{
	const char *unknown = names_of(context, PGRAFT_CLOCK_UNKNOWN);
	const char *agreeing = names_of(context, PGRAFT_CLOCK_AGREES);

	if (context->members.n_members < 2)
		return;
	find_wrong_clocks(context, &context->members.clocks);
	if (agreeing == NULL)
		context->fine = "It is unknown whether the members' clocks agree.";
	else if (unknown != NULL)
		context->fine = psprintf("The clocks of %s agree.  The time of %s is unknown.", agreeing, unknown);
	else
		context->fine = "The members' clocks agree.";
}

/* Adds one finding for all of them.  Without a majority, it compares the other clocks with the first. */
static void
find_wrong_clocks(HealthContext *context, const PgraftClocks *clocks)
{
	const PgraftMemberClock *first = NULL;
	const char *offsets = NULL;
	int			n_wrong = 0;

	for (int i = 0; i < context->members.n_members; i++)
	{
		const struct raft_member *member = &context->members.members[i].member;
		const PgraftMemberClock *clock = pgraft_clock_of(clocks, member->id);
		char		words[PGRAFT_CLOCK_OFFSET_SIZE];
		int64		offset;

		if (clock == NULL || clock->state != PGRAFT_CLOCK_DIFFERS)
			continue;
		first = n_wrong++ == 0 ? clock : first;
		offset = clocks->has_majority ? clock->offset : clock->base - first->base;
		if (!clocks->has_majority && llabs(offset) <= PGRAFT_CLOCK_TOLERANCE_MS)
			continue;
		offset += offset < 0 ? -500 : 500;
		offsets = psprintf("%s of %s is %s %s", offsets == NULL ? "The clock" : psprintf("%s, and that", offsets),
						   member->name, pgraft_format_clock_offset(offset / 1000, words),
						   clocks->has_majority ? "the majority's" :
						   psprintf("that of %s", pgraft_member_name(first->member)));
	}
	if (offsets != NULL)
		FIND(context, PGRAFT_CODE_CLOCKS_DIFFER, n_wrong == 1 ? first->member : 0,
			 clocks->has_majority ? offsets : psprintf("%s.  No majority shows which is right", offsets),
			 names_of(context, PGRAFT_CLOCK_DIFFERS));
}

/* Lists the members whose clocks are in that state.  Returns NULL if there are none. */
static const char *
names_of(const HealthContext *context, PgraftClockState state)
{
	const char *names = NULL;

	for (int i = 0; i < context->members.n_members; i++)
	{
		const struct raft_member *member = &context->members.members[i].member;
		const PgraftMemberClock *clock = pgraft_clock_of(&context->members.clocks, member->id);

		if ((clock != NULL ? clock->state : PGRAFT_CLOCK_UNKNOWN) == (int) state)
			names = names == NULL ? member->name : psprintf("%s, %s", names, member->name);
	}
	return names;
}

int64
pgraft_health_time(const HealthContext *context, uint32 member)
{
	const PgraftMemberClock *clock = pgraft_clock_of(&context->members.clocks, member);

	return (clock != NULL ? pgraft_clock_date(clock->base, pgraft_boottime_us(), pgraft_unix_us()) :
			pgraft_date_by(&context->members.clocks)) / 1000000;
}
