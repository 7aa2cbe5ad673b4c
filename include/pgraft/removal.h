/*-------------------------------------------------------------------------
 *
 * removal.h
 *	  Whether the leader may remove members or change their votes, and what it records about a replacement.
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

/* Fills in the command of the cluster document that a normal entry holds.  Returns false if it holds none. */
typedef bool (*PgraftCommandReader) (const struct raft_entry *entry, PgraftHaCommand *command);

typedef struct PgraftRemovalInput
{
	const struct raft *raft;	/* the leader's */
	const PgraftHaDocument *document;	/* as applied; in phase NONE without
										 * HA mode */
	PgraftCommandReader read_command;	/* for the entries after that */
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
	raft_u64	round;
	raft_id		cause;			/* of a refusal: a missing voter, or the
								 * member that is needed */
} PgraftRemovalCheck;

/* Begins a check, or begins it again.  Only members that answer a later heartbeat will count. */
extern void pgraft_begin_removal_check(PgraftRemovalCheck *check, const struct raft_status *status,
									   raft_time now);

/*
 * Decides whether the leader may make these removals, demotions and promotions.  The answer holds only until
 * the next entry is appended.
 */
extern PgraftRemovalVerdict pgraft_check_removal(PgraftRemovalCheck *check, const PgraftRemovalInput *input);

/*
 * Fills in the promotion of a learner that has caught up and passes that check.  Returns false if there is
 * none yet.  The changes in `input` are ignored.
 */
extern bool pgraft_choose_promotion(PgraftRemovalCheck *check, const PgraftRemovalInput *input,
									struct raft_change *change);

/* Returns whether the leader must not append this command, because it would void a removal's check. */
extern bool pgraft_undermines_removal(const struct raft_config *config, const PgraftHaCommand *command);

/*
 * Fills in the command that the leader proposes right before it removes member `id`.  It begins a
 * replacement, or else cancels one.  Returns false if no command is needed.
 */
extern bool pgraft_replacement_command(const PgraftHaDocument *document, const struct raft_config *config,
									   raft_id id, bool replaces, PgraftHaCommand *command);

/* Returns whether the successor of a lost member will vote, and has no vote in `config` (src/document). */
extern bool pgraft_ha_is_missing_voter(const PgraftHaDocument *document, const struct raft_config *config,
									   const PgraftHaReplacement *record);

#endif							/* PGRAFT_REMOVAL_H */
