/*-------------------------------------------------------------------------
 *
 * disk.c
 *	  What the member does about a disk that is full or does not answer.
 *
 * Event loop only.  The flush thread (flush.h) waits for the disk.  This file says so in the
 * server log, once, decides which commands may still enter the log, and gives leadership away
 * when there is no space.  The engine gives it away by itself when the disk stalls
 * (src/raft/durable.c).
 *
 * Nothing here survives a crash, and nothing needs to.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"

#include "internal.h"

static void log_full(PgraftNode *node, bool full);
static void log_stalled(PgraftNode *node, raft_time waiting);
static void log_handover(PgraftNode *node, raft_time waiting);
static void hand_over(PgraftNode *node);
static bool others_can_lead(const PgraftNode *node);

void
pgraft_node_watch_disk(PgraftNode *node)
{
	raft_time	waiting;

	if (node->open_again_at != 0 && node->now >= node->open_again_at)
		pgraft_node_begin(node);
	if (node->flush == NULL || node->raft == NULL)
		return;
	waiting = pgraft_flush_waiting_ms(node->flush);
	log_full(node, pgraft_flush_no_space(node->flush));
	log_stalled(node, waiting);
	if (node->disk_full)
		hand_over(node);
	else
	{
		node->hand_over_at = 0;
		node->disk_probed = 0;
	}
	log_handover(node, waiting);
}

/* Only changes are worth a line. */
static void
log_full(PgraftNode *node, bool full)
{
	if (full && !node->disk_full)
		ereport(LOG,
				(errcode(ERRCODE_DISK_FULL),
				 errmsg("no space is left for the consensus log of pgraft member %u",
						node->identity.node_id),
				 errdetail("The member refuses commands and tries to write again every second."),
				 errhint("Free some space in the file system of \"%s\".  The member then continues automatically.",
						 node->directory)));
	else if (!full && node->disk_full)
		ereport(LOG,
				(errmsg("pgraft member %u has space for its consensus log again",
						node->identity.node_id)));
	node->disk_full = full;
}

static void
log_stalled(PgraftNode *node, raft_time waiting)
{
	/*
	 * a write that waited for space is not a stall, also while it is written
	 * at last
	 */
	if (node->disk_full)
		node->waited_for_space = true;
	else if (waiting < (raft_time) pgraft_election_timeout)
		node->waited_for_space = false;

	if (!node->disk_stalled && !node->waited_for_space &&
		waiting >= (raft_time) pgraft_election_timeout)
	{
		node->disk_stalled = true;
		node->disk_stalled_since = node->now - Min(waiting, node->now);
		ereport(LOG,
				(errmsg("pgraft member %u has been waiting for its disk for %lu ms",
						node->identity.node_id, waiting),
				 errhint("The other members continue without this one.  pg_stat_pgraft_storage shows the usual times.")));
	}
	else if (node->disk_stalled && waiting < (raft_time) pgraft_election_timeout)
	{
		node->disk_stalled = false;
		ereport(LOG,
				(errmsg("the disk of pgraft member %u answers again after %lu ms",
						node->identity.node_id, node->now - node->disk_stalled_since)));
	}
}

/* One line for each time that the disk is in trouble, however often this is tried. */
static void
log_handover(PgraftNode *node, raft_time waiting)
{
	bool		trouble = node->disk_full || waiting >= (raft_time) pgraft_election_timeout / 2;
	struct raft_status status;

	raft_status(node->raft, &status);
	if (trouble && !node->handing_over && status.state == RAFT_LEADER &&
		status.transfer_target != 0)
	{
		node->handing_over = true;
		ereport(LOG,
				(errmsg("pgraft member %u hands leadership over to member %u because %s",
						status.id, status.transfer_target,
						node->disk_full ? "no space is left for its log" :
						"its disk does not answer")));
	}
	else if (!trouble)
		node->handing_over = false;
}

/*
 * A leader without space lets commands wait until it knows whether the others can write.  If
 * they have nothing to write by which they could show it, one batch goes through.
 */
PgraftResult
pgraft_node_admit_command(PgraftNode *node)
{
	struct raft_status status;

	if (!pgraft_flush_no_space(node->flush))
		return pgraft_flush_full(node->flush) ? PGRAFT_RESULT_BUSY : PGRAFT_RESULT_OK;
	raft_status(node->raft, &status);
	if (status.state != RAFT_LEADER || !others_can_lead(node))
		return PGRAFT_RESULT_NO_SPACE;
	hand_over(node);
	raft_status(node->raft, &status);
	if (status.transfer_target != 0)
		return PGRAFT_RESULT_BUSY;
	if (status.last_index == status.durable_index)
	{
		node->disk_probed = node->now;
		return PGRAFT_RESULT_OK;
	}
	if (node->disk_probed == 0)
		node->disk_probed = node->now;
	return node->now - node->disk_probed < (raft_time) pgraft_election_timeout ?
		PGRAFT_RESULT_BUSY : PGRAFT_RESULT_NO_SPACE;
}

/*
 * A leader that cannot write lets another member lead.  What a majority has committed without
 * this member proves that the others can write.
 */
static void
hand_over(PgraftNode *node)
{
	struct raft_status status;

	raft_status(node->raft, &status);
	if (node->now >= node->hand_over_at && status.state == RAFT_LEADER &&
		status.commit_index > status.durable_index &&
		raft_transfer(node->raft, 0) == RAFT_OK)
		node->hand_over_at = node->now + 2 * (raft_time) pgraft_election_timeout;
}

/* Whether the others are a majority without this member, which cannot vote now. */
static bool
others_can_lead(const PgraftNode *node)
{
	const struct raft_config *config = raft_get_config(node->raft);
	int			votes[RAFT_MAX_MEMBERS];
	int			i;

	for (i = 0; i < config->n_members; i++)
		votes[i] = config->members[i].id == node->identity.node_id ?
			RAFT_VOTE_NO : RAFT_VOTE_YES;
	return raft_vote_result(config, votes) == RAFT_VOTE_WON;
}
