/*-------------------------------------------------------------------------
 *
 * config.c
 *	  The configuration files of a proxy's PgBouncers, as text.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/config.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/session_mode.h"

#include "internal.h"

/* Operators and functions have their schema, because a database's owner chooses the search path. */
#define LOOKUP \
	"SELECT $1::pg_catalog.text, v FROM pg_catalog.set_config('pgraft.scram_verifier', $1, true) v" \
	" WHERE v OPERATOR(pg_catalog.<>) '' AND v OPERATOR(pg_catalog.<>) $1"

/*
 * PgBouncer 1.18 does not notice a connection that ends during the TLS handshake, and begins no other
 * login.
 */
#define LOGIN_SECONDS 5

static void append_server(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config);
static void append_limits(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config);
static void append_settings(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config);
static void append_peers(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config);
static char *take_text(PQExpBuffer text);

const char *const ctl_port_names[CTL_N_PORTS] = {"primary", "readers", "session", "transaction"};

/* PgBouncers that share a port need different sockets for their consoles. */
char *
ctl_socket_directory(const CtlProxy *proxy, int number)
{
	return number > 1 ? psprintf("%s/%d", proxy->directory, number) : pg_strdup(proxy->directory);
}

char *
ctl_pgbouncer_text(const CtlProxy *proxy, const CtlPoolerConfig *config)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferStr(text, "[databases]\n* = ");
	append_server(text, proxy, config);
	appendPQExpBufferChar(text, '\n');
	append_limits(text, proxy, config);
	append_settings(text, proxy, config);
	if (config->number != 0)
		append_peers(text, proxy, config);
	return take_text(text);
}

/* The query notifies the server that the session is pooled (src/proxy/pooled_sessions.c). */
static void
append_server(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config)
{
	CtlPort		session_port = ctl_has_session_mode(proxy, CTL_WRITE_PORT) ? CTL_WRITE_PORT :
		CTL_SESSION_PORT;

	appendPQExpBuffer(text, "host=%s port=%d auth_user=", config->host, config->server_port);
	ctl_append_quoted(text, proxy->user, '\'', "''");
	appendPQExpBufferStr(text, " connect_query='");
	ctl_append_startup_query(text, proxy, config);
	if (ctl_has_session_mode(proxy, config->port) && proxy->haproxy_port == 0)
		appendPQExpBuffer(text, "SET " PGRAFT_DRAINS " = %s; ",
						  ctl_pgbouncer_setting(proxy, "server_reset_query") == NULL ? "by_age" : "on");
	appendPQExpBuffer(text, "SET pgraft.proxy_session_port = %d; SET pgraft.proxy_pool_mode = ''%s'''",
					  proxy->ports[session_port],
					  ctl_has_session_mode(proxy, config->port) ? "session" : "transaction");
}

/* A pool that stays within the server's limit has no failed login that could refuse clients later. */
static void
append_limits(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config)
{
	const CtlLoginObject *objects = config->limits.objects;

	for (int i = 0; i < config->limits.n; i++)
	{
		if (objects[i].is_role)
			continue;
		appendPQExpBuffer(text, "%s = ", objects[i].name);
		append_server(text, proxy, config);
		appendPQExpBuffer(text, " max_db_connections=%d\n", objects[i].connection_limit);
	}
	appendPQExpBufferStr(text, "\n[users]\n");
	for (int i = 0; i < config->limits.n; i++)
		if (objects[i].is_role)
			appendPQExpBuffer(text, "%s = max_user_connections=%d\n", objects[i].name, objects[i].connection_limit);
	if (config->max_lookups > 0)
		appendPQExpBuffer(text, "%s = max_user_connections=%d\n", proxy->user, config->max_lookups);
}

/*
 * The console has no user, so only PgBouncer's own account reaches it.  A later line overrides an
 * earlier one.
 */
