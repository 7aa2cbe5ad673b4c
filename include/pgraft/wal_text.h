/*-------------------------------------------------------------------------
 *
 * wal_text.h
 *	  Parses PostgreSQL's texts about WAL: positions, history files and backup labels.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_WAL_TEXT_H
#define PGRAFT_WAL_TEXT_H

#include "pgraft/platform.h"

typedef struct PgraftBackupLabel
{
	uint64		start;			/* where recovery begins */
	char		first_segment[25];	/* the name of the WAL file with that
									 * position */
	uint32		timeline;		/* in that name */
	uint64		checkpoint;		/* the position of the checkpoint record */
} PgraftBackupLabel;

/* Returns the position at the start of a text such as "0/3000028", or 0 if there is none. */
extern uint64 pgraft_parse_lsn(const char *text);

/*
 * Reads the next entry of a history file, and moves *text to the following line.  An entry has a timeline,
 * and the position where that timeline ends.  Returns false if there is no further entry.
 */
extern bool pgraft_next_switch(const char **text, uint32 *timeline, uint64 *lsn);

/* Returns why the last timeline of a history file has ended, up to the end of the text, or NULL. */
extern const char *pgraft_last_switch_reason(const char *text);

/* Returns whether the timeline of a history file began at a recovery target. */
extern bool pgraft_ends_at_target(const char *text);

/* Reads the first two lines of a backup label.  Returns false for any other text, such as pgraft's claim. */
extern bool pgraft_parse_backup_label(const char *text, PgraftBackupLabel *label);

#endif							/* PGRAFT_WAL_TEXT_H */
