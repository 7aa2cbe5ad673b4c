/*-------------------------------------------------------------------------
 *
 * cluster_steps.c
 *	  Checks a bundle against its cluster, and applies what all members share, through the primary.
 *
 * The rules come last.  They admit the other machines, so a new cluster is complete before anybody joins.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/cluster_steps.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "apply/apply.h"
#include "cluster/cluster.h"
#include "cluster/release.h"
#include "config/config.h"
#include "datadir/datadir.h"
#include "dump/dump.h"

static bool check_bundle(const CtlApply *apply, PGconn *primary);
static bool check_fixed(const CtlSpec *spec, const char *key, const char *present);
static void apply_roles(const CtlApply *apply, PGconn *primary);
static void apply_settings(const CtlApply *apply, PGconn *primary);
static bool require_restart(PGconn *primary, const CtlSettings *changes);
static bool check_rules(const CtlApply *apply, PGconn *primary);
static bool apply_rules(const CtlApply *apply, PGconn *primary);
static const char *find_unlisted(const CtlSpec *spec, PGconn *primary, bool warns);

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
	return ctl_check_objects(primary) && check_bundle(apply, primary) && check_rules(apply, primary);
}

/* Reports all reasons why the bundle does not fit the cluster. */
static bool
check_bundle(const CtlApply *apply, PGconn *primary)
{
	const CtlSpec *spec = apply->bundle.spec;
	CtlShared	shared = ctl_shared_of(apply);
	CtlSettings settings = shared.settings;
	bool		fits = ctl_check_bundle_age(apply, primary);

	if (PQserverVersion(primary) / 10000 != PG_MAJORVERSION_NUM)
		fits = ctl_fail("the cluster runs PostgreSQL %d, but this machine has PostgreSQL " PG_MAJORVERSION,
						PQserverVersion(primary) / 10000);
	if (apply->facts->is_outdated || apply->bundle.self->is_witness)
		return fits;
	fits &= check_fixed(spec, "locale", ctl_ask(primary, "SELECT datcollate FROM pg_database WHERE datname = 'template0'", NULL));
	fits &= check_fixed(spec, "data_checksums", ctl_ask(primary, "SHOW data_checksums", NULL));
	fits &= ctl_check_applications(apply, primary);
	fits &= ctl_check_site(apply, primary);
	(void) ctl_postpone_unloaded(&shared, primary, &settings);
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
	CtlShared	shared = ctl_shared_of(apply);

	if (!check_bundle(apply, primary))
		return false;
	if (apply->facts->is_outdated)
		return ctl_report_item(CTL_ITEM_SKIPPED, CTL_SHARED_ITEMS, "the cluster has a newer bundle, which this machine should get, too");
	(void) ctl_store(apply->options, primary, CTL_MANIFEST_KEY,
					 ctl_conf_remove(apply->bundle.parts[CTL_PART_MANIFEST], of_machine));
	apply_roles(apply, primary);

	/* further logins take the password of this one */
	PQfinish(primary);
	primary = ctl_await_primary(apply, NULL);
	ctl_prepare_backups(apply, primary);
	apply_settings(apply, primary);
	ctl_apply_learners(apply, primary);
	if (ctl_staged_dump(apply->facts->data_directory) != CTL_DUMP_NOT_STAGED)
		primary = ctl_apply_dump(&shared, primary);

	/* a cluster that has never admitted anybody can restart unasked */
	if (!apply->options->check && apply->facts->adoption == CTL_NO_ADOPTION &&
		ctl_ask(primary, "SELECT coalesce(revision, 0) = 0"
				" AND (SELECT count(*) FROM pgraft_get_nodes()) = 1 FROM pgraft_hba()", NULL)[0] == 't')
		primary = ctl_restart_if_needed(&shared, primary);
	return apply_rules(apply, primary);
}

/* Creates the applications' roles and databases, and sets all passwords.  Exits if that fails. */
static void
apply_roles(const CtlApply *apply, PGconn *primary)
{
	const CtlBundle *bundle = &apply->bundle;

	ctl_apply_role(apply->options, primary, "postgres", bundle->parts[CTL_PART_PASSWORD], CTL_SCRAM);
	if (ctl_has_component(bundle, CTL_PROXY))
		ctl_apply_role(apply->options, primary, "pgraft_proxy", bundle->parts[CTL_PART_PROXY_PASSWORD], CTL_SCRAM);
	ctl_apply_applications(apply, primary);
}

