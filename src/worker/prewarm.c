/*-------------------------------------------------------------------------
 *
 * prewarm.c
 *	  Hosts the prewarm policy: starts and cancels this member's jobs, and keeps its report current.
 *
 * The event loop never touches a buffer or a data file.  The workers of src/prewarm do.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/prewarm.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/pgstat_internal.h"

#include "pgraft/ha.h"
#include "pgraft/prewarm.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "internal.h"
#include "prewarm_messages.h"

#define PREWARM_WORKERS 2
#define WARM_PERCENT 90
#define COLD_BACKOFF 4			/* times the duration of the job */
#define STEP_MS 100
#define URGENT_STEP_MS 5		/* while a switchover waits */
#define FIRST_JOB_MS 5000		/* after a change of the primary, clients come
								 * first */

/* The interval between two lists grows with their cost: about a minute for 8 GB of buffers. */
#define LIST_INTERVAL_MS ((raft_time) Max(10000, Min(NBuffers / 16, 300000)))

/* An unchanged list is still repeated, because a standby may have lost pages from its page cache. */
#define UNCHANGED_LIST_MS 30000

static void observe_role(const PgraftNode *node, const PgraftHaDocument *document);
static void observe_request(const PgraftNode *node, const PgraftHaDocument *document);
static void observe_worker(const PgraftNode *node);
static void postpone_unchanged_list(const PgraftNode *node);
static void start_job(const PgraftNode *node, uint32 pages);
static void end_job(const PgraftNode *node);
static uint32 cancel_workers(void);

static PgraftPrewarmReport *const own = &pgraft_prewarm_reports.of[0];
static PgraftPrewarmInput input;
static BackgroundWorkerHandle *worker = NULL;
static raft_time started_at = 0;
static raft_time next_job = 0;
static raft_time next_step = 0;

void
pgraft_prewarm_step(PgraftNode *node)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();
	const PgraftPrewarmReport *primary;
	const PgraftPrewarmReport *requester;

	if (pgraft_prewarm_shared == NULL || !pgraft_ha_shared->document_loaded)
		return;
	observe_role(node, document);
	observe_request(node, document);
	requester = pgraft_prewarm_requester(&pgraft_prewarm_reports, node->now);
	if (node->now < next_step && requester->request == 0)
		return;
	next_step = node->now + STEP_MS;
	observe_worker(node);
	primary = pgraft_prewarm_report_of(&pgraft_prewarm_reports, document->primary, node->now);
	input.wanted.role = own->role;
	input.wanted.request = primary == own ||
		pgraft_prewarm_is_target(document, own->member, requester->target) ? requester->request : 0;
	postpone_unchanged_list(node);
	input.is_due = node->now >= next_job;
	input.served = own->served;
	input.primary_served = primary->served;
	input.offered_list = primary->role == PGRAFT_PREWARM_PRIMARY ? primary->list : 0;
	input.fetched_list = own->list;
	switch (pgraft_prewarm_decide(&input))
	{
		case PGRAFT_PREWARM_CANCEL:
			(void) cancel_workers();
			break;
		case PGRAFT_PREWARM_FETCH:
			pgraft_fetch_page_list(node, primary);
			break;
		case PGRAFT_PREWARM_START:
			start_job(node, primary->pages);
			break;
		case PGRAFT_PREWARM_WAIT:
			break;
	}
	own->is_busy = worker != NULL;
	pgraft_publish_prewarm_report(node, requester->request != 0);
}

raft_time
pgraft_prewarm_deadline(const PgraftNode *node, raft_time latest)
{
	return input.wanted.request != 0 ? Min(node->now + URGENT_STEP_MS, latest) : latest;
}

/* Updates this member's role.  A new role begins without a job, a list or any figures. */
static void
observe_role(const PgraftNode *node, const PgraftHaDocument *document)
{
	PgraftPrewarmRole role = pgraft_prewarm && pgraft_spare_workers() >= PREWARM_WORKERS &&
		pg_atomic_read_u32(&pgraft_ha_shared->fault) == PGRAFT_HA_CAUSE_NONE ?
		pgraft_prewarm_role(document, node->identity.node_id) : PGRAFT_PREWARM_OFF;

	if (role != own->role || own->member != node->identity.node_id)
	{
		(void) cancel_workers();
		pgraft_forget_page_list();
		pg_atomic_write_u32(&pgraft_prewarm_shared->pages, 0);
		input.loaded_list = 0;
		next_job = node->now + (role == PGRAFT_PREWARM_PRIMARY ? FIRST_JOB_MS : 0);
		next_step = 0;
	}
	own->member = node->identity.node_id;
	own->heard_at = node->now;
	own->role = role;
}

