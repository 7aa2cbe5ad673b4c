/*-------------------------------------------------------------------------
 *
 * clock_text.c
 *	  Writes the offset of a clock in words, and the periods with a wrong clock as lines such as:
 *
 *		member 2 first 1893456000 last 1893456900 offset -600 majority 1
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/clock_text.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/clocks.h"

#include <stdlib.h>

void
pgraft_format_clock_periods(const PgraftClockPeriods *periods, char *text)
{
	const size_t line_size = PGRAFT_CLOCK_PERIODS_SIZE / PGRAFT_MAX_CLOCK_PERIODS;

	text[0] = '\0';
	for (const PgraftClockPeriod *period = periods->of; period < periods->of + periods->n; period++)
		snprintf(text + strlen(text), line_size, "member %u first %lld last %lld offset %lld majority %d\n",
				 period->member, (long long) period->first, (long long) period->last,
				 (long long) period->offset, period->has_majority);
}

void
pgraft_parse_clock_periods(PgraftClockPeriods *periods, const char *text)
{
	periods->n = 0;
	for (; *text != '\0' && periods->n < PGRAFT_MAX_CLOCK_PERIODS; text += strspn(text, "\n"))
	{
		unsigned int member;
		long long	first;
		long long	last;
		long long	offset;
		int			majority;

		if (sscanf(text, "member %10u first %12lld last %12lld offset %12lld majority %1d",
				   &member, &first, &last, &offset, &majority) == 5)
			periods->of[periods->n++] = (PgraftClockPeriod) {member, first, last, offset, majority != 0};
		text += strcspn(text, "\n");
	}
}

const char *
pgraft_format_clock_offset(int64 seconds, char *text)
{
	static const struct
	{
		const char *name;
		int			seconds;
	}			units[] = {{"s", 1}, {"min", 60}, {"h", 3600}, {"days", 86400}};
	long long	amount = llabs(seconds);
	size_t		unit = 0;

	/* a larger unit is used only where its rounding hardly matters */
	while (unit + 1 < lengthof(units) && amount >= 5LL * units[unit + 1].seconds)
		unit++;
	snprintf(text, PGRAFT_CLOCK_OFFSET_SIZE, "%lld %s %s", (amount + units[unit].seconds / 2) / units[unit].seconds,
			 units[unit].name, seconds > 0 ? "ahead of" : "behind");
	return text;
}
