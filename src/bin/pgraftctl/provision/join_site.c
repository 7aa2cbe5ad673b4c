/*-------------------------------------------------------------------------
 *
 * join_site.c
 *	  Checks the site of a server that joins.
 *
 * A member without a site counts as local everywhere, so commits would wait for it across the link.
 * With standby sites a data member therefore needs one.  It is added as a learner, and the leader
 * promotes it if the primary is at its site by then.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/join_site.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "provision/provision.h"

#define SITES "SELECT current_setting('pgraft.standby_sites', true) = 'on', current_setting('pgraft.site', true)"

static bool require_site(CtlJoin *join, const char *primary_site);

bool
ctl_choose_site(CtlJoin *join, PGconn *primary)
{
	const char *site = join->options->site;
	PGresult   *row;
	const char *primary_site;
	bool		has_settings = join->is_member && !join->member.join.unfinished &&
		ctl_exists(join->directory, CTL_CONTROL_FILE);
	bool		fits = true;

	if (join->is_witness)
		return true;
	if ((row = ctl_query(primary, SITES, 0, NULL, NULL)) == NULL)
		return false;
	primary_site = PQgetvalue(row, 0, 1);
	join->votes_by_site = PQgetvalue(row, 0, 0)[0] == 't';
	if (site == NULL && !has_settings && join->predecessor.site != NULL)
	{
		join->options->site = join->predecessor.site;
		ctl_progress("Member %s stays at site \"%s\".\n", join->id, join->predecessor.site);
	}
	if (join->votes_by_site)
		fits = has_settings || require_site(join, primary_site);
	else if (site != NULL && strcmp(site, primary_site) != 0 && strcmp(join->options->role, "voter") == 0)
	{
		pg_log_warning("the member will vote, although the primary is not at site \"%s\"", site);
		pg_log_warning_hint("To make it a standby site, give each member a \"pgraft.site\", and run \"pgraftctl config set pgraft.standby_sites=on\".");
	}
	PQclear(row);
	return fits;
}

/* Returns false after an error message unless both the primary and the joining member have a site. */
static bool
require_site(CtlJoin *join, const char *primary_site)
{
	CtlOptions *options = join->options;

	if (primary_site[0] == '\0')
	{
		pg_log_error("\"pgraft.standby_sites\" is on, but the primary has no site");
		pg_log_error_hint("Set \"pgraft.site\" on each member, reload, and retry the command.");
		return false;
	}
	if (options->site == NULL)
	{
		pg_log_error("option --site is required, because \"pgraft.standby_sites\" is on");
		pg_log_error_hint("Use --site %s for the primary's site, or the name of another site.", primary_site);
		return false;
	}
	if (options->role_given)
		pg_log_warning("option --role has no effect: a member votes while the primary is at its site");
	return true;
}
