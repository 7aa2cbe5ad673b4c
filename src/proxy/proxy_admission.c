/*-------------------------------------------------------------------------
 *
 * proxy_admission.c
 *	  Keeps the pools of all proxies within the server's connections.
 *
 * PgBouncer has no limit for the sum of its pools, and disconnects the clients of a pool whose first
 * login fails.  But it opens a new pool only after a lookup.  So that is where a client waits, while the
 * proxy closes its idle connections.  Lookups need connections too, so some are kept free for them if
 * there are many pools.
 *
 * In session mode, a client may never give its connection back, and several proxies can count on the same
 * free ones.  So the server itself refuses a pool the last ones.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/proxy_admission.c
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
#include "utils/timeout.h"

#include "pgraft/compat.h"
#include "pgraft/lookups.h"
#include "pgraft/processes.h"
#include "pgraft/proxies.h"
#include "pgraft/shmem.h"

#define POLL_MS 50
#define RESERVATION_MS 3000		/* for a client to authenticate and connect */
#define RESERVE_WAIT_MS 5000	/* then a client may take a lookup's place */
#define MAX_WAIT_MS 30000		/* because other clients wait for this session */
#define SESSION_WAIT_MS 2000	/* within PgBouncer's server_connect_timeout */
#define POOLS_PER_LOOKUP 3

#define POOL(database, role) ((uint64) (database) << 32 | (role))

/* The client sessions, or the reservations with them. */
typedef struct Usage
{
	uint64	   *pools;			/* one for each connection of another role */
	int			n;
	int			own;			/* connections of the proxy's role */
} Usage;

/* The locks of this file. */
enum
{
	RESERVATIONS_LOCK,
	SESSION_QUEUE_LOCK
};

static int	session_reserve(void);
static int	count_free(void);
static LOCKTAG lock_tag(int number);
static bool try_to_reserve(uint64 pool, bool spares_lookups, Usage *usage);
static void list_sessions(Usage *usage);
static bool has_pool(const Usage *usage, uint64 pool);
static bool has_room(Usage *usage, bool spares_lookups);
static int	compare_pools(const void *a, const void *b);
static int	count_usable(void);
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
 * PgBouncer retries a failed login at once, so a connection first waits in a queue, which may use half of
 * the reserve.  The ones behind it count as free, or they would keep each other out.
 */
void
pgraft_admit_pooled_session(void)
{
	LOCKTAG		queue = lock_tag(SESSION_QUEUE_LOCK);
	raft_time	began = pgraft_monotonic_ms();
	int			reserve = session_reserve();
	int			level;

	if (count_free() >= reserve)
		return;

	/* PgBouncer would ignore the error of a role's timeouts */
	disable_timeout(STATEMENT_TIMEOUT, false);
	level = NewGUCNestLevel();
	(void) set_config_option("lock_timeout", "0", PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
	(void) LockAcquire(&queue, ExclusiveLock, false, false);
	AtEOXact_GUC(true, level);
	while (count_free() + LockWaiterCount(&queue) - 1 < reserve)
	{
		if (pgraft_monotonic_ms() - began >= SESSION_WAIT_MS || count_free() < reserve / 2 ||
			pgraft_is_leaving())
			ereport(FATAL,
					(errcode(ERRCODE_TOO_MANY_CONNECTIONS),
					 errmsg("remaining connection slots are reserved for password lookups and the cluster's members"),
					 errdetail("Each client of a proxy in session mode needs a connection of its own."),
					 errhint("Raise \"max_connections\", or make the applications' pools smaller.")));
		(void) WaitLatch(NULL, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS, pgraft_wait_event());
		CHECK_FOR_INTERRUPTS();
	}
	(void) LockRelease(&queue, ExclusiveLock, false);
}

/* Returns how many connections the pools in session mode must leave free. */
static int
session_reserve(void)
{
	PgraftProxy proxy;
	int			position = 0;
	int			n = 0;

	while (pgraft_next_proxy(&position, &proxy))
		n++;
	return PGRAFT_SESSION_RESERVE(MaxConnections, n);
}

/* Returns how many more connections roles without special privileges can get. */
static int
count_free(void)
{
	Usage		usage = {.pools = palloc(sizeof(uint64) * (Size) MaxConnections)};

	list_sessions(&usage);
	pfree(usage.pools);
	return count_usable() - usage.n - usage.own;
}

/* Returns the tag of one of this file's locks, of a type that a standby allows. */
static LOCKTAG
lock_tag(int number)
{
	LOCKTAG		tag;

	SET_LOCKTAG_OBJECT(tag, InvalidOid, AuthIdRelationId, InvalidOid, number);
	tag.locktag_type = LOCKTAG_USERLOCK;
	return tag;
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
	LOCKTAG		lock = lock_tag(RESERVATIONS_LOCK);
	bool		is_admitted;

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
		PgraftProcess process = pgraft_read_process(i);

		if (!process.is_running)
			continue;
		if (process.role == MyProc->roleId)
			usage->own++;
		else
			usage->pools[usage->n++] = POOL(process.database, process.role);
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
	int			pools;
	int			lookups;

	qsort(usage->pools, (size_t) usage->n, sizeof(uint64), compare_pools);
	pools = (int) qunique(usage->pools, (size_t) usage->n, sizeof(uint64), compare_pools);
	lookups = spares_lookups ? Min(pools / POOLS_PER_LOOKUP, PGRAFT_MAX_LOOKUPS(MaxConnections)) : 0;
	return usage->n + Max(usage->own, 2 * lookups + 1) < count_usable();
}

static int
compare_pools(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(uint64));
}

/* Returns how many connections roles without special privileges can have. */
static int
count_usable(void)
{
	return MaxConnections - reserved_by("superuser_reserved_connections") - reserved_by("reserved_connections");
}

/* Returns the value of a setting, or 0 if this version of PostgreSQL lacks it. */
static int
reserved_by(const char *setting)
{
	const char *value = GetConfigOption(setting, true, false);

	return value != NULL ? (int) strtol(value, NULL, 10) : 0;
}
