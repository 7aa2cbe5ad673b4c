/*-------------------------------------------------------------------------
 *
 * sockets.c
 *	  Closes single connections of a PgBouncer.
 *
 * The proxy takes a copy of the socket and shuts it down.  That works with each version of PgBouncer, also
 * for a login, but needs Linux 5.6 and a system call that containers often forbid.  KILL_CLIENT is the
 * substitute.  It misses a client whose password lookup hangs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/sockets.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <dirent.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include "pgraft/descriptors.h"

#include "internal.h"

#define ENDS_SIZE (2 * CTL_ADDRESS_SIZE)

static bool may_copy_descriptors(const CtlPooler *pooler);
static bool shut_down(const CtlPooler *pooler, const PGresult *sockets, const bool *chosen);
static bool describe_ends(int fd, char *ends);
static int	compare_ends(const void *a, const void *b);
static void kill_client(CtlPooler *pooler, const PGresult *sockets, int row);

bool
ctl_can_close_sockets(const CtlProxy *proxy, const CtlPooler *pooler)
{
	return proxy->version >= CTL_PGBOUNCER_CURRENT || may_copy_descriptors(pooler);
}

bool
ctl_close_sockets(const CtlProxy *proxy, CtlPooler *pooler, const PGresult *sockets, const bool *chosen)
{
	bool		has_any = false;

	for (int row = 0; row < PQntuples(sockets); row++)
		has_any = has_any || chosen[row];
	if (!pooler->is_running || !has_any ||
		(may_copy_descriptors(pooler) && shut_down(pooler, sockets, chosen)))
		return true;
	if (proxy->version < CTL_PGBOUNCER_CURRENT)
		return false;
	for (int row = 0; row < PQntuples(sockets); row++)
		if (chosen[row])
			kill_client(pooler, sockets, row);
	return true;
}

static bool
may_copy_descriptors(const CtlPooler *pooler)
{
	int			fd = pgraft_copy_descriptor(pooler->child.pid, STDERR_FILENO);

	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

/*
 * Shuts down the sockets that have the addresses of the chosen rows.  Returns false if it cannot list
 * them.
 */
static bool
shut_down(const CtlPooler *pooler, const PGresult *sockets, const bool *chosen)
{
	char		path[64];
	char		ends[ENDS_SIZE];
	char	   *wanted;
	size_t		n = 0;
	DIR		   *directory;
	const struct dirent *entry;

	snprintf(path, sizeof(path), "/proc/%d/fd", (int) pooler->child.pid);
	if ((directory = opendir(path)) == NULL)
		return false;
	wanted = pg_malloc((size_t) PQntuples(sockets) * ENDS_SIZE);
	for (int row = 0; row < PQntuples(sockets); row++)
		if (chosen[row])
			snprintf(wanted + n++ * ENDS_SIZE, ENDS_SIZE, "%s %s %s", ctl_field(sockets, row, "addr"),
					 ctl_field(sockets, row, "port"), ctl_field(sockets, row, "local_port"));
	qsort(wanted, n, ENDS_SIZE, compare_ends);
	while ((entry = readdir(directory)) != NULL)
	{
		int			number = ctl_number_of(entry->d_name);
		int			fd = number > STDERR_FILENO ? pgraft_copy_descriptor(pooler->child.pid, number) : -1;

		if (fd < 0)
			continue;
		if (describe_ends(fd, ends) && bsearch(ends, wanted, n, ENDS_SIZE, compare_ends) != NULL)
			(void) shutdown(fd, SHUT_RDWR);
		close(fd);
	}
	closedir(directory);
	pg_free(wanted);
	return true;
}

/*
 * Writes the peer's address, its port and the local port.  Returns false unless it is a connected TCP
 * socket.
 */
static bool
describe_ends(int fd, char *ends)
{
	struct sockaddr_storage peer;
	struct sockaddr_storage local;
	socklen_t	peer_size = sizeof(peer);
	socklen_t	local_size = sizeof(local);
	char		address[CTL_ADDRESS_SIZE];
	char		port[8];
	char		local_port[8];

	if (getpeername(fd, (struct sockaddr *) &peer, &peer_size) != 0 || peer.ss_family == AF_UNIX ||
		getsockname(fd, (struct sockaddr *) &local, &local_size) != 0 ||
		getnameinfo((struct sockaddr *) &peer, peer_size, address, sizeof(address), port, sizeof(port),
					NI_NUMERICHOST | NI_NUMERICSERV) != 0 ||
		getnameinfo((struct sockaddr *) &local, local_size, NULL, 0, local_port, sizeof(local_port),
					NI_NUMERICSERV) != 0)
		return false;

	/* PgBouncer shows no zone */
	address[strcspn(address, "%")] = '\0';
	snprintf(ends, ENDS_SIZE, "%s %s %s", address, port, local_port);
	return true;
}

static int
compare_ends(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* Disconnects the client in a row, or the one that uses the server in it.  It may be gone by now. */
static void
kill_client(CtlPooler *pooler, const PGresult *sockets, int row)
{
	const char *client = ctl_field(sockets, row, ctl_field(sockets, row, "type")[0] == 'C' ? "ptr" : "link");
	int			pointers = PQfnumber(sockets, "ptr");
	char		command[64];

	for (int i = 0; i < PQntuples(sockets) && client[0] != '\0' && pointers >= 0; i++)
	{
		if (strcmp(PQgetvalue(sockets, i, pointers), client) != 0)
			continue;
		snprintf(command, sizeof(command), "KILL_CLIENT %s", ctl_field(sockets, i, "id"));
		PQclear(ctl_query_pooler(pooler, command));
	}
}
