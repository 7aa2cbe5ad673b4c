/*-------------------------------------------------------------------------
 *
 * settings.h
 *	  Shows and changes the settings of all members.  Each function returns the exit code.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_SETTINGS_H
#define PGRAFTCTL_OPERATIONS_SETTINGS_H

#include "cli/options.h"

/* Shows the settings that the arguments name, or else those that are shared or differ. */
extern int	ctl_config_show(PGconn *connection, const CtlOptions *options);

/* Applies the arguments NAME=VALUE.  With reset, the arguments are names. */
extern int	ctl_config_set(const CtlOptions *options, bool reset);

/* Lets the user change the shared settings in an editor, or replaces them with the file in the argument. */
extern int	ctl_config_edit(PGconn *connection, const CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_SETTINGS_H */
