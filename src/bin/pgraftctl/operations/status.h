/*-------------------------------------------------------------------------
 *
 * status.h
 *	  Shows the members, their roles and problems.
 *
 * Each function connects, prints in the format of the options, and returns the exit code.  If
 * the command has an argument, it must be the name of the cluster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_STATUS_H
#define PGRAFTCTL_OPERATIONS_STATUS_H

#include "cli/options.h"

typedef enum CtlTable
{
	CTL_TABLE_STATUS,
	CTL_TABLE_LIST,
	CTL_TABLE_TOPOLOGY
} CtlTable;

/* Prints the members.  With --watch, it repeats that until the program is interrupted. */
extern int	ctl_show_status(const CtlOptions *options, CtlTable table);

/* Prints the members of the consensus. */
extern int	ctl_show_members(CtlOptions *options);

/* Prints the rows of a query. */
extern int	ctl_show_rows(const CtlOptions *options, const char *sql);

#endif							/* PGRAFTCTL_OPERATIONS_STATUS_H */
