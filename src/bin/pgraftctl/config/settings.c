/*-------------------------------------------------------------------------
 *
 * settings.c
 *	  pgraftctl config: shows and changes settings of PostgreSQL on all members.
 *
 * A change goes this way:
 *
 *		each member that answers checks the new values, and nothing is changed if one refuses
 *		a login with the new values must succeed (config/login_check.c)
 *		the cluster stores them, from where each member takes them, also one that we cannot reach
 *		we wait until the members that answer have read them
 *		an older value of ALTER SYSTEM would win over them, so it is removed
 *		if a login fails now, both are taken back
 *		members that need a restart are restarted one after the other, if that is wanted
 *
 * In which order members are restarted does not matter for values that standbys need to have,
 * such as max_connections: pgraft reserves the shared memory that a standby needs
 * (src/hooks/recovery_shmem.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/config/settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/cluster_settings.h"

#include "cli/cli.h"
#include "cluster/note.h"
#include "conf/conf.h"
#include "config/config.h"
#include "control/control.h"
#include "datadir/datadir.h"

/* Columns of find_own_values() */
typedef enum OwnStatement
{
	OWN_RESET = 1,
	OWN_RESTORE
} OwnStatement;

static const char *const *arrays_of(const CtlSettings *changes);
static char *array_of(char *const *texts, int n);
static const char *find_refused(PGconn *connection, const CtlSettings *changes, const PGresult *error);
static bool cause_error(PGconn *connection, const CtlSettings *changes, const PGresult *error);
static void confirm_risks(PGconn *connection, const CtlOptions *options, const CtlSettings *changes);
static void apply(PGconn *connection, const CtlOptions *options, const CtlSettings *changes,
				  CtlMember *members, int n);
static int	store(PGconn *connection, const CtlOptions *options, const CtlSettings *changes,
				  const CtlMember *members, int n);
static bool wait_for_settings(const CtlMember *member, const CtlOptions *options, const char *revision);
static PGresult *find_own_values(const CtlMember *member, const CtlSettings *changes, bool checked_by_login);
static void alter_own_values(const CtlMember *member, const PGresult *own, OwnStatement statement);
static bool report_overruled(const CtlMember *member, const CtlSettings *changes);
static bool report_later_lines(const CtlMember *member, const CtlSettings *changes);
static bool report_witnesses(PGconn *connection, const CtlSettings *changes);
static bool report_lost_settings(const CtlMember *member);
static void finish(const CtlOptions *options, const CtlSettings *changes, const CtlMember *members, int n,
				   bool has_witness);
static void finish_restarts(PGconn *connection, const CtlOptions *options);
static char *edit_in_editor(const CtlSettings *present);
static char *read_settings(const char *path, bool may_be_blank, CtlSettings *wanted);
static bool find_differences(const CtlSettings *present, const CtlSettings *wanted, CtlSettings *changes);

/* ----------------------------------------------------------------
 * show
 * ----------------------------------------------------------------
 */

static const char *const facts_query =
"SELECT json_build_object('id', current_setting('pgraft.node_id')::int, 'primary', pgraft_is_primary(),"
" 'settings', (SELECT json_object_agg(name, json_build_array("
"CASE WHEN setting = reset_val THEN current_setting(name) ELSE reset_val END, pending_restart,"
" pgraft_setting_owner(name) = 'common' AND context <> 'internal' AND source <> 'override'"
" AND name NOT LIKE 'transaction\\_%')) FROM pg_settings))";

