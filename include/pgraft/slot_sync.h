/*-------------------------------------------------------------------------
 *
 * slot_sync.h
 *	  Keeps the slot synchronization of PostgreSQL 17 away from pgraft's copies of logical slots.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SLOT_SYNC_H
#define PGRAFT_SLOT_SYNC_H

/* Returns whether this server may have slots from a record of the primary.  Needs no shared memory. */
extern bool pgraft_has_recorded_slots(void);

/* Sets the defaults of primary_slot_name and hot_standby_feedback.  Called by the postmaster. */
extern void pgraft_set_slot_sync_defaults(void);

/* The application_name with which a standby asks for a record of the slots. */
#define PGRAFT_SLOT_REQUEST "pgraft slot request"

/* Returns the present default of hot_standby_feedback. */
extern bool pgraft_wants_feedback(void);

/* Stops PostgreSQL's synchronization until the server restarts, and waits for its worker to exit. */
extern void pgraft_stop_slot_sync(void);

#endif							/* PGRAFT_SLOT_SYNC_H */
