/*-------------------------------------------------------------------------
 *
 * restart.h
 *	  Brings a running server to new settings: restarts it as its owner would, or stops it first.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SERVER_RESTART_H
#define PGRAFTCTL_SERVER_RESTART_H

#include "cli/options.h"

/* Like ctl_write_configuration(), but first stops a running server if its settings change. */
extern bool ctl_configure_server(const CtlOptions *options, const char *name);

/*
 * Restarts or starts a server through its systemd unit, through pg_ctlcluster, or with its last
 * options.  The unit may be "".  Returns false after an error message.
 */
extern bool ctl_restart_managed(const char *data_directory, const char *unit, int timeout_seconds);

#endif							/* PGRAFTCTL_SERVER_RESTART_H */
