/*-------------------------------------------------------------------------
 *
 * recovery_shmem.c
 *	  Sizes shared memory for what recovery replays, regardless of this server's settings.
 *
 * A standby needs shared memory for the transactions, locks and prepared transactions of
 * its primary.  PostgreSQL compares five settings instead: max_connections,
 * max_worker_processes, max_wal_senders, max_prepared_transactions and
 * max_locks_per_transaction.  With lower values than pg_control has, it does not start, and
 * when the primary restarts with higher ones, it stops replaying.  Since every start is
 * that of a standby here, no order of restarts could lower them.
 *
 * So shared memory is made as large as pg_control requires.  The settings stay in force,
 * with one exception:
 *
 *	connections, workers, senders	MaxBackends grows, and the extra processes are never used
 *	locks							the table is larger than the setting says
 *	prepared transactions			the setting itself is raised until the next restart,
 *									because it is both the size and the limit.  After a clean
 *									shutdown of a primary nothing remains to be replayed, and
 *									the configured value applies at once.
 *
 * A raised setting would pass from each primary to its successor, and could never be lowered.  So a
 * standby that was stopped cleanly starts with a lower value if that is the cluster's shared setting.
 * It takes the primary's value only if it runs short.  Any other lower value may be an oversight, which
 * must not fail PREPARE TRANSACTION after a failover.
 *
 * For PostgreSQL's comparison at the start, the copy of pg_control in shared memory has the
 * lower value of each pair.  The true values are restored afterwards.  The comparison at a
 * change of the primary's settings is skipped.
 *
 * MaxBackends always includes some spare walsenders (sender_slots.c).
 *
 * If the primary has since been given more than this server has memory for, replay
 * continues until the memory is exhausted, which may never happen.  The startup process
 * then waits instead of exiting with its error, and "pgraft ha" has shared memory recreated
 * with a larger size.  There may be no memory at all for prepared transactions, so it does
 * that as soon as the primary may have more of them.  All standbys reach such a record at
 * the same moment, and the cluster needs a majority, so they take turns.
 *
 * pgraft_ha_request_recovery_shmem() runs in the postmaster, in shmem_request_hook and
 * whenever shared memory is about to be recreated.  pgraft_ha_init_recovery_shmem() runs in
 * shmem_startup_hook.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/recovery_shmem.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>
#include <unistd.h>

#include "access/twophase.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogreader.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "libpq/pqsignal.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "replication/walsender.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "storage/lock.h"
#include "storage/lwlock.h"
#include "storage/pmsignal.h"
#include "storage/proc.h"
#include "storage/shmem.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/settings.h"

#define TWOPHASE_DIR "pg_twophase"
#define PREPARED_AT_LEAST 8		/* when it turns out that some are needed */
#define MAX_DOUBLED 5			/* then something else is wrong */
#define WAIT_US 10000
#define WAIT_FOR_WORKER 500		/* waits for "pgraft ha" to be running again */

typedef struct RecoveryShmem
{
	int64		backends;
	int64		prepared;
	int64		locks;			/* in total */
} RecoveryShmem;

static void read_needed(const ControlFileData *control, RecoveryShmem *needed);
static int	count_prepared_files(void);
static void request_more(int code, Datum arg);
static void start_redo(void);
static void redo_xlog(XLogReaderState *record);
static void watch_for_shortage(ErrorData *error);
static void wait_for_recovery_shmem(int code, Datum arg);
static void end_waiting(SIGNAL_ARGS);

static RmgrData original;

/* in the postmaster: the configured sizes, and the actual ones */
static int	set_backends = 0;
static int	set_prepared = 0;
static int	set_locks = 0;
static RecoveryShmem recovery_shmem;
static int	times_doubled = 0;
static int	outdated_prepared = 0;	/* the primary's value, if the shared
									 * setting has been lowered; else 0 */

/* in the startup process */
static emit_log_hook_type previous_log_hook = NULL;
static bool is_short = false;
static volatile sig_atomic_t is_shut_down = false;

void
pgraft_ha_install_recovery_shmem(void)
{
	original = RmgrTable[RM_XLOG_ID];
	RmgrTable[RM_XLOG_ID].rm_startup = start_redo;
	RmgrTable[RM_XLOG_ID].rm_redo = redo_xlog;
}

/* ----------------------------------------------------------------
 * In the postmaster
 * ----------------------------------------------------------------
 */

