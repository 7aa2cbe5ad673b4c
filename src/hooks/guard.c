/*-------------------------------------------------------------------------
 *
 * guard.c
 *	  Prevents false acknowledgements: a client must not be told COMMIT for a transaction
 *	  that the sync set does not have.
 *
 * The end of PostgreSQL's synchronous wait proves nothing by itself.  So this file compares
 * the position that the sync set has confirmed with the commit's.  If it falls short, the
 * client loses its connection without an answer, which correctly leaves the outcome unknown.
 * cancelled_commits.c keeps a query cancel from ending that wait.
 *
 * PostgreSQL waits only for a transaction that has an id and wrote WAL before its
 * commit record.  NOTIFY, txid_current() and writes to temporary or unlogged tables
 * lose nothing with the commit record, which is not even flushed for them.  The guard
 * makes the same check (wrote_wal), or it would end healthy sessions.
 *
 * Two kinds of transactions wait here, because PostgreSQL has not waited for them.  An attempt
 * to write that has changed nothing (retries.c) waits for the commits that it may have seen, and
 * so does its error if that says that the work is already done.  A commit under another tool's
 * replication origin (origins.c) waits whatever synchronous_commit says.
 *
 * Runs in the committing backend, at the events COMMIT and PREPARE and after COMMIT
 * PREPARED and ROLLBACK PREPARED.  By then the transaction is on disk: no error may be
 * raised.  So the end of the session is only requested, and happens before anything more is
 * sent.
 *
 * In the extended protocol the command's completion is in the send buffer
 * before the commit begins, and the warning of a cancelled wait sends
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

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "access/xact.h"
#include "access/xlog.h"
#include "executor/instrument.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "replication/logicalworker.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "storage/lwlock.h"
#include "tcop/dest.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/setting_entries.h"
#include "pgraft/shmem.h"
#include "pgraft/sleepers.h"

#define PREPARE_WAIT_MS 10000	/* for a position somewhat beyond the PREPARE
								 * record */
#define ERROR_RESPONSE 'E'

static void after_transaction(XactEvent event, void *arg);
static void process_utility(PlannedStmt *statement, const char *query_string,
							bool read_only_tree, ProcessUtilityContext context,
							ParamListInfo parameters, QueryEnvironment *environment,
							DestReceiver *destination, QueryCompletion *completion);
static void guard_commit(bool tried_to_write);
static void guard_prepare(void);
static void guard_record(XLogRecPtr end, bool commit);
static int	put_message(char type, const char *data, size_t length);
static bool is_guarded(void);
static XLogRecPtr unless_confirmed(XLogRecPtr end);
static void record_local_commit(void);
static bool wrote_wal(void);
static int	wait_mode(bool commit);
static bool wait_for_quorum(XLogRecPtr lsn, int mode);
static void withhold_answer(void);

static ProcessUtility_hook_type previous_process_utility = NULL;
static const PQcommMethods *original = NULL;
static PQcommMethods wrapped;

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
	original = PqCommMethods;
	wrapped = *original;
	wrapped.putmessage = put_message;
	PqCommMethods = &wrapped;
	pgraft_ha_install_cancelled_commits();
}

/*
 * Withholds the answer to a COMMIT or PREPARE that the sync set does not have.  Also
 * records how far commits have been acknowledged.
 */
static void
after_transaction(XactEvent event, void *arg)
{
	bool		tried_to_write;
	bool		is_overtaken;

	(void) arg;
	if (event == XACT_EVENT_PRE_COMMIT)
	{
		had_written = XactLastRecEnd != InvalidXLogRecPtr;
		records_before = pgWalUsage.wal_records;
		if (TransactionIdIsValid(GetTopTransactionIdIfAny()))
		{
			/* all databases see the position of an origin */
			pgraft_ha_begin_commit(pgraft_ha_applied_origin() != 0);
			pgraft_ha_watch_for_cancel();
		}
	}
	else if (event == XACT_EVENT_PRE_PREPARE)
		pgraft_ha_watch_for_cancel();
	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_PREPARE && event != XACT_EVENT_ABORT)
		return;
	pgraft_ha_stop_watching_for_cancel();
	tried_to_write = pgraft_ha_tries_to_write();
	is_overtaken = pgraft_ha_restore_has_overtaken();
	pgraft_ha_attempt = (PgraftAttempt) {0};
	if (event == XACT_EVENT_ABORT)
	{
		pgraft_ha_end_commit(InvalidXLogRecPtr);
		return;
	}

	/*
	 * A synchronous wait that saw the postmaster die has abandoned its client
	 * and wants to exit, but requests no interrupt: the main loop would read
	 * standard input for the next command.  Where that is a terminal or a
	 * pipe, the process would stay, and its shared memory keep the next
	 * server from starting.
	 */
	if (ProcDiePending)
		InterruptPending = true;
	if (event == XACT_EVENT_COMMIT)
		guard_commit(tried_to_write);
	else if (is_guarded())
		guard_prepare();
	if (is_overtaken)
		withhold_answer();
}

