/*-------------------------------------------------------------------------
 *
 * test_ctl_routing.c
 *	  The decisions of a proxy, against a seeded model of PgBouncer's pools and logins.
 *
 * The model follows objects.c and janitor.c of PgBouncer 1.18 to 1.26, in steps of a millisecond.  Commands
 * take time, so clients act between any two of them.  A refused client is an error, unless one of the
 * documented limits explains it.
 *
 *	test_ctl_routing [SEED]		one seed, with a trace
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_routing.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "common/pg_prng.h"
#include "proxy/routing.h"
#include "tap.h"

#define SEEDS 300
#define EVENTS 6
#define SERVERS 3
#define POOLS 3
#define POOL_SIZE 4
#define CLIENTS 6				/* of each pool */
#define CONNECTIONS 24			/* of each pool */
#define JANITOR_MS 333
#define SILENT_MS 1500
#define POOLER_TIMEOUT 2000
#define REQUEST_MS 600			/* the longest short session */
#define IS_REQUEST(client) ((client) % 2 == 0)	/* else it is in a pool */

typedef enum ConnectionState
{
	FREE = 0,
	LOGIN,
	IDLE,
	ACTIVE
} ConnectionState;

typedef struct Connection
{
	ConnectionState state;
	int			server;
	bool		close_needed;
	int64		due;			/* the end of its login or transaction */
	int			client;
	int64		linked_at;
	int64		idle_since;		/* of a session; 0 = in a transaction */
} Connection;

typedef struct Client
{
	bool		waits;
	bool		is_linked;
	int64		due;			/* of its next transaction */
} Client;

typedef struct Pool
{
	Connection	connections[CONNECTIONS];
	Client		clients[CLIENTS];
	int			think_ms;
	bool		welcome_ready;
	bool		last_login_failed;
	bool		was_empty;		/* when its last login began */
	bool		is_excused;		/* that login had to fail */
	int64		last_login_at;
} Pool;

typedef enum Condition
{
	UP = 0,
	DOWN,
	FROZEN
} Condition;

typedef struct World
{
	pg_prng_state random;
	int64		now;
	bool		writes;			/* the port */
	bool		sessions;		/* the pool mode */
	int			login_ms;

	/* the cluster, and what the proxy knows of it */
	Condition	conditions[SERVERS];
	CtlServerState servers[CTL_PROXY_SLOTS];
	int			primary;
	int64		epoch;
	bool		is_released;

	/* PgBouncer */
	Pool		pools[POOLS];
	int			host;
	bool		is_paused;
	int64		resumed_at;
	int			pool_size;
	int			min_pool_size;

	/* the proxy */
	CtlRoute	route;
	int64		steers_at;
} World;

typedef struct Totals
{
	int			commits;
	int			refused;		/* without an excuse */
	int			excused;
	int			long_refusals;	/* later than a pool needs to log in again */
	int			aborted;		/* transactions that a planned change has
								 * ended */
	int			late_releases;
	int			misrouted;
	int			stuck;
	int			cut_early;
	int			cut_requests;
	int			long_pauses;
} Totals;

static World w;
static Totals totals;
static bool traces = false;

static int
draw(int low, int high)
{
	return (int) pg_prng_uint64_range(&w.random, (uint64) low, (uint64) high);
}

static int
count(const Pool *pool, ConnectionState state)
{
	int			n = 0;

	for (int i = 0; i < CONNECTIONS; i++)
		n += pool->connections[i].state == state;
	return n;
}

static int
connected(const Pool *pool)
{
	return count(pool, IDLE) + count(pool, ACTIVE);
}

/* ----------------------------------------------------------------
 * PgBouncer
 * ----------------------------------------------------------------
 */

/*
 * Closes a connection.  The proxy cannot keep an empty pool from logging in, nor save a login to a
 * lost server.
 */