static const char *const show_query =
"WITH member AS (SELECT (answer->>'id')::int AS id, (answer->>'primary')::boolean AS is_primary, answer->'settings' AS settings"
" FROM json_array_elements(%s::json) answer),"
" present AS (SELECT id, is_primary, s.key AS name, s.value->>0 AS value, (s.value->>1)::boolean AS waits,"
" (s.value->>2)::boolean AS counts FROM member, json_each(settings) s),"
" seen AS (SELECT name, value, bool_or(is_primary) AS is_primary, bool_and(counts) AS counts, min(id) AS first,"
" CASE WHEN count(*) > 1 THEN 'members ' ELSE 'member ' END || string_agg(id::text, ', ' ORDER BY id) AS ids"
" FROM present GROUP BY 1, 2),"
" setting AS (SELECT name, max(value) FILTER (WHERE is_primary) AS value, bool_and(counts) AND count(*) > 1 AS differs,"
" CASE WHEN count(*) > 1 THEN string_agg(CASE value WHEN '' THEN 'empty' ELSE value END || ' on ' || ids, '; ' ORDER BY first) END AS difference"
" FROM seen GROUP BY 1)"
" SELECT s.name AS \"Setting\", coalesce(c.value, s.value) AS \"Value\","
" CASE WHEN c.name IS NOT NULL THEN 'all members' ELSE 'each member' END AS \"Set for\","
" s.difference AS \"Differs\","
" (SELECT string_agg(id::text, ', ' ORDER BY id) FROM present p WHERE p.name = s.name AND waits) AS \"Waits for a restart on\""
" FROM setting s LEFT JOIN pgraft_common_settings() c ON c.name = s.name"
" WHERE CASE WHEN cardinality(%s::text[]) > 0 THEN lower(s.name) = ANY (lower(%s)::text[])"
" ELSE c.name IS NOT NULL OR s.differs END ORDER BY lower(s.name) COLLATE \"C\"";

void
ctl_config_show(PGconn *connection, const CtlOptions *options)
{
	CtlMember  *members = NULL;
	char	   *answers;
	char	   *names;
	int			found;
	bool		all_exist = true;
	int			n = ctl_connect_members(connection, &members);

	ctl_exit_unless(n > 0);
	names = array_of(options->arguments, options->n_arguments);
	names = PQescapeLiteral(connection, names, strlen(names));
	answers = ctl_query_all_members(connection, members, n, facts_query);
	found = ctl_print_query(connection, psprintf(show_query, answers, names, names), options->format,
							options->n_arguments > 0 ? "There is no such setting." :
							"There are no shared settings, and no differences.");
	if (options->format == CTL_PRETTY &&
		(names = ctl_value(ctl_query(connection, "SELECT string_agg(node_id::text, ', ' ORDER BY node_id)"
									 " FROM pg_stat_pgraft_members WHERE role = 'witness'", 0, NULL, CTL_OR_EXIT))) != NULL)
		printf("Witnesses keep their own settings, and are not shown: %s\n", names);
	fflush(stdout);
	for (int i = 0; found < options->n_arguments && i < options->n_arguments; i++)
		if (!ctl_has_setting(connection, options->arguments[i]))
		{
			ctl_report_unknown_setting(connection, options->arguments[i]);
			all_exist = false;
		}
	ctl_exit_unless(all_exist);
}

/* ----------------------------------------------------------------
 * set
 * ----------------------------------------------------------------
 */

static const char *const check_query = "SELECT pgraft_check_settings($1::text[], $2::text[])";

int
ctl_config_set(const CtlOptions *options, bool reset)
{
	CtlSettings changes = {0};

	for (int i = 0; i < options->n_arguments; i++)
	{
		const char *argument = options->arguments[i];
		const char *error = NULL;

		if ((strchr(argument, '=') == NULL) != reset)
			return ctl_wrong_usage("wrong arguments: \"pgraftctl %s\"",
								   reset ? "config set --reset NAME..." : "config set NAME=VALUE...");
		if (reset)
			ctl_put_setting(&changes, pnstrdup(argument, strcspn(argument, "\r")), NULL);
		else if ((error = ctl_read_assignment(argument, &changes)) != NULL)
		{
			pg_log_error("invalid argument \"%s\": %s", argument, error);
			pg_log_error_hint("Give the value without quotes, or in single quotes as in \"postgresql.conf\".");
			return CTL_USAGE;
		}
	}
	if (options->restart)
	{
		ctl_connect_and_warn_of_slots(options, CTL_RISK_SWITCHOVER, NULL);
		ctl_confirm_change(options, NULL, NULL,
						   "This restarts the members of {cluster} that need it, one at a time, and can switch over.  Continue?");
	}
	ctl_change_settings(ctl_connect_to_cluster(options), options, &changes, NULL);
	return CTL_OK;
}

/* Returns the names and the values as two arrays of SQL. */
static const char *const *
arrays_of(const CtlSettings *changes)
{
	const char **arrays = pg_malloc(sizeof(char *) * 2);

	arrays[0] = array_of(changes->names, changes->n);
	arrays[1] = array_of(changes->values, changes->n);
	return arrays;
}

