/*-------------------------------------------------------------------------
 *
 * shared_state.c
 *	  Applies the shared settings and rules, and the dump of a restored backup.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/shared_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "config/config.h"
#include "datadir/datadir.h"
#include "dump/dump.h"
#include "machine/machine.h"
#include "server/server.h"

#define LIBRARIES "shared_preload_libraries"
#define DUMP_ITEM "restored keys, settings and rules"

static const char *try_start(const char *data_directory, const char *shared_settings);
static bool edit_rules(const CtlShared *shared, PGconn *connection, const char *rules, const char *option);

char *
ctl_setting_names(const CtlSettings *settings)
{
	PQExpBuffer names = createPQExpBuffer();

	for (int i = 0; i < settings->n; i++)
		appendPQExpBuffer(names, "%s%s", i > 0 ? ", " : "", settings->names[i]);
	return names->data;
}

CtlSettings
ctl_find_setting_changes(const CtlShared *shared, PGconn *connection, const char *owned)
{
	CtlSettings present = {0};

	ctl_exit_unless(ctl_read_shared_settings(connection, &present) == CTL_OK);
	return ctl_plan_shared_settings(&shared->settings, &present, owned);
}

bool
ctl_needs_library(PGconn *connection, const char *name, const char *value)
{
	return value != NULL && strchr(name, '.') != NULL && !ctl_has_setting(connection, name);
}

CtlSettings
ctl_postpone_unloaded(const CtlShared *shared, PGconn *connection, CtlSettings *changes)
{
	int			libraries = ctl_find_setting(&shared->settings, LIBRARIES);
	CtlSettings known = {0};
	CtlSettings postponed = {0};

	if (libraries < 0 ||
		strcmp(shared->settings.values[libraries], ctl_ask(connection, "SHOW " LIBRARIES, NULL)) == 0)
		return postponed;
	for (int i = 0; i < changes->n; i++)
	{
		bool		waits = ctl_needs_library(connection, changes->names[i], changes->values[i]);

		ctl_put_setting(waits ? &postponed : &known, changes->names[i], changes->values[i]);
	}
	*changes = known;
	return postponed;
}

void
ctl_apply_settings(const CtlShared *shared, PGconn *connection, const CtlSettings *changes)
{
	CtlOptions	options = *shared->options;

	options.yes = true;
	options.restart = false;
	if (changes->n > 0 && !options.check)
		ctl_change_settings(connection, &options, changes, NULL);
	(void) ctl_report_item(changes->n > 0 ? CTL_ITEM_CHANGED : CTL_ITEM_UNCHANGED, "settings",
						   changes->n > 0 ? ctl_setting_names(changes) : NULL);
}

bool
ctl_correct_own_settings(const CtlShared *shared, const char *owned)
{
	const char *path = ctl_paths(shared->data_directory)->cluster_conf;
	const char *old = ctl_read_or_exit(path);
	const char *text = old;
	CtlSettings present = {0};
	CtlSettings changes;
	const char *fault;
	int			line;

	if (ctl_server_is_running(shared->data_directory) || old[0] == '\0' ||
		ctl_read_edited(old, &present, &line) != NULL)
		return true;
	changes = ctl_plan_shared_settings(&shared->settings, &present, owned);
	for (int i = 0; i < changes.n; i++)
	{
		const char *names[] = {changes.names[i], NULL};

		text = psprintf("%s%s", ctl_conf_remove(text, names),
						changes.values[i] != NULL ? ctl_conf_entry(changes.names[i], changes.values[i]) : "");
	}

	if (changes.n == 0)
		return true;
	if ((fault = try_start(shared->data_directory, text)) != NULL)
	{
		pg_log_warning("the server is down, and would not start with the new settings either");
		pg_log_warning_detail("%s", ctl_trim(fault, strlen(fault)));
		return true;
	}

	/* the supervisor may start the server or replace its files at any time */
	if (ctl_server_is_running(shared->data_directory) || strcmp(old, ctl_read_or_exit(path)) != 0)
		return true;
	return ctl_replace_file(path, text) && ctl_report_item(CTL_ITEM_CHANGED, path, "the server did not start");
}

