/*-------------------------------------------------------------------------
 *
 * page_list.h
 *	  A compact list of pages.  It is shortest in file order.
 *
 * The list is a sequence of unsigned LEB128 numbers.  A run of pages is its length, and its distance from
 * the end of the previous run.  A length of 0 begins a fork, perhaps the same again, and is followed by
 * that fork's database, tablespace, file number and fork number.  Any prefix of a list is a list.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PAGE_LIST_H
#define PGRAFT_PAGE_LIST_H

#include "pgraft/fields.h"

/* One fork of a relation. */
typedef struct PgraftRelationFork
{
	uint32		database;
	uint32		tablespace;
	uint32		file_number;
	uint32		number;
} PgraftRelationFork;

typedef struct PgraftPageRun
{
	PgraftRelationFork fork;
	uint32		first;
	uint32		count;
} PgraftPageRun;

/* Set `data` and `size`, and zero the rest. */
typedef struct PgraftPageWriter
{
	unsigned char *data;
	size_t		size;
	size_t		length;
	PgraftPageRun written;
	PgraftPageRun pending;
} PgraftPageWriter;

/* Set `input`, and zero the rest. */
typedef struct PgraftPageReader
{
	Reader		input;
	PgraftPageRun rest;
} PgraftPageReader;

/* Compares two forks in file order, like strcmp(). */
extern int	pgraft_compare_forks(const PgraftRelationFork *a, const PgraftRelationFork *b);

/* Appends a page.  Pages that do not fit are dropped. */
extern void pgraft_page_list_add(PgraftPageWriter *writer, const PgraftRelationFork *fork, uint32 block);

/* Writes the pending pages, and returns the length of the list. */
extern size_t pgraft_page_list_flush(PgraftPageWriter *writer);

/*
 * Reads the next run, which never crosses a multiple of `alignment`.  Returns false at the end of the list,
 * or where it is damaged.
 */
extern bool pgraft_page_list_next(PgraftPageReader *reader, uint32 alignment, PgraftPageRun *run);

#endif							/* PGRAFT_PAGE_LIST_H */
