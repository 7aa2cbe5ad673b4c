/*-------------------------------------------------------------------------
 *
 * contact.c
 *	  When each member, or a member of a foreign cluster, was last heard.
 *
 * Event loop only.  Nothing here survives the process.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/contact.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/takeover.h"

#include "internal.h"

#define RETURN_MS 20000			/* from a member's first contact with a
								 * takeover until it has joined */

PgraftPeerContact *
pgraft_contact(PgraftNode *node, raft_id id)
{
	PgraftPeerContact *contact;
	int			i;

	for (i = 0; i < node->n_contacts; i++)
		if (node->contacts[i].id == id)
			return &node->contacts[i];

	/*
	 * when the table is full, an entry of a former member that is not
	 * connected goes
	 */
	if (node->n_contacts == (int) lengthof(node->contacts))
	{
		for (i = 0; i < node->n_contacts; i++)
			if (!node->contacts[i].up && !pgraft_is_member(node, node->contacts[i].id))
				break;
		if (i == node->n_contacts)
			i = 0;
		contact = &node->contacts[i];
	}
	else
		contact = &node->contacts[node->n_contacts++];
	memset(contact, 0, sizeof(*contact));
	contact->id = id;
	return contact;
}

bool
pgraft_is_member(const PgraftNode *node, raft_id id)
{
	return node->raft != NULL &&
		raft_config_find(raft_get_config(node->raft), id) != NULL;
}

void
pgraft_record_foreign_cluster(void)
{
	if (pgraft_ha_mode)
		pg_atomic_write_u64(&pgraft_ha_shared->foreign_cluster_heard, (uint64) pgraft_monotonic_ms());
}

/* An old site that has removed this member never stops, so the exception has a time limit. */
void
pgraft_record_foreign_peer(PgraftNode *node, raft_id peer, raft_u64 cluster_uid)
{
	if (pgraft_is_member(node, peer) && pgraft_takeover_wins(node->identity.cluster_uid, cluster_uid))
	{
		PgraftPeerContact *contact = pgraft_contact(node, peer);

		if (contact->replaced_since <= contact->up_since)
			contact->replaced_since = node->now;
		if (node->now - contact->replaced_since < RETURN_MS)
			return;
	}
	pgraft_record_foreign_cluster();
}
