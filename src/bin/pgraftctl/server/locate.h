/*-------------------------------------------------------------------------
 *
 * locate.h
 *	  The interface of locate.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SERVER_LOCATE_H
#define PGRAFTCTL_SERVER_LOCATE_H

#include "cli/options.h"

/*
 * Finds the data directory that --pgdata, --cluster or else PGDATA names.  With may_be_new, the packaged
 * cluster need not exist yet.  Does not return if the pgraftctl of another PostgreSQL version takes
 * over.  Returns false after an error of usage.
 */
extern bool ctl_locate_server(CtlOptions *options, bool may_be_new);

/* Takes the data directory from PGDATA unless --pgdata was given.  Returns false after an error of usage. */
extern bool ctl_require_directory(CtlOptions *options);

/* Returns false after an error if the user is root, as whom PostgreSQL does not run. */
extern bool ctl_check_not_root(void);

/* A path or a unit's name with another major version, where the old one stands alone. */
extern char *ctl_with_major(const char *path, const char *old_major, const char *major);

#endif							/* PGRAFTCTL_SERVER_LOCATE_H */
