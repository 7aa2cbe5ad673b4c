/*-------------------------------------------------------------------------
 *
 * spec_members.c
 *	  Reads the machines of a cluster file, with their sites and roles.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/spec_members.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <netinet/in.h>

#include "pgraft/site_name.h"

#include "bundle/bundle.h"
#include "provision/provision.h"

#define STANDBY_SITES "settings.pgraft.standby_sites"

static void read_machines(CtlSpec *spec, const char *key, bool is_witness);
static void add_machine(CtlSpec *spec, int line, const CtlMachine *machine);
static CtlMachine *named_machine(CtlSpec *spec, int line, const char *name);
static void read_member_key(CtlSpec *spec, const CtlSpecEntry *entry);
static void read_site(CtlSpec *spec, const CtlSpecEntry *entry);
static void check_sites(CtlSpec *spec);
static void check_virtual_ip(CtlSpec *spec, const CtlSpecEntry *entry);
static void check_router_ids(CtlSpec *spec);
static void check_size(CtlSpec *spec);
static int	compare_machines(const void *a, const void *b);

void
ctl_read_machines(CtlSpec *spec)
{
	read_machines(spec, "members", false);
	read_machines(spec, "witnesses", true);
	for (const CtlSpecEntry *entry = spec->entries; entry < spec->entries + spec->n_entries; entry++)
	{
		if (entry->value == NULL)
			continue;
		if (strcmp(entry->kind->name, "sites.*.members") == 0)
			read_site(spec, entry);
		else if (strncmp(entry->key, "members.", strlen("members.")) == 0)
			read_member_key(spec, entry);
		else if (entry->kind->type == CTL_SPEC_VIRTUAL_IP)
			check_virtual_ip(spec, entry);
	}
	check_sites(spec);
	check_router_ids(spec);
	check_size(spec);
	qsort(spec->machines, spec->n_machines, sizeof(CtlMachine), compare_machines);
}

static void
read_machines(CtlSpec *spec, const char *key, bool is_witness)
{
	const CtlSpecEntry *entry = ctl_spec_entry(spec, key);
	char	  **item;

	if (entry == NULL || entry->value == NULL)
		return;
	item = ctl_split_list(entry->value);
	if (*item == NULL && !is_witness)
		ctl_add_mistake(spec, entry->line, "\"members\" is empty", NULL);
	for (; *item != NULL; item++)
	{
		size_t		length = strcspn(*item, "=");
		CtlMachine	machine = {.is_witness = is_witness};

		if ((*item)[length] != '=')
			ctl_add_mistake(spec, entry->line, psprintf("invalid member \"%s\"", *item), "Write each member as NAME=ADDRESS.");
		else if ((machine.name = ctl_read_spec_value(CTL_SPEC_NAME, pnstrdup(*item, length))) == NULL)
			ctl_add_mistake(spec, entry->line, psprintf("invalid name in \"%s\"", *item), ctl_describe_spec_type(CTL_SPEC_NAME));
		else if ((machine.address = ctl_read_spec_value(CTL_SPEC_HOST, *item + length + 1)) == NULL)
			ctl_add_mistake(spec, entry->line, psprintf("invalid address in \"%s\"", *item), ctl_describe_spec_type(CTL_SPEC_HOST));
		else
			add_machine(spec, entry->line, &machine);
	}
}

static void
add_machine(CtlSpec *spec, int line, const CtlMachine *machine)
{
	if (strcmp(machine->name, "ca") == 0 || ctl_is_reserved_name(machine->name))
		ctl_add_mistake(spec, line, psprintf("member name \"%s\" is reserved", machine->name), NULL);
	for (const CtlMachine *other = spec->machines; other < spec->machines + spec->n_machines; other++)
	{
		if (pg_strcasecmp(other->name, machine->name) == 0)
			ctl_add_mistake(spec, line, psprintf("member \"%s\" is listed twice", machine->name), NULL);
		else if (pg_strcasecmp(other->address, machine->address) == 0)
			ctl_add_mistake(spec, line, psprintf("members \"%s\" and \"%s\" have the same address", other->name, machine->name), NULL);
	}
	if (spec->n_machines < RAFT_MAX_MEMBERS)
		spec->machines[spec->n_machines++] = *machine;
	else
		ctl_add_mistake(spec, line, psprintf("a cluster file can have at most %d machines", RAFT_MAX_MEMBERS), NULL);
}

/* Returns the machine that a line refers to.  Records a mistake if there is none. */
static CtlMachine *
named_machine(CtlSpec *spec, int line, const char *name)
{
	for (CtlMachine *machine = spec->machines; machine < spec->machines + spec->n_machines; machine++)
		if (pg_strcasecmp(machine->name, name) == 0)
			return machine;
	ctl_add_mistake(spec, line, psprintf("there is no member \"%s\"", name),
					"Use only the name here.  \"members\" and \"witnesses\" list all machines with their addresses.");
	return NULL;
}

