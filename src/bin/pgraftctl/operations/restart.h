/*-------------------------------------------------------------------------
 *
 * restart.h
 *	  The interface of restart.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_RESTART_H
#define PGRAFTCTL_OPERATIONS_RESTART_H

#include "cli/options.h"

typedef enum CtlRequest
{
	CTL_REQUEST_RESTART,
	CTL_REQUEST_REINIT,
	CTL_REQUEST_MAINTENANCE_ON,
	CTL_REQUEST_MAINTENANCE_OFF
} CtlRequest;

/*
 * Passes a request to the member with that number or name, and waits for the result.  Returns the
 * exit code, and on success the member's number in *id.
 */
extern int	ctl_request(const CtlOptions *options, CtlRequest request, const char *member, char **id);

/* Restarts all members in turn, or only those with a pending restart.  Returns the exit code. */
extern int	ctl_restart_all(const CtlOptions *options, bool only_pending);

#endif							/* PGRAFTCTL_OPERATIONS_RESTART_H */
