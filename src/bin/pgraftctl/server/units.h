/*-------------------------------------------------------------------------
 *
 * units.h
 *	  Starts and stops the systemd service that runs a server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SERVER_UNITS_H
#define PGRAFTCTL_SERVER_UNITS_H

/*
 * Returns the service whose command runs this data directory, also if it is stopped.  Returns NULL if
 * systemd has loaded none.  `packaged` is the VERSION/NAME of a Debian cluster, or NULL.
 */
extern char *ctl_configured_unit(const char *data_directory, const char *packaged);

/* Does the same with the output of "systemctl show --property=Id,ExecStart,Environment". */
extern char *ctl_unit_in(const char *properties, const char *data_directory, const char *packaged);

/* Returns true if this process belongs to the service, for example as its ExecStop. */
extern bool ctl_runs_in_unit(const char *unit);

/*
 * Queues the action "start" or "stop".  `leader` is the main process of the service, or 0.  Returns
 * NULL, or if that is not permitted, the command that the user must run.
 */
extern char *ctl_ask_systemd(const char *action, const char *unit, pid_t leader);

#endif							/* PGRAFTCTL_SERVER_UNITS_H */
