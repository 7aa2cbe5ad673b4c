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

#include <unistd.h>

#include "pgraft/cluster_settings.h"
#include "pgraft/hba_text.h"

#include "adoption/adoption.h"
#include "cluster/cluster.h"
#include "provision/provision.h"
#include "server/server.h"

/* A new Debian cluster has lines for these, so the default of a server without one must be shared, too. */
#define OF_NEW_CLUSTERS \
	"^(max_connections|shared_buffers|dynamic_shared_memory_type|m(ax|in)_wal_size|log_line_prefix|(log_)?timezone" \
	"|datestyle|lc_(messages|monetary|numeric|time)|default_text_search_config|autovacuum_worker_slots)$"

/* The name, the value, whether the server defines it, and its line */
#define SETTINGS \
	"SELECT coalesce(f.name, lower(s.name)), coalesce(f.setting, CASE s.source WHEN 'default' THEN current_setting(s.name)" \
	" ELSE s.boot_val END), s.name IS NOT NULL, format('line %s of \"%s\"', f.sourceline, f.sourcefile)" \
	" FROM " CTL_FILE_SETTINGS " f FULL JOIN pg_settings s ON lower(s.name) = f.name" \
	" WHERE f.name IS NOT NULL OR s.name ~* '" OF_NEW_CLUSTERS "' ORDER BY 1"

/* What pgraft gives a limit by default, and how many slots the members may add to the user's */
#define USUAL_LIMIT 16
#define MEMBERS_SLOTS 8

/* Where the shell of a member's service finds programs */
#define SERVICE_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"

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
static void survey_paths(CtlSurvey *survey, const char *name, const char *value);
static void survey_limits(CtlSurvey *survey, PGconn *connection);
static void survey_rules(CtlSurvey *survey, PGconn *connection);
static void survey_maps(CtlSurvey *survey, PGconn *connection);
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
	survey_limits(&survey, connection);
	survey_rules(&survey, connection);
	survey_maps(&survey, connection);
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
	warn_of(connection, "SELECT name FROM pg_settings WHERE name ~ '^ssl_(ca_file|crl_|dh_params_file)' AND setting <> ''",
			"the files of these settings stay this machine's own", "To use them on another machine, copy them, and name them in its \"pgraft.conf\" after it has joined.");
	return survey;
}

static void
survey_settings(CtlSurvey *survey, PGconn *connection)
{
	PGresult   *rows = ctl_query(connection, SETTINGS, 0, NULL, CTL_OR_EXIT);

	for (int i = 0; i < PQntuples(rows); i++)
	{
		const char *name = PQgetvalue(rows, i, 0);
		const char *value = PQgetvalue(rows, i, 1);

		if (!is_shared(survey, name, value))
			continue;
		if (strcmp(name, "allow_alter_system") == 0)
		{
			if (ctl_ask(connection, "SELECT $1::boolean", value)[0] == 't')
				continue;
			pg_log_error("\"allow_alter_system\" is off, which also forbids the shared settings of a cluster");
			pg_log_error_hint("Remove %s, and reload the server.", PQgetvalue(rows, i, 3));
			survey->n_obstacles++;
			continue;
		}

		survey_paths(survey, name, value);

		/* without a dot, it is a hidden one that takes only its default */
		if (PQgetvalue(rows, i, 2)[0] != 't')
		{
			if (strchr(name, '.') == NULL)
				continue;
			pg_log_warning("\"%s\" cannot become a shared setting, because no preloaded library defines it", name);
			pg_log_warning_hint("On the other machines, put it into a file in \"" CTL_DEBIAN_CONFIGURATION "/conf.d\".");
			continue;
		}
		if (strcmp(name, "shared_preload_libraries") == 0)
			value = ctl_with_pgraft(value);
		ctl_put_setting(&survey->keys, psprintf("settings.%s", name), value);
	}
	PQclear(rows);
}

