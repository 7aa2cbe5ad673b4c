/*-------------------------------------------------------------------------
 *
 * kv.h
 *	  The commands for the key-value store and its locks.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_KV_H
#define PGRAFTCTL_KV_H

#include <sys/stat.h>

#include "cli/command.h"
#include "cli/options.h"
#include "cluster/cluster.h"

extern const CtlCommand ctl_cmd_kv;
extern const CtlCommand ctl_cmd_lock;

/* ---- dump.c ---- */

/* Returns whether keys need the functions for bytea, because the database's encoding would change them. */
extern bool ctl_kv_needs_bytes(PGconn *connection);

/* Returns the bytes as a parameter of type bytea, in allocated memory. */
extern char *ctl_bytea_parameter(const char *data, size_t length);

/* Writes the keys with options->prefix to the file in the argument, or with "-" to stdout.  Returns an exit code. */
extern int	ctl_kv_dump(CtlOptions *options);

/* Appends the same to an open file, and closes that.  The path is for messages.  Returns an exit code. */
extern int	ctl_append_kv_dump(PGconn *connection, const CtlOptions *options, FILE *file, const char *path);

/* ---- dump_file.c ---- */

typedef struct CtlDumpFile
{
	const char *name;			/* for messages: file "x", or standard input */
	FILE	   *stream;
	off_t		start;			/* of the dump in the stream */
	FILE	   *copy;			/* of a pipe, while that is read; else NULL */
	struct stat status;			/* of a regular file, when it was opened */
	int64		revision;		/* of the dumped store, after a scan */
} CtlDumpFile;

/* Key and value are valid UTF-8, and end with their only zero byte.  They last until the visitor returns. */
typedef struct CtlDumpEntry
{
	const char *key;
	size_t		key_length;
	const char *value;
	size_t		value_length;
	long long	line;
} CtlDumpEntry;

/* Returns false, after an error message, to end the scan. */
typedef bool (*CtlDumpVisitor) (const CtlDumpEntry *entry, void *arg);

/* Opens a file or a pipe; "-" is the standard input.  Returns false after an error message. */
extern bool ctl_open_dump(const char *path, CtlDumpFile *file);

/*
 * Reads the dump from its beginning, and calls the visitor for each key.  Returns true if the whole
 * dump is valid, and false after an error message.  After a successful scan there can be another one.
 */
extern bool ctl_scan_dump(CtlDumpFile *file, CtlDumpVisitor visitor, void *arg);

/* Closes the file, and removes the copy of a pipe. */
extern void ctl_close_dump(CtlDumpFile *file);

/* ---- restore.c ---- */

/*
 * Checks the whole dump, and then writes its keys with options->prefix.  The argument "-" is the
 * standard input.  Returns an exit code.
 */
extern int	ctl_kv_restore(CtlOptions *options);

/* Like ctl_kv_restore(), for all keys of an open dump that do not begin with `excluded`. */
extern int	ctl_restore_keys(PGconn *connection, const CtlDumpFile *file, const char *excluded);

/* ---- watch.c ---- */

/* Prints changes until a signal comes or nobody reads them.  after may be NULL.  Returns an exit code. */
extern int	ctl_kv_watch(const CtlOptions *options, const char *prefix, const char *after);

/* The longest single wait for a change.  A member that has fallen silent is noticed only after it. */
#define CTL_KV_WAIT_MS 5000

/*
 * Calls pgraft_kv_wait(), as ctl_query_any_member() does.  The caller sets seconds, waits_ms and deadline
 * of the question.  The row has the next position, and whether there is a change.
 */
extern PGresult *ctl_kv_wait(CtlAnyMember *any, CtlQuery question, const char *prefix, const char *after);

#endif							/* PGRAFTCTL_KV_H */
