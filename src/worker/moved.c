/*-------------------------------------------------------------------------
 *
 * moved.c
 *	  A storage directory that is not the one that was made for this member: it
 *	  was moved to another disk, or it is a copy.
 *
 * The files do not tell which.  A copy alongside the original would make two members of one, and
 * an old copy has forgotten votes and acknowledged entries.  So:
 *
 *	1. The member listens and does nothing else, until another member looks for it
 *	   at this address.  The original of a copy has the address of its own.
 *	2. Then it is passive until it has caught up (src/policy/rollback.c).
 *	3. Then the directory is at home here, which the identity file records.
 *
 * A crash before 3. leads back to 1.  A member that is a cluster by itself has
 * nobody to disagree with, and continues at once.  Where no leader can be elected
 * without such members, an operator says that they are the originals: "pgraftctl
 * accept" writes the identity file, which is read every second, in 2. as well: the
 * first member that was accepted finds the others before their turn comes.
 *
 * A copy that the disk or the machine's host has made has the same inode, and passes for
 * the original until another member hears of both (src/net/duplicate.c).  It then takes the
 * same way from the beginning on, which it records first: the original may be gone when
 * it is started again, and it lacks what that one has promised since.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/moved.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/plain_messages.h"

#include "internal.h"

#define RECHECK_MS 1000

static bool was_accepted(PgraftNode *node);

bool
pgraft_moved_begin(PgraftNode *node, const PgraftError *error)
{
	bool		first = !node->moved;

	if (first)
	{
		PgraftError hinted = *error;

		pgraft_error_hint(&hinted, "%s  The command is: pgraftctl accept -D %s", error->hint,
						  pgraft_ha_data_argument());
		pgraft_report(LOG, &hinted);
	}
	node->moved = true;
	node->moved_commit = 0;
	node->storage_options.allows_moved_directory = 1;
	return first || node->moved_found;
}

void
pgraft_moved_wait(PgraftNode *node, const PgraftError *error)
{
	node->state = PGRAFT_WORKER_FAILED;
	strlcpy(node->failure, error->message, sizeof(node->failure));
	node->open_again_at = node->now + RECHECK_MS;
}

bool
pgraft_moved_is_alone(const PgraftNode *node)
{
	const struct raft_config *config = raft_get_config(node->raft);

	return config->n_members == 1 && config->members[0].id == node->identity.node_id;
}

void
pgraft_moved_on_handshake(PgraftNode *node, const PgraftFrameHeader *header)
{
	if (header->cluster_uid != node->identity.cluster_uid ||
		header->to_incarnation < node->identity.incarnation)
		return;
	node->moved_found = true;
	node->open_again_at = node->now;
}

void
pgraft_moved_record_commit(PgraftNode *node, const struct raft_message *message)
{
	if (node->moved)
		node->moved_commit = pgraft_passive_hear_commit(node->moved_commit, message);
}

bool
pgraft_moved_ignores(const PgraftNode *node, const struct raft_message *message)
{
	return node->moved && pgraft_passive_ignores(node->raft, node->identity.node_id, message);
}

void
pgraft_moved_watch(PgraftNode *node)
{
	PgraftError error;

	if (!node->moved || node->raft == NULL)
		return;
	if (!pgraft_moved_is_alone(node) && !was_accepted(node) &&
		!pgraft_passive_has_caught_up(node->raft, node->moved_commit))
		return;
	memset(&error, 0, sizeof(error));
	if (pgraft_storage_write_identity(&node->io, node->directory, &node->identity,
									  &error) != PGRAFT_OK)
	{
		pgraft_node_fail(node, &error, "its new location could not be recorded");
		return;
	}
	node->moved = false;
	node->moved_found = false;
	pgraft_rollback_check_accepted(node);
	ereport(LOG,
			(errmsg("pgraft member %u continues in directory \"%s\", to which its state was moved",
					node->identity.node_id, node->directory)));
}

/* Whether an operator has said meanwhile that this directory is the original. */
static bool
was_accepted(PgraftNode *node)
{
	static raft_time check_at = 0;
	PgraftIdentity identity;
	PgraftError ignored;

	if (node->now < check_at)
		return false;
	check_at = node->now + RECHECK_MS;
	memset(&ignored, 0, sizeof(ignored));
	return pgraft_storage_read_identity(&node->io, node->directory, &identity,
										&ignored) == PGRAFT_OK;
}
