/*-------------------------------------------------------------------------
 *
 * restart.c
 *	  pgraftctl restart and reinit: restart the server of any member, or copy its data again, from
 *	  anywhere.  The request of "maintenance" takes the same way.
 *
 * The member that we are connected to passes the request on, and answers how far that is.
 * It may be the one that restarts: then the questions continue in a new session.
 *
 * A rolling restart takes the standbys first.  Each member must work again, and count for
 * commits as before, before the next one is stopped.  The primary comes last, after a
 * switchover.  The primary is looked up again each time.  A standby cluster has only standbys.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/control/restart.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/member_formats.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "cluster/note.h"
#include "control/control.h"
#include "repair/repair.h"
#include "server/server.h"

/* A restarted member withdraws this report a moment after it works. */
#define REPORTS_RESTART \
	"coalesce(m.node_id::text = ANY (string_to_array(current_setting('pgraft.pending_restarts'), ',')), false)"

/* A member in maintenance may stay out of the sync set, so a restart does not wait for its return there. */
#define IS_IN_MAINTENANCE \
	"coalesce(nullif(current_setting('pgraft.member_tags'), '')::json ->> m.node_id::text ~ '(^|,)maintenance', false)"

/* In place of an id: the task of a member that cannot be asked, because it has stopped for that task. */
#define CURRENT_TASK "0"

/* $1 is the member, and $2 the kind of task. */
#define HAS_STOPPED_FOR_TASK \
	"SELECT " CURRENT_TASK " WHERE $1::text = ANY (string_to_array(CASE $2::text WHEN 'restart' THEN " \
	CTL_STATE_NUMBERS("restart") " ELSE " CTL_STATE_NUMBERS("reinit") " END, ','))"

/* A member of a rolling restart. */
typedef struct Member
{
	char	   *id;
	char	   *synchronous;	/* commits counted it at the beginning: "t" */
	bool		done;
	bool		is_restarted;
} Member;

typedef enum Request
{
	REQUEST_RESTART,
	REQUEST_REINIT,
	REQUEST_MAINTENANCE_ON,
	REQUEST_MAINTENANCE_OFF
} Request;

static int	run_restart(CtlOptions *options);
static int	run_reinit(CtlOptions *options);
static bool is_local_member(const CtlOptions *options);
static char *restart_member(const CtlOptions *options);
static void give_task(PGconn *connection, const CtlOptions *options, Request request, const char *id,
					  const char *synchronous);
static char *read_last_task(PGconn *connection, Request request, const char *id);
static char *find_lost_task(PGconn *connection, Request request, const char *id, const char *earlier,
							CtlWait *wait);
static const char *kind_name(Request request);
static char *find_running_task(PGconn *connection, Request request, const char *id);
static bool wait_for_other_restarts(PGconn *connection, const char *id, CtlWait *wait);
static void wait_for_member(PGconn *connection, const CtlOptions *options, const char *id,
							const char *task, const char *synchronous);
static bool was_removed(PGconn *connection, const char *id);
static char *query_progress(PGconn *connection, const char *id);
static int	report_timeout(PGconn *connection, const CtlOptions *options, const char *id, const char *task,
						   const char *progress);
static void restart_members(PGconn *connection, const CtlOptions *options, Member *members, int n,
							bool only_pending);
static bool has_pending_restart(PGconn *connection, const char *id);
static char *wait_for_primary(PGconn *connection, const CtlOptions *options);
static void switch_over(PGconn *connection, const CtlOptions *options, Member *members, int n);
static Member *choose_next(Member *members, int n, const char *primary);
static char *read_text(PGconn *connection, const char *sql, const char *parameter);

static bool rolling = false;
static bool pending_only = false;

static const CtlOption force_option = {
	.name = "force",
	.text = "restart the member even if it is the primary",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, force)
};

static const CtlOption rolling_option = {
	.name = "rolling",
	.text = "restart all members, one at a time",
	.kind = CTL_VALUE_FLAG, .variable = &rolling
};

static const CtlOption pending_option = {
	.name = "pending",
	.text = "with `--rolling`: only members with a pending restart",
	.kind = CTL_VALUE_FLAG, .variable = &pending_only
};

