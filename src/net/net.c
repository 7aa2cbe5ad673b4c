/*-------------------------------------------------------------------------
 *
 * net.c
 *	  The network object: its creation and end, its certificates, its identity and peers,
 *	  and its statistics.
 *
 * The network object uses one thread.  It allocates with malloc(), and nothing survives a
 * restart.  If memory or a system call fails, only the affected connection ends, never the
 * loop.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/net.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>
#include <netdb.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "net_internal.h"

static PgraftErrorCode start(PgraftNet *net, PgraftError *error);
static bool wants_tls(const PgraftNetOptions *options);
static PgraftErrorCode load_tls(PgraftNet *net, const PgraftNetOptions *options, bool is_reload,
								PgraftError *error);
static bool is_from_peer(PgraftConn *conn);
static bool has_inbound(const PgraftPeer *peer);
static void fill_peer_stats(PgraftPeer *peer, PgraftNetPeerStats *stats);

/* ----------------------------------------------------------------
 * Life
 * ----------------------------------------------------------------
 */

PgraftErrorCode
pgraft_net_create(PgraftNet **net, const PgraftNetOptions *options,
				  const PgraftNetCallbacks *callbacks, raft_time now, PgraftError *error)
{
	PgraftNet  *created = calloc(1, sizeof(PgraftNet));
	PgraftErrorCode code;

	*net = NULL;
	if (created == NULL)
		return pgraft_error(error, PGRAFT_ERR_NOMEM, "out of memory");
	created->options = *options;
	created->options.max_frame_bytes = Min(options->max_frame_bytes, PGRAFT_FRAME_MAX_BYTES);
	created->self = options->self;
	created->callbacks = *callbacks;
	created->now = now;
	created->next_deadline = NEVER;
	created->random = options->seed;
	created->resolver_source = SOURCE_RESOLVER;
	created->epoll_fd = -1;
	code = start(created, error);
	if (code != PGRAFT_OK)
	{
		pgraft_net_destroy(created);
		return code;
	}
	*net = created;
	return PGRAFT_OK;
}

static PgraftErrorCode
start(PgraftNet *net, PgraftError *error)
{
	PgraftErrorCode code;
	PgraftAddress numeric;
	int			n;

	net->report = pgraft_report_create();
	if (net->report == NULL)
		return pgraft_error(error, PGRAFT_ERR_NOMEM, "out of memory");
	net->user = geteuid();
	net->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (net->epoll_fd < 0)
		return pgraft_error(error, PGRAFT_ERR_IO, "could not create an epoll descriptor: %s",
							strerror(errno));
	code = load_tls(net, &net->options, false, error);
	if (code != PGRAFT_OK)
		return code;
	code = pgraft_listener_open(net, error);

	/* for hint.c; the answer comes before that for any peer */
	if (code == PGRAFT_OK && pgraft_resolve_now(net->self.address, 0, AI_NUMERICHOST, &numeric, 1, &n) != 0)
		net->own.ticket = pgraft_endpoint_query(net, net->self.address, 0);
	return code;
}

static bool
wants_tls(const PgraftNetOptions *options)
{
	return options->ssl_cert_file[0] != '\0' || options->ssl_key_file[0] != '\0' ||
		options->ssl_ca_file[0] != '\0';
}

/* Replaces net->tls, or keeps it and records why. */
static PgraftErrorCode
load_tls(PgraftNet *net, const PgraftNetOptions *options, bool is_reload, PgraftError *error)
{
	PgraftTlsReport *report = &net->tls_refused;
	PgraftTls  *tls = NULL;

	memset(report, 0, sizeof(*report));
	if (wants_tls(options))
		tls = pgraft_tls_load(options, net->tls, report);
	if (is_reload && wants_tls(options) != (net->tls != NULL))
	{
		pgraft_tls_free(tls);
		tls = NULL;
		report->fault = PGRAFT_TLS_SWITCHED;
		pgraft_error(&report->error, PGRAFT_ERR_CONFIG, "TLS cannot be switched %s while the member runs",
					 net->tls == NULL ? "on" : "off");
		pgraft_error_hint(&report->error, "Restart the server.");
	}
	if (tls == NULL && report->fault != PGRAFT_TLS_FINE)
	{
		if (error != NULL)
			*error = report->error;
		return PGRAFT_ERR_CONFIG;
	}
	if (report->fault != PGRAFT_TLS_FINE)
		pgraft_net_log(net, PGRAFT_NET_WARNING, "%s", report->error.message);
	pgraft_tls_free(net->tls);
	net->tls = tls;
	net->tls_in_use = *report;
	memset(report, 0, sizeof(*report));
	return PGRAFT_OK;
}

