/*-------------------------------------------------------------------------
 *
 * manifest.c
 *	  The record that numbers the bundles and the members of a cluster.
 *
 * The secrets directory, each bundle, each machine and the store have a manifest, in the syntax of
 * postgresql.conf.  The lists "members" and "settings" only grow, and a member's id is its position.
 * "history" has the serial number and a fingerprint of each predecessor.  Release 1.4 neither writes nor keeps it.
 * "default_pool_mode" is absent while the cluster may rely on transaction mode, the default up to release 1.6.
 * "default_restore_test" is absent if the cluster is from that time, and so has never asked for the weekly job.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/manifest.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <openssl/sha.h>

#include "bundle/bundle.h"
#include "datadir/datadir.h"

#define DEFAULT_POOL_MODE "default_pool_mode"
#define DEFAULT_RESTORE_TEST "default_restore_test"

static const char *next_history(const char *old, bool has_changed);
static bool may_descend_from(const char *later, const char *earlier);
static char *history_entry(const char *manifest);
static char *repository_of(const CtlSpec *spec);
static unsigned int serial_of(const char *manifest);
static const char *all_members(const CtlSpec *spec, const char *manifest);
static int	position_in(const char *list, const char *item);

char *
ctl_digest(const char *text)
{
	unsigned char bytes[SHA256_DIGEST_LENGTH];
	char	   *digest = pg_malloc(sizeof(bytes) * 2 + 1);

	(void) SHA256((const unsigned char *) text, strlen(text), bytes);
	for (size_t i = 0; i < sizeof(bytes); i++)
		snprintf(digest + i * 2, 3, "%02x", bytes[i]);
	return digest;
}

const char *
ctl_manifest_field(const char *manifest, const char *name)
{
	const char *value = ctl_conf_get(manifest, name);

	return value != NULL ? value : "";
}

void
ctl_assign_ids(CtlSpec *spec, const char *manifest)
{
	const char *cluster = ctl_spec_get(spec, "cluster");
	const char *recorded = ctl_manifest_field(manifest, "cluster");
	const char *members = all_members(spec, manifest);

	if (cluster != NULL && recorded[0] != '\0' && strcmp(cluster, recorded) != 0)
		ctl_add_mistake(spec, 0, psprintf("the secrets belong to cluster \"%s\", not \"%s\"", recorded, cluster),
						"A cluster cannot be renamed.  For a new cluster, use a new directory.");
	for (int i = 0; i < spec->n_machines; i++)
		spec->machines[i].id = position_in(members, spec->machines[i].name);
}

char *
ctl_next_manifest(const char *old, const CtlSpec *spec, const char *secrets)
{
	CtlSettings settings = ctl_spec_section(spec, "settings.");
	const char *names = ctl_manifest_field(old, "settings");
	PQExpBuffer contents = createPQExpBuffer();
	const char *machines = "";
	const char *digest;
	bool		has_changed;

	appendPQExpBufferStr(contents, secrets);
	for (int i = 0; i < spec->n_entries; i++)
		appendPQExpBufferStr(contents, ctl_conf_entry(spec->entries[i].key, spec->entries[i].value));
	digest = ctl_digest(contents->data);
	has_changed = strcmp(digest, ctl_manifest_field(old, "digest")) != 0;
	for (int i = 0; i < settings.n; i++)
		names = ctl_with_item(names, settings.names[i]);
	for (int i = 0; i < spec->n_machines; i++)
		machines = ctl_with_item(machines, psprintf("%s=%s", spec->machines[i].name, spec->machines[i].address));
	return psprintf("# Written by \"pgraftctl bundle\".\n"
					"cluster = '%s'\norigin = '%s'\nserial = %u\ndigest = '%s'\nmembers = '%s'\nsettings = '%s'\nmachines = '%s'\n"
					"repository = '%s'\n%s%s%s",
					ctl_spec_get(spec, "cluster"),
					old[0] != '\0' ? ctl_manifest_field(old, "origin") : ctl_random_password(),
					serial_of(old) + has_changed,
					digest, all_members(spec, old), names, machines, repository_of(spec),
					old[0] != '\0' && ctl_must_choose_pool_mode(spec, old, "") ? "" : DEFAULT_POOL_MODE " = 'session'\n",
					old[0] != '\0' && ctl_conf_get(old, DEFAULT_RESTORE_TEST) == NULL ? "" : DEFAULT_RESTORE_TEST " = 'weekly'\n",
					next_history(old, has_changed));
}

const char *
ctl_test_schedule(const CtlSpec *spec, const char *manifest)
{
	const char *given = ctl_spec_get(spec, "backup.restore_test_schedule");
	int			n_data_members = 0;

	if (!ctl_spec_has_backups(spec))
		return NULL;
	if (given != NULL)
		return strcmp(given, "none") != 0 ? given : NULL;

	/* only a standby runs the test */
	for (int i = 0; i < spec->n_machines; i++)
		n_data_members += !spec->machines[i].is_witness;
	return n_data_members > 1 && ctl_conf_get(manifest, DEFAULT_RESTORE_TEST) != NULL ? "Sun 06:00" : NULL;
}

/* The manifest tells it on a machine that is rebuilt or restored, and the unit with any bundle. */
bool
ctl_must_choose_pool_mode(const CtlSpec *spec, const char *manifest, const char *proxy_unit)
{
	if (!ctl_spec_is_on(spec, "proxy.enabled") || ctl_spec_get(spec, "proxy.pool_mode") != NULL)
		return false;
	return ctl_manifest_field(manifest, DEFAULT_POOL_MODE)[0] == '\0' ||
		(proxy_unit[0] != '\0' && strstr(proxy_unit, " --pool-mode ") == NULL);
}

