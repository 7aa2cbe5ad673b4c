/*-------------------------------------------------------------------------
 *
 * member_roles.c
 *	  Applies what the cluster file says about single members: their sites, votes and own settings.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/member_roles.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/site_name.h"

#include "apply/apply.h"
#include "cluster/cluster.h"
#include "cluster/note.h"

#define MAIN_FILE CTL_DEBIAN_CONFIGURATION "/postgresql.conf"

/* Lists the members that the file or their site can have made learners.  Only those get a vote back. */
#define OWNED_LEARNERS_KEY "pgraft/apply/learners"

#define HAS_STANDBY_SITES "SELECT 1 WHERE current_setting('pgraft.standby_sites')::bool"

static bool lacks_include(const CtlApply *apply);
static bool add_include(const CtlApply *apply);
static bool check_own_site(const CtlApply *apply, PGconn *primary);
static bool check_first_site(const CtlSpec *spec, PGconn *primary);
static bool change_vote(const CtlApply *apply, PGconn *primary, const CtlMachine *machine);

bool
ctl_include_own_settings(const CtlApply *apply)
{
	if (ctl_own_settings(&apply->bundle).n == 0 || !ctl_as_postgres(lacks_include, apply))
		return true;
	return ctl_defer_effect(apply, CTL_MEMBER_UNIT, CTL_NEEDS_RELOAD) &&
		(apply->options->check || ctl_as_postgres(add_include, apply)) &&
		ctl_report_item(CTL_ITEM_CHANGED, MAIN_FILE, "includes " CTL_OVERRIDES_FILE);
}

static bool
lacks_include(const CtlApply *apply)
{
	const char *text = ctl_read_or_empty(MAIN_FILE);

	(void) apply;
	return strcmp(ctl_without_overrides(text), text) == 0;
}

static bool
add_include(const CtlApply *apply)
{
	char	   *text;

	(void) apply;
	return ctl_read_file(MAIN_FILE, &text) &&
		ctl_replace_file(MAIN_FILE, ctl_conf_append(text, ctl_conf_entry("include_if_exists", CTL_OVERRIDES_FILE)));
}

bool
ctl_begin_delay(CtlApply *apply)
{
	if (apply->options->check || !ctl_is_delayed(apply->bundle.spec, apply->bundle.self) ||
		!ctl_is_joining(apply))
		return true;
	apply->facts->has_caught_up = true;
	ctl_plan_machine(apply);
	return ctl_apply_component(apply, CTL_MEMBER);
}

CtlSettings
ctl_changed_own_settings(const CtlApply *apply)
{
	const char *present = ctl_read_or_empty(CTL_OWN_CONFIGURATION);
	CtlSettings wanted = ctl_own_settings(&apply->bundle);
	CtlSettings changed = {0};
	CtlConfLine line = {0};

	for (int i = 0; i < wanted.n && apply->facts->database == CTL_DATABASE_MEMBER; i++)
		if (!ctl_has_settings(present, ctl_conf_entry(wanted.names[i], wanted.values[i])))
			ctl_put_setting(&changed, wanted.names[i], NULL);
	while (ctl_conf_next(present, &line))
		if (line.name != NULL && ctl_find_setting(&wanted, ctl_conf_name(&line)) < 0)
			ctl_put_setting(&changed, ctl_conf_name(&line), NULL);
	return changed;
}

bool
ctl_check_site(const CtlApply *apply, PGconn *primary)
{
	return check_own_site(apply, primary) && check_first_site(apply->bundle.spec, primary);
}

/*
 * Refuses another site for this member.  Machines get a new name one after the other, and meanwhile the
 * primary's standbys would be at another site.
 */
static bool
check_own_site(const CtlApply *apply, PGconn *primary)
{
	const CtlMachine *self = apply->bundle.self;
	const char *present = ctl_ask(primary, "SELECT " PGRAFT_SITE_IN_TAGS("tags") " FROM pg_stat_pgraft_ha_members"
								  " WHERE node_id = $1::int", psprintf("%d", self->id));

	if (apply->facts->database != CTL_DATABASE_MEMBER || self->site == NULL || self->is_witness ||
		present[0] == '\0' || strcmp(present, self->site) == 0 ||
		ctl_ask(primary, HAS_STANDBY_SITES, NULL)[0] == '\0')
		return true;
	pg_log_error("member \"%s\" is at site \"%s\", and cannot move to \"%s\" while the cluster has standby sites",
				 self->name, present, self->site);
	pg_log_error_hint("First apply the old sites with \"settings.pgraft.standby_sites = off\", then the new ones, and then turn it on again.");
	return false;
}

