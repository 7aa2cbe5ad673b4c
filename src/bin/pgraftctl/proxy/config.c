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

#include "internal.h"

/* Operators and functions have their schema, because a database's owner chooses the search path. */
#define LOOKUP \
	"SELECT $1::pg_catalog.text, v FROM pg_catalog.set_config('pgraft.scram_verifier', $1, true) v" \
	" WHERE v OPERATOR(pg_catalog.<>) '' AND v OPERATOR(pg_catalog.<>) $1"

/* A pooled session reports these settings, but a lookup session does not. */
#define TRACKED \
	"IntervalStyle, extra_float_digits, search_path, statement_timeout, lock_timeout," \
	" idle_in_transaction_session_timeout, default_transaction_isolation, default_transaction_read_only"

#define TRANSACTION_POOL_SIZE 20
#define SESSION_POOL_SIZE 100

/*
 * PgBouncer 1.18 does not notice a connection that ends during the TLS handshake, and begins no other
 * login.
 */
#define LOGIN_SECONDS 5

static bool is_reserved(const char *name);
static void append_server(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config);
static void append_limits(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config);
static void append_settings(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config);
static void append_peers(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config);
static char *take_text(PQExpBuffer text);

const char *const ctl_port_names[CTL_N_PORTS] = {"primary", "readers", "session", "transaction"};

const char *const ctl_tunable_names[CTL_N_TUNABLES] = {
	"default_pool_size", "min_pool_size", "server_fast_close", "server_lifetime", "server_idle_timeout",
	"max_db_connections"
};

bool
ctl_is_one_line(const char *text)
{
	for (const char *c = text; *c != '\0'; c++)
		if ((unsigned char) *c < ' ' || *c == '\x7f')
			return false;
	return true;
}

bool
ctl_has_session_mode(const CtlProxy *proxy, CtlPort port)
{
	if (port == CTL_SESSION_PORT || port == CTL_TRANSACTION_PORT)
		return port == CTL_SESSION_PORT;
	return proxy->pool_mode != NULL && strcmp(proxy->pool_mode, "session") == 0;
}

bool
ctl_add_pgbouncer_setting(CtlProxy *proxy, const char *setting)
{
	char	   *name = pnstrdup(setting, strspn(setting, "abcdefghijklmnopqrstuvwxyz0123456789_"));
	const char *rest = setting + strlen(name) + strspn(setting + strlen(name), " ");
	const char *value = *rest == '=' ? rest + 1 + strspn(rest + 1, " ") : NULL;

	if (name[0] == '\0' || value == NULL || !ctl_is_one_line(value))
	{
		pg_log_error("option --pgbouncer-setting takes name=value on one line, such as max_client_conn=2000");
		return false;
	}
	if (is_reserved(name))
	{
		pg_log_error("the proxy sets \"%s\" of PgBouncer itself", name);
		pg_log_error_hint("It has the options --pool-mode, --pool-size, --timeout, --listen and --certificates.");
		return false;
	}
	for (int i = 0; i < CTL_N_TUNABLES; i++)
	{
		if (strcmp(name, ctl_tunable_names[i]) != 0 ||
			(value[0] != '\0' && strlen(value) <= 8 && value[strspn(value, "0123456789")] == '\0'))
			continue;
		pg_log_error("\"%s\" of PgBouncer takes a whole number of up to 8 digits", name);
		return false;
	}
	simple_string_list_append(&proxy->settings, psprintf("%s=%s", name, value));
	return true;
}

/* Returns whether the proxy has an option for the setting, or relies on its value. */
static bool
is_reserved(const char *name)
{
	static const char *const prefixes[] = {
		"admin_users", "auth_", "client_tls_ca_file", "client_tls_cert_file", "client_tls_key_file",
		"client_tls_sslmode", "conffile", "default_pool_size", "listen_addr", "listen_port", "peer_id", "pidfile",
		"pool_mode", "query_wait_timeout", "server_fast_close", "server_login_retry", "server_tls_ca_file",
		"server_tls_sslmode", "so_reuseport", "stats_users", "track_extra_parameters", "unix_socket_", "user"
	};

	for (size_t i = 0; i < lengthof(prefixes); i++)
		if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
			return true;
	return false;
}