/* Nulls are those of SQL. */
static char *
array_of(char *const *texts, int n)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferChar(text, '{');
	for (int i = 0; i < n; i++)
	{
		appendPQExpBufferStr(text, i > 0 ? "," : "");
		if (texts[i] != NULL)
			appendPQExpBuffer(text, "\"%s\"", ctl_escape(texts[i], "\"\\"));
		else
			appendPQExpBufferStr(text, "NULL");
	}
	appendPQExpBufferChar(text, '}');
	return text->data;
}

void
ctl_change_settings(PGconn *connection, const CtlOptions *options, const CtlSettings *changes,
					const char *text)
{
	CtlMember  *members = NULL;
	int			code;
	int			n;
	int			i;

	/* first here, where an error needs no explanation */
	code = ctl_check_settings(connection, changes, text);
	if (code != CTL_OK)
		exit(code);
	confirm_risks(connection, options, changes);
	n = ctl_connect_members(connection, &members);
	ctl_exit_unless(n >= 0);
	for (i = 0; i < n && code == CTL_OK; i++)
		if (members[i].answers)
			code = ctl_check_settings(members[i].connection, changes, text);
	if (code != CTL_OK)
	{
		pg_log_error("member %s refused the change, and no member was changed", members[i - 1].id);
		exit(code);
	}
	apply(connection, options, changes, members, n);
	for (i = 0; i < n; i++)
		alter_own_values(&members[i], find_own_values(&members[i], changes, false), OWN_RESET);
	ctl_allow_interrupt();
	finish(options, changes, members, n, report_witnesses(connection, changes));
}

PGresult *
ctl_try_settings(PGconn *connection, const CtlSettings *changes)
{
	return ctl_try_query(connection, check_query, 2, arrays_of(changes), CTL_USER_TIMEOUT);
}

int
ctl_check_settings(PGconn *connection, const CtlSettings *changes, const char *text)
{
	PGresult   *result = ctl_try_settings(connection, changes);
	bool		is_refused = PQresultStatus(result) != PGRES_TUPLES_OK;
	bool		is_undefined = ctl_has_state(result, "42704");
	const char *name = is_refused && (text != NULL || is_undefined) ?
		find_refused(connection, changes, result) : NULL;
	int			line = name != NULL && text != NULL ? ctl_line_of_setting(text, name) : 0;
	int			code = is_refused ? CTL_FAILED : CTL_OK;

	if (is_undefined && name != NULL && !ctl_has_setting(connection, name))
		ctl_report_unknown_setting(connection, name);
	else if (is_refused)
		code = ctl_report(connection, result);
	if (line > 0)
		pg_log_error_hint("See line %d.", line);
	PQclear(result);
	return code;
}

/* Returns the name of the setting that causes the same error alone, or NULL. */
static const char *
find_refused(PGconn *connection, const CtlSettings *changes, const PGresult *error)
{
	static const CtlSettings none = {0};

	if (PQresultErrorField(error, PG_DIAG_SQLSTATE) == NULL || cause_error(connection, &none, error))
		return NULL;
	for (int i = 0; i < changes->n; i++)
		if (cause_error(connection, &(CtlSettings) {1, &changes->names[i], &changes->values[i]}, error))
			return changes->names[i];
	return NULL;
}

/* Returns whether these changes get that error.  One about the encoding also shows the bytes that follow. */
static bool
cause_error(PGconn *connection, const CtlSettings *changes, const PGresult *error)
{
	PGresult   *result = ctl_try_settings(connection, changes);
	bool		same = ctl_has_state(error, "22021") ? ctl_has_state(result, "22021") :
		strcmp(PQresultErrorMessage(error), PQresultErrorMessage(result)) == 0;

	PQclear(result);
	return same;
}

