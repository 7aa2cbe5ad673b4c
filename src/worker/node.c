/*-------------------------------------------------------------------------
 *
 * node.c
 *	  The member as a whole: its identity file, its failure, and closing its state.
 *
 * Called by the event loop only.  States:
 *
 *		blank		no storage, no engine; listens for an invitation
 *		running		storage, engine and flush thread exist
 *		removed		as running, but the cluster no longer counts this member
 *		failed		does nothing any more; node->failure says why
 *
 * start.c and open.c open the state, and join.c makes a member of a blank server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "internal.h"

#define STOP_TIMEOUT_MS 1000	/* for a write that is under way */

void
pgraft_node_fail(PgraftNode *node, const PgraftError *error, const char *what)
{
	node->state = PGRAFT_WORKER_FAILED;
	node->open_again_at = 0;	/* nothing is to be tried again */
	node->moved = false;
	snprintf(node->failure, sizeof(node->failure), "%s", error->message);
	pgraft_report(LOG, error);
	ereport(LOG,
			(errmsg("pgraft stopped taking part in the cluster: %s", what),
			 errhint("The other members continue without this one.  Its PostgreSQL server keeps running.")));
	(void) pgraft_node_close(node);
}

bool
pgraft_node_save_identity(PgraftNode *node, PgraftError *error)
{
	if (node->moved)
		return pgraft_storage_disown(&node->io, node->directory, &node->identity, error) == PGRAFT_OK;
	return pgraft_storage_write_identity(&node->io, node->directory, &node->identity, error) == PGRAFT_OK;
}

void
pgraft_node_record_removal(PgraftNode *node)
{
	PgraftError error;

	node->state = PGRAFT_WORKER_REMOVED;
	if (node->identity.successor != 0)
		ereport(LOG,
				(errmsg("pgraft member %u has stopped, because another site has taken over", node->identity.node_id),
				 errdetail("Its data is unchanged.  It joins the new cluster when that invites it.")));
	else
		ereport(LOG,
				(errmsg("pgraft member %u was removed from its cluster", node->identity.node_id)));
	if (node->identity.removed)
		return;
	node->identity.removed = true;
	memset(&error, 0, sizeof(error));
	if (!pgraft_node_save_identity(node, &error))
		pgraft_report(LOG, &error); /* the others report it again after a
									 * start */
}

/*
 * False: the disk does not answer, and a thread that waits for it keeps the
 * storage open until this process ends.  Nothing is lost by ending meanwhile:
 * what is unfinished was acknowledged to nobody.
 */
bool
pgraft_node_close(PgraftNode *node)
{
	bool		whole = true;

	if (node->flush != NULL)
		whole = pgraft_flush_stop(node->flush, STOP_TIMEOUT_MS);
	if (!whole)
		ereport(LOG,
				(errmsg("pgraft leaves a write of its log unfinished because the disk does not answer"),
				 errdetail("No client was told that this write was done.")));
	node->disk_stalled |= !whole;
	pgraft_mark_file_close(node);
	pgraft_outbox_close(node);
	memset(&node->marks, 0, sizeof(node->marks));
	node->flush = NULL;
	node->disk_full = false;
	node->disk_stalled = false;
	pgraft_rebuild_cancel(node);
	pgraft_state_save_cancel();
	node->saving = false;
	node->snapshot_cancelled = false;
	node->snapshot = NULL;		/* the threads' end has dropped it */
	node->snapshot_job = NULL;
	if (node->raft != NULL)
		raft_destroy(node->raft);
	node->raft = NULL;
	if (node->storage != NULL && whole)
		pgraft_storage_close(node->storage);
	node->storage = NULL;
	node->n_inflight = 0;
	pgraft_held_clear(&node->held);
	node->installing = false;
	node->hint_dirty = false;
	return whole;
}

void
pgraft_node_end(PgraftNode *node)
{
	if (node->net != NULL)
		pgraft_net_destroy(node->net);
	node->net = NULL;
	(void) pgraft_node_close(node);
}

/* The log could not be opened: the member counts as failed, but tries again. */
void
pgraft_node_open_later(PgraftNode *node, const PgraftError *error)
{
	if (node->open_again_at == 0)
	{
		pgraft_report(LOG, error);
		ereport(LOG,
				(errcode(ERRCODE_DISK_FULL),
				 errmsg("pgraft member %u cannot open its log without free disk space",
						node->identity.node_id),
				 errhint("Free some space in the file system of \"%s\".  The member tries again every second.",
						 node->directory)));
	}
	node->state = PGRAFT_WORKER_FAILED;
	strlcpy(node->failure, error->message, sizeof(node->failure));
	node->open_again_at = node->now + PGRAFT_OPEN_RETRY_MS;
}

/*
 * The log of a new member could not be made or not be opened.  Without an identity on
 * disk the member is as blank as before.  The leader invites it again at each new
 * connection, or a user calls pgraft_init() again.  With an identity it is a member whose
 * log needs space to be opened.
 */
void
pgraft_node_join_later(PgraftNode *node, const PgraftError *error)
{
	PgraftIdentity identity;
	PgraftError ignored;

	memset(&ignored, 0, sizeof(ignored));
	if (pgraft_storage_read_identity(&node->io, node->directory, &identity,
									 &ignored) == PGRAFT_OK)
	{
		node->identity = identity;
		pgraft_node_open_later(node, error);
		return;
	}
	memset(&node->identity, 0, sizeof(node->identity));
	if (!node->join_full)
	{
		pgraft_report(LOG, error);
		ereport(LOG,
				(errcode(ERRCODE_DISK_FULL),
				 errmsg("pgraft member %d cannot join without free disk space", pgraft_node_id),
				 errhint("Free some space in the file system of \"%s\".  The member joins when the leader invites it again.",
						 node->directory)));
	}
	node->join_full = true;
	node->state = PGRAFT_WORKER_BLANK;
	strlcpy(node->failure, error->message, sizeof(node->failure));
}