void
pgraft_ha_request_recovery_shmem(bool short_of_recovery_shmem)
{
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);
	RecoveryShmem needed;
	int			shared;

	if (set_backends == 0)
	{
		set_backends = Min(MaxBackends + PGRAFT_HA_SPARE_SENDERS, (int) MAX_BACKENDS);
		set_prepared = max_prepared_xacts;
		set_locks = max_locks_per_xact;
		if (control->state == DB_SHUTDOWNED_IN_RECOVERY && set_prepared < control->max_prepared_xacts &&
			pgraft_read_shared_integer("max_prepared_transactions", &shared) && shared == set_prepared)
			outdated_prepared = control->max_prepared_xacts;
	}
	if (short_of_recovery_shmem)
		outdated_prepared = 0;
	read_needed(control, &needed);
	pfree(control);

	/* pg_control may have lower settings by now than the WAL that is replayed */
	times_doubled = short_of_recovery_shmem ? times_doubled : 0;
	if (short_of_recovery_shmem && needed.backends <= recovery_shmem.backends &&
		needed.prepared <= recovery_shmem.prepared &&
		needed.locks <= recovery_shmem.locks)
	{
		times_doubled++;
		needed.backends = 2 * recovery_shmem.backends;
		needed.prepared = Max(2 * recovery_shmem.prepared, PREPARED_AT_LEAST);
		needed.locks = 2 * recovery_shmem.locks;
	}
	MaxBackends = (int) Min(Max(needed.backends, set_backends), Max((int64) MAX_BACKENDS, set_backends));
	max_prepared_xacts = (int) Min(Max(needed.prepared, set_prepared), (int64) MAX_BACKENDS);
	recovery_shmem.backends = MaxBackends;
	recovery_shmem.prepared = max_prepared_xacts;
	recovery_shmem.locks = Max(needed.locks, set_locks * (recovery_shmem.backends + recovery_shmem.prepared));
	max_locks_per_xact = (int) (recovery_shmem.locks / (recovery_shmem.backends +
														recovery_shmem.prepared)) + 1;
}

/* Computes what the WAL to be replayed may need, as far as pg_control knows. */
static void
read_needed(const ControlFileData *control, RecoveryShmem *needed)
{
	int			others = set_backends - MaxConnections - max_worker_processes - max_wal_senders;

	needed->backends = (int64) control->MaxConnections + control->max_worker_processes +
		control->max_wal_senders + others;
	needed->prepared = count_prepared_files();
	if (control->state != DB_SHUTDOWNED && control->max_prepared_xacts != outdated_prepared)
		needed->prepared = Max(needed->prepared, control->max_prepared_xacts);
	needed->locks = control->max_locks_per_xact * (needed->backends + needed->prepared);
}

/* Returns the number of prepared transactions in pg_twophase. */
static int
count_prepared_files(void)
{
	DIR		   *directory = AllocateDir(TWOPHASE_DIR);
	struct dirent *entry;
	int			n = 0;

	while ((entry = ReadDir(directory, TWOPHASE_DIR)) != NULL)
		if (entry->d_name[0] != '.')
			n++;
	FreeDir(directory);
	return n;
}

void
pgraft_ha_init_recovery_shmem(bool reads_archive)
{
	ControlFileData *control = pgraft_ha_shared_control_file();
	int			n;

	/* the raised value was for the size of the lock table only */
	max_locks_per_xact = set_locks;

	/*
	 * the additional processes are in the list of walsenders, which have no
	 * use for them
	 */
	for (n = MaxBackends - set_backends; n > 0; n--)
		pgraft_drop_free_walsender();

	on_shmem_exit(request_more, (Datum) 0);
	pgraft_ha_shared->more_recovery_shmem_is_useless = times_doubled >= MAX_DOUBLED;
	if (!reads_archive)
		return;
	pgraft_ha_shared->true_settings.connections = control->MaxConnections;
	pgraft_ha_shared->true_settings.workers = control->max_worker_processes;
	pgraft_ha_shared->true_settings.senders = control->max_wal_senders;
	pgraft_ha_shared->true_settings.prepared = control->max_prepared_xacts;
	pgraft_ha_shared->true_settings.locks = control->max_locks_per_xact;
	pgraft_ha_shared->settings_lowered = true;
	control->MaxConnections = Min(control->MaxConnections, MaxConnections);
	control->max_worker_processes = Min(control->max_worker_processes, max_worker_processes);
	control->max_wal_senders = Min(control->max_wal_senders, max_wal_senders);
	control->max_prepared_xacts = Min(control->max_prepared_xacts, max_prepared_xacts);
	control->max_locks_per_xact = Min(control->max_locks_per_xact, max_locks_per_xact);
}

/*
 * Computes the size again before the postmaster recreates shared memory after a crash or a
 * demotion.  The old shared memory still exists at that point.
 */
