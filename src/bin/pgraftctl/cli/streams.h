/*-------------------------------------------------------------------------
 *
 * streams.h
 *	  Reads files that the user names.  The name "-" means standard input or output.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLI_STREAMS_H
#define PGRAFTCTL_CLI_STREAMS_H

/* Returns true if the name stands for standard input or output. */
extern bool ctl_is_stream(const char *path);

/* Opens the file, or returns stdin.  Returns NULL after an error. */
extern FILE *ctl_open_input(const char *path);

/*
 * Returns the whole text without a byte order mark.  Returns NULL after an error, also for UTF-16
 * and for other text with zero bytes.
 */
extern char *ctl_read_input(const char *path);

/* For an input that would replace all of `what`.  Returns false after an error message if it is blank. */
extern bool ctl_check_not_blank(const char *text, const char *path, const char *what);

/* Returns the first line of the file without its line end, or NULL after an error. */
extern char *ctl_read_password(const char *path);

/* Flushes standard output.  Returns false after an error message if a file has lost some of it. */
extern bool ctl_finish_output(void);

#endif							/* PGRAFTCTL_CLI_STREAMS_H */
