/*-------------------------------------------------------------------------
 *
 * replay_wait.c
 *	  Procedures that wait until this standby has replayed what the primary has acknowledged.
 *
 * A position in the WAL means nothing without its history: a standby that missed a failover may have
 * other WAL at the same position.  So each call queries the primary of this standby's open epoch
 * (src/worker/last_commit.c), and its answer counts only while that epoch stays open here.
 *
 * PostgreSQL 15 to 18 notify no session when replay advances, so the procedures poll again after
 * short pauses.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/replay_wait.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/pg_lsn.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/settings.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_wait_replayed);
PG_FUNCTION_INFO_V1(pgraft_sql_wait_lsn);

#define FIRST_PAUSE_US 50
#define LONGEST_PAUSE_US 8000
#define WORKER_MARGIN_MS 1000	/* for the worker to say that it has no answer */

typedef struct Wait
{
	XLogRecPtr	wanted;			/* by the caller; 0 = the last commit */
	raft_time	deadline;
	uint64		epoch;			/* whose primary has answered; 0 = none */
	XLogRecPtr	target;			/* in that epoch */
} Wait;

static void wait_for_replay(FunctionCallInfo fcinfo, const char *procedure, XLogRecPtr wanted);
static bool has_arrived(Wait *wait);
static XLogRecPtr query_primary(uint64 epoch, raft_time deadline);
static void pause_for(long microseconds);
static void raise_timeout(const Wait *wait);

Datum
pgraft_sql_wait_replayed(PG_FUNCTION_ARGS)
{
	wait_for_replay(fcinfo, "pgraft_wait_replayed", InvalidXLogRecPtr);
	PG_RETURN_VOID();
}

Datum
pgraft_sql_wait_lsn(PG_FUNCTION_ARGS)
{
	pgraft_argument_required(fcinfo, 0, "lsn");
	wait_for_replay(fcinfo, "pgraft_wait_lsn", Max(PG_GETARG_LSN(0), 1));
	PG_RETURN_VOID();
}

/* The timeout is the last argument. */
static void
wait_for_replay(FunctionCallInfo fcinfo, const char *procedure, XLogRecPtr wanted)
{
	Wait		wait = {wanted, pgraft_argument_deadline(fcinfo, PG_NARGS() - 1), 0, 0};
	long		pause = FIRST_PAUSE_US;

	pgraft_require_preloaded();
	if (pgraft_ha_shared == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this server does not run in HA mode"),
				 errdetail("In consensus mode, pgraft does not replicate tables.")));
	pgraft_drop_snapshots_before_wait(fcinfo, procedure);
	while (!has_arrived(&wait))
	{
		if (pgraft_monotonic_ms() >= wait.deadline)
			raise_timeout(&wait);
		pause_for(pause);
		pause = Min(pause + pause / 2, LONGEST_PAUSE_US);
	}
}

static bool
has_arrived(Wait *wait)
{
	uint64		epoch = pg_atomic_read_u64(&pgraft_ha_shared->open_epoch);
	XLogRecPtr	replayed;

	if (!RecoveryInProgress())
	{
		wait->epoch = 0;
		return !pgraft_ha_fenced() && GetXLogInsertRecPtr() >= wait->wanted;
	}
	if (epoch != wait->epoch)
	{
		XLogRecPtr	last_commit = epoch != 0 ? query_primary(epoch, wait->deadline) : InvalidXLogRecPtr;

		wait->epoch = last_commit != InvalidXLogRecPtr ? epoch : 0;
		wait->target = wait->wanted != InvalidXLogRecPtr ? wait->wanted : last_commit;
	}
	replayed = GetXLogReplayRecPtr(NULL);
	return wait->epoch != 0 && replayed >= wait->target &&
		pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == wait->epoch;
}

/* Even a call with a zero timeout gets the time for one answer. */
static XLogRecPtr
query_primary(uint64 epoch, raft_time deadline)
{
	raft_time	now = pgraft_monotonic_ms();
	raft_time	left = Min(deadline - Min(deadline, now), PG_INT32_MAX / 2);
	PgraftCall	call = {.kind = PGRAFT_REQUEST_LAST_COMMIT, .argument = epoch};

	call.argument2 = Max(left, (raft_time) pgraft_heartbeat_interval);
	call.argument2 = Min(call.argument2, (raft_time) pgraft_election_timeout);
	call.timeout_ms = (int) Max(left, call.argument2) + WORKER_MARGIN_MS;
	pgraft_call(&call);
	return call.index;
}

static void
pause_for(long microseconds)
{
	if (microseconds < 1000)
		pg_usleep(microseconds);
	else
	{
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, microseconds / 1000,
						 pgraft_wait_event());
		ResetLatch(MyLatch);
	}
	CHECK_FOR_INTERRUPTS();
}

static void
raise_timeout(const Wait *wait)
{
	XLogRecPtr	replayed = GetXLogReplayRecPtr(NULL);

	if (!RecoveryInProgress() && !pgraft_ha_fenced())
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("the primary did not reach position %X/%X within the timeout", LSN_FORMAT_ARGS(wait->wanted)),
				 errhint("For a position from before a failover, call pgraft_wait_replayed() instead.")));
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errmsg("this server did not catch up with the primary within the timeout"),
			 wait->epoch != 0 ?
			 errdetail("It has replayed %X/%X, and needs %X/%X.",
					   LSN_FORMAT_ARGS(replayed), LSN_FORMAT_ARGS(wait->target)) :
			 errdetail("It does not stream from a primary that answers and has a lease."),
			 errhint("Read on the primary or on another standby.  \"SELECT * FROM pgraft_health\" shows the problem.")));
}
