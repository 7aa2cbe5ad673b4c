/*-------------------------------------------------------------------------
 *
 * plan_cluster.c
 *	  Plans what is the same on all machines: the settings, and how clients and members log in.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/plan_cluster.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <netinet/in.h>

#include "bundle/plan.h"

/* Without these, a client that awaits a result from a lost machine hangs for two hours. */
#define KEEPALIVES "keepalives_idle=1 keepalives_interval=1 keepalives_count=10"

/*
 * Limits retransmissions where no new holder of a virtual IP resets the connection.  Linux also uses it in
 * place of keepalives_count, so it must not be longer than those probes take.
 */
#define USER_TIMEOUT_MS "10000"

static void admit_application(PQExpBuffer rules, const CtlSpec *spec, const char *sources);
static void append_rule(PQExpBuffer rules, const char *database, const char *roles, const char *source);

/* The rule for "samenet", which "init" also has, admits a new machine before the cluster knows of it. */
char *
ctl_plan_rules(const CtlSpec *spec, const char *unlisted)
{
	PQExpBuffer rules = createPQExpBuffer();

	append_rule(rules, "all", "postgres", "samenet");
	for (int i = 0; i < spec->n_machines; i++)
		append_rule(rules, "all", "postgres,pgraft_proxy", spec->machines[i].address);
	for (char **address = ctl_split_list(unlisted); *address != NULL; address++)
		append_rule(rules, "all", "postgres,pgraft_proxy", *address);
	for (int i = 0; i < spec->n_entries; i++)
		if (strcmp(spec->entries[i].key, "hba") == 0)
			appendPQExpBuffer(rules, "%s\n", spec->entries[i].value);
	admit_application(rules, spec, ctl_spec_get(spec, "application.networks"));
	if (ctl_spec_is_on(spec, "proxy.enabled"))
		admit_application(rules, spec, psprintf("%s,%s", ctl_data_addresses(spec), unlisted));
	return rules->data;
}

static void
admit_application(PQExpBuffer rules, const CtlSpec *spec, const char *sources)
{
	const char *role = ctl_spec_get(spec, "application.role");

	for (char **source = ctl_split_list(sources); role != NULL && *source != NULL; source++)
		append_rule(rules, ctl_quote_name(ctl_spec_database(spec)), ctl_quote_name(role), *source);
}

/* Appends a rule for an address, a network or a host name. */
static void
append_rule(PQExpBuffer rules, const char *database, const char *roles, const char *source)
{
	unsigned char bytes[sizeof(struct in6_addr)];
	int			bits = ctl_parse_address(source, bytes);

	appendPQExpBuffer(rules, "hostssl %s %s %s scram-sha-256\n", database, roles,
					  bits > 0 ? psprintf("%s/%d", source, bits) : source);
}

char *
ctl_plan_passfile(const CtlBundle *bundle)
{
	PQExpBuffer lines = createPQExpBuffer();

	for (char **address = ctl_split_list(ctl_data_addresses(bundle->spec)); *address != NULL; address++)
		appendPQExpBuffer(lines, "%s:%d:*:postgres:%s\n", ctl_escape(*address, ":"), CTL_POSTGRES_PORT,
						  ctl_escape(bundle->parts[CTL_PART_PASSWORD], ":\\"));
	return lines->data;
}

char *
ctl_plan_connection(const CtlSpec *spec, bool with_timeouts)
{
	PQExpBuffer text = createPQExpBuffer();

	ctl_append_option(text, "host", ctl_virtual_ip(spec) != NULL ? ctl_virtual_ip(spec) : ctl_data_addresses(spec));
	if (ctl_spec_is_on(spec, "proxy.enabled"))
		ctl_append_option(text, "port", "6432");
	else
		ctl_append_option(text, "target_session_attrs", "read-write");
	ctl_append_option(text, "dbname", ctl_spec_database(spec));
	ctl_append_option(text, "user", ctl_spec_get(spec, "application.role"));
	appendPQExpBufferStr(text, " sslmode=verify-full sslrootcert=ca.crt");
	if (!with_timeouts)
		return text->data;
	appendPQExpBufferStr(text, " " KEEPALIVES);
	if (!ctl_spec_is_on(spec, "proxy.enabled"))
		ctl_append_option(text, "connect_timeout", "5");
	if (ctl_virtual_ip(spec) == NULL)
		ctl_append_option(text, "tcp_user_timeout", USER_TIMEOUT_MS);
	return text->data;
}

char *
ctl_with_block(const char *text, const char *lines)
{
	const char *begin = strstr(text, CTL_BLOCK_BEGIN);
	const char *end = begin != NULL ? strstr(begin, "\n" CTL_BLOCK_END) : NULL;

	if (end == NULL)
		return psprintf(CTL_BLOCK_BEGIN "%s" CTL_BLOCK_END "%s", lines, text);
	return psprintf("%.*s" CTL_BLOCK_BEGIN "%s%s", (int) (begin - text), text, lines, end + 1);
}

CtlSettings
ctl_plan_shared_settings(const CtlSettings *wanted, const CtlSettings *present, const char *owned)
{
	CtlSettings changes = {0};

	for (int i = 0; i < wanted->n; i++)
	{
		int			j = ctl_find_setting(present, wanted->names[i]);

		if (j < 0 || strcmp(present->values[j], wanted->values[i]) != 0)
			ctl_put_setting(&changes, wanted->names[i], wanted->values[i]);
	}
	for (char **name = ctl_split_list(owned); *name != NULL; name++)
		if (ctl_find_setting(wanted, *name) < 0 && ctl_find_setting(present, *name) >= 0)
			ctl_put_setting(&changes, *name, NULL);
	return changes;
}
