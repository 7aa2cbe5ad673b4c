/*-------------------------------------------------------------------------
 *
 * layout.c
 *	  Refuses a start if a private structure of this server differs from the one that pgraft
 *	  was compiled with.
 *
 * PostgreSQL checks only the major version of a library, and package managers update minor
 * versions under it.  A version number says nothing about a structure.  So each check compares
 * what PostgreSQL's own code has written, or reads back, with the headers of this build.  A
 * change that moves no field that pgraft uses passes.  PRIVATE.md lists what relies on each check.
 *
 * Runs in the postmaster, before there is any other process.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/layout.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "commands/tablespace.h"
#include "miscadmin.h"
#include "replication/walreceiver.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "utils/guc_tables.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"

/* The lowest byte is zero: a server with another layout may take it for a spinlock. */
#define MARK(n) ((n) << 8)

static void require(bool agrees, const char *structure);
static bool is_empty_list(const void *head);
static bool processes_agree(void);
static bool receiver_agrees(void);
static bool commit_queues_agree(void);
static bool sender_sizes_agree(void);
static bool senders_agree(void);

void
pgraft_check_table_layouts(void)
{
	require(pgraft_string_part(pgraft_guc_find("restore_command"))->variable == &recoveryRestoreCommand,
			"config_generic");
	require(RmgrTable[RM_TBLSPC_ID].rm_identify == tblspc_identify, "RmgrData");
}

void
pgraft_check_shared_layouts(bool uses_walsenders)
{
	require(processes_agree(), "PGPROC");
	require(receiver_agrees(), "WalRcvData");
	if (!uses_walsenders || max_wal_senders == 0)
		return;
	require(ProcGlobal->allProcs[MaxBackends - 1].procgloballist == &ProcGlobal->walsenderFreeProcs,
			"PROC_HDR");
	require(commit_queues_agree(), "WalSndCtlData");
	require(sender_sizes_agree() && senders_agree(), "WalSnd");
}

/* Raises FATAL, naming the structure, unless its check has passed. */
static void
require(bool agrees, const char *structure)
{
	if (!agrees)
		ereport(FATAL,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this build of pgraft is not compatible with this PostgreSQL server"),
				 errdetail("The structure %s differs between PostgreSQL %s, for which pgraft was built, and this server (%s).",
						   structure, PG_VERSION, GetConfigOption("server_version", false, false)),
				 errhint("Rebuild pgraft with the headers of this server, and install it.")));
}

/*
 * Returns whether `head` is the head of an empty list.  Both links of such a list point to
 * the head, which confirms the head's offset.
 */
static bool
is_empty_list(const void *head)
{
	const void *links[2];

	memcpy(links, head, sizeof(links));
	return links[0] == head && links[1] == head;
}

/*
 * Returns whether PGPROC has the expected size, and the expected fields before, between and
 * after those that pgraft uses.
 */
static bool
processes_agree(void)
{
	const PGPROC *first = ProcGlobal->allProcs;

	return first + ProcGlobal->allProcCount == PreparedXactProcs && first->procLatch.is_shared &&
		is_empty_list(&first->myProcLocks[0]) &&
		is_empty_list(&first->myProcLocks[NUM_LOCK_PARTITIONS - 1]) &&
		is_empty_list(&first->lockGroupMembers);
}

/*
 * Returns whether PostgreSQL reads WalRcv->writtenUpto where this build writes it.  That
 * field lies after all those that pgraft uses.
 */
static bool
receiver_agrees(void)
{
	uint64		before = pg_atomic_exchange_u64(&WalRcv->writtenUpto, MARK(1));
	bool		agrees = GetWalRcvWriteRecPtr() == MARK(1);

	pg_atomic_write_u64(&WalRcv->writtenUpto, before);
	return agrees;
}

/* Returns whether the queues and positions of waiting commits are where this build expects them. */
static bool
commit_queues_agree(void)
{
	int			mode;

	for (mode = 0; mode < NUM_SYNC_REP_WAIT_MODE; mode++)
		if (!is_empty_list(&WalSndCtl->SyncRepQueue[mode]) || WalSndCtl->lsn[mode] != InvalidXLogRecPtr)
			return false;
	return true;
}

/*
 * Returns whether the walsenders' shared memory has the expected size.  ShmemInitStruct()
 * raises an error if it does not.
 */
static bool
sender_sizes_agree(void)
{
	MemoryContext context = CurrentMemoryContext;
	Size		size = offsetof(WalSndCtlData, walsnds) + (Size) max_wal_senders * sizeof(WalSnd);
	volatile bool agrees = true;
	bool		found;

	PG_TRY();
	{
		(void) ShmemInitStruct("Wal Sender Ctl", size, &found);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		FlushErrorState();
		agrees = false;
	}
	PG_END_TRY();
	return agrees;
}

/*
 * Returns whether PostgreSQL finds a synchronous standby that this function writes into the
 * last WalSnd entry.  Check the sizes first, or PostgreSQL could take the state for a
 * spinlock that is held.
 */
static bool
senders_agree(void)
{
	SyncRepConfigData quorum = {.syncrep_method = SYNC_REP_QUORUM};
	SyncRepConfigData *config = SyncRepConfig;
	WalSnd	   *last = &WalSndCtl->walsnds[max_wal_senders - 1];
	WalSnd		before = *last;
	SyncRepStandbyData *found;
	bool		agrees;

	last->pid = MARK(1);
	last->state = WALSNDSTATE_STREAMING;
	last->write = MARK(2);
	last->flush = MARK(3);
	last->apply = MARK(4);
	last->sync_standby_priority = MARK(5);
	SyncRepConfig = &quorum;
	agrees = SyncRepGetCandidateStandbys(&found) == 1 && found->walsnd_index == max_wal_senders - 1 &&
		found->pid == last->pid && found->write == last->write && found->flush == last->flush &&
		found->apply == last->apply && found->sync_standby_priority == last->sync_standby_priority;
	SyncRepConfig = config;
	*last = before;
	pfree(found);
	return agrees;
}
