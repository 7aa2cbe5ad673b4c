/*-------------------------------------------------------------------------
 *
 * listener.c
 *	  Listening sockets, and accepted connections until their handshake is complete.
 *
 * An accepted connection is not trusted.  Until its HELLO is accepted, it costs at most
 * a few kilobytes and handshake_timeout_ms.  There are at most max_pending such
 * connections, and a new one replaces the oldest.  Without TLS, only this user may connect,
 * over a loopback address.  With TLS, every connection must use TLS.  After TLS has verified the
 * certificate chain, the certificate must contain the name in HELLO.  For the id of a
 * known member it must contain that member's name.  Then the host decides.  If it
 * refuses an unknown caller, the refusal contains no information about this member.
 *
 * Refusals are counted and logged, but not too often (report.c).  Connections that are
 * closed without a single byte are not logged, because port checks and our own probes
 * look like that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/listener.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>
#include <netdb.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "net_internal.h"

#define BACKLOG 64
#define TLS_FIRST_BYTE 0x16

typedef struct PeerCertificate
{
	PgraftConn *conn;
	char		found[128];		/* its first name, for the log */
} PeerCertificate;

static PgraftErrorCode open_one(PgraftNet *net, const char *host, PgraftError *error);
static PgraftErrorCode listen_on(PgraftNet *net, const PgraftAddress *address,
								 PgraftError *error);
static bool is_listening_on(PgraftNet *net, const PgraftAddress *address);
static void set_port(PgraftAddress *address, unsigned int port);
static void pause_accepting(PgraftNet *net, int error);
static void add_accepted(PgraftNet *net, int fd, const PgraftAddress *address);
static void evict_oldest(PgraftNet *net, bool pending);
static bool accept_claimant(PgraftConn *conn, const PgraftFrameHeader *header, const PgraftHello *hello);
static void record_identity(PgraftConn *conn, const PgraftFrameHeader *header, const PgraftHello *hello);
static bool check_name(PgraftConn *conn, const PgraftFrameHeader *header,
					   const PgraftHello *hello);
static void refuse_old_site(PgraftConn *conn, const PgraftFrameHeader *header);
static bool has_name(void *certificate, const char *name);
static PgraftHelloStatus check(PgraftConn *conn, const PgraftFrameHeader *header,
							   const PgraftHello *hello, char *text, size_t text_size);
static void admit(PgraftConn *conn);

/* ----------------------------------------------------------------
 * Opening
 * ----------------------------------------------------------------
 */

PgraftErrorCode
pgraft_listener_open(PgraftNet *net, PgraftError *error)
{
	const char *list = net->options.listen_address[0] != '\0' ?
		net->options.listen_address : net->self.address;
	char		copy[RAFT_ADDRESS_SIZE];
	char	   *rest = NULL;
	char	   *host;

	strlcpy(copy, list, sizeof(copy));
	for (host = strtok_r(copy, ", \t", &rest); host != NULL; host = strtok_r(NULL, ", \t", &rest))
	{
		PgraftErrorCode code = open_one(net, host, error);

		if (code != PGRAFT_OK)
			return code;
	}
	if (net->n_listeners == 0)
		return pgraft_error(error, PGRAFT_ERR_CONFIG, "no address to listen on");
	return PGRAFT_OK;
}

static PgraftErrorCode
open_one(PgraftNet *net, const char *host, PgraftError *error)
{
	PgraftAddress addresses[MAX_ADDRESSES];
	bool		all = strcmp(host, "*") == 0;
	int			n_addresses;
	int			n_opened = 0;
	int			result;
	int			i;

	result = pgraft_resolve_now(all ? NULL : host, net->options.listen_port,
								all ? AI_PASSIVE : 0, addresses, MAX_ADDRESSES, &n_addresses);
	if (result != 0)
		return pgraft_error(error, PGRAFT_ERR_CONFIG, "could not resolve \"%s\": %s",
							host, gai_strerror(result));
	for (i = 0; i < n_addresses; i++)
	{
		PgraftErrorCode code;

		if (net->tls == NULL && !pgraft_is_loopback((struct sockaddr *) &addresses[i].addr))
		{
			pgraft_error(error, PGRAFT_ERR_CONFIG,
						 "cannot listen on \"%s\" without certificates", host);
			pgraft_error_detail(error, "Without TLS members connect over loopback addresses only.");
			pgraft_error_hint(error, "Set \"pgraft.ssl_cert_file\", \"pgraft.ssl_key_file\" and \"pgraft.ssl_ca_file\", or \"pgraft.listen_address\" to a loopback address.");
			return PGRAFT_ERR_CONFIG;
		}

		/* port 0: all addresses get the port that the first one got */
		if (net->n_listeners > 0)
			set_port(&addresses[i], pgraft_net_listen_port(net));
		if (is_listening_on(net, &addresses[i]))
		{
			n_opened++;
			continue;
		}
		code = listen_on(net, &addresses[i], error);
		if (code == PGRAFT_OK)
			n_opened++;

		/* a name or "*" may stand for a family that this machine lacks */
		else if (code != PGRAFT_ERR_NOT_FOUND || (i == n_addresses - 1 && n_opened == 0))
			return code == PGRAFT_ERR_NOT_FOUND ? PGRAFT_ERR_CONFIG : code;
	}
	return PGRAFT_OK;
}

