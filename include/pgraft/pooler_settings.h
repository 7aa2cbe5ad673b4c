/*-------------------------------------------------------------------------
 *
 * pooler_settings.h
 *	  The settings of connection poolers that pause during a switchover
 *	  (src/shared/pooler_settings.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_POOLER_SETTINGS_H
#define PGRAFT_POOLER_SETTINGS_H

#define PGRAFT_MAX_POOLERS 16

extern char *pgraft_poolers;	/* "" = none */
extern int	pgraft_pooler_timeout;	/* ms */

/* Defines pgraft.poolers and pgraft.pooler_timeout. */
extern void pgraft_define_pooler_settings(void);

/* Splits pgraft.poolers into palloc'd connection strings, and returns their number. */
extern int	pgraft_list_poolers(char **conninfos);

#endif							/* PGRAFT_POOLER_SETTINGS_H */
