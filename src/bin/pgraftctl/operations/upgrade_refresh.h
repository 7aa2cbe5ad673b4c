/*-------------------------------------------------------------------------
 *
 * upgrade_refresh.h
 *	  The interface of upgrade_refresh.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_REFRESH_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_REFRESH_H

#include "operations/upgrade_switch.h"

/* False after a message about each one that failed. */
extern bool ctl_update_extensions(const CtlUpgrade *upgrade);

/* Whether the new pg_upgrade brings the planner's statistics along. */
extern bool ctl_keeps_statistics(const CtlUpgrade *upgrade);
extern void ctl_analyze(const CtlUpgrade *upgrade);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_REFRESH_H */
