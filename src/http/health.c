/*-------------------------------------------------------------------------
 *
 * health.c
 *	  Health checks: 200 or 503, on the paths that load balancers and probes use with Patroni.
 *
 * The paths and what each means are Patroni's 4.1.  The primary is the server that accepts
 * writes at this moment: one without a lease does not count, whatever the cluster has agreed on.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/health.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/settings.h"

#include "internal.h"

#define HTTP_OK 200
#define HTTP_UNAVAILABLE 503

/* The consensus worker may be silent for so many election timeouts, as a primary. */
#define LIVENESS_TIMEOUTS 30

/* No answer is repeated for longer, so a worker that hangs is noticed. */
#define HOLDS_US USECS_PER_SEC

static bool is_healthy(const PgraftHttpRequest *request, const PgraftHttpView *view,
					   bool *tags_count);
static bool is_replica(const PgraftHttpRequest *request, const PgraftHttpView *view);
static bool is_synchronous(const char *path, const PgraftHttpRequest *request,
						   const PgraftHttpView *view);
static bool is_within(const PgraftHttpView *view, XLogRecPtr position, uint64 limit);
static bool has_tags(const PgraftHttpRequest *request, const PgraftHttpView *view);

int
pgraft_http_check(const PgraftHttpRequest *request, const PgraftHttpView *view)
{
	bool		tags_count = true;
	bool		healthy = is_healthy(request, view, &tags_count);

	return healthy && (!tags_count || has_tags(request, view)) ? HTTP_OK : HTTP_UNAVAILABLE;
}

/*
 * Nobody counts a new lease, the end of a start or the end of recovery.  So a server that waits
 * for one of these is queried each time.
 */
int64
pgraft_http_check_holds_until(const PgraftHttpView *view)
{
	int64		limit = pgraft_boottime_us() + HOLDS_US;

	if (view->state != PGRAFT_HTTP_RUNNING)
		return 0;
	if (view->role == PGRAFT_HTTP_PRIMARY)
	{
		int64		lease_end = (int64) pg_atomic_read_u64(&pgraft_ha_shared->fence_until);

		return Min(lease_end, limit);
	}
	return view->recovers && view->local.role == PGRAFT_HA_ROLE_STANDBY ? limit : 0;
}

/* A path is known by what it contains, in this order. */
static bool
is_healthy(const PgraftHttpRequest *request, const PgraftHttpView *view, bool *tags_count)
{
	const char *path = request->path;
	bool		is_primary = view->role == PGRAFT_HTTP_PRIMARY;
	bool		is_relay = view->role == PGRAFT_HTTP_STANDBY_LEADER;

	*tags_count = false;

	if (strstr(path, "standby_leader") != NULL || strstr(path, "standby-leader") != NULL)
		return is_relay;
	if (strstr(path, "leader") != NULL && is_relay)
		return true;
	if (strcmp(path, "/") == 0 || strstr(path, "leader") != NULL || strstr(path, "master") != NULL ||
		strstr(path, "primary") != NULL || strstr(path, "read-write") != NULL)
		return is_primary;
	*tags_count = true;
	if (strstr(path, "replica") != NULL)
		return !is_relay && is_replica(request, view);
	if (strstr(path, "read-only") != NULL && is_primary)
		return true;
	if (strstr(path, "read-only") != NULL &&
		(is_relay || (strstr(path, "sync") == NULL && strstr(path, "quorum") == NULL)))
		return is_replica(request, view);
	if (strstr(path, "health") != NULL)
		return view->state == PGRAFT_HTTP_RUNNING;
	return !is_relay && is_synchronous(path, request, view);
}

static bool
is_replica(const PgraftHttpRequest *request, const PgraftHttpView *view)
{
	const char *state = view->streams ? "streaming" : view->from_archive ? "in archive recovery" : "";

	/* a server that is being promoted is fenced once its recovery has ended */
	return view->recovers && view->state == PGRAFT_HTTP_RUNNING &&
		(view->role == PGRAFT_HTTP_REPLICA || view->role == PGRAFT_HTTP_STANDBY_LEADER) &&
		!view->local.maintenance && request->query_fault[0] == '\0' &&
		pgraft_http_wants_readers(view) &&
		(!request->lag_given || is_within(view, view->replayed, request->lag)) &&
		(request->replication_state[0] == '\0' || pg_strcasecmp(request->replication_state, state) == 0);
}

static bool
is_synchronous(const char *path, const PgraftHttpRequest *request, const PgraftHttpView *view)
{
	static const struct
	{
		const char *path;
		PgraftHttpSync sync;
	}			paths[] = {
		{"/sync", PGRAFT_HTTP_SYNC}, {"/synchronous", PGRAFT_HTTP_SYNC},
		{"/read-only-sync", PGRAFT_HTTP_SYNC}, {"/read-only-synchronous", PGRAFT_HTTP_SYNC},
		{"/quorum", PGRAFT_HTTP_QUORUM}, {"/read-only-quorum", PGRAFT_HTTP_QUORUM},
		{"/async", PGRAFT_HTTP_ASYNC}, {"/asynchronous", PGRAFT_HTTP_ASYNC}
	};
	size_t		i;

	for (i = 0; i < lengthof(paths); i++)
		if (strcmp(path, paths[i].path) == 0)
			return view->sync == paths[i].sync && is_replica(request, view);
	return false;
}

/* What cannot be known is not within any limit. */
static bool
is_within(const PgraftHttpView *view, XLogRecPtr position, uint64 limit)
{
	return view->leader_end != InvalidXLogRecPtr &&
		(view->leader_end <= position || view->leader_end - position <= limit);
}

/*
 * Whether a restart would help: it would not while the cluster is paused, or for a server
 * that merely waits for the others.
 */
int
pgraft_http_check_liveness(const PgraftHttpView *view)
{
	raft_time	limit = (raft_time) pgraft_election_timeout * LIVENESS_TIMEOUTS *
		(view->role == PGRAFT_HTTP_PRIMARY ? 1 : 2);

	return view->document.paused || pgraft_monotonic_ms() - view->worker_turned < limit ?
		HTTP_OK : HTTP_UNAVAILABLE;
}

int
pgraft_http_check_readiness(const PgraftHttpRequest *request, const PgraftHttpView *view)
{
	uint64		limit = request->lag_given ? request->lag :
		view->document.maximum_lag != 0 ? view->document.maximum_lag : (uint64) pgraft_maximum_lag;

	if (view->role == PGRAFT_HTTP_PRIMARY)
		return HTTP_OK;

	/* the relay of an archive never streams, and cannot know its lag */
	if (view->role == PGRAFT_HTTP_STANDBY_LEADER && pgraft_ha_follows_archive(&view->document))
		return request->lag_given ? HTTP_UNAVAILABLE : HTTP_OK;
	return view->state == PGRAFT_HTTP_RUNNING && view->streams && request->query_fault[0] == '\0' &&
		is_within(view, request->write_mode ? view->received : view->replayed, limit) ?
		HTTP_OK : HTTP_UNAVAILABLE;
}

static bool
has_tags(const PgraftHttpRequest *request, const PgraftHttpView *view)
{
	int			i;

	for (i = 0; i < request->n_tags; i++)
		if (!pgraft_http_has_tag(view, &request->tags[i]))
			return false;
	return request->query_fault[0] == '\0';
}