/* The server has accepted the values, so their beginnings tell them apart. */
static void
confirm_risks(PGconn *connection, const CtlOptions *options, const CtlSettings *changes)
{
	static const char loses[] = "Acknowledged commits can be lost with this change.  Apply it to {cluster}?";
	static const char locks[] = "This change locks clients out.  Apply it to {cluster}?";
	static const char *const off[] = {"0", "f", "n", "of", "local", NULL};
	static const char *const on[] = {"1", "t", "y", "on", "serializable", NULL};
	static const struct
	{
		const char *name;
		const char *const *values;
		const char *effect;
		const char *question;
	}			risks[] = {
		{"default_transaction_read_only", on, "clients cannot write, and cannot find a primary", locks},
		{"default_transaction_isolation", on, "every query on a standby fails", locks},
		{"synchronous_commit", off, "commits do not wait for standbys, so a failover can lose them", loses},
		{"fsync", off, "a power loss can destroy commits that a member has confirmed", loses},
		{"full_page_writes", off, "a power loss can corrupt data, and pg_rewind does not work", loses}
	};
	const char *question = NULL;

	for (size_t risk = 0; risk < lengthof(risks); risk++)
	{
		int			i = ctl_find_setting(changes, risks[risk].name);
		const char *value = i >= 0 ? changes->values[i] : NULL;
		const char *const *risky;

		for (risky = risks[risk].values; value != NULL && *risky != NULL; risky++)
		{
			if (pg_strncasecmp(value, *risky, strlen(*risky)) != 0)
				continue;
			pg_log_warning("with %s = %s, %s", risks[risk].name, value, risks[risk].effect);
			question = risks[risk].question;
		}
	}
	if (question != NULL)
		ctl_confirm_change(options, connection, NULL, question);
}

int
ctl_read_shared_settings(PGconn *connection, CtlSettings *present)
{
	int			code;
	PGresult   *rows = ctl_read(connection, "SELECT name, value FROM pgraft_common_settings() ORDER BY lower(name)",
								0, NULL, &code);

	for (int i = 0; i < PQntuples(rows); i++)
		ctl_put_setting(present, PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1));
	PQclear(rows);
	return code;
}

/* Takes the change back if it locks clients out. */
static void
apply(PGconn *connection, const CtlOptions *options, const CtlSettings *changes, CtlMember *members, int n)
{
	CtlLoginCheck check = {.members = members, .n = n};
	CtlSettings present = {0};
	CtlSettings back = {0};
	PGresult  **own = pg_malloc(sizeof(PGresult *) * n);
	int			code = CTL_OK;

	ctl_try_logins(connection, arrays_of(changes), &check);

	/* a role that cannot read the old values cannot restore them */
	check.incomplete = check.incomplete &&
		ctl_value(ctl_query(connection, "SELECT 1 WHERE pg_has_role('pg_read_all_settings', 'USAGE')", 0, NULL, CTL_OR_EXIT)) != NULL;
	if (check.incomplete)
		code = ctl_read_shared_settings(connection, &present);
	for (int i = 0; i < n && code == CTL_OK; i++)
		if (!members[i].answers)
			pg_log_warning("member %s applies the change as soon as it can, without checking it first", members[i].id);

	/* a repeated command would not know the old values, or could not log in */
	ctl_defer_interrupt();
	if (code == CTL_OK)
		code = store(connection, options, changes, members, n);
	if (code != CTL_OK)
		exit(code);
	for (int i = 0; i < n; i++)
	{
		own[i] = find_own_values(&members[i], changes, true);
		alter_own_values(&members[i], own[i], OWN_RESET);
	}
	if (ctl_verify_logins(&check))
		return;
	for (int i = 0; i < n; i++)
		alter_own_values(&members[i], own[i], OWN_RESTORE);
	for (int i = 0; i < changes->n; i++)
	{
		int			j = ctl_find_setting(&present, changes->names[i]);

		ctl_put_setting(&back, changes->names[i], j >= 0 ? present.values[j] : NULL);
	}
	if (store(connection, options, &back, members, n) != CTL_OK)
	{
		pg_log_error("could not roll back the change on all members");
		exit(CTL_UNKNOWN);
	}
	pg_log_info("the change was rolled back, and all members have their old values");
	exit(CTL_FAILED);
}

/* Waits until the members that answer have read the values.  Returns the exit code. */
static int
store(PGconn *connection, const CtlOptions *options, const CtlSettings *changes,
	  const CtlMember *members, int n)
{
	int			code;
	char	   *revision = ctl_value(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_set_settings($1::text[], $2::text[])"), 2,
											   arrays_of(changes), &code));

	for (int i = 0; i < n && revision != NULL; i++)
		if (members[i].answers && !wait_for_settings(&members[i], options, revision))
			return CTL_UNKNOWN;
	return code;
}

