/*-------------------------------------------------------------------------
 *
 * node.c
 *	  What this server says of itself, as the JSON object that Patroni gives with each
 *	  health check.
 *
 * A field that does not apply is left out, as there.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/node.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "common/ip.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/settings.h"

#include "internal.h"

static const char *state_name(PgraftHttpState state);
static void append_xlog(StringInfo text, const PgraftHttpView *view);
static void append_replication(StringInfo text, const PgraftHttpView *view);
static void append_sender(StringInfo text, const PgraftHttpView *view, const PgraftWalsender *sender);
static void append_client(StringInfo text, pid_t pid);
static uint32 member_of_sender(pid_t pid);

/* Returns Patroni's name for the state of this server's processes. */
static const char *
state_name(PgraftHttpState state)
{
	return state == PGRAFT_HTTP_STARTING ? "starting" :
		state == PGRAFT_HTTP_START_FAILED ? "start failed" : "running";
}

void
pgraft_http_append_node(StringInfo text, const PgraftHttpView *view)
{
	static const char *const roles[] = {"uninitialized", "primary", "replica", "demoted", "standby_leader"};
	char		name[RAFT_NAME_SIZE];
	int64		seen = pgraft_http_last_confirmed(view);

	appendStringInfoChar(text, '{');
	pgraft_json_string(text, "state", state_name(view->state));
	pgraft_json_time(text, "postmaster_start_time", pgraft_http_unix_us(PgStartTime), ' ');
	pgraft_json_string(text, "role", roles[view->role]);
	pgraft_json_name(text, "server_version");
	appendStringInfoString(text, GetConfigOption("server_version_num", false, false));
	append_xlog(text, view);
	if (view->timeline != 0)
		pgraft_json_number(text, "timeline", view->timeline);
	if (pgraft_http_shows_streaming(view) || view->from_archive)
		pgraft_json_string(text, "replication_state",
						   view->streams ? "streaming" : "in archive recovery");
	pgraft_json_true(text, "sync_standby",
					 view->role == PGRAFT_HTTP_REPLICA && view->sync == PGRAFT_HTTP_SYNC);
	pgraft_json_true(text, "quorum_standby",
					 view->role == PGRAFT_HTTP_REPLICA && view->sync == PGRAFT_HTTP_QUORUM);
	append_replication(text, view);
	pgraft_json_true(text, "pause", view->document.paused);
	pgraft_json_true(text, "cluster_unlocked", view->manages && !view->has_leader);
	pgraft_json_true(text, "pending_restart", view->status.pending_restart);
	if (seen != 0)
		pgraft_json_number(text, "dcs_last_seen", (uint64) seen);
	pgraft_http_append_tags(text, view, NULL);
	pgraft_json_string(text, "database_system_identifier",
					   psprintf(UINT64_FORMAT, GetSystemIdentifier()));
	pgraft_own_name(name);
	pgraft_json_name(text, "patroni");
	appendStringInfoChar(text, '{');
	pgraft_json_string(text, "version", PGRAFT_HTTP_PATRONI_VERSION);
	pgraft_json_string(text, "scope", pgraft_cluster_id);
	pgraft_json_string(text, "name", name);
	appendStringInfoString(text, "}}");
}

static void
append_xlog(StringInfo text, const PgraftHttpView *view)
{
	pgraft_json_name(text, "xlog");
	appendStringInfoChar(text, '{');
	if (!view->recovers)
		pgraft_json_number(text, "location", view->flushed);
	else
	{
		pgraft_json_number(text, "received_location", view->received);
		pgraft_json_number(text, "replayed_location", view->replayed);
		if (view->replayed_time != 0)
			pgraft_json_time(text, "replayed_timestamp", pgraft_http_unix_us(view->replayed_time), ' ');
		else
		{
			pgraft_json_name(text, "replayed_timestamp");
			appendStringInfoString(text, "null");
		}
		pgraft_json_bool(text, "paused", view->paused);
	}
	appendStringInfoChar(text, '}');
}

/* ----------------------------------------------------------------
 * Who streams from here
 * ----------------------------------------------------------------
 */

static void
append_replication(StringInfo text, const PgraftHttpView *view)
{
	bool		found = false;
	int			i;

	for (i = 0; i < max_wal_senders; i++)
	{
		PgraftWalsender sender;

		if (!pgraft_read_walsender(i, &sender))
			continue;
		if (!found)
		{
			pgraft_json_name(text, "replication");
			appendStringInfoChar(text, '[');
			pgstat_clear_backend_activity_snapshot();
		}
		found = true;
		pgraft_json_next(text);
		append_sender(text, view, &sender);
	}
	if (found)
		appendStringInfoChar(text, ']');
}

static void
append_sender(StringInfo text, const PgraftHttpView *view, const PgraftWalsender *sender)
{
	static const char *const kinds[] = {"async", "quorum", "sync"};
	uint32		member = member_of_sender(sender->pid);
	PgraftHttpSync sync = member != 0 ? pgraft_http_sync_of(view, member) : PGRAFT_HTTP_ASYNC;

	appendStringInfoChar(text, '{');
	append_client(text, sender->pid);
	pgraft_json_string(text, "state", sender->state);
	pgraft_json_string(text, "sync_state", kinds[sync]);
	pgraft_json_number(text, "sync_priority", (uint64) sender->priority);
	appendStringInfoChar(text, '}');
}

/* Without a database the name of its role cannot be looked up. */
static void
append_client(StringInfo text, pid_t pid)
{
	int			n = pgstat_fetch_stat_numbackends();
	int			i;

	for (i = 1; i <= n; i++)
	{
		const LocalPgBackendStatus *local = pgraft_local_beentry(i);
		char		host[NI_MAXHOST] = "";

		if (local == NULL || local->backendStatus.st_procpid != pid)
			continue;
		pgraft_json_string(text, "application_name", local->backendStatus.st_appname);
		if (local->backendStatus.st_clientaddr.addr.ss_family != AF_UNIX &&
			pg_getnameinfo_all(&local->backendStatus.st_clientaddr.addr,
							   local->backendStatus.st_clientaddr.salen, host, sizeof(host),
							   NULL, 0, NI_NUMERICHOST | NI_NUMERICSERV) == 0)
			pgraft_json_string(text, "client_addr", host);
		return;
	}
}

/* 0 = it serves none */
static uint32
member_of_sender(pid_t pid)
{
	int			i;

	for (i = 0; pgraft_ha_shared != NULL && i < PGRAFT_HA_MAX_MEMBERS; i++)
	{
		uint64		sender = pg_atomic_read_u64(&pgraft_ha_shared->senders[i]);

		if ((pid_t) (uint32) sender == pid)
			return (uint32) (sender >> 32);
	}
	return 0;
}
