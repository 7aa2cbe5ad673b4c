/*-------------------------------------------------------------------------
 *
 * test_ctl_connection.c
 *	  pgraftctl's connections, against mock servers on the loopback interface.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_connection.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/options.h"
#include "cluster/cluster.h"
#include "util/spawn.h"

#include "tap.h"

#define PATIENCE 60				/* seconds, where an answer will come */

/* ports */
static char *first;
static char *second;
static char *silent;

/* a pipe: each byte lets a server answer the query "late" */
static int	release[2];

static char services[] = "/tmp/pgraft-services.XXXXXX";

static bool
same(const char *got, const char *wanted)
{
	return got != NULL && strcmp(got, wanted) == 0;
}

/* Reads a message that has its length at this offset. */
static bool
receive(int fd, int offset, char *body, size_t size)
{
	char		head[5];
	uint32		length;

	if (recv(fd, head, offset + 4, MSG_WAITALL) != offset + 4)
		return false;
	memcpy(&length, head + offset, 4);
	length = ntohl(length) - 4;
	memset(body, 0, size);
	return length > 0 && length < size && recv(fd, body, length, MSG_WAITALL) == (ssize_t) length;
}

/* Lets everybody in, and gives each query an empty result.  The query "wait" gets none. */
static void
serve(int fd)
{
	static const char welcome[] = "R\0\0\0\10\0\0\0\0" "Z\0\0\0\5I";
	static const char result[] = "I\0\0\0\4" "Z\0\0\0\5I";
	char		body[4096];

	if (!receive(fd, 0, body, sizeof(body)) || write(fd, welcome, sizeof(welcome) - 1) < 0)
		return;
	while (receive(fd, 1, body, sizeof(body)))
	{
		if (same(body, "late") && read(release[0], body, 1) != 1)
			return;
		if (!same(body, "wait") && write(fd, result, sizeof(result) - 1) < 0)
			return;
	}
}

/* Returns the port.  The kernel accepts connections also for a server that does not answer. */
static char *
start_server(bool answers)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t	size = sizeof(address);
	int			listener = socket(AF_INET, SOCK_STREAM, 0);
	pid_t		parent = getpid();

	if (bind(listener, (struct sockaddr *) &address, size) != 0 || listen(listener, 64) != 0 ||
		getsockname(listener, (struct sockaddr *) &address, &size) != 0)
		pg_fatal("could not listen: %m");
	if (answers && fork() == 0)
	{
		close(release[1]);
		(void) prctl(PR_SET_PDEATHSIG, SIGKILL);
		while (getppid() == parent)
		{
			int			fd = accept(listener, NULL, NULL);

			if (fork() == 0)
			{
				serve(fd);
				_exit(0);
			}
			close(fd);
		}
		_exit(0);
	}
	return psprintf("%d", ntohs(address.sin_port));
}

/* The arguments are "NAME=value", and end with NULL. */
static void
set_variables(char *variable,...)
{
	va_list		rest;

	va_start(rest, variable);
	for (; variable != NULL; variable = va_arg(rest, char *))
		putenv(variable);
	va_end(rest);
	ctl_set_environment_aside();
}

static int
socket_option(PGconn *connection, int level, int name)
{
	int			value = -1;
	socklen_t	size = sizeof(value);

	(void) getsockopt(PQsocket(connection), level, name, &value, &size);
	return value;
}

static bool
notices_dead_peer(PGconn *connection)
{
	return socket_option(connection, SOL_SOCKET, SO_KEEPALIVE) == 1 &&
		socket_option(connection, IPPROTO_TCP, TCP_KEEPIDLE) == 5 &&
		socket_option(connection, IPPROTO_TCP, TCP_USER_TIMEOUT) == 15000;
}

static bool
is_at(PGconn *connection, const char *port)
{
	return PQstatus(connection) == CONNECTION_OK && same(PQport(connection), port) &&
		same(PQhostaddr(connection), "127.0.0.1");
}

static PGconn *
connect_with(const char *login, const char *port, int seconds)
{
	return ctl_connect_within(psprintf("%s %s", login, ctl_endpoint("127.0.0.1", port)), seconds);
}

static void
test_deadlines(void)
{
	PGconn	   *connection = connect_with("", silent, 1);
	CtlOptions	options = {0};

	ok(ctl_is_silent(connection) && same(ctl_reason(connection), "it does not answer"), "a login has a deadline");
	connection = connect_with("", first, PATIENCE);
	ok(is_at(connection, first) && notices_dead_peer(connection), "a connection has keepalives");
	ok(ctl_try_query(connection, "wait", 0, NULL, 1) == NULL && ctl_is_silent(connection), "a query has a deadline");
	ctl_reset(connection);
	ok(ctl_try_query(connection, "again", 0, NULL, PATIENCE) != NULL && notices_dead_peer(connection), "a reset keeps them");
	is_u64(socket_option(connect_with("keepalives_idle=77", first, PATIENCE), IPPROTO_TCP, TCP_KEEPIDLE), 77,
		   "the user's own value wins");

	options.conninfo = psprintf("host=127.0.0.1,127.0.0.1 port=%s,%s dbname=d connect_timeout=2", silent, second);
	connection = ctl_connect(&options);
	ok(is_at(connection, second) && notices_dead_peer(connection), "a silent host of a list is skipped");

	ctl_end_requested = 1;
	ok(ctl_is_silent(connect_with("", silent, 1000)), "no server is waited for after a request to exit");
	ctl_end_requested = 0;
}

