/*-------------------------------------------------------------------------
 *
 * ledger.c
 *	  Records the commits and reads of a drill, and judges them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/drill/ledger.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "drill/ledger.h"

static CtlCommit *commit_of(const CtlLedger *ledger, int route, int number);
static int	last_ended_before(const CtlLedger *ledger, int route, int64 time);
static int	last_acknowledged(const CtlLedger *ledger, int route, int number);
static CtlHole judge(CtlLedger *ledger, const CtlSight *sight, bool has_written);
static bool sees_into(const CtlLedger *ledger, const CtlSight *sight, CtlHole hole);
static bool proves_rollback(const char *state, const char *severity);
static bool seems_abandoned(const CtlLedger *ledger, int64 now);
static void end_pause(CtlLedger *ledger, int64 now, bool is_over);

void
ctl_ledger_begin(CtlLedger *ledger, int route)
{
	CtlAccount *account = &ledger->accounts[route];
	CtlCommit	commit = {.ended = PG_INT64_MAX};

	commit.acknowledged = last_acknowledged(ledger, route, account->n_commits);
	ctl_append(account->commits, account->n_commits, commit);
}

void
ctl_ledger_acknowledge(CtlLedger *ledger, const CtlSight *sight)
{
	int			route = sight->route;
	int			number = ledger->accounts[route].n_commits;
	CtlCommit  *commit = commit_of(ledger, route, number);

	commit->hole = judge(ledger, sight, true);
	commit->previous = sight->newest[route] < number ? sight->newest[route] : 0;
	if (commit->hole.through == 0 && commit->previous > 0)
		commit->hole = commit_of(ledger, route, commit->previous)->hole;
	commit->ended = sight->ended;
	commit->acknowledged = number;
	commit->outcome = CTL_COMMIT_ACKNOWLEDGED;
	ledger->written_at = sight->ended;
	if (route == 0)
		end_pause(ledger, sight->ended, true);
}

void
ctl_ledger_refuse(CtlLedger *ledger, int route, int64 ended, const char *state, const char *severity)
{
	CtlCommit  *commit = commit_of(ledger, route, ledger->accounts[route].n_commits);

	commit->ended = ended;
	commit->outcome = proves_rollback(state, severity) ? CTL_COMMIT_FAILED : CTL_COMMIT_UNKNOWN;
}

/* Returns whether an error means that the transaction has not committed.  A pooler reports class 08. */
static bool
proves_rollback(const char *state, const char *severity)
{
	static const char *const doubts[] = {"08", "40003", "57P", "58", "XX"};

	for (size_t i = 0; i < lengthof(doubts); i++)
		if (strncmp(state, doubts[i], strlen(doubts[i])) == 0)
			return false;
	return strcmp(severity, "ERROR") == 0;
}

void
ctl_ledger_read(CtlLedger *ledger, const CtlSight *sight)
{
	(void) judge(ledger, sight, false);
}

/*
 * Compares a sight with the last commit of each route that was acknowledged before it began.  Returns the
 * hole with the most recent commit that it misses.
 */
static CtlHole
judge(CtlLedger *ledger, const CtlSight *sight, bool has_written)
{
	CtlAccount *own = &ledger->accounts[sight->route];
	CtlHole		hole = {0};
	int64		most_recent = PG_INT64_MIN;
	bool		is_stale = false;

	for (int route = 0; route < CTL_MAX_ROUTES; route++)
	{
		int			ended = last_ended_before(ledger, route, sight->began);
		int			due = last_acknowledged(ledger, route, ended);
		const CtlCommit *missed;

		if (sight->newest[route] >= due)
			continue;
		missed = commit_of(ledger, route, due);
		ledger->has_stale_proof |= missed->ended > ledger->removed_at &&
			!seems_abandoned(ledger, sight->ended);
		is_stale |= due > own->missed[has_written][route];
		own->missed[has_written][route] = due;
		if (missed->ended > most_recent)
		{
			most_recent = missed->ended;
			hole = (CtlHole) {route, sight->newest[route], ended};
		}
		if (has_written && sees_into(ledger, sight, missed->hole))
			ledger->has_second_primary = own->is_primary = ledger->accounts[route].is_primary = true;
	}
	ledger->reads++;
	ledger->stale_reads += is_stale;
	return hole;
}

/* Returns whether the server of a sight has a commit that another server lacked. */
static bool
sees_into(const CtlLedger *ledger, const CtlSight *sight, CtlHole hole)
{
	int			number = sight->newest[hole.route];

	if (hole.through == 0 || number > ledger->accounts[hole.route].n_commits)
		return false;
	while (number > hole.through)
		number = commit_of(ledger, hole.route, number)->previous;
	return number > hole.after;
}

static CtlCommit *
commit_of(const CtlLedger *ledger, int route, int number)
{
	return &ledger->accounts[route].commits[number - 1];
}

