/*-------------------------------------------------------------------------
 *
 * server_monitor.c
 *	  Observes this member's PostgreSQL server for the policy: whether its disks and its
 *	  postmaster make progress, and what WAL it has.
 *
 * Event loop only.  It reads shared memory and /proc, and touches no disk: the disk may hang.
 *
 *	WAL disk	a process waits for a WAL write, and no flush completes
 *	data disk	a process stays in one read or write of a page.  Its wait event alone cannot
 *				tell that from many calls, but the kernel counts the calls that have ended.
 *	postmaster	it does not serve a signal
 *
 * log_pipe.c observes the server log, and session_check.c new sessions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/server_monitor.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"
#include "storage/lwlock.h"
#include "storage/pmsignal.h"
#include "storage/proc.h"

#include "pgraft/compat.h"
#include "pgraft/positions.h"
#include "pgraft/processes.h"
#include "pgraft/walreceiver.h"

#include "internal.h"

#define SAMPLE_MS 250
#define SIGNAL_MS 1000

/* The process whose wait is being watched. */
typedef struct Waiter
{
	int			proc_number;	/* as in processes.h */
	int			pid;			/* 0 = none */
	uint32		event;
	uint64		progress;		/* as it was at `since` */
	raft_time	since;
} Waiter;

static void read_wal_position(PgraftPolicyServer *server);
static raft_time watch_wal(raft_time now);
static raft_time watch_data(raft_time now);
static bool keep_waiter(Waiter *waiter, bool (*is_wanted) (uint32 event));
static bool writes_wal(uint32 event);
static bool awaits_wal(uint32 event);
static bool accesses_page(uint32 event);
static uint64 count_calls(int pid);
static raft_time watch_postmaster(raft_time now);

void
pgraft_observe_server(PgraftPolicyServer *server, raft_time now, bool alarmed)
{
	static raft_time sampled = 0;
	PgraftHaLocal local;

	pgraft_ha_read_local(&local);
	server->managed = true;
	server->commit_alone = pgraft_commit_alone;
	server->promoted_epoch = local.promoted_epoch;
	server->promoted_tag = local.wal_tag;
	server->promotion_moved_at = local.promotion_moved_at;
	server->leased_epoch = pg_atomic_read_u64(&pgraft_ha_shared->fence_epoch);
	server->resignation = (int) pg_atomic_read_u32(&pgraft_ha_shared->resignation);
	server->acknowledged_lsn = pg_atomic_read_u64(&pgraft_ha_shared->acknowledged);
	server->has_old_wal = pg_atomic_read_u32(&pgraft_ha_shared->has_old_wal) != 0;
	server->standbys_late = local.promoted_epoch != 0 &&
		pg_atomic_read_u32(&pgraft_ha_shared->standbys_late) != 0;
	server->primary_heard = pg_atomic_read_u64(&pgraft_ha_shared->primary_heard);
	server->wal_asked_at = pg_atomic_read_u64(&pgraft_ha_shared->wal_asked_at);
	server->cut_off_from = local.cut_off_from;
	server->cut_off_since = local.cut_off_since;
	server->wal_epoch = local.role == PGRAFT_HA_ROLE_STANDBY ? local.wal_epoch : 0;

	/* this step may begin an alarm, whose first message has the position */
	server->usable_wal = pgraft_own_wal_end(&local);
	if (RecoveryInProgress() && !HotStandbyActive())
		server->usable_wal.lsn = InvalidXLogRecPtr;
	if (alarmed)
	{
		read_wal_position(server);
		server->last_commit = pgraft_last_replayed_commit();
		server->hears_foreign_cluster = pgraft_ha_hears_foreign_cluster();
	}
	if (now - sampled >= SAMPLE_MS)
	{
		raft_time	wal = watch_wal(now);
		raft_time	data = watch_data(now);

		sampled = now;
		server->disk_stuck_since = wal != 0 && data != 0 ? Min(wal, data) : Max(wal, data);
		server->postmaster_stuck_since = watch_postmaster(now);
		server->log_blocked_since = pgraft_watch_log_pipe();
		pgraft_check_sessions(server, now, alarmed);
		read_wal_position(server);
	}
}

static void
read_wal_position(PgraftPolicyServer *server)
{
	XLogRecPtr	received = GetWalRcvFlushRecPtr(NULL, NULL);
	XLogRecPtr	replayed = GetXLogReplayRecPtr(NULL);

	server->wal_lsn = Max(received, replayed);
}

/*
 * Returns since when WAL has been stuck; 0 = it is not.  A new segment takes several flushes
 * of its own, so a writer that gets to its next step is progress, too.
 */
