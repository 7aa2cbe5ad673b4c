/*-------------------------------------------------------------------------
 *
 * conn.c
 *	  The connection object: creating, opening, closing and freeing it, and writing frames
 *	  to it.
 *
 * Nothing here calls the host or reports an end; event.c and end.c do that.
 * pgraft_conn_write() is also called outside of pgraft_net_poll(), so it only marks a failed
 * connection as broken.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/conn.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "pgraft/bytes.h"

#include "net_internal.h"

/* The parts of a ping's token (wire.c) */
#define PING_DATE (((raft_u64) 1 << 44) - 1)
#define PING_MARK ((raft_u64) 0xDA7ED << 44)

#define DISCARD_MAX_BYTES (256 * 1024)

/* ----------------------------------------------------------------
 * Life
 * ----------------------------------------------------------------
 */

PgraftConn *
pgraft_conn_new(PgraftNet *net, int fd, PgraftConnKind kind, PgraftPeer *peer, uint32 interest)
{
	PgraftConn *conn = calloc(1, sizeof(PgraftConn));
	struct epoll_event event;

	memset(&event, 0, sizeof(event));
	event.events = interest;
	event.data.ptr = conn;
	if (conn == NULL || epoll_ctl(net->epoll_fd, EPOLL_CTL_ADD, fd, &event) != 0)
	{
		free(conn);
		close(fd);
		return NULL;
	}
	conn->source = SOURCE_CONN;
	conn->net = net;
	conn->kind = kind;
	conn->fd = fd;
	conn->interest = interest;
	conn->peer = peer;
	conn->opened_at = net->now;
	conn->received_at = net->now;
	conn->used_at = net->now;
	conn->next = net->conns;
	net->conns = conn;
	return conn;
}

void
pgraft_conn_close(PgraftConn *conn)
{
	if (conn->state == CONN_DEAD)
		return;
	conn->state = CONN_DEAD;
	if (conn->pending)
	{
		conn->pending = false;
		conn->net->n_pending--;
	}
	if (conn->ssl != NULL)
	{
		if (conn->tls_established)
			(void) SSL_shutdown(conn->ssl);
		SSL_free(conn->ssl);
		conn->ssl = NULL;
	}
	(void) epoll_ctl(conn->net->epoll_fd, EPOLL_CTL_DEL, conn->fd, NULL);
	close(conn->fd);
	conn->fd = -1;
}

void
pgraft_conn_reap(PgraftNet *net)
{
	PgraftConn **link = &net->conns;

	while (*link != NULL)
	{
		PgraftConn *conn = *link;

		if (conn->state != CONN_DEAD)
		{
			link = &conn->next;
			continue;
		}
		*link = conn->next;
		pgraft_buffer_free(&conn->in);
		pgraft_buffer_free(&conn->out);
		pgraft_buffer_free(&conn->held);
		free(conn);
	}
}

void
pgraft_conn_mark_ready(PgraftConn *conn)
{
	conn->ready = true;
	conn->net->any_ready = true;
}

void
pgraft_conn_update_interest(PgraftConn *conn)
{
	uint32		interest = 0;
	struct epoll_event event;

	if (conn->state == CONN_DEAD)
		return;
	if (conn->state == CONN_CONNECTING)
		interest = EPOLLOUT;
	else
	{
		if (!conn->read_wants_write)
			interest |= EPOLLIN;
		if (conn->read_wants_write || (conn->write_blocked && !conn->write_wants_read))
			interest |= EPOLLOUT;
	}
	if (interest == conn->interest)
		return;
	memset(&event, 0, sizeof(event));
	event.events = interest;
	event.data.ptr = conn;
	if (epoll_ctl(conn->net->epoll_fd, EPOLL_CTL_MOD, conn->fd, &event) == 0)
		conn->interest = interest;
}

void
pgraft_conn_continue_closing(PgraftConn *conn)
{
	unsigned char waste[4096];
	ssize_t		n;

	if (pgraft_buffer_length(&conn->out) > 0)
	{
		if (!pgraft_conn_write(conn))
		{
			pgraft_conn_close(conn);
			return;
		}
		if (pgraft_buffer_length(&conn->out) > 0)
		{
			pgraft_conn_update_interest(conn);
			return;
		}
	}
	(void) shutdown(conn->fd, SHUT_WR);
	do
	{
		n = recv(conn->fd, waste, sizeof(waste), 0);
		if (n > 0)
			conn->discarded += (size_t) n;
	} while (n > 0 && conn->discarded < DISCARD_MAX_BYTES);
	if (n >= 0 || (errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR))
		pgraft_conn_close(conn);
}

/* ----------------------------------------------------------------
 * Sending
 * ----------------------------------------------------------------
 */

