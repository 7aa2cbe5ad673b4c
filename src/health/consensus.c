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
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "pgraft/clones.h"
#include "pgraft/state_machine.h"
#include "pgraft/units.h"

#include "internal.h"

#define STORE_PERCENT 80

static void find_missing_majority(HealthContext *context, PgraftCode lost, PgraftCode missing);
static List *silent_members(const HealthContext *context);
static bool hears_primary(const HealthContext *context);
static void find_replacements(HealthContext *context);
static List *find_clones(HealthContext *context);
static bool find_repair(HealthContext *context, const PgraftHaMember *member);
static bool find_silence(HealthContext *context, const PgraftMemberStatus *member);
static bool replicates(const HealthContext *context, uint32 member);
static bool find_standby(HealthContext *context, const PgraftHaMember *member);
static void find_no_spare(HealthContext *context, PgraftCode code);
static bool lacks_candidate(const PgraftHaDocument *document);

void
pgraft_check_worker(HealthContext *context)
{
	const PgraftStatus *status = &context->status;
	bool		starts = context->majority == PGRAFT_MAJORITY_AWAITED;
	int64		idle = (int64) pgraft_monotonic_ms() - (int64) status->turned_at;
	const char *detail = status->failure[0] != '\0' ? status->failure :
		psprintf("The worker is %s.", starts ? "starting" : pgraft_worker_state_name(status->worker_state));

	context->fine = "The worker is running.";
	if (status->claimed_id != 0)
		FIND(context, PGRAFT_CODE_CREATED_BY_MISTAKE, context->self, NUMBER(status->claimed_id),
			 pgraft_shell_word(status->claimant));
	else if (status->replaced)
		FIND(context, PGRAFT_CODE_CLUSTER_REPLACED, context->self, detail);
	else if (status->is_taken_over)
		FIND(context, PGRAFT_CODE_TAKEN_OVER, context->self, pgraft_shell_word(GetConfigOption("pgraft.site", false, false)));
	else if (status->worker_state != PGRAFT_WORKER_RUNNING)
		FIND(context, starts ? PGRAFT_CODE_WORKER_STARTING : PGRAFT_CODE_WORKER_STOPPED, context->self,
			 detail);
	else if (status->failure[0] != '\0')
		FIND(context, PGRAFT_CODE_WORKER_TROUBLE, context->self, detail);
	else if (status->num_voters > 1 && !starts && idle > 2 * (int64) Max(pgraft_election_timeout, 1000))
		FIND(context, PGRAFT_CODE_WORKER_SILENT, context->self, SECONDS(idle), NUMBER(status->worker_pid));
}

/* The hint of a conflict is about the member that the side with a leader lacks. */
void
pgraft_check_rollback(HealthContext *context)
{
	const PgraftStatus *status = &context->status;

	if (status->conflicts_with != 0)
		FIND(context, PGRAFT_CODE_HISTORIES_DIFFER,
			 context->confirmed ? status->conflicts_with : context->self,
			 pgraft_member_name(context->self), pgraft_member_name(status->conflicts_with));
	else if (status->rolled_back != 0)
		FIND(context, PGRAFT_CODE_ROLLED_BACK, status->rolled_back, NULL);
}

void
pgraft_check_leader(HealthContext *context)
{
	uint32		leader = context->status.raft.leader;

	if (context->confirmed)
		context->fine = psprintf("%s leads.", pgraft_member_name(leader));
	else if (context->majority == PGRAFT_MAJORITY_AWAITED)
		FIND(context, PGRAFT_CODE_LEADER_AWAITED, 0, NULL);
	else if (context->status.worker_state != PGRAFT_WORKER_RUNNING)
		FIND(context, PGRAFT_CODE_NO_LEADER, 0, NULL)->hint = NULL; /* "worker" has it */
	else if (leader != 0)
		FIND(context, PGRAFT_CODE_LEADER_SILENT, leader, NULL);
	else
		find_missing_majority(context, PGRAFT_CODE_LEADER_LOST, PGRAFT_CODE_NO_LEADER);
}

/* Adds the finding with one of these codes. */
static void
find_missing_majority(HealthContext *context, PgraftCode lost, PgraftCode missing)
{
	List	   *silent = silent_members(context);
	const char *who = silent == NIL ? "" :
		psprintf(": %s %s not answer", pgraft_health_join(silent), list_length(silent) == 1 ? "does" : "do");

	if (pgraft_is_majority_lost(&context->status))
		FIND(context, lost, 0, who)->hint = pgraft_advice_hint(&context->status);
	else
		FIND(context, missing, 0, who);
}

/* Returns the names of the members that do not answer. */
static List *
silent_members(const HealthContext *context)
{
	List	   *names = NIL;

	for (int i = 0; i < context->members.n_members; i++)
		if (!pgraft_member_answers(&context->status, &context->members.members[i]))
			names = lappend(names, pstrdup(context->members.members[i].member.name));
	return names;
}