/* The session reads the files again with the next query after the server has been signalled to reload. */
static bool
wait_for_settings(const CtlMember *member, const CtlOptions *options, const char *revision)
{
	char	   *question = psprintf("SELECT coalesce(nullif(current_setting('pgraft.settings_revision', true), '')::bigint, 0) >= %s",
									revision);

	if (ctl_wait_until(member->connection, question, options->timeout_seconds,
					   psprintf("member %s to read the new settings", member->id)))
		return true;
	pg_log_error_detail("The cluster has stored the change.  The member applies it as soon as it can.");
	pg_log_error_hint("See the server log of that member.  Its \"postgresql.conf\" must include \"pgraft.auto.conf\" at the end.");
	return false;
}

/*
 * What ALTER SYSTEM has set on the member wins over what is set for all of them.  Returns a row for each
 * such value.  checked_by_login: only those that ctl_verify_logins() tries.  That leaves out the lists of
 * quoted names, which ALTER SYSTEM cannot restore from one literal.
 */
static PGresult *
find_own_values(const CtlMember *member, const CtlSettings *changes, bool checked_by_login)
{
	return !member->answers ? NULL :
		ctl_try_query(member->connection,
					  psprintf("SELECT DISTINCT ON (s.name) s.name, format('ALTER SYSTEM RESET %%I', s.name),"
							   " format('ALTER SYSTEM SET %%I = %%L', s.name, s.setting)"
							   " FROM (SELECT lower(name) AS name, setting, seqno FROM pg_file_settings"
							   " WHERE sourcefile LIKE '%%/postgresql.auto.conf') s"
							   " JOIN unnest($1::text[], $2::text[]) c (name, value) ON lower(c.name) = s.name"
							   " WHERE c.value IS NOT NULL AND %s = (s.name IN (SELECT lower(name) FROM pg_settings WHERE context = 'sighup' AND name !~ '_libraries$'))"
							   " ORDER BY s.name, s.seqno DESC", checked_by_login ? "true" : "false"),
					  2, arrays_of(changes), CTL_SLOW_SECONDS);
}

/* Removes or restores these values, and waits until the member has read its files. */
static void
alter_own_values(const CtlMember *member, const PGresult *own, OwnStatement statement)
{
	const char *done = statement == OWN_RESET ? "removed" : "restored";
	char	   *loaded;

	if (PQntuples(own) == 0)
		return;
	for (int i = 0; i < PQntuples(own); i++)
	{
		PGresult   *result = ctl_try_query(member->connection, PQgetvalue(own, i, statement), 0, NULL,
										   CTL_SLOW_SECONDS);

		if (PQresultStatus(result) == PGRES_COMMAND_OK)
			printf("Member %s had its own value of %s by ALTER SYSTEM.  That value is %s.\n",
				   member->id, PQgetvalue(own, i, 0), done);
		else
			pg_log_warning("the local value of %s on member %s could not be %s: %s", PQgetvalue(own, i, 0),
						   member->id, done, ctl_reason(member->connection));
		PQclear(result);
	}
	loaded = ctl_value(ctl_try_query(member->connection, "SELECT pg_conf_load_time() FROM pg_reload_conf()", 0, NULL, CTL_SLOW_SECONDS));
	if (loaded != NULL)
		(void) ctl_wait_until(member->connection,
							  psprintf("SELECT pg_conf_load_time() > '%s'", loaded),
							  CTL_SLOW_SECONDS, psprintf("member %s to read its settings", member->id));
}

/* True after a warning: the server's command line wins over all files. */
static bool
report_overruled(const CtlMember *member, const CtlSettings *changes)
{
	PGresult   *own = ctl_try_query(member->connection,
									"SELECT s.name FROM unnest($1::text[], $2::text[]) c (name, value)"
									" JOIN pg_settings s ON lower(s.name) = lower(c.name)"
									" WHERE s.source = 'command line' AND c.value NOT IN (s.setting, current_setting(s.name))",
									2, arrays_of(changes), CTL_SLOW_SECONDS);
	int			i;

	for (i = 0; i < PQntuples(own); i++)
		pg_log_warning("member %s keeps the value of %s from the command line of its server", member->id,
					   PQgetvalue(own, i, 0));
	if (i > 0)
		pg_log_warning_hint("Stop that server, and start it without the option.");
	PQclear(own);
	return i > 0;
}

