/*-------------------------------------------------------------------------
 *
 * sharing.c
 *	  Shares the server's connections among databases whose clients could need more than there are.
 *
 * PgBouncer limits each database, but not their sum, and refuses the clients of an empty pool whose login
 * fails.  So a database without connections is paused until there is room for it, and max_db_connections is
 * chosen so that the others fit together.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/sharing.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <limits.h>

#include "lib/qunique.h"

#include "internal.h"

#define CHECK_MS 500
#define SCARCE_CHECK_MS 100		/* the first client of a paused database waits
								 * for a check */
#define REPORT_AGE_MS 1000		/* of the server's free connections */
#define OVERDUE_MS 2000			/* idle connections have expired by then */

/* For lookups, and for closed connections whose processes have not exited yet. */
#define SPARE(connections) Max((connections) / 10, 2)

/* The sums of a database's pools. */
typedef struct Database
{
	const char *name;
	int			connections;	/* with the logins */
	int			idle_lookups;	/* among these */
	int			demand;			/* if all of its clients were active */
	int			waiting;		/* clients */
	double		longest_wait;	/* seconds */
	bool		is_quiet;		/* empty, with as many idle clients as before */
	bool		was_paused;
	bool		is_paused;
} Database;

typedef struct Databases
{
	Database   *at;
	int			n;
	int			established;	/* connections, without the logins */
} Databases;

static Databases sum_pools(const CtlProxy *proxy, const CtlPooler *pooler, const PGresult *pools);
static void mark_quiet(Databases all, Databases before);
static void mark_paused(CtlPooler *pooler, Databases all);
static int	update_budget(CtlPooler *pooler, int connections, int64 now);
static int	count_needed(Databases all, int limit, bool counts_idle_clients);
static int	find_limit(Databases all, int budget, bool counts_idle_clients);
static bool is_scarce(Databases all, int budget);
static void choose_paused(Databases all, int budget);
static void plan(CtlSharing *sharing, Databases all, int budget);
static void carry_out(CtlPooler *pooler, Databases all);
static int	compare_names(const void *a, const void *b);
static int	compare_waits(const void *a, const void *b);

void
ctl_share_among_databases(const CtlProxy *proxy, CtlPooler *pooler, int64 now)
{
	CtlSharing *sharing = &pooler->sharing;
	bool		was_scarce = sharing->database_limit > 0;
	PGresult   *pools;
	Databases	all;
	int			budget;

	if (now < sharing->check_at)
		return;
	sharing->check_at = now + CHECK_MS;
	if (pooler->route.is_paused || pooler->route.server == CTL_NO_SERVER)
		return;
	pools = ctl_query_pooler(pooler, "SHOW POOLS");
	all = sum_pools(proxy, pooler, pools);
	budget = update_budget(pooler, all.established, now);
	if (was_scarce)
		mark_paused(pooler, all);
	sharing->database_limit = 0;
	sharing->has_paused = sharing->has_queue = false;
	if (is_scarce(all, budget))
	{
		mark_quiet(all, sum_pools(proxy, pooler, sharing->pools));
		plan(sharing, all, budget);
		sharing->check_at = ctl_now_ms() + SCARCE_CHECK_MS;
	}
	if (!sharing->has_queue)
		sharing->no_queue_at = now;
	sharing->is_overdue = now - sharing->no_queue_at >= OVERDUE_MS;
	carry_out(pooler, all);
	pg_free(all.at);
	PQclear(sharing->pools);
	sharing->pools = pools;
}

/* Returns the databases in SHOW POOLS, sorted by name.  The names belong to the result. */
static Databases
sum_pools(const CtlProxy *proxy, const CtlPooler *pooler, const PGresult *pools)
{
	Databases	all = {pg_malloc0(sizeof(Database) * PQntuples(pools)), 0, 0};
	int			tunables[CTL_N_TUNABLES];

	ctl_default_tunables(proxy, pooler->config.port, tunables);
	for (int row = 0; row < PQntuples(pools); row++)
		all.at[row].name = ctl_field(pools, row, "database");
	qsort(all.at, PQntuples(pools), sizeof(Database), compare_names);
	all.n = (int) qunique(all.at, PQntuples(pools), sizeof(Database), compare_names);
	for (int row = 0; row < PQntuples(pools); row++)
	{
		Database	key = {.name = ctl_field(pools, row, "database")};
		Database   *sum = bsearch(&key, all.at, all.n, sizeof(key), compare_names);
		CtlPoolCounts pool = ctl_count_pool(pools, row);

		if (sum == NULL || strcmp(key.name, "pgbouncer") == 0)
			continue;
		all.established += pool.active + pool.idle;
		sum->connections += pool.connections;
		if (strcmp(ctl_field(pools, row, "user"), proxy->user) == 0)
			sum->idle_lookups += pool.idle;
		sum->demand += Min(pool.clients, tunables[CTL_POOL_SIZE]);
		sum->waiting += pool.waiting;

		/* the wait of a login is not measured, so it counts as the longest */
		if (pool.waiting > 0 && pool.longest_wait == 0)
			pool.longest_wait = proxy->wait_seconds;
		sum->longest_wait = Max(sum->longest_wait, pool.longest_wait);
	}
	return all;
}

/* Compares the databases with those of the last check, and frees the latter. */
static void
mark_quiet(Databases all, Databases before)
{
	for (Database *database = all.at; database < all.at + all.n; database++)
	{
		const Database *old = bsearch(database, before.at, before.n, sizeof(Database), compare_names);

		database->is_quiet = old != NULL && old->demand == database->demand &&
			old->connections + old->waiting + database->connections + database->waiting == 0;
	}
	pg_free(before.at);
}

