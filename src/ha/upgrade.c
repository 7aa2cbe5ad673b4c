/*-------------------------------------------------------------------------
 *
 * upgrade.c
 *	  Holds the clients of an upgraded primary, and announces their first write.
 *
 * "pgraftctl upgrade" locks the file "restored" before it starts the new server.  It unlocks it when there
 * are statistics and a standby.  Until then proxies and poolers keep their clients, logins wait
 * (src/hooks/clients.c), and so do commits (src/hooks/precommit.c).  A lock ends with its process, so a
 * killed command holds nobody.
 *
 * Called by "pgraft ha" alone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/upgrade.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "access/xlog.h"
#include "replication/slot.h"

#include "pgraft/restored.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

/* for a command that hangs */
#define MAX_HOLD_MS ((PGRAFT_UPGRADE_HOLD_SECONDS + 5) * 1000)

static bool is_locked(void);
static void remove_unused_kit(const PgraftHaDocument *document);

bool
pgraft_ha_watch_upgrade(const PgraftHaDocument *document)
{
	PgraftHaCommand first_write = {.kind = PGRAFT_HA_FIRST_WRITE};
	uint32		holds = is_locked();

	if (pg_atomic_exchange_u32(&pgraft_ha_shared->upgrade_holds, holds) != holds)
	{
		ConditionVariableBroadcast(&pgraft_ha_shared->lease_changed);
		pgraft_ha_wake_executor();
	}
	if (!holds && document->upgraded_lsn != 0 &&
		pg_atomic_exchange_u32(&pgraft_ha_shared->wants_to_write, 0) != 0)
		(void) pgraft_ha_try_propose(&first_write);
	remove_unused_kit(document);
	return holds;
}

/* Returns whether the file "restored" has been locked since this process began.  The promotion removes its name. */
static bool
is_locked(void)
{
	static raft_time recovered_at = 0;
	static int	fd = -1;
	raft_time	now = pgraft_monotonic_ms();

	if (recovered_at == 0)
		fd = open(pgraft_ha_path(PGRAFT_RESTORED), O_RDONLY | O_CLOEXEC);
	if (recovered_at == 0 || (fd >= 0 && RecoveryInProgress()))
		recovered_at = now;
	if (fd < 0)
		return false;
	if (flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
	{
		if (now - recovered_at < MAX_HOLD_MS)
			return true;
		ereport(LOG,
				(errmsg("pgraft admits clients, although \"pgraftctl upgrade\" has not released them in time")));
	}
	close(fd);
	fd = -1;
	return false;
}

/* Removes the kit when all members stream, so that none has the old data. */
static void
remove_unused_kit(const PgraftHaDocument *document)
{
	static bool is_removed = false;

	if (is_removed || document->phase != PGRAFT_HA_STEADY ||
		document->system_identifier != GetSystemIdentifier())
		return;
	for (int i = 0; i < document->n_members; i++)
		if (document->members[i].state != PGRAFT_HA_MEMBER_STREAMING)
			return;
	(void) unlink(PGRAFT_UPGRADE_KIT);
	is_removed = true;
}

void
pgraft_ha_drop_logical_slots(void)
{
	for (int i = 0; i < max_replication_slots; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		char	   *name;

		LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
		name = slot->in_use && SlotIsLogical(slot) ? pstrdup(NameStr(slot->data.name)) : NULL;
		LWLockRelease(ReplicationSlotControlLock);
		if (name == NULL)
			continue;
		ereport(LOG,
				(errmsg("pgraft drops the logical replication slot \"%s\", because the cluster has gone back from an upgrade", name)));
		pgraft_ha_drop_slot(name);
	}
}
