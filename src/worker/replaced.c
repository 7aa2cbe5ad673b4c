/*-------------------------------------------------------------------------
 *
 * replaced.c
 *	  Stops one of two clusters that have learned that one has replaced the other.
 *
 * Only the old members dial.  Each member of a cluster from "recover" notifies them in its refusal, which
 * comes on a connection to a member of the own configuration, whose certificate was checked.  An old member
 * then follows the table in src/policy/succession.c.  To object, it dials again with the length of its
 * streak in the place of the peer's incarnation, which every release ignores in a foreign handshake.
 * provisional.c judges that objection, and owner_check.c finds a replacement in the backup repository.
 *
 * The identity file records the stop, because the other side may be out of reach at the next start.
 * "pgraftctl accept" takes the record back.  No data is changed here.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/replaced.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/takeover.h"

#include "internal.h"

#define RECHECK_MS 1000

/* A dial that hangs ends after 5 s.  The next one must have its answer in this time. */
#define NOTICE_MS 10000

static raft_time election_span(void);
static int64 leader_age(const PgraftNode *node, const struct raft_status *status);
static bool needs_primary(void);
static bool has_primary(PgraftNode *node);
static PgraftStanding find_standing(PgraftNode *node);
static void react(PgraftNode *node);
static void withdraw_objection(PgraftNode *node);
static void stop_member(PgraftNode *node, raft_id replaced_by);

static bool was_stopped = false;
static raft_id told_by = 0;		/* 0 = nobody lately */
static raft_time told_first = 0;
static raft_time told_last = 0;
static raft_time leader_seen = 0;
static PgraftNotice notice = PGRAFT_NOTICE_OUTDATED;
static bool abstains = false;
static raft_u64 objection = 0;	/* as an incarnation; 0 = none */
static bool has_objected = false;	/* the network layer has that */

void
pgraft_replaced_begin(PgraftNode *node)
{
	memset(&node->streak, 0, sizeof(node->streak));
	if (was_stopped)
		pgraft_streak_vouch(&node->streak);
	was_stopped = abstains = has_objected = false;
	told_by = 0;
	objection = 0;
	pgraft_provisional_begin(node);
	pgraft_owner_check_begin(node);
}

void
pgraft_replaced_observe(PgraftNode *node)
{
	PgraftStreakInput in = {.election_span = (int64) election_span()};
	struct raft_status status;
	int64		since_boot = pgraft_boottime_us();

	if (node->raft == NULL)
		return;
	raft_status(node->raft, &status);
	in.now = since_boot / 1000;
	in.leader_age = leader_age(node, &status);
	in.has_primary = has_primary(node);
	in.serves = needs_primary() ? (int64) pg_atomic_read_u64(&pgraft_ha_shared->fence_until) > since_boot :
		status.state == RAFT_LEADER;
	if (in.leader_age >= 0)
		leader_seen = node->now - (raft_time) in.leader_age;
	if (pgraft_streak_step(&node->streak, &in))
		pgraft_announce_to_all(node);
}

void
pgraft_replaced_answered(PgraftNode *node, raft_id peer, PgraftHelloStatus status, raft_u64 cluster_uid)
{
	/* a takeover has its own rules, and always tells its number */
	bool		is_final = pgraft_admission_has_replaced(cluster_uid, node->identity.cluster_uid) &&
		!pgraft_is_takeover(cluster_uid);

	if (status != PGRAFT_HELLO_REPLACED)
	{
		if (peer == told_by)
		{
			withdraw_objection(node);
			told_by = 0;
			abstains = false;
		}
		return;
	}
	if (!pgraft_is_member(node, peer) || (told_by != 0 && told_by != peer && !is_final))
		return;
	if (told_by == 0)
		told_first = node->now;
	told_by = peer;
	told_last = node->now;
	notice = is_final ? PGRAFT_NOTICE_FINAL : has_objected ? PGRAFT_NOTICE_DEAF : PGRAFT_NOTICE_OPEN;
	abstains = pgraft_succession_react(find_standing(node), PGRAFT_NOTICE_OUTDATED) ==
		PGRAFT_REACTION_ABSTAIN;
}

void
pgraft_replaced_add_objection(PgraftNetPeer *peer)
{
	if (objection == 0 || peer->id != told_by)
		return;
	peer->incarnation = objection;
	peer->invite = false;
	has_objected = true;
}

bool
pgraft_replaced_ignores(const struct raft_message *message)
{
	return abstains &&
		(message->type == RAFT_MSG_PREVOTE || message->type == RAFT_MSG_VOTE ||
		 message->type == RAFT_MSG_TIMEOUT_NOW);
}

void
pgraft_replaced_watch(PgraftNode *node)
{
	raft_id		objector;

	if (node->raft == NULL)
		return;
	objector = pgraft_provisional_step(node);
	if (objector != 0)
		stop_member(node, objector);
	else if (pgraft_owner_check_step(node))
		stop_member(node, node->identity.node_id);
	else if (told_by != 0)
		react(node);
}

