/*-------------------------------------------------------------------------
 *
 * support.c
 *	  Helpers that all parts of the network layer use: deadlines, random numbers, finding a
 *	  peer, socket addresses and options.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/support.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <netdb.h>
#include <netinet/tcp.h>
#include <time.h>

#include "net_internal.h"

#define KEEPALIVE_IDLE_S 10
#define KEEPALIVE_INTERVAL_S 5
#define KEEPALIVE_COUNT 3

void
pgraft_net_due(PgraftNet *net, raft_time when)
{
	net->next_deadline = Min(net->next_deadline, when);
}

raft_u64
pgraft_net_random(PgraftNet *net)
{
	raft_u64	value;

	net->random += UINT64CONST(0x9E3779B97F4A7C15);
	value = net->random;
	value = (value ^ (value >> 30)) * UINT64CONST(0xBF58476D1CE4E5B9);
	value = (value ^ (value >> 27)) * UINT64CONST(0x94D049BB133111EB);
	return value ^ (value >> 31);
}

raft_u64
pgraft_net_clock_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (raft_u64) now.tv_sec * 1000000 + (raft_u64) now.tv_nsec / 1000;
}

PgraftPeer *
pgraft_peer_find(PgraftNet *net, raft_id id)
{
	PgraftPeer *peer;

	for (peer = net->peers; peer != NULL; peer = peer->next)
		if (peer->config.id == id && !peer->removed)
			return peer;
	return NULL;
}

bool
pgraft_is_loopback(const struct sockaddr *addr)
{
	if (addr->sa_family == AF_INET)
	{
		const struct sockaddr_in *in = (const struct sockaddr_in *) addr;

		return (ntohl(in->sin_addr.s_addr) >> 24) == IN_LOOPBACKNET;
	}
	if (addr->sa_family == AF_INET6)
	{
		const struct in6_addr *in6 = &((const struct sockaddr_in6 *) addr)->sin6_addr;

		return IN6_IS_ADDR_LOOPBACK(in6) ||
			(IN6_IS_ADDR_V4MAPPED(in6) && in6->s6_addr[12] == IN_LOOPBACKNET);
	}
	return false;
}

bool
pgraft_address_equal(const PgraftAddress *one, const PgraftAddress *other)
{
	return one->length == other->length && memcmp(&one->addr, &other->addr, one->length) == 0;
}

void
pgraft_address_text(const struct sockaddr *addr, socklen_t length, char *text, size_t size)
{
	if (getnameinfo(addr, length, text, (socklen_t) size, NULL, 0, NI_NUMERICHOST) != 0)
		strlcpy(text, "???", size);
}

void
pgraft_set_socket_options(PgraftNet *net, int fd)
{
	int			one = 1;
	int			idle = KEEPALIVE_IDLE_S;
	int			interval = KEEPALIVE_INTERVAL_S;
	int			count = KEEPALIVE_COUNT;

	(void) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
	(void) setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
	(void) setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
	(void) setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof(interval));
	(void) setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof(count));
	if (net->options.tcp_user_timeout_ms > 0)
		(void) setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &net->options.tcp_user_timeout_ms,
						  sizeof(net->options.tcp_user_timeout_ms));
}
