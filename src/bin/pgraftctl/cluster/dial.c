/*-------------------------------------------------------------------------
 *
 * dial.c
 *	  Waits for logins, so that silent servers cost a command one wait in all.
 *
 * When a login takes long, logins to the servers that come next begin beside it.  They serve only to find out
 * which of those are silent, too.  A time limit counts from the first login that a server left unanswered.
 *
 * The socket of an unanswered login stays open, and whatever arrives on it ends the server's silence.  So a
 * slow server gets its whole time again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/dial.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "pgraft/net.h"

#include "cluster/dial.h"

#define OTHERS_AFTER_MS 500		/* a login that takes so long starts the
								 * others */
#define ADDRESSES_AFTER_MS 200	/* without TCP's answer, the host's other
								 * addresses are probed */
#define ADDRESSES_AGAIN_MS 1000
#define FRESH_MS 2000			/* an older observation is checked again, */
#define CHECK_MS 300			/* for so long */
#define NO_ROUTE_MS 1000		/* an error of TCP after so long is silence */
#define NO_TCP_MS 4000			/* a busy machine answers TCP sooner */
#define LONG_AGO (PG_INT64_MIN / 2)

#define MAX_LOGINS (2 * CTL_MAX_ENDPOINTS + 1)

/* What the logins to one host and port have shown. */
typedef struct Server
{
	char		name[MAXPGPATH];
	int64		tried_at;		/* when the last login ended or was given up */
	bool		is_silent;		/* the rest is valid only then */
	int64		silent_since;
	int			steps;			/* that the unanswered login has made */
	struct pollfd socket;		/* of that login; -1 = it has none */
} Server;

typedef struct Login
{
	PGconn	   *connection;
	short		events;			/* for which it waits; 0 = it has ended */
	Server	   *server;			/* of its current host, as is the rest */
	int64		began;
	int64		probe_at;
	int			steps;
} Login;

static void run(PGconn *connection, const CtlDial *dial, bool counts_earlier);
static bool is_worth_waiting(const Login *login, const CtlDial *dial, bool counts_earlier);
static int	begin_others(const CtlDial *dial, Login *logins);
static Login begin_login(PGconn *connection);
static void poll_logins(Login *logins, int n);
static void advance(Login *login);
static void skip_silent_address(Login *login);
static bool has_fixed_address(PGconn *connection);
static void record_silence(const Login *login, int64 since);
static void record_answer(Server *server);
static Server *find_server(const char *host, const char *port);
static Server *server_at(const char *endpoint);
static void look_for_answer(Server *server);
static void ignore_notice(void *argument, const PGresult *notice);

PGconn *
ctl_begin_connection(const char *complete)
{
	PGconn	   *connection = PQconnectStart(complete);

	if (connection == NULL)
		pg_fatal("out of memory");
	return connection;
}

PGconn *
ctl_connect_as_application(const char *conninfo)
{
	PGconn	   *connection = PQconnectdb(conninfo);

	if (connection == NULL)
		pg_fatal("out of memory");
	return connection;
}

void
ctl_dial_next(CtlDial *dial, const char *login, const char *endpoint)
{
	if (dial->n_others < (int) lengthof(dial->others))
		dial->others[dial->n_others++] = psprintf("%s %s target_session_attrs=any", login, endpoint);
}

void
ctl_dial(PGconn *connection, const CtlDial *dial)
{
	run(connection, dial, true);
}

void
ctl_await_login(PGconn *connection, int seconds)
{
	run(connection, &(CtlDial) {.seconds = seconds}, false);
}

bool
ctl_stays_silent(const char *endpoint)
{
	return server_at(endpoint)->is_silent;
}

/* Waits for the caller's login, which is the first in the array. */
static void
run(PGconn *connection, const CtlDial *dial, bool counts_earlier)
{
	Login		logins[MAX_LOGINS] = {begin_login(connection)};
	int64		others_at = ctl_now_ms() + OTHERS_AFTER_MS;
	int			n = 1;

	while (logins[0].events != 0 && !ctl_end_requested && is_worth_waiting(logins, dial, counts_earlier))
	{
		if (ctl_now_ms() >= others_at)
		{
			n = begin_others(dial, logins);
			others_at = PG_INT64_MAX;
		}
		poll_logins(logins, n);
	}
	for (int i = 0; i < n; i++)
	{
		/* a login that was not waited for has shown nothing new */
		if (logins[i].events != 0 && !ctl_end_requested &&
			(!logins[i].server->is_silent || ctl_now_ms() - logins[i].began >= CHECK_MS))
			record_silence(&logins[i], logins[i].began);
		if (i > 0)
			PQfinish(logins[i].connection);
	}
}

