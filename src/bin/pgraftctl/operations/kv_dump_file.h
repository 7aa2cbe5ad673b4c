/*-------------------------------------------------------------------------
 *
 * kv_dump_file.h
 *	  Reads and checks a file that "pgraftctl kv dump" has written.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_KV_DUMP_FILE_H
#define PGRAFTCTL_OPERATIONS_KV_DUMP_FILE_H

#include <sys/stat.h>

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

#endif							/* PGRAFTCTL_OPERATIONS_KV_DUMP_FILE_H */
