/*-------------------------------------------------------------------------
 *
 * history.c
 *	  pgraftctl history: lists the changes of primary and those by people, or explains one failover.
 *
 * Programs read the list as one row for each epoch.  So only the table has rows for the changes by people.
 * JSON and YAML add flat keys for the request that began an epoch, and CSV and TSV add nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/status/history.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/version.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "cluster/release.h"
#include "status/status.h"

#define UNDEFINED_FUNCTION "42883"
#define INSUFFICIENT_PRIVILEGE "42501"

/* A member that was removed has no name any more. */
#define NAME_OF(id) "(SELECT m.name FROM pg_stat_pgraft_members m WHERE m.node_id = " id ")"
#define MEMBER(id) "coalesce(" NAME_OF(id) ", 'member ' || " id ")"

#define EPOCH_COLUMNS "h.*, " NAME_OF("h.new_primary") " AS new_primary_name"
#define LOSS_CODE "(SELECT s.code FROM steps s WHERE s.epoch = h.epoch AND s.event = 'loss')"

/* A change by a person as text.  The claims are the client's own words. */
#define CHANGE_TEXT \
	"concat_ws(E'\\n', concat_ws(' ', replace(c.action, '_', ' ')," \
	" CASE WHEN c.action ~ '(switchover|failover|leadership)$' THEN 'to '" \
	" WHEN c.action = 'take_over' THEN 'with ' ELSE '' END" \
	" || coalesce(c.node_name, " NAME_OF("c.node_id") ", c.node_id::text)," \
	" '(' || c.details || ')', 'by ' || c.role_name," \
	" CASE WHEN c.client_addr = 'local' THEN 'on ' || coalesce(c.via_node_name, 'member ' || c.via_node_id)" \
	" ELSE 'from ' || c.client_addr END, CASE WHEN c.interface = 'http' THEN 'over HTTP' END)," \
	" '  reason: ' || c.reason," \
	" '  client says: ' || nullif(concat_ws(', ', c.claimed_command, c.claimed_user), ''))"

static bool check_epoch(CtlOptions *options, const char *value);
static int	run_history(CtlOptions *options);
static bool has_explanations(PGconn *connection, bool *is_denied);
static int	explain(PGconn *connection, const CtlOptions *options, const char *sources);

static const char *epoch_option = NULL;
static int64 wanted_epoch = 0;	/* 0 = the last one */
static bool only_actions = false;

/* Each query below follows one of these two, which define the tables "steps" and "changes". */
static const char *const new_sources =
"WITH steps AS (SELECT * FROM pgraft_history_steps), changes AS (SELECT * FROM pgraft_changes) ";

/* Release 1.6 has neither view. */
static const char *const old_sources =
"WITH steps AS (SELECT h.epoch AS last_epoch, s.step, h.epoch, s.event, s.happened_at, NULL::text AS clock,"
" s.node_id, " MEMBER("s.node_id") " AS name, s.code, s.lsn, s.duration, NULL::bigint AS timeout, s.detail"
" FROM pgraft_history h, LATERAL (VALUES"
" (1, 'evidence', h.began_at, NULL, h.cause, NULL, NULL, h.reason || ' (the evidence is unknown)'),"
" (2, 'resumed', h.ended_at, h.new_primary, NULL, h.fork_lsn, h.duration, 'writes resumed on ' || "
MEMBER("h.new_primary") " || '; the outage lasted ' || coalesce(round(h.duration) || ' ms', 'an unknown time')),"
" (3, 'loss', NULL, NULL, CASE WHEN h.lost_commits IS NOT NULL THEN 'counted'"
" WHEN h.loss_accepted THEN 'possible' ELSE 'unknown' END, NULL, NULL, coalesce('lost commits: ' || h.lost_commits,"
" CASE WHEN h.loss_accepted THEN 'commits may be lost' ELSE 'no loss was accepted; the proof is unknown' END))"
") s (step, event, happened_at, node_id, code, lsn, duration, detail)"
" WHERE s.step = 1 OR (h.promoted AND h.new_primary IS NOT NULL AND h.old_primary IS NOT NULL)"
" OR (s.step = 3 AND h.promoted AND h.loss_accepted)),"
" changes AS (SELECT * FROM pg_catalog.json_to_recordset('[]') c (number bigint, changed_at timestamptz,"
" epoch bigint, began_epoch bigint, action text, node_id integer, node_name text, details text, role_name text,"
" interface text, client_addr text, via_node_id integer, via_node_name text, claimed_user text,"
" claimed_command text, reason text)) ";

