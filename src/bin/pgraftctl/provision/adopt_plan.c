/*-------------------------------------------------------------------------
 *
 * adopt_plan.c
 *	  Inspects a running server that is to become the first member of a cluster: which
 *	  settings must change, and what stands in the way.
 *
 * The running server is queried, not its files: it may have options on its command line, and
 * files may have changed since it started.  Everything that a member does not need otherwise
 * keeps its value.  Numbers are only raised.
 *
 * This file changes nothing.  It prints the plan, and makes the text of pgraft.conf.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/adopt_plan.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "catalog/catversion.h"
#include "pgraft/cluster_settings.h"

#include "conf/conf.h"
#include "provision/provision.h"
#include "util/spawn.h"

/*
 * PostgreSQL's defaults, which are enough for five members.  More would make standbys that are
 * there pause: they need at least the primary's numbers.
 */
const CtlMemberLimit ctl_member_limits[] = {
	{"max_wal_senders", 10, true}, {"max_replication_slots", 10, false}, {"max_worker_processes", 8, true}, {0}
};

/*
 * Names and values that wait for a restart, also if nobody has reloaded the files: lines that
 * were changed, and lines that were removed.
 */
#define WAITING \
	" FROM (SELECT s.name, coalesce(f.setting, s.boot_val) AS value FROM pg_catalog.pg_settings s" \
	" LEFT JOIN (SELECT DISTINCT ON (lower(name)) * FROM pg_catalog.pg_file_settings" \
	" ORDER BY lower(name), seqno DESC) f ON lower(f.name) = lower(s.name)" \
	" WHERE s.context = 'postmaster' AND s.source NOT IN ('command line', 'override')" \
	" AND (f.error IS NOT NULL OR f.name IS NULL AND s.source = 'configuration file' AND s.setting <> s.boot_val)) s"

static void obstruct(CtlChanges *changes, const char *what, const char *hint);
static void check_server(const CtlOptions *options, const char *name, CtlRecord *record,
						 CtlChanges *changes);
static void check_files(const CtlOptions *options, const CtlRecord *record, CtlChanges *changes);
static void check_configuration(const char *directory, const CtlRecord *record, CtlChanges *changes);
static void check_agents(void);
static void plan_settings(CtlOptions *options, CtlChanges *changes);
static char *tls_options(const CtlChanges *changes);
static void change_all(CtlChanges *changes, const char *lines);
static void change(CtlChanges *changes, const char *name, const char *value);
static void keep_options(CtlChanges *changes);
static void set_limits(CtlChanges *changes, const char *lines);
static void raise_setting(CtlChanges *changes, const char *name, long least);
static void keep_limit(CtlChanges *changes, const char *name);
static void print_plan(const CtlOptions *options, const CtlRecord *record, const char *restart,
					   const CtlChanges *changes);
static void print_waiting(const CtlChanges *changes);
static void print_kept(const CtlChanges *changes);
static void print_tls(const CtlOptions *options, const CtlChanges *changes);
static char *query_value(const CtlChanges *changes, const char *sql, const char *parameter);
static char *next_setting(const CtlChanges *changes, const char *name);
static char *setting(const CtlChanges *changes, const char *name);

bool
ctl_plan_adoption(CtlOptions *options, const char *name, CtlRecord *record, const char *restart,
				  CtlChanges *changes)
{
	bool		has_warned;

	memset(changes, 0, sizeof(*changes));
	changes->possible = true;
	changes->repeats_options = strncmp(restart, "pg_ctl ", 7) == 0;
	changes->connection = ctl_connect_string(ctl_running_conninfo(options));
	if (changes->connection == NULL || !ctl_check_superuser(changes->connection))
		return false;
	options->user = pg_strdup(PQuser(changes->connection));
	options->postgres_port = (int) strtol(setting(changes, "port"), NULL, 10);
	record->main_file = setting(changes, "config_file");
	record->hba_file = setting(changes, "hba_file");
	changes->settings = pg_strdup("");
	changes->redundant = ctl_redundant_options(options->data_directory);
	plan_settings(options, changes);
	print_plan(options, record, restart, changes);
	check_server(options, name, record, changes);
	check_files(options, record, changes);
	check_configuration(options->data_directory, record, changes);
	if (ctl_check_no_manager(options->data_directory, changes->connection))
		check_agents();
	else
		changes->possible = false;
	has_warned = !options->no_start &&
		ctl_warn_of_proxy_logins(changes->connection, NULL, options->postgres_address);
	if (changes->possible)
		printf(!has_warned ? "\nAll checks passed.\n" :
			   "\nAll checks passed.  The logins in the warnings keep working on the members, but not yet through a proxy.\n");
	fflush(stdout);
	return true;
}

