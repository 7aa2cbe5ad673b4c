/*-------------------------------------------------------------------------
 *
 * consensus.c
 *	  Checks of both modes: worker, leader, key-value store, members and fault tolerance.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/consensus.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgtime.h"
#include "replication/walreceiver.h"
#include "utils/timestamp.h"

#include "pgraft/clones.h"
#include "pgraft/state_machine.h"
#include "pgraft/units.h"

#include "internal.h"

#define STORE_PERCENT 80

static bool is_majority_lost(const Exam *exam);
static bool hears_primary(const Exam *exam);
static List *find_clones(Exam *exam);
static bool find_silence(Exam *exam, const PgraftMemberStatus *member);
static bool replicates(const Exam *exam, uint32 member);
static bool find_standby(Exam *exam, const PgraftHaMember *member);
static bool lacks_candidate(const PgraftHaDocument *document);

void
pgraft_check_worker(Exam *exam)
{
	const PgraftStatus *status = &exam->status;
	bool		starts = exam->majority == PGRAFT_MAJORITY_AWAITED;
	int64		idle = (int64) pgraft_monotonic_ms() - (int64) status->turned_at;
	const char *detail = status->failure[0] != '\0' ? status->failure :
		psprintf("The worker is %s.", starts ? "starting" : pgraft_worker_state_name(status->worker_state));

	exam->fine = "The worker is running.";
	if (status->replaced)
		FIND(exam, "cluster_replaced", exam->self, detail);
	else if (status->worker_state != PGRAFT_WORKER_RUNNING)
		FIND(exam, starts ? "worker_starting" : "worker_stopped", exam->self, detail);
	else if (status->failure[0] != '\0')
		FIND(exam, "worker_trouble", exam->self, detail);
	else if (status->num_voters > 1 && !starts && idle > 2 * (int64) Max(pgraft_election_timeout, 1000))
		FIND(exam, "worker_silent", exam->self, SECONDS(idle), NUMBER(status->worker_pid));
}

void
pgraft_check_leader(Exam *exam)
{
	uint32		leader = exam->status.raft.leader;

	if (exam->confirmed)
		exam->fine = psprintf("Member %u leads.", leader);
	else if (exam->majority == PGRAFT_MAJORITY_AWAITED)
		FIND(exam, "leader_awaited", 0, NULL);
	else if (exam->status.worker_state != PGRAFT_WORKER_RUNNING)
		FIND(exam, "no_leader", 0, NULL)->hint = NULL;	/* "worker" has it */
	else if (leader != 0)
		FIND(exam, "leader_silent", leader, NULL);
	else
		FIND(exam, is_majority_lost(exam) ? "leader_lost" : "no_leader", 0, NULL);
}

/*
 * Returns whether "pgraftctl recover" may be advised.  A primary that sends WAL and does not answer on
 * its consensus port may well have a majority, and a recovery beside it would cause a split brain.
 */
static bool
is_majority_lost(const Exam *exam)
{
	int			i;

	if (exam->majority != PGRAFT_MAJORITY_LOST)
		return false;
	for (i = 0; i < exam->members.n_members; i++)
		if (exam->members.members[i].member.id == exam->document.primary &&
			pgraft_member_answers(&exam->status, &exam->members.members[i]))
			return true;
	return !hears_primary(exam);
}

/*
 * Returns whether this standby's replication connection is open, and has brought a message since
 * a leader was missed.
 */
static bool
hears_primary(const Exam *exam)
{
	return exam->ha && exam->local.role == PGRAFT_HA_ROLE_STANDBY && WalRcvStreaming() &&
		pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver) == 0 &&
		pg_atomic_read_u64(&pgraft_ha_shared->primary_heard) > exam->status.missed_since;
}

void
pgraft_check_store(Exam *exam)
{
	PgraftKvStats store;
	uint32		smallest = (uint32) pgraft_kv_limited_by();

	pgraft_kv_get_stats(&store);
	exam->fine = psprintf("Keys and values use %s of %s MB.%s", NUMBER(store.memory_bytes / MEGABYTE),
						  NUMBER(store.limit_bytes / MEGABYTE), smallest == 0 ? "" :
						  psprintf(" \"pgraft.max_store_size\" allows more here, but member %u lacks the memory for it.",
								   smallest));
	if (store.memory_bytes * 100 >= store.limit_bytes * STORE_PERCENT)
		FIND(exam, "store_full", 0, exam->fine);
}

/* Witnesses and learners count, too.  The check "primary" speaks of a silent primary. */
void
pgraft_check_members(Exam *exam)
{
	int			counted = 0;
	int			well = 0;
	List	   *cloned;
	int			i;

	if (exam->members.n_members == 0)
		return;
	cloned = find_clones(exam);
	for (i = 0; i < exam->members.n_members; i++)
	{
		const PgraftMemberStatus *member = &exam->members.members[i];
		const PgraftHaMember *data = pgraft_ha_known_member(&exam->document, member->member.id);
		bool		missing;

		if (data != NULL && data->id == exam->document.primary)
		{
			if (!exam->confirmed && hears_primary(exam))
				(void) find_silence(exam, member);
			continue;
		}
		missing = list_member_int(cloned, (int) member->member.id) || find_silence(exam, member) ||
			(data != NULL && find_standby(exam, data));
		if (data != NULL || !exam->ha)
		{
			counted++;
			well += !missing;
		}
	}
	exam->summary = psprintf("%d of %d %s", well, counted,
							 exam->ha ? "standbys follow the primary" : "members answer");
}

