/*-------------------------------------------------------------------------
 *
 * state_file.h
 *	  Writes and reads small files whose contents must survive a power loss (src/common/state_file.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_STATE_FILE_H
#define PGRAFT_STATE_FILE_H

#include "pgraft/platform.h"

#include <sys/stat.h>

/* How a file is written. */
typedef struct PgraftFileStyle
{
	const char *suffix;			/* of the temporary file next to it */
	int			mode;			/* the umask applies */
	const struct stat *like;	/* NULL, or the file whose exact mode and
								 * group it gets instead */
} PgraftFileStyle;

/*
 * Creates or replaces a file, and flushes it and its directory.  After a crash the file has either the old or
 * the new contents.  Returns false with an error, and with errno set.
 */
extern bool pgraft_write_state_file(const char *path, const char *contents, size_t length,
									const PgraftFileStyle *style, PgraftError *error);

/* Removes a file if it exists, and flushes its directory.  Returns false as above. */
extern bool pgraft_remove_state_file(const char *path, PgraftError *error);

/*
 * Returns the text of a file, which the caller owns, or NULL only if the file does not exist.  A file that
 * cannot be read gives "", which no format accepts, and an error whose code is not PGRAFT_OK.
 */
extern char *pgraft_read_state_file(const char *path, PgraftError *error);

#endif							/* PGRAFT_STATE_FILE_H */
