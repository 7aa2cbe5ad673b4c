/*-------------------------------------------------------------------------
 *
 * upgrade_new.h
 *	  The interface of upgrade_new.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_NEW_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_NEW_H

#include "operations/upgrade_switch.h"

extern char *ctl_program_of(const char *bindir, const char *name);

/* Makes the work directory anew.  False after a message. */
extern bool ctl_make_work(const CtlUpgrade *upgrade);

/* Removes it, unless somebody else has made it.  False if something of ours is left. */
extern bool ctl_remove_work(const CtlUpgrade *upgrade);

/* For a standby: leaves of the new database only what says where a copy belongs. */
extern bool ctl_empty_new_database(const CtlUpgrade *upgrade);

/* An empty database like that of the connection.  False after a message. */
extern bool ctl_make_new_database(const CtlUpgrade *upgrade, PGconn *connection);

/* The same as only the new programs can say it: libraries, the extension. */
extern bool ctl_check_new_programs(const CtlUpgrade *upgrade);
extern bool ctl_new_server_can_start(const CtlUpgrade *upgrade);
extern bool ctl_run_pg_upgrade(const CtlUpgrade *upgrade, bool check);

/* Before pg_upgrade: no WAL file of the new database gets a name that the old one used. */
extern bool ctl_begin_new_timeline(const CtlUpgrade *upgrade, uint32 *timeline);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_NEW_H */
