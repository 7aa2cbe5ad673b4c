/*-------------------------------------------------------------------------
 *
 * socket_owner.c
 *	  Authenticates the other end of a plaintext connection by the user that owns its socket.
 *
 * SO_PEERCRED works only for Unix sockets, so the kernel is asked as "ss" does it: see sock_diag(7).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/socket_owner.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

#include "net_internal.h"

static void copy_endpoint(const PgraftAddress *address, __be32 * host, __be16 * port);
static int	find_socket(const struct inet_diag_req_v2 *query, struct inet_diag_msg *found);

/* A socket that waits for accept() has no owner yet, so a dialed connection is judged by its listener. */
bool
pgraft_conn_check_owner(PgraftConn *conn, const PgraftAddress *remote)
{
	bool		is_dialed = conn->kind != CONN_ACCEPTED;
	struct inet_diag_req_v2 query = {
		.sdiag_family = (__u8) remote->addr.ss_family, .sdiag_protocol = IPPROTO_TCP
	};
	struct inet_diag_msg found = {0};
	PgraftAddress own = {.length = sizeof(own.addr)};
	int			error;

	query.id.idiag_cookie[0] = query.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
	copy_endpoint(remote, query.id.idiag_src, &query.id.idiag_sport);
	if (!is_dialed && getsockname(conn->fd, (struct sockaddr *) &own.addr, &own.length) == 0)
		copy_endpoint(&own, query.id.idiag_dst, &query.id.idiag_dport);
	error = find_socket(&query, &found);

	/*
	 * without such a connection, the kernel answers with a listener on that
	 * port
	 */
	if (error == ENOENT ||
		(error == 0 && (found.idiag_inode == 0 || (found.idiag_state == TCP_LISTEN) != is_dialed)))
		pgraft_conn_end(conn, END_CLOSED, "the other end has closed its socket, or the kernel lacks the module \"tcp_diag\"");
	else if (error != 0)
		pgraft_conn_end(conn, END_FOREIGN_USER, "could not find the user at the other end, so members need certificates: %s",
						strerror(error));
	else if (found.idiag_uid != conn->net->user && found.idiag_uid != 0)
		pgraft_conn_end(conn, END_FOREIGN_USER, "the other end belongs to user %u, and members of different users need certificates",
						(unsigned int) found.idiag_uid);
	else
		return true;
	return false;
}

static void
copy_endpoint(const PgraftAddress *address, __be32 * host, __be16 * port)
{
	const struct sockaddr_in *in = (const struct sockaddr_in *) &address->addr;
	const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *) &address->addr;

	if (address->addr.ss_family == AF_INET6)
	{
		memcpy(host, &in6->sin6_addr, sizeof(in6->sin6_addr));
		*port = in6->sin6_port;
	}
	else
	{
		*host = in->sin_addr.s_addr;
		*port = in->sin_port;
	}
}

/* Looks up one socket.  Returns 0 or an errno.  The kernel answers within send(), so nothing waits. */
static int
find_socket(const struct inet_diag_req_v2 *query, struct inet_diag_msg *found)
{
	struct
	{
		struct nlmsghdr header;
		struct inet_diag_req_v2 query;
	}			request = {
		{.nlmsg_len = sizeof(request), .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
		*query
	};
	struct
	{
		struct nlmsghdr header;
		union
		{
			struct inet_diag_msg socket;
			struct nlmsgerr failure;
		}			body;
	}			answer = {0};
	int			fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	int			error = 0;

	if (fd < 0)
		return errno;
	if (send(fd, &request, sizeof(request), 0) < 0 || recv(fd, &answer, sizeof(answer), 0) < 0)
		error = errno;
	else if (answer.header.nlmsg_type == SOCK_DIAG_BY_FAMILY)
		*found = answer.body.socket;
	else if (answer.header.nlmsg_type == NLMSG_ERROR && answer.body.failure.error < 0)
		error = -answer.body.failure.error;
	else
		error = EPROTO;
	close(fd);
	return error;
}
