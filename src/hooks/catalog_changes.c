/*-------------------------------------------------------------------------
 *
 * catalog_changes.c
 *	  Notices when replay commits a change of the catalogs that the fitness probe reads.
 *
 * Runs in the startup process.  A commit record has the cache invalidations of its transaction, so the
 * primary need not do anything, and may be a server without pgraft.  A primary needs no such notice: it
 * could not have created what it cannot use.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/catalog_changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/rmgr.h"
#include "access/xact.h"
#include "access/xlog_internal.h"
#include "utils/syscache.h"

#include "pgraft/ha.h"

static void replay(XLogReaderState *record);

static void (*next_redo) (XLogReaderState *record) = NULL;

void
pgraft_ha_install_catalog_changes(void)
{
	next_redo = RmgrTable[RM_XACT_ID].rm_redo;
	RmgrTable[RM_XACT_ID].rm_redo = replay;
}

/* Replays a record of a transaction, and then marks what it has changed for "pgraft ha". */
static void
replay(XLogReaderState *record)
{
	uint8		operation = XLogRecGetInfo(record) & XLOG_XACT_OPMASK;
	xl_xact_parsed_commit commit;
	uint64		changes = 0;

	next_redo(record);
	if (pgraft_ha_shared == NULL || (operation != XLOG_XACT_COMMIT && operation != XLOG_XACT_COMMIT_PREPARED))
		return;
	pgraft_ha_note_commit(record->EndRecPtr);
	ParseCommitRecord(XLogRecGetInfo(record), (xl_xact_commit *) XLogRecGetData(record), &commit);
	for (int i = 0; i < commit.nmsgs; i++)
		if (commit.msgs[i].id == PROCOID || commit.msgs[i].id == COLLOID ||
			commit.msgs[i].id == DATABASEOID || commit.msgs[i].id == TSDICTOID ||
			commit.msgs[i].id == AUTHOID || commit.msgs[i].id == AUTHMEMROLEMEM)
			changes |= PGRAFT_CHANGE_BIT(commit.msgs[i].cc.dbId);
	if (changes != 0)
		pg_atomic_fetch_or_u64(&pgraft_ha_shared->fitness.changes, changes);
}
