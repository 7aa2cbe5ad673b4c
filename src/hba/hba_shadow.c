/*-------------------------------------------------------------------------
 *
 * hba_shadow.c
 *	  Finds shared rules of pg_hba.conf that can never match, because earlier rules take all of
 *	  their logins.
 *
 * A rule is split into cases: each of its databases with each of its roles, kinds of connection
 * and address families.  The rule is shadowed if an earlier rule covers each case.  Roles count
 * with their present memberships.  Where that cannot be decided, as between a host name and a
 * network, the rule is taken to match.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hba/hba_shadow.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netinet/in.h>

#include "libpq/hba.h"
#include "libpq/ifaddr.h"
#include "miscadmin.h"

#include "pgraft/compat.h"
#include "pgraft/hba_index.h"

/* A rule is compared with the earlier ones for its roles.  This is enough for 3,000 rules of one role. */
#define MAX_COMPARISONS 5000000

typedef enum Transport
{
	TRANSPORT_SOCKET,
	TRANSPORT_PLAIN,
	TRANSPORT_TLS,
	TRANSPORT_GSS
} Transport;

/* A part of the logins that a rule matches. */
typedef struct Case
{
	const HbaLine *rule;
	const AuthToken *database;
	const AuthToken *role;
	Transport	transport;
	int			family;
} Case;

typedef struct Search
{
	const PgraftRuleIndex *index;
	int			position;		/* of the rule that is checked */
	int			first;			/* of the earlier rules that cover a part of
								 * it */
	int			comparisons;
} Search;

static const HbaLine *find_shadow(Search *search);
static bool cover_connections(Search *search, const Bitmapset *candidates, Case *part);
static bool covers(const HbaLine *earlier, const Case *part);
static bool takes_transport(const HbaLine *rule, Transport transport);
static bool is_network(const HbaLine *rule);
static bool covers_address(const HbaLine *earlier, const HbaLine *rule, int family);
static bool covers_host_name(const char *earlier, const char *name);
static const uint8 *bytes_of(const struct sockaddr_storage *address, int family, size_t *length);
static bool covers_database(const HbaLine *earlier, const Case *part);
static bool covers_role(const HbaLine *earlier, const AuthToken *role);
static bool has_token(const List *tokens, const char *string, bool quoted);

void
pgraft_warn_of_shadowed_rules(const PgraftHbaPlan *plan)
{
	Search		search = {.index = pgraft_index_rules(plan->rules)};
	ListCell   *cell;

	foreach(cell, plan->rules)
	{
		const HbaLine *rule = lfirst(cell);
		const char *file = pgraft_file_of_rule(rule);
		const HbaLine *first;

		CHECK_FOR_INTERRUPTS();
		if (!pgraft_hba_is_shared(plan, file, rule->linenumber))
			continue;
		if (search.comparisons > MAX_COMPARISONS)
		{
			ereport(WARNING,
					(errmsg("there are too many rules to check whether each one can match"),
					 errdetail("The check has stopped at %s.", pgraft_name_hba_line(plan, file, rule->linenumber))));
			return;
		}
		search.position = foreach_current_index(cell);
		first = find_shadow(&search);
		if (first != NULL)
			ereport(WARNING,
					(errmsg("%s can never match", pgraft_name_hba_line(plan, file, rule->linenumber)),
					 errdetail("Earlier rules match all of its connections.  The first of them is %s, with method \"%s\".",
							   pgraft_name_hba_line(plan, pgraft_file_of_rule(first), first->linenumber),
							   hba_authname(first->auth_method)),
					 pgraft_hba_is_shared(plan, pgraft_file_of_rule(first), first->linenumber) ?
					 errhint("To move the rule there, run \"pgraftctl hba add\" with the rule and --before %d.",
							 first->linenumber - plan->first_line + 1) : 0));
	}
}

/* Returns the first of the earlier rules that together cover the rule, or NULL if it can match. */
static const HbaLine *
find_shadow(Search *search)
{
	const HbaLine *rule = list_nth(search->index->rules, search->position);
	Case		part = {.rule = rule};
	bool		is_covered = true;
	ListCell   *database;
	ListCell   *role;

	search->first = search->position;
	foreach(role, rule->roles)
	{
		Bitmapset  *candidates;

		part.role = lfirst(role);
		candidates = pgraft_add_rules_of_role(NULL, search->index, part.role->string);
		foreach(database, rule->databases)
		{
			part.database = lfirst(database);
			is_covered = is_covered && cover_connections(search, candidates, &part);
		}
		bms_free(candidates);
		if (!is_covered)
			return NULL;
	}
	return search->first < search->position ? list_nth(search->index->rules, search->first) : NULL;
}

/*
 * Returns whether earlier rules cover each kind of connection of this database and role.  Lowers
 * search->first to the position of such a rule.
 */
static bool
cover_connections(Search *search, const Bitmapset *candidates, Case *part)
{
	static const int families[] = {AF_INET, AF_INET6};

	for (int transport = TRANSPORT_SOCKET; transport <= TRANSPORT_GSS; transport++)
		for (size_t i = 0; i < lengthof(families); i++)
		{
			int			position = -1;

			part->transport = (Transport) transport;
			part->family = families[i];
			if (!takes_transport(part->rule, part->transport) ||
				(is_network(part->rule) && part->rule->addr.ss_family != part->family))
				continue;
			do
			{
				/* the rule itself is among the candidates */
				position = bms_next_member(candidates, position);
				if (position == search->position)
					return false;
				search->comparisons++;
			} while (!covers(list_nth(search->index->rules, position), part));
			search->first = Min(search->first, position);
		}
	return true;
}

