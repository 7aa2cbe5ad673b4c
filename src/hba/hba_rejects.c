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
#include "pgraft/proxies.h"

static void warn_of_name(const PgraftHbaPlan *plan, const HbaLine *rule);
static bool find_proxy(PgraftLogin *login);
static void warn_if_late(const PgraftHbaPlan *plan, const HbaLine *rule, PgraftLogin proxy);
static bool is_client_role(const char *name, const char *proxy_role);
static char *name_rule(const PgraftHbaPlan *plan, const HbaLine *rule);

/* A rule for one network is checked only when it is added, because its place can be intended. */
void
pgraft_warn_of_rejects(const PgraftHbaPlan *plan)
{
	PgraftLogin proxy;
	bool		has_proxy = find_proxy(&proxy);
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
				 !pgraft_hba_matches_address(rule, &proxy))
			warn_if_late(plan, rule, proxy);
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

/* Warns if the proxy would let a client in whose direct login this rule refuses. */
static void
warn_if_late(const PgraftHbaPlan *plan, const HbaLine *rule, PgraftLogin proxy)
{
	PgraftResolvedRules resolved = pgraft_resolve_rules(plan->rules, &proxy);
	List	   *filter = pgraft_make_filter(&resolved);
	List	   *databases = pgraft_list_names(DatabaseRelationId);
	const char *proxy_role = proxy.role;
	PgraftLogin client = {.address = rule->addr, .ssl = proxy.ssl};
	ListCell   *role;
	ListCell   *database;

	foreach(role, pgraft_list_names(AuthIdRelationId))
	{
		client.role = proxy.role = strVal(lfirst(role));
		if (!pgraft_hba_matches_role(rule, client.role) || !is_client_role(client.role, proxy_role))
			continue;
		foreach(database, databases)
		{
			const HbaLine *admission;

			CHECK_FOR_INTERRUPTS();
			client.database = proxy.database = strVal(lfirst(database));
			if (!pgraft_hba_matches_database(rule, client.database, client.role) ||
				!pgraft_filter_admits(filter, &client) ||
				pgraft_find_hba_rule(plan->rules, &client) != rule)
				continue;
			admission = pgraft_find_hba_rule(plan->rules, &proxy);
			if (admission == NULL || admission->auth_method == uaReject)
				continue;
			ereport(WARNING,
					(errmsg("%s does not hold for role \"%s\" through a proxy, because %s admits the proxy first",
							name_rule(plan, rule), client.role, name_rule(plan, admission)),
					 errhint("To refuse the proxies' clients too, add the rule again with \"--before 1\".")));
			return;
		}
	}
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
