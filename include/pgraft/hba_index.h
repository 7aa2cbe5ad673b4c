/*-------------------------------------------------------------------------
 *
 * hba_index.h
 *	  Finds the rules of pg_hba.conf that can concern a role, without reading those of other roles.
 *
 * A rule is given by its position in the list, and a set of rules is a Bitmapset of positions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HBA_INDEX_H
#define PGRAFT_HBA_INDEX_H

#include "nodes/bitmapset.h"
#include "utils/hsearch.h"

#include "pgraft/cluster_hba.h"

/* A hash table cuts a longer key.  With this size, the rest is still too long for the name of a role. */
#define PGRAFT_ROLE_KEY_SIZE (NAMEDATALEN + 1)

typedef struct PgraftRuleIndex
{
	const List *rules;			/* of HbaLine */
	Bitmapset  *general;		/* those with "all", a group or a pattern */
	HTAB	   *named;			/* the others, by each of their roles */
} PgraftRuleIndex;

/* Returns the index of a list of HbaLine.  It points to the list. */
extern PgraftRuleIndex *pgraft_index_rules(const List *rules);

/* Adds each rule that may match the role to the set, and returns that set.  No other rule matches it. */
extern Bitmapset *pgraft_add_rules_of_role(Bitmapset *set, const PgraftRuleIndex *index, const char *role);

/* Returns the first rule of the set that matches the login, or NULL. */
extern const struct HbaLine *pgraft_find_rule_among(const PgraftRuleIndex *index, const Bitmapset *set,
													const PgraftLogin *login);

#endif							/* PGRAFT_HBA_INDEX_H */
