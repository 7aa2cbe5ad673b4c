/*-------------------------------------------------------------------------
 *
 * send.c
 *	  Queues the host's messages and frames on outgoing connections, and writes them.
 *
 * A frame is dropped if its peer has no usable connection, or if the connection's queue is
 * full.  Raft tolerates that, and requests are repeated.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/send.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "net_internal.h"

static PgraftBuffer *send_buffer(PgraftPeer *peer, PgraftConn *conn, size_t length);
static unsigned char *begin_send(PgraftConn *conn, PgraftBuffer *buffer, size_t length);
static void finish_send(PgraftConn *conn, PgraftBuffer *buffer, PgraftFrameType type,
						size_t length);

int
pgraft_net_send_message(PgraftNet *net, const struct raft_message *message)
{
	PgraftPeer *peer = pgraft_peer_find(net, message->to);
	PgraftBuffer *buffer;
	PgraftConn *conn;
	unsigned char *payload;
	size_t		length;

	if (peer == NULL)
		return 0;

	/*
	 * the receiver would take it for a violation: it is for another
	 * membership
	 */
	if (message->to_incarnation != peer->config.incarnation ||
		message->from_incarnation != net->self.incarnation || message->from != net->self.node_id)
	{
		peer->stats.dropped++;
		return 0;
	}
	conn = message->type == RAFT_MSG_SNAPSHOT ? pgraft_peer_bulk(peer) : peer->main;
	length = pgraft_wire_message_bytes(message);
	buffer = send_buffer(peer, conn, length);
	if (buffer == NULL)
		return 0;
	payload = begin_send(conn, buffer, length);
	if (payload == NULL)
		return 0;
	pgraft_wire_encode_message(payload, message);
	finish_send(conn, buffer, PGRAFT_FRAME_RAFT, length);
	return 1;
}

int
pgraft_net_send_frame(PgraftNet *net, raft_id id, PgraftFrameType type,
					  const unsigned char *payload, size_t length)
{
	PgraftPeer *peer = pgraft_peer_find(net, id);
	PgraftBuffer *buffer;
	unsigned char *at;

	if (peer == NULL)
		return 0;
	buffer = send_buffer(peer, peer->main, length);
	if (buffer == NULL)
		return 0;
	at = begin_send(peer->main, buffer, length);
	if (at == NULL)
		return 0;
	if (length > 0)
		memcpy(at, payload, length);
	finish_send(peer->main, buffer, type, length);
	return 1;
}

/*
 * Where a frame goes: NULL when there is no usable connection or no space.
 * Chunks may wait for their connection, everything else may not.
 */
static PgraftBuffer *
send_buffer(PgraftPeer *peer, PgraftConn *conn, size_t length)
{
	const PgraftNetOptions *options = &peer->net->options;
	PgraftBuffer *buffer;
	size_t		queued;

	if (conn == NULL || conn->broken)
		return NULL;
	if (conn->state == CONN_OPEN)
		buffer = &conn->out;
	else if (conn->kind == CONN_BULK)
		buffer = &conn->held;
	else
		return NULL;

	/* one frame always fits into an empty queue */
	queued = pgraft_buffer_length(buffer);
	if (length > options->max_frame_bytes ||
		(queued > 0 &&
		 queued + PGRAFT_FRAME_HEADER_BYTES + length > options->max_queue_bytes))
	{
		peer->stats.dropped++;
		return NULL;
	}
	return buffer;
}

static unsigned char *
begin_send(PgraftConn *conn, PgraftBuffer *buffer, size_t length)
{
	unsigned char *payload = pgraft_frame_begin(buffer, length);

	if (payload == NULL)
		conn->peer->stats.dropped++;
	return payload;
}

static void
finish_send(PgraftConn *conn, PgraftBuffer *buffer, PgraftFrameType type, size_t length)
{
	PgraftFrameHeader header;

	pgraft_conn_fill_header(conn, type, length, &header);
	pgraft_frame_finish(conn, buffer, &header);
	conn->peer->stats.messages_sent++;
	conn->used_at = conn->net->now;
	if (buffer == &conn->out && !conn->write_blocked &&
		pgraft_buffer_length(buffer) >= WRITE_EARLY_BYTES)
		(void) pgraft_conn_write(conn);
}

void
pgraft_net_flush(PgraftNet *net)
{
	PgraftConn *conn;

	for (conn = net->conns; conn != NULL; conn = conn->next)
		if ((conn->state == CONN_OPEN || conn->state == CONN_HELLO) &&
			!conn->write_blocked && pgraft_buffer_length(&conn->out) > 0)
			(void) pgraft_conn_write(conn);
}
