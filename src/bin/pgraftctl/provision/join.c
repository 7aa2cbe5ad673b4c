/*-------------------------------------------------------------------------
 *
 * join.c
 *	  pgraftctl join: adds a member to a cluster, or replaces one whose machine or data is
 *	  lost.
 *
 * What the command does depends on what it finds:
 *
 *		the consensus directory			this server is the known member, perhaps with
 *										another address; only its data is copied
 *		no directory, known id			the old machine is gone: its membership ends and
 *										a new one begins, because a voter must not forget
 *										its votes
 *		no directory, free id			this server becomes a new member
 *
 * The command can be repeated after a failure or an interruption, also with other
 * options.  It continues where it stopped, and undoes what no longer fits (provision/join_checks.c).
 * All checks that are possible before the copy happen before the copy.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/join.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "pgraft/claim.h"

#include "cli/parser.h"
#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "cluster/local_member.h"
#include "cluster/objects.h"
#include "cluster/query.h"
#include "cluster/session.h"
#include "conf/member_text.h"
#include "datadir/config_files.h"
#include "datadir/copy.h"
#include "datadir/lock.h"
#include "datadir/member_settings.h"
#include "datadir/paths.h"
#include "datadir/wal_notes.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/locate.h"
#include "server/postmaster.h"
#include "server/restart.h"
#include "server/service.h"
#include "server/start.h"
#include "util/spawn.h"

static int	run_join(CtlOptions *options);
static bool brings_data(const CtlOptions *options, const CtlPast *past);
static bool begin(CtlOptions *options, const char *name, CtlSource *source, CtlPast *past,
				  CtlPrimaryTls *tls);
static PGconn *open_database(const CtlSource *source);
static bool make_extension(PGconn *connection);
static bool fill_data_directory(const CtlOptions *options, const char *name, const CtlPast *past,
								CtlSource *source);
static bool fill_witness(const CtlOptions *options, const CtlPast *past, const CtlSource *source);
static bool inherit_configuration(const CtlOptions *options, const CtlSource *source);
static bool make_role(const CtlOptions *options, const char *name, const CtlSource *source);
static bool note_cluster(const CtlOptions *options, const CtlPast *past);
static bool start_member(const CtlOptions *options, const char *name, const CtlPast *past,
						 const CtlSource *source);
static bool refuse_unrepaired(const CtlOptions *options, const CtlPast *past);
static int	add_member(const CtlOptions *options, const char *name, PGconn *connection);
static bool wait_until_it_follows(const CtlOptions *options, const char *name, const char *login,
								  PGconn *connection);

static const CtlOption with_option = {
	.name = "with", .argument = "COMMAND",
	.text = "restore a backup with a shell command instead of copying the primary",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, with)
};

const CtlCommand ctl_cmd_join = {
	.name = "join",
	.group = CTL_GROUP_MEMBERS,
	.required = "-D DIR --from HOST",
	.summary = "copy the primary and add the copy as a member",
	.details = "Copies the primary into `DIR`, starts the copy as a standby and adds it to the cluster."
	"  `--from` names any running member, and `--node-id` is required.  To replace a failed "
	"member, use its `--node-id`.  You can retry the command after a failure.\n"
	"With `--with`, the shell command fills the data directory `\"$PGDATA\"` from a backup, and"
	" the member gets the rest of the WAL from the archive and the primary.  With "
	"`--cluster`, the command creates that Debian cluster if it does not exist.",
	.example = "join -D /srv/pg/data --node-id 2 --address 10.0.0.2 --from 10.0.0.1",
	.see = "[a new member from a backup](../operate/backups.md#a-new-member-from-a-backup), [standbys on "
	"Debian](../deploy/debian.md#add-two-standbys), [witnesses](../deploy/member-roles.md#witness)",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_username, &ctl_opt_password_file,
		CTL_OPTS_MEMBER, &ctl_opt_server_certificate,
		&ctl_opt_pg_port, &ctl_opt_socket_directory, &ctl_opt_role, &with_option,
		&ctl_opt_timeout
	},
	.run = run_join
};

/* pgraft.conf has the whole list by then, with pgraft. */
static const char *const moved[] = {"shared_preload_libraries", NULL};