static void
test_late_answer(void)
{
	PGconn	   *connection = connect_with("", first, PATIENCE);

	/* a statement gets 30 s more than this */
	ctl_allow_statements(1 - 30);
	ok(ctl_try_query(connection, "late", 0, NULL, CTL_USER_TIMEOUT) == NULL && ctl_is_silent(connection),
	   "a statement has a deadline");
	ctl_allow_statements(1000);
	ok(ctl_try_query(connection, "again", 0, NULL, CTL_USER_TIMEOUT) == NULL, "a silent server is not waited for twice");
	ok(write(release[1], "x", 1) == 1 && ctl_await_socket(connection, POLLIN, ctl_now_ms() + PATIENCE * 1000) &&
	   ctl_try_query(connection, "again", 0, NULL, CTL_USER_TIMEOUT) != NULL, "a connection works again after its late answer");
}

static void
test_variables(void)
{
	CtlOptions	options = {0};
	PGconn	   *connection;

	set_variables("PGHOST=name", "PGHOSTADDR=127.0.0.1", psprintf("PGPORT=%s", first), "PGDATABASE=shop",
				  "PGOPTIONS=-c a=b", "PGUSER=ann", NULL);
	connection = ctl_connect(&options);
	ok(is_at(connection, first) && same(PQdb(connection), "shop") && same(PQoptions(connection), "-c a=b"),
	   "the variables choose the first connection");
	ok(is_at(ctl_connect_within(ctl_endpoint_of(connection), PATIENCE), first),
	   "the server of a connection is found again by its endpoint");
	connection = connect_with(ctl_login_of(connection), second, PATIENCE);
	ok(is_at(connection, second) && same(PQuser(connection), "ann") && same(PQoptions(connection), ""),
	   "another member gets the credentials, and no PGOPTIONS");

	set_variables("PGHOSTADDR=127.0.0.2", "PGTARGETSESSIONATTRS=nonsense", "PGDATABASE=shop", NULL);
	connection = connect_with("", second, PATIENCE);
	ok(is_at(connection, second) && !same(PQdb(connection), "shop"), "no variable misleads a later connection");

	set_variables("PGHOSTADDR=127.0.0.2", "PGPORT=1", NULL);
	options = (CtlOptions) {.conninfo = "two words", .host = "127.0.0.1", .port = second};
	connection = ctl_connect(&options);
	ok(is_at(connection, second) && same(PQdb(connection), "two words"), "options override the variables");
}

static void
test_services(void)
{
	CtlOptions	options = {0};
	PGconn	   *connection;

	close(mkstemp(services));
	(void) ctl_write_file(services,
						  psprintf("[near]\nhostaddr=127.0.0.1\nport=%s\nuser=bob\npassword=secret\ndbname=books\n"
								   "[far]\nhostaddr=127.0.0.2\nport=%s\nuser=eve\ntarget_session_attrs=standby\n",
								   first, silent), 0600);
	setenv("PGSERVICEFILE", services, 1);
	set_variables("PGSERVICE=near", "PGPORT=1", NULL);
	connection = ctl_connect(&options);
	ok(is_at(connection, first) && same(PQdb(connection), "books"), "a service chooses the first connection");
	connection = connect_with(ctl_login_of(connection), second, PATIENCE);
	ok(is_at(connection, second) && same(PQuser(connection), "bob") && same(PQpass(connection), "secret"),
	   "another member gets the service's credentials");

	set_variables("PGSERVICE=far", NULL);
	connection = connect_with("", second, PATIENCE);
	ok(is_at(connection, second) && !same(PQuser(connection), "eve"), "PGSERVICE misleads no later connection");
	connection = connect_with("service=far", second, PATIENCE);
	ok(is_at(connection, second) && same(PQuser(connection), "eve"), "a login's service chooses no server");
	ok(is_at(ctl_connect_within(ctl_choose_server("postgresql://?service=near"), PATIENCE), first),
	   "a service that the user has typed does");
	ok(strstr(ctl_reason(connect_with("service=missing", second, PATIENCE)), "\"missing\"") != NULL,
	   "an unknown service is named");
	(void) unlink(services);
}

static void
test_host_lists(void)
{
	static const char *const cases[][3] = {
		{"a", "a", NULL}, {"a:1", "a", "1"}, {"a,b:1", "a,b", "1"}, {"a:1,b:2", "a,b", "1,2"},
		{"a:1,b", "a,b", "1,"}, {"a,b:2,c", "a,b,c", ",2,"}, {" a , b ", "a,b", NULL}, {"::1", "::1", NULL},
		{"[::1]:1, [::2]", "::1,::2", "1,"}, {"/tmp/it's here:1", "/tmp/it's here", "1"}
	};

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		const char *conninfo = ctl_host_conninfo(cases[i][0]);
		const char *host = ctl_option_of(conninfo, "host");
		const char *port = ctl_option_of(conninfo, "port");

		ok(host != NULL && strcmp(host, cases[i][1]) == 0 &&
		   (cases[i][2] == NULL ? port == NULL : port != NULL && strcmp(port, cases[i][2]) == 0),
		   "hosts and ports of \"%s\"", cases[i][0]);
	}
}

int
main(void)
{
	pg_logging_init("test");

	/* a wait that does not end fails the test */
	alarm(120);
	if (pipe(release) != 0)
		pg_fatal("could not create a pipe: %m");
	first = start_server(true);
	second = start_server(true);
	silent = start_server(false);
	set_variables("PGSSLMODE=disable", "PGGSSENCMODE=disable", NULL);
	test_deadlines();
	test_late_answer();
	test_variables();
	test_services();
	test_host_lists();
	return tap_done();
}
