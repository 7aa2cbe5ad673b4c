/*-------------------------------------------------------------------------
 *
 * reports.c
 *	  pgraftctl settings and log: print the rows of one query each.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/status/reports.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/cluster_settings.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "status/status.h"

static void run_settings(PGconn *connection, const CtlOptions *options);
static int	run_log(CtlOptions *options);

/* The primary's values apply, and "pgraftctl settings" shows their defaults, too. */
#define PRIMARY_SETTINGS \
	"'pgraft.synchronous_standbys', 'pgraft.synchronous_mode', 'pgraft.failover_timeout', 'pgraft.stall_timeout'"

/* Files and ALTER SYSTEM are a member's own, and stay when its data is copied. */
const char *const ctl_settings_query =
"SELECT name AS \"Setting\", current_setting(name) AS \"Value\","
" CASE WHEN name IN (" PRIMARY_SETTINGS ", 'pgraft.maximum_lag_on_failover',"
" 'pgraft.commit_alone', 'pgraft.synchronous_site', 'pgraft.standby_sites')"
" THEN 'cluster: the primary''s value applies'"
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
	.run_connected = run_settings
};

const CtlCommand ctl_cmd_log = {
	.name = "log",
	.group = CTL_GROUP_SHOW,
	.arguments = "[FROM [TO]]",
	.summary = "show entries of the consensus log",
	.details = "Shows the committed log entries from position `FROM` to position `TO` that are still "
	"retained.",
	.example = "log -h db1 100 120",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT},
	.only_prints = true,
	.run = run_log
};

static void
run_settings(PGconn *connection, const CtlOptions *options)
{
	(void) ctl_print_query(connection, ctl_settings_query, options->format, NULL);
}

static int
run_log(CtlOptions *options)
{
	int64		range[2] = {1, PG_INT32_MAX};

	for (int i = 0; i < options->n_arguments; i++)
		if (!ctl_read_int64("a log position", options->arguments[i], 1, PG_INT64_MAX, &range[i]))
			return CTL_USAGE;
	(void) ctl_print_query(ctl_connect_to_cluster(options),
						   psprintf("SELECT * FROM pgraft_log_entries(%lld, %lld)",
									(long long) range[0],
									(long long) range[1]), options->format, NULL);
	return CTL_OK;
}
