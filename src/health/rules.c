/*-------------------------------------------------------------------------
 *
 * rules.c
 *	  Looks up the rules for everything that a check can find.
 *
 * The files *_rules.c have the tables, by subject.  Each check can give a rule that names no check.
 * Codes are stable, because alert rules and scripts use them.  "make reference" writes all rules into
 * docs/reference/health-checks.md.  A command in a hint can be pasted.  health.h explains the
 * placeholders.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

static const HealthRules *const tables[] = {
	&pgraft_primary_rules, &pgraft_member_rules, &pgraft_server_rules, &pgraft_backup_rules,
	&pgraft_reported_rules,
};

const PgraftHealthRule *
pgraft_health_rule_at(size_t position)
{
	for (size_t i = 0; i < lengthof(tables); i++)
	{
		if (position < tables[i]->count)
			return &tables[i]->rules[position];
		position -= tables[i]->count;
	}
	return NULL;
}

const PgraftHealthRule *
pgraft_health_rule(PgraftCode code)
{
	const PgraftHealthRule *rule;
	size_t		i;

	for (i = 0; (rule = pgraft_health_rule_at(i)) != NULL; i++)
		if (rule->code == code)
			return rule;
	return NULL;
}
