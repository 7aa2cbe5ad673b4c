/*-------------------------------------------------------------------------
 *
 * serve.c
 *	  The process that talks to HTTP clients.
 *
 * A child of the worker "pgraft http" runs this.  It has none of the server's memory, files
 * and signal handlers; it forwards a client's request to the worker, or repeats an answer
 * (recall.c).  A fault in libmicrohttpd or GnuTLS ends this process alone, and the worker
 * makes another.
 *
 * It ends with the worker.  A client that still waits for an answer then gets what the worker has
 * left for that case: a server that hands over its role ends all of its processes, and
 * the client that requested this needs a response.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/httpd/serve.c
 *
 *-------------------------------------------------------------------------
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "internal.h"

#define FAREWELL_MS 1000		/* for the last answers */
#define PROMPT_US 2000			/* the worker mostly answers within that time */

static void end_soon(int signal_number);
static void turn(struct MHD_Daemon *daemon, const PgraftHttpOptions *options);
static bool forward_to_worker(int worker);
static bool receive_from_worker(int worker, int flags);
static void notify_worker(int worker, const char *message);

static bool worker_lives = true;

__attribute__((visibility("default")))
int
pgraft_httpd_run(const PgraftHttpOptions *options)
{
	struct timeval prompt = {0, PROMPT_US};
	struct MHD_Daemon *daemon;
	long long	end;
	int			i;

	if (options->size != PGRAFT_HTTP_SIZES)
	{
		notify_worker(options->worker, "the library is from a different release than the server");
		return 1;
	}
	if (setsockopt(options->worker, SOL_SOCKET, SO_RCVTIMEO, &prompt, sizeof(prompt)) != 0)
	{
		notify_worker(options->worker, strerror(errno));
		return 1;
	}
	(void) signal(SIGPIPE, SIG_IGN);
	(void) signal(SIGTERM, end_soon);
	daemon = pgraft_httpd_start(options);
	if (daemon == NULL)
	{
		notify_worker(options->worker, pgraft_httpd_error);
		return 1;
	}
	pgraft_httpd_role_changes = options->role_changes;
	while (worker_lives)
		turn(daemon, options);

	/* the next server wants the port */
	for (i = 0; i < options->n_listen; i++)
		(void) close(options->listen[i]);
	pgraft_httpd_answer_all();
	end = pgraft_httpd_now() + FAREWELL_MS;
	while (pgraft_httpd_count_clients() > 0 && pgraft_httpd_now() < end)
		(void) MHD_run_wait(daemon, 10);
	return 0;
}

/* The kernel's word that the worker has died, in case the loop hears of nothing any more. */
static void
end_soon(int signal_number)
{
	(void) signal_number;
	(void) alarm(2 * FAREWELL_MS / 1000);
}

static void
turn(struct MHD_Daemon *daemon, const PgraftHttpOptions *options)
{
	struct pollfd fds[2 + PGRAFT_HTTP_MAX_LISTEN];
	long long	wait_ms = pgraft_httpd_watch_deadlines();
	MHD_UNSIGNED_LONG_LONG due;
	int			i;

	if (wait_ms > 0 && MHD_get_timeout(daemon, &due) == MHD_YES && (long long) due < wait_ms)
		wait_ms = (long long) due;
	fds[0].fd = options->worker;
	fds[0].events = POLLIN | (pgraft_httpd_next_to_forward() != NULL ? POLLOUT : 0);
	fds[1].fd = MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
	fds[1].events = POLLIN;
	for (i = 0; i < options->n_listen; i++)
	{
		fds[2 + i].fd = options->listen[i];
		fds[2 + i].events = POLLIN;
	}
	if (poll(fds, (nfds_t) (2 + options->n_listen), (int) wait_ms) < 0)
		return;
	if ((fds[0].revents & ~POLLOUT) != 0)
		worker_lives = receive_from_worker(options->worker, MSG_DONTWAIT);
	for (i = 0; i < options->n_listen; i++)
		if (fds[2 + i].revents != 0)
			pgraft_httpd_accept(daemon, options->listen[i]);
	if (fds[1].revents == 0 && pgraft_httpd_count_clients() == 0)
		return;
	(void) MHD_run(daemon);

	/* a client that is alone gets its answer without the cost of another turn */
	if (forward_to_worker(options->worker) && worker_lives && pgraft_httpd_count_clients() == 1)
	{
		worker_lives = receive_from_worker(options->worker, 0);
		(void) MHD_run(daemon);
	}
}

/* Returns whether the worker took a request.  The rest is passed on in a later turn. */
static bool
forward_to_worker(int worker)
{
	PgraftClient *client;
	bool		asked = false;

	while ((client = pgraft_httpd_next_to_forward()) != NULL)
	{
		static char names[PGRAFT_HTTP_MAX_CHAIN];
		struct iovec parts[3] = {
			{&client->request, sizeof(client->request)},
			{client->body, client->request.body_length},
			{names, pgraft_httpd_read_names(client, names)}
		};
		struct msghdr message = {.msg_iov = parts, .msg_iovlen = 3};

		if (sendmsg(worker, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
			break;
		client->state = PGRAFT_CLIENT_FORWARDED;
		asked = true;
	}
	return asked;
}

/* One answer; the flags are those of recv().  False: the worker has gone. */
static bool
receive_from_worker(int worker, int flags)
{
	static union
	{
		PgraftHttpAnswer answer;
		char		bytes[sizeof(PgraftHttpAnswer) + PGRAFT_HTTP_MAX_TEXT];
	}			message;
	ssize_t		n;

	n = recv(worker, &message, sizeof(message), flags);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return true;
	if (n < (ssize_t) sizeof(PgraftHttpAnswer))
	{
		pgraft_httpd_role_changes = NULL;	/* its answers end with it */
		return false;
	}
	pgraft_httpd_answer(&message.answer, message.bytes + sizeof(PgraftHttpAnswer),
						(size_t) n - sizeof(PgraftHttpAnswer));
	return true;
}

static void
notify_worker(int worker, const char *message)
{
	PgraftHttpRequest notification;

	memset(&notification, 0, sizeof(notification));
	snprintf(notification.message, sizeof(notification.message), "%s", message);
	(void) send(worker, &notification, sizeof(notification), MSG_NOSIGNAL);
}
