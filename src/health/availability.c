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

#include "internal.h"

#define SLOW_REPLAY_MS 5000

static void find_missing_reports(Exam *exam);
static bool is_candidate(const Exam *exam, const PgraftHaMember *member, bool delayed);
static raft_time failover_timeout(const Exam *exam);

void
pgraft_check_primary(Exam *exam)
{
	const PgraftHaDocument *document = &exam->document;
	const char *epoch = NUMBER(document->epoch);

	if (exam->primary_works && document->phase == PGRAFT_HA_DRAINING)
		FIND(exam, "primary_hands_over", document->primary, epoch);
	else if (exam->primary_works)
		exam->fine = psprintf("Member %u is the primary of epoch %s.", document->primary, epoch);
	else if (exam->majority == PGRAFT_MAJORITY_AWAITED)
		FIND(exam, "primary_awaited", 0, NULL);
	else if (document->phase == PGRAFT_HA_SEALING)
		find_missing_reports(exam);
	else if (document->phase == PGRAFT_HA_NONE || document->phase == PGRAFT_HA_ASSIGNED)
		FIND(exam, "no_primary", 0, epoch, pgraft_ha_phase_name(document->phase));
	else if (document->primary == exam->self)
		FIND(exam, "primary_fenced", document->primary, epoch);
	else
		FIND(exam, document->paused ? "primary_silent_paused" : "primary_silent", document->primary, epoch);
}

static void
find_missing_reports(Exam *exam)
{
	const PgraftHaDocument *document = &exam->document;
	const PgraftHaMember *manual = NULL;
	StringInfoData names;
	int			i;

	initStringInfo(&names);
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (!member->reported)
			appendStringInfo(&names, "%s%s%s", names.len > 0 ? ", " : "", pgraft_health_name(exam, member->id),
							 pgraft_health_answers(exam, member->id) ? "" : " (does not answer)");
		else if (pgraft_health_is_manual(document, member) && (manual == NULL || member->lsn > manual->lsn))
			manual = member;
	}
	FIND(exam, manual != NULL ? "manual_failover" : "reports_missing", 0, NUMBER(document->epoch),
		 names.len > 0 ? names.data : "no member", manual != NULL ? NUMBER(manual->id) : NULL);
}

void
pgraft_check_fence(Exam *exam)
{
	int64		lease = (int64) pg_atomic_read_u64(&pgraft_ha_shared->fence_until) - pgraft_boottime_us();

	if (exam->accepts_writes)
		exam->fine = psprintf("This server accepts writes.  Its lease lasts for %s ms.",
							  NUMBER(Max(lease, 0) / 1000));
	else if (exam->local.role == PGRAFT_HA_ROLE_PRIMARY)
		FIND(exam, "no_lease", exam->self, NULL);
	else
		exam->fine = "This server refuses writes.";
}

/* While the set changes, a commit may have only as many copies as the weaker set asks for. */
void
pgraft_check_sync_standbys(Exam *exam)
{
	const PgraftHaDocument *document = &exam->document;
	const PgraftHaSyncSet *set = document->next_sync.n > 0 && document->next_sync.k < document->sync.k ?
		&document->next_sync : &document->sync;
	int			present = 0;
	int			i;

	for (i = 0; i < set->n; i++)
		present += (set->members[i] & PGRAFT_HA_GONE) == 0;
	exam->fine = psprintf("Commits wait for %d of %d standbys, %smode %s.", set->k, Max(present - 1, 0),
						  document->mode == PGRAFT_HA_ASYNC ? "" : psprintf("%d are wanted, ", document->wanted_k),
						  pgraft_ha_mode_name(document->mode));
	if (document->mode != PGRAFT_HA_ASYNC && set->k < document->wanted_k)
		FIND(exam, "few_sync_standbys", 0, exam->fine);
	pgraft_find_local_commits(exam);
}

/*
 * The primary reports a commit that has waited for a second.  A shorter wait is normal, unless
 * the standbys that could end it are known to be missing.
 */
void
pgraft_check_commits(Exam *exam)
{
	const PgraftHaDocument *document = &exam->document;
	int			waiting = pgraft_ha_count_waiting();
	int			streaming = 0;
	bool		reported = pgraft_health_take(exam, PGRAFT_COMMITS_WAIT, exam->self);
	int			i;

	for (i = 0; i < document->n_members; i++)
		streaming += pgraft_health_streams(exam, &document->members[i]);
	exam->summary = psprintf("%d sessions%s wait for standbys.  Standbys that follow the primary: %d.", waiting,
							 document->primary == exam->self ? "" : " of this server", streaming);
	if (waiting > 0 && (reported || streaming < document->sync.k ||
						pg_atomic_read_u32(&pgraft_ha_shared->standbys_late) != 0))
		FIND(exam, "commits_wait", exam->self, NULL);
}

/* The primary measures the lag itself, because a slow link can also hold up a standby's report. */
void
pgraft_check_receive_lag(Exam *exam)
{
	int			i;

	for (i = 0; exam->accepts_writes && i < exam->document.n_members; i++)
	{
		uint32		id = exam->document.members[i].id;
		XLogRecPtr	received = pgraft_ha_standby_flush(id);
		XLogRecPtr	flushed = GetFlushRecPtr(NULL);

		if (received == InvalidXLogRecPtr)
			continue;
		(void) pgraft_health_take(exam, "receive_lag", id);
		if (flushed >= received + PGRAFT_FAR_BEHIND)
			FIND(exam, "receive_lag", id, psprintf("%s MB", NUMBER((flushed - received) / MEGABYTE)));
	}
}

