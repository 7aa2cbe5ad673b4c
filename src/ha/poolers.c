/*-------------------------------------------------------------------------
 *
 * poolers.c
 *	  Starts the process that talks to connection poolers, requests their pause before a
 *	  switchover, and reports their state.
 *
 * The poolers are paused only if the next primary reaches them too, because it must resume
 * them.  A switchover waits for them for at most pgraft.pooler_timeout, and never for one
 * that does not answer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/poolers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "miscadmin.h"
#include "postmaster/bgworker.h"

#include "pgraft/ha_problems.h"
#include "pgraft/plain_messages.h"
#include "pgraft/pooler_settings.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define START_AGAIN_MS 1000
#define UNKNOWN_MS 5000			/* longer than the first attempt to connect */

static bool has_poolers(void);
static uint32 count_reached(const PgraftHaMember *member);

void
pgraft_ha_watch_poolers(void)
{
	static raft_time started = 0;
	raft_time	now = pgraft_monotonic_ms();
	BackgroundWorker worker;

	if (!has_poolers() || (started != 0 && now - started < START_AGAIN_MS) ||
		pgraft_ha_has_pooler_process())
		return;
	started = now;
	memset(&worker, 0, sizeof(worker));
	worker.bgw_flags = BGWORKER_SHMEM_ACCESS;
	worker.bgw_start_time = BgWorkerStart_PostmasterStart;
	worker.bgw_restart_time = BGW_NEVER_RESTART;
	snprintf(worker.bgw_library_name, sizeof(worker.bgw_library_name), "pgraft");
	strlcpy(worker.bgw_function_name, "pgraft_poolers_main", BGW_MAXLEN);
	strlcpy(worker.bgw_name, "pgraft poolers", BGW_MAXLEN);
	strlcpy(worker.bgw_type, "pgraft poolers", BGW_MAXLEN);
	(void) RegisterDynamicBackgroundWorker(&worker, NULL);
}

/*
 * Returns whether poolers are configured, or may still be paused from an earlier
 * switchover.  A server without poolers checks its disk only once.
 */
static bool
has_poolers(void)
{
	static bool may_have = true;

	may_have = pgraft_poolers[0] != '\0' ||
		(may_have && pgraft_ha_file_exists(PGRAFT_FILE_PAUSED_POOLERS));
	return may_have;
}

bool
pgraft_ha_pause_poolers(const PgraftHaDocument *document, uint64 serial, raft_time since)
{
	static uint64 timed_out = 0;	/* the switchover repeats its request
									 * while it waits for proxies */
	uint32		working = pg_atomic_read_u32(&pgraft_ha_shared->poolers_working);
	bool		is_switchover = document->phase == PGRAFT_HA_DRAINING;

	if (working == 0 || timed_out == serial || pg_atomic_read_u64(&pgraft_ha_shared->pause_done) == serial)
		return true;
	if (pg_atomic_read_u64(&pgraft_ha_shared->pause_requested) != serial)
	{
		const PgraftHaMember *target = pgraft_ha_known_member(document, document->switchover_target);

		if (is_switchover ? count_reached(target) < working :
			document->n_members > 1 &&
			pgraft_ha_greatest_reported(document, PGRAFT_CODE_REACHES_POOLERS, pgraft_node_id) < working)
		{
			ereport(LOG,
					(is_switchover ?
					 errmsg("connection poolers do not pause for this switchover, because member %u does not reach all of them",
							document->switchover_target) :
					 errmsg("connection poolers do not pause for this shutdown, because no other member reaches all of them"),
					 errhint("Set \"pgraft.poolers\" for all members, with \"pgraftctl config set\".  The server log of that member says what is wrong with a pooler.")));
			timed_out = serial;
			return true;
		}
		pg_atomic_write_u64(&pgraft_ha_shared->pause_requested, serial);
		pgraft_ha_wake_executor();
	}
	if (pgraft_monotonic_ms() - since < (raft_time) pgraft_pooler_timeout)
		return false;
	ereport(LOG,
			(errmsg("the %s continues, although connection poolers have not paused within %d ms",
					is_switchover ? "switchover" : "shutdown", pgraft_pooler_timeout),
			 errhint("Transactions that last longer than \"pgraft.pooler_timeout\" are terminated by a switchover.  Poolers need the pool mode \"transaction\" or \"statement\".")));
	timed_out = serial;
	return true;
}

/* Returns how many pooler processes the member has reported that it reaches. */
static uint32
count_reached(const PgraftHaMember *member)
{
	return member != NULL ? (uint32) member->problems.values[PGRAFT_CODE_REACHES_POOLERS] : 0;
}

/*
 * Adds the state of the poolers to the report.  A server that has just started or handed
 * over knows nothing about them for a moment, and repeats its last report.  If there is
 * still no process for them after that, they count as silent, since nobody could resume
 * them.
 */
void
pgraft_ha_find_pooler_problems(const PgraftHaDocument *document, PgraftProblems *problems)
{
	static raft_time unknown_since = 0;
	uint32		working = pg_atomic_read_u32(&pgraft_ha_shared->poolers_working);
	uint32		silent = pg_atomic_read_u32(&pgraft_ha_shared->poolers_silent);
	uint32		refusing = pg_atomic_read_u32(&pgraft_ha_shared->poolers_refusing);
	uint64		of_others =
		pgraft_ha_greatest_reported(document, PGRAFT_CODE_REACHES_POOLERS, (uint32) pgraft_node_id);
	char	   *conninfos[PGRAFT_MAX_POOLERS];

	if (pgraft_poolers[0] == '\0')
	{
		if (of_others > 0)
			pgraft_add_problem(problems, PGRAFT_CODE_NO_POOLERS, 1);
		return;
	}
	if (working + silent + refusing > 0)
		unknown_since = 0;
	else if (unknown_since == 0)
		unknown_since = pgraft_monotonic_ms();
	if (unknown_since != 0 && pgraft_monotonic_ms() - unknown_since < UNKNOWN_MS)
		working = count_reached(pgraft_ha_find_member(unconstify(PgraftHaDocument *, document),
													  (uint32) pgraft_node_id));
	else if (unknown_since != 0)
		silent = (uint32) pgraft_list_poolers(conninfos);
	if (silent > 0)
		pgraft_add_problem(problems, PGRAFT_CODE_POOLERS, silent);
	if (refusing > 0)
		pgraft_add_problem(problems, PGRAFT_CODE_POOLER_LOGIN, refusing);
	if (working > 0 && silent + refusing == 0 && working < of_others)
		pgraft_add_problem(problems, PGRAFT_CODE_FEW_POOLERS, of_others);
	if (working > 0)
		pgraft_add_problem(problems, PGRAFT_CODE_REACHES_POOLERS, working);
}