/* Returns the line "history" of the manifest that follows `old`, or "" if that list is empty. */
static const char *
next_history(const char *old, bool has_changed)
{
	const char *history = ctl_manifest_field(old, "history");

	if (has_changed && old[0] != '\0')
		history = ctl_with_item(history, history_entry(old));
	return history[0] != '\0' ? ctl_conf_entry("history", history) : "";
}

CtlAge
ctl_compare_manifests(const char *manifest, const char *applied)
{
	if (applied[0] == '\0')
		return CTL_NEWER;
	if (strcmp(ctl_manifest_field(manifest, "origin"), ctl_manifest_field(applied, "origin")) != 0)
		return CTL_UNRELATED;
	if (serial_of(manifest) > serial_of(applied))
		return may_descend_from(manifest, applied) ? CTL_NEWER : CTL_DIVERGED;
	if (serial_of(manifest) < serial_of(applied))
		return may_descend_from(applied, manifest) ? CTL_OLDER : CTL_DIVERGED;
	return strcmp(ctl_manifest_field(manifest, "digest"), ctl_manifest_field(applied, "digest")) == 0 ?
		CTL_CURRENT : CTL_DIVERGED;
}

/* Returns false if the later manifest records another predecessor with the earlier one's serial number. */
static bool
may_descend_from(const char *later, const char *earlier)
{
	for (char **entry = ctl_split_list(ctl_manifest_field(later, "history")); *entry != NULL; entry++)
		if (strtoul(*entry, NULL, 10) == serial_of(earlier))
			return strcmp(*entry, history_entry(earlier)) == 0;
	return true;
}

/* Returns "SERIAL:FINGERPRINT". */
static char *
history_entry(const char *manifest)
{
	return psprintf("%u:%.12s", serial_of(manifest), ctl_manifest_field(manifest, "digest"));
}

/*
 * The cluster's record decides between two copies of the secrets directory.  Otherwise a machine that has
 * accepted a stale bundle during an outage would refuse all current ones.
 */
CtlObjection
ctl_find_objection(const CtlBundle *bundle, const char *of_machine, const char *of_cluster)
{
	const char *manifest = bundle->parts[CTL_PART_MANIFEST];
	CtlAge		in_cluster = ctl_compare_manifests(manifest, of_cluster);
	CtlAge		on_machine = ctl_compare_manifests(manifest, of_machine);

	/* an old bundle may rebuild a member that archives to the same place */
	bool		may_rebuild = in_cluster == CTL_OLDER && ctl_manifest_lists(of_cluster, bundle->self) &&
		strcmp(ctl_manifest_field(manifest, "repository"), ctl_manifest_field(of_cluster, "repository")) == 0;

	if (in_cluster != CTL_NEWER && in_cluster != CTL_CURRENT && !may_rebuild)
		return CTL_CLUSTER_OBJECTS;
	if (on_machine == CTL_NEWER || on_machine == CTL_CURRENT ||
		(!may_rebuild && ctl_compare_manifests(of_machine, of_cluster) == CTL_DIVERGED))
		return CTL_NO_OBJECTION;
	return CTL_MACHINE_OBJECTS;
}

const char *
ctl_describe_age(const char *manifest, const char *applied, const char *owner)
{
	CtlAge		age = ctl_compare_manifests(manifest, applied);

	if (age == CTL_UNRELATED)
		return psprintf("%s was set up from another secrets directory", owner);
	if (age == CTL_DIVERGED)
		return psprintf("the bundle is from a stale copy of the secrets directory: %s has the serial number %u from another copy",
						owner, serial_of(applied));
	return psprintf("the bundle is outdated: its serial number is %u, but %s has %u", serial_of(manifest), owner, serial_of(applied));
}

bool
ctl_manifest_lists(const char *manifest, const CtlMachine *machine)
{
	return position_in(ctl_manifest_field(manifest, "machines"), psprintf("%s=%s", machine->name, machine->address)) > 0;
}

/* Returns a digest of the keys that say where the backups are. */
static char *
repository_of(const CtlSpec *spec)
{
	static const char *const prefixes[] = {"backup.path", "backup.s3.", "backup.options.repo"};
	const char *text = "";

	for (size_t i = 0; i < lengthof(prefixes); i++)
	{
		CtlSettings keys = ctl_spec_section(spec, prefixes[i]);

		for (int j = 0; j < keys.n; j++)
			text = psprintf("%s%s", text, ctl_conf_entry(keys.names[j], keys.values[j]));
	}
	return ctl_digest(text);
}

static unsigned int
serial_of(const char *manifest)
{
	return (unsigned int) ctl_number_of(ctl_manifest_field(manifest, "serial"));
}

/* Returns the recorded names, followed by the new ones. */
static const char *
all_members(const CtlSpec *spec, const char *manifest)
{
	const char *members = ctl_manifest_field(manifest, "members");

	for (int i = 0; i < spec->n_machines; i++)
		members = ctl_with_item(members, spec->machines[i].name);
	return members;
}

const char *
ctl_with_item(const char *list, const char *item)
{
	return position_in(list, item) > 0 ? list : psprintf("%s%s%s", list, list[0] != '\0' ? "," : "", item);
}

/* Returns the position of an item, counting from 1, or 0 if the list lacks it. */
static int
position_in(const char *list, const char *item)
{
	char	  **items = ctl_split_list(list);

	for (int i = 0; items[i] != NULL; i++)
		if (strcmp(items[i], item) == 0)
			return i + 1;
	return 0;
}