const CtlCommand ctl_cmd_restart = {
	.name = "restart",
	.group = CTL_GROUP_REMOTE,
	.arguments = "[CLUSTER] [ID]",
	.summary = "restart the server of a member, or all with `--rolling`",
	.details = "Restarts the PostgreSQL server of a member from any machine, and waits until it is available "
	"again.  With `--rolling` and without `ID`, it restarts all members: one standby "
	"at a time, and the primary after a switchover.  The timeout applies to each "
	"member.\n"
	"`ID` is the number or the name of a member.  "
	"Before it, `CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "restart -h db1 --rolling --pending",
	.see = "[restart members](../operate/maintenance.md#restart-members)",
	.options = {
		CTL_OPTS_CONNECTION, &force_option, &rolling_option, &pending_option, &ctl_opt_reason,
		&ctl_opt_timeout, &ctl_opt_yes
	},
	.run = run_restart
};

const CtlCommand ctl_cmd_reinit = {
	.name = "reinit",
	.group = CTL_GROUP_REMOTE,
	.arguments = "[CLUSTER] ID",
	.summary = "replace the data of a standby with a new copy",
	.details = "Replaces the data of a standby with a new copy of the primary's data, from any machine, "
	"and waits until the standby streams.  Use this if a standby is broken.  The command shows "
	"the progress of the copy, and so does `status`.  The copy continues after the timeout.\n"
	"A member whose supervisor has `--with` restores a backup instead.  `--with`, `--delta` and `--max-rate` "
	"choose another method for this one time.  They work only on the member's machine, with `-D` or "
	"`--cluster`.  `--max-rate` alone, or `--with ''`, copies the primary.\n"
	"`ID` is the number or the name of a member.  "
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "reinit -h db1 db3 --timeout 30min",
	.see = "[re-clone a standby](../operate/maintenance.md#re-clone-a-standby)",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_REPAIR, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes},
	.run = run_reinit
};

/* $1 is the member, and $2 is the option --force. */
static const char *const task_queries[] = {
	[REQUEST_RESTART] = "SELECT pgraft_restart_node($1::int, $2::boolean)",
	[REQUEST_REINIT] = "SELECT pgraft_reinit_node($1::int) WHERE $2::boolean IS NOT NULL",
	[REQUEST_MAINTENANCE_ON] = "SELECT pgraft_maintain_node($1::int, true) WHERE $2::boolean IS NOT NULL",
	[REQUEST_MAINTENANCE_OFF] = "SELECT pgraft_maintain_node($1::int, false) WHERE $2::boolean IS NOT NULL"
};

static int
run_restart(CtlOptions *options)
{
	if (pending_only && !rolling)
		return ctl_wrong_usage("option --pending needs --rolling");
	if (rolling && (options->force || options->n_arguments > 0))
		return ctl_wrong_usage("option --rolling cannot be used together with --force or a member");
	if (!rolling && options->n_arguments == 0)
		return ctl_wrong_usage("wrong number of arguments: \"pgraftctl restart ID\", or --rolling for all members");
	if (rolling)
		ctl_name_command("restart --rolling");
	ctl_await_local_member(options);
	ctl_connect_and_warn_of_slots(options, rolling ? CTL_RISK_SWITCHOVER : CTL_RISK_STOP,
								  options->arguments[0]);
	ctl_confirm_change(options, NULL, options->arguments[0],
					   rolling ? "This restarts all members of {cluster}, one at a time, and switches over.  Continue?" :
					   "This terminates all sessions on {member} of {cluster}, and restarts it.  Continue?");
	if (rolling)
		ctl_restart_all(options, pending_only);
	else
		printf("Done: member %s was restarted.\n", restart_member(options));
	return CTL_OK;
}

