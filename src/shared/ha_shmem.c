/*-------------------------------------------------------------------------
 *
 * ha_shmem.c
 *	  Shared memory of high availability.
 *
 * The postmaster creates it at start and after each crash, filled with zeros: fenced,
 * sealed, without a document.  Only the consensus worker writes the document, and only
 * "pgraft ha" writes the local state.  Readers copy them between two equal, even values
 * of a version counter, and never wait for a lock.
 *
 * What survives a crash: nothing in this file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/ha_shmem.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/mman.h>
#include <time.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"

#include "pgraft/ha.h"
#include "pgraft/request.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/slot_sync.h"

#define FOREIGN_CLUSTER_MS 30000	/* members connect more often than that */

static void init_policy(void);
static void forget_shmem(int code, Datum arg);
static int64 clock_us(clockid_t clock);

PgraftHaShared *pgraft_ha_shared = NULL;
pg_atomic_uint32 *pgraft_ha_role_changes = NULL;

static const char *const role_names[] = {
	"starting", "standby", "sealed", "promoting", "primary", "demoting", "rewind", "failed", "witness"
};

void
pgraft_ha_create_shmem(void)
{
	static bool made_before = false;
	bool		found;
	int			i;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	pgraft_ha_shared = ShmemInitStruct("pgraft ha", sizeof(PgraftHaShared), &found);
	if (!found)
	{
		on_shmem_exit(forget_shmem, (Datum) 0);
		memset(pgraft_ha_shared, 0, sizeof(PgraftHaShared));
		pgraft_ha_shared->starts_again = made_before;
		made_before = true;
		pg_atomic_init_u32(&pgraft_ha_shared->document_version, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->local_version, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->lag_version, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->owns_slots, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->copy_limit, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->missing_slot, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->source_worker, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->source_version, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->begun_at, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->vacant_at, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->fence_until, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->fence_epoch, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->lease_awaited, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->serving_epoch, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->awaited_version, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->revoked_version, 0);
		for (i = 0; i < (int) lengthof(pgraft_ha_shared->senders); i++)
			pg_atomic_init_u64(&pgraft_ha_shared->senders[i], 0);
		for (i = 0; i < (int) lengthof(pgraft_ha_shared->confirmed); i++)
			pg_atomic_init_u64(&pgraft_ha_shared->confirmed[i], 0);
		pg_atomic_init_u32(&pgraft_ha_shared->others_may_decide, 0);
		init_policy();
		pg_atomic_init_u64(&pgraft_ha_shared->open_epoch, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->upstream_epoch, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->waiting_receiver, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->received_epoch, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->removed_epoch, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->removed_segment, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->removed_times, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->foreign_cluster_heard, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->duplicate_heard, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->duplicate_of, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->backups, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->claim_removed, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->replay_hurries, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->segment_wanted, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->archives, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->archive_attempts, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->commit_segment, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->archive_age, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->demotes, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->orphans, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->wanted_task, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->begun_task, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->stop_decision, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->guarded, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->refused, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->pause_requested, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->pause_done, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->hold_requested, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->hold_done, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->busy_sessions, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->sessions_end, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->upgrade_holds, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->awaits_first_write, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->wants_to_write, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->restoring_member, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->poolers_working, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->poolers_silent, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->poolers_refusing, 0);
		pg_atomic_init_u32(&pgraft_ha_shared->damaged_database, InvalidOid);
		pg_atomic_init_u32(&pgraft_ha_shared->commits_locally, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->decoding_wants, 0);
		pg_atomic_init_u64(&pgraft_ha_shared->decoding_may, 0);
		SpinLockInit(&pgraft_ha_shared->upstream_lock);
		SpinLockInit(&pgraft_ha_shared->senders_lock);
		SpinLockInit(&pgraft_ha_shared->latch_lock);
		SpinLockInit(&pgraft_ha_shared->permanent_lock);
		SpinLockInit(&pgraft_ha_shared->repairers_lock);
		SpinLockInit(&pgraft_ha_shared->login_roles.lock);
		SpinLockInit(&pgraft_ha_shared->position_reports.lock);
	}
	LWLockRelease(AddinShmemInitLock);

	/* before a worker can take pgraft's copies for its own */
	if (!found && pgraft_has_recorded_slots())
		pgraft_stop_slot_sync();
}

/*
 * Clears the pointer before the postmaster releases shared memory, at its exit and after a crash.  It still
 * logs messages then, and so runs hooks.  Callbacks that were registered later have run by now.
 */
