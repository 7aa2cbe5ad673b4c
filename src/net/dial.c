/*-------------------------------------------------------------------------
 *
 * dial.c
 *	  Starts one outgoing connection.  event.c continues it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/dial.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "net_internal.h"

#define MIN_CONNECT_MS 1000		/* for TCP to be established */

bool
pgraft_dial(PgraftPeer *peer, const PgraftAddress *address, PgraftConnKind kind, int *error)
{
	PgraftNet  *net = peer->net;
	PgraftConn *conn;
	int			fd = socket(address->addr.ss_family,
							SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
	{
		*error = errno;
		return false;
	}
	pgraft_set_socket_options(net, fd);
	if (connect(fd, (const struct sockaddr *) &address->addr, address->length) != 0 &&
		errno != EINPROGRESS)
	{
		*error = errno;
		close(fd);
		return false;
	}
	conn = pgraft_conn_new(net, fd, kind, peer, EPOLLOUT);
	if (conn == NULL)
	{
		*error = ENOMEM;
		return false;
	}
	conn->state = CONN_CONNECTING;
	conn->address = *address;
	pgraft_address_text((const struct sockaddr *) &address->addr, address->length,
						conn->remote, sizeof(conn->remote));
	conn->bulk = kind == CONN_BULK;
	conn->id = peer->config.id;
	conn->incarnation = peer->config.incarnation;
	conn->cluster_uid = net->self.cluster_uid;
	conn->to = net->self.node_id;
	conn->to_incarnation = net->self.incarnation;
	conn->deadline = net->now + Min(net->options.handshake_timeout_ms,
									Max(MIN_CONNECT_MS, net->options.reconnect_max_ms));
	pgraft_net_due(net, conn->deadline);
	if (kind == CONN_MAIN)
		peer->main = conn;
	else if (kind == CONN_BULK)
		peer->bulk = conn;
	else
		peer->probe = conn;
	return true;
}
