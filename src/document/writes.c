/*-------------------------------------------------------------------------
 *
 * writes.c
 *	  Records when clients have written, and checks an unconfirmed restore against that.
 *
 * A primary commits a client's transaction only while the writes of its epoch are OPEN
 * (src/hooks/precommit.c).  FIRST_WRITE opens them, so the log orders it and the FORCE of a restore, and
 * whichever comes second has no effect.
 *
 *	writes		event								becomes
 *	none		PROMOTED							OPEN
 *	any			PROMOTED							CLOSED
 *	any			FIRST_WRITE							OPEN
 *	OPEN		FORCE of an unconfirmed restore		CLOSING, and no epoch begins
 *	CLOSING		FIRST_WRITE of an idle primary		CLOSED
 *
 * So the first commit of each later epoch waits for the log.  So does the first one after each start of the
 * server: a primary that stopped right after its promotion resumes its epoch, and finds the writes OPEN.
 *
 * A primary whose writes are not CLOSED can stop before it has announced its last commits.  Its successor has
 * replayed them, so PROMOTED reports the time of the last one.
 *
 * A restore begins while its member is stopped, and that member's log may end long before.  So only clocks
 * can order its beginning and the last write.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/writes.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

static int	current_state(const PgraftHaDocument *document);

bool
pgraft_ha_awaits_first_write(const PgraftHaDocument *document, int64 announced_at)
{
	int64		last_at = document->writes.last_at;

	if (document->upgraded_lsn != 0)
		return true;
	if (document->format_version < PGRAFT_SINCE_WRITES)
		return false;
	if (current_state(document) != PGRAFT_WRITES_OPEN)
		return true;

	/* writes without a time cancel any restore */
	return last_at != 0 && (announced_at == 0 || last_at < announced_at);
}

bool
pgraft_ha_asks_for_writes(const PgraftHaDocument *document)
{
	return current_state(document) == PGRAFT_WRITES_CLOSING;
}

/* Returns the PgraftHaWriteState of the document's epoch. */
static int
current_state(const PgraftHaDocument *document)
{
	return document->writes.epoch == document->epoch ? document->writes.state : PGRAFT_WRITES_CLOSED;
}

/* The member's own clients wrote before it was stopped for the restore, whatever the clocks say. */
PgraftHaWrites
pgraft_ha_writes_since(const PgraftHaDocument *document, uint32 id, int64 since)
{
	uint64		epoch = document->format_version >= PGRAFT_SINCE_WRITES ?
		document->writes.epoch : document->primary_epoch;
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, epoch);

	if (epoch == 0 || (entry != NULL && entry->new_primary == id))
		return PGRAFT_WRITES_NONE;
	if (document->writes.last_at == 0 || document->writes.last_at >= since)
		return PGRAFT_WRITES_LIKELY;
	return current_state(document) == PGRAFT_WRITES_CLOSED ? PGRAFT_WRITES_NONE : PGRAFT_WRITES_POSSIBLE;
}

void
pgraft_ha_assume_writes(PgraftHaDocument *document)
{
	document->writes.epoch = document->primary_epoch;
	document->writes.state = document->primary_epoch != 0 ? PGRAFT_WRITES_OPEN : PGRAFT_WRITES_CLOSED;
}

void
pgraft_ha_inherit_writes(PgraftHaDocument *document, const PgraftHaCommand *command)
{
	const PgraftHaPromotedCommand *promotion = &command->as.promoted;
	PgraftHaWriteRecord *writes = &document->writes;

	if (document->format_version < PGRAFT_SINCE_WRITES)
		return;

	/* any other WAL ends with transactions that no client has made */
	if (writes->state != PGRAFT_WRITES_CLOSED && writes->last_at != 0 &&
		pgraft_ha_current_entry(document)->base_epoch == writes->epoch)
		writes->last_at = Max(writes->last_at, Min(promotion->last_commit_at, command->time));

	/* no restore can have begun before the first primary */
	if (writes->epoch == 0)
	{
		writes->epoch = document->epoch;
		writes->state = PGRAFT_WRITES_OPEN;
	}
}

PgraftHaResult
pgraft_ha_apply_first_write(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	PgraftHaWriteRecord *writes = &document->writes;
	bool		is_recorded = document->format_version >= PGRAFT_SINCE_WRITES;

	if (is_recorded && command->as.first_write.is_idle)
	{
		if (!pgraft_ha_asks_for_writes(document) || command->as.first_write.changes != document->changes)
		{
			*why = "the document has changed since the primary answered";
			return PGRAFT_HA_STALE;
		}
		writes->state = PGRAFT_WRITES_CLOSED;
		*why = "the primary confirms that no client writes";
		return PGRAFT_HA_DONE;
	}
	if (document->upgraded_lsn != 0)
		*why = "a client writes for the first time since the upgrade";
	else if (!is_recorded)
		return PGRAFT_HA_UNCHANGED;
	document->upgraded_lsn = 0;
	if (is_recorded)
	{
		/*
		 * a late duplicate must not hide a write, nor a clock that was ahead
		 * prevent all later restores
		 */
		writes->last_at = writes->epoch != document->epoch ?
			command->time : Max(writes->last_at, command->time);
		writes->epoch = document->epoch;
		writes->state = PGRAFT_WRITES_OPEN;
	}
	return PGRAFT_HA_DONE;
}

bool
pgraft_ha_admit_restore(PgraftHaDocument *document, const PgraftHaCommand *command, PgraftHaResult *result,
						const char **why)
{
	int64		since = command->as.force.unwritten_since;
	PgraftHaWrites writes = pgraft_ha_writes_since(document, command->member, since);

	if (document->format_version < PGRAFT_SINCE_WRITES || since == 0 || writes == PGRAFT_WRITES_NONE)
		return true;
	if (writes == PGRAFT_WRITES_LIKELY)
	{
		*why = "clients may have written since the restore began";
		*result = PGRAFT_HA_REFUSED;
		return false;
	}
	*result = pgraft_ha_asks_for_writes(document) ? PGRAFT_HA_UNCHANGED : PGRAFT_HA_DONE;
	document->writes.state = PGRAFT_WRITES_CLOSING;
	*why = "a restored member asks the primary whether clients write";
	return false;
}
