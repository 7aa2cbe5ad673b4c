/*-------------------------------------------------------------------------
 *
 * member_text.h
 *	  Changes configuration text for a member, and changes it back.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CONF_MEMBER_TEXT_H
#define PGRAFTCTL_CONF_MEMBER_TEXT_H

/* The patterns of settings that say where a server is and which primary it streams from. */
extern const char *const ctl_places[];

/* These take a value of shared_preload_libraries.  pgraft may have a path, quotes or a suffix. */
extern bool ctl_names_pgraft(const char *libraries);
extern char *ctl_with_pgraft(const char *libraries);
extern char *ctl_without_pgraft(const char *libraries);

/* Returns whether each entry of `wanted` has the same value in the text. */
extern bool ctl_has_settings(const char *text, const char *wanted);

/*
 * Returns a new pgraft.conf: `wanted`, and the other lines of `old`.  The places are left out
 * unless `old` is this member's own file.
 */
extern char *ctl_merge_settings(const char *wanted, const char *old, bool is_own);

/*
 * These edit postgresql.auto.conf, which overrides all other files, for the `settings` of
 * pgraft.conf.  The first gives its entries the member's values.  The second removes these
 * entries, and those that pgraft manages.  The third reverses both, also after later calls of
 * ALTER SYSTEM.
 */
extern char *ctl_with_settings(const char *automatic, const char *settings);
extern char *ctl_without_settings(const char *automatic, const char *settings);
extern char *ctl_with_settings_back(const char *automatic, const char *original, const char *settings);

/*
 * Returns the entries that a server keeps when it leaves the cluster: those that are not
 * pgraft's, and that differ from what "adopt" has `written`.
 */
extern char *ctl_settings_to_keep(const char *settings, const char *written);

#endif							/* PGRAFTCTL_CONF_MEMBER_TEXT_H */