/* PGRAFT_ERR_NOT_FOUND: this machine has no such address. */
static PgraftErrorCode
listen_on(PgraftNet *net, const PgraftAddress *address, PgraftError *error)
{
	const struct sockaddr *addr = (const struct sockaddr *) &address->addr;
	PgraftListener *listener = &net->listeners[net->n_listeners];
	struct epoll_event event;
	char		text[REMOTE_TEXT_SIZE];
	int			one = 1;
	int			fd;
	int			failure;

	pgraft_address_text(addr, address->length, text, sizeof(text));
	if (net->n_listeners == MAX_LISTENERS)
		return pgraft_error(error, PGRAFT_ERR_CONFIG,
							"cannot listen on more than %d addresses", MAX_LISTENERS);
	fd = socket(addr->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd >= 0)
	{
		memset(&event, 0, sizeof(event));
		event.events = EPOLLIN;
		event.data.ptr = listener;
		(void) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
		if (addr->sa_family == AF_INET6)
			(void) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof(one));
		if (bind(fd, addr, address->length) == 0 && listen(fd, BACKLOG) == 0 &&
			epoll_ctl(net->epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0)
		{
			listener->source = SOURCE_LISTENER;
			listener->fd = fd;
			net->n_listeners++;
			return PGRAFT_OK;
		}
	}
	failure = errno;
	if (fd >= 0)
		close(fd);
	pgraft_error(error, failure == EADDRINUSE ? PGRAFT_ERR_IN_USE : PGRAFT_ERR_CONFIG,
				 "could not listen on address \"%s\", port %u: %s",
				 text, net->options.listen_port, strerror(failure));
	if (failure == EADDRINUSE)
		pgraft_error_hint(error, "Is another server using this port?  If not, wait a few seconds and retry.");
	if (failure == EAFNOSUPPORT || failure == EADDRNOTAVAIL)
		return PGRAFT_ERR_NOT_FOUND;
	return failure == EADDRINUSE ? PGRAFT_ERR_IN_USE : PGRAFT_ERR_CONFIG;
}

static bool
is_listening_on(PgraftNet *net, const PgraftAddress *address)
{
	int			i;

	for (i = 0; i < net->n_listeners; i++)
	{
		struct sockaddr_storage own;
		socklen_t	size = sizeof(own);

		memset(&own, 0, sizeof(own));
		if (getsockname(net->listeners[i].fd, (struct sockaddr *) &own, &size) == 0 &&
			size == address->length && memcmp(&own, &address->addr, size) == 0)
			return true;
	}
	return false;
}

static void
set_port(PgraftAddress *address, unsigned int port)
{
	if (address->addr.ss_family == AF_INET6)
		((struct sockaddr_in6 *) &address->addr)->sin6_port = htons((uint16) port);
	else
		((struct sockaddr_in *) &address->addr)->sin_port = htons((uint16) port);
}

unsigned int
pgraft_net_listen_port(PgraftNet *net)
{
	struct sockaddr_storage own;
	socklen_t	size = sizeof(own);

	memset(&own, 0, sizeof(own));
	if (net->n_listeners == 0 ||
		getsockname(net->listeners[0].fd, (struct sockaddr *) &own, &size) != 0)
		return 0;
	if (own.ss_family == AF_INET6)
		return ntohs(((struct sockaddr_in6 *) &own)->sin6_port);
	return ntohs(((struct sockaddr_in *) &own)->sin_port);
}

void
pgraft_listener_close(PgraftNet *net)
{
	int			i;

	for (i = 0; i < net->n_listeners; i++)
		close(net->listeners[i].fd);
	net->n_listeners = 0;
}

