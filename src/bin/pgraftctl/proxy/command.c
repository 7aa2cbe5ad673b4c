/*-------------------------------------------------------------------------
 *
 * command.c
 *	  pgraftctl proxy: give applications one address for the cluster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/command.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/site_name.h"

#include "cli/cli.h"
#include "proxy/proxy.h"
#include "proxy/virtual_ip.h"

#define MAX_PORT 65535

static int	run(CtlOptions *options);
static bool take_setting(CtlOptions *options, const char *value);
static bool has_valid_ports(const char *ports);
static bool has_distinct_ports(void);
static bool is_name(const char *text);

static CtlProxy proxy = {
	.listen = "127.0.0.1", .ports = {6432, 6433}, .wait_seconds = 60, .max_lag_mb = 16
};
static bool prints = false;
static const char *virtual_ip_text = NULL;
static int	first_haproxy_port = 5000;

static const CtlOption username = {
	.name = "username", .letter = 'U', .argument = "NAME",
	.text = "the proxy's own role (default `pgraft_proxy`)",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, user)
};

static const CtlOption password_file = {
	.name = "password-file", .argument = "FILE",
	.text = "file with that role's password on its first line; `-` is standard input",
	.take = ctl_take_password
};

static const CtlOption certificates = {
	.name = "certificates", .argument = "DIR",
	.text = "directory with `ca.crt`, which verifies the servers",
	.kind = CTL_VALUE_PATH, .field = offsetof(CtlOptions, certificates)
};

static const CtlOption name = {
	.name = "name", .argument = "NAME",
	.text = "name in `status`; on a member's machine, that member's name (default: host name and port)",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, name)
};

static const CtlOption tls_name = {
	.name = "tls-name", .argument = "NAME",
	.text = "clients get TLS with `NAME.crt` and `NAME.key` of `--certificates` (default: `--name`, if given)",
	.kind = CTL_VALUE_TEXT, .variable = &proxy.tls_name
};

static const CtlOption listen_addresses = {
	.name = "listen", .argument = "ADDRESSES",
	.text = "comma-separated addresses to listen on, or `*` (default 127.0.0.1)",
	.kind = CTL_VALUE_TEXT, .variable = &proxy.listen
};

static const CtlOption write_port = {
	.name = "write-port", .argument = "PORT",
	.text = "port for connections to the primary (default 6432)",
	.kind = CTL_VALUE_NUMBER, .maximum = MAX_PORT, .variable = &proxy.ports[CTL_WRITE_PORT]
};

static const CtlOption read_port = {
	.name = "read-port", .argument = "PORT",
	.text = "port for connections to the standbys (default 6433)",
	.kind = CTL_VALUE_NUMBER, .maximum = MAX_PORT, .variable = &proxy.ports[CTL_READ_PORT]
};

static const CtlOption session_port = {
	.name = "session-port", .argument = "PORT",
	.text = "an additional port for the primary in session mode, for dumps, migrations and `LISTEN` (default: none)",
	.kind = CTL_VALUE_NUMBER, .maximum = MAX_PORT, .variable = &proxy.ports[CTL_SESSION_PORT]
};

static const CtlOption transaction_port = {
	.name = "transaction-port", .argument = "PORT",
	.text = "an additional port for the primary in transaction mode, for clients without session state (default: none)",
	.kind = CTL_VALUE_NUMBER, .maximum = MAX_PORT, .variable = &proxy.ports[CTL_TRANSACTION_PORT]
};

static const CtlOption http_port = {
	.name = "http-port", .argument = "PORT",
	.text = "port for `/readiness`, `/liveness` and `/metrics`, on the addresses of `--listen` (default: none)",
	.kind = CTL_VALUE_NUMBER, .maximum = MAX_PORT, .variable = &proxy.http_port
};

static const CtlOption virtual_ip = {
	.name = "virtual-ip", .argument = "ADDRESS",
	.text = "the address that keepalived moves between proxies, so that `maintenance` can wait for its move",
	.kind = CTL_VALUE_TEXT, .variable = &virtual_ip_text
};

static const CtlOption max_lag = {
	.name = "max-lag", .argument = "MEGABYTES",
	.text = "maximum lag of a standby that serves readers (default 16)",
	.kind = CTL_VALUE_NUMBER, .maximum = PG_INT32_MAX, .variable = &proxy.max_lag_mb
};

static const CtlOption site = {
	.name = "site", .argument = "NAME",
	.text = "send readers to the servers of this site while one of them can serve them",
	.kind = CTL_VALUE_TEXT, .variable = &proxy.site
};

static const CtlOption pool_mode = {
	.name = "pool-mode", .argument = "MODE",
	.text = "assign a server connection to a client for its `session` (default) or for a `transaction`",
	.kind = CTL_VALUE_TEXT, .variable = &proxy.pool_mode, .choices = "transaction|session"
};

static const CtlOption pool_size = {
	.name = "pool-size", .argument = "N",
	.text = "maximum connections to a server per port, database and role (default: in session mode as many as the server has room for, otherwise 20)",
	.kind = CTL_VALUE_NUMBER, .maximum = CTL_MAX_POOL_SIZE, .variable = &proxy.pool_size
};

static const CtlOption timeout = {
	.name = "timeout", .letter = 't', .argument = "SECONDS",
	.text = "maximum time that a client waits for a server (default 60)",
	.kind = CTL_VALUE_SECONDS, .variable = &proxy.wait_seconds
};

static const CtlOption directory = {
	.name = "directory", .argument = "DIR",
	.text = "private directory for the proxy's files (default: a temporary one)",
	.kind = CTL_VALUE_PATH, .variable = &proxy.directory
};

static const CtlOption log_logins = {
	.name = "log-logins",
	.text = "log each login with the client's address",
	.kind = CTL_VALUE_FLAG, .variable = &proxy.logs_logins
};

static const CtlOption pgbouncer_setting = {
	.name = "pgbouncer-setting", .argument = "NAME=VALUE",
	.text = "an additional PgBouncer setting; can be repeated",
	.take = take_setting
};

static const CtlOption print = {
	.name = "print",
	.text = "print a configuration that works without this command, and exit",
	.kind = CTL_VALUE_FLAG, .variable = &prints
};

static const CtlOption haproxy_port = {
	.name = "haproxy-port", .argument = "PORT",
	.text = "with `--print`, the first of HAProxy's two ports on 127.0.0.1 (default 5000)",
	.kind = CTL_VALUE_NUMBER, .maximum = MAX_PORT - 1, .variable = &first_haproxy_port
};

const CtlCommand ctl_cmd_proxy = {
	.name = "proxy",
	.group = CTL_GROUP_OTHER,
	.required = "--from HOST",
	.summary = "give applications one address for the cluster",
	.details = "Runs PgBouncer, and routes one port to the primary and one to the standbys.  "
	"Clients log in with the roles and passwords of the database.  They wait while there is no primary.  "
	"In session mode, applications work as they do on a server, and reconnect after a switchover.  "
	"In transaction mode, a switchover or a rolling restart fails only long transactions, but clients must not keep session state.\n"
	"The proxy finds all members through `--from`, and waits if none answers.  With `--directory` it "
	"remembers them for its next start with the same `--from`.  SIGTERM stops it.  SIGHUP reloads its password and its certificate.\n"
	"With `--print` and `--directory`, the files are written into `DIR`.",
	.example = "proxy --from 10.0.0.1 --certificates /etc/pgraft --password-file /etc/pgraft/proxy.password",
	.see = "[one address with the proxy](../connect/proxy.md)",
	.options = {
		CTL_OPTS_FROM, &ctl_opt_from_port, &username, &password_file, &certificates, &name, &tls_name,
		&listen_addresses, &write_port, &read_port, &session_port, &transaction_port, &http_port, &max_lag,
		&site, &pool_mode, &pool_size, &timeout, &directory, &log_logins, &pgbouncer_setting, &print,
		&haproxy_port, &virtual_ip
	},
	.run = run
};

static int
run(CtlOptions *options)
{
	char		host[48] = "";

	if (options->from != NULL && !ctl_is_conninfo(options->from))
		return ctl_wrong_usage("invalid connection string in option --from");
	if (options->from == NULL || ctl_option_of(options->from, "host") == NULL)
		return ctl_wrong_usage("option --from with a host is required");
	if (!has_valid_ports(ctl_option_of(options->from, "port")))
		return CTL_USAGE;
	if (!has_distinct_ports())
		return CTL_USAGE;
	if (options->name != NULL && !is_name(options->name))
		return ctl_wrong_usage("option --name takes up to 63 letters, digits and the characters \"._-:\"");
	if (proxy.site != NULL && !pgraft_is_site_name(proxy.site))
		return ctl_wrong_usage("option --site takes the name of a site, as in pgraft.site");
	if (virtual_ip_text != NULL && !ctl_set_virtual_ip(virtual_ip_text))
		return ctl_wrong_usage("option --virtual-ip takes an IP address without a prefix length");
	if (proxy.site != NULL && prints)
		return ctl_wrong_usage("options --site and --print cannot be used together");
	if (proxy.tls_name != NULL && options->certificates == NULL)
		return ctl_wrong_usage("option --tls-name needs --certificates");
	if (proxy.tls_name == NULL)
		proxy.tls_name = options->name;
	if (options->user != NULL)
		options->from = ctl_with_option(ctl_without_option(options->from, ""), "user", options->user);
	(void) gethostname(host, sizeof(host) - 1);
	proxy.name = options->name != NULL ? options->name :
		psprintf("%s:%d", is_name(host) ? host : "proxy", proxy.ports[CTL_WRITE_PORT]);
	proxy.haproxy_port = prints ? first_haproxy_port : 0;
	if (prints)
		return ctl_print_proxy(options, &proxy);
	if (geteuid() != 0)
		return ctl_run_proxy(options, &proxy);
	pg_log_error("cannot be run as root");
	pg_log_error_hint("PgBouncer refuses that.  Any other user can run a proxy.");
	return CTL_USAGE;
}

static bool
take_setting(CtlOptions *options, const char *value)
{
	(void) options;
	return ctl_add_pgbouncer_setting(&proxy, value);
}

/* Returns false after an error message if two options name the same port. */
static bool
has_distinct_ports(void)
{
	const CtlOption *const all[] = {&write_port, &read_port, &session_port, &transaction_port, &http_port};

	for (size_t i = 0; i < lengthof(all); i++)
		for (size_t j = i + 1; j < lengthof(all); j++)
			if (*(int *) all[i]->variable != 0 && *(int *) all[i]->variable == *(int *) all[j]->variable)
				return ctl_wrong_usage("options --%s and --%s must differ", all[i]->name, all[j]->name) == CTL_OK;
	return true;
}

/* A proxy waits for servers that do not answer, so it would hide a typing mistake. */
static bool
has_valid_ports(const char *ports)
{
	for (int i = 0; ports != NULL && i < ctl_count_items(ports); i++)
	{
		const char *text = ctl_item_of(ports, i);
		int			port;

		if (*text != '\0' && !ctl_read_number("the port in option \"--from\"", text, MAX_PORT, &port))
			return false;
	}
	return true;
}

static bool
is_name(const char *text)
{
	size_t		length = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:");

	return length > 0 && length < NAMEDATALEN && text[length] == '\0';
}