static void
append_settings(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config)
{
	char	   *sockets = ctl_socket_directory(proxy, config->number);

	appendPQExpBuffer(text, "\n[pgbouncer]\nlisten_addr = %s\nlisten_port = %d\n", proxy->listen, proxy->ports[config->port]);
	appendPQExpBuffer(text, "unix_socket_dir = %s\nunix_socket_mode = 0700\n", sockets);
	appendPQExpBuffer(text, "auth_type = hba\nauth_hba_file = %s\n", config->rules_file);
	appendPQExpBuffer(text, "auth_file = %s/" CTL_USERS_FILE "\nauth_query = %s\n", proxy->directory, LOOKUP);
	appendPQExpBuffer(text, "pool_mode = %s\n",
					  ctl_has_session_mode(proxy, config->port) ? "session" : "transaction");
	if (proxy->version >= CTL_PGBOUNCER_PREPARES)
		appendPQExpBufferStr(text, "max_prepared_statements = 200\n");
	ctl_append_startup_config(text, proxy, config);

	/* a client is also lost when the virtual IP leaves this machine */
	appendPQExpBufferStr(text, "tcp_keepidle = 10\ntcp_keepintvl = 4\ntcp_keepcnt = 5\n");

	/* the HAProxy of --print lets a login wait */
	appendPQExpBuffer(text, "query_wait_timeout = %d\nclient_login_timeout = %d\nserver_connect_timeout = %d\n",
					  proxy->wait_seconds, proxy->wait_seconds,
					  proxy->haproxy_port != 0 ? proxy->wait_seconds : LOGIN_SECONDS);
	appendPQExpBuffer(text, "server_login_retry = 0.%03d\n", CTL_LOGIN_RETRY_MS);
	appendPQExpBuffer(text, "log_connections = %d\nlog_disconnections = 0\nlog_stats = 0\n", proxy->logs_logins);
	appendPQExpBuffer(text, "server_tls_sslmode = %s\n", proxy->sslmode);
	if (proxy->ca_file != NULL)
		appendPQExpBuffer(text, "server_tls_ca_file = %s\n", proxy->ca_file);

	/* without a CA for clients, PgBouncer needs the system's list of CAs */
	if (proxy->certificate != NULL)
		appendPQExpBuffer(text, "client_tls_sslmode = require\nclient_tls_cert_file = %s\n"
						  "client_tls_key_file = %s\nclient_tls_ca_file = %s\n",
						  proxy->certificate, proxy->key, proxy->ca_file);
	for (const CtlListCell *cell = proxy->settings.head; cell != NULL; cell = cell->next)
		if (strncmp(cell->text, CTL_TRACK_SETTING "=", strlen(CTL_TRACK_SETTING "=")) != 0 &&
			strncmp(cell->text, CTL_IGNORE_SETTING "=", strlen(CTL_IGNORE_SETTING "=")) != 0)
			appendPQExpBuffer(text, "%s\n", cell->text);
	for (int i = 0; i < CTL_N_TUNABLES; i++)
		appendPQExpBuffer(text, "%s = %d\n", ctl_tunable_names[i], config->tunables[i]);
	pg_free(sockets);
}

/* The kernel gives a cancel request to any PgBouncer of the port, which forwards it to the right one. */
static void
append_peers(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config)
{
	appendPQExpBufferStr(text, "so_reuseport = 1\n");
	if (proxy->version < CTL_PGBOUNCER_HAS_PEERS)
		return;
	appendPQExpBuffer(text, "peer_id = %d\n\n[peers]\n", config->number);
	for (int number = 1; number <= CTL_MAX_READERS; number++)
	{
		char	   *sockets = ctl_socket_directory(proxy, number);

		appendPQExpBuffer(text, "%d = port=%d host=", number, proxy->ports[config->port]);
		ctl_append_quoted(text, sockets, '\'', "''");
		appendPQExpBufferChar(text, '\n');
		pg_free(sockets);
	}
}

/* PgBouncer's built-in user would have an empty password.  No SCRAM login fits an MD5 hash. */
char *
ctl_users_text(const CtlProxy *proxy)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferStr(text, "\"pgbouncer\" \"md500000000000000000000000000000000\"\n");
	ctl_append_quoted(text, proxy->user, '"', "\"\"");
	appendPQExpBufferChar(text, ' ');
	ctl_append_quoted(text, proxy->password, '"', "\"\"");
	appendPQExpBufferChar(text, '\n');
	return take_text(text);
}

void
ctl_append_quoted(PQExpBuffer text, const char *value, char quote, const char *escaped_quote)
{
	appendPQExpBufferChar(text, quote);
	for (; *value != '\0'; value++)
	{
		if (*value == quote)
			appendPQExpBufferStr(text, escaped_quote);
		else
			appendPQExpBufferChar(text, *value);
	}
	appendPQExpBufferChar(text, quote);
}

/* Returns the buffer's text, and frees the buffer. */
static char *
take_text(PQExpBuffer text)
{
	char	   *copy = pg_strdup(text->data);

	destroyPQExpBuffer(text);
	return copy;
}
