/*-------------------------------------------------------------------------
 *
 * kv_dump.h
 *	  Writes the key-value store to a file.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_KV_DUMP_H
#define PGRAFTCTL_OPERATIONS_KV_DUMP_H

#include "cli/options.h"

/* How the key-value store is reached through the database of a connection. */
typedef enum CtlKvAccess
{
	CTL_KV_TEXT,				/* as text, which holds UTF-8 unchanged */
	CTL_KV_BYTES,				/* by the functions for bytea */
	CTL_KV_CONVERTED			/* as text in another encoding, because the
								 * extension is older than those functions */
} CtlKvAccess;

/* Asks the database for that.  Returns an exit code. */
extern int	ctl_find_kv_access(PGconn *connection, CtlKvAccess *access);

/* Returns the bytes as a parameter of type bytea, in allocated memory. */
extern char *ctl_bytea_parameter(const char *data, size_t length);

/* Writes the keys with options->prefix to a file; "-" is the standard output.  Returns an exit code. */
extern int	ctl_kv_dump(const CtlOptions *options, const char *path);

#endif							/* PGRAFTCTL_OPERATIONS_KV_DUMP_H */
