/*-------------------------------------------------------------------------
 *
 * guard.c
 *	  Prevents false acknowledgements: a client must not be told COMMIT for a transaction
 *	  that the sync set does not have.
 *
 * PostgreSQL lets a synchronous wait be cancelled, and reports success with a warning.
 * This file compares the position that the sync set has confirmed with the commit's.  If it
 * falls short, the client loses its connection without an answer, which correctly leaves
 * the outcome unknown.
 *
 * PostgreSQL waits only for a transaction that has an id and wrote WAL before its
 * commit record.  NOTIFY, txid_current() and writes to temporary or unlogged tables
 * lose nothing with the commit record, which is not even flushed for them.  The guard
 * makes the same check (wrote_wal), or it would end healthy sessions.
 *
 * Runs in the committing backend, at the events COMMIT and PREPARE and after COMMIT
 * PREPARED and ROLLBACK PREPARED.  By then the transaction is on disk: no error may be
 * raised.  So the end of the session is only requested, and happens before anything more is
 * sent.
 *
 * In the extended protocol the command's completion is in the send buffer
 * before the commit begins, and PostgreSQL's warning of the cancelled wait sends
 * it off.  There the acknowledgement is ReadyForQuery, which does not come.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/guard.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "tcop/dest.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/guc_tables.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"

#define PREPARE_POLL_US 500		/* between two polls of the confirmed position */
#define PREPARE_WAIT_MS 10000	/* for a position somewhat beyond the PREPARE
								 * record */

static void after_transaction(XactEvent event, void *arg);
static void process_utility(PlannedStmt *statement, const char *query_string,
							bool read_only_tree, ProcessUtilityContext context,
							ParamListInfo parameters, QueryEnvironment *environment,
							DestReceiver *destination, QueryCompletion *completion);
static void record_local_commit(void);
static bool wrote_wal(void);
static int	wait_mode(bool commit);
static bool wait_for_quorum(XLogRecPtr lsn, int mode);
static bool wait_for_members(XLogRecPtr lsn, int mode);
static void withhold_answer(void);

static ProcessUtility_hook_type previous_process_utility = NULL;

/* at XACT_EVENT_PRE_COMMIT of the transaction that commits */
static bool had_written = false;
static int64 records_before = 0;	/* WAL records that this process had
									 * written so far */

void
pgraft_ha_install_guard(void)
{
	if (pgraft_ha_disabled("guard"))
		return;
	previous_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
	RegisterXactCallback(after_transaction, NULL);
}

/*
 * Withholds the answer to a COMMIT or PREPARE that the sync set does not have.  Also
 * records how far commits have been acknowledged.
 */
static void
after_transaction(XactEvent event, void *arg)
{
	(void) arg;
	if (event == XACT_EVENT_PRE_COMMIT)
	{
		had_written = XactLastRecEnd != InvalidXLogRecPtr;
		records_before = pgWalUsage.wal_records;
	}
	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_PREPARE)
		return;

	/*
	 * A synchronous wait that saw the postmaster die has abandoned its client
	 * and wants to exit, but requests no interrupt: the main loop would read
	 * standard input for the next command.  Where that is a terminal or a
	 * pipe, the process would stay, and its shared memory keep the next
	 * server from starting.
	 */
	if (ProcDiePending)
		InterruptPending = true;
	if (RecoveryInProgress())
		return;
	if (!SyncRepRequested())
	{
		if (event == XACT_EVENT_COMMIT && whereToSendOutput == DestRemote &&
			TransactionIdIsValid(GetTopTransactionIdIfAny()) && wrote_wal())
			record_local_commit();
		return;
	}
	if (event == XACT_EVENT_COMMIT)
	{
		/* a reader that pruned a page has written WAL, but nothing to lose */
		if (!TransactionIdIsValid(GetTopTransactionIdIfAny()) || !wrote_wal())
			return;

		/* a background worker has no client, but others can see its commit */
		if (whereToSendOutput != DestRemote)
			(void) pgraft_ha_is_confirmed(XactLastCommitEnd, wait_mode(true));
		else if (!wait_for_members(XactLastCommitEnd, wait_mode(true)))
			withhold_answer();
	}
	else if (whereToSendOutput == DestRemote)
	{
		int			mode = wait_mode(false);

		/*
		 * The flushed WAL may end within another record, which a successor of
		 * this primary need not have.  One whose last whole record ends after
		 * the start of the PREPARE has all of it.
		 */
		if (!wait_for_quorum(GetFlushRecPtr(NULL), mode) || !wait_for_members(ProcLastRecPtr + 1, mode))
			withhold_answer();
	}
}

