/*-------------------------------------------------------------------------
 *
 * inspect.c
 *	  Reads from a PgBouncer's console what routing.c needs to know of its connections.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/inspect.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/time.h>
#include <time.h>

#include "internal.h"

static void find_short_sessions(const PGresult *clients, const PGresult *servers, CtlPoolState *pools);
static int64 local_time_ms(void);
static int64 time_since(const char *timestamp, int64 now);

void
ctl_inspect_pools(CtlPooler *pooler, CtlPoolState *pools)
{
	/*
	 * clients first, so that a statement that ends in between counts as
	 * recent
	 */
	PGresult   *clients = pooler->route.sessions ? ctl_query_pooler(pooler, "SHOW CLIENTS") : NULL;
	PGresult   *servers = ctl_query_pooler(pooler, "SHOW SERVERS");

	memset(pools, 0, sizeof(*pools));
	for (int row = 0; row < PQntuples(servers); row++)
	{
		bool		is_login = strcmp(ctl_field(servers, row, "state"), "new") == 0;
		int			server = ctl_server_in_row(servers, row);

		pools->logins += is_login;
		if (server != CTL_NO_SERVER && (is_login || strcmp(ctl_field(servers, row, "state"), "active") == 0))
			pools->is_busy[server] = true;
	}
	if (clients != NULL)
		find_short_sessions(clients, servers, pools);
	PQclear(clients);
	PQclear(servers);
}

int
ctl_server_in_row(const PGresult *result, int row)
{
	const char *address = ctl_field(result, row, "addr");
	int			port = ctl_count_field(result, row, "port");

	for (int i = 0; i < CTL_PROXY_SLOTS; i++)
		if (ctl_servers[i].is_member && ctl_watches[i].port == port &&
			strcmp(ctl_watches[i].address, address) == 0)
			return i;
	return CTL_NO_SERVER;
}

/* Marks the leaving servers that have a short session. */
static void
find_short_sessions(const PGresult *clients, const PGresult *servers, CtlPoolState *pools)
{
	int			pointers = PQfnumber(clients, "ptr");
	int64		now = local_time_ms();

	for (int row = 0; row < PQntuples(servers) && pointers >= 0; row++)
	{
		int			server = ctl_server_in_row(servers, row);
		const char *link = ctl_field(servers, row, "link");
		int			client = 0;
		int64		idle = 0;

		if (server == CTL_NO_SERVER || ctl_servers[server].service != CTL_IS_LEAVING || link[0] == '\0' ||
			pools->has_short_session[server])
			continue;
		while (client < PQntuples(clients) && strcmp(PQgetvalue(clients, client, pointers), link) != 0)
			client++;

		/* a client whose password is being looked up is not listed */
		if (client == PQntuples(clients))
		{
			pools->has_short_session[server] = true;
			continue;
		}

		/* the wait is the duration of the current statement */
		if (ctl_count_field(clients, client, "wait") == 0 && ctl_count_field(clients, client, "wait_us") == 0)
			idle = Min(time_since(ctl_field(servers, row, "request_time"), now),
					   time_since(ctl_field(clients, client, "request_time"), now));
		pools->has_short_session[server] =
			ctl_is_short_session(&ctl_servers[server], time_since(ctl_field(clients, client, "connect_time"), now), idle);
	}
}

/* Returns the milliseconds since 1970 in local time, which PgBouncer shows. */
static int64
local_time_ms(void)
{
	struct timeval now;
	struct tm	local = {0};

	(void) gettimeofday(&now, NULL);
	(void) localtime_r(&now.tv_sec, &local);
	return (int64) timegm(&local) * 1000 + now.tv_usec / 1000;
}

/*
 * Returns the fewest milliseconds that can have passed since a timestamp in whole seconds.  One from before
 * the clock was set back counts as long ago.
 */
static int64
time_since(const char *timestamp, int64 now)
{
	struct tm	local = {0};
	int64		passed = strptime(timestamp, "%Y-%m-%d %H:%M:%S", &local) != NULL ?
		now - (int64) timegm(&local) * 1000 : -1;

	return passed >= 0 ? Max(passed - 999, 0) : PG_INT64_MAX;
}