/* True after a warning: people append lines to postgresql.conf, behind pgraft's include directives. */
static bool
report_later_lines(const CtlMember *member, const CtlSettings *changes)
{
	PGresult   *own = ctl_try_query(member->connection,
									"SELECT f.name, f.sourceline, f.sourcefile"
									" FROM (SELECT DISTINCT ON (1) lower(name) AS name, setting, sourceline, sourcefile"
									" FROM pg_file_settings ORDER BY 1, seqno DESC) f"
									" JOIN unnest($1::text[], $2::text[]) c (name, value) ON lower(c.name) = f.name"
									" WHERE f.setting <> c.value AND f.sourcefile NOT LIKE '%/" PGRAFT_CLUSTER_CONF "'",
									2, arrays_of(changes), CTL_SLOW_SECONDS);
	int			i;

	for (i = 0; i < PQntuples(own); i++)
		pg_log_warning("member %s keeps the value of %s from line %s of \"%s\"", member->id,
					   PQgetvalue(own, i, 0), PQgetvalue(own, i, 1), PQgetvalue(own, i, 2));
	if (i > 0 && strstr(PQgetvalue(own, i - 1, 2), "/" CTL_OVERRIDES_FILE) != NULL)
		pg_log_warning_hint("The cluster file gives that member its own value, in \"members.MEMBER.settings.%s\".", PQgetvalue(own, i - 1, 0));
	else if (i > 0)
		pg_log_warning_hint("Remove the line, and run \"pg_ctl reload\" on that member.");
	PQclear(own);
	return i > 0;
}

/* True if there is a witness.  It keeps its own settings (src/ha/cluster_conf.c). */
static bool
report_witnesses(PGconn *connection, const CtlSettings *changes)
{
	PGresult   *witnesses = ctl_read(connection, "SELECT node_id, name FROM pg_stat_pgraft_members"
									 " WHERE role = 'witness' ORDER BY node_id", 0, NULL, NULL);
	int			n = PQntuples(witnesses);

	for (int i = 0; i < n; i++)
		printf("Member %s is a witness (%s), and does not get this change.\n", PQgetvalue(witnesses, i, 0),
			   PQgetvalue(witnesses, i, 1));
	PQclear(witnesses);
	if (n == 0)
		return false;
	printf("A witness needs pgraft's timeouts, limits and certificate settings, but no tuning for data.\n"
		   "If it needs this change, edit \"pgraft.conf\" in its data directory to have:\n");
	for (int i = 0; i < changes->n; i++)
	{
		if (changes->values[i] != NULL)
			printf("    %s", ctl_conf_entry(changes->names[i], changes->values[i]));
		else
			printf("    # no line for %s\n", changes->names[i]);
	}
	printf("Then run \"pg_ctl reload\" there, or restart it if the setting needs that.\n");
	return true;
}

/* Warns and returns true if the member has lost an include line.  Its views of the files then mislead. */
static bool
report_lost_settings(const CtlMember *member)
{
	char	   *code = ctl_value(ctl_try_query(member->connection, "SELECT code FROM pgraft_health_findings() WHERE code = 'settings_lost'",
											   0, NULL, CTL_SLOW_SECONDS));

	if (code != NULL)
		pg_log_warning("member %s has lost a part of its configuration, and must not be restarted; see \"pgraftctl status\" there", member->id);
	return code != NULL;
}

/* Says what waits for a restart, or restarts these members. */
static void
finish(const CtlOptions *options, const CtlSettings *changes, const CtlMember *members, int n,
	   bool has_witness)
{
	bool		waits = false;
	bool		overruled = false;
	bool		all = true;

	for (int i = 0; i < n; i++)
	{
		bool		is_intact = members[i].answers && !report_lost_settings(&members[i]);
		char	   *names = !is_intact ? NULL :
			ctl_value(ctl_try_query(members[i].connection, "SELECT string_agg(name, ', ' ORDER BY name) FROM pg_settings"
									" WHERE pending_restart AND source NOT IN ('override', 'command line')"
									" OR name = 'max_prepared_transactions' AND setting <> reset_val", 0, NULL, CTL_SLOW_SECONDS));

		if (names != NULL)
		{
			printf("Member %s needs a restart for: %s\n", members[i].id, names);
			waits = true;
		}
		if (members[i].answers && report_overruled(&members[i], changes))
			overruled = true;
		if (is_intact && report_later_lines(&members[i], changes))
			overruled = true;
		all = all && members[i].answers;
	}
	fflush(stdout);
	if (!waits && overruled)
		printf("The change is stored, but it is not in effect on all members.\n");
	else if (!waits && has_witness)
		printf("Done: the change is in effect on the data members%s.\n", all ? "" : " that answer");
	else if (!waits)
		printf("Done: the change is in effect%s.\n", all ? "" : " on the members that answer");
	else if (options->restart)
		ctl_restart_all(options, true);
	else
		printf("To restart these members one at a time, run \"%s\".\n",
			   ctl_command(options, "restart --rolling --pending"));
}

