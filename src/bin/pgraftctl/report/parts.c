/*-------------------------------------------------------------------------
 *
 * parts.c
 *	  The queries of a report, and the lists of the texts that it may show.
 *
 * Text that is on no list is left out.  A query marks such cells with a boolean column, whose name is a
 * question mark and the name of the column that it guards.  README.md has the reasons.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/report/parts.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/socket.h>

#include "pgraft/messages.h"

#include "cli/cli.h"
#include "config/config.h"
#include "report/report.h"
#include "status/status.h"

#define GUARD '?'

/* The health checks whose texts quote neither a configuration line, nor libpq, nor a client. */
#define PLAIN_CHECKS \
	"('worker', 'rollback', 'leader', 'key-value store', 'primary', 'source', 'own server', 'fence'," \
	" 'synchronous standbys', 'waiting commits', 'members', 'member progress', 'replication slots'," \
	" 'fault tolerance', 'failover time', 'flapping', 'cluster identity', 'replication lag', 'standby sites'," \
	" 'replay', 'data checksums', 'disk space', 'held WAL', 'WAL senders', 'archive', 'backups', 'restore test'," \
	" 'certificates', 'sort order', 'logical slots', 'connection poolers', 'proxies', 'session state'," \
	" 'maintenance', 'election timeout', 'clocks', 'login roles', 'background workers', 'developer settings')"

/* The settings of type string whose values are names, addresses or paths. */
#define PLAIN_STRINGS \
	"'^(data_directory|(config|hba|ident)_file|listen_addresses|unix_socket_directories|archive_library" \
	"|(shared|session|local)_preload_libraries|synchronous_standby_names|synchronized_standby_slots" \
	"|primary_slot_name|recovery_target_timeline|log_destination|DateStyle|TimeZone|log_timezone" \
	"|lc_(collate|ctype|messages|monetary|numeric|time)|server_encoding|(pgraft[.])?ssl_(ca|cert|crl|key)_file" \
	"|pgraft[.](cluster_id|name|address|listen_address|postgres_address|data_dir|initial_cluster|site" \
	"|standby_sites|synchronous_standbys|(local|permanent)_slots|http_listen_addresses|http_password_file))$'"

/* Whether a setting's value may be shown.  An unknown setting has no row in pg_settings. */
#define IS_PLAIN_SETTING(name, value) \
	"(" value " = '' OR " name " IN (SELECT p.name FROM pg_settings p WHERE p.vartype <> 'string'" \
	" OR p.name ~ " PLAIN_STRINGS "))"

#define TEXT_IF(condition, column) \
	" CASE WHEN " column " IS NULL OR " condition " THEN " column " ELSE '" PGRAFT_LEFT_OUT "' END AS " column

#define HEALTH_TEXTS \
	TEXT_IF("check_name IN " PLAIN_CHECKS, "detail") "," TEXT_IF("check_name IN " PLAIN_CHECKS, "hint")

/* The only row of a query, with a line for each column. */
#define UPRIGHT(query) "SELECT key AS name, value FROM (" query ") r, json_each_text(row_to_json(r))"

typedef struct Part
{
	const char *file;
	const char *title;
	const char *sql;			/* "%s" in it stands for *shared */
	const char *const *shared;	/* a query of another command, or NULL */
	bool		is_text;		/* one value, and no table */
} Part;

