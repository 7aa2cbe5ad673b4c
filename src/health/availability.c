/*-------------------------------------------------------------------------
 *
 * availability.c
 *	  Checks of HA mode: whether commits complete now, and what the next failover would cost.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/availability.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "pgtime.h"

#include "pgraft/hooks.h"
#include "pgraft/positions.h"
#include "pgraft/units.h"

#include "pgraft/floor.h"
#include "pgraft/processes.h"

#include "internal.h"

#define SLOW_REPLAY_MS 5000

static char *describe_time(int64 time);
static void find_silent_primary(HealthContext *context);
static void find_missing_promotion(HealthContext *context);
static void append_removed_members(StringInfo names, const PgraftHaDocument *document);
static void find_missing_reports(HealthContext *context);
static bool is_candidate(const HealthContext *context, const PgraftHaMember *member, bool delayed);
static raft_time failover_timeout(const HealthContext *context);

void
pgraft_check_primary(HealthContext *context)
{
	const PgraftHaDocument *document = &context->document;
	const char *epoch = NUMBER(document->epoch);

	if (document->phase == PGRAFT_HA_FOLLOWING)
		pgraft_check_relay(context);
	else if (context->primary_works && pgraft_ha_restoring_member(document) != 0)
		FIND(context, PGRAFT_CODE_RESTORE_ORDERED, document->order.member, NULL);
	else if (context->primary_works && document->phase == PGRAFT_HA_DRAINING)
		FIND(context, PGRAFT_CODE_PRIMARY_HANDS_OVER, document->primary, epoch);
	else if (context->primary_works)
		context->fine = psprintf("%s is the primary of epoch %s.", pgraft_member_name(document->primary), epoch);
	else if (context->majority == PGRAFT_MAJORITY_AWAITED)
		FIND(context, PGRAFT_CODE_PRIMARY_AWAITED, 0, NULL);
	else if (document->phase == PGRAFT_HA_SEALING)
		find_missing_reports(context);
	else if (document->phase == PGRAFT_HA_NONE || document->phase == PGRAFT_HA_ASSIGNED)
		find_missing_promotion(context);
	else if (document->primary == context->self)
		FIND(context, PGRAFT_CODE_PRIMARY_FENCED, document->primary, epoch);
	else if (document->paused)
		FIND(context, PGRAFT_CODE_PRIMARY_SILENT_PAUSED, document->primary, epoch);
	else
		find_silent_primary(context);
}

/*
 * Reports a silent primary, and whether the others can replace it.  Without another leader, the finding
 * about the majority has the advice.
 */
static void
find_silent_primary(HealthContext *context)
{
	const PgraftHaDocument *document = &context->document;
	PgraftFinding *finding = FIND(context, PGRAFT_CODE_PRIMARY_SILENT, document->primary,
								  NUMBER(document->epoch));
	uint32		alive[PGRAFT_HA_MAX_MEMBERS] = {0};
	int			n = 0;

	if (context->status.raft.leader == 0 || context->status.raft.leader == document->primary)
		return;
	for (int i = 0; i < document->n_members; i++)
	{
		uint32		id = document->members[i].id;

		if (id != document->primary && pgraft_health_answers(context, id))
			alive[n++] = id;
	}
	if (pgraft_ha_spare_members(document, alive, n) < 0)
		finding->hint = "There will be no automatic failover, because none of the members that answer is "
			"both eligible and known to have every commit.  "
			"Start the missing members.  Only if they are permanently lost and switched off, force a "
			"failover, which can lose transactions: see \"pgraftctl failover --help\".";
}

/* Reports that no member is promoted yet, and how the chosen one is getting on. */
static void
find_missing_promotion(HealthContext *context)
{
	const PgraftHaDocument *document = &context->document;
	const char *progress = pgraft_describe_promotion(&context->status.advice, document->primary);
	PgraftFinding *finding = FIND(context, PGRAFT_CODE_NO_PRIMARY, 0, NUMBER(document->epoch),
								  pgraft_ha_phase_name(document->phase));

	if (progress != NULL)
		finding->detail = psprintf("%s  %s", finding->detail, progress);
	finding->hint = pgraft_promotion_hint(&context->status.advice, document->primary);
}

