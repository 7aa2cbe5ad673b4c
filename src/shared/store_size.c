/*-------------------------------------------------------------------------
 *
 * store_size.c
 *	  Defines pgraft.max_store_size, and calculates the memory of the key-value store.
 *
 * Each member has a default of its own, which its identity file records:
 *
 *		the first member of a cluster		at most DEFAULT_MB
 *		a member that joins					the cluster's limit (src/worker/store_quota.c)
 *		a member from an older release		that release's default, at most FORMER_MB
 *
 * The main shared memory segment has space for the limit.  The exception is a larger limit that
 * a member got by joining: a server that started with its pool of huge pages must start with it
 * again.  What does not fit into the main segment goes to the overflow (src/state/kv_overflow.c).
 *
 * The postmaster inspects the machine once.  The limit of a container can be changed later, but
 * after a crash the store is created again in memory of the first size.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/store_size.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port is not used, and the headers of Kerberos may be missing */
#undef ENABLE_GSS

#include <unistd.h>

#include "libpq/auth.h"
#include "miscadmin.h"
#include "utils/guc.h"

#include "pgraft/disk_room.h"
#include "pgraft/request.h"
#include "pgraft/settings.h"
#include "pgraft/storage.h"
#include "pgraft/store_size.h"
#include "pgraft/units.h"

#define SETTING "pgraft.max_store_size"
#define SMALLEST_MB 8
#define DEFAULT_MB 48			/* pgraft then adds less than 64 MB to the
								 * main segment */
#define FORMER_MB 1024
#define LARGEST_MB (256 * 1024)

static uint32 read_recorded_size(void);
static void show_in_session(Port *port, int status);
static void measure_machine(void);
static uint64 read_limit(const char *path);

static int	max_store_size = 0;
static bool is_set = false;
static int	reserved = 0;
static int	half_of_memory = 0;
static int	former_default = 0;
static ClientAuthentication_hook_type previous_hook = NULL;

void
pgraft_define_store_size(void)
{
	uint32		recorded = read_recorded_size();

	measure_machine();
	is_set = GetConfigOption(SETTING, true, false) != NULL;
	DefineCustomIntVariable("pgraft.max_store_size",
							"Sets the shared memory for the key-value store.",
							"Puts that do not fit are refused.  The default of a member that joins is the cluster's limit.",
							&max_store_size,
							pgraft_default_store_size(recorded), 1, LARGEST_MB,
							PGC_POSTMASTER, GUC_UNIT_MB,
							NULL, NULL, NULL);
	reserved = max_store_size;
	if (!is_set && recorded != PGRAFT_STORE_SIZE_FORMER)
		reserved = Min(reserved, DEFAULT_MB);
}

/* The worker reports what is wrong with the file. */
static uint32
read_recorded_size(void)
{
	PgraftIdentity identity;
	PgraftError error;
	PgraftErrorCode code;
	PgraftIo	io;

	memset(&error, 0, sizeof(error));
	pgraft_io_posix(&io);
	code = pgraft_storage_read_identity(&io, pgraft_storage_directory(), &identity, &error);
	return code == PGRAFT_OK || code == PGRAFT_ERR_CLONE ? identity.store_size : PGRAFT_STORE_SIZE_UNKNOWN;
}

void
pgraft_install_store_size(void)
{
	previous_hook = ClientAuthentication_hook;
	ClientAuthentication_hook = show_in_session;
}

/* The postmaster still has the default from before this member joined. */
static void
show_in_session(Port *port, int status)
{
	if (previous_hook != NULL)
		previous_hook(port, status);
	if (pgraft_store_size() != max_store_size)
		SetConfigOption(SETTING, psprintf("%d", pgraft_store_size()), PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
}

int
pgraft_store_size(void)
{
	uint32		by_default = pg_atomic_read_u32(&pgraft_shared->store_size);

	return is_set || by_default == 0 ? max_store_size : (int) by_default;
}

bool
pgraft_store_size_is_set(void)
{
	return is_set;
}

int
pgraft_default_store_size(uint32 recorded)
{
	if (recorded == PGRAFT_STORE_SIZE_FORMER)
		return former_default;
	if (recorded == PGRAFT_STORE_SIZE_UNKNOWN)
		return Min(former_default, DEFAULT_MB);
	return (int) Min(recorded, (uint32) half_of_memory);
}

void
pgraft_use_store_size(uint32 recorded)
{
	pg_atomic_write_u32(&pgraft_shared->store_size, (uint32) pgraft_default_store_size(recorded));
}

int
pgraft_reserved_store_size(void)
{
	return reserved;
}

int
pgraft_offered_store_size(void)
{
	return Max(pgraft_store_size(), Min(half_of_memory, FORMER_MB));
}

int
pgraft_largest_store_size(void)
{
	return Max(reserved, half_of_memory);
}

/*
 * The memory is the machine's or, if that is less, the container's.  Whoever starts a container
 * says by the size of /dev/shm how much memory is to be shared.  The default is at most half of
 * that, although the store is elsewhere.
 */
static void
measure_machine(void)
{
	uint64		memory = read_limit("/sys/fs/cgroup/memory.max");
	uint64		memory_v1 = read_limit("/sys/fs/cgroup/memory/memory.limit_in_bytes");
	long		pages = sysconf(_SC_PHYS_PAGES);
	long		page_size = sysconf(_SC_PAGESIZE);
	uint64		size;
	PgraftRoom	shared;

	memory = Min(memory, memory_v1);
	if (pages > 0 && page_size > 0)
		memory = Min(memory, (uint64) pages * (uint64) page_size);
	half_of_memory = (int) Max(Min(memory / 2 / MEGABYTE, LARGEST_MB), SMALLEST_MB);
	size = Min(memory / 8, (uint64) FORMER_MB * MEGABYTE);
	if (pgraft_measure_room("/dev/shm", &shared) && shared.total_bytes > 0)
		size = Min(size, shared.total_bytes / 2);
	former_default = Max((int) (size / MEGABYTE), SMALLEST_MB);
}

/* Of a control group; no file, or the word "max", is no limit. */
static uint64
read_limit(const char *path)
{
	FILE	   *file = fopen(path, "r");
	unsigned long long limit;
	bool		found;

	if (file == NULL)
		return PG_UINT64_MAX;
	found = fscanf(file, "%llu", &limit) == 1;
	fclose(file);
	return found ? (uint64) limit : PG_UINT64_MAX;
}