static void
disconnect(Pool *pool, Connection *connection)
{
	if (connection->state == LOGIN)
	{
		if (traces)
			printf("# %8ld a login of pool %d fails after %ld ms\n", (long) w.now, (int) (pool - w.pools), (long) (w.now - pool->last_login_at));
		pool->last_login_failed = true;
		pool->is_excused = connection->server == CTL_NO_SERVER || w.conditions[connection->server] != UP ||
			(pool->was_empty && w.now - pool->last_login_at <= 2);
	}
	if (connection->state == ACTIVE)
		pool->clients[connection->client] = (Client) {.due = w.now + draw(1, pool->think_ms)};
	connection->state = FREE;
}

static void
launch(Pool *pool)
{
	if (count(pool, LOGIN) > 0 || (pool->last_login_failed &&
								   w.now - pool->last_login_at < CTL_LOGIN_RETRY_MS) ||
		(connected(pool) >= w.pool_size && pool->welcome_ready))
		return;
	pool->was_empty = connected(pool) == 0 || !pool->welcome_ready;
	pool->last_login_at = w.now;
	for (Connection *connection = pool->connections;; connection++)
	{
		if (connection->state != FREE)
			continue;
		*connection = (Connection) {.state = LOGIN, .server = w.host,
									.due = w.now + draw(w.login_ms / 2, w.login_ms)};
		return;
	}
}

/* Gives a client an idle connection, lets it wait, or refuses it. */
static void
find_server(Pool *pool, int index)
{
	Client	   *client = &pool->clients[index];

	client->waits = true;
	for (Connection *connection = pool->connections;
		 connection < pool->connections + CONNECTIONS && !w.is_paused; connection++)
	{
		if (connection->state == IDLE && connection->close_needed)
			disconnect(pool, connection);
		if (connection->state != IDLE)
			continue;
		*client = (Client) {.is_linked = true};
		connection->state = ACTIVE;
		connection->client = index;
		connection->linked_at = w.now;
		connection->idle_since = 0;
		connection->due = w.now + draw(1, 30);
		totals.misrouted += w.is_released && w.servers[connection->server].service == CTL_IS_LEAVING;
		return;
	}
	if (w.is_paused || !pool->last_login_failed || connected(pool) > 0)
		return;
	if (traces)
		printf("# %8ld pool %d refuses a client%s\n", (long) w.now, (int) (pool - w.pools), pool->is_excused ? "" : " without an excuse");
	*(pool->is_excused ? &totals.excused : &totals.refused) += 1;
	totals.long_refusals += w.host != CTL_NO_SERVER && w.conditions[w.host] == UP &&
		w.now - w.resumed_at > JANITOR_MS + CTL_LOGIN_RETRY_MS + w.login_ms;
	*client = (Client) {.due = w.now + draw(1, pool->think_ms)};
	launch(pool);
}

/* Begins or ends a transaction of a session.  Returns false if the session ends. */
static bool
continue_session(const Pool *pool, Connection *connection)
{
	bool		is_request = IS_REQUEST(connection->client);

	if (connection->idle_since == 0)
	{
		connection->idle_since = w.now;
		connection->due = w.now + (is_request ? draw(1, 150) : draw(1000, 1000 + pool->think_ms));
		return !is_request || w.now - connection->linked_at < REQUEST_MS - 200;
	}
	connection->idle_since = 0;
	connection->due = w.now + draw(1, 30);
	return !w.is_released || w.servers[connection->server].service != CTL_IS_LEAVING;
}

