/*-------------------------------------------------------------------------
 *
 * shared_state.c
 *	  Applies what all members share, through the primary.
 *
 * The rules come last.  They admit the other machines, so a new cluster is complete before anybody joins.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/shared_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "apply/apply.h"
#include "cluster/cluster.h"
#include "config/config.h"
#include "datadir/datadir.h"
#include "dump/dump.h"

#define DUMP_ITEM "restored keys, settings and rules"

static bool check_bundle(const CtlApply *apply, PGconn *primary);
static bool check_fixed(const CtlSpec *spec, const char *key, const char *present);
static PGconn *restart_if_needed(const CtlApply *apply, PGconn *primary);
static PGconn *load_dump(const CtlApply *apply, PGconn *primary);
static bool apply_settings(const CtlApply *apply, PGconn *primary);
static CtlSettings postpone_unloaded(const CtlSpec *spec, PGconn *primary, CtlSettings *settings);
static bool require_restart(PGconn *primary, const CtlSettings *changes);
static const char *names_of(const CtlSettings *settings);
static char *read_rules(PGconn *primary);
static bool edit_rules(PGconn *primary, const char *rules, const char *option);
static bool check_rules(const CtlApply *apply, PGconn *primary);
static bool apply_rules(const CtlApply *apply, PGconn *primary);
static const char *find_unlisted(const CtlSpec *spec, PGconn *primary);

bool
ctl_check_cluster(const CtlApply *apply)
{
	const char *reason;
	PGconn	   *primary = ctl_try_primary(apply, &reason);

	apply->facts->has_primary = primary != NULL;
	if (primary != NULL && apply->facts->database == CTL_DATABASE_FOUNDING && !ctl_is_local(apply, primary))
		return ctl_fail("this machine has begun to create the cluster, but %s is already its primary; rebuild this machine", PQhost(primary));
	if (primary == NULL)
		return ctl_check_bundle_age(apply, NULL);
	return check_bundle(apply, primary) && check_rules(apply, primary);
}

/* Reports all reasons why the bundle does not fit the cluster. */
static bool
check_bundle(const CtlApply *apply, PGconn *primary)
{
	const CtlSpec *spec = apply->bundle.spec;
	CtlSettings settings = ctl_spec_section(spec, "settings.");
	bool		fits = ctl_check_bundle_age(apply, primary);

	if (PQserverVersion(primary) / 10000 != PG_MAJORVERSION_NUM)
		fits = ctl_fail("the cluster runs PostgreSQL %d, but this machine has PostgreSQL " PG_MAJORVERSION,
						PQserverVersion(primary) / 10000);
	if (apply->facts->is_outdated || apply->bundle.self->is_witness)
		return fits;
	fits &= check_fixed(spec, "locale", ctl_ask(primary, "SELECT datcollate FROM pg_database WHERE datname = 'template0'", NULL));
	fits &= check_fixed(spec, "data_checksums", ctl_ask(primary, "SHOW data_checksums", NULL));
	fits &= ctl_check_application(apply, primary);
	(void) postpone_unloaded(spec, primary, &settings);
	fits &= settings.n == 0 || ctl_check_settings(primary, &settings, NULL) == CTL_OK;
	return fits;
}

/* Checks a key that takes effect only when the cluster is created. */
static bool
check_fixed(const CtlSpec *spec, const char *key, const char *present)
{
	if (strcmp(ctl_spec_get(spec, key), present) == 0)
		return true;
	pg_log_error("\"%s\" cannot be changed in an existing cluster", key);
	pg_log_error_hint("In the cluster file, write: %s = '%s'", key, present);
	return false;
}

