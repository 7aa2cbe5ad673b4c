/*-------------------------------------------------------------------------
 *
 * listen.c
 *	  The sockets on which the HTTP service listens.
 *
 * The worker opens them and keeps them, whatever becomes of the process that accepts from
 * them.  A port that is taken is tried again: a server that was just stopped may still have it
 * for a moment.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/listen.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "nodes/pg_list.h"
#include "postmaster/postmaster.h"
#include "utils/varlena.h"

#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"

#include "internal.h"

#define TIMEOUT_MS 1000			/* before a port that is taken is a fault */
#define QUEUE 128

static int	listen_on(const char *host, int *listeners, int n, StringInfo faults);
static int	open_socket(const struct addrinfo *address);
static void complain(const char *faults);

static raft_time tried_since = 0;

/* Fills `listeners`, which has PGRAFT_HTTP_MAX_LISTEN elements; returns how many there are. */
int
pgraft_http_listen(int *listeners)
{
	char	   *hosts = pstrdup(pgraft_http_listen_addresses[0] != '\0' ? pgraft_http_listen_addresses :
								ListenAddresses[0] != '\0' ? ListenAddresses : "localhost");
	StringInfoData faults;
	List	   *names;
	ListCell   *name;
	int			n = 0;

	if (tried_since == 0)
		tried_since = pgraft_monotonic_ms();
	initStringInfo(&faults);
	if (!SplitGUCList(hosts, ',', &names))
		appendStringInfo(&faults, "invalid list \"%s\"", hosts);
	else
		foreach(name, names)
			n = listen_on(lfirst(name), listeners, n, &faults);
	if (faults.len > 0 && pgraft_monotonic_ms() - tried_since < TIMEOUT_MS)
		while (n > 0)
			close(listeners[--n]);
	else if (faults.len > 0)
		complain(faults.data);
	if (n > 0)
		ereport(LOG,
				(errmsg("pgraft answers HTTP requests on port %d", pgraft_http_port)));
	pfree(faults.data);
	pfree(hosts);
	return n;
}

/*
 * Returns the new n.  One address of a host is enough: a name may stand for some that the
 * machine has not.
 */
static int
listen_on(const char *host, int *listeners, int n, StringInfo faults)
{
	const char *reason = NULL;
	int			before = n;
	struct addrinfo hints;
	struct addrinfo *addresses;
	struct addrinfo *address;
	char		port[16];
	int			error;

	memset(&hints, 0, sizeof(hints));
	hints.ai_socktype = SOCK_STREAM;
	hints.ai_flags = AI_PASSIVE;
	snprintf(port, sizeof(port), "%d", pgraft_http_port);
	error = getaddrinfo(strcmp(host, "*") == 0 ? NULL : host, port, &hints, &addresses);
	if (error != 0)
		reason = gai_strerror(error);
	else
	{
		for (address = addresses; address != NULL && n < PGRAFT_HTTP_MAX_LISTEN; address = address->ai_next)
		{
			int			fd = open_socket(address);

			if (fd >= 0)
				listeners[n++] = fd;
			else
				reason = strerror(errno);
		}
		freeaddrinfo(addresses);
	}
	if (n == before)
		appendStringInfo(faults, "%s\"%s\": %s", faults->len > 0 ? ", " : "", host,
						 reason != NULL ? reason : "too many addresses");
	return n;
}

/* -1 and errno */
static int
open_socket(const struct addrinfo *address)
{
	int			on = 1;
	int			fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int			save_errno;

	if (fd < 0)
		return -1;
	(void) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));

	/* for a second, nobody is woken for a client that has sent nothing */
	(void) setsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &on, sizeof(on));
	if (address->ai_family == AF_INET6)
		(void) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
	if (bind(fd, address->ai_addr, address->ai_addrlen) == 0 && listen(fd, QUEUE) == 0)
		return fd;
	save_errno = errno;
	close(fd);
	errno = save_errno;
	return -1;
}

/* Once in a while. */
static void
complain(const char *faults)
{
	static raft_time told = 0;
	raft_time	now = pgraft_monotonic_ms();

	if (told != 0 && now - told < 60 * TIMEOUT_MS)
		return;
	told = now;
	ereport(LOG,
			(errmsg("could not listen for HTTP requests on port %d: %s", pgraft_http_port, faults),
			 errhint("See \"pgraft.http_port\" and \"pgraft.http_listen_addresses\".")));
}
