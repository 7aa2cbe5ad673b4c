/*-------------------------------------------------------------------------
 *
 * history.h
 *	  Are recorded client histories linearizable?
 *
 * A history is a list of operations of concurrent clients, each with the time
 * it was sent and the time it was answered.  It is linearizable when every
 * operation can be given one moment between the two at which it happened, such
 * that the whole is what a single copy would have answered.  An operation
 * whose outcome is unknown may have happened at any time after it was sent, or
 * never.
 *
 * Format of a history file: one operation a line, seven fields and the result,
 * separated by tabs; "#" begins a comment line.
 *
 *		client start end op key argument expected result
 *
 *	client		a name; its operations do not overlap, but for unknown ones
 *	start, end	integers of one clock; end "-" = outcome unknown
 *	op			write (argument; result ok), read (result, "-" = no such key),
 *				cas (argument = new, expected = the value that must be there or
 *				"-"; result ok or no), delete (result ok), append (argument;
 *				result = position), list (result = values in order, separated by
 *				commas; "-" = empty)
 *
 * These operations are calls of the store (call.h).  They have keys of their own.
 *
 *		op			key		argument	expected	result
 *		kv_write	-		items		lease		revision, "failed KEY" or "ended"
 *		lease		-		-			ttl			lease
 *		lock		key		holder		ttl			lease or "no"
 *		renew		-		lease		-			"ok" or "no"
 *		release		-		lease		-			"ok" or "no"
 *		changes		prefix	after		-			rows
 *
 *	items		separated by commas: "put KEY VALUE", "put_leased KEY VALUE", "delete KEY",
 *				"if_revision KEY REVISION", "if_value KEY VALUE", and "fence".  The write's one
 *				lease is that of put_leased and fence; "-" = none.
 *	rows		separated by commas: "REVISION put KEY VALUE", "REVISION delete KEY" or
 *				"REVISION expire KEY", and last "REVISION position".  With after "-" they are
 *				the present keys.
 *	ttl			in the unit of start and end
 *
 * Each value is written once.  A write that deletes also puts.  No write changes the key of a lock,
 * and a holder always asks for the same ttl.  Other clients may change other keys.
 *
 * The checker demands of these calls (store_checker.h):
 *
 *	writes		Revisions follow real time.  A write changes all its keys at one revision, or none.
 *				Its conditions held just before.  A failure has a reason while the call lasted.
 *	locks		There is one holder at most, and each later holder has a greater number.
 *	leases		None ends sooner than ttl, less 1 %, after its last successful call was sent.  One
 *				that has ended has no keys, and is never used again.
 *	changes		Each comes once and in order.  An answer without changes is up to date.
 *
 * Operations that certainly did not happen are left out.  Free of PostgreSQL;
 * the simulator links this, too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HISTORY_H
#define PGRAFT_HISTORY_H

#include <stddef.h>
#include <stdio.h>

#include "call.h"

typedef enum HistoryKind
{
	HISTORY_WRITE,
	HISTORY_READ,
	HISTORY_CAS,
	HISTORY_DELETE,
	HISTORY_APPEND,
	HISTORY_LIST
} HistoryKind;

#define HISTORY_NO_VALUE 0		/* no such key; every text has a greater
								 * number */
#define HISTORY_UNKNOWN_END CALL_NONE

typedef struct HistoryOperation
{
	const char *client;
	long		start;
	long		end;			/* HISTORY_UNKNOWN_END */
	HistoryKind kind;
	const char *key;
	int			argument;		/* numbers of texts */
	int			expected;
	int			result;			/* READ: value; CAS: 1 = ok */
	long		position;		/* APPEND */
	const char *list;			/* LIST: the text */
	int			line;			/* in the file, for messages */
} HistoryOperation;

typedef struct History History;

extern History *history_new(void);
extern void history_free(History *history);

/*
 * Adds one line of a file.  Returns NULL, or why it is not one (static
 * storage).  Empty lines and comments are taken and add nothing.
 */
extern const char *history_add_line(History *history, const char *line);

/* The number of a value, the same for the same text; "-" is HISTORY_NO_VALUE. */
extern int	history_value(History *history, const char *text);
extern const char *history_text(const History *history, int value);

/* Adds an operation; client, key and list are copied. */
extern void history_add(History *history, const HistoryOperation *operation);

/* Adds a call of the store, and takes over its parts. */
extern void history_add_call(History *history, const Call *call);

extern size_t history_size(const History *history);

/* Writes it in the format above. */
extern void history_print(const History *history, FILE *file);

typedef enum HistoryResult
{
	HISTORY_GOOD,
	HISTORY_BAD,
	HISTORY_TOO_HARD			/* the search did not end within its bound */
} HistoryResult;

/* Judges all keys.  *report (malloc'd) says why when it is not GOOD. */
extern HistoryResult history_check(History *history, char **report);

#endif							/* PGRAFT_HISTORY_H */
