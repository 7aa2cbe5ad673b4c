/*-------------------------------------------------------------------------
 *
 * clones.h
 *	  The copies of its data that the primary sends to members, and their progress.
 *
 * The primary reports them with its problems (ha_problems.h), so every member can show them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CLONES_H
#define PGRAFT_CLONES_H

#include "pgraft/ha.h"

typedef struct PgraftClone
{
	uint32		member;			/* one that joins is not a member yet */
	char	   *progress;		/* for people, as in "45 % of 1200 MB" */
} PgraftClone;

/* ---- src/shared/report.c ---- */
/* Returns a palloc'd list of PgraftClone from the reports of the primary and the streaming standbys. */
extern struct List *pgraft_read_clones(const PgraftHaDocument *document, const PgraftHaLocal *local);

/* ---- src/ha/clones.c ---- */
/* Adds the running copies to this server's report. */
extern void pgraft_ha_find_clones(PgraftProblems *problems);

/* Returns true once after a base backup of this server has begun or ended. */
extern bool pgraft_ha_backups_have_changed(void);

#endif							/* PGRAFT_CLONES_H */
