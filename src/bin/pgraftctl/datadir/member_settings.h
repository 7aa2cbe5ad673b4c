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

/* Returns --username, or else the name of the user who runs this program, as initdb and libpq do. */
extern const char *ctl_superuser(const CtlOptions *options);

/* Return lines of pgraft.conf: those that say which member a server is, and those for --certificates. */
extern char *ctl_identity_settings(const CtlOptions *options, const char *name);
extern char *ctl_certificate_settings(const CtlOptions *options, const char *name);

#endif							/* PGRAFTCTL_DATADIR_MEMBER_SETTINGS_H */
