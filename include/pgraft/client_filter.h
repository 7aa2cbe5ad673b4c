/*-------------------------------------------------------------------------
 *
 * client_filter.h
 *	  What pg_hba.conf says about the addresses of a proxy's clients.
 *
 * The server sees only the proxy's address.  So it translates its rules into a filter that PgBouncer applies.
 * src/hba/README.md has the rules of that translation.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CLIENT_FILTER_H
#define PGRAFT_CLIENT_FILTER_H

#include "pgraft/cluster_hba.h"

typedef struct PgraftNetwork
{
	int			family;
	uint8		address[16];	/* without the bits outside the mask */
	uint8		mask[16];
} PgraftNetwork;

/* The rules that concern the clients of one proxy, with their networks. */
typedef struct PgraftResolvedRules
{
	List	   *rules;			/* private to hba_filter.c */
	List	   *doubts;			/* a sentence on each rule whose networks are
								 * not known */
} PgraftResolvedRules;

/* ---- src/hba/hba_networks.c ---- */

/* Sets *networks to those that the rule's address matches.  Returns false if unknown, as for a host name. */
extern bool pgraft_networks_of_rule(const struct HbaLine *rule, List **networks);

/* These return lists of PgraftNetwork. */
extern List *pgraft_all_networks(void);
extern List *pgraft_localhost_networks(void);

/* Returns whether one of the networks has this address. */
extern bool pgraft_networks_contain(const List *networks, const struct sockaddr_storage *address);

/* Returns the network as pg_hba.conf has it. */
extern char *pgraft_network_text(const PgraftNetwork *network);

/* ---- src/hba/hba_filter.c ---- */

/* Resolves a list of HbaLine for the proxy that has this login.  The result points into the list. */
extern PgraftResolvedRules pgraft_resolve_rules(const List *lines, const PgraftLogin *proxy);

/* Returns the filter for the present roles and databases.  NIL admits everybody.  Needs a transaction. */
extern List *pgraft_make_filter(const PgraftResolvedRules *resolved);

/* Returns whether the filter lets a client pass. */
extern bool pgraft_filter_admits(const List *filter, const PgraftLogin *client);

/* Returns the filter as lines of PgBouncer's auth_hba_file. */
extern char *pgraft_filter_text(const List *filter);

/* Returns the names in pg_database, or those of the roles in pg_authid that can log in, as String. */
extern List *pgraft_list_names(Oid catalog_id);

/* ---- src/hba/hba_rejects.c ---- */

/* Warns of shared rules that reject more or fewer clients through a proxy than on the server. */
extern void pgraft_warn_of_rejects(const PgraftHbaPlan *plan);

/* ---- src/proxy/session_filter.c ---- */

/* Returns that text for the proxy that has this session. */
extern char *pgraft_session_filter_text(void);

#endif							/* PGRAFT_CLIENT_FILTER_H */
