/*-------------------------------------------------------------------------
 *
 * replaced.c
 *	  A member that returns after "pgraftctl recover" has replaced its cluster.
 *
 * A majority of such members could elect a second primary.  So each member of the new cluster
 * notifies them in its refusal.  The answer comes on a connection that was dialed to a member of
 * the own configuration, whose certificate was checked.
 *
 * A cluster that has worked all the time must continue.  Somebody may have cut off one member, and
 * recovered it for a drill.  So:
 *
 *	1. Only a member that has just returned listens.  It has started lately, or has lately been
 *	   without a leader for longer than an election takes.
 *	2. It then neither votes nor stands for election.  It may follow a leader, and forgets that
 *	   notification if it still hears one when it no longer counts as just returned.
 *	3. It stops if it finds no leader, or if it is the leader itself.  The identity file records
 *	   that, because the new cluster may be out of reach at the next start.
 *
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

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "pgraft/settings.h"

#include "internal.h"

#define RECHECK_MS 1000

/* A dial that hangs ends after 5 s.  The next one must have its answer in this time. */
#define RETURNING_MS 10000

static raft_time election_span(void);
static void record_absence(const PgraftNode *node);
static void stop_member(PgraftNode *node);

static raft_time leader_seen = 0;
static raft_time returning_until = 0;
static raft_id told_by = 0;		/* 0 = nobody, or it is forgotten */
static raft_time published_at = 0;

void
pgraft_replaced_begin(void)
{
	static bool is_first = true;

	if (is_first && TimestampDifferenceExceeds(PgStartTime, MyStartTimestamp, RETURNING_MS))
		leader_seen = pgraft_monotonic_ms();
	else
		leader_seen = 0;
	is_first = false;
	told_by = 0;
}

void
pgraft_replaced_reported(PgraftNode *node, raft_id peer)
{
	record_absence(node);
	if (told_by != 0 || node->now >= returning_until || !pgraft_is_member(node, peer))
		return;
	told_by = peer;
	published_at = node->now;
}

bool
pgraft_replaced_ignores(const struct raft_message *message)
{
	return told_by != 0 &&
		(message->type == RAFT_MSG_PREVOTE || message->type == RAFT_MSG_VOTE ||
		 message->type == RAFT_MSG_TIMEOUT_NOW);
}

void
pgraft_replaced_watch(PgraftNode *node)
{
	struct raft_status status;

	if (node->raft == NULL)
		return;
	raft_status(node->raft, &status);
	record_absence(node);
	if (status.state == RAFT_LEADER)
		leader_seen = node->now;
	else if (status.leader != 0)
		leader_seen = status.leader_contact;
	if (leader_seen >= returning_until || !pgraft_is_member(node, told_by))
		told_by = 0;
	else if (status.state == RAFT_LEADER || node->now >= Max(published_at, leader_seen) + election_span())
		stop_member(node);
}

void
pgraft_replaced_wait(PgraftNode *node)
{
	char	   *message = psprintf("\"pgraftctl recover\" has replaced the cluster of this server, and member %u belongs to the new one",
								   node->identity.replaced_by);

	if (strcmp(node->failure, message) != 0)
		ereport(LOG,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("%s", message),
				 errdetail("This member has stopped, so that the old cluster does not elect a leader.  Its data is unchanged."),
				 errhint("Save what only this server has.  Then stop it, empty its directories, and let it join the new cluster.  To keep the old cluster instead, stop and empty all members of the new one, and run: pgraftctl accept -D %s",
						 pgraft_ha_data_argument())));
	strlcpy(node->failure, message, sizeof(node->failure));
	node->state = PGRAFT_WORKER_FAILED;
	node->status.replaced = true;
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

/* The engine's clock stands still while the machine is suspended, so another one is read, too. */
static void
record_absence(const PgraftNode *node)
{
	static raft_time checked_at = 0;
	raft_time	since_boot = (raft_time) (pgraft_boottime_us() / 1000);

	if (leader_seen == 0 || node->now >= leader_seen + election_span() ||
		(checked_at != 0 && since_boot >= checked_at + election_span()))
		returning_until = node->now + RETURNING_MS;
	checked_at = since_boot;
}

static void
stop_member(PgraftNode *node)
{
	PgraftError error;

	if (pgraft_ha_shared != NULL)
		pgraft_ha_fence_now();
	node->identity.replaced_by = told_by;
	memset(&error, 0, sizeof(error));
	if (!pgraft_node_save_identity(node, &error))
	{
		pgraft_node_fail(node, &error, "\"pgraftctl recover\" has replaced its cluster");
		return;
	}
	pgraft_replaced_wait(node);
	pgraft_service_fail_all(node, node->failure);
	(void) pgraft_node_close(node);
}
