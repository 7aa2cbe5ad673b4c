/*-------------------------------------------------------------------------
 *
 * leave.c
 *	  pgraftctl leave: a member becomes an ordinary PostgreSQL server again.
 *
 *		the last member		continues as the primary that it is, after one restart
 *		a standby			leaves the cluster, is promoted apart from all clients, and becomes
 *							a stopped standby of nobody, which does not archive
 *		another primary		is refused; after a switchover it is a standby
 *
 * The promotion gives the copy a timeline of its own, so that its WAL is never taken for that
 * of the cluster.  It then returns to recovery, because clients that look for a primary among all
 * servers would find two, and each session can override default_transaction_read_only.
 *
 * The journal DIR.leave (datadir/journal.c) exists from when the cluster no longer counts the
 * server until all is done.  A call that finds it continues.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/leave.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/slot_policy.h"

#include "conf/conf.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/gate.h"
#include "util/spawn.h"

static char *start_command(const char *data_directory, const char *unit);
static int	run_leave(CtlOptions *options);
static CtlLeaving leave_cluster(const CtlOptions *options, const CtlIdentity *identity);
static void leave_as_last(const CtlOptions *options, const char *members);
static void leave_as_standby(const CtlOptions *options, const CtlIdentity *identity, const CtlOwn *own,
							 PGconn *connection);
static void keep_supervisor_away(const CtlOptions *options);
static PGconn *connect_to_primary(const CtlOptions *options);
static void continue_standalone(const CtlOptions *options, CtlRecord *record, bool follows);
static bool remove_slot_copies(const char *data_directory);
static bool disconnect_from_cluster(const char *data_directory);
static bool promote_apart(const CtlOptions *options);
static bool detach_subscriptions(PGconn *connection, const char *endpoint);
static bool wait_until_ready(const CtlOptions *options);
static void report(const CtlOptions *options, const char *start, bool follows);

static const CtlOption drop_extension_option = {
	.name = "drop-extension",
	.text = "also drop the extension",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, drop_extension)
};

const CtlCommand ctl_cmd_leave = {
	.name = "leave",
	.group = CTL_GROUP_MEMBERS,
	.required = "-D DIR",
	.summary = "make a member an ordinary PostgreSQL server again",
	.details = "Takes the server of `DIR` out of its cluster.  The last member continues as an ordinary "
	"primary, after one restart.  A standby becomes an independent copy, and stays stopped.  "
	"It archives nothing, and is read-only until you promote it.\n"
	"`--from` specifies a superuser connection to the primary, which is needed to drop a standby's login "
	"role.",
	.example = "leave -D /srv/pg/data --drop-extension",
	.see = "[leave the cluster](../deploy/manual-adoption.md#leave-the-cluster)",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_port, &ctl_opt_username, &drop_extension_option,
		&ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes
	},
	.server = CTL_OWNS_SERVER,
	.run = run_leave
};

/* Takes the server out of its cluster, or completes an earlier attempt.  Returns the exit code. */
static int
run_leave(CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlLocalMember member;
	CtlLeaving	leaving;

	ctl_exit_unless(ctl_admit_command(directory, PGRAFT_FOR_LEAVE, &member));
	leaving = member.leaving;

	/*
	 * also if "adopt" was killed right before it could say so: its keys are
	 * kept
	 */
	member.adoption.finished = true;
	if (leaving == CTL_LEAVING_NONE)
	{
		if (member.identity.node_id == 0)
		{
			printf("The server in \"%s\" is not a member of a cluster.\n", directory);
			return CTL_OK;
		}

		/*
		 * Debian's start.conf lies next to the main file, and the journal
		 * next to the data directory
		 */
		ctl_exit_unless(ctl_can_replace(ctl_member_file(directory)) &&
						ctl_can_replace(ctl_leave_journal(directory)) &&
						ctl_check_plain(directory, &member.adoption) &&
						ctl_can_replace(ctl_hba_file(directory)));
		leaving = leave_cluster(options, &member.identity);
	}
	if (leaving == CTL_LEAVING_STANDBY)
		keep_supervisor_away(options);
	continue_standalone(options, &member.adoption, leaving == CTL_LEAVING_STANDBY);
	return ctl_forget_leaving(directory) ? CTL_OK : CTL_FAILED;
}