/*
 * Returns whether this standby's replication connection is open, and has brought a message since
 * a leader was missed.
 */
static bool
hears_primary(const HealthContext *context)
{
	return context->ha && context->local.role == PGRAFT_HA_ROLE_STANDBY && WalRcvStreaming() &&
		pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver) == 0 &&
		pg_atomic_read_u64(&pgraft_ha_shared->primary_heard) > context->status.missed_since;
}

void
pgraft_check_store(HealthContext *context)
{
	PgraftKvStats store;
	uint32		smallest = (uint32) pgraft_kv_limited_by();

	pgraft_kv_get_stats(&store);
	context->fine = psprintf("Keys and values use %s of %s MB.%s", NUMBER(store.memory_bytes / MEGABYTE),
							 NUMBER(store.limit_bytes / MEGABYTE), smallest == 0 ? "" :
							 psprintf(" \"pgraft.max_store_size\" allows more here, but %s lacks the memory for it.",
									  pgraft_member_name(smallest)));
	if (store.memory_bytes * 100 >= store.limit_bytes * STORE_PERCENT)
		FIND(context, PGRAFT_CODE_STORE_FULL, 0, context->fine);
}

/* Witnesses and learners count, too.  The check "primary" speaks of a silent primary. */
void
pgraft_check_members(HealthContext *context)
{
	int			counted = 0;
	int			well = 0;
	List	   *cloned;
	int			i;

	if (context->members.n_members == 0)
		return;
	cloned = find_clones(context);
	find_replacements(context);
	for (i = 0; i < context->members.n_members; i++)
	{
		const PgraftMemberStatus *member = &context->members.members[i];
		const PgraftHaMember *data = pgraft_ha_known_member(&context->document, member->member.id);
		bool		missing;

		if (data != NULL && data->id == context->document.primary)
		{
			if (!context->confirmed && hears_primary(context))
				(void) find_silence(context, member);
			continue;
		}
		missing = list_member_int(cloned, (int) member->member.id) ||
			(data != NULL && find_repair(context, data)) || find_silence(context, member) ||
			(data != NULL && find_standby(context, data));
		if (data != NULL && pgraft_turn_waits(data->repair_turn))
			FIND(context, PGRAFT_CODE_REPAIR_WAITS, data->id,
				 pgraft_member_name(data->repair_awaits),
				 data->repair_turn == PGRAFT_TURN_KEEPS_VOTE ? "the majority needs its vote" :
				 "the cluster needs its copy of the data");
		if (data != NULL || !context->ha)
		{
			counted++;
			well += !missing;
		}
	}
	context->summary = psprintf("%d of %d %s", well, counted,
								!context->ha ? "members answer" :
								pgraft_ha_has_standby_sites(&context->document) ? "standbys stream from the primary or a relay" :
								"standbys stream from the primary");
}

/* Adds a finding for each member whose machine is being replaced. */
static void
find_replacements(HealthContext *context)
{
	for (int i = 0; i < context->document.n_replacements; i++)
	{
		const PgraftHaReplacement *record = &context->document.replacements[i];

		FIND(context, PGRAFT_CODE_MEMBER_BEING_REPLACED, record->id,
			 record->name[0] != '\0' ? record->name : pgraft_member_name(record->id));
	}
}

/* Adds a finding for each server that is being cloned, also for one that joins.  Returns their ids. */
static List *
find_clones(HealthContext *context)
{
	List	   *ids = NIL;
	ListCell   *cell;

	if (!context->primary_works)
		return NIL;
	foreach(cell, pgraft_read_clones(&context->document, &context->local))
	{
		const PgraftClone *clone = lfirst(cell);
		bool		is_member = pgraft_ha_known_member(&context->document, clone->member) != NULL;

		FIND(context, PGRAFT_CODE_MEMBER_CLONING, clone->member,
			 is_member ? pgraft_member_name(clone->member) : psprintf("new member %u", clone->member),
			 clone->progress);
		ids = lappend_int(ids, (int) clone->member);
	}
	return ids;
}

/* Adds a finding for a member that has its turn to be repaired.  Only a majority ends a dead one's turn. */
static bool
find_repair(HealthContext *context, const PgraftHaMember *member)
{
	if (!context->confirmed || !pgraft_turn_is_granted(member->repair_turn) ||
		member->state == PGRAFT_HA_MEMBER_STREAMING)
		return false;
	FIND(context, PGRAFT_CODE_MEMBER_IN_REPAIR, member->id, NULL);
	return true;
}