static void
find_missing_reports(HealthContext *context)
{
	const PgraftHaDocument *document = &context->document;
	bool		has_manual = false;
	bool		all_answer = true;
	PgraftFinding *finding;
	StringInfoData names;
	int			i;

	initStringInfo(&names);
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (!member->reported)
			appendStringInfo(&names, "%s%s%s", names.len > 0 ? ", " : "", pgraft_member_name(member->id),
							 pgraft_health_answers(context, member->id) ? "" : " (does not answer)");
		else if (pgraft_health_is_manual(document, member))
			has_manual = true;
		all_answer &= pgraft_health_answers(context, member->id);
	}
	append_removed_members(&names, document);
	finding = FIND(context, has_manual ? PGRAFT_CODE_MANUAL_FAILOVER : PGRAFT_CODE_REPORTS_MISSING, 0,
				   NUMBER(document->epoch), names.len > 0 ? names.data : "no member");
	if (pgraft_ha_floor_blocks_choice(document))
		finding->detail = psprintf("%s  " PGRAFT_BELOW_FLOOR_DETAIL, finding->detail, LSN_FORMAT_ARGS(document->floor.lsn));
	if (context->status.advice.kind == PGRAFT_ADVICE_FORCE)
		finding->hint = all_answer ? pgraft_uncounted_hint(&context->status) :
			pgraft_advice_hint(&context->status);
}

/* Appends the members that still count in a sync set, but can never report. */
static void
append_removed_members(StringInfo names, const PgraftHaDocument *document)
{
	List	   *ids = NIL;
	ListCell   *cell;

	for (int i = 0; i < document->sync.n + document->next_sync.n; i++)
	{
		uint32		id = i < document->sync.n ? document->sync.members[i] :
			document->next_sync.members[i - document->sync.n];

		if ((id & PGRAFT_HA_GONE) != 0)
			ids = list_append_unique_int(ids, (int) (id & ~PGRAFT_HA_GONE));
	}
	foreach(cell, ids)
		appendStringInfo(names, "%smember %d (was removed, and cannot report)", names->len > 0 ? ", " : "",
						 lfirst_int(cell));
}

void
pgraft_check_fence(HealthContext *context)
{
	int64		lease = (int64) pg_atomic_read_u64(&pgraft_ha_shared->fence_until) - pgraft_boottime_us();

	if (context->accepts_writes)
		context->fine = psprintf("This server accepts writes.  Its lease lasts for %s ms.",
								 NUMBER(Max(lease, 0) / 1000));
	else if (context->local.role == PGRAFT_HA_ROLE_PRIMARY)
		FIND(context, PGRAFT_CODE_NO_LEASE, context->self, NULL);
	else
		context->fine = "This server refuses writes.";
}

/* While the set changes, a commit may have only as many copies as the weaker set requires. */
void
pgraft_check_sync_standbys(HealthContext *context)
{
	const PgraftHaDocument *document = &context->document;
	const PgraftHaSyncSet *set = document->next_sync.n > 0 && document->next_sync.k < document->sync.k ?
		&document->next_sync : &document->sync;
	int			present = 0;
	int			i;

	if (document->phase == PGRAFT_HA_FOLLOWING)
		return;
	for (i = 0; i < set->n; i++)
		present += (set->members[i] & PGRAFT_HA_GONE) == 0;
	context->fine = psprintf("Commits wait for %d of %d standbys, %smode %s.", set->k, Max(present - 1, 0),
							 document->mode == PGRAFT_HA_ASYNC ? "" : psprintf("%d are wanted, ", document->wanted_k),
							 pgraft_ha_mode_name(document->mode));
	if (document->mode != PGRAFT_HA_ASYNC && set->k < document->wanted_k)
		FIND(context, PGRAFT_CODE_FEW_SYNC_STANDBYS, 0, set->k > 0 ? context->fine :
			 "The primary commits alone until a standby has caught up.  If its machine is lost, so are those commits.");
	pgraft_find_local_commits(context);
}

