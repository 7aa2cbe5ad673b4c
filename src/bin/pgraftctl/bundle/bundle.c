/*-------------------------------------------------------------------------
 *
 * bundle.c
 *	  pgraftctl bundle: creates the missing secrets of a cluster, and a bundle for each machine.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/bundle.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/state_file.h"

#include "bundle/plan.h"
#include "cli/cli.h"
#include "provision/provision.h"

static int	run_bundle(CtlOptions *options);
static const char *read_manifest(const char *directory);
static bool check_secret(const char *directory, const char *name, CtlPart part);
static void warn_of_few_voters(const CtlSpec *spec);
static bool provide_certificates(const CtlSpec *spec, const char *directory);
static void write_bundles(CtlSpec *spec, const char *text, const char *directory, const char *old_manifest);
static const char *provide_part(const char *directory, const CtlBundle *bundle, CtlPart part);
static const char *provide_secret(const char *path, CtlPart part);
static const char *read_secret(const char *path, CtlPart part);
static bool is_password(CtlPart part);

static bool renew = false;

/* In the secrets directory.  A member's name comes before the suffixes. */
static const char *const sources[CTL_N_PARTS] = {
	[CTL_PART_CA] = "members/ca.crt",
	[CTL_PART_CERTIFICATE] = ".crt",
	[CTL_PART_KEY] = ".key",
	[CTL_PART_PASSWORD] = "postgres.password",
	[CTL_PART_PROXY_PASSWORD] = "proxy.password",
	[CTL_PART_PROXY_CA] = "proxies/ca.crt",
	[CTL_PART_PROXY_CERTIFICATE] = "proxies/front.crt",
	[CTL_PART_PROXY_KEY] = "proxies/front.key",
	[CTL_PART_APPLICATION_PASSWORD] = "application.password",
	[CTL_PART_BACKUP_SECRETS] = "backup.secrets",
	[CTL_PART_SERVER_CA] = "server-ca.crt",
	[CTL_PART_BACKUP_CA] = "backups/ca.crt",
	[CTL_PART_BACKUP_CERTIFICATE] = ".crt",
	[CTL_PART_BACKUP_KEY] = ".key"
};

static const CtlOption renew_option = {
	.name = "renew",
	.text = "issue the certificates again, with new dates and the current addresses",
	.kind = CTL_VALUE_FLAG, .variable = &renew
};

const CtlCommand ctl_cmd_bundle = {
	.name = "bundle",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "FILE DIR",
	.summary = "create the secrets of a cluster, and a bundle for each machine",
	.details = "Checks the cluster file `FILE`, creates the certificates and passwords that `DIR` lacks, and writes "
	"`DIR/NAME.bundle` for each member.  Copy each bundle to its machine, and pass it to `apply` there.\n"
	"Run the command again after each change.  It keeps existing secrets, including certificates from your own CA.  "
	"A bundle has passwords and private keys, but never the key of a CA.",
	.example = "bundle shop.conf secrets/",
	.see = "[production setup](../deploy/production.md), [the cluster file](cluster-file.md)",
	.options = {&renew_option},
	.run = run_bundle
};

static int
run_bundle(CtlOptions *options)
{
	const char *text = ctl_read_input(options->arguments[0]);
	const char *directory = ctl_read_path("DIR", options->arguments[1]);
	const char *manifest;
	CtlSpec    *spec;
	bool		is_valid;

	ctl_exit_unless(text != NULL && directory != NULL);
	manifest = read_manifest(directory);
	spec = ctl_parse_spec(text);
	ctl_assign_ids(spec, manifest);
	is_valid = ctl_check_spec(spec, options->arguments[0], true);
	for (int part = CTL_PART_CA; part < CTL_N_PARTS; part++)
		is_valid &= sources[part] == NULL || check_secret(directory, sources[part], part);
	for (int i = 0; i < spec->n_applications; i++)
		is_valid &= spec->applications[i].name == NULL ||
			check_secret(directory, spec->applications[i].password_file, CTL_PART_APPLICATION_PASSWORD);
	ctl_exit_unless(is_valid && ctl_make_parent(directory) && ctl_make_directory(directory, 0700) &&
					provide_certificates(spec, directory));
	warn_of_few_voters(spec);
	write_bundles(spec, text, directory, manifest);
	return CTL_OK;
}

