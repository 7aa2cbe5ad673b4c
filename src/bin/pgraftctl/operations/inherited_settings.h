/*-------------------------------------------------------------------------
 *
 * inherited_settings.h
 *	  The interface of inherited_settings.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_INHERITED_SETTINGS_H
#define PGRAFTCTL_OPERATIONS_INHERITED_SETTINGS_H

#include "cli/options.h"

extern bool ctl_make_packaged(const CtlOptions *options, PGconn *primary);
extern bool ctl_inherit_configuration(const char *data_directory, PGconn *primary);

#endif							/* PGRAFTCTL_OPERATIONS_INHERITED_SETTINGS_H */
