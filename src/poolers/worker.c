/*-------------------------------------------------------------------------
 *
 * worker.c
 *	  The background worker "pgraft poolers": pauses connection poolers for a switchover, and
 *	  resumes them at the new primary.
 *
 * Each server in HA mode has one while it has poolers (list.c); "pgraft ha" starts it
 * (src/ha/poolers.c).  It keeps a connection to each pooler, so that a pause takes no login.
 *
 * What is wanted follows from the cluster document, so nothing is lost with this process:
 *
 *	the primary, when "pgraft ha" requests it		PAUSE
 *	the primary, as soon as it accepts writes		RESUME, whoever has paused them
 *	all others, a moment after a switchover			RESUME, in case the primary could not
 *
 * An error ends this process, and another one replaces it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/poolers/worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "libpq/pqsignal.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/client_variables.h"
#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/pooler_settings.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define FENCE_POLL_MS 2			/* while a new primary waits for its lease */
#define FENCE_TIMEOUT_MS 2000	/* then it may take long */
#define FENCE_CALM_MS 100
#define PRIMARY_FIRST_MS 2000	/* a late RESUME could meet the next PAUSE */
#define CALM_MS 3600000			/* the latch is set when something changes */

PGDLLEXPORT void pgraft_poolers_main(Datum main_arg);

static void set_up(void);
static void at_exit(int code, Datum arg);
static raft_time take_turn(raft_time now);
static raft_time find_goal(const PgraftHaDocument *document, uint64 asked, PgraftPoolerGoal *goal,
						   raft_time now);
static raft_time find_standby_goal(const PgraftHaDocument *document, PgraftPoolerGoal *goal, raft_time now);
static void publish(const PgraftPoolerGoal *goal);
static void wait_for_events(long timeout_ms);

void
pgraft_poolers_main(Datum main_arg)
{
	MemoryContext context;

	(void) main_arg;
	set_up();
	context = AllocSetContextCreate(TopMemoryContext, "pgraft poolers", ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(context);
	pgraft_poolers_recall();
	pgraft_poolers_read_settings(pgraft_monotonic_ms());
	while (!ShutdownRequestPending)
	{
		raft_time	now = pgraft_monotonic_ms();
		raft_time	next = take_turn(now);

		if (pgraft_pooler_list == NIL)
			break;
		MemoryContextReset(context);
		wait_for_events(next > now ? (long) (next - now) : 0);
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
			pgraft_poolers_read_settings(pgraft_monotonic_ms());
		}
	}
	proc_exit(0);
}

static void
set_up(void)
{
	bool		alone;

	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	pgraft_forget_client_variables();

	/* one that was slow to start may find that another was started, too */
	SpinLockAcquire(&pgraft_ha_shared->latch_lock);
	alone = pgraft_ha_shared->poolers_latch == NULL;
	if (alone)
		pgraft_ha_shared->poolers_latch = MyLatch;
	SpinLockRelease(&pgraft_ha_shared->latch_lock);
	if (!alone)
		proc_exit(0);
	before_shmem_exit(at_exit, (Datum) 0);
}

static void
at_exit(int code, Datum arg)
{
	(void) code;
	(void) arg;
	SpinLockAcquire(&pgraft_ha_shared->latch_lock);
	pgraft_ha_shared->poolers_latch = NULL;
	SpinLockRelease(&pgraft_ha_shared->latch_lock);
	pgraft_pooler_list = NIL;
	publish(NULL);
}

/* ----------------------------------------------------------------
 * One turn
 * ----------------------------------------------------------------
 */

/* Returns when the next one is due. */
static raft_time
take_turn(raft_time now)
{
	static PgraftHaDocument document;
	static uint32 version = 0;

	/* first, so that the document is no older than these */
	uint64		asked = pg_atomic_read_u64(&pgraft_ha_shared->pause_requested);
	bool		loaded = pgraft_ha_shared->document_loaded != 0;
	bool		is_primary;
	PgraftPoolerGoal goal = {PGRAFT_POOLER_NOTHING, 0, 0};
	raft_time	next = now + FENCE_CALM_MS;
	ListCell   *cell;

	pg_read_barrier();
	pgraft_ha_refresh_document(&document, &version);
	goal.epoch = document.epoch;
	goal.serial = document.switchover_serial;
	is_primary = document.primary == (uint32) pgraft_node_id && !RecoveryInProgress();
	if (is_primary)
		next = find_goal(&document, asked, &goal, now);
	else if (loaded)
		next = find_standby_goal(&document, &goal, now);
	if (goal.what == PGRAFT_POOLER_PAUSE || ((is_primary || loaded) && document.phase == PGRAFT_HA_DRAINING))
		pgraft_poolers_expect_pause(is_primary);
	foreach(cell, pgraft_pooler_list)
	{
		PgraftPooler *pooler = lfirst(cell);
		PgraftPoolerGoal own = goal;
		raft_time	step;

		/* a standby leaves a pause of the administrator alone */
		if (goal.what == PGRAFT_POOLER_PAUSE ? pooler->unlisted_at != 0 :
			!is_primary && !pooler->may_be_paused)
			own.what = PGRAFT_POOLER_NOTHING;
		step = pgraft_pooler_tend(pooler, &own, now);
		next = Min(next, step);
	}
	pgraft_poolers_settle(&goal, now);
	publish(&goal);
	return next;
}

