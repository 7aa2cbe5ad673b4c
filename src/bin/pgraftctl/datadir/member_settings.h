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
#include "datadir/server_tls.h"

extern bool ctl_write_auto(const char *data_directory);
extern char *ctl_random_password(void);

extern char *ctl_member_conninfo(const CtlOptions *options, const char *name);
extern bool ctl_write_configuration(const CtlOptions *options, const char *name);
extern bool ctl_is_configured(const CtlOptions *options, const char *name);
extern char *ctl_passfile(const char *data_directory);

extern bool ctl_write_passfile(const char *data_directory, const char *user,
							   const char *password);

/* Returns the name of the member whose login role is in the password file, or NULL. */
extern char *ctl_role_of_passfile(const char *data_directory);

/* Returns whether that is the member with this name. */
extern bool ctl_has_role(const char *data_directory, const char *name);

extern char *ctl_member_name(const CtlOptions *options);

/* Returns --username, or else the name of the user who runs this program, as initdb and libpq do. */
extern const char *ctl_superuser(const CtlOptions *options);

/* Returns the lines of pgraft.conf that say which member a server is. */
extern char *ctl_identity_settings(const CtlOptions *options, const char *name);

/* Returns the TLS files that the server keeps: no certificate that the other members would refuse. */
extern CtlServerTls ctl_member_tls(const CtlOptions *options);

#endif							/* PGRAFTCTL_DATADIR_MEMBER_SETTINGS_H */
