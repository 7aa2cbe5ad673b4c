/*-------------------------------------------------------------------------
 *
 * proxy.c
 *	  pgraftctl proxy: one address for applications.
 *
 * This process sees no query of a client.  It watches the members (cluster/watch.c), and tells
 * PgBouncer and HAProxy (proxy_programs.c) what follows from that (proxy_routes.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/operations/proxy.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/ssl.h>

#include "cli/parser.h"
#include "cli/streams.h"
#include "cluster/connection.h"
#include "cluster/members.h"
#include "cluster/query.h"
#include "cluster/watch.h"
#include "operations/host_checks.h"
#include "operations/proxy.h"
#include "operations/proxy_programs.h"
#include "operations/proxy_routes.h"

#define MEMBERS_FILE "members"
#define LONGEST_DIRECTORY 88	/* leaves room for the name of a socket */
#define PRINTED_DIRECTORY "/etc/pgraft-proxy"

static char *complete_proxy(const CtlOptions *options, CtlProxy *proxy);
static bool choose_tls(const CtlOptions *options, CtlProxy *proxy);
static bool check_texts(const CtlProxy *proxy);
static bool check_tls_files(const CtlProxy *proxy);
static bool check_ports(const CtlProxy *proxy);
static bool claim_directory(const char *directory);
static void clean_up(void);
static void watch_first_servers(const char *from, const char *file);
static void remember_members(const char *file);
static void note_signal(int signal_number);
static bool read_checked_member(const char *login, CtlCheckedMember *member);
static bool print_file(const CtlProxy *proxy, bool writes, const char *name, const char *text);

static volatile sig_atomic_t reload_requested = 0;
static const char *own_directory = NULL;
static bool is_temporary = false;

int
ctl_run_proxy(const CtlOptions *options, CtlProxy *proxy)
{
	const char *login = complete_proxy(options, proxy);
	const char *members;

	if (login == NULL)
		return CTL_USAGE;
	if (!ctl_find_proxy_programs())
		return CTL_FAILED;
	if (!proxy->prepares && strcmp(proxy->pool_mode, "transaction") == 0)
	{
		pg_log_warning("this PgBouncer is older than 1.21, so prepared statements do not work in transaction mode");
		pg_log_warning_hint("Turn them off in the driver, install a newer PgBouncer, or use --pool-mode session.");
	}
	(void) signal(SIGTERM, note_signal);
	(void) signal(SIGINT, note_signal);
	(void) signal(SIGHUP, note_signal);
	if (!claim_directory(proxy->directory))
		return CTL_FAILED;
	proxy->directory = own_directory;
	members = psprintf("%s/" MEMBERS_FILE, proxy->directory);
	if (!check_texts(proxy) || !check_tls_files(proxy) || !check_ports(proxy))
		return CTL_FAILED;
	if (!ctl_start_proxy_programs(proxy))
		return ctl_end_requested ? CTL_OK : CTL_FAILED;
	pg_log_info("listening on %s: port %d for the primary, port %d for readers", proxy->listen,
				proxy->ports[CTL_WRITE_PORT], proxy->ports[CTL_READ_PORT]);
	ctl_begin_watching(proxy, login, proxy->authority != NULL || ctl_option_of(options->from, "sslmode") != NULL);
	watch_first_servers(options->from, members);
	while (!ctl_end_requested)
	{
		ctl_await_news(ctl_steer(proxy));
		if (ctl_members_have_changed())
			remember_members(members);
		if (ctl_restart_proxy_programs())
			ctl_forget_routes();
		if (!reload_requested)
			continue;
		reload_requested = 0;
		for (int port = 0; port < CTL_N_PORTS; port++)
			PQclear(ctl_ask_pgbouncer((CtlPort) port, "RELOAD"));
		ctl_forget_routes();
	}
	return CTL_OK;
}

/* Returns the connection string for all members, or NULL after an error message. */
static char *
complete_proxy(const CtlOptions *options, CtlProxy *proxy)
{
	const char *user = ctl_option_of(options->from, "user");
	char	   *login = ctl_login(PQconninfoParse(options->from, NULL), true);
	PGconn	   *trial;

	if (!choose_tls(options, proxy))
		return NULL;
	proxy->prepares = ctl_pgbouncer_prepares();
	proxy->user = user != NULL ? user : "pgraft_proxy";
	login = psprintf("dbname=postgres application_name='pgraftctl proxy' sslmode=%s %s", proxy->sslmode, login);
	login = ctl_with_option(login, "user", proxy->user);
	if (proxy->authority != NULL)
		login = ctl_with_option(login, "sslrootcert", proxy->authority);
	if (options->password != NULL)
		login = ctl_with_option(login, "password", options->password);

	/*
	 * PgBouncer needs the password, too, and only libpq knows all places for
	 * it
	 */
	trial = ctl_begin_connection(ctl_complete_conninfo(psprintf("%s %s", ctl_without_option(options->from, ""), login)));
	proxy->password = pg_strdup(PQpass(trial));
	PQfinish(trial);
	if (proxy->password[0] != '\0')
		return ctl_with_option(login, "password", proxy->password);
	pg_log_error("there is no password for role \"%s\"", proxy->user);
	pg_log_error_hint("Use --password-file, PGPASSWORD or the file \".pgpass\".");
	return NULL;
}

