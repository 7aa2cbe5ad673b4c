/*-------------------------------------------------------------------------
 *
 * cluster.c
 *	  What this server knows of the cluster, in the form of Patroni's /cluster, /history
 *	  and /config.
 *
 * As with Patroni, a member that does not answer is not in the list: tools count it.
 * The primary sees how far each standby is, and a standby how far it is itself; all else
 * is "unknown", as there.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/cluster.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha_problems.h"
#include "pgraft/hooks.h"
#include "pgraft/settings.h"

#include "internal.h"

static void append_member(StringInfo text, const PgraftHttpView *view, const PgraftHaMember *member);
static void append_position(StringInfo text, const char *lsn_name, const char *lag_name,
							XLogRecPtr position, XLogRecPtr end);
static void append_schedule(StringInfo text, const PgraftHttpView *view);
static int	compare_members(const void *a, const void *b);

/* For compare_members(). */
static const PgraftHttpView *sorted_view;

/* ----------------------------------------------------------------
 * /cluster
 * ----------------------------------------------------------------
 */

void
pgraft_http_append_cluster(StringInfo text, const PgraftHttpView *view)
{
	const PgraftHaMember *members[PGRAFT_HA_MAX_MEMBERS] = {NULL};
	int			n = 0;
	int			i;

	for (i = 0; i < view->document.n_members; i++)
		if (pgraft_http_answers(view, view->document.members[i].id))
			members[n++] = &view->document.members[i];
	sorted_view = view;
	qsort(members, (size_t) n, sizeof(members[0]), compare_members);
	appendStringInfoString(text, "{\"members\": [");
	for (i = 0; i < n; i++)
		append_member(text, view, members[i]);
	appendStringInfoChar(text, ']');
	pgraft_json_true(text, "pause", view->document.paused);
	append_schedule(text, view);
	pgraft_json_string(text, "scope", pgraft_cluster_id);
	appendStringInfoChar(text, '}');
}

static int
compare_members(const void *a, const void *b)
{
	return strcmp(pgraft_http_name_of(sorted_view, (*(const PgraftHaMember *const *) a)->id),
				  pgraft_http_name_of(sorted_view, (*(const PgraftHaMember *const *) b)->id));
}

static void
append_member(StringInfo text, const PgraftHttpView *view, const PgraftHaMember *member)
{
	static const char *const roles[] = {"replica", "quorum_standby", "sync_standby"};
	bool		leads = view->has_leader && member->id == pgraft_ha_root_member(&view->document);
	PgraftHttpPosition position = pgraft_http_position_of(view, member->id);
	PgraftDisplayState state = pgraft_http_display_state(view, member->id);
	const char *word = pgraft_display_word(state, member, PGRAFT_IN_CLUSTER);
	const PgraftHaEpoch *epoch = pgraft_ha_find_epoch(&view->document, view->document.primary_epoch);
	int			http_port = (int) member->problems.values[PGRAFT_CODE_HTTP_PORT];

	if (word == NULL)
		return;
	pgraft_json_next(text);
	appendStringInfoChar(text, '{');
	pgraft_json_string(text, "name", pgraft_http_name_of(view, member->id));
	pgraft_json_string(text, "role",
					   !leads ? roles[pgraft_http_sync_of(view, member->id)] :
					   view->document.relay != 0 ? "standby_leader" : "leader");
	pgraft_json_string(text, "state", word);
	pgraft_json_string(text, "api_url",
					   psprintf("%s://%s:%d/patroni", pgraft_http_ssl ? "https" : "http",
								member->host, http_port != 0 ? http_port : pgraft_http_port));
	pgraft_json_string(text, "host", member->host);
	pgraft_json_number(text, "port", member->port);
	if (member->id == (uint32) pgraft_node_id)
		pgraft_json_number(text, "timeline", view->timeline);
	else if (epoch != NULL && (leads || pgraft_display_streams(state)))
		pgraft_json_number(text, "timeline", epoch->timeline);
	if (member->id == (uint32) pgraft_node_id)
		pgraft_json_true(text, "pending_restart", view->status.pending_restart);
	else
		pgraft_json_true(text, "pending_restart", member->problems.values[PGRAFT_CODE_RESTART] != 0);
	pgraft_http_append_tags(text, view, member->id != (uint32) pgraft_node_id ? member : NULL);
	if (!leads)
	{
		append_position(text, "lsn", "lag", Max(position.received, position.replayed), position.end);
		append_position(text, "receive_lsn", "receive_lag", position.received, position.end);
		append_position(text, "replay_lsn", "replay_lag", position.replayed, position.end);
	}
	appendStringInfoChar(text, '}');
}

