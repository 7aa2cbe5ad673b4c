/*-------------------------------------------------------------------------
 *
 * hba_index.c
 *	  An index of the rules of pg_hba.conf by their roles.
 *
 * A long file has a few rules for each of many roles.  Whatever searches it once for each rule, role or
 * client would otherwise take quadratic time.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hba/hba_index.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq/hba.h"

#include "pgraft/hba_index.h"

typedef struct Named
{
	char		role[PGRAFT_ROLE_KEY_SIZE];
	List	   *positions;
} Named;

PgraftRuleIndex *
pgraft_index_rules(const List *rules)
{
	PgraftRuleIndex *index = palloc0(sizeof(PgraftRuleIndex));
	HASHCTL		options = {.keysize = PGRAFT_ROLE_KEY_SIZE, .entrysize = sizeof(Named)};
	ListCell   *rule;
	ListCell   *role;

	options.hcxt = CurrentMemoryContext;
	index->rules = rules;
	index->named = hash_create("pgraft rules by role", list_length(rules), &options,
							   HASH_ELEM | HASH_STRINGS | HASH_CONTEXT);
	foreach(rule, rules)
	{
		foreach(role, ((const HbaLine *) lfirst(rule))->roles)
		{
			const AuthToken *token = lfirst(role);
			Named	   *named;
			bool		found;

			if (!pgraft_hba_names_one_role(token))
			{
				index->general = bms_add_member(index->general, foreach_current_index(rule));
				continue;
			}
			named = hash_search(index->named, token->string, HASH_ENTER, &found);
			named->positions = lappend_int(found ? named->positions : NIL, foreach_current_index(rule));
		}
	}
	return index;
}

Bitmapset *
pgraft_add_rules_of_role(Bitmapset *set, const PgraftRuleIndex *index, const char *role)
{
	const Named *named = hash_search(index->named, role, HASH_FIND, NULL);

	/* the highest position comes first, so that the set grows at most once */
	for (int i = named != NULL ? list_length(named->positions) : 0; i > 0; i--)
		set = bms_add_member(set, list_nth_int(named->positions, i - 1));
	return bms_add_members(set, index->general);
}

const HbaLine *
pgraft_find_rule_among(const PgraftRuleIndex *index, const Bitmapset *set, const PgraftLogin *login)
{
	for (int position = -1; (position = bms_next_member(set, position)) >= 0;)
		if (pgraft_hba_matches_login(list_nth(index->rules, position), login))
			return list_nth(index->rules, position);
	return NULL;
}