/* Applies the file's settings, and records their names in the store.  Exits if that fails. */
static void
apply_settings(const CtlApply *apply, PGconn *primary)
{
	CtlShared	shared = ctl_shared_of(apply);
	const char *owned = ctl_stored(primary, CTL_OWNED_SETTINGS_KEY);
	const char *wanted = ctl_setting_names(&shared.settings);
	CtlSettings changes = ctl_find_setting_changes(&shared, primary, owned);
	CtlSettings own = ctl_changed_own_settings(apply);
	CtlSettings postponed = ctl_postpone_unloaded(&shared, primary, &changes);

	if (postponed.n > 0)
		(void) ctl_report_item(CTL_ITEM_PENDING, "settings of new libraries",
							   psprintf("%s; apply the bundle again after the restart", ctl_setting_names(&postponed)));
	apply->facts->would_restart = apply->options->check &&
		(require_restart(primary, &changes) || require_restart(primary, &own));

	/* an interrupted run must not forget a name that it has set */
	if (changes.n > 0)
		(void) ctl_store(apply->options, primary, CTL_OWNED_SETTINGS_KEY, psprintf("%s,%s", owned, wanted));
	ctl_apply_settings(&shared, primary, &changes);
	(void) ctl_store(apply->options, primary, CTL_OWNED_SETTINGS_KEY, wanted);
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

/*
 * Lets the members check the file's own rules, and looks for clients that the new rules refuse.  A new
 * machine does not have its CA file yet.
 */
static bool
check_rules(const CtlApply *apply, PGconn *primary)
{
	const CtlSpec *spec = apply->bundle.spec;
	CtlShared	shared = ctl_shared_of(apply);
	const char *old = ctl_read_rules(primary);
	const char *rules = ctl_with_block(old, ctl_plan_rules(spec, find_unlisted(spec, primary, false)));

	if (ctl_spec_get(spec, "hba") != NULL && apply->facts->database == CTL_DATABASE_MEMBER &&
		!ctl_check_rules(&shared, primary, rules))
		return false;
	if (!apply->facts->is_outdated && !apply->bundle.self->is_witness)
		ctl_look_for_refusals(apply, primary, old, rules);
	return true;
}

static bool
apply_rules(const CtlApply *apply, PGconn *primary)
{
	const CtlSpec *spec = apply->bundle.spec;
	CtlShared	shared = ctl_shared_of(apply);
	const char *old = ctl_read_rules(primary);
	const char *rules = ctl_with_block(old, ctl_plan_rules(spec, find_unlisted(spec, primary, true)));
	CtlRulesVerdict verdict = ctl_judge_rules(apply, primary, old, rules);

	if (verdict == CTL_RULES_WAIT)
		return ctl_report_item(CTL_ITEM_PENDING, "authentication rules",
							   "apply the bundle again when the cluster can name its clients, or use --yes");
	return verdict == CTL_RULES_APPLY && ctl_apply_rules(&shared, primary, old, rules);
}

/* Returns the addresses of the members that the file lacks. */
static const char *
find_unlisted(const CtlSpec *spec, PGconn *primary, bool warns)
{
	PGresult   *rows = ctl_read(primary, "SELECT name, address FROM pgraft_get_nodes() ORDER BY node_id", 0, NULL, CTL_OR_EXIT);
	const char *addresses = "";

	for (int row = 0; row < PQntuples(rows); row++)
	{
		const char *name = PQgetvalue(rows, row, 0);

		if (ctl_find_machine(spec, name) != NULL)
			continue;
		addresses = psprintf("%s,%s", addresses, PQgetvalue(rows, row, 1));
		if (!warns)
			continue;
		pg_log_warning("member \"%s\" is not in the cluster file, and stays a member", name);
		pg_log_warning_hint("To remove it, run: sudo -u postgres pgraftctl remove %s", ctl_shell_word(name));
	}
	PQclear(rows);
	return addresses;
}