/* Ends the membership, and returns what the server was.  Changes nothing on this server but the journal. */
static CtlLeaving
leave_cluster(const CtlOptions *options, const CtlIdentity *identity)
{
	const char *directory = options->data_directory;
	PGconn	   *connection;
	CtlOwn		own;
	char	   *members;
	CtlLeaving	leaving;
	int			code;

	ctl_exit_unless(ctl_require_role(directory, &own));
	connection = ctl_connect_string(ctl_running_conninfo(options));
	ctl_exit_unless(connection != NULL);
	ctl_close_at_exit(connection);
	members = ctl_value(ctl_query(connection, "SELECT pg_catalog.string_agg(node_id::text, ', ') FROM pgraft_get_nodes()"
								  " WHERE node_id <> pg_catalog.current_setting('pgraft.node_id')::int", 0, NULL, &code));
	ctl_exit_unless(code == CTL_OK && ctl_check_login_rules(connection));
	if (own.is_primary)
		leave_as_last(options, members);
	else
		leave_as_standby(options, identity, &own, connection);
	PQfinish(connection);
	leaving = own.is_primary ? CTL_LEAVING_PRIMARY : CTL_LEAVING_STANDBY;
	ctl_exit_unless(ctl_record_leaving(directory, leaving));
	return leaving;
}

/*
 * Exits unless the primary is the last member, and the user confirms.  `members` has the others, or is
 * NULL.
 */
static void
leave_as_last(const CtlOptions *options, const char *members)
{
	if (members != NULL)
	{
		pg_log_error("the server in \"%s\" is the primary of a cluster that has other members: %s",
					 options->data_directory, members);
		pg_log_error_hint("Make another server the primary with \"%s\", and retry the command.  To dissolve the cluster, let the other members leave first.",
						  ctl_own_command(options->data_directory, "switchover"));
		exit(CTL_FAILED);
	}
	ctl_exit_unless(ctl_confirm_local(options, "Restart {server} as an ordinary PostgreSQL server, without a cluster?"));
}

static void
leave_as_standby(const CtlOptions *options, const CtlIdentity *identity, const CtlOwn *own,
				 PGconn *connection)
{
	char	   *id = psprintf("%d", identity->node_id);
	PGconn	   *primary;
	int			code;

	ctl_warn_of_refused_wal(connection, id);
	keep_supervisor_away(options);
	ctl_exit_unless(ctl_confirm_local(options, "Remove {server} from its cluster, and stop its server?"));

	/* an interrupted call may have left the login role */
	if (own->removed)
	{
		const char *name = ctl_role_of_passfile(options->data_directory);

		if (name != NULL && ctl_has_leftover_login(connection, name, true))
			(void) ctl_drop_login(connection, name);
		return;
	}
	primary = connect_to_primary(options);
	ctl_defer_interrupt();
	code = ctl_remove_member(primary != NULL ? primary : connection, id,
							 psprintf("Member %s has left the cluster.", id));
	ctl_allow_interrupt();
	PQfinish(primary);
	ctl_exit_unless(code == CTL_OK);
}

/*
 * Takes the supervisor's lock.  Exits if a supervisor runs, or its service is enabled: it would start the
 * server while this command promotes it, and clients would find two primaries.
 */
static void
keep_supervisor_away(const CtlOptions *options)
{
	static bool locked = false;
	const char *data_directory = options->data_directory;
	char	   *unit = ctl_unit_of(options->data_directory, options->packaged, CTL_ENABLED_SUPERVISOR);

	if (unit != NULL)
	{
		pg_log_error("service %s is enabled, and would start the server again, as a second primary", unit);
		pg_log_error_hint("As root, run \"systemctl disable --now %s\".  A server that is still a member must run: start it with \"%s\".  Then retry the command.",
						  ctl_shell_word(ctl_service_name(unit)), start_command(data_directory, ""));
		exit(CTL_FAILED);
	}
	locked = locked || ctl_try_lock_supervisor(data_directory);
	if (locked)
		return;
	pg_log_error("\"pgraftctl run\" or \"pgraftctl rejoin\" is working on \"%s\", and would start the server again",
				 data_directory);
	pg_log_error_hint("Stop and disable that service, and retry the command.  A server that is still a member must run for that: start it with \"%s\".",
					  start_command(data_directory, ""));
	exit(CTL_FAILED);
}