/* What needs only shared memory comes first, because a server with a hung disk may stop answering. */
static const Part parts[] = {
	/* current_setting() fails with a clear code if the library is too old */
	{
		.file = "messages.log", .title = "log messages", .is_text = true,
		.sql = "SELECT set_config('pgraft.recent_messages', 'on', true) FROM current_setting('pgraft.recent_messages')"
	},
	{
		.file = "versions.txt", .title = "server",
		.sql = UPRIGHT("SELECT version(), current_setting('pgraft.mode') AS mode, pg_is_in_recovery() AS in_recovery,"
					   " pg_postmaster_start_time() AS started_at, clock_timestamp() AS clock")
	},
	{
		.file = "versions.txt", .title = "pgraft",
		.sql = "SELECT pgraft_get_version() AS library, extversion AS sql_objects FROM pg_extension WHERE extname = 'pgraft'"
	},
	{.file = "status.txt", .title = "data members", .sql = "%s", .shared = &ctl_ha_members_query},
	{.file = "status.txt", .title = "consensus members", .sql = "%s", .shared = &ctl_consensus_members_query},
	{.file = "status.txt", .title = "own role", .sql = UPRIGHT("SELECT * FROM pg_stat_pgraft_ha")},
	{.file = "status.txt", .title = "own consensus state", .sql = UPRIGHT("SELECT * FROM pg_stat_pgraft")},
	{.file = "history.txt", .title = "epochs", .sql = "SELECT * FROM pgraft_history"},
	{.file = "history.txt", .title = "steps of the epochs", .sql = "SELECT * FROM pgraft_history_steps"},
	{
		.file = "history.txt", .title = "changes",
		.sql = "SELECT number, changed_at, epoch, began_epoch, action, node_name, details, role_name, interface,"
		" client_addr, via_node_name, claimed_user, claimed_command," TEXT_IF("false", "reason") " FROM pgraft_changes"
	},
	{.file = "statistics.txt", .title = "replication of the log", .sql = "SELECT * FROM pg_stat_pgraft_members"},
	{.file = "statistics.txt", .title = "network", .sql = "SELECT * FROM pg_stat_pgraft_network"},
	{.file = "statistics.txt", .title = "storage", .sql = UPRIGHT("SELECT * FROM pg_stat_pgraft_storage")},
	{.file = "statistics.txt", .title = "replication of WAL", .sql = "SELECT * FROM pg_stat_pgraft_ha_members"},
	{.file = "statistics.txt", .title = "sites", .sql = "SELECT * FROM pg_stat_pgraft_sites"},
	{.file = "statistics.txt", .title = "proxies", .sql = "SELECT * FROM pg_stat_pgraft_proxies"},
	{
		.file = "statistics.txt", .title = "replication slots",
		.sql = "SELECT slot_name, slot_type, active, restart_lsn, confirmed_flush_lsn, wal_status FROM pg_replication_slots"
	},
	{
		.file = "settings.txt", .title = "settings", .shared = &ctl_settings_query,
		.sql = "SELECT *, " IS_PLAIN_SETTING("\"Setting\"", "\"Value\"") " AS \"?Value\" FROM (%s) s"
	},
	{
		.file = "health.txt", .title = "summary", .shared = &ctl_causes_query,
		.sql = "SELECT verdict, status, code, effects, unknown"
		" FROM (%s) c (status, check_name, detail, hint, code, effects, verdict, unknown)"
	},
	{
		.file = "health.txt", .title = "findings",
		.sql = "SELECT status, check_name, code, node_id," HEALTH_TEXTS " FROM pgraft_health_findings()"
	},

	/* members report only codes and numbers */
	{.file = "health.txt", .title = "reported problems", .sql = "SELECT node_id, check_name, status, detail FROM pgraft_problems()"},
	{
		.file = "health.txt", .title = "checks",
		.sql = "SELECT check_name, status, code," TEXT_IF("check_name IN " PLAIN_CHECKS, "detail") " FROM pgraft_health"
	}
};

/* The facts of "pgraftctl check", one in each row.  The name of a rule or a mapping is its text. */
#define FACT_ROWS \
	"SELECT k.key AS kind, i.key AS name, i.value," \
	" k.key IN ('setting', 'storage', 'version', 'extension', 'library', 'sort order', 'dictionary', 'order') AS \"?name\"," \
	" CASE k.key WHEN 'setting' THEN " IS_PLAIN_SETTING("i.key", "i.value") \
	" ELSE i.value = 'present' OR k.key IN ('storage', 'version', 'extension', 'sort order', 'dictionary') END AS \"?value\"" \
	" FROM (%s) a (answer), json_each(answer -> 'facts') k," \
	" json_each_text(CASE json_typeof(k.value) WHEN 'object' THEN k.value ELSE '{}' END) i"

