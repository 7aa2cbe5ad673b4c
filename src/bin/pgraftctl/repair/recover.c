/*-------------------------------------------------------------------------
 *
 * recover.c
 *	  pgraftctl recover: makes a new cluster from one member when a majority is lost permanently.
 *
 * The server makes the cluster itself (src/worker/recover.c), and refuses to while it
 * has a majority.  It cannot tell a dead machine from one that it cannot reach, so the
 * operator must confirm.  If the other members still work, there are two clusters
 * afterwards.
 *
 * In HA mode the primary of the old cluster is gone, and this member becomes the new
 * primary with its own data.  Members that join later copy this data.
 *
 * The same makes a cluster of a member that was restored to a point in time.  That member
 * must have reached its target first, because it has no end of its WAL to report before.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/recover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cluster/note.h"
#include "cluster/release.h"
#include "repair/repair.h"
#include "server/gate.h"

#define NOTICE_LOSS_MS 10000	/* connections to a machine without power have
								 * ended by then */

static int	run_recover(CtlOptions *options);
static bool await_demotion(PGconn *connection, const CtlOptions *options);
static void make_cluster(PGconn *connection, const CtlOptions *options);
static void become_primary(PGconn *connection, const CtlOptions *options, const char *began_at);
static bool report_dead_recovery(const char *data_directory);

const CtlCommand ctl_cmd_recover = {
	.name = "recover",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "create a new cluster from the last remaining member",
	.details = "Creates a new cluster from the server in `DIR` when a majority is permanently lost, or "
	"after the server was restored to a point in time.  First stop the other members.  In HA "
	"mode this server becomes the primary.  Data that it lacks is lost.  If the other members"
	" still work, there are two clusters afterwards: a split brain.  Before it asks for "
	"confirmation, the command shows how much data each reachable member has.",
	.example = "recover -D /srv/pg/data",
	.see = "[disaster recovery](../operate/disaster-recovery.md)",
	.options = {CTL_OPTS_SERVER, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes},
	.server = CTL_FINDS_SERVER,
	.run = run_recover
};

/* Starts the server if necessary, and creates a new cluster from it.  Returns the exit code. */
static int
run_recover(CtlOptions *options)
{
	PGconn	   *connection;
	CtlLocalMember member;
	bool		restores = ctl_is_restoring(options->data_directory);

	ctl_exit_unless(ctl_admit_command(options->data_directory, PGRAFT_FOR_RECOVER, &member));
	ctl_exit_unless(ctl_start_member(member.directory, PGRAFT_FOR_RECOVER, NULL, options->timeout_seconds));
	connection = ctl_wait_for_own(options);
	ctl_exit_unless(connection != NULL);
	ctl_close_at_exit(connection);
	ctl_exit_unless(ctl_check_library(connection, NULL) && ctl_has_reached_target(connection, options) &&
					(!restores || await_demotion(connection, options)));
	ctl_recover(connection, options);

	/* in mode consensus a standby still stops at its target */
	if (!ctl_exists(options->data_directory, "standby.signal"))
		ctl_forget_target(options->data_directory);
	printf("Done.  To add members, run \"pgraftctl join\" with empty directories.\n");
	return ctl_resume_supervision(options->data_directory, options->timeout_seconds, CTL_OK);
}

/*
 * Waits until a server whose restore has ended is a standby, and connects again.  Only a cluster in HA mode
 * demotes it.  Returns false after an error message.
 */
static bool
await_demotion(PGconn *connection, const CtlOptions *options)
{
	static const char *const is_settled =
		"SELECT WHERE pg_is_in_recovery() OR (pgraft_get_worker_state() <> 'starting'"
		" AND NOT EXISTS (SELECT FROM pg_stat_pgraft_ha WHERE phase <> 'none'))";
	CtlWait		wait = ctl_begin_wait("the restored server to become a standby",
									  CTL_SECONDS(options->timeout_seconds), CTL_SLOW_POLL_MS);

	do
	{
		if (PQstatus(connection) != CONNECTION_OK)
			ctl_reset(connection);
		if (PQntuples(ctl_try_query(connection, is_settled, 0, NULL, CTL_ANSWER_SECONDS)) > 0)
			return true;
	} while (ctl_keep_waiting(&wait));
	if (ctl_end_requested)
		return false;
	pg_log_error("the server in \"%s\" has ended its recovery, but did not become a standby in time", options->data_directory);
	pg_log_error_hint("See the server log \"%s\", and retry the command.", ctl_server_log(options->data_directory));
	return false;
}

