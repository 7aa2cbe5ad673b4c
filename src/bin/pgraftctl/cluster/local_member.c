/*-------------------------------------------------------------------------
 *
 * local_member.c
 *	  Asks the server of a data directory for its role, for "pgraftctl run" and "pgraftctl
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

#include "cli/options.h"
#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "cluster/local_member.h"
#include "cluster/member_state.h"
#include "cluster/primary.h"
#include "datadir/config_files.h"
#include "util/conninfo.h"

#define ANSWER_SECONDS 2		/* a server that is frozen is to be noticed
								 * soon */
#define LOGIN "application_name='pgraftctl run' target_session_attrs=any"

static char *lock_file_line(const char *data_directory, int number);

/* Accepts connections. */
bool
ctl_is_ready(const char *data_directory)
{
	return strcmp(lock_file_line(data_directory, LOCK_FILE_LINE_PM_STATUS), PM_STATUS_READY) == 0;
}

/* Or is a standby that takes none. */
bool
ctl_has_started(const char *data_directory)
{
	return ctl_is_ready(data_directory) ||
		strcmp(lock_file_line(data_directory, LOCK_FILE_LINE_PM_STATUS), PM_STATUS_STANDBY) == 0;
}

/* The connection is kept for the next time. */
void
ctl_look_at_own(const char *data_directory, CtlOwn *own)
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
		bool		said = ctl_ask_state(connection, ANSWER_SECONDS, &state);

		own->silent = !said && ctl_is_silent(connection);
		own->answers = PQstatus(connection) == CONNECTION_OK && !own->silent;
		if (said)
		{
			own->role = state.role;
			own->timeline = state.timeline;
			own->is_primary = state.writes;
			own->follows = state.follows && strcmp(state.role, "standby") == 0;
			own->removed = state.removed;
			own->rival = state.rival;
		}
		else if (own->answers || own->silent)
			own->reason = state.reason;

		/* a connection that broke is made anew; a server's role ends it, too */
		if (said || own->answers)
			return;
	}
	else
	{
		own->silent = ctl_is_silent(connection);

		/* it may be there and refuse us, or only start anew */
		own->answers = PQconnectionNeedsPassword(connection) ||
			(!own->silent && PQping(psprintf("%s connect_timeout=2", ctl_place(PQhost(connection), PQport(connection)))) == PQPING_OK);
		if (own->answers || own->silent)
			own->reason = pg_strdup(ctl_reason(connection));
	}
	PQfinish(connection);
	connection = NULL;
}

/*
 * As the user who runs us, through the first socket directory; else as the
 * member's own role.  Open or not; NULL while it accepts no connections.
 */
PGconn *
ctl_connect_to_own(const char *data_directory)
{
	char	   *port = lock_file_line(data_directory, LOCK_FILE_LINE_PORT);
	char	   *sockets = lock_file_line(data_directory, LOCK_FILE_LINE_SOCKET_DIR);
	char	   *credentials;
	PGconn	   *connection;

	if (!ctl_is_ready(data_directory))
		return NULL;
	connection = ctl_connect_to_member(psprintf("%s " LOGIN, ctl_place(sockets[0] != '\0' ? sockets : "localhost", port)));
	if (PQstatus(connection) == CONNECTION_OK || ctl_is_silent(connection))
		return connection;
	credentials = ctl_read_login(data_directory);
	if (credentials[0] == '\0')
		return connection;
	PQfinish(connection);
	return ctl_connect_to_member(psprintf("%s host=localhost port=%s " LOGIN, credentials, port));
}

/* Where the running server listens, as a part of a connection string. */
char *
ctl_own_place(const char *data_directory)
{
	char	   *sockets = lock_file_line(data_directory, LOCK_FILE_LINE_SOCKET_DIR);

	return ctl_place(sockets[0] != '\0' ? sockets : "localhost",
					 lock_file_line(data_directory, LOCK_FILE_LINE_PORT));
}

char *
ctl_own_command(const char *data_directory, const char *command)
{
	CtlOptions	options;

	memset(&options, 0, sizeof(options));
	options.host = lock_file_line(data_directory, LOCK_FILE_LINE_SOCKET_DIR);
	options.port = lock_file_line(data_directory, LOCK_FILE_LINE_PORT);
	if (options.host[0] == '\0')
		options.host = "localhost";
	return ctl_command(&options, command);
}

/* "" when there is none */
static char *
lock_file_line(const char *data_directory, int number)
{
	char	   *path = psprintf("%s/postmaster.pid", data_directory);
	char	   *contents;
	const char *line;

	if (access(path, F_OK) != 0 || !ctl_read_file(path, &contents))
		return pg_strdup("");
	for (line = contents; number > 1 && *line != '\0'; number--)
	{
		line += strcspn(line, "\n");
		line += *line == '\n';
	}
	return pnstrdup(line, strcspn(line, "\n"));
}

char *
ctl_local_place(const CtlOptions *options)
{
	char	   *directories = ctl_read_setting(options->data_directory, "unix_socket_directories");
	PQExpBuffer text = createPQExpBuffer();

	if (directories == NULL || directories[0] == '\0')
		directories = pg_strdup("localhost");
	directories[strcspn(directories, ",")] = '\0';
	ctl_append_option(text, "host", directories);
	ctl_append_option(text, "port", psprintf("%d", options->postgres_port));
	return text->data;
}

char *
ctl_local_conninfo(const CtlOptions *options)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferStr(text, ctl_local_place(options));
	ctl_append_option(text, "dbname", "postgres");
	if (options->user != NULL)
		ctl_append_option(text, "user", options->user);
	return text->data;
}

void
ctl_keep_port(CtlOptions *options)
{
	char	   *port = options->port == NULL ? ctl_read_setting(options->data_directory, "port") : NULL;

	if (port != NULL)
		options->postgres_port = (int) strtol(port, NULL, 10);
}
