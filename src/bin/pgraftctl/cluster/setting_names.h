/*-------------------------------------------------------------------------
 *
 * setting_names.h
 *	  Reports names of settings that a server does not have.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_SETTING_NAMES_H
#define PGRAFTCTL_CLUSTER_SETTING_NAMES_H

/* Returns whether this role sees a setting of that name, in any case, in pg_settings. */
extern bool ctl_has_setting(PGconn *connection, const char *name);

/* Prints the error for an unknown setting, with a hint at what the user may have meant. */
extern void ctl_report_unknown_setting(PGconn *connection, const char *name);

#endif							/* PGRAFTCTL_CLUSTER_SETTING_NAMES_H */
