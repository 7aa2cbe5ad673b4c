/*-------------------------------------------------------------------------
 *
 * identity.h
 *	  Reads which member a server is.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_IDENTITY_H
#define PGRAFTCTL_DATADIR_IDENTITY_H

#include "cli/options.h"

typedef struct CtlPast
{
	bool		unfinished;		/* init or join began and did not come to its
								 * end */
	bool		keeps_data;		/* and found a database that it did not make */
	char	   *directory;		/* consensus directory */
	int			node_id;		/* whose state is in there; 0 = nobody's */
	uint64		incarnation;
	uint64		member_uid;
	char	   *cluster_uid;
	char	   *cluster_id;
	/* filled in by ctl_begin_join() */
	bool		is_member;		/* the cluster counts that one */
	bool		is_foreign;		/* an unfinished call copied another database */
	/* filled in by init and join */
	bool		is_complete;	/* it is the member that it is to be, and
								 * whole */
} CtlPast;

/*
 * Reads the consensus directory.  node_id is 0 if that has no member's state.  Returns false
 * after an error message.
 */
extern bool ctl_read_identity(const char *data_directory, CtlPast *past);

/* Like ctl_read_identity(), and also reads from the journal whether "init" or "join" is unfinished. */
extern bool ctl_read_past(const char *data_directory, CtlPast *past);

/* Renames the consensus directory of a membership that has ended.  Returns false after an error message. */
extern bool ctl_set_aside(CtlPast *past);

/* Returns true if the member of that state has noted no other member. */
extern bool ctl_is_alone(const CtlPast *past);

#endif							/* PGRAFTCTL_DATADIR_IDENTITY_H */