void
pgraft_replaced_wait(PgraftNode *node)
{
	raft_id		other = node->identity.replaced_by;
	const char *data = pgraft_ha_data_argument();
	const char *message;
	const char *reversal = "stop all members of the other one, move their directories away";

	if (other == node->identity.node_id)
		message = "a restore from the backup repository has replaced the cluster of this server";
	else if (pgraft_ha_file_exists(PGRAFT_FILE_PROVISIONAL))
	{
		message = psprintf("\"pgraftctl recover\" has created the cluster of this server beside one that has worked all the time, and member %u belongs to that one",
						   other);
		reversal = "which stops the other one, save the writes of that one";
	}
	else
		message = psprintf("\"pgraftctl recover\" has replaced the cluster of this server, and member %u belongs to the new one",
						   other);
	if (strcmp(node->failure, message) != 0)
		ereport(LOG,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("%s", message),
				 errdetail("This member has stopped, so that only one of the clusters accepts writes.  Its data is unchanged."),
				 errhint("Restart this server to make its data readable, and save what only it has.  Then stop it, empty its directories, and let it join the other cluster.  To keep this cluster instead, %s, and run: pgraftctl accept -D %s",
						 reversal, data)));
	strlcpy(node->failure, message, sizeof(node->failure));
	node->state = PGRAFT_WORKER_FAILED;
	node->status.replaced = was_stopped = true;
	node->moved = false;
	node->open_again_at = node->now + RECHECK_MS;
	pgraft_record_foreign_cluster();
}

/* In this time a member finds the leader of a cluster that works, also across a failover. */
static raft_time
election_span(void)
{
	return 4 * (raft_time) pgraft_election_timeout + PGRAFT_RECONNECT_MS;
}

/* Returns the time since the leader was heard, or -1 if there is none. */
static int64
leader_age(const PgraftNode *node, const struct raft_status *status)
{
	if (status->state == RAFT_LEADER)
		return 0;
	return status->leader != 0 ? Max((int64) (node->now - status->leader_contact), 0) : -1;
}

static bool
needs_primary(void)
{
	return pgraft_ha_shared != NULL && pgraft_ha_state_document()->phase != PGRAFT_HA_FOLLOWING;
}

/* Returns whether the cluster has a primary that this member reaches, or needs none. */
static bool
has_primary(PgraftNode *node)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();

	return !needs_primary() ||
		((document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_DRAINING) &&
		 (document->primary == node->identity.node_id || pgraft_contact(node, document->primary)->up));
}

static PgraftStanding
find_standing(PgraftNode *node)
{
	int64		length = pgraft_streak_length(&node->streak, pgraft_boottime_us() / 1000);
	struct raft_status status;
	int64		age;

	raft_status(node->raft, &status);
	age = leader_age(node, &status);
	if (node->streak.is_running)
	{
		if (length == 0 || age < 0 || age >= pgraft_election_timeout || !has_primary(node))
			return PGRAFT_STANDING_FAILING_OVER;
		return length < NOTICE_MS ? PGRAFT_STANDING_JUST_SERVING : PGRAFT_STANDING_SERVING;
	}
	if (status.state == RAFT_LEADER)
		return PGRAFT_STANDING_RESTARTED;
	return node->now >= Max(told_first, leader_seen) + election_span() ?
		PGRAFT_STANDING_LEADERLESS : PGRAFT_STANDING_RETURNING;
}

/* Carries out the reaction to the last notice, which is outdated from then on. */
static void
react(PgraftNode *node)
{
	PgraftReaction reaction = PGRAFT_REACTION_CONTINUE;

	if (node->now < told_last + NOTICE_MS && pgraft_is_member(node, told_by))
		reaction = pgraft_succession_react(find_standing(node), notice);
	else
		told_by = 0;
	notice = PGRAFT_NOTICE_OUTDATED;
	abstains = reaction == PGRAFT_REACTION_ABSTAIN;
	if (reaction != PGRAFT_REACTION_OBJECT)
		withdraw_objection(node);
	else if (objection == 0)
	{
		objection = PGRAFT_OBJECTION |
			(raft_u64) pgraft_streak_length(&node->streak, pgraft_boottime_us() / 1000);
		node->peers_changed = true;
	}
	if (reaction == PGRAFT_REACTION_STOP)
		stop_member(node, told_by);
}

static void
withdraw_objection(PgraftNode *node)
{
	node->peers_changed |= objection != 0;
	objection = 0;
	has_objected = false;
}

static void
stop_member(PgraftNode *node, raft_id replaced_by)
{
	PgraftError error;

	if (pgraft_ha_shared != NULL)
		pgraft_ha_fence_now();
	node->identity.replaced_by = replaced_by;
	memset(&error, 0, sizeof(error));
	if (!pgraft_node_save_identity(node, &error))
	{
		pgraft_node_fail(node, &error, "another cluster continues in the place of its own");
		return;
	}
	pgraft_replaced_wait(node);
	pgraft_service_fail_all(node, node->failure);
	(void) pgraft_node_close(node);
}
