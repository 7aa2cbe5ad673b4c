/*-------------------------------------------------------------------------
 *
 * executor.c
 *	  The "pgraft ha" worker: makes this server do what the cluster document says.
 *
 * The worker is one loop without a database connection.  Each turn observes this server,
 * lets the role policy (role_policy.h) compare it with the document, and performs the
 * resulting action.  Every action is idempotent, so the worker simply continues after an
 * error or a restart.  Its state is in shared memory (PgraftHaLocal), and in files if it
 * must survive a crash (local_state.c).
 *
 * The worker may block: on a proposal, a checkpoint, or sessions that have yet to exit.
 * Safety does not depend on it.  The consensus worker closes the fence and the seal as soon
 * as it applies a newer epoch, except that the last WAL of a primary that was shut down may
 * still come in.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/executor.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "libpq/pqsignal.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "postmaster/postmaster.h"
#include "storage/condition_variable.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/pmsignal.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/ps_status.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/copy.h"
#include "pgraft/crash_restart.h"
#include "pgraft/ha_problems.h"
#include "pgraft/role_flags.h"
#include "pgraft/overruled.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"
#include "idle.h"

#define ERROR_PAUSE_MS 100
#define REPEAT_ERROR_MS 10000
#define RETRY_FILES_MS 2000

PGDLLEXPORT void pgraft_ha_main(Datum main_arg);

static void set_up(void);
static void at_exit(int code, Datum arg);
static void report_error(void);
static long run_turn(void);
static long take_step(void);
static void observe(void);
static void observe_membership(void);
static void obey_document(void);
static long run_policy(void);
static bool pauses_before(const PgraftRoleAction *action);
static bool propose(PgraftHaCommand *command);
static void update_files(void);
static bool announce(void);
static void write_hosts_file(void);
static void reread_wal_state(void);
static void complete_start(const PgraftHaDocument *document, bool in_recovery);

static PgraftHaTurn *const here = &pgraft_ha_turn;
static PgraftRolePolicy policy;
static PgraftRoleInput input;
static uint32 document_version = 0;

/* ----------------------------------------------------------------
 * Process
 * ----------------------------------------------------------------
 */

