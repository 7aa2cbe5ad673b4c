/*-------------------------------------------------------------------------
 *
 * promote.c
 *	  pgraftctl promote and demote: turn a standby cluster into an ordinary one, and back.
 *
 * The server makes all checks (src/sql/source.c).  These commands find the right member, and wait for the
 * outcome.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/control/promote.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "cluster/note.h"
#include "control/control.h"
#include "repair/repair.h"

#define LACKS_STATISTICS "SELECT 1 WHERE NOT pg_has_role(to_regrole('pgraft_replication'), 'pg_read_all_stats', 'USAGE')"

static int	run_promote(CtlOptions *options);
static int	run_demote(CtlOptions *options);
static void await_phase(const CtlOptions *options, PGconn *connection);
static PGconn *connect_to_root(const CtlOptions *options, PGconn *connection);
static int	await_source(const CtlOptions *options, PGconn *connection, const char *epoch);
static char *await_value(PGconn *connection, const char *what, const char *sql, int seconds);

static bool allow_data_loss = false;
static bool forget_source = false;

static const CtlOption loss_option = {
	.name = "allow-data-loss",
	.text = "promote without proof that the source has stopped writing",
	.kind = CTL_VALUE_FLAG, .variable = &allow_data_loss
};

static const CtlOption return_option = {
	.name = "allow-data-loss",
	.text = "let a standby cluster return to an older timeline, and discard the transactions that it lacks",
	.kind = CTL_VALUE_FLAG, .variable = &allow_data_loss
};

static const CtlOption forget_option = {
	.name = "forget-source",
	.text = "in a cluster that was promoted, stop watching the hosts of the former source",
	.kind = CTL_VALUE_FLAG, .variable = &forget_source
};

static const CtlOption source_option = {
	.name = "source", .argument = "CONNINFO",
	.text = "all hosts of the source, such as `host=a,b,c`",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, source)
};

const CtlCommand ctl_cmd_promote = {
	.name = "promote",
	.alias = "promote-cluster",
	.group = CTL_GROUP_PRIMARY,
	.arguments = "[CLUSTER]",
	.summary = "turn a standby cluster into an ordinary cluster",
	.details = "Stops following the source, and chooses a primary.  The command refuses while a host of the source is a "
	"primary, streams from an unknown server, or has WAL that the cluster lacks.  First make the source a standby of this cluster.  pgraft cannot stop the source, so make sure that it is stopped "
	"before you use `--allow-data-loss`.\n"
	"As in `patronictl`, the command is also called `promote-cluster`, and accepts the name of the cluster.",
	.example = "promote -h db1",
	.see = "[standby clusters](../deploy/standby-cluster.md#promote-the-cluster)",
	.options = {
		CTL_OPTS_CONNECTION, &loss_option, &forget_option, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes
	},
	.run = run_promote
};

const CtlCommand ctl_cmd_demote = {
	.name = "demote",
	.alias = "demote-cluster",
	.group = CTL_GROUP_PRIMARY,
	.required = "--source CONNINFO",
	.arguments = "[CLUSTER]",
	.summary = "turn the cluster into a standby cluster",
	.details = "Stops the primary as a switchover does, and lets the cluster follow a source.  The source must be a "
	"standby of this cluster.  The command returns when its hosts have all WAL, and names those that you can promote.  In a standby "
	"cluster, the command changes the hosts of the source.  If all of them are on an older timeline, `--allow-data-loss` returns the cluster "
	"to it, and each member's data is saved and rewound.\n"
	"As in `patronictl`, the command is also called `demote-cluster`, and accepts the name of the cluster.",
	.example = "demote -h db1 --source host=old1,old2,old3",
	.see = "[standby clusters](../deploy/standby-cluster.md#go-back)",
	.options = {
		CTL_OPTS_CONNECTION, &source_option, &return_option, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes
	},
	.run = run_demote
};

/* Waits until a member that has just started knows whether its cluster follows a source, or exits. */
static void
await_phase(const CtlOptions *options, PGconn *connection)
{
	const char *is_known = "SELECT count(*) = 0 FROM pg_stat_pgraft_ha WHERE NOT loaded AND phase <> 'following'";

	ctl_exit_unless(ctl_wait_until(connection, is_known, Min(options->timeout_seconds, CTL_SLOW_SECONDS),
								   "this member to reach its cluster"));
}

