/*-------------------------------------------------------------------------
 *
 * status.c
 *	  pgraftctl status, list, topology and members: show the members, their roles and
 *	  problems.
 *
 * A session ends when the role of its server changes, and the server then knows nothing of
 * the cluster for a moment.  So all queries are run together, in one session, until the
 * server has found the cluster.  Only then is anything printed.
 *
 * "status" and "members" must work with the SQL objects of any release (cluster/old_objects.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/status/status.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "cluster/release.h"
#include "status/status.h"

#define LOAD_MS 3000

/* The queries, in this order */
enum
{
	PART_STATE,
	PART_HA,					/* in HA mode: the members, or all as JSON */
	PART_CONSENSUS,				/* the same of a cluster without it */
	PART_NOTES,
	PART_SUMMARY,				/* no row if the server gives none */
	PART_PROBLEMS,				/* in its place */
	N_PARTS
};

/* Columns of PART_STATE */
enum
{
	STATE_LOADED,				/* the server has found its cluster; null =
								 * not in HA mode */
	STATE_LOADS,				/* it may find the cluster soon */
	STATE_TITLE
};

/* Columns of PART_PROBLEMS and PART_SUMMARY */
enum
{
	PROBLEM_STATUS,
	PROBLEM_CHECK,
	PROBLEM_DETAIL,
	PROBLEM_HINT,
	PROBLEM_CODE,
	SUMMARY_EFFECTS,			/* only in PART_SUMMARY, from here on */
	SUMMARY_VERDICT,
	SUMMARY_UNKNOWN
};

typedef struct View
{
	const char *table;			/* in HA mode */
	const char *tsv;
	const char *ha_json;
	const char *consensus_json;
	const char *notes;			/* a text, and a command that belongs to it */
	bool		notes_below;
	bool		problems;
	bool		fixed_columns;	/* also while the cluster is not found */
} View;

static void run_status(PGconn *connection, const CtlOptions *options);
static void run_list(PGconn *connection, const CtlOptions *options);
static void run_topology(PGconn *connection, const CtlOptions *options);
static void run_members(PGconn *connection, const CtlOptions *options);
static void show_status(PGconn *connection, const CtlOptions *options, const View *view);
static int	show(PGconn *connection, const CtlOptions *options, const View *view);
static int	read_state(PGconn *connection, const CtlOptions *options, const View *view,
					   PGresult **parts);
static void print_table(PGconn *connection, const CtlOptions *options, const View *view,
						const PGresult *members, PGresult *const *parts);
static void print_notes(const CtlOptions *options, const PGresult *notes);
static void print_problems(const CtlOptions *options, const PGresult *problems);
static void print_hint(const CtlOptions *options, const char *hint);
static bool works_through_any_member(const char *command);

const CtlCommand ctl_cmd_status = {
	.name = "status",
	.group = CTL_GROUP_SHOW,
	.arguments = "[CLUSTER]",
	.summary = "show members, roles, timelines, lag and problems",
	.details = "Says first whether anybody can write, or that the connected server does not know.  Then it shows "
	"the members with their roles and timelines.  `Receive lag` is the WAL that a standby has not received, and "
	"`Replay lag` all that it has not replayed.\n"
	"Below the table it lists each cause of a problem once, with its health code in brackets, a hint, and the "
	"codes of its effects.  A member that is being cloned is listed with the progress of its copy.  "
	"Exit status 0 does not mean that the cluster is healthy.\n"
	"JSON and YAML have one object with the members, the failed checks in `problems`, and the state of the "
	"cluster.  Its `summary` has the first line and the causes, and `writable` is `yes`, `no` or `unknown`.  "
	"TSV and CSV have only the members.  In all four, `Lag (bytes)` is the receive lag.\n"
	"A server of release 1.6 gives each finding instead of the summary.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "status -h db1 --watch 5",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT, &ctl_opt_watch, &ctl_opt_repeat},
	.only_prints = true,
	.run_connected = run_status
};