/* Returns the number of the route's last commit that had its answer before this time, or 0. */
static int
last_ended_before(const CtlLedger *ledger, int route, int64 time)
{
	int			number = ledger->accounts[route].n_commits;

	while (number > 0 && commit_of(ledger, route, number)->ended >= time)
		number--;
	return number;
}

/* Returns the number of the route's last acknowledged commit up to this number, or 0. */
static int
last_acknowledged(const CtlLedger *ledger, int route, int number)
{
	return number > 0 ? commit_of(ledger, route, number)->acknowledged : 0;
}

void
ctl_ledger_recreate(CtlLedger *ledger, int64 now)
{
	if (seems_abandoned(ledger, now))
		ledger->removed_at = now;
}

static bool
seems_abandoned(const CtlLedger *ledger, int64 now)
{
	return now - ledger->written_at >= CTL_SECONDS(CTL_ABANDONED_SECONDS);
}

void
ctl_ledger_connect(CtlLedger *ledger, int64 now)
{
	if (ledger->accounts[0].n_commits == 0 && ledger->errors_since == 0)
		ledger->acknowledged_at = now;
}

bool
ctl_ledger_is_out(const CtlLedger *ledger, int64 now)
{
	return ledger->errors_since > 0 ||
		now - ledger->acknowledged_at >= ledger->shortest_pause + CTL_OUTAGE_MS;
}

void
ctl_ledger_close(CtlLedger *ledger, int64 now)
{
	int			sent = ledger->accounts[0].n_commits;
	CtlOutage	longest;
	int			i;

	/* a writer that is merely late for its next commit has not stopped */
	ledger->has_stopped = ctl_ledger_is_out(ledger, now) &&
		(ledger->errors_since > 0 || last_acknowledged(ledger, 0, sent) < sent);
	end_pause(ledger, Max(now, ledger->acknowledged_at), false);
	longest = ledger->longest_unlisted;
	if (ledger->n_outages == 0 || longest.ms == 0)
		return;
	ctl_append(ledger->outages, ledger->n_outages, longest);
	for (i = ledger->n_outages - 1; i > 0 && ledger->outages[i - 1].began > longest.began; i--)
		ledger->outages[i] = ledger->outages[i - 1];
	ledger->outages[i] = longest;
}

/* Records the time since the last acknowledged commit of route 0. */
static void
end_pause(CtlLedger *ledger, int64 now, bool is_over)
{
	static const CtlOutage none = {0};
	int64		began = ledger->acknowledged_at;
	CtlOutage	pause = {began, now - began, ledger->errors_since, is_over};

	if (ctl_ledger_is_out(ledger, now))
		ctl_append(ledger->outages, ledger->n_outages, pause);
	if (pause.ms > ledger->longest_pause)
		ledger->longest_unlisted = ctl_ledger_is_out(ledger, now) ? none : pause;
	if (is_over && pause.errors == 0 && (ledger->shortest_pause == 0 || pause.ms < ledger->shortest_pause))
		ledger->shortest_pause = pause.ms;
	ledger->longest_pause = Max(ledger->longest_pause, pause.ms);
	ledger->acknowledged_at = now;
	ledger->errors_since = 0;
}

void
ctl_ledger_find(CtlLedger *ledger, int route, int first, int last)
{
	if (route < 0 || route >= CTL_MAX_ROUTES)
		return;
	for (int number = Max(first, 1); number <= Min(last, ledger->accounts[route].n_commits); number++)
		commit_of(ledger, route, number)->is_found = true;
}

CtlTally
ctl_ledger_tally(const CtlLedger *ledger, int route)
{
	CtlTally	tally = {0};

	for (int i = Max(route, 0); i < (route < 0 ? CTL_MAX_ROUTES : route + 1); i++)
		for (int number = 1; number <= ledger->accounts[i].n_commits; number++)
		{
			const CtlCommit *commit = commit_of(ledger, i, number);

			if (commit->outcome == CTL_COMMIT_ACKNOWLEDGED)
			{
				tally.acknowledged++;
				tally.lost += ledger->is_checked && !commit->is_found;
				tally.removed += ledger->is_checked && !commit->is_found &&
					commit->ended <= ledger->removed_at;
			}
			else if (commit->outcome == CTL_COMMIT_FAILED)
			{
				tally.failed++;
				tally.failed_found += commit->is_found;
			}
			else
			{
				tally.unknown++;
				tally.unknown_found += commit->is_found;
			}
		}
	return tally;
}

CtlVerdict
ctl_ledger_verdict(const CtlLedger *ledger)
{
	CtlTally	all = ctl_ledger_tally(ledger, -1);

	if (all.lost > all.removed || ledger->has_second_primary ||
		(ledger->removed_at != 0 ? ledger->has_stale_proof : ledger->stale_reads > 0))
		return CTL_DRILL_FAILED;
	if (ledger->removed_at != 0 || ledger->has_stopped)
		return CTL_DRILL_INCONCLUSIVE;
	return ledger->is_checked && ctl_ledger_tally(ledger, 0).acknowledged > 0 ?
		CTL_DRILL_PASSED : CTL_DRILL_INCONCLUSIVE;
}
