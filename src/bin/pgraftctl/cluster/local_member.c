/*-------------------------------------------------------------------------
 *
 * local_member.c
 *	  Queries the server of a data directory for its role, for "pgraftctl run" and "pgraftctl
 *	  rejoin".
 *
 * The address comes from the server's lock file, because the configuration may have
 * changed since the server started.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/local_member.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "utils/pidfile.h"

#include "pgraft/task.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "conf/conf.h"
#include "datadir/datadir.h"
#include "server/server.h"

#define LOGIN "application_name='" PGRAFT_SUPERVISOR_SESSION "' target_session_attrs=any"

void
ctl_poll_own(const char *data_directory, CtlOwn *own)
{
	static PGconn *connection = NULL;
	CtlState	state;

	memset(own, 0, sizeof(*own));
	if (connection == NULL)
		connection = ctl_connect_to_own(data_directory);
	if (connection == NULL)
		return;
	if (PQstatus(connection) == CONNECTION_OK)
	{
		bool		said = ctl_query_state(connection, CTL_PROBE_SECONDS, &state);

		own->silent = !said && ctl_is_silent(connection);
		own->answers = PQstatus(connection) == CONNECTION_OK && !own->silent;
		if (said)
		{
			own->role = state.role;
			own->timeline = state.timeline;
			own->is_primary = state.writes;
			own->is_relay = state.relay_of != 0;
			own->follows = state.follows && strcmp(state.role, "standby") == 0;
			own->needs_repair = strcmp(state.role, "rewind") == 0 || strcmp(state.role, "reclone") == 0;
			own->is_inactive = strcmp(state.role, "failed") == 0 || strcmp(state.role, "witness") == 0;
			own->removed = state.removed;
			own->foreign_cluster = state.foreign_cluster;
		}
		else if (own->answers || own->silent)
			own->reason = state.reason;

		/* a connection that broke is made again; a server's role ends it, too */
		if (said || own->answers)
			return;
	}
	else
	{
		own->silent = ctl_is_silent(connection);

		/* it may be there and refuse us, or only start again */
		own->answers = PQconnectionNeedsPassword(connection) ||
			(!own->silent && ctl_ping(psprintf("%s connect_timeout=2", ctl_endpoint_of(connection))) == PQPING_OK);
		if (own->answers || own->silent)
			own->reason = pg_strdup(ctl_reason(connection));
	}
	PQfinish(connection);
	connection = NULL;
}

PGconn *
ctl_connect_to_own(const char *data_directory)
{
	char	   *port = ctl_lock_file_line(data_directory, LOCK_FILE_LINE_PORT);
	char	   *credentials;
	PGconn	   *connection;

	if (!ctl_is_ready(data_directory))
		return NULL;
	connection = ctl_connect_to_member(psprintf("%s " LOGIN, ctl_own_endpoint(data_directory)));
	if (PQstatus(connection) == CONNECTION_OK || ctl_is_silent(connection))
		return connection;
	credentials = ctl_read_login(data_directory);
	if (credentials[0] == '\0')
		return connection;
	PQfinish(connection);
	return ctl_connect_to_member(psprintf("%s host=localhost port=%s " LOGIN, credentials, port));
}

char *
ctl_own_endpoint(const char *data_directory)
{
	char	   *sockets = ctl_lock_file_line(data_directory, LOCK_FILE_LINE_SOCKET_DIR);

	return ctl_endpoint(sockets[0] != '\0' ? sockets : "localhost",
						ctl_lock_file_line(data_directory, LOCK_FILE_LINE_PORT));
}

int
ctl_find_local_server(CtlOptions *options)
{
	const char *typed = options->conninfo != NULL ? options->conninfo : "";

	if (options->host != NULL || options->port != NULL || ctl_option_of(typed, "host") != NULL ||
		ctl_option_of(typed, "hostaddr") != NULL || ctl_option_of(typed, "port") != NULL ||
		ctl_option_of(typed, "service") != NULL)
		return ctl_wrong_usage("options --pgdata and --cluster cannot be used together with a host, port or service");
	if (!ctl_locate_server(&options->data_directory, options->packaged, options->command_line, false))
		return CTL_USAGE;
	if (access(options->data_directory, X_OK) != 0)
	{
		pg_log_error("could not access directory \"%s\": %m", options->data_directory);
		pg_log_error_hint("Name a data directory that this user can read, or connect with --host.");
		return CTL_FAILED;
	}
	return CTL_OK;
}

int
ctl_choose_local_server(CtlOptions *options)
{
	int			code = ctl_find_local_server(options);

	if (code != CTL_OK)
		return code;
	if (!ctl_server_is_running(options->data_directory))
	{
		pg_log_error("no server is running in \"%s\"", options->data_directory);
		pg_log_error_hint("Start it with \"pgraftctl start -D %s\", or connect to another member with --host.",
						  ctl_shell_word(options->data_directory));
		return CTL_FAILED;
	}
	ctl_use_local_server(options);
	return CTL_OK;
}

void
ctl_use_local_server(CtlOptions *options)
{
	const char *endpoint = ctl_own_endpoint(options->data_directory);

	options->host = ctl_option_of(endpoint, "host");
	options->port = ctl_option_of(endpoint, "port");
}

char *
ctl_own_command(const char *data_directory, const char *command)
{
	CtlOptions	options;

	memset(&options, 0, sizeof(options));
	options.host = ctl_lock_file_line(data_directory, LOCK_FILE_LINE_SOCKET_DIR);
	options.port = ctl_lock_file_line(data_directory, LOCK_FILE_LINE_PORT);
	if (options.host[0] == '\0')
		options.host = "localhost";
	return ctl_command(&options, command);
}

char *
ctl_read_login(const char *data_directory)
{
	char	   *conninfo = ctl_read_setting(data_directory, "primary_conninfo");
	char	   *reason = NULL;
	PQconninfoOption *options = PQconninfoParse(conninfo != NULL ? conninfo : "", &reason);

	if (options != NULL)
		return ctl_login(options, true);
	pg_log_warning("\"primary_conninfo\" of \"%s\" is not used: %s", data_directory,
				   reason != NULL ? reason : "out of memory");
	PQfreemem(reason);
	return pg_strdup("");
}

char *
ctl_local_endpoint(const CtlOptions *options)
{
	const char *directories = ctl_read_setting(options->data_directory, "unix_socket_directories");
	const char *first = directories != NULL ? ctl_conf_next_directory(&directories) : "";

	return ctl_endpoint(first[0] != '\0' ? first : "localhost", psprintf("%d", options->postgres_port));
}

char *
ctl_local_conninfo(const CtlOptions *options)
{
	return ctl_with_option(psprintf("%s dbname=postgres", ctl_local_endpoint(options)), "user", options->user);
}

void
ctl_keep_port(CtlOptions *options)
{
	char	   *port = options->port == NULL ? ctl_read_setting(options->data_directory, "port") : NULL;

	if (port != NULL)
		options->postgres_port = (int) strtol(port, NULL, 10);
}

bool
ctl_require_role(const char *data_directory, CtlOwn *own)
{
	ctl_poll_own(data_directory, own);
	if (own->role != NULL)
		return true;
	pg_log_error("the server in \"%s\" does not report its state: %s", data_directory,
				 own->reason != NULL ? own->reason : "it is not running");
	pg_log_error_hint("Start the server, and retry the command.");
	return false;
}
