/*-------------------------------------------------------------------------
 *
 * pooler.c
 *	  Runs the PgBouncers of a proxy, and talks to their consoles.
 *
 * They die with pgraftctl, because nobody would lead them to the next primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/pooler.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/cluster.h"
#include "internal.h"

#define START_POLL_MS 2
#define RESTART_MS 1000			/* between two starts of a PgBouncer */

static bool overwrite_file(const char *path, char *text);
static bool open_console(const CtlPooler *pooler, PGconn **console);
static PQExpBuffer database_command(const char *verb, const char *database);
static void send_pause(CtlPooler *pooler, const char *command);

CtlPooler	ctl_poolers[CTL_MAX_POOLERS];
int			ctl_n_poolers = 0;

/* Packages put it into an "sbin", which most users have only as the "bin" beside it in their PATH. */
char *
ctl_find_pgbouncer(void)
{
	static char *found = NULL;
	char	   *rest = found == NULL ? pg_strdup(getenv("PATH") != NULL ? getenv("PATH") : "/usr/bin") : NULL;
	const char *directory;

	while (found == NULL && (directory = strsep(&rest, ":")) != NULL)
	{
		char	   *paths[] = {psprintf("%s/pgbouncer", directory), psprintf("%s/../sbin/pgbouncer", directory)};

		for (size_t i = 0; i < lengthof(paths) && directory[0] == '/' && found == NULL; i++)
			if (access(paths[i], X_OK) == 0)
				found = paths[i];
	}
	return found;
}

int
ctl_pgbouncer_version(int *patch_level)
{
	char	   *argv[] = {ctl_find_pgbouncer(), "--version", NULL};
	const char *text = argv[0] != NULL ? ctl_capture(argv) : NULL;
	int			major;
	int			minor;

	*patch_level = 0;
	if (text == NULL || sscanf(text, "PgBouncer %2d.%2d.%2d", &major, &minor, patch_level) < 2)
		return 0;
	return major * 100 + minor;
}

CtlPooler *
ctl_add_pooler(const CtlProxy *proxy, CtlPort port)
{
	CtlPooler  *pooler = &ctl_poolers[ctl_n_poolers++];
	int			number = 0;
	char	   *stem;
	char	   *sockets;

	pooler->config.port = port;
	pooler->config.tracks_all = ctl_can_track_all(proxy, port);
	for (int i = 0; i < ctl_n_poolers && port == CTL_READ_PORT; i++)
		number += ctl_poolers[i].config.port == port;
	pooler->config.number = number;
	pooler->route.server = CTL_NO_SERVER;
	stem = number > 1 ? psprintf("%s/%s%d", proxy->directory, ctl_port_names[port], number) :
		psprintf("%s/%s", proxy->directory, ctl_port_names[port]);
	pooler->file = psprintf("%s.ini", stem);
	pooler->config.rules_file = psprintf("%s.hba", stem);
	sockets = ctl_socket_directory(proxy, number);
	(void) ctl_make_directory(sockets, 0700);
	pooler->conninfo = psprintf("user=pgbouncer dbname=pgbouncer sslmode=disable gssencmode=disable %s",
								ctl_endpoint(sockets, psprintf("%d", proxy->ports[port])));
	return pooler;
}

bool
ctl_write_pooler_config(const CtlProxy *proxy, const CtlPooler *pooler)
{
	int			server = pooler->route.server;
	const char *filter = server != CTL_NO_SERVER ? ctl_watches[server].filter : NULL;

	return overwrite_file(pooler->config.rules_file, ctl_rules_text(proxy, filter)) &&
		overwrite_file(pooler->file, ctl_pgbouncer_text(proxy, &pooler->config));
}

/*
 * Writes the text, and frees it.  The file is overwritten in place and not flushed, so that a full or slow
 * disk holds up no failover.
 */
static bool
overwrite_file(const char *path, char *text)
{
	ssize_t		length = (ssize_t) strlen(text);
	int			fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	bool		is_written;

	/* a short write sets no errno */
	if (fd >= 0)
		errno = ENOSPC;
	is_written = fd >= 0 && write(fd, text, length) == length && ftruncate(fd, length) == 0;
	if (!is_written)
		pg_log_error("could not write file \"%s\": %m", path);
	if (fd >= 0)
		close(fd);
	pg_free(text);
	return is_written;
}

bool
ctl_start_pooler(const CtlProxy *proxy, CtlPooler *pooler)
{
	char	   *argv[] = {ctl_find_pgbouncer(), pooler->file, NULL};
	int64		deadline = ctl_now_ms() + CTL_SLOW_SECONDS * 1000;

	pooler->starts_at = ctl_now_ms() + RESTART_MS;
	if (!ctl_write_pooler_config(proxy, pooler))
		return false;
	memset(&pooler->child, 0, sizeof(pooler->child));
	pooler->child.output = CTL_OUTPUT_LOGGED;
	ctl_spawn(&pooler->child, argv);
	while (!pooler->is_running && !ctl_await_child(&pooler->child, START_POLL_MS) && !ctl_end_requested &&
		   ctl_now_ms() < deadline)
		pooler->is_running = open_console(pooler, &pooler->console) &&
			open_console(pooler, &pooler->pause_console);
	if (pooler->is_running)
		return true;
	if (!ctl_end_requested)
		pg_log_error("could not start PgBouncer for port %d", proxy->ports[pooler->config.port]);
	if (!ctl_end_requested && proxy->settings.head != NULL)
		pg_log_error_hint("Check the names and values of --pgbouncer-setting.  PgBouncer's own message is above.");
	(void) ctl_end_child(&pooler->child, SIGKILL);
	return false;
}

