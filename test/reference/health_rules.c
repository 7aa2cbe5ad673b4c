/*-------------------------------------------------------------------------
 *
 * health_rules.c
 *	  Prints the compiled table of health rules, for "make reference".
 *
 * Each rule is one line with tabs between its fields: code, check, severity, the condition under which
 * it is critical, meaning, and what to do.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/reference/health_rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "../../src/health/internal.h"

static void print_threshold(const PgraftHealthRule *rule);

int
main(void)
{
	const PgraftHealthRule *rule;

	for (size_t i = 0; (rule = pgraft_health_rule_at(i)) != NULL; i++)
	{
		bool		critical = rule->severity == PGRAFT_CRITICAL || rule->critical == 1;
		const char *advice = rule->advice != NULL ? rule->advice : rule->hint;

		printf("%s\t%s\t%s\t", pgraft_code_name(rule->code), rule->check != NULL ? rule->check : "several",
			   critical ? "critical" : "warning");
		if (rule->critical > 1)
			print_threshold(rule);
		printf("\t%s\t%s\n", rule->meaning != NULL ? rule->meaning : "", advice != NULL ? advice : "");
	}
	return 0;
}

static void
print_threshold(const PgraftHealthRule *rule)
{
	if (rule->unit == PGRAFT_UNIT_TIME)
		printf("within %d days", (int) (rule->critical / 86400));
	else
		printf("from %d%s", (int) rule->critical, rule->unit == PGRAFT_UNIT_PERCENT ? " %" : "");
}
