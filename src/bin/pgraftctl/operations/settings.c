/*-------------------------------------------------------------------------
 *
 * settings.c
 *	  pgraftctl config: shows and changes settings of PostgreSQL on all members.
 *
 * A change goes this way:
 *
 *		each member that answers checks the new values, and nothing is changed if one refuses
 *		the cluster stores them, from where each member takes them, also one that we cannot ask
 *		we wait until the members that answer have read them
 *		an older value of ALTER SYSTEM would win over them, so it is removed
 *		members that need a restart are restarted one after the other, if that is wanted
 *
 * In which order members are restarted does not matter for values that standbys need to have,
 * such as max_connections: pgraft makes the room that a standby needs (src/hooks/room.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/operations/settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cli/options.h"
#include "cli/parser.h"
#include "cluster/comparison.h"
#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "cluster/query.h"
#include "conf/syntax.h"
#include "operations/restart.h"
#include "operations/settings.h"
#include "util/spawn.h"

#define ASK_SECONDS 10

/* New values by name; NULL = reset. */
typedef struct Changes
{
	int			n;
	char	  **names;
	char	  **values;
	const char *parameters[2];	/* the same as arrays of SQL */
} Changes;

static void complete_changes(Changes *changes);
static char *array_of(char *const *texts, int n);
static int	change(PGconn *connection, const CtlOptions *options, Changes *changes);
static bool confirm_risks(const CtlOptions *options, const Changes *changes);
static int	store(PGconn *connection, const CtlOptions *options, const Changes *changes, CtlMember *members,
				  int n);
static bool wait_for_settings(const CtlMember *member, const CtlOptions *options, const char *revision);
static void remove_own_values(const CtlMember *member, const Changes *changes);
static bool report_overruled(const CtlMember *member, const Changes *changes);
static bool report_witnesses(PGconn *connection, const Changes *changes);
static int	finish(const CtlOptions *options, const Changes *changes, const CtlMember *members, int n,
				   bool has_witness);
static int	edit(PGconn *connection, const CtlOptions *options);
static char *write_file(const PGresult *present);
static bool run_editor(const char *path);
static bool read_settings(const char *path, Changes *changes);
static bool read_setting(char *line, Changes *changes);
static bool find_differences(const PGresult *present, Changes *changes);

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

int
ctl_config_show(const CtlOptions *options)
{
	PGconn	   *connection;
	CtlMember  *members = NULL;
	char	   *answers = NULL;
	char	   *names;
	int			found = 0;
	int			code = CTL_FAILED;
	int			n;

	connection = ctl_connect(options);
	if (connection == NULL)
		return CTL_FAILED;
	n = ctl_connect_members(connection, &members);
	names = array_of(options->arguments, options->n_arguments);
	names = PQescapeLiteral(connection, names, strlen(names));
	if (n > 0)
		answers = ctl_ask_everybody(connection, members, n, facts_query);
	if (answers != NULL)
		code = ctl_print_found(connection, psprintf(show_query, answers, names, names), options->format,
							   "No setting is set for all members, and none differs.", &found);
	if (code == CTL_OK && found < options->n_arguments)
	{
		pg_log_error("some of these settings do not exist");
		code = CTL_FAILED;
	}
	ctl_close_members(members, n);
	PQfinish(connection);
	return code;
}

/* ----------------------------------------------------------------
 * set
 * ----------------------------------------------------------------
 */

int
ctl_config_set(const CtlOptions *options, bool reset)
{
	Changes		changes;
	PGconn	   *connection;
	int			code;
	int			i;

	memset(&changes, 0, sizeof(changes));
	changes.names = pg_malloc0(sizeof(char *) * (size_t) options->n_arguments);
	changes.values = pg_malloc0(sizeof(char *) * (size_t) options->n_arguments);
	for (i = 0; i < options->n_arguments; i++)
	{
		char	   *equals = strchr(options->arguments[i], '=');

		if ((equals == NULL) != reset)
			break;
		changes.names[changes.n] = pnstrdup(options->arguments[i], strcspn(options->arguments[i], "="));
		changes.values[changes.n++] = equals != NULL ? equals + 1 : NULL;
	}
	if (i < options->n_arguments)
		return ctl_wrong_usage("wrong arguments: \"pgraftctl %s\"",
							   reset ? "config set --reset NAME..." : "config set NAME=VALUE...");
	if (options->restart &&
		!ctl_confirm(options, "This restarts the members that need it, one after the other, and can switch over.  Continue?"))
		return CTL_FAILED;
	connection = ctl_connect(options);
	if (connection == NULL)
		return CTL_FAILED;
	code = change(connection, options, &changes);
	PQfinish(connection);
	return code;
}

