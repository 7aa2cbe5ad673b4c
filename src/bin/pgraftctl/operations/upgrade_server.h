/*-------------------------------------------------------------------------
 *
 * upgrade_server.h
 *	  The interface of upgrade_server.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_UPGRADE_SERVER_H
#define PGRAFTCTL_OPERATIONS_UPGRADE_SERVER_H

#include "operations/upgrade_switch.h"
#include "util/spawn.h"

typedef struct CtlPrivateServer
{
	CtlChild	postmaster;
	char	   *place;			/* connection string */
	bool		durable;		/* false = its data is thrown away */
} CtlPrivateServer;

/* directory: of the configuration.  False after a message. */
extern bool ctl_start_private(const CtlUpgrade *upgrade, const char *bindir, const char *directory,
							  bool durable, int seconds, CtlPrivateServer *server);

/* False if it did not end well. */
extern bool ctl_stop_private(CtlPrivateServer *server);

#endif							/* PGRAFTCTL_OPERATIONS_UPGRADE_SERVER_H */
