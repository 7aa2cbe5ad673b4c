/*-------------------------------------------------------------------------
 *
 * proxies.c
 *	  Lets proxies end their transactions before this server stops for a switchover, a task or an upgrade.
 *
 * The server only announces that it is leaving.  Each proxy waits for such news in a
 * session (src/sql/proxies.c), and answers when it has released the server.  Nobody has to
 * resume a proxy: it continues as soon as a server says that it is the primary.
 * The server then waits for the transactions of long-lived sessions (src/proxy/session_drain.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/proxies.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/plain_messages.h"
#include "pgraft/pooler_settings.h"
#include "pgraft/proxies.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "internal.h"

static void hold_clients(const PgraftHaDocument *document, uint64 serial);

static raft_time requested_at = 0;	/* 0 = this server is not leaving */

bool
pgraft_ha_leave_proxies(int limit_ms)
{
	raft_time	now = pgraft_monotonic_ms();
	PgraftProxy proxy;
	int			position = 0;
	bool		is_late;

	if (requested_at == 0)
		requested_at = now;
	is_late = now - requested_at >= (raft_time) limit_ms;
	pgraft_set_leaving(true);

	/* a transaction that begins later might not finish in time */
	if (now - requested_at >= (raft_time) limit_ms / 2 &&
		pg_atomic_read_u32(&pgraft_ha_shared->sessions_end) == PGRAFT_END_NO_SESSIONS)
		pg_atomic_write_u32(&pgraft_ha_shared->sessions_end, PGRAFT_END_OLD_SESSIONS);
	while (pgraft_next_proxy(&position, &proxy))
		if (!proxy.released && proxy.silent_for < PGRAFT_PROXY_SILENT_MS && !is_late)
			return false;

	/* the exchange is a barrier; see pgraft_mark_session_busy() */
	(void) pg_atomic_exchange_u32(&pgraft_ha_shared->sessions_end, PGRAFT_END_ALL_SESSIONS);
	return is_late || pg_atomic_read_u32(&pgraft_ha_shared->busy_sessions) == 0;
}

void
pgraft_ha_log_busy_proxies(void)
{
	PgraftProxy proxy;
	int			position = 0;

	while (pgraft_next_proxy(&position, &proxy))
		if (!proxy.released)
			ereport(LOG,
					(errmsg("this server stops, although proxy \"%s\" has not released it", proxy.name),
					 errdetail("The proxy does not answer, or a transaction lasts longer than \"pgraft.pooler_timeout\".")));
	if (pg_atomic_read_u32(&pgraft_ha_shared->busy_sessions) > 0)
		ereport(LOG,
				(errmsg("this server stops, although proxy clients in session mode are still in a transaction"),
				 errdetail("A transaction lasts longer than \"pgraft.pooler_timeout\".")));
}

void
pgraft_ha_watch_proxies(const PgraftHaDocument *document, bool task_stops_server)
{
	uint64		hold = pg_atomic_read_u64(&pgraft_ha_shared->hold_requested);

	if (document->phase == PGRAFT_HA_DRAINING && document->primary == (uint32) pgraft_node_id)
		return;
	if (hold != 0)
		hold_clients(document, hold);
	else if (!task_stops_server)
	{
		requested_at = 0;
		if (!pgraft_ha_fenced())
			pg_atomic_write_u32(&pgraft_ha_shared->sessions_end, PGRAFT_END_NO_SESSIONS);
		pgraft_set_leaving(false);
	}
}

/* Makes the proxies and, on the primary, the poolers hold their clients.  Tells the session when they do. */
static void
hold_clients(const PgraftHaDocument *document, uint64 serial)
{
	bool		released = pgraft_ha_leave_proxies(pgraft_pooler_timeout);
	bool		is_primary = document->primary == (uint32) pgraft_node_id;

	if (pg_atomic_read_u64(&pgraft_ha_shared->hold_done) == serial ||
		(is_primary && !pgraft_ha_pause_poolers(document, serial, requested_at)) || !released)
		return;
	pgraft_ha_log_busy_proxies();
	pg_atomic_write_u64(&pgraft_ha_shared->hold_done, serial);
	ConditionVariableBroadcast(&pgraft_ha_shared->lease_changed);
}
