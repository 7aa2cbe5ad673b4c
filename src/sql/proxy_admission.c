/*-------------------------------------------------------------------------
 *
 * proxy_admission.c
 *	  Delays the password lookup of a proxy's client until the server has a connection for it.
 *
 * PgBouncer has no limit for the sum of its pools, and disconnects the clients of a pool whose first
 * login fails.  But it opens a new pool only after a lookup.  So that is where a client waits, while the
 * proxy closes its idle connections.  Lookups need connections too, so some are kept free for them if
 * there are many pools.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/proxy_admission.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "catalog/pg_authid.h"
#include "lib/qunique.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/lookups.h"
#include "pgraft/proxies.h"
#include "pgraft/shmem.h"

#define POLL_MS 50
#define RESERVATION_MS 3000		/* for a client to authenticate and connect */
#define RESERVE_WAIT_MS 5000	/* then a client may take a lookup's place */
#define MAX_WAIT_MS 30000		/* because other clients wait for this session */
#define POOLS_PER_LOOKUP 3

#define POOL(database, role) ((uint64) (database) << 32 | (role))

/* The client sessions, or the reservations with them. */
typedef struct Usage
{
	uint64	   *pools;			/* one for each connection of another role */
	int			n;
	int			own;			/* connections of the proxy's role */
} Usage;

static bool try_to_reserve(uint64 pool, bool spares_lookups, Usage *usage);
static void list_sessions(Usage *usage);
static bool has_pool(const Usage *usage, uint64 pool);
static bool has_room(Usage *usage, bool spares_lookups);
static int	compare_pools(const void *a, const void *b);
static int	reserved_by(const char *setting);

void
pgraft_await_free_connection(Oid role)
{
	uint64		pool = POOL(MyDatabaseId, role);
	raft_time	began = pgraft_monotonic_ms();
	Usage		usage;

	if (MyProcPort == NULL || !pgraft_is_proxy_role(GetAuthenticatedUserId()))
		return;
	usage.pools = palloc(sizeof(uint64) * (Size) (MaxConnections + PGRAFT_POOL_RESERVATIONS));
	while (!try_to_reserve(pool, pgraft_monotonic_ms() - began < RESERVE_WAIT_MS, &usage) &&
		   pgraft_monotonic_ms() - began < MAX_WAIT_MS && !pgraft_is_leaving() && pq_check_connection())
	{
		(void) WaitLatch(NULL, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS, pgraft_wait_event());
		CHECK_FOR_INTERRUPTS();
	}
	pfree(usage.pools);
}

/*
 * Reserves a connection for the pool, unless it has one.  Returns false if there is no room.  `usage` is
 * work space.
 */
static bool
try_to_reserve(uint64 pool, bool spares_lookups, Usage *usage)
{
	PgraftPoolReservation *reservations = pgraft_pool_reservations();
	PgraftPoolReservation *vacant = NULL;
	raft_time	now = pgraft_monotonic_ms();
	LOCKTAG		lock;
	bool		is_admitted;

	/* a standby allows this type of lock */
	SET_LOCKTAG_OBJECT(lock, InvalidOid, AuthIdRelationId, InvalidOid, 0);
	lock.locktag_type = LOCKTAG_USERLOCK;
	(void) LockAcquire(&lock, ExclusiveLock, false, false);
	list_sessions(usage);
	for (PgraftPoolReservation *entry = reservations;
		 entry < reservations + PGRAFT_POOL_RESERVATIONS; entry++)
	{
		if (entry->expires_at > now && !has_pool(usage, entry->pool))
			usage->pools[usage->n++] = entry->pool;
		else
		{
			entry->expires_at = 0;
			vacant = entry;
		}
	}
	is_admitted = has_pool(usage, pool);
	if (!is_admitted && vacant != NULL && has_room(usage, spares_lookups))
	{
		*vacant = (PgraftPoolReservation) {pool, now + RESERVATION_MS};
		is_admitted = true;
	}
	(void) LockRelease(&lock, ExclusiveLock, false);
	return is_admitted;
}

/* Lists the client sessions, also those that are still logging in. */
static void
list_sessions(Usage *usage)
{
	usage->n = usage->own = 0;
	for (int i = 0; i < MaxConnections; i++)
	{
		const volatile PGPROC *process = &ProcGlobal->allProcs[i];

		/* in older versions, a free entry keeps its last pid */
		if (process->procLatch.owner_pid == 0)
			continue;
		if (process->roleId == MyProc->roleId)
			usage->own++;
		else
			usage->pools[usage->n++] = POOL(process->databaseId, process->roleId);
	}
}

static bool
has_pool(const Usage *usage, uint64 pool)
{
	for (int i = 0; i < usage->n; i++)
		if (usage->pools[i] == pool)
			return true;
	return false;
}

/*
 * Returns whether another connection leaves enough for the proxy's watch and its lookups.  Each lookup
 * counts twice, because PgBouncer opens the next session before the last one has ended.  Overwrites the
 * list.
 */
static bool
has_room(Usage *usage, bool spares_lookups)
{
	int			usable = MaxConnections - reserved_by("superuser_reserved_connections") - reserved_by("reserved_connections");
	int			pools;
	int			lookups;

	qsort(usage->pools, (size_t) usage->n, sizeof(uint64), compare_pools);
	pools = (int) qunique(usage->pools, (size_t) usage->n, sizeof(uint64), compare_pools);
	lookups = spares_lookups ? Min(pools / POOLS_PER_LOOKUP, PGRAFT_MAX_LOOKUPS(MaxConnections)) : 0;
	return usage->n + Max(usage->own, 2 * lookups + 1) < usable;
}

static int
compare_pools(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(uint64));
}

/* Returns the value of a setting, or 0 if this version of PostgreSQL lacks it. */
static int
reserved_by(const char *setting)
{
	const char *value = GetConfigOption(setting, true, false);

	return value != NULL ? (int) strtol(value, NULL, 10) : 0;
}
