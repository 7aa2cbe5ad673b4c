/*-------------------------------------------------------------------------
 *
 * dictionary_files.h
 *	  The files of text search dictionaries.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_DICTIONARY_FILES_H
#define PGRAFT_DICTIONARY_FILES_H

/* Returns the directory with the files of text search dictionaries. */
extern const char *pgraft_dictionary_directory(void);

/* Returns a hash of a regular file's contents, or 0 if it cannot be read. */
extern uint32 pgraft_hash_file(const char *path);

#endif							/* PGRAFT_DICTIONARY_FILES_H */