const CtlCommand ctl_cmd_list = {
	.name = "list",
	.group = CTL_GROUP_SHOW,
	.arguments = "[CLUSTER]",
	.summary = "show the members in the format of `patronictl list`",
	.details = "Shows the members with the columns and terms of `patronictl list`.  Lag is in megabytes.  "
	"The primary knows the positions of all standbys that stream.  A standby shows only its own, and "
	"only while it streams.  All others are `unknown`.\n"
	"A member that does not answer has the state `unreachable`.  If that is the primary, its "
	"role is `Replica`, since only a working primary is a `Leader`, and its standbys are `unknown`.  A server without a majority "
	"shows the members that it knew last, with the state `unknown`.  Without HA mode, the "
	"command shows the table of `pgraftctl members`.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "list -h db1 --format json",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT, &ctl_opt_watch, &ctl_opt_repeat},
	.only_prints = true,
	.run_connected = run_list
};

const CtlCommand ctl_cmd_topology = {
	.name = "topology",
	.group = CTL_GROUP_SHOW,
	.arguments = "[CLUSTER]",
	.summary = "show the primary, and below it its standbys",
	.details = "Shows the table of `pgraftctl list` with the primary first, and its standbys below.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "topology -h db1",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT, &ctl_opt_watch, &ctl_opt_repeat},
	.only_prints = true,
	.run_connected = run_topology
};

const CtlCommand ctl_cmd_members = {
	.name = "members",
	.group = CTL_GROUP_SHOW,
	.summary = "show the members of the Raft cluster",
	.details = "Shows which member is the leader, which members vote and which answer, with their addresses "
	"and log positions.  It works in every mode.",
	.example = "members -h db1",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT},
	.only_prints = true,
	.run_connected = run_members
};

/* A witness has a database of its own, whose control file has another identifier. */
#define SYSTEM_IDENTIFIER "current_setting('pgraft.system_identifier')"

#define STATE \
	"SELECT h.loaded AND worker = 'running', worker IN ('stopped', 'starting', 'running')," \
	" 'Cluster: ' || current_setting('pgraft.cluster_id') || ' (' || " SYSTEM_IDENTIFIER " || ')'" \
	" FROM pgraft_get_worker_state() AS worker LEFT JOIN pg_stat_pgraft_ha h ON true"

#define SINCE(health, last_contact) \
	" CASE WHEN " health " = 'unreachable' THEN date_trunc('second', " last_contact ") END AS \"No answer since\""

/*
 * A timeline where it is known: of the queried server, of the primary, and there
 * of those that stream from it.
 */
#define TIMELINE \
	" CASE WHEN m.node_id = h.node_id THEN coalesce((SELECT r.received_tli FROM pg_stat_wal_receiver r" \
	" WHERE r.status = 'streaming'), h.timeline)" \
	" WHEN m.role = 'primary' THEN (SELECT e.timeline FROM pgraft_history e WHERE e.epoch = h.epoch AND e.promoted)" \
	" WHEN EXISTS (SELECT 1 FROM pg_stat_replication s WHERE s.application_name = m.name AND s.state = 'streaming')" \
	" THEN h.timeline END AS \"TL\","

/* Shown only if a member has any, as with patronictl. */
#define MEMBER_TAGS "nullif(current_setting('pgraft.member_tags'), '')::json ->> m.node_id::text"
#define TAGS ", replace(" MEMBER_TAGS ", ',', ', ') AS \"Tags\""

/* Likewise. */
#define PENDING_RESTART \
	", CASE WHEN m.node_id::text = ANY (string_to_array(current_setting('pgraft.pending_restarts'), ','))" \
	" THEN '*' END AS \"Pending restart\""

/* The rows of pgraft_ha_members(), with the server's words for each state. */
#define MEMBERS \
	"(SELECT m.*, words ->> 'status' AS status_state, words ->> 'list' AS list_state, words ->> 'list_role' AS list_role" \
	" FROM pgraft_ha_members() m JOIN json_each(current_setting('pgraft.display_states')::json) d (id, words)" \
	" ON d.id = m.node_id::text)"

#define STANDBY_LAG(value, title) " CASE WHEN m.role <> 'primary' THEN " value " END AS \"" title "\""

#define MEMBERS_WITH_LAG(lags, more) \
	"SELECT m.node_id AS \"Member\", m.name AS \"Name\", m.host || ':' || m.port::text AS \"Host\"," \
	" m.role AS \"Role\", m.status_state AS \"State\"," \
	TIMELINE lags "," \
	" m.synchronous AS \"Sync\"," SINCE("c.health", "c.last_contact") PENDING_RESTART TAGS more \
	" FROM pg_stat_pgraft_ha h, " MEMBERS " m" \
	" LEFT JOIN pg_stat_pgraft_members c ON c.node_id = m.node_id ORDER BY m.node_id"

