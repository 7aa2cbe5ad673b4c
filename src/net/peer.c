/*-------------------------------------------------------------------------
 *
 * peer.c
 *	  The members that we dial: when, at which address, and what the host learns from it.
 *
 * Each peer has one main connection, sometimes a bulk connection for snapshot chunks,
 * and sometimes a probe.  A round of dialing tries each address of the peer once.  If
 * two endpoints of the peer or a hint are known, the rounds use them in turn.  Between two
 * rounds there is a random pause that doubles from a few milliseconds to reconnect_max_ms.
 * When the peer itself connects to us, the next round begins at once.
 *
 * Fast dialing detects the death of a process.  When a process dies, the kernel closes
 * its sockets, so we see the end of the stream and dial again.  Then ECONNREFUSED proves
 * that no process listens any more: peer_down(refused).  Some kernels close the
 * listening socket a moment after the connections.  So if a round fails in another way
 * right after a break, it is repeated within 2 ms.  If only the peer's connection to us
 * breaks, a probe finds out the same.  A probe is a TCP connection that is closed as
 * soon as it is established.
 *
 * A firewall can refuse connections too, but it resets the open ones or lets them fall silent.  So
 * people are told that a peer has stopped only if it has also closed a connection while it answered.
 *
 * All this happens in the thread of the event loop.  Dialing never blocks: resolve.c
 * looks up the names, and the last good answer is used until a newer one arrives.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/peer.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>
#include <netdb.h>

#include "net_internal.h"

#define FIRST_PAUSE_MS 2		/* after a first failed round */
#define SECOND_PAUSE_MS 10		/* doubled from here on */
#define LASTING_MS 1000			/* a connection that stood so long was no
								 * accident */
#define SILENT_MS 1000			/* a ping was unanswered for so long */
#define FREE_QUICK_BREAKS 3		/* so many shorter ones are dialed again at
								 * once */
#define STALE_DIAL_MS 50		/* an attempt older than this is aborted when
								 * the peer connects to us */

static void begin_round(PgraftPeer *peer);
static int	count_addresses(const PgraftPeer *peer);
static void try_next_address(PgraftPeer *peer);
static void round_failed(PgraftPeer *peer, const char *reason);
static void schedule(PgraftPeer *peer);
static void main_ended(PgraftPeer *peer, PgraftConn *conn, PgraftConnState state,
					   PgraftEnd why, const char *reason);
static bool is_final_refusal(PgraftHelloStatus refusal);
static void main_lost(PgraftPeer *peer, PgraftConn *conn, const char *reason);
static void count_failed_address(PgraftPeer *peer, PgraftEnd why, int error);
static void log_failure(PgraftPeer *peer, const char *reason);
static void record_error(PgraftPeer *peer, PgraftEnd why, const char *reason);

/* ----------------------------------------------------------------
 * The list of peers
 * ----------------------------------------------------------------
 */

PgraftPeer *
pgraft_peer_add(PgraftNet *net, const PgraftNetPeer *config)
{
	PgraftPeer *peer = calloc(1, sizeof(PgraftPeer));
	PgraftPeer **link = &net->peers;

	if (peer == NULL)
		return NULL;
	peer->net = net;
	peer->config = *config;
	peer->stats.id = config->id;
	peer->stats.rtt_us = -1;
	while (*link != NULL)
		link = &(*link)->next;
	*link = peer;
	pgraft_endpoint_reset(peer);
	pgraft_peer_redial(peer);
	return peer;
}

void
pgraft_peer_update(PgraftPeer *peer, const PgraftNetPeer *config)
{
	unsigned int port;
	const char *address = pgraft_endpoint_host(peer, &port);
	bool		at_first = strcmp(address, config->address) == 0 && port == config->port;
	bool		at_other = strcmp(address, config->other_address) == 0 &&
		port == config->other_port;
	bool		moved = !at_first && !at_other;
	bool		another_other = strcmp(peer->config.other_address, config->other_address) != 0 ||
		peer->config.other_port != config->other_port;
	bool		renamed = strcmp(peer->config.name, config->name) != 0;
	bool		other = peer->config.incarnation != config->incarnation;
	bool		invite_changed = peer->config.invite != config->invite;
	bool		is_up = peer->main != NULL && peer->main->state == CONN_OPEN;

	if (strcmp(peer->config.address, config->address) != 0 || peer->config.port != config->port)
		peer->hint_rounds = 0;
	peer->config = *config;
	peer->at_other = at_other && !at_first;
	if (moved)
		pgraft_endpoint_reset(peer);
	if (other)
		pgraft_revocation_forget(peer);
	if (moved || renamed || other)
	{
		pgraft_peer_drop(peer);
		peer->stats.rtt_us = -1;
	}
	else if (is_up || (!invite_changed && !another_other))
		return;
	pgraft_peer_redial(peer);
}

