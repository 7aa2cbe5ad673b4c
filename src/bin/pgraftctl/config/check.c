/*-------------------------------------------------------------------------
 *
 * check.c
 *	  pgraftctl check: shows what differs between the members and should not.
 *
 * After a failover clients get the configuration of another server.  So this command compares
 * settings, rules, user maps, dictionaries, versions, files of extensions, and sort orders.  What must
 * differ, or may, is left out: pgraft_setting_owner() knows the settings.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/config/check.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/differences.h"
#include "pgraft/version.h"

#include "config/config.h"
#include "datadir/datadir.h"

static void run(PGconn *connection, const CtlOptions *options);
static void name_witnesses(PGconn *connection);
static bool compare(PGconn *connection, const CtlOptions *options, CtlMember *members, int n);
static const char *choose_files_query(const CtlMember *members, int n);
static char *add_dangers(const char *sql, const char *answers);
static char *add_shared_rules(PGconn *connection, char *sql, const CtlMember *members, int n);

/*
 * By kind, then by name.  Of a setting that a session of pgraftctl has changed, the value that
 * other sessions begin with counts.  A value is null if pgraft has raised it, if the cluster file gives it to
 * this member alone, or if it follows from shared_buffers.
 */
static const char *const facts_query =
"SELECT json_build_object('id', current_setting('pgraft.node_id')::int, 'primary', pgraft_is_primary(),"
" 'harmless', ARRAY(SELECT name FROM file WHERE harmless),"
" 'findings', (SELECT json_object_agg(code, detail) FROM pgraft_health_findings()"
" WHERE check_name = 'fitness' AND node_id = current_setting('pgraft.node_id')::int),"
" 'facts', (SELECT coalesce(jsonb_object_agg(kind, items), '{}')"
" FROM (SELECT kind, jsonb_object_agg(name, value) AS items FROM file GROUP BY kind) kinds) || jsonb_build_object("
"'setting', (SELECT json_object_agg(name, CASE WHEN source = 'override' OR sourcefile LIKE '%/" CTL_OVERRIDES_FILE "'"
" OR (name = 'wal_buffers' AND source = 'default') THEN NULL"
" WHEN setting = reset_val THEN current_setting(name) ELSE reset_val END)"
" FROM pg_settings WHERE pgraft_setting_owner(name) = 'common' AND context <> 'internal'"
" AND name NOT LIKE 'transaction\\_%'),"
"'storage', json_build_object('data_checksums', current_setting('data_checksums')),"
"'version', json_build_object('PostgreSQL', current_setting('server_version'), 'pgraft', pgraft_get_version()),"
"'extension', (SELECT json_object_agg(name, 'version ' || default_version) FROM pg_available_extensions),"
"'library', (TABLE libraries),"
"'sort order', (SELECT json_object_agg(datname, concat_ws(' ', datcollate, 'of',"
" CASE datlocprovider WHEN 'i' THEN 'ICU' WHEN 'c' THEN 'the C library' ELSE 'PostgreSQL' END,"
" pg_database_collation_actual_version(oid))) FROM pg_database)))"
" FROM (SELECT 1) one";

static const char *const libraries_query =
", libraries AS (SELECT json_object_agg(file, 'present') FROM pg_config, pg_ls_dir(setting) file"
" WHERE name = 'PKGLIBDIR' AND file LIKE '%.so') ";

static const char *const no_files_query =
"WITH file (kind, name, value, harmless) AS (SELECT '', '', '', false WHERE false), libraries AS (SELECT NULL::json) ";

static const char *const files_query = "WITH file AS (SELECT * FROM pgraft_file_facts()) ";

/* The SQL objects of release 1.6 lack that function.  Secrets are left out. */
static const char *const older_files_query =
"WITH hba AS (SELECT ordinality AS number, CASE WHEN error IS NOT NULL THEN 'an invalid line' ELSE concat_ws(' ', type,"
" array_to_string(database, ','), array_to_string(user_name, ','), address, netmask, auth_method,"
" (SELECT string_agg(o, ' ') FROM unnest(options) o WHERE o !~ '^(ldapbindpasswd|radiussecrets)=')) END AS rule"
" FROM pg_hba_file_rules() WITH ORDINALITY),"
" file (kind, name, value, harmless) AS (SELECT 'pg_hba.conf', rule, 'present',"
" rule ~ '^host(ssl)? (all|postgres|replication) [+]pgraft_replication all scram-sha-256$' FROM hba"
" UNION ALL SELECT 'order', 'the rules', string_agg(rule, ' ' ORDER BY number), false FROM hba"
" UNION ALL SELECT 'pg_ident.conf', concat_ws(' ', map_name, sys_name, pg_username), 'present', true"
" FROM pg_ident_file_mappings WHERE error IS NULL) ";

/*
 * $1 the answers, $2 how "pgraftctl config set" is called.  It advises the primary's value, or like health
 * the greatest of a limit that standbys need.
 */
