/*-------------------------------------------------------------------------
 *
 * plan_rules.c
 *	  Plans the shared rules for pg_hba.conf.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/plan_rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <netinet/in.h>

#include "pgraft/hba_text.h"

#include "bundle/plan.h"

static void admit_application(PQExpBuffer rules, const CtlApplication *application, const char *sources,
							  const char *comment);
static void append_rule(PQExpBuffer rules, const char *database, const char *roles, const char *source,
						const char *comment);

/*
 * The rule for "samenet", which "init" also has, admits a new machine before the cluster knows of it.  The
 * comment on an application's networks restricts its clients in the proxies, and the "reject" on the servers.
 */
char *
ctl_plan_rules(const CtlSpec *spec, const char *unlisted)
{
	PQExpBuffer rules = createPQExpBuffer();

	append_rule(rules, "all", "postgres", "samenet", "");
	for (int i = 0; i < spec->n_machines; i++)
		append_rule(rules, "all", "postgres,pgraft_proxy", spec->machines[i].address, "");
	for (char **address = ctl_split_list(unlisted); *address != NULL; address++)
		append_rule(rules, "all", "postgres,pgraft_proxy", *address, "");
	for (int i = 0; i < spec->n_entries; i++)
		if (strcmp(spec->entries[i].key, "hba") == 0)
			appendPQExpBuffer(rules, "%s\n", spec->entries[i].value);
	foreach_application(one, spec)
	{
		admit_application(rules, one, one->networks,
						  ctl_is_restricted(one) ? " # " PGRAFT_HBA_CLIENT_NETWORK : "");
		if (ctl_spec_is_on(spec, "proxy.enabled"))
			admit_application(rules, one, psprintf("%s,%s", ctl_data_addresses(spec), unlisted), "");
		if (ctl_is_restricted(one))
			appendPQExpBuffer(rules, "host all %s all reject\n", ctl_quote_name(one->role));
	}
	return rules->data;
}

bool
ctl_is_restricted(const CtlApplication *application)
{
	for (char **network = ctl_split_list(application->networks); *network != NULL; network++)
		if (strcmp(*network, "all") == 0)
			return false;
	return ctl_split_list(application->networks)[0] != NULL;
}

static void
admit_application(PQExpBuffer rules, const CtlApplication *application, const char *sources,
				  const char *comment)
{
	for (char **source = ctl_split_list(sources); *source != NULL; source++)
		append_rule(rules, ctl_quote_name(application->database), ctl_quote_name(application->role),
					*source, comment);
}

/* Appends a rule for an address, a network or a host name. */
static void
append_rule(PQExpBuffer rules, const char *database, const char *roles, const char *source,
			const char *comment)
{
	unsigned char bytes[sizeof(struct in6_addr)];
	int			bits = ctl_parse_address(source, bytes);

	appendPQExpBuffer(rules, "hostssl %s %s %s scram-sha-256%s\n", database, roles,
					  bits > 0 ? psprintf("%s/%d", source, bits) : source, comment);
}
