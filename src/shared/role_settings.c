/*-------------------------------------------------------------------------
 *
 * role_settings.c
 *	  Settings by which a member says what it is not for, and where it stands; and the tags
 *	  that show this to people and to load balancers.
 *
 * Each member says so for itself.  "pgraft ha" publishes this to the cluster (src/policy/announce.c), and the
 * cluster document decides by it (src/document/role_flags.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/role_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/guc.h"

#include "pgraft/ha_problems.h"
#include "pgraft/role_flags.h"
#include "pgraft/site_name.h"

static bool check_site(char **newval, void **extra, GucSource source);
static void add_tag(StringInfo text, const char *tag);

static bool primary_candidate = true;
static bool readers = true;
static char *site = NULL;
static bool standby_sites = false;
static int	synchronous_site = PGRAFT_HA_SITES_ANY;

static const struct config_enum_entry synchronous_sites[] = {
	{"any", PGRAFT_HA_SITES_ANY, false},
	{"same", PGRAFT_HA_SITES_SAME, false},
	{"other", PGRAFT_HA_SITES_OTHER, false},
	{NULL, 0, false}
};

void
pgraft_define_limit_settings(void)
{
	DefineCustomBoolVariable("pgraft.primary_candidate",
							 "Sets whether this server may become the primary.",
							 "If off, it becomes the primary only when an operator forces a failover to it.",
							 &primary_candidate,
							 true,
							 PGC_SIGHUP, 0,
							 NULL, NULL, NULL);
	DefineCustomBoolVariable("pgraft.readers",
							 "Sets whether read-only clients are sent to this server while it is a standby.",
							 "If off, it fails the replica health check, and pgraft_connection_string() leaves it out.",
							 &readers,
							 true,
							 PGC_SIGHUP, 0,
							 NULL, NULL, NULL);
	DefineCustomStringVariable("pgraft.site",
							   "Sets the name of this server's site.",
							   "See pgraft.synchronous_site.  If empty, the server belongs to the site of each other server.",
							   &site,
							   "",
							   PGC_SIGHUP, 0,
							   check_site, NULL, NULL);
	DefineCustomEnumVariable("pgraft.synchronous_site",
							 "Sets the sites from which synchronous standbys are chosen.",
							 "With \"same\", standbys of other sites are asynchronous and are excluded from automatic failover; with \"other\", commits wait for another site, so that one site can be lost.  The primary's setting applies.",
							 &synchronous_site,
							 PGRAFT_HA_SITES_ANY, synchronous_sites,
							 PGC_SIGHUP, 0,
							 NULL, NULL, NULL);
	DefineCustomBoolVariable("pgraft.standby_sites",
							 "Sets whether all sites other than the primary's are standby sites.",
							 "Their members do not vote, commits do not wait for them, and they are excluded from automatic failover.  This overrides pgraft.synchronous_site.  The primary's setting applies.",
							 &standby_sites,
							 false,
							 PGC_SIGHUP, 0,
							 NULL, NULL, NULL);
}

/* The name is part of lists and of HTTP requests. */
static bool
check_site(char **newval, void **extra, GucSource source)
{
	(void) extra;
	(void) source;
	if (**newval == '\0' || pgraft_is_site_name(*newval))
		return true;
	GUC_check_errdetail("The name of a site has at most %d letters, digits, \"-\", \"_\" and \".\".",
						PGRAFT_HA_SITE_SIZE - 1);
	return false;
}

void
pgraft_read_own_role_flags(PgraftHaRoleFlagsCommand *own)
{
	memset(own, 0, sizeof(*own));
	own->role_flags = (primary_candidate ? 0 : PGRAFT_HA_NEVER_PRIMARY) |
		(readers ? 0 : PGRAFT_HA_NO_READERS) |
		(standby_sites ? PGRAFT_HA_STANDBY_SITES : 0);
	own->sites = standby_sites ? PGRAFT_HA_SITES_SAME : synchronous_site;
	strlcpy(own->site, site, sizeof(own->site));
}

/* ----------------------------------------------------------------
 * Tags
 * ----------------------------------------------------------------
 */

char *
pgraft_member_tags(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	bool		is_remote = pgraft_ha_sync_eligibility(document, member) == PGRAFT_HA_SYNC_INELIGIBLE;
	StringInfoData text;

	initStringInfo(&text);
	if ((member->role_flags & PGRAFT_HA_NEVER_PRIMARY) != 0 || !pgraft_ha_may_lead(document, member))
		add_tag(&text, "nofailover");
	if ((member->role_flags & PGRAFT_HA_NO_READERS) != 0)
		add_tag(&text, "noloadbalance");
	if (is_remote && member->id != document->primary)
		add_tag(&text, "nosync");
	if (member->delayed)
		add_tag(&text, member->problems.values[PGRAFT_CODE_MAINTENANCE] != 0 ? "maintenance" : "delayed");
	if (member->is_kept)
		add_tag(&text, "old_version");
	if (member->upstream != 0)
		add_tag(&text, psprintf("relay=%u", member->upstream));
	if (member->site[0] != '\0')
		add_tag(&text, psprintf("site=%s", member->site));
	return text.len > 0 ? text.data : NULL;
}

static void
add_tag(StringInfo text, const char *tag)
{
	appendStringInfo(text, "%s%s", text->len > 0 ? "," : "", tag);
}
