/*-------------------------------------------------------------------------
 *
 * standby.c
 *	  Chooses the standby from which pgBackRest copies the tables.
 *
 * pgBackRest still runs on the primary's machine.  It reaches the standby through its own TLS server there.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/backup/standby.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "backup/backup.h"
#include "cluster/cluster.h"
#include "util/spawn.h"

#define DEFAULT_PORT "8432"

/* The standbys that are at most 1 GB behind.  Those for which no commit waits come first. */
#define READ_CANDIDATES \
	"SELECT m.node_id, m.host, m.port, current_setting('pgraft.site')" \
	" FROM pgraft_ha_member_list() m JOIN pg_stat_replication r ON r.pid = m.sender_pid" \
	" WHERE r.state = 'streaming' AND pg_current_wal_lsn() - r.replay_lsn < 2 ^ 30 ORDER BY m.synchronous, m.node_id"

/* Returns no row for a standby that is delayed, paused, or not at site $1. */
#define READ_STANDBY \
	"SELECT current_setting('data_directory'), btrim(split_part(current_setting('unix_socket_directories'), ',', 1), ' \"')" \
	" WHERE CASE WHEN pg_is_in_recovery() THEN NOT pg_is_wal_replay_paused() END" \
	" AND current_setting('recovery_min_apply_delay') = '0' AND current_setting('pgraft.site') = $1"

static PGresult *ask_standby(const CtlMember *members, int n_members, const char *id, const char *site);
static bool server_answers(const char *host, const char *port);
static char **arguments_for(const char *server, const PGresult *candidates, int row, const PGresult *standby);
static const char *server_option(const char *server, const char *name);

CtlBackupStandby
ctl_choose_backup_standby(PGconn *primary, const char *server)
{
	PGresult   *candidates = ctl_read(primary, READ_CANDIDATES, 0, NULL, NULL);
	CtlMember  *members = NULL;
	int			n_members = PQntuples(candidates) > 0 ? ctl_connect_members(primary, &members) : 0;
	CtlBackupStandby choice = {0};

	for (int i = 0; i < PQntuples(candidates) && choice.arguments == NULL; i++)
	{
		const char *id = PQgetvalue(candidates, i, 0);
		const char *host = PQgetvalue(candidates, i, 1);
		PGresult   *standby = ask_standby(members, n_members, id, PQgetvalue(candidates, i, 3));

		if (standby != NULL && PQntuples(standby) == 0)
			continue;
		choice.member = id;
		if (standby != NULL && server_answers(host, server_option(server, "port")))
			choice.arguments = arguments_for(server, candidates, i, standby);
	}
	for (int i = 0; i < n_members; i++)
		PQfinish(members[i].connection);
	return choice;
}

/* Returns the result of READ_STANDBY, or NULL after a message. */
static PGresult *
ask_standby(const CtlMember *members, int n_members, const char *id, const char *site)
{
	for (int i = 0; i < n_members; i++)
		if (strcmp(members[i].id, id) == 0 && members[i].answers)
			return ctl_query(members[i].connection, READ_STANDBY, 1, &site, NULL);
	return NULL;
}

/* Returns false after a warning.  A backup would try for minutes. */
static bool
server_answers(const char *host, const char *port)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .seconds = 30};

	if (ctl_run_child(&child, CTL_WORDS("pgbackrest", "server-ping", "--io-timeout=5", "--tls-server-port", port, host)) == 0)
		return true;
	pg_log_warning("pgBackRest's server at %s, port %s, does not answer", host, port);
	pg_log_warning_detail("%s", ctl_trim(child.text.data, child.text.len));
	return false;
}

/* Returns the options that make a standby pgBackRest's second database server. */
static char **
arguments_for(const char *server, const PGresult *candidates, int row, const PGresult *standby)
{
	const char *sockets = PQgetvalue(standby, 0, 1);
	const char *const options[][2] = {
		{"host", PQgetvalue(candidates, row, 1)},
		{"host-type", "tls"},
		{"host-port", server_option(server, "port")},
		{"host-ca-file", server_option(server, "ca-file")},
		{"host-cert-file", server_option(server, "cert-file")},
		{"host-key-file", server_option(server, "key-file")},
		{"path", PQgetvalue(standby, 0, 0)},
		{"port", PQgetvalue(candidates, row, 2)},
		{"socket-path", sockets[0] == '/' ? sockets : NULL},
		{"user", ctl_command_option("backup", "pg1-user")},
		{"database", ctl_command_option("backup", "pg1-database")}
	};
	char	  **arguments = NULL;
	int			n = 0;

	for (size_t i = 0; i < lengthof(options); i++)
		if (options[i][1] != NULL)
			ctl_append(arguments, n, psprintf("--pg2-%s=%s", options[i][0], options[i][1]));
	ctl_append(arguments, n, NULL);
	return arguments;
}

/* Returns an option "tls-server-NAME" from the text of the server's configuration, or NULL. */
static const char *
server_option(const char *server, const char *name)
{
	const char *value = ctl_find_backup_option(server, NULL, psprintf("tls-server-%s", name));

	return value == NULL && strcmp(name, "port") == 0 ? DEFAULT_PORT : value;
}
