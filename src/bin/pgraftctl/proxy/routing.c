/*-------------------------------------------------------------------------
 *
 * routing.c
 *	  The decisions of a proxy: which server each PgBouncer uses, and how it gets there.
 *
 * One trait of PgBouncer shapes all rules.  After a login has failed, a pool without a connection
 * disconnects each client that begins a transaction, until a login succeeds.  PAUSE, RELOAD and
 * RECONNECT make a login fail that is under way.  A paused PgBouncer refuses nobody.  See README.md.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/routing.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/admission.h"
#include "pgraft/takeover.h"
#include "proxy/routing.h"

#define LOGINS_MS 700			/* the longest wait for a moment without
								 * logins */
#define FIRST_LOGIN_MS 100		/* the longest delay of a cut */
#define REFILL_MS 1000			/* PgBouncer applies min_pool_size three times
								 * a second */
#define SETTLE_MS 1500
#define LAG_UNKNOWN_MS 10000	/* a standby keeps its readers, as during a
								 * failover */
#define LOST_MS 5000			/* then the readers of a silent server are cut */
#define REQUEST_IDLE_MS 2000	/* a short session may always be idle so long */
#define SPARE_CONNECTIONS 2		/* for password lookups */

static bool gets_readers(const CtlServerState *servers, int server, int64 now);
static bool is_readable(const CtlServerState *server, int64 now);
static CtlRouteAction next_change(const CtlRoute *route, const CtlServerState *servers, int wanted,
								  int64 now);
static bool has_lost_server(const CtlRoute *route, const CtlServerState *servers, int wanted);
static void make_change(CtlRoute *route, const CtlServerState *servers, int wanted, CtlRouteAction change,
						int64 now);
static CtlRouteAction leave_former_servers(CtlRoute *route, const CtlServerState *servers,
										   const CtlPoolState *pools, int64 now);
static bool drain(CtlRoute *route, const CtlServerState *servers, int server, const CtlPoolState *pools,
				  int64 now);
static bool is_former(const CtlRoute *route, int server);

/* An answer can be long on its way, so two servers can seem to be the primary. */
int
ctl_choose_primary(const CtlServerState *servers)
{
	int			primary = CTL_NO_SERVER;

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		if (servers[i].is_member && servers[i].service == CTL_SERVES_WRITERS &&
			(primary == CTL_NO_SERVER || servers[i].epoch > servers[primary].epoch))
			primary = i;
	return primary;
}

void
ctl_keep_readers(CtlServerState *server, int64 now)
{
	if (is_readable(server, now))
		server->current_at = now;
}

int
ctl_count_readable(const CtlServerState *servers, int64 now)
{
	int			n = 0;

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		n += gets_readers(servers, i, now);
	return n;
}

/* Returns whether a standby gets readers.  A remote one does only if no local server can serve them. */
static bool
gets_readers(const CtlServerState *servers, int server, int64 now)
{
	if (!is_readable(&servers[server], now))
		return false;
	for (int i = 0; i < CTL_PROXY_SLOTS && servers[server].is_remote; i++)
		if (servers[i].is_member && !servers[i].is_remote && !servers[i].shuns_readers &&
			(servers[i].service == CTL_SERVES_WRITERS || is_readable(&servers[i], now)))
			return false;
	return true;
}

static bool
is_readable(const CtlServerState *server, int64 now)
{
	return server->is_member && server->service == CTL_SERVES_READERS && server->current_at != 0 &&
		now - server->current_at < LAG_UNKNOWN_MS;
}

/* Each move replaces a PgBouncer's connections, so it moves only if that improves the balance. */
void
ctl_choose_readers(const CtlServerState *servers, int *chosen, int n, int64 now)
{
	int			load[CTL_PROXY_SLOTS] = {0};
	bool		stays[CTL_PROXY_SLOTS];

	for (int i = 0; i < n; i++)
	{
		stays[i] = chosen[i] != CTL_NO_SERVER && gets_readers(servers, chosen[i], now) &&
			load[chosen[i]] == 0;
		if (stays[i])
			load[chosen[i]]++;
	}
	for (int i = 0; i < n; i++)
	{
		int			best = CTL_NO_SERVER;

		if (stays[i])
			continue;
		for (int server = 0; server < CTL_PROXY_SLOTS; server++)
			if (gets_readers(servers, server, now) &&
				(best == CTL_NO_SERVER || load[server] < load[best] ||
				 (load[server] == load[best] && server == chosen[i])))
				best = server;
		if (best != CTL_NO_SERVER)
			load[best]++;
		chosen[i] = best != CTL_NO_SERVER ? best : ctl_choose_primary(servers);
	}
}

