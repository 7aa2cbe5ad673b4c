/*-------------------------------------------------------------------------
 *
 * setup.c
 *	  Completes and checks the options of a proxy.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/setup.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include <openssl/ssl.h>

#include "pgraft/ports.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "internal.h"
#include "virtual_ip.h"
#include "util/spawn.h"

#define LONGEST_DIRECTORY 88	/* leaves space for the name of a socket */

static char *complete_login(const CtlOptions *options, CtlProxy *proxy, const char *password);
static bool choose_tls(const CtlOptions *options, CtlProxy *proxy);
static bool check_tls_files(const CtlProxy *proxy);
static bool check_ports(const CtlProxy *proxy);

char *
ctl_complete_proxy(const CtlOptions *options, CtlProxy *proxy)
{
	const char *user = ctl_option_of(options->from, "user");

	if (!choose_tls(options, proxy))
		return NULL;
	proxy->version = ctl_pgbouncer_version(&proxy->patch_level);
	proxy->user = user != NULL ? user : "pgraft_proxy";
	return complete_login(options, proxy, options->password);
}

char *
ctl_reload_proxy_password(const CtlOptions *options, CtlProxy *proxy)
{
	const char *password = options->password_file != NULL ? ctl_read_password(options->password_file) :
		options->password;
	CtlProxy	changed = *proxy;
	char	   *login = password != NULL || options->password_file == NULL ?
		complete_login(options, &changed, password) : NULL;

	if (login == NULL || !ctl_check_proxy_texts(&changed))
		return NULL;
	proxy->password = changed.password;
	return login;
}

/*
 * Sets the proxy's password, and returns the connection string for all members, or NULL after an error
 * message.  PgBouncer needs the password, too, and only libpq knows all of its sources.
 */
static char *
complete_login(const CtlOptions *options, CtlProxy *proxy, const char *password)
{
	char	   *login = psprintf("dbname=postgres application_name='" CTL_PROXY_SESSION "' sslmode=%s %s", proxy->sslmode,
								 ctl_login(PQconninfoParse(options->from, NULL), true));
	PGconn	   *dry_run;

	login = ctl_with_option(login, "user", proxy->user);
	if (proxy->ca_file != NULL)
		login = ctl_with_option(login, "sslrootcert", proxy->ca_file);
	if (password != NULL)
		login = ctl_with_option(login, "password", password);
	dry_run = ctl_begin_connection(ctl_complete_conninfo(psprintf("%s %s", ctl_without_option(options->from, ""), login)));
	proxy->password = pg_strdup(PQpass(dry_run));
	PQfinish(dry_run);
	if (proxy->password[0] != '\0')
		return ctl_with_option(login, "password", proxy->password);
	pg_log_error("there is no password for role \"%s\"", proxy->user);
	pg_log_error_hint("Use --password-file, PGPASSWORD or the file \".pgpass\".");
	return NULL;
}

/* PgBouncer gets the numeric address of a server, so it cannot compare its name. */
static bool
choose_tls(const CtlOptions *options, CtlProxy *proxy)
{
	const char *mode = ctl_option_of(options->from, "sslmode");
	const char *root = ctl_option_of(options->from, "sslrootcert");

	proxy->ca_file = root != NULL ? ctl_absolute_path(root) :
		options->certificates != NULL ? psprintf("%s/ca.crt", options->certificates) : NULL;
	proxy->sslmode = proxy->ca_file != NULL ? "verify-ca" : mode != NULL ? mode : "prefer";
	if (proxy->ca_file == NULL && strncmp(proxy->sslmode, "verify", strlen("verify")) == 0)
		return ctl_wrong_usage("sslmode \"%s\" needs --certificates or sslrootcert", mode) == CTL_OK;
	if (proxy->ca_file != NULL && mode != NULL && strncmp(mode, "verify", strlen("verify")) != 0)
		return ctl_wrong_usage("sslmode \"%s\" cannot be used together with a CA", mode) == CTL_OK;
	if (options->certificates != NULL && proxy->tls_name != NULL)
	{
		proxy->certificate = psprintf("%s/%s.crt", options->certificates, proxy->tls_name);
		proxy->key = psprintf("%s/%s.key", options->certificates, proxy->tls_name);
	}
	for (int i = 0; i < ctl_count_items(proxy->listen) && proxy->certificate == NULL; i++)
	{
		if (ctl_is_loopback(ctl_item_of(proxy->listen, i)))
			continue;
		pg_log_error("a proxy that listens on \"%s\" needs a certificate", ctl_item_of(proxy->listen, i));
		pg_log_error_hint("Use --certificates DIR and --name NAME (or --tls-name NAME) for the files NAME.crt and NAME.key in DIR.");
		return false;
	}
	return true;
}