void
ctl_default_tunables(const CtlProxy *proxy, CtlPort port, int *tunables)
{
	tunables[CTL_POOL_SIZE] = proxy->pool_size != 0 ? proxy->pool_size :
		ctl_has_session_mode(proxy, port) ? SESSION_POOL_SIZE : TRANSACTION_POOL_SIZE;
	tunables[CTL_MIN_POOL_SIZE] = 0;
	tunables[CTL_FAST_CLOSE] = 0;
	tunables[CTL_SERVER_LIFETIME] = 3600;
	tunables[CTL_SERVER_IDLE_TIMEOUT] = 600;
	tunables[CTL_MAX_DB_CONNECTIONS] = 0;
	for (const SimpleStringListCell *cell = proxy->settings.head; cell != NULL; cell = cell->next)
	{
		for (int i = 0; i < CTL_N_TUNABLES; i++)
		{
			size_t		length = strlen(ctl_tunable_names[i]);

			if (strncmp(cell->val, ctl_tunable_names[i], length) == 0 && cell->val[length] == '=')
				tunables[i] = ctl_number_of(cell->val + length + 1);
		}
	}
}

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

/* The query notifies the server that the session is pooled (src/hooks/pooled_sessions.c). */
static void
append_server(PQExpBuffer text, const CtlProxy *proxy, const CtlPoolerConfig *config)
{
	appendPQExpBuffer(text, "host=%s port=%d auth_user=", config->host, config->server_port);
	ctl_append_quoted(text, proxy->user, '\'', "''");
	if (!config->has_old_server)
		appendPQExpBuffer(text, " connect_query='SET pgraft.proxy_session_port = %d; SET pgraft.proxy_pool_mode = ''%s'''",
						  proxy->ports[ctl_has_session_mode(proxy, CTL_WRITE_PORT) ? CTL_WRITE_PORT : CTL_SESSION_PORT],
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
	appendPQExpBuffer(text, "auth_type = hba\nauth_hba_file = %s/" CTL_RULES_FILE "\n", proxy->directory);
	appendPQExpBuffer(text, "auth_file = %s/" CTL_USERS_FILE "\nauth_query = %s\n", proxy->directory, LOOKUP);
	appendPQExpBuffer(text, "pool_mode = %s\nmax_client_conn = 10000\n",
					  ctl_has_session_mode(proxy, config->port) ? "session" : "transaction");
	if (proxy->version >= CTL_PGBOUNCER_PREPARES)
		appendPQExpBufferStr(text, "max_prepared_statements = 200\n");

	/*
	 * JDBC sends extra_float_digits.  From 1.20 on, an ignored parameter
	 * opens CVE-2026-107349.
	 */
	if (proxy->version >= CTL_PGBOUNCER_TRACKS && !proxy->has_old_member)
		appendPQExpBufferStr(text, "track_extra_parameters = " TRACKED "\n");
	else
		appendPQExpBufferStr(text, "ignore_startup_parameters = extra_float_digits\n");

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
	for (const SimpleStringListCell *cell = proxy->settings.head; cell != NULL; cell = cell->next)
		appendPQExpBuffer(text, "%s\n", cell->val);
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

/*
 * No client may be the proxy's own role.  PgBouncer would compare its password with the file, whatever
 * the server has by now, and give it the connection of the lookup.  The console needs no rule, because
 * PgBouncer admits its own account before it reads them.
 */
char *
ctl_rules_text(const CtlProxy *proxy)
{
	static const char *const networks[] = {"0.0.0.0/0", "::/0"};
	PQExpBuffer text = createPQExpBuffer();

	for (int i = 0; i < (int) lengthof(networks); i++)
	{
		appendPQExpBufferStr(text, "host all ");
		ctl_append_quoted(text, proxy->user, '"', "\"\"");
		appendPQExpBuffer(text, " %s reject\nhost all all %s scram-sha-256\n", networks[i], networks[i]);
	}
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
