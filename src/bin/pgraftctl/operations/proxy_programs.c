/*-------------------------------------------------------------------------
 *
 * proxy_programs.c
 *	  Runs the HAProxy and the two PgBouncers of a proxy, and talks to them.
 *
 * The programs die with pgraftctl, because nobody would lead them to the next primary.  This process
 * keeps HAProxy's listening sockets.  So connections wait while HAProxy starts again, and no other
 * user of the machine can take its ports.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/operations/proxy_programs.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "operations/proxy_programs.h"
#include "util/spawn.h"

#define ANSWER_SECONDS 10
#define START_LOOK_MS 5
#define RESTART_MS 1000			/* between two starts of a program */
#define WANTED_FILES 32768

/* The PgBouncers have the indexes of their ports. */
#define HAPROXY CTL_N_PORTS
#define N_PROGRAMS (HAPROXY + 1)

typedef struct Program
{
	CtlChild	child;
	char	   *title;
	char	   *file;
	char	   *conninfo;		/* of PgBouncer's console */
	PGconn	   *console;
	int64		started_at;
	bool		is_missed;		/* its exit was logged */
} Program;

static char *find_program(const char *name);
static bool open_inner_port(int *fd, int *port);
static void raise_file_limit(void);
static bool start(int which);
static bool answers(int which);
static bool send_to_haproxy(const char *commands);
static void give_up(int which);

static const CtlProxy *proxy;
static char *pgbouncer;
static char *haproxy;
static Program programs[N_PROGRAMS];
static int	sockets[CTL_N_PORTS];

bool
ctl_find_proxy_programs(void)
{
	pgbouncer = find_program("pgbouncer");
	haproxy = find_program("haproxy");
	if (pgbouncer != NULL && haproxy != NULL)
		return true;
	pg_log_error("a proxy needs %s, which could not be found",
				 pgbouncer != NULL ? "HAProxy" : haproxy != NULL ? "PgBouncer" : "PgBouncer and HAProxy");
	pg_log_error_hint("On Debian and Ubuntu, run \"apt-get install%s%s\".  Other systems have packages of the same name.",
					  pgbouncer == NULL ? " pgbouncer" : "", haproxy == NULL ? " haproxy" : "");
	return false;
}

/* Packages put both into an "sbin", which most users have only as the "bin" beside it in their PATH. */
static char *
find_program(const char *name)
{
	char	   *rest = pg_strdup(getenv("PATH") != NULL ? getenv("PATH") : "/usr/bin");
	const char *directory;

	while ((directory = strsep(&rest, ":")) != NULL)
	{
		char	   *paths[] = {psprintf("%s/%s", directory, name), psprintf("%s/../sbin/%s", directory, name)};

		for (size_t i = 0; i < lengthof(paths) && directory[0] == '/'; i++)
			if (access(paths[i], X_OK) == 0)
				return paths[i];
	}
	return NULL;
}

bool
ctl_pgbouncer_prepares(void)
{
	char	   *argv[] = {find_program("pgbouncer"), "--version", NULL};
	const char *text = argv[0] != NULL ? ctl_capture(argv) : NULL;
	int			major;
	int			minor;

	return text != NULL && sscanf(text, "PgBouncer %d.%d", &major, &minor) == 2 && (major > 1 || minor >= 21);
}

bool
ctl_start_proxy_programs(CtlProxy *own_proxy)
{
	const char *console = "user=pgbouncer dbname=pgbouncer sslmode=disable gssencmode=disable";

	proxy = own_proxy;
	raise_file_limit();
	for (int port = 0; port < CTL_N_PORTS; port++)
	{
		Program    *program = &programs[port];

		program->title = psprintf("PgBouncer for port %d", proxy->ports[port]);
		program->file = psprintf("%s/%s.ini", proxy->directory, ctl_port_names[port]);
		program->conninfo = psprintf("%s %s", console, ctl_place(proxy->directory, psprintf("%d", proxy->ports[port])));
		if (!open_inner_port(&sockets[port], &own_proxy->inner_ports[port]) ||
			!ctl_write_file(program->file, ctl_pgbouncer_text(proxy, (CtlPort) port), 0600))
			return false;
	}
	programs[HAPROXY].title = "HAProxy";
	programs[HAPROXY].file = psprintf("%s/haproxy.cfg", proxy->directory);
	if (!ctl_write_file(programs[HAPROXY].file, ctl_steered_haproxy_text(proxy, sockets), 0600) ||
		!ctl_write_file(psprintf("%s/" CTL_WAIT_FILE, proxy->directory), ctl_wait_script, 0600) ||
		!ctl_write_file(psprintf("%s/" CTL_RULES_FILE, proxy->directory), ctl_rules_text(proxy), 0600) ||
		!ctl_write_file(psprintf("%s/" CTL_USERS_FILE, proxy->directory), ctl_users_text(proxy), 0600))
		return false;
	for (int which = HAPROXY; which >= 0; which--)
		if (!start(which))
			return false;
	return true;
}

