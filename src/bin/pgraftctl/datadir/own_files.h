/*-------------------------------------------------------------------------
 *
 * own_files.h
 *	  The interface of own_files.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_OWN_FILES_H
#define PGRAFTCTL_DATADIR_OWN_FILES_H

extern char *ctl_log_directory(const char *data_directory);
extern bool ctl_is_data(const char *name, const char *log_directory);

#endif							/* PGRAFTCTL_DATADIR_OWN_FILES_H */