static int
run_reinit(CtlOptions *options)
{
	bool		has_method = options->with != NULL || options->max_rate != NULL;
	PGconn	   *connection;
	const char *running;
	const char *id;

	if (!ctl_check_repair_options(options))
		return CTL_USAGE;
	ctl_await_local_member(options);
	if (has_method && !is_local_member(options))
	{
		pg_log_error("options --with and --max-rate work only on the machine of that member, with its -D or --cluster");
		pg_log_error_hint("Without them, the member uses the options of its \"pgraftctl run\".");
		return CTL_USAGE;
	}
	if (has_method && !ctl_check_not_root())
		return CTL_USAGE;
	ctl_connect_and_warn_of_slots(options, CTL_RISK_CLONE, options->arguments[0]);
	ctl_confirm_change(options, NULL, options->arguments[0],
					   "This replaces all data of {member} of {cluster} with a copy of the primary's.  Continue?");
	connection = ctl_connect_to_cluster(options);
	id = ctl_find_member(connection, options->arguments[0]);
	running = has_method ? find_running_task(connection, REQUEST_REINIT, id) : NULL;
	if (running != NULL)
	{
		pg_log_warning("the running reinit keeps the options with which it has begun");
		wait_for_member(connection, options, id, running, "f");
	}
	else
	{
		ctl_exit_unless(!has_method || ctl_leave_task_options(options));
		give_task(connection, options, REQUEST_REINIT, id, "f");
	}
	if (options->with != NULL && !ctl_remove_backup_marker(options->data_directory))
	{
		pg_log_warning("the backup could not be used, so member %s has cloned the primary instead", id);
		pg_log_warning_hint("See the output of its \"pgraftctl run\", or without one \"%s\".",
							pgraft_member_file_path(ctl_consensus_directory(options->data_directory),
													PGRAFT_FILE_TASK_LOG));
	}
	printf("Done: member %s has a new copy of the primary's data, and streams from the primary.\n", id);
	return CTL_OK;
}

/* Returns whether the first argument is the number or the name of the member in -D. */
static bool
is_local_member(const CtlOptions *options)
{
	const char *id = options->connects_locally ? ctl_read_member_id(options->data_directory) : NULL;

	return id != NULL &&
		strcmp(id, ctl_find_member(ctl_connect_to_cluster(options), options->arguments[0])) == 0;
}

void
ctl_set_maintenance(PGconn *connection, const CtlOptions *options, const char *id, bool begins)
{
	give_task(connection, options, begins ? REQUEST_MAINTENANCE_ON : REQUEST_MAINTENANCE_OFF, id, NULL);
}

/* Restarts the member in the first argument, and waits for the result.  Returns its number. */
static char *
restart_member(const CtlOptions *options)
{
	PGconn	   *connection = ctl_connect_to_cluster(options);
	char	   *id = ctl_find_member(connection, options->arguments[0]);

	give_task(connection, options, REQUEST_RESTART, id, "f");
	return id;
}

/*
 * Waits until the member works again, and with synchronous = "t" until commits count it.  NULL means
 * that the task stops nothing, and only has to be done or followed by another.
 */
static void
give_task(PGconn *connection, const CtlOptions *options, Request request, const char *id,
		  const char *synchronous)
{
	const char *parameters[2] = {id, options->force ? "t" : "f"};
	CtlWait		wait = ctl_begin_wait("the restart of another member", CTL_SECONDS(options->timeout_seconds),
									  CTL_FAST_POLL_MS);
	bool		stops = synchronous != NULL;
	char	   *task = NULL;

	while (!stops || (task = find_running_task(connection, request, id)) == NULL)
	{
		char	   *earlier = stops ? read_last_task(connection, request, id) : NULL;
		bool		is_sent = PQstatus(connection) == CONNECTION_OK;
		PGresult   *result =
			ctl_try_query(connection, ctl_with_note(connection, task_queries[request]), 2, parameters,
						  CTL_USER_TIMEOUT);

		if (PQresultStatus(result) == PGRES_TUPLES_OK)
		{
			task = ctl_value(result);
			break;
		}
		if (stops && PQstatus(connection) == CONNECTION_BAD && (earlier != NULL || !is_sent))
		{
			task = find_lost_task(connection, request, id, earlier, &wait);
			if (task != NULL)
				break;
		}
		else if (!stops || !ctl_has_state(result, "55000") || !wait_for_other_restarts(connection, id, &wait))
			exit(ctl_report(connection, result));
		PQclear(result);
	}
	if (task != NULL)
		wait_for_member(connection, options, id, task, synchronous);
}

/* Returns the id of the member's last task; "" if it has failed or is of another kind; NULL if unknown. */
static char *
read_last_task(PGconn *connection, Request request, const char *id)
{
	const char *parameters[2] = {id, kind_name(request)};

	return ctl_value(ctl_try_query(connection, "SELECT coalesce(max(task)::text, '') FROM pgraft_node_task($1::int)"
								   " WHERE kind = $2 AND state <> 'failed'", 2, parameters, CTL_USER_TIMEOUT));
}

/*
 * Reconnects after the session has ended during a request, as it does when another command restarts its
 * server.  Returns the task that the request has begun, or NULL if it can be repeated.  `earlier` is the
 * member's task before the request, or NULL if that was not sent.  Exits at the timeout.
 */
