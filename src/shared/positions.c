/*-------------------------------------------------------------------------
 *
 * positions.c
 *	  Finds how much WAL this server and its primary have now, for views and health checks.
 *
 * Runs in any process, in HA mode, and reads only shared memory.  No failover relies on these figures.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/positions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"

#include "pgraft/positions.h"
#include "pgraft/request.h"
#include "pgraft/settings.h"
#include "pgraft/walreceiver.h"

static void raise_to_present(const PgraftHaLocal *local, PgraftHaWalEnd *end);
static uint64 lag_of_relay(const PgraftHaDocument *document);

/* WAL of an unknown epoch cannot be compared with another member's.  A witness has only such WAL. */
PgraftHaWalEnd
pgraft_own_wal_end(const PgraftHaLocal *local)
{
	PgraftHaWalEnd end = {local->wal_epoch, local->wal_tag, local->timeline, InvalidXLogRecPtr};

	if (local->role == PGRAFT_HA_ROLE_WITNESS || (local->wal_epoch == 0 && !local->lsn_known))
		return end;
	if (RecoveryInProgress())
		raise_to_present(local, &end);
	else
		end.lsn = GetFlushRecPtr(NULL);

	/* a promotion records its epoch before it has any WAL of it */
	if (local->promotion_moved_at != 0 && RecoveryInProgress())
	{
		static PgraftHaDocument document;
		const PgraftHaEpoch *entry;

		pgraft_ha_read_document(&document);
		entry = pgraft_ha_find_epoch(&document, end.epoch);
		if (entry != NULL && !entry->promoted && end.lsn <= entry->base_lsn)
			end.epoch = entry->base_epoch;
	}
	return end;
}

TimestampTz
pgraft_last_replayed_commit(void)
{
	return RecoveryInProgress() ? GetLatestXTime() : 0;
}

/*
 * Sets the end of a standby's WAL.  "pgraft ha" searches for it only when it seals the server, and
 * that result is outdated as soon as the server follows a primary.
 */
static void
raise_to_present(const PgraftHaLocal *local, PgraftHaWalEnd *end)
{
	bool		follows = pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) != 0 ||
		local->role == PGRAFT_HA_ROLE_STANDBY;
	TimeLineID	replayed_timeline;
	TimeLineID	received_timeline;
	XLogRecPtr	replayed = GetXLogReplayRecPtr(&replayed_timeline);
	XLogRecPtr	received = GetWalRcvFlushRecPtr(NULL, &received_timeline);

	end->lsn = Max(replayed, local->lsn_known ? local->lsn : InvalidXLogRecPtr);

	/* what was received may have been damaged since */
	if ((local->lsn_known && !follows) || local->lost_lsn != InvalidXLogRecPtr)
		return;
	end->lsn = Max(end->lsn, received);
	if (follows)
		end->timeline = received > replayed ? received_timeline : replayed_timeline;

	/*
	 * After a restart, only the position file knows of WAL that is not
	 * replayed yet.  When a walreceiver waits, all intact WAL is replayed.
	 */
	if (pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver) == 0)
		end->lsn = Max(end->lsn, pg_atomic_read_u64(&pgraft_ha_shared->recorded_lsn));
}

/*
 * The walreceiver's figure alone is too low on a slow link: messages wait behind older WAL, and a
 * keepalive message reports only what was sent.  So the position in the cluster document counts, too.
 * A relay reports only its own position, so its lag is added.
 */
XLogRecPtr
pgraft_primary_wal_end(const PgraftHaDocument *document)
{
	XLogRecPtr	heard = pgraft_read_receiver().upstream_end;

	if (heard != InvalidXLogRecPtr)
		heard += lag_of_relay(document);
	return Max(heard, document->primary_lsn);
}

/*
 * Returns how many bytes this server's relay lacked when the primary last measured that, or 0 if there is
 * no relay or no recent figure.  A lag of less than a report's interval is WAL in transit, which has
 * arrived by now.
 */
static uint64
lag_of_relay(const PgraftHaDocument *document)
{
	const PgraftHaMember *self = pgraft_ha_known_member(document, (uint32) pgraft_node_id);
	PgraftLagTable table;

	if (self == NULL || self->upstream == 0)
		return 0;
	pgraft_read_block(&pgraft_ha_shared->lag_version, &pgraft_ha_shared->lag, &table, sizeof(table));
	for (const PgraftMemberLag *lag = table.of; lag < table.of + table.n; lag++)
		if (lag->member == self->upstream && lag->bytes > 0 &&
			(lag->ms < 0 || lag->ms >= PGRAFT_POSITION_REPORT_MS) &&
			pgraft_monotonic_ms() < lag->heard_at + PGRAFT_LAG_EXPIRY_MS)
			return (uint64) lag->bytes;
	return 0;
}
