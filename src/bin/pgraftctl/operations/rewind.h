/*-------------------------------------------------------------------------
 *
 * rewind.h
 *	  The interface of rewind.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_REWIND_H
#define PGRAFTCTL_OPERATIONS_REWIND_H

#include "cluster/primary.h"

typedef enum CtlRewind
{
	CTL_REWIND_DONE,
	CTL_REWIND_LATER,			/* the source was busy or silent, and nothing
								 * has changed */
	CTL_REWIND_FAILED			/* the server must be cloned */
} CtlRewind;

/* Rewinds a stopped server.  It waits up to `seconds` for a busy source. */
extern CtlRewind ctl_rewind(const char *data_directory, const char *consensus_directory,
							const char *node_id, CtlSource *source, int seconds);

/* Returns true if the source is too busy for a rewind now. */
extern bool ctl_lacks_session(const char *conninfo);

#endif							/* PGRAFTCTL_OPERATIONS_REWIND_H */
