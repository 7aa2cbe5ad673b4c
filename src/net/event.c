/*-------------------------------------------------------------------------
 *
 * event.c
 *	  The state machine of one connection: reacts to its socket's events and to its
 *	  deadlines.
 *
 *	dialed, main or bulk	CONNECTING -> [TLS_HANDSHAKE] -> HELLO -> OPEN
 *	dialed, probe			CONNECTING
 *	accepted				[SNIFFING -> TLS_HANDSHAKE] -> HELLO -> OPEN
 *	accepted and refused	CLOSING: a refusal is written, received data is ignored
 *	all						DEAD, freed by pgraft_conn_reap()
 *
 * States in brackets exist only with TLS.  peer.c handles the HELLO exchange of dialed
 * connections, and listener.c that of accepted ones.  This file calls the host's callbacks,
 * so every function must expect that its connection is DEAD after a callback.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/event.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>

#include "net_internal.h"

#define CLAIMANT_MS 10000		/* for which a caller from another cluster is
								 * heard */

#define REPLY_MAX_BYTES 64		/* what comes back on a dialed connection */

static void finish_connect(PgraftConn *conn);
static bool connected_to_itself(int fd);
static void continue_handshake(PgraftConn *conn);
static void read_frames(PgraftConn *conn);
static void dispatch(PgraftConn *conn, const PgraftFrameHeader *header,
					 const unsigned char *payload);
static bool header_fits(const PgraftConn *conn, const PgraftFrameHeader *header);
static void received_on_dialed(PgraftConn *conn, PgraftNetPeerStats *stats,
							   const PgraftFrameHeader *header, const unsigned char *payload);
static void received_on_accepted(PgraftConn *conn, const PgraftFrameHeader *header,
								 const unsigned char *payload);
static raft_time silence_limit(const PgraftNet *net);

void
pgraft_conn_handle(PgraftConn *conn, uint32 events)
{
	if (conn->broken && conn->state != CONN_DEAD)
	{
		pgraft_conn_end(conn, END_CLOSED, "%s", conn->reason);
		return;
	}
	if (events != 0)
	{
		conn->write_blocked = false;
		conn->write_wants_read = false;
		conn->read_wants_write = false;
	}
	if (conn->state == CONN_CONNECTING)
		finish_connect(conn);
	if (conn->state == CONN_SNIFFING)
		pgraft_listener_sniff(conn);
	if (conn->state == CONN_TLS_HANDSHAKE)
		continue_handshake(conn);
	if (conn->state == CONN_CLOSING)
		pgraft_conn_continue_closing(conn);
	else if (conn->state == CONN_HELLO || conn->state == CONN_OPEN)
	{
		if (pgraft_buffer_length(&conn->out) > 0)
			(void) pgraft_conn_write(conn);
		read_frames(conn);
	}
	pgraft_conn_update_interest(conn);
}

