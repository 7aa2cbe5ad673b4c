/*-------------------------------------------------------------------------
 *
 * proxies.c
 *	  The list of the proxies that watch this server, in shared memory.
 *
 * Each entry is written only by the session that has taken it.  There is no lock, because a frozen
 * session must not hold up "pgraft ha".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/proxies.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "pgraft/proxies.h"
#include "pgraft/shmem.h"

#define DEFAULT_TIMEOUT 60		/* for a session that has not set its own */
#define N_COUNTERS 1021			/* a prime, so that the first OID does not
								 * share the counter of InvalidOid */

typedef struct Entry
{
	pg_atomic_uint32 pid;		/* 0 = free */
	pg_atomic_uint32 released;
	pg_atomic_uint64 called_at; /* 0 = the fields below are not set yet */
	pg_atomic_uint64 list;		/* the request in the upper half, and the
								 * handle of the answer */
	TimestampTz since;
	int			timeout;
	char		name[NAMEDATALEN];
} Entry;

typedef struct Proxies
{
	pg_atomic_uint32 leaving;
	pg_atomic_uint32 list_request;
	pg_atomic_uint32 counts[PGRAFT_N_PROXY_COUNTERS][N_COUNTERS];	/* by OID */
	PgraftPoolReservation reservations[PGRAFT_POOL_RESERVATIONS];
	Entry		entries[FLEXIBLE_ARRAY_MEMBER];
} Proxies;

static Entry *take_entry(const char *name);
static void free_entry(int code, Datum arg);

static Proxies *proxies = NULL;
static int	n_entries = 0;
static Entry *own = NULL;
static uint32 own_request = 0;

/* The postmaster reserves the memory once, so the first answer must stay. */
Size
pgraft_proxies_shmem_size(void)
{
	if (n_entries == 0)
		n_entries = MaxBackends;
	return MAXALIGN(offsetof(Proxies, entries) + (Size) n_entries * sizeof(Entry));
}

void
pgraft_proxies_create_shmem(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	proxies = ShmemInitStruct("pgraft proxies", pgraft_proxies_shmem_size(), &found);
	if (!found)
	{
		memset(proxies, 0, pgraft_proxies_shmem_size());
		pg_atomic_init_u32(&proxies->leaving, 0);
		pg_atomic_init_u32(&proxies->list_request, 0);
		for (int counter = 0; counter < PGRAFT_N_PROXY_COUNTERS; counter++)
			for (int i = 0; i < N_COUNTERS; i++)
				pg_atomic_init_u32(&proxies->counts[counter][i], 0);
		for (int i = 0; i < n_entries; i++)
		{
			pg_atomic_init_u32(&proxies->entries[i].pid, 0);
			pg_atomic_init_u32(&proxies->entries[i].released, 0);
			pg_atomic_init_u64(&proxies->entries[i].called_at, 0);
			pg_atomic_init_u64(&proxies->entries[i].list, 0);
		}
	}
	LWLockRelease(AddinShmemInitLock);
}

void
pgraft_record_proxy(const char *name, bool released)
{
	if (own == NULL)
		own = take_entry(name);
	pg_atomic_write_u64(&own->called_at, pgraft_monotonic_ms());
	if (pg_atomic_exchange_u32(&own->released, released) == 0 && released)
		pgraft_ha_wake_executor();
}

static Entry *
take_entry(const char *name)
{
	const char *timeout = GetConfigOption("pgraft_proxy.timeout", true, false);

	for (int i = 0; i < n_entries; i++)
	{
		Entry	   *entry = &proxies->entries[i];
		uint32		nobody = 0;

		if (!pg_atomic_compare_exchange_u32(&entry->pid, &nobody, (uint32) MyProcPid))
			continue;
		before_shmem_exit(free_entry, PointerGetDatum(entry));
		strlcpy(entry->name, name, sizeof(entry->name));
		entry->since = GetCurrentTimestamp();
		if (timeout == NULL || !parse_int(timeout, &entry->timeout, 0, NULL))
			entry->timeout = DEFAULT_TIMEOUT;
		pg_write_barrier();
		return entry;
	}
	ereport(ERROR,
			(errcode(ERRCODE_TOO_MANY_CONNECTIONS),
			 errmsg("too many proxies")));
	return NULL;
}

static void
free_entry(int code, Datum arg)
{
	Entry	   *entry = (Entry *) DatumGetPointer(arg);

	(void) code;
	pg_atomic_write_u64(&entry->called_at, 0);
	pg_atomic_write_u32(&entry->released, 0);
	pg_atomic_write_u64(&entry->list, 0);
	(void) pg_atomic_exchange_u32(&entry->pid, 0);
	pgraft_ha_wake_executor();
}

bool
pgraft_next_proxy(int *position, PgraftProxy *proxy)
{
	while (proxies != NULL && *position < n_entries)
	{
		Entry	   *entry = &proxies->entries[(*position)++];
		raft_time	called_at = pg_atomic_read_u64(&entry->called_at);
		uint64		list = pg_atomic_read_u64(&entry->list);

		if (called_at == 0)
			continue;
		pg_read_barrier();
		proxy->pid = (int) pg_atomic_read_u32(&entry->pid);
		strlcpy(proxy->name, entry->name, sizeof(proxy->name));
		proxy->since = entry->since;
		proxy->timeout = entry->timeout;
		proxy->silent_for = pgraft_monotonic_ms() - called_at;
		proxy->released = pg_atomic_read_u32(&entry->released) != 0;
		proxy->list_request = (uint32) (list >> 32);
		proxy->list_handle = (uint32) list;
		return true;
	}
	return false;
}

uint32
pgraft_request_client_lists(void)
{
	return pg_atomic_add_fetch_u32(&proxies->list_request, 1);
}

uint32
pgraft_take_list_request(void)
{
	uint32		before = own_request;

	own_request = pg_atomic_read_u32(&proxies->list_request);
	return own_request != before ? own_request : 0;
}

void
pgraft_publish_client_list(uint32 handle)
{
	if (own != NULL)
		(void) pg_atomic_exchange_u64(&own->list, (uint64) own_request << 32 | handle);
}

PgraftPoolReservation *
pgraft_pool_reservations(void)
{
	return proxies->reservations;
}

bool
pgraft_is_leaving(void)
{
	return pg_atomic_read_u32(&proxies->leaving) != 0;
}

void
pgraft_set_leaving(bool leaving)
{
	if (pg_atomic_exchange_u32(&proxies->leaving, leaving) != (uint32) leaving)
		ConditionVariableBroadcast(&pgraft_ha_shared->lease_changed);
}

void
pgraft_count_for_proxies(PgraftProxyCounter counter, Oid object)
{
	if (proxies != NULL)
		pg_atomic_fetch_add_u32(&proxies->counts[counter][object % N_COUNTERS], 1);
}

uint32
pgraft_read_proxy_counter(PgraftProxyCounter counter, Oid object)
{
	return proxies == NULL ? 0 : pg_atomic_read_u32(&proxies->counts[counter][object % N_COUNTERS]);
}

uint64
pgraft_sum_proxy_counters(void)
{
	uint64		sum = 0;

	for (int counter = 0; counter < PGRAFT_N_PROXY_COUNTERS; counter++)
		for (Oid i = 0; i < N_COUNTERS; i++)
			sum += pgraft_read_proxy_counter((PgraftProxyCounter) counter, i);
	return sum;
}