/*
 * Programs get a number or null.  People could take an empty cell for no lag, so the table has a
 * text, which is padded to align like a number.
 */
#define LAG_BYTES STANDBY_LAG("m.lag_bytes", "Lag (bytes)")
#define HA_MEMBERS MEMBERS_WITH_LAG(LAG_BYTES, "," STANDBY_LAG("m.replay_lag_bytes", "Replay lag (bytes)"))
#define SIZE_TEXT(bytes, width) "format('%" #width "s', coalesce(pg_size_pretty(" bytes "), 'unknown'))"
#define HA_TABLE \
	MEMBERS_WITH_LAG(STANDBY_LAG(SIZE_TEXT("m.lag_bytes", 11), "Receive lag") "," \
					 STANDBY_LAG(SIZE_TEXT("m.replay_lag_bytes", 10), "Replay lag"), "")

#define CONSENSUS_MEMBERS \
	"SELECT node_id AS \"Member\", name AS \"Name\", address || ':' || port::text AS \"Address\"," \
	" role AS \"Role\", CASE WHEN is_leader THEN 'leader' WHEN health = 'ok' THEN 'follower'" \
	" ELSE coalesce(health, 'unknown') END AS \"State\", match_index AS \"Match\"," \
	SINCE("health", "last_contact") " FROM pg_stat_pgraft_members ORDER BY node_id"

/* A lag in megabytes as a column for programs, and as one for people, like those of "status". */
#define LAG_NUMBER(bytes, title) " CASE WHEN m.role = 'standby' THEN " bytes " / 1048576 END AS \"" title "\""
#define LAG_WORD(bytes) "CASE WHEN m.role = 'standby' THEN coalesce((" bytes " / 1048576)::text, 'unknown') END"
#define LAG_TEXT(bytes, title) \
	" lpad(" LAG_WORD(bytes) ", greatest(3, max(length(" LAG_WORD(bytes) ")) OVER ())) AS \"Lag\""

/*
 * The words of Patroni.  Only a primary that works is a leader.  The table has two columns
 * "Lag", and the cluster in its border.
 */
#define LISTED(cluster, member, lag, order) \
	"SELECT " cluster member " AS \"Member\"," \
	" m.host || CASE WHEN m.port <> 5432 OR count(*) OVER (PARTITION BY m.host) > 1 THEN ':' || m.port ELSE '' END AS \"Host\"," \
	" CASE WHEN m.list_role IS NOT NULL THEN m.list_role" \
	" WHEN m.role = 'primary' OR NOT m.synchronous THEN 'Replica'" \
	" WHEN h.sync_standbys >= cardinality(h.sync_members) - 1 THEN 'Sync Standby' ELSE 'Quorum Standby' END AS \"Role\"," \
	" m.list_state AS \"State\"," TIMELINE \
	" CASE WHEN m.role = 'standby' THEN coalesce(m.receive_lsn::text, 'unknown') END AS \"Receive LSN\"," \
	lag("m.lag_bytes", "Receive Lag") "," \
	" CASE WHEN m.role = 'standby' THEN coalesce(m.replay_lsn::text, 'unknown') END AS \"Replay LSN\"," \
	lag("m.replay_lag_bytes", "Replay Lag") PENDING_RESTART TAGS \
	" FROM pg_stat_pgraft_ha h, " MEMBERS " m ORDER BY " order

#define CLUSTER "current_setting('pgraft.cluster_id') AS \"Cluster\","
#define LIST_ROWS LISTED(CLUSTER, " m.name", LAG_NUMBER, "m.name")

#define ROWS_AS_JSON(rows) \
	"(SELECT coalesce(pg_catalog.json_agg(pg_catalog.row_to_json(rows)), '[]') FROM (" rows ") rows)"

#define ROWS_WITHOUT_NULLS(rows) \
	"SELECT coalesce(json_agg(json_strip_nulls(row_to_json(rows))), '[]') FROM (" rows ") rows"

/* What src/health concludes for people.  It is null on a server of 1.6. */
#define SUMMARY \
	"CASE WHEN current_setting('pgraft.health_summary', true) IS NOT NULL" \
	" THEN nullif(set_config('pgraft.health_summary', 'on', true), '')::json END"

