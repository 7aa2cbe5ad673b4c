/*-------------------------------------------------------------------------
 *
 * kv_dump.h
 *	  Dumps and restores the key-value store.  Each function returns the exit code.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_KV_DUMP_H
#define PGRAFTCTL_OPERATIONS_KV_DUMP_H

#include "cli/options.h"

/* Writes a consistent copy of the keys to the file. */
extern int	ctl_kv_dump(const CtlOptions *options, const char *file);

/* Writes the keys of a dump back to the store. */
extern int	ctl_kv_restore(const CtlOptions *options, const char *file);

#endif							/* PGRAFTCTL_OPERATIONS_KV_DUMP_H */
