/*-------------------------------------------------------------------------
 *
 * steer.c
 *	  Carries out the decisions of routing.c on a proxy's PgBouncers.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/steer.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/lookups.h"

#include "internal.h"

#define POLL_MS 2
#define UPKEEP_MS 500
#define LOOKUP_MS 150			/* between two checks of a lookup that waits */
#define UNLIMITED_SECONDS 99999999
#define CROWDED_IDLE_SECONDS 1

static bool check_pools(CtlPooler *pooler, int64 now);
static void follow_full_server(CtlPooler *pooler);
static CtlPoolerLoad measure_load(const CtlPooler *pooler, const PGresult *pools);
static void choose_servers(int *wanted, int64 now);
static bool start(CtlPooler *pooler, int server);
static bool follow_route(CtlPooler *pooler, int wanted);
static void configure(CtlPooler *pooler);
static void choose_tunables(const CtlPooler *pooler, int *tunables);
static void share_connections(const CtlPooler *pooler, int *tunables);
static int	max_lookups(int server);
static void apply_tunables(CtlPooler *pooler);
static void cut(CtlPooler *pooler);
static void release_servers(void);
static void log_route(CtlPort port);

CtlProxyCounters ctl_proxy_counters;

static const CtlProxy *proxy;

bool
ctl_begin_steering(const CtlProxy *own_proxy)
{
	proxy = own_proxy;
	for (int port = 0; port < CTL_N_PORTS; port++)
	{
		CtlPooler  *pooler = proxy->ports[port] != 0 ? ctl_add_pooler(proxy, (CtlPort) port) : NULL;

		if (pooler != NULL && !start(pooler, CTL_NO_SERVER))
			return false;
		if (pooler != NULL)
			(void) follow_route(pooler, CTL_NO_SERVER);
	}
	return true;
}

int
ctl_steer(void)
{
	static int64 upkeep_at = 0;
	int64		now = ctl_now_ms();
	int			wanted[CTL_MAX_POOLERS];
	bool		polls = false;
	int64		wake_at;

	ctl_follow_logins(proxy);
	choose_servers(wanted, now);
	for (int i = 0; i < ctl_n_poolers; i++)
	{
		CtlPooler  *pooler = &ctl_poolers[i];
		int			server = pooler->route.server;

		/* PostgreSQL applies a changed pg_hba.conf only to new connections */
		if (server != CTL_NO_SERVER && ctl_watches[server].has_reloaded)
			pooler->route.needs_reconnect = true;
		if (server != CTL_NO_SERVER &&
			(ctl_watches[server].has_new_filter || max_lookups(server) != pooler->config.max_lookups))
			pooler->route.needs_reload = true;
		if (pooler->is_running)
			polls = follow_route(pooler, wanted[i]) || polls;
	}
	for (int i = 0; i < ctl_n_poolers; i++)
		if (ctl_pooler_needs_start(&ctl_poolers[i]) && start(&ctl_poolers[i], wanted[i]))
			polls = follow_route(&ctl_poolers[i], wanted[i]) || polls;
	release_servers();
	for (int port = 0; port < CTL_N_PORTS; port++)
		log_route((CtlPort) port);
	if (now >= upkeep_at)
	{
		upkeep_at = now + UPKEEP_MS;
		for (CtlPooler *pooler = ctl_poolers; pooler < ctl_poolers + ctl_n_poolers; pooler++)
			if (check_pools(pooler, now))
				upkeep_at = ctl_now_ms() + LOOKUP_MS;
	}
	wake_at = upkeep_at;
	for (CtlPooler *pooler = ctl_poolers; pooler < ctl_poolers + ctl_n_poolers; pooler++)
	{
		ctl_share_among_databases(proxy, pooler, now);
		apply_tunables(pooler);
		wake_at = Min(wake_at, pooler->sharing.check_at);
		if (!pooler->is_running || !ctl_route_is_settled(&pooler->route, now))
			wake_at = Min(wake_at, now + CTL_BUSY_TURN_MS);
	}
	return polls ? POLL_MS : (int) Max(wake_at - ctl_now_ms(), POLL_MS);
}

/* Does the periodic work for a PgBouncer.  Returns true if a password lookup waits. */
static bool
check_pools(CtlPooler *pooler, int64 now)
{
	PGresult   *pools = ctl_query_pooler(pooler, "SHOW POOLS");

	pooler->earlier_load = pooler->load;
	pooler->load = measure_load(pooler, pools);

	/* PgBouncer does not measure the wait of a client that is logging in */
	if (!pooler->route.is_paused || pooler->load.waiting_clients == 0)
		pooler->blocked_since = 0;
	else if (pooler->blocked_since == 0)
		pooler->blocked_since = now;
	else
		pooler->load.longest_wait = Max(pooler->load.longest_wait,
										Min((now - pooler->blocked_since) / 1000.0, proxy->wait_seconds));
	follow_full_server(pooler);
	ctl_limit_pools(proxy, pools);
	ctl_lock_out_old_clients(proxy, pooler, now);
	return ctl_reject_stranded_clients(proxy, pooler, pools);
}

