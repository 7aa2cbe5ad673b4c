/*-------------------------------------------------------------------------
 *
 * poll.c
 *	  The poll loop of the network layer.
 *
 * One epoll descriptor contains the listeners, the connections and the resolver's eventfd.
 * The host waits on this descriptor.  A poll does these steps:
 *
 *		connections with work left over from the last poll
 *		one batch of events
 *		deadlines: dialing, pings, silent peers, slow handshakes
 *		writing what was queued
 *		freeing what has ended
 *
 * Each connection has a budget, so a poll never takes long.  Deadlines come after the
 * events.  So a process that was stopped for a while first reads the received data, and then
 * decides which peers were silent.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/poll.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <sys/epoll.h>

#include "net_internal.h"

/* One batch takes them all: max_pending, accepted and dialed connections. */
#define MAX_EVENTS 256
#define LONG_PAUSE_MS 1000

static void discount_pause(PgraftNet *net, raft_time now);
static void run_ready(PgraftNet *net);
static void run_events(PgraftNet *net);
static void run_deadlines(PgraftNet *net);

int
pgraft_net_fd(PgraftNet *net)
{
	return net->epoll_fd;
}

raft_time
pgraft_net_next_deadline(PgraftNet *net)
{
	return net->any_ready ? net->now : net->next_deadline;
}

void
pgraft_net_poll(PgraftNet *net, raft_time now)
{
	discount_pause(net, now);
	net->now = Max(net->now, now);
	if (net->any_ready)
		run_ready(net);
	run_events(net);
	if (net->now + PING_SLACK(net) >= net->next_deadline)
		run_deadlines(net);
	pgraft_net_flush(net);
	pgraft_conn_reap(net);
	pgraft_peer_reap(net);
}

/*
 * The host comes at the latest when something is due.  When it comes much
 * later the process did not run, and silence of others in that time does not count.
 */
static void
discount_pause(PgraftNet *net, raft_time now)
{
	PgraftConn *conn;
	raft_time	pause;

	if (net->next_deadline == NEVER || now < net->next_deadline + LONG_PAUSE_MS)
		return;
	pause = now - net->next_deadline;
	for (conn = net->conns; conn != NULL; conn = conn->next)
	{
		conn->received_at += pause;
		conn->ping_sent_at += pause;
	}
}

static void
run_ready(PgraftNet *net)
{
	PgraftConn *conn;

	net->any_ready = false;
	for (conn = net->conns; conn != NULL; conn = conn->next)
	{
		if (!conn->ready)
			continue;
		conn->ready = false;
		pgraft_conn_handle(conn, 0);
	}
}

static void
run_events(PgraftNet *net)
{
	struct epoll_event events[MAX_EVENTS];
	int			n_events = epoll_wait(net->epoll_fd, events, MAX_EVENTS, 0);
	int			i;

	for (i = 0; i < n_events; i++)
	{
		PgraftSource *source = events[i].data.ptr;

		switch (*source)
		{
			case SOURCE_LISTENER:
				pgraft_listener_accept(net, (PgraftListener *) source);
				break;
			case SOURCE_CONN:
				pgraft_conn_handle((PgraftConn *) source, events[i].events);
				break;
			case SOURCE_RESOLVER:
				pgraft_peer_resolved(net);
				break;
		}
	}
}

static void
run_deadlines(PgraftNet *net)
{
	PgraftConn *conn;
	PgraftPeer *peer;

	net->next_deadline = NEVER;
	pgraft_listener_run_deadlines(net);
	for (conn = net->conns; conn != NULL; conn = conn->next)
		pgraft_conn_run_deadlines(conn);
	for (peer = net->peers; peer != NULL; peer = peer->next)
		pgraft_peer_run_deadlines(peer);
}
