/*-------------------------------------------------------------------------
 *
 * member_note.c
 *	  Finds the command that restores a member whose data directory is lost.
 *
 * The configuration is lost with the data directory.  So init and join save what join
 * needs in DIR.join, beside the data directory: a line of options, and a line with the
 * rest of --from, without a password.  The current addresses of the members come from
 * the consensus directory.
 *
 * pgraftctl only prints the command, because a disk that is not mounted looks like lost
 * data.
 *
 * The same options are needed after a backup of another member was restored into the data
 * directory: it has brought that member's settings along.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/member_note.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "fe_utils/string_utils.h"

#include "pgraft/storage.h"

#include "cli/options.h"
#include "cli/parser.h"
#include "conf/member_text.h"
#include "datadir/config_files.h"
#include "datadir/member_note.h"
#include "datadir/member_settings.h"
#include "operations/join.h"
#include "operations/witness.h"
#include "server/postmaster.h"
#include "util/spawn.h"

#define MAX_ARGUMENTS 64

static char *take_line(char **rest);
static char *take_word(char **rest);
static bool read_options(const char *data_directory, CtlOptions *options);

bool
ctl_note_member(const CtlOptions *options, const char *name, const char *login)
{
	PQExpBuffer text = createPQExpBuffer();
	bool		written;

	ctl_append_argument(text, "pgdata", options->data_directory);
	ctl_append_argument(text, "node-id", psprintf("%d", options->node_id));
	ctl_append_argument(text, "name", name);
	ctl_append_argument(text, "address", options->address);
	ctl_append_argument(text, "port", psprintf("%d", options->consensus_port));
	ctl_append_argument(text, "pg-address", options->postgres_address);
	ctl_append_argument(text, "pg-port", psprintf("%d", options->postgres_port));
	ctl_append_argument(text, "socket-directory", options->socket_directory);
	ctl_append_argument(text, "cluster-id", options->cluster_id);
	ctl_append_argument(text, "certificates", options->certificates);
	ctl_append_argument(text, "role", ctl_joins_as_witness(options) ? options->role : NULL);
	appendPQExpBuffer(text, "\n%s\n", login);
	written = ctl_write_file(pgraft_own_path(options->data_directory, "join"), text->data, 0600);
	destroyPQExpBuffer(text);
	return written;
}

void
ctl_report_no_data(const char *data_directory)
{
	pg_log_error("\"%s\" is not a data directory", data_directory);
	pg_log_error_hint("If the data of this member was lost, copy it from the primary with: %s", ctl_join_command(data_directory, NULL));
}

char *
ctl_join_command(const char *data_directory, const char *place)
{
	char	   *noted = pgraft_own_path(data_directory, "join");
	char	   *hosts_file = psprintf("%s.pgraft/hosts", data_directory);
	char	   *rest;
	char	   *hosts;
	char	   *options;
	PQExpBuffer from;

	if (access(noted, F_OK) != 0 || access(hosts_file, F_OK) != 0 ||
		!ctl_read_file(noted, &rest) || !ctl_read_file(hosts_file, &hosts))
		return pg_strdup("pgraftctl join, with the same options as before");
	options = take_line(&rest);
	from = createPQExpBuffer();
	appendShellString(from, psprintf("%s %s", place != NULL ? place : take_line(&hosts), take_line(&rest)));
	return psprintf("%s join%s --from %s", ctl_program(), options, from->data);
}

static char *
take_line(char **rest)
{
	char	   *line = *rest;

	*rest += strcspn(line, "\n");
	if (**rest != '\0')
		*(*rest)++ = '\0';
	return line;
}

bool
ctl_regain_settings(const char *data_directory)
{
	char	   *settings = psprintf("%s/pgraft.conf", data_directory);
	char	   *text;
	PgraftIo	io;
	PgraftIdentity identity;
	PgraftError error;
	PgraftErrorCode code;
	CtlOptions	options;

	if (access(psprintf("%s/recovery.signal", data_directory), F_OK) != 0 || access(settings, F_OK) != 0 ||
		ctl_server_is_running(data_directory))
		return true;
	memset(&error, 0, sizeof(error));
	pgraft_io_posix(&io);
	code = pgraft_storage_read_identity(&io, pgraft_own_path(data_directory, "pgraft"), &identity, &error);
	if (code != PGRAFT_OK && code != PGRAFT_ERR_CLONE)
		return true;			/* it is no member's, or the server says more */
	if (!ctl_read_file(settings, &text))
		return false;
	if (ctl_has_settings(text, psprintf("pgraft.node_id = %u", identity.node_id)) ||
		!read_options(data_directory, &options) || options.node_id != (int) identity.node_id)
		return true;
	if (options.cluster_id == NULL)
		options.cluster_id = pg_strdup(identity.cluster_id);
	pg_log_info("the restored backup has the settings of another member, writing those of member %d again",
				options.node_id);
	return ctl_write_configuration(&options, ctl_member_name(&options)) && ctl_forget_settings(data_directory, ctl_places);
}

/* Takes off the quotes that appendShellString() has put on. */
static char *
take_word(char **rest)
{
	PQExpBuffer word = createPQExpBuffer();
	char		quote = '\0';
	char	   *at;

	for (at = *rest + strspn(*rest, " "); *at != '\0' && (*at != ' ' || quote != '\0'); at++)
	{
		if (*at == quote)
			quote = '\0';
		else if (quote == '\0' && (*at == '\'' || *at == '"'))
			quote = *at;
		else
			appendPQExpBufferChar(word, *at);
	}
	*rest = at + strspn(at, " ");
	return word->data;
}

/* Reads the options that init or join has noted. */
static bool
read_options(const char *data_directory, CtlOptions *options)
{
	static const CtlCommand syntax = {
		.options = {
			&ctl_opt_pgdata, CTL_OPTS_MEMBER, &ctl_opt_pg_port, &ctl_opt_socket_directory, &ctl_opt_role
		}
	};
	char	   *noted = pgraft_own_path(data_directory, "join");
	char	   *argv[MAX_ARGUMENTS] = {NULL};
	char	   *line;
	char	   *rest;
	int			argc = 0;

	if (access(noted, F_OK) != 0 || !ctl_read_file(noted, &rest))
		return false;
	line = take_line(&rest);
	while (*line != '\0' && argc < MAX_ARGUMENTS - 1)
		argv[argc++] = take_word(&line);
	if (ctl_parse(&syntax, argv, options) == NULL)
		return false;
	options->data_directory = data_directory;
	return true;
}
