/*-------------------------------------------------------------------------
 *
 * store_checker.h
 *	  Shared by the files that judge the calls of the store.
 *
 * Revisions put all changes into one order, so no search is needed.
 *
 *	store_checker.c			the whole; revisions follow real time
 *	store_checker_keys.c	what each key was at each revision; the feed; conditions
 *	store_checker_leases.c	holders, fencing numbers, and when leases end
 *
 * A step that finds a contradiction reports it and returns false.  Where no client has seen what
 * happened at a revision, a key's state is unknown until its next change, and contradicts nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HISTORY_STORE_CHECKER_H
#define PGRAFT_HISTORY_STORE_CHECKER_H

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
	const Call *next_grant;		/* store_checker_leases.c goes through the
								 * locks backwards */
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

typedef struct Checker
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
} Checker;

/* store_checker.c.  second may be NULL.  Returns false. */
extern bool checker_refute(Checker *checker, const char *why, const Call *first, const Call *second);
extern Key *check_key(const Checker *checker, const char *name);

/* store_checker_keys.c */
extern bool check_rows(Checker *checker);
extern bool check_claims(Checker *checker);
extern bool check_answers(Checker *checker);

/* NULL if it is unknown. */
extern State *checker_state(const Key *key, long revision);

/* store_checker_leases.c */
extern bool check_grants(Checker *checker);
extern bool check_leases(Checker *checker);

#endif							/* PGRAFT_HISTORY_STORE_CHECKER_H */
