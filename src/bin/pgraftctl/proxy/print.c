/*-------------------------------------------------------------------------
 *
 * print.c
 *	  pgraftctl proxy --print: a configuration that works without pgraftctl.
 *
 * Nobody steers these PgBouncers.  So they connect to an HAProxy, which finds the servers by their health
 * checks, and lets a login wait while there is none.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/print.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "internal.h"
#include "queries.h"

#define PRINTED_DIRECTORY "/etc/pgraft-proxy"
#define RULES_FILE "hba.conf"
#define WAIT_FILE "wait.lua"

#define WAIT_SCRIPT \
	"-- Lets a connection wait until its section has so many servers, for at most \"inspect-delay\".\n" \
	"-- On a busy machine HAProxy 2.6 can lose the timer of core.msleep(), but not that of an action.\n" \
	"core.register_action(\"wait_for_servers\", {\"tcp-req\"}, function(txn, section, needed)\n" \
	"    if txn.f:nbsrv(section) >= tonumber(needed) then\n" \
	"        return act.CONTINUE\n" \
	"    end\n" \
	"    act.wake_time(5)\n" \
	"    return act.YIELD\n" \
	"end, 2)\n"

#define HAPROXY_DEFAULTS \
	"defaults\n" \
	"    mode tcp\n" \
	"    timeout connect 3s\n" \
	"    timeout client 24d\n" \
	"    timeout server 24d\n" \
	"    timeout client-fin 10s\n" \
	"    option srvtcpka\n" \
	"    option redispatch 1\n" \
	"    retries 3\n" \
	"    maxconn " CppAsString2(CTL_MAX_POOL_SIZE) "\n" \
	"    timeout check 1s\n" \
	"    default-server inter 1s fastinter 50ms downinter 50ms fall 3 rise 1 on-marked-down shutdown-sessions\n"

/* A member, for HAProxy's health checks. */
typedef struct CheckedMember
{
	const char *host;
	const char *port;
	const char *http_port;
	bool		https;
} CheckedMember;

static bool read_checked_member(const char *login, CheckedMember *member, const char **filter);
static char *haproxy_text(const CtlProxy *proxy, const CheckedMember *members, int n);
static void append_checked_servers(PQExpBuffer text, const CtlProxy *proxy, const CheckedMember *members,
								   int n);
static void append_haproxy_word(PQExpBuffer text, const char *value);
static bool print_pgbouncer_files(const CtlProxy *proxy, bool writes, const char *filter);
static bool print_file(const CtlProxy *proxy, bool writes, const char *name, const char *text);

int
ctl_print_proxy(const CtlOptions *options, CtlProxy *proxy)
{
	const char *login = ctl_complete_proxy(options, proxy);
	bool		writes = proxy->directory != NULL;
	const char *filter = NULL;
	CheckedMember *members;
	PGconn	   *connection;
	PGresult   *rows;
	int			code;

	if (!writes)
		proxy->directory = PRINTED_DIRECTORY;
	if (login == NULL || !ctl_check_proxy_texts(proxy))
		return CTL_USAGE;
	connection = ctl_connect_to_extension(psprintf("%s %s", ctl_without_option(options->from, ""), login));
	if (connection == NULL)
		return CTL_FAILED;
	rows = ctl_read_members(connection, "host, port", &code);
	PQfinish(connection);
	if (rows == NULL)
		return code;
	members = pg_malloc0(sizeof(CheckedMember) * PQntuples(rows));
	for (int i = 0; i < PQntuples(rows); i++)
	{
		members[i].host = PQgetvalue(rows, i, 0);
		members[i].port = PQgetvalue(rows, i, 1);
		if (!read_checked_member(login, &members[i], &filter))
			return CTL_FAILED;
	}
	if (!writes)
		proxy->password = "write the password here";
	else if (mkdir(proxy->directory, 0700) != 0 && errno != EEXIST)
		pg_fatal("could not create directory \"%s\": %m", proxy->directory);
	return print_file(proxy, writes, "haproxy.cfg", haproxy_text(proxy, members, PQntuples(rows))) &&
		print_file(proxy, writes, WAIT_FILE, WAIT_SCRIPT) &&
		print_pgbouncer_files(proxy, writes, filter) && ctl_finish_output() ? CTL_OK : CTL_FAILED;
}