void
pgraft_peer_drop(PgraftPeer *peer)
{
	PgraftConn *conns[3];
	int			i;

	conns[0] = peer->main;
	conns[1] = peer->bulk;
	conns[2] = peer->probe;
	if (peer->main != NULL && peer->main->state == CONN_OPEN)
		peer->down_pending = true;
	peer->main = peer->bulk = peer->probe = NULL;
	for (i = 0; i < (int) lengthof(conns); i++)
		if (conns[i] != NULL)
			pgraft_conn_close(conns[i]);
}

void
pgraft_peer_remove(PgraftPeer *peer)
{
	pgraft_peer_drop(peer);
	peer->removed = true;
}

void
pgraft_peer_reap(PgraftNet *net)
{
	PgraftPeer **link = &net->peers;

	while (*link != NULL)
	{
		PgraftPeer *peer = *link;

		if (!peer->removed)
		{
			link = &peer->next;
			continue;
		}
		*link = peer->next;
		pgraft_revocation_forget(peer);
		free(peer);
	}
}

/* ----------------------------------------------------------------
 * Addresses
 * ----------------------------------------------------------------
 */

void
pgraft_peer_resolved(PgraftNet *net)
{
	PgraftResolution answer;
	PgraftPeer *peer;

	while (net->resolver != NULL && pgraft_resolver_take(net->resolver, &answer))
	{
		if (answer.ticket == net->own.ticket)
			net->own = answer;
		for (peer = net->peers; peer != NULL; peer = peer->next)
			if (peer->ticket == answer.ticket && !peer->removed)
				break;
		if (peer == NULL)
			continue;
		peer->ticket = 0;
		if (answer.n_addresses > 0 &&
			(peer->n_addresses != answer.n_addresses ||
			 memcmp(peer->addresses, answer.addresses, sizeof(answer.addresses)) != 0))
		{
			PgraftAddress last_good = peer->addresses[peer->first_address];

			memcpy(peer->addresses, answer.addresses, sizeof(peer->addresses));
			peer->n_addresses = answer.n_addresses;
			pgraft_endpoint_prefer(peer, &last_good);
		}
		if (!peer->wait_resolver)
			continue;
		peer->wait_resolver = false;
		if (peer->n_addresses > 0)
			begin_round(peer);
		else
		{
			char		reason[REASON_SIZE];
			unsigned int port;

			snprintf(reason, sizeof(reason), "could not resolve \"%s\": %s",
					 pgraft_endpoint_host(peer, &port), gai_strerror(answer.error));
			round_failed(peer, reason);
		}
	}
}

/* ----------------------------------------------------------------
 * Dialing
 * ----------------------------------------------------------------
 */

void
pgraft_peer_redial(PgraftPeer *peer)
{
	peer->failures = 0;
	if (peer->main != NULL || peer->wait_resolver)
		return;
	peer->dial_at = peer->net->now;
	pgraft_net_due(peer->net, peer->dial_at);
}

void
pgraft_peer_run_deadlines(PgraftPeer *peer)
{
	PgraftNet  *net = peer->net;

	if (peer->removed)
		return;
	if (peer->down_pending)
	{
		peer->down_pending = false;
		net->callbacks.peer_down(net->callbacks.context, peer->config.id, 0);
		if (peer->removed)
			return;
	}
	if (peer->main == NULL && !peer->wait_resolver && net->now >= peer->dial_at)
		begin_round(peer);
	if (peer->main == NULL && !peer->wait_resolver)
		pgraft_net_due(net, peer->dial_at);
}

static void
begin_round(PgraftPeer *peer)
{
	peer->dial_at = NEVER;
	peer->tried = 0;
	peer->n_refused = 0;
	peer->n_failed = 0;
	peer->at_hint = peer->at_hint && pgraft_hint_is_news(peer);
	if (peer->is_name)
		pgraft_endpoint_resolve(peer);
	if (count_addresses(peer) > 0)
		try_next_address(peer);
	else if (peer->ticket != 0)
		peer->wait_resolver = true;
	else
		round_failed(peer, "could not start resolving its address");
}

/* Returns how many addresses this round has. */
static int
count_addresses(const PgraftPeer *peer)
{
	return peer->at_hint ? 1 : peer->n_addresses;
}