/* ----------------------------------------------------------------
 * Accepting
 * ----------------------------------------------------------------
 */

void
pgraft_listener_accept(PgraftNet *net, PgraftListener *listener)
{
	int			i;

	for (i = 0; i < ACCEPT_BUDGET && !net->accept_paused; i++)
	{
		PgraftAddress address;
		int			fd;

		memset(&address, 0, sizeof(address));
		address.length = sizeof(address.addr);
		fd = accept4(listener->fd, (struct sockaddr *) &address.addr, &address.length,
					 SOCK_NONBLOCK | SOCK_CLOEXEC);
		if (fd >= 0)
			add_accepted(net, fd, &address);
		else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)
			pause_accepting(net, errno);
		else if (errno != EINTR && errno != ECONNABORTED)
			return;
	}
}

/*
 * The connection stays in the backlog, so epoll would report it again and
 * again: stop polling the listeners for a moment.
 */
static void
pause_accepting(PgraftNet *net, int error)
{
	char		reason[REASON_SIZE];
	int			i;

	for (i = 0; i < net->n_listeners; i++)
		(void) epoll_ctl(net->epoll_fd, EPOLL_CTL_DEL, net->listeners[i].fd, NULL);
	net->accept_paused = true;
	net->accept_again_at = net->now + ACCEPT_PAUSE_MS;
	pgraft_net_due(net, net->accept_again_at);
	snprintf(reason, sizeof(reason), "could not accept a connection: %s", strerror(error));
	pgraft_report_problem(net, "", END_ACCEPT, reason);
}

void
pgraft_listener_run_deadlines(PgraftNet *net)
{
	int			i;

	if (!net->accept_paused)
		return;
	if (net->now < net->accept_again_at)
	{
		pgraft_net_due(net, net->accept_again_at);
		return;
	}
	net->accept_paused = false;
	for (i = 0; i < net->n_listeners; i++)
	{
		struct epoll_event event;

		memset(&event, 0, sizeof(event));
		event.events = EPOLLIN;
		event.data.ptr = &net->listeners[i];
		if (epoll_ctl(net->epoll_fd, EPOLL_CTL_ADD, net->listeners[i].fd, &event) != 0 &&
			errno != EEXIST)
			pause_accepting(net, errno);
	}
}

static void
add_accepted(PgraftNet *net, int fd, const PgraftAddress *address)
{
	const struct sockaddr *addr = (const struct sockaddr *) &address->addr;
	PgraftConn *conn;
	char		remote[REMOTE_TEXT_SIZE];

	net->accepted++;
	pgraft_address_text(addr, address->length, remote, sizeof(remote));
	if (net->tls == NULL && !pgraft_is_loopback(addr))
	{
		close(fd);
		net->rejected++;
		pgraft_report_refusal(net, remote, END_NOT_LOOPBACK,
							  "plaintext connections are accepted from loopback addresses only");
		return;
	}
	if (net->n_pending >= Max(net->options.max_pending, 1))
		evict_oldest(net, true);
	pgraft_set_socket_options(net, fd);
	conn = pgraft_conn_new(net, fd, CONN_ACCEPTED, NULL, EPOLLIN);
	if (conn == NULL)
	{
		net->rejected++;
		pgraft_report_refusal(net, remote, END_MEMORY, "out of memory");
		return;
	}
	strlcpy(conn->remote, remote, sizeof(conn->remote));
	conn->state = net->tls != NULL ? CONN_SNIFFING : CONN_HELLO;
	conn->pending = true;
	net->n_pending++;
	conn->deadline = net->now + net->options.handshake_timeout_ms;
	pgraft_net_due(net, conn->deadline);
	if (net->tls == NULL)
		(void) pgraft_conn_check_owner(conn, address);
}

/* Of the pending, or of the open accepted connections; those in front are newer. */
static void
evict_oldest(PgraftNet *net, bool pending)
{
	PgraftConn *oldest = NULL;
	PgraftConn *conn;

	for (conn = net->conns; conn != NULL; conn = conn->next)
		if (conn->kind == CONN_ACCEPTED && conn->state != CONN_DEAD && conn->pending == pending)
			oldest = conn;
	if (oldest != NULL)
		pgraft_conn_end(oldest, END_LIMIT, pending ?
						"too many connections without a handshake" :
						"too many connections");
}

