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

/* Returns the text of a file, or NULL: silently if there is none, and else after an error message. */
extern char *ctl_read_optional(const char *path);

/* Returns the text of a file.  Returns "" without a message if there is none that we may read. */
extern char *ctl_read_or_empty(const char *path);

/* Returns the target of a symbolic link, or NULL if the path is none. */
extern char *ctl_read_link(const char *path);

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

/* Returns whether the directory has this entry.  A link must lead somewhere. */
extern bool ctl_exists(const char *directory, const char *name);

/* Creates a directory unless it exists.  Returns false after an error message. */
extern bool ctl_make_directory(const char *path, int mode);

/* Returns a copy of the path without its last part. */
extern char *ctl_parent(const char *path);

/* Reads how much this user may still write to a file system.  Returns false with errno. */
extern bool ctl_free_space(const char *path, uint64 *bytes);

#endif							/* PGRAFTCTL_UTIL_FILES_H */
