/*-------------------------------------------------------------------------
 *
 * memory.h
 *	  Lets a loop that runs for years free all that one round has allocated,
 *	  like a memory context of the server.
 *
 * Most of pgraftctl frees nothing, because a command soon exits.  The macros below record each allocation
 * once ctl_reset_memory() has been called.  So a function that "pgraftctl run" calls must pass a pointer through
 * ctl_keep_memory() before it stores that in a static variable or a connection, and must not release one
 * with free().  "make test-sanitize-ctl" finds such mistakes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_MEMORY_H
#define PGRAFTCTL_UTIL_MEMORY_H

#include "pgraft/member_files.h"
#include "pgraft/state_file.h"
#include "pqexpbuffer.h"

/* Frees what was allocated since the last call.  What was allocated before the first call stays. */
extern void ctl_reset_memory(void);

/* Lets the next reset free a block from malloc(), which may be NULL.  Returns the block. */
extern void *ctl_track_memory(void *block);

/* Exempts a block from resets, and returns it. */
extern void *ctl_keep_memory(void *block);

/* Exempts all blocks up to the next reset.  Call it before rare work that may store pointers. */
extern void ctl_keep_all_memory(void);

/* Destroys a buffer of createPQExpBuffer(), and returns a copy of its text. */
extern char *ctl_finish_buffer(PQExpBuffer buffer);

#define pg_malloc(size) ctl_track_memory(pg_malloc(size))
#define pg_malloc0(size) ctl_track_memory(pg_malloc0(size))
#define pg_realloc(block, size) ctl_track_memory(pg_realloc(ctl_keep_memory(block), size))
#define pg_strdup(text) ((char *) ctl_track_memory(pg_strdup(text)))
#define pnstrdup(text, length) ((char *) ctl_track_memory(pnstrdup(text, length)))
#define psprintf(...) ((char *) ctl_track_memory(psprintf(__VA_ARGS__)))
#define pg_free(block) pg_free(ctl_keep_memory(block))
#define pfree(block) pfree(ctl_keep_memory(block))

/* Appends an element to an array that begins as NULL, and increments the count n. */
#define ctl_append(array, n, element) \
	((array) = ((n) & ((n) - 1)) == 0 ? pg_realloc(array, sizeof(*(array)) * Max(2 * (n), 1)) : (array), \
	 (array)[(n)++] = (element))

/* These functions of src/common allocate their results. */
#define pgraft_own_path(...) ((char *) ctl_track_memory(pgraft_own_path(__VA_ARGS__)))
#define pgraft_member_file_path(...) ((char *) ctl_track_memory(pgraft_member_file_path(__VA_ARGS__)))
#define pgraft_read_state_file(...) ((char *) ctl_track_memory(pgraft_read_state_file(__VA_ARGS__)))

#endif							/* PGRAFTCTL_UTIL_MEMORY_H */