static void
forget_shmem(int code pg_attribute_unused(), Datum arg pg_attribute_unused())
{
	pgraft_ha_shared = NULL;
}

static void
init_policy(void)
{
	ConditionVariableInit(&pgraft_ha_shared->lease_changed);
	pg_atomic_init_u32(&pgraft_ha_shared->resignation, 0);
	pg_atomic_init_u64(&pgraft_ha_shared->cleared_epoch, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->superseded, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->replaceable, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->wait_limit, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->keeps_standbys, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->may_commit_alone, 0);
	pg_atomic_init_u64(&pgraft_ha_shared->wal_asked_at, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->fault, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->unreached, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->lacked_space, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->requests_keepalive, 0);
	pg_atomic_init_u64(&pgraft_ha_shared->silent_standbys, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->standbys_late, 0);
	pg_atomic_init_u64(&pgraft_ha_shared->acknowledged, 0);
	pg_atomic_init_u64(&pgraft_ha_shared->acknowledged_locally, 0);
	pg_atomic_init_u64(&pgraft_ha_shared->last_commit, 0);
	pg_atomic_init_u64(&pgraft_ha_shared->handed_over, 0);
	pg_atomic_init_u64(&pgraft_ha_shared->primary_heard, 0);
	pg_atomic_init_u64(&pgraft_ha_shared->probe.started_at, 0);
	pg_atomic_init_u64(&pgraft_ha_shared->probe.attempted_at, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->probe.client_database, InvalidOid);
	pg_atomic_init_u32(&pgraft_ha_shared->probe.lacks_slot, 0);
	pg_atomic_init_u32(&pgraft_ha_shared->probe.state, PGRAFT_PROBE_REQUESTED);
	pg_atomic_init_u64(&pgraft_ha_shared->fitness.changes, 0);
	SpinLockInit(&pgraft_ha_shared->fitness.lock);
	pg_atomic_init_u32(&pgraft_ha_shared->awaits_snapshot, 0);
}

/*
 * Called once, in the postmaster.  The count has a page of its own, because the process that
 * talks to HTTP clients keeps it.  That process is not trusted, so the server must never decide
 * anything by this page.
 */