PgraftHttpPosition
pgraft_http_position_of(const PgraftHttpView *view, uint32 member)
{
	PgraftHttpPosition position = {InvalidXLogRecPtr, InvalidXLogRecPtr, InvalidXLogRecPtr};

	if (view->role == PGRAFT_HTTP_PRIMARY)
	{
		PgraftStandbyProgress progress = pgraft_ha_member_progress(member);

		position.received = progress.flushed_lsn;
		position.replayed = progress.replayed_lsn;
		position.end = view->flushed;
	}
	else if (member == (uint32) pgraft_node_id && view->recovers)
	{
		position.received = view->received;
		position.replayed = view->replayed;
		position.end = view->leader_end;
	}
	return position;
}

static void
append_position(StringInfo text, const char *lsn_name, const char *lag_name, XLogRecPtr position,
				XLogRecPtr end)
{
	if (position != InvalidXLogRecPtr)
		pgraft_json_string(text, lsn_name, psprintf("%X/%X", LSN_FORMAT_ARGS(position)));
	else
		pgraft_json_string(text, lsn_name, "unknown");
	if (position != InvalidXLogRecPtr && end != InvalidXLogRecPtr)
		pgraft_json_number(text, lag_name, end > position ? end - position : 0);
	else
		pgraft_json_string(text, lag_name, "unknown");
}

static void
append_schedule(StringInfo text, const PgraftHttpView *view)
{
	const PgraftHaDocument *document = &view->document;

	if (document->scheduled_at == 0)
		return;
	pgraft_json_name(text, "scheduled_switchover");
	appendStringInfoChar(text, '{');
	pgraft_json_time(text, "at", document->scheduled_at, 'T');
	pgraft_json_string(text, "from", pgraft_http_name_of(view, document->primary));
	if (document->scheduled_target != 0)
		pgraft_json_string(text, "to", pgraft_http_name_of(view, document->scheduled_target));
	appendStringInfoChar(text, '}');
}

/* ----------------------------------------------------------------
 * /history
 * ----------------------------------------------------------------
 */

/* Each promotion: the timeline that ended with it, where, why, when, and who it was. */
void
pgraft_http_append_history(StringInfo text, const PgraftHttpView *view)
{
	uint32		parent = 0;
	int			i;

	appendStringInfoChar(text, '[');
	for (i = 0; i < view->document.n_history; i++)
	{
		const PgraftHaEpoch *epoch = &view->document.history[i];

		if (!epoch->promoted)
			continue;
		if (epoch->timeline > 1)
		{
			pgraft_json_next(text);
			appendStringInfo(text, "[%u, " UINT64_FORMAT ", ",
							 parent != 0 ? parent : epoch->timeline - 1, epoch->fork_lsn);
			pgraft_json_text(text, epoch->reason);
			appendStringInfoString(text, ", ");
			pgraft_json_time_value(text, epoch->ended_at, 'T');
			appendStringInfoString(text, ", ");
			pgraft_json_text(text, pgraft_http_name_of(view, epoch->new_primary));
			appendStringInfoChar(text, ']');
		}
		parent = epoch->timeline;
	}
	appendStringInfoChar(text, ']');
}

/* ----------------------------------------------------------------
 * /config
 * ----------------------------------------------------------------
 */

/*
 * What belongs to the cluster, under the names that Patroni has for it.  It is the same on
 * all members, so that a tool can watch whether it changes.
 */
void
pgraft_http_append_config(StringInfo text, const PgraftHttpView *view)
{
	const PgraftHaDocument *document = &view->document;
	PgraftHaSetting settings[PGRAFT_HA_SETTINGS];
	int			i;

	appendStringInfoChar(text, '{');
	pgraft_json_name(text, "ttl");
	appendStringInfo(text, "%g", pgraft_election_timeout / 1000.0);
	pgraft_json_name(text, "loop_wait");
	appendStringInfo(text, "%g", pgraft_heartbeat_interval / 1000.0);
	pgraft_json_number(text, "maximum_lag_on_failover", document->maximum_lag);
	if (document->mode == PGRAFT_HA_ASYNC)
		pgraft_json_bool(text, "synchronous_mode", false);
	else
		pgraft_json_string(text, "synchronous_mode", "quorum");
	pgraft_json_bool(text, "synchronous_mode_strict", document->mode == PGRAFT_HA_STRICT);
	pgraft_json_number(text, "synchronous_node_count", (uint64) document->wanted_k);
	pgraft_json_true(text, "pause", document->paused);
	if (pgraft_ha_read_settings(settings))
	{
		pgraft_json_name(text, "postgresql");
		appendStringInfoString(text, "{\"parameters\": {");
		for (i = 0; i < PGRAFT_HA_SETTINGS; i++)
			pgraft_json_number(text, settings[i].name, (uint64) settings[i].primary);
		appendStringInfoString(text, "}}");
	}
	appendStringInfoChar(text, '}');
}