static char *
find_lost_task(PGconn *connection, Request request, const char *id, const char *earlier, CtlWait *wait)
{
	while (ctl_keep_waiting(wait))
	{
		char	   *task;

		if (PQstatus(connection) != CONNECTION_OK || ctl_is_silent(connection))
			ctl_reset(connection);
		task = read_last_task(connection, request, id);
		if (task != NULL && ctl_value(ctl_try_query(connection, "SELECT 1 FROM pg_stat_pgraft_ha WHERE loaded",
													0, NULL, CTL_ANSWER_SECONDS)) != NULL)
			return earlier != NULL && task[0] != '\0' && strcmp(task, earlier) != 0 ? task : NULL;
	}
	pg_log_error("the connection was lost while the %s of member %s was requested", kind_name(request), id);
	pg_log_error_detail("The outcome of the command is unknown.");
	pg_log_error_hint("Repeat the command through another member.");
	exit(CTL_UNKNOWN);
}

static const char *
kind_name(Request request)
{
	return pgraft_task_kind_name(request == REQUEST_RESTART ? PGRAFT_TASK_RESTART : PGRAFT_TASK_REINIT);
}

/* Returns the id of the same restart or reinit if an earlier command has begun it, and otherwise NULL. */
static char *
find_running_task(PGconn *connection, Request request, const char *id)
{
	const char *kind = kind_name(request);
	const char *parameters[2] = {id, kind};
	PGresult   *result = ctl_try_query(connection, "SELECT task FROM pgraft_node_task($1::int)"
									   " WHERE kind = $2 AND state IN ('asked', 'begun')", 2, parameters, CTL_USER_TIMEOUT);
	bool		is_away = ctl_has_state(result, "57P03");
	char	   *task = ctl_value(result);

	if (task == NULL && !rolling && ctl_awaited_task(id) != NULL)
		task = ctl_awaited_task(id);
	else if (is_away)
		task = ctl_value(ctl_try_query(connection, HAS_STOPPED_FOR_TASK, 2, parameters, CTL_USER_TIMEOUT));
	if (task != NULL)
		ctl_progress("The %s of member %s has already begun, waiting for it ...\n", kind, id);
	return task;
}

/* Waits while other members restart.  Returns true if there were any, and they are back in time. */
static bool
wait_for_other_restarts(PGconn *connection, const char *id, CtlWait *wait)
{
	bool		has_waited = false;

	for (;;)
	{
		char	   *restarts = ctl_value(ctl_try_query(connection, "SELECT coalesce(" CTL_STATE_NUMBERS("restart") " <> $1, false)",
													   1, &id, CTL_ANSWER_SECONDS));

		if (restarts != NULL ? restarts[0] == 'f' : !has_waited)
			return has_waited;
		if (!ctl_keep_waiting(wait))
			return false;
		if (restarts == NULL)
			ctl_reset(connection);
		has_waited = true;
	}
}

/* task: NULL = there is none, and the member should only work, unless it was removed. */
static void
wait_for_member(PGconn *connection, const CtlOptions *options, const char *id, const char *task,
				const char *synchronous)
{
	const char *parameters[3] = {id, task, synchronous};
	CtlWait		wait = ctl_begin_wait(NULL, CTL_SECONDS(options->timeout_seconds), CTL_FAST_POLL_MS);
	char	   *progress;

	do
	{
		PGresult   *result = ctl_try_query(connection,
										   "SELECT ($2::bigint IS NULL OR $2 IN (t.task, " CURRENT_TASK ") AND t.state = 'done'"
										   " OR $3::boolean IS NULL AND t.task > $2)"
										   " AND ($3::boolean IS NULL OR t.works AND (m.synchronous OR NOT $3::boolean OR " IS_IN_MAINTENANCE "))"
										   " AND ($2::bigint IS NOT NULL OR t.pending_restart OR NOT " REPORTS_RESTART "),"
										   " CASE WHEN $2 IN (t.task, " CURRENT_TASK ") AND t.state = 'failed' THEN coalesce(t.reason, 'see its server log') END"
										   " FROM pgraft_node_task($1::int) t, pgraft_ha_member_list() m WHERE m.node_id = $1::int",
										   3, parameters, CTL_ANSWER_SECONDS);
		bool		works = PQntuples(result) == 1 && PQgetvalue(result, 0, 0)[0] == 't';
		bool		is_gone = PQntuples(result) == 0 && was_removed(connection, id);
		char	   *reason = PQntuples(result) == 1 && !PQgetisnull(result, 0, 1) ?
			pg_strdup(PQgetvalue(result, 0, 1)) : NULL;

		/* waiting does not help with SQL objects that are too old */
		if (ctl_has_state(result, "42883"))
			exit(ctl_report(connection, result));
		PQclear(result);
		if (works || (is_gone && task == NULL))
			return;
		if (is_gone)
			pg_fatal("member %s has been removed from the cluster", id);
		if (reason != NULL)
			pg_fatal("member %s could not perform the task: %s", id, reason);
		if (PQstatus(connection) != CONNECTION_OK || ctl_is_silent(connection))
			ctl_reset(connection);
		progress = query_progress(connection, id);
		wait.what = progress != NULL ? psprintf("the copy for member %s (%s)", id, progress) :
			psprintf("member %s to be ready", id);
	} while (ctl_keep_waiting(&wait));
	exit(report_timeout(connection, options, id, task, progress));
}

