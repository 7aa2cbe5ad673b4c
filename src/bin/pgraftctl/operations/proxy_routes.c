/*-------------------------------------------------------------------------
 *
 * proxy_routes.c
 *	  Leads the ports of a proxy to the members that serve them.
 *
 * There are three tools:
 *
 *	hold		HAProxy has no server, so PgBouncer's next login waits, and its clients with it
 *	retire		PgBouncer closes each pooled connection as soon as its transaction has ended (RECONNECT)
 *	cut			HAProxy closes the connections to one server
 *
 * A port without a server is held.  Each change retires the pooled connections.  A server that is
 * leaving is released when its last transaction has ended.  A server that was replaced is cut.
 *
 * Retiring also ends a login that is under way.  PgBouncer takes that for a failure, and refuses new
 * work until a login succeeds.  So it is done between logins wherever that can be, and not at all
 * after a crash: the connections end anyway, and clients are logging in again at that very moment.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/operations/proxy_routes.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/watch.h"
#include "operations/proxy_programs.h"
#include "operations/proxy_routes.h"

#define SOON_MS 2
#define CALM_MS 1000
#define LOOKUP_MS 150			/* between looks at a lookup that waits */
#define LOGINS_MS 700			/* the longest wait for a moment without
								 * logins */
#define FIRST_LOGIN_MS 40
#define LAG_UNKNOWN_MS 10000	/* a standby keeps its readers, as during a
								 * failover */
#define LOST_MS 5000			/* then the readers of a silent server are cut */
#define LOGIN_SECONDS "5"

typedef struct Slot
{
	bool		is_used;		/* for new connections */
	bool		may_have_sessions;
	bool		may_have_work;	/* transactions from before it was given up */
	char		address[CTL_ADDRESS_SIZE];
	int			port;
} Slot;

typedef struct Route
{
	CtlPort		port;
	bool		is_told;		/* the programs know what follows */
	bool		is_open;
	int64		opened_at;
	bool		limits_logins;
	bool		wants_to_retire;
	int64		retired_at;
	int64		waits_since;	/* for a moment without logins; 0 = it does
								 * not */
	PGresult   *pools;			/* at the last look, or NULL */
	Slot		slots[CTL_PROXY_SLOTS];
} Route;

/* PgBouncer's connections to servers */
typedef struct Pool
{
	int			logins;
	int			current;		/* logged in, and not retired */
	int			busy;
	int			retiring;		/* those of the busy ones that were retired */
} Pool;

static void choose_servers(CtlPort port, bool *wanted, int64 now);
static bool steer(Route *route, int64 now);
static bool has_moved(const Route *route, int i);
static bool drain(Route *route, const bool *wanted, int64 now);
static bool seek_calm(Route *route, int64 now);
static void end_calm(Route *route);
static void set_pool_size(const Route *route, int size);
static void change(Route *route, const bool *wanted, int64 now);
static void cut_others(Route *route, int64 now);
static bool hangs_at_old_primary(const Route *route);
static void let_login_pass(Route *route);
static bool await_work(Route *route);
static bool is_draining(const Route *route);
static bool retire(Route *route, bool spares_logins);
static void limit_logins(Route *route, bool limits);
static bool turn_away_stranded(Route *route);
static bool waits_alone(const PGresult *pools, const char *database);
static void turn_away(const Route *route, const char *database);
static Pool look_at_pool(const Route *route);
static const char *field(const PGresult *result, int row, const char *name);
static void command(const Route *route, const char *text);

static const CtlProxy *proxy;
static Route routes[CTL_N_PORTS] = {{.port = CTL_WRITE_PORT}, {.port = CTL_READ_PORT}};

void
ctl_forget_routes(void)
{
	for (int port = 0; port < CTL_N_PORTS; port++)
		routes[port].is_told = false;
}

int
ctl_steer(const CtlProxy *own_proxy)
{
	static int64 tends_at = 0;
	int64		now = ctl_now_ms();
	bool		is_busy = false;

	proxy = own_proxy;
	for (int port = 0; port < CTL_N_PORTS; port++)
		is_busy = steer(&routes[port], now) || is_busy;
	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
	{
		CtlWatch   *watch = &ctl_watches[i];

		watch->has_reloaded = false;
		watch->is_released = watch->service == CTL_IS_LEAVING;
		for (int port = 0; port < CTL_N_PORTS; port++)
			if (routes[port].slots[i].is_used || routes[port].slots[i].may_have_work)
				watch->is_released = false;
	}
	if (is_busy || now < tends_at)
		return is_busy ? SOON_MS : (int) (tends_at - now);
	tends_at = now + CALM_MS;
	for (Route *route = routes; route < routes + CTL_N_PORTS; route++)
	{
		if (!route->is_open || now - route->opened_at < CALM_MS)
			continue;
		if (!route->limits_logins)
			limit_logins(route, true);
		if (turn_away_stranded(route))
			tends_at = ctl_now_ms() + LOOKUP_MS;
	}
	return (int) Max(tends_at - ctl_now_ms(), SOON_MS);
}

