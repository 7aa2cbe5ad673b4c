/*-------------------------------------------------------------------------
 *
 * takeover.c
 *	  Takes over on an operator's request, and lets a member whose cluster has lost to a takeover stop and
 *	  join the new cluster.
 *
 * A request is accepted at once, and is carried out when the member has heard no majority for a while.
 * recover.c then makes the cluster.  The request is not durable: pgraftctl repeats it.
 *
 * Each other member learns the new cluster's number from a handshake or a refusal, whichever side has
 * dialed.  The peer must be a member of its own configuration or its inviter, so its certificate was checked.
 *
 * 1. It stops at once, in the way of a removed member, and records the successor in its identity file.  Its
 *    log stays open, so that it can still take over itself if the successor is lost.
 * 2. When the successor's leader invites it, it sets its log aside and joins as a blank member.  The files
 *    that describe its WAL stay.  "pgraft ha" then decides whether it follows or needs a repair.
 *
 * No data is changed here.  Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/takeover.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "pgraft/member_files.h"
#include "pgraft/role_flags.h"
#include "pgraft/settings.h"
#include "pgraft/takeover.h"

#include "internal.h"

static raft_time time_to_listen(void);
static bool may_have_standby_sites(void);
static bool mark_return(void);

static bool is_requested = false;
static raft_time requested_at = 0;
static raft_time stopped_at = 0;

PgraftResult
pgraft_takeover_request(PgraftNode *node, uint64 *is_accepted, char *detail, size_t size)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();
	uint32		id = node->identity.node_id;
	raft_time	recently = node->now - Min(node->now, (raft_time) pgraft_election_timeout);
	bool		is_stopped = node->identity.successor != 0;
	struct raft_status status;
	const char *obstacle;

	raft_status(node->raft, &status);
	if (!is_stopped && pgraft_has_heard_majority(node, &status, recently))
	{
		/* a repeated request must not interrupt the promotion */
		*is_accepted = !pgraft_ha_is_caught_up() || document->force_target == id || document->primary == id;
		return PGRAFT_RESULT_OK;
	}
	obstacle = pgraft_takeover_obstacle(document, raft_get_config(node->raft), id, is_stopped);
	if (obstacle != NULL)
	{
		snprintf(detail, size, "Member %u has no majority, and cannot take over: %s.", id, obstacle);
		return PGRAFT_RESULT_REFUSED;
	}
	if (!is_requested)
		requested_at = node->now;
	is_requested = true;
	*is_accepted = true;
	return PGRAFT_RESULT_OK;
}

/* A stopped member listens for its successor's invitation instead, which cancels the request. */
void
pgraft_takeover_step(PgraftNode *node)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();
	const PgraftIdentity *identity = &node->identity;
	bool		is_stopped = identity->successor != 0;
	struct raft_status status;
	PgraftError error;

	if (!is_requested)
		return;
	if (node->raft != NULL)
		raft_status(node->raft, &status);
	is_requested = node->raft != NULL &&
		pgraft_takeover_obstacle(document, raft_get_config(node->raft), identity->node_id,
								 is_stopped) == NULL &&
		(is_stopped || !pgraft_has_heard_majority(node, &status, requested_at));
	if (!is_requested || node->now < Max(node->status.began, stopped_at) + time_to_listen() ||
		(!is_stopped && pgraft_has_heard_majority(node, &status, node->now - time_to_listen())))
		return;
	is_requested = false;
	memset(&error, 0, sizeof(error));
	if (!pgraft_make_cluster(node, pgraft_takeover_steps(document, identity->node_id, identity->cluster_uid,
														 identity->successor), &error))
		pgraft_report(LOG, &error);
}

/* Returns the time in which a member hears a cluster that works, also across an election. */
static raft_time
time_to_listen(void)
{
	return 2 * (raft_time) pgraft_election_timeout + PGRAFT_RECONNECT_MS;
}

bool
pgraft_takeover_heard(PgraftNode *node, raft_id peer, raft_u64 cluster_uid)
{
	PgraftAdmission own = pgraft_self_admission(node);
	PgraftError error;

	if (pgraft_ha_shared == NULL || !pgraft_admission_trusts(&own, peer))
		return false;
	if (!pgraft_takeover_stops(may_have_standby_sites(), node->identity.cluster_uid, node->identity.successor,
							   cluster_uid))
		return node->identity.successor != 0;
	pgraft_ha_fence_now();
	pgraft_ha_restart_catch_up();
	is_requested = false;
	stopped_at = node->now;
	node->identity.successor = cluster_uid;
	node->identity.removed = true;
	raft_told_removed(node->raft, peer);
	pgraft_node_record_removal(node);
	pgraft_service_fail_all(node, "Another site has taken over.");
	memset(&error, 0, sizeof(error));
	if (!pgraft_node_save_identity(node, &error))
		pgraft_report(LOG, &error); /* it hears of it again after a start */
	return true;
}

/*
 * Returns whether a site may believe that it is a standby site.  Any two sites count, because the setting may
 * have been turned off without contact.  The own setting counts too, because a member that has just started
 * may not have the document yet.
 */
static bool
may_have_standby_sites(void)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();
	PgraftHaRoleFlagsCommand own;

	for (int i = 0; i < document->n_members; i++)
		for (int j = 0; j < i; j++)
			if (pgraft_ha_are_at_different_sites(&document->members[i], &document->members[j]))
				return true;
	pgraft_read_own_role_flags(&own);
	return (own.role_flags & PGRAFT_HA_STANDBY_SITES) != 0 || pgraft_ha_has_standby_sites(document);
}

bool
pgraft_takeover_return(PgraftNode *node)
{
	PgraftError error;

	memset(&error, 0, sizeof(error));
	is_requested = false;
	pgraft_service_fail_all(node, "This member joins the cluster of the site that has taken over.");
	if (!mark_return())
		return false;			/* the invitation comes again */

	/* after a crash without a log, the data must name the new cluster */
	node->identity.cluster_uid = node->identity.successor;
	pgraft_lost_record_member(node);
	node->lost_cluster = node->identity.successor;
	if (!pgraft_node_close(node))
		pgraft_error(&error, PGRAFT_ERR_IO, "the disk does not answer");
	else if (pgraft_storage_set_log_aside(&node->io, node->directory, &error) == PGRAFT_OK)
	{
		memset(&node->identity, 0, sizeof(node->identity));
		node->state = PGRAFT_WORKER_BLANK;
		node->n_advertised = 0;
		node->n_newcomers = 0;
		return true;
	}
	pgraft_node_fail(node, &error, "it could not join the site that has taken over");
	return false;
}

/*
 * Creates the empty file that keeps a supervisor from repairing this member.  Also forgets an earlier
 * loss, whose copy of the data may exist and be outdated.  Returns false after a line in the log.
 */
static bool
mark_return(void)
{
	if (!pgraft_ha_try_create_file(pgraft_ha_path(PGRAFT_FILE_RETURNED), ""))
		return false;
	for (int file = 0; file < PGRAFT_MEMBER_FILES; file++)
		if (pgraft_member_files[file].flags & PGRAFT_REMOVED_BY_TAKEOVER)
			(void) unlink(pgraft_ha_path(file));
	return true;
}
