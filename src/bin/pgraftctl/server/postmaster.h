/*-------------------------------------------------------------------------
 *
 * postmaster.h
 *	  Reads a server's lock file, postmaster.pid, and starts its postmaster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SERVER_POSTMASTER_H
#define PGRAFTCTL_SERVER_POSTMASTER_H

#include "util/spawn.h"

/* Returns a line of the lock file, see utils/pidfile.h.  Returns "" if the file or the line is missing. */
extern char *ctl_lock_file_line(const char *data_directory, int number);

/* Returns the process id in the lock file, or 0.  The process may have exited. */
extern pid_t ctl_server_pid(const char *data_directory);

/* Returns true if the process is the postmaster of this data directory. */
extern bool ctl_is_server(pid_t pid, const char *data_directory);

/* Returns true if that is so for the process in the lock file. */
extern bool ctl_server_is_running(const char *data_directory);

/* Returns true if the lock file says that the server accepts connections. */
extern bool ctl_is_ready(const char *data_directory);

/* Like ctl_is_ready(), and also true for a standby that accepts no connections. */
extern bool ctl_has_started(const char *data_directory);

/* Like ctl_spawn(), for a postmaster.  A stale lock file does not stop it.  Returns the process id. */
extern pid_t ctl_spawn_postmaster(CtlChild *child, char *const *argv, const char *data_directory);

/* Returns the file to which the running server writes its stderr, or NULL if that is no file. */
extern char *ctl_open_log(const char *data_directory);

/* Waits for a condition.  Returns false, without a message, after ms or if ctl_end_requested is set. */
extern bool ctl_await_server(const char *data_directory, bool (*condition) (const char *data_directory),
							 int64 ms);

#endif							/* PGRAFTCTL_SERVER_POSTMASTER_H */