/*
 * Only there can the member's login role be dropped.  NULL when it does not let us in.  --from
 * can say how to log in.  A standby cluster has no primary, and that of its source must not be changed.
 */
static PGconn *
connect_to_primary(const CtlOptions *options)
{
	CtlSource	source;
	PGconn	   *connection;
	char	   *endpoint;

	if (ctl_follows_source(options->data_directory) ||
		!ctl_find_source(options, options->timeout_seconds, false, &source))
		return NULL;
	endpoint = psprintf("%s %s dbname=postgres", options->from != NULL ? source.login : "", source.address);
	ctl_forget_source(&source);
	connection = ctl_connect_within(ctl_with_option(endpoint, "user", options->user), CTL_LONG_SECONDS);
	if (PQstatus(connection) == CONNECTION_OK)
		return connection;
	PQfinish(connection);
	return NULL;
}

/* Makes the server an ordinary one, and drops pgraft's objects.  Each step can be repeated. */
static void
continue_standalone(const CtlOptions *options, CtlRecord *record, bool follows)
{
	const char *directory = options->data_directory;
	const char *unit = record->exists && record->unit[0] != '\0' ? record->unit :
		ctl_find_manager(directory, ctl_server_pid(directory)).unit;
	PGconn	   *connection;
	bool		detached;

	ctl_exit_unless(!follows || ctl_keep_stopped(directory));
	if (ctl_was_member(directory) && ctl_server_is_running(directory))
	{
		ctl_checkpoint_before_stop(directory, options->timeout_seconds);
		ctl_exit_unless(ctl_stop_server(directory) == CTL_OK);
	}
	ctl_exit_unless((!follows || remove_slot_copies(directory)) &&
					ctl_make_plain(directory, record, follows));
	if (follows)
		ctl_exit_unless(disconnect_from_cluster(directory) && promote_apart(options) &&
						ctl_write_file(ctl_paths(directory)->standby_signal, "", 0600));
	else if (!ctl_server_is_running(directory))
		ctl_exit_unless(ctl_restart_member(directory, PGRAFT_FOR_LEAVE, unit, options->timeout_seconds));
	connection = ctl_connect_string(ctl_running_conninfo(options));
	ctl_exit_unless(connection != NULL);
	detached = !follows || detach_subscriptions(connection, ctl_running_conninfo(options));
	ctl_drop_objects(connection, ctl_running_conninfo(options), options->drop_extension);
	PQfinish(connection);
	ctl_exit_unless((!follows || ctl_stop_server(directory) == CTL_OK) && detached &&
					ctl_remove_record(record));
	report(options, start_command(directory, unit), follows);
}

/*
 * Removes a stopped standby's copies of the primary's logical and permanent slots.  They would retain WAL and
 * catalog rows forever.  Returns false after an error message.
 */
static bool
remove_slot_copies(const char *data_directory)
{
	char	  **names = ctl_list_directory(ctl_paths(data_directory)->slots);
	bool		done = true;

	for (char **name = names; *name != NULL && done; name++)
	{
		char	   *slot = psprintf("%s/%s", ctl_paths(data_directory)->slots, *name);
		const char *marker = "";

		if (strchr(*name, '.') == NULL)
			done = ctl_read_if_present(psprintf("%s/" PGRAFT_SLOT_MARKER, slot), &marker);

		/* the server removes a directory with this ending when it starts */
		if (marker[0] != '\0' && marker[0] != PGRAFT_SLOT_LOCAL)
			done = ctl_move_tree(slot, psprintf("%s.tmp", slot));
	}
	ctl_free_list(names);
	return done;
}

/* Keeps a former standby from exchanging WAL with the cluster.  Returns false after an error message. */
static bool
disconnect_from_cluster(const char *data_directory)
{
	static const char *const names[] = {"archive_mode", "primary_conninfo", "restore_command", NULL};
	const char *path = ctl_paths(data_directory)->auto_conf;
	bool		exists = access(path, F_OK) == 0;
	char	   *text = pg_strdup("");

	if (exists && !ctl_read_file(path, &text))
		return false;
	text = ctl_conf_append(ctl_conf_remove(text, names),
						   "archive_mode = 'off'\nprimary_conninfo = ''\nrestore_command = ''\n");
	return exists ? ctl_replace_file(path, text) : ctl_write_file(path, text, 0600);
}