/* Takes the request of a local session.  The primary also makes one before a scheduled switchover. */
static void
observe_request(const PgraftNode *node, const PgraftHaDocument *document)
{
	own->request = 0;
	if (node->now < pg_atomic_read_u64(&pgraft_prewarm_shared->request_expires))
	{
		pg_read_barrier();
		own->request = pg_atomic_read_u64(&pgraft_prewarm_shared->request);
		own->target = pg_atomic_read_u32(&pgraft_prewarm_shared->target);
	}
	else if (own->role == PGRAFT_PREWARM_PRIMARY && document->scheduled_at != 0 && !document->paused)
	{
		int64		begin = document->scheduled_at - (int64) PGRAFT_PREWARM_WAIT_MS * 1000;

		own->request = pgraft_date_by(&node->clocks) >= begin ? (uint64) begin : 0;
		own->target = document->scheduled_target;
	}
}

/* Copies the progress of the job into the report, and notices the exit of its worker. */
static void
observe_worker(const PgraftNode *node)
{
	pid_t		pid;

	if (worker != NULL && GetBackgroundWorkerPid(worker, &pid) == BGWH_STOPPED)
	{
		pfree(worker);
		worker = NULL;
		end_job(node);
	}
	own->steps = pg_atomic_read_u32(&pgraft_prewarm_shared->steps);
	own->pages = pg_atomic_read_u32(&pgraft_prewarm_shared->pages);
	own->buffered = pg_atomic_read_u32(&pgraft_prewarm_shared->buffered);
	own->cached = pg_atomic_read_u32(&pgraft_prewarm_shared->cached);
	own->list_bytes = pg_atomic_read_u32(&pgraft_prewarm_shared->list_bytes);
}

/* Skips a list that is due if the primary has allocated no buffer since the last one. */
static void
postpone_unchanged_list(const PgraftNode *node)
{
	static PgStat_Counter seen = -1;
	PgStat_Counter allocations;

	if (own->role != PGRAFT_PREWARM_PRIMARY || worker != NULL || node->now < next_job)
		return;

	/* pgstat_fetch_stat_bgwriter() could wait for a stopped process */
	allocations = pgStatLocal.shmem->bgwriter.stats.buf_alloc;
	if (allocations == seen && own->list != 0 && node->now < started_at + UNCHANGED_LIST_MS)
		next_job = node->now + LIST_INTERVAL_MS;
	seen = allocations;
}

/* Starts a worker for the wanted job.  Without a free slot, the job fails at once. */
static void
start_job(const PgraftNode *node, uint32 pages)
{
	PgraftPrewarmTask task = {.job = input.wanted, .generation = cancel_workers(), .pages = pages};
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

	if (own->role == PGRAFT_PREWARM_PRIMARY)
		pgraft_forget_page_list();
	input.running = input.wanted;
	input.loaded_list = own->list;
	started_at = node->now;
	worker = pgraft_prewarm_start_worker(&task);
	MemoryContextSwitchTo(caller);
	if (worker == NULL)
		end_job(node);
}

/*
 * Records the end of a job.  One that has failed also serves its request, so that no switchover waits for it.
 * A standby that is still cold has too little memory, and would only read the same pages again.
 */
static void
end_job(const PgraftNode *node)
{
	PgraftPrewarmShared *shared = pgraft_prewarm_shared;
	bool		has_listed = input.running.role == PGRAFT_PREWARM_PRIMARY;

	if (pg_atomic_read_u32(&shared->completed) == pg_atomic_read_u32(&shared->generation))
	{
		if (has_listed)
			own->list = (uint64) pgraft_unix_us();
		else if (pg_atomic_read_u32(&shared->buffered) + pg_atomic_read_u32(&shared->cached) <
				 pg_atomic_read_u32(&shared->pages) / 100 * WARM_PERCENT)
			next_job = node->now + COLD_BACKOFF * (node->now - started_at);
	}
	else
		pg_atomic_write_u32(&shared->pages, 0);
	if (has_listed)
		next_job = node->now + LIST_INTERVAL_MS;
	own->served = input.running.request;
	input.running.role = PGRAFT_PREWARM_OFF;
}

/* Makes all workers exit after their current batch.  Returns the generation for the next one. */
static uint32
cancel_workers(void)
{
	return pg_atomic_add_fetch_u32(&pgraft_prewarm_shared->generation, 1);
}
