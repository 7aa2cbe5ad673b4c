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

#include "bundle/plan.h"

/* Without these, a client that awaits a result from a lost machine hangs for two hours. */
#define KEEPALIVES "keepalives_idle=1 keepalives_interval=1 keepalives_count=10"

/*
 * Limits retransmissions where no new holder of a virtual IP resets the connection.  Linux also uses it in
 * place of keepalives_count, so it must not be longer than those probes take.
 */
#define USER_TIMEOUT_MS "10000"

static const char *client_hosts(const CtlBundle *bundle);

const char *
ctl_plan_maps(const CtlSpec *spec, const char *text)
{
	PQExpBuffer maps = createPQExpBuffer();
	int			number;

	if (strstr(text, CTL_BLOCK_BEGIN) != NULL)
		text = ctl_with_block(text, "");
	for (int i = 0; i < spec->n_entries; i++)
	{
		if (strcmp(spec->entries[i].key, "ident") != 0)
			continue;
		appendPQExpBuffer(maps, "%s\n", spec->entries[i].value);
		while ((number = ctl_hba_find(text, spec->entries[i].value)) != 0)
			text = ctl_hba_remove(text, number);
	}
	return maps->len > 0 ? ctl_with_block(text, maps->data) : text;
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
ctl_plan_connection(const CtlBundle *bundle, const CtlApplication *application, bool with_timeouts)
{
	PQExpBuffer text = createPQExpBuffer();
	const char *hosts = client_hosts(bundle);
	const char *virtual_ip = ctl_virtual_ip(bundle->spec, bundle->self);
	bool		has_proxies = ctl_spec_is_on(bundle->spec, "proxy.enabled");
	bool		is_read_only = application != NULL && application->is_read_only;

	ctl_append_option(text, "host", hosts);
	if (has_proxies)
		ctl_append_option(text, "port", is_read_only ? "6433" : "6432");
	else
		ctl_append_option(text, "target_session_attrs", is_read_only ? "prefer-standby" : "read-write");
	ctl_append_option(text, "dbname", application != NULL ? application->database : NULL);
	ctl_append_option(text, "user", application != NULL ? application->role : NULL);
	appendPQExpBufferStr(text, " sslmode=verify-full sslrootcert=ca.crt");
	if (!with_timeouts)
		return text->data;
	appendPQExpBufferStr(text, " " KEEPALIVES);

	/* a client must get past the addresses of a lost site */
	if (!has_proxies || (bundle->spec->first_site != NULL && strchr(hosts, ',') != NULL))
		ctl_append_option(text, "connect_timeout", "5");
	if (virtual_ip == NULL || strcmp(virtual_ip, hosts) != 0)
		ctl_append_option(text, "tcp_user_timeout", USER_TIMEOUT_MS);
	return text->data;
}

/* Returns each data member's virtual IP, or else its address, once.  This machine's site comes first. */
static const char *
client_hosts(const CtlBundle *bundle)
{
	const CtlSpec *spec = bundle->spec;
	const char *hosts = "";

	for (int pass = 0; pass < 2; pass++)
		for (const CtlMachine *machine = spec->machines; machine < spec->machines + spec->n_machines;
			 machine++)
		{
			const char *virtual_ip = ctl_virtual_ip(spec, machine);

			if (!machine->is_witness && (pass > 0 || machine->site == bundle->self->site))
				hosts = ctl_with_item(hosts, virtual_ip != NULL ? virtual_ip : machine->address);
		}
	return hosts;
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