/*
 * Warns when sessions begin to wait for a full server, and replaces the idle connections afterwards.  The
 * server may have refused a login, and that pool would refuse a client once it is empty.
 */
static void
follow_full_server(CtlPooler *pooler)
{
	int			server = pooler->route.server;
	bool		has_room;

	if (!pooler->route.sessions || pooler->route.is_paused || server == CTL_NO_SERVER)
		return;
	has_room = ctl_servers[server].free_connections > ctl_servers[server].session_reserve;
	if (!pooler->was_full && !has_room && pooler->load.waiting_clients > 0)
	{
		pg_log_warning("clients of port %d wait, because server %s:%d has no free connection",
					   proxy->ports[pooler->config.port], ctl_watches[server].host, ctl_watches[server].port);
		pg_log_warning_hint("Raise \"max_connections\", or make the applications' pools smaller.");
		pooler->was_full = true;
	}
	else if (pooler->was_full && has_room && pooler->load.waiting_clients == 0)
	{
		pooler->was_full = false;
		pooler->route.needs_reconnect = true;
	}
}

/* Adds up the rows of SHOW POOLS, except that of the console. */
static CtlPoolerLoad
measure_load(const CtlPooler *pooler, const PGresult *pools)
{
	int			pool_size = pooler->config.tunables[CTL_POOL_SIZE];
	CtlPoolerLoad load = {0};

	for (int row = 0; row < PQntuples(pools); row++)
	{
		CtlPoolCounts pool = ctl_count_pool(pools, row);

		if (strcmp(ctl_field(pools, row, "database"), "pgbouncer") == 0)
			continue;
		load.clients += pool.clients;
		load.waiting_clients += pool.waiting;
		load.longest_wait = Max(load.longest_wait, pool.longest_wait);
		load.active_connections += pool.active;
		load.idle_connections += pool.idle;
		load.largest_pool = Max(load.largest_pool,
								pooler->route.sessions ? pool.active + pool.idle : pool.connections);
		load.connections += pool.connections;
		load.used_pools += pool.clients > 0;
		load.queued_pools += pool.waiting > 0;
		load.unqueued_connections += pool.waiting > 0 ? 0 : pool.active;
		load.usage = Max(load.usage, (double) pool.active / Max(pool_size, Max(pool.active, 1)));
	}
	return load;
}

/*
 * Chooses a server for each PgBouncer, and adds one for each standby.  None is removed, because it has
 * clients.
 */
static void
choose_servers(int *wanted, int64 now)
{
	int			readers[CTL_MAX_READERS];
	int			n = 0;

	for (int i = 0; i < ctl_n_poolers; i++)
		if (ctl_poolers[i].config.port == CTL_READ_PORT)
			readers[n++] = ctl_poolers[i].route.server;
	while (n < Min(ctl_count_readable(ctl_servers, now), CTL_MAX_READERS))
		readers[n++] = ctl_add_pooler(proxy, CTL_READ_PORT)->route.server;
	ctl_choose_readers(ctl_servers, readers, n, now);
	for (int i = 0; i < ctl_n_poolers; i++)
		wanted[i] = ctl_poolers[i].config.port == CTL_READ_PORT ? readers[ctl_poolers[i].config.number - 1] :
			ctl_choose_primary(ctl_servers);
}

/* Starts a PgBouncer with this server.  Returns false after an error message. */
static bool
start(CtlPooler *pooler, int server)
{
	ctl_proxy_counters.pooler_restarts += pooler->child.pid != 0;
	ctl_begin_route(&pooler->route, pooler->config.port != CTL_READ_PORT,
					ctl_has_session_mode(proxy, pooler->config.port), ctl_servers, server, ctl_now_ms());
	configure(pooler);
	return ctl_start_pooler(proxy, pooler);
}

