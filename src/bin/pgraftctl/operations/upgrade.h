/*-------------------------------------------------------------------------
 *
 * upgrade.h
 *	  The interface of upgrade.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_H

#include "cli/options.h"

/*
 * Before a supervisor starts the server.  Waits for an upgrade that is under way.  Does not
 * return if the server is in a new data directory: then the supervisor there takes over.
 * Returns false if the end is requested while the server belongs to an upgrade, and after an error
 * message if the journal cannot be read.
 */
extern bool ctl_await_upgrade(const CtlOptions *options);

/* Upgrades a server to a new major version, or resumes or undoes that.  Returns the exit code. */
extern int	ctl_upgrade(CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_H */