static const char *const lines_query = "SELECT " EPOCH_COLUMNS " FROM pgraft_history h";

static const char *const objects_query =
"SELECT " EPOCH_COLUMNS ", " LOSS_CODE " AS loss, c.role_name AS requested_by, c.client_addr AS requested_from,"
" c.claimed_command AS request_command, c.reason AS request_reason FROM pgraft_history h LEFT JOIN LATERAL"
" (SELECT * FROM changes WHERE began_epoch = h.epoch ORDER BY number DESC LIMIT 1) c ON true ORDER BY h.epoch";

static const char *const table_query =
"SELECT epoch, date_trunc('second', began_at) AS began_at, change,"
" old_primary, new_primary, duration, timeline, fork_lsn, loss, cause"
" FROM (SELECT h.epoch AS after, 0 AS number, h.epoch, h.began_at, h.reason AS change,"
" " MEMBER("h.old_primary") " AS old_primary, " MEMBER("h.new_primary") " AS new_primary,"
" CASE WHEN h.promoted THEN round(h.duration) || ' ms' WHEN h.ended_at IS NULL THEN 'in progress'"
" ELSE 'failed' END AS duration, h.timeline, h.fork_lsn,"
" CASE " LOSS_CODE " WHEN 'counted' THEN format('%s commits, %s bytes', h.lost_commits, h.possible_loss)"
" WHEN 'possible' THEN coalesce('at least ' || nullif(h.possible_loss, 0) || ' bytes', 'unknown amount')"
" WHEN 'none' THEN 'no commit lost' WHEN 'unknown' THEN 'proof unknown' WHEN 'not_proven' THEN 'not proven'"
" WHEN 'refuted' THEN 'proof refuted' END AS loss, h.cause"
" FROM pgraft_history h UNION ALL SELECT c.epoch, c.number, NULL, c.changed_at, " CHANGE_TEXT ","
" NULL, NULL, NULL, NULL, NULL, NULL, NULL FROM changes c) r ORDER BY after NULLS FIRST, number";

/* A request precedes the evidence of its epoch, and a switchover's also the start of the outage. */
#define TIMELINE(columns) \
	"SELECT " columns " FROM (SELECT last_epoch, epoch, event, happened_at, clock, node_id, name, code, lsn," \
	" duration, timeout, detail, step::float AS place FROM steps" \
	" UNION ALL SELECT s.last_epoch, s.epoch, 'request', c.changed_at, c.via_node_name, c.node_id, c.node_name," \
	" c.action, NULL, NULL, NULL, " CHANGE_TEXT ", s.step - CASE s.code WHEN 'switchover' THEN 1.5 ELSE 0.5 END" \
	" FROM changes c, steps s WHERE s.epoch = c.began_epoch AND s.event = 'evidence') t" \
	" WHERE last_epoch = %s ORDER BY place"

static const CtlOption opt_epoch = {
	.name = "epoch", .argument = "N",
	.text = "explain the change of primary with this epoch, or with `last` the newest",
	.kind = CTL_VALUE_TEXT, .variable = &epoch_option, .take = check_epoch
};

static const CtlOption opt_actions = {
	.name = "actions",
	.text = "show only the changes by people, with all their fields",
	.kind = CTL_VALUE_FLAG, .variable = &only_actions
};

const CtlCommand ctl_cmd_history = {
	.name = "history",
	.group = CTL_GROUP_SHOW,
	.arguments = "[CLUSTER]",
	.summary = "show when and why the primary changed, and who changed the cluster",
	.details = "Shows the last 64 changes of the primary and the recorded changes by people, oldest first.  "
	"Any member can answer.  `duration` is the outage, with the detection and any wait for members.\n"
	"`loss` says `no commit lost` only if the cluster has proven that for all commits with "
	"`synchronous_commit` `on` or `remote_apply`.  In async mode, or with `--allow-data-loss`, it counts the WAL "
	"that is known to be missing.  The old primary may have written more.  "
	"After a takeover it shows the lost commits once the old site has returned.\n"
	"`--epoch` shows the timeline of one change of primary: the last sign of life, the evidence, the members' "
	"reports, who was chosen and why, failed attempts, and when writes resumed.\n"
	"As CSV or TSV, the list has only the rows of `pgraft_history`, and `new_primary_name`.  As JSON or YAML, each "
	"epoch also has the code `loss`, and the request that began it: `requested_by`, `requested_from`, "
	"`request_command` and `request_reason`.  `--actions` lists all changes by people in any format.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "history -h db1 --epoch last",
	.see = "[The timeline of a failover](failover.md#the-timeline-of-a-failover)",
	.options = {&opt_epoch, &opt_actions, CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT},
	.only_prints = true,
	.run = run_history
};

