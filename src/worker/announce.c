/*-------------------------------------------------------------------------
 *
 * announce.c
 *	  What a member announces to every other in the first request on each connection.
 *
 * The request's argument is the capacity of the sender's store (store_quota.c).  Its data
 * is:
 *
 *		 0	4	the highest format version that the sender can read (format_version.c)
 *		 4		its release, as text
 *			1	NUL
 *			4	its election timeout in milliseconds, which limits leases
 *			4	the limit of its store in MB, and
 *			4	its default for that limit, as in PgraftIdentity.store_size
 *				address hints (src/net/hint.c), each a host name and an address with their NULs
 *			1	NUL, which ends the hints
 *			8	the length of its streak in milliseconds (src/policy/streak.c)
 *
 * Release 1.6 ends before the streak, and exchanges no marks (marks.h).  A newer sender may add more data.
 * The request is sent again after a reload, and when the streak changes.  It has no answer.
 *
 * A member that joins takes the limit of the first member that it hears, normally the
 * leader, as its own default (src/shared/store_size.c).
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/announce.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/bytes.h"
#include "pgraft/kv_store.h"
#include "pgraft/question.h"
#include "pgraft/settings.h"
#include "pgraft/store_size.h"

#include "internal.h"

#define DATA_BYTES (4 + PGRAFT_RELEASE_SIZE + 12 + PGRAFT_HINTS_BYTES + 1 + 8)

static size_t encode(const PgraftNode *node, raft_id peer, unsigned char *buffer);
static size_t measure_hints(const char *hints, size_t length);
static void read_release(PgraftPeerContact *contact, const PgraftWireRequest *request);
static void inherit_store_size(PgraftNode *node, uint32 limit, uint32 by_default);

void
pgraft_announce(PgraftNode *node, raft_id peer)
{
	PgraftWireRequest request;
	unsigned char buffer[128 + DATA_BYTES];
	unsigned char readable[DATA_BYTES];

	memset(&request, 0, sizeof(request));
	request.request = PGRAFT_NO_QUESTION;
	request.kind = PGRAFT_REQUEST_STORE_QUOTA;
	request.argument = pgraft_kv_store_capacity();
	request.length = encode(node, peer, readable);
	request.data = readable;
	Assert(pgraft_wire_request_bytes(&request) <= sizeof(buffer));
	pgraft_wire_encode_request(buffer, &request);
	(void) pgraft_net_send_frame(node->net, peer, PGRAFT_FRAME_REQUEST, buffer,
								 pgraft_wire_request_bytes(&request));
}

void
pgraft_announce_to_all(PgraftNode *node)
{
	int			i;

	for (i = 0; i < node->n_contacts; i++)
	{
		if (node->contacts[i].up && node->raft != NULL)
			pgraft_announce(node, node->contacts[i].id);
	}
}

/* Writes the announcement's data, and returns its length. */
static size_t
encode(const PgraftNode *node, raft_id peer, unsigned char *buffer)
{
	unsigned char *rest = buffer + 4 + sizeof(PGRAFT_VERSION);
	size_t		hints = pgraft_net_write_hints(node->net, peer, (char *) rest + 12);
	int			held = Max(pgraft_cluster_format_version(), PGRAFT_MIN_FORMAT_VERSION);

	pgraft_put_u32(buffer, (uint32) (pgraft_hold_format_version ? held : pgraft_readable_format_version));
	memcpy(buffer + 4, PGRAFT_VERSION, sizeof(PGRAFT_VERSION));
	pgraft_put_u32(rest, (uint32) pgraft_election_timeout);
	pgraft_put_u32(rest + 4, (uint32) pgraft_store_size());
	pgraft_put_u32(rest + 8, node->identity.store_size);
	rest[12 + hints] = '\0';
	pgraft_put_u64(rest + 12 + hints + 1,
				   (uint64) pgraft_streak_length(&node->streak, pgraft_boottime_us() / 1000));
	return 4 + sizeof(PGRAFT_VERSION) + 12 + hints + 1 + 8;
}

/* Returns the length of the hints before the empty string that ends them, or 0 if there is none. */
static size_t
measure_hints(const char *hints, size_t length)
{
	size_t		at = 0;

	while (at < length && hints[at] != '\0')
		at += strnlen(hints + at, length - at) + 1;
	return at < length ? at : 0;
}

void
pgraft_announce_received(PgraftNode *node, raft_id peer, const PgraftWireRequest *request)
{
	PgraftPeerContact *contact = pgraft_contact(node, peer);
	const unsigned char *end = request->length < 4 ? NULL :
		memchr(request->data + 4, '\0', request->length - 4);
	ptrdiff_t	rest = end != NULL ? request->data + request->length - (end + 1) : 0;
	size_t		hints = rest > 12 ?
		measure_hints((const char *) end + 13, Min(rest - 12, PGRAFT_HINTS_BYTES + 1)) : 0;

	read_release(contact, request);
	pgraft_release_announced(node, peer);
	if (!pgraft_release_fits(node, peer) || rest < 12)
		return;
	contact->election_timeout = pgraft_get_u32(end + 1);
	inherit_store_size(node, pgraft_get_u32(end + 5), pgraft_get_u32(end + 9));
	if (rest > 12)
		pgraft_net_take_hints(node->net, peer, (const char *) end + 13, hints);
	if (rest < 21 + (ptrdiff_t) hints)
		pgraft_marks_forget(&node->marks, node->raft, peer);
	else if (pgraft_streak_hear(&node->streak, pgraft_boottime_us() / 1000,
								(int64) pgraft_get_u64(end + 14 + hints)))
		pgraft_announce_to_all(node);
}

/* Stores the format version and the release of an announcement, if it has them. */
static void
read_release(PgraftPeerContact *contact, const PgraftWireRequest *request)
{
	if (request->length < 4)
		return;
	contact->format_version = (int) Min(pgraft_get_u32(request->data), PG_INT16_MAX);
	memset(contact->release, 0, sizeof(contact->release));
	memcpy(contact->release, request->data + 4,
		   Min(request->length - 4, sizeof(contact->release) - 1));

	/* it will be shown to people */
	for (char *c = contact->release; *c != '\0'; c++)
	{
		if (*c <= ' ' || *c > '~')
			*c = '?';
	}
}

/*
 * Another member has said its limit and its default.  A newcomer with a setting of its own takes
 * the default, so that all members agree when the setting is removed everywhere.
 */
static void
inherit_store_size(PgraftNode *node, uint32 limit, uint32 by_default)
{
	uint32		size = pgraft_store_size_is_set() ? by_default : limit;
	PgraftError error;

	if (node->identity.store_size != PGRAFT_STORE_SIZE_UNKNOWN || by_default == PGRAFT_STORE_SIZE_UNKNOWN)
		return;
	if (size == PGRAFT_STORE_SIZE_FORMER)
		size = (uint32) pgraft_default_store_size(size);
	node->identity.store_size = size;
	pgraft_use_store_size(size);
	memset(&error, 0, sizeof(error));
	if (!pgraft_node_save_identity(node, &error))
		pgraft_report(LOG, &error); /* the others say it again after a start */
	pgraft_announce_to_all(node);
}

void
pgraft_announce_on_handshake(PgraftNode *node, raft_id peer, raft_u64 process)
{
	PgraftPeerContact *contact = pgraft_contact(node, peer);

	if (contact->process == process)
		return;
	contact->process = process;
	contact->format_version = 0;
	contact->release[0] = '\0';
	contact->release_state = PGRAFT_RELEASE_UNKNOWN;
}