/* Of a standby that becomes a member with its own data. */
static const char *const followed[] = {"primary_*", "synchronous_standby_names", NULL};

static int
run_join(CtlOptions *options)
{
	if (!ctl_locate_server(options, true) || !ctl_check_not_root())
		return CTL_USAGE;
	if (options->from == NULL && options->node_id == 0)
		return ctl_wrong_usage("options --from and --node-id are required");
	if (options->from == NULL)
		return ctl_wrong_usage("option --from is required: name the host of any running member");
	if (options->node_id == 0)
		return ctl_wrong_usage("option --node-id is required: choose a number that \"pgraftctl members\" does not list");

	/* a supervisor that waits for a primary would fill the directory, too */
	if (!ctl_has_data(options->data_directory) &&
		access(ctl_paths(options->data_directory)->lock, F_OK) == 0 &&
		!ctl_lock_supervisor(options->data_directory))
		return CTL_FAILED;
	return ctl_join(options);
}

int
ctl_join(CtlOptions *options)
{
	char	   *name = ctl_member_name(options);
	CtlSource	source;
	CtlPast		past;
	CtlStandby	standby;
	CtlPrimaryTls tls = {0};
	bool		has_own_data;
	bool		joined;

	options->from = ctl_from_with_password(options);
	if (!ctl_has_data(options->data_directory) && !ctl_is_free(options->data_directory) &&
		!ctl_has_old_join_marker(options->data_directory))
	{
		pg_log_error("directory \"%s\" is neither empty nor a data directory", options->data_directory);
		return CTL_FAILED;
	}
	if (!ctl_check_new_name(options->data_directory, name) || !ctl_read_past(options->data_directory, &past))
		return CTL_FAILED;
	if (past.node_id == 0 && !past.unfinished)
		ctl_keep_port(options);
	ctl_keep_addresses(options, &past);
	has_own_data = brings_data(options, &past);
	if (!ctl_check_place(options, name) ||
		!ctl_find_primary(options->from, "", options->timeout_seconds,
						  ctl_confirmed_epoch(past.directory), NULL, &source))
		return CTL_FAILED;
	joined = ctl_look_at_standby(options, &source, &standby) &&
		begin(options, name, &source, &past, &tls) &&
		(ctl_joins_as_witness(options) ? fill_witness(options, &past, &source) :
		 fill_data_directory(options, name, &past, &source)) &&
		inherit_configuration(options, &source) &&
		ctl_forget_old_primary(&standby) &&
		ctl_configure_server(options, name) &&
		(past.is_complete || ctl_forget_settings(options->data_directory, moved)) &&
		note_cluster(options, &past) &&
		start_member(options, name, &past, &source) &&
		ctl_note_progress(options, name, ctl_login(PQconninfoParse(options->from, NULL), false), true);
	if (joined && has_own_data)
		ctl_drop_old_slot(options->data_directory, &source, &standby);
	ctl_forget_source(&source);
	if (!joined)
		return CTL_FAILED;
	if (options->certificates != NULL && !ctl_joins_as_witness(options))
		ctl_report_server_tls(options, &tls);
	printf("Member %d (\"%s\") %s, on port %d.\n", options->node_id, name,
		   ctl_joins_as_witness(options) ? "is a witness" : "streams from the primary", options->postgres_port);
	return CTL_OK;
}

/* Returns whether the server had a database before its first attempt to join. */
static bool
brings_data(const CtlOptions *options, const CtlPast *past)
{
	return past->unfinished ? past->keeps_data :
		past->node_id == 0 && ctl_exists(options->data_directory, CTL_CONTROL_FILE);
}

/*
 * The password may be given, or lie in a file that was copied to where the first member has
 * it: beside the data directory.  Whoever names another file or a password in --from knows
 * better.
 */