/* Returns whether the member is known to be gone.  A server that has just started knows no members. */
static bool
was_removed(PGconn *connection, const char *id)
{
	return ctl_value(ctl_try_query(connection, "SELECT 1 FROM pg_stat_pgraft_ha WHERE CASE WHEN loaded THEN"
								   " NOT EXISTS (SELECT FROM pgraft_ha_member_list() WHERE node_id = $1::int) END",
								   1, &id, CTL_ANSWER_SECONDS)) != NULL;
}

/* Returns the progress of the copy that the primary sends to a member, or NULL if there is none. */
static char *
query_progress(PGconn *connection, const char *id)
{
	char	   *sql = psprintf("SELECT current_setting('pgraft.member_clones')::json ->> '%s'", id);
	char	   *progress = ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_ANSWER_SECONDS));

	pg_free(sql);
	return progress;
}

static int
report_timeout(PGconn *connection, const CtlOptions *options, const char *id, const char *task,
			   const char *progress)
{
	PGresult   *findings;

	if (task != NULL && progress != NULL)
	{
		pg_log_error("the copy for member %s did not finish within %d s", id, options->timeout_seconds);
		pg_log_error_detail("The copy continues: %s.", progress);
		pg_log_error_hint("\"%s\" shows its progress.", ctl_command(options, "status"));
		return CTL_UNKNOWN;
	}
	findings = ctl_read_findings(connection, PGRAFT_CODE_NO_CONNECTIONS, id);
	if (PQntuples(findings) > 0)
	{
		pg_log_error("member %s still accepts no connections after %d s", id, options->timeout_seconds);
		pg_log_error_detail("%s", PQgetvalue(findings, 0, 0));
		pg_log_error_hint("%s", PQgetvalue(findings, 0, 1));
		return task == NULL ? CTL_FAILED : CTL_UNKNOWN;
	}
	if (task == NULL)
	{
		pg_log_error("member %s is not ready, or does not keep up with the primary", id);
		pg_log_error_detail("No other member is restarted.");
		pg_log_error_hint("Repair that member first: see \"%s\".", ctl_command(options, "status"));
		return CTL_FAILED;
	}
	pg_log_error("member %s did not report within %d s that it is ready again", id, options->timeout_seconds);
	pg_log_error_detail("The outcome is unknown.  A task that has begun continues.");
	pg_log_error_hint("See %s, and use --timeout to wait longer.  If the server is down, \"pgraftctl start\" on its machine shows the cause.",
					  PQstatus(connection) == CONNECTION_OK ?
					  psprintf("\"%s\"", ctl_command(options, "status")) :
					  "\"pgraftctl status\" on another member");
	return CTL_UNKNOWN;
}

/* ----------------------------------------------------------------
 * Rolling restart
 * ----------------------------------------------------------------
 */

void
ctl_restart_all(const CtlOptions *options, bool only_pending)
{
	PGconn	   *connection = ctl_connect_to_cluster(options);
	PGresult   *rows = ctl_read_members(connection, "node_id, synchronous", CTL_OR_EXIT);
	Member	   *members = pg_malloc0(sizeof(Member) * PQntuples(rows));

	for (int i = 0; i < PQntuples(rows); i++)
	{
		members[i].id = PQgetvalue(rows, i, 0);
		members[i].synchronous = PQgetvalue(rows, i, 1);
	}
	restart_members(connection, options, members, PQntuples(rows), only_pending);
}