/* Reads how a member answers health checks.  *filter becomes the primary's, or else the first member's. */
static bool
read_checked_member(const char *login, CheckedMember *member, const char **filter)
{
	PGconn	   *connection = ctl_connect_to_extension(psprintf("%s %s", login, ctl_endpoint(member->host, member->port)));
	PGresult   *row = connection == NULL ? NULL :
		ctl_read(connection, "SELECT current_setting('pgraft.http_port'), current_setting('pgraft.http_ssl')::boolean,"
				 " pg_is_in_recovery()", 0, NULL, NULL);
	const char *no_hash = "0";
	PGresult   *logins = row == NULL ? NULL : ctl_read(connection, LOGINS, 1, &no_hash, NULL);

	PQfinish(connection);
	if (logins == NULL)
		return false;
	if (*filter == NULL || PQgetvalue(row, 0, 2)[0] == 'f')
		*filter = ctl_read_filter(logins, member->host, ctl_number_of(member->port), NULL);
	if (*filter == NULL)
	{
		pg_log_error("server %s:%s does not trust the proxy's role", member->host, member->port);
		pg_log_error_hint("As a superuser, run: ALTER ROLE pgraft_proxy SET pgraft.trusted_proxy = on");
		return false;
	}
	member->http_port = PQgetvalue(row, 0, 0);
	member->https = PQgetvalue(row, 0, 1)[0] == 't';
	if (ctl_number_of(member->http_port) != 0)
		return true;
	pg_log_error("server %s:%s does not answer health checks", member->host, member->port);
	pg_log_error_hint("An HAProxy that runs without pgraftctl needs \"pgraft.http_port\" on each member.");
	return false;
}

static char *
haproxy_text(const CtlProxy *proxy, const CheckedMember *members, int n)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBuffer(text, "# Start HAProxy with \"-C\" and the directory of this file.\n"
					  "global\n    maxconn %d\n    no strict-limits\n    tune.lua.session-timeout 0\n    lua-load ",
					  2 * CTL_MAX_POOL_SIZE);
	append_haproxy_word(text, psprintf("%s/" WAIT_FILE, proxy->directory));
	appendPQExpBufferStr(text, "\n\n" HAPROXY_DEFAULTS);
	for (int port = CTL_WRITE_PORT; port <= CTL_READ_PORT; port++)
	{
		const char *name = ctl_port_names[port];

		appendPQExpBuffer(text, "\nlisten %s\n    bind 127.0.0.1:%d\n    balance leastconn\n", name, proxy->haproxy_port + port);
		if (port == CTL_WRITE_PORT)
			appendPQExpBufferStr(text, "    option httpchk HEAD /primary\n");
		else
			appendPQExpBuffer(text, "    option httpchk HEAD /replica?lag=%dMB\n", proxy->max_lag_mb);
		appendPQExpBuffer(text, "    tcp-request inspect-delay %ds\n    tcp-request content lua.wait_for_servers %s 1\n"
						  "    tcp-request content reject if { nbsrv(%s) lt 1 }\n", proxy->wait_seconds, name, name);
		append_checked_servers(text, proxy, members, n);
	}
	return text->data;
}

static void
append_checked_servers(PQExpBuffer text, const CtlProxy *proxy, const CheckedMember *members, int n)
{
	for (int i = 0; i < n; i++)
	{
		appendPQExpBuffer(text, "    server m%d ", i + 1);
		append_haproxy_word(text, psprintf("%s:%s", members[i].host, members[i].port));
		appendPQExpBuffer(text, " check port %d", ctl_number_of(members[i].http_port));
		if (members[i].https && proxy->ca_file != NULL)
		{
			appendPQExpBufferStr(text, " check-ssl verify required ca-file ");
			append_haproxy_word(text, proxy->ca_file);
		}
		else if (members[i].https)
			appendPQExpBufferStr(text, " check-ssl verify none");
		appendPQExpBufferChar(text, '\n');
	}
}

/* HAProxy quotes as a shell does. */
static void
append_haproxy_word(PQExpBuffer text, const char *value)
{
	ctl_append_quoted(text, value, '\'', "'\\''");
}

static bool
print_pgbouncer_files(const CtlProxy *proxy, bool writes, const char *filter)
{
	for (int port = 0; port < CTL_N_PORTS; port++)
	{
		CtlPoolerConfig config = {
			.port = (CtlPort) port, .host = "127.0.0.1", .server_port = proxy->haproxy_port + (port == CTL_READ_PORT),
			.rules_file = psprintf("%s/" RULES_FILE, proxy->directory), .tracks_all = ctl_can_track_all(proxy, (CtlPort) port)
		};

		ctl_default_tunables(proxy, config.port, config.tunables);
		if (proxy->ports[port] != 0 &&
			!print_file(proxy, writes, psprintf("%s.ini", ctl_port_names[port]), ctl_pgbouncer_text(proxy, &config)))
			return false;
	}
	return print_file(proxy, writes, RULES_FILE, ctl_rules_text(proxy, filter)) &&
		print_file(proxy, writes, CTL_USERS_FILE, ctl_users_text(proxy));
}

static bool
print_file(const CtlProxy *proxy, bool writes, const char *name, const char *text)
{
	char	   *path = psprintf("%s/%s", proxy->directory, name);

	if (writes && !ctl_write_file(path, text, 0600))
		return false;
	if (writes)
		printf("%s\n", path);
	else
		printf("==> %s <==\n%s\n", path, text);
	return true;
}
