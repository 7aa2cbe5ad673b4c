/*-------------------------------------------------------------------------
 *
 * logical_slots.h
 *	  The interface of logical_slots.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_LOGICAL_SLOTS_H
#define PGRAFTCTL_CLUSTER_LOGICAL_SLOTS_H

#include "cli/options.h"

/* What a command is about to do.  The member is a number or a name. */
typedef enum CtlSlotRisk
{
	CTL_RISK_SWITCHOVER,		/* to the member, or with NULL to any standby */
	CTL_RISK_FAILOVER,			/* the same, and the primary may not answer */
	CTL_RISK_STOP,				/* of the member, or with NULL of this server */
	CTL_RISK_REMOVAL,			/* of the member */
	CTL_RISK_CLONE				/* of the member */
} CtlSlotRisk;

/* Warns of the logical slots that this will lose.  The connection is to any member. */
extern void ctl_warn_of_slots(PGconn *connection, CtlSlotRisk risk, const char *member);

/* Like ctl_warn_of_slots(), in a session of its own.  Exits if it cannot connect. */
extern void ctl_connect_and_warn_of_slots(const CtlOptions *options, CtlSlotRisk risk, const char *member);

/* These are for a local server: before it stops, gets other data, or replaces the primary's. */
extern void ctl_warn_of_slots_at_stop(const char *data_directory);
extern void ctl_warn_of_slots_at_repair(const char *data_directory);
extern void ctl_warn_of_slots_at_restore(const char *data_directory);

#endif							/* PGRAFTCTL_CLUSTER_LOGICAL_SLOTS_H */
