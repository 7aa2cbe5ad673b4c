/*-------------------------------------------------------------------------
 *
 * setup.c
 *	  Creates, claims and upgrades the stanza.  No other code does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/setup.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repository/repository.h"

static const char *plan_owner(const CtlStanza *stanza, const CtlRepositoryUser *user,
							  PgraftRepositoryAction action);
static const char *add_owner(const char *owner, const CtlRepositoryUser *user);

void
ctl_locate_repository(CtlRepositoryUser *user, const char *location, bool is_in_use)
{
	if (user->use == PGRAFT_USE_NEW && user->location[0] == '\0')
		user->use = is_in_use ? PGRAFT_USE_LEGACY : PGRAFT_USE_NEW;
	else if (user->use != PGRAFT_USE_NEW && strcmp(user->location, location) != 0)
		user->use = PGRAFT_USE_MOVED;
	user->location = location;
}

CtlStanzaPlan
ctl_plan_stanza(const CtlStanza *stanza, const CtlRepositoryUser *user, bool is_forced)
{
	PgraftRepositoryAction action = is_forced ? PGRAFT_REPOSITORY_CLAIM :
		pgraft_repository_action(ctl_classify_stanza(stanza, user), user->use, ctl_judge_succession(stanza,
																									user));
	CtlStanzaPlan plan = {.owner = plan_owner(stanza, user, action)};

	if (plan.owner == NULL)
		return plan;

	/* a forced claim may be that of a copy */
	plan.owner = ctl_with_replaced(plan.owner, stanza->owner,
								   action == PGRAFT_REPOSITORY_CLAIM && !is_forced);
	plan.creates = !stanza->exists || stanza->is_incomplete;

	/* an upgrade would stop the archiving of any other owner */
	plan.upgrades = stanza->exists && ctl_classify_owner(plan.owner, user->family) == PGRAFT_STANZA_OURS &&
		!ctl_stanza_is_current(stanza, user);
	plan.writes_owner = plan.upgrades || strcmp(plan.owner, stanza->owner) != 0;
	return plan;
}

/* Returns the owner file that results from an action, or NULL if the repository is left alone. */
static const char *
plan_owner(const CtlStanza *stanza, const CtlRepositoryUser *user, PgraftRepositoryAction action)
{
	const char *id = ctl_repository_field(stanza->owner, "id");
	const char *owners = ctl_repository_field(stanza->owner, "owners");

	if (action == PGRAFT_REPOSITORY_CLAIM)
		return ctl_format_owner(user, "", user->family, false);
	if (action == PGRAFT_REPOSITORY_PRESUME)
		return add_owner(stanza->owner, user);
	if (action == PGRAFT_REPOSITORY_KEEP && !ctl_is_other_repository(stanza, user))
		return ctl_format_owner(user, id, owners, strcmp(ctl_repository_field(stanza->owner, "presumed"), "on") == 0);
	return NULL;
}

/*
 * Returns the owner file with one more owner.  It has a cluster's name only if that is known to be
 * everyone's.
 */
static const char *
add_owner(const char *owner, const CtlRepositoryUser *user)
{
	CtlRepositoryUser all = *user;
	bool		is_first = owner[0] == '\0';

	if (is_first && user->use == PGRAFT_USE_LEGACY)
		return ctl_format_owner(user, "", user->family, true);
	if (strcmp(ctl_repository_field(owner, "cluster"), user->name) != 0)
		all.name = NULL;
	return ctl_format_owner(&all, ctl_repository_field(owner, "id"),
							psprintf("%s,%s", is_first ? "unknown" : ctl_repository_field(owner, "owners"), user->family),
							ctl_classify_owner(owner, user->family) != PGRAFT_STANZA_FOREIGN);
}

/* The record comes last, so that the next run completes an interrupted one. */
bool
ctl_set_up_stanza(PGconn *primary, CtlRepositoryUser *user, const CtlStanzaPlan *plan)
{
	if (plan->owner == NULL)
		return true;
	if ((plan->upgrades && !ctl_change_stanza("stanza-upgrade")) ||
		(plan->creates && !ctl_change_stanza("stanza-create")) ||
		(plan->writes_owner && !ctl_write_owner_file(NULL, plan->owner)))
		return false;
	user->use = PGRAFT_USE_OWNER;
	user->repository_id = ctl_repository_field(plan->owner, "id");
	ctl_record_repository(primary, user);
	ctl_expect_repository_reports(primary);
	return true;
}
