/*-------------------------------------------------------------------------
 *
 * first_release.c
 *	  Keeps this member apart from members of the first release.
 *
 * That release applies commands of the cluster document by other rules, so the two could choose
 * different primaries.  It also skips log entries that it cannot read.  Therefore no Raft message
 * passes in either direction, unless the cluster has neither a document nor a format version.  To each side
 * the other one is silent, as in a network partition.
 *
 * Later releases name themselves in the first request on each connection (announce.c), and do not
 * answer it.  The first release answers it, which identifies it.  It can be a member of a cluster
 * of format version 0, so there a process must have named itself before it is heard.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/first_release.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha.h"
#include "pgraft/state_machine.h"

#include "internal.h"

/* A process that neither names itself nor answers within this time is not of the first release. */
#define ANSWER_MS 3000

#define TROUBLE "member %u runs a release of pgraft that is too old for a rolling upgrade"
#define ADVICE "Stop all members, install this release of pgraft on each, and start them."

static bool needs_distance(const PgraftNode *node);

static bool
needs_distance(const PgraftNode *node)
{
	return pgraft_ha_mode || pgraft_ha_state_document()->n_members > 0 || node->identity.format_version > 0;
}

bool
pgraft_release_fits(PgraftNode *node, raft_id peer)
{
	const PgraftPeerContact *contact = pgraft_contact(node, peer);

	if (contact->release[0] != '\0' || !needs_distance(node))
		return true;
	if (contact->is_first_release)
		return false;
	return node->identity.format_version > 0 ||
		(contact->unnamed_since != 0 && node->now > contact->unnamed_since + ANSWER_MS);
}

bool
pgraft_release_admits(PgraftNode *node, const PgraftFrameHeader *header, const unsigned char *payload)
{
	PgraftPeerContact *contact = pgraft_contact(node, header->from);
	PgraftWireRequest request;
	PgraftWireReply reply;
	PgraftError error;

	if (contact->release[0] != '\0')
		return true;
	memset(&error, 0, sizeof(error));
	if (header->type == PGRAFT_FRAME_REQUEST &&
		pgraft_wire_decode_request(payload, header->length, &request, &error) == PGRAFT_OK &&
		request.kind == PGRAFT_REQUEST_STORE_QUOTA)
		return true;
	if (header->type == PGRAFT_FRAME_REPLY &&
		pgraft_wire_decode_reply(payload, header->length, &reply, &error) == PGRAFT_OK &&
		reply.request == PGRAFT_RELEASE_TOKEN)
		contact->is_first_release = true;
	if (contact->unnamed_since == 0)
		contact->unnamed_since = node->now;
	if (pgraft_release_fits(node, header->from))
		return true;

	/* an earlier answer is lost if the sender had no connection to us yet */
	if (!contact->is_first_release)
		pgraft_announce(node, header->from);
	else if (!contact->was_reported)
	{
		contact->was_reported = true;
		ereport(WARNING,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg(TROUBLE, header->from),
				 errdetail("This member does not work with that one until it is upgraded."),
				 errhint(ADVICE)));
	}
	return false;
}

void
pgraft_release_trouble(PgraftNode *node, char *text, size_t size)
{
	int			i;

	for (i = 0; i < node->n_contacts; i++)
	{
		if (node->contacts[i].was_reported && node->contacts[i].up)
			snprintf(text, size, TROUBLE ".  " ADVICE, node->contacts[i].id);
	}
}
