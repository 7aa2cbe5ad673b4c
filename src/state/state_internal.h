/*-------------------------------------------------------------------------
 *
 * state_internal.h
 *	  Internal declarations of the replicated state, for state_machine.c (commands) and
 *	  state_image.c (snapshots).  No other file includes this header.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_STATE_INTERNAL_H
#define PGRAFT_STATE_INTERNAL_H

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

#endif							/* PGRAFT_STATE_INTERNAL_H */
