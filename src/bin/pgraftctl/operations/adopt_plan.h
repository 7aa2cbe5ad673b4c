/*-------------------------------------------------------------------------
 *
 * adopt_plan.h
 *	  The interface of adopt_plan.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_ADOPT_PLAN_H
#define PGRAFTCTL_OPERATIONS_ADOPT_PLAN_H

#include "cli/options.h"
#include "datadir/journal.h"
#include "datadir/server_tls.h"

typedef struct CtlChanges
{
	PGconn	   *connection;		/* of a superuser */
	char	   *settings;		/* what is to be in pgraft.conf */
	bool		possible;		/* nothing stands in the way */
	bool		repeats_options;	/* a restart has the same command line */
	char	   *redundant;		/* options that it will not have */
	CtlServerTls tls;
} CtlChanges;

/*
 * Asks the running server, and prints what would happen.  Changes nothing.  Fills in the port
 * and the addresses of the options.  False after a message when the server cannot be asked.
 */
extern bool ctl_plan_adoption(CtlOptions *options, const char *name, CtlRecord *record,
							  const char *restart, CtlChanges *changes);

/* A value of listen_addresses, with that address unless it is covered. */
extern char *ctl_with_address(const char *present, const char *address);

#endif							/* PGRAFTCTL_OPERATIONS_ADOPT_PLAN_H */
