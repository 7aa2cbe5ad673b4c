/*-------------------------------------------------------------------------
 *
 * probe.c
 *	  Finds out whether a PostgreSQL server listens at some host and port.
 *
 * It says nothing to the server, and so learns nothing of it.  It blocks: for programs, and
 * for the postmaster before it starts, not for the event loop.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/probe.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "pgraft/net.h"

#define MAX_ADDRESSES 8
#define FIND_MS 500

static int	begin_connecting(const struct addrinfo *address);
static PgraftProbe probe_address(int family, const struct sockaddr *address, socklen_t length,
								 int timeout_ms);

PgraftProbe
pgraft_probe_postgres(const char *host, unsigned int port, int timeout_ms)
{
	struct addrinfo hints;
	struct addrinfo *list = NULL;
	struct addrinfo *one;
	char		service[16];
	PgraftProbe found;

	if (host[0] == '/')
	{
		struct sockaddr_un address;

		memset(&address, 0, sizeof(address));
		address.sun_family = AF_UNIX;
		snprintf(address.sun_path, sizeof(address.sun_path), "%s/.s.PGSQL.%u", host, port);
		return probe_address(AF_UNIX, (struct sockaddr *) &address, sizeof(address), timeout_ms);
	}
	memset(&hints, 0, sizeof(hints));
	hints.ai_socktype = SOCK_STREAM;
	snprintf(service, sizeof(service), "%u", port);
	if (getaddrinfo(host, service, &hints, &list) != 0)
		return PGRAFT_PROBE_SILENT;
	found = list != NULL ? PGRAFT_PROBE_REFUSES : PGRAFT_PROBE_SILENT;
	for (one = list; one != NULL && found != PGRAFT_PROBE_LISTENS; one = one->ai_next)
	{
		PgraftProbe answer = probe_address(one->ai_family, one->ai_addr, one->ai_addrlen, timeout_ms);

		if (answer != PGRAFT_PROBE_REFUSES)
			found = answer;
	}
	freeaddrinfo(list);
	return found;
}

bool
pgraft_find_address(const char *host, unsigned int port, char address[PGRAFT_NUMERIC_ADDRESS_SIZE])
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct addrinfo *list;
	const struct addrinfo *one;
	int			sockets[MAX_ADDRESSES];
	char		service[16];
	int			wait_ms = FIND_MS;
	bool		is_found = false;
	int			n = 0;

	snprintf(service, sizeof(service), "%u", port);
	if (host[0] == '/' || host[0] == '@' || getaddrinfo(host, service, &hints, &list) != 0)
		return false;
	for (one = list; one != NULL && list->ai_next != NULL && n < MAX_ADDRESSES; one = one->ai_next)
		sockets[n++] = begin_connecting(one);
	one = list;
	for (int i = 0; i < n; i++, one = one->ai_next)
	{
		struct pollfd waits = {.fd = sockets[i], .events = POLLOUT};

		if (sockets[i] < 0)
			continue;

		/* after one timeout, all addresses have had their time */
		if (!is_found && poll(&waits, 1, wait_ms) == 0)
			wait_ms = 0;
		if (waits.revents == POLLOUT)
			is_found = getnameinfo(one->ai_addr, one->ai_addrlen, address, PGRAFT_NUMERIC_ADDRESS_SIZE,
								   NULL, 0, NI_NUMERICHOST) == 0;
		close(sockets[i]);
	}
	freeaddrinfo(list);
	return is_found;
}

/* Returns the socket, or -1. */
static int
begin_connecting(const struct addrinfo *address)
{
	int			fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0 || connect(fd, address->ai_addr, address->ai_addrlen) == 0 || errno == EINPROGRESS)
		return fd;
	close(fd);
	return -1;
}

static PgraftProbe
probe_address(int family, const struct sockaddr *address, socklen_t length, int timeout_ms)
{
	int			fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct pollfd waits;
	int			error = 0;
	socklen_t	size = sizeof(error);

	if (fd < 0)
		return PGRAFT_PROBE_SILENT;
	if (connect(fd, address, length) != 0)
		error = errno;
	if (error == EINPROGRESS)
	{
		waits.fd = fd;
		waits.events = POLLOUT;
		if (poll(&waits, 1, timeout_ms) != 1 ||
			getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
			error = ETIMEDOUT;
	}
	close(fd);
	if (error == 0)
		return PGRAFT_PROBE_LISTENS;
	return error == ECONNREFUSED || (family == AF_UNIX && error == ENOENT) ?
		PGRAFT_PROBE_REFUSES : PGRAFT_PROBE_SILENT;
}
