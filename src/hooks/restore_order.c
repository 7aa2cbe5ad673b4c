/*-------------------------------------------------------------------------
 *
 * restore_order.c
 *	  Keeps clients from committing while a restore is ordered (src/document/orders.c).
 *
 * A commit is checked twice.  Before its record is written, it fails.  If the order arrives after that check,
 * the client gets no answer (guard.c).  So each acknowledged commit was in the WAL before this server showed
 * the order, and "pgraftctl restore" can have all of them archived with one switch of the segment.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/restore_order.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/guc.h"

#include "pgraft/hooks.h"
#include "pgraft/restored.h"

static bool is_exempt(void);

/* the current transaction is a client's, and has passed the first check */
static bool has_passed = false;

void
pgraft_ha_check_restore_order(void)
{
	uint32		member;

	if (pgraft_ha_shared == NULL || is_exempt())
		return;
	member = pg_atomic_read_u32(&pgraft_ha_shared->restoring_member);
	if (member != 0 && !RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				 errmsg("cannot commit while the cluster is being restored"),
				 errdetail("Member %u restores it to an earlier time, which would discard this transaction.", member),
				 errhint("Wait until the restore has ended, or cancel it with \"pgraftctl cancel-restore\".")));
	has_passed = member == 0;
}

/* Nobody relies on what autovacuum commits, or on an exiting session's removal of its temporary tables. */
static bool
is_exempt(void)
{
	return MyBackendType == B_AUTOVAC_WORKER || proc_exit_inprogress ||
		(strcmp(application_name, PGRAFT_RESTORE_SESSION) == 0 && superuser());
}

/* The insertion of the commit record has been a memory barrier. */
bool
pgraft_ha_restore_has_overtaken(void)
{
	bool		had_passed = has_passed;

	has_passed = false;
	return had_passed && pg_atomic_read_u32(&pgraft_ha_shared->restoring_member) != 0;
}
