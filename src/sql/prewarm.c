/*-------------------------------------------------------------------------
 *
 * prewarm.c
 *	  The view pg_stat_pgraft_prewarm, and the wait of a switchover until its target is warm.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/prewarm.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/latch.h"
#include "storage/proc.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/prewarm.h"
#include "pgraft/request.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_stat_prewarm);

#define POLL_MS 5
#define REQUEST_MS 2000			/* for which a request outlives a cancelled
								 * session */
#define STALL_MS 2000			/* longest wait without progress */
#define FIRST_REPORT_MS 300		/* for a member that has just started */
#define NOTICE_MS 2000

static void read_reports(void);
static const PgraftPrewarmReport *report_of(uint32 member);
static const char *state_of(const PgraftPrewarmReport *report, const PgraftPrewarmReport *primary);
static int	percent_of(const PgraftPrewarmReport *report, uint32 pages);
static const PgraftPrewarmReport *find_awaited(const PgraftHaDocument *document, uint32 target,
											   uint64 request, uint32 *steps);
static bool lacks_report(const PgraftHaDocument *document, uint32 target);
static void report_progress(const PgraftPrewarmReport *awaited, const char *reason);

static PgraftPrewarmReports reports;

Datum
pgraft_sql_stat_prewarm(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	const PgraftPrewarmReport *primary;

	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_prewarm_shared == NULL)
		return (Datum) 0;
	pgraft_ha_read_document(document);
	read_reports();
	primary = report_of(document->primary);
	for (int i = 0; i < document->n_members; i++)
	{
		const PgraftPrewarmReport *report = report_of(document->members[i].id);
		uint32		warm = Min(report->buffered + report->cached, report->pages);
		uint32		buffered = Min(report->buffered, warm);
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_int(&row, (int) document->members[i].id);
		pgraft_row_string(&row, state_of(report, primary));
		if (report->pages > 0 && primary->pages > 0)
		{
			pgraft_row_int(&row, percent_of(report, warm));
			pgraft_row_u64(&row, report->pages);
			pgraft_row_u64(&row, buffered);
			pgraft_row_u64(&row, warm - buffered);
		}
		else
			for (int column = 0; column < 4; column++)
				pgraft_row_null(&row);
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}

/* Copies the members' reports from shared memory. */
static void
read_reports(void)
{
	pgraft_read_block(&pgraft_prewarm_shared->reports_version, &pgraft_prewarm_shared->reports, &reports,
					  sizeof(reports));
}

/* Returns a member's report in that copy. */
static const PgraftPrewarmReport *
report_of(uint32 member)
{
	return pgraft_prewarm_report_of(&reports, member, pgraft_monotonic_ms());
}

/* Returns the view's column "state". */
static const char *
state_of(const PgraftPrewarmReport *report, const PgraftPrewarmReport *primary)
{
	if (report->member == 0)
		return "unknown";
	if (report->role == PGRAFT_PREWARM_OFF || (primary->member != 0 && primary->role == PGRAFT_PREWARM_OFF))
		return "off";
	return report == primary ? "primary" : report->is_busy ? "loading" : "idle";
}

/* Returns a number of pages as a percentage of the listed ones, which must be known. */
static int
percent_of(const PgraftPrewarmReport *report, uint32 pages)
{
	return (int) ((uint64) Min(pages, report->pages) * 100 / report->pages);
}

void
pgraft_await_prewarm(uint64 epoch, uint32 target)
{
	PgraftPrewarmShared *shared = pgraft_prewarm_shared;
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	uint64		request = (uint64) pgraft_unix_us();
	raft_time	began = pgraft_monotonic_ms();
	raft_time	limit = StatementTimeout > 0 ? Min(StatementTimeout / 2, PGRAFT_PREWARM_WAIT_MS) :
		PGRAFT_PREWARM_WAIT_MS;
	raft_time	progressed = began;
	raft_time	noticed = began;
	uint32		last_steps = 0;

	pg_atomic_write_u32(&shared->target, target);
	pg_atomic_write_u64(&shared->request, request);
	pg_write_barrier();
	for (;;)
	{
		raft_time	now = pgraft_monotonic_ms();
		const PgraftPrewarmReport *awaited;
		uint32		steps;

		pgraft_ha_read_document(document);
		read_reports();
		request = Max(request, pgraft_prewarm_requester(&reports, now)->request);
		awaited = find_awaited(document, target, request, &steps);
		if (document->epoch != epoch ||
			(awaited == NULL && (now - began >= FIRST_REPORT_MS || !lacks_report(document, target))))
			break;
		if (steps != last_steps)
			progressed = now;
		last_steps = steps;
		if (now - began >= limit || now - progressed >= STALL_MS)
		{
			report_progress(awaited, now - began >= limit ? "The time limit is reached." : "It makes no progress.");
			break;
		}
		if (now - noticed >= NOTICE_MS)
		{
			report_progress(awaited, NULL);
			noticed = now;
		}
		pg_atomic_write_u64(&shared->request_expires, now + REQUEST_MS);
		(void) pgraft_wake_worker();
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS,
						 pgraft_wait_event());
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	pg_atomic_write_u64(&shared->request_expires, 0);
	pfree(document);
}

/*
 * Returns the report of a target that has yet to serve the request, or NULL if there is none.  *steps changes
 * while any such target or the primary makes progress.
 */
static const PgraftPrewarmReport *
find_awaited(const PgraftHaDocument *document, uint32 target, uint64 request, uint32 *steps)
{
	const PgraftPrewarmReport *primary = report_of(document->primary);
	const PgraftPrewarmReport *awaited = NULL;

	*steps = primary->steps;
	if (primary->role != PGRAFT_PREWARM_PRIMARY)
		return NULL;
	for (int i = 0; i < document->n_members; i++)
	{
		const PgraftPrewarmReport *report = report_of(document->members[i].id);

		if (report->role == PGRAFT_PREWARM_STANDBY && report->served != request &&
			pgraft_prewarm_is_target(document, report->member, target))
		{
			awaited = report;
			*steps += report->steps;
		}
	}
	return awaited;
}

/* Returns whether there is a target from which, or from whose primary, this server has no report. */
static bool
lacks_report(const PgraftHaDocument *document, uint32 target)
{
	for (int i = 0; i < document->n_members; i++)
		if (pgraft_prewarm_is_target(document, document->members[i].id, target) &&
			(report_of(document->members[i].id)->member == 0 || report_of(document->primary)->member == 0))
			return true;
	return false;
}

/* Tells the client how warm the awaited member is, and with a reason, why the wait ends. */
static void
report_progress(const PgraftPrewarmReport *awaited, const char *reason)
{
	const char *figures = awaited->pages == 0 ? "" :
		psprintf(": %d%% of the primary's pages are in memory, %d%% in shared buffers",
				 percent_of(awaited, awaited->buffered + awaited->cached),
				 percent_of(awaited, awaited->buffered));

	ereport(NOTICE,
			(reason != NULL ? errmsg("the switchover no longer waits for member %u to prewarm%s", awaited->member, figures) :
			 errmsg("member %u is prewarming%s", awaited->member, figures),
			 reason != NULL ? errdetail("%s", reason) : 0));
}
