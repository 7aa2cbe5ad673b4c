/*-------------------------------------------------------------------------
 *
 * guard.h
 *	  Runs a program that must not outlive a deadline, whatever happens to pgraftctl.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_GUARD_H
#define PGRAFTCTL_UTIL_GUARD_H

#include "util/spawn.h"

/* How a guarded program has ended. */
typedef struct CtlGuardResult
{
	bool		by_itself;		/* and not by the guard */
	int			status;			/* as from waitpid(), if by itself */
	pid_t		survivor;		/* a process that we may not kill, or 0 */
} CtlGuardResult;

/*
 * Starts a program.  It and its descendants get SIGTERM, and grace_ms later SIGKILL, so that they are gone at
 * the deadline (by ctl_uptime_ms()).  They get the same at once if the program or pgraftctl ends.
 *
 * Until ctl_finish_guard(), signals for pgraftctl go to the program.  ctl_end_requested is set when it has
 * ended.  There is one guard at a time.
 */
extern void ctl_start_guard(CtlChild *child, char *const *argv, int64 deadline, int grace_ms);

/* Sets a later deadline.  That does not save a program that has got SIGTERM. */
extern void ctl_extend_guard(int64 deadline);

/* Ends the program if it still runs, and waits until its descendants are gone.  Clears ctl_end_requested. */
extern CtlGuardResult ctl_finish_guard(void);

#endif							/* PGRAFTCTL_UTIL_GUARD_H */