void
pgraft_listener_sniff(PgraftConn *conn)
{
	unsigned char first;
	const unsigned char *data;
	size_t		n_read;
	ssize_t		n;

	if (pgraft_buffer_length(&conn->in) == 0)
	{
		n = recv(conn->fd, &first, 1, MSG_PEEK);
		if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR))
			return;
		if (n <= 0)
		{
			pgraft_conn_end(conn, END_CLOSED, "connection closed");
			return;
		}
		if (first == TLS_FIRST_BYTE)
		{
			if (pgraft_tls_start(conn, true))
				conn->state = CONN_TLS_HANDSHAKE;
			else
				pgraft_conn_end(conn, END_MEMORY, "out of memory");
			return;
		}
	}

	/* it will be refused; wait for enough to say why */
	if (pgraft_conn_fill(conn, &n_read) == IO_WAIT)
		return;
	data = conn->in.data + conn->in.start;
	if (n_read > 0 && pgraft_buffer_length(&conn->in) < PGRAFT_WIRE_MAGIC_BYTES)
		return;
	if (pgraft_buffer_length(&conn->in) >= PGRAFT_WIRE_MAGIC_BYTES && pgraft_wire_is_magic(data))
		pgraft_conn_end(conn, END_PLAINTEXT, "plaintext on a TLS port");
	else
		pgraft_conn_end(conn, END_NOT_TLS, "not a TLS handshake");
}

/* ----------------------------------------------------------------
 * Handshake
 * ----------------------------------------------------------------
 */

void
pgraft_listener_hello(PgraftConn *conn, const PgraftFrameHeader *header,
					  const unsigned char *payload)
{
	PgraftNet  *net = conn->net;
	PgraftHello hello;
	PgraftHelloStatus status;
	PgraftError error;
	char		text[REASON_SIZE] = "";
	char		name[RAFT_NAME_SIZE];
	bool		is_known;

	memset(&error, 0, sizeof(error));
	if (pgraft_wire_decode_hello(payload, header->length, &hello, &error) != PGRAFT_OK)
	{
		pgraft_conn_end(conn, END_PROTOCOL, "%s", error.message);
		return;
	}
	if (accept_claimant(conn, header, &hello))
		return;
	if (!pgraft_admission_is_possible(net->self.node_id, header, &hello))
	{
		pgraft_conn_end(conn, END_PROTOCOL, "invalid handshake from member %u",
						header->from);
		return;
	}
	if (conn->ssl != NULL && !check_name(conn, header, &hello))
		return;

	status = check(conn, header, &hello, text, sizeof(text));
	if (conn->state == CONN_DEAD)
		return;
	record_identity(conn, header, &hello);

	is_known = net->callbacks.expected_name(net->callbacks.context, header->from, name);
	conn->is_stranger = pgraft_admission_is_stranger(status, is_known);
	if (!pgraft_conn_send_hello(conn, PGRAFT_FRAME_HELLO_REPLY, false, status))
		pgraft_conn_end(conn, END_MEMORY, "out of memory");
	else if (status != PGRAFT_HELLO_OK)
		pgraft_conn_end(conn, END_HANDSHAKE, "%s%s%s", pgraft_hello_status_text(status),
						text[0] != '\0' ? ": " : "", text);
	else
		admit(conn);
}

/* Answers a claimant as the member that it expects, if the host wants to hear it.  Returns whether it did. */
static bool
accept_claimant(PgraftConn *conn, const PgraftFrameHeader *header, const PgraftHello *hello)
{
	PgraftNet  *net = conn->net;
	PeerCertificate certificate = {conn, ""};

	if (net->callbacks.hears_claimant == NULL ||
		!pgraft_admission_is_claim(&net->self, header, hello, conn->ssl != NULL) ||
		(conn->ssl != NULL && !has_name(&certificate, hello->name)) ||
		!net->callbacks.hears_claimant(net->callbacks.context))
		return false;
	record_identity(conn, header, hello);
	conn->is_stranger = true;
	strlcpy(conn->claimant, hello->address, sizeof(conn->claimant));
	if (pgraft_conn_send_hello(conn, PGRAFT_FRAME_HELLO_REPLY, false, PGRAFT_HELLO_OK))
		admit(conn);
	else
		pgraft_conn_end(conn, END_MEMORY, "out of memory");
	return true;
}

