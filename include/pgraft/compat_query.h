/*-------------------------------------------------------------------------
 *
 * compat_query.h
 *	  The differences between the versions of PostgreSQL in the planner and in EXPLAIN.
 *	  compat.h has the others.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_COMPAT_QUERY_H
#define PGRAFT_COMPAT_QUERY_H

#include "commands/explain.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/pathnode.h"

#include "pgraft/compat.h"

/* 18 split explain.h. */
#if PG_VERSION_NUM >= 180000
#include "commands/explain_format.h"
#include "commands/explain_state.h"
#endif

/* Returns the outer path for JOIN_UNIQUE_OUTER, or NULL.  Since 19, its relation is already unique. */
static inline Path *
pgraft_unique_path(PlannerInfo *root, Path *path, SpecialJoinInfo *join)
{
#if PG_VERSION_NUM >= 190000
	return path;
#else
	if (path != path->parent->cheapest_total_path)
		return NULL;
	return (Path *) create_unique_path(root, path->parent, path, join);
#endif
}

#endif							/* PGRAFT_COMPAT_QUERY_H */
