/*-------------------------------------------------------------------------
 *
 * kv_lock.h
 *	  Runs a command while it holds a lock of the key-value store.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_KV_LOCK_H
#define PGRAFTCTL_OPERATIONS_KV_LOCK_H

#include "cli/options.h"

/* Exit codes that few commands use themselves.  The first is EX_TEMPFAIL of sysexits.h. */
#define CTL_LOCK_TAKEN 75
#define CTL_LOCK_LOST 76

typedef struct CtlLockOptions
{
	const char *holder;			/* the key's value; NULL = a text of this
								 * process */
	int			ttl_ms;
	bool		no_wait;
	int			timeout_ms;		/* 0 = wait for ever */
	int			period_ms;		/* run once in this time; 0 = always */
	int			conflict_code;	/* the exit code if the lock is taken, or the
								 * command has run */
} CtlLockOptions;

/* Takes the lock, runs the command, and releases the lock.  Returns an exit code. */
extern int	ctl_kv_lock(const CtlOptions *options, const CtlLockOptions *wishes, const char *key,
						char *const *command);

#endif							/* PGRAFTCTL_OPERATIONS_KV_LOCK_H */
