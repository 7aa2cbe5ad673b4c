/*-------------------------------------------------------------------------
 *
 * former_settings.h
 *	  The interface of former_settings.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_FORMER_SETTINGS_H
#define PGRAFTCTL_OPERATIONS_FORMER_SETTINGS_H

#include "cli/options.h"

/* Prints the part of the plan of "adopt" that says what does not carry over.  `server` is a superuser's session. */
extern void ctl_print_former_settings(const CtlOptions *options, const char *name, PGconn *server);

/* Warns of what a standby had that it will not have as a member.  Call it before its files are changed. */
extern void ctl_report_former_standby(const CtlOptions *options, const char *name, PGconn *primary);

#endif							/* PGRAFTCTL_OPERATIONS_FORMER_SETTINGS_H */