/* ----------------------------------------------------------------
 * What stands in the way
 * ----------------------------------------------------------------
 */

static void
obstruct(CtlChanges *changes, const char *what, const char *hint)
{
	changes->possible = false;
	fflush(stdout);
	pg_log_error("%s", what);
	pg_log_error_hint("%s", hint);
}

static void
check_server(const CtlOptions *options, const char *name, CtlRecord *record, CtlChanges *changes)
{
	char	   *format = query_value(changes, "SELECT catalog_version_no::text FROM pg_catalog.pg_control_system() WHERE $1 <> ''", "now");

	record->had_extension = query_value(changes, "SELECT extname FROM pg_catalog.pg_extension WHERE extname = $1", "pgraft") != NULL;
	if (format == NULL || strtol(format, NULL, 10) != CATALOG_VERSION_NO)
		obstruct(changes, psprintf("this pgraftctl was not built for PostgreSQL %s, which the server runs",
								   setting(changes, "server_version")),
				 "Install pgraft for the server's version, and use the pgraftctl from there.");
	else if (query_value(changes, "SELECT name FROM pg_catalog.pg_available_extensions WHERE name = $1", "pgraft") == NULL)
		obstruct(changes, "pgraft is not installed where this server looks for extensions",
				 "Install the package, or run \"make install\" with PG_CONFIG set to the pg_config of this server.");
	if (strcmp(query_value(changes, "SELECT pg_catalog.pg_is_in_recovery()::text WHERE $1 <> ''", "now"), "true") == 0)
		obstruct(changes, "this server is a standby",
				 "First run this command on the primary's machine.  Then \"pgraftctl join\" makes this server a member without a new copy.");
	if (strcmp(next_setting(changes, "port"), setting(changes, "port")) != 0)
		obstruct(changes, "a change of \"port\" is pending restart",
				 "Restart the server first, or revert that change.");
	if (!ctl_check_members_port(options, name, true))
		changes->possible = false;
}

static void
check_files(const CtlOptions *options, const CtlRecord *record, CtlChanges *changes)
{
	char	   *directories[] = {
		ctl_parent(record->main_file), ctl_parent(record->hba_file), ctl_parent(options->data_directory)
	};

	for (size_t i = 0; i < lengthof(directories); i++)
	{
		if (access(directories[i], W_OK | X_OK) != 0)
			obstruct(changes, psprintf("cannot write to directory \"%s\": %s", directories[i], strerror(errno)),
					 "Run this command as the owner of the server, and make that user the owner of the directory.");
	}
}

/* A member writes some files of its own, and the server must survive the restart. */
static void
check_configuration(const char *directory, const CtlRecord *record, CtlChanges *changes)
{
	const char *own[] = {
		ctl_member_file(directory), ctl_paths(directory)->pgraft_auto_conf,
		ctl_paths(directory)->cluster_conf, ctl_passfile(directory), pgraft_own_path(directory, "join")
	};
	CtlConfiguration configuration = {0};
	struct stat status;

	/* what an interrupted adoption has left is ours */
	for (size_t i = 0; i < lengthof(own) && !record->exists; i++)
		if (lstat(own[i], &status) == 0)
			obstruct(changes, psprintf("file \"%s\" exists, and a member needs that name for a file of its own", own[i]),
					 "Rename the file, also in each line that includes it, and retry the command.");
	ctl_read_configuration(directory, &configuration);
	if (changes->possible && !record->exists && configuration.paths.head != NULL)
		obstruct(changes, psprintf("\"%s\" already includes \"pgraft.conf\" or \"" PGRAFT_AUTO_CONF "\"", configuration.paths.head->text),
				 "Remove that line, and retry the command.");
	if (!ctl_is_same_file(record->main_file, ctl_main_file(directory)))
		obstruct(changes, psprintf("the server reads \"%s\", but pgraftctl finds \"%s\"", record->main_file, ctl_main_file(directory)),
				 "Rename the file that the server does not read, and retry the command.");
	else if (!ctl_check_configuration(directory, &configuration) ||
			 !ctl_check_login_rules(changes->connection))
		changes->possible = false;
}

