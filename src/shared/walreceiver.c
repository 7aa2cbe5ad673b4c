/*-------------------------------------------------------------------------
 *
 * walreceiver.c
 *	  Reads the state of PostgreSQL's walreceiver.
 *
 * No other file reads WalRcv, except that src/hooks/layout.c verifies its layout.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/walreceiver.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "replication/walreceiver.h"
#include "storage/proc.h"

#include "pgraft/ha.h"
#include "pgraft/walreceiver.h"

PgraftReceiver
pgraft_read_receiver(void)
{
	PgraftReceiver receiver;

	SpinLockAcquire(&WalRcv->mutex);
	receiver.pid = WalRcv->pid;
	receiver.is_connected = WalRcv->ready_to_display;
	receiver.is_started = WalRcv->walRcvState == WALRCV_STREAMING;
	receiver.start = WalRcv->receiveStart;
	receiver.start_timeline = WalRcv->receiveStartTLI;
	receiver.flushed = WalRcv->flushedUpto;
	receiver.flushed_timeline = WalRcv->receivedTLI;
	receiver.upstream_end = WalRcv->latestWalEnd;
	receiver.heard_at = WalRcv->lastMsgReceiptTime;
	SpinLockRelease(&WalRcv->mutex);
	receiver.is_streaming = receiver.is_started && receiver.is_connected;
	return receiver;
}

void
pgraft_request_keepalive(void)
{
	PGPROC	   *receiver = AuxiliaryPidGetProc(pgraft_read_receiver().pid);

	if (receiver == NULL)
		return;
	pg_atomic_write_u32(&pgraft_ha_shared->requests_keepalive, 1);
	SetLatch(&receiver->procLatch);
}

bool
pgraft_receiver_has_message(void)
{
	return WalRcv->latestWalEnd != InvalidXLogRecPtr;
}
