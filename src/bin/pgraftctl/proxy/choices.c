/*-------------------------------------------------------------------------
 *
 * choices.c
 *	  The pool modes and the settings of PgBouncer that the user has chosen.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/choices.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "internal.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789_"
#define TRANSACTION_POOL_SIZE 20
#define MAX_TRACKED_LENGTH 300	/* connect_query must fit into 506 bytes */

static bool is_reserved(const char *name);

const char *const ctl_tunable_names[CTL_N_TUNABLES] = {
	"default_pool_size", "min_pool_size", "server_lifetime", "server_idle_timeout", "max_db_connections",
	"max_client_conn"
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
	return proxy->pool_mode == NULL || strcmp(proxy->pool_mode, "transaction") != 0;
}

bool
ctl_add_pgbouncer_setting(CtlProxy *proxy, const char *setting)
{
	char	   *name = pnstrdup(setting, strspn(setting, NAME_CHARACTERS));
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
	if (strcmp(name, CTL_TRACK_SETTING) == 0 &&
		(value[strspn(value, NAME_CHARACTERS "., ")] != '\0' || strlen(value) > MAX_TRACKED_LENGTH))
	{
		pg_log_error("\"%s\" of PgBouncer takes names in lower case, separated by commas, with up to %d characters in all",
					 name, MAX_TRACKED_LENGTH);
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
	ctl_list_add_text(&proxy->settings, psprintf("%s=%s", name, value));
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
		"server_tls_sslmode", "so_reuseport", "stats_users", "unix_socket_", "user"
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
		ctl_has_session_mode(proxy, port) ? CTL_MAX_CLIENTS : TRANSACTION_POOL_SIZE;
	tunables[CTL_MIN_POOL_SIZE] = 0;
	tunables[CTL_SERVER_LIFETIME] = 3600;
	tunables[CTL_SERVER_IDLE_TIMEOUT] = 600;
	tunables[CTL_MAX_DB_CONNECTIONS] = 0;
	tunables[CTL_MAX_CLIENT_CONN] = CTL_MAX_CLIENTS;
	for (int i = 0; i < CTL_N_TUNABLES; i++)
	{
		const char *value = ctl_pgbouncer_setting(proxy, ctl_tunable_names[i]);

		if (value != NULL)
			tunables[i] = ctl_number_of(value);
	}
}

const char *
ctl_pgbouncer_setting(const CtlProxy *proxy, const char *name)
{
	size_t		length = strlen(name);
	const char *value = NULL;

	for (const CtlListCell *cell = proxy->settings.head; cell != NULL; cell = cell->next)
		if (strncmp(cell->text, name, length) == 0 && cell->text[length] == '=')
			value = cell->text + length + 1;
	return value;
}