void
ctl_begin_route(CtlRoute *route, bool writes, bool sessions, const CtlServerState *servers, int server,
				int64 now)
{
	memset(route, 0, sizeof(*route));
	route->writes = writes;
	route->sessions = sessions;
	route->server = server;
	route->changed_at = now;
	if (server == CTL_NO_SERVER)
		return;
	route->address_serial = servers[server].address_serial;
	route->may_be_busy[server] = true;
}

/* A change interrupts logins.  So while the server still works, it waits for a moment without one. */
CtlRouteAction
ctl_route_step(CtlRoute *route, const CtlServerState *servers, int wanted, const CtlPoolState *pools,
			   int64 now)
{
	CtlRouteAction change = next_change(route, servers, wanted, now);

	if (change == CTL_ROUTE_IDLE || route->is_paused || has_lost_server(route, servers, wanted))
		route->waits_since = 0;
	else if (route->waits_since == 0)
		route->waits_since = now;
	route->stops_growth = route->waits_since != 0;
	route->refills = !route->is_paused && change == CTL_ROUTE_IDLE && now - route->changed_at < REFILL_MS;
	if (route->waits_since != 0 && now - route->waits_since < LOGINS_MS)
	{
		if (pools == NULL)
			return CTL_ROUTE_INSPECT;
		if (pools->logins > 0)
			return CTL_ROUTE_POLL;
	}
	if (change != CTL_ROUTE_IDLE)
	{
		make_change(route, servers, wanted, change, now);
		return change;
	}
	change = leave_former_servers(route, servers, pools, now);
	return change == CTL_ROUTE_IDLE && route->is_paused && wanted != CTL_NO_SERVER ? CTL_ROUTE_POLL : change;
}

/*
 * Returns the command that PgBouncer needs next, or IDLE.  It could not log in sooner after a failed
 * login.
 */
static CtlRouteAction
next_change(const CtlRoute *route, const CtlServerState *servers, int wanted, int64 now)
{
	if (!route->is_paused && (wanted == CTL_NO_SERVER || has_lost_server(route, servers, wanted)))
		return CTL_ROUTE_PAUSE;
	if (wanted != CTL_NO_SERVER &&
		(route->needs_reload || wanted != route->server ||
		 servers[wanted].address_serial != route->address_serial))
		return CTL_ROUTE_RELOAD;
	if (route->needs_reconnect)
		return CTL_ROUTE_RECONNECT;
	if (route->is_paused && wanted != CTL_NO_SERVER && now - route->changed_at >= CTL_LOGIN_RETRY_MS)
		return CTL_ROUTE_RESUME;
	return CTL_ROUTE_IDLE;
}

/* Returns whether new work would fail on the route's present server. */
static bool
has_lost_server(const CtlRoute *route, const CtlServerState *servers, int wanted)
{
	const CtlServerState *server = route->server != CTL_NO_SERVER ? &servers[route->server] : NULL;

	if (server == NULL || !server->is_member || server->address_serial != route->address_serial)
		return true;
	if (!route->writes)
		return server->service == CTL_SERVES_NOBODY;
	return wanted != CTL_NO_SERVER ? wanted != route->server : server->service != CTL_IS_LEAVING;
}

/*
 * Records the effect of a command.  RECONNECT follows each PAUSE, because new clients then wait for a
 * login of their pool instead of being refused.
 */
static void
make_change(CtlRoute *route, const CtlServerState *servers, int wanted, CtlRouteAction change, int64 now)
{
	if (change == CTL_ROUTE_RESUME || !route->is_paused)
		route->changed_at = now;
	route->waits_since = 0;
	route->stops_growth = false;
	if (change == CTL_ROUTE_PAUSE)
		route->is_paused = route->needs_reconnect = true;
	else if (change == CTL_ROUTE_RESUME)
		route->is_paused = false;
	else if (change == CTL_ROUTE_RECONNECT)
		route->needs_reconnect = false;
	else
	{
		if (route->server != CTL_NO_SERVER && servers[route->server].address_serial != route->address_serial)
			route->has_moved = true;
		if (wanted != route->server)
			route->needs_reconnect = false;
		route->needs_reload = false;
		route->server = wanted;
		route->address_serial = servers[wanted].address_serial;
	}
	if (!route->is_paused)
		route->may_be_busy[route->server] = true;
}

/*
 * Waits for the transactions on servers that are leaving, and cuts those on lost servers.
 *
 * A primary that is only silent may return, so it is cut when there is another one.  A login that hung
 * there has failed by then.  The hanging transactions keep their pool from refusing clients, so they
 * stay until the first logins are through.
 */
