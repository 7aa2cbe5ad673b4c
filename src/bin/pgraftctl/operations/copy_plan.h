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

/* A tablespace of the source. */
typedef struct CtlSpace
{
	char	   *oid;
	char	   *location;		/* there; NULL = the data directory */
	char	   *directory;		/* here */
	uint64		size;
} CtlSpace;

typedef struct CtlPlan
{
	int			n;
	CtlSpace   *spaces;
	uint64		segment_size;
} CtlPlan;

extern bool ctl_plan_copy(const char *data_directory, const char *conninfo, CtlPlan *plan,
						  bool *remove_old);

#endif							/* PGRAFTCTL_OPERATIONS_COPY_PLAN_H */