void
pgraft_net_tls_reports(PgraftNet *net, PgraftTlsReport *in_use, PgraftTlsReport *refused)
{
	*in_use = net->tls_in_use;
	*refused = net->tls_refused;
}

void
pgraft_net_destroy(PgraftNet *net)
{
	PgraftConn *conn;
	PgraftPeer *peer;

	if (net == NULL)
		return;
	for (conn = net->conns; conn != NULL; conn = conn->next)
		pgraft_conn_close(conn);
	for (peer = net->peers; peer != NULL; peer = peer->next)
		peer->removed = true;
	pgraft_conn_reap(net);
	pgraft_peer_reap(net);
	pgraft_listener_close(net);
	pgraft_resolver_destroy(net->resolver);
	pgraft_tls_free(net->tls);
	pgraft_report_destroy(net->report);
	if (net->epoll_fd >= 0)
		close(net->epoll_fd);
	free(net);
}

/* New handshakes use the new files; connections that stand are left alone. */
PgraftErrorCode
pgraft_net_reload_tls(PgraftNet *net, const PgraftNetOptions *options, PgraftError *error)
{
	PgraftNetOptions wanted = *options;
	PgraftConn *conn;
	PgraftErrorCode code;
	char		reason[REASON_SIZE];

	wanted.self = net->self;
	code = load_tls(net, &wanted, true, error);
	if (code != PGRAFT_OK)
		return code;

	pgraft_revocation_check_all(net);

	/* who was let in before, or was dialed, may have been revoked */
	for (conn = net->conns; conn != NULL; conn = conn->next)
		if (conn->ssl != NULL && conn->state == CONN_OPEN &&
			!pgraft_tls_is_still_valid(net->tls, conn, reason, sizeof(reason)))
			pgraft_conn_end(conn, END_TLS, "its certificate is no longer valid: %s", reason);
	return PGRAFT_OK;
}

/* ----------------------------------------------------------------
 * Identity and peers
 * ----------------------------------------------------------------
 */

void
pgraft_net_set_self(PgraftNet *net, const PgraftNetSelf *self)
{
	bool		other = net->self.node_id != self->node_id ||
		net->self.incarnation != self->incarnation ||
		net->self.cluster_uid != self->cluster_uid;
	PgraftPeer *peer;
	PgraftConn *conn;

	net->self = *self;
	if (!other)
		return;

	/* what was said under the old identity does not hold any more */
	for (peer = net->peers; peer != NULL; peer = peer->next)
	{
		if (peer->removed)
			continue;
		pgraft_peer_drop(peer);
		pgraft_peer_redial(peer);
	}
	for (conn = net->conns; conn != NULL; conn = conn->next)
		if (conn->kind == CONN_ACCEPTED && conn->state == CONN_OPEN &&
			(conn->cluster_uid != self->cluster_uid || conn->to != self->node_id ||
			 conn->to_incarnation != self->incarnation))
			pgraft_conn_end(conn, END_QUIET, "identity changed");
}

