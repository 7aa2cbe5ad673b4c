/*-------------------------------------------------------------------------
 *
 * local_member.h
 *	  The interface of local_member.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_LOCAL_MEMBER_H
#define PGRAFTCTL_CLUSTER_LOCAL_MEMBER_H

#include "cli/options.h"

typedef struct CtlOwn
{
	bool		answers;		/* it accepts connections, perhaps not ours */
	bool		silent;			/* it takes one and says nothing */
	char	   *role;			/* as of pg_stat_pgraft_ha; NULL = it does not
								 * say */
	char	   *reason;			/* why not; NULL = it starts, ends or is about
								 * to */
	uint32		timeline;		/* of its WAL */
	bool		is_primary;		/* with a lease */
	bool		follows;		/* receives WAL */
	bool		removed;		/* see CtlState */
	bool		rival;
} CtlOwn;

extern PGconn *ctl_connect_to_own(const char *data_directory);
extern char *ctl_own_place(const char *data_directory);

/* Sets host and port to those of the server that --pgdata or --cluster names.  Returns the exit code. */
extern int	ctl_choose_local_server(CtlOptions *options);

/* Like ctl_command(). */
extern char *ctl_own_command(const char *data_directory, const char *command);
extern void ctl_look_at_own(const char *data_directory, CtlOwn *own);

/* Returns primary_conninfo without the options that choose a server, or "". */
extern char *ctl_read_login(const char *data_directory);

/* Returns the socket directory and port of the member's own server, as a connection string. */
extern char *ctl_local_place(const CtlOptions *options);

/* Returns the same with database and role, for a superuser's connection. */
extern char *ctl_local_conninfo(const CtlOptions *options);

/* Takes the port of an existing database unless --pg-port was given, so that clients find it. */
extern void ctl_keep_port(CtlOptions *options);

/* Like ctl_look_at_own().  Returns false after an error message if the server does not tell its role. */
extern bool ctl_require_role(const char *data_directory, CtlOwn *own);

#endif							/* PGRAFTCTL_CLUSTER_LOCAL_MEMBER_H */
