/*-------------------------------------------------------------------------
 *
 * release.h
 *	  The oldest release that pgraftctl supports, and the update of older SQL objects.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_RELEASE_H
#define PGRAFTCTL_RELEASE_H

#include "pgraft/version.h"

/* ---- release.c ---- */

/* Returns whether the version of a library or of SQL objects precedes PGRAFT_MIN_RELEASE.  "" does not. */
extern bool ctl_is_too_old(const char *version);

/* Returns false as ctl_file_error() does if the server's library is too old. */
extern bool ctl_check_library(PGconn *connection, CtlFileError *error);

/* ---- old_objects.c ---- */

/*
 * Returns false after an error message if the SQL objects are too old, and this server can update them.
 * Any other server passes.  A query that needs a newer object then fails with a hint (query.c).
 */
extern bool ctl_check_objects(PGconn *connection);

/*
 * Updates the extension in each database of the server in which it is too old.  The connection is a
 * superuser's.  A failure is only a warning, because the restored data is usable without the update.
 */
extern void ctl_update_old_objects(PGconn *connection);

#endif							/* PGRAFTCTL_RELEASE_H */