PgraftErrorCode
pgraft_net_set_peers(PgraftNet *net, const PgraftNetPeer *peers, int n_peers, PgraftError *error)
{
	PgraftErrorCode code = PGRAFT_OK;
	PgraftPeer *peer;
	PgraftConn *conn;
	int			i;

	for (peer = net->peers; peer != NULL; peer = peer->next)
		peer->keep = false;
	for (i = 0; i < n_peers; i++)
	{
		peer = pgraft_peer_find(net, peers[i].id);
		if (peer != NULL)
			pgraft_peer_update(peer, &peers[i]);
		else
			peer = pgraft_peer_add(net, &peers[i]);
		if (peer != NULL)
			peer->keep = true;
		else
			code = pgraft_error(error, PGRAFT_ERR_NOMEM, "out of memory");
	}
	for (peer = net->peers; peer != NULL; peer = peer->next)
		if (!peer->removed && !peer->keep)
			pgraft_peer_remove(peer);

	/* it has to repeat its handshake, and the host decides again */
	for (conn = net->conns; conn != NULL; conn = conn->next)
		if (conn->kind == CONN_ACCEPTED && conn->state == CONN_OPEN && !is_from_peer(conn))
			pgraft_conn_end(conn, END_QUIET, "no longer a peer");
	return code;
}

/* The id may have got another owner since the handshake. */
static bool
is_from_peer(PgraftConn *conn)
{
	const PgraftPeer *peer = pgraft_peer_find(conn->net, conn->id);
	char		found[RAFT_NAME_SIZE];

	return peer != NULL &&
		(conn->ssl == NULL || pgraft_tls_peer_is(conn, peer->config.name, found, sizeof(found)));
}

/* A peer that is connected to this member speaks for itself.  What others know of it may be older. */
void
pgraft_net_take_hints(PgraftNet *net, raft_id from, const char *hints, size_t length)
{
	for (PgraftPeer *peer = net->peers; peer != NULL; peer = peer->next)
	{
		if (peer->removed || (peer->config.id != from && has_inbound(peer)) ||
			!pgraft_hint_take(peer, hints, length))
			continue;

		/* the name server may take long to say that it knows nothing */
		peer->at_hint = peer->at_hint || peer->wait_resolver;
		peer->wait_resolver = false;
		pgraft_peer_redial(peer);
	}
}

/* Returns whether the peer's main connection to this member is open. */
static bool
has_inbound(const PgraftPeer *peer)
{
	for (const PgraftConn *conn = peer->net->conns; conn != NULL; conn = conn->next)
		if (conn->kind == CONN_ACCEPTED && conn->state == CONN_OPEN && !conn->bulk &&
			conn->id == peer->config.id)
			return true;
	return false;
}

/* ----------------------------------------------------------------
 * Statistics
 * ----------------------------------------------------------------
 */

int
pgraft_net_peer_stats(PgraftNet *net, PgraftNetPeerStats *stats, int max)
{
	PgraftPeer *peer;
	int			n = 0;

	for (peer = net->peers; peer != NULL && n < max; peer = peer->next)
		if (!peer->removed)
			fill_peer_stats(peer, &stats[n++]);
	return n;
}

static void
fill_peer_stats(PgraftPeer *peer, PgraftNetPeerStats *stats)
{
	const char *address = pgraft_hint_address(peer);

	*stats = peer->stats;
	stats->connected = peer->main != NULL && peer->main->state == CONN_OPEN;
	if (stats->connected && peer->main->ping_outstanding && peer->net->now > peer->main->ping_sent_at)
		stats->unanswered_ms = peer->net->now - peer->main->ping_sent_at;
	if (peer->main != NULL)
		stats->queued_bytes += pgraft_buffer_length(&peer->main->out);
	if (peer->bulk != NULL)
		stats->queued_bytes += pgraft_buffer_length(&peer->bulk->out) +
			pgraft_buffer_length(&peer->bulk->held);
	if (stats->connected && peer->main->ssl != NULL)
	{
		strlcpy(stats->tls_version, SSL_get_version(peer->main->ssl),
				sizeof(stats->tls_version));
		strlcpy(stats->tls_cipher, SSL_get_cipher(peer->main->ssl), sizeof(stats->tls_cipher));
	}
	stats->inbound = has_inbound(peer);
	strlcpy(stats->address, address != NULL ? address : "", sizeof(stats->address));
	stats->is_hinted = pgraft_hint_is_in_use(peer);
}

void
pgraft_net_stats(PgraftNet *net, PgraftNetStats *stats)
{
	stats->accepted = net->accepted;
	stats->rejected = net->rejected;
	stats->pending = (unsigned long) net->n_pending;
}
