/*-------------------------------------------------------------------------
 *
 * edits.h
 *	  The interface of edits.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CONF_EDITS_H
#define PGRAFTCTL_CONF_EDITS_H

extern char *ctl_with_includes(const char *text, const char *data_directory);
extern char *ctl_without_includes(const char *text, const char *data_directory);
extern bool ctl_has_includes(const char *main_file);
extern char *ctl_with_settings(const char *automatic, const char *settings);
extern char *ctl_without_settings(const char *automatic, const char *settings);
extern char *ctl_with_settings_back(const char *automatic, const char *original,
									const char *settings);
extern char *ctl_settings_to_keep(const char *settings, const char *written);
extern bool ctl_sets(const char *settings, const char *name);

#endif							/* PGRAFTCTL_CONF_EDITS_H */