static void
complete_changes(Changes *changes)
{
	changes->parameters[0] = array_of(changes->names, changes->n);
	changes->parameters[1] = array_of(changes->values, changes->n);
}

/* Nulls are those of SQL. */
static char *
array_of(char *const *texts, int n)
{
	PQExpBuffer text = createPQExpBuffer();
	int			i;

	appendPQExpBufferChar(text, '{');
	for (i = 0; i < n; i++)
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

/* Exit code. */
static int
change(PGconn *connection, const CtlOptions *options, Changes *changes)
{
	static const char *const check = "SELECT pgraft_check_settings($1::text[], $2::text[])";
	CtlMember  *members = NULL;
	int			code;
	int			n;
	int			i;

	complete_changes(changes);

	/* first here, where an error needs no explanation */
	PQclear(ctl_query(connection, check, 2, changes->parameters, &code));
	if (code != CTL_OK)
		return code;
	if (!confirm_risks(options, changes))
		return CTL_FAILED;
	n = ctl_connect_members(connection, &members);
	if (n < 0)
		return CTL_FAILED;
	for (i = 0; i < n && code == CTL_OK; i++)
		if (members[i].answers)
			PQclear(ctl_query(members[i].connection, check, 2, changes->parameters, &code));
	if (code != CTL_OK)
		pg_log_error("member %s refused the change, and no member was changed", members[i - 1].id);
	else
		code = store(connection, options, changes, members, n);
	ctl_close_members(members, n);
	return code;
}

/* The server has accepted the values, so a beginning of "off", "false" or "no" means off. */
static bool
confirm_risks(const CtlOptions *options, const Changes *changes)
{
	static const char *const risks[][2] = {
		{"synchronous_commit", "commits wait for no standby, so a failover can lose them"},
		{"fsync", "a power loss can destroy commits that a member has confirmed"},
		{"full_page_writes", "a power loss can corrupt data, and pg_rewind does not work"}
	};
	bool		found = false;
	size_t		risk;
	int			i;

	for (i = 0; i < changes->n; i++)
	{
		const char *value = changes->values[i];

		if (value == NULL || (strspn(value, "0FfNn") == 0 && pg_strncasecmp(value, "of", 2) != 0 &&
							  pg_strcasecmp(value, "local") != 0))
			continue;
		for (risk = 0; risk < lengthof(risks); risk++)
		{
			if (pg_strcasecmp(changes->names[i], risks[risk][0]) != 0)
				continue;
			pg_log_warning("with %s = %s, %s", risks[risk][0], value, risks[risk][1]);
			found = true;
		}
	}
	return !found || ctl_confirm(options, "Acknowledged commits can be lost with this change.  Continue?");
}

static int
store(PGconn *connection, const CtlOptions *options, const Changes *changes, CtlMember *members, int n)
{
	int			code;
	char	   *revision = ctl_query_text(connection, "SELECT pgraft_set_settings($1::text[], $2::text[])", 2,
										  changes->parameters, &code);
	int			i;

	if (revision == NULL)
		return code;
	for (i = 0; i < n; i++)
	{
		if (!members[i].answers)
			pg_log_warning("member %s applies the change as soon as it can, without checking it first", members[i].id);
		else if (!wait_for_settings(&members[i], options, revision))
			return CTL_UNKNOWN;
		else
			remove_own_values(&members[i], changes);
	}
	return finish(options, changes, members, n, report_witnesses(connection, changes));
}

/* The session reads the files again with the next question after the server has been told to. */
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

/* What ALTER SYSTEM has set on the member wins over what is set for all of them. */
static void
remove_own_values(const CtlMember *member, const Changes *changes)
{
	PGresult   *own = ctl_ask_with(member->connection,
								   "SELECT DISTINCT format('ALTER SYSTEM RESET %I', f.name), f.name"
								   " FROM unnest($1::text[], $2::text[]) c (name, value) JOIN pg_file_settings f ON lower(f.name) = lower(c.name)"
								   " WHERE c.value IS NOT NULL AND f.sourcefile LIKE '%/postgresql.auto.conf'",
								   2, changes->parameters, ASK_SECONDS);
	PGresult   *loaded;
	int			i;

	for (i = 0; i < PQntuples(own); i++)
	{
		PGresult   *result = ctl_ask(member->connection, PQgetvalue(own, i, 0), ASK_SECONDS);

		if (PQresultStatus(result) == PGRES_COMMAND_OK)
			printf("Member %s had its own value of %s by ALTER SYSTEM.  That value is removed.\n",
				   member->id, PQgetvalue(own, i, 1));
		else
			pg_log_warning("member %s keeps its own value of %s: %s", member->id, PQgetvalue(own, i, 1),
						   PQerrorMessage(member->connection));
		PQclear(result);
	}
	PQclear(own);
	if (i == 0)
		return;
	loaded = ctl_ask(member->connection, "SELECT pg_conf_load_time() FROM pg_reload_conf()", ASK_SECONDS);
	if (PQntuples(loaded) == 1)
		(void) ctl_wait_until(member->connection,
							  psprintf("SELECT pg_conf_load_time() > '%s'", PQgetvalue(loaded, 0, 0)),
							  ASK_SECONDS, psprintf("member %s to read its settings", member->id));
	PQclear(loaded);
}

/* True after a warning: the server's command line wins over all files. */
static bool
report_overruled(const CtlMember *member, const Changes *changes)
{
	PGresult   *own = ctl_ask_with(member->connection,
								   "SELECT s.name FROM unnest($1::text[], $2::text[]) c (name, value)"
								   " JOIN pg_settings s ON lower(s.name) = lower(c.name)"
								   " WHERE s.source = 'command line' AND c.value NOT IN (s.setting, current_setting(s.name))",
								   2, changes->parameters, ASK_SECONDS);
	int			i;

	for (i = 0; i < PQntuples(own); i++)
		pg_log_warning("member %s keeps the value of %s from the command line of its server", member->id,
					   PQgetvalue(own, i, 0));
	if (i > 0)
		pg_log_warning_hint("Stop that server, and start it without the option.");
	PQclear(own);
	return i > 0;
}

/* True if there is a witness.  It keeps its own settings (src/ha/cluster_conf.c). */
static bool
report_witnesses(PGconn *connection, const Changes *changes)
{
	int			code;
	PGresult   *witnesses = ctl_read(connection, "SELECT node_id, name FROM pg_stat_pgraft_members"
									 " WHERE role = 'witness' ORDER BY node_id", 0, NULL, &code);
	int			n = PQntuples(witnesses);
	int			i;

	for (i = 0; i < n; i++)
		printf("Member %s is a witness (%s), and does not get this change.\n", PQgetvalue(witnesses, i, 0),
			   PQgetvalue(witnesses, i, 1));
	PQclear(witnesses);
	if (n == 0)
		return false;
	printf("A witness needs pgraft's timeouts, limits and certificate settings, but no tuning for data.\n"
		   "If it needs this change, edit \"pgraft.conf\" in its data directory to have:\n");
	for (i = 0; i < changes->n; i++)
	{
		if (changes->values[i] != NULL)
			printf("    %s", ctl_conf_entry(changes->names[i], changes->values[i]));
		else
			printf("    # no line for %s\n", changes->names[i]);
	}
	printf("Then run \"SELECT pg_reload_conf()\" there, or restart it if the setting needs that.\n");
	return true;
}

/* Says what waits for a restart, or restarts these members. */
static int
finish(const CtlOptions *options, const Changes *changes, const CtlMember *members, int n, bool has_witness)
{
	bool		waits = false;
	bool		overruled = false;
	bool		all = true;
	int			i;

	for (i = 0; i < n; i++)
	{
		PGresult   *names = !members[i].answers ? NULL :
			ctl_ask(members[i].connection, "SELECT string_agg(name, ', ' ORDER BY name) FROM pg_settings"
					" WHERE pending_restart AND source NOT IN ('override', 'command line')", ASK_SECONDS);

		if (PQntuples(names) == 1 && !PQgetisnull(names, 0, 0))
		{
			printf("Member %s needs a restart for: %s\n", members[i].id, PQgetvalue(names, 0, 0));
			waits = true;
		}
		PQclear(names);
		if (members[i].answers && report_overruled(&members[i], changes))
			overruled = true;
		all = all && members[i].answers;
	}
	fflush(stdout);
	if (!waits && overruled)
		printf("The change is stored, but it is not in force on all members.\n");
	else if (!waits && has_witness)
		printf("Done: the change is in force on the data members%s.\n", all ? "" : " that answer");
	else if (!waits)
		printf("Done: the change is in force%s.\n", all ? "" : " on the members that answer");
	else if (options->restart)
		return ctl_restart_all(options, true);
	else
		printf("To restart these members one after the other, run \"%s\".\n",
			   ctl_command(options, "restart --rolling --pending"));
	return CTL_OK;
}

/* ----------------------------------------------------------------
 * edit
 * ----------------------------------------------------------------
 */

int
ctl_config_edit(const CtlOptions *options)
{
	PGconn	   *connection;
	int			code;

	connection = ctl_connect(options);
	if (connection == NULL)
		return CTL_FAILED;
	code = edit(connection, options);
	PQfinish(connection);
	return code;
}

/* The file stays if what somebody has typed was not applied. */
static int
edit(PGconn *connection, const CtlOptions *options)
{
	int			code;
	PGresult   *present = ctl_read(connection, "SELECT name, value FROM pgraft_common_settings() ORDER BY lower(name)",
								   0, NULL, &code);
	char	   *path = present != NULL ? write_file(present) : NULL;
	Changes		changes;

	if (path == NULL)
		return CTL_FAILED;
	memset(&changes, 0, sizeof(changes));
	if (!run_editor(path) || !read_settings(path, &changes))
		code = CTL_FAILED;
	else if (!find_differences(present, &changes))
		printf("Nothing was changed.\n");
	else if (!ctl_confirm(options, "Apply these changes?"))
		code = CTL_FAILED;
	else
		code = change(connection, options, &changes);
	PQclear(present);
	if (code == CTL_OK)
		(void) unlink(path);
	else
		pg_log_info("your text is in \"%s\"", path);
	return code;
}

/* NULL after a message. */
static char *
write_file(const PGresult *present)
{
	const char *directory = getenv("TMPDIR");
	char	   *path = psprintf("%s/pgraft-settings-XXXXXX.conf", directory != NULL ? directory : "/tmp");
	PQExpBuffer text = createPQExpBuffer();
	bool		written;
	int			fd;
	int			i;

	appendPQExpBufferStr(text, "# Settings of PostgreSQL for all members, as in postgresql.conf: name = 'value'\n"
						 "# Without a line here, the value in each member's own files counts.\n");
	for (i = 0; i < PQntuples(present); i++)
		appendPQExpBufferStr(text, ctl_conf_entry(PQgetvalue(present, i, 0), PQgetvalue(present, i, 1)));

	/* other users can make files and links in that directory */
	fd = mkstemps(path, strlen(".conf"));
	written = fd >= 0 && write(fd, text->data, text->len) == (ssize_t) text->len && close(fd) == 0;
	if (!written)
		pg_log_error("could not write file \"%s\": %m", path);
	destroyPQExpBuffer(text);
	return written ? path : NULL;
}

/* The variable can have arguments, too. */
static bool
run_editor(const char *path)
{
	const char *editor = getenv("EDITOR");
	char	   *argv[] = {
		"/bin/sh", "-c", psprintf("%s \"$1\"", editor != NULL && editor[0] != '\0' ? editor : "vi"),
		"sh", unconstify(char *, path), NULL
	};

	if (ctl_run(argv) == 0)
		return true;
	pg_log_error("the editor failed");
	pg_log_error_hint("Name another one in the environment variable EDITOR, or use \"pgraftctl config set\".");
	return false;
}

static bool
read_settings(const char *path, Changes *changes)
{
	char	   *text;
	char	   *line;
	int			number = 0;
	size_t		lines = 2;
	const char *p;

	if (!ctl_read_file(path, &text))
		return false;
	for (p = text; *p != '\0'; p++)
		lines += *p == '\n';
	changes->names = pg_malloc0(sizeof(char *) * lines);
	changes->values = pg_malloc0(sizeof(char *) * lines);
	while ((line = strsep(&text, "\n")) != NULL)
	{
		number++;
		if (read_setting(line, changes))
			continue;
		pg_log_error("line %d is no setting: %s", number, line);
		pg_log_error_hint("Write: name = 'value'");
		return false;
	}
	return true;
}

/*
 * Like PostgreSQL: the equals sign may be missing, simple values need no quotes, and of two lines
 * for one name the last one counts.
 */
static bool
read_setting(char *line, Changes *changes)
{
	char	   *name = line + strspn(line, " \t\r");
	size_t		length = strcspn(name, " \t\r=#'");
	bool		quoted;
	int			i = 0;
	char	   *value = name + length + strspn(name + length, " \t\r");
	char	   *to;

	if (*name == '\0' || *name == '#')
		return true;
	value += *value == '=';
	value += strspn(value, " \t\r");
	to = value;
	quoted = *value == '\'';
	if (quoted)
	{
		char	   *from = value + 1;

		while (*from != '\0' && (*from != '\'' || from[1] == '\''))
		{
			from += (*from == '\'' || *from == '\\') && from[1] != '\0';
			*to++ = *from++;
		}
		if (*from != '\'')
			return false;
		line = from + 1;
	}
	else
	{
		to += strcspn(value, " \t\r#'");
		line = to;
	}
	line += strspn(line, " \t\r");
	if (length == 0 || (!quoted && to == value) || (*line != '\0' && *line != '#'))
		return false;
	name = pnstrdup(name, length);
	while (i < changes->n && pg_strcasecmp(changes->names[i], name) != 0)
		i++;
	changes->names[i] = name;
	changes->values[i] = pnstrdup(value, (size_t) (to - value));
	changes->n = Max(changes->n, i + 1);
	return true;
}

/* Prints them as "diff" does, and leaves only them in `changes`.  False when there are none. */
static bool
find_differences(const PGresult *present, Changes *changes)
{
	Changes		wanted = *changes;
	int			i;
	int			j;

	changes->n = 0;
	changes->names = pg_malloc0(sizeof(char *) * (size_t) (wanted.n + PQntuples(present) + 1));
	changes->values = pg_malloc0(sizeof(char *) * (size_t) (wanted.n + PQntuples(present) + 1));
	for (i = 0; i < PQntuples(present); i++)
	{
		for (j = wanted.n - 1; j >= 0 && pg_strcasecmp(wanted.names[j], PQgetvalue(present, i, 0)) != 0;)
			j--;
		if (j >= 0 && strcmp(wanted.values[j], PQgetvalue(present, i, 1)) == 0)
			wanted.values[j] = NULL;	/* the same as before */
		else
			printf("-%s", ctl_conf_entry(PQgetvalue(present, i, 0), PQgetvalue(present, i, 1)));
		if (j < 0)
			changes->names[changes->n++] = PQgetvalue(present, i, 0);
	}
	for (j = 0; j < wanted.n; j++)
	{
		if (wanted.values[j] == NULL)
			continue;
		printf("+%s", ctl_conf_entry(wanted.names[j], wanted.values[j]));
		changes->names[changes->n] = wanted.names[j];
		changes->values[changes->n++] = wanted.values[j];
	}
	fflush(stdout);
	return changes->n > 0;
}
