/*-------------------------------------------------------------------------
 *
 * lease_wait.c
 *	  Waits for the primary's lease or for its standbys, and raises the error if the lease
 *	  does not return.
 *
 * Runs in sessions and walsenders.  fence.c, reliance.c, precommit.c and clients.c decide
 * which operations need the lease, and src/policy/sessions.c decides how long they wait.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/lease_wait.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "replication/syncrep.h"
#include "storage/latch.h"
#include "utils/wait_event.h"

#include "pgraft/hooks.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#define POLL_MS 100
#define QUICK_POLLS 100			/* polls of the standbys, a millisecond apart */
#define SLOW_POLL_MS 10

/*
 * Sleeps on a condition variable, which the consensus worker signals for a new lease.
 * Other changes are noticed by polling.
 */
PgraftAdmit
pgraft_ha_await_lease(raft_time at_most)
{
	PgraftLeaseState state;
	PgraftAdmit admit;

	while ((admit = pgraft_ha_admit(&state)) == PGRAFT_ADMIT_WAIT && state.missed_for < at_most)
		(void) ConditionVariableTimedSleep(&pgraft_ha_shared->lease_changed, POLL_MS, pgraft_wait_event());
	ConditionVariableCancelSleep();
	return admit;
}

void
pgraft_ha_require_lease(void)
{
	uint64		epoch;

	if (pgraft_ha_await_lease(PG_UINT32_MAX) == PGRAFT_ADMIT_SERVE)
		return;
	epoch = pg_atomic_read_u64(&pgraft_ha_shared->fence_epoch);
	pg_atomic_fetch_add_u64(&pgraft_ha_shared->refused, 1);
	ereport(ERROR,
			(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
			 errmsg("cannot execute statement because this server is not the primary of its cluster now"),
			 epoch != 0 ?
			 errdetail("Its lease as primary of epoch %llu has ended.",
					   (unsigned long long) epoch) :
			 errdetail("The cluster has not made this server the primary since it started."),
			 pgraft_ha_hint_primary()));
}

bool
pgraft_ha_poll_standbys(XLogRecPtr lsn, int *polls)
{
	if (pgraft_ha_is_confirmed(lsn, SYNC_REP_WAIT_FLUSH))
		return true;
	pgraft_ha_await_standbys(polls);
	return false;
}

/*
 * Ends the wait together with the wait for the lease, because standbys confirm nothing more
 * to a replaced primary.  A primary that shuts down has no lease, but its standbys still
 * confirm.
 */
void
pgraft_ha_await_standbys(int *polls)
{
	if (pgraft_ha_admit(NULL) != PGRAFT_ADMIT_WAIT)
		pgraft_ha_require_lease();
	pgraft_ha_pause_between_polls(polls);
}

void
pgraft_ha_pause_between_polls(int *polls)
{
	*polls = Min(*polls + 1, QUICK_POLLS);
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
					 *polls < QUICK_POLLS ? 1 : SLOW_POLL_MS, WAIT_EVENT_SYNC_REP);
}

int
pgraft_ha_hint_primary(void)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	PgraftHaMember *primary = NULL;

	pgraft_ha_read_document(document);
	if (document->phase == PGRAFT_HA_STEADY && document->primary != (uint32) pgraft_node_id)
		primary = pgraft_ha_find_member(document, document->primary);
	if (primary != NULL)
		return errhint("Connect to member %u at host \"%s\", port %u.",
					   primary->id, primary->host, primary->port);
	return errhint("Connect with target_session_attrs=read-write and all members in the connection string, and try again.");
}