/* Asks PgBouncer which databases are paused. */
static void
mark_paused(CtlPooler *pooler, Databases all)
{
	PGresult   *rows = ctl_query_pooler(pooler, "SHOW DATABASES");

	for (int row = 0; row < PQntuples(rows); row++)
	{
		Database	key = {.name = ctl_field(rows, row, "name")};
		Database   *database = bsearch(&key, all.at, all.n, sizeof(key), compare_names);

		if (database != NULL)
			database->was_paused = ctl_count_field(rows, row, "paused") != 0;
	}
	PQclear(rows);
}

/*
 * Returns how many connections this PgBouncer may have.  The server's report may be older than some of the
 * present ones, and may lack logins.  So the lowest recent number of established connections counts.
 */
static int
update_budget(CtlPooler *pooler, int connections, int64 now)
{
	CtlSharing *sharing = &pooler->sharing;
	const CtlServerState *server = &ctl_servers[pooler->route.server];
	int			usable;

	if (now - sharing->period_began >= REPORT_AGE_MS)
	{
		sharing->period_began = now;
		sharing->fewest_before = sharing->fewest;
		sharing->fewest = connections;
	}
	sharing->fewest = Min(sharing->fewest, connections);
	usable = Min(sharing->fewest, sharing->fewest_before) + server->free_connections;
	return Max(usable - (pooler->route.sessions ? server->session_reserve : SPARE(usable)), Min(usable, 1));
}

/*
 * Returns how many connections there can be with this limit for each database.  Without counts_idle_clients,
 * only databases with waiting clients are expected to need more than one.
 */
static int
count_needed(Databases all, int limit, bool counts_idle_clients)
{
	int			sum = 0;

	for (const Database *database = all.at; database < all.at + all.n; database++)
	{
		int			most = database->is_paused ? 0 :
			counts_idle_clients || database->waiting > 0 ? limit : 1;

		sum += Max(database->connections, Min(database->demand + database->idle_lookups, most));
	}
	return sum;
}

/* Returns the highest limit with which count_needed() is within the budget, and at least 1. */
static int
find_limit(Databases all, int budget, bool counts_idle_clients)
{
	int			limit = 1;

	while (limit < budget && count_needed(all, limit + 1, counts_idle_clients) <= budget)
		limit++;
	return limit;
}

/* Returns whether several databases compete for too few connections. */
static bool
is_scarce(Databases all, int budget)
{
	int			used = 0;

	for (int i = 0; i < all.n; i++)
		used += all.at[i].demand > 0 || all.at[i].connections > all.at[i].idle_lookups;
	return used > 1 && count_needed(all, INT_MAX, true) > budget;
}

/*
 * Marks the empty databases as paused, unless a connection can be kept free for each.  PAUSE fails a login
 * that has just begun, so it spares a database whose clients are coming or have just been served.
 */
static void
choose_paused(Databases all, int budget)
{
	int			needed = count_needed(all, 1, true);
	bool		all_fit = needed <= budget && needed - count_needed(all, 0, true) <= budget / 2;

	for (Database *database = all.at; database < all.at + all.n && !all_fit; database++)
		database->is_paused = database->demand > 0 && database->connections == 0 &&
			(database->was_paused || database->is_quiet) && ctl_is_one_line(database->name);
}

/* Decides which databases are paused, and the limit for the others.  The longest wait ends first. */
static void
plan(CtlSharing *sharing, Databases all, int budget)
{
	int			room;
	int			busy = 0;
	int			largest_queued = 0;
	int			borrowing;

	qsort(all.at, all.n, sizeof(Database), compare_waits);
	choose_paused(all, budget);
	room = budget - count_needed(all, 1, true);
	for (Database *database = all.at; database < all.at + all.n; database++)
	{
		if (database->is_paused && database->waiting > 0 && room-- > 0)
			database->is_paused = false;
		sharing->has_paused |= database->is_paused;
		sharing->has_queue |= database->is_paused && database->waiting > 0;
		busy += database->waiting > 0 || database->connections > 0;
		if (database->waiting > 0)
			largest_queued = Max(largest_queued, database->connections);
	}

	/* a busy database may grow into the shares of idle clients, step by step */
	sharing->database_limit = find_limit(all, budget, true);
	borrowing = find_limit(all, budget, false);
	sharing->database_limit = Max(sharing->database_limit, Min(borrowing, 2 * largest_queued));
	if (sharing->has_queue)
		sharing->database_limit = Min(sharing->database_limit, Max(budget / Max(busy, 1), 1));
}

/* Pauses and resumes databases.  A lower limit must be in force first; steer.c sets a higher one. */
static void
carry_out(CtlPooler *pooler, Databases all)
{
	int			limit = pooler->sharing.database_limit;

	if (limit > 0 && limit < pooler->config.tunables[CTL_MAX_DB_CONNECTIONS])
		ctl_set_tunable(pooler, CTL_MAX_DB_CONNECTIONS, limit);
	for (const Database *database = all.at; database < all.at + all.n; database++)
	{
		if (database->is_paused && !database->was_paused)
			ctl_pause_database(pooler, database->name);
		else if (database->was_paused && !database->is_paused)
			ctl_command_database(pooler, "RESUME", database->name);
	}
}

static int
compare_names(const void *a, const void *b)
{
	return strcmp(((const Database *) a)->name, ((const Database *) b)->name);
}

static int
compare_waits(const void *a, const void *b)
{
	double		one = ((const Database *) a)->longest_wait;
	double		other = ((const Database *) b)->longest_wait;

	return (one < other) - (one > other);
}
