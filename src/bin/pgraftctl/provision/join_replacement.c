/*-------------------------------------------------------------------------
 *
 * join_replacement.c
 *	  Replaces a lost member, and gives its attributes to the server that joins under its id.
 *
 * The first call finds them in the list of members, and a repeated one in the cluster's record of the
 * replacement.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/join_replacement.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/site_name.h"

#include "cluster/note.h"
#include "provision/provision.h"

#define ROLE_AND_SITE \
	"SELECT 1, role, site FROM " CTL_REPLACEMENTS " WHERE node_id = $1::int UNION ALL" \
	" SELECT 2, CASE role WHEN 'learner' THEN coalesce(target_role, role) ELSE role END, " \
	PGRAFT_SITE_IN_TAGS("nullif(current_setting('pgraft.member_tags'), '')::json ->> node_id::text") \
	" FROM pgraft_stat_members() WHERE node_id = $1::int ORDER BY 1"

/* A setting that all members share needs no line. */
#define OWN_SETTINGS \
	"SELECT bool_or(delayed), string_agg(format(E'%s = %s\\n', s.name, v.value), '' ORDER BY s.name)" \
	" FILTER (WHERE v.value <> s.boot_val AND coalesce(s.sourcefile, '') NOT LIKE '%/" PGRAFT_CLUSTER_CONF "')" \
	" FROM " CTL_REPLACEMENTS ", LATERAL (VALUES ('pgraft.failover_priority', failover_priority::text)," \
	" ('pgraft.primary_candidate', CASE WHEN NOT primary_candidate THEN 'off' END)," \
	" ('pgraft.readers', CASE WHEN NOT readers THEN 'off' END)) v (name, value)" \
	" JOIN pg_settings s ON s.name = v.name WHERE node_id = $1::int"

static bool read_own_settings(CtlJoin *join, PGconn *primary);

bool
ctl_find_predecessor(CtlJoin *join, PGconn *primary)
{
	CtlPredecessor *predecessor = &join->predecessor;
	PGresult   *rows = ctl_query(primary, ROLE_AND_SITE, 1, &join->id, NULL);

	if (rows == NULL)
		return false;
	if (PQntuples(rows) > 0)
	{
		predecessor->role = pg_strdup(PQgetvalue(rows, 0, 1));
		predecessor->site = PQgetlength(rows, 0, 2) > 0 ? pg_strdup(PQgetvalue(rows, 0, 2)) : NULL;
	}
	PQclear(rows);
	return true;
}

bool
ctl_replace_predecessor(CtlJoin *join, PGconn *primary)
{
	int			code;
	char	   *endpoint = ctl_value(ctl_query(primary, "SELECT address || ':' || port FROM pgraft_get_nodes()"
											   " WHERE node_id = $1::int", 1, &join->id, &code));

	if (endpoint != NULL)
	{
		ctl_progress("Member %s at %s does not answer: this server replaces it.\n", join->id, endpoint);
		if (!ctl_enable_setting(primary, "pgraft.replace_member"))
			return false;
		PQclear(ctl_query(primary, ctl_with_note(primary, "SELECT pgraft_remove_node($1::int)"), 1, &join->id, &code));
	}
	return code == CTL_OK && (join->is_witness || read_own_settings(join, primary));
}

/* Reads the lost member's settings from the record.  Returns false after an error message. */
static bool
read_own_settings(CtlJoin *join, PGconn *primary)
{
	PGresult   *row = ctl_query(primary, OWN_SETTINGS, 1, &join->id, NULL);

	if (row == NULL)
		return false;
	if (PQgetvalue(row, 0, 0)[0] == 't')
	{
		pg_log_warning("member %s was a delayed standby, but the cluster does not know its delay", join->id);
		pg_log_warning_hint("Set \"recovery_min_apply_delay\" on this server when it has joined.");
	}
	if (!PQgetisnull(row, 0, 1))
	{
		join->predecessor.settings = pg_strdup(PQgetvalue(row, 0, 1));
		ctl_progress("Member %s keeps these settings:\n%s", join->id, join->predecessor.settings);
	}
	PQclear(row);
	return true;
}