/*
 * Waits for what a commit rests on.  A tool resumes from the position of its origin, and confirms
 * that position.  It may be that of an unconfirmed commit, so taking up an origin counts as a retry.
 */
static void
guard_commit(bool tried_to_write)
{
	static int	previous_origin = 0;
	int			origin = pgraft_ha_applied_origin();
	bool		is_retry = tried_to_write || (origin != 0 && origin != previous_origin);

	previous_origin = origin;

	/* a reader that pruned a page has written WAL, but nothing to lose */
	if (TransactionIdIsValid(GetTopTransactionIdIfAny()))
	{
		if (wrote_wal())
		{
			pgraft_ha_note_commit(XactLastCommitEnd);
			pgraft_ha_end_commit(unless_confirmed(XactLastCommitEnd));
			if (origin != 0 || (SyncRepRequested() && whereToSendOutput == DestRemote))
				guard_record(XactLastCommitEnd, true);
			else if (SyncRepRequested())	/* others can see a worker's
											 * commit */
				(void) pgraft_ha_is_confirmed(XactLastCommitEnd, wait_mode(true));
			else if (whereToSendOutput == DestRemote)
				record_local_commit();
			return;
		}
		pgraft_ha_end_commit(InvalidXLogRecPtr);
	}
	if (is_retry && is_guarded() && !pgraft_ha_await_visible_commits(wait_mode(false)))
		withhold_answer();
}

/*
 * Withholds the answer to PREPARE unless the sync set has it.
 *
 * The flushed WAL may end within another record, which a successor of this primary need not
 * have.  One whose last whole record ends after the start of the PREPARE has all of it.
 */
static void
guard_prepare(void)
{
	XLogRecPtr	flushed = GetFlushRecPtr(NULL);

	if ((!SyncRepRequested() && !pgraft_ha_await_record(ProcLastRecPtr + 1, SYNC_REP_WAIT_FLUSH)) ||
		!wait_for_quorum(flushed, wait_mode(false)))
		withhold_answer();
	else
		guard_record(ProcLastRecPtr + 1, false);
}

/*
 * Withholds the answer to this transaction's own record unless it may be acknowledged.  If
 * PostgreSQL's wait for standbys has ended early, it is not begun again.  But the answer waits for
 * other reasons, for example while the primary resigns.
 */
static void
guard_record(XLogRecPtr end, bool commit)
{
	int			mode = wait_mode(commit);

	if ((SyncRepRequested() && !pgraft_ha_standbys_have(end, mode)) ||
		!pgraft_ha_await_record(end, pgraft_ha_applied_origin() != 0 ? SYNC_REP_WAIT_FLUSH : mode))
		withhold_answer();
	else if (commit)
		pgraft_ha_record_last_commit(end);
}

/*
 * Wraps pq_putmessage(): delays an error that a client may take as the success of its earlier attempt.
 * No hook sees each error before the client does.
 *
 * The transaction has not aborted yet, so it still holds the LWLocks under which the error was raised,
 * and a commit that it waits for may need them.  The abort would begin by releasing them, too.
 * LWLockReleaseAll() leaves InterruptHoldoffCount as it is.
 */
static int
put_message(char type, const char *data, size_t length)
{
	if (type == ERROR_RESPONSE && pgraft_ha_tries_to_write() && pgraft_ha_says_already_done(data, length) &&
		is_guarded())
	{
		LWLockReleaseAll();
		if (!pgraft_ha_await_visible_commits(wait_mode(false)))
		{
			withhold_answer();
			return 0;
		}
	}
	return original->putmessage(type, data, length);
}

/* Returns whether a client or a publisher relies on the standbys having this process's transactions. */
static bool
is_guarded(void)
{
	return ((SyncRepRequested() && whereToSendOutput == DestRemote) || pgraft_ha_applied_origin() != 0) &&
		!RecoveryInProgress();
}