/* Returns why the member would not start with this text in place of the shared settings, or NULL. */
static const char *
try_start(const char *data_directory, const char *shared_settings)
{
	const char *libraries = ctl_conf_get(shared_settings, LIBRARIES);
	CtlConfiguration configuration = {
		.for_member = ctl_read_or_exit(ctl_member_file(data_directory)), .for_common = shared_settings
	};

	if (libraries != NULL && !ctl_names_pgraft(libraries))
		return "\"" LIBRARIES "\" must include pgraft.";
	ctl_read_configuration(data_directory, &configuration);
	return ctl_try_start(data_directory, NULL, &configuration);
}

/* A member that does not answer gets the settings at its next start. */
bool
ctl_needs_restart(PGconn *connection)
{
	const char *ids = ctl_ask(connection, "SELECT string_agg(node_id::text, ',') FROM pgraft_ha_members()", NULL);

	for (char **id = ctl_split_list(ids); *id != NULL; id++)
		if (ctl_value(ctl_try_query(connection, "SELECT 1 FROM pgraft_node_task($1::int) WHERE pending_restart",
									1, (const char *const *) id, CTL_LONG_SECONDS)) != NULL)
			return true;
	return false;
}

/* A single member cannot switch over. */
bool
ctl_restart_pending(const CtlShared *shared, PGconn *connection)
{
	const char *only = ctl_ask(connection, "SELECT min(node_id) FROM pgraft_ha_members() HAVING count(*) = 1", NULL);
	const char *conninfo = shared->conninfo_of(connection);

	PQfinish(connection);
	if (ctl_run(CTL_WORDS(ctl_find_program("pgraftctl"), "restart", "-d", conninfo, "--yes",
						  "--timeout", psprintf("%d", shared->options->timeout_seconds),
						  only[0] != '\0' ? "--force" : "--rolling", only[0] != '\0' ? only : "--pending"),
				CTL_LONG_WORK) == 0)
		return true;
	pg_log_error("could not restart all members");
	pg_log_error_hint("If a setting keeps a server from starting, correct it in the cluster file or the Helm values, and apply them again.");
	return false;
}

PGconn *
ctl_restart_if_needed(const CtlShared *shared, PGconn *connection)
{
	if (!ctl_needs_restart(connection))
		return connection;
	ctl_exit_unless(ctl_restart_pending(shared, connection));
	return shared->reconnect(shared->caller);
}

PGconn *
ctl_apply_dump(const CtlShared *shared, PGconn *connection)
{
	CtlOptions	options = *shared->options;
	const char *saved_at;

	if (options.check)
	{
		(void) ctl_report_change(true, DUMP_ITEM);
		return connection;
	}
	options.data_directory = shared->data_directory;

	/* the second round is for the settings of libraries */
	for (int round = 0; round < 2; round++)
	{
		ctl_load_dumped_settings(connection, &options, &shared->settings);
		connection = ctl_restart_if_needed(shared, connection);
	}
	saved_at = ctl_load_dump(connection, &options, &shared->settings);
	if (saved_at != NULL)
		(void) ctl_report_item(CTL_ITEM_CHANGED, DUMP_ITEM, psprintf("as of %s", saved_at));
	else
		(void) ctl_report_item(CTL_ITEM_SKIPPED, DUMP_ITEM, "the backup has no dump");
	return connection;
}

char *
ctl_read_rules(PGconn *connection)
{
	return ctl_ask(connection, "SELECT convert_from(rules, getdatabaseencoding()) FROM pgraft_hba()", NULL);
}

bool
ctl_check_rules(const CtlShared *shared, PGconn *connection, const char *rules)
{
	return edit_rules(shared, connection, rules, "--dry-run");
}

bool
ctl_apply_rules(const CtlShared *shared, PGconn *connection, const char *old, const char *rules)
{
	bool		differs = strcmp(old, rules) != 0;

	return (!differs || shared->options->check || edit_rules(shared, connection, rules, "--yes")) &&
		ctl_report_change(differs, "authentication rules");
}

/* Runs "hba edit", which takes empty input for a mistake. */
static bool
edit_rules(const CtlShared *shared, PGconn *connection, const char *rules, const char *option)
{
	return ctl_run_tool(CTL_WORDS(ctl_find_program("pgraftctl"), "hba", "edit", "-d",
								  shared->conninfo_of(connection), option,
								  ctl_memory_file(rules[0] != '\0' ? rules : "# shared rules\n")));
}