/* A row for each cause, or one with a null status. */
#define CAUSES \
	"WITH s AS MATERIALIZED (SELECT " SUMMARY " AS s)" \
	" SELECT c ->> 'status', c ->> 'check_name', c ->> 'detail', c ->> 'hint', c ->> 'code'," \
	" (SELECT string_agg('[' || e || ']', ' ') FROM json_array_elements_text(c -> 'effects') e)," \
	" s ->> 'verdict', s ->> 'unknown'" \
	" FROM s LEFT JOIN json_array_elements(s -> 'causes') WITH ORDINALITY causes (c, n) ON true" \
	" WHERE s IS NOT NULL ORDER BY n"

/* Only the finding about the majority reports that the state of other members is unknown. */
#define FINDINGS \
	"SELECT status, check_name, detail, hint, code FROM pgraft_health_findings() WITH ORDINALITY" \
	" WHERE code <> 'members_unknown' ORDER BY status, check_name, ordinality"

/* With SQL objects that are too old, each check has one line and no code. */
#define FAILED_CHECKS "SELECT status, check_name, detail, hint, NULL FROM pgraft_health WHERE status <> 'ok' ORDER BY 1, 2"

#define PROBLEMS_AS_JSON ROWS_AS_JSON("SELECT * FROM pgraft_health WHERE status <> 'ok'")

#define LIST_NOTES \
	"SELECT ' Maintenance mode: on', NULL FROM pg_stat_pgraft_ha WHERE paused" \
	" UNION ALL SELECT ' Switchover scheduled at: ' || h.scheduled_at || E'\\n                    from: ' || f.name" \
	" || coalesce(E'\\n                      to: ' || t.name, ''), NULL" \
	" FROM pg_stat_pgraft_ha h JOIN pg_stat_pgraft_members f ON f.node_id = h.primary_id" \
	" LEFT JOIN pg_stat_pgraft_members t ON t.node_id = h.scheduled_target WHERE h.scheduled_at IS NOT NULL"

const char *const ctl_ha_members_query = HA_TABLE;
const char *const ctl_consensus_members_query = CONSENSUS_MEMBERS;
const char *const ctl_causes_query = CAUSES;

/* In JSON one object: the members, and in HA mode what the table has above and below it. */
static const View status_view = {
	.table = HA_TABLE,
	.tsv = MEMBERS_WITH_LAG(LAG_BYTES, ""),
	.ha_json = "SELECT pg_catalog.json_build_object('members', " ROWS_AS_JSON(HA_MEMBERS) ","
	" 'cluster', current_setting('pgraft.cluster_id'),"
	" 'system_identifier', " SYSTEM_IDENTIFIER ","
	" 'epoch', epoch, 'phase', phase, 'paused', paused, 'scheduled_at', scheduled_at,"
	" 'scheduled_target', scheduled_target, 'problems', " PROBLEMS_AS_JSON ", 'summary', " SUMMARY ") FROM pg_stat_pgraft_ha",
	.consensus_json = "SELECT pg_catalog.json_build_object('members', " ROWS_AS_JSON(CONSENSUS_MEMBERS) ","
	" 'problems', " PROBLEMS_AS_JSON ", 'summary', " SUMMARY ")",
	.notes = "SELECT 'A switchover' || coalesce(' to ' || (SELECT name FROM pg_stat_pgraft_members WHERE node_id = scheduled_target), '')"
	" || ' is scheduled for ' || scheduled_at::text || '.  To cancel it, run', 'switchover --cancel'"
	" FROM pg_stat_pgraft_ha WHERE scheduled_at IS NOT NULL"
	" UNION ALL SELECT detail, NULL FROM pgraft_health, pg_stat_pgraft_ha h"
	" WHERE check_name = 'maintenance' AND status = 'ok' AND row_to_json(h) ->> 'missed_at' IS NOT NULL"
	" UNION ALL SELECT detail, NULL FROM pgraft_health WHERE check_name = 'source' OR check_name = 'proxies' AND status = 'ok'",
	.problems = true
};

static const View list_view = {
	.table = LISTED("", "m.name", LAG_TEXT, "m.name"),
	.tsv = LIST_ROWS,
	.ha_json = ROWS_WITHOUT_NULLS(LIST_ROWS),
	.consensus_json = "SELECT " ROWS_AS_JSON(CONSENSUS_MEMBERS),
	.notes = LIST_NOTES,
	.notes_below = true,
	.fixed_columns = true
};

