/*-------------------------------------------------------------------------
 *
 * values.c
 *	  Applies the values of the Helm chart with the code of "apply".
 *
 * The Job (deploy/container/pgraft-job) runs one step at a time in the pod of a member, and waits for
 * Kubernetes in between.  Standard input has entries NAME=VALUE, each ended by a null byte:
 *
 *		settings	the lines NAME=VALUE of the shared settings
 *		owned		the settings that earlier Jobs have set, separated by commas
 *		backups		"true" if the cluster takes backups
 *		restarted	if this entry exists, the members have loaded their libraries
 *		hba			the lines of the rules; without this entry, the block of an earlier Job stays
 *		kind		what a restored cluster is: "replacement" or "copy"
 *		role, password, database
 *		other-password
 *					what to do if the role has another one: "replace", "keep" or "refuse"
 *
 * The last entry is "end=".  Without it, a connection that breaks would look like removed values.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/chart/values.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "chart/chart.h"
#include "cli/cli.h"
#include "cluster/cluster.h"
#include "config/config.h"
#include "datadir/datadir.h"
#include "dump/dump.h"
#include "machine/machine.h"
#include "server/server.h"

#define STEPS "rollout|settings|dump|rules|role|restart"

/* deploy/container/pgraft-restore ends its rules with this comment. */
#define RESTORE_MARK "# until the restore is complete"

/* The image may lack a library that the old settings load into each session. */
#define WITHOUT_LIBRARIES "options='-c session_preload_libraries= -c local_preload_libraries='"

static int	run_apply_values(CtlOptions *options);
static void read_values(void);
static const char *find_value(const char *name);
static const char *require_value(const char *name);
static PGconn *connect_locally(const void *options);
static bool assist_rollout(const CtlShared *shared);
static bool check_known_settings(PGconn *connection, const CtlSettings *changes);
static CtlSettings find_accepted_everywhere(PGconn *connection, const CtlSettings *changes);
static bool apply_settings(const CtlShared *shared);
static bool apply_dump(const CtlShared *shared);
static bool apply_rules(const CtlShared *shared);
static bool apply_role(const CtlShared *shared);
static bool restart_members(const CtlShared *shared);

static CtlSettings values;

static const struct
{
	const char *name;
	bool		(*run) (const CtlShared *shared);
}			steps[] = {
	{"rollout", assist_rollout},
	{"settings", apply_settings},
	{"dump", apply_dump},
	{"rules", apply_rules},
	{"role", apply_role},
	{"restart", restart_members}
};

const CtlCommand ctl_cmd_apply_values = {
	.name = "internal apply-values",
	.required = "-D DIR",
	.arguments = STEPS,
	.summary = "apply the values of the Helm chart",
	.details = "Runs one step with the values on standard input.  The exit status is 2 if a retry cannot help.",
	.example = "internal apply-values -D /var/lib/postgresql/data settings",
	.options = {&ctl_opt_pgdata, &ctl_opt_timeout},
	.run = run_apply_values
};

static int
run_apply_values(CtlOptions *options)
{
	const char *step = ctl_read_choice("step", options->arguments[0], STEPS);
	CtlShared	shared = {
		.options = options, .reconnect = connect_locally, .caller = options, .conninfo_of = ctl_endpoint_of
	};
	char	   *lines;
	size_t		i = 0;

	if (step == NULL || !ctl_require_directory(&options->data_directory))
		return CTL_USAGE;
	shared.data_directory = options->data_directory;
	options->yes = true;
	read_values();
	lines = pg_strdup(find_value("settings") != NULL ? find_value("settings") : "");
	for (const char *line; (line = strsep(&lines, "\n")) != NULL;)
	{
		const char *error = line[0] != '\0' ? ctl_read_assignment(line, &shared.settings) : NULL;

		if (error == NULL)
			continue;
		pg_log_error("invalid setting \"%s\": %s", line, error);
		pg_log_error_hint("Give the value without quotes, or in single quotes as in \"postgresql.conf\".");
		return CTL_USAGE;
	}
	ctl_begin_report(options);
	while (strcmp(steps[i].name, step) != 0)
		i++;
	return steps[i].run(&shared) ? CTL_OK : CTL_FAILED;
}