/* Readers use the primary if no standby is fit. */
static void
choose_servers(CtlPort port, bool *wanted, int64 now)
{
	int			primary = ctl_watched_primary();
	bool		has_standby = false;

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
	{
		const CtlWatch *watch = &ctl_watches[i];

		wanted[i] = port == CTL_READ_PORT && watch->is_member && watch->service == CTL_SERVES_READERS &&
			watch->current_at != 0 && now - watch->current_at < LAG_UNKNOWN_MS;
		has_standby = has_standby || wanted[i];
	}
	if (!has_standby && primary >= 0)
		wanted[primary] = true;
}

/* Returns true if it waits for PgBouncer. */
static bool
steer(Route *route, int64 now)
{
	bool		wanted[CTL_PROXY_SLOTS];
	bool		changes = !route->is_told;
	bool		is_planned = false;
	bool		was_open = route->is_open;
	bool		had_live_server = false;

	choose_servers(route->port, wanted, now);
	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
	{
		const Slot *slot = &route->slots[i];

		changes = changes || wanted[i] != slot->is_used || (wanted[i] && has_moved(route, i));
		is_planned = is_planned || (slot->is_used && ctl_watches[i].service == CTL_IS_LEAVING);
		had_live_server = had_live_server || (slot->is_used && ctl_watch_is_connected(i));

		/* PostgreSQL applies a changed pg_hba.conf only to new connections */
		if (ctl_watches[i].has_reloaded && slot->may_have_sessions)
			route->wants_to_retire = true;
	}
	if (is_planned && !drain(route, wanted, now))
		return true;
	if (changes && !is_planned)
	{
		bool		hangs = hangs_at_old_primary(route);

		change(route, wanted, now);
		if (hangs)
			let_login_pass(route);
		if (had_live_server && !route->is_open)
			(void) retire(route, true);
		else if (was_open && route->is_open && route->port == CTL_READ_PORT)
			route->wants_to_retire = true;
	}
	cut_others(route, now);
	if (route->wants_to_retire && route->is_open && !retire(route, seek_calm(route, now)))
		return true;
	end_calm(route);
	return await_work(route);
}

static bool
has_moved(const Route *route, int i)
{
	return route->slots[i].port != ctl_watches[i].port ||
		strcmp(route->slots[i].address, ctl_watches[i].address) != 0;
}

/*
 * Leads the port away from a server that is leaving.  Returns false if a login has to finish first.
 * An empty pool can begin one while HAProxy is told.  HAProxy may hold it, so the change is undone.
 */
static bool
drain(Route *route, const bool *wanted, int64 now)
{
	bool		spares_logins = seek_calm(route, now);
	bool		before[CTL_PROXY_SLOTS];

	if (spares_logins && look_at_pool(route).logins > 0)
		return false;
	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		before[i] = route->slots[i].is_used && (wanted[i] || ctl_watches[i].service == CTL_IS_LEAVING);
	change(route, wanted, now);
	if (retire(route, spares_logins))
		return true;
	change(route, before, now);

	/* the login could not go on meanwhile */
	route->waits_since += ctl_now_ms() - now;
	return false;
}

/*
 * Until end_calm(), no pool that has a current connection begins a login.  Returns false when
 * logins have been waited for long enough.
 */
static bool
seek_calm(Route *route, int64 now)
{
	if (route->waits_since == 0)
	{
		route->waits_since = now;
		set_pool_size(route, 1);
	}
	return now - route->waits_since < LOGINS_MS;
}

static void
end_calm(Route *route)
{
	if (route->waits_since != 0)
		set_pool_size(route, proxy->pool_size);
	route->waits_since = 0;
}

static void
set_pool_size(const Route *route, int size)
{
	char		text[64];

	snprintf(text, sizeof(text), "SET default_pool_size = %d", size);
	command(route, text);
}

