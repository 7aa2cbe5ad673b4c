/*-------------------------------------------------------------------------
 *
 * kv_grants.h
 *	  The grants by prefix, as the store has them (src/state/kv_grant_list.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_KV_GRANTS_H
#define PGRAFT_KV_GRANTS_H

#include "nodes/pg_list.h"

#include "pgraft/store.h"

/* The key of each grant begins with this one. */
#define PGRAFT_GRANTS_KEY PGRAFT_OWN_KEYS "G"
#define PGRAFT_GRANTS_KEY_BYTES 2

typedef struct PgraftGrant
{
	const char *key;			/* of its entry in the store */
	const char *role;
	PgraftText	prefix;			/* ends with NUL */
	bool		writes;
} PgraftGrant;

typedef struct PgraftGrants
{
	uint64		revision;		/* of their last change */
	List	   *list;			/* of PgraftGrant */
} PgraftGrants;

/* Returns the revision of the grants in this member's copy, or 0 if there never were any. */
extern uint64 pgraft_grants_revision(void);

/* Reads all grants, and returns the applied index.  That is 0 while the store is being loaded. */
extern uint64 pgraft_scan_grants(PgraftGrants *grants);

#endif							/* PGRAFT_KV_GRANTS_H */