static CtlRouteAction
leave_former_servers(CtlRoute *route, const CtlServerState *servers, const CtlPoolState *pools, int64 now)
{
	bool		cuts = route->has_moved && !route->is_paused;
	bool		drains = false;

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
	{
		if (pools != NULL && is_former(route, i))
			route->may_be_busy[i] = pools->is_busy[i];
		route->cuts[i] = is_former(route, i) &&
			(route->writes ? !route->is_paused :
			 !servers[i].is_member || now - servers[i].heard_at >= LOST_MS);
		cuts = cuts || route->cuts[i];
		drains = drain(route, servers, i, pools, now) || drains;
	}
	if (!cuts && !drains)
		return CTL_ROUTE_IDLE;
	if (pools == NULL)
		return CTL_ROUTE_INSPECT;
	if (!cuts || (pools->logins > 0 && now - route->changed_at < FIRST_LOGIN_MS))
		return CTL_ROUTE_POLL;
	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		route->may_be_busy[i] = route->may_be_busy[i] && !route->cuts[i];
	route->has_moved = false;
	return CTL_ROUTE_CUT;
}

/*
 * Returns whether the route waits for its connections to a server that is leaving.  Short sessions get most
 * of the server's timeout.  The rest then end between transactions.
 */
static bool
drain(CtlRoute *route, const CtlServerState *servers, int server, const CtlPoolState *pools, int64 now)
{
	if (!is_former(route, server) || servers[server].service != CTL_IS_LEAVING)
	{
		route->drains_since[server] = 0;
		route->is_handed_over[server] = false;
		return false;
	}
	if (route->drains_since[server] == 0)
		route->drains_since[server] = now;
	if (route->sessions && pools != NULL &&
		(!pools->has_short_session[server] ||
		 now - route->drains_since[server] >= servers[server].pooler_timeout * 9 / 10))
		route->is_handed_over[server] = true;
	return !route->is_handed_over[server];
}

bool
ctl_is_short_session(const CtlServerState *server, int64 age_ms, int64 idle_ms)
{
	return age_ms < server->pooler_timeout && idle_ms < Max(server->pooler_timeout / 4, REQUEST_IDLE_MS);
}

/* Returns whether the server gets no new transactions, but may still run earlier ones. */
static bool
is_former(const CtlRoute *route, int server)
{
	return route->may_be_busy[server] && (route->is_paused || server != route->server);
}

bool
ctl_route_uses(const CtlRoute *route, int server)
{
	return route->may_be_busy[server] && !(is_former(route, server) && route->is_handed_over[server]);
}

bool
ctl_route_is_settled(const CtlRoute *route, int64 now)
{
	return !route->is_paused && now - route->changed_at >= SETTLE_MS;
}

/* A pool never shrinks for it, so that other clients of the server cannot starve the proxy. */
int
ctl_fit_pool_size(const CtlServerState *server, bool sessions, int size_before, int size_now)
{
	int			spare = sessions ? server->session_reserve : SPARE_CONNECTIONS;

	return Max(Max(size_now, 1), size_before + server->free_connections - spare);
}

/*
 * "upgrade" and a PITR keep the cluster's number, and "recover" derives the next one from it.  "init" on
 * restored data keeps only the system identifier.  So does each copy for tests, and therefore it counts only
 * for a server that the user has named, while the old cluster is gone.  A member whose consensus directory
 * has failed knows no number.  After a takeover the old primary may still accept writes, which would be lost.
 */
CtlIdentityResult
ctl_check_identity(CtlClusterIdentity own, CtlClusterIdentity seen, bool is_seed, CtlClusterContact contact)
{
	bool		has_same_data = seen.system_identifier == own.system_identifier;

	if (seen.uid == 0)
		return own.uid != 0 && has_same_data ? CTL_IDENTITY_OWN : CTL_IDENTITY_UNKNOWN;
	if (own.uid == 0)
		return CTL_IDENTITY_SUCCESSOR;
	if (seen.uid == own.uid)
		return CTL_IDENTITY_OWN;
	if (pgraft_takeover_wins(seen.uid, own.uid))
		return CTL_IDENTITY_SUCCESSOR;
	if (pgraft_takeover_wins(own.uid, seen.uid))
		return CTL_IDENTITY_FOREIGN;
	if (pgraft_admission_has_replaced(seen.uid, own.uid))
		return contact != CTL_HAS_PRIMARY ? CTL_IDENTITY_SUCCESSOR : CTL_IDENTITY_FOREIGN;
	if (pgraft_admission_has_replaced(own.uid, seen.uid))
		return CTL_IDENTITY_FOREIGN;
	return has_same_data && is_seed && contact == CTL_HAS_NO_CONTACT ? CTL_IDENTITY_SUCCESSOR :
		CTL_IDENTITY_FOREIGN;
}