/* Checks a key of one member, and records its role. */
static void
read_member_key(CtlSpec *spec, const CtlSpecEntry *entry)
{
	CtlMachine *machine = named_machine(spec, entry->line, entry->subject);

	if (machine == NULL || strcmp(entry->kind->name, "members.*.learner") != 0 || strcmp(entry->value, "on") != 0)
		return;
	if (machine->is_witness)
		ctl_add_mistake(spec, entry->line, psprintf("witness \"%s\" cannot be a learner", machine->name), NULL);
	else if (ctl_has_standby_sites(spec))
		ctl_add_mistake(spec, entry->line, "with standby sites, the site decides whether a member votes",
						"Remove this line, and put the member at another site than the primary.");
	machine->is_learner = !machine->is_witness;
}

/* Gives the listed machines their site. */
static void
read_site(CtlSpec *spec, const CtlSpecEntry *entry)
{
	char	  **name = ctl_split_list(entry->value);

	if (!pgraft_is_site_name(entry->subject))
		ctl_add_mistake(spec, entry->line, psprintf("the name of a site can have at most %d characters", PGRAFT_HA_SITE_SIZE - 1), NULL);
	if (*name == NULL)
		ctl_add_mistake(spec, entry->line, psprintf("\"%s\" is empty", entry->key), NULL);
	for (; *name != NULL; name++)
	{
		CtlMachine *machine = named_machine(spec, entry->line, *name);

		if (machine == NULL)
			continue;
		if (machine->site != NULL)
			ctl_add_mistake(spec, entry->line, psprintf("member \"%s\" is already at site \"%s\"", *name, machine->site), NULL);
		machine->site = entry->subject;
		if (spec->first_site == NULL && !machine->is_witness)
			spec->first_site = entry->subject;
	}
}

/*
 * Checks that each data member has a site, and that the file says how the sites work together.  Neither
 * default is safe: zones would lose their failover, and commits would wait for a distant region.
 */
static void
check_sites(CtlSpec *spec)
{
	const CtlSpecEntry *choice = ctl_spec_entry(spec, STANDBY_SITES);
	bool		has_several = false;

	if (spec->first_site == NULL)
		return;
	for (const CtlMachine *machine = spec->machines; machine < spec->machines + spec->n_machines; machine++)
	{
		if (machine->is_witness)
			continue;
		if (machine->site == NULL)
			ctl_add_mistake(spec, 0, psprintf("member \"%s\" has no site", machine->name),
							psprintf("Add it to a list such as \"sites.%s.members\".", spec->first_site));
		else
			has_several |= strcmp(machine->site, spec->first_site) != 0;
	}
	if (choice != NULL && choice->value != NULL &&
		ctl_read_spec_value(CTL_SPEC_BOOLEAN, choice->value) == NULL)
		ctl_add_mistake(spec, choice->line, "invalid value for \"" STANDBY_SITES "\"", ctl_describe_spec_type(CTL_SPEC_BOOLEAN));
	if (choice == NULL && has_several)
		ctl_add_mistake(spec, 0, "the file has several sites, but does not say which of them vote",
						"For distant sites, of which only the primary's votes and confirms commits, write \"" STANDBY_SITES
						" = on\".  For availability zones, write \"" STANDBY_SITES " = off\".");
}

/* Refuses a virtual IP that a machine or an earlier key has already. */
static void
check_virtual_ip(CtlSpec *spec, const CtlSpecEntry *entry)
{
	size_t		length = strcspn(entry->value, "/");

	for (const CtlMachine *machine = spec->machines; machine < spec->machines + spec->n_machines; machine++)
		if (pg_strcasecmp(pnstrdup(entry->value, length), machine->address) == 0)
			ctl_add_mistake(spec, entry->line, psprintf("member \"%s\" has the address in \"%s\"", machine->name, entry->key), NULL);
	for (const CtlSpecEntry *other = spec->entries; other < entry; other++)
		if (other->kind->type == CTL_SPEC_VIRTUAL_IP && other->value != NULL && other->key != entry->key &&
			pg_strncasecmp(other->value, entry->value, length + 1) == 0)
			ctl_add_mistake(spec, entry->line, psprintf("\"%s\" has the same address", other->key),
							"For one virtual IP in a network that spans the sites, set only \"proxy.address\".");
}