const char *
ctl_from_with_password(const CtlOptions *options)
{
	char	   *path = pgraft_own_path(options->data_directory, "superuser.pgpass");
	char	   *from = ctl_choose_server(options->from);
	char	   *complete = ctl_complete_conninfo(from);
	char		user[NAMEDATALEN];

	if (!ctl_is_conninfo(from) || ctl_option_of(complete, "password") != NULL ||
		ctl_option_of(complete, "passfile") != NULL)
		return from;
	if (options->password != NULL)
		return ctl_with_option(from, "password", options->password);
	if (getenv("PGPASSWORD") != NULL || sscanf(ctl_read_or_empty(path), "*:*:*:%63[^:]", user) != 1)
		return from;
	if (ctl_option_of(complete, "user") == NULL)
		from = ctl_with_option(from, "user", user);
	return ctl_with_option(from, "passfile", path);
}

/* All that can be said against it, and then the first changes. */
static bool
begin(CtlOptions *options, const char *name, CtlSource *source, CtlPast *past, CtlPrimaryTls *tls)
{
	const char *directory = options->data_directory;
	char	   *login = ctl_login(PQconninfoParse(options->from, NULL), false);
	PGconn	   *connection;
	bool		good;
	int			code;

	if (!ctl_server_is_running(directory) && !ctl_finish_copy(directory, past->directory))
		return false;
	connection = open_database(source);
	good = connection != NULL && ctl_check_join(options, name, connection, past) &&
		(options->certificates == NULL ||
		 ctl_check_server_certificate(options, connection, brings_data(options, past), tls));
	if (good && brings_data(options, past))
		ctl_report_former_standby(options, name, connection);
	if (good)
		past->wanted_uid = ctl_value(ctl_query(connection, "SELECT cluster_uid FROM pgraft_stat()", 0, NULL, &code));
	past->is_complete = good && past->is_member && past->node_id == options->node_id &&
		!past->unfinished && ctl_exists(directory, CTL_CONTROL_FILE);
	if (good && past->is_complete && strcmp(source->node, psprintf("%d", options->node_id)) == 0)
	{
		pg_log_error("the server in \"%s\" is the primary of this cluster", directory);
		pg_log_error_hint("Its settings are in \"%s\".", ctl_member_file(directory));
		good = false;
	}
	good = good && ctl_make_parent(options->data_directory) &&
		ctl_make_packaged(options, connection) &&
		(past->is_complete || ctl_note_progress(options, name, login, false)) &&
		ctl_make_room(options, name, connection, past);
	PQfinish(connection);
	return good;
}

/*
 * Of the primary, as the superuser; the functions are needed in that database.  NULL
 * after a message.
 */
static PGconn *
open_database(const CtlSource *source)
{
	PGconn	   *connection = ctl_connect_to_extension(psprintf("%s %s", source->login, source->address));

	if (connection == NULL || make_extension(connection))
		return connection;
	PQfinish(connection);
	return NULL;
}

/* Another cluster's databases may have been loaded over it. */
static bool
make_extension(PGconn *connection)
{
	int			code;
	char	   *there = ctl_value(ctl_query(connection, "SELECT extname FROM pg_catalog.pg_extension"
											" WHERE extname OPERATOR(pg_catalog.=) 'pgraft'", 0, NULL, &code));

	if (there != NULL || code != CTL_OK)
		return code == CTL_OK;
	if (!ctl_succeeded(ctl_query(connection, "CREATE SCHEMA IF NOT EXISTS pgraft", 0, NULL, NULL)) ||
		!ctl_succeeded(ctl_query(connection, "CREATE EXTENSION pgraft SCHEMA pgraft", 0, NULL, NULL)))
		return false;
	ctl_find_schema(connection);
	return true;
}

