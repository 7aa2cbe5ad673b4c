/*-------------------------------------------------------------------------
 *
 * files.h
 *	  Reads and writes whole files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_FILES_H
#define PGRAFTCTL_UTIL_FILES_H

/* Reads a text file into an allocated string.  Returns false after an error message. */
extern bool ctl_read_file(const char *path, char **contents);

/* Creates or replaces a file durably; a link becomes a file.  Returns false after an error message. */
extern bool ctl_write_file(const char *path, const char *contents, int mode);

/* Like ctl_write_file(), for an existing file that keeps its permissions and its place behind a link. */
extern bool ctl_replace_file(const char *path, const char *contents);

/* Removes a file durably, if it exists.  Returns false after an error message. */
extern bool ctl_remove_file(const char *path);

/* Returns the permissions of a file, or 0600 if it does not exist. */
extern int	ctl_file_mode(const char *path);

/* Returns true if the directory is empty or does not exist. */
extern bool ctl_directory_is_empty(const char *path);

/* Returns the path as a canonical absolute path.  Links are not resolved. */
extern char *ctl_absolute_path(const char *path);

/* Returns whether both paths lead to one existing file or directory. */
extern bool ctl_is_same_file(const char *path, const char *other);

#endif							/* PGRAFTCTL_UTIL_FILES_H */
