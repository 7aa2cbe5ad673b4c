/*-------------------------------------------------------------------------
 *
 * abandoned.c
 *	  Finds out whether a recovery has followed a timeline that did not exist at its target time.
 *
 * On the latest timeline, recovery leaves the target's own timeline where an earlier restore has left it,
 * and stops at the first commit after that restore.  It then reports success with the data of the earlier
 * target.  The history files do not say when a restore was made, but the cluster's history does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/abandoned.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/wal_text.h"

#include "cluster/cluster.h"
#include "restore/restore.h"

/*
 * Judges the beginning of timeline $1, for the target $2.  $3 is the time of the first commit that it
 * left out, or null.  There is no row if it does not matter, and a null if it is not a known restore.
 * Otherwise the value is the last timeline before the first restore after the target.
 */
#define JUDGE_RESTORE \
	"SELECT CASE WHEN (SELECT kind FROM pgraft_history WHERE promoted AND timeline >= $1::bigint ORDER BY epoch LIMIT 1) = 'restore'" \
	" THEN (SELECT max(timeline) FROM pgraft_history WHERE promoted AND epoch <" \
	" (SELECT min(epoch) FROM pgraft_history WHERE promoted AND kind = 'restore' AND began_at > $2::timestamptz)) END" \
	" WHERE NOT coalesce($3::timestamptz > $2::timestamptz, false)" \
	" AND NOT EXISTS (SELECT FROM pgraft_history WHERE promoted AND timeline >= $1::bigint AND began_at <= $2::timestamptz)"

static bool check_fork(PGconn *connection, const char *data_directory, uint32 timeline, const char *line,
					   bool allows_loss);

bool
ctl_check_followed_timeline(const char *data_directory, uint32 timeline, bool allows_loss)
{
	const char *history;
	const char *rest;
	PGconn	   *connection;
	const char *previous = NULL;	/* the line of a fork that recovery has
									 * passed */
	bool		is_right = true;
	uint32		parent;
	uint64		fork;
	uint64		end;

	if (!ctl_read_own_history(data_directory, timeline, &history))
		return false;
	end = ctl_last_fork(history);
	connection = ctl_connect_to_own(data_directory);
	rest = history;
	for (const char *line = history; is_right && pgraft_next_switch(&rest, &parent, &fork); line = rest)
	{
		if (previous != NULL)
			is_right = check_fork(connection, data_directory, parent, previous, allows_loss);
		previous = fork < end ? ctl_trim(line, rest - line) : NULL;
	}
	PQfinish(connection);
	return is_right;
}

/* Checks one timeline that the recovery has entered.  The line of the history file says how it began. */
static bool
check_fork(PGconn *connection, const char *data_directory, uint32 timeline, const char *line,
		   bool allows_loss)
{
	const char *reason = pgraft_ends_at_target(line) ? pgraft_last_switch_reason(line) : "";
	const char *left_out = strncmp(reason, "before ", strlen("before ")) == 0 ? reason + strlen("before ") : "";
	const char *parameters[] = {
		psprintf("%u", timeline), ctl_read_setting(data_directory, "recovery_target_time"),
		ctl_number_of(left_out) != 0 ? left_out : NULL
	};
	PGresult   *answer = ctl_try_query(connection, JUDGE_RESTORE, 3, parameters, CTL_SLOW_SECONDS);
	bool		has_answered = PQresultStatus(answer) == PGRES_TUPLES_OK;
	bool		is_right = has_answered && PQntuples(answer) == 0;
	const char *wanted = ctl_value(answer);
	enum pg_log_level level = allows_loss ? PG_LOG_WARNING : PG_LOG_ERROR;

	if (!has_answered && !allows_loss)
		return ctl_fail("could not check the timeline of the restored data, so retry the command: %s", ctl_reason(connection));
	if (is_right || (wanted == NULL && !pgraft_ends_at_target(line)))
		return true;
	if (wanted == NULL)
	{
		pg_log_warning("recovery has followed timeline %u, which an earlier restore began at an unknown time", timeline);
		pg_log_warning_hint("If that was after the target, restore the backup again, with a lower \"recovery_target_timeline\".");
		return true;
	}
	ctl_log(level, PG_LOG_PRIMARY, "recovery has missed its target, which lies on timeline %s", wanted);
	ctl_log(level, PG_LOG_DETAIL, "It has followed timeline %u of a later restore, and so has the data of that restore's target.", timeline);
	if (allows_loss)
		return true;
	pg_log_error_hint("The other members keep their data.  Restore a backup from before the target again, with \"recovery_target_timeline = %s\".",
					  wanted);
	return false;
}
