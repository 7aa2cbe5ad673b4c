/*-------------------------------------------------------------------------
 *
 * lost_settings.h
 *	  Settings that PostgreSQL no longer reads, because an include line or pgraft.conf is lost.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/lost_settings.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_LOST_SETTINGS_H
#define PGRAFT_LOST_SETTINGS_H

#include "nodes/pg_list.h"
#include "utils/guc.h"

typedef enum PgraftSettingsLoss
{
	PGRAFT_LOST_NOTHING,
	PGRAFT_LOST_SHARED_INCLUDE, /* pgraft.auto.conf is not included */
	PGRAFT_LOST_MEMBER_INCLUDE, /* pgraft.conf is not included */
	PGRAFT_LOST_MEMBER_FILE		/* pgraft.conf is missing or was emptied */
} PgraftSettingsLoss;

/* The lists contain ConfigVariable, in the order in which PostgreSQL would apply them. */
typedef struct PgraftLostSettings
{
	PgraftSettingsLoss loss;
	bool		is_valid;		/* postgresql.conf could be parsed */
	List	   *read;			/* from postgresql.conf and its includes */
	List	   *altered;		/* from ALTER SYSTEM */
	List	   *vanished;		/* durability settings that were lost together
								 * with an include line */
	List	   *wanted;			/* those, and the entries of pgraft's files */
} PgraftLostSettings;

/* ---- src/shared/lost_settings.c ---- */

/* Parses the configuration files of a member in HA mode.  The result is in the current memory context. */
extern PgraftLostSettings pgraft_find_lost_settings(void);

/* Returns the palloc'd path of pgraft.conf, which is next to postgresql.conf. */
extern char *pgraft_member_conf_path(void);

/* Returns the last of the entries that sets this name, or NULL. */
extern const ConfigVariable *pgraft_last_entry(const List *entries, const char *name);

/* Returns a clause that says what is lost. */
extern char *pgraft_describe_lost_settings(const PgraftLostSettings *lost);

/* Returns the shell command that restores it. */
extern char *pgraft_restore_settings_command(const PgraftLostSettings *lost);

/* Saves what a later loss would take from this complete configuration.  Raises ERROR on failure. */
extern void pgraft_save_settings(const PgraftLostSettings *complete);

/* ---- src/health/config_files.c ---- */

/* Returns the result of pgraft_find_lost_settings(), which is cached until a file changes. */
extern const PgraftLostSettings *pgraft_find_settings_loss(void);

/* ---- src/hooks/keep_settings.c ---- */

/* Applies the lost settings in the postmaster, and makes each process do so in each reload. */
extern void pgraft_keep_lost_settings(void);

#endif							/* PGRAFT_LOST_SETTINGS_H */