/* ----------------------------------------------------------------
 * edit
 * ----------------------------------------------------------------
 */

/* The file stays if what somebody has typed was not applied. */
void
ctl_config_edit(PGconn *connection, const CtlOptions *options)
{
	CtlSettings present = {0};
	CtlSettings wanted = {0};
	CtlSettings changes = {0};
	const char *path = options->arguments[0];
	const char *text;

	ctl_exit_unless(ctl_read_shared_settings(connection, &present) == CTL_OK);
	if (options->n_arguments == 0)
		path = edit_in_editor(&present);
	if (options->restart)
		ctl_warn_of_slots(connection, CTL_RISK_SWITCHOVER, NULL);
	text = read_settings(path, options->n_arguments == 0 || present.n == 0, &wanted);
	if (!find_differences(&present, &wanted, &changes))
	{
		printf("Nothing was changed.\n");
		if (options->restart)
			finish_restarts(connection, options);
	}
	else
	{
		ctl_confirm_change(options, connection, NULL, "Apply these changes to {cluster}?");
		ctl_change_settings(connection, options, &changes, text);
	}
	ctl_discard_edit();
}

/* Makes the restarts that an interrupted command has left pending. */
static void
finish_restarts(PGconn *connection, const CtlOptions *options)
{
	if (ctl_value(ctl_read(connection, "SELECT nullif(current_setting('pgraft.pending_restarts', true), '')",
						   0, NULL, CTL_OR_EXIT)) == NULL)
		return;
	ctl_confirm_change(options, connection, NULL, "Restart the members of {cluster} whose settings need it?");
	ctl_restart_all(options, true);
}

/* Lets the user edit the present settings, and returns the path of the file. */
static char *
edit_in_editor(const CtlSettings *present)
{
	PQExpBuffer text = createPQExpBuffer();

	appendPQExpBufferStr(text, "# PostgreSQL settings for all members, as in postgresql.conf: name = 'value'\n"
						 "# Without a line here, the value in each member's own files applies.\n");
	for (int i = 0; i < present->n; i++)
		appendPQExpBufferStr(text, ctl_conf_entry(present->names[i], present->values[i]));
	return ctl_edit_text("settings", text->data);
}

/* Adds the settings of a file to `wanted`, and returns its text.  Exits if it is not valid. */
static char *
read_settings(const char *path, bool may_be_blank, CtlSettings *wanted)
{
	char	   *text = ctl_read_input(path);
	const char *error;
	int			number = 0;

	ctl_exit_unless(text != NULL && (may_be_blank || ctl_check_not_blank(text, path, "shared settings")));
	error = ctl_read_edited(text, wanted, &number);
	if (error == NULL)
		return text;
	if (wanted->n > CTL_MAX_SETTINGS)
		pg_fatal("%s", error);
	pg_log_error("line %d is not a setting: %s", number, error);
	pg_log_error_hint("Write: name = 'value'");
	exit(CTL_FAILED);
}

/* Prints them as "diff" does, and adds them to `changes`.  Returns false if there are none. */
static bool
find_differences(const CtlSettings *present, const CtlSettings *wanted, CtlSettings *changes)
{
	for (int i = 0; i < present->n; i++)
	{
		int			j = ctl_find_setting(wanted, present->names[i]);

		if (j < 0 || strcmp(wanted->values[j], present->values[i]) != 0)
			printf("-%s", ctl_conf_entry(present->names[i], present->values[i]));
		if (j < 0)
			ctl_put_setting(changes, present->names[i], NULL);
	}
	for (int i = 0; i < wanted->n; i++)
	{
		int			j = ctl_find_setting(present, wanted->names[i]);

		if (j >= 0 && strcmp(wanted->values[i], present->values[j]) == 0)
			continue;
		printf("+%s", ctl_conf_entry(wanted->names[i], wanted->values[i]));
		ctl_put_setting(changes, wanted->names[i], wanted->values[i]);
	}
	fflush(stdout);
	return changes->n > 0;
}
