/*-------------------------------------------------------------------------
 *
 * repository_policy.h
 *	  The rules for the ownership of a backup repository.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_REPOSITORY_POLICY_H
#define PGRAFT_REPOSITORY_POLICY_H

/* What a member finds at the repository's location. */
typedef enum PgraftStanzaKind
{
	PGRAFT_STANZA_UNAVAILABLE,
	PGRAFT_STANZA_ABSENT,

	/* without an owner file */
	PGRAFT_STANZA_UNUSED,		/* of our database, and without a backup */
	PGRAFT_STANZA_UNCLAIMED,	/* it may be of our database */
	PGRAFT_STANZA_UNRELATED,	/* it is of another database */

	/* with an owner file that lists us */
	PGRAFT_STANZA_OURS,
	PGRAFT_STANZA_SHARED,		/* and others */

	/* with one that does not */
	PGRAFT_STANZA_PRESUMED,		/* its owners have it from release 1.4 */
	PGRAFT_STANZA_FOREIGN,
	PGRAFT_N_STANZA_KINDS
} PgraftStanzaKind;

/* How the cluster has used that location so far. */
typedef enum PgraftRepositoryUse
{
	PGRAFT_USE_NEW,				/* it has never had a repository */
	PGRAFT_USE_MOVED,			/* it had one elsewhere */
	PGRAFT_USE_LEGACY,			/* release 1.4 has set this one up */
	PGRAFT_USE_OWNER,			/* it has owned this one */
	PGRAFT_N_USES
} PgraftRepositoryUse;

/* Whether a restored cluster replaces the owner. */
typedef enum PgraftSuccession
{
	PGRAFT_NO_SUCCESSOR,
	PGRAFT_POSSIBLE_SUCCESSOR,
	PGRAFT_SUCCESSOR
} PgraftSuccession;

typedef enum PgraftRepositoryAction
{
	PGRAFT_REPOSITORY_LEAVE,
	PGRAFT_REPOSITORY_CLAIM,	/* as the only owner; create it if absent */
	PGRAFT_REPOSITORY_PRESUME,	/* add us to its owners */
	PGRAFT_REPOSITORY_KEEP		/* it is ours already */
} PgraftRepositoryAction;

typedef enum PgraftRepositoryState
{
	PGRAFT_REPOSITORY_OK,
	PGRAFT_REPOSITORY_UNAVAILABLE,
	PGRAFT_REPOSITORY_MISSING,
	PGRAFT_REPOSITORY_FOREIGN,
	PGRAFT_REPOSITORY_DIFFERS,	/* from the one that other members see */
	PGRAFT_REPOSITORY_UNCLAIMED,	/* its owner is in doubt */
	PGRAFT_N_REPOSITORY_STATES
} PgraftRepositoryState;

/* The words for these states in the members' reports. */
extern const char *const pgraft_repository_states[PGRAFT_N_REPOSITORY_STATES];

/* Decides what the setup does on the primary. */
extern PgraftRepositoryAction pgraft_repository_action(PgraftStanzaKind kind, PgraftRepositoryUse use,
													   PgraftSuccession succession);

/* Returns the state that a member reports. */
extern PgraftRepositoryState pgraft_repository_state(PgraftStanzaKind kind, PgraftRepositoryUse use);

#endif							/* PGRAFT_REPOSITORY_POLICY_H */