/* They change settings back, and promote servers.  They may be there for another server. */
static void
check_agents(void)
{
	static const char *const agents[] = {"patroni", "pg_autoctl", "repmgrd", "stolon-keeper"};

	for (pid_t *pid = ctl_all_processes(); *pid != 0; pid++)
		for (size_t i = 0; i < lengthof(agents); i++)
			if (ctl_is_program(*pid, agents[i]))
				pg_log_warning("\"%s\" runs on this machine (process %d); if it manages this server, first stop and disable it",
							   agents[i], (int) *pid);
}

/* ----------------------------------------------------------------
 * What changes
 * ----------------------------------------------------------------
 */

static void
plan_settings(CtlOptions *options, CtlChanges *changes)
{
	char	   *libraries = next_setting(changes, "shared_preload_libraries");

	if (options->postgres_address == NULL)
		options->postgres_address = options->address;
	changes->tls = ctl_find_server_tls(ctl_member_spec(options), false, tls_options(changes));
	options->binds_channel = ctl_needs_binding(ctl_member_spec(options), &changes->tls);
	change(changes, "shared_preload_libraries", ctl_with_pgraft(libraries));
	change_all(changes, ctl_identity_settings(ctl_member_spec(options)));
	change(changes, "primary_conninfo", psprintf("%s dbname=postgres", ctl_member_conninfo(ctl_member_spec(options))));
	change(changes, "listen_addresses",
		   ctl_with_address(next_setting(changes, "listen_addresses"), options->postgres_address));
	if (strcmp(next_setting(changes, "wal_level"), "minimal") == 0)
		change(changes, "wal_level", "replica");
	if (strcmp(setting(changes, "data_checksums"), "on") != 0)
		change(changes, "wal_log_hints", "on");
	if (options->limits != NULL)
		set_limits(changes, options->limits);
	else
	{
		for (const CtlMemberLimit *limit = ctl_member_limits; limit->name != NULL; limit++)
		{
			raise_setting(changes, limit->name, limit->least);
			if (limit->binds_standbys)
				keep_limit(changes, limit->name);
		}
	}
	change_all(changes, ctl_certificate_settings(ctl_member_spec(options), &changes->tls));
	keep_options(changes);
}

/* Returns the TLS settings on the server's command line, as entries of a file. */
static char *
tls_options(const CtlChanges *changes)
{
	char	   *lines = pg_strdup("");
	PGresult   *rows = ctl_query(changes->connection, "SELECT name, setting FROM pg_catalog.pg_settings"
								 " WHERE source = 'command line' AND name ~ '^ssl'", 0, NULL, NULL);

	ctl_exit_unless(rows != NULL);
	for (int i = 0; i < PQntuples(rows); i++)
		lines = psprintf("%s%s", lines, ctl_conf_entry(PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1)));
	PQclear(rows);
	return lines;
}

static void
change_all(CtlChanges *changes, const char *lines)
{
	CtlConfLine line = {0};

	while (ctl_conf_next(lines, &line))
		change(changes, ctl_conf_name(&line), ctl_conf_value(&line));
}

char *
ctl_with_address(const char *present, const char *address)
{
	char	   *copy = pg_strdup(present);
	char	   *rest = NULL;
	char	   *item;
	bool		loopback = strcmp(address, "127.0.0.1") == 0 || strcmp(address, "::1") == 0;

	for (item = strtok_r(copy, ", ", &rest); item != NULL; item = strtok_r(NULL, ", ", &rest))
		if (strcmp(item, "*") == 0 || strcmp(item, address) == 0 ||
			(strcmp(item, "0.0.0.0") == 0 && strchr(address, ':') == NULL) ||
			(loopback && strcmp(item, "localhost") == 0))
			return pg_strdup(present);
	return present[0] == '\0' ? pg_strdup(address) : psprintf("%s,%s", present, address);
}