/* Only a majority can remove a member, so only then is that advised. */
static bool
find_silence(HealthContext *context, const PgraftMemberStatus *member)
{
	char		silence[80] = "does not answer";
	PgraftFinding *finding;

	if (pgraft_member_answers(&context->status, member))
		return false;
	if (member->last_contact != 0)
	{
		pg_time_t	moment = timestamptz_to_time_t (member->last_contact);

		pg_strftime(silence, sizeof(silence), "has not answered since %Y-%m-%d %H:%M:%S %Z",
					pg_localtime(&moment, log_timezone));
	}
	finding = FIND(context, replicates(context, member->member.id) ? PGRAFT_CODE_CONSENSUS_UNREACHABLE :
				   context->confirmed ? PGRAFT_CODE_MEMBER_DOWN : PGRAFT_CODE_MEMBER_OUT_OF_REACH,
				   member->member.id, silence, NUMBER(member->member.port));

	/* a failover waits for no witness, and a restore stops its own member */
	finding->stands_alone = context->confirmed && member->member.role == RAFT_WITNESS;
	if (pgraft_ha_restoring_member(&context->document) == member->member.id)
		finding->hint = NULL;
	return true;
}

/* Returns whether a member's replication connection is open and not known to be silent. */
static bool
replicates(const HealthContext *context, uint32 member)
{
	const PgraftHaMember *data = pgraft_ha_known_member(&context->document, member);

	if (data == NULL)
		return false;
	if (context->document.primary == member)
		return hears_primary(context);
	if (context->document.primary == context->self)
		return pgraft_ha_sender_of(member) != 0 && pgraft_health_streams(context, data);
	return context->confirmed && context->primary_works && pgraft_health_streams(context, data);
}

static bool
find_standby(HealthContext *context, const PgraftHaMember *member)
{
	const char *state = pgraft_ha_member_state_name(member->state);

	if (member->is_kept)
		FIND(context, PGRAFT_CODE_MEMBER_KEPT, member->id, NULL);
	else if (member->problems.has[PGRAFT_CODE_PRIMARY_LACKS_COMMITS])
		FIND(context, PGRAFT_CODE_MEMBER_HELD, member->id, NULL);
	else if (member->state == PGRAFT_HA_MEMBER_REWIND || member->state == PGRAFT_HA_MEMBER_RECLONE)
		FIND(context, member->is_held ? PGRAFT_CODE_MEMBER_HELD : PGRAFT_CODE_MEMBER_NEEDS_REPAIR,
			 member->id, state);
	else if (!context->primary_works)
		FIND(context, PGRAFT_CODE_MEMBER_WITHOUT_PRIMARY, member->id, NULL);
	else if (!pgraft_health_streams(context, member))
		FIND(context, PGRAFT_CODE_NOT_STREAMING, member->id, NULL);
	else
		return false;
	return true;
}

/* An open connection proves nothing: the primary records which standbys make progress. */
bool
pgraft_health_streams(const HealthContext *context, const PgraftHaMember *member)
{
	return member->id != context->document.primary && member->state == PGRAFT_HA_MEMBER_STREAMING;
}

/* Outside HA mode, a server that is alone has no such row. */
void
pgraft_check_tolerance(HealthContext *context)
{
	int			spare = pgraft_count_spare_members(&context->status, &context->members,
												   &context->document);

	if (!context->ha && context->members.n_members <= 1)
		return;
	if (context->ha && context->confirmed)
		pgraft_find_remote_votes(context);
	if (context->majority == PGRAFT_MAJORITY_AWAITED)
		FIND(context, PGRAFT_CODE_MEMBERS_AWAITED, 0, NULL);
	else if (context->local.role == PGRAFT_HA_ROLE_FAILED ||
			 context->status.worker_state == PGRAFT_WORKER_FAILED)
		FIND(context, PGRAFT_CODE_NOT_TAKING_PART, 0, NULL);
	else if (!context->confirmed)
		find_missing_majority(context, PGRAFT_CODE_MAJORITY_LOST, PGRAFT_CODE_NO_MAJORITY);
	else if (spare > 0)
		context->fine = spare == 1 ? "The cluster tolerates the failure of 1 more member." :
			psprintf("The cluster tolerates the failure of %d more members at the same time.", spare);
	else if (lacks_candidate(&context->document))
		FIND(context, PGRAFT_CODE_NO_CANDIDATE, 0, NULL)->severity =
			spare < 0 ? PGRAFT_CRITICAL : PGRAFT_WARNING;
	else
		find_no_spare(context, spare < 0 ? PGRAFT_CODE_TOO_FEW_MEMBERS : PGRAFT_CODE_NO_SPARE_MEMBER);
}

/* Adds the finding that no member may fail.  It advises to start members only if that would help. */
static void
find_no_spare(HealthContext *context, PgraftCode code)
{
	PgraftFinding *finding = FIND(context, code, 0, NULL);

	if (context->status.num_voters < 3 && code == PGRAFT_CODE_NO_SPARE_MEMBER)
	{
		finding->stands_alone = true;
		finding->hint = psprintf("A cluster needs three voters so that one may fail, and this one has %d.  "
								 "The third can be a witness.  \"pgraftctl join --help\" shows how to add one.",
								 context->status.num_voters);
	}
	else if (pgraft_ha_restoring_member(&context->document) != 0)
		finding->hint = NULL;
	else if (silent_members(context) == NIL)
		finding->hint = "All members answer, but too few standbys are known to have every commit.  "
			"Let them catch up, or add one.";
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