/* The answers for the comparison, from an array in $1 of [id, kind, name, value]. */
#define FACT_OBJECTS \
	"(SELECT json_agg(m) FROM (SELECT id, json_object_agg(kind, items) AS facts" \
	" FROM (SELECT f ->> 0 AS id, f ->> 1 AS kind, json_object_agg(f ->> 2, f -> 3) AS items" \
	" FROM json_array_elements($1::json) f GROUP BY 1, 2) k GROUP BY 1) m)"

static PGresult *read_rows(CtlReport *report, const CtlReportMember *member, const char *title,
						   const char *sql, const char *parameter);
static void reconnect(const CtlReport *report, const CtlReportMember *member);
static void record_lack(CtlReport *report, const CtlReportMember *member, const char *title,
						const char *cause);
static const char *explain_failure(PGconn *connection, const PGresult *error);
static PGresult *leave_out_guarded(PGresult *rows);
static char *stand_in(const char *text);
static void append_facts(PQExpBuffer facts, int id, const PGresult *rows);
static bool is_superuser(PGconn *connection);

/* A member's name may have any character. */
PQExpBuffer
ctl_member_report_file(CtlReport *report, const CtlReportMember *member, const char *name)
{
	char	   *directory = psprintf("%d-%.32s", member->id, member->name != NULL ? member->name : "member");

	for (char *c = directory; *c != '\0'; c++)
		if (IS_HIGHBIT_SET(*c) || !(isalnum((unsigned char) *c) || *c == '-' || *c == '.'))
			*c = '_';
	return ctl_report_file(report, psprintf("%s/%s", directory, name));
}

void
ctl_collect_parts(CtlReport *report, const CtlReportMember *member)
{
	for (const Part *part = parts; part < parts + lengthof(parts); part++)
	{
		const char *place = part->shared != NULL ? strstr(part->sql, "%s") : NULL;
		const char *sql = place == NULL ? part->sql :
			psprintf("%.*s%s%s", (int) (place - part->sql), part->sql, *part->shared, place + 2);
		PGresult   *rows = read_rows(report, member, part->title, sql, NULL);

		if (rows != NULL && part->is_text && PQgetlength(rows, 0, 0) == 0)
			record_lack(report, member, part->title, "the role is not a member of pgraft_monitor, or the server has logged none");
		else if (rows != NULL && part->is_text)
			appendPQExpBufferStr(ctl_member_report_file(report, member, part->file), PQgetvalue(rows, 0, 0));
		else if (rows != NULL)
			appendPQExpBuffer(ctl_member_report_file(report, member, part->file), "== %s\n%s", part->title,
							  PQntuples(rows) > 0 ? ctl_format_table(rows, PQclientEncoding(member->connection)) : "none\n\n");
		PQclear(rows);
	}
	if (ctl_value(ctl_try_query(member->connection, "SELECT 1 WHERE NOT pg_has_role('pg_read_all_settings', 'USAGE')",
								0, NULL, CTL_ANSWER_SECONDS)) != NULL)
		record_lack(report, member, "some settings", "the role is not a member of pg_read_all_settings");
	if (ctl_is_pooled(member->connection, CTL_ANSWER_SECONDS) &&
		PQstatus(member->connection) == CONNECTION_OK && !ctl_is_silent(member->connection))
		record_lack(report, member, "a direct connection",
					"it was reached only through a pooler, so its files may have another member's answers");
}