/* Returns whether all members are to have this setting of the server. */
static bool
is_shared(const CtlSurvey *survey, const char *name, const char *value)
{
	PgraftSettingOwner owner = pgraft_setting_owner(name, NULL);

	return owner != PGRAFT_SETTING_PGRAFT && owner != PGRAFT_SETTING_MEMBER &&
		ctl_conf_inherit(ctl_conf_entry(name, value), CTL_FROM_MEMBER, false)[0] != '\0' &&
		(survey->has_other_archive || !ctl_is_archiving_setting(name)) && strcmp(name, "wal_log_hints") != 0 &&
		!(strcmp(name, "wal_level") == 0 && pg_strcasecmp(value, "minimal") == 0);
}

/* Adds what a setting uses to the requirements.  "apply" must not create the directory of an archive. */
static void
survey_paths(CtlSurvey *survey, const char *name, const char *value)
{
	CtlList		paths = ctl_paths_of_setting(name, value, SERVICE_PATH);

	for (const CtlListCell *path = paths.head; path != NULL; path = path->next)
	{
		if (strchr(path->text, ',') != NULL)
			pg_log_warning("the other machines need \"%s\", which a list in the cluster file cannot name", path->text);
		else if (ctl_is_archiving_setting(name) || strcmp(name, "basic_archive.archive_directory") == 0)
			add_item(survey, "requires.archiving", path->text);
		else if (strstr(name, "_path") == NULL && access(psprintf("%s/.", path->text), W_OK) == 0)
			add_item(survey, "requires.directories", path->text);
		else
			add_item(survey, "requires.files", path->text);
	}
}

/*
 * Gives the limits that a member needs a key, because their defaults differ between an adopted server and a
 * new member.  They get room for pgraft's own use, unless that would stop a standby that is there.
 */
static void
survey_limits(CtlSurvey *survey, PGconn *connection)
{
	bool		has_standbys = ctl_ask(connection, "SELECT " CTL_HAS_STANDBYS, NULL)[0] == 't';
	int			slots = ctl_number_of(ctl_ask(connection, "SELECT count(*) FROM pg_replication_slots", NULL));

	for (const CtlMemberLimit *limit = ctl_member_limits; limit->name != NULL; limit++)
	{
		const char *key = psprintf("settings.%s", limit->name);
		int			i = ctl_find_setting(&survey->keys, key);
		long		value = strtol(i >= 0 ? survey->keys.values[i] : ctl_ask(connection, "SELECT current_setting($1)", limit->name), NULL, 0);

		value = Max(value, limit->least);
		if (!has_standbys || !limit->binds_standbys)
		{
			ctl_put_setting(&survey->least, key, psprintf("%ld", value));
			value = Max(value, limit->binds_standbys ? USUAL_LIMIT : Max(USUAL_LIMIT, slots + MEMBERS_SLOTS));
		}
		ctl_put_setting(&survey->keys, key, psprintf("%ld", value));
	}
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
survey_maps(CtlSurvey *survey, PGconn *connection)
{
	const char *path = ctl_ask(connection, "SHOW ident_file", NULL);
	const char *text = ctl_ask(connection, "SELECT pg_read_file($1, 0, 1000000000, true)", path);
	PgraftHbaLine line = {0};

	while (pgraft_hba_next_line(text, &line))
	{
		const char *map = pgraft_hba_split(line.joined).text;

		if (ctl_read_spec_value(CTL_SPEC_MAP, map) != NULL)
			ctl_list_add_text(&survey->maps, map);
		else if (map[0] != '\0')
		{
			pg_log_warning("line %d of \"%s\" reads another file, so the other members will lack its user maps", line.number, path);
			pg_log_warning_hint("Replace the reference by the contents of that file.");
		}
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

PGconn *
ctl_connect_to_postgres(const char *data_directory)
{
	if (ctl_server_is_running(data_directory))
		return ctl_connect_string(ctl_with_option(ctl_own_endpoint(data_directory), "dbname", "postgres"));
	pg_log_error("the server in \"%s\" is not running", data_directory);
	pg_log_error_hint("Run: sudo systemctl start " CTL_DEBIAN_UNIT);
	return NULL;
}