/* This server knows its own fault even if it cannot write the log. */
void
pgraft_check_member_faults(Exam *exam)
{
	static const char *const codes[PGRAFT_HA_LAST_CAUSE + 1] = {
		[PGRAFT_HA_CAUSE_DISK_HANGS] = "disk_hangs",
		[PGRAFT_HA_CAUSE_POSTMASTER_HANGS] = "postmaster_hangs",
		[PGRAFT_HA_CAUSE_UNREACHABLE] = "port_unreachable",
		[PGRAFT_HA_CAUSE_NO_SPACE] = "no_space",
		[PGRAFT_HA_CAUSE_NO_SESSIONS] = "no_sessions",
		[PGRAFT_HA_CAUSE_LOG_BLOCKED] = "log_blocked"
	};
	int			own = (int) pg_atomic_read_u32(&pgraft_ha_shared->fault);
	int			i;

	for (i = 0; i < exam->document.n_members; i++)
	{
		const PgraftHaMember *member = &exam->document.members[i];
		int			fault = member->fault;

		if (member->id == exam->self && pgraft_ha_is_fault(own))
			fault = own;
		if (!pgraft_ha_is_fault(fault) || codes[fault] == NULL)
			continue;
		if (member->id == exam->document.primary)
			FIND(exam, codes[fault], member->id, ", the primary,")->severity = PGRAFT_CRITICAL;
		else
			FIND(exam, codes[fault], member->id, NULL);
	}
}

/*
 * The standby with the most WAL is chosen, and that can be any candidate.  So the slowest one
 * counts.  A delayed standby is chosen only if there is no other.
 */
void
pgraft_check_failover_time(Exam *exam)
{
	PgraftHealth *health = exam->health;
	uint32		slowest = 0;
	int			delayed;
	int			i;

	for (delayed = 0; delayed <= 1 && slowest == 0; delayed++)
		for (i = 0; i < exam->document.n_members; i++)
		{
			const PgraftHaMember *member = &exam->document.members[i];
			int64		needs = (int64) pgraft_health_told(exam, member->id, PGRAFT_REPLAY_TIME);

			if (is_candidate(exam, member, delayed != 0) && needs > health->replay_ms)
			{
				slowest = member->id;
				health->replay_ms = needs;
			}
		}
	if (slowest == 0)
	{
		exam->fine = "There is no estimate, because no standby could take over now.";
		return;
	}
	health->failover_ms = health->replay_ms + (int64) failover_timeout(exam);
	exam->fine = psprintf("A failover would take %s after a crash, and about %s if the primary falls silent.%s",
						  health->replay_ms < 1000 ? "about a second or less" :
						  psprintf("about %s", SECONDS(health->replay_ms)), SECONDS(health->failover_ms),
						  health->replay_ms < 1000 ? "" : psprintf("  Member %u must first replay its WAL.", slowest));
	if (health->replay_ms >= SLOW_REPLAY_MS)
		FIND(exam, "slow_failover", slowest, exam->fine);
}

static bool
is_candidate(const Exam *exam, const PgraftHaMember *member, bool delayed)
{
	return member->id != exam->document.primary && member->delayed == delayed &&
		member->state != PGRAFT_HA_MEMBER_REWIND && member->state != PGRAFT_HA_MEMBER_RECLONE &&
		!pgraft_health_is_manual(&exam->document, member) && pgraft_health_answers(exam, member->id);
}

/* Silence is never noticed sooner than an election would notice it. */
static raft_time
failover_timeout(const Exam *exam)
{
	raft_time	timeout = pgraft_ha_failover_timeout(&exam->document, (raft_time) pgraft_failover_timeout);

	return Max(timeout, (raft_time) pgraft_election_timeout);
}

/* One failover is no flapping, but the row still says how patient the cluster is. */
void
pgraft_check_flapping(Exam *exam)
{
	uint32		backoff_steps = exam->document.backoff_steps;
	raft_time	stall = pgraft_ha_stall_timeout(&exam->document, (raft_time) pgraft_stall_timeout);
	char	   *timeouts = psprintf("A silent primary is replaced after %s, and a sick one after %s.",
									SECONDS(failover_timeout(exam)),
									SECONDS(stall));

	if (backoff_steps > 1)
		FIND(exam, "flapping", 0, NUMBER(backoff_steps), timeouts);
	else
		exam->fine = psprintf("%s%s", backoff_steps == 1 ? "One recent failover has doubled the timeouts.  " : "", timeouts);
}

void
pgraft_check_maintenance(Exam *exam)
{
	exam->fine = "The cluster is not paused.";
	if (exam->document.paused)
		FIND(exam, "cluster_paused", 0, NULL);
	if (exam->document.scheduled_at != 0)
	{
		pg_time_t	moment = exam->document.scheduled_at / 1000000;
		char		when[64];

		pg_strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S %Z", pg_localtime(&moment, log_timezone));
		exam->summary = psprintf("A switchover is scheduled for %s.", when);
	}
}
