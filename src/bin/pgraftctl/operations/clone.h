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
 * Replaces the data of a stopped server, or fills an empty directory, by a copy of
 * `source`, whose conninfo is set; node_id: of the member.  False after a message,
 * with source->deposed when another source may do.
 */
extern bool ctl_clone(const char *data_directory, const char *consensus_directory,
					  const char *node_id, CtlSource *source);

/* False, perhaps after a message, when it must be cloned instead. */
extern bool ctl_rewind(const char *data_directory, const char *consensus_directory,
					   const char *node_id, CtlSource *source);

/* Names a new replication slot on the source, or NULL: it may have the WAL all the same. */
extern char *ctl_hold_wal(const char *conninfo, const char *node_id);
extern void ctl_let_wal_go(const char *conninfo, const char *slot);

#endif							/* PGRAFTCTL_OPERATIONS_CLONE_H */