static void
finish_connect(PgraftConn *conn)
{
	int			error = 0;
	socklen_t	size = sizeof(error);

	if (getsockopt(conn->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
		error = errno;

	/* a port of our own range that nobody listens on may be given to us */
	if (error == 0 && connected_to_itself(conn->fd))
		error = ECONNREFUSED;
	if (error == 0 && conn->kind == CONN_PROBE)
		pgraft_conn_end(conn, END_QUIET, "alive");
	else if (error == 0)
	{
		conn->deadline = conn->opened_at + conn->net->options.handshake_timeout_ms;
		pgraft_net_due(conn->net, conn->deadline);
		if (conn->net->tls == NULL)
		{
			if (pgraft_conn_check_owner(conn, &conn->address))
				pgraft_peer_secured(conn);
		}
		else if (pgraft_tls_start(conn, false))
			conn->state = CONN_TLS_HANDSHAKE;
		else
			pgraft_conn_end(conn, END_MEMORY, "out of memory");
	}
	else
		pgraft_conn_end(conn, error == ECONNREFUSED ? END_REFUSED : END_NETWORK,
						"%s", strerror(error));
}

static bool
connected_to_itself(int fd)
{
	struct sockaddr_storage own;
	struct sockaddr_storage other;
	socklen_t	own_size = sizeof(own);
	socklen_t	other_size = sizeof(other);

	memset(&own, 0, sizeof(own));
	memset(&other, 0, sizeof(other));
	return getsockname(fd, (struct sockaddr *) &own, &own_size) == 0 &&
		getpeername(fd, (struct sockaddr *) &other, &other_size) == 0 &&
		own_size == other_size && memcmp(&own, &other, own_size) == 0;
}

static void
continue_handshake(PgraftConn *conn)
{
	switch (pgraft_tls_handshake(conn))
	{
		case IO_DONE:
			conn->tls_established = true;
			if (conn->kind == CONN_ACCEPTED)
				conn->state = CONN_HELLO;
			else
				pgraft_peer_secured(conn);
			break;
		case IO_WAIT:
			break;
		case IO_CLOSED:
			pgraft_conn_end(conn, END_CLOSED, "connection closed during the TLS handshake");
			break;
		case IO_FAILED:
			pgraft_conn_end(conn, END_TLS, "%s", conn->reason);
			break;
	}
}

static void
read_frames(PgraftConn *conn)
{
	size_t		n_bytes = 0;
	int			n_frames = 0;
	bool		drained = false;

	while (conn->state == CONN_HELLO || conn->state == CONN_OPEN)
	{
		PgraftFrameHeader header;
		const unsigned char *payload;
		PgraftEnd	why;
		size_t		n_read;
		size_t		limit = REPLY_MAX_BYTES;

		if (conn->state == CONN_HELLO)
			limit = PGRAFT_HELLO_MAX_BYTES;
		else if (conn->kind == CONN_ACCEPTED)
			limit = conn->net->options.max_frame_bytes;
		switch (pgraft_conn_next_frame(conn, limit, &header, &payload, &why))
		{
			case FRAME_COMPLETE:
				dispatch(conn, &header, payload);
				if (++n_frames < FRAME_BUDGET)
					continue;
				pgraft_conn_mark_ready(conn);
				return;
			case FRAME_BROKEN:
				pgraft_conn_end(conn, why, "%s", conn->reason);
				return;
			case FRAME_PARTIAL:
				break;
		}
		if (drained)
			return;
		if (n_bytes >= READ_BUDGET_BYTES)
		{
			pgraft_conn_mark_ready(conn);
			return;
		}
		switch (pgraft_conn_fill(conn, &n_read))
		{
			case IO_DONE:
				n_bytes += n_read;
				conn->received_at = conn->net->now;

				/* after a short read, epoll reports whatever else arrives */
				drained = conn->in.end < conn->in.capacity &&
					(conn->ssl == NULL || (n_read < SSL3_RT_MAX_PLAIN_LENGTH && !SSL_has_pending(conn->ssl)));
				break;
			case IO_WAIT:
				return;
			case IO_CLOSED:
				pgraft_conn_end(conn, END_CLOSED, "%s", conn->state == CONN_HELLO ?
								"connection closed before the handshake was answered" :
								"connection closed by the other side");
				return;
			case IO_FAILED:
				pgraft_conn_end(conn, END_NETWORK, "%s", conn->reason);
				return;
		}
	}
}

static void
dispatch(PgraftConn *conn, const PgraftFrameHeader *header, const unsigned char *payload)
{
	PgraftPeer *peer;

	if (conn->state == CONN_HELLO)
	{
		if (conn->kind == CONN_ACCEPTED && header->type == PGRAFT_FRAME_HELLO)
			pgraft_listener_hello(conn, header, payload);
		else if (conn->kind != CONN_ACCEPTED && header->type == PGRAFT_FRAME_HELLO_REPLY)
			pgraft_peer_hello_reply(conn, header, payload);
		else
			pgraft_conn_end(conn, END_PROTOCOL, "frame of type %d before the handshake",
							header->type);
		return;
	}
	if (!header_fits(conn, header))
	{
		pgraft_conn_end(conn, END_PROTOCOL, "identity in a frame differs from the handshake");
		return;
	}
	peer = conn->peer != NULL ? conn->peer : pgraft_peer_find(conn->net, conn->id);
	if (peer != NULL)
		peer->stats.bytes_received += PGRAFT_FRAME_HEADER_BYTES + header->length;
	if (conn->peer == NULL)
		received_on_accepted(conn, header, payload);
	else
		received_on_dialed(conn, &conn->peer->stats, header, payload);
}

static bool
header_fits(const PgraftConn *conn, const PgraftFrameHeader *header)
{
	return header->cluster_uid == conn->cluster_uid &&
		header->from == conn->id && header->from_incarnation == conn->incarnation &&
		header->to == conn->to && header->to_incarnation == conn->to_incarnation;
}

static void
received_on_dialed(PgraftConn *conn, PgraftNetPeerStats *stats,
				   const PgraftFrameHeader *header, const unsigned char *payload)
{
	long		rtt;

	if (header->type != PGRAFT_FRAME_PONG || header->length != PING_BYTES ||
		!conn->ping_outstanding || memcmp(payload, &conn->ping_token, PING_BYTES) != 0)
	{
		pgraft_conn_end(conn, END_PROTOCOL, "unexpected frame of type %d on a dialed connection",
						header->type);
		return;
	}
	conn->ping_outstanding = false;
	conn->answered_us = conn->ping_sent_us;
	pgraft_net_due(conn->net, conn->ping_at);
	rtt = (long) (pgraft_net_clock_us() - conn->ping_sent_us);
	stats->rtt_us = stats->rtt_us < 0 ? rtt : (7 * stats->rtt_us + rtt) / 8;
	pgraft_duplicate_answered(conn->peer, conn);
}

static void
received_on_accepted(PgraftConn *conn, const PgraftFrameHeader *header,
					 const unsigned char *payload)
{
	PgraftNet  *net = conn->net;
	PgraftPeer *peer;

	if (conn->claimant[0] != '\0' && net->now >= conn->opened_at + CLAIMANT_MS)
	{
		pgraft_conn_end(conn, END_QUIET, "it belongs to another cluster");
		return;
	}
	if (conn->claimant[0] != '\0' && header->type != PGRAFT_FRAME_PING)
	{
		net->callbacks.claimant_frame(net->callbacks.context, header, payload, conn->claimant);
		return;
	}
	switch (header->type)
	{
		case PGRAFT_FRAME_PING:
			if (header->length != PING_BYTES)
				break;
			pgraft_conn_hear_date(conn, payload);

			/* a peer that does not read its replies gets no more of them */
			if (pgraft_buffer_length(&conn->out) < INBOUND_QUEUE_BYTES)
				(void) pgraft_conn_send(conn, PGRAFT_FRAME_PONG, payload, header->length);
			return;
		case PGRAFT_FRAME_RAFT:
		case PGRAFT_FRAME_REQUEST:
		case PGRAFT_FRAME_REPLY:
			peer = pgraft_peer_find(net, conn->id);
			if (peer != NULL)
				peer->stats.messages_received++;
			if (net->callbacks.frame(net->callbacks.context, header, payload) == 0)
				return;
			break;
		default:
			break;
	}
	pgraft_conn_end(conn, END_PROTOCOL, "malformed or unexpected frame of type %d", header->type);
}

static raft_time
silence_limit(const PgraftNet *net)
{
	return Max(Max(3 * net->options.ping_interval_ms, MIN_DEAD_MS), net->options.least_silence_ms);
}

void
pgraft_conn_run_deadlines(PgraftConn *conn)
{
	PgraftNet  *net = conn->net;
	raft_time	due;

	if (conn->state == CONN_DEAD)
		return;
	if (conn->state != CONN_OPEN)
	{
		due = conn->deadline;
		if (net->now >= due)
			pgraft_conn_end(conn, END_TIMEOUT, "%s",
							conn->state == CONN_CONNECTING ? "connection timed out" :
							"the other side did not send its handshake in time");
	}
	else if (conn->kind == CONN_ACCEPTED)
	{
		raft_time	limit = Max(IDLE_INBOUND_MS, 2 * silence_limit(net));

		due = conn->received_at + limit;
		if (net->now >= due)
			pgraft_conn_end(conn, END_SILENT, "nothing received for %d s",
							(int) (limit / 1000));
	}
	else if (conn->ping_outstanding && net->now >= conn->ping_sent_at + silence_limit(net))
	{
		pgraft_conn_end(conn, END_SILENT, "the other side does not answer");
		return;
	}
	else if (conn->kind == CONN_BULK && net->now >= conn->used_at + IDLE_BULK_MS)
	{
		pgraft_conn_end(conn, END_QUIET, "idle");
		return;
	}
	else
	{
		if (!conn->ping_outstanding && net->now + PING_SLACK(net) >= conn->ping_at)
		{
			conn->ping_at = net->now + net->options.ping_interval_ms;
			pgraft_conn_send_ping(conn);
		}
		due = conn->ping_outstanding ? conn->ping_sent_at + silence_limit(net) : conn->ping_at;
	}
	if (conn->state != CONN_DEAD)
		pgraft_net_due(net, due);
}
