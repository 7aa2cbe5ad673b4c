/*-------------------------------------------------------------------------
 *
 * lookups.h
 *	  What a proxy and a server agree on about the sessions that look up passwords.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_LOOKUPS_H
#define PGRAFT_LOOKUPS_H

/* How many of them one PgBouncer may have, on a server with this max_connections. */
#define PGRAFT_MAX_LOOKUPS(max_connections) Max((max_connections) / 10, 2)

/*
 * How many connections the pools in session mode leave free, for lookups and the members' logins, on a
 * server that so many proxies watch.
 */
#define PGRAFT_SESSION_RESERVE(max_connections, proxies) \
	Min(2 + 2 * Max(proxies, 1), Max((max_connections) / 5, 3))

#endif							/* PGRAFT_LOOKUPS_H */
