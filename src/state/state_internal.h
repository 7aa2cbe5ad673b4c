/*-------------------------------------------------------------------------
 *
 * state_internal.h
 *	  Internal declarations of the replicated state.  Only files of this folder include this header.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_STATE_INTERNAL_H
#define PGRAFT_STATE_INTERNAL_H

#include "pgraft/ha_document.h"
#include "pgraft/state_machine.h"

/* The replicated state besides store, sessions and cluster document. */
typedef struct StateNumbers
{
	uint64		applied_index;
	uint64		revision;
	uint64		log_count;
	uint64		log_chain;
	int			format_version; /* of the cluster (version.h) */
} StateNumbers;

/* Returns the counters of the replicated state. */
extern StateNumbers pgraft_state_numbers(void);

/* Empties the state.  No snapshot may be in progress: see pgraft_state_reset(). */
extern void pgraft_state_clear(void);

/*
 * Completes the loading of a snapshot, after the store, the sessions and the document.  Returns false
 * if the state does not have the expected hash.
 */
extern bool pgraft_state_adopt(const StateNumbers *numbers, uint64 hash);

/* Records that the data being loaded was written by a newer release. */
extern void pgraft_state_record_newer(void);

/* Logs the current error and releases all LWLocks, in a PG_CATCH block of the worker. */
extern void pgraft_state_report_caught(MemoryContext context);

/* ---- audit_trail.c ---- */

/* Empties the audit trail. */
extern void pgraft_audit_reset(void);

/* Adds the record of a command that has just taken effect.  `epoch` is the document's before the command. */
extern void pgraft_audit_add(const PgraftHaDocument *document, const PgraftCommand *command, uint64 epoch);

/* Links earlier changes to the epochs that they begin.  Called after each change of the document. */
extern void pgraft_audit_follow(const PgraftHaDocument *document, const PgraftHaCommand *command,
								bool began_epoch);

/* Returns a digest of the trail, or 0 if it is empty. */
extern uint64 pgraft_audit_digest(void);

/* Returns the trail for a snapshot.  It begins with its length in 32 bits.  An empty one has no bytes. */
extern const unsigned char *pgraft_audit_save(size_t *length);

/* Replaces the trail by that of a snapshot.  Returns false if it is malformed. */
extern bool pgraft_audit_load(const unsigned char *data, size_t length);

#endif							/* PGRAFT_STATE_INTERNAL_H */