/* The new servers come first, so that the port is never without one by accident. */
static void
change(Route *route, const bool *wanted, int64 now)
{
	const char *name = ctl_port_names[route->port];
	PQExpBuffer commands = createPQExpBuffer();
	PQExpBuffer servers = createPQExpBuffer();
	bool		opens;

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
	{
		Slot	   *slot = &route->slots[i];

		if (!wanted[i])
			continue;
		if (has_moved(route, i))
			appendPQExpBuffer(commands, "shutdown sessions server %s/m%d;", name, i + 1);
		strlcpy(slot->address, ctl_watches[i].address, sizeof(slot->address));
		slot->port = ctl_watches[i].port;
		slot->is_used = slot->may_have_sessions = true;
		appendPQExpBuffer(commands, "set server %s/m%d addr %s port %d;enable server %s/m%d;",
						  name, i + 1, slot->address, slot->port, name, i + 1);
		appendPQExpBuffer(servers, "%s%s:%d", servers->len > 0 ? ", " : "", ctl_watches[i].host, slot->port);
	}
	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
	{
		if (!route->slots[i].is_used || wanted[i])
			continue;
		appendPQExpBuffer(commands, "disable server %s/m%d;", name, i + 1);
		route->slots[i].is_used = false;
		route->slots[i].may_have_work = true;
	}
	if (commands->len > 0)
	{
		commands->data[--commands->len] = '\0';
		ctl_tell_haproxy(commands->data);
	}
	opens = servers->len > 0;
	if (!opens || !route->is_told)
		limit_logins(route, false);
	if (opens && !route->is_open)
	{
		route->opened_at = now;
		PQclear(route->pools);
		route->pools = NULL;
	}
	route->is_open = opens;
	route->is_told = true;
	pg_log_info("%s: %s", name, opens ? servers->data : "none, so clients wait");
	destroyPQExpBuffer(commands);
	destroyPQExpBuffer(servers);
}

/* A primary that is only silent may return, so it is cut when there is another one. */
static void
cut_others(Route *route, int64 now)
{
	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
	{
		Slot	   *slot = &route->slots[i];
		char		text[64];

		if (slot->is_used || !slot->may_have_sessions ||
			!(route->port == CTL_WRITE_PORT ? route->is_open : now - ctl_watches[i].heard_at >= LOST_MS))
			continue;
		snprintf(text, sizeof(text), "shutdown sessions server %s/m%d", ctl_port_names[route->port], i + 1);
		ctl_tell_haproxy(text);
		slot->may_have_sessions = slot->may_have_work = false;
	}
}

/* Returns whether the port gets another primary while transactions and a login are under way. */
static bool
hangs_at_old_primary(const Route *route)
{
	int			primary = ctl_watched_primary();
	Pool		pool;

	if (route->port != CTL_WRITE_PORT || primary < 0 || route->slots[primary].may_have_sessions)
		return false;
	pool = look_at_pool(route);
	return pool.logins > 0 && pool.busy > 0;
}

/*
 * A login may hang at the lost server, and has to fail.  PgBouncer refuses nobody for that while
 * the pool has other connections.  So the hanging transactions stay until the next login is through.
 */
static void
let_login_pass(Route *route)
{
	int64		end = ctl_now_ms() + FIRST_LOGIN_MS;

	(void) retire(route, false);
	while (look_at_pool(route).logins > 0 && ctl_now_ms() < end)
		ctl_pause(SOON_MS);
}

/* Returns true while a server that is leaving waits for transactions of this port. */
static bool
await_work(Route *route)
{
	if (!is_draining(route))
		return false;
	if (look_at_pool(route).retiring > 0)
		return true;
	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		route->slots[i].may_have_work = false;
	return false;
}

static bool
is_draining(const Route *route)
{
	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		if (route->slots[i].may_have_work && ctl_watches[i].service == CTL_IS_LEAVING)
			return true;
	return false;
}

/*
 * Returns false if it spares a login.  In session mode a connection stays until its client leaves,
 * unless the port is draining.
 *
 * Pools that were just retired can begin a login at any moment, so they are left until later.  Even
 * empty ones need it after a reload, or PgBouncer would admit their next client without asking the server.
 */
static bool
retire(Route *route, bool spares_logins)
{
	Pool		pool;

	command(route, is_draining(route) ? "SET server_fast_close = 1" : "SET server_fast_close = 0");
	pool = look_at_pool(route);
	if (spares_logins && pool.logins > 0)
		return false;
	if (pool.logins + pool.current > 0 || ctl_now_ms() - route->retired_at >= CALM_MS)
	{
		command(route, "RECONNECT");
		route->retired_at = ctl_now_ms();
		route->wants_to_retire = false;
	}
	return true;
}