/* Nothing to do for one that has the value already. */
static void
change(CtlChanges *changes, const char *name, const char *value)
{
	char	   *present = query_value(changes, "SELECT setting FROM pg_catalog.pg_settings WHERE name = $1", name);
	char	   *source = query_value(changes, "SELECT source FROM pg_catalog.pg_settings WHERE name = $1", name);

	if (present != NULL && strcmp(present, value) == 0 && strncmp(name, "pgraft.", 7) != 0 &&
		strcmp(next_setting(changes, name), value) == 0)
		return;
	if (changes->repeats_options && source != NULL && strcmp(source, "command line") == 0 &&
		ctl_conf_get(changes->redundant, name) == NULL)
		obstruct(changes, psprintf("\"%s\" is set on the command line of the server", name),
				 "Move the setting to \"postgresql.conf\", and restart the server without that option.");
	changes->settings = psprintf("%s%s", changes->settings, ctl_conf_entry(name, value));
}

/*
 * A server may have options that its files lack.  pg_ctl repeats them at a restart, but
 * the packager's way to start a server does not know them, nor does "pgraftctl run".
 */
static void
keep_options(CtlChanges *changes)
{
	const char *of_packager = changes->repeats_options ? "" : "unix_socket_directories";
	PGresult   *rows;

	rows = ctl_query(changes->connection, "SELECT name, setting FROM pg_catalog.pg_settings"
					 " WHERE source = 'command line' AND context <> 'internal'"
					 " AND (name !~ '_file$' OR name ~ '^ssl_') AND name NOT IN ('data_directory', $1)", 1, &of_packager, NULL);
	for (int i = 0; i < PQntuples(rows); i++)
		if (ctl_conf_get(changes->settings, PQgetvalue(rows, i, 0)) == NULL &&
			ctl_conf_get(changes->redundant, PQgetvalue(rows, i, 0)) == NULL)
			changes->settings = psprintf("%s%s", changes->settings,
										 ctl_conf_entry(PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1)));
	PQclear(rows);
}

/* Writes each line, even with the present value, which may be a default that pgraft would raise. */
static void
set_limits(CtlChanges *changes, const char *lines)
{
	CtlConfLine line = {0};

	change_all(changes, lines);
	while (ctl_conf_next(lines, &line))
		if (ctl_conf_get(changes->settings, ctl_conf_name(&line)) == NULL)
			changes->settings = psprintf("%s%s", changes->settings, ctl_conf_entry(ctl_conf_name(&line), ctl_conf_value(&line)));
}

static void
raise_setting(CtlChanges *changes, const char *name, long least)
{
	if (strtol(next_setting(changes, name), NULL, 10) < least)
		change(changes, name, psprintf("%ld", least));
}

/* pgraft's default is higher than PostgreSQL's.  Standbys without pgraft would stop replaying. */
static void
keep_limit(CtlChanges *changes, const char *name)
{
	char	   *value = query_value(changes, "SELECT setting FROM pg_catalog.pg_settings WHERE name = $1 AND source = 'default'"
									" AND " CTL_HAS_STANDBYS, name);

	if (value != NULL && ctl_conf_get(changes->settings, name) == NULL)
		changes->settings = psprintf("%s%s", changes->settings, ctl_conf_entry(name, next_setting(changes, name)));
}

/* ----------------------------------------------------------------
 * The plan, for people
 * ----------------------------------------------------------------
 */

