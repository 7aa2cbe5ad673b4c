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

extern bool ctl_write_auto(const char *data_directory);
extern char *ctl_random_password(void);

extern char *ctl_member_conninfo(const CtlOptions *options, const char *name);
extern bool ctl_write_configuration(const CtlOptions *options, const char *name);
extern bool ctl_is_configured(const CtlOptions *options, const char *name);
extern char *ctl_passfile(const char *data_directory);

extern bool ctl_write_passfile(const char *data_directory, const char *user,
							   const char *password);
extern char *ctl_member_name(const CtlOptions *options);

#endif							/* PGRAFTCTL_DATADIR_MEMBER_SETTINGS_H */
