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
 * ctl_join() passes one CtlJoin through these stages, in this order:
 *
 *		check this machine						join_checks.c
 *		find the primary						cluster/primary.c
 *		inspect a running standby				join_standby.c
 *		check with the primary, and begin		join_checks.c
 *		remove the lost member with this id		join_replacement.c
 *		fill the data directory					join_data.c
 *		configure, start and add the member		this file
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

#include "cli/cli.h"
#include "cluster/note.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/gate.h"
#include "util/spawn.h"

static int	run_join(CtlOptions *options);
static bool configure_member(const CtlJoin *join);
static bool start_member(const CtlJoin *join);
static bool refuse_unrepaired(const CtlJoin *join);
static int	add_member(const CtlJoin *join, PGconn *connection, bool *is_undone);
static bool wait_until_it_follows(const CtlJoin *join, PGconn *connection);
static bool is_following(const CtlJoin *join, PGconn *source, const char *question);
static bool wait_until_witness(const CtlJoin *join, PGconn *primary);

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
	"`--cluster`, the command creates that Debian cluster if it does not exist.\n"
	"With `pgraft.standby_sites`, a new data member needs `--site`, and votes only while the primary is at that site.",
	.example = "join -D /srv/pg/data --node-id 2 --address 10.0.0.2 --from 10.0.0.1",
	.see = "[a new member from a backup](../operate/backups.md#a-new-member-from-a-backup), [standbys on "
	"Debian](../deploy/manual-adoption.md#add-two-standbys), [witnesses](../deploy/member-roles.md#witness), "
	"[a second site](../deploy/second-site.md)",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_username, &ctl_opt_password_file,
		CTL_OPTS_MEMBER, &ctl_opt_server_certificate,
		&ctl_opt_pg_port, &ctl_opt_socket_directory, &ctl_opt_role, &ctl_opt_site, &ctl_opt_with,
		&ctl_opt_max_rate, &ctl_opt_reason, &ctl_opt_timeout
	},
	.run = run_join
};

static int
run_join(CtlOptions *options)
{
	if (!ctl_locate_server(&options->data_directory, options->packaged, options->command_line, true) ||
		!ctl_check_not_root())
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
	return ctl_resume_supervision(options->data_directory, options->timeout_seconds, ctl_join(options));
}

