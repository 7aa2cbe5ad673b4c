/*-------------------------------------------------------------------------
 *
 * member_settings.h
 *	  The interface of member_settings.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_MEMBER_SETTINGS_H
#define PGRAFTCTL_DATADIR_MEMBER_SETTINGS_H

#include "cli/options.h"

extern char *ctl_include_auto(const char *data_directory);
extern bool ctl_write_auto(const char *data_directory);
extern bool ctl_has_line(const char *text, const char *line);
extern bool ctl_append_once(const char *path, const char *line);
extern char *ctl_random_password(void);

extern char *ctl_quote_setting(const char *value);
extern char *ctl_member_conninfo(const CtlOptions *options, const char *name);
extern bool ctl_write_configuration(const CtlOptions *options, const char *name);
extern bool ctl_is_configured(const CtlOptions *options, const char *name);
extern char *ctl_read_setting(const char *data_directory, const char *name);
extern char *ctl_passfile(const char *data_directory);

/* For any server. */
extern char *ctl_passfile_line(const char *user, const char *password);
extern bool ctl_write_passfile(const char *data_directory, const char *user,
							   const char *password);
extern char *ctl_member_name(const CtlOptions *options);

#endif							/* PGRAFTCTL_DATADIR_MEMBER_SETTINGS_H */