/*
 * Returns the end of a commit if a retry must wait for it, and otherwise Invalid.  No retry rests on
 * the statistics of autovacuum, and a publisher sends the changes of a subscription again.
 */
static XLogRecPtr
unless_confirmed(XLogRecPtr end)
{
	if (!SyncRepRequested())
		return MyBackendType == B_AUTOVAC_WORKER || IsLogicalWorker() ? InvalidXLogRecPtr : end;
	return pgraft_ha_standbys_have(end, Max(wait_mode(true), SYNC_REP_WAIT_FLUSH)) ? InvalidXLogRecPtr : end;
}

/*
 * Records a commit with synchronous_commit = local or off, and withholds its answer if it
 * lies beyond a handover.  A failover may lose such commits.  But an unhealthy primary must
 * not resign to a member that lacks arbitrarily many of them, and a switchover loses none.
 */
static void
record_local_commit(void)
{
	static const GucSource *source = NULL;

	/*
	 * src/ha/durability.c reports this, unless the session has chosen the
	 * value itself
	 */
	if (source == NULL)
		source = pgraft_source_address("synchronous_commit");
	if (*source >= PGC_S_GLOBAL && *source <= PGC_S_DATABASE_USER &&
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
 * Notices attempts to write, and guards COMMIT PREPARED and ROLLBACK PREPARED.  These run in a
 * transaction that has no id and writes nothing itself, so after_transaction() skips them.
 */
static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	Node	   *tree = statement->utilityStmt;
	volatile bool commits = IsA(tree, TransactionStmt) &&
		((TransactionStmt *) tree)->kind == TRANS_STMT_COMMIT_PREPARED;
	volatile bool finishes = commits ||
		(IsA(tree, TransactionStmt) && ((TransactionStmt *) tree)->kind == TRANS_STMT_ROLLBACK_PREPARED);

	pgraft_ha_attempt.writes |= finishes || pgraft_ha_utility_writes(tree);
	if (!finishes && (pgraft_ha_runs_procedure || !(IsA(tree, CallStmt) || IsA(tree, DoStmt))))
	{
		previous_process_utility(statement, query_string, read_only_tree, context,
								 parameters, environment, destination, completion);
		return;
	}
	if (finishes)
	{
		pgraft_ha_begin_commit(true);
		pgraft_ha_watch_for_cancel();
	}
	pgraft_ha_runs_procedure = !finishes;
	PG_TRY();
	{
		previous_process_utility(statement, query_string, read_only_tree, context,
								 parameters, environment, destination, completion);
	}
	PG_FINALLY();
	{
		pgraft_ha_runs_procedure = false;
		pgraft_ha_stop_watching_for_cancel();
		pgraft_ha_end_commit(finishes ? unless_confirmed(XactLastRecEnd) : InvalidXLogRecPtr);
	}
	PG_END_TRY();
	if (!finishes)
		return;
	pgraft_ha_attempt.writes = false;
	if (commits && !SyncRepRequested())
		pgraft_ha_record_acknowledged_locally(XactLastRecEnd);
	if (is_guarded())
		guard_record(XactLastRecEnd, commits);
}

/*
 * Returns the wait mode for synchronous_commit.  As in SyncRepWaitForLSN(), only a commit
 * waits for replay.  A retry does not: a standby reports its replay at once only for a commit
 * that has asked for that.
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
	raft_time	deadline = pgraft_monotonic_ms() + PREPARE_WAIT_MS;
	bool		goes_on = true;

	while (goes_on && !pgraft_ha_standbys_have(lsn, mode))
	{
		raft_time	now = pgraft_monotonic_ms();

		goes_on = now < deadline && pgraft_sleep(PGRAFT_AWAITS_STANDBYS + mode, (long) (deadline - now));
	}
	pgraft_end_sleep();
	return goes_on;
}

/*
 * Discards all further output to the client, and requests the end of the session.  A background
 * worker loses its connections, because it could confirm the commit before it notices the request.
 */
static void
withhold_answer(void)
{
	Assert(!RecoveryInProgress());
	if (MyBackendType == B_BG_WORKER)
		pgraft_ha_disconnect_worker();
	whereToSendOutput = DestNone;
	ProcDiePending = true;
	InterruptPending = true;
	pg_atomic_fetch_add_u64(&pgraft_ha_shared->guarded, 1);
}