/* The members' values are compared after they were replaced, so no secret is sent to a server. */
void
ctl_collect_differences(CtlReport *report)
{
	CtlMember	compared[lengthof(report->members)];
	const CtlReportMember *judge = NULL;
	PQExpBuffer facts = createPQExpBuffer();
	PQExpBuffer names = createPQExpBuffer();
	bool		with_files = true;
	PGresult   *rows;
	int			n = 0;

	for (const CtlReportMember *member = report->members; member < CTL_END_OF_MEMBERS(report); member++)
		if (PQstatus(member->connection) == CONNECTION_OK && !member->is_witness &&
			!ctl_is_silent(member->connection))
		{
			compared[n++] = (CtlMember) {.id = psprintf("%d", member->id), .connection = member->connection, .answers = true};
			with_files &= is_superuser(member->connection);
		}
	for (int i = 0, answers = 0; i < n && n > 1; i++)
	{
		const CtlReportMember *member = ctl_report_member(report, ctl_number_of(compared[i].id));

		rows = read_rows(report, member, "its part of the differences",
						 psprintf(FACT_ROWS, ctl_facts_query(compared, n, with_files)), NULL);
		if (rows == NULL)
			continue;
		append_facts(facts, member->id, rows);
		appendPQExpBuffer(names, "%s%s", answers > 0 ? ", " : "", ctl_report_label(member));
		judge = ++answers > 1 ? member : NULL;
		PQclear(rows);
	}
	rows = judge == NULL ? NULL :
		read_rows(report, judge, "the comparison", psprintf("SELECT \"What\", \"Name\", \"Difference\" FROM (%s) d",
															ctl_comparison_query(FACT_OBJECTS, "''")), psprintf("[%s]", facts->data));
	if (judge == NULL)
		appendPQExpBufferStr(report->lacks, "The differences: fewer than two members with data could be compared.\n");
	else if (!with_files)
		appendPQExpBufferStr(report->lacks, "The differences of rules, user maps, dictionaries and libraries: the role is not a superuser.\n");
	if (rows != NULL)
		appendPQExpBuffer(ctl_report_file(report, "differences.txt"), "== differences between %s\n%s", names->data,
						  PQntuples(rows) > 0 ? ctl_format_table(rows, PQclientEncoding(judge->connection)) : "none\n");
	PQclear(rows);
	destroyPQExpBuffer(facts);
	destroyPQExpBuffer(names);
}

/* Returns the rows of a query without guarded text.  Otherwise records the failure, and returns NULL. */
static PGresult *
read_rows(CtlReport *report, const CtlReportMember *member, const char *title, const char *sql,
		  const char *parameter)
{
	PGconn	   *connection = member->connection;
	bool		was_open = PQstatus(connection) == CONNECTION_OK;
	PGresult   *rows = ctl_try_query(connection, sql, parameter != NULL, &parameter, CTL_SLOW_SECONDS);

	/* a change of the server's role ends its sessions */
	if (was_open && PQstatus(connection) != CONNECTION_OK)
	{
		reconnect(report, member);
		PQclear(rows);
		rows = ctl_try_query(connection, sql, parameter != NULL, &parameter, CTL_SLOW_SECONDS);
	}
	if (PQresultStatus(rows) == PGRES_TUPLES_OK)
		return leave_out_guarded(rows);
	record_lack(report, member, title, explain_failure(connection, rows));
	PQclear(rows);
	return NULL;
}

/*
 * Opens a new session with the member, or leaves its connection broken.  A list of hosts or a load balancer
 * can lead to another server this time.
 */
static void
reconnect(const CtlReport *report, const CtlReportMember *member)
{
	const char *identity[] = {psprintf("%d", member->id), report->cluster};
	CtlWait		wait = ctl_begin_wait(NULL, CTL_SECONDS(CTL_PROBE_SECONDS), CTL_SLOW_POLL_MS);

	while (ctl_keep_waiting(&wait))
	{
		ctl_reset(member->connection);
		if (ctl_value(ctl_try_query(member->connection, "SELECT 1 WHERE current_setting('pgraft.node_id') = $1"
									" AND current_setting('pgraft.cluster_id') = $2", 2, identity, CTL_ANSWER_SECONDS)) != NULL)
			return;
	}
	if (PQsocket(member->connection) >= 0)
		(void) shutdown(PQsocket(member->connection), SHUT_RDWR);
}

