/*-------------------------------------------------------------------------
 *
 * service.h
 *	  The interface of service.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SERVER_SERVICE_H
#define PGRAFTCTL_SERVER_SERVICE_H

/* The service of systemd whose main process this is; NULL = none. */
extern char *ctl_unit_led_by(pid_t postmaster);
extern void ctl_wait_for_unit(const char *unit, pid_t ended);

/*
 * Starts Debian's service for a stopped server, and returns the unit when there is a postmaster.
 * NULL: the caller must start the server itself.  Ends the program at the timeout.
 */
extern char *ctl_start_in_service(const char *data_directory, int timeout_seconds);
extern void ctl_wait_for_job(const char *unit, int timeout_seconds);
extern const char *ctl_server_log(const char *data_directory);
extern char *ctl_find_unit(const char *data_directory);
extern char *ctl_manager_command(const char *data_directory, const char *unit,
								 const char *action);

/* A packaged cluster no longer starts with the machine.  False after a message. */
extern bool ctl_keep_stopped(const char *data_directory);

#define CTL_PACKAGED_TOOL "/usr/bin/pg_ctlcluster"

/* Returns true, with version and name, if the server is a cluster of Debian's postgresql-common. */
extern bool ctl_packaged_cluster(const char *data_directory, char **version, char **name);

#endif							/* PGRAFTCTL_SERVER_SERVICE_H */