static int
run_promote(CtlOptions *options)
{
	PGconn	   *connection = ctl_connect_to_cluster(options);
	const char *allows = allow_data_loss ? "true" : "false";
	char	   *primary;

	if (forget_source)
	{
		ctl_print_outcome(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_forget_source()"), 0, NULL, CTL_OR_EXIT),
						  "The cluster no longer watches its former source.");
		return CTL_OK;
	}
	await_phase(options, connection);
	if (strcmp(ctl_value_or_empty(ctl_read(connection, "SELECT phase FROM pg_stat_pgraft_ha", 0, NULL, CTL_OR_EXIT)),
			   "following") != 0)
	{
		printf("Nothing to do: this is not a standby cluster.\n");
		return CTL_OK;
	}
	connection = connect_to_root(options, connection);
	if (allow_data_loss)
		ctl_compare_positions(connection, NULL, PGRAFT_EPOCH_FORCED_PROMOTION);
	ctl_confirm_change(options, connection, NULL, allow_data_loss ?
					   "This promotes {cluster}.  Transactions that only its source has will be lost.  Continue?" :
					   "This promotes {cluster}, which then no longer follows its source.  Continue?");
	ctl_allow_statements(options->timeout_seconds);
	PQclear(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_promote($1::bool)"), 1, &allows, CTL_OR_EXIT));
	primary = await_value(connection, "a primary", "SELECT pgraft_get_primary()", options->timeout_seconds);
	if (primary == NULL && ctl_await_archive(connection))
		primary = await_value(connection, "a primary", "SELECT pgraft_get_primary()", options->timeout_seconds);
	if (primary == NULL)
	{
		pg_log_error("gave up waiting for a primary; the cluster keeps trying");
		return CTL_UNKNOWN;
	}
	ctl_warn_of_archive(connection, 0);
	printf("Member %s is the primary.\n", primary);
	return CTL_OK;
}

static int
run_demote(CtlOptions *options)
{
	PGconn	   *connection;
	PGconn	   *primary;
	PGresult   *result;
	bool		grants;
	char	   *phase;
	char	   *epoch;

	if (options->source == NULL)
		return ctl_wrong_usage("option --source is required: name all hosts of the source");
	connection = ctl_connect_to_cluster(options);
	await_phase(options, connection);
	ctl_confirm_change(options, connection, NULL, allow_data_loss ?
					   "This lets {cluster} follow that source.  If that is on an older timeline, the transactions that it lacks will be lost.  Continue?" :
					   "This lets {cluster} follow that source.  It will accept no writes.  Continue?");
	epoch = ctl_value(ctl_read(connection, "SELECT epoch FROM pg_stat_pgraft_ha WHERE phase <> 'following'", 0, NULL, CTL_OR_EXIT));
	primary = epoch != NULL ? connect_to_root(options, connection) : NULL;
	grants = primary != NULL && ctl_value(ctl_read(primary, LACKS_STATISTICS, 0, NULL, CTL_OR_EXIT)) != NULL;
	ctl_exit_unless(!grants || ctl_grant_statistics(primary));
	result = ctl_try_query(connection,
						   ctl_with_note(connection, allow_data_loss ? "SELECT pgraft_demote($1, true)" : "SELECT pgraft_demote($1)"),
						   1, &options->source, CTL_USER_TIMEOUT);

	/*
	 * the primary terminates its sessions, possibly before this one has
	 * answered
	 */
	if (PQresultStatus(result) != PGRES_TUPLES_OK && (epoch == NULL || PQstatus(connection) == CONNECTION_OK))
	{
		int			code = ctl_report(connection, result);

		if (grants && code != CTL_UNKNOWN)
			PQclear(ctl_query(primary, "REVOKE pg_read_all_stats FROM \"pgraft_replication\"", 0, NULL, NULL));
		return code;
	}
	if (ctl_value_or_empty(result)[0] == 'f')
	{
		printf("The cluster follows these hosts now.\n");
		return CTL_OK;
	}
	phase = await_value(connection, "the primary to stop writes",
						"SELECT phase FROM pg_stat_pgraft_ha WHERE phase <> 'draining' AND loaded",
						CTL_COMMAND_SECONDS);
	if (phase == NULL || strcmp(phase, "following") != 0)
	{
		pg_log_error("the cluster was not demoted");
		pg_log_error_hint("The server log of the primary says why its switchover was aborted.");
		return phase == NULL ? CTL_UNKNOWN : CTL_FAILED;
	}
	return await_source(options, connection, epoch != NULL ? epoch : "0");
}

/* Returns a session on the primary, or on the relay of a standby cluster.  Exits if there is none. */
static PGconn *
connect_to_root(const CtlOptions *options, PGconn *connection)
{
	CtlSource	root;

	ctl_exit_unless(ctl_find_primary(ctl_endpoint_of(connection), ctl_login_of(connection),
									 options->timeout_seconds, 0, NULL, &root));
	connection = ctl_connect_to_extension(psprintf("%s %s", root.login, root.address));
	ctl_forget_source(&root);
	ctl_exit_unless(connection != NULL);
	ctl_close_at_exit(connection);
	return connection;
}

/*
 * Waits until each host that answers has all WAL of the epoch, and names the hosts that may be promoted.
 * Returns the exit code.  A host that was promoted too early begins another epoch.
 */
static int
await_source(const CtlOptions *options, PGconn *connection, const char *epoch)
{
	char	   *hosts = psprintf("FROM (SELECT s.host || ':' || s.port AS name, h.epoch = y.epoch AND s.timeline = y.timeline AND"
								 " s.lsn >= h.recorded_lsn AS has_all FROM pgraft_history y, pg_stat_pgraft_source s, pg_stat_pgraft_ha h"
								 " WHERE y.epoch = %s) hosts", epoch);
	char	   *outcome = await_value(connection, "the source to receive all WAL",
									  psprintf("SELECT 'These hosts of the source have all of its WAL, and can be promoted: ' ||"
											   " string_agg(name, ', ') FILTER (WHERE has_all) || coalesce(E'\\nDo not promote these, which do not answer: ' ||"
											   " string_agg(name, ', ') FILTER (WHERE has_all IS NULL), '') %s HAVING bool_and(has_all)", hosts),
									  options->timeout_seconds);

	if (outcome != NULL)
	{
		printf("The cluster is a standby cluster.\n%s\n", outcome);
		return CTL_OK;
	}
	pg_log_error("the cluster is a standby cluster, but these hosts of the source may lack some of its WAL: %s",
				 ctl_value_or_empty(ctl_try_query(connection, psprintf("SELECT string_agg(name, ', ') %s WHERE has_all IS NOT TRUE", hosts),
												  0, NULL, CTL_LONG_SECONDS)));
	pg_log_error_hint("Do not promote a host before it has caught up.  \"%s\" lets this cluster write again.",
					  ctl_command(options, "promote"));
	return CTL_FAILED;
}

/* Repeats a query, also in new sessions, until it has a value.  Returns NULL after so many seconds. */
static char *
await_value(PGconn *connection, const char *what, const char *sql, int seconds)
{
	CtlWait		wait = ctl_begin_wait(what, CTL_SECONDS(seconds), CTL_TIGHT_POLL_MS);
	char	   *value;

	while ((value = ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_LONG_SECONDS))) == NULL &&
		   ctl_keep_waiting(&wait))
	{
		if (PQstatus(connection) != CONNECTION_OK || ctl_is_silent(connection))
			ctl_reset(connection);
	}
	return value;
}
