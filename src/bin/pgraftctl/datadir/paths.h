/*-------------------------------------------------------------------------
 *
 * paths.h
 *	  The interface of paths.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_PATHS_H
#define PGRAFTCTL_DATADIR_PATHS_H

extern char *ctl_main_file(const char *data_directory);
extern bool ctl_is_configured_outside(const char *data_directory);
extern char *ctl_member_file(const char *data_directory);

/* Returns the program "postgres" with the options that name this data directory and its configuration. */
extern char **ctl_postgres_command(const char *data_directory);
extern char *ctl_packaged_directory(void);
extern char *ctl_packaged_data(const char *directory);
extern bool ctl_is_packaged(const char *cluster);

/* Creates the parent of the data directory.  Returns false after an error. */
extern bool ctl_make_parent(const char *data_directory);

#endif							/* PGRAFTCTL_DATADIR_PATHS_H */
