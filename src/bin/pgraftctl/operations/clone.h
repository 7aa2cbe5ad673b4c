/*-------------------------------------------------------------------------
 *
 * clone.h
 *	  The interface of clone.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_CLONE_H
#define PGRAFTCTL_OPERATIONS_CLONE_H

#include "cluster/primary.h"

/*
 * Replaces the data of a stopped server, or fills an empty directory, by a copy of the source.
 * It waits up to `seconds` for a busy source, and retries a stalled copy.  Returns false after an
 * error message, with source->deposed if another source may do.
 */
extern bool ctl_clone(const char *data_directory, const char *consensus_directory,
					  const char *node_id, CtlSource *source, int seconds);

/* Returns true if the source is too busy for a copy now. */
extern bool ctl_lacks_senders(const char *conninfo);

/* Creates a replication slot on the source, and returns its name.  Returns NULL after a warning. */
extern char *ctl_hold_wal(const char *conninfo, const char *node_id);

/* Drops that slot, which may be NULL. */
extern void ctl_let_wal_go(const char *conninfo, const char *slot);

#endif							/* PGRAFTCTL_OPERATIONS_CLONE_H */
