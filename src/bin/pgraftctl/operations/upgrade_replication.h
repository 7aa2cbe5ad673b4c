/*-------------------------------------------------------------------------
 *
 * upgrade_replication.h
 *	  The interface of upgrade_replication.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_REPLICATION_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_REPLICATION_H

#include "operations/upgrade_switch.h"

typedef struct CtlReplication CtlReplication;

/* Prints what becomes of the running primary's.  False after a message. */
extern bool ctl_plan_replication(const char *place, PGconn *connection);
extern void ctl_plan_standby_slots(PGconn *connection);

/* Gives the new server room for the replication origins.  After ctl_carry_settings(). */
extern bool ctl_carry_origin_limit(const CtlUpgrade *upgrade, PGconn *connection);

/* Before and after pg_upgrade, with both servers stopped.  False after a message. */
extern bool ctl_read_replication(const CtlUpgrade *upgrade, int seconds, CtlReplication **state);
extern bool ctl_write_replication(const CtlUpgrade *upgrade, int seconds, const CtlReplication *state);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_REPLICATION_H */
