/*-------------------------------------------------------------------------
 *
 * survey.c
 *	  Finds out what a cluster file must say about a running server.
 *
 * "describe" prints the result, and "apply --adopt" compares it with the bundle.  The other members begin with
 * the configuration of an empty Debian cluster, and backups lack /etc/postgresql.  So the file needs all
 * settings and rules.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/adoption/survey.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/hba_text.h"

#include "adoption/adoption.h"
#include "cluster/cluster.h"
#include "provision/provision.h"

#define FILE_SETTINGS \
	"SELECT DISTINCT ON (1) lower(f.name), f.setting, s.name IS NOT NULL FROM pg_file_settings f" \
	" LEFT JOIN pg_settings s ON lower(s.name) = lower(f.name) ORDER BY 1, seqno DESC"

/* Both return a key and one item of its list. */
#define OF_SERVER \
	"SELECT 'requires.directories', pg_tablespace_location(oid) FROM pg_tablespace WHERE pg_tablespace_location(oid) ~ '^/'" \
	" UNION SELECT 'requires.locales', unnest(ARRAY[datcollate, datctype]) FROM pg_database" \
	" UNION SELECT 'requires.locales', setting FROM pg_settings WHERE name ~ '^lc_' AND setting <> '' ORDER BY 2"
#define OF_DATABASE \
	"SELECT 'requires.extensions', extname FROM pg_extension WHERE extname NOT IN ('plpgsql', 'pgraft')" \
	" UNION SELECT 'requires.locales', collcollate FROM pg_collation c WHERE collprovider = 'c' AND (oid >= 16384" \
	" AND collnamespace <> 'pg_catalog'::regnamespace OR EXISTS (SELECT FROM pg_depend" \
	" WHERE refclassid = 'pg_collation'::regclass AND refobjid = c.oid)) ORDER BY 2"

static void survey_settings(CtlSurvey *survey, PGconn *connection);
static bool is_shared(const CtlSurvey *survey, const char *name, const char *value);
static void survey_rules(CtlSurvey *survey, PGconn *connection);
static void survey_databases(CtlSurvey *survey, PGconn *connection);
static void add_items(CtlSurvey *survey, PGconn *connection, const char *sql);
static void add_item(CtlSurvey *survey, const char *key, const char *item);
static void warn_of(PGconn *connection, const char *sql, const char *what, const char *hint);

CtlSurvey
ctl_survey_server(PGconn *connection)
{
	CtlSurvey	survey = {0};

	ctl_put_setting(&survey.keys, "locale", ctl_ask(connection, "SELECT datcollate FROM pg_database WHERE datname = 'template0'", NULL));
	ctl_put_setting(&survey.keys, "data_checksums", ctl_ask(connection, "SHOW data_checksums", NULL));
	if (strcmp(ctl_ask(connection, "SHOW archive_mode", NULL), "off") != 0)
		ctl_survey_backups(&survey, ctl_ask(connection, "SELECT string_agg(setting, '' ORDER BY name) FROM pg_settings"
											" WHERE name IN ('archive_command', 'archive_library')", NULL));
	survey_settings(&survey, connection);
	survey_rules(&survey, connection);
	add_items(&survey, connection, OF_SERVER);
	survey_databases(&survey, connection);
	ctl_put_setting(&survey.keys, "requires.gigabytes",
					ctl_ask(connection, "SELECT ceil(pg_tablespace_size('pg_default') / 1024.0 ^ 3)::int", NULL));
	warn_of(connection, "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical'"
			" UNION SELECT application_name FROM pg_stat_replication WHERE pid NOT IN"
			" (SELECT active_pid FROM pg_replication_slots WHERE active)",
			"these standbys and physical slots do not become members",
			"They follow this machine only until the first switchover.  To keep a slot, list it in \"settings.pgraft.permanent_slots\", "
			"and give its reader the addresses of all members.");
	warn_of(connection, "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical'",
			"these logical slots need preparation before the first switchover", "See \"Slots and logical replication\" in the manual.");
	warn_of(connection, "SELECT subname FROM pg_subscription WHERE subenabled",
			"these subscriptions will connect from whichever member is the primary", "Let their publishers admit all members.");
	warn_of(connection, "SELECT name FROM pg_settings WHERE pending_restart UNION SELECT name FROM pg_file_settings WHERE error IS NOT NULL",
			"these settings have changes that take effect with the restart", "Check that you want them.");
	warn_of(connection, "SELECT DISTINCT map_name FROM pg_ident_file_mappings",
			"members do not share these maps of \"pg_ident.conf\"", "Copy that file to the other machines.");
	return survey;
}