/* Ends a login or a transaction whose time has come.  In session mode the client keeps the connection. */
static void
advance(Pool *pool, Connection *connection)
{
	Condition	condition = connection->server != CTL_NO_SERVER ? w.conditions[connection->server] : DOWN;

	if (condition == DOWN)
		disconnect(pool, connection);
	if (condition != UP || connection->state == IDLE || w.now < connection->due)
		return;
	if (connection->state == LOGIN)
	{
		pool->last_login_failed = false;
		pool->welcome_ready = true;
		connection->state = IDLE;
		return;
	}
	totals.commits += connection->idle_since == 0;
	if (w.sessions && continue_session(pool, connection))
		return;
	pool->clients[connection->client] = (Client) {.due = w.now + draw(1, pool->think_ms)};
	connection->state = IDLE;
	if (connection->close_needed)
		disconnect(pool, connection);
}

static void
run_janitor(Pool *pool)
{
	for (Connection *connection = pool->connections; connection < pool->connections + CONNECTIONS;
		 connection++)
		if (connection->state == IDLE && (connection->close_needed || connected(pool) > w.pool_size))
			disconnect(pool, connection);
	if (!w.is_paused && connected(pool) < w.min_pool_size)
		launch(pool);
}

static void
run_pool(Pool *pool)
{
	for (Connection *connection = pool->connections; connection < pool->connections + CONNECTIONS;
		 connection++)
	{
		if (w.is_paused && (connection->state == IDLE || connection->state == LOGIN))
			disconnect(pool, connection);
		if (connection->state != FREE)
			advance(pool, connection);
	}
	for (int i = 0; i < CLIENTS; i++)
	{
		const Client *client = &pool->clients[i];

		if (client->waits ? count(pool, IDLE) > 0 : !client->is_linked && w.now >= client->due)
			find_server(pool, i);
		if (client->waits && !w.is_paused)
			launch(pool);
	}
	if (w.now % JANITOR_MS == 0)
		run_janitor(pool);
}

static void
tick(void)
{
	w.now++;
	for (int i = 0; i < POOLS; i++)
		run_pool(&w.pools[i]);
	for (int i = 0; i < SERVERS; i++)
	{
		if (w.conditions[i] == UP)
			w.servers[i].heard_at = w.servers[i].current_at = w.now;
		else if (w.now - w.servers[i].heard_at >= (w.conditions[i] == DOWN ? 2 : SILENT_MS))
			w.servers[i].service = CTL_SERVES_NOBODY;
	}
}

/* Runs a command of the console.  Each RELOAD marks all connections, as in PgBouncer 1.18 with TLS. */
static void
run_command(CtlRouteAction action, CtlPoolState *state)
{
	bool		marks = action == CTL_ROUTE_RELOAD || action == CTL_ROUTE_RECONNECT;

	memset(state, 0, sizeof(*state));
	for (Pool *pool = w.pools; pool < w.pools + POOLS; pool++)
	{
		pool->welcome_ready = pool->welcome_ready && !marks;
		for (Connection *connection = pool->connections; connection < pool->connections + CONNECTIONS;
			 connection++)
		{
			bool		is_cut = action == CTL_ROUTE_CUT && connection->state == ACTIVE &&
				w.route.cuts[connection->server];

			connection->close_needed = connection->close_needed || marks;
			totals.cut_early += is_cut && w.conditions[connection->server] == UP;
			if (is_cut || (marks && connection->state == LOGIN))
				disconnect(pool, connection);
			if (connection->state == ACTIVE &&
				ctl_is_short_session(&w.servers[connection->server], w.now - connection->linked_at,
									 connection->idle_since != 0 ? w.now - connection->idle_since : 0))
				state->has_short_session[connection->server] = true;
			state->logins += connection->state == LOGIN;
			if ((connection->state == LOGIN || connection->state == ACTIVE) &&
				connection->server != CTL_NO_SERVER)
				state->is_busy[connection->server] = true;
		}
	}
	if (action == CTL_ROUTE_PAUSE || action == CTL_ROUTE_RESUME)
		w.is_paused = action == CTL_ROUTE_PAUSE;
	if (action == CTL_ROUTE_RELOAD)
		w.host = w.route.server;
	if (marks || action == CTL_ROUTE_RESUME)
		w.resumed_at = w.now;
}