/* Unless it has a copy of the primary already.  The source may be another one then. */
static bool
fill_data_directory(const CtlOptions *options, const char *name, const CtlPast *past,
					CtlSource *source)
{
	const char *directory = options->data_directory;
	bool		filled;

	/* a restore may have taken the role away, or the password file is lost */
	if (past->is_complete)
		return (access(ctl_passfile(directory), F_OK) == 0 && !ctl_has_role(directory, name)) ||
			make_role(options, name, source);
	if (!ctl_server_is_running(directory))
		ctl_discard_half_restore(directory);
	filled = ctl_exists(directory, CTL_CONTROL_FILE) && !past->is_foreign;
	if (filled && !make_role(options, name, source))
		return false;
	if (filled && (!past->unfinished || past->keeps_data))
		return ctl_forget_settings(directory, followed);
	if (!ctl_make_directory(directory, pg_dir_create_mode))
		return false;
	while (!filled)
	{
		bool		ready = make_role(options, name, source);

		if (ready)
		{
			/*
			 * --from may go through a socket, where the member's role cannot
			 * log in
			 */
			source->conninfo = psprintf("%s %s", ctl_member_conninfo(options, name), source->tcp_address);
			printf(options->with != NULL ? "Restoring a backup, to stream from %s ...\n" : "Cloning %s ...\n",
				   source->tcp_address);
			fflush(stdout);
			filled = options->with != NULL ?
				ctl_fill_with(options, source) && ctl_forget_wal(past->directory) :
				ctl_clone(directory, past->directory, psprintf("%d", options->node_id), source,
						  options->timeout_seconds);
		}
		if (!filled && (!ready || !source->deposed))
		{
			(void) rmdir(directory);
			return false;
		}
		if (!filled)
		{
			ctl_forget_source(source);
			if (!ctl_find_primary(options->from, "", options->timeout_seconds,
								  ctl_confirmed_epoch(past->directory), NULL, source))
				return false;
		}
	}
	return chmod(directory, PG_DIR_MODE_OWNER) == 0 && ctl_forget_settings(directory, ctl_places);
}

static bool
fill_witness(const CtlOptions *options, const CtlPast *past, const CtlSource *source)
{
	PGconn	   *connection;
	bool		made;

	if (ctl_exists(options->data_directory, CTL_CONTROL_FILE) && !past->is_foreign)
		return true;
	connection = open_database(source);
	made = connection != NULL && ctl_make_witness(options->data_directory, past->directory, connection);
	PQfinish(connection);
	return made;
}

/* A server that has one need not ask. */
static bool
inherit_configuration(const CtlOptions *options, const CtlSource *source)
{
	PGconn	   *connection;
	bool		done;

	if (access(ctl_main_file(options->data_directory), F_OK) == 0)
		return true;
	connection = open_database(source);
	done = connection != NULL && ctl_inherit_configuration(options->data_directory, connection);
	PQfinish(connection);
	return done;
}

/*
 * Unless it has one.  A primary whose only standby is away to be copied could not write it.
 */
static bool
make_role(const CtlOptions *options, const char *name, const CtlSource *source)
{
	PGconn	   *connection;
	bool		made = false;

	if (ctl_has_role(options->data_directory, name))
	{
		connection = ctl_connect_within(psprintf("%s %s replication=true", ctl_member_conninfo(options, name),
												 source->tcp_address), CTL_ANSWER_SECONDS);
		made = PQstatus(connection) == CONNECTION_OK;
		PQfinish(connection);
	}
	if (made)
		return true;

	/* a switchover need not wait for this connection while the data is copied */
	connection = open_database(source);
	made = connection != NULL && ctl_make_role(connection, options->data_directory, name);

	PQfinish(connection);
	if (made && ctl_exists(options->data_directory, CTL_CONTROL_FILE))
		printf("Stored a new password for the member's role in \"%s\".\n",
			   ctl_passfile(options->data_directory));
	return made;
}

/*
 * A server without a membership follows whoever invites it first, for which a certificate of
 * the members' authority is enough.  With the cluster's data it could become the primary of
 * a stranger.  So it is told whom to follow (src/worker/lost.c).
 */
static bool
note_cluster(const CtlOptions *options, const CtlPast *past)
{
	if (past->is_complete || past->node_id != 0 || past->wanted_uid == NULL)
		return true;
	return ctl_write_file(ctl_paths(options->data_directory)->member_marker,
						  psprintf(PGRAFT_JOINS_LINE "%s\n", options->node_id, options->cluster_id,
								   past->wanted_uid), 0600);
}

