/*-------------------------------------------------------------------------
 *
 * run.c
 *	  The main loop of a proxy, its directory and its signals.
 *
 * This process sees no query of a client.  It watches the members (watch.c), and sends its PgBouncers
 * (pooler.c) the resulting commands (routing.c, steer.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/run.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "internal.h"

static bool start(CtlProxy *proxy);
static bool write_users_file(const CtlProxy *proxy);
static void warn_of_old_pgbouncer(const CtlProxy *proxy);
static void reload(const CtlOptions *options, CtlProxy *proxy);
static bool claim_directory(const char *directory);
static void clean_up(void);
static void record_signal(int signal_number);

static volatile sig_atomic_t reload_requested = 0;
static const char *own_directory = NULL;
static bool is_temporary = false;

int
ctl_run_proxy(const CtlOptions *options, CtlProxy *proxy)
{
	const char *login = ctl_complete_proxy(options, proxy);

	if (login == NULL)
		return CTL_USAGE;
	if (!start(proxy))
		return ctl_end_requested ? CTL_OK : CTL_FAILED;
	ctl_begin_watching(proxy, proxy->ca_file != NULL || ctl_option_of(options->from, "sslmode") != NULL);
	ctl_set_watch_login(login);
	ctl_watch_first_servers(proxy, options->from);
	while (!ctl_end_requested)
	{
		int			ms = ctl_steer();
		struct pollfd sockets[CTL_MAX_OTHER_SOCKETS];
		int			n_sockets;

		if (ctl_members_have_changed())
			ctl_remember_members(proxy, options->from);
		ctl_update_readiness(proxy);
		ctl_serve_proxy_http();
		n_sockets = ctl_proxy_http_sockets(sockets, &ms);
		sockets[n_sockets++] = ctl_login_socket();
		ctl_await_news(ms, sockets, n_sockets);
		if (reload_requested)
			reload(options, proxy);
	}
	return CTL_OK;
}

/* Checks the machine, and starts the PgBouncers.  Returns false after an error message. */
static bool
start(CtlProxy *proxy)
{
	static char line[BUFSIZ];

	if (ctl_find_pgbouncer() == NULL)
	{
		pg_log_error("a proxy needs PgBouncer, which could not be found");
		pg_log_error_hint("On Debian and Ubuntu, run \"apt-get install pgbouncer\".  Other systems have a package of the same name.");
		return false;
	}

	/* the PgBouncers share the log, so each line must be one write */
	(void) setvbuf(stderr, line, _IOLBF, sizeof(line));
	(void) signal(SIGTERM, record_signal);
	(void) signal(SIGINT, record_signal);
	(void) signal(SIGHUP, record_signal);
	(void) signal(SIGCHLD, record_signal);
	if (!ctl_raise_file_limit() || !claim_directory(proxy->directory))
		return false;
	proxy->directory = own_directory;
	if (!ctl_check_proxy_texts(proxy) || !ctl_check_proxy_files_and_ports(proxy) ||
		(proxy->http_port != 0 && !ctl_start_proxy_http(proxy)) || !write_users_file(proxy) ||
		!ctl_begin_steering(proxy))
		return false;
	ctl_read_proxy_certificate(proxy);
	warn_of_old_pgbouncer(proxy);
	pg_log_info("listening on %s: port %d for the primary, port %d for readers, both in %s mode%s%s", proxy->listen,
				proxy->ports[CTL_WRITE_PORT], proxy->ports[CTL_READ_PORT],
				ctl_has_session_mode(proxy, CTL_WRITE_PORT) ? "session" : "transaction",
				proxy->ports[CTL_SESSION_PORT] != 0 ? psprintf(", port %d for sessions", proxy->ports[CTL_SESSION_PORT]) : "",
				proxy->ports[CTL_TRANSACTION_PORT] != 0 ?
				psprintf(", port %d for transactions", proxy->ports[CTL_TRANSACTION_PORT]) : "");
	return true;
}

static bool
write_users_file(const CtlProxy *proxy)
{
	return ctl_write_file(psprintf("%s/" CTL_USERS_FILE, proxy->directory), ctl_users_text(proxy), 0600);
}

static void
warn_of_old_pgbouncer(const CtlProxy *proxy)
{
	if (proxy->version >= CTL_PGBOUNCER_CURRENT)
		return;
	pg_log_warning("this PgBouncer is older than 1.24, and has bugs that the proxy cannot work around");
	if (proxy->version < CTL_PGBOUNCER_HAS_PEERS)
		pg_log_warning_detail("A client that exits while it cancels a query can disconnect all clients of its port.  Readers cannot always cancel a query.");
	if (proxy->version < CTL_PGBOUNCER_TRACKS)
		pg_log_warning_detail("It refuses startup parameters such as statement_timeout and search_path.  Use ALTER ROLE ... SET for them.");
	if (proxy->version < CTL_PGBOUNCER_PREPARES &&
		(!ctl_has_session_mode(proxy, CTL_WRITE_PORT) || proxy->ports[CTL_TRANSACTION_PORT] != 0))
		pg_log_warning_detail("It is older than 1.21, so prepared statements do not work in transaction mode.  Turn them off in the driver.");
	pg_log_warning_detail("After a role has reached its connection limit, the next switchover can fail a transaction.  Keep --pool-size within the limit.");
	if (!ctl_can_close_sockets(proxy, &ctl_poolers[0]))
		pg_log_warning_detail("This system forbids pidfd_getfd().  So a frozen primary costs all clients their connections, "
							  "and only a restart of the proxy locks out an old password.");
	pg_log_warning_hint("Debian 13 and apt.postgresql.org have a newer PgBouncer.");
}

/* Handles SIGHUP: reads the password again, and lets the PgBouncers read their files. */
static void
reload(const CtlOptions *options, CtlProxy *proxy)
{
	const char *login;

	reload_requested = 0;
	login = ctl_reload_proxy_password(options, proxy);
	if (login != NULL && write_users_file(proxy))
	{
		pg_log_info("reloaded the password and the certificates");
		ctl_set_watch_login(login);
		ctl_schedule_password_check();
	}
	else
		pg_log_warning("the proxy keeps its current password");
	ctl_read_proxy_certificate(proxy);
	for (int i = 0; i < ctl_n_poolers; i++)
		ctl_poolers[i].route.needs_reload = true;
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
	ctl_stop_poolers();
	if (is_temporary)
		(void) rmtree(own_directory, true);
	else
		(void) unlink(psprintf("%s/" CTL_USERS_FILE, own_directory));
}

/* Records a request.  SIGCHLD only ends the main loop's sleep, because a PgBouncer may have exited. */
static void
record_signal(int signal_number)
{
	if (signal_number == SIGHUP)
		reload_requested = 1;
	else if (signal_number != SIGCHLD)
		ctl_end_requested = 1;
}