bool
ctl_apply_cluster(const CtlApply *apply)
{
	static const char *const of_machine[] = {"member", "checksum", NULL};
	PGconn	   *primary = ctl_await_primary(apply, NULL);

	if (!check_bundle(apply, primary))
		return false;
	if (apply->facts->is_outdated)
		return ctl_report_item(CTL_ITEM_SKIPPED, CTL_SHARED_ITEMS, "the cluster has a newer bundle, which this machine should get, too");
	(void) ctl_store(apply, primary, CTL_MANIFEST_KEY,
					 ctl_conf_remove(apply->bundle.parts[CTL_PART_MANIFEST], of_machine));
	ctl_apply_roles(apply, primary);

	/* further logins take the password of this one */
	PQfinish(primary);
	primary = ctl_await_primary(apply, NULL);
	ctl_prepare_backups(apply, primary);
	if (!apply_settings(apply, primary))
		return false;
	if (ctl_staged_dump(apply->facts->data_directory) != CTL_DUMP_NOT_STAGED)
		primary = load_dump(apply, primary);

	/* a cluster that has never admitted anybody can restart unasked */
	if (!apply->options->check && ctl_ask(primary, "SELECT coalesce(revision, 0) = 0"
										  " AND (SELECT count(*) FROM pgraft_get_nodes()) = 1 FROM pgraft_hba()", NULL)[0] == 't')
		primary = restart_if_needed(apply, primary);
	return apply_rules(apply, primary);
}

/* Restarts the members whose settings need it, and returns a connection to the primary.  Exits on failure. */
static PGconn *
restart_if_needed(const CtlApply *apply, PGconn *primary)
{
	if (!ctl_needs_restart(primary))
		return primary;
	ctl_exit_unless(ctl_restart_pending(apply, primary));
	return ctl_await_primary(apply, NULL);
}

/* Loads the dump of the backup from which the cluster was created.  Returns like restart_if_needed(). */
static PGconn *
load_dump(const CtlApply *apply, PGconn *primary)
{
	CtlSettings of_file = ctl_spec_section(apply->bundle.spec, "settings.");
	CtlOptions	options = *apply->options;
	const char *saved_at;

	if (options.check)
	{
		(void) ctl_report_change(true, DUMP_ITEM);
		return primary;
	}
	options.data_directory = apply->facts->data_directory;

	/* the second round is for the settings of libraries */
	for (int round = 0; round < 2; round++)
	{
		ctl_load_dumped_settings(primary, &options, &of_file);
		primary = restart_if_needed(apply, primary);
	}
	saved_at = ctl_load_dump(primary, &options, &of_file);
	if (saved_at != NULL)
		(void) ctl_report_item(CTL_ITEM_CHANGED, DUMP_ITEM, psprintf("as of %s", saved_at));
	else
		(void) ctl_report_item(CTL_ITEM_SKIPPED, DUMP_ITEM, "the backup has no dump");
	return primary;
}

static bool
apply_settings(const CtlApply *apply, PGconn *primary)
{
	const char *owned = ctl_stored(primary, CTL_OWNED_SETTINGS_KEY);
	CtlSettings wanted = ctl_spec_section(apply->bundle.spec, "settings.");
	CtlSettings present = {0};
	CtlSettings changes;
	CtlSettings postponed;
	CtlOptions	options = *apply->options;

	if (ctl_read_shared_settings(primary, &present) != CTL_OK)
		return false;
	changes = ctl_plan_shared_settings(apply->bundle.spec, &present, owned);
	postponed = postpone_unloaded(apply->bundle.spec, primary, &changes);
	if (postponed.n > 0)
		(void) ctl_report_item(CTL_ITEM_PENDING, "settings of new libraries",
							   psprintf("%s; apply the bundle again after the restart", names_of(&postponed)));
	apply->facts->would_restart = options.check && require_restart(primary, &changes);
	if (changes.n > 0 && !options.check)
	{
		/* an interrupted run must not forget a name that it has set */
		(void) ctl_store(apply, primary, CTL_OWNED_SETTINGS_KEY, psprintf("%s,%s", owned, names_of(&wanted)));
		options.yes = true;
		options.restart = false;
		ctl_change_settings(primary, &options, &changes, NULL);
	}
	(void) ctl_store(apply, primary, CTL_OWNED_SETTINGS_KEY, names_of(&wanted));
	return changes.n > 0 ? ctl_report_item(CTL_ITEM_CHANGED, "settings", names_of(&changes)) :
		ctl_report_change(false, "settings");
}