/*
 * Records a commit with synchronous_commit = local or off, and withholds its answer if it
 * lies beyond a handover.  A failover may lose such commits.  But an unhealthy primary must
 * not resign to a member that lacks arbitrarily many of them, and a switchover loses none.
 */
static void
record_local_commit(void)
{
	static const struct config_generic *setting = NULL;

	/*
	 * src/ha/durability.c reports this, unless the session has chosen the
	 * value itself
	 */
	if (setting == NULL)
		setting = pgraft_find_setting("synchronous_commit");
	if (setting->source >= PGC_S_GLOBAL && setting->source <= PGC_S_DATABASE_USER &&
		pg_atomic_read_u32(&pgraft_ha_shared->commits_locally) == 0)
		pg_atomic_write_u32(&pgraft_ha_shared->commits_locally, 1);
	pgraft_ha_record_acknowledged_locally(XactLastCommitEnd);
	pgraft_ha_record_acknowledged(XactLastCommitEnd -
								  Min(XactLastCommitEnd, (XLogRecPtr) pgraft_maximum_lag));
	if (pgraft_ha_is_behind_handover(XactLastCommitEnd))
		withhold_answer();
}

/*
 * Returns whether a transaction with an id wrote WAL besides its commit record.  Called at
 * XACT_EVENT_COMMIT.  On-commit actions, other extensions and NOTIFY may still write after
 * PRE_COMMIT, so the records are counted.
 */
static bool
wrote_wal(void)
{
	return had_written || pgWalUsage.wal_records > records_before + 1;
}

/*
 * Guards COMMIT PREPARED and ROLLBACK PREPARED.  They run in a transaction that has no id
 * and writes nothing itself, so after_transaction() skips them.
 */
static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	bool		commits = false;
	bool		rolls_back = false;

	if (IsA(statement->utilityStmt, TransactionStmt))
	{
		TransactionStmtKind kind = ((TransactionStmt *) statement->utilityStmt)->kind;

		commits = kind == TRANS_STMT_COMMIT_PREPARED;
		rolls_back = kind == TRANS_STMT_ROLLBACK_PREPARED;
	}
	previous_process_utility(statement, query_string, read_only_tree, context,
							 parameters, environment, destination, completion);
	if (commits && !SyncRepRequested())
		pgraft_ha_record_acknowledged_locally(XactLastRecEnd);
	if ((commits || rolls_back) && whereToSendOutput == DestRemote && SyncRepRequested() &&
		!wait_for_members(XactLastRecEnd, wait_mode(commits)))
		withhold_answer();
}

/*
 * Returns the wait mode for synchronous_commit.  As in SyncRepWaitForLSN(), only a commit
 * waits for replay.
 */
static int
wait_mode(bool commit)
{
	if (synchronous_commit == SYNCHRONOUS_COMMIT_REMOTE_WRITE)
		return SYNC_REP_WAIT_WRITE;
	if (synchronous_commit == SYNCHRONOUS_COMMIT_REMOTE_APPLY && commit)
		return SYNC_REP_WAIT_APPLY;
	return SYNC_REP_WAIT_FLUSH;
}

/*
 * Waits until the sync set has the WAL before lsn.  Returns false after a cancel, a
 * termination or a timeout.
 *
 * The end of a PREPARE record is stored nowhere, so the caller passes the flush position,
 * which is certainly not before it.  Everything flushed is sent, and usually that position
 * is already confirmed.
 */
static bool
wait_for_quorum(XLogRecPtr lsn, int mode)
{
	int			waits = PREPARE_WAIT_MS * 1000 / PREPARE_POLL_US;

	if (pgraft_ha_standbys_have(lsn, mode))
		return true;
	while (!ProcDiePending && !QueryCancelPending && waits-- > 0)
	{
		if (pgraft_ha_standbys_have(lsn, mode))
			return true;
		pg_usleep(PREPARE_POLL_US);
	}
	return false;
}

/*
 * Returns whether the WAL before lsn may be acknowledged.  It waits only if the sync set
 * has that WAL, for example while the primary resigns: a cancelled wait for standbys is not
 * begun again.
 */
static bool
wait_for_members(XLogRecPtr lsn, int mode)
{
	return pgraft_ha_standbys_have(lsn, mode) && pgraft_ha_wait_confirmed(lsn, mode);
}

/* Discards all further output to the client, and requests the end of the session. */
static void
withhold_answer(void)
{
	whereToSendOutput = DestNone;
	ProcDiePending = true;
	InterruptPending = true;
	pg_atomic_fetch_add_u64(&pgraft_ha_shared->guarded, 1);
}