/* Returns the directory's manifest, or "" for a new directory.  Exits if the manifest is lost or damaged. */
static const char *
read_manifest(const char *directory)
{
	const char *path = psprintf("%s/manifest", directory);
	const char *manifest = ctl_read_or_empty(path);
	bool		was_used = access(path, F_OK) == 0;

	for (char **name = ctl_list_directory(directory); *name != NULL; name++)
		was_used = was_used || strstr(*name, ".bundle") != NULL;
	if (!was_used || (ctl_number_of(ctl_manifest_field(manifest, "serial")) > 0 &&
					  ctl_conf_get(manifest, "origin") != NULL && ctl_conf_get(manifest, "members") != NULL))
		return manifest;
	pg_log_error("file \"%s\", which records the members' ids, is missing, unreadable or damaged", path);
	pg_log_error_hint("Extract it from a current bundle, or copy \"" CTL_APPLIED_MANIFEST "\" from a member.");
	exit(CTL_FAILED);
}

/* Checks a file of the secrets directory, unless it is missing. */
static bool
check_secret(const char *directory, const char *name, CtlPart part)
{
	return !ctl_exists(directory, name) || read_secret(psprintf("%s/%s", directory, name), part) != NULL;
}

/* Warns if the cluster cannot fail over while its primary is at the first site. */
static void
warn_of_few_voters(const CtlSpec *spec)
{
	bool		is_by_site = spec->first_site != NULL && ctl_has_standby_sites(spec);
	int			n_voters = 0;

	for (const CtlMachine *machine = spec->machines; machine < spec->machines + spec->n_machines; machine++)
		n_voters += is_by_site ? machine->is_witness ||
			strcmp(machine->site, spec->first_site) == 0 : !machine->is_learner;
	if (n_voters >= 3)
		return;
	pg_log_warning("a cluster of fewer than three members cannot fail over; a witness counts as a member");
	if (n_voters < spec->n_machines)
		pg_log_warning_detail("Learners and the members of a standby site do not count.");
}

static bool
provide_certificates(const CtlSpec *spec, const char *directory)
{
	char	   *members[RAFT_MAX_MEMBERS];
	char	   *servers[RAFT_MAX_MEMBERS];
	int			n_servers = 0;
	char	   *front = psprintf("front=%s", ctl_data_addresses(spec));
	bool		renews_members = renew && ctl_exists(directory, "members/ca.key");
	bool		renews_proxies = renew && ctl_exists(directory, "proxies/ca.key");
	bool		renews_backups = renew && ctl_exists(directory, "backups/ca.key");

	if (renew && !renews_members && !renews_proxies && !renews_backups)
	{
		pg_log_error("cannot renew certificates, because \"%s\" has no key of a CA", directory);
		pg_log_error_hint("Replace the files with new ones from your CA, and run the command without --renew.");
		return false;
	}
	for (int i = 0; i < spec->n_machines; i++)
	{
		const CtlMachine *machine = &spec->machines[i];

		members[i] = psprintf("%s=%s", machine->name, machine->address);
		if (!machine->is_witness)
			servers[n_servers++] = psprintf("%s=%s", ctl_backup_server_name(machine), machine->address);
	}
	for (const CtlSpecEntry *entry = spec->entries; entry < spec->entries + spec->n_entries; entry++)
		if (entry->kind->type == CTL_SPEC_VIRTUAL_IP)
			front = psprintf("%s,%.*s", front, (int) strcspn(entry->value, "/"), entry->value);
	for (char **host = ctl_split_list(ctl_spec_get(spec, "proxy.host_names")); *host != NULL; host++)
		front = psprintf("%s,%s", front, *host);
	return ctl_provide_certificates(psprintf("%s/members", directory), members, spec->n_machines, renews_members) &&
		(!ctl_spec_is_on(spec, "proxy.enabled") ||
		 ctl_provide_certificates(psprintf("%s/proxies", directory), &front, 1, renews_proxies)) &&
		(!ctl_spec_is_on(spec, "backup.from_standby") ||
		 ctl_provide_certificates(psprintf("%s/backups", directory), servers, n_servers, renews_backups));
}

