/*-------------------------------------------------------------------------
 *
 * upgrade_switch.h
 *	  Switches from the old database to the new one, and back.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_SWITCH_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_SWITCH_H

#include "datadir/journal.h"

/*
 * Saves the running server's start options, which pg_upgrade would replace.  Returns false after
 * an error message.
 */
extern bool ctl_keep_start_options(const CtlUpgrade *upgrade);

/*
 * Moves the member to the new database.  timeline is that of the new database, whose WAL becomes the
 * cluster's, or 0 on a standby.  Returns false after an error message.
 */
extern bool ctl_switch_databases(CtlUpgrade *upgrade, uint32 timeline);

/* Undoes that, until the new server was started.  It can be repeated, and does not start the old server. */
extern bool ctl_switch_back(CtlUpgrade *upgrade);

/* Removes what only a rollback needs. */
extern void ctl_forget_old_notes(const CtlUpgrade *upgrade);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_SWITCH_H */
