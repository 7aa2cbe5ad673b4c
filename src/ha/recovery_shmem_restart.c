/*-------------------------------------------------------------------------
 *
 * recovery_shmem_restart.c
 *	  Restarts the recovery of a standby that needs more shared memory.
 *
 * Called by "pgraft ha" alone.  Standbys restart one after another.
 * src/hooks/recovery_shmem.c explains why, and sizes the memory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/recovery_shmem_restart.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "utils/memutils.h"

#include "pgraft/request.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define TURN_MS 3000			/* allowed for the restart of one standby */
#define TIMEOUT_MS 15000		/* extra wait if another standby is already
								 * down */
#define TRANSFER_MS 1000

static bool await_turn(const PgraftHaDocument *document);
static bool transfer_leadership(void);

void
pgraft_ha_watch_recovery_shmem(const PgraftHaDocument *document)
{
	if ((pgraft_ha_shared->short_of_recovery_shmem || pgraft_ha_shared->may_be_short) &&
		RecoveryInProgress() && await_turn(document) && !transfer_leadership())
		pgraft_ha_restart_recovery("it needs more shared memory for transactions and locks than the settings of this server allow");
}

/*
 * Returns whether this server may restart now, which it does after the standbys with
 * smaller ids have had their time.  Without a primary it restarts as soon as it is really
 * short of memory: nobody is held up, and it may have to become the primary.
 */
static bool
await_turn(const PgraftHaDocument *document)
{
	static raft_time since = 0;
	raft_time	due;
	bool		others_stream = true;
	int			i;

	if (document->phase != PGRAFT_HA_STEADY)
		return pgraft_ha_shared->short_of_recovery_shmem;
	if (since == 0)
		since = pgraft_monotonic_ms();
	due = since;
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (member->id == document->primary || member->id == (uint32) pgraft_node_id)
			continue;
		if (member->id < (uint32) pgraft_node_id)
			due += TURN_MS;
		others_stream = others_stream && member->state == PGRAFT_HA_MEMBER_STREAMING;
	}
	return pgraft_monotonic_ms() >= due + (others_stream ? 0 : TIMEOUT_MS);
}

/*
 * Transfers the Raft leadership if this member has it, and returns true if it has tried.
 * It tries only once.  A leader that disappears without notice would cost the primary its
 * lease.
 */
static bool
transfer_leadership(void)
{
	static bool requested = false;
	MemoryContext context = CurrentMemoryContext;
	PgraftStatus status;
	PgraftCall	call;

	pgraft_read_status(&status);
	if (requested || status.raft.leader != (raft_id) pgraft_node_id)
		return false;
	requested = true;
	memset(&call, 0, sizeof(call));
	call.kind = PGRAFT_REQUEST_TRANSFER;
	call.timeout_ms = TRANSFER_MS;
	PG_TRY();
	{
		pgraft_call(&call);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		FlushErrorState();
	}
	PG_END_TRY();
	return true;
}