static bool
check_epoch(CtlOptions *options, const char *value)
{
	(void) options;
	wanted_epoch = 0;
	if (pg_strcasecmp(value, "last") == 0 || ctl_read_int64("--epoch", value, 1, PG_INT64_MAX, &wanted_epoch))
		return true;
	pg_log_error_hint("For the newest epoch, use --epoch=last.");
	return false;
}

static int
run_history(CtlOptions *options)
{
	bool		has_keys = options->format == CTL_JSON || options->format == CTL_YAML;
	const char *query = options->format == CTL_PRETTY ? table_query : has_keys ? objects_query : lines_query;
	const char *sources = new_sources;
	bool		is_denied = false;
	PGconn	   *connection;

	if (epoch_option != NULL && only_actions)
		return ctl_wrong_usage("--epoch and --actions cannot be used together");
	connection = ctl_connect_to_cluster(options);
	if (!has_explanations(connection, &is_denied))
	{
		sources = old_sources;
		if (epoch_option != NULL || only_actions || (is_denied && query != lines_query))
		{
			pg_log_warning("evidence and changes by people are not available");
			pg_log_warning_hint("They need the role pgraft_monitor, and a newer library and extension than "
								PGRAFT_MIN_RELEASE ".");
		}
	}
	if (epoch_option != NULL)
		return explain(connection, options, sources);
	(void) ctl_print_query(connection, psprintf("%s%s", sources, only_actions ? "SELECT * FROM changes" : query),
						   options->format, NULL);
	return CTL_OK;
}

/*
 * Returns whether the SQL objects and the library are newer than 1.6, and the role may read the new views.
 * Sets *is_denied if only the privileges are missing.
 */
static bool
has_explanations(PGconn *connection, bool *is_denied)
{
	const char *version = ctl_objects_version(connection);
	PGresult   *result;
	const char *state;
	bool		is_missing;

	if (ctl_is_too_old(version) || strcmp(version, PGRAFT_MIN_RELEASE) == 0)
		return false;
	result = ctl_try_query(connection, "SELECT (SELECT count(*) FROM pgraft_history_steps), count(*)"
						   " FROM pgraft_changes", 0, NULL, CTL_USER_TIMEOUT);
	state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
	*is_denied = state != NULL && strcmp(state, INSUFFICIENT_PRIVILEGE) == 0;
	is_missing = *is_denied || (state != NULL && strcmp(state, UNDEFINED_FUNCTION) == 0);
	PQclear(result);
	return !is_missing;
}

/* Prints the timeline of the change to which the wanted epoch belongs.  Returns the exit code. */
static int
explain(PGconn *connection, const CtlOptions *options, const char *sources)
{
	PGresult   *found = ctl_read(connection,
								 psprintf("%sSELECT max(last_epoch) FILTER (WHERE %lld IN (0, epoch)), min(epoch),"
										  " max(epoch) FROM steps", sources, (long long) wanted_epoch),
								 0, NULL, CTL_OR_EXIT);
	const char *last = PQgetvalue(found, 0, 0);
	char	   *query;

	if (PQgetisnull(found, 0, 1))
	{
		pg_log_error("the history is empty, because this cluster has never had a primary in HA mode");
		return CTL_FAILED;
	}
	if (PQgetisnull(found, 0, 0))
	{
		pg_log_error("the history has no epoch %lld", (long long) wanted_epoch);
		pg_log_error_detail("Its oldest epoch is %s, and its newest is %s.", PQgetvalue(found, 0, 1),
							PQgetvalue(found, 0, 2));
		pg_log_error_hint("Run: %s", ctl_command(options, "history"));
		return CTL_FAILED;
	}
	if (options->format == CTL_PRETTY)
		query = psprintf("%s" TIMELINE("happened_at::timestamptz(3) AS time, clock, epoch, detail AS event"),
						 sources, last);
	else
		query = psprintf("%s" TIMELINE("last_epoch, row_number() OVER (ORDER BY place) AS step, epoch, event,"
									   " happened_at, clock, node_id, name, code, lsn, duration, timeout, detail"),
						 sources, last);
	(void) ctl_print_query(connection, query, options->format, NULL);
	return CTL_OK;
}
