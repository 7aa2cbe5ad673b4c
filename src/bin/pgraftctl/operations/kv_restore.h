/*-------------------------------------------------------------------------
 *
 * kv_restore.h
 *	  Writes the keys of a dump back to the key-value store.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_KV_RESTORE_H
#define PGRAFTCTL_OPERATIONS_KV_RESTORE_H

#include "cli/options.h"

/*
 * Checks the whole dump, and then writes its keys with options->prefix.  The path "-" is the
 * standard input.  Returns an exit code.
 */
extern int	ctl_kv_restore(const CtlOptions *options, const char *path);

#endif							/* PGRAFTCTL_OPERATIONS_KV_RESTORE_H */
