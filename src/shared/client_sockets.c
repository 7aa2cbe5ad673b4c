/*-------------------------------------------------------------------------
 *
 * client_sockets.c
 *	  Lets the consensus worker close the connection of a session that reacts to no signal.
 *
 * Each session publishes the number of its socket.  The worker takes a copy of that descriptor with
 * pidfd_getfd(), and shuts it down.  Yama, the seccomp profiles of containers, and Linux before 5.6 refuse
 * that call.  There each session has a thread that sleeps until the worker wakes it, and then shuts the
 * socket down.  The thread calls no PostgreSQL code.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/client_sockets.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include <semaphore.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "libpq/auth.h"
#include "miscadmin.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/shmem.h"

#include "pgraft/client_sockets.h"
#include "pgraft/descriptors.h"
#include "pgraft/processes.h"
#include "pgraft/thread.h"

typedef struct SessionSocket
{
	pg_atomic_uint32 pid;		/* of the last session that has filled it in */
	int			fd;
	sem_t		must_close;		/* wakes that session's thread */
} SessionSocket;

static bool may_copy_descriptors(void);
static void publish_socket(Port *port, int status);
static void *close_on_request(void *arg);

static ClientAuthentication_hook_type previous_authentication = NULL;
static SessionSocket *sockets = NULL;	/* MaxBackends */
static bool needs_threads = false;
static int	own_socket = -1;

void
pgraft_ha_install_client_sockets(void)
{
	needs_threads = !may_copy_descriptors();
	if (needs_threads)
		ereport(LOG,
				(errmsg("this system refuses pidfd_getfd(), so each session gets a second thread"),
				 errdetail("The thread disconnects the client if the disk hangs and another member takes over."),
				 errhint("If the number of tasks is limited, allow two for each connection.")));
	previous_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = publish_socket;
}

Size
pgraft_ha_client_sockets_size(void)
{
	return MAXALIGN(mul_size(MaxBackends, sizeof(SessionSocket)));
}

void
pgraft_ha_create_client_sockets(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	sockets = ShmemInitStruct("pgraft client sockets", pgraft_ha_client_sockets_size(), &found);
	for (int i = 0; i < MaxBackends && !found; i++)
		pg_atomic_init_u32(&sockets[i].pid, 0);
	LWLockRelease(AddinShmemInitLock);
}

void
pgraft_ha_close_client_socket(int number, int pid)
{
	int			fd;

	if (number >= MaxBackends || pg_atomic_read_u32(&sockets[number].pid) != (uint32) pid)
		return;
	pg_read_barrier();
	if (needs_threads)
		(void) sem_post(&sockets[number].must_close);
	else if ((fd = pgraft_copy_descriptor(pid, sockets[number].fd)) >= 0)
	{
		(void) shutdown(fd, SHUT_RDWR);
		close(fd);
	}
}

/*
 * Tries the call in a child, because a seccomp filter may kill the caller.  The child asks for a descriptor
 * of its parent.  Like the worker, it is no ancestor of its target, which is what Yama checks.
 */
static bool
may_copy_descriptors(void)
{
	pid_t		parent = getpid();
	pid_t		child = fork();
	int			status;

	if (child == 0)
	{
		(void) prctl(PR_SET_DUMPABLE, 0);
		_exit(pgraft_copy_descriptor(parent, STDERR_FILENO) < 0);
	}
	return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

static void
publish_socket(Port *port, int status)
{
	int			number = pgraft_own_process();
	pthread_t	thread;
	int			failure = 0;

	if (status == STATUS_OK && sockets != NULL && number < MaxBackends)
	{
		sockets[number].fd = own_socket = port->sock;
		(void) sem_init(&sockets[number].must_close, 1, 0);
		if (needs_threads)
			failure = pgraft_thread_start_small(&thread, close_on_request, &sockets[number].must_close);
		if (failure != 0)
			ereport(LOG,
					(errmsg("could not create a thread for this session: %s", strerror(failure)),
					 errdetail("If the disk hangs, its client stays connected.")));
		pg_write_barrier();
		pg_atomic_write_u32(&sockets[number].pid, (uint32) MyProcPid);
	}
	if (previous_authentication != NULL)
		previous_authentication(port, status);
}

/* Waits for the worker, for the whole life of the session. */
static void *
close_on_request(void *arg)
{
	while (sem_wait(arg) != 0)
		if (errno != EINTR)
			return NULL;
	(void) shutdown(own_socket, SHUT_RDWR);
	return NULL;
}