/* Refuses to introduce standby sites while the primary is at one, which would take all votes at once. */
static bool
check_first_site(const CtlSpec *spec, PGconn *primary)
{
	const CtlMachine *machine = ctl_find_machine(spec, ctl_ask(primary, "SHOW pgraft.name", NULL));

	if (machine == NULL || machine->site == spec->first_site || !ctl_has_standby_sites(spec) ||
		ctl_ask(primary, HAS_STANDBY_SITES " OR (SELECT count(*) FROM pgraft_get_nodes()) = 1", NULL)[0] != '\0')
		return true;
	pg_log_error("the primary is at site \"%s\", which is to become a standby site", machine->site);
	pg_log_error_hint("First switch over to a member of site \"%s\", or list site \"%s\" first in the cluster file.",
					  spec->first_site, machine->site);
	return false;
}

/* A member that joined earlier would vote and confirm commits across the link. */
bool
ctl_await_standby_sites(const CtlApply *apply)
{
	CtlWait		wait = ctl_begin_wait("the cluster to get its sites", CTL_SECONDS(apply->options->timeout_seconds), CTL_SLOW_POLL_MS);

	if (apply->bundle.self->site == NULL || apply->bundle.self->is_witness ||
		!ctl_has_standby_sites(apply->bundle.spec))
		return true;
	wait.reason = "The primary's machine needs its new bundle.";
	do
	{
		PGconn	   *primary = ctl_await_primary(apply, NULL);
		bool		is_ready = ctl_ask(primary, HAS_STANDBY_SITES " AND current_setting('pgraft.site') <> ''", NULL)[0] != '\0';

		PQfinish(primary);
		if (is_ready)
			return true;
	} while (ctl_keep_waiting(&wait));
	pg_log_error("cannot join site \"%s\", because the cluster has no standby sites yet", apply->bundle.self->site);
	pg_log_error_hint("Apply the new bundles on the present members, and then run the command again.");
	return false;
}

void
ctl_apply_learners(const CtlApply *apply, PGconn *primary)
{
	const CtlSpec *spec = apply->bundle.spec;
	const char *all = ctl_stored(primary, OWNED_LEARNERS_KEY);
	const char *remaining = "";

	/* an interrupted run must not forget a learner */
	for (int i = 0; i < spec->n_machines; i++)
		if (spec->machines[i].is_learner ||
			(ctl_has_standby_sites(spec) && spec->machines[i].site != NULL && !spec->machines[i].is_witness))
			all = ctl_with_item(all, spec->machines[i].name);
	(void) ctl_store(apply->options, primary, OWNED_LEARNERS_KEY, all);
	if (ctl_has_standby_sites(spec))
		return;
	for (char **name = ctl_split_list(all); *name != NULL; name++)
	{
		const CtlMachine *machine = ctl_find_machine(spec, *name);

		if (machine != NULL && (!change_vote(apply, primary, machine) || machine->is_learner))
			remaining = ctl_with_item(remaining, *name);
	}
	(void) ctl_store(apply->options, primary, OWNED_LEARNERS_KEY, remaining);
}

/* Makes a member a learner or a voter, as the file says.  Returns false if a later run must do that. */
static bool
change_vote(const CtlApply *apply, PGconn *primary, const CtlMachine *machine)
{
	const char *id = psprintf("%d", machine->id);
	const char *role = ctl_ask(primary, "SELECT role FROM pgraft_get_nodes() WHERE node_id = $1::int", id);
	const char *item = psprintf("%s %s", machine->is_learner ? "learner" : "voter", machine->name);
	const char *parameters[] = {machine->is_learner ? "demote" : "promote", id};

	/* a new machine joins in its role */
	if (role[0] == '\0')
		return true;
	if ((strcmp(role, "learner") == 0) == machine->is_learner)
		return ctl_report_change(false, item);
	if (strcmp(ctl_ask(primary, "SHOW pgraft.node_id", NULL), id) == 0)
		return !ctl_report_item(CTL_ITEM_PENDING, item, "it is the primary; switch over, and apply the bundle again");
	if (!apply->options->check &&
		!ctl_succeeded(ctl_query(primary, ctl_with_note(primary, "SELECT pgraft_change_members(jsonb_build_array("
														"jsonb_build_object('action', $1::text, 'node_id', $2::int)))"),
								 2, parameters, NULL)))
		return !ctl_report_item(CTL_ITEM_PENDING, item, "the cluster has refused the change; apply the bundle again when all members work");
	return ctl_report_change(true, item);
}
