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

#endif							/* PGRAFT_LOOKUPS_H */
