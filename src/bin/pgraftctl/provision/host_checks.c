/*-------------------------------------------------------------------------
 *
 * host_checks.c
 *	  Checks whether a server can run here with the options of "pgraftctl init" or "join":
 *	  its certificates, addresses, ports and socket directory.
 *
 * All checks happen before anything is changed or copied.  The port for the members is
 * checked with the code of the consensus worker, so both always agree.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/host_checks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include "libpq/pqcomm.h"
#include "pgraft/net.h"
#include "pgraft/ports.h"

#include "conf/conf.h"
#include "provision/provision.h"
#include "server/server.h"

#define HANDSHAKE_MS 5000
#define LAST_RESORT "/tmp"		/* as PostgreSQL has it where no packager
								 * chose another */

static bool check_postgres_port(const CtlOptions *options);
static bool uses_already(const CtlOptions *options, const char *setting, int port);
static bool choose_socket_directory(CtlOptions *options);
static bool is_used_by_another(const CtlOptions *options, const char *lock_file);

bool
ctl_check_host(CtlOptions *options, const char *name, bool founds_cluster)
{
	return ctl_check_members_port(options, name, founds_cluster) && check_postgres_port(options) &&
		choose_socket_directory(options);
}

bool
ctl_check_members_port(const CtlOptions *options, const char *name, bool founds_cluster)
{
	PgraftNetOptions wanted;
	PgraftNetCallbacks callbacks;
	PgraftError error;
	PgraftErrorCode code;
	PgraftNet  *net;

	memset(&wanted, 0, sizeof(wanted));
	memset(&callbacks, 0, sizeof(callbacks));
	memset(&error, 0, sizeof(error));
	strlcpy(wanted.self.name, name, sizeof(wanted.self.name));
	strlcpy(wanted.self.address, options->address, sizeof(wanted.self.address));
	wanted.listen_port = (unsigned int) options->consensus_port;
	wanted.max_frame_bytes = PGRAFT_FRAME_MAX_BYTES;
	wanted.max_pending = RAFT_MAX_MEMBERS;
	wanted.handshake_timeout_ms = HANDSHAKE_MS;
	if (options->certificates == NULL && options->server_certificate != NULL)
		return ctl_fail("option --server-certificate needs --certificates");
	if (options->certificates != NULL && !ctl_check_certificates(options, name, &wanted))
		return false;
	code = pgraft_net_create(&net, &wanted, &callbacks, 0, &error);
	if (code == PGRAFT_OK)
	{
		pgraft_net_destroy(net);
		return !founds_cluster || ctl_check_callers(options, &wanted);
	}
	if (code == PGRAFT_ERR_IN_USE && uses_already(options, "pgraft.port", options->consensus_port))
		return true;
	pg_log_error("%s", error.message);
	if (code == PGRAFT_ERR_IN_USE)
		pg_log_error_hint("Choose another --port, or stop the server that uses this one.");
	else if (options->certificates != NULL)
		pg_log_error_hint("--address must be an address of this machine.");
	else
		pg_log_error_hint("Use --certificates with an address that other machines can reach, or omit --address for a test on one machine.");
	return false;
}

/* PostgreSQL only warns when one of several addresses cannot be had. */
static bool
check_postgres_port(const CtlOptions *options)
{
	const char *address = options->postgres_address != NULL ? options->postgres_address : options->address;
	int			result = pgraft_try_port(address, options->postgres_port);

	if (result == 0 ||
		(result == EADDRINUSE && uses_already(options, "port", options->postgres_port)))
		return true;
	pg_log_error("PostgreSQL could not listen on address \"%s\", port %d: %s", address,
				 options->postgres_port, strerror(result));
	if (result == EADDRINUSE)
		pg_log_error_hint("Choose another --pg-port, or stop the server that uses this one.");
	else
		pg_log_error_hint("Use an address of this machine for --address or --pg-address.");
	return false;
}

int
ctl_free_port(int port)
{
	while (port < 65535 && pgraft_try_port("localhost", port) != 0)
		port++;
	return port;
}

/* The server of this directory has the port: it is stopped before it is started again. */
static bool
uses_already(const CtlOptions *options, const char *setting, int port)
{
	char	   *value = ctl_server_is_running(options->data_directory) ?
		ctl_read_setting(options->data_directory, setting) : NULL;

	return value != NULL && strtol(value, NULL, 10) == port;
}

/*
 * Packagers put sockets where only "postgres" may write.  Another user's server has them
 * in /tmp then, unless somebody said where.
 */
static bool
choose_socket_directory(CtlOptions *options)
{
	const char *set = options->socket_directory != NULL ? options->socket_directory :
		ctl_read_setting(options->data_directory, "unix_socket_directories");
	char	   *path;

	set = set != NULL ? ctl_conf_next_directory(&set) : DEFAULT_PGSOCKET_DIR;
	if (set[0] == '\0' || set[0] == '@')
		return true;
	if (access(set, W_OK | X_OK) != 0)
	{
		if (options->socket_directory != NULL || access(LAST_RESORT, W_OK | X_OK) != 0)
		{
			pg_log_error("cannot write to the socket directory \"%s\": %m", set);
			pg_log_error_hint("Use another --socket-directory, for example " LAST_RESORT ".");
			return false;
		}
		pg_log_info("the socket is in \"" LAST_RESORT "\", because this user cannot write to \"%s\"", set);
		set = LAST_RESORT;
		options->socket_directory = set;
	}
	path = psprintf("%s/.s.PGSQL.%d", set, options->postgres_port);
	if (strlen(path) >= UNIXSOCK_PATH_BUFLEN)
	{
		pg_log_error("the path of the socket is too long: \"%s\"", path);
		pg_log_error_hint("Use a --socket-directory with a shorter name.");
		return false;
	}
	if (!is_used_by_another(options, psprintf("%s.lock", path)))
		return true;
	pg_log_error("another server uses the socket \"%s\"", path);
	pg_log_error_hint("Choose another --pg-port or --socket-directory.  If no server uses the socket, remove \"%s.lock\".", path);
	return false;
}

/* A lock file that we may not read is another user's, and PostgreSQL would stop at it. */
static bool
is_used_by_another(const CtlOptions *options, const char *lock_file)
{
	char	   *text;
	pid_t		pid;

	if (access(lock_file, F_OK) != 0)
		return false;
	if (access(lock_file, R_OK) != 0 || !ctl_read_file(lock_file, &text))
		return true;
	pid = (pid_t) strtol(text, NULL, 10);
	return pid > 0 && kill(pid, 0) == 0 && pid != ctl_server_pid(options->data_directory);
}
