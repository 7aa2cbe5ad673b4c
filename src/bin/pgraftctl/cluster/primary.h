/*-------------------------------------------------------------------------
 *
 * primary.h
 *	  The interface of primary.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_PRIMARY_H
#define PGRAFTCTL_CLUSTER_PRIMARY_H

/* A server that was the primary when it was asked; strings are palloc'd. */
typedef struct CtlSource
{
	PGconn	   *connection;		/* NULL once it is not needed any more */
	char	   *from;			/* the connection string that it was found by */
	char	   *login;			/* that without the address */
	char	   *address;		/* "host=... port=..." */
	char	   *tcp_address;	/* the same as members know it */
	uint64		epoch;			/* of which it is the primary */
	char	   *node;			/* its id */
	uint32		timeline;		/* of its last checkpoint */
	char	   *conninfo;		/* to copy it, filled in by the caller */
	uint64		confirmed;		/* newest epoch whose WAL the member to be
								 * filled has confirmed; 0 = not known */
	bool		deposed;		/* it was the primary no longer after the copy */
	bool		busy;			/* it had no free connection for a repair */
	char	   *losses;			/* epochs that gave up transactions */
	char	   *cluster;		/* number of its cluster */
	char	   *ids;			/* of its members, and their memberships */
	char	   *incarnations;
	char	   *rival;			/* where another cluster's primary was found;
								 * or NULL */
	bool		refuses_login;	/* none was found, and a server has refused
								 * the password */
	bool		ended;			/* the cluster does not count the server to be
								 * mended */
} CtlSource;

/*
 * Asks the hosts of the connection string `from` in turn, then the members that
 * those name, for up to `seconds` while one of them answers.  `credentials` hold
 * where `from` says nothing else; "" = none.  Then, with `confirmed`, a primary of
 * that or a newer epoch that has no lease.  Only of the cluster of this number, NULL =
 * any.  False after a message, and source->rival may be set.
 */
extern bool ctl_find_primary(const char *from, const char *credentials, int seconds,
							 uint64 confirmed, const char *cluster, CtlSource *source);
extern char *ctl_find_rival(const char *from, const char *credentials, const char *cluster);

/*
 * Whether it is, after a copy, the primary of the same epoch still or again; or
 * fenced, of an epoch not older than `confirmed`, while nobody else is the primary.
 */
extern bool ctl_confirm_primary(const CtlSource *source);
extern void ctl_forget_source(CtlSource *source);

/* False after a message: the source runs another PostgreSQL than ours, as after an upgrade. */
extern bool ctl_check_major(const char *data_directory, const CtlSource *source);

#endif							/* PGRAFTCTL_CLUSTER_PRIMARY_H */