/* Refuses two virtual IPs with one router id.  If their sites share a segment, only one would be assigned. */
static void
check_router_ids(CtlSpec *spec)
{
	for (const CtlMachine *a = spec->machines; a < spec->machines + spec->n_machines; a++)
		for (const CtlMachine *b = spec->machines; b < a; b++)
		{
			const char *id = a->is_witness || b->is_witness ? NULL : ctl_router_id(spec, a);

			if (id == NULL || a->site == NULL || b->site == NULL || ctl_router_id(spec, b) == NULL ||
				strcmp(id, ctl_router_id(spec, b)) != 0 || spec->n_mistakes > 0 ||
				strcmp(ctl_spec_get_for(spec, a, "proxy.address"), ctl_spec_get_for(spec, b, "proxy.address")) == 0)
				continue;
			ctl_add_mistake(spec, 0, psprintf("the virtual IPs of sites \"%s\" and \"%s\" have the same router id %s", b->site, a->site, id),
							psprintf("Give the newer site another one, as in: sites.%s.proxy.router_id = %d", a->site, ctl_number_of(id) % PG_UINT8_MAX + 1));
		}
}

/*
 * Refuses too many voters, none with data, and a single machine: after a rebuild, that could ask nobody
 * whether its cluster exists.
 */
static void
check_size(CtlSpec *spec)
{
	const CtlSpecEntry *members = ctl_spec_entry(spec, "members");
	char	  **listed = ctl_split_list(ctl_spec_get(spec, "members"));
	int			n_learners = 0;
	int			n_witnesses = 0;

	if (members == NULL)
		return;
	for (int i = 0; i < spec->n_machines; i++)
	{
		n_learners += spec->machines[i].is_learner;
		n_witnesses += spec->machines[i].is_witness;
	}
	if (listed[0] != NULL && listed[1] == NULL && ctl_split_list(ctl_spec_get(spec, "witnesses"))[0] == NULL)
		ctl_add_mistake(spec, members->line, "a cluster file needs at least two machines",
						"Add a member or a witness.  To begin with a single machine, use \"pgraftctl init\".");
	if (spec->n_machines - n_learners > RAFT_MAX_VOTERS)
		ctl_add_mistake(spec, members->line, psprintf("a cluster file can have at most %d machines that vote", RAFT_MAX_VOTERS),
						"Make further standbys learners, as in: members.NAME.learner = on");
	if (n_learners > 0 && n_learners + n_witnesses == spec->n_machines)
		ctl_add_mistake(spec, members->line, "all members are learners, so none can be the primary", NULL);
}

static int
compare_machines(const void *a, const void *b)
{
	return strcmp(((const CtlMachine *) a)->name, ((const CtlMachine *) b)->name);
}

const char *
ctl_router_id(const CtlSpec *spec, const CtlMachine *machine)
{
	const char *given = ctl_spec_get_for(spec, machine, "proxy.router_id");
	const char *address = ctl_spec_get_for(spec, machine, "proxy.address");
	unsigned char bytes[sizeof(struct in6_addr)];
	int			bits = address != NULL ? ctl_parse_address(pnstrdup(address, strcspn(address, "/")), bytes) : 0;

	if (bits == 0)
		return NULL;
	return given != NULL ? given : psprintf("%d", Max(bytes[bits / BITS_PER_BYTE - 1], 1));
}

bool
ctl_has_standby_sites(const CtlSpec *spec)
{
	const char *given = ctl_spec_get(spec, STANDBY_SITES);
	const char *value = given != NULL ? ctl_read_spec_value(CTL_SPEC_BOOLEAN, given) : NULL;

	return value != NULL && strcmp(value, "on") == 0;
}

const CtlMachine *
ctl_find_machine(const CtlSpec *spec, const char *name)
{
	for (int i = 0; i < spec->n_machines; i++)
		if (strcmp(spec->machines[i].name, name) == 0)
			return &spec->machines[i];
	return NULL;
}