PGconn *
ctl_wait_for_own(const CtlOptions *options)
{
	CtlWait		wait = ctl_begin_wait("the server to accept connections",
									  CTL_SECONDS(options->timeout_seconds), CTL_SLOW_POLL_MS);
	PGconn	   *connection = ctl_connect_to_own(options->data_directory);

	while (PQstatus(connection) != CONNECTION_OK && ctl_keep_waiting(&wait))
	{
		PQfinish(connection);
		if (report_dead_recovery(options->data_directory))
			return NULL;
		connection = ctl_connect_to_own(options->data_directory);
	}
	if (PQstatus(connection) == CONNECTION_OK)
		return connection;
	if (!ctl_end_requested)
	{
		pg_log_error("could not connect to the server in \"%s\": %s", options->data_directory,
					 connection != NULL ? ctl_reason(connection) : "it does not accept connections");
		pg_log_error_hint("See the server log \"%s\".", ctl_server_log(options->data_directory));
	}
	PQfinish(connection);
	return NULL;
}

/* By default PostgreSQL pauses at the target, so that somebody can inspect the data. */
bool
ctl_has_reached_target(PGconn *connection, const CtlOptions *options)
{
	const char *follows = ctl_paths(options->data_directory)->standby_signal;
	CtlWait		wait = ctl_begin_wait("recovery to reach its target",
									  CTL_SECONDS(options->timeout_seconds), CTL_SLOW_POLL_MS);
	bool		paused = false;

	while (ctl_is_restoring(options->data_directory) && access(follows, F_OK) != 0)
	{
		char	   *state = ctl_value(ctl_try_query(connection, "SELECT CASE WHEN pg_catalog.pg_is_in_recovery()"
													" THEN pg_catalog.pg_get_wal_replay_pause_state() END", 0, NULL, CTL_ANSWER_SECONDS));

		paused = state != NULL && strcmp(state, "paused") == 0;
		if (report_dead_recovery(options->data_directory))
			return false;
		if (paused || !ctl_keep_waiting(&wait))
		{
			if (ctl_end_requested)
				return false;
			pg_log_error("the server in \"%s\" %s", options->data_directory,
						 paused ? "pauses at its recovery target" : "has not reached its recovery target yet");
			pg_log_error_hint(paused ? "If the data is what you want, run \"SELECT pg_wal_replay_resume()\" on this server, and retry the command." :
							  "Retry the command later.");
			return false;
		}
	}
	return true;
}

/* Prints an error if the recovery has died.  Returns whether it has. */
static bool
report_dead_recovery(const char *data_directory)
{
	if (!ctl_recovery_has_died(data_directory))
		return false;
	pg_log_error("the server in \"%s\" has stopped before its recovery target", data_directory);
	ctl_explain_failed_start(data_directory);
	return true;
}

bool
ctl_recovery_has_died(const char *data_directory)
{
	return !ctl_server_is_running(data_directory) && ctl_is_restoring(data_directory);
}

/*
 * A member counts on the others for a while after their end, and has no leader during each election.  Only
 * a linearizable read proves that a majority exists.
 */
bool
ctl_has_lost_majority(PGconn *connection, const char *target)
{
	static const char *const question =
		"SELECT pgraft_get_leader() IS NULL AND may_fail < 0 FROM pgraft_resilience()"
		" WHERE $1::int = current_setting('pgraft.node_id')::int";
	CtlWait		wait = ctl_begin_wait("the server to find or lose its majority",
									  NOTICE_LOSS_MS, CTL_SLOW_POLL_MS);

	while (ctl_value(ctl_try_query(connection, "SELECT pgraft_kv_exists('any')", 0, NULL, CTL_COMMAND_SECONDS)) == NULL)
	{
		PGresult   *lost = ctl_read(connection, question, 1, &target, NULL);
		bool		is_target = PQntuples(lost) == 1;
		bool		is_lost = is_target && PQgetvalue(lost, 0, 0)[0] == 't';

		PQclear(lost);
		if (is_lost || !is_target || !ctl_keep_waiting(&wait))
			return is_lost;
	}
	return false;
}

void
ctl_recover(PGconn *connection, const CtlOptions *options)
{
	char	   *lost;
	char	   *began_at;
	uint32		later_timeline;

	ctl_await_worker(connection, options->timeout_seconds);
	lost = ctl_value(ctl_query(connection,
							   "SELECT string_agg(format('%s (%s:%s)', node_id, address, port), ', ' ORDER BY node_id)"
							   " FROM pgraft_get_nodes() WHERE node_id <> current_setting('pgraft.node_id')::int",
							   0, NULL, CTL_OR_EXIT));
	began_at = ctl_query_connected(connection, "SELECT extract(epoch FROM now())");
	ctl_compare_positions(connection, NULL, PGRAFT_EPOCH_FORCED);
	later_timeline = ctl_warn_of_later_timeline(connection, options->data_directory);
	pg_log_warning("this member will continue alone, as a new cluster with its own data");
	pg_log_warning_detail("Members left out: %s.  Commits and keys that only they have will be lost.  They can return only by \"pgraftctl join\".  If they still work, there will be two clusters.  A promotion empties unlogged tables.",
						  lost != NULL ? lost : "all others");
	ctl_confirm_change(options, connection, NULL, "This keeps only {self} of {cluster}.  Are the other members permanently lost, and switched off?");
	make_cluster(connection, options);
	become_primary(connection, options, began_at);
	ctl_warn_of_archive(connection, later_timeline);
}