/* Records the identities of the handshake, which each later frame must repeat. */
static void
record_identity(PgraftConn *conn, const PgraftFrameHeader *header, const PgraftHello *hello)
{
	conn->id = header->from;
	conn->incarnation = header->from_incarnation;
	conn->cluster_uid = header->cluster_uid;
	conn->to = header->to;
	conn->to_incarnation = header->to_incarnation;
	conn->bulk = hello->bulk;
	conn->process = hello->process;
}

/*
 * Ends the connection, and is false, unless the certificate is the sender's and the sender
 * is who it says it is.
 */
static bool
check_name(PgraftConn *conn, const PgraftFrameHeader *header, const PgraftHello *hello)
{
	PgraftNet  *net = conn->net;
	char		expected[RAFT_NAME_SIZE] = "";
	PeerCertificate certificate = {conn, ""};
	const char *missing;

	if (!net->callbacks.expected_name(net->callbacks.context, header->from, expected))
		strlcpy(expected, hello->name, sizeof(expected));
	if (conn->state == CONN_DEAD)
		return false;
	missing = pgraft_admission_missing_name(expected, hello, has_name, &certificate);
	if (missing != NULL && pgraft_admission_announces_cluster(&net->self, header->cluster_uid))
		refuse_old_site(conn, header);
	else if (missing == expected)
		pgraft_conn_end(conn, END_NAME,
						"certificate name \"%s\" does not match member name \"%s\"",
						certificate.found, expected);
	else if (missing != NULL)
		pgraft_conn_end(conn, END_NAME, "member %u is \"%s\" but calls itself \"%s\"",
						header->from, expected, hello->name);
	return missing == NULL;
}

/*
 * Tells a member of the old cluster of the takeover or the recovery, although another member
 * has its id now.
 */
static void
refuse_old_site(PgraftConn *conn, const PgraftFrameHeader *header)
{
	bool		is_later = pgraft_admission_has_replaced(conn->net->self.cluster_uid, header->cluster_uid);
	PgraftHelloStatus status = is_later ? PGRAFT_HELLO_REPLACED : PGRAFT_HELLO_WRONG_CLUSTER;

	conn->is_stranger = true;
	conn->cluster_uid = header->cluster_uid;
	(void) pgraft_conn_send_hello(conn, PGRAFT_FRAME_HELLO_REPLY, false, status);
	pgraft_conn_end(conn, END_HANDSHAKE, "%s", pgraft_hello_status_text(status));
}

static bool
has_name(void *certificate, const char *name)
{
	PeerCertificate *peer = certificate;

	return pgraft_tls_peer_is(peer->conn, name, peer->found, sizeof(peer->found));
}

static PgraftHelloStatus
check(PgraftConn *conn, const PgraftFrameHeader *header, const PgraftHello *hello,
	  char *text, size_t text_size)
{
	PgraftNet  *net = conn->net;
	PgraftHelloStatus status;

	status = net->callbacks.hello(net->callbacks.context, header, hello, conn->remote,
								  text, text_size);
	if (status != PGRAFT_HELLO_OK)
		return status;

	/*
	 * the host may have taken over an identity; later frames are held against
	 * it
	 */
	if (header->cluster_uid == 0 || header->cluster_uid != net->self.cluster_uid)
		return PGRAFT_HELLO_WRONG_CLUSTER;
	if (header->to != net->self.node_id || header->to_incarnation != net->self.incarnation)
		return PGRAFT_HELLO_WRONG_MEMBER;
	return PGRAFT_HELLO_OK;
}

static void
admit(PgraftConn *conn)
{
	PgraftNet  *net = conn->net;
	PgraftPeer *peer = pgraft_peer_find(net, conn->id);
	PgraftConn *other;
	int			n_open = 0;

	/* the peer knows best which of its connections it still uses */
	for (other = net->conns; other != NULL; other = other->next)
	{
		if (other == conn || other->kind != CONN_ACCEPTED || other->state != CONN_OPEN)
			continue;
		if (other->id == conn->id && other->bulk == conn->bulk)
			pgraft_conn_end(other, END_QUIET, "replaced");
		else
			n_open++;
	}
	if (n_open >= MAX_AUTHENTICATED)
		evict_oldest(net, false);
	pgraft_conn_open(conn);
	(void) pgraft_conn_write(conn);
	pgraft_net_log(net, PGRAFT_NET_DEBUG, "accepted %s connection of member %u from %s",
				   conn->bulk ? "a bulk" : "the", conn->id, conn->remote);
	if (peer != NULL)
		pgraft_revocation_record(peer, conn);
	if (peer != NULL && !conn->bulk)
		pgraft_peer_handshake_done(peer);
}
