/*-------------------------------------------------------------------------
 *
 * confirmation.h
 *	  Asks before a destructive command, and names what it affects.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_CONFIRMATION_H
#define PGRAFTCTL_CLUSTER_CONFIRMATION_H

#include "cli/options.h"

/*
 * Like ctl_confirm(), for a command that works through a connection.  Exits unless the user confirms, and
 * if the member is unknown.  `member` is a number or a name, or NULL.  If `connection` is NULL, opens one
 * for the question.  The question has placeholders:
 *
 *		{cluster}	the cluster
 *		{member}	that member
 *		{self}		the member that we are connected to
 *		{primary}	the primary, or else the last one
 */
extern void ctl_confirm_change(const CtlOptions *options, PGconn *connection, const char *member,
							   const char *question);

/*
 * Like ctl_confirm(), for a command that works on a data directory.  The placeholder {server} names its
 * member, the cluster and the directory.  The server need not run.
 */
extern bool ctl_confirm_local(const CtlOptions *options, const char *question);

#endif							/* PGRAFTCTL_CLUSTER_CONFIRMATION_H */