/*
 * A primary that has lost the others ends all sessions, ours as well, and it may have
 * done what we requested.
 */
static void
make_cluster(PGconn *connection, const CtlOptions *options)
{
	static const char *const recover =
		"SELECT pgraft_is_leader() AND (SELECT count(*) FROM pgraft_get_nodes()) = 1 OR pgraft_recover()";
	CtlWait		wait = ctl_begin_wait("the server to accept connections",
									  CTL_SECONDS(options->timeout_seconds), CTL_SLOW_POLL_MS);
	const char *sql = ctl_with_note(connection, recover);
	PGresult   *result = ctl_try_query(connection, sql, 0, NULL, CTL_COMMAND_SECONDS);

	while (PQstatus(connection) != CONNECTION_OK && ctl_keep_waiting(&wait))
	{
		PQclear(result);
		ctl_reset(connection);
		result = ctl_try_query(connection, sql, 0, NULL, CTL_COMMAND_SECONDS);
	}
	if (PQresultStatus(result) != PGRES_TUPLES_OK)
		exit(ctl_report(connection, result));
	PQclear(result);
}

/*
 * Makes the server the primary, except without HA mode or in a standby cluster.  Sessions may end meanwhile.
 * A standby needs a forced failover.  A running primary is the primary again by itself, but:
 *
 *	a failover was forced since began_at	wait: a primary that archives forces one itself
 *	strict mode, lost members in sync set	force: nothing else takes them out
 *	lost members in sync set				wait: a restart would need their reports
 *
 * The query reads the column "cause" through JSON, because old SQL objects lack it (cluster/old_objects.c).
 */
static void
become_primary(PGconn *connection, const CtlOptions *options, const char *began_at)
{
	static const char *const state =
		"SELECT CASE WHEN current_setting('pgraft.mode') <> 'ha' OR (pgraft_is_primary() AND"
		" sync_standbys = 0 AND next_sync_standbys IS NULL) THEN 'done'"
		" WHEN pgraft_is_primary() AND current_setting('pgraft.synchronous_mode') = 'strict' THEN 'force'"
		" WHEN phase = 'following' THEN 'follows'"
		" WHEN primary_id = node_id OR epoch IN (SELECT epoch FROM pgraft_history y"
		" WHERE row_to_json(y) ->> 'cause' = 'operator' AND extract(epoch FROM began_at) >= $1::numeric) THEN 'wait'"
		" ELSE 'force' END FROM pg_stat_pgraft_ha";
	static const char *const force =
		"SELECT pgraft_failover(current_setting('pgraft.node_id')::int, true)";
	CtlWait		wait = ctl_begin_wait("this server to become the primary",
									  CTL_SECONDS(options->timeout_seconds), CTL_SLOW_POLL_MS);
	char	   *reason = "it does not answer";

	if (ctl_await_archive(connection))	/* of an interrupted command */
		ctl_renew_wait(&wait);
	do
	{
		PGresult   *result;
		const char *answer = "wait";

		if (PQstatus(connection) != CONNECTION_OK)
			ctl_reset(connection);
		result = ctl_try_query(connection, state, 1, &began_at, CTL_ANSWER_SECONDS);
		if (PQresultStatus(result) == PGRES_TUPLES_OK)
			answer = PQntuples(result) == 0 ? "done" : PQgetvalue(result, 0, 0);
		if (strcmp(answer, "follows") == 0)
			printf("This is still a standby cluster.  \"%s\" lets it accept writes.\n",
				   ctl_command(options, "promote"));
		if (strcmp(answer, "done") == 0 || strcmp(answer, "follows") == 0)
			return;
		if (strcmp(answer, "force") == 0)
		{
			PQclear(result);
			result = ctl_try_query(connection, ctl_with_note(connection, force), 0, NULL,
								   CTL_COMMAND_SECONDS);
		}
		if (PQresultStatus(result) != PGRES_TUPLES_OK)
			reason = pg_strdup(ctl_reason(connection));
		PQclear(result);
		if (ctl_await_archive(connection))
			ctl_renew_wait(&wait);
	} while (ctl_keep_waiting(&wait));
	pg_log_error("the new cluster was created, but this server did not become its primary in time: %s", reason);
	pg_log_error_hint("See \"%s\", and retry the command.",
					  options->data_directory != NULL ? ctl_own_command(options->data_directory, "status") : ctl_command(options, "status"));
	exit(CTL_FAILED);
}
