/*-------------------------------------------------------------------------
 *
 * start.h
 *	  The interface of start.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SERVER_START_H
#define PGRAFTCTL_SERVER_START_H

/* Settings are "name=value", with a NULL behind the last one; or NULL. */
extern int	ctl_start_server(const char *data_directory, const char *const *settings,
							 int timeout_seconds);

/* Adds the end of the server log to an error message about the last start. */
extern void ctl_explain_failed_start(const char *data_directory);

/* Like ctl_start_server(), unless the server runs.  Returns false after an error message. */
extern bool ctl_ensure_running(const char *data_directory, const char *const *settings, int timeout_seconds);

/* The server runs.  From now on it is started again as it was started before. */
extern void ctl_remember_start(const char *data_directory);

/* Returns why the running server would not start again with its present settings, or NULL. */
extern char *ctl_why_no_restart(const char *data_directory);

/* Starts a stopped server with the options in postmaster.opts.  The caller checks that it runs. */
extern void ctl_repeat_last_start(const char *data_directory, const char *log_file,
								  int timeout_seconds);

/* Servers that are started from now on write their log where we write ours. */
extern void ctl_share_output(void);

/* Stops a server with a fast shutdown and waits for it.  Returns an exit code. */
extern int	ctl_stop_server(const char *data_directory);

#endif							/* PGRAFTCTL_SERVER_START_H */