/* Runs the steps of a route.  Returns true if it must be called again soon. */
static bool
follow_route(CtlPooler *pooler, int wanted)
{
	CtlRouteAction action = CTL_ROUTE_IDLE;
	CtlPoolState pools;

	do
	{
		action = ctl_route_step(&pooler->route, ctl_servers, wanted,
								action == CTL_ROUTE_INSPECT ? &pools : NULL,
								ctl_now_ms());
		switch (action)
		{
			case CTL_ROUTE_IDLE:
			case CTL_ROUTE_POLL:
				apply_tunables(pooler);
				break;
			case CTL_ROUTE_INSPECT:
				apply_tunables(pooler);
				ctl_inspect_pools(pooler, &pools);
				break;
			case CTL_ROUTE_PAUSE:
				ctl_pause_pooler(pooler);
				break;
			case CTL_ROUTE_RELOAD:
				pooler->load.largest_pool = pooler->load.connections = 0;
				pooler->earlier_load = pooler->load;
				configure(pooler);
				if (!ctl_write_pooler_config(proxy, pooler))
					ctl_kill_pooler(pooler);
				ctl_command_pooler(pooler, "RELOAD");
				break;
			case CTL_ROUTE_RECONNECT:
				ctl_command_pooler(pooler, "RECONNECT");
				break;
			case CTL_ROUTE_RESUME:
				ctl_resume_pooler(pooler);
				break;
			case CTL_ROUTE_CUT:
				cut(pooler);
				break;
		}
	} while (action != CTL_ROUTE_IDLE && action != CTL_ROUTE_POLL && pooler->is_running &&
			 !ctl_end_requested);
	return action == CTL_ROUTE_POLL;
}

/*
 * Brings the configuration up to date, for a start or a reload.  Without a server it names a socket
 * that cannot exist.
 */
static void
configure(CtlPooler *pooler)
{
	int			server = pooler->route.server;

	pooler->config.host = server != CTL_NO_SERVER ? ctl_watches[server].address : "/dev/null";
	pooler->config.server_port = server != CTL_NO_SERVER ? ctl_watches[server].port : DEF_PGPORT;
	pooler->config.max_lookups = server != CTL_NO_SERVER ? max_lookups(server) : 0;
	pooler->config.limits = ctl_connection_limits();
	choose_tunables(pooler, pooler->config.tunables);
}

/*
 * PgBouncers of one port that use the same server share the pool size.  In session mode each may take all of
 * the server's room, because a client cannot move to another one.
 */
static void
choose_tunables(const CtlPooler *pooler, int *tunables)
{
	const CtlRoute *route = &pooler->route;
	int			sharers = 1;
	int			room = CTL_MAX_CLIENTS;

	for (const CtlPooler *other = ctl_poolers; other < ctl_poolers + ctl_n_poolers; other++)
		sharers += other != pooler && other->config.port == pooler->config.port &&
			other->route.server == route->server;
	ctl_default_tunables(proxy, pooler->config.port, tunables);
	tunables[CTL_MAX_CLIENT_CONN] = ctl_fit_clients(tunables[CTL_MAX_CLIENT_CONN]);
	if (route->server != CTL_NO_SERVER)
		room = ctl_fit_pool_size(&ctl_servers[route->server], route->sessions,
								 pooler->earlier_load.largest_pool, pooler->load.largest_pool);
	tunables[CTL_POOL_SIZE] = Min(tunables[CTL_POOL_SIZE] / sharers, route->sessions ? room : room / sharers);
	tunables[CTL_POOL_SIZE] = route->stops_growth ? 1 : Max(tunables[CTL_POOL_SIZE], 1);
	tunables[CTL_MIN_POOL_SIZE] = route->stops_growth ? 0 :
		Max(tunables[CTL_MIN_POOL_SIZE], (int) route->refills);
	if (pooler->n_old_clients > 0)
		tunables[CTL_SERVER_LIFETIME] = tunables[CTL_SERVER_IDLE_TIMEOUT] = UNLIMITED_SECONDS;
	if (route->server != CTL_NO_SERVER && ctl_watches[route->server].max_connections > 0)
		share_connections(pooler, tunables);
}