/* On the primary.  Returns when to call this again, whatever poolers do. */
static raft_time
find_goal(const PgraftHaDocument *document, uint64 asked, PgraftPoolerGoal *goal, raft_time now)
{
	static raft_time fenced_since = 0;

	if (document->phase == PGRAFT_HA_DRAINING ? asked == document->switchover_serial :
		asked != 0 && asked == pg_atomic_read_u64(&pgraft_ha_shared->hold_requested))
	{
		goal->what = PGRAFT_POOLER_PAUSE;
		goal->serial = asked;
	}
	if (goal->what == PGRAFT_POOLER_PAUSE || document->phase != PGRAFT_HA_STEADY ||
		pg_atomic_read_u32(&pgraft_ha_shared->upgrade_holds) != 0)
		return now + CALM_MS;
	if (!pgraft_ha_fenced())
	{
		goal->what = PGRAFT_POOLER_RESUME;
		fenced_since = 0;
		return now + CALM_MS;
	}
	if (fenced_since == 0)
		fenced_since = now;
	return now + (now - fenced_since < FENCE_TIMEOUT_MS ? FENCE_POLL_MS : FENCE_CALM_MS);
}

/* The same on all other servers. */
static raft_time
find_standby_goal(const PgraftHaDocument *document, PgraftPoolerGoal *goal, raft_time now)
{
	static PgraftPoolerGoal seen;
	static raft_time due = 0;

	if (!pgraft_ha_is_settled(document))
		return now + CALM_MS;
	if (due == 0 || seen.epoch != goal->epoch || seen.serial != goal->serial)
		due = now + PRIMARY_FIRST_MS;
	seen = *goal;
	if (now < due)
		return due;
	goal->what = PGRAFT_POOLER_RESUME;
	return now + CALM_MS;
}

/* What "pgraft ha" waits for, and what it publishes to the cluster. */
static void
publish(const PgraftPoolerGoal *goal)
{
	uint32		count[PGRAFT_POOLER_REFUSES + 1] = {0};
	uint32		processes = 0;
	bool		waits = false;
	ListCell   *cell;

	foreach(cell, pgraft_pooler_list)
	{
		const PgraftPooler *pooler = lfirst(cell);

		count[pooler->health]++;
		if (pooler->unlisted_at != 0)
			continue;
		processes += (uint32) list_length(pooler->consoles);
		waits = waits || !pgraft_pooler_has(pooler, goal);
	}
	pg_atomic_write_u32(&pgraft_ha_shared->poolers_working, processes);
	pg_atomic_write_u32(&pgraft_ha_shared->poolers_silent, count[PGRAFT_POOLER_SILENT]);
	pg_atomic_write_u32(&pgraft_ha_shared->poolers_refusing, count[PGRAFT_POOLER_REFUSES]);
	if (goal == NULL || goal->what != PGRAFT_POOLER_PAUSE || waits ||
		pg_atomic_read_u64(&pgraft_ha_shared->pause_done) == goal->serial)
		return;
	pg_atomic_write_u64(&pgraft_ha_shared->pause_done, goal->serial);
	pgraft_ha_wake_executor();
}

static void
wait_for_events(long timeout_ms)
{
	List	   *consoles = NIL;
	WaitEventSet *wait_set;
	WaitEvent  *events;
	ListCell   *cell;
	raft_time	now;
	int			n;
	int			i;

	foreach(cell, pgraft_pooler_list)
	{
		const PgraftPooler *pooler = lfirst(cell);

		consoles = list_concat(consoles, pooler->consoles);
		if (pooler->scout != NULL)
			consoles = lappend(consoles, pooler->scout);
	}
	n = list_length(consoles) + 2;
	wait_set = pgraft_create_wait_event_set(n);
	events = palloc(n * sizeof(WaitEvent));
	AddWaitEventToSet(wait_set, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
	AddWaitEventToSet(wait_set, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL, NULL);
	foreach(cell, consoles)
	{
		PgraftConsole *console = lfirst(cell);

		if (console->connection != NULL)
			AddWaitEventToSet(wait_set, (uint32) console->waits_for, PQsocket(console->connection),
							  NULL, console);
	}
	n = WaitEventSetWait(wait_set, timeout_ms, events, n, pgraft_wait_event());
	FreeWaitEventSet(wait_set);
	now = pgraft_monotonic_ms();
	for (i = 0; i < n; i++)
	{
		if (events[i].user_data != NULL)
			pgraft_console_receive(events[i].user_data, now);
		if ((events[i].events & WL_LATCH_SET) == 0)
			continue;
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}
