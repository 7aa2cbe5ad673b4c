/*-------------------------------------------------------------------------
 *
 * copy_plan.h
 *	  The interface of copy_plan.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_COPY_PLAN_H
#define PGRAFTCTL_OPERATIONS_COPY_PLAN_H

#include "datadir/copy.h"

extern bool ctl_plan_copy(const char *data_directory, const char *conninfo, const char *node_id,
						  CtlPlan *plan, bool *remove_old);

#endif							/* PGRAFTCTL_OPERATIONS_COPY_PLAN_H */
