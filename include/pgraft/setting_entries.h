/*-------------------------------------------------------------------------
 *
 * setting_entries.h
 *	  Reads and changes PostgreSQL's own records of its settings.
 *
 * A name must be that of an existing setting, in its own case, unless a function says otherwise.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/setting_entries.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SETTING_ENTRIES_H
#define PGRAFT_SETTING_ENTRIES_H

#include "utils/guc.h"

/* A module that defines a custom setting replaces its entry.  All others last as long as the process. */
typedef struct config_generic PgraftSettingEntry;

/* What PostgreSQL knows of a setting, besides its value. */
typedef struct PgraftSetting
{
	const char *name;
	GucContext	context;
	int			flags;			/* GUC_REPORT and so on */
	GucSource	source;			/* of the present value */
	const char *file;			/* that has set it, or NULL */
	GucSource	reset_source;	/* of the value to which RESET returns */
	GucContext	reset_context;
	Oid			reset_role;
	bool		is_string;		/* its type */
	bool		is_stacked;		/* the transaction has changed it */
	bool		is_in_file;		/* the last reload found it in a file */
	bool		is_pending;		/* a restart would change its value */
} PgraftSetting;

/* ---- finding and reading ---- */

extern PgraftSettingEntry *pgraft_find_setting(const char *name);

/* Finds a name from a file, in any case.  Returns NULL if there is no such setting. */
extern PgraftSettingEntry *pgraft_lookup_setting(const char *name);

/* Returns the array of all settings, and its length in *n. */
extern PgraftSettingEntry **pgraft_all_settings(int *n);

extern PgraftSetting pgraft_read_entry(const PgraftSettingEntry *entry);
extern PgraftSetting pgraft_read_setting(const char *name);

/* Returns where the source of a core setting is kept, for a caller that reads it in each commit. */
extern const GucSource *pgraft_source_address(const char *name);

/* Calls a function for each setting that the session has changed with SET. */
extern void pgraft_visit_session_settings(void (*visit) (const PgraftSetting *setting));

/*
 * Returns whether a restart would change any setting, as of this process's last reload.  Processes can
 * read different versions of a file, so all but the consensus worker use the answer in PgraftStatus.
 */
extern bool pgraft_has_pending_restart(void);

/* ---- changing ---- */

extern void pgraft_set_source(PgraftSettingEntry *entry, GucSource source);
extern void pgraft_set_reset_source(PgraftSettingEntry *entry, GucSource source);

/* Replaces a source wherever the entry has it, also in the values that a rollback would restore. */
extern void pgraft_replace_source(PgraftSettingEntry *entry, GucSource from, GucSource to);

/* Sets whether the session tells its client of each change of the setting. */
extern void pgraft_set_reported(const char *name, bool is_reported);

/* Clears the pending restart of each setting that the files no longer have, and that never came from them. */
extern void pgraft_forget_withdrawn_changes(void);

/* ---- changing a setting of type string ---- */

/* Installs a check hook, and returns the one that it replaces. */
extern GucStringCheckHook pgraft_set_check_hook(const char *name, GucStringCheckHook hook);

extern void pgraft_set_show_hook(const char *name, GucShowHook hook);

/* Lets the setting write to another variable.  Fails, and changes nothing, unless it uses `present`. */
extern bool pgraft_redirect_setting(const char *name, char **present, char **wanted);

#endif							/* PGRAFT_SETTING_ENTRIES_H */