bool
pgraft_health_lacks_standbys(const HealthContext *context)
{
	int			streaming = 0;

	for (int i = 0; i < context->document.n_members; i++)
		streaming += pgraft_health_streams(context, &context->document.members[i]);
	return streaming < context->document.sync.k;
}

/*
 * The primary reports a commit that has waited for a second.  A shorter wait is normal, unless
 * the standbys that could end it are known to be missing.
 */
void
pgraft_check_commits(HealthContext *context)
{
	const PgraftHaDocument *document = &context->document;
	int			waiting = pgraft_read_commit_waits().n;
	bool		reported = pgraft_health_take(context, PGRAFT_CODE_COMMITS_WAIT, context->self);

	context->summary = psprintf("%d sessions%s are waiting for standbys.", waiting,
								document->primary == context->self ? "" : " of this server");
	if (waiting > 0 && (reported || pgraft_health_lacks_standbys(context) ||
						pg_atomic_read_u32(&pgraft_ha_shared->standbys_late) != 0))
		FIND(context, PGRAFT_CODE_COMMITS_WAIT, context->self, NULL);
}

/* The primary measures the lag itself, because a slow link can also hold up a standby's report. */
void
pgraft_check_receive_lag(HealthContext *context)
{
	int			i;

	for (i = 0; context->accepts_writes && i < context->document.n_members; i++)
	{
		uint32		id = context->document.members[i].id;
		XLogRecPtr	received = pgraft_ha_member_progress(id).flushed_lsn;
		XLogRecPtr	flushed = GetFlushRecPtr(NULL);

		if (received == InvalidXLogRecPtr)
			continue;
		(void) pgraft_health_take(context, PGRAFT_CODE_RECEIVE_LAG, id);
		if (flushed >= received + PGRAFT_FAR_BEHIND)
			FIND(context, PGRAFT_CODE_RECEIVE_LAG, id, psprintf("%s MB", NUMBER((flushed - received) / MEGABYTE)));
	}
}

/* This server knows its own fault even if it cannot write the log. */
void
pgraft_check_member_faults(HealthContext *context)
{
	static const PgraftCode codes[] = {
		[PGRAFT_HA_CAUSE_DISK_HANGS] = PGRAFT_CODE_DISK_HANGS,
		[PGRAFT_HA_CAUSE_POSTMASTER_HANGS] = PGRAFT_CODE_POSTMASTER_HANGS,
		[PGRAFT_HA_CAUSE_UNREACHABLE] = PGRAFT_CODE_PORT_UNREACHABLE,
		[PGRAFT_HA_CAUSE_NO_SPACE] = PGRAFT_CODE_NO_SPACE,
		[PGRAFT_HA_CAUSE_NO_SESSIONS] = PGRAFT_CODE_NO_SESSIONS,
		[PGRAFT_HA_CAUSE_LOG_BLOCKED] = PGRAFT_CODE_LOG_BLOCKED
	};
	int			own = (int) pg_atomic_read_u32(&pgraft_ha_shared->fault);
	int			i;

	StaticAssertStmt(lengthof(codes) == PGRAFT_HA_LAST_FAULT + 1, "each fault needs a code");
	for (i = 0; i < context->document.n_members; i++)
	{
		const PgraftHaMember *member = &context->document.members[i];
		int			fault = member->fault;

		if (member->id == context->self && pgraft_ha_is_fault(own))
			fault = own;
		if (!pgraft_ha_is_fault(fault))
			continue;
		if (member->id == context->document.primary)
			FIND(context, codes[fault], member->id, ", the primary,")->severity = PGRAFT_CRITICAL;
		else
			FIND(context, codes[fault], member->id, NULL);
	}
	pgraft_name_overflowed_transaction(context);
}

/*
 * The standby with the most WAL is chosen, and that can be any candidate.  So the slowest one
 * counts.  A delayed standby is chosen only if there is no other.
 */
