/*-------------------------------------------------------------------------
 *
 * archive_files.h
 *	  What the server and pgraftctl both do with files for the WAL archive.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_ARCHIVE_FILES_H
#define PGRAFT_ARCHIVE_FILES_H

/* "n" makes pgBackRest push the named file.  In asynchronous mode it pushes all that are marked ".ready". */
#define PGRAFT_ARCHIVE_ASYNC "PGBACKREST_ARCHIVE_ASYNC"

/* The exit status of "pgraftctl repository verify" if another cluster owns the repository. */
#define PGRAFT_EXIT_FOREIGN 5

/*
 * Returns archive_command or restore_command with its placeholders replaced.  The result is
 * malloc'd, and NULL if there is no memory.  Neither name nor path is quoted.
 */
extern char *pgraft_expand_archive_command(const char *command, const char *name, const char *path);

/* Why a member could not archive.  These numbers are in the log. */
typedef enum PgraftArchiverFault
{
	PGRAFT_ARCHIVER_WORKS = 0,	/* as far as is known */
	PGRAFT_ARCHIVER_NOT_SET,
	PGRAFT_ARCHIVER_SET_TWICE,
	PGRAFT_ARCHIVER_NO_LIBRARY,
	PGRAFT_ARCHIVER_NO_PROGRAM,
	PGRAFT_ARCHIVER_NOT_EXECUTABLE,
	PGRAFT_ARCHIVER_NO_INTERPRETER,
	PGRAFT_ARCHIVER_NO_DIRECTORY,
	PGRAFT_ARCHIVER_NO_REPOSITORY
} PgraftArchiverFault;

#define PGRAFT_ARCHIVE_WORD_SIZE 1024

/*
 * Returns why an archive_command is sure to fail in the working directory, and stores the program or
 * directory in `subject`, which has PGRAFT_ARCHIVE_WORD_SIZE bytes (archive_command.c).
 */
extern PgraftArchiverFault pgraft_check_archive_command(const char *text, char *subject);

/* The history file of a timeline number that a promotion has skipped (src/hooks/timeline_skip.c). */
#define PGRAFT_PLACEHOLDER "0\t0/0\tskipped by pgraft\n"

/* The same for a number that a takeover has left to the old site. */
#define PGRAFT_RESERVED_PLACEHOLDER "0\t0/0\tleft to another site by pgraft\n"

/* Returns whether the file is a placeholder history file, or empty. */
extern bool pgraft_is_placeholder(const char *path);

/*
 * Returns whether a file need not be archived, because the archive has returned `fetched` for its
 * name.  Both must have the same contents, but any history file serves for a placeholder.
 */
extern bool pgraft_is_archived_as(const char *path, const char *fetched);

/* Copies a file, and flushes the copy.  Returns false with errno, and leaves no copy then. */
extern bool pgraft_copy_file(const char *from, const char *to, int mode);

#endif							/* PGRAFT_ARCHIVE_FILES_H */
