/*-------------------------------------------------------------------------
 *
 * writes.c
 *	  Applies FIRST_WRITE, and keeps the record of writes of format version PGRAFT_SINCE_WRITES.
 *
 * FIRST_WRITE ends the lossless way back from an upgrade (upgrade.c).  The rest of this file serves stored
 * logs of release 1.6, and its members during a rolling upgrade.  That release restores without an order if
 * the record shows no write since the restore began:
 *
 *	writes		event								becomes
 *	none		PROMOTED							OPEN
 *	any			PROMOTED							CLOSED
 *	any			FIRST_WRITE							OPEN
 *	OPEN		FORCE of an unconfirmed restore		CLOSING, and no epoch begins
 *	CLOSING		FIRST_WRITE of an idle primary		CLOSED
 *
 * A primary of this release records one write at the time PGRAFT_WRITES_FOREVER before the first commit of
 * each epoch, so that no such restore can discard its commits.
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

/* Whether clients have written since some time. */
typedef enum PgraftHaWrites
{
	PGRAFT_WRITES_NONE,
	PGRAFT_WRITES_POSSIBLE,		/* the primary must be asked */
	PGRAFT_WRITES_LIKELY		/* one has, or nobody can rule that out */
} PgraftHaWrites;

static bool has_record(const PgraftHaDocument *document);
static int	current_state(const PgraftHaDocument *document);
static PgraftHaWrites writes_since(const PgraftHaDocument *document, uint32 id, int64 since);

bool
pgraft_ha_awaits_first_write(const PgraftHaDocument *document)
{
	const PgraftHaWriteRecord *writes = &document->writes;

	/* the record of an earlier epoch does not stop that primary's restore */
	return document->upgraded_lsn != 0 ||
		(has_record(document) &&
		 (writes->epoch != document->epoch || writes->last_at != PGRAFT_WRITES_FOREVER));
}

/* Returns whether the cluster's format version has the record of writes. */
static bool
has_record(const PgraftHaDocument *document)
{
	return document->format_version >= PGRAFT_SINCE_WRITES &&
		document->format_version < PGRAFT_SINCE_RESTORE_ORDERS;
}

/* Returns the PgraftHaWriteState of the document's epoch. */
static int
current_state(const PgraftHaDocument *document)
{
	return document->writes.epoch == document->epoch ? document->writes.state : PGRAFT_WRITES_CLOSED;
}

/* Returns whether clients have written since member `id` began a restore.  Its own wrote before that. */
static PgraftHaWrites
writes_since(const PgraftHaDocument *document, uint32 id, int64 since)
{
	uint64		epoch = document->writes.epoch;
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

	if (!has_record(document))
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
	bool		is_recorded = has_record(document);

	if (is_recorded && command->as.first_write.is_idle)
	{
		if (current_state(document) != PGRAFT_WRITES_CLOSING ||
			command->as.first_write.changes != document->changes)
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
	PgraftHaWrites writes = writes_since(document, command->member, since);

	if (!has_record(document) || since == 0 || writes == PGRAFT_WRITES_NONE)
		return true;
	if (writes == PGRAFT_WRITES_LIKELY)
	{
		*why = "clients may have written since the restore began";
		*result = PGRAFT_HA_REFUSED;
		return false;
	}
	*result = current_state(document) == PGRAFT_WRITES_CLOSING ? PGRAFT_HA_UNCHANGED : PGRAFT_HA_DONE;
	document->writes.state = PGRAFT_WRITES_CLOSING;
	*why = "a restored member asks the primary whether clients write";
	return false;
}
