/*-------------------------------------------------------------------------
 *
 * upgrade_settings.h
 *	  The interface of upgrade_settings.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_SETTINGS_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_SETTINGS_H

#include "datadir/journal.h"

/* The endings of the password files beside a data directory, which move with it. */
extern const char *const ctl_password_files[2];

/* Returns the text with the new paths of what moves.  All other paths stay. */
extern char *ctl_at_new_place(const CtlUpgrade *upgrade, const char *text);

/* Copies the member's own files into the work directory.  Prints what is left out. */
extern bool ctl_carry_settings(const CtlUpgrade *upgrade);

/* Appends a line to the copy of postgresql.conf. */
extern bool ctl_add_setting(const CtlUpgrade *upgrade, const char *line);

/* The text of a configuration file, with the paths and names of the new server. */
extern char *ctl_adapt_settings(const CtlUpgrade *upgrade, const char *text);

/* From there to where the new server has them. */
extern bool ctl_lay_settings(const CtlUpgrade *upgrade, const char *data_directory);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_SETTINGS_H */
