/*-------------------------------------------------------------------------
 *
 * logins.c
 *	  Keeps this member's plan and last result for its logins to each other one (member_logins.h).
 *
 * Called by "pgraft ha" alone.  src/policy/logins.c decides, and the fitness probe logs in.  The
 * circumstances of a login change with:
 *
 *	- a start, a reload or a change of the own role, on either member (PGRAFT_CODE_LOGIN_STAMP);
 *	- the server's address, and whether its port answers;
 *	- whether replication between the two has stopped.
 *
 * A member whose consensus worker does not answer is down or cut off, which has findings of its own.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "common/hashfn.h"
#include "utils/timestamp.h"

#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define STOPPED_MS 1000			/* without an answer to the walreceiver */
#define STAGGER_MS 50			/* between the members */

typedef struct Server
{
	uint32		id;				/* 0 = this entry is free */
	bool		is_due;
	bool		is_tried;		/* by the running probe */
	PgraftLoginPlan plan;
} Server;

static void forget_silent(const PgraftHaDocument *document);
static Server *find_server(uint32 id);
static void watch_replication(raft_time now);
static bool has_stopped_with(const PgraftHaDocument *document, uint32 id);
static uint64 hash_circumstances(const PgraftHaDocument *document, const PgraftHaMember *member);
static void take_result(Server *server, const PgraftLoginResult *result, raft_time now);
static bool may_lack_role(const PgraftHaDocument *document, const PgraftHaMember *member);
static void publish_cut_off(const PgraftHaDocument *document);

static Server servers[PGRAFT_HA_MAX_MEMBERS];
static uint64 stamp = 0;
static raft_time unanswered_since = 0;
static raft_time stopped_since = 0; /* 0 = replication works */

bool
pgraft_ha_plan_logins(const PgraftHaDocument *document, bool is_new_check, raft_time now)
{
	const PgraftHaMember *me = pgraft_ha_known_member(document, (uint32) pgraft_node_id);
	bool		is_any_due = false;

	if (me == NULL || stamp == 0 || !pgraft_ha_tests_logins(document))
		return false;
	forget_silent(document);
	watch_replication(now);
	for (int i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		Server	   *server = find_server(member->id);
		bool		is_candidate = document->phase == PGRAFT_HA_DRAINING && member->id != document->primary &&
			(document->switchover_target == 0 || document->switchover_target == member->id);

		if (server == NULL)
			continue;

		/* the target's own logins show whether its packets are lost */
		is_candidate |= document->phase == PGRAFT_HA_DRAINING && document->switchover_target == me->id;
		server->is_due = pgraft_login_is_due(&server->plan, hash_circumstances(document, member),
											 is_new_check && is_candidate,
											 (raft_time) (me - document->members) * STAGGER_MS, now);
		is_any_due |= server->is_due;
	}
	publish_cut_off(document);
	return is_any_due;
}

/* Keeps an entry for each other data member that answers.  A login to a hung postmaster delays the rest. */
static void
forget_silent(const PgraftHaDocument *document)
{
	static PgraftMembers members;
	Server		kept[PGRAFT_HA_MAX_MEMBERS] = {0};
	PgraftStatus status;
	int			n = 0;

	pgraft_read_status(&status);
	pgraft_read_members(&members);
	for (int i = 0; i < members.n_members; i++)
	{
		uint32		id = members.members[i].member.id;
		const PgraftHaMember *member = pgraft_ha_known_member(document, id);
		const Server *known = find_server(id);

		if (id != (uint32) pgraft_node_id && member != NULL &&
			member->fault != PGRAFT_HA_CAUSE_POSTMASTER_HANGS &&
			pgraft_member_answers(&status, &members.members[i]))
			kept[n++] = known != NULL ? *known : (Server) {.id = id};
	}
	memcpy(servers, kept, sizeof(servers));
}

/* Returns the entry of a member, or NULL. */
static Server *
find_server(uint32 id)
{
	for (int i = 0; i < PGRAFT_HA_MAX_MEMBERS && servers[i].id != 0; i++)
		if (servers[i].id == id)
			return &servers[i];
	return NULL;
}

/* Updates stopped_since: commits wait for the standbys, or the primary does not answer the walreceiver. */
static void
watch_replication(raft_time now)
{
	raft_time	heard = pg_atomic_read_u64(&pgraft_ha_shared->primary_heard);
	bool		is_unanswered = !RecoveryInProgress() ?
		pg_atomic_read_u32(&pgraft_ha_shared->standbys_late) != 0 :
		pg_atomic_read_u64(&pgraft_ha_shared->wal_asked_at) > heard;

	if (!is_unanswered)
		unanswered_since = 0;
	else if (unanswered_since == 0 || unanswered_since <= heard)
		unanswered_since = now;
	stopped_since = now >= unanswered_since + STOPPED_MS ? unanswered_since : 0;
}

/* Returns whether replication has stopped, and runs between this member and that one. */
static bool
has_stopped_with(const PgraftHaDocument *document, uint32 id)
{
	return stopped_since != 0 &&
		(document->primary == (uint32) pgraft_node_id ||
		 (document->primary == id && pgraft_ha_shared->upstream_relay == 0));
}

/* Returns a hash of the circumstances in the list above. */
static uint64
hash_circumstances(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	const uint64 parts[] = {
		stamp, member->problems.values[PGRAFT_CODE_LOGIN_STAMP],
		string_hash(member->host, sizeof(member->host)), member->port,
		pg_atomic_read_u32(&pgraft_ha_shared->unreached) == member->id,
		has_stopped_with(document, member->id) ? stopped_since : 0
	};

	return hash_bytes_extended((const unsigned char *) parts, sizeof(parts), 0);
}