/* A server that the cluster refuses does not run on: it would follow nobody. */
static bool
start_member(const CtlOptions *options, const char *name, const CtlPast *past,
			 const CtlSource *source)
{
	PGconn	   *connection;
	int			code = CTL_FAILED;
	bool		follows;

	if (!ctl_ensure_running(options->data_directory, NULL, options->timeout_seconds))
		return false;
	connection = open_database(source);
	if (connection != NULL)
		code = add_member(options, name, connection);
	if (ctl_joins_as_witness(options))
		follows = code == CTL_OK && ctl_wait_until_witness(options, connection);
	else
		follows = code == CTL_OK && !refuse_unrepaired(options, past) &&
			wait_until_it_follows(options, name, source->login, connection);
	PQfinish(connection);
	if (code == CTL_FAILED && !past->is_complete &&
		ctl_stop_server(options->data_directory) == CTL_OK)
		pg_log_info("the server in \"%s\" was stopped; to continue, retry the command, with the same or other options",
					options->data_directory);
	return follows;
}

/* True after a message: the server has said that it cannot follow, and no supervisor repairs it. */
static bool
refuse_unrepaired(const CtlOptions *options, const CtlPast *past)
{
	if (!past->is_complete || !ctl_exists(past->directory, "rejoin") ||
		!ctl_try_lock_supervisor(options->data_directory))
		return false;
	pg_log_error("this member can log in, but cannot stream from the primary with its current data");
	pg_log_error_hint("To repair it, run: %s rejoin -D %s", ctl_program(),
					  ctl_shell_word(options->data_directory));
	return true;
}

/* Exit code. */
static int
add_member(const CtlOptions *options, const char *name, PGconn *connection)
{
	const char *parameters[] = {
		psprintf("%d", options->node_id), options->address, psprintf("%d", options->consensus_port), name,
		options->role
	};
	int			code = ctl_move_member(options, name, connection);

	if (code == CTL_OK)
		PQclear(ctl_query(connection, "SELECT pgraft_add_node($1::int, $2, $3::int, $5, $4)"
						  " WHERE NOT EXISTS (SELECT 1 FROM pgraft_get_nodes() WHERE node_id = $1::int)", 5, parameters, &code));
	return code;
}

int
ctl_move_member(const CtlOptions *options, const char *name, PGconn *connection)
{
	const char *parameters[] = {
		psprintf("%d", options->node_id), options->address, psprintf("%d", options->consensus_port), name
	};
	int			code;

	PQclear(ctl_query(connection, "SELECT pgraft_update_node($1::int, $2, $3::int, $4)"
					  " FROM pgraft_get_nodes() WHERE node_id = $1::int"
					  " AND (address, port) IS DISTINCT FROM ($2, $3::int)", 4, parameters, &code));
	return code;
}

/* The time that was given counts only while it gets no further. */
static bool
wait_until_it_follows(const CtlOptions *options, const char *name, const char *login,
					  PGconn *connection)
{
	char	   *question = psprintf("SELECT EXISTS (SELECT 1 FROM pg_catalog.pg_stat_replication"
									" WHERE application_name = '%s' AND state = 'streaming')", name);
	PGconn	   *own = ctl_connect_within(psprintf("%s %s", login, ctl_local_conninfo(options)), 5);
	int64		end = ctl_deadline(options->timeout_seconds);
	char	   *before = pg_strdup("");
	bool		follows = false;

	while (!follows && !ctl_end_requested && ctl_now_ms() < end)
	{
		int			code;
		char	   *answer = ctl_value(ctl_query(connection, question, 0, NULL, &code));
		char	   *replayed = ctl_value(ctl_try_query(own, "SELECT pg_catalog.pg_last_wal_replay_lsn()", 0, NULL, 5));

		if (code != CTL_OK)
			break;
		follows = answer != NULL && answer[0] == 't';
		if (replayed != NULL && strcmp(before, replayed) != 0)
		{
			end = ctl_deadline(options->timeout_seconds);
			pg_free(before);
			before = pg_strdup(replayed);
		}
		pg_free(replayed);
		pg_free(answer);
		if (!follows)
			ctl_pause(CTL_POLL_MS);
	}
	PQfinish(own);
	if (!follows)
	{
		pg_log_error("gave up waiting for the new member to stream from the primary");
		pg_log_error_hint("See the server log \"%s\".", ctl_server_log(options->data_directory));
	}
	return follows;
}