/* ----------------------------------------------------------------
 * The proxy
 * ----------------------------------------------------------------
 */

/* Does what steer.c does.  The route sees the servers as they were at the start. */
static void
steer(void)
{
	static const char *const names[] = {"idle", "poll", "inspect", "PAUSE", "RELOAD", "RECONNECT", "RESUME", "cut"};
	CtlServerState servers[CTL_PROXY_SLOTS];
	CtlRouteAction action = CTL_ROUTE_IDLE;
	CtlPoolState state;
	int			wanted = w.route.server;

	memcpy(servers, w.servers, sizeof(servers));
	ctl_choose_readers(servers, &wanted, 1, w.now);
	if (w.writes)
		wanted = ctl_choose_primary(servers);
	do
	{
		action = ctl_route_step(&w.route, servers, wanted, action == CTL_ROUTE_INSPECT ? &state : NULL,
								w.now);
		if (traces && action > CTL_ROUTE_INSPECT)
			printf("# %8ld %s, server %d\n", (long) w.now, names[action], w.route.server);
		if (action > CTL_ROUTE_POLL && draw(0, 1) == 1)
			tick();
		if (action <= CTL_ROUTE_INSPECT || action == CTL_ROUTE_RELOAD)
		{
			w.pool_size = w.route.stops_growth ? 1 : w.sessions ? CLIENTS : POOL_SIZE;
			w.min_pool_size = w.route.refills;
		}
		run_command(action, &state);
	} while (action > CTL_ROUTE_POLL);
	w.is_released = true;
	for (int i = 0; i < SERVERS; i++)
		if (servers[i].service == CTL_IS_LEAVING && ctl_route_uses(&w.route, i))
			w.is_released = false;
	w.steers_at = w.now + (action == CTL_ROUTE_POLL ? 2 : 50);
}

/* Lets time pass.  News of a server wakes the proxy. */
static void
pass(int ms)
{
	for (int64 end = w.now + ms; w.now < end;)
	{
		CtlService	before[SERVERS];

		for (int i = 0; i < SERVERS; i++)
			before[i] = w.servers[i].service;
		tick();
		for (int i = 0; i < SERVERS; i++)
			if (w.servers[i].service != before[i])
				w.steers_at = 0;
		if (w.now >= w.steers_at)
			steer();
	}
}

/* ----------------------------------------------------------------
 * The cluster
 * ----------------------------------------------------------------
 */

static void
announce(int server, CtlService service)
{
	if (traces)
		printf("# %8ld server %d has service %d\n", (long) w.now, server, (int) service);
	w.servers[server].service = service;
	w.servers[server].epoch = service == CTL_SERVES_WRITERS ? ++w.epoch : 0;
	w.is_released = false;
	w.steers_at = 0;
}

static int
transactions_on(int server)
{
	int			n = 0;

	for (const Pool *pool = w.pools; pool < w.pools + POOLS; pool++)
		for (const Connection *connection = pool->connections; connection < pool->connections + CONNECTIONS;
			 connection++)
			n += connection->state == ACTIVE && connection->server == server;
	return n;
}

/* Replaces a server that has failed or stopped, if it was the primary, and brings it back as a standby. */
static void
replace(int server, int after_ms)
{
	pass(after_ms);
	if (server == w.primary)
	{
		w.primary = (server + draw(1, SERVERS - 1)) % SERVERS;
		announce(w.primary, CTL_SERVES_WRITERS);
	}
	if (w.conditions[server] == FROZEN)
	{
		pass(w.writes ? 150 : 5100);
		totals.stuck += transactions_on(server);
		w.conditions[server] = DOWN;
	}
	pass(draw(5, 200));
	w.conditions[server] = UP;
	announce(server, CTL_SERVES_READERS);
}