static bool
covers(const HbaLine *earlier, const Case *part)
{
	return takes_transport(earlier, part->transport) &&
		(part->transport == TRANSPORT_SOCKET || covers_address(earlier, part->rule, part->family)) &&
		covers_database(earlier, part) && covers_role(earlier, part->role);
}

static bool
takes_transport(const HbaLine *rule, Transport transport)
{
	if (transport == TRANSPORT_SOCKET)
		return rule->conntype == ctLocal;
	return rule->conntype == ctHost ||
		rule->conntype == (transport == TRANSPORT_TLS ? ctHostSSL : ctHostNoSSL) ||
		rule->conntype == (transport == TRANSPORT_GSS ? ctHostGSS : ctHostNoGSS);
}

/* ----------------------------------------------------------------
 * Addresses
 * ----------------------------------------------------------------
 */

static bool
is_network(const HbaLine *rule)
{
	return rule->conntype != ctLocal && rule->ip_cmp_method == ipCmpMask && rule->hostname == NULL;
}

/* Returns whether the earlier rule matches each address of that family which the rule matches. */
static bool
covers_address(const HbaLine *earlier, const HbaLine *rule, int family)
{
	const uint8 *wider;
	const uint8 *narrower;
	size_t		length;

	if (earlier->ip_cmp_method == ipCmpAll)
		return true;
	if (earlier->ip_cmp_method != ipCmpMask)
		return rule->ip_cmp_method == earlier->ip_cmp_method || rule->ip_cmp_method == ipCmpSameHost;
	if (earlier->hostname != NULL)
		return rule->hostname != NULL && covers_host_name(earlier->hostname, rule->hostname);
	if (earlier->addr.ss_family != family)
		return false;

	/* a rule without a network has a mask of zeros */
	wider = bytes_of(&earlier->mask, family, &length);
	narrower = bytes_of(&rule->mask, family, &length);
	for (size_t i = 0; i < length; i++)
		if ((wider[i] & ~narrower[i]) != 0)
			return false;
	return !is_network(rule) || pg_range_sockaddr(&rule->addr, &earlier->addr, &earlier->mask);
}

/* A name that begins with a dot is a suffix. */
static bool
covers_host_name(const char *earlier, const char *name)
{
	if (earlier[0] == '.' && strlen(name) > strlen(earlier))
		name += strlen(name) - strlen(earlier);
	return pg_strcasecmp(earlier, name) == 0;
}

static const uint8 *
bytes_of(const struct sockaddr_storage *address, int family, size_t *length)
{
	if (family == AF_INET)
	{
		*length = sizeof(struct in_addr);
		return (const uint8 *) address + offsetof(struct sockaddr_in, sin_addr);
	}
	*length = sizeof(struct in6_addr);
	return (const uint8 *) address + offsetof(struct sockaddr_in6, sin6_addr);
}

/* ----------------------------------------------------------------
 * Databases and roles
 * ----------------------------------------------------------------
 */

/* The keyword "all" does not match physical replication.  No database or role has an empty name. */
static bool
covers_database(const HbaLine *earlier, const Case *part)
{
	const AuthToken *database = part->database;
	const char *role = pgraft_hba_names_one_role(part->role) ? part->role->string : "";
	const char *keyword = database->quoted ? "" : database->string;

	if (strcmp(keyword, "replication") == 0)
		return pgraft_hba_matches_database(earlier, NULL, role);
	if (has_token(earlier->databases, "all", false) ||
		has_token(earlier->databases, database->string, database->quoted))
		return true;
	if (strcmp(keyword, "sameuser") == 0)
		return role[0] != '\0' && pgraft_hba_matches_database(earlier, role, role);
	return strcmp(keyword, "all") != 0 && strcmp(keyword, "samerole") != 0 &&
		strcmp(keyword, "samegroup") != 0 && !pgraft_hba_is_pattern(database) &&
		pgraft_hba_matches_database(earlier, database->string, role);
}

/* The members of a group are also members of each group that it belongs to. */
static bool
covers_role(const HbaLine *earlier, const AuthToken *role)
{
	HbaLine		groups = {0};
	ListCell   *cell;

	if (has_token(earlier->roles, "all", false) || has_token(earlier->roles, role->string, role->quoted))
		return true;
	if (pgraft_hba_names_one_role(role))
		return pgraft_hba_matches_role(earlier, role->string);
	foreach(cell, earlier->roles)
	{
		AuthToken  *token = lfirst(cell);

		if (!token->quoted && token->string[0] == '+')
			groups.roles = lappend(groups.roles, token);
	}
	return role->string[0] == '+' && pgraft_hba_matches_role(&groups, role->string + 1);
}

static bool
has_token(const List *tokens, const char *string, bool quoted)
{
	ListCell   *cell;

	foreach(cell, tokens)
	{
		const AuthToken *token = lfirst(cell);

		if (token->quoted == quoted && strcmp(token->string, string) == 0)
			return true;
	}
	return false;
}