static const char *const comparison =
"WITH member AS (SELECT (answer->>'id')::int AS id, (answer->>'primary')::boolean AS is_primary, answer->'facts' AS facts"
" FROM json_array_elements(%s::json) answer),"
" majors AS (SELECT count(DISTINCT substring(facts->'version'->>'PostgreSQL' FROM '^[0-9]+')) > 1 AS differ FROM member),"
" fact AS (SELECT id, kind.key AS kind, item.key AS name, item.value FROM member, json_each(facts) kind,"
" json_each_text(CASE WHEN json_typeof(kind.value) = 'object' THEN kind.value ELSE '{}' END) item"
" WHERE kind.key = 'version' OR NOT (TABLE majors)),"
" seen AS (SELECT e.kind, e.name, coalesce(f.value, 'missing') AS value, bool_or(m.is_primary) AS is_primary,"
" min(m.id) AS first, CASE WHEN count(*) > 1 THEN 'members ' ELSE 'member ' END || string_agg(m.id::text, ', ' ORDER BY m.id) AS ids"
" FROM (SELECT kind, name FROM fact GROUP BY 1, 2 HAVING count(*) = count(value)) e CROSS JOIN member m"
" LEFT JOIN fact f ON f.id = m.id AND f.kind = e.kind AND f.name = e.name GROUP BY 1, 2, 3),"
" differing AS (SELECT kind, name, string_agg(CASE value WHEN '' THEN 'empty' ELSE value END || ' on ' || ids, '; ' ORDER BY first) AS difference,"
" CASE WHEN name ~ '^max_(connections|locks_per_transaction|prepared_transactions|wal_senders|worker_processes)$'"
" THEN max(CASE WHEN value ~ '^[0-9]+$' THEN value::numeric END)::text"
" ELSE max(value) FILTER (WHERE is_primary) END AS value FROM seen GROUP BY 1, 2 HAVING count(*) > 1)"
" SELECT CASE kind WHEN 'order' THEN 'pg_hba.conf' ELSE kind END AS \"What\", name AS \"Name\","
" CASE kind WHEN 'order' THEN 'not in the same order on all members' ELSE difference END AS \"Difference\","
" CASE WHEN kind = 'setting' THEN 'Run \"' || %s || ' ''' || replace(name || '=' || coalesce(value, '...'), '''', '''\\''''') || '''\".'"
" WHEN name = 'an invalid or unreadable line' THEN 'Correct the line that \"SELECT * FROM '"
" || CASE kind WHEN 'pg_hba.conf' THEN 'pg_hba_file_rules' ELSE 'pg_ident_file_mappings' END"
" || ' WHERE error IS NOT NULL\" shows on that member, and run \"pg_ctl reload\" there.'"
" WHEN kind = 'pg_ident.conf' THEN 'Give all members the same maps, and run \"pg_ctl reload\" on each.'"
" WHEN kind = 'dictionary' THEN 'Install the same file in \"tsearch_data\" on all members.'"
" || '  Health reports the difference if a text search dictionary uses the file.'"
" WHEN kind IN ('pg_hba.conf', 'order') THEN 'Change the file, or the one that it includes, on that member, and run \"pg_ctl reload\" there.'"
" || '  \"pgraftctl hba\" sets rules for all members.'"
" WHEN name = 'PostgreSQL' AND (TABLE majors) THEN 'Complete the major upgrade with \"pgraftctl upgrade\".  Nothing else is compared until then.'"
" WHEN kind = 'version' THEN 'Install the same version on all members, and run \"pgraftctl restart --rolling\".'"
" WHEN kind = 'storage' THEN 'Run \"pgraftctl reinit\" for each member without checksums, while the primary has them.'"
" WHEN kind = 'sort order' THEN 'Install the same C library and ICU on all members.  Indexes on text can be wrong: see REINDEX.'"
" ELSE 'Install the same packages on all members.' END AS \"What to do\""
" FROM differing d WHERE kind <> 'order' OR NOT EXISTS (SELECT FROM differing o WHERE o.kind = 'pg_hba.conf')"
" ORDER BY kind COLLATE \"C\", name COLLATE \"C\"";

const CtlCommand ctl_cmd_check = {
	.name = "check",
	.group = CTL_GROUP_SHOW,
	.summary = "show what differs between the members",
	.details = "Compares settings, rules of `pg_hba.conf`, user maps, text search dictionaries, versions, files of extensions, and collations"
	" of the members that have data.  Each row says what to do, and whether the difference endangers a failover; health then reports it too.  The command needs a "
	"superuser.\n"
	"Exit status 0 means that all members answer and match, and 1 that they do not.",
	.example = "check -h db1 -U postgres",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT},
	.only_prints = true,
	.run_connected = run
};