void
pgraft_check_failover_time(HealthContext *context)
{
	PgraftHealth *health = context->health;
	uint32		slowest = 0;
	int			delayed;
	int			i;

	for (delayed = 0; delayed <= 1 && slowest == 0; delayed++)
		for (i = 0; i < context->document.n_members; i++)
		{
			const PgraftHaMember *member = &context->document.members[i];
			int64		needs =
				(int64) pgraft_health_problems_of(context, member->id)->values[PGRAFT_CODE_REPLAY_TIME];

			if (is_candidate(context, member, delayed != 0) && needs > health->replay_ms)
			{
				slowest = member->id;
				health->replay_ms = needs;
			}
		}
	if (slowest == 0 || !context->confirmed)
	{
		health->replay_ms = -1;
		context->fine = "There is no estimate, because no standby could take over now.";
		return;
	}
	health->failover_ms = health->replay_ms + (int64) failover_timeout(context);
	context->fine = psprintf("A failover would take %s after a crash, and about %s if the primary stops responding.%s",
							 health->replay_ms < 1000 ? "about a second or less" :
							 psprintf("about %s", SECONDS(health->replay_ms)), SECONDS(health->failover_ms),
							 health->replay_ms < 1000 ? "" :
							 psprintf("  %s must first replay its WAL.", pgraft_member_name(slowest)));
	if (health->replay_ms >= SLOW_REPLAY_MS)
		FIND(context, PGRAFT_CODE_SLOW_FAILOVER, slowest, context->fine);
	if (context->document.paused)
		context->fine = "There is no automatic failover while the cluster is paused.";
	else if (pgraft_count_spare_members(&context->status, &context->members, &context->document) <= 0)
		context->fine = "There is no estimate, because the cluster may not tolerate the loss of a primary now.";
}

static bool
is_candidate(const HealthContext *context, const PgraftHaMember *member, bool delayed)
{
	return member->id != context->document.primary && member->delayed == delayed &&
		member->state != PGRAFT_HA_MEMBER_REWIND && member->state != PGRAFT_HA_MEMBER_RECLONE &&
		!pgraft_health_is_manual(&context->document, member) && pgraft_health_answers(context, member->id);
}

/* Silence is never noticed sooner than an election would notice it. */
static raft_time
failover_timeout(const HealthContext *context)
{
	raft_time	timeout = pgraft_ha_failover_timeout(&context->document,
													 (raft_time) pgraft_failover_timeout);

	return Max(timeout, (raft_time) pgraft_election_timeout);
}

/* One failover is not flapping, but the row still shows the current timeouts. */
void
pgraft_check_flapping(HealthContext *context)
{
	uint32		backoff_steps = context->document.backoff_steps;
	raft_time	stall = pgraft_ha_stall_timeout(&context->document, (raft_time) pgraft_stall_timeout);
	char	   *timeouts = psprintf("A silent primary is replaced after %s, and an unhealthy one after %s.",
									SECONDS(failover_timeout(context)),
									SECONDS(stall));

	if (backoff_steps > 1)
		FIND(context, PGRAFT_CODE_FLAPPING, 0, NUMBER(backoff_steps), timeouts);
	else
		context->fine = psprintf("%s%s", backoff_steps == 1 ? "One recent failover has doubled the timeouts.  " : "", timeouts);
}

void
pgraft_check_maintenance(HealthContext *context)
{
	context->fine = "The cluster is not paused.";
	if (context->document.paused)
		FIND(context, PGRAFT_CODE_CLUSTER_PAUSED, 0, NULL);
	if (context->document.scheduled_at != 0)
		context->summary = psprintf("A switchover is scheduled for %s.", describe_time(context->document.scheduled_at));
	else if (context->document.missed_at != 0 && context->document.abort_reason[0] != '\0')
		context->summary = psprintf("The switchover that was scheduled for %s did not happen as planned: %s.",
									describe_time(context->document.missed_at),
									context->document.abort_reason);
}

/* Returns microseconds since the Unix epoch as a time in the server log's time zone. */
static char *
describe_time(int64 time)
{
	pg_time_t	moment = time / 1000000;
	char		when[64];

	pg_strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S %Z", pg_localtime(&moment, log_timezone));
	return pstrdup(when);
}
