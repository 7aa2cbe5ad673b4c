/*-------------------------------------------------------------------------
 *
 * end.c
 *	  Ends a connection, and reports why.
 *
 * A dialed connection is passed to peer.c, which dials again.  The end of an accepted one is
 * logged, and may mean that the peer's process has died.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/end.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "net_internal.h"

static void note_orderly_close(const PgraftConn *conn);
static void accepted_ended(PgraftConn *conn, PgraftConnState state, PgraftEnd why,
						   const char *reason);

void
pgraft_conn_end(PgraftConn *conn, PgraftEnd why, const char *format,...)
{
	PgraftConnState state = conn->state;
	char		reason[REASON_SIZE];
	va_list		args;
	bool		linger;

	if (state == CONN_DEAD)
		return;
	va_start(args, format);
	vsnprintf(reason, sizeof(reason), format, args);
	va_end(args);

	if (why == END_CLOSED && state == CONN_OPEN)
		note_orderly_close(conn);
	if (conn->peer != NULL)
	{
		pgraft_peer_end_conn(conn, why, "%s", reason);
		return;
	}

	linger = conn->kind == CONN_ACCEPTED && conn->pending && state != CONN_CLOSING &&
		(why == END_HANDSHAKE || why == END_NAME || why == END_TLS) && !conn->broken;
	if (linger)
	{
		conn->state = CONN_CLOSING;
		conn->deadline = conn->net->now + CLOSING_MS;
		pgraft_net_due(conn->net, conn->deadline);
	}
	else
		pgraft_conn_close(conn);
	if (state != CONN_CLOSING)
		accepted_ended(conn, state, why, reason);
	if (linger && conn->state == CONN_CLOSING)
		pgraft_conn_continue_closing(conn);
}

/* Records that a peer has closed a connection itself.  After a reset, the socket has no peer address. */
static void
note_orderly_close(const PgraftConn *conn)
{
	PgraftPeer *peer = conn->peer != NULL ? conn->peer : pgraft_peer_find(conn->net, conn->id);
	struct sockaddr_storage address;
	socklen_t	length = sizeof(address);

	if (peer != NULL && getpeername(conn->fd, (struct sockaddr *) &address, &length) == 0)
		peer->has_closed = true;
}

/* Reports the end of an accepted connection.  `state` is the one that it had before. */
static void
accepted_ended(PgraftConn *conn, PgraftConnState state, PgraftEnd why,
			   const char *reason)
{
	PgraftNet  *net = conn->net;
	PgraftPeer *peer;

	if (why == END_QUIET)
		return;
	if (state != CONN_OPEN)
	{
		/* nothing said, nothing wanted: a port check or a probe */
		if (why == END_CLOSED &&
			(state == CONN_SNIFFING || state == CONN_HELLO) &&
			conn->ssl == NULL && pgraft_buffer_length(&conn->in) == 0)
			return;
		net->rejected++;
		pgraft_report_refusal(net, conn->remote, why, reason);
		return;
	}

	peer = conn->bulk ? NULL : pgraft_peer_find(net, conn->id);
	if (why == END_PROTOCOL || why == END_GARBAGE || why == END_UNEXPECTED_TLS)
	{
		char		text[REASON_SIZE];
		char		key[REMOTE_TEXT_SIZE];

		snprintf(key, sizeof(key), "member %u", conn->id);
		snprintf(text, sizeof(text), "member %u at %s violated the protocol: %.150s",
				 conn->id, conn->remote, reason);
		net->rejected++;
		pgraft_report_problem(net, key, why, text);
		if (peer != NULL)
			peer->stats.errors++;
	}
	pgraft_net_log(net, PGRAFT_NET_DEBUG, "connection of member %u from %s ended: %s",
				   conn->id, conn->remote, reason);
	if (peer != NULL)
		pgraft_peer_inbound_broke(peer);
}
