/*-------------------------------------------------------------------------
 *
 * routing.h
 *	  The decisions of a proxy: which server each PgBouncer uses, and how it gets there.
 *
 * These functions use no socket, file, clock or global variable, so that a seeded test runs them
 * against a model of PgBouncer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_PROXY_ROUTING_H
#define PGRAFTCTL_PROXY_ROUTING_H

/* The most servers that a proxy watches.  A server is known by its index. */
#define CTL_PROXY_SLOTS 128
#define CTL_NO_SERVER (-1)

/* PgBouncer's server_login_retry. */
#define CTL_LOGIN_RETRY_MS 50

/* What a member does for clients, as it says itself. */
typedef enum CtlService
{
	CTL_SERVES_NOBODY = 0,		/* also if it does not answer */
	CTL_SERVES_WRITERS,
	CTL_SERVES_READERS,
	CTL_IS_LEAVING				/* it waits until the proxy has released it */
} CtlService;

typedef struct CtlServerState
{
	bool		is_member;		/* else only the user has named it */
	bool		is_remote;		/* it is not at the site of --site */
	bool		shuns_readers;	/* by its tags */
	CtlService	service;
	int64		epoch;			/* of a primary */
	int64		heard_at;
	int64		current_at;		/* when its lag last fit readers; 0 = it does
								 * not */
	int			free_connections;	/* within max_connections */
	int			session_reserve;	/* those of them that session mode leaves */
	int			pooler_timeout; /* its pgraft.pooler_timeout */
	uint32		address_serial; /* changes when the index gets another address */
} CtlServerState;

/* The server connections of one PgBouncer at one moment. */
typedef struct CtlPoolState
{
	int			logins;			/* under way */
	bool		is_busy[CTL_PROXY_SLOTS];	/* a transaction, session or login
											 * uses that server */
	bool		has_short_session[CTL_PROXY_SLOTS]; /* see
													 * ctl_is_short_session() */
} CtlPoolState;

typedef enum CtlRouteAction
{
	CTL_ROUTE_IDLE = 0,			/* nothing is to be done now */
	CTL_ROUTE_POLL,				/* call again in a few milliseconds */
	CTL_ROUTE_INSPECT,			/* call again at once, with the state of the
								 * pools */
	CTL_ROUTE_PAUSE,
	CTL_ROUTE_RELOAD,			/* with the route's server in the
								 * configuration */
	CTL_ROUTE_RECONNECT,
	CTL_ROUTE_RESUME,
	CTL_ROUTE_CUT				/* close the connections to the servers in
								 * "cuts", and to unknown addresses */
} CtlRouteAction;

/* The route of one PgBouncer. */
typedef struct CtlRoute
{
	/* The caller sets these two, and the step resets them. */
	bool		needs_reload;	/* its files have changed */
	bool		needs_reconnect;	/* its connections are outdated */

	/* The caller reads these. */
	int			server;			/* in the configuration, or CTL_NO_SERVER */
	bool		sessions;		/* it is in session mode */
	bool		is_paused;
	bool		cuts[CTL_PROXY_SLOTS];

	/*
	 * Settings of PgBouncer.  The caller applies them before it carries out
	 * IDLE, POLL, INSPECT or RELOAD.
	 */
	bool		stops_growth;	/* default_pool_size = 1, min_pool_size = 0 */
	bool		refills;		/* min_pool_size is at least 1 */

	/* private */
	bool		writes;
	uint32		address_serial;
	bool		has_moved;		/* connections to a former address may be left */
	int64		changed_at;
	int64		waits_since;	/* for a moment without logins; 0 = it does
								 * not */
	bool		may_be_busy[CTL_PROXY_SLOTS];
	int64		drains_since[CTL_PROXY_SLOTS];	/* 0 = the server is not
												 * leaving */
	bool		is_handed_over[CTL_PROXY_SLOTS];	/* the server ends the
													 * remaining sessions */
} CtlRoute;

/* A cluster as a server describes it.  0 = unknown. */
typedef struct CtlClusterIdentity
{
	uint64		uid;
	uint64		system_identifier;
} CtlClusterIdentity;

/* What the proxy hears of its own cluster, apart from the server in question. */
typedef enum CtlClusterContact
{
	CTL_HAS_NO_CONTACT = 0,
	CTL_HAS_NO_PRIMARY,
	CTL_HAS_PRIMARY
} CtlClusterContact;

typedef enum CtlIdentityResult
{
	CTL_IDENTITY_OWN = 0,
	CTL_IDENTITY_SUCCESSOR,		/* the proxy follows that cluster from now on */
	CTL_IDENTITY_FOREIGN,
	CTL_IDENTITY_UNKNOWN		/* retry */
} CtlIdentityResult;

/* Returns the index of the primary, or CTL_NO_SERVER. */
extern int	ctl_choose_primary(const CtlServerState *servers);

/*
 * Lets a standby keep its readers although its lag is unknown.  That is for a paused cluster whose primary
 * has left, as during an upgrade: nobody writes, so the lag does not grow.
 */
extern void ctl_keep_readers(CtlServerState *server, int64 now);

/* Returns the number of standbys that get readers. */
extern int	ctl_count_readable(const CtlServerState *servers, int64 now);

/* Spreads the n PgBouncers of the readers' port over the standbys.  "chosen" has their present servers at first. */
extern void ctl_choose_readers(const CtlServerState *servers, int *chosen, int n, int64 now);

/* Initializes the route of a PgBouncer that was just started with this server, or with CTL_NO_SERVER. */
extern void ctl_begin_route(CtlRoute *route, bool writes, bool sessions, const CtlServerState *servers,
							int server, int64 now);

/*
 * Returns the next action that leads a PgBouncer to the wanted server, and assumes that it is carried out.
 * "pools" is NULL unless the last action was INSPECT.  Call it until it returns IDLE or POLL.
 */
extern CtlRouteAction ctl_route_step(CtlRoute *route, const CtlServerState *servers, int wanted,
									 const CtlPoolState *pools, int64 now);

/*
 * Returns whether a session of this age, which has been idle for so long, is likely to end by itself while
 * its server waits.  Any other one is taken for a connection of an application's pool.
 */
extern bool ctl_is_short_session(const CtlServerState *server, int64 age_ms, int64 idle_ms);

/* Returns whether that server must still wait for this PgBouncer before it stops. */
extern bool ctl_route_uses(const CtlRoute *route, int server);

/* Returns whether the route is open, and its pools have had the time to log in since its last change. */
extern bool ctl_route_is_settled(const CtlRoute *route, int64 now);

/*
 * Returns the size to which a pool may grow within the server's max_connections.  The sizes are those of the
 * largest pool, now and before the server has counted its free connections.
 */
extern int	ctl_fit_pool_size(const CtlServerState *server, bool sessions, int size_before, int size_now);

/* Decides whether a server belongs to the proxy's cluster.  A seed is a server of --from. */
extern CtlIdentityResult ctl_check_identity(CtlClusterIdentity own, CtlClusterIdentity seen, bool is_seed,
											CtlClusterContact contact);

#endif							/* PGRAFTCTL_PROXY_ROUTING_H */