static void
request_more(int code, Datum arg)
{
	(void) code;
	(void) arg;
	if (!proc_exit_inprogress)
		pgraft_ha_request_recovery_shmem(pgraft_ha_shared->short_of_recovery_shmem);
}

ControlFileData *
pgraft_ha_shared_control_file(void)
{
	bool		found;
	ControlFileData *control = ShmemInitStruct("Control File", sizeof(ControlFileData), &found);

	if (!found)
		elog(FATAL, "pg_control is not in shared memory");
	return control;
}

/* ----------------------------------------------------------------
 * In the startup process and in "pgraft ha"
 * ----------------------------------------------------------------
 */

void
pgraft_ha_restore_control_file(void)
{
	ControlFileData *control;

	if (!pgraft_ha_shared->settings_lowered)
		return;
	control = pgraft_ha_shared_control_file();
	LWLockAcquire(ControlFileLock, LW_EXCLUSIVE);
	if (pgraft_ha_shared->settings_lowered && RecoveryInProgress())
	{
		control->MaxConnections = pgraft_ha_shared->true_settings.connections;
		control->max_worker_processes = pgraft_ha_shared->true_settings.workers;
		control->max_wal_senders = pgraft_ha_shared->true_settings.senders;
		control->max_prepared_xacts = pgraft_ha_shared->true_settings.prepared;
		control->max_locks_per_xact = pgraft_ha_shared->true_settings.locks;
		update_controlfile(DataDir, control, true);
	}
	pgraft_ha_shared->settings_lowered = false;
	LWLockRelease(ControlFileLock);
}

/*
 * Prepares the startup process for its first record: restores pg_control, discards saved
 * unlogged tables, and begins to watch for a shortage of shared memory.
 */
static void
start_redo(void)
{
	if (original.rm_startup != NULL)
		original.rm_startup();
	pgraft_ha_restore_control_file();
	pgraft_ha_forget_unlogged();
	previous_log_hook = emit_log_hook;
	emit_log_hook = watch_for_shortage;
	before_shmem_exit(wait_for_recovery_shmem, (Datum) 0);
}

/*
 * Replays a record of the XLOG resource manager.  A change of the primary's settings is
 * replayed with hot standby switched off, so that PostgreSQL compares nothing.
 */
static void
redo_xlog(XLogReaderState *record)
{
	bool		hot_standby = EnableHotStandby;
	uint8		info = XLogRecGetInfo(record) & ~XLR_INFO_MASK;
	xl_parameter_change change;

	if (info == XLOG_CHECKPOINT_SHUTDOWN || info == XLOG_CHECKPOINT_ONLINE ||
		info == XLOG_END_OF_RECOVERY)
		pgraft_ha_keep_replayed_timeline(record);
	if (info != XLOG_PARAMETER_CHANGE)
	{
		original.rm_redo(record);
		return;
	}
	memcpy(&change, XLogRecGetData(record), sizeof(change));
	EnableHotStandby = false;
	original.rm_redo(record);
	EnableHotStandby = hot_standby;
	pgraft_ha_shared->may_be_short = change.max_prepared_xacts > max_prepared_xacts &&
		change.max_prepared_xacts != outdated_prepared;
}

/*
 * Notices an error that means a shortage of shared memory.  Any error ends the startup
 * process, and with it the server.
 */
static void
watch_for_shortage(ErrorData *error)
{
	static const char *const shortages[] = {
		"maximum number of prepared transactions reached",
		"too many KnownAssignedXids",
		"out of shared memory"
	};
	size_t		i;

	if (previous_log_hook != NULL)
		previous_log_hook(error);
	for (i = 0; error->elevel >= ERROR && i < lengthof(shortages); i++)
		if (error->message_id != NULL && strcmp(error->message_id, shortages[i]) == 0)
			is_short = true;
}

/*
 * Delays the exit of the startup process after such an error, until "pgraft ha" has the
 * postmaster end all processes.
 */
static void
wait_for_recovery_shmem(int code, Datum arg)
{
	int			times_alone = 0;

	(void) code;
	(void) arg;
	if (!is_short || pgraft_ha_shared->more_recovery_shmem_is_useless)
		return;
	pqsignal(SIGTERM, end_waiting);
	pgraft_ha_shared->short_of_recovery_shmem = true;
	while (!is_shut_down && times_alone < WAIT_FOR_WORKER && PostmasterIsAlive())
	{
		pgraft_ha_wake_executor();
		times_alone = pgraft_ha_shared->ha_latch != NULL ? 0 : times_alone + 1;
		pg_usleep(WAIT_US);
	}
}

/* Handles SIGTERM during that wait. */
static void
end_waiting(SIGNAL_ARGS)
{
	pgraft_ignore_signal();
	is_shut_down = true;
}
