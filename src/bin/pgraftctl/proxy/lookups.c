/*-------------------------------------------------------------------------
 *
 * lookups.c
 *	  Deals with password lookups that cannot log in, as to a database that does not exist.
 *
 * PgBouncer 1.18 keeps such a client waiting, and tries twenty times a second.  Each version remembers the
 * failure, and refuses the next client even if the database exists by then.  KILL ends both, but it also
 * disconnects all other clients of the database.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/lookups.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "internal.h"

static bool lookups_are_queued(const CtlPooler *pooler, const PGresult *pools, const char *user);
static bool has_only_lookups(const PGresult *pools, const char *database, const char *user);
static bool lookup_waits(const PGresult *pools, const char *database, const char *user);
static bool has_retried(const PGresult *before, const PGresult *after, const char *database);
static const char *find_socket(const PGresult *sockets, const char *database, const char *state,
							   const char *column);
static void kill_database(CtlPooler *pooler, const char *database);

/*
 * A lookup that waits while no login is under way means that the last one has failed, or that the
 * first one is about to begin.  So it must have waited at the last check, too.  If a server is slow to
 * refuse, there is no pause between two logins, and only the sockets show that one has failed.
 */
bool
ctl_reject_stranded_clients(const CtlProxy *proxy, CtlPooler *pooler, PGresult *pools)
{
	PGresult   *sockets = NULL;
	bool		waits = false;

	/* a current PgBouncer disconnects such clients itself */
	if (proxy->version >= CTL_PGBOUNCER_CURRENT || !ctl_route_is_settled(&pooler->route, ctl_now_ms()) ||
		pooler->sharing.has_queue || lookups_are_queued(pooler, pools, proxy->user))
	{
		PQclear(pools);
		pools = NULL;
	}
	for (int row = 0; row < PQntuples(pools); row++)
	{
		const char *database = ctl_field(pools, row, "database");

		if (strcmp(ctl_field(pools, row, "user"), proxy->user) != 0 || ctl_count_field(pools, row, "cl_waiting") == 0 ||
			!lookup_waits(pools, database, proxy->user))
			continue;
		waits = true;
		if (!lookup_waits(pooler->pools, database, proxy->user))
			continue;
		if (ctl_count_field(pools, row, "sv_login") > 0)
		{
			if (sockets == NULL)
				sockets = ctl_query_pooler(pooler, "SHOW SOCKETS");
			if (!has_retried(pooler->sockets, sockets, database))
				continue;
		}
		pg_log_warning("clients of database \"%s\" are rejected, because role \"%s\" cannot log in to it",
					   database, proxy->user);
		pg_log_warning_hint("If the database exists, that role needs CONNECT and a line in \"pg_hba.conf\".");
		kill_database(pooler, database);
	}
	PQclear(pooler->pools);
	PQclear(pooler->sockets);
	pooler->pools = pools;
	pooler->sockets = sockets;
	return waits;
}

void
ctl_forget_unused_database(CtlPooler *pooler, const PGresult *pools, const char *database)
{
	if (!pooler->route.is_paused && has_only_lookups(pools, database, ""))
		kill_database(pooler, database);
}

/*
 * Returns whether lookups are at their limit, or databases evict each other's.  A lookup then
 * waits although none has failed.
 */
static bool
lookups_are_queued(const CtlPooler *pooler, const PGresult *pools, const char *user)
{
	int			connections = 0;
	int			competing = 0;

	for (int row = 0; row < PQntuples(pools); row++)
	{
		CtlPoolCounts pool = ctl_count_pool(pools, row);

		if (strcmp(ctl_field(pools, row, "user"), user) != 0)
			continue;
		connections += pool.connections;
		competing += pool.clients > 0;
	}
	return pooler->config.max_lookups > 0 &&
		(connections >= pooler->config.max_lookups || competing > pooler->config.max_lookups);
}

/*
 * Returns whether KILL would harm nobody but clients that wait for a lookup by this user, which has no
 * connection.
 */
static bool
has_only_lookups(const PGresult *pools, const char *database, const char *user)
{
	static const char *const connections[] = {"sv_active", "sv_idle", "sv_used", "sv_tested"};

	for (int row = 0; row < PQntuples(pools); row++)
	{
		bool		is_lookup = strcmp(ctl_field(pools, row, "user"), user) == 0;

		if (strcmp(ctl_field(pools, row, "database"), database) != 0)
			continue;
		if (ctl_count_field(pools, row, "cl_active") > 0 || (!is_lookup && ctl_count_field(pools, row, "cl_waiting") > 0))
			return false;
		for (size_t i = 0; i < lengthof(connections); i++)
			if ((is_lookup || user[0] == '\0') && ctl_count_field(pools, row, connections[i]) > 0)
				return false;
	}
	return ctl_is_one_line(database);
}

/* Returns whether a lookup waits, and KILL would harm nobody else. */
static bool
lookup_waits(const PGresult *pools, const char *database, const char *user)
{
	for (int row = 0; row < PQntuples(pools); row++)
		if (strcmp(ctl_field(pools, row, "database"), database) == 0 && ctl_count_field(pools, row, "cl_waiting") > 0)
			return has_only_lookups(pools, database, user);
	return false;
}

/* Returns whether the same client still waits for this database, but for another login. */
static bool
has_retried(const PGresult *before, const PGresult *after, const char *database)
{
	const char *client = find_socket(before, database, "cl_waiting", "port");
	const char *login = find_socket(before, database, "sv_login", "connect_time");
	const char *next_login = find_socket(after, database, "sv_login", "connect_time");

	return client[0] != '\0' && strcmp(client, find_socket(after, database, "cl_waiting", "port")) == 0 &&
		login[0] != '\0' && next_login[0] != '\0' && strcmp(login, next_login) != 0;
}

/* Returns a column of the database's first socket in this state, or "". */
static const char *
find_socket(const PGresult *sockets, const char *database, const char *state, const char *column)
{
	for (int row = 0; row < PQntuples(sockets); row++)
		if (strcmp(ctl_field(sockets, row, "state"), state) == 0 && strcmp(ctl_field(sockets, row, "database"), database) == 0)
			return ctl_field(sockets, row, column);
	return "";
}

/* KILL also pauses the database. */
static void
kill_database(CtlPooler *pooler, const char *database)
{
	ctl_command_database(pooler, "KILL", database);
	ctl_command_database(pooler, "RESUME", database);
}