/*
 * A login that is held must not time out, and 0 would mean "at once".  Other logins must time out:
 * PgBouncer 1.18 does not notice when a connection ends during the TLS handshake, and begins no
 * second login meanwhile.
 */
static void
limit_logins(Route *route, bool limits)
{
	command(route, limits ? "SET server_connect_timeout = " LOGIN_SECONDS :
			"SET server_connect_timeout = 2000000");
	route->limits_logins = limits;
}

/*
 * If the password lookup cannot log in, as to a database that does not exist, PgBouncer would keep
 * the client waiting and try twenty times a second.  Returns true if a lookup waits.
 *
 * A lookup that waits while no login is under way means that the last one has failed, or that the
 * first one is about to begin.  So it must have waited at the last look, too.
 */
static bool
turn_away_stranded(Route *route)
{
	PGresult   *pools = ctl_ask_pgbouncer(route->port, "SHOW POOLS");
	bool		waits = false;

	for (int row = 0; row < PQntuples(pools); row++)
	{
		const char *database = field(pools, row, "database");

		if (strcmp(field(pools, row, "user"), proxy->user) != 0 || !ctl_is_one_line(database) ||
			ctl_number_of(field(pools, row, "cl_waiting")) == 0 || !waits_alone(pools, database))
			continue;
		waits = true;
		if (ctl_number_of(field(pools, row, "sv_login")) == 0 && waits_alone(route->pools, database))
			turn_away(route, database);
	}
	PQclear(route->pools);
	route->pools = pools;
	return waits;
}

/*
 * Returns whether lookups wait without a connection.  KILL ends all clients of the database, so
 * there must be no others.
 */
static bool
waits_alone(const PGresult *pools, const char *database)
{
	static const char *const connections[] = {"sv_active", "sv_idle", "sv_used", "sv_tested"};
	bool		waits = false;

	for (int row = 0; row < PQntuples(pools); row++)
	{
		if (strcmp(field(pools, row, "database"), database) != 0)
			continue;
		if (ctl_number_of(field(pools, row, "cl_active")) > 0)
			return false;
		if (ctl_number_of(field(pools, row, "cl_waiting")) == 0)
			continue;
		if (strcmp(field(pools, row, "user"), proxy->user) != 0)
			return false;
		for (size_t i = 0; i < lengthof(connections); i++)
			if (ctl_number_of(field(pools, row, connections[i])) > 0)
				return false;
		waits = true;
	}
	return waits;
}

static void
turn_away(const Route *route, const char *database)
{
	PQExpBuffer text = createPQExpBuffer();

	pg_log_warning("clients of database \"%s\" are turned away, because role \"%s\" cannot log in to it",
				   database, proxy->user);
	pg_log_warning_hint("If the database exists, that role needs CONNECT and a line in \"pg_hba.conf\".");
	for (int resumes = 0; resumes <= 1; resumes++)
	{
		printfPQExpBuffer(text, "%s \"", resumes ? "RESUME" : "KILL");
		for (const char *c = database; *c != '\0'; c++)
			appendPQExpBuffer(text, *c == '"' ? "%c\"" : "%c", *c);
		appendPQExpBufferChar(text, '"');
		command(route, text->data);
	}
	destroyPQExpBuffer(text);
}

static Pool
look_at_pool(const Route *route)
{
	PGresult   *servers = ctl_ask_pgbouncer(route->port, "SHOW SERVERS");
	Pool		pool = {0};

	for (int row = 0; row < PQntuples(servers); row++)
	{
		bool		is_login = strcmp(field(servers, row, "state"), "new") == 0;
		bool		is_busy = strcmp(field(servers, row, "state"), "active") == 0;
		bool		is_retired = ctl_number_of(field(servers, row, "close_needed")) != 0;

		pool.logins += is_login;
		pool.current += !is_login && !is_retired;
		pool.busy += is_busy;
		pool.retiring += is_busy && is_retired;
	}
	PQclear(servers);
	return pool;
}

/* The columns differ between versions of PgBouncer. */
static const char *
field(const PGresult *result, int row, const char *name)
{
	int			column = PQfnumber(result, name);

	return column >= 0 ? PQgetvalue(result, row, column) : "";
}

static void
command(const Route *route, const char *text)
{
	PGresult   *result = ctl_ask_pgbouncer(route->port, text);

	if (result != NULL && PQresultStatus(result) == PGRES_FATAL_ERROR)
		pg_log_warning("PgBouncer refuses \"%s\": %s", text, PQresultErrorMessage(result));
	PQclear(result);
}
