/*-------------------------------------------------------------------------
 *
 * join_standby.h
 *	  The interface of join_standby.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_JOIN_STANDBY_H
#define PGRAFTCTL_OPERATIONS_JOIN_STANDBY_H

#include "cli/options.h"
#include "cluster/primary.h"
#include "datadir/identity.h"

typedef struct CtlStandby
{
	const char *slot;			/* from which it streams; NULL = none */
	PGresult   *lines;			/* file, number and name; NULL = not asked */
} CtlStandby;

extern void ctl_keep_addresses(CtlOptions *options, const CtlPast *past);

/* Changes only the options.  False after a message: the server cannot join. */
extern bool ctl_look_at_standby(CtlOptions *options, const CtlSource *source, CtlStandby *standby);
extern bool ctl_forget_old_primary(const CtlStandby *standby);
extern void ctl_drop_old_slot(const char *data_directory, const CtlSource *source, const CtlStandby *standby);

#endif							/* PGRAFTCTL_OPERATIONS_JOIN_STANDBY_H */
