/*-------------------------------------------------------------------------
 *
 * lock.h
 *	  The interface of lock.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_LOCK_H
#define PGRAFTCTL_DATADIR_LOCK_H

/* Takes the lock until this process exits.  Returns false after an error message if another one has it. */
extern bool ctl_lock_supervisor(const char *data_directory);

/* Like ctl_lock_supervisor(), without the message. */
extern bool ctl_try_lock_supervisor(const char *data_directory);

/* Releases the lock. */
extern void ctl_unlock_supervisor(void);

/* Returns the process of "pgraftctl run" that has the lock, or 0. */
extern pid_t ctl_supervisor_pid(const char *data_directory);

#endif							/* PGRAFTCTL_DATADIR_LOCK_H */