/* Reads the entries from standard input.  Exits if the last one is missing. */
static void
read_values(void)
{
	char	   *entry = NULL;
	size_t		size = 0;
	char	   *equals;

	while (getdelim(&entry, &size, '\0', stdin) > 0 && (equals = strchr(entry, '=')) != NULL)
		ctl_put_setting(&values, pnstrdup(entry, equals - entry), equals + 1);
	(void) require_value("end");
}

/* Returns the value of an entry, or NULL. */
static const char *
find_value(const char *name)
{
	int			i = ctl_find_setting(&values, name);

	return i >= 0 ? values.values[i] : NULL;
}

static const char *
require_value(const char *name)
{
	if (find_value(name) == NULL)
		pg_fatal("the input lacks the entry \"%s\"", name);
	return find_value(name);
}

/* Connects to the local member, and waits until it knows a primary.  Exits if that fails. */
static PGconn *
connect_locally(const void *options)
{
	CtlOptions	local = *(const CtlOptions *) options;
	PGconn	   *connection;

	ctl_exit_unless(ctl_choose_local_server(&local) == CTL_OK);
	connection = ctl_connect_to_cluster(&local);
	ctl_exit_unless(ctl_wait_until(connection, "SELECT pgraft_get_leader() IS NOT NULL AND pgraft_get_primary() IS NOT NULL",
								   local.timeout_seconds, "a primary"));
	return connection;
}

/*
 * Gives a new pod that holds up a rollout the settings that it may need in order to start or to become
 * ready.  Those that an old pod refuses, such as a library of the new image, wait for the end of the rollout.
 */
static bool
assist_rollout(const CtlShared *shared)
{
	CtlWait		wait = ctl_begin_wait(NULL, CTL_SECONDS(CTL_START_SECONDS), CTL_POLL_MS);
	CtlOptions	options = *shared->options;
	PGconn	   *connection;
	CtlSettings changes;

	while (!ctl_has_started(shared->data_directory))
		if (!ctl_keep_waiting(&wait))
			return ctl_correct_own_settings(shared, require_value("owned"));
	options.conninfo = WITHOUT_LIBRARIES;
	connection = connect_locally(&options);
	changes = ctl_find_setting_changes(shared, connection, require_value("owned"));
	if (changes.n == 0)
		return true;
	if (!check_known_settings(connection, &changes))
		return false;
	changes = find_accepted_everywhere(connection, &changes);
	if (changes.n > 0)
		ctl_apply_settings(shared, connection, &changes);
	return true;
}

/* Checks the changes on the new pod, except those of libraries that it has not loaded. */
static bool
check_known_settings(PGconn *connection, const CtlSettings *changes)
{
	CtlSettings known = {0};

	for (int i = 0; i < changes->n; i++)
		if (!ctl_needs_library(connection, changes->names[i], changes->values[i]))
			ctl_put_setting(&known, changes->names[i], changes->values[i]);
	return ctl_check_settings(connection, &known, NULL) == CTL_OK;
}

/* Returns the changes that each member accepts.  A member that does not answer accepts none. */
static CtlSettings
find_accepted_everywhere(PGconn *connection, const CtlSettings *changes)
{
	CtlMember  *members = NULL;
	int			n = ctl_connect_members(connection, &members);
	CtlSettings accepted = *changes;
	CtlSettings refusals = {0};

	ctl_exit_unless(n > 0);
	for (int i = 0; i < n; i++)
		accepted = members[i].answers ?
			ctl_find_accepted_settings(members[i].connection, &accepted, &refusals) : (CtlSettings) {0};
	return accepted;
}

