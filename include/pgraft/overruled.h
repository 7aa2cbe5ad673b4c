/*-------------------------------------------------------------------------
 *
 * overruled.h
 *	  Lines of the administrator's configuration files that have no effect
 *	  (src/shared/overruled.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_OVERRULED_H
#define PGRAFT_OVERRULED_H

#include "nodes/pg_list.h"

typedef struct PgraftOverruled
{
	char	   *name;
	char	   *file;			/* where the administrator has set it */
	int			line;
	char	   *advice;
} PgraftOverruled;

/*
 * Returns the configuration lines that have no effect, as a palloc'd list of PgraftOverruled.  The
 * working directory must be the data directory.
 */
extern List *pgraft_find_overruled(void);

/* Logs those lines, unless the same ones were logged before. */
extern void pgraft_log_overruled(void);

#endif							/* PGRAFT_OVERRULED_H */