/* Returns false if the time is over.  It ends early for a member that the cluster does not reach either. */
static bool
is_worth_waiting(const Login *login, const CtlDial *dial, bool counts_earlier)
{
	const Server *server = login->server;
	bool		is_known = counts_earlier && server->is_silent;
	int64		now = ctl_now_ms();
	int64		silence = now - (is_known ? server->silent_since : login->began);

	if (is_known && login->began - server->tried_at >= FRESH_MS && now - login->began < CHECK_MS)
		return true;
	if (silence >= CTL_SECONDS(dial->seconds))
		return false;
	if (dial->observer == NULL || silence < CTL_SECONDS(CTL_PROBE_SECONDS))
		return true;
	if (PQstatus(login->connection) == CONNECTION_STARTED && silence >= NO_TCP_MS)
		return false;
	return ctl_value(ctl_try_query(dial->observer, psprintf("SELECT 1 FROM pg_stat_pgraft_members"
															" WHERE node_id = %d AND health = 'unreachable'", dial->id),
								   0, NULL, CTL_ANSWER_SECONDS)) == NULL;
}

/* Begins a login to each other server of which nothing recent is known.  Returns the number of all logins. */
static int
begin_others(const CtlDial *dial, Login *logins)
{
	int			n = 1;

	for (int i = 0; i < dial->n_others; i++)
	{
		Server	   *server = server_at(dial->others[i]);

		if (server == logins[0].server || server->is_silent || ctl_now_ms() - server->tried_at < FRESH_MS)
			continue;
		server->tried_at = ctl_now_ms();
		logins[n] = begin_login(ctl_begin_connection(ctl_complete_conninfo(dial->others[i])));
		(void) PQsetNoticeReceiver(logins[n++].connection, ignore_notice, NULL);
	}
	return n;
}

/* Returns the state of a login that begins to connect to its current host. */
static Login
begin_login(PGconn *connection)
{
	Login		login = {.connection = connection, .began = ctl_now_ms()};

	login.probe_at = login.began + ADDRESSES_AFTER_MS;
	login.server = find_server(PQhost(connection), PQport(connection));
	if (PQstatus(connection) != CONNECTION_BAD)
		login.events = POLLOUT;
	else
		record_answer(login.server);
	return login;
}

/* Waits a moment, and continues the logins whose sockets are ready. */
static void
poll_logins(Login *logins, int n)
{
	struct pollfd sockets[MAX_LOGINS];

	for (int i = 0; i < n; i++)
		sockets[i] = (struct pollfd) {.fd = logins[i].events != 0 ? PQsocket(logins[i].connection) : -1,
									  .events = logins[i].events};
	(void) poll(sockets, (nfds_t) n, CTL_SLICE_MS);
	look_for_answer(logins[0].server);
	for (int i = 0; i < n; i++)
	{
		if (sockets[i].revents != 0)
			advance(&logins[i]);
		else if (PQstatus(logins[i].connection) == CONNECTION_STARTED && ctl_now_ms() >= logins[i].probe_at)
			skip_silent_address(&logins[i]);
	}
}

/* Makes one step of a login.  libpq may go on to the next host of its list. */
static void
advance(Login *login)
{
	PGconn	   *connection = login->connection;
	bool		has_no_route = PQstatus(connection) == CONNECTION_STARTED &&
		ctl_now_ms() - login->began >= NO_ROUTE_MS;
	PostgresPollingStatusType status = PQconnectPoll(connection);
	bool		has_moved = find_server(PQhost(connection), PQport(connection)) != login->server;

	login->steps++;
	if (has_no_route && (has_moved || status == PGRES_POLLING_FAILED))
		record_silence(&(Login) {.server = login->server, .steps = 0}, LONG_AGO);
	else if (has_moved || status == PGRES_POLLING_OK || status == PGRES_POLLING_FAILED ||
			 (login->server->is_silent && login->steps > login->server->steps))
		record_answer(login->server);
	if (has_moved)
		*login = begin_login(connection);
	login->events = status == PGRES_POLLING_READING ? POLLIN : status == PGRES_POLLING_WRITING ? POLLOUT : 0;
}

