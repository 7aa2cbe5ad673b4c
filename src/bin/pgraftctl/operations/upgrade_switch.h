/*-------------------------------------------------------------------------
 *
 * upgrade_switch.h
 *	  The interface of upgrade_switch.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_SWITCH_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_SWITCH_H

#include "datadir/journal.h"

/* A text with the new paths of what moves.  All other paths stay. */
extern char *ctl_at_new_place(const CtlUpgrade *upgrade, const char *text);

/* Those of the running server.  pg_upgrade starts the old one with others, which a restart would repeat. */
extern bool ctl_keep_start_options(const CtlUpgrade *upgrade);

/* timeline: of the new database, whose WAL becomes the cluster's; 0 = a standby's */
extern bool ctl_switch_databases(CtlUpgrade *upgrade, uint32 timeline);

/* Until the new server was started.  Can be repeated.  The old server is not started. */
extern bool ctl_switch_back(CtlUpgrade *upgrade);

/* When there is no way back any more. */
extern void ctl_forget_old_notes(const CtlUpgrade *upgrade);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_SWITCH_H */
