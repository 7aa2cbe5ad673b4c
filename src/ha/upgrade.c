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
 * src/policy/upgraded.c decides.  Called by "pgraft ha" alone.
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

#include "pgraft/plain_messages.h"
#include "pgraft/restore_policy.h"
#include "pgraft/restored.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

static void announce_write(void);
static bool is_locked(void);
static void close_lock(void);

static int	lock_fd = -1;

bool
pgraft_ha_watch_upgrade(const PgraftHaDocument *document)
{
	static PgraftUpgradePolicy policy;
	static bool kit_is_removed = false;
	PgraftUpgradeInput input = {.now = pgraft_monotonic_ms(), .document = document};
	PgraftUpgradeActions actions;

	input.system_identifier = GetSystemIdentifier();
	input.in_recovery = RecoveryInProgress();
	input.is_locked = is_locked();
	input.serves = pg_atomic_read_u64(&pgraft_ha_shared->serving_epoch) == document->epoch &&
		!pgraft_ha_fenced();
	input.wants_to_write = pg_atomic_read_u32(&pgraft_ha_shared->wants_to_write) != 0;
	actions = pgraft_upgrade_step(&policy, &input);
	if (input.is_locked && !actions.holds_clients)
		ereport(LOG,
				(errmsg("pgraft admits clients, although \"pgraftctl upgrade\" has not released them in time")));
	if (!actions.holds_clients)
		close_lock();
	if (pg_atomic_exchange_u32(&pgraft_ha_shared->upgrade_holds, actions.holds_clients) !=
		actions.holds_clients)
	{
		ConditionVariableBroadcast(&pgraft_ha_shared->lease_changed);
		pgraft_ha_wake_executor();
	}
	if (actions.proposes_first_write)
		announce_write();
	if (actions.removes_kit && !kit_is_removed)
	{
		(void) unlink(PGRAFT_UPGRADE_KIT);
		kit_is_removed = true;
	}
	return actions.holds_clients;
}

/* Proposes FIRST_WRITE.  A commit that still waits afterwards asks again. */
static void
announce_write(void)
{
	PgraftHaCommand command = {.kind = PGRAFT_HA_FIRST_WRITE, .time = PGRAFT_WRITES_FOREVER};

	(void) pgraft_ha_try_propose(&command);
	pg_atomic_write_u32(&pgraft_ha_shared->wants_to_write, 0);
}

/* Returns whether the file "restored" is locked.  It is opened once, because the promotion removes its name. */
static bool
is_locked(void)
{
	static bool is_opened = false;

	if (!is_opened)
		lock_fd = open(pgraft_ha_path(PGRAFT_FILE_RESTORED), O_RDONLY | O_CLOEXEC);
	is_opened = true;
	return lock_fd >= 0 && flock(lock_fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

/* Closes that file, so that no later lock holds the clients. */
static void
close_lock(void)
{
	if (lock_fd >= 0)
		close(lock_fd);
	lock_fd = -1;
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
				(errmsg("pgraft drops the logical replication slot \"%s\", because an upgrade was rolled back", name)));
		pgraft_ha_drop_slot(name);
	}
}