bool
pgraft_conn_write(PgraftConn *conn)
{
	PgraftPeer *peer = conn->peer;
	size_t		before = pgraft_buffer_length(&conn->out);
	PgraftIo	result;

	if (conn->broken)
		return false;
	result = pgraft_conn_drain(conn);
	if (peer != NULL)
		peer->stats.bytes_sent += before - pgraft_buffer_length(&conn->out);
	if (result == IO_CLOSED || result == IO_FAILED)
	{
		if (result == IO_CLOSED)
			strlcpy(conn->reason, "connection closed by the other side", sizeof(conn->reason));
		conn->broken = true;
		pgraft_conn_mark_ready(conn);
		return false;
	}
	if (result == IO_WAIT)
		conn->write_blocked = true;
	pgraft_conn_update_interest(conn);
	return true;
}

void
pgraft_conn_fill_header(const PgraftConn *conn, PgraftFrameType type, size_t length,
						PgraftFrameHeader *header)
{
	pgraft_admission_fill_header(&conn->net->self, conn->is_stranger, conn->id, conn->incarnation,
								 header);
	if (conn->is_stranger && pgraft_admission_announces_cluster(&conn->net->self, conn->cluster_uid))
		header->cluster_uid = conn->net->self.cluster_uid;
	if (conn->claimant[0] != '\0')
	{
		header->cluster_uid = conn->cluster_uid;
		header->from = conn->to;
		header->from_incarnation = conn->to_incarnation;
		header->to = conn->id;
		header->to_incarnation = conn->incarnation;
	}
	header->length = length;
	header->type = type;
}

bool
pgraft_conn_send(PgraftConn *conn, PgraftFrameType type, const unsigned char *payload,
				 size_t length)
{
	PgraftFrameHeader header;
	unsigned char *at = pgraft_frame_begin(&conn->out, length);

	if (at == NULL)
		return false;
	if (length > 0)
		memcpy(at, payload, length);
	pgraft_conn_fill_header(conn, type, length, &header);
	pgraft_frame_finish(conn, &conn->out, &header);
	return true;
}

bool
pgraft_conn_send_hello(PgraftConn *conn, PgraftFrameType type, bool invite,
					   PgraftHelloStatus status)
{
	unsigned char payload[PGRAFT_HELLO_MAX_BYTES];
	PgraftHello hello;

	pgraft_admission_fill_hello(&conn->net->self, conn->is_stranger, &hello);
	hello.bulk = conn->bulk;
	hello.invite = invite;
	hello.status = status;
	return pgraft_conn_send(conn, type, payload, pgraft_wire_encode_hello(payload, &hello));
}

void
pgraft_conn_open(PgraftConn *conn)
{
	conn->state = CONN_OPEN;
	conn->opened_at = conn->net->now;
	conn->received_at = conn->net->now;
	conn->used_at = conn->net->now;
	conn->ping_at = conn->net->now;
	if (conn->pending)
	{
		conn->pending = false;
		conn->net->n_pending--;
	}
	pgraft_net_due(conn->net, conn->net->now);
}

void
pgraft_conn_send_ping(PgraftConn *conn)
{
	unsigned char payload[PING_BYTES];
	struct timespec now;
	raft_u64	date;

	clock_gettime(CLOCK_REALTIME, &now);
	date = (raft_u64) now.tv_sec * 1000 + (raft_u64) now.tv_nsec / 1000000;
	pgraft_put_u64(payload, PING_MARK | (date & PING_DATE));
	memcpy(&conn->ping_token, payload, PING_BYTES);
	conn->ping_sent_at = conn->net->now;
	conn->ping_sent_us = pgraft_net_clock_us();
	conn->ping_outstanding = true;
	if (pgraft_conn_send(conn, PGRAFT_FRAME_PING, payload, PING_BYTES))
		(void) pgraft_conn_write(conn);
}

/*
 * The sender has read the date after our answer to its previous ping, which bounds any delay.  That one must
 * have had the mark, too, because a random token can have it by chance.
 */
void
pgraft_conn_hear_date(PgraftConn *conn, const unsigned char *ping)
{
	const PgraftNetCallbacks *callbacks = &conn->net->callbacks;
	raft_u64	token = pgraft_get_u64(ping);
	bool		is_dated = (token & ~PING_DATE) == PING_MARK && conn->claimant[0] == '\0';

	if (is_dated && conn->dated_ping_at != 0 && callbacks->peer_date != NULL)
		callbacks->peer_date(callbacks->context, conn->id, token & PING_DATE, conn->dated_ping_at);
	conn->dated_ping_at = is_dated ? conn->net->now : 0;
}
