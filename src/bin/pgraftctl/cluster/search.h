/*-------------------------------------------------------------------------
 *
 * search.h
 *	  The search for the primary, and the sequence of logins to a member.
 *
 * A caller fills in a CtlSearch, or lets one of the functions below prepare it, and uses it once.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_SEARCH_H
#define PGRAFTCTL_CLUSTER_SEARCH_H

#include "cluster/dial.h"

#define CTL_MAX_LOGINS 4

typedef enum CtlSearchResult
{
	CTL_PRIMARY_FOUND,
	CTL_NO_PRIMARY,				/* each candidate has no lease, or is down */
	CTL_PRIMARY_IN_DOUBT,		/* a candidate could not be asked */
	CTL_SERVER_TOO_OLD			/* the same, and the error has been printed */
} CtlSearchResult;

/* What the caller needs of its session. */
typedef enum CtlSearchNeed
{
	CTL_NEEDS_SESSION,
	CTL_NEEDS_SOURCE,			/* the relay of a standby cluster will do */
	CTL_NEEDS_EXTENSION,
	CTL_NEEDS_SUPERUSER
} CtlSearchNeed;

typedef struct CtlCandidate
{
	const char *address;		/* "host=... port=..." */
	int			id;				/* of the member there; 0 = unknown */
	const char *login;			/* that has worked */
	const char *reason;			/* why the first one has failed */
	CtlState	state;
	bool		is_asked;		/* the search is done with it */
} CtlCandidate;

typedef struct CtlSearch
{
	/* input */
	CtlSearchNeed need;
	int			seconds;		/* for a login; 0 = ctl_connect_to_member() */
	const char *cluster;		/* its number; NULL = any */
	const char *cluster_name;	/* NULL = any */
	const char *logins[CTL_MAX_LOGINS]; /* one with a host replaces that of a
										 * member; NULL is skipped */
	const char *skipped;		/* an address that is not asked, or NULL */
	bool		asks_all;		/* it takes no primary, and so never ends
								 * early */
	PGconn	   *observer;		/* see CtlDial */

	/*
	 * If set, this decides whether a session will do, instead of the server's
	 * state in HA mode.  It returns why not, or NULL.
	 */
	const char *(*objection) (struct CtlSearch *search, CtlCandidate *candidate, PGconn *connection);
	CtlCandidate candidates[CTL_MAX_ENDPOINTS];
	int			n_candidates;

	/* output */
	PGconn	   *connection;		/* to the primary; the caller closes it */
	CtlCandidate primary;
	CtlCandidate former;		/* the newest primary without a lease; its
								 * address is NULL if there is none */
	const char *reasons;		/* a line for each other candidate */
	const char *doubt;			/* a message for the first doubt, or NULL */
	const char *foreign;		/* address of another cluster's primary */
	bool		has_answer;		/* a server has answered, or is busy */
	bool		has_silent;
	bool		wants_password; /* a server had none from us, or a wrong one */
	CtlFileError too_old;		/* the error for such a server */
} CtlSearch;

/* Adds a candidate, unless the search has it already. */
extern void ctl_add_candidate(CtlSearch *search, const char *address, int id);

/* Adds each host of a connection string, or libpq's default if it names none. */
extern void ctl_add_hosts(CtlSearch *search, const char *conninfo);

/*
 * Adds the logins of somebody on a member's machine: the first login in the socket directory, which members
 * on one machine share, and the superuser whose password "init" has saved.  The data directory may be NULL.
 */
extern void ctl_add_local_logins(CtlSearch *search, const char *socket_directory, const char *data_directory);

/* Prepares a search of the connected server's cluster, for the user of that connection.  Keep that open. */
extern CtlSearch ctl_search_from(PGconn *connection);

/* Prepares a search of the hosts that a member has recorded, with that member's own role. */
extern CtlSearch ctl_search_as_member(const char *data_directory, CtlSearchNeed need, int seconds);

/* Asks the candidates, and the members that they name, until one is the primary.  Silent ones come last. */
extern CtlSearchResult ctl_search_primary(CtlSearch *search);

/*
 * Tries the logins until one gives a session on the candidate, and stores its state.  Otherwise returns NULL
 * without a message, and sets the candidate's reason.
 */
extern PGconn *ctl_log_in(CtlSearch *search, CtlCandidate *candidate);

#endif							/* PGRAFTCTL_CLUSTER_SEARCH_H */
