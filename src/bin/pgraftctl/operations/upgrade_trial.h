/*-------------------------------------------------------------------------
 *
 * upgrade_trial.h
 *	  The interface of upgrade_trial.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_TRIAL_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_TRIAL_H

#include "cli/options.h"
#include "operations/upgrade_switch.h"

/* Needs the empty new database.  False after a message. */
extern bool ctl_try_schema(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_TRIAL_H */
