/*-------------------------------------------------------------------------
 *
 * settings.c
 *	  pgraftctl settings: show which settings belong to a member or to the cluster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/cluster_settings.h"

#include "commands/commands.h"
#include "operations/status.h"

static int	run(CtlOptions *options);

/* The primary's values apply, and "pgraftctl settings" shows their defaults, too. */
#define PRIMARY_SETTINGS \
	"'pgraft.synchronous_standbys', 'pgraft.synchronous_mode', 'pgraft.failover_timeout', 'pgraft.stall_timeout'"

/* Files and ALTER SYSTEM are a member's own, and stay when its data is copied. */
static const char *const query =
"SELECT name AS \"Setting\", current_setting(name) AS \"Value\","
" CASE WHEN name IN (" PRIMARY_SETTINGS ", 'pgraft.maximum_lag_on_failover',"
" 'pgraft.synchronous_site') THEN 'cluster: the primary''s value applies'"
" WHEN name IN ('pgraft.cluster_id', 'wal_segment_size', 'data_checksums')"
" THEN 'cluster: all members need the same'"
" WHEN sourcefile LIKE '%/" PGRAFT_CLUSTER_CONF "' THEN 'cluster: pgraftctl config'"
" ELSE 'member' END AS \"Belongs to\","
" coalesce(sourcefile || ':' || sourceline, source) AS \"Set in\""
" FROM pg_catalog.pg_settings WHERE source NOT IN ('default', 'client', 'session')"
" OR name IN (" PRIMARY_SETTINGS ", 'wal_segment_size')"
" UNION ALL SELECT split_part(item, '=', 1), substr(item, strpos(item, '=') + 1),"
" 'cluster: replicated', concat_ws(' ', 'ALTER', 'ROLE ' || r.rolname, 'DATABASE ' || d.datname)"
" FROM pg_catalog.pg_db_role_setting s"
" LEFT JOIN pg_catalog.pg_roles r ON r.oid = s.setrole"
" LEFT JOIN pg_catalog.pg_database d ON d.oid = s.setdatabase, unnest(s.setconfig) item"
" ORDER BY 3, 1";

const CtlCommand ctl_cmd_settings = {
	.name = "settings",
	.group = CTL_GROUP_SHOW,
	.summary = "show which settings belong to a member or to the cluster",
	.details = "Shows the settings of the connected server, their owner, and the file and line that set "
	"them.",
	.example = "settings -h db1",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT},
	.only_prints = true,
	.run = run
};

static int
run(CtlOptions *options)
{
	return ctl_show_rows(options, query);
}
