/*-------------------------------------------------------------------------
 *
 * history_internal.h
 *	  Shared by the files of the history checker.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HISTORY_INTERNAL_H
#define PGRAFT_HISTORY_INTERNAL_H

#include "history.h"

struct History
{
	size_t		n_operations;
	HistoryOperation *operations;
	size_t		n_calls;
	Call	   *calls;
	char	  **texts;			/* each once; its place is its number */
	size_t		n_texts;
	int		   *buckets;
	size_t		n_buckets;
	int			line;			/* of the file that is read */
};

/* realloc() that ends the program rather than return NULL */
extern void *history_allocate(void *old, size_t size);

/* Makes room for one more element in an array of n. */
extern void *history_grow(void *array, size_t n, size_t element);

/* False unless the text is a number from 0 on. */
extern bool history_parse_long(const char *text, long *number);

/* Into CALL_TEXT bytes.  False if it was cut. */
extern bool history_copy_text(char *to, const char *text);

/* All calls of the store together (store_checker.c) */
extern HistoryResult history_check_calls(History *history, char **report);

/* One key's operations, by start. */
extern HistoryResult history_check_register(const History *history,
											HistoryOperation **operations, size_t n,
											char **report);

/* The same, for values that form a chain; HISTORY_TOO_HARD = they do not. */
extern HistoryResult history_check_chain(const History *history,
										 HistoryOperation **operations, size_t n,
										 char **report);
extern HistoryResult history_check_list(const History *history,
										HistoryOperation **operations, size_t n,
										char **report);
extern char *history_describe(const History *history, const HistoryOperation *operation);

#endif							/* PGRAFT_HISTORY_INTERNAL_H */