/* Applies the settings, except those of a library that a member has not loaded yet. */
static bool
apply_settings(const CtlShared *shared)
{
	PGconn	   *connection = connect_locally(shared->options);
	CtlSettings changes = ctl_find_setting_changes(shared, connection, require_value("owned"));
	CtlMember  *members = NULL;
	int			n = find_value("restarted") == NULL ? ctl_connect_members(connection, &members) : 0;

	/* an unchanged value is set too, which removes a member's own one */
	for (int i = 0; i < shared->settings.n; i++)
		ctl_put_setting(&changes, shared->settings.names[i], shared->settings.values[i]);
	for (int i = 0; i < n; i++)
		if (members[i].answers)
			(void) ctl_postpone_unloaded(shared, members[i].connection, &changes);
	if (changes.n > 0)
		ctl_change_settings(connection, shared->options, &changes, NULL);

	/* a restore leaves these settings to the values of the new release */
	if (strcmp(require_value("backups"), "true") == 0)
		(void) ctl_store(shared->options, connection, CTL_OWNED_SETTINGS_KEY,
						 ctl_setting_names(&shared->settings));
	return true;
}

/* Loads the dump.  It is staged again, because this member may have been cloned since the restore. */
static bool
apply_dump(const CtlShared *shared)
{
	if (!ctl_stage_dump(shared->data_directory, strcmp(require_value("kind"), "replacement") != 0))
		return false;
	(void) ctl_apply_dump(shared, connect_locally(shared->options));
	return true;
}

/* Applies the rules.  The same change ends a restore, so no dump is loaded after a client was admitted. */
static bool
apply_rules(const CtlShared *shared)
{
	PGconn	   *connection = connect_locally(shared->options);
	const char *old = ctl_read_rules(connection);

	return ctl_apply_rules(shared, connection, old, ctl_plan_chart_rules(old, find_value("hba")));
}

char *
ctl_plan_chart_rules(const char *present, const char *lines)
{
	PQExpBuffer rules = createPQExpBuffer();
	bool		is_in_block = false;

	if (lines != NULL && lines[0] != '\0')
		appendPQExpBuffer(rules, CTL_CHART_BLOCK_BEGIN "%s\n" CTL_CHART_BLOCK_END, lines);
	while (*present != '\0')
	{
		int			length = (int) strcspn(present, "\n");
		const char *line = psprintf("%.*s\n", length, present);

		is_in_block |= lines != NULL && strcmp(line, CTL_CHART_BLOCK_BEGIN) == 0;
		if (!is_in_block && strstr(line, RESTORE_MARK "\n") == NULL)
			appendPQExpBufferStr(rules, line);
		is_in_block &= strcmp(line, CTL_CHART_BLOCK_END) != 0;
		present += length + (present[length] == '\n');
	}
	return rules->data;
}

/* Creates a role and its database on the primary, and sets its password. */
static bool
apply_role(const CtlShared *shared)
{
	const char *role = require_value("role");
	const char *policy = require_value("other-password");
	const char *password = require_value("password");
	PGconn	   *primary = connect_locally(shared->options);

	if (strcmp(policy, "replace") == 0 || !ctl_has_other_password(primary, role, password))
		ctl_apply_role(shared->options, primary, role, password, NULL);
	else if (strcmp(policy, "keep") != 0)
	{
		pg_log_error("role \"%s\" has a password already, and a generated one would lock its clients out", role);
		pg_log_error_hint("Put the password into a Secret under the key \"password\", and name it in application.existingSecret.");
		exit(CTL_USAGE);
	}
	if (find_value("database") != NULL)
		ctl_apply_database(shared->options, primary, find_value("database"), role);
	return true;
}

static bool
restart_members(const CtlShared *shared)
{
	(void) ctl_restart_if_needed(shared, connect_locally(shared->options));
	return true;
}
