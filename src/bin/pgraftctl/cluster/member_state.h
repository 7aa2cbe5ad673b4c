/*-------------------------------------------------------------------------
 *
 * member_state.h
 *	  The interface of member_state.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_MEMBER_STATE_H
#define PGRAFTCTL_CLUSTER_MEMBER_STATE_H

typedef struct CtlState			/* see src/sql/member_state.c */
{
	char	   *reason;			/* why it does not say, and nothing else is
								 * set */
	char	   *node;
	char	   *role;
	bool		writes;
	bool		follows;
	uint64		primary_of;
	uint32		timeline;
	uint32		checkpoint_timeline;
	char	   *cluster;		/* its number */
	bool		removed;		/* it was told that it is no member any more */
	bool		rival;			/* there is another cluster of this name */
	char	   *ids;			/* of the members, their memberships, where
								 * they are */
	char	   *incarnations;
	char	   *hosts;
	char	   *ports;
	char	   *losses;
	char	   *working;		/* "" = it runs an older release */
} CtlState;

extern PGconn *ctl_connect_to_member(const char *conninfo);

/* Like ctl_is_busy(), after ctl_connect_to_member() was refused. */
extern bool ctl_member_is_busy(const char *conninfo);
extern void ctl_adapt_patience(bool found, bool somebody_silent);
extern bool ctl_ask_state(PGconn *connection, int seconds, CtlState *state);

#endif							/* PGRAFTCTL_CLUSTER_MEMBER_STATE_H */
