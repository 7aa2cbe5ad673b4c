/*-------------------------------------------------------------------------
 *
 * permanent_slots.h
 *	  The WAL record of the physical slots that pgraft.permanent_slots names.
 *
 * It is a logical message without a database, with an array of PgraftPermanentSlot.  Another format needs
 * another prefix.  Shared memory has the last such record of this server's WAL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PERMANENT_SLOTS_H
#define PGRAFT_PERMANENT_SLOTS_H

#include "access/xlogdefs.h"

#define PGRAFT_PERMANENT_PREFIX "pgraft permanent slots 1"
#define PGRAFT_MAX_PERMANENT_SLOTS 32

typedef struct PgraftPermanentSlot
{
	NameData	name;
	XLogRecPtr	restart_lsn;	/* on the primary; Invalid = it has lost its
								 * WAL */
} PgraftPermanentSlot;

typedef struct PgraftPermanentSlots
{
	bool		is_known;		/* there was a record since the start */
	int			n;
	PgraftPermanentSlot at[PGRAFT_MAX_PERMANENT_SLOTS];
} PgraftPermanentSlots;

/* ---- permanent_record.c ---- */
/* Replaces the record in shared memory.  The array need not be aligned. */
extern void pgraft_set_permanent_slots(const void *slots, int n);

/* Copies the record from shared memory. */
extern void pgraft_get_permanent_slots(PgraftPermanentSlots *record);

/* Returns the slot of that name in a record, or NULL. */
extern const PgraftPermanentSlot *pgraft_find_permanent_slot(const PgraftPermanentSlots *record,
															 const char *name);

/* Returns whether this server has a valid slot of that name, and all WAL from the recorded position on. */
extern bool pgraft_permanent_slot_is_ready(const PgraftPermanentSlot *recorded);

/* Returns whether pg_wal has each segment from this position to the end of replay, or of the WAL. */
extern bool pgraft_has_wal_since(XLogRecPtr lsn);

#endif							/* PGRAFT_PERMANENT_SLOTS_H */