/* Records a missing part.  It joins the last line if that has the same member and cause. */
static void
record_lack(CtlReport *report, const CtlReportMember *member, const char *title, const char *cause)
{
	PQExpBuffer lacks = report->lacks;
	const char *begin = psprintf("%s, ", ctl_report_label(member));
	const char *end = psprintf(": %s.\n", cause);
	const char *newline = lacks->len > 0 ? memrchr(lacks->data, '\n', lacks->len - 1) : NULL;
	const char *line = newline != NULL ? newline + 1 : lacks->data;

	if (strncmp(line, begin, strlen(begin)) == 0 && strstr(line, end) != NULL)
	{
		lacks->len -= strlen(end);
		begin = ", ";
	}
	appendPQExpBuffer(lacks, "%s%s%s", begin, title, end);
}

/* Returns why a query has failed.  The server's own words may quote a value. */
static const char *
explain_failure(PGconn *connection, const PGresult *error)
{
	const char *state = PQresultErrorField(error, PG_DIAG_SQLSTATE);

	if (state == NULL || PQstatus(connection) != CONNECTION_OK)
		return "the server has stopped answering";
	if (ctl_has_state(error, "42501"))	/* insufficient_privilege */
		return "permission denied; the role must be a member of pgraft_monitor";
	if (ctl_has_state(error, "42704"))	/* undefined_object */
		return "its release of pgraft is too old";
	if (!ctl_has_state(error, "42"))
		return psprintf("the query has failed with SQLSTATE %s", state);
	return ctl_knows_schema(connection) ?
		psprintf("its SQL objects of version %s do not have this (SQLSTATE %s)", ctl_objects_version(connection), state) :
		"the database does not have the extension";
}

/* Replaces each cell whose guard is not true, and returns the rows without the guards.  It frees `rows`. */
static PGresult *
leave_out_guarded(PGresult *rows)
{
	for (int guard = PQnfields(rows) - 1; guard > 0 && PQfname(rows, guard)[0] == GUARD; guard--)
	{
		char	   *name = pg_strdup(PQfname(rows, guard));
		int			column = PQfnumber(rows, psprintf("\"%s\"", name + 1));

		for (int i = 0; i < PQntuples(rows); i++)
		{
			char	   *text = PQgetvalue(rows, i, guard)[0] == 't' || PQgetisnull(rows, i, column) ? NULL :
				stand_in(PQgetvalue(rows, i, column));

			if ((text != NULL && !PQsetvalue(rows, i, column, text, (int) strlen(text))) ||
				!PQsetvalue(rows, i, guard, NULL, -1))
				pg_fatal("out of memory");
		}
		rows = ctl_drop_empty_column(rows, name);
	}
	return rows;
}

/* Returns what stands for a text.  Equal texts get the same number, which says nothing else about them. */
static char *
stand_in(const char *text)
{
	static CtlList known;
	const CtlListCell *cell = known.head;
	int			number = 1;

	for (; cell != NULL && strcmp(cell->text, text) != 0; cell = cell->next)
		number++;
	if (cell == NULL)
		ctl_list_add_text(&known, text);
	return psprintf("(left out #%d)", number);
}

/* Appends the rows of FACT_ROWS as elements of the array for FACT_OBJECTS. */
static void
append_facts(PQExpBuffer facts, int id, const PGresult *rows)
{
	for (int i = 0; i < PQntuples(rows); i++)
	{
		appendPQExpBuffer(facts, "%s[%d", facts->len > 0 ? "," : "", id);
		for (int column = 0; column < PQnfields(rows); column++)
		{
			appendPQExpBufferStr(facts, PQgetisnull(rows, i, column) ? ",null" : ",");
			if (!PQgetisnull(rows, i, column))
				ctl_append_json_string(facts, PQgetvalue(rows, i, column));
		}
		appendPQExpBufferChar(facts, ']');
	}
}

static bool
is_superuser(PGconn *connection)
{
	const char *value = PQparameterStatus(connection, "is_superuser");

	return value != NULL && strcmp(value, "on") == 0;
}