static void
run(PGconn *connection, const CtlOptions *options)
{
	CtlMember  *members = NULL;
	int			n = ctl_check_superuser(connection) ? ctl_connect_members(connection, &members) : -1;
	bool		alike;

	ctl_exit_unless(n > 0);
	alike = compare(connection, options, members, n);
	if (options->format == CTL_PRETTY)
		name_witnesses(connection);
	ctl_exit_unless(alike);
}

/* A witness has no data, and none of the roles with which this command could log in. */
static void
name_witnesses(PGconn *connection)
{
	PGresult   *rows = ctl_read(connection, "SELECT node_id, name FROM pg_stat_pgraft_members"
								" WHERE role = 'witness' ORDER BY node_id", 0, NULL, NULL);

	for (int i = 0; i < PQntuples(rows); i++)
		printf("Member %s (%s) is a witness, and is not compared.\n", PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1));
	PQclear(rows);
}

/* Prints the differences.  Returns true if there are none, and all members answer. */
static bool
compare(PGconn *connection, const CtlOptions *options, CtlMember *members, int n)
{
	char	   *answers = ctl_query_all_members(connection, members, n, ctl_facts_query(members, n, true));
	char	   *command = ctl_command(options, "config set");
	char	   *sql = ctl_comparison_query(answers, PQescapeLiteral(connection, command, strlen(command)));
	char	   *with_rules = add_shared_rules(connection, sql, members, n);
	int			differences = ctl_print_query(connection, add_dangers(with_rules, answers),
											  options->format, "No differences were found between the members that answer.");

	for (int i = 0; i < n; i++)
		differences += !members[i].answers;
	return differences == 0;
}

char *
ctl_facts_query(const CtlMember *members, int n, bool with_files)
{
	return with_files ? psprintf("%s%s%s", choose_files_query(members, n), libraries_query, facts_query) :
		psprintf("%s%s", no_files_query, facts_query);
}

char *
ctl_comparison_query(const char *answers, const char *command)
{
	return psprintf(comparison, answers, command);
}

/* Returns the query for the facts about files that all members can answer. */
static const char *
choose_files_query(const CtlMember *members, int n)
{
	for (int i = 0; i < n; i++)
		if (members[i].answers && strcmp(ctl_objects_version(members[i].connection), PGRAFT_MIN_RELEASE) == 0)
			return older_files_query;
	return files_query;
}

/*
 * Returns the query with a note on each difference that endangers a failover, and with the defects that
 * only some members have.  Those cover the rules for members.  A member's own finding names the cause.
 */
static char *
add_dangers(const char *sql, const char *answers)
{
	PQExpBuffer rows = createPQExpBuffer();

	for (const PgraftDifference *row = pgraft_differences; row->kind != NULL; row++)
		appendPQExpBuffer(rows, "%s('%s', '%s', '%s')", rows->len > 0 ? ", " : "", row->kind,
						  row->name != NULL ? row->name : "", pgraft_code_name(row->code));
	return psprintf("WITH danger (kind, name, code) AS (VALUES %s), answer AS (SELECT json_array_elements(%s::json) AS said)"
					" SELECT \"What\", \"Name\", \"Difference\", \"What to do\" || coalesce((SELECT"
					" '  This endangers a failover (health code ' || code || ').' FROM danger"
					" WHERE kind = \"What\" AND name IN ('', \"Name\")"
					" AND \"Name\" NOT IN (SELECT json_array_elements_text(said->'harmless') FROM answer)), '')"
					" AS \"What to do\" FROM (%s) found"
					" UNION ALL SELECT d.kind, f.code, coalesce((SELECT said->'findings'->>f.code FROM answer"
					" WHERE (said->>'id')::int = f.node_id), f.detail), f.hint || '  This endangers a failover.'"
					" FROM (SELECT *, count(*) OVER (PARTITION BY code) FROM pgraft_health_findings()) f"
					" JOIN danger d ON d.kind = 'fitness' AND d.code = f.code"
					" WHERE f.count < (SELECT count(*) FROM pgraft_ha_member_list())",
					ctl_finish_buffer(rows), answers, sql);
}

/* Returns the query with one more row for each member on which the shared rules are not in force. */
static char *
add_shared_rules(PGconn *connection, char *sql, const CtlMember *members, int n)
{
	char	  **causes = ctl_find_rules_not_in_force(members, n);

	for (int i = 0; i < n; i++)
	{
		char	   *cause;

		if (causes[i] == NULL)
			continue;
		cause = PQescapeLiteral(connection, causes[i], strlen(causes[i]));
		sql = psprintf("(%s) UNION ALL SELECT 'pg_hba.conf', 'the shared rules',"
					   " concat_ws(': ', 'not in effect on member %s', %s),"
					   " 'Fix the cause on that member, and run \"pg_ctl reload\" there.'",
					   sql, members[i].id, cause != NULL ? cause : "NULL");
	}
	return sql;
}