uint32
pgraft_ha_begin_logins(const PgraftHaDocument *document, raft_time now, bool *tests_rewind)
{
	uint32		positions = 0;

	*tests_rewind = false;
	for (int i = 0; i < document->n_members; i++)
	{
		Server	   *server = find_server(document->members[i].id);

		if (server == NULL || !server->is_due)
			continue;
		*tests_rewind |= !server->plan.is_routine;
		pgraft_login_begin(&server->plan, now);
		server->is_due = false;
		server->is_tried = true;
		positions |= 1u << i;
	}
	return positions;
}

void
pgraft_ha_end_logins(const PgraftProbeResult *result, raft_time now)
{
	static const PgraftLoginResult unknown = {.cause = PGRAFT_LOGIN_UNKNOWN};

	/* the lowest bit keeps it from being 0 */
	if (result != NULL)
		stamp = hash_combine64((uint64) PgReloadTime, result->own_role) << 1 | 1;
	for (int i = 0; i < PGRAFT_HA_MAX_MEMBERS; i++)
	{
		const PgraftLoginResult *found = &unknown;

		for (int j = 0; result != NULL && j < PGRAFT_HA_MAX_MEMBERS; j++)
			if (result->logins[j].member == servers[i].id)
				found = &result->logins[j];
		if (servers[i].is_tried)
			take_result(&servers[i], found, now);
		servers[i].is_tried = false;
	}
}

/* Judges one login.  Logs a new failure, and publishes libpq's message for this server's views. */
static void
take_result(Server *server, const PgraftLoginResult *result, raft_time now)
{
	const PgraftHaMember *member = pgraft_ha_known_member(&pgraft_ha_turn.document, server->id);
	PgraftLoginResult *last = &pgraft_ha_turn.local.failed_login;
	PgraftLoginCause before = server->plan.cause;
	PgraftLoginCause cause = result->cause;

	if (member == NULL || member->fault == PGRAFT_HA_CAUSE_NO_SESSIONS ||
		((cause == PGRAFT_LOGIN_RULE || cause == PGRAFT_LOGIN_PASSWORD) &&
		 may_lack_role(&pgraft_ha_turn.document, member)))
		cause = PGRAFT_LOGIN_UNKNOWN;
	pgraft_login_end(&server->plan, cause, result->has_stalled, now);
	if (server->plan.is_suspect || cause == PGRAFT_LOGIN_WORKS || cause == PGRAFT_LOGIN_UNKNOWN)
		return;
	if (cause != before)
		ereport(LOG,
				(errmsg("pgraft: this server cannot log in to member %u: %s", server->id,
						result->has_stalled ? "packets are lost" : result->message)));
	*last = *result;
	pgraft_ha_publish();
}

/* Returns whether a standby may be behind this member, and so lack its role or its newest password. */
static bool
may_lack_role(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	const PgraftHaMember *me = pgraft_ha_known_member(document, (uint32) pgraft_node_id);
	const bool *has = member->problems.has;

	return has[PGRAFT_CODE_PAUSED] || has[PGRAFT_CODE_DELAYED] || has[PGRAFT_CODE_REPLAY_STALLED] ||
		has[PGRAFT_CODE_REPLAY_TIME] || has[PGRAFT_CODE_RECEIVE_LAG] ||
		(member->state != PGRAFT_HA_MEMBER_STREAMING && member->id != document->primary &&
		 (me == NULL || me->state == PGRAFT_HA_MEMBER_STREAMING));
}

/* Tells the failover policy of a member to which replication has stopped, if a login has failed since. */
static void
publish_cut_off(const PgraftHaDocument *document)
{
	PgraftHaLocal *local = &pgraft_ha_turn.local;
	uint32		id = 0;

	for (const Server *server = servers; server < servers + lengthof(servers) && server->id != 0; server++)
		if (has_stopped_with(document, server->id) && pgraft_is_network_cause(server->plan.cause) &&
			server->plan.judged_at >= stopped_since)
			id = server->id;
	if (id == local->cut_off_from)
		return;
	local->cut_off_from = id;
	local->cut_off_since = stopped_since;
	pgraft_ha_publish();
}

void
pgraft_ha_pause_logins(const PgraftHaDocument *document)
{
	unanswered_since = stopped_since = 0;
	publish_cut_off(document);
}

bool
pgraft_ha_awaits_logins(void)
{
	for (int i = 0; i < PGRAFT_HA_MAX_MEMBERS; i++)
		if (servers[i].plan.is_awaited)
			return true;
	return false;
}

/* The probe of the port reports a dead one sooner, and the login may know better why it is dead. */
void
pgraft_ha_find_login_problems(const PgraftHaDocument *document, PgraftProblems *problems)
{
	PgraftLoginCause causes[PGRAFT_HA_MAX_MEMBERS] = {0};
	uint32		unreached = pg_atomic_read_u32(&pgraft_ha_shared->unreached);
	uint64		failed;

	for (int i = 0; i < document->n_members; i++)
	{
		const Server *server = find_server(document->members[i].id);

		causes[i] = server != NULL ? server->plan.cause : PGRAFT_LOGIN_WORKS;
		if (causes[i] == PGRAFT_LOGIN_PORT && unreached == 0)
			unreached = document->members[i].id;
		if (causes[i] == PGRAFT_LOGIN_PACKETS && unreached == document->members[i].id)
			unreached = 0;
	}
	failed = pgraft_encode_failed_logins(causes, document->n_members);
	if (unreached != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_UNREACHED, unreached);
	if (failed != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_FAILED_LOGINS, failed);
	if (stamp != 0 && pgraft_ha_tests_logins(document))
		pgraft_add_problem(problems, PGRAFT_CODE_LOGIN_STAMP, stamp);
}
