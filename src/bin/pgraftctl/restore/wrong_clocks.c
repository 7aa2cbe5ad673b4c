/*-------------------------------------------------------------------------
 *
 * wrong_clocks.c
 *	  Warns of a target time in a period in which the clock of the primary was wrong.
 *
 * Recovery compares the target with the timestamps of commits, and ends at the first one that is later.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/wrong_clocks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "datatype/timestamp.h"

#include "pgraft/clocks.h"

#include "restore/restore.h"

static const char *read_periods(PGconn *member, const char *data_directory);
static void warn_of_period(const PgraftClockPeriod *period, bool is_compared);

void
ctl_warn_of_wrong_clock(PGconn *member, const char *data_directory, const char *time)
{
	PgraftClockPeriods periods;
	const char *since = NULL;
	time_t		seconds = 0;
	int64		first = PG_INT64_MAX;
	bool		is_compared;

	if (time == NULL || time[0] == '\0')
		return;
	is_compared = ctl_parse_target_time(time, &seconds) != NULL;
	pgraft_parse_clock_periods(&periods, read_periods(member, data_directory));
	for (int i = 0; i < periods.n; i++)
	{
		if (is_compared && !pgraft_clock_period_contains(&periods.of[i], seconds))
			continue;
		warn_of_period(&periods.of[i], is_compared);
		first = Min(first, periods.of[i].first);
		since = ctl_format_target_time(Max(first, 1) * USECS_PER_SEC);
	}
	if (since != NULL)
		pg_log_warning_hint("Use --target-xid, --target-lsn or --target-name instead.  To find the transaction of a DROP or TRUNCATE, run: %s drops --since '%s'",
							ctl_program(), since);
}

/* Returns the member's list, or else the copy of the local member, which may be older. */
static const char *
read_periods(PGconn *member, const char *data_directory)
{
	const char *periods = PQstatus(member) != CONNECTION_OK ? NULL :
		ctl_value(ctl_try_query(member, "SELECT coalesce(pgraft_kv_get('" PGRAFT_CLOCK_PERIODS_KEY "'), '')", 0, NULL,
								CTL_SLOW_SECONDS));

	return periods != NULL ? periods : data_directory == NULL ? "" :
		ctl_read_or_empty(pgraft_member_file_path(ctl_consensus_directory(data_directory),
												  PGRAFT_FILE_CLOCK_PERIODS));
}

static void
warn_of_period(const PgraftClockPeriod *period, bool is_compared)
{
	char		words[PGRAFT_CLOCK_OFFSET_SIZE];

	pg_log_warning("the target %s in a period in which the primary's clock %s wrong", is_compared ? "is" : "may be",
				   period->has_majority ? "was" : "may have been");
	pg_log_warning_detail("The clock of member %u was up to %s %s.  With a target %s %s%s, recovery can end too early or too late.",
						  period->member, pgraft_format_clock_offset(period->offset, words),
						  period->has_majority ? "the majority's" : "another member's", period->last != 0 ? "from" : "after",
						  ctl_format_target_time(period->first * USECS_PER_SEC), period->last == 0 ? "" :
						  psprintf(" to %s", ctl_format_target_time(period->last * USECS_PER_SEC)));
}
