/*-------------------------------------------------------------------------
 *
 * self.c
 *	  Describes this member to the network layer and to the admission rules.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/self.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/settings.h"
#include "pgraft/takeover.h"

#include "internal.h"

void
pgraft_self_fill(const PgraftNode *node, PgraftNetSelf *self)
{
	memset(self, 0, sizeof(*self));
	self->node_id = (raft_id) pgraft_node_id;
	self->incarnation = node->storage != NULL ? node->identity.incarnation : 0;
	self->cluster_uid = node->storage != NULL ? node->identity.cluster_uid : 0;
	self->has_taken_over = pgraft_is_takeover(self->cluster_uid);
	self->never_yields = !node->is_provisional;
	self->process = node->boot_session;
	strlcpy(self->cluster_id, pgraft_cluster_id, sizeof(self->cluster_id));
	pgraft_own_name(self->name);
	strlcpy(self->address, pgraft_address, sizeof(self->address));
	self->port = (unsigned) pgraft_port;
}

PgraftAdmission
pgraft_self_admission(PgraftNode *node)
{
	PgraftAdmission own = {
		.raft = node->raft,
		.cluster_id = pgraft_cluster_id,
		.cluster_uid = node->identity.cluster_uid,
		.id = (raft_id) pgraft_node_id,
		.incarnation = node->identity.incarnation,
		.failure = node->state == PGRAFT_WORKER_FAILED ? node->failure : NULL,
		.removed = node->state == PGRAFT_WORKER_REMOVED,
		.successor = node->identity.successor,
		.has_data = (node->lost || node->lost_cluster != 0) && pgraft_ha_mode,
		.data_cluster = node->lost_cluster,
		.now = node->now,
		.election_timeout = (raft_time) pgraft_election_timeout,
		.newcomers = {node->newcomers, &node->n_newcomers},
		.advertised = {node->advertised, &node->n_advertised},
		.announced = &node->announced
	};

	return own;
}

void
pgraft_self_changed(PgraftNode *node)
{
	PgraftAdmission own = pgraft_self_admission(node);
	PgraftNetSelf self;

	pgraft_admission_restore_inviter(&own, &node->identity.inviter);
	if (node->net == NULL)
		return;
	pgraft_self_fill(node, &self);
	pgraft_net_set_self(node->net, &self);
	node->peers_changed = true;
}
