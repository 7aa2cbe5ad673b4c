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
 * ctl_parse() for a command that works on a server of this machine: --pgdata and --cluster
 * are allowed, too.  Does not return if the pgraftctl of another PostgreSQL version takes over.
 * False after a message.
 */
extern bool ctl_parse_for_server(int argc, char **argv, const char *allowed, CtlOptions *options);

/* A path or a unit's name with another major version, where the old one stands alone. */
extern char *ctl_with_major(const char *path, const char *old_major, const char *major);

#endif							/* PGRAFTCTL_SERVER_LOCATE_H */