static void
try_next_address(PgraftPeer *peer)
{
	char		reason[REASON_SIZE] = "no address";

	while (peer->tried < count_addresses(peer))
	{
		const PgraftAddress *address = peer->at_hint ? &peer->hint :
			&peer->addresses[(peer->first_address + peer->tried) % peer->n_addresses];
		int			error = 0;

		peer->tried++;
		if (peer->net->tls == NULL && !pgraft_is_loopback((const struct sockaddr *) &address->addr))
		{
			peer->n_failed++;
			strlcpy(reason, "plaintext connections are made to loopback addresses only",
					sizeof(reason));
			continue;
		}
		if (pgraft_dial(peer, address, CONN_MAIN, &error))
			return;
		count_failed_address(peer, error == ECONNREFUSED ? END_REFUSED : END_NETWORK, error);
		snprintf(reason, sizeof(reason), "%s", strerror(error));
	}
	round_failed(peer, reason);
}

PgraftConn *
pgraft_peer_bulk(PgraftPeer *peer)
{
	PgraftNet  *net = peer->net;
	int			error;

	if (peer->bulk != NULL)
		return peer->bulk;
	if (peer->main == NULL || peer->main->state != CONN_OPEN || net->now < peer->bulk_at)
		return NULL;
	if (!pgraft_dial(peer, &peer->main->address, CONN_BULK, &error))
	{
		peer->bulk_at = net->now + BULK_RETRY_MS;
		return NULL;
	}
	return peer->bulk;
}

/* ----------------------------------------------------------------
 * Handshake
 * ----------------------------------------------------------------
 */

void
pgraft_peer_secured(PgraftConn *conn)
{
	PgraftNet  *net = conn->net;
	PgraftPeer *peer = conn->peer;

	if (conn->ssl != NULL)
	{
		char		name[RAFT_NAME_SIZE] = "";
		char		found[128];

		if (!net->callbacks.expected_name(net->callbacks.context, peer->config.id, name))
			strlcpy(name, peer->config.name, sizeof(name));
		if (conn->state == CONN_DEAD)
			return;
		if (!pgraft_tls_peer_is(conn, name, found, sizeof(found)))
		{
			pgraft_peer_end_conn(conn, END_NAME,
								 "certificate name \"%s\" does not match member name \"%s\"",
								 found, name);
			return;
		}
	}
	pgraft_revocation_record(peer, conn);
	conn->state = CONN_HELLO;
	if (!pgraft_conn_send_hello(conn, PGRAFT_FRAME_HELLO, peer->config.invite, PGRAFT_HELLO_OK))
		pgraft_peer_end_conn(conn, END_MEMORY, "out of memory");
	else
		(void) pgraft_conn_write(conn);
}

void
pgraft_peer_hello_reply(PgraftConn *conn, const PgraftFrameHeader *header,
						const unsigned char *payload)
{
	PgraftNet  *net = conn->net;
	PgraftPeer *peer = conn->peer;
	PgraftHello reply;
	PgraftError error;
	const char *address;
	unsigned int port;

	memset(&error, 0, sizeof(error));
	if (pgraft_wire_decode_hello(payload, header->length, &reply, &error) != PGRAFT_OK)
	{
		pgraft_peer_end_conn(conn, END_PROTOCOL, "%s", error.message);
		return;
	}
	if (reply.status != PGRAFT_HELLO_OK)
	{
		conn->refusal = (PgraftHelloStatus) reply.status;
		conn->refusing_cluster = header->cluster_uid;
		pgraft_peer_end_conn(conn, END_HANDSHAKE, "%s",
							 pgraft_hello_status_text((PgraftHelloStatus) reply.status));
		return;
	}
	if (header->cluster_uid != conn->cluster_uid || header->from != conn->id ||
		header->from_incarnation != conn->incarnation || header->to != conn->to ||
		header->to_incarnation != conn->to_incarnation || reply.bulk != conn->bulk)
	{
		pgraft_peer_end_conn(conn, END_PROTOCOL, "the answer to the handshake comes from another member");
		return;
	}
	conn->process = reply.process;
	pgraft_conn_open(conn);
	if (conn->kind == CONN_BULK)
	{
		/* chunks that waited for this */
		if (!pgraft_buffer_append(&conn->out, &conn->held))
			pgraft_peer_end_conn(conn, END_MEMORY, "out of memory");
		else
			(void) pgraft_conn_write(conn);
		return;
	}
	pgraft_endpoint_prefer(peer, &conn->address);
	peer->stood = true;
	peer->failures = 0;
	peer->reported_refused = false;
	peer->has_closed = peer->stats.has_stopped = false;
	peer->logged[0] = '\0';
	peer->stats.connects++;
	peer->stats.last_error[0] = '\0';
	pgraft_duplicate_end(peer);
	peer->hint_stood = peer->at_hint;
	address = pgraft_endpoint_host(peer, &port);
	pgraft_net_log(net, PGRAFT_NET_LOG, "connected to member %u \"%s\" at %s port %u",
				   peer->config.id, peer->config.name, peer->at_hint ? conn->remote : address, port);
	net->callbacks.peer_up(net->callbacks.context, peer->config.id);
}

