/*-------------------------------------------------------------------------
 *
 * upgrade_plan.h
 *	  The interface of upgrade_plan.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_PLAN_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_PLAN_H

#include "cli/options.h"
#include "operations/upgrade_switch.h"

/* Programs, versions and places; fills in the fields above.  False after a message. */
extern bool ctl_plan_places(const CtlOptions *options, CtlUpgrade *upgrade);

/* The same for what only the primary can say.  Prints the plan. */
extern bool ctl_plan_upgrade(CtlUpgrade *upgrade, PGconn *connection);

/* For a standby.  Returns false after an error message if a copy of the primary would not fit. */
extern bool ctl_check_space_for_copy(const CtlUpgrade *upgrade);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_PLAN_H */
