/*-------------------------------------------------------------------------
 *
 * display_facts.h
 *	  Observes the members for the rule in display_state.h.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_DISPLAY_FACTS_H
#define PGRAFT_DISPLAY_FACTS_H

#include "pgraft/display_state.h"
#include "pgraft/ha.h"
#include "pgraft/shmem.h"

/* The caller's copies of shared memory.  Outside HA mode, the last two are all zeros. */
typedef struct PgraftClusterSnapshot
{
	const PgraftStatus *status;
	const PgraftMembers *members;
	const PgraftHaDocument *document;
	const PgraftHaLocal *local;
} PgraftClusterSnapshot;

/* Returns what this server is doing now. */
extern PgraftOwnFacts pgraft_observe_own_facts(const PgraftStatus *status, const PgraftHaLocal *local);

/* Returns the state of member `id`, as this server sees it. */
extern PgraftDisplayState pgraft_observe_display_state(const PgraftClusterSnapshot *snapshot, uint32 id);

/* Returns the value of pgraft.display_states: a JSON object with the words for each data member. */
extern const char *pgraft_show_display_states(void);

#endif							/* PGRAFT_DISPLAY_FACTS_H */
