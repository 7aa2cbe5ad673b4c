/*-------------------------------------------------------------------------
 *
 * call.h
 *	  A call of the store's writes, leases, locks or feed, as its client saw it.
 *
 * history.h describes its line in a file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HISTORY_CALL_H
#define PGRAFT_HISTORY_CALL_H

#include <stdbool.h>
#include <stdio.h>

#define CALL_TEXT 32			/* bytes of a name, key or value */
#define CALL_NONE (-1)			/* the end of an unknown outcome; no "after" */

typedef enum CallKind
{
	CALL_WRITE,
	CALL_LEASE,
	CALL_LOCK,
	CALL_RENEW,
	CALL_RELEASE,
	CALL_CHANGES
} CallKind;

typedef enum CallOutcome
{
	CALL_UNKNOWN,
	CALL_DONE,
	CALL_FAILED,				/* a condition, or the lock is taken */
	CALL_ENDED					/* the lease has */
} CallOutcome;

typedef enum PartKind
{
	PART_PUT,
	PART_PUT_LEASED,
	PART_DELETE,
	PART_EXPIRE,
	PART_IF_REVISION,
	PART_IF_VALUE
} PartKind;

/* An item of a write, or a row of changes.  The items of one key are neighbours. */
typedef struct CallPart
{
	PartKind	kind;
	char		key[CALL_TEXT];
	char		value[CALL_TEXT];
	long		revision;		/* of a row, or of PART_IF_REVISION */
} CallPart;

typedef struct Call
{
	char		client[CALL_TEXT];
	long		start;
	long		end;
	CallKind	kind;
	char		key[CALL_TEXT]; /* the lock, the prefix, or the failed key */
	char		holder[CALL_TEXT];
	long		lease;			/* that the call uses; 0 = none */
	bool		fenced;			/* by that lease */
	long		ttl;			/* in the unit of start and end */
	long		after;
	CallOutcome outcome;
	long		number;			/* revision, new lease, or position */
	int			n_parts;
	CallPart   *parts;			/* malloc'd */
	int			line;

	/* what the checker finds out */
	long		own;			/* the revision that it has made; 0 = none */
	long		low;			/* it met a revision from low to high */
	long		high;
} Call;

extern void call_add_part(Call *call, PartKind kind, const char *key, const char *value, long revision);
extern bool call_part_puts(const CallPart *part);

/* Whether a line's field "op" names such a call. */
extern bool call_is_named(const char *name);

/* Takes the last five fields of a line.  Start and end are set.  Returns NULL, or what is wrong. */
extern const char *call_parse(Call *call, char **fields);

/* Writes its line. */
extern void call_print(const Call *call, FILE *file);

#endif							/* PGRAFT_HISTORY_CALL_H */
