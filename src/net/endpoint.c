/*-------------------------------------------------------------------------
 *
 * endpoint.c
 *	  Where a peer is dialed: which of its two endpoints, and that endpoint's addresses.
 *
 * An endpoint is a host and a port.  A peer has a second one if it has named another address
 * than the configuration has.  Host names are looked up by resolve.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/endpoint.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <netdb.h>
#include <sys/epoll.h>

#include "net_internal.h"

const char *
pgraft_endpoint_host(const PgraftPeer *peer, unsigned int *port)
{
	*port = peer->at_other ? peer->config.other_port : peer->config.port;
	return peer->at_other ? peer->config.other_address : peer->config.address;
}

bool
pgraft_endpoint_is_proven(const PgraftPeer *peer)
{
	if (peer->at_hint)
		return peer->hint_stood;
	if (peer->hint_stood && pgraft_hint_is_news(peer))
		return false;
	return peer->config.other_address[0] == '\0' || peer->stood;
}

void
pgraft_endpoint_advance(PgraftPeer *peer)
{
	if (peer->hint_rounds > 0)
		peer->hint_rounds--;
	peer->at_hint = !peer->at_hint && pgraft_hint_is_news(peer);
	if (peer->at_hint || peer->config.other_address[0] == '\0')
		return;
	peer->at_other = !peer->at_other;
	pgraft_endpoint_reset(peer);
}

void
pgraft_endpoint_reset(PgraftPeer *peer)
{
	unsigned int port;
	const char *address = pgraft_endpoint_host(peer, &port);

	peer->stood = false;
	peer->first_address = 0;
	peer->n_addresses = 0;
	peer->ticket = 0;
	peer->wait_resolver = false;
	peer->is_name = pgraft_resolve_now(address, port, AI_NUMERICHOST, peer->addresses,
									   MAX_ADDRESSES, &peer->n_addresses) != 0;
}

void
pgraft_endpoint_prefer(PgraftPeer *peer, const PgraftAddress *address)
{
	int			i;

	peer->first_address = 0;
	for (i = 0; i < peer->n_addresses; i++)
		if (pgraft_address_equal(&peer->addresses[i], address))
			peer->first_address = i;
}

void
pgraft_endpoint_resolve(PgraftPeer *peer)
{
	unsigned int port;
	const char *address = pgraft_endpoint_host(peer, &port);

	if (peer->ticket == 0)
		peer->ticket = pgraft_endpoint_query(peer->net, address, port);
}

raft_u64
pgraft_endpoint_query(PgraftNet *net, const char *host, unsigned int port)
{
	if (net->resolver == NULL)
	{
		struct epoll_event event;

		net->resolver = pgraft_resolver_create();
		if (net->resolver == NULL)
			return 0;
		memset(&event, 0, sizeof(event));
		event.events = EPOLLIN;
		event.data.ptr = &net->resolver_source;
		if (epoll_ctl(net->epoll_fd, EPOLL_CTL_ADD, pgraft_resolver_fd(net->resolver),
					  &event) != 0)
		{
			pgraft_resolver_destroy(net->resolver);
			net->resolver = NULL;
			return 0;
		}
	}
	return pgraft_resolver_query(net->resolver, host, port);
}
