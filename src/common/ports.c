/*-------------------------------------------------------------------------
 *
 * ports.c
 *	  Finds out whether a TCP port is free.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/ports.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include "pgraft/ports.h"

int
pgraft_try_port(const char *host, int port)
{
	struct addrinfo hints;
	struct addrinfo *list = NULL;
	struct addrinfo *item;
	char		service[16];
	int			one = 1;
	int			result = EADDRNOTAVAIL;

	memset(&hints, 0, sizeof(hints));
	hints.ai_family = AF_UNSPEC;
	hints.ai_socktype = SOCK_STREAM;
	hints.ai_flags = AI_PASSIVE;
	snprintf(service, sizeof(service), "%d", port);
	if (getaddrinfo(host, service, &hints, &list) != 0)
		return EADDRNOTAVAIL;
	for (item = list; item != NULL && result != EADDRINUSE; item = item->ai_next)
	{
		int			fd = socket(item->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

		if (fd < 0)
			continue;
		(void) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
		if (bind(fd, item->ai_addr, item->ai_addrlen) == 0 && listen(fd, 1) == 0)
			result = 0;
		else if (result != 0 || errno == EADDRINUSE)
			result = errno;
		close(fd);
	}
	freeaddrinfo(list);
	return result;
}
