/*-------------------------------------------------------------------------
 *
 * kv_watch.h
 *	  Prints the changes of the key-value store as they happen.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_KV_WATCH_H
#define PGRAFTCTL_OPERATIONS_KV_WATCH_H

#include "cluster/any_member.h"

/* Prints changes until a signal comes or nobody reads them.  after may be NULL.  Returns an exit code. */
extern int	ctl_kv_watch(const CtlOptions *options, const char *prefix, const char *after);

/* The longest single wait for a change.  A member that has fallen silent is noticed only after it. */
#define CTL_KV_WAIT_MS 5000

/*
 * Calls pgraft_kv_wait(), as ctl_ask_any_member() does.  The caller sets seconds, waits_ms and give_up of the
 * question.  The row has the next position, and whether there is a change.
 */
extern PGresult *ctl_kv_wait(CtlAnyMember *any, CtlQuestion question, const char *prefix, const char *after);

#endif							/* PGRAFTCTL_OPERATIONS_KV_WATCH_H */