void
pgraft_ha_map_role_changes(void)
{
	void	   *page = mmap(NULL, sizeof(pg_atomic_uint32), PROT_READ | PROT_WRITE,
							MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (page == MAP_FAILED)
		ereport(FATAL,
				(errmsg("could not map shared memory for the HTTP service: %m")));
	pgraft_ha_role_changes = page;
	pg_atomic_init_u32(pgraft_ha_role_changes, 0);
}

void
pgraft_ha_count_role_change(void)
{
	if (pgraft_ha_role_changes != NULL)
		(void) pg_atomic_fetch_add_u32(pgraft_ha_role_changes, 1);
}

void
pgraft_ha_publish_document(const PgraftHaDocument *document, bool loaded)
{
	if (pgraft_ha_shared == NULL)
		return;

	/*
	 * first, so that commits already wait or fail when somebody reads that
	 * they must
	 */
	if (pg_atomic_exchange_u32(&pgraft_ha_shared->awaits_first_write,
							   pgraft_ha_awaits_first_write(document)) != 0)
		ConditionVariableBroadcast(&pgraft_ha_shared->lease_changed);
	(void) pg_atomic_exchange_u32(&pgraft_ha_shared->restoring_member, pgraft_ha_restoring_member(document));
	pgraft_write_block(&pgraft_ha_shared->document_version, &pgraft_ha_shared->document,
					   document, sizeof(PgraftHaDocument));
	pg_write_barrier();
	pgraft_ha_shared->document_loaded = loaded;
	pgraft_ha_count_role_change();
}

void
pgraft_ha_publish_local(const PgraftHaLocal *local)
{
	const PgraftHaLocal *old = &pgraft_ha_shared->local;
	bool		role_changes = local->role != old->role || local->maintenance != old->maintenance ||
		local->promoted_epoch != old->promoted_epoch;

	pgraft_write_block(&pgraft_ha_shared->local_version, &pgraft_ha_shared->local,
					   local, sizeof(PgraftHaLocal));
	pg_atomic_write_u64(&pgraft_ha_shared->serving_epoch, local->promoted_epoch);
	pg_memory_barrier();
	if (!role_changes)
		return;
	pgraft_ha_count_role_change();
	ConditionVariableBroadcast(&pgraft_ha_shared->lease_changed);
}

void
pgraft_ha_read_document(PgraftHaDocument *document)
{
	pgraft_read_block(&pgraft_ha_shared->document_version, &pgraft_ha_shared->document,
					  document, sizeof(PgraftHaDocument));
}

void
pgraft_ha_refresh_document(PgraftHaDocument *document, uint32 *version)
{
	uint32		current = pg_atomic_read_u32(&pgraft_ha_shared->document_version);

	if (current != 0 && current == *version)
		return;
	pgraft_ha_read_document(document);

	/* a copy that is newer than its version is only made once more */
	*version = current;
}

void
pgraft_ha_read_local(PgraftHaLocal *local)
{
	pgraft_read_block(&pgraft_ha_shared->local_version, &pgraft_ha_shared->local,
					  local, sizeof(PgraftHaLocal));
}

bool
pgraft_ha_is_delayed(const PgraftHaLocal *local)
{
	return recovery_min_apply_delay > 0 || local->maintenance;
}

void
pgraft_ha_wake_executor(void)
{
	if (pgraft_ha_shared == NULL)
		return;
	SpinLockAcquire(&pgraft_ha_shared->latch_lock);
	if (pgraft_ha_shared->ha_latch != NULL)
		SetLatch(pgraft_ha_shared->ha_latch);
	if (pgraft_ha_shared->poolers_latch != NULL)
		SetLatch(pgraft_ha_shared->poolers_latch);
	SpinLockRelease(&pgraft_ha_shared->latch_lock);
}

bool
pgraft_ha_has_pooler_process(void)
{
	bool		has;

	SpinLockAcquire(&pgraft_ha_shared->latch_lock);
	has = pgraft_ha_shared->poolers_latch != NULL;
	SpinLockRelease(&pgraft_ha_shared->latch_lock);
	return has;
}

long long
pgraft_ha_elapsed_ms(void)
{
	return (long long) (pgraft_monotonic_ms() - pg_atomic_read_u64(&pgraft_ha_shared->begun_at));
}

static int64
clock_us(clockid_t clock)
{
	struct timespec now;

	clock_gettime(clock, &now);
	return (int64) now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* A lease must not outlive the sleep of a suspended machine. */
int64
pgraft_boottime_us(void)
{
	return clock_us(CLOCK_BOOTTIME);
}

int64
pgraft_unix_us(void)
{
	return clock_us(CLOCK_REALTIME);
}

bool
pgraft_ha_fenced(void)
{
	if (pgraft_ha_shared == NULL || RecoveryInProgress())
		return false;

	/*
	 * a lease that was renewed while this server gave up its role opens
	 * nothing
	 */
	return pg_atomic_read_u64(&pgraft_ha_shared->serving_epoch) == 0 ||
		(uint64) pgraft_boottime_us() >= pg_atomic_read_u64(&pgraft_ha_shared->fence_until);
}

/*
 * The wait counts from when the lease was first missed, not from its end.  So a server that was
 * paused waits as long as any other, and all of its clients get their errors at the same time
 * instead of using up the connections.
 */
PgraftAdmit
pgraft_ha_admit(PgraftLeaseState *state)
{
	PgraftLeaseState own;
	PgraftHaLocal local;
	uint64		now;
	uint64		missed;

	if (state == NULL)
		state = &own;
	memset(state, 0, sizeof(*state));
	state->has_lease = !pgraft_ha_fenced();
	if (state->has_lease)
		return pgraft_policy_admit(state);
	now = (uint64) pgraft_boottime_us();
	missed = pg_atomic_read_u64(&pgraft_ha_shared->lease_awaited);
	if (missed <= pg_atomic_read_u64(&pgraft_ha_shared->fence_until) &&
		pg_atomic_compare_exchange_u64(&pgraft_ha_shared->lease_awaited, &missed, now))
		missed = now;
	pgraft_ha_read_local(&local);
	state->superseded = local.role == PGRAFT_HA_ROLE_DEMOTING ||
		pg_atomic_read_u32(&pgraft_ha_shared->superseded) != 0;
	state->replaceable = pg_atomic_read_u32(&pgraft_ha_shared->replaceable) != 0;
	state->missed_for = (now - Min(now, missed)) / 1000;
	state->wait_limit = Max(pg_atomic_read_u32(&pgraft_ha_shared->wait_limit),
							(uint32) pgraft_election_timeout);
	return pgraft_policy_admit(state);
}

bool
pgraft_ha_is_draining(void)
{
	const volatile PgraftHaShared *shared = pgraft_ha_shared;

	return shared != NULL && shared->document.phase == PGRAFT_HA_DRAINING && !RecoveryInProgress();
}

static void
advance(pg_atomic_uint64 *position, XLogRecPtr lsn)
{
	uint64		newest = pg_atomic_read_u64(position);

	while (newest < lsn && !pg_atomic_compare_exchange_u64(position, &newest, lsn))
		;
	pg_memory_barrier();
}

void
pgraft_ha_record_acknowledged(XLogRecPtr lsn)
{
	advance(&pgraft_ha_shared->acknowledged, lsn);
}

void
pgraft_ha_record_acknowledged_locally(XLogRecPtr lsn)
{
	advance(&pgraft_ha_shared->acknowledged_locally, lsn);
}

void
pgraft_ha_record_last_commit(XLogRecPtr lsn)
{
	advance(&pgraft_ha_shared->last_commit, lsn);
}

/* Only the first commit of a segment writes to shared memory. */
void
pgraft_ha_note_commit(XLogRecPtr lsn)
{
	uint64		segment = (lsn - 1) / wal_segment_size;

	if (segment > pg_atomic_read_u64(&pgraft_ha_shared->commit_segment))
		advance(&pgraft_ha_shared->commit_segment, segment);
}

/* Only last_commit includes COMMIT PREPARED. */
uint64
pgraft_ha_last_commit_segment(void)
{
	XLogRecPtr	acknowledged = pg_atomic_read_u64(&pgraft_ha_shared->last_commit);
	uint64		segment = pg_atomic_read_u64(&pgraft_ha_shared->commit_segment);

	return Max(segment, (Max(acknowledged, 1) - 1) / wal_segment_size);
}

int64
pgraft_ha_archive_age(void)
{
	return (int64) pg_atomic_read_u64(&pgraft_ha_shared->archive_age) - 1;
}

bool
pgraft_ha_standbys_have(XLogRecPtr lsn, int wait_mode)
{
	return pg_atomic_read_u64(&pgraft_ha_shared->confirmed[wait_mode]) >= lsn;
}

/*
 * A primary that resigns first says so, and then reads what it has acknowledged.  This function
 * does both in the other order.  So the primary's word covers each commit that passes here.
 */
bool
pgraft_ha_is_confirmed(XLogRecPtr lsn, int wait_mode)
{
	if (!pgraft_ha_standbys_have(lsn, wait_mode))
		return false;
	pgraft_ha_record_acknowledged(lsn);
	return !pgraft_ha_is_behind_handover(lsn) &&
		pg_atomic_read_u32(&pgraft_ha_shared->resignation) == PGRAFT_RESIGNATION_NONE;
}

bool
pgraft_ha_is_behind_handover(XLogRecPtr lsn)
{
	uint64		handed_over = pg_atomic_read_u64(&pgraft_ha_shared->handed_over);

	return handed_over != 0 && lsn > handed_over;
}

/* The lease ends now, unless it has ended before: fence_until says since when. */
void
pgraft_ha_fence_now(void)
{
	uint64		now = (uint64) pgraft_boottime_us();
	uint64		until = pg_atomic_read_u64(&pgraft_ha_shared->fence_until);

	while (until > now &&
		   !pg_atomic_compare_exchange_u64(&pgraft_ha_shared->fence_until, &until, now))
		;
	pg_memory_barrier();
	pgraft_ha_count_role_change();
}

const char *
pgraft_ha_role_name(int role)
{
	if (role < 0 || role >= (int) lengthof(role_names))
		return "starting";
	return role_names[role];
}

bool
pgraft_ha_hears_foreign_cluster(void)
{
	uint64		heard = pg_atomic_read_u64(&pgraft_ha_shared->foreign_cluster_heard);

	return heard != 0 && pgraft_monotonic_ms() - (raft_time) heard < FOREIGN_CLUSTER_MS;
}

pid_t
pgraft_ha_sender_of(uint32 member)
{
	int			i;

	for (i = 0; i < (int) lengthof(pgraft_ha_shared->senders); i++)
	{
		uint64		sender = pg_atomic_read_u64(&pgraft_ha_shared->senders[i]);

		if (sender >> 32 == member)
			return (pid_t) (uint32) sender;
	}
	return 0;
}

bool
pgraft_ha_is_revoked(uint32 member)
{
	uint32		revoked[PGRAFT_HA_MAX_MEMBERS];
	int			i;

	if (member == 0)
		return false;
	pgraft_read_block(&pgraft_ha_shared->revoked_version, pgraft_ha_shared->revoked,
					  revoked, sizeof(revoked));
	for (i = 0; i < (int) lengthof(revoked); i++)
		if (revoked[i] == member)
			return true;
	return false;
}
