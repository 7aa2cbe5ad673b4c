/*-------------------------------------------------------------------------
 *
 * judge.h
 *	  Shared by the files that judge the calls of the store.
 *
 * Revisions put all changes into one order, so no search is needed.
 *
 *	judge.c			the whole; revisions follow real time
 *	judge_keys.c	what each key was at each revision; the feed; conditions
 *	judge_leases.c	holders, fencing numbers, and when leases end
 *
 * A step that finds a contradiction reports it and returns false.  Where no client has seen what
 * happened at a revision, a key's state is unknown until its next change, and contradicts nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HISTORY_JUDGE_H
#define PGRAFT_HISTORY_JUDGE_H

#include "history_internal.h"

/* A call says what happened to a key in the revisions from..to. */
typedef struct Claim
{
	long		from;
	long		to;
	const CallPart *change;		/* at from; NULL = nothing happened */
	const Call *call;
} Claim;

/* A key is known to be the same in the revisions from..to. */
typedef struct State
{
	long		from;
	long		to;
	const CallPart *change;		/* at from */
	const Call *call;			/* that has shown the change; NULL at 0 */
	long		lease;
	bool		explained;		/* a write is known to have deleted it */
} State;

typedef struct Key
{
	const char *name;
	Claim	   *claims;
	size_t		n_claims;
	State	   *states;
	size_t		n_states;
	bool		unknown_delete; /* a write that nobody saw would delete it */
	const Call *next_grant;		/* judge_leases.c goes through the locks
								 * backwards */
	const Call *earliest_grant; /* the first to end of all later ones */
} Key;

typedef struct Lease
{
	const Call *grant;			/* its first call */
	const Call *renewal;		/* the successful call that was sent last */
	long		released;		/* start of the first release that may count */
	const Call *ended;			/* the first call to show that it has ended */
	const Call *ended_at;		/* the call that shows the least revision */
	long		revision;		/* without it */
} Lease;

typedef struct Judge
{
	History    *history;
	Call	   *calls;
	Call	   *end;
	Key		   *keys;
	size_t		n_keys;
	Call	  **origins;		/* the call that wrote a value, by the text's
								 * number */
	Lease	   *leases;			/* by number */
	size_t		n_leases;
	char	   *report;
} Judge;

/* judge.c.  second may be NULL.  Returns false. */
extern bool judge_refute(Judge *judge, const char *why, const Call *first, const Call *second);
extern Key *judge_key(const Judge *judge, const char *name);

/* judge_keys.c */
extern bool judge_rows(Judge *judge);
extern bool judge_claims(Judge *judge);
extern bool judge_answers(Judge *judge);

/* NULL if it is unknown. */
extern State *judge_state(const Key *key, long revision);

/* judge_leases.c */
extern bool judge_grants(Judge *judge);
extern bool judge_leases(Judge *judge);

#endif							/* PGRAFT_HISTORY_JUDGE_H */