static raft_time
watch_wal(raft_time now)
{
	static Waiter writer;
	static Waiter waiter;
	bool		had_writer = writer.pid != 0;
	bool		same_writer = keep_waiter(&writer, writes_wal);
	XLogRecPtr	flushed;

	if (writer.pid == 0)
		(void) keep_waiter(&waiter, awaits_wal);
	if (writer.pid == 0 && waiter.pid == 0)
		return writer.since = 0;
	flushed = RecoveryInProgress() ? GetWalRcvFlushRecPtr(NULL, NULL) : GetFlushRecPtr(NULL);
	if (writer.since == 0 || flushed != writer.progress || (had_writer && !same_writer))
		writer.since = now;
	writer.progress = flushed;
	return writer.since;
}

/* The same for data files. */
static raft_time
watch_data(raft_time now)
{
	static Waiter waiter;
	bool		same = keep_waiter(&waiter, accesses_page);
	uint64		calls = waiter.pid != 0 ? count_calls(waiter.pid) : 0;

	if (calls == 0)
		return 0;
	if (same && calls == waiter.progress)
		return waiter.since;

	/* this process gets on, so it is the next one's turn */
	if (same)
		waiter.pid = 0;
	waiter.progress = calls;
	waiter.since = now;
	return 0;
}

/* Returns true if the waiter is still in its wait.  Otherwise finds the next one, if there is any. */
static bool
keep_waiter(Waiter *waiter, bool (*is_wanted) (uint32 event))
{
	int			n = pgraft_process_entries();

	if (waiter->pid != 0 && pgraft_read_process(waiter->proc_number).pid == waiter->pid &&
		pgraft_read_wait_event(waiter->proc_number) == waiter->event && is_wanted(waiter->event))
		return true;
	waiter->pid = 0;
	for (int i = 0; i < n && waiter->pid == 0; i++)
	{
		waiter->proc_number = (waiter->proc_number + 1) % n;
		waiter->event = pgraft_read_wait_event(waiter->proc_number);
		if (is_wanted(waiter->event))
			waiter->pid = pgraft_read_process(waiter->proc_number).pid;
	}
	return false;
}

static bool
writes_wal(uint32 event)
{
	return event == WAIT_EVENT_WAL_WRITE || event == WAIT_EVENT_WAL_SYNC ||
		event == WAIT_EVENT_WAL_INIT_WRITE || event == WAIT_EVENT_WAL_INIT_SYNC;
}

/* A switchover holds that lock on purpose. */
static bool
awaits_wal(uint32 event)
{
	return event == (PG_WAIT_LWLOCK | WALWriteLock->tranche) &&
		pg_atomic_read_u64(&pgraft_ha_shared->handed_over) == 0;
}

/* Not the flush of a whole file, which takes long on a disk that is only slow. */
static bool
accesses_page(uint32 event)
{
	return event == WAIT_EVENT_DATA_FILE_READ || event == WAIT_EVENT_DATA_FILE_WRITE ||
		event == WAIT_EVENT_DATA_FILE_EXTEND || event == WAIT_EVENT_SLRU_READ ||
		event == WAIT_EVENT_SLRU_WRITE;
}

/* Returns 1 + the reads and writes that the process has completed; 0 = the kernel does not say. */
static uint64
count_calls(int pid)
{
	char		text[256];
	unsigned long long reads;
	unsigned long long writes;
	ssize_t		length;
	int			fd;

	snprintf(text, sizeof(text), "/proc/%d/io", pid);
	fd = open(text, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	length = read(fd, text, sizeof(text) - 1);
	close(fd);
	text[Max(length, 0)] = '\0';
	if (sscanf(text, "rchar: %*u wchar: %*u syscr: %llu syscw: %llu", &reads, &writes) != 2)
		return 0;
	return 1 + reads + writes;
}

/*
 * Returns since when the postmaster has left a signal unserved; 0 = it has not.  It clears the
 * flag of a signal when it serves it.  This signal only has it check its state once more.
 * That also makes it restart the archiver and the slot sync worker after a change of role.
 */
static raft_time
watch_postmaster(raft_time now)
{
	static raft_time sent = 0;
	static raft_time stuck = 0;

	if (stuck == 0 && now - sent < SIGNAL_MS)
		return 0;
	if (!CheckPostmasterSignal(PMSIGNAL_ADVANCE_STATE_MACHINE))
		stuck = 0;
	else if (stuck == 0)
		stuck = sent;
	SendPostmasterSignal(PMSIGNAL_ADVANCE_STATE_MACHINE);
	sent = now;
	return stuck;
}
