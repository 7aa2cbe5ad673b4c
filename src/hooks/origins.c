/*-------------------------------------------------------------------------
 *
 * origins.c
 *	  Recognizes the processes of other tools that apply changes under a replication origin.
 *
 * A tool such as pglogical confirms to its publisher what this server has flushed, and the
 * publisher then forgets it.  It has its own connection, so subscriber.c cannot limit what it
 * confirms.  Instead guard.c lets its commits return only when the sync set has them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/origins.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "replication/logicalworker.h"
#include "replication/origin.h"
#include "storage/fd.h"

#include "pgraft/hooks.h"

int
pgraft_ha_applied_origin(void)
{
	int			origin = pgraft_session_origin();

	if (origin == 0 || origin == DoNotReplicateId || IsLogicalWorker() ||
		pgraft_ha_shared->document.mode == PGRAFT_HA_ASYNC)
		return 0;
	return origin;
}

/*
 * Replaces each socket by /dev/null, so that its number is not used again.  shutdown() would
 * also affect the processes that share an inherited socket.
 */
void
pgraft_ha_disconnect_worker(void)
{
	int			nothing = open("/dev/null", O_RDWR | O_CLOEXEC);

	for (int fd = STDERR_FILENO + 1; fd < 2 * max_files_per_process; fd++)
	{
		int			type;
		socklen_t	length = sizeof(type);

		if (getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &length) == 0 && type == SOCK_STREAM &&
			dup2(nothing, fd) < 0)
			(void) shutdown(fd, SHUT_RDWR);
	}
	if (nothing >= 0)
		close(nothing);
}