/* Main function of the worker: runs turns until shutdown, and sleeps between them. */
void
pgraft_ha_main(Datum main_arg)
{
	sigjmp_buf	on_error;
	MemoryContext context;

	(void) main_arg;
	set_up();
	context = AllocSetContextCreate(TopMemoryContext, "pgraft ha", ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(context);

	if (sigsetjmp(on_error, 1) != 0)
	{
		/* an error ends the turn, not the process */
		error_context_stack = NULL;
		HOLD_INTERRUPTS();
		MemoryContextSwitchTo(context);
		MemoryContextReset(context);
		report_error();
		LWLockReleaseAll();
		ConditionVariableCancelSleep();
		pgstat_report_wait_end();
		FlushErrorState();
		RESUME_INTERRUPTS();
		(void) WaitLatch(MyLatch, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, ERROR_PAUSE_MS,
						 pgraft_wait_event());
	}
	PG_exception_stack = &on_error;

	/* WaitLatch() does not notice a dead postmaster while the latch is set */
	while (!ShutdownRequestPending && PostmasterIsAlive())
	{
		long		pause = run_turn();
		long		until_retry = pgraft_ha_hasten_reconnect();

		MemoryContextReset(context);
		pgraft_ha_await_turn(Min(pause, until_retry));
	}
	if (here->local.promoted_epoch != 0 && ShutdownRequestPending)
	{
		pgraft_ha_record_slots(true);
		pgraft_ha_keep_wal_for_own_rewind(&here->document);
	}
	proc_exit(1);
}

/*
 * Installs the signal handlers, publishes the worker's latch, and loads the state of its
 * predecessor.
 */
static void
set_up(void)
{
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	(void) pgraft_dsa();
	before_shmem_exit(at_exit, (Datum) 0);
	SpinLockAcquire(&pgraft_ha_shared->latch_lock);
	pgraft_ha_shared->ha_latch = MyLatch;
	SpinLockRelease(&pgraft_ha_shared->latch_lock);

	/* what an earlier process has known since the server started */
	pgraft_ha_read_local(&here->local);
	here->local.worker_pid = MyProcPid;
	here->local.promoted_behind = pgraft_ha_read_epoch(PGRAFT_FILE_PROMOTED_BEHIND);
	(void) pgraft_ha_read_wal(&here->wal);
	pgraft_ha_publish();

	/* cache the answer now: recovery removes the file that it depends on */
	(void) pgraft_ha_is_restoring();
}

/* Removes the worker's latch and pid from shared memory. */
static void
at_exit(int code, Datum arg)
{
	(void) code;
	(void) arg;
	SpinLockAcquire(&pgraft_ha_shared->latch_lock);
	pgraft_ha_shared->ha_latch = NULL;
	SpinLockRelease(&pgraft_ha_shared->latch_lock);
	here->local.worker_pid = 0;
	pgraft_ha_publish();
}

/*
 * Logs the current error, unless the same one was logged in the last 10 seconds.  On a full
 * disk each turn fails in the same way, and the log may share that disk.
 */
static void
report_error(void)
{
	static raft_time reported_at = 0;
	static char reported[256];
	const char *message = CopyErrorData()->message;

	if (strncmp(message, reported, sizeof(reported) - 1) == 0 &&
		pgraft_monotonic_ms() - reported_at < REPEAT_ERROR_MS)
		return;
	EmitErrorReport();
	strlcpy(reported, message, sizeof(reported));
	reported_at = pgraft_monotonic_ms();
}

/* Runs one turn.  Returns the milliseconds until the next one, unless the worker is woken earlier. */
static long
run_turn(void)
{
	/* before the document, so that a loaded one is the new cluster's */
	bool		had_returned = pgraft_ha_has_returned();
	bool		is_held;
	long		until_probe;
	long		pause;

	if (ConfigReloadPending)
	{
		ConfigReloadPending = false;
		ProcessConfigFile(PGC_SIGHUP);
		pgraft_log_overruled();
	}

	/* first, because a task may be the cure for a server whose turns fail */
	pgraft_ha_watch_address();
	if (pgraft_ha_watch_task(&here->local))
		pgraft_ha_publish();

	/*
	 * read before the document, so that the copy is at least as new as the
	 * flag
	 */
	input.loaded = pgraft_ha_shared->document_loaded != 0;
	pg_read_barrier();
	pgraft_ha_refresh_document(&here->document, &document_version);
	reread_wal_state();

	/*
	 * read once, or a demotion could precede the work due at the end of
	 * recovery
	 */
	input.in_recovery = RecoveryInProgress();
	if (!input.in_recovery)
		pgraft_ha_hold_promotion(false);
	complete_start(&here->document, input.in_recovery);
	pgraft_ha_end_revoked_senders();
	pgraft_watch_other_workers();
	pgraft_ha_watch_poolers();
	pgraft_ha_watch_proxies(&here->document, pgraft_ha_task_stops_server());
	is_held = pgraft_ha_watch_upgrade(&here->document);
	until_probe = pgraft_ha_watch_fitness(&here->document);
	pause = take_step();
	pause = Min(pause, until_probe);
	if (pgraft_ha_is_settled(&here->document) && here->wal.epoch == here->document.epoch &&
		(here->local.role == PGRAFT_HA_ROLE_PRIMARY || here->local.role == PGRAFT_HA_ROLE_STANDBY))
	{
		pgraft_ha_mark_data(&here->wal);
		if (had_returned && input.loaded)
			pgraft_ha_end_return();
	}
	pgraft_ha_notify_role_change(&here->local, &here->document);
	if (input.loaded)
	{
		long		until_answer = pgraft_ha_watch_archive_timelines(&here->document);

		pause = Min(pause, until_answer);
		pgraft_ha_log_wait(&here->document, &here->local);
		pgraft_ha_watch_source(&here->document);
	}
	if (here->local.role == PGRAFT_HA_ROLE_STANDBY)
		pgraft_ha_watch_timeline_ends();
	return is_held ? Min(pause, PGRAFT_NEAR_MS) : pause;
}

/*
 * Completes what the postmaster has prepared for this start, once recovery has begun.  Also
 * restarts recovery if it needs more shared memory.
 */
static void
complete_start(const PgraftHaDocument *document, bool in_recovery)
{
	pgraft_ha_watch_recovery_shmem(document);
	if (!pgraft_ha_recovery_has_begun())
		return;
	pgraft_ha_restore_control_file();
	if (!in_recovery)
	{
		pgraft_ha_complete_unlogged();
		pgraft_ha_record_restored();
	}
	if (document->phase != PGRAFT_HA_NONE)
		pgraft_ha_claim_data();
}

/*
 * Reads the WAL state file again if the walreceiver has recorded a newer epoch, and
 * publishes the epoch and the tag.
 */
static void
reread_wal_state(void)
{
	uint64		received = pg_atomic_read_u64(&pgraft_ha_shared->received_epoch);

	if (received != 0 && received != here->wal.epoch && RecoveryInProgress())
		(void) pgraft_ha_read_wal(&here->wal);
	if (here->local.wal_epoch == here->wal.epoch && here->local.wal_tag == here->wal.tag)
		return;

	/*
	 * an unhealthy primary resigns only to a member that reports WAL of its
	 * epoch
	 */
	here->local.wal_epoch = here->wal.epoch;
	here->local.wal_tag = here->wal.tag;
	pgraft_ha_publish();
}

/* ----------------------------------------------------------------
 * One step
 * ----------------------------------------------------------------
 */

/*
 * Applies the document and runs the role policy, or the step of a restore or a witness.
 * Returns the milliseconds until the next turn.
 */
static long
take_step(void)
{
	observe_membership();
	observe();
	pgraft_ha_watch_commits(&input);
	if (!pgraft_role_obeys_document(&input))
		return run_policy();
	obey_document();

	/*
	 * An announcement may take two commands.  A new member that streamed
	 * between them would enter the sync set before its site is known.
	 */
	if (announce() || input.in_recovery != RecoveryInProgress())
		return 0;
	pgraft_ha_watch_order();
	if (!input.in_recovery)
		return here->document.phase == PGRAFT_HA_DRAINING && pgraft_ha_pauses_at("drain") ?
			PGRAFT_NEAR_MS : run_policy();

	/*
	 * recovery ends before the end of its WAL, so it has nothing to report
	 * (start.c)
	 */
	if (pgraft_ha_is_restoring())
	{
		pgraft_ha_set_role(PGRAFT_HA_ROLE_STARTING, "recovering to the configured target");
		return PGRAFT_CALM_MS;
	}
	if (pgraft_ha_is_witness())
		return pgraft_ha_witness_step();
	return pgraft_ha_demand_restored() ? PGRAFT_NEAR_MS : run_policy();
}

/* Fills the part of the input that is the same in recovery and out of it. */
static void
observe(void)
{
	input.now = pgraft_monotonic_ms();
	input.epoch_age = (raft_time) pgraft_ha_elapsed_ms();
	input.vacancy_age = input.now - Min(input.now, pg_atomic_read_u64(&pgraft_ha_shared->vacant_at));
	input.election_timeout = (raft_time) pgraft_election_timeout;
	input.id = (uint32) pgraft_node_id;
	input.system_identifier = GetSystemIdentifier();
	input.document = &here->document;
	input.role = here->local.role;
	input.wal.epoch = here->wal.epoch;
	input.wal.tag = here->wal.tag;
	input.confirmed_lsn = pgraft_ha_recorded_position();
	input.has_old_wal = pg_atomic_read_u32(&pgraft_ha_shared->has_old_wal) != 0;
	input.overwritten = pg_atomic_read_u32(&pgraft_ha_shared->recorded_overwritten) != 0;
}

/*
 * Observes whether this member was removed from the cluster, or has met a takeover.  Clears
 * the published failure if it is a member again.
 */
static void
observe_membership(void)
{
	PgraftStatus status;

	pgraft_read_status(&status);
	if (status.worker_state != PGRAFT_WORKER_REMOVED && here->local.has_left)
	{
		/* it is a member again */
		here->local.has_left = false;
		here->local.failure[0] = '\0';
		pgraft_ha_publish();
	}
	input.removed = status.worker_state == PGRAFT_WORKER_REMOVED;
	input.is_taken_over = status.is_taken_over;
	input.has_returned = pgraft_ha_has_returned();
}

/* Applies the cluster's sync set and settings, and reports this member's problems. */
static void
obey_document(void)
{
	pgraft_ha_apply_sync(&here->document);
	if (here->local.sync_generation != here->document.sync_generation)
	{
		here->local.sync_generation = here->document.sync_generation;
		pgraft_ha_publish();
	}
	update_files();
	pgraft_ha_watch_problems(&here->document);
}

/* Performs the actions of the role policy until one ends the turn.  Returns like take_step(). */
static long
run_policy(void)
{
	PgraftRoleAction action;

	input.performed = 0;
	do
	{
		if (input.in_recovery)
			pgraft_ha_observe_standby(&input);
		else if (input.loaded || input.removed)
			pgraft_ha_observe_primary(&input);
		observe();
		input.is_catching_up = input.loaded && pgraft_ha_watch_catch_up();
		if (input.overwritten && input.loaded)
			pgraft_ha_show_lost_wal(InvalidXLogRecPtr);
		pgraft_role_step(&policy, &input, &action);
		if (pauses_before(&action))
			return PGRAFT_NEAR_MS;
		if (input.in_recovery)
			pgraft_ha_act_as_standby(&action, &input.standby);
		else
			pgraft_ha_act_as_primary(&action, &input);
		if (action.has_caught_up)
			pgraft_ha_end_old_wal();
		pgraft_ha_set_role(action.role, action.activity);
		input.performed |= 1u << action.kind;
	} while (pgraft_role_is_partial(action.kind));
	if (action.proposes && !propose(&action.command))
		return Max(action.next_turn, PGRAFT_NEAR_MS);
	return action.next_turn;
}

/* Returns whether pgraft.developer_pause_at names the step that this action belongs to. */
static bool
pauses_before(const PgraftRoleAction *action)
{
	const char *step = NULL;

	if (action->upstream != NULL && here->document.phase != PGRAFT_HA_ASSIGNED)
		step = "follow";
	else if (action->kind == PGRAFT_ROLE_PROMOTE)
		step = "promote";
	else if (action->kind == PGRAFT_ROLE_CLAIM)
		step = "promoted";
	else if (action->command.kind == PGRAFT_HA_REPORT)
		step = "report";
	else if (action->command.kind == PGRAFT_HA_DEMOTED)
		step = "demoted";
	else if (action->command.kind == PGRAFT_HA_DRAINED)
		step = "drained";
	if (step == NULL || !pgraft_ha_pauses_at(step))
		return false;
	if (action->kind == PGRAFT_ROLE_REPORT)
		pgraft_ha_set_role(action->role, action->activity);
	return true;
}

/* Proposes a command of the role policy, and logs a report.  Returns like pgraft_ha_try_propose(). */
static bool
propose(PgraftHaCommand *command)
{
	const PgraftHaWalEnd *wal = &command->as.report.wal;

	if (!pgraft_ha_try_propose(command))
		return false;
	if (command->kind == PGRAFT_HA_REPORT)
		ereport(LOG,
				(errmsg("pgraft: reported WAL of epoch %llu up to %X/%X on timeline %u after %lld ms",
						(unsigned long long) wal->epoch, LSN_FORMAT_ARGS(wal->lsn), wal->timeline,
						pgraft_ha_elapsed_ms())));
	return true;
}

/*
 * Updates the configuration files and the lists of members.  This fails on a full disk, but
 * commits and failovers do not depend on it, so an error only postpones it.
 */
static void
update_files(void)
{
	static raft_time failed_at = 0;
	MemoryContext context = CurrentMemoryContext;

	if (failed_at != 0 && pgraft_monotonic_ms() - failed_at < RETRY_FILES_MS)
		return;
	PG_TRY();
	{
		pgraft_ha_write_auto();
		pgraft_ha_watch_space(&here->document);
		pgraft_ha_watch_settings(&here->document);
		write_hosts_file();
		pgraft_ha_watch_hba();
		pgraft_ha_watch_includes();
		pgraft_ha_copy_clock_periods();
		failed_at = 0;
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		if (failed_at == 0)
			EmitErrorReport();
		FlushErrorState();
		LWLockReleaseAll();
		failed_at = pgraft_monotonic_ms();
	}
	PG_END_TRY();
}

/*
 * Proposes this server's address and settings for the document, once it is a data member.  Returns
 * true if a command was applied.
 */
static bool
announce(void)
{
	const PgraftHaMember *known = pgraft_ha_known_member(&here->document, (uint32) pgraft_node_id);
	int			role = pgraft_ha_listed_role();
	PgraftStatus status;
	PgraftAnnouncement own;
	PgraftHaCommand command;
	char		secret[PGRAFT_HA_SECRET_SIZE];

	pgraft_read_status(&status);
	if (status.worker_state != PGRAFT_WORKER_RUNNING || role == RAFT_ROLE_NONE || role == RAFT_WITNESS)
		return false;
	memset(&own, 0, sizeof(own));
	own.incarnation = status.raft.incarnation;
	own.member.system_identifier = GetSystemIdentifier();
	own.member.port = (uint32) PostPortNumber;
	own.member.priority = pgraft_failover_priority;
	own.member.delayed = pgraft_ha_is_delayed(&here->local);
	strlcpy(own.member.host, pgraft_postgres_address[0] != '\0' ? pgraft_postgres_address : pgraft_address,
			sizeof(own.member.host));
	pgraft_ha_own_secret(secret);
	pgraft_ha_fingerprint(secret, own.member.fingerprint);
	pgraft_read_own_role_flags(&own.role_flags);
	if (known != NULL && known->sites != PGRAFT_HA_SITES_ANY && pgraft_ha_lacks_shared_settings())
	{
		own.role_flags.sites = known->sites;
		own.role_flags.role_flags |= known->role_flags & PGRAFT_HA_STANDBY_SITES;
	}
	if (here->document.phase == PGRAFT_HA_NONE)
		pgraft_ha_read_first_source(&own.source);
	return pgraft_role_announce(&policy, &input, &own, &command) && pgraft_ha_try_propose(&command);
}

/*
 * Writes the members' addresses to files when they change.  "pgraftctl rejoin" reads them,
 * since it has no server to query.  So do copies of the data, to find out that they are not
 * members (src/shared/copy.c).
 */
static void
write_hosts_file(void)
{
	static uint64 seen = 0;
	static char *recorded = NULL;
	char	   *endpoints;

	if (seen == here->document.changes || here->document.n_members == 0)
		return;
	endpoints = pgraft_format_endpoints(&here->document);
	if (recorded == NULL || strcmp(recorded, endpoints) != 0)
	{
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_HOSTS), pgraft_format_hosts(&here->document));
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_ENDPOINTS), endpoints);
		pgraft_ha_create_file(PGRAFT_DATA_ENDPOINTS_FILE, endpoints);
		if (recorded != NULL)
			pfree(recorded);
		recorded = MemoryContextStrdup(TopMemoryContext, endpoints);
	}
	seen = here->document.changes;
}