/* Checks the sessions that are left to a server.  Only a recent one may have prolonged the wait. */
static void
check_handover(int server, int64 began)
{
	int64		latest = began + REQUEST_MS + 4 * w.login_ms;

	for (const Pool *pool = w.pools; pool < w.pools + POOLS; pool++)
		for (const Connection *connection = pool->connections; connection < pool->connections + CONNECTIONS;
			 connection++)
		{
			if (connection->state != ACTIVE || connection->server != server)
				continue;
			totals.cut_requests += IS_REQUEST(connection->client);
			latest = Max(latest, connection->linked_at + POOLER_TIMEOUT);
		}
	totals.long_pauses += w.now > latest + 10;
}

/* A switchover or a restart, which is sometimes abandoned. */
static void
stop_as_planned(int server)
{
	int64		began = w.now;
	int64		deadline = began + POOLER_TIMEOUT;

	announce(server, CTL_IS_LEAVING);
	while (!w.is_released && w.now < deadline)
		pass(1);
	totals.late_releases += !w.is_released;
	if (w.sessions)
		check_handover(server, began);
	else
		totals.aborted += transactions_on(server);
	if (draw(1, 5) == 1)
	{
		announce(server, server == w.primary ? CTL_SERVES_WRITERS : CTL_SERVES_READERS);
		return;
	}
	pass(draw(1, 10));
	w.conditions[server] = DOWN;
	replace(server, draw(10, 300));
}

static void
run_event(void)
{
	int			server = draw(0, 1) == 1 && w.host != CTL_NO_SERVER ? w.host : draw(0, SERVERS - 1);
	int			kind = draw(1, 8);

	if (kind <= 4)
		stop_as_planned(server);
	else if (kind <= 6)
	{
		*(kind == 5 ? &w.route.needs_reconnect : &w.route.needs_reload) = true;
		w.steers_at = 0;
	}
	else
	{
		w.conditions[server] = kind == 7 ? DOWN : FROZEN;
		replace(server, kind == 7 ? draw(50, 300) : draw(SILENT_MS, 3000));
	}
}

static void
run_seed(int seed)
{
	static const int think_ms[POOLS] = {3, 60, 2500};

	memset(&w, 0, sizeof(w));
	pg_prng_seed(&w.random, (uint64) seed);
	w.now = 1;
	w.writes = draw(0, 2) > 0;
	w.sessions = draw(1, 3) == 1;
	w.login_ms = draw(4, 60);
	w.host = CTL_NO_SERVER;
	for (int i = 0; i < POOLS; i++)
	{
		w.pools[i].think_ms = think_ms[i];
		for (int client = 0; client < CLIENTS; client++)
			w.pools[i].clients[client].due = draw(2, 100);
	}
	for (int i = 0; i < SERVERS; i++)
	{
		w.servers[i].is_member = true;
		w.servers[i].pooler_timeout = POOLER_TIMEOUT;
		announce(i, i == 0 ? CTL_SERVES_WRITERS : CTL_SERVES_READERS);
	}
	ctl_begin_route(&w.route, w.writes, w.sessions, w.servers, CTL_NO_SERVER, w.now);
	for (int i = 0; i < EVENTS; i++)
	{
		pass(draw(0, 1) == 1 ? draw(1, 100) : draw(500, 1500));
		run_event();
	}
	pass(3000);
	totals.stuck += w.is_paused || (w.writes ? w.host != w.primary : w.host == w.primary) || w.pool_size == 1;
}