/* Writes the manifest and then the bundles.  Exits if that fails. */
static void
write_bundles(CtlSpec *spec, const char *text, const char *directory, const char *old_manifest)
{
	CtlBundle  *bundles = pg_malloc0(sizeof(CtlBundle) * spec->n_machines);
	const char *secrets = "";
	const char *manifest;

	for (int i = 0; i < spec->n_machines; i++)
	{
		bundles[i].spec = spec;
		bundles[i].self = &spec->machines[i];
		bundles[i].parts[CTL_PART_SPEC] = text;
		for (int part = CTL_PART_CA; part < CTL_N_PARTS; part++)
		{
			if (part == CTL_PART_SERVER_CA ? !ctl_exists(directory, sources[part]) :
				!ctl_needs_part(&bundles[i], part))
				continue;
			bundles[i].parts[part] = provide_part(directory, &bundles[i], part);
			secrets = ctl_digest(psprintf("%s%s", secrets, bundles[i].parts[part]));
		}
	}
	manifest = ctl_next_manifest(old_manifest, spec, secrets);
	ctl_exit_unless(strcmp(manifest, old_manifest) == 0 ||
					ctl_write_file(psprintf("%s/manifest", directory), manifest, 0600));
	for (int i = 0; i < spec->n_machines; i++)
	{
		const char *path = psprintf("%s/%s.bundle", directory, spec->machines[i].name);
		PgraftFileStyle style = {".tmp", 0600, NULL};
		PgraftError error;
		PQExpBuffer tar;

		bundles[i].parts[CTL_PART_MANIFEST] = manifest;
		tar = ctl_pack_bundle(&bundles[i]);
		if (!pgraft_write_state_file(path, tar->data, tar->len, &style, &error))
			pg_fatal("%s", error.message);
		printf("%s is for member %d at %s.\n", path, spec->machines[i].id, spec->machines[i].address);
	}
	if (ctl_must_choose_pool_mode(spec, manifest, ""))
	{
		pg_log_warning("\"apply\" will refuse these bundles: " CTL_NO_POOL_MODE);
		pg_log_warning_hint(CTL_POOL_MODE_HINT);
	}
	printf("These bundles have the serial number %s.  Copy each to its machine, and run there:\n"
		   "    sudo pgraftctl apply NAME.bundle%s\n",
		   ctl_manifest_field(manifest, "serial"), ctl_spec_section(spec, "requires.").n > 0 ?
		   "\nIf the database is yet to be adopted, begin on its machine, and add --adopt there." : old_manifest[0] == '\0' ? " --create" :
		   "\nAdd --create if the cluster does not exist yet, or --restore to create it from a backup.");
	pg_free(bundles);
}

/* Returns a part of a bundle from the secrets directory.  Exits if that fails. */
static const char *
provide_part(const char *directory, const CtlBundle *bundle, CtlPart part)
{
	const CtlSpec *spec = bundle->spec;
	const char *stem = part > CTL_PART_BACKUP_CA ? psprintf("backups/%s", ctl_backup_server_name(bundle->self)) :
		psprintf("members/%s", bundle->self->name);
	const char *lines = "";

	if (part != CTL_PART_NAMED_PASSWORDS)
		return provide_secret(psprintf("%s/%s%s", directory, sources[part][0] == '.' ? stem : "", sources[part]), part);
	foreach_application(one, spec)
		if (one->name != NULL)
		lines = psprintf("%s%s:%s\n", lines, one->name,
						 provide_secret(psprintf("%s/%s", directory, one->password_file), CTL_PART_APPLICATION_PASSWORD));
	return lines;
}

/* Returns the contents of a secret's file, and creates a missing password.  Exits if that fails. */
static const char *
provide_secret(const char *path, CtlPart part)
{
	bool		is_missing = access(path, F_OK) != 0 && ctl_read_link(path) == NULL;
	const char *text;

	if (is_missing && part == CTL_PART_BACKUP_SECRETS)
		return "";
	if (is_missing && is_password(part))
	{
		ctl_exit_unless(ctl_write_file(path, psprintf("%s\n", ctl_random_password()), 0600));
		printf("Created the password \"%s\".\n", path);
	}
	text = read_secret(path, part);
	ctl_exit_unless(text != NULL);
	return text;
}

/* Returns the contents of a secret's file, or NULL after an error message. */
static const char *
read_secret(const char *path, CtlPart part)
{
	const char *text = is_password(part) ? ctl_read_password(path) : ctl_read_input(path);
	CtlSettings options = {0};
	int			line;

	if (text == NULL)
		return NULL;
	if (part == CTL_PART_BACKUP_SECRETS && (line = ctl_read_backup_options(text, &options)) != 0)
		pg_log_error("%s, line %d: expected an option of pgBackRest, such as repo1-s3-key=VALUE", path, line);
	else if ((part == CTL_PART_CA || part == CTL_PART_PROXY_CA || part == CTL_PART_SERVER_CA ||
			  part == CTL_PART_BACKUP_CA) && strstr(text, "PRIVATE KEY-----") != NULL)
		pg_log_error("file \"%s\" has a private key, which must not reach the members", path);
	else
		return text;
	return NULL;
}

static bool
is_password(CtlPart part)
{
	return part == CTL_PART_PASSWORD || part == CTL_PART_PROXY_PASSWORD ||
		part == CTL_PART_APPLICATION_PASSWORD;
}
