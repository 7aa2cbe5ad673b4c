/*-------------------------------------------------------------------------
 *
 * start.c
 *	  Decides what the member becomes when it reads its consensus directory: blank, running
 *	  or failed.
 *
 * This happens when the worker starts, and again when a failed member retries (disk.c).
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/start.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/plain_messages.h"
#include "pgraft/setting_entries.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "internal.h"

static void resume_membership(PgraftNode *node, const PgraftError *moved);
static void refuse_state(PgraftNode *node, const PgraftError *error);
static void found_cluster(PgraftNode *node);
static bool check_identity(PgraftNode *node, const PgraftIdentity *identity,
						   PgraftError *error);

void
pgraft_node_begin(PgraftNode *node)
{
	PgraftError error;
	PgraftErrorCode code;
	PgraftIdentity identity;

	memset(&error, 0, sizeof(error));
	node->state = PGRAFT_WORKER_BLANK;
	if (node->directory == NULL)
		node->directory = pgraft_storage_directory();
	pgraft_io_posix(&node->io);
	pgraft_storage_default_options(&node->storage_options);
	if (pgraft_segment_size > 0)
		node->storage_options.segment_bytes = (size_t) pgraft_segment_size * 1024;
	pgraft_state_reset();

	if (pgraft_node_id == 0)
	{
		strlcpy(node->failure, "\"pgraft.node_id\" is not set", sizeof(node->failure));

		/* pgraftctl and a copy of a member turn the id off on purpose */
		if (pgraft_read_setting("pgraft.node_id").source <= PGC_S_FILE)
			ereport(LOG,
					(errmsg("this server belongs to no pgraft cluster, because it has no member id"),
					 errhint("%s", pgraft_no_member_hint())));
		return;
	}

	code = pgraft_storage_read_identity(&node->io, node->directory, &identity, &error);
	if (code == PGRAFT_ERR_NOT_FOUND)
	{
		if (pgraft_lost_is_founder())
			found_cluster(node);
		else if (!pgraft_lost_find(node))
			ereport(LOG,
					(errmsg("pgraft member %d has no state yet, waiting for pgraft_init() or an invitation",
							pgraft_node_id)));
		return;
	}
	if (code != PGRAFT_OK && code != PGRAFT_ERR_CLONE)
	{
		refuse_state(node, &error);
		return;
	}
	node->identity = identity;
	node->status.replaced = false;
	if (code == PGRAFT_OK)
		node->moved = false;	/* an operator may have said so */
	if (pgraft_mistaken_has_stopped(node))
		return;
	if (identity.replaced_by != 0)
		pgraft_replaced_wait(node);
	else if (code != PGRAFT_OK && !pgraft_moved_begin(node, &error))
		pgraft_moved_wait(node, &error);
	else
		resume_membership(node, &error);
}

/* `moved` says why the directory is not at home, if it is not. */
static void
resume_membership(PgraftNode *node, const PgraftError *moved)
{
	PgraftError error;

	memset(&error, 0, sizeof(error));
	if (check_identity(node, &node->identity, &error) && pgraft_node_open(node, &error))
	{
		node->open_again_at = 0;
		if (node->moved && !node->moved_found && !pgraft_moved_is_alone(node))
		{
			(void) pgraft_node_close(node);
			pgraft_moved_wait(node, moved);
			return;
		}
		pgraft_self_changed(node);
		pgraft_remove_old_memberships(node);
	}
	else if (error.code == PGRAFT_ERR_NO_SPACE)
	{
		(void) pgraft_node_close(node);
		pgraft_node_open_later(node, &error);
	}
	else
		refuse_state(node, &error);
}

/* Fails, and keeps the messages that say why, unless the directory may be another server's. */
static void
refuse_state(PgraftNode *node, const PgraftError *error)
{
	if (error->code != PGRAFT_ERR_IN_USE && error->code != PGRAFT_ERR_MISMATCH &&
		error->code != PGRAFT_ERR_CLONE)
		pgraft_message_file_open();
	pgraft_node_fail(node, error, "its state cannot be used");
}

/* As pgraft_init() would, but without anybody who could call it again. */
static void
found_cluster(PgraftNode *node)
{
	PgraftError error;

	memset(&error, 0, sizeof(error));
	node->open_again_at = 0;
	if (pgraft_node_bootstrap(node, &error) || node->state == PGRAFT_WORKER_FAILED)
		return;
	if (error.code != PGRAFT_ERR_NO_SPACE && strcmp(node->failure, error.message) != 0)
		pgraft_report(LOG, &error);
	strlcpy(node->failure, error.message, sizeof(node->failure));
	node->open_again_at = node->now + PGRAFT_OPEN_RETRY_MS;
}

static bool
check_identity(PgraftNode *node, const PgraftIdentity *identity, PgraftError *error)
{
	if (identity->node_id != (raft_id) pgraft_node_id)
	{
		pgraft_error(error, PGRAFT_ERR_MISMATCH,
					 "directory \"%s\" belongs to member %u, but \"pgraft.node_id\" is %d",
					 node->directory, identity->node_id, pgraft_node_id);
		pgraft_error_hint(error, "Restore the old \"pgraft.node_id\", or set \"pgraft.data_dir\" to another directory.");
		return false;
	}
	if (strcmp(identity->cluster_id, pgraft_cluster_id) != 0)
	{
		pgraft_error(error, PGRAFT_ERR_MISMATCH,
					 "directory \"%s\" belongs to cluster \"%s\", but \"pgraft.cluster_id\" is \"%s\"",
					 node->directory, identity->cluster_id, pgraft_cluster_id);
		pgraft_error_hint(error, "Restore the old \"pgraft.cluster_id\", or set \"pgraft.data_dir\" to another directory.");
		return false;
	}
	return true;
}

void
pgraft_node_begin_moved(PgraftNode *node)
{
	node->moved_found = true;
	pgraft_node_begin(node);
	node->moved_found = false;
}

void
pgraft_node_restart_as_copy(PgraftNode *node)
{
	PgraftError error;

	node->is_copy = false;
	if (node->raft == NULL)
		return;
	memset(&error, 0, sizeof(error));
	pgraft_service_fail_all(node, "Another server runs with this member's identity.");
	if (pgraft_storage_disown(&node->io, node->directory, &node->identity, &error) != PGRAFT_OK)
	{
		pgraft_node_fail(node, &error, "another server runs with this member's identity");
		return;
	}

	/* no other member may hear of the copy any more */
	(void) pgraft_node_close(node);
	pgraft_net_destroy(node->net);
	node->net = NULL;
	node->moved = node->moved_found = false;
	pgraft_node_begin(node);
}