void
pgraft_peer_handshake_done(PgraftPeer *peer)
{
	PgraftConn *main = peer->main;

	peer->reported_refused = false;
	peer->has_closed = peer->stats.has_stopped = false;
	peer->quick_breaks = 0;

	/* what we have may lead to a process that is gone: let its host say so */
	if (main != NULL && main->state == CONN_OPEN)
	{
		if (!main->ping_outstanding)
			pgraft_conn_send_ping(main);
		return;
	}
	if (main != NULL && main->state == CONN_CONNECTING &&
		peer->net->now >= main->opened_at + STALE_DIAL_MS)
	{
		peer->main = NULL;
		pgraft_conn_close(main);
	}
	if (peer->main == NULL)
		peer->at_hint = false;
	pgraft_peer_redial(peer);
}

/* ----------------------------------------------------------------
 * Ends
 * ----------------------------------------------------------------
 */

void
pgraft_peer_inbound_broke(PgraftPeer *peer)
{
	int			error = 0;

	if (peer->main == NULL)
	{
		pgraft_peer_redial(peer);
		return;
	}
	if (peer->main->state != CONN_OPEN || peer->probe != NULL)
		return;
	if (!pgraft_dial(peer, &peer->main->address, CONN_PROBE, &error) &&
		error == ECONNREFUSED)
		pgraft_peer_end_conn(peer->main, END_CLOSED, "the member's process is gone");
}

void
pgraft_peer_end_conn(PgraftConn *conn, PgraftEnd why, const char *format,...)
{
	PgraftPeer *peer = conn->peer;
	PgraftConnState state = conn->state;
	char		reason[REASON_SIZE];
	va_list		args;

	if (state == CONN_DEAD)
		return;
	va_start(args, format);
	vsnprintf(reason, sizeof(reason), format, args);
	va_end(args);
	pgraft_conn_close(conn);

	if (peer->probe == conn)
	{
		peer->probe = NULL;
		if (peer->main == NULL || peer->main->state != CONN_OPEN)
			return;
		if (pgraft_address_equal(&conn->address, &peer->main->address))
		{
			if (why == END_REFUSED)
				pgraft_peer_end_conn(peer->main, END_CLOSED, "the member's process is gone");
		}
		else if (why == END_QUIET && pgraft_hint_is_in_use(peer))
		{
			peer->at_hint = false;
			pgraft_peer_end_conn(peer->main, END_CLOSED, "another server listens at the address of its name");
		}
	}
	else if (peer->bulk == conn)
	{
		peer->bulk = NULL;
		if (why != END_QUIET)
		{
			peer->bulk_at = peer->net->now + BULK_RETRY_MS;
			record_error(peer, why, reason);
		}
	}
	else if (peer->main == conn)
	{
		peer->main = NULL;
		main_ended(peer, conn, state, why, reason);
	}
}

static void
main_ended(PgraftPeer *peer, PgraftConn *conn, PgraftConnState state,
		   PgraftEnd why, const char *reason)
{
	PgraftNet  *net = peer->net;
	bool		elsewhere = !pgraft_endpoint_is_proven(peer);

	record_error(peer, why, reason);
	if (state == CONN_OPEN)
	{
		main_lost(peer, conn, reason);
		return;
	}
	if (state == CONN_CONNECTING)
	{
		count_failed_address(peer, why, 0);
		if (peer->tried < count_addresses(peer))
			try_next_address(peer);
		else
			round_failed(peer, reason);
		return;
	}
	peer->n_failed++;
	round_failed(peer, reason);

	if (why == END_HANDSHAKE && (!elsewhere || is_final_refusal(conn->refusal)) && !peer->removed)
	{
		int			retry = conn->refusal == PGRAFT_HELLO_UNPROVEN ? UNPROVEN_RETRY_MS : REFUSED_RETRY_MS;

		/* it will not change its mind soon, unless it connects to us */
		peer->failures = 0;
		peer->dial_at = net->now + retry / 2 + pgraft_net_random(net) % (retry / 2 + 1);
		pgraft_net_due(net, peer->dial_at);
		net->callbacks.peer_refused(net->callbacks.context, peer->config.id, conn->refusal,
									conn->refusing_cluster);
	}
}

