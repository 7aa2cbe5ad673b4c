/*-------------------------------------------------------------------------
 *
 * join.c
 *	  A blank server becomes a member: of a cluster that it makes, or of one that invites it.
 *
 * And the way back, when its membership has ended.  Event loop only.
 *
 * What survives a crash at any point: pgraft_storage_create() makes identity and first
 * entries durable in one step, so a crash leaves either a blank directory or a whole
 * member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/join.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/command.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/store_size.h"

#include "internal.h"

static bool wait_for_space(PgraftNode *node, const PgraftError *error);
static struct raft_entry first_entry(raft_index index, int kind, uint64 number);

static bool
wait_for_space(PgraftNode *node, const PgraftError *error)
{
	(void) pgraft_node_close(node);
	pgraft_node_join_later(node, error);
	return false;
}

/* Returns one of the entries that set the format version and the revision before any client can write. */
static struct raft_entry
first_entry(raft_index index, int kind, uint64 number)
{
	PgraftCommand command = {.kind = kind, .expected = number};
	struct raft_entry entry = {.index = index, .term = 1, .type = RAFT_ENTRY_NORMAL};
	StringInfoData buffer;

	initStringInfo(&buffer);
	pgraft_command_encode(&buffer, &command);
	entry.data = (unsigned char *) buffer.data;
	entry.length = (size_t) buffer.len;
	return entry;
}

bool
pgraft_node_bootstrap(PgraftNode *node, PgraftError *error)
{
	struct raft_config *config = palloc0(sizeof(struct raft_config));
	unsigned char *payload = palloc(RAFT_CONFIG_MAX_BYTES);
	struct raft_entry entries[3];
	struct raft_hard_state hard_state;
	PgraftIdentity identity;

	if (!pgraft_initial_config(config, error))
		return false;

	memset(entries, 0, sizeof(entries));
	entries[0].index = 1;
	entries[0].term = 1;
	entries[0].type = RAFT_ENTRY_CONFIG;
	entries[0].data = payload;
	entries[0].length = raft_config_encode(config, payload, RAFT_CONFIG_MAX_BYTES);
	entries[1] = first_entry(2, PGRAFT_COMMAND_FORMAT_VERSION, PGRAFT_MIN_FORMAT_VERSION);
	entries[2] = first_entry(3, PGRAFT_COMMAND_KV_RAISE, pgraft_first_revision());
	memset(&hard_state, 0, sizeof(hard_state));
	hard_state.term = 1;

	memset(&identity, 0, sizeof(identity));
	identity.cluster_uid = pgraft_random_u64();
	identity.node_id = (raft_id) pgraft_node_id;
	identity.incarnation = 1;
	identity.store_size = (uint32) pgraft_default_store_size(PGRAFT_STORE_SIZE_UNKNOWN);
	identity.member_uid = pgraft_random_u64();
	strlcpy(identity.cluster_id, pgraft_cluster_id, sizeof(identity.cluster_id));
	if (pgraft_storage_create(&node->io, node->directory, &node->storage_options, &identity,
							  &hard_state, entries, lengthof(entries), error) != PGRAFT_OK)
		return error->code == PGRAFT_ERR_NO_SPACE ? wait_for_space(node, error) : false;
	node->identity = identity;
	if (!pgraft_node_open(node, error))
	{
		if (error->code == PGRAFT_ERR_NO_SPACE)
			return wait_for_space(node, error);

		/* the state exists on disk, so this member is no longer blank */
		pgraft_node_fail(node, error, "its new state cannot be used");
		return false;
	}
	ereport(LOG,
			(errmsg("pgraft created cluster \"%s\" with %d initial members",
					pgraft_cluster_id, config->n_members)));
	pfree(config);
	pfree(payload);
	pgraft_self_changed(node);
	return true;
}

bool
pgraft_node_adopt(PgraftNode *node, raft_u64 cluster_uid, raft_u64 incarnation,
				  const struct raft_member *inviter, PgraftError *error)
{
	PgraftIdentity identity;
	struct raft_hard_state hard_state;

	memset(&hard_state, 0, sizeof(hard_state));
	memset(&identity, 0, sizeof(identity));
	identity.cluster_uid = cluster_uid;
	identity.node_id = (raft_id) pgraft_node_id;
	identity.incarnation = incarnation;
	identity.inviter = *inviter;
	identity.store_size = PGRAFT_STORE_SIZE_UNKNOWN;
	identity.member_uid = pgraft_random_u64();
	strlcpy(identity.cluster_id, pgraft_cluster_id, sizeof(identity.cluster_id));
	if (pgraft_storage_create(&node->io, node->directory, &node->storage_options, &identity,
							  &hard_state, NULL, 0, error) != PGRAFT_OK)
		return error->code == PGRAFT_ERR_NO_SPACE ? wait_for_space(node, error) : false;
	node->identity = identity;
	if (!pgraft_node_open(node, error))
		return error->code == PGRAFT_ERR_NO_SPACE ? wait_for_space(node, error) : false;
	ereport(LOG,
			(errmsg("pgraft member %d joined cluster \"%s\" as incarnation %lu",
					pgraft_node_id, pgraft_cluster_id, incarnation)));
	pgraft_self_changed(node);
	return true;
}

bool
pgraft_node_retire(PgraftNode *node, PgraftError *error)
{
	char		aside[MAXPGPATH];

	/* an incarnation can come twice, if its log entry was never committed */
	snprintf(aside, sizeof(aside), "%s.removed-%lu-%016lx", node->directory,
			 node->identity.incarnation, node->identity.member_uid);
	if (!pgraft_node_close(node))
	{
		pgraft_error(error, PGRAFT_ERR_IO,
					 "directory \"%s\" cannot be replaced while its disk does not answer",
					 node->directory);
		pgraft_error_hint(error, "Restart the server when the disk answers again.");
		return false;
	}
	pgraft_outbox_forget();
	memset(&node->identity, 0, sizeof(node->identity));
	node->state = PGRAFT_WORKER_BLANK;
	if (pgraft_storage_set_aside(&node->io, node->directory, aside, sizeof(aside),
								 error) != PGRAFT_OK)
		return false;
	ereport(LOG,
			(errmsg("pgraft moved the state of its ended membership to \"%s\"", aside)));
	return true;
}