static bool
open_inner_port(int *fd, int *port)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t	size = sizeof(address);

	*fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (*fd < 0 || bind(*fd, (struct sockaddr *) &address, size) != 0 || listen(*fd, SOMAXCONN) != 0 ||
		getsockname(*fd, (struct sockaddr *) &address, &size) != 0)
	{
		pg_log_error("could not listen on 127.0.0.1: %m");
		return false;
	}
	*port = ntohs(address.sin_port);
	return true;
}

/* PgBouncer needs a file for each client, and keeps the limit that it inherits. */
static void
raise_file_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= WANTED_FILES)
		return;
	limit.rlim_cur = Min(limit.rlim_max, WANTED_FILES);
	(void) setrlimit(RLIMIT_NOFILE, &limit);
}

/* Returns when the program takes commands. */
static bool
start(int which)
{
	Program    *program = &programs[which];
	char	   *for_haproxy[] = {haproxy, "-C", (char *) proxy->directory, "-f", program->file, NULL};
	char	   *for_pgbouncer[] = {pgbouncer, program->file, NULL};

	memset(&program->child, 0, sizeof(program->child));
	program->child.output = CTL_OUTPUT_LOGGED;
	program->started_at = ctl_now_ms();
	program->is_missed = false;
	for (int port = 0; port < CTL_N_PORTS; port++)
		(void) fcntl(sockets[port], F_SETFD, which == HAPROXY ? 0 : FD_CLOEXEC);
	ctl_spawn(&program->child, which == HAPROXY ? for_haproxy : for_pgbouncer);
	while (!ctl_await_child(&program->child, START_LOOK_MS) && !ctl_end_requested &&
		   ctl_now_ms() - program->started_at < ANSWER_SECONDS * 1000)
		if (answers(which))
			return true;
	if (!ctl_end_requested)
		pg_log_error("could not start %s", program->title);
	(void) ctl_end_child(&program->child, SIGKILL);
	program->is_missed = true;
	return false;
}

static bool
answers(int which)
{
	Program    *program = &programs[which];

	if (which == HAPROXY)
		return send_to_haproxy("show version");
	PQfinish(program->console);
	program->console = ctl_connect_to_console(program->conninfo, ANSWER_SECONDS);
	return PQstatus(program->console) == CONNECTION_OK;
}

bool
ctl_restart_proxy_programs(void)
{
	bool		has_started = false;

	for (int which = 0; which < N_PROGRAMS; which++)
	{
		Program    *program = &programs[which];

		if (!ctl_await_child(&program->child, 0) || ctl_end_requested)
			continue;
		if (!program->is_missed)
			pg_log_warning("%s has exited, and is started again", program->title);
		program->is_missed = true;
		if (ctl_now_ms() - program->started_at >= RESTART_MS && start(which))
			has_started = true;
	}
	return has_started;
}

/* On SIGINT PgBouncer begins no transaction, and exits after the last one. */
void
ctl_stop_proxy_programs(void)
{
	for (int which = 0; which < N_PROGRAMS; which++)
		if (programs[which].child.pid != 0)
			(void) ctl_end_child(&programs[which].child, which == HAPROXY ? SIGKILL : SIGINT);
}

void
ctl_tell_haproxy(const char *commands)
{
	if (!send_to_haproxy(commands))
		give_up(HAPROXY);
}

/* HAProxy closes the connection when it has run the whole line. */
static bool
send_to_haproxy(const char *commands)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct timeval patience = {.tv_sec = ANSWER_SECONDS};
	int			fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	char		answer[1024];
	ssize_t		n = -1;

	if (fd < 0)
		return false;
	snprintf(address.sun_path, sizeof(address.sun_path), "%s/" CTL_HAPROXY_SOCKET, proxy->directory);
	if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) == 0 &&
		setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)) == 0 &&
		connect(fd, (struct sockaddr *) &address, sizeof(address)) == 0 &&
		send(fd, commands, strlen(commands), MSG_NOSIGNAL) == (ssize_t) strlen(commands) &&
		send(fd, "\n", 1, MSG_NOSIGNAL) == 1)
		while ((n = read(fd, answer, sizeof(answer))) > 0 || (n < 0 && errno == EINTR))
			;
	close(fd);
	return n == 0;
}

PGresult *
ctl_ask_pgbouncer(CtlPort port, const char *command)
{
	PGresult   *result = ctl_ask(programs[port].console, command, ANSWER_SECONDS);

	if (result == NULL)
		give_up((int) port);
	return result;
}

static void
give_up(int which)
{
	if (!ctl_end_requested)
		(void) ctl_end_child(&programs[which].child, SIGKILL);
}