/* Removes and returns the settings that the server cannot know until it has loaded the file's libraries. */
static CtlSettings
postpone_unloaded(const CtlSpec *spec, PGconn *primary, CtlSettings *settings)
{
	const char *libraries = ctl_spec_get(spec, "settings.shared_preload_libraries");
	CtlSettings known = {0};
	CtlSettings postponed = {0};

	if (libraries == NULL || strcmp(libraries, ctl_ask(primary, "SHOW shared_preload_libraries", NULL)) == 0)
		return postponed;
	for (int i = 0; i < settings->n; i++)
	{
		const char *name = settings->names[i];
		bool		waits = settings->values[i] != NULL && strchr(name, '.') != NULL &&
			!ctl_has_setting(primary, name);

		ctl_put_setting(waits ? &postponed : &known, name, settings->values[i]);
	}
	*settings = known;
	return postponed;
}

/* Returns whether the changes affect a value that the server reads only at its start. */
static bool
require_restart(PGconn *primary, const CtlSettings *changes)
{
	for (int i = 0; i < changes->n; i++)
	{
		const char *parameters[] = {changes->names[i], changes->values[i]};

		if (ctl_value(ctl_read(primary, "SELECT 1 FROM pg_settings WHERE lower(name) = $1 AND context = 'postmaster'"
							   " AND current_setting(name) IS DISTINCT FROM $2", 2, parameters, CTL_OR_EXIT)) != NULL)
			return true;
	}
	return false;
}

static const char *
names_of(const CtlSettings *settings)
{
	const char *names = "";

	for (int i = 0; i < settings->n; i++)
		names = psprintf("%s%s%s", names, i > 0 ? ", " : "", settings->names[i]);
	return names;
}

static char *
read_rules(PGconn *primary)
{
	return ctl_ask(primary, "SELECT convert_from(rules, getdatabaseencoding()) FROM pgraft_hba()", NULL);
}

static bool
edit_rules(PGconn *primary, const char *rules, const char *option)
{
	return ctl_run_tool(CTL_WORDS(ctl_find_program("pgraftctl"), "hba", "edit", "-d",
								  ctl_primary_conninfo(primary), option, ctl_memory_file(rules)));
}

/* Lets the members check the file's own rules.  A new machine does not have its CA file yet. */
static bool
check_rules(const CtlApply *apply, PGconn *primary)
{
	const CtlSpec *spec = apply->bundle.spec;

	return ctl_spec_get(spec, "hba") == NULL || apply->facts->database != CTL_DATABASE_MEMBER ||
		edit_rules(primary, ctl_with_block(read_rules(primary), ctl_plan_rules(spec, "")), "--dry-run");
}

static bool
apply_rules(const CtlApply *apply, PGconn *primary)
{
	const char *old = read_rules(primary);
	const char *rules = ctl_with_block(old, ctl_plan_rules(apply->bundle.spec,
														   find_unlisted(apply->bundle.spec, primary)));
	bool		differs = strcmp(old, rules) != 0;

	return (!differs || apply->options->check || edit_rules(primary, rules, "--yes")) &&
		ctl_report_change(differs, "authentication rules");
}

/* Warns of members that the file lacks, and returns their addresses. */
static const char *
find_unlisted(const CtlSpec *spec, PGconn *primary)
{
	PGresult   *rows = ctl_read(primary, "SELECT name, address FROM pgraft_get_nodes() ORDER BY node_id", 0, NULL, CTL_OR_EXIT);
	const char *addresses = "";

	for (int row = 0; row < PQntuples(rows); row++)
	{
		const char *name = PQgetvalue(rows, row, 0);

		if (ctl_find_machine(spec, name) != NULL)
			continue;
		pg_log_warning("member \"%s\" is not in the cluster file, and stays a member", name);
		pg_log_warning_hint("To remove it, run: sudo -u postgres pgraftctl remove %s", ctl_shell_word(name));
		addresses = psprintf("%s,%s", addresses, PQgetvalue(rows, row, 1));
	}
	PQclear(rows);
	return addresses;
}
