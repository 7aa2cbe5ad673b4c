/*-------------------------------------------------------------------------
 *
 * child.c
 *	  The process that talks to HTTP clients: how it is made, and how it ends.
 *
 * It is forked from the worker and leaves everything of the server alone: shared memory,
 * descriptors, signal handlers.  Only then does it load the library with libmicrohttpd, so
 * neither that nor GnuTLS is ever in a process that has the server's memory.  If it dies,
 * however badly, PostgreSQL takes no notice: it is not the postmaster's child.  It keeps one
 * shared page, which has the count of role changes and nothing else.
 *
 * The postmaster signals whole process groups, so it has a session of its own; it ends when
 * the worker's end of the socket pair is closed, and the kernel signals it, too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/child.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include "miscadmin.h"
#include "storage/dsm.h"
#include "storage/pg_shmem.h"
#include "utils/ps_status.h"

#include "pgraft/compat.h"
#include "pgraft/descriptors.h"
#include "pgraft/messages.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"
#include "pgraft/tls.h"

#include "internal.h"

#define FIRST_FD 3				/* behind standard input, output and error */

static void run_child(int worker, const int *listeners, int n_listeners) pg_attribute_noreturn();
static size_t identify(const unsigned char *chain, size_t length, char *names, size_t size);
static int	keep_descriptors(int worker, const int *listeners, int n_listeners);
static void *load_library(const char *path, int fd);
static void report_and_exit(int worker, const char *message) pg_attribute_noreturn();

static const PgraftTls *certificates = NULL;

/*
 * Returns the worker's end of the connection to it; -1, after a message, if there is none.
 * When that is closed, the child sends its clients what responses it can, and exits.
 */
int
pgraft_http_start_child(const int *listeners, int n_listeners, const PgraftTls *tls)
{
	const struct timeval timeout = {1, 0};
	int			pair[2];
	sigset_t	all;
	sigset_t	before;
	pid_t		child;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
	{
		ereport(LOG,
				(errmsg("could not create a socket pair for HTTP clients: %m")));
		return -1;
	}

	/* a child that hangs must not hold up the end of the server */
	(void) setsockopt(pair[0], SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));

	/*
	 * a handler of ours must not run in the child: it would touch shared
	 * memory
	 */
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &before);
	certificates = tls;
	child = fork();
	if (child == 0)
		run_child(pair[1], listeners, n_listeners);
	sigprocmask(SIG_SETMASK, &before, NULL);
	(void) close(pair[1]);
	if (child < 0)
	{
		(void) close(pair[0]);
		ereport(LOG,
				(errmsg("could not fork a process for HTTP clients: %m")));
		return -1;
	}
	return pair[0];
}

/* ----------------------------------------------------------------
 * In the child
 * ----------------------------------------------------------------
 */

static void
run_child(int worker, const int *listeners, int n_listeners)
{
	PgraftHttpOptions options;
	char	   *path = pgraft_http_library();
	sigset_t	none;
	void	   *library;
	PgraftHttpdRun run;
	int			i;

	(void) setsid();
	(void) prctl(PR_SET_PDEATHSIG, SIGTERM);
	dsm_detach_all();
	(void) PGSharedMemoryDetach();
	pgraft_kv_history_detach();
	pgraft_detach_messages();
	for (i = 1; i < NSIG; i++)
		(void) signal(i, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	set_ps_display("talks to clients");

	memset(&options, 0, sizeof(options));
	options.size = PGRAFT_HTTP_SIZES;
	options.n_listen = n_listeners;
	options.worker = keep_descriptors(worker, listeners, n_listeners);
	for (i = 0; i < n_listeners; i++)
		options.listen[i] = options.worker + 1 + i;
	if (pgraft_ha_role_changes != NULL &&
		mprotect(pgraft_ha_role_changes, sizeof(pg_atomic_uint32), PROT_READ) == 0)
		options.role_changes = &pgraft_ha_role_changes->value;
	if (certificates != NULL)
	{
		options.certificate = pgraft_tls_export(certificates, PGRAFT_TLS_CERTIFICATE);
		options.key = pgraft_tls_export(certificates, PGRAFT_TLS_KEY);
		options.ca_certificates = pgraft_tls_export(certificates, PGRAFT_TLS_CA);
		options.identify = identify;
		if (options.certificate == NULL || options.key == NULL || options.ca_certificates == NULL)
			report_and_exit(options.worker, NULL);
	}

	library = load_library(path, options.worker + 1 + n_listeners);
	run = library != NULL ? (PgraftHttpdRun) dlsym(library, PGRAFT_HTTP_FUNCTION) : NULL;
	if (run != NULL)
		_exit(run(&options));
	report_and_exit(options.worker, dlerror());
}

static size_t
identify(const unsigned char *chain, size_t length, char *names, size_t size)
{
	return pgraft_tls_identify(certificates, chain, length, names, size);
}

/*
 * The worker's socket, the listeners and the library, in this order and one after the other; everything
 * else is closed.  Returns the first.  They are moved out of the way before, as one might
 * be where another is to go.
 */
static int
keep_descriptors(int worker, const int *listeners, int n_listeners)
{
	int			kept[PGRAFT_HTTP_MAX_LISTEN + 2];
	int			beyond = FIRST_FD + lengthof(kept);
	int			i;

	kept[0] = fcntl(worker, F_DUPFD_CLOEXEC, beyond);
	for (i = 0; i < n_listeners; i++)
		kept[i + 1] = fcntl(listeners[i], F_DUPFD_CLOEXEC, beyond);
	kept[n_listeners + 1] = fcntl(pgraft_http_library_fd, F_DUPFD_CLOEXEC, beyond);
	for (i = 0; i < n_listeners + 2; i++)
		(void) dup2(kept[i], FIRST_FD + i);
	pgraft_close_descriptors(FIRST_FD + n_listeners + 2);
	return FIRST_FD;
}

/* Loads the file that fd has, and closes fd.  Only a file that has lost its name needs /proc. */
static void *
load_library(const char *path, int fd)
{
	struct stat held;
	struct stat named;
	void	   *library;

	if (fstat(fd, &held) != 0 || stat(path, &named) != 0 ||
		held.st_dev != named.st_dev || held.st_ino != named.st_ino)
		path = psprintf("/proc/self/fd/%d", fd);
	library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
	(void) close(fd);
	return library;
}

/* The worker has the server log. */
static void
report_and_exit(int worker, const char *message)
{
	PgraftHttpRequest notification;

	memset(&notification, 0, sizeof(notification));
	strlcpy(notification.message, message != NULL ? message : "out of memory", sizeof(notification.message));
	(void) send(worker, &notification, sizeof(notification), MSG_NOSIGNAL);
	_exit(1);
}
