/*-------------------------------------------------------------------------
 *
 * candidates.c
 *	  Keeps PostgreSQL from taking a program with a member's name for that member.
 *
 * The guard keeps the answer from a session whose commit no member has.  But other sessions
 * see the commit as soon as PostgreSQL's own wait ends, and that wait goes by
 * application_name.  A client would find a row that the next failover loses.
 *
 * Each walsender decides by itself whether it is a synchronous standby, from its own copy of
 * the parsed synchronous_standby_names.  A walsender that uses a member's name without that
 * member's secret (senders.c) has no such copy.  It is served, as an asynchronous standby.
 * Programs with other names are left alone: pgraft never waits for them.
 *
 * Runs in walsenders, whenever one of the two settings gets a value.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/candidates.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "utils/guc_tables.h"

#include "pgraft/hooks.h"
#include "pgraft/request.h"

static void assign_standby_names(const char *value, void *extra);
static void assign_own_name(const char *value, void *extra);
static void show_or_hide_standbys(const char *own_name);
static bool may_name_member(const char *name);

static GucStringAssignHook previous_standby_names = NULL;
static GucStringAssignHook previous_own_name = NULL;

static SyncRepConfigData *standbys = NULL;	/* PostgreSQL owns it */
static bool serves_member = false;

void
pgraft_ha_install_candidates(void)
{
	struct config_string *names = pgraft_string_part(pgraft_find_setting("synchronous_standby_names"));
	struct config_string *own_name = pgraft_string_part(pgraft_find_setting("application_name"));

	standbys = SyncRepConfig;
	previous_standby_names = names->assign_hook;
	names->assign_hook = assign_standby_names;
	previous_own_name = own_name->assign_hook;
	own_name->assign_hook = assign_own_name;
}

void
pgraft_ha_become_candidate(void)
{
	serves_member = true;
	show_or_hide_standbys(application_name);
}

static void
assign_standby_names(const char *value, void *extra)
{
	previous_standby_names(value, extra);
	standbys = SyncRepConfig;
	show_or_hide_standbys(application_name);
}

static void
assign_own_name(const char *value, void *extra)
{
	previous_own_name(value, extra);
	show_or_hide_standbys(value);
}

static void
show_or_hide_standbys(const char *own_name)
{
	if (am_walsender && pgraft_ha_shared != NULL)
		SyncRepConfig = serves_member || !may_name_member(own_name) ? standbys : NULL;
}

/* PostgreSQL ignores the case of these names.  While no members are known, any name may be one. */
static bool
may_name_member(const char *name)
{
	static PgraftMembers members;	/* an assign hook must not fail */
	int			i;

	pgraft_read_members(&members);
	for (i = 0; i < members.n_members; i++)
		if (pg_strcasecmp(members.members[i].member.name, name) == 0)
			return true;
	return members.n_members == 0 ||
		pg_strncasecmp(name, PGRAFT_HA_REMOVED_NAME, strlen(PGRAFT_HA_REMOVED_NAME)) == 0;
}
