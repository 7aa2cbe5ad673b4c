/*-------------------------------------------------------------------------
 *
 * send.c
 *	  Encodes requests and replies, and sends them to other members.
 *
 * Event loop only.  One buffer serves all frames, because the network layer copies them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/send.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "internal.h"

static unsigned char *frame_buffer = NULL;
static size_t frame_buffer_size = 0;

unsigned char *
pgraft_send_buffer(size_t length)
{
	if (length > frame_buffer_size)
	{
		if (frame_buffer != NULL)
			pfree(frame_buffer);
		frame_buffer = NULL;
		frame_buffer_size = 0;
		frame_buffer = MemoryContextAlloc(TopMemoryContext, length + 1024);
		frame_buffer_size = length + 1024;
	}
	return frame_buffer;
}

bool
pgraft_send_wire_request(PgraftNode *node, raft_id peer, const PgraftWireRequest *request)
{
	size_t		bytes = pgraft_wire_request_bytes(request);
	unsigned char *buffer = pgraft_send_buffer(bytes);

	if (node->net == NULL || peer == 0 ||
		(request->kind != PGRAFT_REQUEST_MARKS &&
		 !pgraft_marks_may_send(&node->marks, node->raft, peer, NULL)))
		return false;
	pgraft_wire_encode_request(buffer, request);
	return pgraft_net_send_frame(node->net, peer, PGRAFT_FRAME_REQUEST, buffer, bytes);
}

bool
pgraft_send_request(PgraftNode *node, raft_id peer, int kind, uint64 token, const void *data, size_t length)
{
	PgraftWireRequest request = {.request = token, .kind = kind, .length = length, .data = data};

	return pgraft_send_wire_request(node, peer, &request);
}

void
pgraft_send_reply(PgraftNode *node, raft_id peer, raft_u64 request, PgraftResult result,
				  raft_index index, const char *detail)
{
	PgraftWireReply reply;
	size_t		length;
	unsigned char *buffer;

	if (node->net == NULL)
		return;
	memset(&reply, 0, sizeof(reply));
	reply.request = request;
	reply.result = result;
	reply.index = index;
	reply.data = (const unsigned char *) detail;
	reply.length = detail != NULL ? strlen(detail) : 0;
	length = pgraft_wire_reply_bytes(&reply);
	buffer = pgraft_send_buffer(length);
	pgraft_wire_encode_reply(buffer, &reply);

	/* lost replies are requested again */
	(void) pgraft_net_send_frame(node->net, peer, PGRAFT_FRAME_REPLY, buffer, length);
}
