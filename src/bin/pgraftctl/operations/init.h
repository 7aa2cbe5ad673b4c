/*-------------------------------------------------------------------------
 *
 * init.h
 *	  Creates the first member of a cluster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_INIT_H
#define PGRAFTCTL_OPERATIONS_INIT_H

#include "cli/options.h"

/* What initdb is told about a new database.  NULL and false leave its defaults. */
typedef struct CtlNewDatabase
{
	const char *encoding;
	const char *locale;
	const char *locale_provider;
	const char *icu_locale;
	bool		checksums;
	bool		no_checksums;
} CtlNewDatabase;

/* Creates the first member of a new cluster, or completes an earlier attempt.  Returns the exit code. */
extern int	ctl_init(CtlOptions *options, const CtlNewDatabase *database);

#endif							/* PGRAFTCTL_OPERATIONS_INIT_H */