/* Returns whether only the peer itself can refuse us so.  Its other address cannot help then. */
static bool
is_final_refusal(PgraftHelloStatus refusal)
{
	return refusal == PGRAFT_HELLO_UNKNOWN_MEMBER || refusal == PGRAFT_HELLO_REPLACED;
}

static void
main_lost(PgraftPeer *peer, PgraftConn *conn, const char *reason)
{
	PgraftNet  *net = peer->net;

	if (peer->bulk != NULL)
		pgraft_peer_end_conn(peer->bulk, END_QUIET, "main connection lost");
	peer->fell_silent = conn->ping_outstanding && net->now >= conn->ping_sent_at + SILENT_MS;
	if (net->now - conn->opened_at >= LASTING_MS)
		peer->quick_breaks = 0;
	else
		peer->quick_breaks++;
	peer->failures = peer->quick_breaks > FREE_QUICK_BREAKS ? peer->quick_breaks : 0;
	schedule(peer);
	pgraft_net_log(net, PGRAFT_NET_LOG, "lost the connection to member %u \"%s\": %s",
				   peer->config.id, peer->config.name, reason);
	net->callbacks.peer_down(net->callbacks.context, peer->config.id, 0);
}

/* error 0 = unknown */
static void
count_failed_address(PgraftPeer *peer, PgraftEnd why, int error)
{
	if (why == END_REFUSED)
		peer->n_refused++;

	/* addresses of a kind that this machine has not prove nothing */
	else if (error != EAFNOSUPPORT && error != EADDRNOTAVAIL && error != ENETUNREACH)
		peer->n_failed++;
}

static void
round_failed(PgraftPeer *peer, const char *reason)
{
	PgraftNet  *net = peer->net;
	bool		proves = peer->n_refused > 0 && peer->n_failed == 0;

	/* where it never was, nobody need be */
	if (!pgraft_endpoint_is_proven(peer))
		proves = false;
	peer->stats.has_stopped = proves && peer->has_closed && !peer->fell_silent;
	peer->stats.connect_failures++;
	strlcpy(peer->stats.last_error, reason, sizeof(peer->stats.last_error));
	if (!peer->at_hint)
		log_failure(peer, reason);
	schedule(peer);
	pgraft_endpoint_advance(peer);
	if (proves && !peer->reported_refused)
	{
		peer->reported_refused = true;
		net->callbacks.peer_down(net->callbacks.context, peer->config.id, 1);
	}
}

/* Sets the time of the next round after peer->failures failed ones. */
static void
schedule(PgraftPeer *peer)
{
	PgraftNet  *net = peer->net;
	raft_time	cap = Max(net->options.reconnect_max_ms, 1);
	raft_time	pause = 0;

	if (peer->failures == 1)
		pause = FIRST_PAUSE_MS;
	else if (peer->failures > 1)
	{
		pause = (raft_time) SECOND_PAUSE_MS << Min(peer->failures - 2, 20);
		pause = Min(pause, cap);
		pause = pause / 2 + pgraft_net_random(net) % (pause / 2 + 1);
	}
	if (peer->failures < INT_MAX)
		peer->failures++;
	peer->dial_at = net->now + pause;
	pgraft_net_due(net, peer->dial_at);
}

/* The first failure and each change of the reason. */
static void
log_failure(PgraftPeer *peer, const char *reason)
{
	unsigned int port;
	const char *address = pgraft_endpoint_host(peer, &port);

	if (strcmp(peer->logged, reason) == 0)
		return;
	strlcpy(peer->logged, reason, sizeof(peer->logged));
	pgraft_net_log(peer->net, PGRAFT_NET_LOG,
				   "could not connect to member %u \"%s\" at %s port %u: %s",
				   peer->config.id, peer->config.name, address, port, reason);
}

static void
record_error(PgraftPeer *peer, PgraftEnd why, const char *reason)
{
	strlcpy(peer->stats.last_error, reason, sizeof(peer->stats.last_error));
	if (why == END_TLS || why == END_NAME || why == END_HANDSHAKE || why == END_PROTOCOL ||
		why == END_GARBAGE || why == END_UNEXPECTED_TLS)
		peer->stats.errors++;
}