/* Replaces a connection to the console.  Returns whether the new one is open. */
static bool
open_console(const CtlPooler *pooler, PGconn **console)
{
	PQfinish(*console);
	*console = ctl_connect_to_console(pooler->conninfo, CTL_SLOW_SECONDS);
	return PQstatus(*console) == CONNECTION_OK;
}

bool
ctl_pooler_needs_start(CtlPooler *pooler)
{
	if (pooler->is_running && ctl_await_child(&pooler->child, 0))
		ctl_kill_pooler(pooler);
	return !pooler->is_running && !ctl_end_requested && ctl_now_ms() >= pooler->starts_at;
}

void
ctl_kill_pooler(CtlPooler *pooler)
{
	if (ctl_end_requested || !pooler->is_running)
		return;
	(void) ctl_end_child(&pooler->child, SIGKILL);
	pooler->is_running = false;
	pg_log_warning("PgBouncer for \"%s\" has stopped, and is being restarted", ctl_port_names[pooler->config.port]);
}

/*
 * On SIGINT PgBouncer begins no transaction, and exits after the last one.  A second one would end it
 * at once.
 */
void
ctl_stop_poolers(void)
{
	for (int i = 0; i < ctl_n_poolers; i++)
		if (ctl_poolers[i].is_running && !ctl_await_child(&ctl_poolers[i].child, 0))
			(void) kill(ctl_poolers[i].child.pid, SIGINT);
	for (int i = 0; i < ctl_n_poolers; i++)
		if (ctl_poolers[i].is_running)
			(void) ctl_end_child(&ctl_poolers[i].child, 0);
}

PGresult *
ctl_query_pooler(CtlPooler *pooler, const char *command)
{
	PGresult   *result = pooler->is_running ?
		ctl_try_query(pooler->console, command, 0, NULL, CTL_SLOW_SECONDS) : NULL;

	if (result == NULL)
		ctl_kill_pooler(pooler);
	return result;
}

void
ctl_command_pooler(CtlPooler *pooler, const char *format,...)
{
	char		command[4 * NAMEDATALEN];
	PGresult   *result;
	va_list		arguments;

	va_start(arguments, format);
	vsnprintf(command, sizeof(command), format, arguments);
	va_end(arguments);
	result = ctl_query_pooler(pooler, command);
	if (result != NULL && PQresultStatus(result) == PGRES_FATAL_ERROR)
		pg_log_warning("PgBouncer refuses \"%s\": %s", command, PQresultErrorMessage(result));
	PQclear(result);
}

void
ctl_command_database(CtlPooler *pooler, const char *verb, const char *database)
{
	PQExpBuffer command = database_command(verb, database);

	ctl_command_pooler(pooler, "%s", command->data);
	destroyPQExpBuffer(command);
}

/* Returns a new buffer with the command and the quoted name. */
static PQExpBuffer
database_command(const char *verb, const char *database)
{
	PQExpBuffer command = createPQExpBuffer();

	appendPQExpBuffer(command, "%s ", verb);
	ctl_append_quoted(command, database, '"', "\"\"");
	return command;
}

void
ctl_set_tunable(CtlPooler *pooler, int tunable, int value)
{
	if (value != pooler->config.tunables[tunable])
		ctl_command_pooler(pooler, "SET %s = %d", ctl_tunable_names[tunable], value);
	pooler->config.tunables[tunable] = value;
}

/* The answer would wait for a transaction that has just begun, so the connection is replaced. */
void
ctl_pause_database(CtlPooler *pooler, const char *database)
{
	PQExpBuffer command = database_command("PAUSE", database);

	send_pause(pooler, command->data);

	/* PgBouncer would log a warning if it could not send a prompt answer */
	ctl_command_pooler(pooler, "SHOW VERSION");
	if (pooler->is_running && !open_console(pooler, &pooler->pause_console))
		ctl_kill_pooler(pooler);
	destroyPQExpBuffer(command);
}

void
ctl_pause_pooler(CtlPooler *pooler)
{
	send_pause(pooler, "PAUSE");
}

/* PgBouncer reads both consoles in one turn of its loop, so PAUSE precedes each command after the next. */
static void
send_pause(CtlPooler *pooler, const char *command)
{
	if (!PQsendQuery(pooler->pause_console, command))
		ctl_kill_pooler(pooler);
	ctl_command_pooler(pooler, "SHOW VERSION");
}

/* A PAUSE that RESUME has overtaken gets no answer, so its connection is replaced. */
void
ctl_resume_pooler(CtlPooler *pooler)
{
	ctl_command_pooler(pooler, "RESUME");
	if (pooler->is_running && !open_console(pooler, &pooler->pause_console))
		ctl_kill_pooler(pooler);
}

const char *
ctl_field(const PGresult *result, int row, const char *name)
{
	int			column = PQfnumber(result, name);

	return column >= 0 ? PQgetvalue(result, row, column) : "";
}

int
ctl_count_field(const PGresult *result, int row, const char *name)
{
	return ctl_number_of(ctl_field(result, row, name));
}

CtlPoolCounts
ctl_count_pool(const PGresult *pools, int row)
{
	CtlPoolCounts pool;

	pool.waiting = ctl_count_field(pools, row, "cl_waiting");
	pool.clients = ctl_count_field(pools, row, "cl_active") + pool.waiting;
	pool.longest_wait = ctl_count_field(pools, row, "maxwait") +
		ctl_count_field(pools, row, "maxwait_us") / 1e6;
	pool.active = ctl_count_field(pools, row, "sv_active");
	pool.idle = ctl_count_field(pools, row, "sv_idle") + ctl_count_field(pools, row, "sv_used") +
		ctl_count_field(pools, row, "sv_tested");
	pool.connections = pool.active + pool.idle + ctl_count_field(pools, row, "sv_login");
	return pool;
}