/* Adds a finding for each server that is being cloned, also for one that joins.  Returns their ids. */
static List *
find_clones(Exam *exam)
{
	List	   *ids = NIL;
	ListCell   *cell;

	if (!exam->primary_works)
		return NIL;
	foreach(cell, pgraft_read_clones(&exam->document, &exam->local))
	{
		const PgraftClone *clone = lfirst(cell);
		bool		is_member = pgraft_ha_known_member(&exam->document, clone->member) != NULL;

		FIND(exam, "member_cloning", clone->member,
			 is_member ? pgraft_health_name(exam, clone->member) : psprintf("new member %u", clone->member),
			 clone->progress);
		ids = lappend_int(ids, (int) clone->member);
	}
	return ids;
}

/* Only a majority can remove a member, so only then is that advised. */
static bool
find_silence(Exam *exam, const PgraftMemberStatus *member)
{
	char		silence[80] = "does not answer";

	if (pgraft_member_answers(&exam->status, member))
		return false;
	if (member->last_contact != 0)
	{
		pg_time_t	moment = timestamptz_to_time_t (member->last_contact);

		pg_strftime(silence, sizeof(silence), "has not answered since %Y-%m-%d %H:%M:%S %Z",
					pg_localtime(&moment, log_timezone));
	}
	FIND(exam, replicates(exam, member->member.id) ? "consensus_unreachable" :
		 exam->confirmed ? "member_down" : "member_out_of_reach",
		 member->member.id, silence, NUMBER(member->member.port));
	return true;
}

/* Returns whether a member's replication connection is open and not known to be silent. */
static bool
replicates(const Exam *exam, uint32 member)
{
	const PgraftHaMember *data = pgraft_ha_known_member(&exam->document, member);

	if (data == NULL)
		return false;
	if (exam->document.primary == member)
		return hears_primary(exam);
	if (exam->document.primary == exam->self)
		return pgraft_ha_sender_of(member) != 0 && pgraft_health_streams(exam, data);
	return exam->confirmed && exam->primary_works && pgraft_health_streams(exam, data);
}

static bool
find_standby(Exam *exam, const PgraftHaMember *member)
{
	const char *state = pgraft_ha_member_state_name(member->state);

	if (member->state == PGRAFT_HA_MEMBER_REWIND || member->state == PGRAFT_HA_MEMBER_RECLONE)
		FIND(exam, "member_needs_repair", member->id, state);
	else if (!exam->primary_works)
		FIND(exam, "member_without_primary", member->id, NULL);
	else if (!pgraft_health_streams(exam, member))
		FIND(exam, "not_streaming", member->id, NULL);
	else
		return false;
	return true;
}

/* An open connection proves nothing: the primary records which standbys make progress. */
bool
pgraft_health_streams(const Exam *exam, const PgraftHaMember *member)
{
	return member->id != exam->document.primary && member->state == PGRAFT_HA_MEMBER_STREAMING;
}

/* Outside HA mode, a server that is alone has no such row. */
void
pgraft_check_tolerance(Exam *exam)
{
	int			spare = pgraft_count_spare_members(&exam->status, &exam->members, &exam->document);

	if (!exam->ha && exam->members.n_members <= 1)
		return;
	if (exam->majority == PGRAFT_MAJORITY_AWAITED)
		FIND(exam, "members_awaited", 0, NULL);
	else if (exam->local.role == PGRAFT_HA_ROLE_FAILED || exam->status.worker_state == PGRAFT_WORKER_FAILED)
		FIND(exam, "not_taking_part", 0, NULL);
	else if (!exam->confirmed)
		FIND(exam, is_majority_lost(exam) ? "majority_lost" : "no_majority", 0, NULL);
	else if (spare > 0)
		exam->fine = spare == 1 ? "The cluster tolerates the failure of 1 more member." :
			psprintf("The cluster tolerates the failure of %d more members at the same time.", spare);
	else if (lacks_candidate(&exam->document))
		FIND(exam, "no_candidate", 0, NULL)->severity = spare < 0 ? PGRAFT_CRITICAL : PGRAFT_WARNING;
	else
		FIND(exam, spare < 0 ? "too_few_members" : "no_spare_member", 0, NULL);
}

/* Whether there are standbys, and none of them becomes the primary by itself. */
static bool
lacks_candidate(const PgraftHaDocument *document)
{
	int			standbys = 0;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (document->members[i].id == document->primary)
			continue;
		if (!pgraft_health_is_manual(document, &document->members[i]))
			return false;
		standbys++;
	}
	return standbys > 0;
}

bool
pgraft_health_is_manual(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return (member->role_flags & PGRAFT_HA_NEVER_PRIMARY) != 0 || !pgraft_ha_may_lead(document, member);
}
