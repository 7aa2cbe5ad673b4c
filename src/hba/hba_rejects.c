/*-------------------------------------------------------------------------
 *
 * hba_rejects.c
 *	  Warns of shared "reject" rules that do not work through a proxy as they read.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hba/hba_rejects.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "libpq/hba.h"
#include "miscadmin.h"
#include "nodes/value.h"
#include "utils/acl.h"
#include "utils/backend_status.h"

#include "pgraft/client_filter.h"
#include "pgraft/compat.h"
#include "pgraft/hba_index.h"
#include "pgraft/proxies.h"

/* What the checks of all new rules share. */
typedef struct Logins
{
	PgraftLogin proxy;
	const PgraftRuleIndex *index;	/* NULL = the rest is not read yet */
	List	   *filter;
	List	   *roles;
	List	   *databases;
} Logins;

static void warn_of_name(const PgraftHbaPlan *plan, const HbaLine *rule);
static bool find_proxy(PgraftLogin *login);
static void read_logins(Logins *logins, const PgraftHbaPlan *plan);
static void warn_if_late(const PgraftHbaPlan *plan, int position, Logins *logins);
static Bitmapset *rules_for_address(const List *rules, int n, const PgraftLogin *login);
static const HbaLine *find_admission(const Logins *logins, const HbaLine *rule, PgraftLogin client,
									 const Bitmapset *for_client, const Bitmapset *for_proxy);
static bool has_all_databases(const HbaLine *rule);
static bool is_client_role(const char *name, const char *proxy_role);
static char *name_rule(const PgraftHbaPlan *plan, const HbaLine *rule);

/* A rule for one network is checked only when it is added, because its place can be intended. */
void
pgraft_warn_of_rejects(const PgraftHbaPlan *plan)
{
	Logins		logins = {0};
	bool		has_proxy = find_proxy(&logins.proxy);
	ListCell   *cell;

	foreach(cell, plan->rules)
	{
		const HbaLine *rule = lfirst(cell);
		List	   *networks;

		if (rule->auth_method != uaReject ||
			!pgraft_hba_is_shared(plan, pgraft_file_of_rule(rule), rule->linenumber))
			continue;
		if (rule->hostname != NULL && !pgraft_networks_of_rule(rule, &networks) && pgraft_has_proxy_role())
			warn_of_name(plan, rule);
		else if (has_proxy && rule->addrlen > 0 && strstr(plan->present, rule->rawline) == NULL &&
				 !pgraft_hba_matches_address(rule, &logins.proxy))
			warn_if_late(plan, foreach_current_index(cell), &logins);
	}
}

static void
warn_of_name(const PgraftHbaPlan *plan, const HbaLine *rule)
{
	ereport(WARNING,
			(errmsg("a proxy cannot tell which clients match the name \"%s\", which %s rejects",
					rule->hostname, name_rule(plan, rule)),
			 errdetail("Unless an earlier rule admits the proxy, it applies this one to all addresses."),
			 errhint("Use numeric addresses instead.")));
}

/* Sets the login of a proxy that watches this server.  Returns false if there is none. */
static bool
find_proxy(PgraftLogin *login)
{
	PgraftProxy proxy;

	for (int position = 0; pgraft_next_proxy(&position, &proxy);)
		for (int i = pgstat_fetch_stat_numbackends(); i > 0; i--)
			if (pgraft_local_beentry(i)->backendStatus.st_procpid == proxy.pid)
			{
				*login = pgraft_login_of_session(&pgraft_local_beentry(i)->backendStatus);
				return login->role != NULL;
			}
	return false;
}

static void
read_logins(Logins *logins, const PgraftHbaPlan *plan)
{
	PgraftResolvedRules resolved = pgraft_resolve_rules(plan->rules, &logins->proxy);

	logins->index = pgraft_index_rules(plan->rules);
	logins->filter = pgraft_make_filter(&resolved);
	logins->roles = pgraft_list_names(AuthIdRelationId);
	logins->databases = pgraft_list_names(DatabaseRelationId);
}