static void
restart_members(PGconn *connection, const CtlOptions *options, Member *members, int n, bool only_pending)
{
	for (;;)
	{
		char	   *primary;
		Member	   *next;
		int			i;

		for (i = 0; i < n; i++)
			wait_for_member(connection, options, members[i].id, NULL, members[i].synchronous);
		primary = wait_for_primary(connection, options);
		next = choose_next(members, n, primary);
		if (next == NULL)
			break;
		next->done = was_removed(connection, next->id);
		if (next->done)
			continue;

		/* it has answered once above, so it has processed any earlier reload */
		next->done = only_pending && !has_pending_restart(connection, next->id);
		if (next->done)
			printf("Member %s needs no restart.\n", next->id);
		else if (strcmp(next->id, primary) == 0)
			switch_over(connection, options, members, n);
		else
		{
			ctl_progress("Restarting member %s ...\n", next->id);
			give_task(connection, options, REQUEST_RESTART, next->id, next->synchronous);
			next->done = next->is_restarted = true;
		}
	}
	for (int i = 0; i < n; i++)
		if (members[i].is_restarted && !was_removed(connection, members[i].id) &&
			has_pending_restart(connection, members[i].id))
		{
			enum pg_log_level level = only_pending ? PG_LOG_ERROR : PG_LOG_WARNING;

			ctl_log(level, PG_LOG_PRIMARY, "member %s was restarted, but a setting is still not in effect there", members[i].id);
			ctl_log(level, PG_LOG_DETAIL, "A standby keeps the primary's \"max_prepared_transactions\", unless a lower value is shared and suffices.");
			ctl_log(level, PG_LOG_HINT, "\"pgraftctl status\" on that member names the setting, and the command that applies it.");
			ctl_exit_unless(!only_pending);
			return;
		}
	printf("Done: there are no more members to restart.\n");
}

static bool
has_pending_restart(PGconn *connection, const char *id)
{
	return read_text(connection, "SELECT pending_restart FROM pgraft_node_task($1::int)", id)[0] == 't';
}

/*
 * Returns the primary's number, or "0" in a standby cluster.  Waits for a failover that began after the last
 * poll, and exits at the timeout.
 */
static char *
wait_for_primary(PGconn *connection, const CtlOptions *options)
{
	CtlWait		wait = ctl_begin_wait("the cluster to have a primary",
									  CTL_SECONDS(options->timeout_seconds), CTL_FAST_POLL_MS);

	do
	{
		char	   *primary = read_text(connection, "SELECT coalesce(pgraft_get_primary(),"
										" (SELECT 0 FROM pg_stat_pgraft_ha WHERE phase = 'following')) WHERE $1::int IS NULL", NULL);

		if (primary[0] != '\0')
			return primary;
	} while (ctl_keep_waiting(&wait));
	pg_log_error("the cluster has no primary");
	pg_log_error_detail("No other member is restarted.");
	pg_log_error_hint("See \"%s\".", ctl_command(options, "status"));
	exit(CTL_FAILED);
}

/*
 * Whether commits count a member with a site or another tag depends on who is the primary.  So
 * such a member only has to work from here on.
 */
static void
switch_over(PGconn *connection, const CtlOptions *options, Member *members, int n)
{
	for (int i = 0; i < n; i++)
	{
		char	   *tags = read_text(connection, "SELECT max(tags) FROM pgraft_ha_members() WHERE node_id = $1::int", members[i].id);

		if (tags[0] != '\0')
			members[i].synchronous = "f";
	}
	ctl_progress("Switching over, so that the primary can be restarted ...\n");
	ctl_switch_over(connection, options, NULL, true);
}

/* A standby, or the primary if that is the last one; NULL = none. */
static Member *
choose_next(Member *members, int n, const char *primary)
{
	Member	   *last = NULL;

	for (int i = 0; i < n; i++)
	{
		if (members[i].done)
			continue;
		if (strcmp(members[i].id, primary) != 0)
			return &members[i];
		last = &members[i];
	}
	return last;
}

/* Returns the only value of a query, or "" for a null.  Exits if there is no row. */
static char *
read_text(PGconn *connection, const char *sql, const char *parameter)
{
	PGresult   *result = ctl_read(connection, sql, 1, &parameter, NULL);

	ctl_exit_unless(PQntuples(result) == 1);
	return ctl_value_or_empty(result);
}