static const View topology_view = {
	.table = LISTED("", "CASE WHEN m.role = 'primary' THEN '' ELSE '+ ' END || m.name", LAG_TEXT, "m.role, m.name"),
	.tsv = LISTED(CLUSTER, " m.name", LAG_NUMBER, "m.role, m.name"),
	.ha_json = ROWS_WITHOUT_NULLS(LISTED(CLUSTER, " m.name", LAG_NUMBER, "m.role, m.name")),
	.consensus_json = "SELECT " ROWS_AS_JSON(CONSENSUS_MEMBERS),
	.notes = LIST_NOTES,
	.notes_below = true,
	.fixed_columns = true
};

static void
run_status(PGconn *connection, const CtlOptions *options)
{
	show_status(connection, options, &status_view);
}

static void
run_list(PGconn *connection, const CtlOptions *options)
{
	show_status(connection, options, &list_view);
}

static void
run_topology(PGconn *connection, const CtlOptions *options)
{
	show_status(connection, options, &topology_view);
}

/* Prints the members of the consensus. */
static void
run_members(PGconn *connection, const CtlOptions *options)
{
	(void) ctl_print_query(connection, CONSENSUS_MEMBERS, options->format, NULL);
}

/* Prints the members.  With --watch, it repeats that until the program is interrupted. */
static void
show_status(PGconn *connection, const CtlOptions *options, const View *view)
{
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, options->watch_ms);
	int			code;

	do
	{
		if (options->watch_ms > 0 && options->format == CTL_PRETTY && isatty(fileno(stdout)))
			printf("\033[H\033[2J");
		code = show(connection, options, view);
		if (options->watch_ms == 0)
			break;
		fflush(stdout);
		ctl_end_error();
	} while (ctl_keep_waiting(&wait));
	if (code != CTL_OK)
		exit(code);
}

static int
show(PGconn *connection, const CtlOptions *options, const View *view)
{
	PGresult   *parts[N_PARTS] = {NULL};
	int			code = read_state(connection, options, view, parts);
	const PGresult *state = parts[PART_STATE];
	bool		json = options->format == CTL_JSON || options->format == CTL_YAML;

	if (code == CTL_OK)
	{
		/* a server that has not found its cluster still knows the consensus */
		bool		is_known = PQgetvalue(state, 0, STATE_LOADED)[0] == 't';
		bool		ha = json || view->fixed_columns ? !PQgetisnull(state, 0, STATE_LOADED) : is_known;
		const PGresult *members;

		parts[PART_HA] = ctl_drop_empty_column(parts[PART_HA], "Tags");
		parts[PART_HA] = ctl_drop_empty_column(parts[PART_HA], "Pending restart");
		members = parts[ha ? PART_HA : PART_CONSENSUS];
		if (json)
			ctl_print_json(PQgetvalue(members, 0, 0), options->format);
		else if (options->format != CTL_PRETTY)
			ctl_print_rows(connection, members, options->format, NULL);
		else
			print_table(connection, options, view, members, parts);
	}
	for (int i = 0; i < N_PARTS; i++)
		PQclear(parts[i]);
	return code;
}

/*
 * A server that has just started does not know yet who is the primary.  Without a majority it
 * never will, so that it is waited for only so long.
 */
static int
read_state(PGconn *connection, const CtlOptions *options, const View *view, PGresult **parts)
{
	bool		json = options->format == CTL_JSON || options->format == CTL_YAML;
	const char *questions[N_PARTS] = {
		[PART_STATE] = STATE,
		[PART_HA] = json ? view->ha_json : options->format != CTL_PRETTY ? view->tsv : view->table,
		[PART_CONSENSUS] = json ? view->consensus_json : CONSENSUS_MEMBERS,
		[PART_NOTES] = view->notes,
		[PART_SUMMARY] = CAUSES,
		[PART_PROBLEMS] = ctl_is_too_old(ctl_objects_version(connection)) ? FAILED_CHECKS : FINDINGS
	};
	int			n = options->format != CTL_PRETTY ? PART_NOTES :
		view->problems ? N_PARTS : PART_SUMMARY;
	int			session = 0;
	CtlWait		wait = ctl_begin_wait(NULL, LOAD_MS, CTL_POLL_MS);

	for (;;)
	{
		int			code = ctl_read_batch(connection, questions, n, parts);
		const PGresult *state = parts[PART_STATE];

		/* each start of the server takes its time */
		if (PQbackendPID(connection) != session)
			ctl_renew_wait(&wait);
		session = PQbackendPID(connection);
		if (code != CTL_OK || PQgetisnull(state, 0, STATE_LOADED) ||
			PQgetvalue(state, 0, STATE_LOADED)[0] == 't' ||
			PQgetvalue(state, 0, STATE_LOADS)[0] == 'f' || !ctl_keep_waiting(&wait))
			return code;
	}
}