/*
 * Warns if the proxy would let a client in whose direct login this rule refuses.  The filter keeps the order
 * of the rules, so only an earlier one can have that effect.
 */
static void
warn_if_late(const PgraftHbaPlan *plan, int position, Logins *logins)
{
	const HbaLine *rule = list_nth(plan->rules, position);
	PgraftLogin client = {.address = rule->addr, .ssl = logins->proxy.ssl};
	Bitmapset  *near_client = rules_for_address(plan->rules, position + 1, &client);
	Bitmapset  *near_proxy = rules_for_address(plan->rules, position, &logins->proxy);
	ListCell   *role;

	if (logins->index == NULL)
		read_logins(logins, plan);
	foreach(role, logins->roles)
	{
		Bitmapset  *for_client;
		Bitmapset  *for_proxy;
		const HbaLine *admission;

		CHECK_FOR_INTERRUPTS();
		client.role = strVal(lfirst(role));
		if (!pgraft_hba_matches_role(rule, client.role))
			continue;
		for_client = pgraft_add_rules_of_role(NULL, logins->index, client.role);
		for_proxy = bms_intersect(for_client, near_proxy);
		for_client = bms_int_members(for_client, near_client);
		admission = find_admission(logins, rule, client, for_client, for_proxy);
		bms_free(for_client);
		bms_free(for_proxy);
		if (admission == NULL || !is_client_role(client.role, logins->proxy.role))
			continue;
		ereport(WARNING,
				(errmsg("%s does not hold for role \"%s\" through a proxy, because %s admits the proxy first",
						name_rule(plan, rule), client.role, name_rule(plan, admission)),
				 errhint("To refuse the proxies' clients too, add the rule again with \"--before 1\".")));
		return;
	}
}

/* Returns those of the first n rules that may match the login's address.  It asks no name service. */
static Bitmapset *
rules_for_address(const List *rules, int n, const PgraftLogin *login)
{
	Bitmapset  *set = NULL;

	while (n-- > 0)
	{
		const HbaLine *rule = list_nth(rules, n);

		if (rule->conntype != ctLocal && (rule->addrlen == 0 || pgraft_hba_matches_address(rule, login)))
			set = bms_add_member(set, n);
	}
	return set;
}

/*
 * Returns a rule that admits the client's role through the proxy to a database from which `rule` keeps it
 * otherwise, or NULL.  The sets have all rules that can decide for the client and for the proxy.
 */
static const HbaLine *
find_admission(const Logins *logins, const HbaLine *rule, PgraftLogin client, const Bitmapset *for_client,
			   const Bitmapset *for_proxy)
{
	PgraftLogin proxy = logins->proxy;
	ListCell   *database;

	proxy.role = client.role;
	foreach(database, bms_is_empty(for_proxy) ? NIL : logins->databases)
	{
		const HbaLine *admission;
		const HbaLine *verdict;

		client.database = proxy.database = strVal(lfirst(database));
		if (!pgraft_hba_matches_database(rule, client.database, client.role))
			continue;
		admission = pgraft_find_rule_among(logins->index, for_proxy, &proxy);
		if (admission == NULL || admission->auth_method == uaReject)
			continue;
		verdict = pgraft_find_rule_among(logins->index, for_client, &client);
		if (verdict == rule && pgraft_filter_admits(logins->filter, &client))
			return admission;

		/* such a rule also comes first for the other databases */
		if (verdict != rule && (verdict == NULL || has_all_databases(verdict)))
			break;
	}
	return NULL;
}

static bool
has_all_databases(const HbaLine *rule)
{
	return pgraft_hba_is_keyword(linitial(rule->databases), "all");
}

/* Returns whether a proxy admits this role at all. */
static bool
is_client_role(const char *name, const char *proxy_role)
{
	Oid			role = get_role_oid(name, true);

	return OidIsValid(role) && !superuser_arg(role) && !has_rolreplication(role) &&
		strcmp(name, proxy_role) != 0;
}

static char *
name_rule(const PgraftHbaPlan *plan, const HbaLine *rule)
{
	return pgraft_name_hba_line(plan, pgraft_file_of_rule(rule), rule->linenumber);
}
