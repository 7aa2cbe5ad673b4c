/*-------------------------------------------------------------------------
 *
 * fetch_details.h
 *	  Fetches from the archive for a caller that needs to know how restore_command fails
 *	  (src/hooks/archive_fetch.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_FETCH_DETAILS_H
#define PGRAFT_FETCH_DETAILS_H

#include "pgraft/hooks.h"

/* Like pgraft_ha_begin_fetch(), but writes the command's messages to the file `output`. */
extern void pgraft_ha_begin_fetch_with_output(PgraftFetch *fetch, const char *name, const char *output);

/* Like pgraft_ha_poll_fetch(), but sets *status as waitpid() does, or to 0 if no command has ended. */
extern PgraftFetchState pgraft_ha_poll_fetch_with_status(PgraftFetch *fetch, int *status);

#endif							/* PGRAFT_FETCH_DETAILS_H */
