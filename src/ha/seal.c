/*-------------------------------------------------------------------------
 *
 * seal.c
 *	  Opens and closes the seal, and finds where the WAL of a sealed standby ends.
 *
 * The seal itself is in the walreceiver (src/hooks/receiver.c), which says why a
 * position that was read after sealing is final.  These functions run in "pgraft ha".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/seal.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"
#include "storage/spin.h"

#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/walreceiver.h"

#include "internal.h"

#define KEEPALIVE_MS 2000		/* at least, for the answer to a request */

static void set_upstream(uint64 epoch, const char *host, uint32 port, uint32 relay);

/* the last walreceiver that could stream has ended; later ones start and exit without any WAL */
static bool receiver_has_stopped = false;

bool
pgraft_ha_receives(void)
{
	PgraftReceiver receiver = pgraft_read_receiver();

	return receiver.pid != 0 && receiver.is_streaming &&
		pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) != 0 &&
		(pid_t) pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver) != receiver.pid;
}

bool
pgraft_ha_seal(uint64 epoch, XLogRecPtr *lsn, TimeLineID *timeline)
{
	uint64		upstream_epoch = pg_atomic_read_u64(&pgraft_ha_shared->upstream_epoch);
	pid_t		receiver;
	pid_t		waiting;
	TimeLineID	replayed_timeline;

	pg_atomic_write_u64(&pgraft_ha_shared->open_epoch, 0);
	if (upstream_epoch != epoch)
		pg_atomic_write_u64(&pgraft_ha_shared->upstream_epoch, 0);
	pg_memory_barrier();
	receiver = pgraft_read_receiver().pid;
	waiting = (pid_t) pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver);
	if (receiver != 0 && waiting != receiver && pgraft_ha_disabled("seal"))
	{
		/* without the seal: the test shows that this position is not final */
		*lsn = GetWalRcvFlushRecPtr(NULL, timeline);
		return true;
	}

	/*
	 * a walreceiver that is connecting to another server may block for a long
	 * time
	 */
	if (receiver != 0 &&
		(waiting != receiver || (upstream_epoch != 0 && upstream_epoch != epoch)))
		(void) kill(receiver, SIGTERM);

	/* the startup process would sleep before it requests the next walreceiver */
	if (receiver == 0)
		WakeupRecovery();
	if (receiver != 0 && waiting != receiver)
		return false;
	receiver_has_stopped = true;
	if (!pgraft_ha_find_end(lsn, timeline))
		return false;

	/* a manual promotion may have begun its timeline, which no standby has */
	(void) GetXLogReplayRecPtr(&replayed_timeline);
	return *timeline <= replayed_timeline || !PromoteIsTriggered();
}

bool
pgraft_ha_is_sealed(void)
{
	pid_t		receiver = pgraft_read_receiver().pid;

	return pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == 0 && !pgraft_ha_archive_is_open() &&
		(receiver_has_stopped || receiver == 0 ||
		 receiver == (pid_t) pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver));
}

/*
 * Publishes the server to which the walreceiver may connect for this epoch.  Terminates a
 * walreceiver that uses another address.  Port 0 names no server.
 */
static void
set_upstream(uint64 epoch, const char *host, uint32 port, uint32 relay)
{
	bool		moved;
	pid_t		receiver;

	SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
	moved = pgraft_ha_shared->upstream_port != port ||
		strcmp(pgraft_ha_shared->upstream_host, host) != 0;
	strlcpy(pgraft_ha_shared->upstream_host, host, PGRAFT_HA_HOST_SIZE);
	pgraft_ha_shared->upstream_port = port;
	pgraft_ha_shared->upstream_relay = relay;
	SpinLockRelease(&pgraft_ha_shared->upstream_lock);

	/* this server may have WAL that the last one had removed */
	if (moved)
		pg_atomic_write_u32(&pgraft_ha_shared->removed_times, 0);
	pg_memory_barrier();
	moved = pg_atomic_exchange_u64(&pgraft_ha_shared->upstream_epoch, port != 0 ? epoch : 0) != 0 && moved;
	receiver = pgraft_read_receiver().pid;
	if (moved && receiver != 0)
		(void) kill(receiver, SIGTERM);
}

void
pgraft_ha_redirect_receiver(const char *host)
{
	static PgraftReceiver asked;
	static raft_time asked_at = 0;
	PgraftReceiver receiver = pgraft_read_receiver();
	bool		has_moved = pgraft_ha_upstream_has_moved(host, receiver.pid);

	if (receiver.pid != asked.pid || receiver.heard_at != asked.heard_at)
		asked_at = 0;
	if (has_moved && receiver.pid == 0)
		WakeupRecovery();
	else if (has_moved && !pgraft_ha_receives())
		(void) kill(receiver.pid, SIGTERM);
	else if (has_moved && asked_at == 0)
	{
		/* the stream may use another address, or work although probes fail */
		asked = receiver;
		asked_at = pgraft_monotonic_ms();
		pgraft_request_keepalive();
	}
	else if (asked_at != 0 &&
			 pgraft_monotonic_ms() - asked_at >= (raft_time) Max(KEEPALIVE_MS, pgraft_election_timeout))
	{
		ereport(LOG,
				(errmsg("pgraft restarts the walreceiver: its connection is silent, but \"%s\" answers at another address",
						host)));
		(void) kill(receiver.pid, SIGTERM);
		asked_at = 0;
	}
}

void
pgraft_ha_let_connect(uint64 epoch, const char *host, uint32 port)
{
	if (pg_atomic_read_u64(&pgraft_ha_shared->upstream_epoch) != epoch)
		set_upstream(epoch, host, port, 0);
}

void
pgraft_ha_open_seal(const PgraftHaWal *promotion, const char *host, uint32 port, uint32 relay)
{
	receiver_has_stopped = false;
	pgraft_ha_forget_end();
	set_upstream(promotion->epoch, host, port, relay);
	SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
	pgraft_ha_shared->open_timeline = promotion->timeline;
	pgraft_ha_shared->open_tag = promotion->tag;
	SpinLockRelease(&pgraft_ha_shared->upstream_lock);
	pg_memory_barrier();
	pg_atomic_write_u64(&pgraft_ha_shared->open_epoch, promotion->epoch);
	WakeupRecovery();
}