/* Prints the members for people, with all that belongs above and below them. */
static void
print_table(PGconn *connection, const CtlOptions *options, const View *view, const PGresult *members,
			PGresult *const *parts)
{
	const PGresult *summary = PQntuples(parts[PART_SUMMARY]) > 0 ? parts[PART_SUMMARY] : NULL;

	if (summary != NULL)
		printf("%s\n", PQgetvalue(summary, 0, SUMMARY_VERDICT));
	if (!view->notes_below)
		print_notes(options, parts[PART_NOTES]);
	ctl_print_rows(connection, members, CTL_PRETTY, PQgetvalue(parts[PART_STATE], 0, STATE_TITLE));
	if (view->notes_below)
		print_notes(options, parts[PART_NOTES]);
	if (view->problems)
		print_problems(options, summary != NULL ? summary : parts[PART_PROBLEMS]);
	if (summary != NULL && !PQgetisnull(summary, 0, SUMMARY_UNKNOWN))
		printf("unknown: %s\n", PQgetvalue(summary, 0, SUMMARY_UNKNOWN));
}

static void
print_notes(const CtlOptions *options, const PGresult *notes)
{
	for (int i = 0; i < PQntuples(notes); i++)
	{
		if (PQgetisnull(notes, i, 1))
			printf("%s\n", PQgetvalue(notes, i, 0));
		else
			printf("%s \"%s\".\n", PQgetvalue(notes, i, 0),
				   ctl_command(options, PQgetvalue(notes, i, 1)));
	}
}

/* Prints each problem on a line.  Neighbors with the same hint have it once, below the last. */
static void
print_problems(const CtlOptions *options, const PGresult *problems)
{
	for (int i = 0; i < PQntuples(problems) && !PQgetisnull(problems, i, PROBLEM_STATUS); i++)
	{
		const char *hint = PQgetvalue(problems, i, PROBLEM_HINT);

		printf("%s: %s: %s", PQgetvalue(problems, i, PROBLEM_STATUS), PQgetvalue(problems, i, PROBLEM_CHECK),
			   PQgetvalue(problems, i, PROBLEM_DETAIL));
		if (!PQgetisnull(problems, i, PROBLEM_CODE))
			printf(" [%s]", PQgetvalue(problems, i, PROBLEM_CODE));
		putchar('\n');
		if (hint[0] != '\0' &&
			(i + 1 == PQntuples(problems) || strcmp(hint, PQgetvalue(problems, i + 1, PROBLEM_HINT)) != 0))
			print_hint(options, hint);
		if (PQnfields(problems) > SUMMARY_EFFECTS && !PQgetisnull(problems, i, SUMMARY_EFFECTS))
			printf("    This also causes: %s\n", PQgetvalue(problems, i, SUMMARY_EFFECTS));
	}
}

/* Prints a hint.  Its commands for the whole cluster get this run's connection options. */
static void
print_hint(const CtlOptions *options, const char *hint)
{
	const char *opening = "\"pgraftctl ";
	const char *begin;
	const char *end;

	printf("    ");
	while ((begin = strstr(hint, opening)) != NULL && (end = strchr(begin + 1, '"')) != NULL)
	{
		const char *words = begin + strlen(opening);
		const char *command = psprintf("%.*s", (int) (end - words), words);

		if (works_through_any_member(command))
			printf("%.*s\"%s\"", (int) (begin - hint), hint, ctl_command(options, command));
		else
			printf("%.*s", (int) (end + 1 - hint), hint);
		hint = end + 1;
	}
	printf("%s\n", hint);
}

/* Returns whether a command acts on the cluster, and has no connection options yet. */
static bool
works_through_any_member(const char *command)
{
	static const char *const names[] = {
		"cancel-restore", "check", "commit-alone", "config", "history", "maintenance", "reinit", "remove",
		"restart", "resume", "switchover"
	};
	size_t		length = strcspn(command, " ");

	for (size_t i = 0; i < lengthof(names); i++)
		if (strlen(names[i]) == length && strncmp(command, names[i], length) == 0)
			return strstr(command, " -D ") == NULL && strstr(command, " -h ") == NULL;
	return false;
}