/*
 * Aborts the attempt to connect if another address of the host answers.  libpq then goes on to the next
 * one.  By itself it does so only after an error, or if it blocks.
 */
static void
skip_silent_address(Login *login)
{
	PGconn	   *connection = login->connection;
	const char *address = PQhostaddr(connection);
	struct pollfd own = {PQsocket(connection), POLLOUT, 0};
	char		working[PGRAFT_NUMERIC_ADDRESS_SIZE];

	/* a slow address may have answered during the search */
	if (!has_fixed_address(connection) &&
		pgraft_find_address(PQhost(connection), (unsigned int) ctl_number_of(PQport(connection)), working) &&
		strcmp(working, address) != 0 && poll(&own, 1, 0) == 0)
	{
		(void) shutdown(PQsocket(connection), SHUT_RDWR);
		record_answer(login->server);
		login->began = ctl_now_ms();
		login->probe_at = login->began + ADDRESSES_AFTER_MS;
	}
	else
		login->probe_at = ctl_now_ms() + ADDRESSES_AGAIN_MS;
}

static bool
has_fixed_address(PGconn *connection)
{
	PQconninfoOption *options = PQconninfo(connection);
	bool		is_fixed = false;

	for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL; option++)
		is_fixed |= strcmp(option->keyword, "hostaddr") == 0 && option->val != NULL && option->val[0] != '\0';
	PQconninfoFree(options);
	return is_fixed;
}

/* Keeps the socket, and closes its sending side: a server that wakes up must not keep a session for it. */
static void
record_silence(const Login *login, int64 since)
{
	Server	   *server = login->server;
	int			fd = PQsocket(login->connection);
	bool		is_connected = PQstatus(login->connection) != CONNECTION_STARTED;

	if (server->is_silent)
		since = Min(since, server->silent_since);
	record_answer(server);
	server->is_silent = true;
	server->silent_since = since;
	server->steps = login->steps;
	server->socket.fd = fd >= 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
	server->socket.events = is_connected ? POLLIN : POLLOUT;
	if (server->socket.fd >= 0 && is_connected)
		(void) shutdown(server->socket.fd, SHUT_WR);
}

static void
record_answer(Server *server)
{
	if (server->is_silent && server->socket.fd >= 0)
		close(server->socket.fd);
	server->is_silent = false;
	server->tried_at = ctl_now_ms();
}

/* Returns the current record of a server.  If the table is full, a new one replaces the oldest. */
static Server *
find_server(const char *host, const char *port)
{
	static Server servers[2 * MAX_LOGINS];
	static int	n_servers = 0;
	Server	   *oldest = servers;
	char		name[MAXPGPATH];

	snprintf(name, sizeof(name), "%s %s", port != NULL && port[0] != '\0' ? port : DEF_PGPORT_STR, host != NULL ? host : "");
	for (Server *server = servers; server < servers + n_servers; server++)
	{
		if (strcmp(server->name, name) == 0)
		{
			look_for_answer(server);
			return server;
		}
		if (server->tried_at < oldest->tried_at)
			oldest = server;
	}
	if (n_servers < (int) lengthof(servers))
		oldest = &servers[n_servers++];
	record_answer(oldest);
	strlcpy(oldest->name, name, sizeof(oldest->name));
	oldest->tried_at = LONG_AGO;
	return oldest;
}

static Server *
server_at(const char *endpoint)
{
	const char *host = ctl_option_of(endpoint, "host");

	return find_server(host != NULL ? host : ctl_option_of(endpoint, "hostaddr"), ctl_option_of(endpoint, "port"));
}

/* Ends the silence if the server has reacted to the unanswered login.  An error may be TCP's own timeout. */
static void
look_for_answer(Server *server)
{
	if (!server->is_silent || server->socket.fd < 0 || poll(&server->socket, 1, 0) != 1)
		return;
	if (server->socket.events == POLLIN || server->socket.revents == POLLOUT)
		record_answer(server);
	else
	{
		close(server->socket.fd);
		server->socket.fd = -1;
		server->tried_at = LONG_AGO;
	}
}

static void
ignore_notice(void *argument, const PGresult *notice)
{
	(void) argument;
	(void) notice;
}
