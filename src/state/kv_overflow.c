/*-------------------------------------------------------------------------
 *
 * kv_overflow.c
 *	  Memory for a key-value store that is larger than its part of the main segment.
 *
 * A member must apply what is in the log, whatever its own setting says: the leader may have
 * a larger limit, or the store grew before the setting was lowered or before this member
 * joined.  The main segment cannot grow, and dynamic segments depend on the size of /dev/shm.
 *
 * So the postmaster creates an anonymous file in memory, and all processes inherit its
 * descriptor.  The file is empty until the worker needs more blocks, and until then no process
 * maps it.  The worker allocates pages before it uses them, so a lack of memory is an error and
 * not a signal.
 *
 * A process maps the largest possible size once.  That takes only address space, also with
 * vm.overcommit_memory = 2.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_overflow.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pgraft/store_size.h"
#include "pgraft/units.h"

#include "kv_internal.h"

static int	descriptor = -1;

/* The file is kept after a crash, because the logger process would hold on to its pages. */
void
pgraft_kv_overflow_create(void)
{
	if (descriptor < 0)
		descriptor = memfd_create("pgraft store", MFD_CLOEXEC);
	if (descriptor < 0)
		ereport(LOG,
				(errmsg("could not create overflow memory for the key-value store: %m"),
				 errdetail("The store of the cluster is limited to %d MB.", pgraft_reserved_store_size())));
	pgraft_kv_overflow_empty();
}

bool
pgraft_kv_overflow_exists(void)
{
	return descriptor >= 0;
}

void
pgraft_kv_overflow_attach(void)
{
	void	   *address;

	if (pgraft_kv_overflow != NULL)
		return;
	address = mmap(NULL, (Size) (pgraft_largest_store_size() - pgraft_reserved_store_size()) * MEGABYTE,
				   PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
	if (address == MAP_FAILED)
		ereport(ERROR,
				(errcode(ERRCODE_OUT_OF_MEMORY),
				 errmsg("could not map overflow memory of the key-value store: %m"),
				 errhint("Set \"pgraft.max_store_size\" to at least the value of the other members, and restart this server.")));
	pgraft_kv_overflow = address;
}

/* In small steps, because a signal undoes a step. */
void
pgraft_kv_overflow_grow(uint32 n_blocks)
{
	pgraft_kv_overflow_attach();
	while (pgraft_kv_root->n_overflow < n_blocks)
	{
		if (fallocate(descriptor, 0, (off_t) pgraft_kv_root->n_overflow * KV_BLOCK_BYTES, MEGABYTE) == 0)
			pgraft_kv_root->n_overflow += KV_BLOCKS_PER_MB;
		else if (errno != EINTR)
			ereport(ERROR,
					(errcode(ERRCODE_OUT_OF_MEMORY),
					 errmsg("could not extend overflow memory of the key-value store: %m"),
					 errhint("Set \"pgraft.max_store_size\" to at least the value of the other members, and restart this server.")));
	}
}

void
pgraft_kv_overflow_empty(void)
{
	pgraft_kv_root->n_overflow = 0;
	if (descriptor >= 0 && ftruncate(descriptor, 0) != 0)
		ereport(LOG,
				(errmsg("could not release overflow memory of the key-value store: %m")));
}