/* Lowers the tunables so that all pools together fit into the server, and idle connections give way. */
static void
share_connections(const CtlPooler *pooler, int *tunables)
{
	const CtlServerState *server = &ctl_servers[pooler->route.server];
	const CtlPoolerLoad *load = &pooler->load;
	const CtlSharing *sharing = &pooler->sharing;
	int			total = ctl_fit_pool_size(server, pooler->route.sessions, pooler->earlier_load.connections,
										  load->connections);
	bool		is_crowded = sharing->has_queue || server->free_connections <=
		ctl_watches[pooler->route.server].max_connections / 4;

	/* one more is for the database's lookup */
	if (tunables[CTL_MAX_DB_CONNECTIONS] == 0 || tunables[CTL_MAX_DB_CONNECTIONS] > total)
		tunables[CTL_MAX_DB_CONNECTIONS] = total + 1;
	if (sharing->database_limit > 0)
		tunables[CTL_MAX_DB_CONNECTIONS] = Min(tunables[CTL_MAX_DB_CONNECTIONS], sharing->database_limit);
	if (load->queued_pools > 1)
		tunables[CTL_POOL_SIZE] = Min(tunables[CTL_POOL_SIZE],
									  Max((total - load->unqueued_connections) / load->queued_pools, 1));
	if (load->used_pools > 1)
		tunables[CTL_MIN_POOL_SIZE] = Min(tunables[CTL_MIN_POOL_SIZE], total / load->used_pools);

	/* PgBouncer would begin logins for a paused database, and fail them */
	if (sharing->has_paused)
		tunables[CTL_MIN_POOL_SIZE] = 0;

	/* the connections of a saturated pool are never idle */
	if (sharing->is_overdue)
		tunables[CTL_SERVER_LIFETIME] = CROWDED_IDLE_SECONDS;

	/*
	 * clients with a former password are disconnected when their pool is
	 * empty
	 */
	if (is_crowded && (pooler->n_old_clients == 0 || load->waiting_clients > 0))
		tunables[CTL_SERVER_IDLE_TIMEOUT] = CROWDED_IDLE_SECONDS;
}

/*
 * Returns the limit on a PgBouncer's lookup sessions.  At the limit it closes the one that has been idle
 * longest.
 */
static int
max_lookups(int server)
{
	int			connections = ctl_watches[server].max_connections;

	return connections > 0 && ctl_can_limit(proxy->user) ? PGRAFT_MAX_LOOKUPS(connections) : 0;
}

static void
apply_tunables(CtlPooler *pooler)
{
	int			tunables[CTL_N_TUNABLES];

	choose_tunables(pooler, tunables);
	for (int i = 0; i < CTL_N_TUNABLES; i++)
		ctl_set_tunable(pooler, i, tunables[i]);
}

/* Closes the busy connections to lost servers.  The last resort also disconnects all other clients. */
static void
cut(CtlPooler *pooler)
{
	PGresult   *sockets = ctl_query_pooler(pooler, "SHOW SOCKETS");
	bool	   *chosen = pg_malloc0(PQntuples(sockets));

	for (int row = 0; row < PQntuples(sockets); row++)
	{
		int			server;

		if (strcmp(ctl_field(sockets, row, "state"), "sv_active") != 0)
			continue;
		server = ctl_server_in_row(sockets, row);
		chosen[row] = server == CTL_NO_SERVER || pooler->route.cuts[server];
	}
	if (!ctl_close_sockets(proxy, pooler, sockets, chosen))
		ctl_kill_pooler(pooler);
	pg_free(chosen);
	PQclear(sockets);
}

/* Releases each server that is leaving, once no PgBouncer uses it. */
static void
release_servers(void)
{
	for (int server = 0; server < CTL_PROXY_SLOTS; server++)
	{
		CtlWatch   *watch = &ctl_watches[server];

		watch->has_reloaded = watch->has_new_filter = false;
		watch->is_released = ctl_servers[server].service == CTL_IS_LEAVING;
		for (int i = 0; i < ctl_n_poolers; i++)
			if (ctl_poolers[i].is_running && ctl_route_uses(&ctl_poolers[i].route, server))
				watch->is_released = false;
	}
}

bool
ctl_port_leads_to(CtlPort port, int server)
{
	for (const CtlPooler *pooler = ctl_poolers; pooler < ctl_poolers + ctl_n_poolers; pooler++)
		if (pooler->config.port == port && pooler->is_running && !pooler->route.is_paused &&
			pooler->route.server == server)
			return true;
	return false;
}

/* Logs and counts a change of the servers that a port leads to. */
static void
log_route(CtlPort port)
{
	static char *logged[CTL_N_PORTS];
	PQExpBufferData text;

	initPQExpBuffer(&text);
	for (int server = 0; server < CTL_PROXY_SLOTS; server++)
		if (ctl_port_leads_to(port, server))
			appendPQExpBuffer(&text, "%s%s:%d", text.len > 0 ? ", " : "", ctl_watches[server].host, ctl_watches[server].port);
	if (proxy->ports[port] != 0 && (logged[port] == NULL || strcmp(logged[port], text.data) != 0))
	{
		pg_log_info("%s: %s", ctl_port_names[port], text.len > 0 ? text.data : "none, so clients wait");
		ctl_proxy_counters.route_changes[port] += logged[port] != NULL;
		pg_free(logged[port]);
		logged[port] = pg_strdup(text.data);
	}
	termPQExpBuffer(&text);
}
