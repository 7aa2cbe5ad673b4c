/*-------------------------------------------------------------------------
 *
 * empty_directory.h
 *	  The interface of empty_directory.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_EMPTY_DIRECTORY_H
#define PGRAFTCTL_OPERATIONS_EMPTY_DIRECTORY_H

#include "cli/options.h"

/* False after a message: a server runs at one of these hosts, or may do so. */
extern bool ctl_check_no_member_runs(const char *members);

/*
 * Waits for a primary, and joins its cluster, unless somebody else fills the data directory.
 * True with the supervisor's lock; false when this process is to end.
 */
extern bool ctl_wait_for_member(const CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_EMPTY_DIRECTORY_H */
