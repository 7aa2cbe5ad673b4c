/*-------------------------------------------------------------------------
 *
 * duplicate.c
 *	  Detects two servers that run as one member: the original, and a copy of its machine
 *	  or disk.
 *
 * Both have the same files, so their own statements cannot tell them apart.  But other
 * members also dial the member, and the server that answers at its address is the
 * original.  Each process has a random number.  It sends this number in its handshakes
 * and in its answers to other handshakes.  Different numbers mean that there were two
 * processes.
 *
 * Usually the other process is gone, because a restarted server connects to us before we
 * notice that the old connection has ended.  So a new process is accepted at first.
 * Then this member sends a ping to the process at the known address.  If that process
 * answers, both processes are alive at the same time.  Two processes of one directory
 * can never be, because each of them locks the directory.  So the other process is a
 * copy: its connections are ended, and its next handshake is refused.
 *
 * A process that was found by an address hint is not known to be the original.  It stays, and the other
 * one must wait.  At each attempt of the other one, the member's name is looked up and probed again.  As
 * soon as a server answers there, that one is the original.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/duplicate.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "net_internal.h"

static void probe_name(PgraftPeer *peer);

PgraftHelloStatus
pgraft_net_find_duplicate(PgraftNet *net, const PgraftFrameHeader *header, const PgraftHello *hello)
{
	PgraftPeer *peer = pgraft_peer_find(net, header->from);
	PgraftConn *main = peer != NULL ? peer->main : NULL;

	/* the copy may be at the endpoint that a handshake has named */
	if (main == NULL || main->state != CONN_OPEN || peer->at_other ||
		main->incarnation != header->from_incarnation || main->process == hello->process)
		return PGRAFT_HELLO_OK;
	if (peer->suspect != hello->process)
	{
		peer->suspect = hello->process;
		peer->suspected_us = pgraft_net_clock_us();
	}
	else if (main->answered_us > peer->suspected_us)
	{
		if (!pgraft_hint_is_in_use(peer))
			return PGRAFT_HELLO_DUPLICATE;
		probe_name(peer);
		return PGRAFT_HELLO_BUSY;
	}
	if (!main->ping_outstanding)
		pgraft_conn_send_ping(main);
	return PGRAFT_HELLO_OK;
}

/* Probes an address of the peer's name.  If a server listens there, peer.c dials the name again. */
static void
probe_name(PgraftPeer *peer)
{
	int			error;

	pgraft_endpoint_resolve(peer);
	if (peer->probe == NULL && peer->n_addresses > 0)
		(void) pgraft_dial(peer, &peer->addresses[pgraft_net_random(peer->net) % peer->n_addresses],
						   CONN_PROBE, &error);
}

void
pgraft_duplicate_answered(PgraftPeer *peer, const PgraftConn *conn)
{
	/* after a restart it is the member itself that was suspected */
	if (conn == peer->main && peer->suspect != 0 && peer->suspect != conn->process &&
		conn->answered_us > peer->suspected_us)
		pgraft_duplicate_end(peer);
}

void
pgraft_duplicate_end(PgraftPeer *peer)
{
	PgraftNet  *net = peer->net;
	PgraftConn *conn;

	if (peer->at_other)
		return;

	/* a copy may have given a hint */
	pgraft_hint_set(peer, &peer->main->address);
	for (conn = net->conns; conn != NULL; conn = conn->next)
		if (conn->kind == CONN_ACCEPTED && conn->state == CONN_OPEN &&
			conn->id == peer->config.id && conn->process != peer->main->process)
			pgraft_conn_close(conn);
}
