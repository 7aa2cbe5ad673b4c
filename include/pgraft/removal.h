/*-------------------------------------------------------------------------
 *
 * removal.h
 *	  Whether the leader may remove members, and what it records about their replacement.
 *
 * The code is pure.  Its hosts are the consensus worker and the simulator in test/ha_sim.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/removal.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_REMOVAL_H
#define PGRAFT_REMOVAL_H

#include "pgraft/ha_document.h"

/* The flags of a request.  They are sent between members. */
#define PGRAFT_REMOVAL_FORCED 0x01	/* the operator insists */
#define PGRAFT_REMOVAL_REPLACES 0x02	/* another machine will take the id */

typedef enum PgraftRemovalVerdict
{
	PGRAFT_REMOVAL_ALLOWED,
	PGRAFT_REMOVAL_UNDECIDED,	/* ask again soon */
	PGRAFT_REMOVAL_LOSES_MAJORITY,
	PGRAFT_REMOVAL_LOSES_COMMITS,
	PGRAFT_REMOVAL_LOSES_PRIMARY	/* no failover would follow */
} PgraftRemovalVerdict;

typedef struct PgraftRemovalInput
{
	const struct raft *raft;	/* the leader's */
	const PgraftHaDocument *document;	/* in phase NONE without HA mode */
	const struct raft_change *changes;
	int			n_changes;
	raft_time	now;
	raft_time	election_timeout;
	raft_time	patience;		/* how long a refusal is put off */
} PgraftRemovalInput;

/* The state of one request.  All zeros at first. */
typedef struct PgraftRemovalCheck
{
	raft_term	term;			/* in which the check began; 0 = it has not */
	raft_time	since;
	raft_index	commit_index;	/* these two at that time */
	raft_index	last_index;
	raft_id		cause;			/* of a refusal: a missing voter, or the
								 * member that is needed */
} PgraftRemovalCheck;

/* Decides whether the leader may make these changes.  The answer holds only for the present turn. */
extern PgraftRemovalVerdict pgraft_check_removal(PgraftRemovalCheck *check, const PgraftRemovalInput *input);

/*
 * Fills in the command that the leader proposes right before it removes member `id`.  It begins a
 * replacement, or else cancels one.  Returns false if no command is needed.
 */
extern bool pgraft_replacement_command(const PgraftHaDocument *document, const struct raft_config *config,
									   raft_id id, bool replaces, PgraftHaCommand *command);

#endif							/* PGRAFT_REMOVAL_H */