/* PgBouncer knows only HAProxy's address, so it cannot compare the name of a server. */
static bool
choose_tls(const CtlOptions *options, CtlProxy *proxy)
{
	const char *mode = ctl_option_of(options->from, "sslmode");
	const char *root = ctl_option_of(options->from, "sslrootcert");

	proxy->authority = root != NULL ? ctl_absolute_path(root) :
		options->certificates != NULL ? psprintf("%s/ca.crt", options->certificates) : NULL;
	proxy->sslmode = proxy->authority != NULL ? "verify-ca" : mode != NULL ? mode : "prefer";
	if (proxy->authority == NULL && strncmp(proxy->sslmode, "verify", strlen("verify")) == 0)
		return ctl_wrong_usage("sslmode \"%s\" needs --certificates or sslrootcert", mode) == CTL_OK;
	if (proxy->authority != NULL && mode != NULL && strncmp(mode, "verify", strlen("verify")) != 0)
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

static bool
check_texts(const CtlProxy *proxy)
{
	const char *const texts[][2] = {
		{"the role", proxy->user}, {"the password", proxy->password}, {"the directory", proxy->directory},
		{"the address", proxy->listen}, {"the sslmode", proxy->sslmode}, {"the path of the CA", proxy->authority},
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

/* Without its CA a proxy would run, and never reach a server. */
static bool
check_tls_files(const CtlProxy *proxy)
{
	const char *const own[] = {proxy->certificate, proxy->key};
	SSL_CTX    *context = SSL_CTX_new(TLS_client_method());
	bool		has_authority = proxy->authority == NULL ||
		(context != NULL && SSL_CTX_load_verify_locations(context, proxy->authority, NULL) == 1);

	SSL_CTX_free(context);
	if (!has_authority)
	{
		if (access(proxy->authority, R_OK) != 0)
			pg_log_error("could not read file \"%s\": %m", proxy->authority);
		else
			pg_log_error("file \"%s\" has no certificate in PEM format", proxy->authority);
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
		int			error = ctl_try_port(strcmp(address, "*") != 0 ? address : NULL, port);

		if (error == 0)
			continue;
		pg_log_error("could not listen on %s, port %d: %s", address, port, strerror(error));
		if (error == EADDRINUSE)
			pg_log_error_hint("If Debian's PgBouncer has the port, run \"systemctl disable --now pgbouncer\".  "
							  "Or choose other ports with --write-port and --read-port.");
		else if (error == EADDRNOTAVAIL)
			pg_log_error_hint("Option --listen takes addresses of this machine.");
		return false;
	}
	return true;
}

/* The directory has the password and the consoles, so nobody else may enter it.  NULL = a temporary one. */
static bool
claim_directory(const char *directory)
{
	const char *temporary = getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp";
	char	   *path = directory != NULL ? pg_strdup(directory) :
		ctl_absolute_path(psprintf("%s/pgraft-proxy-XXXXXX", temporary));
	struct stat status;
	int			fd;

	if ((directory == NULL ? mkdtemp(path) == NULL : mkdir(path, 0700) != 0 && errno != EEXIST) ||
		(fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0 || fstat(fd, &status) != 0)
	{
		pg_log_error("could not create directory \"%s\": %m", path);
		return false;
	}
	if (status.st_uid != geteuid() || (status.st_mode & (S_IRWXG | S_IRWXO)) != 0)
	{
		pg_log_error("other users have access to directory \"%s\"", path);
		pg_log_error_hint("Name a directory that does not exist yet, or one of your own with mode 0700.");
		return false;
	}
	if (flock(fd, LOCK_EX | LOCK_NB) != 0)
	{
		pg_log_error("another proxy uses directory \"%s\"", path);
		return false;
	}
	own_directory = path;
	is_temporary = directory == NULL;
	atexit(clean_up);
	return true;
}

static void
clean_up(void)
{
	ctl_stop_proxy_programs();
	if (is_temporary)
		(void) rmtree(own_directory, true);
	else
		(void) unlink(psprintf("%s/" CTL_USERS_FILE, own_directory));
}

/* The servers of --from may all have been replaced since it was written. */
static void
watch_first_servers(const char *from, const char *file)
{
	const char *hosts = ctl_option_of(from, "host");
	const char *ports = ctl_option_of(from, "port");
	char	   *rest = NULL;
	char	   *line;

	for (int i = 0; i < ctl_count_items(hosts); i++)
	{
		int			port = ports != NULL ? ctl_number_of(ctl_item_of(ports, i)) : 0;

		ctl_watch_server(ctl_item_of(hosts, i), port != 0 ? port : DEF_PGPORT, true);
	}
	if (access(file, F_OK) != 0 || !ctl_read_file(file, &rest))
		return;
	while ((line = strsep(&rest, "\n")) != NULL)
		if (strchr(line, ' ') != NULL && ctl_number_of(line) > 0)
			ctl_watch_server(strchr(line, ' ') + 1, ctl_number_of(line), false);
}

static void
remember_members(const char *file)
{
	PQExpBuffer text = createPQExpBuffer();

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		if (ctl_watches[i].is_member)
			appendPQExpBuffer(text, "%d %s\n", ctl_watches[i].port, ctl_watches[i].host);
	(void) ctl_write_file(file, text->data, 0600);
	destroyPQExpBuffer(text);
}

static void
note_signal(int signal_number)
{
	if (signal_number == SIGHUP)
		reload_requested = 1;
	else
		ctl_end_requested = 1;
}

/* ----------------------------------------------------------------
 * --print
 * ----------------------------------------------------------------
 */

int
ctl_print_proxy(const CtlOptions *options, CtlProxy *proxy)
{
	const char *login = complete_proxy(options, proxy);
	bool		writes = proxy->directory != NULL;
	CtlCheckedMember *members;
	PGconn	   *connection;
	PGresult   *rows;
	int			code;

	if (!writes)
		proxy->directory = PRINTED_DIRECTORY;
	if (login == NULL || !check_texts(proxy))
		return CTL_USAGE;
	connection = ctl_connect_to_extension(psprintf("%s %s", ctl_without_option(options->from, ""), login));
	if (connection == NULL)
		return CTL_FAILED;
	rows = ctl_read_members(connection, "host, port", &code);
	PQfinish(connection);
	if (rows == NULL)
		return code;
	members = pg_malloc0(sizeof(CtlCheckedMember) * PQntuples(rows));
	for (int i = 0; i < PQntuples(rows); i++)
	{
		members[i].host = PQgetvalue(rows, i, 0);
		members[i].port = PQgetvalue(rows, i, 1);
		if (!read_checked_member(login, &members[i]))
			return CTL_FAILED;
	}
	if (!writes)
		proxy->password = "write the password here";
	else if (mkdir(proxy->directory, 0700) != 0 && errno != EEXIST)
		pg_fatal("could not create directory \"%s\": %m", proxy->directory);
	return print_file(proxy, writes, "haproxy.cfg", ctl_checking_haproxy_text(proxy, members, PQntuples(rows))) &&
		print_file(proxy, writes, CTL_WAIT_FILE, ctl_wait_script) &&
		print_file(proxy, writes, "primary.ini", ctl_pgbouncer_text(proxy, CTL_WRITE_PORT)) &&
		print_file(proxy, writes, "readers.ini", ctl_pgbouncer_text(proxy, CTL_READ_PORT)) &&
		print_file(proxy, writes, CTL_RULES_FILE, ctl_rules_text(proxy)) &&
		print_file(proxy, writes, CTL_USERS_FILE, ctl_users_text(proxy)) &&
		ctl_finish_output() ? CTL_OK : CTL_FAILED;
}

static bool
read_checked_member(const char *login, CtlCheckedMember *member)
{
	PGconn	   *connection = ctl_connect_string(psprintf("%s %s", login, ctl_place(member->host, member->port)));
	int			code;
	PGresult   *row = connection == NULL ? NULL :
		ctl_read(connection, "SELECT current_setting('pgraft.http_port'), current_setting('pgraft.http_ssl')::boolean",
				 0, NULL, &code);

	PQfinish(connection);
	if (row == NULL)
		return false;
	member->http_port = PQgetvalue(row, 0, 0);
	member->https = PQgetvalue(row, 0, 1)[0] == 't';
	if (ctl_number_of(member->http_port) != 0)
		return true;
	pg_log_error("server %s:%s answers no health checks", member->host, member->port);
	pg_log_error_hint("An HAProxy that runs without pgraftctl needs \"pgraft.http_port\" on each member.");
	return false;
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
