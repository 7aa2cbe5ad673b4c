/*-------------------------------------------------------------------------
 *
 * queries.h
 *	  The queries with which a proxy watches a member.
 *
 * IDENTITY must also work on a member that is too old, so that the proxy can say so.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/queries.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_PROXY_QUERIES_H
#define PGRAFTCTL_PROXY_QUERIES_H

#include "pgraft/lookups.h"
#include "pgraft/site_name.h"

#define WATCH "SELECT pgraft_proxy_watch($1, $2, $3, $4)"
#define IDENTITY \
	"SELECT cluster_uid, system_identifier, pgraft_get_version(), set_config('pgraft_proxy.timeout', $1, false)," \
	" set_config('application_name', $2, false) FROM pgraft_stat(), pg_control_system()"
#define MEMBERS \
	"SELECT current_setting('pgraft.cluster_id'), state <> 'unknown', state IN ('steady', 'following')," \
	" host, port, replay_lag_bytes, tags ~ '(^|,)(noloadbalance|maintenance|delayed)(,|$)', pg_conf_load_time()," \
	" (SELECT cluster_uid FROM pgraft_stat())," \
	" current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int -" \
	" coalesce(current_setting('reserved_connections', true)::int, 0)," \
	" (SELECT count(*) FROM pg_stat_get_activity(NULL) WHERE datid IS NOT NULL AND usesysid IS NOT NULL), " PGRAFT_SITE_IN_TAGS("tags") \
	", pg_is_in_recovery() AND (SELECT paused FROM pg_stat_pgraft_ha), current_setting('max_connections')" \
	", (SELECT count(*) FROM pg_stat_pgraft_proxies)," \
	" (extract(epoch FROM current_setting('pgraft.pooler_timeout')::interval) * 1000)::int," \
	" name, tags ~ '(^|,)maintenance(,|$)'" \
	" FROM pgraft_ha_members()"
#define LOGINS "SELECT kind, name, settings, salt, terminations, connlimit, changes FROM pgraft_proxy_logins($1)"
#define CLIENTS "SELECT pgraft_proxy_list_clients($1)"

/* Columns of MEMBERS */
enum
{
	MEMBER_CLUSTER_NAME,
	MEMBER_IS_CONFIRMED,
	MEMBER_IS_PRIMARY,
	MEMBER_HOST,
	MEMBER_PORT,
	MEMBER_LAG,
	MEMBER_SHUNS_READERS,
	MEMBER_LOADED_AT,
	MEMBER_CLUSTER,
	MEMBER_USABLE_CONNECTIONS,
	MEMBER_SESSIONS,
	MEMBER_SITE,
	MEMBER_IS_PAUSED,
	MEMBER_MAX_CONNECTIONS,
	MEMBER_PROXIES,
	MEMBER_POOLER_TIMEOUT,
	MEMBER_NAME,
	MEMBER_IS_IN_MAINTENANCE
};

#endif							/* PGRAFTCTL_PROXY_QUERIES_H */
