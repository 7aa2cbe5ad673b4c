/*-------------------------------------------------------------------------
 *
 * slot_sync.h
 *	  Chooses between pgraft's copies of logical slots and the slot synchronization of PostgreSQL 17.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SLOT_SYNC_H
#define PGRAFT_SLOT_SYNC_H

/* Returns whether the primary records its logical slots in the WAL.  The format version decides that. */
extern bool pgraft_cluster_copies_slots(void);

/* Returns whether this server may have slots from such a record.  Needs no shared memory. */
extern bool pgraft_has_recorded_slots(void);

/* Sets the defaults that PostgreSQL's synchronization needs.  Called by the postmaster. */
extern void pgraft_set_slot_sync_defaults(void);

/* The application_name with which a standby asks for a record of the slots. */
#define PGRAFT_SLOT_REQUEST "pgraft slot request"

/* Return the present defaults of hot_standby_feedback and of sync_replication_slots. */
extern bool pgraft_wants_feedback(void);
extern bool pgraft_wants_slot_sync(void);

/* Stops PostgreSQL's synchronization until the server restarts, and waits for its worker to exit. */
extern void pgraft_stop_slot_sync(void);

#endif							/* PGRAFT_SLOT_SYNC_H */