static void
test_model(int first, int last)
{
	for (int seed = first; seed <= last; seed++)
	{
		Totals		before = totals;

		run_seed(seed);
		before.commits = totals.commits;
		before.excused = totals.excused;
		if (memcmp(&before, &totals, sizeof(totals)) != 0)
			printf("# seed %d fails\n", seed);
	}
	printf("# %d commits, %d clients refused within the documented limits\n", totals.commits, totals.excused);
	ok(totals.commits > 100 * (last - first + 1), "clients commit");
	is_u64(totals.refused, 0, "no change interrupts a login that could have been waited for");
	is_u64(totals.long_refusals, 0, "a pool stops refusing clients soon after a change, also an idle one");
	is_u64(totals.late_releases, 0, "a leaving server is released in time, also in session mode");
	is_u64(totals.aborted, 0, "a released server has no transaction");
	is_u64(totals.misrouted, 0, "a released server gets no new transaction");
	is_u64(totals.cut_early, 0, "no transaction on a working server is cut");
	is_u64(totals.cut_requests, 0, "short sessions finish before a planned stop");
	is_u64(totals.long_pauses, 0, "long-lived sessions do not delay a planned stop");
	is_u64(totals.stuck, 0, "transactions on a frozen server are cut, and the route ends on the right server");
}

/* ----------------------------------------------------------------
 * Single decisions
 * ----------------------------------------------------------------
 */

/* The model has no login that hangs on a working server. */
static void
test_hanging_login(void)
{
	CtlServerState servers[CTL_PROXY_SLOTS] = {{.is_member = true, .service = CTL_SERVES_WRITERS}};
	const CtlPoolState pools = {.logins = 1, .is_busy = {true}};
	CtlRoute	route;

	ctl_begin_route(&route, true, false, servers, 0, 1);
	route.needs_reload = true;
	is_u64(ctl_route_step(&route, servers, 0, &pools, 5000), CTL_ROUTE_POLL, "a reload waits for a login");
	ok(route.stops_growth, "no pool begins another one meanwhile");
	is_u64(ctl_route_step(&route, servers, 0, &pools, 5700), CTL_ROUTE_RELOAD, "the wait is bounded");
	ok(ctl_route_step(&route, servers, 0, NULL, 5701) == CTL_ROUTE_IDLE && route.refills,
	   "idle pools log in again after a change");
	ok(ctl_route_step(&route, servers, 0, NULL, 6700) == CTL_ROUTE_IDLE && !route.refills,
	   "later they may be empty");
}

/* The model excuses refusals during the first login after a fault.  These steps keep them rare. */
static void
test_failover(void)
{
	CtlServerState servers[CTL_PROXY_SLOTS] = {
		{.is_member = true, .service = CTL_SERVES_WRITERS, .epoch = 1},
		{.is_member = true, .service = CTL_SERVES_WRITERS, .epoch = 2}
	};
	const CtlPoolState pools = {.logins = 1, .is_busy = {true, true}};
	CtlRoute	route;

	is_u64(ctl_choose_primary(servers), 1, "the primary of the later epoch wins");
	ctl_begin_route(&route, true, false, servers, 0, 1);
	is_u64(ctl_route_step(&route, servers, 1, NULL, 5000), CTL_ROUTE_PAUSE, "a failover pauses at once");
	is_u64(ctl_route_step(&route, servers, 1, NULL, 5001), CTL_ROUTE_RELOAD, "a paused route reloads next");
	is_u64(ctl_route_step(&route, servers, 1, NULL, 5002), CTL_ROUTE_POLL,
		   "a reloaded route waits until pools may log in");
	is_u64(ctl_route_step(&route, servers, 1, NULL, 5050), CTL_ROUTE_RESUME,
		   "a reloaded route resumes when pools may log in");
	is_u64(ctl_route_step(&route, servers, 1, &pools, 5051), CTL_ROUTE_POLL, "the cut waits for the first login");
	is_u64(ctl_route_step(&route, servers, 1, &pools, 5150), CTL_ROUTE_CUT,
		   "the cut waits for the first login only briefly");
}

int
main(int argc, char **argv)
{
	int			seed = argc > 1 ? (int) strtol(argv[1], NULL, 10) : 0;

	traces = argc > 1;
	test_model(traces ? seed : 1, traces ? seed : SEEDS);
	test_hanging_login();
	test_failover();
	return tap_done();
}
