/*-------------------------------------------------------------------------
 *
 * result_changes.c
 *	  Remembers which statements of transaction pools have changed their result type.
 *
 * A backend that prepares a statement after the change cannot tell by itself that a client has an older
 * description.  The table is a set-associative cache in shared memory.  Only sessions use it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/result_changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "common/hashfn.h"
#include "port/atomics.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"

#include "pgraft/pools.h"

#define N_SETS 2048
#define N_WAYS 8

/* A change costs its clients a round trip in each transaction, so it is not remembered forever. */
#define REMEMBER_US USECS_PER_HOUR

/* The fields of an entry's value, which change together.  The first three are parts of hashes. */
#define STATEMENT_BITS UINT64CONST(0xFFFFFF0000000000)
#define PATH_BITS UINT64CONST(0x000000FFFC000000)
#define TYPE_BITS UINT64CONST(0x0000000003FFFFF8)
#define GENERATION_BITS UINT64CONST(0x0000000000000007)

typedef struct Entry
{
	pg_atomic_uint64 value;		/* 0 = free */
	pg_atomic_uint64 changed_at;
} Entry;

typedef struct ResultChanges
{
	pg_atomic_uint64 changed_at;	/* the latest of all entries */
	Entry		sets[N_SETS][N_WAYS];
} ResultChanges;

static Entry *find_entry(uint64 statement);
static Entry *choose_victim(uint64 statement);
static bool is_recent(pg_atomic_uint64 *time);

static ResultChanges *changes = NULL;

Size
pgraft_result_changes_shmem_size(void)
{
	return MAXALIGN(sizeof(ResultChanges));
}

void
pgraft_result_changes_create_shmem(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	changes = ShmemInitStruct("pgraft result changes", pgraft_result_changes_shmem_size(), &found);
	if (!found)
	{
		pg_atomic_init_u64(&changes->changed_at, 0);
		for (int i = 0; i < N_SETS * N_WAYS; i++)
		{
			pg_atomic_init_u64(&changes->sets[i / N_WAYS][i % N_WAYS].value, 0);
			pg_atomic_init_u64(&changes->sets[i / N_WAYS][i % N_WAYS].changed_at, 0);
		}
	}
	LWLockRelease(AddinShmemInitLock);
}

void
pgraft_record_result_type(uint64 statement, uint32 old_type, uint32 type)
{
	Entry	   *entry = find_entry(statement);
	uint64		now = (uint64) GetCurrentStatementStartTimestamp();
	uint64		path = PATH_BITS & hash_bytes_extended((const unsigned char *) namespace_search_path,
													   (int) strlen(namespace_search_path), 0);
	uint64		old = entry != NULL ? pg_atomic_read_u64(&entry->value) : (old_type & TYPE_BITS);
	uint64		generation = old & GENERATION_BITS;

	if (entry == NULL)
		entry = choose_victim(statement);
	if ((old & TYPE_BITS) != (type & TYPE_BITS))
	{
		/* the types under different search paths are valid side by side */
		if ((old & PATH_BITS) == path)
			generation = (generation + 1) & GENERATION_BITS;
		pg_atomic_write_u64(&entry->changed_at, now);
		pg_atomic_write_u64(&changes->changed_at, now);
	}
	else if (is_recent(&entry->changed_at))
		return;

	/* a backend that finds the new type must also find the time */
	(void) pg_atomic_exchange_u64(&entry->value,
								  (statement & STATEMENT_BITS) | path | (type & TYPE_BITS) | generation);
}

uint32
pgraft_result_generation(uint64 statement)
{
	Entry	   *entry = find_entry(statement);

	return entry == NULL ? 0 : (uint32) (pg_atomic_read_u64(&entry->value) & GENERATION_BITS);
}

bool
pgraft_result_type_changed(uint64 statement)
{
	Entry	   *entry = pgraft_any_result_type_changed() ? find_entry(statement) : NULL;

	return entry != NULL && is_recent(&entry->changed_at);
}

bool
pgraft_any_result_type_changed(void)
{
	return is_recent(&changes->changed_at);
}

/* Returns a statement's entry, or NULL. */
static Entry *
find_entry(uint64 statement)
{
	Entry	   *set = changes->sets[statement % N_SETS];

	for (int i = 0; i < N_WAYS; i++)
		if (((pg_atomic_read_u64(&set[i].value) ^ statement) & STATEMENT_BITS) == 0)
			return &set[i];
	return NULL;
}

/* Returns an entry for a new statement.  It prefers a free one, and then one without a recent change. */
static Entry *
choose_victim(uint64 statement)
{
	Entry	   *set = changes->sets[statement % N_SETS];
	Entry	   *victim = set;

	for (uint64 i = 0; i < N_WAYS; i++)
	{
		Entry	   *entry = &set[(statement / N_SETS + i) % N_WAYS];

		if (pg_atomic_read_u64(&entry->value) == 0)
			return entry;
		if (!is_recent(&entry->changed_at))
			victim = entry;
	}
	return victim;
}

static bool
is_recent(pg_atomic_uint64 *time)
{
	return GetCurrentStatementStartTimestamp() - (TimestampTz) pg_atomic_read_u64(time) < REMEMBER_US;
}
