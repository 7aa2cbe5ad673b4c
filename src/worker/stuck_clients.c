/*-------------------------------------------------------------------------
 *
 * stuck_clients.c
 *	  Ends the connections of sessions that are stuck on a primary that may have been replaced.
 *
 * A session that waits for a hung disk or a blocked server log reacts to no signal, and "pgraft ha" may
 * wait, too.  The kernel keeps the connection alive, so the client would never look for the new primary.
 * The consensus worker therefore takes a copy of the session's socket and shuts it down.  That
 * needs Linux 5.6 and the right to trace the process.  Without them the client has to time out.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/stuck_clients.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "libpq/pqcomm.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"

#include "pgraft/compat.h"
#include "pgraft/processes.h"

#include "internal.h"

#define POLL_MS 200
#define MAX_DESCRIPTOR 64		/* a session gets its socket before its files */

static void disconnect_client(int pid);
pg_attribute_unused() static bool is_socket(int pid, int number);
pg_attribute_unused() static bool is_client_socket(int fd);

/*
 * Only on a server whose disk or server log hangs: elsewhere "pgraft ha" ends sessions with a message.  The
 * condition is the same, and does not need the new epoch, which the consensus log on that disk may never
 * deliver.  But this acts again and again, because any session can get stuck later.
 */
void
pgraft_disconnect_stuck_clients(raft_time now)
{
	static raft_time polled_at = 0;
	uint32		fault = pg_atomic_read_u32(&pgraft_ha_shared->fault);
	bool		log_is_blocked = fault == PGRAFT_HA_CAUSE_LOG_BLOCKED;

	if ((fault != PGRAFT_HA_CAUSE_DISK_HANGS && !log_is_blocked) ||
		now - polled_at < POLL_MS || pgraft_ha_admit(NULL) != PGRAFT_ADMIT_DISMISS)
		return;
	polled_at = now;
	for (int i = 0; i < pgraft_process_entries(); i++)
	{
		uint32		wait_class = pgraft_read_wait_event(i) & 0xFF000000;
		PgraftProcess process = pgraft_read_process(i);

		/*
		 * a session that waits for its client gets an error at its next
		 * statement; a write to the server log has no wait event
		 */
		if (process.pid != 0 && OidIsValid(process.database) && wait_class != PG_WAIT_CLIENT &&
			(wait_class != 0 || log_is_blocked))
			disconnect_client(process.pid);
	}
}

static void
disconnect_client(int pid)
{
#ifdef SYS_pidfd_getfd
	int			process = (int) syscall(SYS_pidfd_open, pid, 0);
	int			number;

	for (number = STDERR_FILENO + 1; process >= 0 && number < MAX_DESCRIPTOR; number++)
	{
		int			fd = is_socket(pid, number) ? (int) syscall(SYS_pidfd_getfd, process, number, 0) : -1;

		if (fd < 0)
			continue;
		if (is_client_socket(fd))
		{
			(void) shutdown(fd, SHUT_RDWR);
			number = MAX_DESCRIPTOR;
		}
		close(fd);
	}
	if (process >= 0)
		close(process);
#endif
	(void) kill(pid, SIGTERM);
}

/* Closing a copy of a file would wait for the disk on some file systems. */
static bool
is_socket(int pid, int number)
{
	char		path[64];
	char		link[sizeof("socket:") - 1];

	snprintf(path, sizeof(path), "/proc/%d/fd/%d", pid, number);
	return readlink(path, link, sizeof(link)) == sizeof(link) && memcmp(link, "socket:", sizeof(link)) == 0;
}

static bool
is_client_socket(int fd)
{
	struct sockaddr_storage own;
	socklen_t	length = sizeof(own) - 1;

	memset(&own, 0, sizeof(own));
	if (getsockname(fd, (struct sockaddr *) &own, &length) != 0)
		return false;
	if (own.ss_family == AF_UNIX)
		return strstr(((struct sockaddr_un *) &own)->sun_path + 1, ".s.PGSQL.") != NULL;

	/* the port is at the same offset in both families */
	return (own.ss_family == AF_INET || own.ss_family == AF_INET6) &&
		ntohs(((struct sockaddr_in *) &own)->sin_port) == PostPortNumber;
}