static void
survey_settings(CtlSurvey *survey, PGconn *connection)
{
	PGresult   *rows = ctl_query(connection, FILE_SETTINGS, 0, NULL, CTL_OR_EXIT);

	for (int i = 0; i < PQntuples(rows); i++)
	{
		const char *name = PQgetvalue(rows, i, 0);
		const char *value = PQgetvalue(rows, i, 1);

		if (!is_shared(survey, name, value))
			continue;
		if (PQgetvalue(rows, i, 2)[0] != 't')
		{
			pg_log_warning("\"%s\" cannot become a shared setting, because no preloaded library defines it", name);
			pg_log_warning_hint("On the other machines, put it into a file in \"" CTL_DEBIAN_CONFIGURATION "/conf.d\".");
			continue;
		}
		if (strcmp(name, "shared_preload_libraries") == 0)
			value = ctl_with_pgraft(value);
		else if (is_absolute_path(value) && ctl_exists(value, ".") && strstr(name, "_command") == NULL)
			add_item(survey, "requires.directories", value);
		else if (is_absolute_path(value) && strlen(name) > strlen("file") && strcmp(name + strlen(name) - strlen("file"), "file") == 0)
			add_item(survey, "requires.files", value);
		ctl_put_setting(&survey->keys, psprintf("settings.%s", name), value);
	}
	PQclear(rows);
}

/* Returns whether all members are to have this setting of the server. */
static bool
is_shared(const CtlSurvey *survey, const char *name, const char *value)
{
	static const char *const archiving[] = {"archive_mode", "archive_command", "archive_library", "restore_command", NULL};
	PgraftSettingOwner owner = pgraft_setting_owner(name, NULL);
	CtlConfLine line = {.name = name, .name_length = (int) strlen(name)};

	return owner != PGRAFT_SETTING_PGRAFT && owner != PGRAFT_SETTING_MEMBER &&
		ctl_conf_inherit(ctl_conf_entry(name, value), CTL_FROM_MEMBER, false)[0] != '\0' &&
		(survey->has_other_archive || !ctl_conf_is_any(&line, archiving)) &&
		!ctl_adoption_raises(name, value);
}

static void
survey_rules(CtlSurvey *survey, PGconn *connection)
{
	const char *path = ctl_ask(connection, "SHOW hba_file", NULL);
	const char *text = ctl_ask(connection, "SELECT pg_read_file($1)", path);
	PgraftHbaLine line = {0};

	while (pgraft_hba_next_line(text, &line))
	{
		PgraftHbaRule rule = pgraft_hba_split(line.joined);

		if (rule.type[0] == '\0')
			continue;
		if (ctl_read_spec_value(CTL_SPEC_RULE, rule.text) != NULL &&
			rule.database[0] != '@' && rule.user[0] != '@' &&
			strstr(rule.text, ",@") == NULL)
		{
			ctl_list_add_text(&survey->rules, rule.text);
			continue;
		}
		pg_log_error("line %d of \"%s\" reads another file, which the other members would lack", line.number, path);
		pg_log_error_hint("Replace the reference by the contents of that file.");
		survey->n_obstacles++;
	}
}

static void
survey_databases(CtlSurvey *survey, PGconn *connection)
{
	PGresult   *names = ctl_query(connection, "SELECT datname FROM pg_database WHERE datallowconn ORDER BY 1", 0, NULL, CTL_OR_EXIT);
	const char *server = psprintf("%s %s", ctl_login_of(connection), ctl_endpoint_of(connection));

	for (int i = 0; i < PQntuples(names); i++)
	{
		PGconn	   *database = ctl_connect_string(ctl_with_option(server, "dbname", PQgetvalue(names, i, 0)));

		ctl_exit_unless(database != NULL);
		add_items(survey, database, OF_DATABASE);
		warn_of(database, "SELECT oid::regclass FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r'",
				psprintf("each change of the primary empties these unlogged tables of database \"%s\"", PQdb(database)),
				"To keep a table's rows, use ALTER TABLE ... SET LOGGED.");
		PQfinish(database);
	}
	PQclear(names);
}

static void
add_items(CtlSurvey *survey, PGconn *connection, const char *sql)
{
	PGresult   *rows = ctl_query(connection, sql, 0, NULL, CTL_OR_EXIT);

	for (int i = 0; i < PQntuples(rows); i++)
		add_item(survey, PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1));
	PQclear(rows);
}

/* Adds an item to the list of a key, unless it is there. */
static void
add_item(CtlSurvey *survey, const char *key, const char *item)
{
	int			i = ctl_find_setting(&survey->keys, key);

	if (i < 0 || !ctl_has_item(survey->keys.values[i], item))
		ctl_put_setting(&survey->keys, key, i < 0 ? item : psprintf("%s, %s", survey->keys.values[i], item));
}

/* Prints a warning with the names that a query returns, if there are any. */
static void
warn_of(PGconn *connection, const char *sql, const char *what, const char *hint)
{
	const char *names = ctl_ask(connection, psprintf("SELECT string_agg(name::text, ', ' ORDER BY name::text) FROM (%s) q (name)", sql), NULL);

	if (names[0] == '\0')
		return;
	pg_log_warning("%s: %.1000s", what, names);
	pg_log_warning_hint("%s", hint);
}