int
ctl_join(CtlOptions *options)
{
	CtlJoin		join = {
		.options = options, .directory = options->data_directory,
		.id = psprintf("%d", options->node_id), .name = ctl_member_name(options)
	};
	bool		is_standby_cluster;
	bool		joined;

	options->from = ctl_from_with_password(options);
	if (!ctl_check_joining_server(&join) ||
		!ctl_find_primary(options->from, "", options->timeout_seconds,
						  ctl_confirmed_epoch(join.member.identity.directory), NULL, &join.source))
		return CTL_FAILED;
	join.login = ctl_login(PQconninfoParse(options->from, NULL), false);
	joined = ctl_inspect_standby(&join) && ctl_begin_join(&join) &&
		(join.is_primary || (ctl_fill_member(&join) && configure_member(&join) && start_member(&join) &&
							 ctl_record_progress(ctl_member_spec(options), join.login, true)));
	if (joined && join.had_data)
		ctl_drop_old_slot(&join);
	is_standby_cluster = join.source.is_relay;
	ctl_forget_source(&join.source);
	if (!joined)
		return CTL_FAILED;
	if (options->certificates != NULL && !join.is_witness)
		ctl_report_server_tls(options, &join.tls);
	printf("Member %d (\"%s\") %s, on port %d.\n", options->node_id, join.name,
		   join.is_primary ? (is_standby_cluster ? "is the relay" : "is the primary") :
		   join.is_witness ? "is a witness" : is_standby_cluster ? "streams from the relay" : "streams from the primary", options->postgres_port);
	return CTL_OK;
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

/* Writes the settings of the member, in place of those that the server has brought. */
static bool
configure_member(const CtlJoin *join)
{
	/* a standby that is taken over is restarted */
	if (!join->is_complete)
		ctl_checkpoint_before_stop(join->directory, join->options->timeout_seconds);
	if (!ctl_forget_old_primary(&join->standby) || !ctl_configure_server(ctl_member_spec(join->options)) ||
		(join->predecessor.settings != NULL &&
		 !ctl_add_settings(ctl_member_file(join->directory), join->predecessor.settings)) ||
		(!join->is_complete &&
		 (!ctl_move_libraries(join->directory) || !ctl_flush_data(join->directory))))
		return false;
	if (join->is_complete || join->member.identity.node_id != 0 || join->cluster_uid == NULL)
		return true;

	/*
	 * A server without a membership joins whichever cluster invites it first,
	 * for which a certificate of the members' CA is enough.  With this data
	 * it could become the primary of a foreign cluster.  So this file names
	 * the cluster that it may join (src/worker/lost.c).
	 */
	return ctl_write_file(ctl_paths(join->directory)->member_marker,
						  psprintf(PGRAFT_JOINS_LINE "%s\n", join->options->node_id, join->options->cluster_id,
								   join->cluster_uid), 0600);
}

/*
 * Starts the server, adds it to the cluster, and waits until it works.  Stops it if the cluster
 * refuses it.
 */
static bool
start_member(const CtlJoin *join)
{
	PGconn	   *connection;
	int			code = CTL_FAILED;
	bool		follows;
	bool		is_undone = false;
	CtlIdentity identity;

	if (!ctl_start_member(join->directory, PGRAFT_FOR_JOIN, NULL, join->options->timeout_seconds))
		return false;
	connection = ctl_connect_to_source(&join->source);
	if (connection != NULL)
		code = add_member(join, connection, &is_undone);
	if (join->is_witness)
		follows = code == CTL_OK && wait_until_witness(join, connection);
	else
		follows = code == CTL_OK && !refuse_unrepaired(join) &&
			wait_until_it_follows(join, connection);
	PQfinish(connection);
	if (code != CTL_FAILED || join->is_complete || ctl_stop_server(join->directory) != CTL_OK)
		return follows;

	/*
	 * The invitation may have arrived after all.  A supervisor would start
	 * that removed member instead of joining again.
	 */
	if (is_undone && ctl_read_identity(join->directory, &identity) && identity.node_id != 0)
		(void) ctl_set_aside(&identity);
	pg_log_info("the server in \"%s\" was stopped; to continue, retry the command, with the same or other options",
				join->directory);
	return false;
}

/* Returns true after an error message if the server needs a repair, and no supervisor will make it. */
static bool
refuse_unrepaired(const CtlJoin *join)
{
	if (!join->is_complete ||
		!pgraft_member_file_exists(join->member.identity.directory, PGRAFT_FILE_REPAIR) ||
		!ctl_try_lock_supervisor(join->directory))
		return false;
	pg_log_error("this member can log in, but cannot stream from the primary with its current data");
	pg_log_error_hint("To repair it, run: %s rejoin -D %s", ctl_program(),
					  ctl_shell_word(join->directory));
	return true;
}

/*
 * Adds the member to the cluster, or updates its address.  Returns the exit code.  Sets *is_undone if the
 * leader could not reach the member, and has removed it again.
 */
static int
add_member(const CtlJoin *join, PGconn *connection, bool *is_undone)
{
	const CtlOptions *options = join->options;
	const char *parameters[] = {
		join->id, options->address, psprintf("%d", options->consensus_port), join->name,
		join->votes_by_site ? "learner" : options->role
	};
	int			code = ctl_move_member(options, join->name, connection);
	PGresult   *result;

	if (code != CTL_OK)
		return code;
	result = ctl_try_query(connection, ctl_with_note(connection, "SELECT pgraft_add_node($1::int, $2, $3::int, $5, $4)"
													 " WHERE NOT EXISTS (SELECT 1 FROM pgraft_get_nodes() WHERE node_id = $1::int)"),
						   5, parameters, CTL_USER_TIMEOUT);
	*is_undone = ctl_has_state(result, "08001");
	if (PQresultStatus(result) != PGRES_TUPLES_OK)
		code = ctl_report(connection, result);
	PQclear(result);
	return code;
}

/*
 * Waits until the member streams from the primary or from a relay.  The timeout starts again whenever it
 * replays WAL.
 */
static bool
wait_until_it_follows(const CtlJoin *join, PGconn *connection)
{
	const CtlOptions *options = join->options;
	char	   *question = psprintf("SELECT EXISTS (SELECT 1 FROM pg_catalog.pg_stat_replication"
									" WHERE application_name = '%s' AND state = 'streaming')"
									" OR EXISTS (SELECT 1 FROM pgraft_ha_member_list() WHERE node_id = %s AND state = 'streaming'"
									" AND current_setting('pgraft.member_tags', true)::json ->> node_id::text ~ 'relay=')",
									join->name, join->id);
	PGconn	   *own = ctl_connect_within(psprintf("%s %s", join->source.login, ctl_local_conninfo(options)), CTL_ANSWER_SECONDS);
	CtlWait		wait = ctl_begin_wait("the new member to stream from the primary",
									  CTL_SECONDS(options->timeout_seconds), CTL_TIGHT_POLL_MS);
	char	   *before = pg_strdup("");
	bool		follows = false;

	do
	{
		char	   *replayed = ctl_value(ctl_try_query(own, "SELECT pg_catalog.pg_last_wal_replay_lsn()", 0, NULL, CTL_ANSWER_SECONDS));

		follows = is_following(join, connection, question);
		if (replayed != NULL && strcmp(before, replayed) != 0)
		{
			ctl_renew_wait(&wait);
			pg_free(before);
			before = pg_strdup(replayed);
		}
		pg_free(replayed);
		if (ctl_waited_ms(&wait) >= CTL_SECONDS(1))
			wait.poll_ms = CTL_POLL_MS;
	} while (!follows && ctl_keep_waiting(&wait));
	PQfinish(own);
	if (!follows)
	{
		pg_log_error("gave up waiting for the new member to stream from the primary");
		pg_log_error_hint("See the server log \"%s\".", ctl_server_log(join->directory));
	}
	return follows;
}

/* Asks the source whether the member streams, or the member itself if the source has lost its role. */
static bool
is_following(const CtlJoin *join, PGconn *source, const char *question)
{
	CtlState	state;
	CtlOwn		own;

	if (PQtransactionStatus(source) == PQTRANS_IDLE && ctl_query_state(source, CTL_ANSWER_SECONDS, &state) &&
		(state.writes || state.relay_of != 0))
		return ctl_value_or_empty(ctl_try_query(source, question, 0, NULL, CTL_ANSWER_SECONDS))[0] == 't';
	ctl_poll_own(join->directory, &own);
	return own.follows || own.is_primary;
}

/* Waits until the cluster counts the vote of the witness, and its server knows that it is one. */
static bool
wait_until_witness(const CtlJoin *join, PGconn *primary)
{
	const CtlOptions *options = join->options;
	CtlWait		wait = ctl_begin_wait("the server to become a witness",
									  CTL_SECONDS(options->timeout_seconds), CTL_FAST_POLL_MS);

	if (!ctl_wait_until(primary, psprintf("SELECT EXISTS (SELECT 1 FROM pgraft_get_nodes() WHERE node_id = %d AND role = 'witness')",
										  options->node_id), options->timeout_seconds, "the witness to get its vote"))
		return false;
	do
	{
		if (ctl_is_witness(join->directory))
			return true;
	} while (ctl_keep_waiting(&wait));
	pg_log_error("gave up waiting for the server to learn that it is a witness");
	pg_log_error_hint("See the server log \"%s\".", ctl_server_log(join->directory));
	return false;
}