bool
ctl_check_proxy_texts(const CtlProxy *proxy)
{
	const char *const texts[][2] = {
		{"the role", proxy->user}, {"the password", proxy->password}, {"the directory", proxy->directory},
		{"the address", proxy->listen}, {"the sslmode", proxy->sslmode}, {"the path of the CA", proxy->ca_file},
		{"the path of the certificate", proxy->certificate}
	};

	for (size_t i = 0; i < lengthof(texts); i++)
	{
		if (texts[i][1] == NULL || ctl_is_one_line(texts[i][1]))
			continue;
		pg_log_error("%s must not contain a line break or another control character", texts[i][0]);
		return false;
	}
	if (strlen(proxy->directory) <= LONGEST_DIRECTORY && strchr(proxy->directory, ',') == NULL)
		return true;
	pg_log_error("directory \"%s\" cannot hold sockets", proxy->directory);
	pg_log_error_hint("Use --directory with a path of at most %d bytes and without a comma.", LONGEST_DIRECTORY);
	return false;
}

bool
ctl_check_proxy_files_and_ports(const CtlProxy *proxy)
{
	return check_tls_files(proxy) && check_ports(proxy);
}

/* Without its CA a proxy would run, and never reach a server. */
static bool
check_tls_files(const CtlProxy *proxy)
{
	const char *const own[] = {proxy->certificate, proxy->key};
	SSL_CTX    *context = SSL_CTX_new(TLS_client_method());
	bool		has_ca = proxy->ca_file == NULL ||
		(context != NULL && SSL_CTX_load_verify_locations(context, proxy->ca_file, NULL) == 1);

	SSL_CTX_free(context);
	if (!has_ca)
	{
		if (access(proxy->ca_file, R_OK) != 0)
			pg_log_error("could not read file \"%s\": %m", proxy->ca_file);
		else
			pg_log_error("file \"%s\" has no certificate in PEM format", proxy->ca_file);
		pg_log_error_hint("Copy \"ca.crt\" of the members there.");
		return false;
	}
	for (size_t i = 0; i < lengthof(own); i++)
	{
		if (own[i] == NULL || access(own[i], R_OK) == 0)
			continue;
		pg_log_error("could not read file \"%s\": %m", own[i]);
		pg_log_error_hint("With --certificates, option --name selects the proxy's certificate and key.");
		return false;
	}
	return true;
}

/* PgBouncer would only warn, because it has its Unix socket. */
static bool
check_ports(const CtlProxy *proxy)
{
	for (int i = 0; i < ctl_count_items(proxy->listen) * CTL_N_PORTS; i++)
	{
		const char *item = ctl_item_of(proxy->listen, i / CTL_N_PORTS);
		const char *address = item + strspn(item, " ");
		int			port = proxy->ports[i % CTL_N_PORTS];
		int			error = port == 0 ? 0 : pgraft_try_port(strcmp(address, "*") != 0 ? address : NULL, port);

		if (error == 0)
			continue;
		pg_log_error("could not listen on %s, port %d: %s", address, port, strerror(error));
		if (error == EADDRINUSE)
			pg_log_error_hint("If Debian's PgBouncer has the port, run \"systemctl disable --now pgbouncer\".  "
							  "Or choose other ports with --write-port, --read-port, --session-port and --transaction-port.");
		else if (error == EADDRNOTAVAIL)
			pg_log_error_hint("Option --listen takes addresses of this machine.");
		return false;
	}
	return true;
}