/*
 * Promotes the server, reachable through its socket only, and without an effect on the cluster's
 * subscriptions.  It could not return to recovery after a run with wal_level = minimal.
 */
static bool
promote_apart(const CtlOptions *options)
{
	static const char *const apart[] = {
		"listen_addresses=", "hot_standby=off", "wal_level=logical", "synchronous_standby_names=",
		"max_logical_replication_workers=0", NULL
	};
	char	   *directory = unconstify(char *, options->data_directory);
	char	   *argv[] = {
		ctl_find_program("pg_ctl"), "promote", "-s", "-w", "-t", psprintf("%d", options->timeout_seconds),
		"-D", directory, NULL
	};
	bool		follows = ctl_exists(directory, "standby.signal");

	if (!ctl_start_member(directory, PGRAFT_FOR_LEAVE, apart, options->timeout_seconds))
		return false;
	return (!follows || ctl_run_quietly(argv, CTL_LONG_WORK) == 0) && wait_until_ready(options);
}

/*
 * The slots at the publishers belong to the cluster.  The copy would take changes from them that
 * the cluster then never gets, and its DROP SUBSCRIPTION would drop them.  False after a message.
 */
static bool
detach_subscriptions(PGconn *connection, const char *endpoint)
{
	int			code;
	PGresult   *rows = ctl_query(connection, "SELECT d.datname, pg_catalog.quote_ident(s.subname)"
								 " FROM pg_catalog.pg_subscription s JOIN pg_catalog.pg_database d ON d.oid = s.subdbid"
								 " WHERE s.subslotname IS NOT NULL", 0, NULL, &code);

	for (int i = 0; i < PQntuples(rows) && code == CTL_OK; i++)
	{
		const char *name = PQgetvalue(rows, i, 1);
		PGconn	   *database = ctl_connect_within(ctl_with_option(endpoint, "dbname", PQgetvalue(rows, i, 0)),
												  CTL_LONG_SECONDS);
		PGresult   *result;

		result = PQstatus(database) != CONNECTION_OK ? NULL :
			ctl_try_query(database, psprintf("ALTER SUBSCRIPTION %s DISABLE; ALTER SUBSCRIPTION %s SET (slot_name = NONE)", name, name),
						  0, NULL, CTL_USER_TIMEOUT);
		code = PQresultStatus(result) == PGRES_COMMAND_OK ? CTL_OK : CTL_FAILED;
		if (code == CTL_OK)
			printf("Subscription %s is disabled in this copy, because its slot belongs to the cluster.\n", name);
		else
			pg_log_error("could not disable subscription %s: %s", name, ctl_reason(database));
		PQclear(result);
		PQfinish(database);
	}
	PQclear(rows);
	return code == CTL_OK;
}

/* pg_ctl reads the control file, which is a moment ahead. */
static bool
wait_until_ready(const CtlOptions *options)
{
	if (ctl_await_server(options->data_directory, ctl_is_ready,
						 "the server to accept writes", CTL_SECONDS(options->timeout_seconds)))
		return true;
	pg_log_error("the server in \"%s\" does not accept connections", options->data_directory);
	pg_log_error_hint("See the server log \"%s\", and retry the command.", ctl_server_log(options->data_directory));
	return false;
}

static void
report(const CtlOptions *options, const char *start, bool follows)
{
	if (!follows)
	{
		printf("The server in \"%s\" is now an ordinary PostgreSQL server.\n", options->data_directory);
		return;
	}
	printf("The data in \"%s\" now belongs to an ordinary PostgreSQL server, which is read-only and does not\n"
		   "archive.  It is stopped.  To start it, run:\n  %s\n"
		   "To let it accept writes, first remove it from the connection strings of the cluster's clients.  Then run:\n"
		   "  %s promote -D %s\n"
		   "To let it archive, choose another location than the cluster's, and run: ALTER SYSTEM SET archive_mode = on\n",
		   options->data_directory, start, ctl_shell_word(ctl_find_program("pg_ctl")),
		   ctl_shell_word(options->data_directory));
}

/* Returns the command with which the user starts the server.  The unit may be "". */
static char *
start_command(const char *data_directory, const char *unit)
{
	CtlManager	manager = ctl_recorded_manager(data_directory, unit);

	return ctl_manager_command(&manager, data_directory, "start");
}