static void
print_plan(const CtlOptions *options, const CtlRecord *record, const char *restart,
		   const CtlChanges *changes)
{
	CtlConfLine line = {0};
	const char *auto_file = ctl_paths(options->data_directory)->auto_conf;
	char	   *automatic = ctl_read_or_exit(auto_file);
	char	   *standbys = query_value(changes, "SELECT string_agg(application_name, ', ') FROM pg_catalog.pg_stat_replication"
									   " WHERE $1 <> ''", "now");
	char	   *triggers = query_value(changes, "SELECT string_agg(evtname, $1 ORDER BY evtname) FROM pg_catalog.pg_event_trigger"
									   " WHERE evtenabled = 'O' OR evtenabled = 'A' AND current_setting('event_triggers', true) IS NOT NULL", ", ");

	printf("The server in \"%s\" runs PostgreSQL %s on port %d.\n", options->data_directory,
		   setting(changes, "server_version"), options->postgres_port);
	printf("As member %d of cluster \"%s\" it needs these settings:\n\n", options->node_id, options->cluster_id);
	while (ctl_conf_next(changes->settings, &line))
	{
		char	   *name = ctl_conf_name(&line);
		char	   *present = query_value(changes, "SELECT pg_catalog.current_setting($1, true)", name);

		printf("  %s = %.*s", name, line.value_length, line.value);
		if (present != NULL && present[0] != '\0' && strncmp(name, "pgraft.", 7) != 0)
			printf("    (now '%s')", present);
		printf("\n");
	}
	print_waiting(changes);
	print_kept(changes);
	print_tls(options, changes);
	ctl_print_former_settings(options, ctl_member_name(options), changes->connection);
	printf("\nFiles that change:\n  %s\n  %s\n", record->main_file, record->hba_file);
	if (strcmp(automatic, ctl_without_settings(automatic, changes->settings)) != 0)
		printf("  %s\n", auto_file);
	printf("New files have names that begin with \"%s.\", and \"%s\".\n", options->data_directory,
		   ctl_member_file(options->data_directory));
	printf("In the database \"postgres\": the extension pgraft, and roles whose names begin with \"pgraft_\".\n");
	if (triggers != NULL)
		printf("These event triggers are not told of them: %s\n", triggers);
	if (standbys != NULL)
		printf("These standbys stream from the server.  Make them members with \"pgraftctl join\" afterwards: %s\n", standbys);
	printf("\nThe server is restarted once, with: %s\n", restart);
}

static void
print_waiting(const CtlChanges *changes)
{
	char	   *lines = query_value(changes, "SELECT string_agg(format('  %s = %L    (now %L)', s.name, s.value,"
									" pg_catalog.current_setting(s.name)), $1 ORDER BY s.name)" WAITING, "\n");

	if (lines != NULL)
		printf("\nThese earlier changes are pending restart, and take effect with this one:\n\n%s\n", lines);
}

/* Those that people ask about first. */
static void
print_kept(const CtlChanges *changes)
{
	static const char *const names[] = {
		"port", "unix_socket_directories", "listen_addresses", "wal_level", "max_connections",
		"archive_mode", "archive_command"
	};

	printf("\nAll other settings stay as they are, for example:\n\n");
	for (size_t i = 0; i < lengthof(names); i++)
		if (ctl_conf_get(changes->settings, names[i]) == NULL)
			printf("  %s", ctl_conf_entry(names[i], next_setting(changes, names[i])));
}

/* Says what becomes of the TLS files of a server that has TLS already. */
static void
print_tls(const CtlOptions *options, const CtlChanges *changes)
{
	const CtlServerTls *tls = &changes->tls;

	if (options->certificates == NULL || strcmp(setting(changes, "ssl"), "on") != 0)
		return;
	if (tls->certificate != NULL)
		printf("\nThe server keeps the certificate that it presents to its clients, \"%s\".\n", tls->certificate);
	else
		printf("\nThe member's certificate replaces \"%s\".  Clients that verify that one will refuse the server.\n"
			   "To avoid that, use --server-certificate keep.\n", setting(changes, "ssl_cert_file"));
	if (tls->ca_file != NULL)
		printf("It keeps the CA that verifies its clients, \"%s\".\n", tls->ca_file);
	if (tls->certificate != NULL && !tls->is_trusted)
		printf("The members' CA has not issued that certificate.  So standbys identify the primary by SCRAM channel binding,\n"
			   "and \"pgraftctl proxy\" needs the CA of that certificate.\n");
}

/* One value; NULL when there is none.  An error ends the program, which has changed nothing yet. */
static char *
query_value(const CtlChanges *changes, const char *sql, const char *parameter)
{
	int			code;
	char	   *value = ctl_value(ctl_query(changes->connection, sql, 1, &parameter, &code));

	ctl_exit_unless(code == CTL_OK);
	return value;
}

/* The value that the server would have after a restart. */
static char *
next_setting(const CtlChanges *changes, const char *name)
{
	char	   *value = query_value(changes, "SELECT s.value" WAITING " WHERE s.name = $1", name);

	return value != NULL ? value : setting(changes, name);
}

static char *
setting(const CtlChanges *changes, const char *name)
{
	char	   *value = query_value(changes, "SELECT pg_catalog.current_setting($1)", name);

	return value != NULL ? value : pg_strdup("");
}
